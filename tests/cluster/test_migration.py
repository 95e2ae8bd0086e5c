"""`copy-topics` makes the records of one cluster those of another one, as they are, and goes on exactly where it was ended."""

import os
import subprocess
import sys

import checker
import cluster as clusters
from cluster import until
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from members import Member

PARTITIONS = 3
RECORDS = 15_000
TOO_LARGE = 300_000  # for the new topic, at first
DELETED = 17
READ = 4_000


def copy(old, new, topic, *options):
    """What the copying printed, and its exit code."""
    script = clusters.REPOSITORY / "deploy" / "migration" / "copy-topics"
    command = [sys.executable, script, old.bootstrap, new.bootstrap, topic, *options]
    done = subprocess.run(command, capture_output=True, text=True, timeout=90)
    return done.returncode, done.stdout + done.stderr


def reader(cluster, group):
    return Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group, "auto.offset.reset": "error"})


def ends(cluster, topic):
    """[(first offset, next offset)] of the topic's partitions."""
    consumer = reader(cluster, "nobody")
    return [consumer.get_watermark_offsets(TopicPartition(topic, partition), 30) for partition in range(PARTITIONS)]


def records(cluster, topic):
    """All that a reader sees of each record but its offset, by partition."""
    consumer, found = reader(cluster, "nobody"), []
    for partition, (begin, end) in enumerate(ends(cluster, topic)):
        consumer.assign([TopicPartition(topic, partition, begin)])
        read = []
        until(lambda: read.extend(consumer.consume(10_000, 0.1)) or len(read) == end - begin, f"{end - begin} records are read")
        found.append([(record.timestamp(), record.key(), record.value(), record.headers()) for record in read])
    return found


def fill(old, topic):
    """Records of every kind; one that is too large for the new topic; the first ones of a partition are gone again."""
    producer = Producer({"bootstrap.servers": old.bootstrap, "linger.ms": 20})
    for number in range(RECORDS):
        value = os.urandom(TOO_LARGE) if number == RECORDS // 2 else os.urandom(100) if number % 7 else None
        key = b"%d" % number if number % 3 else None
        headers = [("twice", b"\0\xff"), ("twice", None)] if number % 5 == 0 else []
        producer.produce(topic, value, key, number % PARTITIONS, timestamp=1_700_000_000_000 + number, headers=headers)
    assert producer.flush(60) == 0
    admin, where = AdminClient({"bootstrap.servers": old.bootstrap}), TopicPartition(topic, 1, DELETED)
    admin.delete_records([where])[where].result(60)


def take_larger_records(cluster, topic):
    limit = str(TOO_LARGE + 1000)
    altered = cluster.nodes[0].ctl("topic", "alter", topic, "--set", f"max.message.bytes={limit}", "--yes")
    assert altered.returncode == 0, altered.stderr
    known = lambda: all(limit in node.ctl("topic", "describe", topic).stdout for node in cluster.nodes)
    until(known, "every node knows the limit")


def test_what_was_copied_half_way_is_neither_lost_nor_doubled(cluster, topic):
    with clusters.Cluster(1) as old:
        # As old as their timestamps are, they would be deleted.
        checker.create(old, topic, PARTITIONS, 1, {"retention.ms": -1})
        fill(old, topic)
        reader(old, topic).commit(offsets=[TopicPartition(topic, 1, READ)], asynchronous=False)
        checker.create(cluster, topic, PARTITIONS, 3, {"retention.ms": -1, "max.message.bytes": TOO_LARGE - 1})

        code, said = copy(old, cluster, topic)
        assert code == 1 and "Message size too large" in said, said
        arrived = sum(end for _, end in ends(cluster, topic))
        assert 0 < arrived < RECORDS - DELETED

        take_larger_records(cluster, topic)
        code, said = copy(old, cluster, topic, "--group", topic)
        left = RECORDS // PARTITIONS - READ
        assert (code, said) == (0, f"{RECORDS - DELETED - arrived} records copied\n{topic}: {left} records left to read\n")
        assert records(cluster, topic) == records(old, topic)
        (place,) = reader(cluster, topic).committed([TopicPartition(topic, 1)], 30)
        assert place.offset == READ - DELETED
        assert copy(old, cluster, topic) == (0, "0 records copied\n")


def test_a_group_with_members_is_not_carried_over(cluster, topic):
    with clusters.Cluster(1) as old:
        checker.create(old, topic, 1, 1)
        checker.create(cluster, topic, 1, 3)
        with Member(old.bootstrap, topic, [topic]) as member:
            until(lambda: member.holds, "the member has joined")
            code, said = copy(old, cluster, topic, "--group", topic)
        assert code == 1 and "still has members" in said, said
