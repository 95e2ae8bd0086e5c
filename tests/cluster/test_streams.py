"""Kafka Streams keeps its tables in Kafka: they are there again when all that the application had on its disk is gone."""

import random
import shutil
import signal
from collections import Counter

import checker
import clients
import pytest
import server
from apache_kafka import RUN
from confluent_kafka import Consumer, TopicPartition
from waiting import until

pytestmark = pytest.mark.timeout(400)

SECONDS = 120
PARTITIONS = 2
WORDS = "every word is counted once and none is forgotten".split()


class WordCount(server.Server):
    """tests/clients/java/WordCount.java, which reads the topic `lines` and writes to the topic `counts`."""

    services = ()

    def __init__(self, directory, cluster, lines, counts):
        super().__init__(1, directory)
        self.arguments = [cluster.bootstrap, f"counting-{lines}", self.data, lines, counts]

    def command(self):
        return [RUN, clients.TESTS / "clients" / "java" / "WordCount.java", *self.arguments]


class Table:
    """A topic as a table: the last value of each key."""

    def __init__(self, cluster, topic):
        self.consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "nobody"})
        self.places = {partition: 0 for partition in range(PARTITIONS)}
        self.consumer.assign([TopicPartition(topic, partition, 0) for partition in self.places])
        self.topic, self.rows = topic, {}

    def read(self):
        """The table as it is now."""
        for partition in self.places:
            _, end = self.consumer.get_watermark_offsets(TopicPartition(self.topic, partition), 30)
            until(lambda: self.poll() or self.places[partition] >= end, f"{self.topic}-{partition} is read to {end}")
        return self.rows

    def poll(self):
        for message in self.consumer.consume(1000, 0.05):
            assert not message.error(), message.error()
            self.rows[message.key().decode()] = int(message.value())
            self.places[message.partition()] = message.offset() + 1


@pytest.fixture
def application(cluster, topic, tmp_path):
    lines, counts = (checker.create(cluster, f"{topic}-{name}", PARTITIONS, 3) for name in ("lines", "counts"))
    application = WordCount(tmp_path, cluster, lines, counts)
    yield application
    if application.is_running():
        application.kill()


def test_a_table_outlives_the_disk_of_its_application(cluster, topic, application):
    counts, counted = Table(cluster, f"{topic}-counts"), Counter()
    for _ in range(2):
        lines = [" ".join(random.choices(WORDS, k=5)) for _ in range(200)]
        clients.CONFLUENT.produce(cluster, f"{topic}-lines", [(None, line) for line in lines])
        counted.update(" ".join(lines).split())
        application.start()
        until(lambda: counts.read() == counted, lambda: f"{counts.rows} is {counted}\n{application.log_tail()}", SECONDS)
        # It has committed what it has read, so the next one counts nothing twice.
        application.signal(signal.SIGTERM)
        application.ended(SECONDS)
        assert counts.read() == counted
        shutil.rmtree(application.data)
