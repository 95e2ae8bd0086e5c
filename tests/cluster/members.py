"""Real consumers of either group protocol that record what they hold and read, and a producer that feeds them."""

import contextlib
import itertools
import json
import pathlib
import subprocess
import threading
from collections.abc import Iterable
from types import TracebackType
from typing import Any, Self

from clients import BIN
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

# Settings of a node with which members of the consumer protocol react within a fraction of a second.
QUICK = {"group_consumer_heartbeat_interval_ms": 200, "group_initial_rebalance_delay_ms": 0, "offsets_topic_num_partitions": 1}


class Running:
    """Runs `work` in a thread from the start of a `with` block until `close`."""

    def __init__(self) -> None:
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.work, daemon=True)

    def work(self) -> None:
        raise NotImplementedError

    def __enter__(self) -> Self:
        self.thread.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    def close(self) -> None:
        self.stopping.set()
        self.thread.join()


class Member(Running):
    """A librdkafka consumer that commits after every read. `protocol` is `consumer`, or the name of a classic assignor."""

    def __init__(
        self, bootstrap: str, group: str, topics: list[str], protocol: str = "consumer", settings: dict[str, Any] | None = None
    ) -> None:
        super().__init__()
        self.holds: set[tuple[str, int]] = set()
        self.read: list[tuple[int, int]] = []  # partition and offset
        self.errors: list[str] = []
        self.protocol, self.revocations = protocol, 0
        classic = {"partition.assignment.strategy": protocol, "heartbeat.interval.ms": 200}
        common = {"bootstrap.servers": bootstrap, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
        quiet = {"log_level": 2, "fetch.wait.max.ms": 50}
        self.consumer = Consumer(
            common | quiet | ({"group.protocol": protocol} if protocol == "consumer" else classic) | (settings or {})
        )
        self.consumer.subscribe(topics, on_assign=self._assigned, on_revoke=self._revoked, on_lost=self._lost)

    def _assigned(self, _: Consumer, partitions: Iterable[TopicPartition]) -> None:
        self.holds = self.holds | {(each.topic, each.partition) for each in partitions}

    def _revoked(self, _: Consumer, partitions: Iterable[TopicPartition]) -> None:
        self._commit()
        self.revocations += 1
        self.holds = self.holds - {(each.topic, each.partition) for each in partitions}

    def _lost(self, _: Consumer, partitions: Iterable[TopicPartition]) -> None:
        self.errors.append(f"a {self.protocol} member lost {partitions}")
        self.holds = set()

    def _commit(self) -> None:
        # It fails if there is nothing to commit, or during a rebalance. The next commit or the next reader covers that.
        with contextlib.suppress(KafkaException):
            self.consumer.commit(asynchronous=False)

    def work(self) -> None:
        while not self.stopping.is_set():
            messages = self.consumer.consume(500, 0.05)
            self.errors += [str(message.error()) for message in messages if message.error()]
            self.read += [(message.partition() or 0, message.offset() or 0) for message in messages if not message.error()]
            if messages:
                self._commit()
        self.consumer.close()


class JavaMember(Running):
    """Kafka's verifiable consumer, with the attributes of `Member`."""

    def __init__(self, bootstrap: str, group: str, topic: str, properties: pathlib.Path | None = None) -> None:
        super().__init__()
        self.holds: set[tuple[str, int]] = set()
        self.read: list[tuple[int, int]] = []
        self.errors: list[str] = []
        options = ["--bootstrap-server", bootstrap, "--topic", topic, "--group-id", group, "--group-protocol", "consumer"]
        options += ["--command-config", str(properties)] if properties else []
        command = [str(BIN / "kafka-verifiable-consumer"), *options, "--reset-policy", "earliest"]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)

    def work(self) -> None:
        for line in self.process.stdout or []:
            event: Any = json.loads(line) if line.startswith("{") else {"name": "log"}
            partitions = event.get("partitions", [])
            if event["name"] == "partitions_assigned":
                self.holds = self.holds | {(each["topic"], each["partition"]) for each in partitions}
            elif event["name"] == "partitions_revoked":
                self.holds = self.holds - {(each["topic"], each["partition"]) for each in partitions}
            elif event["name"] == "records_consumed":
                self.read += [
                    (each["partition"], at) for each in partitions for at in range(each["minOffset"], each["maxOffset"] + 1)
                ]

    def close(self) -> None:
        self.process.terminate()
        super().close()
        self.process.communicate()


class Feed(Running):
    """Writes to the partitions of a topic in turn, 200 records a second."""

    def __init__(self, bootstrap: str, topic: str, partitions: int) -> None:
        super().__init__()
        self.producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "log_level": 2})
        self.topic, self.partitions = topic, partitions
        self.written: set[tuple[int, int]] = set()

    def _delivered(self, error: object, message: Any) -> None:
        if not error:
            self.written.add((message.partition(), message.offset()))

    def work(self) -> None:
        for partition in itertools.cycle(range(self.partitions)):
            if self.stopping.wait(0.005):
                break
            self.producer.produce(self.topic, b"x", partition=partition, on_delivery=self._delivered)
            self.producer.poll(0)
        self.producer.flush(60)
