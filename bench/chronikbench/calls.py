"""What the benchmark itself asks a cluster for, outside of any measured load: topics, leaders, offsets, one record.

By the wire and not through a client library, because start-up and failover are
measured by it: a library would add its own back-off to what the brokers do.
"""

import contextlib
import struct

import wire
from waiting import Failed, until

CREATE_TOPICS = 19
DELETE_TOPICS = 20
UNKNOWN_TOPIC_OR_PARTITION = 3
LEADER_NOT_AVAILABLE = 5
TOPIC_ALREADY_EXISTS = 36
# What talking to a node that starts, dies or does not know yet may raise.
UNANSWERED = (OSError, wire.KafkaError, ValueError, struct.error)


def try_create_topic(address, topic, partitions, replicas=3, timeout_ms=60_000, settings=None):
    """Asks one node to create a topic, with min.insync.replicas=2 unless told otherwise; the error code and its message."""
    settings = settings or {"min.insync.replicas": 2}
    body = struct.pack(">i", 1) + wire.string(topic) + struct.pack(">ihi", partitions, replicas, 0)
    body += struct.pack(">i", len(settings))
    body += b"".join(wire.string(name) + wire.string(str(value)) for name, value in settings.items())
    with wire.Connection(address, timeout=timeout_ms / 1000 + 5) as connection:
        answer = connection.call(CREATE_TOPICS, 4, body + struct.pack(">ib", timeout_ms, 0))
        answer.i32()
        ((_, code, message),) = answer.array(lambda: (answer.string(), answer.i16(), answer.string()))
    return (0 if code == TOPIC_ALREADY_EXISTS else code), message


def create_topic(cluster, topic, partitions, seconds=120, settings=None):
    """Creates a topic; on return every node sees every partition led and in sync."""
    said = "nobody answered"

    def created():
        nonlocal said
        cluster.must_run()
        try:
            code, message = try_create_topic(cluster.nodes[0].address, topic, partitions, settings=settings)
        except UNANSWERED as error:
            said = repr(error)
            return False
        said = f"error {code}, {message}"
        return code == 0

    until(created, lambda: f"a topic of {partitions} partitions is created: {said}", seconds, 0.2)
    wait_in_sync(cluster, topic, partitions, seconds)


def delete_topic(cluster, topic, seconds=120):
    """Deletes a topic if there is one of that name; on return no node knows it."""

    def deleted():
        cluster.must_run()
        if all(is_unknown(node, topic) for node in cluster.nodes):
            return True
        with contextlib.suppress(*UNANSWERED), wire.Connection(cluster.nodes[0].address, timeout=65) as connection:
            connection.call(DELETE_TOPICS, 1, struct.pack(">i", 1) + wire.string(topic) + struct.pack(">i", 60_000))
        return False

    until(deleted, f"no node knows the deleted topic {topic}", seconds, 0.2)


def is_unknown(node, topic):
    try:
        metadata(node, topic)
    except wire.KafkaError as error:
        return error.code == UNKNOWN_TOPIC_OR_PARTITION
    except UNANSWERED:
        return False
    return False


def wait_in_sync(cluster, topic, partitions, seconds=120):
    """Until every node sees every partition of a topic led, with all three replicas in sync."""
    until(
        lambda: not out_of_sync(cluster, topic, partitions),
        lambda: f"{topic} is in sync: {out_of_sync(cluster, topic, partitions)}",
        seconds,
        0.2,
    )


def out_of_sync(cluster, topic, partitions):
    """What is not yet as it shall be; empty if all is."""
    cluster.must_run()
    whole = lambda partition: partition.leader >= 0 and len(partition.isr) == 3 and partition.error == 0  # noqa: E731
    return lacking(cluster.nodes, topic, partitions, whole, "led and in sync")


def lacking(nodes, topic, partitions, counts, what):
    """Which of the nodes does not see so many partitions that count, and how many it sees; empty if all do."""
    for node in nodes:
        try:
            seen = metadata(node, topic).partitions
        except UNANSWERED as error:
            return f"{node} answers {error!r}"
        counted = sum(map(counts, seen.values()))
        if counted != partitions:
            return f"{node} sees {counted} of {partitions} partitions {what}"
    return ""


def metadata(node, topic):
    with wire.Connection(node.address, timeout=20) as connection:
        return connection.metadata(topic)


class Moving(Failed):
    """A partition has no leader, or another one than a node said: ask again, as clients do."""


def start_offsets(cluster, topic):
    """The sum of the log start offsets of a topic's partitions."""
    return end_offsets(cluster, topic, which=wire.EARLIEST)


def end_offsets(cluster, topic, seconds=30, which=wire.LATEST):
    """The sum of the end offsets of a topic's partitions, when each has a leader that says so."""
    moving = None

    def told():
        nonlocal moving
        try:
            return (_end_offsets_now(cluster, topic, which),)
        except Moving as error:
            moving = error

    (total,) = until(told, lambda: str(moving), seconds, 0.2)
    return total


def _end_offsets_now(cluster, topic, which):
    by_leader = {}
    for index, partition in metadata(cluster.nodes[0], topic).partitions.items():
        by_leader.setdefault(partition.leader, []).append(index)
    if -1 in by_leader:
        raise Moving(f"{topic}-{by_leader[-1][0]} has a leader")
    addresses = {node.id: node.address for node in cluster.nodes}
    return sum(_end_offsets_at(addresses[leader], topic, indexes, which) for leader, indexes in by_leader.items())


def _end_offsets_at(address, topic, indexes, which):
    body = struct.pack(">ib", -1, 0) + struct.pack(">i", 1) + wire.string(topic) + struct.pack(">i", len(indexes))
    body += b"".join(struct.pack(">iiq", index, -1, which) for index in indexes)
    with wire.Connection(address, timeout=30) as connection:
        answer = connection.call(wire.LIST_OFFSETS, 4, body)
        answer.i32()

        def listed():
            index, error, _timestamp, offset, _epoch = (
                answer.i32(),
                answer.i16(),
                answer.i64(),
                answer.i64(),
                answer.i32(),
            )
            if error in (wire.NOT_LEADER_OR_FOLLOWER, LEADER_NOT_AVAILABLE):
                raise Moving(f"the leader of {topic}-{index} tells its end offset")
            if error:
                raise Failed(f"the end offset of {topic}-{index}: Kafka error {error}")
            return offset

        ((_, offsets),) = answer.array(lambda: (answer.string(), answer.array(listed)))
    return sum(offsets)


def verify_arrived(cluster, topic, sent):
    """Failed unless the topic holds exactly the records that were acknowledged."""
    held = end_offsets(cluster, topic)
    if held != sent:
        raise Failed(f"{sent} records were acknowledged, but the end offsets of {topic} sum up to {held}")


ONE_RECORD = wire.record_batch([b"x" * 100])


def try_produce(connection, topic, partition, timeout_ms=2000):
    """Whether this node accepts one record with acks=all now; its error code if not."""
    return connection.produce(topic, partition, ONE_RECORD, acks=-1, timeout_ms=timeout_ms).error
