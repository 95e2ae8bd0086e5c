"""A node whose replicas' states are too large for every WAL checkpoint keeps its producers, and frees its space."""

import itertools
import struct

import checker
import pytest
import wire
from cluster import UNHURRIED, Cluster, merged
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient
from waiting import until

PARTITIONS, PRODUCERS = 10, 1000
INIT_PRODUCER_ID = 22
SETTINGS = merged(UNHURRIED, {"cluster.storage": {"wal_segment_size": 4 << 20}, "undelete_within_ms": 0})
# The offset in a WAL file of the number of the oldest file to which its checkpoint refers.
OLDEST_REFERENCED = 4096 + 40

pytestmark = [pytest.mark.kills, pytest.mark.slow]


def new_producer(connection):
    response = connection.call(INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 60_000))
    _, error, producer = response.i32(), response.i16(), response.i64()
    return not error and (producer, 0, 0)


def write_everywhere(connection, topic, producer=(-1, -1, -1)):
    batch = wire.record_batch([b"value"], producer=producer)
    for partition in range(PARTITIONS):
        until(lambda partition=partition: connection.produce(topic, partition, batch).error == 0, "the batch is accepted")


def has_references(node):
    return any(max(node.data.glob("wal/*.wal")).read_bytes()[OLDEST_REFERENCED : OLDEST_REFERENCED + 8])


def test_producers_survive_a_crash_and_logs_are_purged_without_the_states_of_erased_files(topic):
    with Cluster(1, settings=SETTINGS) as cluster:
        (node,), numbers = cluster.nodes, itertools.count()

        def erase_wal_files():
            name = f"erased-{next(numbers)}"
            for action, *options in (("create", "--partitions", "1"), ("delete", "--yes"), ("purge", "--yes")):
                assert node.ctl("topic", action, name, *options).returncode == 0
            return has_references(node)

        def segments():
            return len(list(node.data.rglob("*.seg")))

        checker.create(cluster, topic, PARTITIONS, replication=1)
        with wire.Connection(node.address) as connection:
            producers = [until(lambda: new_producer(connection), "the node gives out an id") for _ in range(PRODUCERS + 1)]
            for producer in producers[:-1]:
                write_everywhere(connection, topic, producer)
            until(erase_wal_files, "a checkpoint refers to states")
            assert erase_wal_files()
            write_everywhere(connection, topic, producers[-1])

        before, admin = segments(), AdminClient({"bootstrap.servers": cluster.bootstrap})
        for deleted in admin.delete_records([TopicPartition(topic, index, PRODUCERS) for index in range(PARTITIONS)]).values():
            deleted.result(60)
        until(lambda: segments() <= before - PARTITIONS, "the segments of the deleted records are freed")

        node.kill()
        node.start()
        until(node.is_ready, "the node is ready")
        with wire.Connection(node.address) as connection:
            for producer in (producers[0], producers[-1]):
                write_everywhere(connection, topic, producer)
            assert {connection.list_offset(topic, index, wire.LATEST) for index in range(PARTITIONS)} == {PRODUCERS + 1}
