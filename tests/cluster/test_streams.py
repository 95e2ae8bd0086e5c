"""Kafka Streams counts exactly once while nodes are killed and cut off, and has its tables again when all that it had on its disk is gone."""

import random
import shutil
import signal
from collections import Counter

import checker
import clients
import hosts
import linking
import pytest
import server
import transactional
from apache_kafka import RUN
from confluent_kafka import Producer
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.kills, pytest.mark.timeout(600)]

SECONDS = 120
PARTITIONS = 2
WORDS = "every word is counted once and none is forgotten".split()


class WordCount(server.Server):
    """tests/clients/java/WordCount.java, which reads the topic `lines` and writes to the topic `counts`."""

    services = ()

    def __init__(self, directory, cluster, topic, *settings, number=1):
        super().__init__(number, directory / str(number))
        self.directory.mkdir()
        self.arguments = [cluster.bootstrap, topic, self.data, f"{topic}-lines", f"{topic}-counts", *settings]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.is_running():
            self.kill()

    def command(self):
        return [RUN, clients.TESTS / "clients" / "java" / "WordCount.java", *self.arguments]


@pytest.fixture
def cluster():
    with hosts.cluster() as running:
        yield running


class Words:
    """Writes lines, and compares the counts with them."""

    def __init__(self, cluster, topic, reader, applications):
        self.producer = Producer(transactional.LIBRDKAFKA | {"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
        self.topic, self.reader, self.applications, self.written = topic, reader, applications, Counter()

    def write(self):
        words = random.choices(WORDS, k=5)
        self.producer.produce(f"{self.topic}-lines", " ".join(words), partition=random.randrange(PARTITIONS))
        self.written.update(words)

    def counted(self):
        self.reader.poll()
        counts = Counter({record.key: int(record.value) for record in self.reader.records})
        assert counts <= self.written, "no word is counted twice"
        return counts

    def logs(self):
        return "\n".join(application.log_tail() for application in self.applications)

    def go_on(self):
        """Writes all the time, so that a transaction is open whenever a process dies."""
        before = self.written.total()
        until(lambda: self.write() or self.counted().total() > before, lambda: f"words are counted\n{self.logs()}", SECONDS, 0)

    def finish(self):
        until(lambda: self.counted() == self.written, lambda: f"{self.counted()} is {self.written}\n{self.logs()}", SECONDS)
        for application in self.applications:
            application.signal(signal.SIGTERM)
            application.ended(SECONDS)
        self.reader.read_all()
        assert self.counted() == self.written


@pytest.fixture
def reader(cluster, topic):
    for name in ("lines", "counts"):
        checker.create(cluster, f"{topic}-{name}", PARTITIONS, 3)
    with transactional.Reader(cluster, f"{topic}-counts", PARTITIONS) as reading:
        yield reading


@pytest.mark.parametrize("protocol", ["classic", "streams"])
def test_each_word_counts_once_though_nodes_die_and_the_application_loses_its_disk(cluster, topic, reader, tmp_path, protocol):
    with WordCount(tmp_path, cluster, topic, f"group.protocol={protocol}") as application:
        words = Words(cluster, topic, reader, [application])
        application.start()
        words.go_on()
        transactional.fail_each_node(cluster, f"{topic}-counts", words.go_on)
        words.finish()
        shutil.rmtree(application.data)
        application.start()
        words.go_on()
        words.finish()


def test_a_streams_group_counts_exactly_though_its_instances_and_its_coordinator_die(cluster, topic, reader, tmp_path):
    settings = ["streams.num.standby.replicas=1", "streams.session.timeout.ms=10000", "streams.heartbeat.interval.ms=500"]
    linking.ctl(cluster, "group", "alter", topic, *(f"--set={setting}" for setting in settings))

    def describe():
        return linking.ctl(cluster, "group", "describe", topic)

    def is_stable():
        words.write()
        group = describe()
        tasks = [(len(member["active"]), len(member["standby"])) for member in group["streams"]["members"]]
        return group["state"] == "Stable" and tasks == [(2, 1)] * 2

    # The transaction of a killed instance holds back its successor until it times out.
    own = ["group.protocol=streams", "transaction.timeout.ms=20000"]
    with WordCount(tmp_path, cluster, topic, *own) as first, WordCount(tmp_path, cluster, topic, *own, number=2) as second:
        words = Words(cluster, topic, reader, [first, second])
        first.start()
        second.start()
        words.go_on()
        for victim, with_coordinator in ((first, False), (second, True), (None, True), (first, True)):
            until(is_stable, lambda: f"both instances have tasks and standbys: {describe()}", SECONDS)
            coordinator = cluster.node(describe()["coordinator"])
            words.go_on()
            for process in filter(None, [victim, with_coordinator and coordinator]):
                process.kill()
            words.go_on()
            cluster.start()
            cluster.wait_in_sync(f"{topic}-counts")
            if victim:
                victim.start()
        until(is_stable, lambda: f"both instances have tasks and standbys: {describe()}", SECONDS)
        words.finish()
