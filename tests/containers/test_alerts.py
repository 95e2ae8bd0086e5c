"""promtool evaluates every alert: it is silent for a healthy cluster, and fires for its fault."""

import json
import re
import textwrap

import pytest
from control_plane import CHART, TOOLS
from node import REPOSITORY
from sandbox import run

pytestmark = pytest.mark.slow

ALERTS = REPOSITORY / "deploy/prometheus/alerts.yml"
PROMTOOL = REPOSITORY / "tests/.deps/prometheus/usr/bin/promtool"
ZERO, ONE, RISING, GONE = "0x30", "1x30", "0+100x30", "1x5 stale"
# The alert, the series of node 1 that makes it fire, and its healthy and faulty values, one per minute.
FAULTS = [
    ("NodeDown", "up", ONE, ZERO),
    ("NodeMissing", "up", ONE, GONE),
    ("PartitionsLeaderless", "chronik_partitions_leaderless", ZERO, ONE),
    ("PartitionsUnderMinIsr", "chronik_partitions_under_min_isr", ZERO, ONE),
    ("PartitionsUnderReplicated", "chronik_partitions_under_replicated", "0x25 1x5", ONE),
    ("ReplicasDamaged", "chronik_replicas_damaged", ZERO, ONE),
    ("ReplicasDiffer", "chronik_partitions_differing", ZERO, ONE),
    ("RecordsRefused", "chronik_records_refused", ZERO, ONE),
    ("DiskFull", "chronik_disk_free_bytes", "16x30", "16x25 4x5"),
    ("DiskLow", "chronik_disk_free_bytes", "16x30", "14x30"),
    ("DiskFilling", 'chronik_health_finding code="disk_filling"', ZERO, ONE),
    ("VolumeFaulty", 'chronik_volume_state state="failed"', GONE, ONE),
    ("SegmentVolumeFull", 'chronik_volume_space_level volume="segments"', ZERO, ONE),
    ("CertificateExpiring", "chronik_admin_certificate_expiry_timestamp_seconds", f"{15 * 86400}x30", f"{13 * 86400}x30"),
    ("FollowerBehind", "chronik_raft_follower_lag_ms", "59000x30", "61000x30"),
    ("LeadershipUnsteady", "chronik_raft_current_term", "1x25 2x5", RISING),
    ("LeadershipUnsteady", "chronik_raft_recent_term_changes", "5x30", "6x30"),
    ("GroupBehind", "chronik_consumer_group_lag_seconds", "899x30", "901x30"),
    ("UnreadRecordsExpire", "chronik_consumer_group_expiring_records", ZERO, ONE),
    ("PeerUnreachable", "chronik_raft_rpc_errors_total", "0+10x30", RISING),
    ("FlushSlow", 'chronik_wal_fsync_seconds_bucket le="0.01"', RISING, "0+90x30"),
    ("CommitSlow", 'chronik_raft_commit_latency_ms_bucket le="10"', RISING, "0+90x30"),
    ("NodeImpaired", "chronik_node_impaired", ZERO, ONE),
    ("LoginsFail", 'chronik_health_finding code="certificate_expired"', ZERO, ONE),
    ("ClientsAffected", 'chronik_health_finding code="stuck_groups"', ZERO, ONE),
    ("ClientsAffected", 'chronik_health_finding code="long_transactions"', ZERO, ONE),
    ("FaultToleranceReduced", 'chronik_health_finding code="rack_tolerance_reduced"', ZERO, ONE),
    ("TaskFailing", 'chronik_health_finding code="task_failing"', ZERO, ONE),
    ("NodeOverloaded", "chronik_produce_overdue_batches", ZERO, ONE),
    ("NodesDisagree", "chronik_cluster_nodes", "2x30", ONE),
    ("UnsupportedRequests", "chronik_kafka_unsupported_requests_total", ONE, RISING),
    ("BackupBehind", "chronik_archive_lag_seconds", "5x30", "61x30"),
    ("BackupBehind", "chronik_archive_failing", ZERO, ONE),
    ("ArchiveIncomplete", "chronik_archive_lost_records", ZERO, ONE),
    ("StandbyBehind", "chronik_standby_lag_seconds", "5x30", "61x30"),
    ("StandbyBehind", "chronik_standby_failing", ZERO, ONE),
    ("LinkBehind", "chronik_link_lag_seconds", "5x30", "301x30"),
    ("LinkBehind", "chronik_link_failing_partitions", ZERO, ONE),
    ("LinkSourceWritten", "chronik_link_source_written_partitions", ZERO, ONE),
]
HEALTHY = {series: healthy for _, series, healthy, _ in FAULTS} | {
    "chronik_disk_total_bytes": "100x30",
    **{f'chronik_wal_fsync_seconds_bucket le="{limit}"': RISING for limit in (1, "+Inf")},
    **{f'chronik_raft_commit_latency_ms_bucket le="{limit}"': RISING for limit in (5000, "+Inf")},
}


def scraped(namespace, *nodes):
    target = f'job="chronik",namespace="{namespace}",service="chronik-headless"'
    return [
        {"series": f'{name}{{{target},instance="{namespace}-{number}",{label}}}', "values": values}
        for number, node in enumerate(nodes)
        for series, values in node.items()
        for name, _, label in [series.partition(" ")]
    ]


def check(rules, directory, other_series):
    def case(alerts, *nodes):
        firing = [{"labels": f'{{alertname="Chronik{alert}"}}', "value": 1} for alert in alerts]
        query = {"expr": 'max by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "30m", "exp_samples": firing}
        return {"interval": "1m", "input_series": scraped("streams", *nodes) + other_series, "promql_expr_test": [query]}

    cases = [
        case([], HEALTHY, HEALTHY),
        case(["ClusterDown", "NodeDown"], {"up": ZERO}, {"up": ZERO}),
        case(["ClusterDown"], {"up": GONE}, {"up": GONE}),
        *(case([alert], HEALTHY | {series: faulty}, HEALTHY) for alert, series, _, faulty in FAULTS),
    ]
    assert set(re.findall(r"alert: Chronik(\w+)", rules.read_text())) == {"ClusterDown", *(fault[0] for fault in FAULTS)}
    (directory / "tests.yml").write_text(json.dumps({"rule_files": [str(rules)], "tests": cases}))
    run(PROMTOOL, "test", "rules", directory / "tests.yml")


def test_each_fault_fires_its_alert_and_no_other(tmp_path):
    check(ALERTS, tmp_path, [])


def test_the_rules_of_the_chart_ignore_other_releases(tmp_path):
    options = ("--namespace", "streams", "--set", "prometheusRule.enabled=true", "--show-only", "templates/prometheusrule.yaml")
    rules = tmp_path / "rules.yml"
    rules.write_text(textwrap.dedent(run(TOOLS / "helm", "template", "chronik", CHART, *options).split("\nspec:")[1]))
    check(rules, tmp_path, scraped("other", HEALTHY, HEALTHY | {series: faulty for _, series, _, faulty in FAULTS}))
