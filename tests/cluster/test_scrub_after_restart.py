"""The scrub compares only committed entries."""

import contextlib
import json
import re

import checker
import cluster as clusters
import pytest
import wire
from node import Node
from waiting import until


class NodeWithSparePort(Node):
    services = (*Node.services, "spare")


@pytest.mark.slow
@pytest.mark.kills
def test_uncommitted_entries_of_a_restarted_leader_are_no_difference(topic):
    def produce(node, value, timeout_ms=5000):
        with contextlib.suppress(OSError), wire.Connection(node.address) as connection:
            return connection.produce(topic, 0, wire.record_batch([value]), timeout_ms=timeout_ms).error == 0

    def has_difference():
        events = json.loads(others[0].ctl("events", "-o", "json").stdout)["events"]
        return "replicas_differ" in [event["kind"] for event in events]

    def scrubbed_bytes(node):
        return float(re.search(r"^chronik_scrub\w*bytes_total\S* (\S+)", node.admin("/metrics"), re.M)[1])

    with clusters.Cluster(3, NodeWithSparePort, clusters.merged(clusters.UNHURRIED, {"scrub_interval_ms": 1000})) as cluster:
        old = cluster.leader(checker.create(cluster, topic))
        others = cluster.others(old)
        until(lambda: produce(old, b"x" * 100_000), "a record is committed")
        for node in others:
            node.pause()
        # A replica whose log is shorter than the leader's is not compared.
        for _ in range(4):
            assert not produce(old, b"uncommitted", 200)
        for node in cluster.nodes:
            node.kill()
        for node in others:
            node.start()
        until(lambda: any(produce(node, b"new") for node in others), "the others continue", 60)

        # Without its WAL port, the node responds to the scrub, but its leader cannot replace the entry.
        old.settings = clusters.merged(old.settings, {"bind": {"wal": old.at("spare")}, "advertise": {"wal": old.at("wal")}})
        old.write_config(cluster.nodes)
        old.start()
        until(lambda: old.listens("kafka"), "the node has started its replicas", 60)
        before = scrubbed_bytes(others[0])
        until(lambda: has_difference() or scrubbed_bytes(others[0]) > before + 500_000, "five scrubs have ended", 60, 0.5)
        assert not has_difference()
