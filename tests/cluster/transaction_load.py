"""A load of transactions that writes down what its clients did and saw, for `chronik-check --transactions` to judge.

crates/checker/src/transactions/history.rs says what each line means."""

import collections
import concurrent.futures
import contextlib
import functools
import itertools
import json
import random
import subprocess
import threading
import time

import transactional
from confluent_kafka import KafkaException
from node import check_binary
from transactional import JavaProducer, JavaReader, OlderProducer, Reader
from waiting import until

PARTITIONS = 6
SECONDS = 150  # for all clients to get over a failure: more than one of their calls may take
# librdkafka 2.17 waits in vain to send offsets to a group's coordinator that has left the list of brokers, and then cannot even be
# destroyed. So it is killed after so many seconds in that call. If it was only slow, that is one more aborted transaction.
STUCK = 3
# How transactions end, and how often. After the last two the producer is dropped, and the next one of its name has to clear up.
ENDS = {"commit": 76, "abort": 20, "leave open": 2, "commit and leave": 2}


class Load:
    """Two producers and a reader of each client, and one who watches the offsets of the group that is named as the topic.

    They work while the context lasts."""

    def __init__(self, cluster, java, topic):
        self.cluster, self.topic = cluster, topic
        self.producers = [functools.partial(JavaProducer, java), OlderProducer] * 2
        self.readers = {"java": functools.partial(JavaReader, java), "librdkafka": Reader}
        self.history, self.failures, self.last_read = [], [], []
        self.numbers = itertools.count(1)  # of transactions and values alike, so that a higher one is a later one
        self.made = [0] * len(self.producers)
        # For each producer, when it last ended a transaction, and the longest time between two of them, in seconds.
        self.ended_at, self.longest_pauses = {}, [0.0] * len(self.producers)
        # The highest value that each reader has got of each producer.
        self.newest = {(reader, str(index)): 0 for reader in self.readers for index in range(len(self.producers))}
        self.ending, self.given_up = threading.Event(), threading.Event()

    def __enter__(self):
        pool = concurrent.futures.ThreadPoolExecutor(len(self.producers) + len(self.readers) + 1)
        self.working = [pool.submit(self._produce, index) for index in range(len(self.producers))]
        self.working += [*(pool.submit(self._read, name) for name in self.readers), pool.submit(self._watch)]
        pool.shutdown(wait=False)
        return self

    def __exit__(self, failed, *_):
        self.ending.set()
        try:
            for client in [] if failed else self.working:
                client.result(SECONDS)
        finally:
            self.given_up.set()
            print("What producers were told:", dict(collections.Counter(self.failures)))

    def goes_on(self):
        """Until each reader has got a record of each producer that was sent after this call."""
        now = next(self.numbers)

        def behind():
            for client in self.working:
                if client.done():
                    client.result()
            return [pair for pair, value in self.newest.items() if value < now]

        until(lambda: not behind(), lambda: f"these readers get new records of these producers: {behind()}", SECONDS)

    def _note(self, did, **what):
        self.history.append(json.dumps({"did": did, **what}))

    def _produce(self, index):
        """Ends only with a producer in good order, so that no transaction is left open."""
        while not self.given_up.is_set():
            try:
                with contextlib.closing(self.producers[index](self.cluster, f"{self.topic}-{index}")) as producer:
                    while self._transact(index, producer):
                        if self.ending.is_set():
                            return
            except KafkaException as failure:
                self.failures.append(str(failure))

    def _transact(self, index, producer):
        """Makes one transaction. Returns whether the producer goes on."""
        number, reads, outcome = next(self.numbers), self.last_read, "aborted"
        writes = [(str(random.randrange(PARTITIONS)), next(self.numbers)) for _ in range(random.randint(2, 6))]
        offsets = [(str(index), number)] if random.random() < 0.7 else []
        (end,) = random.choices(list(ENDS), ENDS.values())
        try:
            producer.begin()
            for partition, value in writes:
                producer.send(self.topic, int(partition), str(index), value)
            if offsets:
                producer.offset(self.topic, self.topic, index, number, seconds=STUCK if isinstance(producer, OlderProducer) else SECONDS)
            if "leave" in end or random.random() < 0.5:
                producer.flush()
            if end == "abort":
                producer.abort()
            elif end != "leave open":
                outcome = "unknown"
                producer.commit(seconds=SECONDS if end == "commit" else 0.002)
                outcome = "committed"
        finally:
            self._note("transaction", producer=str(index), id=number, writes=writes, offsets=offsets, reads=reads, outcome=outcome)
            self.made[index] += 1
            now = time.monotonic()
            self.longest_pauses[index] = max(self.longest_pauses[index], now - self.ended_at.get(index, now))
            self.ended_at[index] = now
        return "leave" not in end

    def _read(self, name):
        positions = [0] * PARTITIONS
        with contextlib.closing(self.readers[name](self.cluster, self.topic, PARTITIONS)) as reader:
            while not self.ending.is_set():
                for partition, offset, key, text in reader.poll():
                    value = int(text)
                    self._note("read", reader=name, partition=str(partition), position=positions[partition], records=[(offset, value)])
                    positions[partition], self.last_read = offset + 1, [value]
                    self.newest[name, key] = max(self.newest[name, key], value)

    def _watch(self):
        """Does not ask for stable offsets: so it is answered while transactions are open, and must not be told theirs."""
        with contextlib.closing(transactional.consumer_of(self.cluster, self.topic, "read_uncommitted")) as consumer:
            while not self.ending.wait(0.02):
                with contextlib.suppress(KafkaException):
                    for index, offset in enumerate(transactional.offsets_by(consumer, self.topic, len(self.producers), 2)):
                        if offset is not None:
                            self._note("offset", cursor=str(index), offset=offset)

    def judge(self):
        """After the run: fails if a promise was broken, or a transaction hangs. Returns what was checked."""
        with Reader(self.cluster, self.topic, PARTITIONS) as reader:
            records = reader.read_all()
        for partition in range(PARTITIONS):
            log = [(record.offset, int(record.value)) for record in records if record.partition == partition]
            self._note("final_log", partition=str(partition), records=log)
        for index, offset in enumerate(transactional.offsets(self.cluster, self.topic, self.topic, len(self.producers))):
            self._note("final_offset", cursor=str(index), offset=offset)
        judged = subprocess.run([check_binary(), "--transactions"], input="\n".join(self.history), capture_output=True, text=True)
        assert judged.returncode == 0, judged.stdout + judged.stderr
        return judged.stdout
