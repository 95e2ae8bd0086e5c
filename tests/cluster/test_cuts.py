"""Nodes that live and cannot talk: whatever is cut between them, clients that reach all nodes go on writing and reading.

Where a leader keeps a majority of its replicas, nobody else is elected.
"""

import math
import re
import time

import checker
import cluster as clusters
import hosts
import pytest
from cluster import until
from confluent_kafka import Consumer, TopicPartition
from marks import slow_except

PARTITIONS = 3  # as many as nodes: each leads one of them
# What librdkafka does unless it is told otherwise.
DEFAULTS = {
    "linger.ms": 5,
    "retry.backoff.ms": 100,
    "reconnect.backoff.ms": 100,
    "reconnect.backoff.max.ms": 10_000,
    "topic.metadata.refresh.fast.interval.ms": 100,
    "socket.timeout.ms": 60_000,
    "request.timeout.ms": 30_000,
}
# The ways that are cut, between one node and the two others.
SHAPES = {
    "link": lambda one, near, far: [(one, near), (near, one)],
    "one-way": lambda one, near, far: [(one, near)],
    "island": lambda one, near, far: [(one, near), (near, one), (one, far), (far, one)],
    "deaf": lambda one, near, far: [(near, one), (far, one)],
    "mute": lambda one, near, far: [(one, near), (one, far)],
}
ALONE = ("island", "deaf", "mute")

pytestmark = [pytest.mark.root, pytest.mark.kills, pytest.mark.timeout(300)]


@pytest.fixture(scope="module")
def network():
    with hosts.Network() as made:
        yield made


@pytest.fixture(scope="module")
def scattered(network):
    """Three nodes on three hosts."""
    with clusters.Cluster(3, node_class=network.node) as running:
        yield running


def epochs(cluster, topic):
    """{partition: (leader, epoch)}, once everybody agrees."""
    return {index: (seen.leader, seen.epoch) for index, seen in cluster.wait_in_sync(topic).items()}


def reads_on(consumer, load):
    """Until the consumer has a record of each partition that was sent after this call."""
    goals = dict(enumerate(load.sent))

    def behind():
        for message in consumer.consume(10_000, 0.1):
            if not message.error() and checker.parse(message.value())[1] >= goals.get(message.partition(), math.inf):
                del goals[message.partition()]
        return goals

    until(lambda: not behind(), lambda: f"records of the partitions {sorted(goals)} are read")


@pytest.fixture
def consumer(scattered, topic):
    """Reads a topic from its beginning, with the defaults of its library."""
    consumer = Consumer({"bootstrap.servers": scattered.bootstrap, "group.id": topic, "enable.auto.commit": False})
    yield consumer
    consumer.close()


@pytest.mark.slow
def test_health_reports_a_leader_whose_batches_wait_although_all_nodes_are_alive(network, scattered, topic):
    def overloaded():
        findings = scattered.request("/admin/v1/health")["findings"]
        return [name.split(":")[0] for found in findings if found["code"] == "node_overloaded" for name in found["objects"]]

    def overdue_batches(node):
        return int(re.search(r"(?m)^chronik_produce_overdue_batches (\d+)$", node.admin("/metrics", key=None))[1])

    checker.create(scattered, topic, 1)
    leader = scattered.leader(topic)
    with checker.Load(scattered, topic, 1, **DEFAULTS) as load:
        load.wait_for_more(100)
        with network.blocked(scattered.others(leader), "wal"):
            until(lambda: f"node {leader.id}" in overloaded(), "health reports the leader")
            until(lambda: overdue_batches(leader) > 0, "the metric counts the batches")
        until(lambda: not overloaded() and overdue_batches(leader) == 0, "the finding ends, and the metric is 0")
        load.wait_for_more(100)
    checker.verify(load)


@pytest.mark.slow
def test_a_node_that_was_cut_off_records_no_outage_of_the_others(network):
    def messages(node):
        return {it["message"] for it in node.admin("/admin/v1/journal")["events"]}

    with clusters.Cluster(3, node_class=network.node, settings=clusters.UNHURRIED) as cluster:
        leader = cluster.metadata_leader()
        alone, other = cluster.others(leader)
        own_view = {f"lost contact with node {node.id}" for node in (leader, other)}
        with network.cut(SHAPES["island"](alone, leader, other), False):
            until(lambda: own_view <= messages(alone), "the node has lost the others", 60)
            until(lambda: f"lost contact with node {alone.id}" in messages(leader), "the leader has lost the node", 60)
        until(lambda: not own_view & messages(alone), "the node has a leader again", 60)
        # A node that has run during an outage of the others records it 20 s after its end.
        earliest_end = time.monotonic() + 30
        until(lambda: own_view & messages(leader) or time.monotonic() > earliest_end, "the node has decided", 60)
        assert not own_view & messages(leader)


@pytest.mark.parametrize("reset", [False, pytest.param(True, marks=pytest.mark.slow)], ids=["silent", "reset"])
@pytest.mark.parametrize("shape", slow_except(SHAPES, "link"))
def test_clients_go_on_while_nodes_cannot_talk(network, scattered, consumer, topic, shape, reset):
    quiet = checker.create(scattered, f"{topic}-quiet", PARTITIONS)
    checker.create(scattered, topic, PARTITIONS)
    one = scattered.leader(topic)
    with checker.Load(scattered, topic, PARTITIONS, **DEFAULTS) as load:
        consumer.assign([TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)])
        reads_on(consumer, load)
        before = {name: epochs(scattered, name) for name in (topic, quiet)}
        with network.cut(SHAPES[shape](one, *scattered.others(one)), reset):
            outage = load.wait_for_every_partition(20)
            reads_on(consumer, load)
            # Long enough for an election that should not be.
            load.wait_for_more(2000)
        after = {name: epochs(scattered, name) for name in (topic, quiet)}
    print(f"{shape}: {outage:.2f} s without writes, {checker.verify(load)} records")
    for name in (topic, quiet):
        for partition, (leader, epoch) in before[name].items():
            if shape not in ALONE or leader != one.id:
                assert after[name][partition] == (leader, epoch), f"{name}-{partition} had an election"
