"""Kafka Streams counts exactly once while nodes are killed and cut off, and has its tables again when all that it had on its disk is gone."""

import random
import shutil
import signal
from collections import Counter

import checker
import clients
import hosts
import pytest
import server
import transactional
from apache_kafka import RUN
from confluent_kafka import Producer
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.kills, pytest.mark.timeout(400)]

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


@pytest.fixture
def cluster():
    with hosts.cluster() as running:
        yield running


@pytest.fixture
def application(cluster, topic, tmp_path):
    lines, counts = (checker.create(cluster, f"{topic}-{name}", PARTITIONS, 3) for name in ("lines", "counts"))
    application = WordCount(tmp_path, cluster, lines, counts)
    yield application
    if application.is_running():
        application.kill()


def test_each_word_counts_once_though_nodes_die_and_the_application_loses_its_disk(cluster, topic, application):
    producer = Producer(transactional.LIBRDKAFKA | {"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    written = Counter()

    def write():
        words = random.choices(WORDS, k=5)
        producer.produce(f"{topic}-lines", " ".join(words), partition=random.randrange(PARTITIONS))
        written.update(words)

    def counted():
        reader.poll()
        counts = Counter({record.key: int(record.value) for record in reader.records})
        assert counts <= written, "no word is counted twice"
        return counts

    def goes_on():
        """Writes all the time, so that a transaction is open whenever somebody dies."""
        before = written.total()
        until(lambda: write() or counted().total() > before, lambda: f"new words are counted\n{application.log_tail()}", SECONDS, 0)

    def finish():
        until(lambda: counted() == written, lambda: f"{counted()} is {written}\n{application.log_tail()}", SECONDS)
        application.signal(signal.SIGTERM)
        application.ended(SECONDS)
        reader.read_all()
        assert counted() == written

    with transactional.Reader(cluster, f"{topic}-counts", PARTITIONS) as reader:
        application.start()
        goes_on()
        transactional.fail_each_node(cluster, f"{topic}-counts", goes_on)
        finish()
        shutil.rmtree(application.data)
        application.start()
        goes_on()
        finish()
