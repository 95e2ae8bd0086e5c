"""The cluster repairs itself under load, announces it first, and records what it did."""

import os

import checker
import cluster as clusters
import pytest
from cluster import until
from forging import forge
from marks import fails_writes, forges_entries
from test_chronikctl import ctl, ctl_json
from test_disk import DISK, MIB, small_disks
from test_read_replicas import RACKS, TwoRackNode, read_replica
from test_top import top

SECONDS = 90
PARTITIONS = 5
# However full the disk of this machine is, it can take replicas.
ANY_USAGE = {"repair_disk_percent": 100}
SOON = ANY_USAGE | {"repair_after_ms": 1000}

pytestmark = [pytest.mark.kills, pytest.mark.timeout(400)]


def wait_for_finding(cluster, code, text):
    def messages():
        return [finding["message"] for finding in cluster.request("/admin/v1/health")["findings"] if finding["code"] == code]

    until(lambda: any(text in message for message in messages()), lambda: f"{code} with {text!r}: {messages()}", SECONDS)


def wait_for_event(cluster, node, text):
    def messages():
        events = cluster.request(f"/admin/v1/journal?object=node%20{node.id}")["events"]
        return [event["message"] for event in events if event.get("by") == "auto_repair"]

    until(lambda: any(text in message for message in messages()), lambda: f"an event with {text!r}: {messages()}", SECONDS)


def replicas_on(cluster, node):
    return sum(node.id in entry["replicas"] for entry in cluster.status()["partitions"])


def wait_until_rebuilt(cluster, *dead):
    def unprotected():
        gone = {node.id for node in dead}
        return [entry for entry in cluster.status()["partitions"] if gone & set(entry["replicas"]) or len(entry["isr"]) != 3]

    until(lambda: not unprotected() and not cluster.reassignments(), lambda: f"full replication: {unprotected()}", SECONDS)


@pytest.mark.smoke
def test_two_of_five_nodes_die_in_turn_and_no_write_fails(topic):
    with clusters.Cluster(5, settings=ANY_USAGE | {"repair_after_ms": 2000}) as cluster:
        checker.create(cluster, topic, PARTITIONS, config={"min.insync.replicas": 2})
        with checker.Load(cluster, topic, PARTITIONS, 200) as load:
            # Without the repair, the first partition would lose its majority.
            first, second, _ = cluster.replicas(topic, 0)
            for dead in ([first], [first, second]):
                load.wait_for_every_partition()
                dead[-1].kill()
                cluster.forget(dead[-1])
                wait_until_rebuilt(cluster, *dead)
            load.wait_for_every_partition()
        checker.verify(load)
        wait_for_event(cluster, second, "no node has heard it for")
        assert len(cluster.status()["nodes"]) == 5, "both are still members"


@pytest.mark.slow
def test_a_repair_is_announced_can_be_stopped_and_is_reversed_when_the_node_returns(topic):
    with clusters.Cluster(4, settings=clusters.UNHURRIED | ANY_USAGE | {"replica_move_rate": 10_000}) as cluster:
        checker.create(cluster, topic, PARTITIONS)
        load = checker.filled(cluster, topic, PARTITIONS, 30 * MIB)
        dead = cluster.metadata_leader()
        alive = cluster.others(dead)[0]
        dead.kill()
        wait_for_finding(cluster, "repair_scheduled", f"of node {dead.id} starts in 14 min")
        with top(cluster) as terminal:
            terminal.wait(f"of node {dead.id} starts in 1")

        ctl(alive, "config set repair_after_ms=2s --yes")
        wait_for_finding(cluster, "repair_running", f"of node {dead.id}")
        until(cluster.reassignments, "replicas are being copied")
        ctl(alive, "config set auto_repair=false --yes")
        wait_for_finding(cluster, "repair_waiting", "auto_repair is off")
        until(lambda: not cluster.reassignments(), "the moves are cancelled", SECONDS)

        ctl(alive, "config set auto_repair=true --yes")
        until(cluster.reassignments, "replicas are being copied again", SECONDS)
        cluster.start()
        wait_for_event(cluster, dead, "the node is back")
        ctl(alive, "config set replica_move_rate=0 --yes")
        cluster.wait_settled()

        dead.kill()
        wait_until_rebuilt(cluster, dead)
        cluster.start()
        until(lambda: replicas_on(cluster, dead) >= 4, "it has its share again", SECONDS)
        cluster.wait_settled()
        checker.verify(load)


@pytest.mark.slow
@pytest.mark.skipif(os.getuid() != 0, reason="only root can mount a small disk")
@fails_writes
def test_a_filling_disk_gives_replicas_away_before_it_rejects_records(topic):
    with small_disks(SOON | {"repair_disk_percent": 70}) as cluster:
        full = cluster.nodes[0]
        (full.data / "foreign").write_bytes(bytes(DISK // 4))
        checker.create(cluster, topic, 12, replication=1)
        with checker.Load(cluster, topic, 12, 60, 20_000, 75 * MIB // 20_000) as load:
            wait_for_event(cluster, full, f"finished moving replicas off the disk of node {full.id}")
            until(lambda: sum(load.sent) >= load.limit, "all records are sent", 2 * SECONDS)
        cluster.wait_settled()
        assert 0 < sum(full.id in partition.replicas for partition in cluster.partitions(topic).values()) < 4
        until(lambda: full.admin("/admin/v1/storage")["disk_bytes"] < 24 * MIB, "their space is free", SECONDS)
        assert not any("rejecting produce requests" in node.log_text() for node in cluster.nodes)
        checker.verify(load)


@pytest.mark.slow
@forges_entries
def test_a_read_replica_is_scrubbed_and_replaced_when_its_node_dies(topic):
    with clusters.Cluster(5, TwoRackNode, clusters.UNHURRIED | SOON | {"scrub_interval_ms": 1000}) as cluster:
        checker.create(cluster, topic, config={RACKS: "far"})
        reader = read_replica(cluster, topic)
        checker.filled(cluster, topic, 1, 300, record_bytes=100)
        until(lambda: checker.bounds_at(reader, topic, 0) == (0, 3), "it has the records")
        forge(reader, checker.payload(0, 1, 100), checker.payload(0, 7, 100))

        def kinds():
            return {event["kind"] for event in ctl_json(cluster.nodes[0], f"events --object {topic}-0")["events"]}

        until(lambda: {"replicas_differ", "replicas_agree"} <= kinds(), "the difference is found and repaired", SECONDS)
        assert reader.says("a majority has a different copy of the entry")
        reader = read_replica(cluster, topic)
        reader.kill()
        (spare,) = {4, 5} - {reader.id}
        until(lambda: spare in cluster.partitions(topic)[0].isr, "the other node of its rack has the replica", SECONDS)
