"""Knows every record that was acknowledged, and reads what became of it, for chronik-check to judge.

The book is kept by the delivery callbacks of an idempotent acks=all producer
that never gives up on a record; so once it is flushed, each partition must
hold exactly the sequence that was sent to it, and the same bytes on each
replica. Nodes may come and go meanwhile: whoever holds a partition when it is
verified is asked.
"""

import contextlib
import itertools
import math
import random
import threading
import time

import wire
from cluster import until
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from history import History, now

FLUSH_SECONDS = 90


def create(cluster, topic, partitions=1, replication=3, config=None):
    """Creates a topic with these settings; every node knows it, and its replicas are in sync, on return."""
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    settings = {name: str(value) for name, value in (config or {}).items()}
    admin.create_topics([NewTopic(topic, partitions, replication, config=settings)])[topic].result(60)
    cluster.wait_in_sync(topic)
    return topic


def payload(partition, sequence, size=None):
    """The value of one record: unique, and known again from its two numbers."""
    text = f"{partition}:{sequence}:"
    size = size or (4000 if sequence % 50 == 0 else 100)
    return (text + "x" * (size - len(text))).encode()


def parse(value, size=None):
    """(partition, sequence) of a payload; ValueError if it never was one."""
    partition, sequence, _ = value.decode().split(":")
    where = int(partition), int(sequence)
    if value != payload(*where, size):
        raise ValueError(f"the value of record {where} was altered: {value[:40]}…")
    return where


class Phase:
    """How long records took from produce() to their acknowledgement, of those sent between two moments."""

    def __init__(self, name):
        self.name, self.sent, self.latencies = name, 0, []

    def __str__(self):
        if not self.latencies:
            return f"{self.name}: no records"
        p50, p99, worst = (self.quantile(share) * 1000 for share in (0.5, 0.99, 1))
        return f"{self.name}: {len(self.latencies)} records, p50 {p50:.1f} ms, p99 {p99:.1f} ms, max {worst:.0f} ms"

    def quantile(self, share):
        """Seconds that this share of the records did not exceed."""
        ranked = sorted(self.latencies)
        return ranked[min(int(share * len(ranked)), len(ranked) - 1)]


class Load:
    """Produces to all partitions of a topic, steadily, in a thread of its own, until stopped.

    It begins with the nodes that are there now, and is never told of others. `record_bytes` is the size of all
    records if it is given, `limit` how many are sent at most, `settings` what the producer is told besides."""

    def __init__(self, cluster, topic, partitions, records_per_second=1000, record_bytes=None, limit=math.inf, **settings):
        self.cluster, self.topic, self.partitions = cluster, topic, partitions
        self.record_bytes, self.limit = record_bytes, limit
        self.interval = 1 / records_per_second
        self.sent = [0] * partitions
        # (sequence, offset or None, when it was sent, when it was acknowledged), in the order of the acks
        self.acknowledged = [[] for _ in range(partitions)]
        self.errors = []
        self.current = Phase("all")
        self.ended, self.holding, self.held = threading.Event(), threading.Event(), threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.producer = Producer({
            "bootstrap.servers": cluster.bootstrap,
            "acks": "all",
            "enable.idempotence": True,
            "message.timeout.ms": 0,
            "linger.ms": 2,
            "queue.buffering.max.kbytes": 64 << 10,
            "retry.backoff.ms": 20,
            "reconnect.backoff.ms": 20,
            "reconnect.backoff.max.ms": 200,
            "topic.metadata.refresh.fast.interval.ms": 20,
            "socket.timeout.ms": 5000,
            "request.timeout.ms": 5000,
            "log_level": 2,  # that nodes come and go is no news here
            **settings,
        })

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, failure, *_):
        self.ended.set()
        self.thread.join()
        if failure is None:
            self._flush()

    def _flush(self):
        left = self.producer.flush(FLUSH_SECONDS)
        assert not self.errors, f"the producer gave up: {self.errors[:3]}"
        assert left == 0, f"{left} records had no answer after {FLUSH_SECONDS} s"

    @contextlib.contextmanager
    def silence(self):
        """Nothing is sent and nothing is unanswered within: the moment to verify. Then the load goes on."""
        self.held.clear()
        self.holding.set()
        try:
            assert self.held.wait(FLUSH_SECONDS), f"the load does not pause: {self.errors[:3]}"
            self._flush()
            yield
        finally:
            self.holding.clear()

    @contextlib.contextmanager
    def phase(self, name, seconds=60):
        """Measures the records that are sent within, waits until each is answered, and prints what it took."""
        before, self.current = self.current, Phase(name)
        phase = self.current
        try:
            yield phase
        finally:
            self.current = before
        self._until(lambda: len(phase.latencies) >= phase.sent, f"the records of the phase '{name}' are answered", seconds)
        print(phase, flush=True)

    def _run(self):
        due = time.monotonic()
        while not self.ended.is_set() and not self.errors:
            if self.holding.is_set():
                self.held.set()
                self.ended.wait(0.01)
                continue
            self.held.clear()
            if sum(self.sent) >= self.limit:
                self.producer.poll(0.05)
                continue
            for partition in range(self.partitions):
                self._send(partition)
            due = max(due + self.interval * self.partitions, time.monotonic() - 1)
            self.producer.poll(max(0, due - time.monotonic()))

    def _send(self, partition):
        sequence, phase, began = self.sent[partition], self.current, now()
        try:
            self.producer.produce(
                self.topic,
                payload(partition, sequence, self.record_bytes),
                self.key(sequence),
                partition=partition,
                on_delivery=lambda error, message: self._answered(partition, sequence, phase, began, error, message),
            )
            self.sent[partition] += 1
            phase.sent += 1
        except BufferError:
            self.producer.poll(0.05)  # the producer's queue is full: the nodes are behind

    def key(self, sequence):
        """The key of a record. A subclass can give its records keys."""

    def _answered(self, partition, sequence, phase, began, error, message):
        if error:
            self.errors.append(f"{self.topic}-{partition} record {sequence}: {error}")
        else:
            self.acknowledged[partition].append((sequence, message.offset(), began, now()))
            phase.latencies.append(message.latency())

    def number(self, partition, sequence):
        """The number by which the history knows a record."""
        return sequence * self.partitions + partition

    def number_of(self, value):
        """The same for a value that was read. ValueError if it never was one."""
        return self.number(*parse(value, self.record_bytes))

    def write_to(self, history):
        """Tells the history what was acknowledged. Records in a row that were sent within 0.1 s are one operation."""
        row = lambda record: (None if record[1] is None else record[1] - record[0], record[2] // 100_000)
        for partition, acknowledged in enumerate(self.acknowledged):
            where = {"topic": self.topic, "partition": partition, "producer": "load"}
            # A retried batch can be acknowledged after later ones, so a row also needs consecutive sequences.
            for _, records in itertools.groupby(enumerate(acknowledged), lambda it: (it[1][0] - it[0], row(it[1]))):
                sequences, offsets, began, ended = zip(*(record for _, record in records))
                values = [self.number(partition, sequence) for sequence in sequences]
                history.add("load", "produce", began[0], ended[-1], **where, values=values, offset=offsets[0])

    def wait_for_more(self, records, seconds=30):
        """Until that many further records are acknowledged, whichever the partition."""
        goal = sum(map(len, self.acknowledged)) + records
        self._until(lambda: sum(map(len, self.acknowledged)) >= goal, f"{records} further records acknowledged", seconds)

    def wait_for_every_partition(self, seconds=30):
        """Until each partition acknowledged a record that was sent after this call; the seconds that took."""
        begin, goals = time.monotonic(), list(self.sent)

        def behind():
            return [index for index, goal in enumerate(goals) if not self._acknowledged_after(index, goal)]

        self._until(lambda: not behind(), "every partition accepts records again", seconds)
        return time.monotonic() - begin

    def _acknowledged_after(self, partition, sequence):
        return self.acknowledged[partition] and self.acknowledged[partition][-1][0] >= sequence

    def _until(self, condition, what, seconds):
        until(lambda: condition() or self.errors, what, seconds)
        assert not self.errors, f"the producer gave up: {self.errors[:3]}"


def filled(cluster, topic, partitions, size, record_bytes=50_000):
    """Writes `size` bytes as fast as they are taken; the load that did it has ended and can be verified."""
    records = size // record_bytes
    with Load(cluster, topic, partitions, 10_000, record_bytes, records) as load:
        load.wait_for_more(records, FLUSH_SECONDS)
    cluster.wait_in_sync(topic)
    return load


def verify(load, trimmed=False):
    """Has the book judged against what every replica serves; the number of records. Call when the load has ended or is silent.

    `trimmed`: retention may have taken the oldest records. Else they must be there from offset 0 on."""
    cluster, topic, records = load.cluster, load.topic, 0
    history = History()
    load.write_to(history)
    if trimmed:
        history.add("retention", "allow_retention", topic=topic)
    cluster.wait_in_sync(topic)
    for partition in range(load.partitions):
        begin, end, log = read_between_trims(cluster, topic, partition)
        history.add_log(topic, partition, begin, end, [(offset, load.number_of(value)) for offset, value in log])
        for node_id, raw in read_replicas(cluster, topic, partition, begin, end):
            history.add_replica(node_id, topic, partition, raw, end)
        records += end - begin
    history.judge()
    return records


def read_between_trims(cluster, topic, partition):
    """(begin, end, log) of a partition that nobody writes to; begins anew if retention cuts off what is being read."""
    for _ in range(10):
        begin, end = wait_for_equal_bounds(cluster, topic, partition)
        try:
            return begin, end, read_all(cluster, topic, partition, end, begin)
        except Trimmed:
            continue
    raise AssertionError(f"{topic}-{partition} is cut off again and again, though nobody writes to it")


class Trimmed(Exception):
    """The log no longer begins where it was to be read from."""


def read_all(cluster, topic, partition, end, begin=0):
    """[(offset, value)] from `begin` up to `end`, as a real consumer that checks each CRC gets them."""
    consumer = Consumer({
        "bootstrap.servers": cluster.bootstrap,
        "group.id": "checker",
        "enable.auto.commit": False,
        "check.crcs": True,
        "enable.partition.eof": True,
        "auto.offset.reset": "error",
    })
    consumer.assign([TopicPartition(topic, partition, begin)])
    log, deadline = [], time.monotonic() + 120
    while begin < end and (not log or log[-1][0] < end - 1):
        assert time.monotonic() < deadline, f"only {len(log)} of {end - begin} records of {topic}-{partition} were read in 120 s"
        for message in consumer.consume(10_000, 0.2):
            if not message.error():
                log.append((message.offset(), message.value()))
            elif message.error().code() == KafkaError._AUTO_OFFSET_RESET:
                raise Trimmed(f"{topic}-{partition} no longer has {begin}: {message.error()}")
    consumer.close()
    return log


def wait_for_equal_bounds(cluster, topic, partition):
    """(log start offset, high watermark) of a partition, once all its replicas know the same ones."""
    found = {}

    def equal():
        found.clear()
        try:
            found.update({node.id: bounds_at(node, topic, partition) for node in cluster.replicas(topic, partition)})
        except (KeyError, ValueError, OSError, wire.KafkaError) as error:
            found["error"] = error  # it has moved on since the node was named
        return len(set(found.values())) == 1 and "error" not in found

    until(equal, lambda: f"all replicas of {topic}-{partition} have the same bounds, which are {found}", 60)
    return next(iter(found.values()))


def bounds_at(node, topic, partition):
    """(log start offset, high watermark) as a node's own replica knows them."""
    with wire.Connection(node.address) as connection:
        return connection.bounds(topic, partition)


def read_replicas(cluster, topic, partition, begin, end):
    """[(node id, raw bytes from `begin` to `end`)] of the nodes that hold the partition, while it does not move."""

    def logs():
        try:
            nodes = cluster.replicas(topic, partition)
            read = [(node.id, wire.read_log(node.address, topic, partition, end, begin)) for node in nodes]
            return read if nodes == cluster.replicas(topic, partition) else None
        except wire.KafkaError as error:
            if error.code not in (wire.OFFSET_OUT_OF_RANGE, wire.NOT_LEADER_OR_FOLLOWER):
                raise
            return None  # it has moved, or was trimmed

    return until(logs, f"the replicas of {topic}-{partition} hold still while they are read", 60)


def random_moment():
    """How many acknowledgements to let pass before the next blow."""
    return random.randint(50, 600)
