"""Runs applications on librdkafka or kafka-python with default client ids; see tests/cluster/application_runner.py.

Argument: librdkafka or kafka-python.
"""

import contextlib
import logging
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import confluent_kafka
import kafka
from kafka.structs import OffsetAndMetadata

POISON = 5
Parameters = dict[str, Any]
Send = Callable[[bytes | None, bytes], object]
# Returns the partition, offset and value of each record.
Poll = Callable[[], list[tuple[int, int, bytes]]]
Commit = Callable[[int, int], None]


class Librdkafka:
    def __init__(self, parameters: Parameters) -> None:
        self.parameters, self.topic = parameters, parameters["topic"]
        self.settings = {"bootstrap.servers": parameters["bootstrap"], "security.protocol": "SASL_PLAINTEXT", "log_level": 0}
        self.settings |= {"sasl.mechanism": "SCRAM-SHA-256"}
        self.settings |= {"sasl.username": parameters["user"], "sasl.password": parameters["password"]}

    @contextlib.contextmanager
    def producer(self) -> Iterator[Send]:
        client = confluent_kafka.Producer(self.settings | {"message.timeout.ms": 10_000})

        def send(key: bytes | None, value: bytes) -> None:
            errors: list[object] = []
            client.produce(self.topic, value, key, on_delivery=lambda error, _: errors.append(error))
            client.flush()
            if errors != [None]:
                raise RuntimeError(errors)

        yield send

    @contextlib.contextmanager
    def consumer(self) -> Iterator[tuple[Poll, Commit]]:
        settings = self.settings | {"group.id": self.parameters["group"], "group.protocol": self.parameters["protocol"]}
        settings |= {"auto.offset.reset": "earliest", "enable.auto.commit": False}
        if deadline := self.parameters["deadline_ms"]:
            settings |= {"max.poll.interval.ms": deadline, "session.timeout.ms": min(deadline, 45_000)}
        with contextlib.closing(confluent_kafka.Consumer(settings)) as client:
            if self.parameters["assigns"]:
                client.assign([confluent_kafka.TopicPartition(self.topic, 0)])
            else:
                client.subscribe([self.topic])

            def poll() -> list[tuple[int, int, bytes]]:
                records = [record for record in client.consume(500, 0.5) if not record.error()]
                return [(record.partition() or 0, record.offset() or 0, record.value() or b"") for record in records]

            def commit(partition: int, offset: int) -> None:
                client.commit(offsets=[confluent_kafka.TopicPartition(self.topic, partition, offset)], asynchronous=False)

            yield poll, commit


class KafkaPython:
    def __init__(self, parameters: Parameters) -> None:
        self.parameters, self.topic = parameters, parameters["topic"]
        self.settings = {"bootstrap_servers": parameters["bootstrap"], "security_protocol": "SASL_PLAINTEXT"}
        self.settings |= {"sasl_mechanism": "SCRAM-SHA-256"}
        self.settings |= {"sasl_plain_username": parameters["user"], "sasl_plain_password": parameters["password"]}

    @contextlib.contextmanager
    def producer(self) -> Iterator[Send]:
        with contextlib.closing(kafka.KafkaProducer(**self.settings, max_block_ms=10_000)) as client:
            yield lambda key, value: client.send(self.topic, value, key).get(30)

    @contextlib.contextmanager
    def consumer(self) -> Iterator[tuple[Poll, Commit]]:
        settings = self.settings | {"group_id": self.parameters["group"], "auto_offset_reset": "earliest"}
        if deadline := self.parameters["deadline_ms"]:
            settings |= {"max_poll_interval_ms": deadline, "session_timeout_ms": min(deadline, 45_000)}
        with contextlib.closing(kafka.KafkaConsumer(**settings, enable_auto_commit=False)) as client:
            if self.parameters["assigns"]:
                client.assign([kafka.TopicPartition(self.topic, 0)])
            else:
                client.subscribe([self.topic])

            def poll() -> list[tuple[int, int, bytes]]:
                return [(it.partition, it.offset, it.value) for records in client.poll(500).values() for it in records]

            def commit(partition: int, offset: int) -> None:
                client.commit({kafka.TopicPartition(self.topic, partition): OffsetAndMetadata(offset, "", -1)})

            yield poll, commit


class Application:
    def __init__(self, parameters: Parameters, stopped: threading.Event) -> None:
        self.parameters, self.stopped = parameters, stopped
        self.library = Librdkafka(parameters) if sys.argv[1] == "librdkafka" else KafkaPython(parameters)

    def rest(self, millis: int) -> bool:
        """Returns false if the application is stopped within this time."""
        return not self.stopped.wait(millis / 1000)

    def report(self, event: str) -> None:
        os.write(1, f"{self.parameters['name']} {event}\n".encode())

    def run(self) -> None:
        pause = 0
        while self.rest(pause):
            try:
                self.produce() if self.parameters["role"] == "producer" else self.consume()
                pause = self.parameters["restart_ms"]
            except Exception as error:
                print(self.parameters["name"], repr(error), file=sys.stderr)
                pause = 3000
        self.report("stopped")

    def produce(self) -> None:
        with self.library.producer() as send:
            while True:
                send(self.parameters["key"].encode() or None, bytes(self.parameters["size"]))
                self.report("works")
                if self.parameters["run_ms"] == 0 or not self.rest(self.parameters["pause_ms"]):
                    return

    def consume(self) -> None:
        run_ms, commit_ms = self.parameters["run_ms"], self.parameters["commit_ms"]
        end, next_commit = time.monotonic() + (run_ms / 1000 if run_ms >= 0 else 1e9), 0.0
        with self.library.consumer() as (poll, commit):
            while time.monotonic() < end and self.rest(0):
                records = poll()
                with contextlib.suppress(confluent_kafka.KafkaException, kafka.errors.CommitFailedError):
                    for partition, offset, value in records:
                        if not self.process(int(value)):
                            return
                        if commit_ms >= 0 and time.monotonic() >= next_commit:
                            commit(partition, offset + 1)
                            next_commit = time.monotonic() + commit_ms / 1000
                self.rest(self.parameters["pause_ms"] if records else 0)

    def process(self, value: int) -> bool:
        if value == POISON and self.parameters["fault"] == "crash":
            raise ValueError("cannot process the record")
        is_done = self.rest(self.parameters["poison_ms" if value == POISON else "work_ms"])
        if is_done and value > POISON:
            self.report("works")
        return is_done


def main() -> None:
    logging.disable()
    running: dict[str, threading.Event] = {}
    for line in sys.stdin:
        pairs = (word.split("=", 1) for word in line.split())
        parameters: Parameters = {name: int(value) if value.lstrip("-").isdigit() else value for name, value in pairs}
        if "stop" in parameters:
            running.pop(parameters["stop"]).set()
        else:
            stopped = running.setdefault(parameters["name"], threading.Event())
            threading.Thread(target=Application(parameters, stopped).run, daemon=True).start()
    os._exit(0)


if __name__ == "__main__":
    main()
