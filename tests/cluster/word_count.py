"""A Kafka Streams application that counts words exactly once, and the check of its counts."""

import pathlib
import random
import signal
from collections import Counter
from typing import Any, Self

import clients
import server
import transactional
from apache_kafka import RUN
from confluent_kafka import Producer
from waiting import until

SECONDS = 120
PARTITIONS = 2
WORDS = ["every", "word", "is", "counted", "once", "and", "none", "is", "forgotten"]


class WordCount(server.Server):
    """tests/clients/java/WordCount.java, which reads the topic `lines` and writes to the topic `counts`."""

    services = ()

    def __init__(self, directory: pathlib.Path, cluster: Any, topic: str, *settings: str, number: int = 1) -> None:
        super().__init__(number, directory / str(number))
        self.directory.mkdir()
        self.arguments = [cluster.bootstrap, topic, self.data, f"{topic}-lines", f"{topic}-counts", *settings]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self.is_running():
            self.kill()

    def command(self) -> list[object]:
        return [RUN, clients.TESTS / "clients" / "java" / "WordCount.java", *self.arguments]


class Words:
    """Writes lines, and compares the counts with them."""

    def __init__(self, cluster: Any, topic: str, reader: Any, applications: list[WordCount]) -> None:
        self.producer = Producer(transactional.LIBRDKAFKA | {"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
        self.topic, self.reader, self.applications = topic, reader, applications
        self.written: Counter[str] = Counter()

    def write(self) -> None:
        words = random.choices(WORDS, k=5)
        self.producer.produce(f"{self.topic}-lines", " ".join(words), partition=random.randrange(PARTITIONS))
        self.written.update(words)

    def counted(self) -> Counter[str]:
        self.reader.poll()
        counts = Counter({record.key: int(record.value) for record in self.reader.records})
        assert counts <= self.written, "no word is counted twice"
        return counts

    def logs(self) -> str:
        return "\n".join(application.log_tail() for application in self.applications)

    def go_on(self) -> None:
        """Writes all the time, so that a transaction is open whenever a process dies."""
        before = self.written.total()

        def has_counted() -> bool:
            self.write()
            return self.counted().total() > before

        until(has_counted, lambda: f"words are counted\n{self.logs()}", SECONDS, 0)

    def finish(self) -> None:
        until(lambda: self.counted() == self.written, lambda: f"{self.counted()} is {self.written}\n{self.logs()}", SECONDS)
        for application in self.applications:
            application.signal(signal.SIGTERM)
            application.ended(SECONDS)
        self.reader.read_all()
        assert self.counted() == self.written
