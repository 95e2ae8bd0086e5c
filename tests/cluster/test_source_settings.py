"""A migration names the settings of the source's brokers that applications would miss."""

import subprocess

import cluster as clusters
import linking
import pytest
from node import ctl_binary
from waiting import until

RETENTION = {"offsets_retention_minutes": 43_200}
TIMEOUT = {"transaction_max_timeout_ms": 3_600_000}


@pytest.fixture(scope="module")
def source():
    with clusters.Cluster(1, settings=clusters.UNHURRIED | {"broker": RETENTION | TIMEOUT}, first_id=9, threads=2) as old:
        yield linking.Source(old.nodes[0], old.start)


def test_assess_compares_them_with_the_defaults(source):
    command = [ctl_binary(), "assess", "--bootstrap", source.bootstrap]
    report = subprocess.run(command, capture_output=True, text=True, timeout=linking.SECONDS, check=True).stdout
    assert "transaction.max.timeout.ms is 3600000" in report
    assert "offsets.retention.minutes is 43200" in report


def test_a_promotion_compares_them_with_this_cluster_and_only_warns(source, topic):
    source.create([topic])
    with (
        clusters.Cluster(1, settings=clusters.UNHURRIED | {"broker": RETENTION}, threads=2) as cluster,
        linking.Link(cluster, source, topic) as link,
    ):
        link.wait_copied(topic)

        def preview():
            report = link.promote("--dry-run", codes=(0, linking.NOT_READY))
            return not report["blockers"] and report

        for report in (until(preview, "nothing blocks the promotion", linking.SECONDS), link.promote()):
            warnings = "\n".join(report["warnings"])
            assert "set broker.transaction_max_timeout_ms = 3600000" in warnings
            assert "offsets.retention.minutes" not in warnings
