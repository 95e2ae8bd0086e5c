"""Producers of transactions and `read_committed` consumers, of two unmodified clients behind the same calls.

Kafka's Java client speaks `transaction.version` 2 where the cluster has it. librdkafka speaks the older protocol."""

import collections
import contextlib
import functools
import socket
import subprocess
import sys

import clients
import hosts
import server
from apache_kafka import RUN
from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
from waiting import until

SECONDS = 60  # for one call of a client
NEVER_MS = 600_000  # a timeout of transactions that no test waits for
LIBRDKAFKA = {"log_level": 0}  # that nodes come and go is no news here

Record = collections.namedtuple("Record", "partition offset key value")


class Java(server.Server):
    """tests/clients/java/Puppets.java. Use as a context manager."""

    services = ("calls",)

    def __init__(self, directory):
        super().__init__(1, directory)

    def command(self):
        return [RUN, clients.TESTS / "clients" / "java" / "Puppets.java", self.ports["calls"]]

    def __enter__(self):
        self.start()
        until(lambda: self.must_run() or self.listens("calls"), "Java has started", 2 * SECONDS)
        return self

    def __exit__(self, *_):
        self.kill()

    def connect(self):
        return socket.create_connection(("127.0.0.1", self.ports["calls"]))


class Puppet:
    """A client in another process. Its exceptions come as KafkaException."""

    def __init__(self, connection):
        self.connection, self.answers = connection, connection.makefile()

    def call(self, *words, seconds=2 * SECONDS):
        """After a call that was not answered in time, the client can only be closed."""
        self.connection.settimeout(seconds)
        try:
            self.connection.sendall(f"{' '.join(map(str, words))}\n".encode())
            answer = self.answers.readline()
        except TimeoutError:
            answer = f"no answer within {seconds} s"
        if not answer.startswith("ok"):
            raise KafkaException(f"{words[0]}: {answer.strip()}")
        return answer.split()[1:]

    def close(self):
        self.answers.close()
        self.connection.close()


class Producer(Puppet):
    """Once it is made, it has fenced those that had its name before. When it is closed, it leaves open what is open."""

    def __init__(self, connection, cluster, name, timeout_ms=NEVER_MS):
        super().__init__(connection)
        try:
            self.call("init", cluster.bootstrap, name, timeout_ms)
        except KafkaException:
            self.close()
            raise

    begin = functools.partialmethod(Puppet.call, "begin")
    send = functools.partialmethod(Puppet.call, "send")
    flush = functools.partialmethod(Puppet.call, "flush")
    offset = functools.partialmethod(Puppet.call, "offset")
    commit = functools.partialmethod(Puppet.call, "commit")
    abort = functools.partialmethod(Puppet.call, "abort")


class JavaProducer(Producer):
    def __init__(self, java, *arguments, **settings):
        super().__init__(java.connect(), *arguments, **settings)


class OlderProducer(Producer):
    """tests/clients/python/puppet.py, which is killed in the end."""

    def __init__(self, *arguments, **settings):
        ours, its = socket.socketpair()
        with its:
            self.process = subprocess.Popen([*server.TIED, sys.executable, clients.PYTHON / "puppet.py"], stdin=its, stdout=its)
        super().__init__(ours, *arguments, **settings)

    def close(self):
        self.process.kill()
        self.process.wait()
        super().close()


class JavaReader(Puppet):
    def __init__(self, java, cluster, topic, partitions=1):
        super().__init__(java.connect())
        self.call("assign", cluster.bootstrap, topic, partitions)

    def poll(self):
        records = (record.split(":") for record in self.call("poll"))
        return [Record(int(partition), int(offset), key, value) for partition, offset, key, value in records]


def consumer_of(cluster, group, isolation):
    own = {"bootstrap.servers": cluster.bootstrap, "group.id": group, "isolation.level": isolation, "fetch.wait.max.ms": 100}
    return Consumer(LIBRDKAFKA | own | {"enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True})


def answer(ask, what):
    """What a question to librdkafka returns, once it does not fail."""
    failures = []

    def attempt():
        try:
            return [ask()]
        except KafkaException as failure:
            failures.append(failure)

    return until(attempt, lambda: f"{what}: {failures[-1]}", SECONDS)[0]


def ends(cluster, topic, partitions=1, isolation="read_uncommitted"):
    """The high watermark of each partition; with `read_committed` its last stable offset."""

    def ask():
        # A consumer that has cached a partition without a leader can keep failing, so each attempt has its own.
        with contextlib.closing(consumer_of(cluster, "nobody", isolation)) as consumer:
            return [consumer.get_watermark_offsets(TopicPartition(topic, index), 10)[1] for index in range(partitions)]

    return answer(ask, f"the ends of {topic} are told")


def offsets_by(consumer, topic, partitions, seconds):
    """What the consumer's group has committed for each partition, or None."""
    told = consumer.committed([TopicPartition(topic, index) for index in range(partitions)], seconds)
    if errors := [entry.error for entry in told if entry.error]:
        raise KafkaException(errors[0])
    return [entry.offset if entry.offset >= 0 else None for entry in told]


def offsets(cluster, group, topic, partitions=1, isolation="read_committed"):
    """What a group has committed; with `read_committed` once no transaction is about to change it."""
    with contextlib.closing(consumer_of(cluster, group, isolation)) as consumer:
        return answer(lambda: offsets_by(consumer, topic, partitions, 10), f"the offsets of {group} are told")


class Reader:
    """Reads a topic from its beginning with librdkafka. `records` is all that it has got."""

    def __init__(self, cluster, topic, partitions=1, isolation="read_committed"):
        self.cluster, self.topic, self.records = cluster, topic, []
        self.reached = [0] * partitions  # where it was last told that there is no more
        self.consumer = consumer_of(cluster, "nobody", isolation)
        self.consumer.assign([TopicPartition(topic, index, 0) for index in range(partitions)])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.consumer.close()

    def poll(self):
        """The records that are new."""
        new = []
        for message in self.consumer.consume(10_000, 0.05):
            if not message.error():
                new.append(Record(message.partition(), message.offset(), (message.key() or b"").decode(), message.value().decode()))
            elif message.error().code() == KafkaError._PARTITION_EOF:
                self.reached[message.partition()] = message.offset()
        self.records += new
        return new

    def read_to(self, goals):
        """All records, once it has found each partition to end at its goal or later."""

        def is_there():
            self.poll()
            return all(reached >= goal for reached, goal in zip(self.reached, goals))

        until(is_there, lambda: f"{self.topic} is read to {goals}, and not only to {self.reached}", SECONDS, 0)
        return self.records

    def read_all(self):
        """All records, once the transactions have ended that are open now."""
        return self.read_to(ends(self.cluster, self.topic, len(self.reached)))


def values(cluster, topic, isolation="read_committed"):
    """The values in a topic of one partition, as Reader.read_all gets them."""
    with Reader(cluster, topic, isolation=isolation) as reader:
        return [record.value for record in reader.read_all()]


def fail_each_node(cluster, topic, goes_on):
    """Kills one node after the other, so that each loses what it leads and coordinates, and then cuts off a leader of the topic. `goes_on`
    waits for new work to be done."""
    for node in cluster.nodes:
        node.kill()
        goes_on()
        cluster.start()
        cluster.wait_in_sync(topic)
        goes_on()
    with hosts.cut_off(cluster, cluster.leader(topic)):
        goes_on()
    cluster.wait_in_sync(topic)
    goes_on()
