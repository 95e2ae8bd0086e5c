"""Old records of a topic are in the object store alone, and consumers get them as before (KIP-405)."""

import hashlib
import subprocess

import checker
import clients
import cluster as clusters
import messages
import pytest
import s3
import wire
from cluster import until
from confluent_kafka import Consumer, Producer, TopicPartition

RECORDS, SIZE = 12_000, 4096
SETTINGS = clusters.merged(clusters.UNHURRIED, clusters.SMALL_FILES, {"retention_check_interval_ms": 500})
TIERED = {"remote.storage.enable": "true", "local.retention.bytes": "1000000", "retention.ms": "-1"}

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


def value(number):
    """As incompressible as a record can be, and known again."""
    return b"".join(hashlib.sha256(b"%d %d" % (number, part)).digest() for part in range(SIZE // 32))


def produce(cluster, topic, numbers):
    lost = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 20, "queue.buffering.max.messages": RECORDS})
    for number in numbers:
        producer.produce(topic, value(number), partition=0, timestamp=1_000_000 + number, on_delivery=lambda error, _: error and lost.append(error))
    assert producer.flush(120) == 0 and not lost


def occupied(folder):
    """The bytes that files take up; some may be deleted meanwhile."""
    return int(subprocess.run(["du", "-s", "--block-size=1", folder], capture_output=True, text=True, timeout=30).stdout.split()[0])


def offset(cluster, topic, time):
    """What Kafka's own tool says of the partition."""
    command = [clients.BIN / "kafka-get-offsets", "--bootstrap-server", cluster.bootstrap, "--topic", topic, "--time", str(time)]
    told = subprocess.run(command, capture_output=True, text=True, timeout=90)
    assert told.returncode == 0, told.stderr
    return int(told.stdout.strip().rpartition(":")[2] or -1)


def read(cluster, topic, numbers):
    """Reads these records by one consumer, and compares each."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "reader", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, numbers.start)])
    for number in numbers:
        message = consumer.poll(90)
        assert message and not message.error(), f"record {number} does not come: {message and message.error()}"
        assert (message.offset(), message.value()) == (number, value(number))
    consumer.close()


@pytest.mark.slow
def test_old_records_leave_the_disks_and_are_read_from_the_store_whoever_leads(topic):
    with s3.Store() as store, clusters.Cluster(3, settings=clusters.merged(SETTINGS, store.settings)) as cluster:
        checker.create(cluster, topic, 1, config=TIERED)
        produce(cluster, topic, range(RECORDS))
        until(lambda: all(occupied(node.data / "wal") < RECORDS * SIZE / 2 for node in cluster.nodes), "the disks have room again", 60)
        first = offset(cluster, topic, "earliest-local")
        assert RECORDS / 2 < first <= offset(cluster, topic, "latest-tiered") + 1 <= RECORDS
        with messages.Connection(cluster.leader(topic).address) as leader:
            pending_upload = [{"name": topic, "partitions": [{"partition_index": 0, "timestamp": -6}]}]
            listed = leader.ask("ListOffsets", 11, replica_id=-1, topics=pending_upload)
        assert first <= listed["topics"][0]["partitions"][0]["offset"] <= RECORDS
        assert offset(cluster, topic, "earliest") == 0
        assert offset(cluster, topic, 1_000_000 + 77) == 77

        read(cluster, topic, range(RECORDS))
        cluster.leader(topic).kill()
        until(lambda: cluster.leader(topic).is_running(), "another node leads")
        with store.failing(refuses=503):
            read(cluster, topic, range(RECORDS - 100, RECORDS))  # these are on the disks
        read(cluster, topic, range(RECORDS // 3))


def test_without_an_object_store_no_topic_can_be_tiered(topic):
    with clusters.Cluster(1, settings=SETTINGS) as cluster, pytest.raises(Exception, match="no object store is configured"):
        checker.create(cluster, topic, 1, config=TIERED)


@pytest.mark.smoke
def test_records_that_have_left_the_disk_are_read_from_the_store(topic):
    def local_start():
        with wire.Connection(cluster.bootstrap) as connection:
            return connection.local_log_start(topic, 0)

    numbers = range(2500)
    with s3.Store() as store, clusters.Cluster(1, settings=clusters.merged(SETTINGS, store.settings)) as cluster:
        checker.create(cluster, topic, 1, 1, TIERED)
        produce(cluster, topic, numbers)
        until(lambda: local_start() > 0, "the first records are only in the store", 120)
        read(cluster, topic, numbers)
