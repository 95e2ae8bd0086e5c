"""Compacted topics: of each key the last record stays, on every replica, whatever happens to the nodes meanwhile."""

import random

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka import Producer
from kafka.record import MemoryRecords

SETTINGS = clusters.merged(clusters.UNHURRIED, clusters.SMALL_FILES, {"retention_check_interval_ms": 500})
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0.1", "delete.retention.ms": "1000"}
KEYS, RECORDS = 200, 4000

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


class Table:
    """What was written last under each key. An idempotent producer writes it, so that the order is known."""

    def __init__(self, cluster, topic):
        self.topic, self.values, self.random = topic, {}, random.Random(topic)
        self.producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "linger.ms": 5, "compression.type": "lz4"})

    def write(self, records):
        lost = []
        for _ in range(records):
            key = b"key %d" % self.random.randrange(KEYS)
            value = self.random.randbytes(500) if self.random.random() < 0.9 else None
            self.producer.produce(self.topic, value, key, partition=0, on_delivery=lambda error, _: error and lost.append(error))
            self.producer.poll(0)
            self.values.pop(key, None)
            if value is not None:
                self.values[key] = value
        assert self.producer.flush(120) == 0 and not lost


def records(node, topic):
    """[(offset, key, value)] of all that this node's own replica has."""
    found, position = [], 0
    with wire.Connection(node.address) as connection:
        while True:
            fetched = connection.fetch(topic, 0, position)
            if fetched.error or position >= fetched.high_watermark:
                assert not fetched.error, f"{node} answers with the error {fetched.error}"
                return found
            log, before = MemoryRecords(fetched.records), position
            while log.has_next():
                batch = log.next_batch()
                assert batch.validate_crc()
                read = [(record.offset, record.key, record.value) for record in batch]
                found += [one for one in read if one[0] >= position]
                position = max([position, *(offset + 1 for offset, _, _ in read)])
            assert position > before, f"{node} gives nothing from offset {position} on"


def is_clean(cluster, table):
    """Whether every replica has the last values, and little else."""
    for node in cluster.replicas(table.topic, 0):
        found = records(node, table.topic)
        values = {key: value for _, key, value in found}
        is_right = {key: value for key, value in values.items() if value is not None} == table.values
        if not is_right or len(found) > len(table.values) + 1:  # the newest record may be a tombstone
            return False
    return True


def wait_clean(cluster, table):
    counts = lambda: {node.id: len(records(node, table.topic)) for node in cluster.replicas(table.topic, 0)}
    until(lambda: is_clean(cluster, table), lambda: f"{len(table.values)} values are left everywhere; there are {counts()} records", 120)


@pytest.mark.slow
def test_every_replica_keeps_the_last_values_through_kills_and_moves(topic):
    with clusters.Cluster(4, settings=SETTINGS) as cluster:
        checker.create(cluster, topic, 1, config=COMPACTED)
        table = Table(cluster, topic)
        table.write(RECORDS)
        killed = cluster.leader(topic)
        killed.kill()
        table.write(RECORDS)
        killed.start()
        # The node that had nothing of it gets a log that is being cleaned.
        had_nothing = next(node for node in cluster.nodes if node not in cluster.replicas(topic, 0))
        replicas = [had_nothing.id, *[node.id for node in cluster.replicas(topic, 0)][:2]]
        cluster.move(topic, 0, replicas)
        table.write(RECORDS)
        cluster.wait_moved(topic, 0, replicas)
        wait_clean(cluster, table)
        for node in cluster.nodes:
            node.kill()
        cluster.start()
        cluster.wait_in_sync(topic)
        wait_clean(cluster, table)


@pytest.mark.smoke
def test_only_the_last_value_of_each_key_stays(topic):
    with clusters.Cluster(1, settings=SETTINGS) as cluster:
        checker.create(cluster, topic, 1, 1, COMPACTED)
        table = Table(cluster, topic)
        table.write(3 * KEYS)
        wait_clean(cluster, table)
