"""Small applications on librdkafka. Each is a generator that works a little per step, and yields its number of successes."""

import contextlib
import itertools
import threading
import time
from collections.abc import Callable, Generator
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

Settings = dict[str, Any]
Steps = Generator[int]
TIMEOUT = 30


def producer(config: Settings, topic: str, size: int = 100, pause: float = 0.2, key: str = "k", shift_ms: int = 0) -> Steps:
    client = Producer(config)
    errors: list[object] = []
    try:
        while True:
            with contextlib.suppress(KafkaException):
                timestamp = int(time.time() * 1000) + shift_ms
                client.produce(
                    topic, bytes(size), key or None, timestamp=timestamp, on_delivery=lambda error, _: errors.append(error)
                )
                client.poll(0)
            time.sleep(pause)
            yield errors.count(None)
            errors.clear()
    finally:
        client.purge()
        with contextlib.suppress(KafkaException):
            client.flush(1)


def transactional(config: Settings, topic: str) -> Steps:
    client = Producer(config)
    client.init_transactions(TIMEOUT)
    while True:
        client.begin_transaction()
        client.produce(topic, b"x")
        client.commit_transaction(TIMEOUT)
        yield 1
        time.sleep(0.5)


def consumer(config: Settings, topic: str, pause: float = 0, offset: int | None = None) -> Steps:
    """`pause` is the time to process a record. With `offset`, it reads partition 0 from there."""
    defaults = {"group.id": config["client.id"], "auto.offset.reset": "earliest"}
    with contextlib.closing(Consumer(defaults | config)) as client:
        if offset is None:
            client.subscribe([topic])
        else:
            client.assign([TopicPartition(topic, 0, offset)])
        while True:
            record = client.poll(0.2)
            if record is not None and not record.error():
                time.sleep(pause)
            yield record is not None and not record.error()


def committer(config: Settings, topic: str, pause: float) -> Steps:
    errors: list[object] = []
    defaults = {"group.id": config["client.id"], "on_commit": lambda error, _: errors.append(error)}
    with contextlib.closing(Consumer(defaults | config)) as client:
        for offset in itertools.count(1):
            client.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=True)
            client.poll(pause)
            yield errors.count(None)
            errors.clear()


class Application(threading.Thread):
    """Runs an application, and restarts it after a fatal error. With `once`, it also restarts after each success."""

    def __init__(self, steps: Callable[..., Steps], settings: Settings) -> None:
        """Settings with a dot are librdkafka's, and the others are arguments of the generator."""
        super().__init__(daemon=True)
        self.config = {name: value for name, value in settings.items() if "." in name} | {"log_level": 0}
        self.arguments = {name: value for name, value in settings.items() if "." not in name}
        self.once = self.arguments.pop("once", False)
        self.steps, self.successes, self.stopping = steps, 0, threading.Event()
        self.start()

    def run(self) -> None:
        while not self.stopping.is_set():
            try:
                with contextlib.closing(self.steps(self.config, **self.arguments)) as steps:
                    for successes in steps:
                        self.successes += successes
                        if self.stopping.is_set() or (self.once and successes):
                            break
            # The binding reports a fatal error inside `poll` as a SystemError.
            except KafkaException, SystemError:
                self.stopping.wait(3)


def stop(applications: list[Application]) -> None:
    for application in applications:
        application.stopping.set()
    for application in applications:
        application.join()
