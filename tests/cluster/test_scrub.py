"""Replicas that differ although all of their checksums are right: the copies are compared, and a majority decides."""

import json
import time

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka import Producer
from forging import forge
from marks import forges_entries
from test_chronikctl import ctl, ctl_json

pytestmark = forges_entries


@pytest.fixture(scope="module")
def scrubbing():
    """Three nodes that compare their replicas every second. Who leads stays the leader, however busy it is."""
    still = {"scrub_interval_ms": 1000, "leader_load_check_interval_ms": 0}
    with clusters.Cluster(3, settings=clusters.merged(clusters.UNHURRIED, still)) as running:
        yield running


def right(topic):
    return f"somebody has written this to {topic}".encode()


def wrong(topic):
    return right(topic).replace(b"somebody", b"nobody..")


def values(topic):
    return [b"before", right(topic), b"behind" * 1000]


def written(cluster, topic, replicas):
    """A partition on these nodes, the first of which leads, with `values` on all of their disks."""
    checker.create(cluster, topic, replication=len(replicas))
    cluster.move(topic, 0, replicas)
    cluster.wait_moved(topic, 0, replicas)
    first = cluster.node(replicas[0])
    if cluster.leader(topic) is not first:
        ctl(first, f"partition transfer-leader {topic}-0 --to {first.id} --yes")
    until(lambda: cluster.leader(topic) is first, f"{first} leads")
    with wire.Connection(first.address) as connection:
        for value in values(topic):
            assert connection.produce(topic, 0, wire.record_batch([value])).error == 0
    for node in cluster.replicas(topic, 0):
        until(lambda node=node: checker.bounds_at(node, topic, 0) == (0, 3), f"{node} has everything")
    return first


def described(cluster, topic, node=None):
    return ctl_json(node or cluster.any_node(), f"partition describe {topic}-0")


def alarm(node):
    """What health says of replicas that differ, whatever else it says."""
    findings = json.loads(node.ctl("health", "-o", "json").stdout)["findings"]
    return next((finding for finding in findings if finding["code"] == "replicas_differ"), None)


def events(cluster, topic):
    return [event["kind"] for event in ctl_json(cluster.any_node(), f"events --object {topic}-0")["events"]]


def read(cluster, topic):
    return [value for _, value in checker.read_all(cluster, topic, 0, 3)]


@pytest.mark.parametrize("victim", [2, 1], ids=["a follower's copy", "the leader's copy"])
@pytest.mark.smoke
def test_a_copy_that_a_majority_disagrees_with_is_made_again(scrubbing, topic, victim):
    leader = written(scrubbing, topic, [1, 2, 3])
    until(lambda: described(scrubbing, topic).get("scrubbed_at_ms"), "all replicas were compared, and were the same")
    node = scrubbing.node(victim)
    forge(node, right(topic), wrong(topic))

    def mended():
        assert read(scrubbing, topic) == values(topic), "clients read what was written all the while"
        return {"replicas_differ", "replicas_agree"} <= set(events(scrubbing, topic))

    until(mended, "the difference was found, and is gone", 90)
    assert node.says("a majority has a different copy of the entry")
    assert node.says("a new replica takes the place of the damaged one")
    scrubbing.wait_moved(topic, 0, [1, 2, 3])
    until(lambda: node.health()[0] == 200, "the node is sound again")
    if node is leader:
        until(lambda: scrubbing.leader(topic) is not None, "somebody leads")
    for replica in scrubbing.replicas(topic, 0):
        until(lambda replica=replica: checker.bounds_at(replica, topic, 0) == (0, 3), f"{replica} has everything")
        assert right(topic) in wire.read_log(replica.address, topic, 0, 3)


def test_without_a_majority_both_copies_are_kept_until_somebody_chooses(scrubbing, topic):
    leader = written(scrubbing, topic, [1, 2])
    forge(scrubbing.node(2), right(topic), wrong(topic))

    difference = until(lambda: described(scrubbing, topic).get("difference"), "the difference was found")
    assert difference == {"from_offset": 1, "end_offset": 2, "copies": [[1], [2]], "is_decided": False}
    finding = until(lambda: alarm(leader), "health names it")
    assert finding["severity"] == "critical"
    assert finding["objects"] == [f"{topic}-0: node 2 differs from node 1"]
    assert finding["next"] == f"partition describe {topic}-0"
    assert "replicas_differ" in events(scrubbing, topic)
    for node, value in ((1, right(topic)), (2, wrong(topic))):
        wal = scrubbing.node(node).directory / "data" / "wal"
        assert any(value in path.read_bytes() for path in wal.rglob("*.wal")), f"the copy of node {node} is kept"

    scrubbing.move(topic, 0, [1, 3])
    scrubbing.wait_moved(topic, 0, [1, 3])
    until(lambda: not described(scrubbing, topic).get("difference"), "the alarm ends with the other copy")
    assert read(scrubbing, topic) == values(topic)
    until(lambda: not alarm(leader), "health is content")


def test_compacted_replicas_agree_after_their_records_were_rewritten(topic):
    settings = {"scrub_interval_ms": 1000, "retention_check_interval_ms": 500}
    config = {"cleanup.policy": "compact", "segment.ms": "500", "delete.retention.ms": "500", "min.cleanable.dirty.ratio": "0"}
    with clusters.Cluster(3, settings=clusters.merged(clusters.UNHURRIED, clusters.SMALL_FILES, settings)) as cluster:
        checker.create(cluster, topic, config=config)
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "linger.ms": 0})
        for number in range(200):
            producer.produce(topic, key=str(number % 10), value=None if number % 7 == 0 else str(number))
            assert producer.flush(60) == 0

        def first_index():
            return int((described(cluster, topic).get("raft") or {}).get("first_index", 0))

        until(lambda: first_index() > 100, "the leader has rewritten the records", 90, 0.5)
        rewritten_ms = time.time() * 1000
        until(lambda: (described(cluster, topic).get("scrubbed_at_ms") or 0) > rewritten_ms, "all replicas were the same", 90, 0.5)
        assert "replicas_differ" not in events(cluster, topic)
