"""Changes of many partitions take few entries of the metadata log, and those beyond a limit take none."""

import json
import struct
import time

import checker
import cluster as clusters
import pytest
import wire
from confluent_kafka import Producer
from primitives import string
from test_archive import restore
from test_limits import CREATE_TOPICS, POLICY_VIOLATION, array
from waiting import until

CREATE_PARTITIONS, DESCRIBE_QUORUM = 37, 55
TOPIC_ALREADY_EXISTS, INVALID_PARTITIONS = 36, 37
PARTITIONS = 120


@pytest.fixture(scope="module")
def alone(tmp_path_factory):
    settings = {"object_store": {"backend": "local", "bucket": str(tmp_path_factory.mktemp("archive"))}}
    with clusters.Cluster(1, settings=clusters.UNHURRIED | settings) as cluster:
        yield cluster


def metadata_entries(cluster):
    """The high watermark of the metadata log."""
    with wire.Connection(cluster.nodes[0].address) as connection:
        response = connection.call(DESCRIBE_QUORUM, 0, b"\x02\x13__cluster_metadata\x02" + bytes(7), flexible=True)
    assert (response.i16(), response.uvarint(), response.compact_string()) == (0, 2, "__cluster_metadata")
    assert (response.uvarint(), response.i32(), response.i16()) == (2, 0, 0)
    response.i32(), response.i32()
    return response.i64()


def errors(cluster, api, version, topics, validate_only):
    with wire.Connection(cluster.nodes[0].address, timeout=60) as connection:
        response = connection.call(api, version, array(topics) + struct.pack(">i?", 60_000, validate_only))
    response.i32()
    return [(response.string(), response.i16(), response.string())[1] for _ in range(response.i32())]


def create(cluster, names, partitions, validate_only=False):
    topics = [string(name) + struct.pack(">ih", partitions, 1) + array([]) + array([]) for name in names]
    return errors(cluster, CREATE_TOPICS, 2, topics, validate_only)


def grow(cluster, names, total, validate_only=False):
    topics = [string(name) + struct.pack(">ii", total, -1) for name in names]
    return errors(cluster, CREATE_PARTITIONS, 0, topics, validate_only)


@pytest.mark.parametrize("validate_only", [True, False])
def test_a_request_for_too_many_partitions_is_rejected_without_proposals(alone, validate_only):
    names, before = [f"huge{number}" for number in range(300)], metadata_entries(alone)
    assert set(create(alone, names, 10_000, validate_only)) == {POLICY_VIOLATION}
    assert set(create(alone, names, 10_001, validate_only)) == {INVALID_PARTITIONS}
    assert metadata_entries(alone) - before < len(names) // 2


def test_the_limit_counts_the_partitions_that_a_request_adds(alone):
    names = [f"small{number}" for number in range(20)]
    assert set(create(alone, names, 1)) == {0}
    assert set(create(alone, names, 10_000)) == {TOPIC_ALREADY_EXISTS}
    checker.create(alone, "other", replication=1)
    for validate_only in (True, False):
        assert set(grow(alone, names, 10_000, validate_only)) == {POLICY_VIOLATION}
        assert set(grow(alone, names, 10_001, validate_only)) == {INVALID_PARTITIONS}
    assert set(grow(alone, names, 2)) == {0}


def test_a_restore_finishes_its_partitions_in_batches(alone):
    checker.create(alone, "orders", PARTITIONS, replication=1)
    producer = Producer({"bootstrap.servers": alone.bootstrap})
    for partition in range(PARTITIONS):
        producer.produce("orders", b"record", partition=partition)
    assert producer.flush(60) == 0

    def archived():
        plan = alone.nodes[0].ctl("restore", "orders", "--as", "copy", "--dry-run", "-o", "json").stdout
        return [topic["records"] for topic in json.loads(plan or "{}").get("topics", [])]

    until(lambda: archived() == [PARTITIONS], "all records are in the archive", 60)
    before, began = metadata_entries(alone), time.monotonic()
    restore(alone, "orders", "--as", "copy")
    entries = metadata_entries(alone) - before
    print(f"{entries} entries for {PARTITIONS} partitions")
    # A node proposes two batches per second, and renews its claim of the archive meanwhile.
    assert entries <= 10 + 3 * (time.monotonic() - began)
    with wire.Connection(alone.nodes[0].address) as connection:
        for partition in range(PARTITIONS):
            assert connection.produce("copy", partition, wire.record_batch([b"next"])).error == 0
