"""Requests with the unusual values that real clients send. Each test with `broker` also runs against Apache Kafka."""

import time

import checker
import messages
import pytest
import wire
from apache_kafka import ApacheKafka
from test_archive import committed
from test_settings import create
from waiting import until

pytestmark = pytest.mark.timeout(300)


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    with ApacheKafka(tmp_path_factory.mktemp("kafka")) as running:
        yield running


@pytest.fixture(params=["chronik", pytest.param("kafka", marks=pytest.mark.slow)])
def broker(request, topic):
    """A connection to the leader of a new topic with one partition."""
    if request.param == "kafka":
        address = request.getfixturevalue("kafka").address
        with messages.Connection(address) as connection:
            assert create(connection, topic, {}) == 0
    else:
        cluster = request.getfixturevalue("cluster")
        address = cluster.leader(checker.create(cluster, topic)).address
    with messages.Connection(address, timeout=60) as connection:
        yield connection


def list_offset(connection, topic, timestamp):
    """Returns (offset, leader epoch), or None after an error."""
    wanted = [{"name": topic, "partitions": [{"partition_index": 0, "current_leader_epoch": -1, "timestamp": timestamp}]}]
    found = connection.ask("ListOffsets", 7, replica_id=-1, isolation_level=0, topics=wanted)["topics"][0]["partitions"][0]
    return None if found["error_code"] else (found["offset"], found["leader_epoch"])


def test_a_fetch_does_not_wait_for_min_bytes_while_there_is_a_backlog(broker, topic):
    batch, limit, wait_ms = wire.record_batch([bytes(3000)]), 10_000, 25_000
    for _ in range(5):
        assert broker.produce(topic, 0, batch).error == 0
    partition = {"partition": 0, "fetch_offset": 0, "partition_max_bytes": limit}
    limits = {"max_wait_ms": wait_ms, "min_bytes": limit, "max_bytes": 1 << 20}
    began = time.monotonic()
    response = broker.ask("Fetch", 4, replica_id=-1, topics=[{"topic": topic, "partitions": [partition]}], **limits)
    assert time.monotonic() - began < wait_ms / 1000
    assert len(list(wire.whole_batches(response["responses"][0]["partitions"][0]["records"]))) == 3


def test_leader_epoch_zero_reaches_to_the_end_of_a_new_topic(broker, topic):
    """Go clients commit epoch 0. A Java consumer that starts from such a commit goes back to the offset in this response."""
    assert broker.produce(topic, 0, wire.record_batch([b"value"] * 5)).error == 0
    wanted = [{"topic": topic, "partitions": [{"partition": 0, "current_leader_epoch": -1, "leader_epoch": 0}]}]
    found = broker.ask("OffsetForLeaderEpoch", 3, replica_id=-1, topics=wanted)["topics"][0]["partitions"][0]
    assert (found["error_code"], found["leader_epoch"], found["end_offset"]) == (0, 0, 5)


def test_a_produce_with_timeout_zero_is_acknowledged(broker, topic):
    assert broker.produce(topic, 0, wire.record_batch([b"value"]), acks=1, timeout_ms=0).error == 0


def test_topics_are_changed_with_timeout_zero(cluster, topic):
    """Kafka 4.4 may answer REQUEST_TIMED_OUT here; Chronik waits for the result."""
    with messages.Connection(cluster.any_node().address, timeout=60) as connection:
        new = {"name": topic, "num_partitions": 1, "replication_factor": 1}
        assert connection.ask("CreateTopics", 7, topics=[new], timeout_ms=0)["topics"][0]["error_code"] == 0
        cluster.wait_in_sync(topic)
        more = {"name": topic, "count": 2, "assignments": None}
        assert connection.ask("CreatePartitions", 3, topics=[more], timeout_ms=0)["results"][0]["error_code"] == 0
        assert connection.ask("DeleteTopics", 5, topic_names=[topic], timeout_ms=0)["responses"][0]["error_code"] == 0


def test_the_earliest_offset_has_the_leader_epoch_of_its_record(cluster, topic):
    first = cluster.leader(checker.create(cluster, topic))
    with messages.Connection(first.address) as connection:
        assert connection.produce(topic, 0, wire.record_batch([b"value"])).error == 0
        _, written_in = list_offset(connection, topic, 0)
    second = cluster.others(first)[0]
    assert second.ctl("partition", "transfer-leader", f"{topic}-0", "--to", second.id).returncode == 0
    with messages.Connection(second.address) as connection:
        until(lambda: (list_offset(connection, topic, wire.LATEST) or (0, 0))[1] > written_in, "a new epoch has begun")
        assert until(lambda: list_offset(connection, topic, wire.EARLIEST), "the leader answers") == (0, written_in)


def test_deleted_records_are_no_lag(cluster, topic):
    leader = cluster.leader(checker.create(cluster, topic))
    with messages.Connection(leader.address) as connection:
        assert connection.produce(topic, 0, wire.record_batch([b"value"] * 100)).error == 0
        committed(cluster, topic, topic, 1, [10])

        def lag():
            return cluster.request(f"/admin/v1/groups/{topic}").get("lag")

        for below, expected in ((5, 90), (70, 30), (100, 0)):
            wanted = [{"name": topic, "partitions": [{"partition_index": 0, "offset": below}]}]
            connection.ask("DeleteRecords", 2, topics=wanted, timeout_ms=30_000)
            until(lambda expected=expected: lag() == expected, lambda: f"the lag follows the deletion; it is {lag()}")
