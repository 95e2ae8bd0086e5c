"""What Prometheus reads: a cluster under a little load shows every metric that docs/reference/metrics.md describes, and no other."""

import re

import clients
import cluster as clusters
import pytest
from cluster import until

REFERENCE = clusters.REPOSITORY / "docs" / "reference" / "metrics.md"
# There is no snapshot before the metadata log has been purged, which a short test does not see, and no certificate
# without TLS.
SELDOM = {"chronik_raft_snapshot_size_bytes", "chronik_admin_certificate_expiry_timestamp_seconds"}
SELDOM |= {"chronik_fault_tolerance_racks"}
# Only nodes with a rack count traffic; test_rack_traffic.py reads these.
SELDOM |= {f"chronik_{name}_bytes_total" for name in ("rack_traffic", "topic_cross_rack", "client_cross_rack")}
# These need an unsupported request, an object store or a standby. The tests of those features look at them.
SELDOM |= {"chronik_kafka_unsupported_requests_total", "chronik_standby_lag_seconds", "chronik_standby_failing"}
SELDOM |= {f"chronik_archive_{name}" for name in ("lag_seconds", "failing", "lost_records")}
SELDOM |= {f"chronik_object_store_{name}_total" for name in ("requests", "failed_requests", "uploaded_bytes")}
# These need a subscription; see test_client_metrics.py.
SELDOM |= {f"chronik_client_{name}_latency_ms" for name in ("produce", "fetch", "commit", "rebalance")}
SELDOM |= {f"chronik_client_record_{name}_per_second" for name in ("errors", "retries")}
SELDOM |= {f"chronik_client_{name}" for name in ("queue_time_ms", "throttle_time_ms", "poll_idle_ratio")}
SELDOM |= {"chronik_client_errors_total", "chronik_client_produce_wait_ms_total"}
# These need a share group; see test_share_operations.py.
SELDOM |= {f"chronik_share_group_{name}" for name in ("acquired_records", "pending_dead_letters", "full_windows", "discarded_records_total")}
# A healthy cluster has no finding; see test_health.py.
SELDOM |= {"chronik_health_finding"}
# These need a cluster link; see test_link.py.
SELDOM |= {f"chronik_link_{name}" for name in ("lag_records", "lag_seconds", "fetched_bytes_total")}
SELDOM |= {f"chronik_link_{name}_partitions" for name in ("failing", "source_written")}


def load(cluster, topic):
    clients.KCAT.produce(cluster, topic, [(None, str(n)) for n in range(500)])
    clients.CONFLUENT.consume(cluster, topic, 500, group=topic)
    cluster.wait_in_sync(topic)


def documented():
    """{name: labels}"""
    rows = re.findall(r"^\| `(\w+)` \| \w+ \| ([^|]*) \|", REFERENCE.read_text(), re.M)
    return {name: set(re.findall(r"`(\w+)`", labels)) for name, labels in rows}


def samples(node):
    """[(name, labels, value)] that the node shows."""
    lines = [line for line in node.admin("/metrics", key=None).splitlines() if not line.startswith("#")]
    found = [re.fullmatch(r"(\w+)(?:\{(.*)\})? (\S+)", line).groups() for line in lines]
    return [(name, dict(re.findall(r'(\w+)="([^"]*)"', labels or "")), float(value)) for name, labels, value in found]


def value(node, name, **labels):
    """The one value of that name and these labels; None if there is none."""
    found = [number for known, its, number in samples(node) if known == name and labels.items() <= its.items()]
    assert len(found) <= 1, f"{name} {labels}: {found}"
    return found[0] if found else None


def family(name, known):
    """The documented family of a sample, which a histogram shows in parts."""
    return name if name in known else re.sub(r"_(bucket|sum|count)$", "", name)


def test_every_documented_metric_is_there_and_no_other(cluster, topic):
    load(cluster, topic)
    known = documented()
    assert known, f"{REFERENCE} describes nothing"

    def shown():
        """{family: labels} of all nodes together."""
        found = {}
        for node in cluster.nodes:
            for name, labels, _ in samples(node):
                found.setdefault(family(name, known), set()).update(set(labels) - {"le"})
        return found

    # A new leader has to look at its followers once before it can say for how long they have been behind.
    until(lambda: set(known) - set(shown()) <= SELDOM, lambda: f"shown are {set(known) - set(shown())} too")
    found = shown()
    assert found == {name: known.get(name) for name in found}


def test_what_is_measured_is_true(cluster, topic):
    load(cluster, topic)

    def offsets(node, name):
        return sum(number for its, labels, number in samples(node) if its == name and labels.get("topic") == topic)

    for node in cluster.nodes:
        until(lambda: offsets(node, "chronik_high_watermark") == 500, lambda: f"{node} shows 500 records")
        assert offsets(node, "chronik_log_start_offset") == 0
        assert value(node, "chronik_cluster_nodes") == 3
        for state in ("leaderless", "under_replicated", "under_min_isr"):
            until(lambda: value(node, f"chronik_partitions_{state}") == 0, f"no partition is {state}")
        assert value(node, "chronik_partition_metrics_omitted") == 0
        assert 0 < value(node, "chronik_disk_free_bytes") <= value(node, "chronik_disk_total_bytes")
        assert value(node, "chronik_process_cpu_seconds_total") > 0
        assert abs(value(node, "chronik_process_resident_bytes") / node.usage().resident_bytes - 1) < 0.5
        assert value(node, "chronik_process_open_fds") > 10
        for peer in cluster.others(node):
            assert value(node, "chronik_raft_rpc_errors_total", peer=str(peer.id)) is not None
    assert any(name == "chronik_raft_rpc_latency_ms_count" and n > 0 for node in cluster.nodes for name, _, n in samples(node))
    for lag in ("entries", "ms"):
        name = f"chronik_raft_follower_lag_{lag}"
        until(lambda: sum(offsets(node, name) for node in cluster.nodes) == 0, f"{name} of a quiet topic is 0")


@pytest.mark.kills
def test_a_lost_node_shows_in_the_numbers(fresh_cluster, topic):
    load(fresh_cluster, topic)
    lost, *alive = fresh_cluster.nodes
    lost.kill()

    def errors(node):
        return value(node, "chronik_raft_rpc_errors_total", peer=str(lost.id))

    for node in alive:
        until(lambda: value(node, "chronik_partitions_under_replicated") > 0, f"{node} misses a replica")
        until(lambda: value(node, "chronik_partitions_leaderless") == 0, f"{node} knows all leaders")
    # Without any load, and also on a node that leads nothing.
    for node in alive:
        before = errors(node)
        until(lambda: errors(node) > before + 1, f"{node} keeps counting errors of the lost node")
