"""Cluster links, their sources, and what consumers see of both sides."""

import contextlib
import itertools
import json
import pathlib
import shutil
import subprocess
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Self

import cluster as clusters
import transactional
import wire
from apache_kafka import READY_SECONDS, ApacheKafka
from confluent_kafka import KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from waiting import until

KAFKA_STORAGE_ERROR = 56
SECONDS = 90
NOT_READY = DIFFERS = 10
# Retention and compaction are looked at often.
SETTINGS = clusters.merged(clusters.UNHURRIED, clusters.SMALL_FILES, {"retention_check_interval_ms": 500})
WITH_ACLS = {"acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]}}
ACCEPT_EXPOSURE = ("--accept-exposure", "--yes")

# A cluster or a Source; an object of the admin API.
Side = Any
Json = dict[str, Any]
Records = dict[tuple[str, int], list[tuple[Any, ...]]]

numbers = itertools.count(1)


class Source:
    """One broker that a link reads."""

    def __init__(self, server: Any, wait_ready: Callable[[], object]) -> None:
        self.server, self.wait_ready, self.bootstrap = server, wait_ready, server.address
        self.admin = AdminClient(transactional.LIBRDKAFKA | {"bootstrap.servers": self.bootstrap})

    @contextlib.contextmanager
    def down(self) -> Iterator[None]:
        self.server.kill()
        try:
            yield
        finally:
            self.server.start()
            self.wait_ready()

    def create(self, topics: list[str], partitions: int = 1, config: dict[str, str] | None = None) -> None:
        done(self.admin.create_topics([NewTopic(topic, partitions, 1, config=config or {}) for topic in topics]))
        for topic in topics:
            self.wait_led(topic, partitions)

    def wait_led(self, topic: str, partitions: int = 1) -> None:
        def is_led() -> bool:
            with contextlib.suppress(wire.KafkaError, OSError), wire.Connection(self.bootstrap) as connection:
                return all(connection.list_offset(topic, index, wire.LATEST) >= 0 for index in range(partitions))
            return False

        until(is_led, f"{topic} has leaders at the source", SECONDS)

    def remember(self, place: pathlib.Path) -> Callable[[], None]:
        """Returns a function that takes the broker back to its present data, as an unclean election would."""

        def copy(origin: pathlib.Path, destination: pathlib.Path) -> None:
            subprocess.run(["cp", "-a", "--sparse=always", origin, destination], check=True)

        def go_back() -> None:
            with self.down():
                shutil.rmtree(self.server.data)
                copy(place / "data", self.server.data)

        with self.down():
            copy(self.server.data, place / "data")
        return go_back


@contextlib.contextmanager
def running_source(kind: str, directory: pathlib.Path) -> Iterator[Source]:
    """`kind` is "chronik", or the packages of an ApacheKafka."""
    if kind == "chronik":
        with clusters.Cluster(1, settings=SETTINGS | WITH_ACLS, threads=2) as cluster:
            yield Source(cluster.nodes[0], cluster.start)
    else:
        with ApacheKafka(directory, kind) as kafka:
            yield Source(kafka, lambda: until(kafka.answers, "Kafka answers again", READY_SECONDS))


def done(futures: dict[Any, Any]) -> list[Any]:
    return [future.result(SECONDS) for future in futures.values()]


def ctl(cluster: clusters.Cluster, *arguments: object, codes: Sequence[int] = (0,)) -> Any:
    """The JSON that chronikctl prints."""
    finished = cluster.answering[0].ctl(*arguments, "-o", "json")
    assert finished.returncode in codes, f"{arguments} ended with {finished.returncode}\n{finished.stdout}{finished.stderr}"
    return json.loads(finished.stdout)


def findings(cluster: clusters.Cluster) -> dict[str, Json]:
    return {finding["code"]: finding for finding in cluster.answering[0].admin("/admin/v1/health", timeout=30)["findings"]}


def wait_finding(cluster: clusters.Cluster, code: str, about: str) -> Any:
    def finding() -> Json | None:
        found = findings(cluster).get(code)
        return found if found and about in found["objects"] else None

    return until(finding, lambda: f"health has {code} for {about}: {findings(cluster)}", SECONDS, 0.3)


class Link:
    """A link for the topics and groups whose names begin with `prefix`. The end deletes it, and the topics here."""

    def __init__(self, cluster: clusters.Cluster, source: Side, prefix: str, *options: object, bootstrap: str = "") -> None:
        self.cluster, self.source, self.prefix, self.name = cluster, source, prefix, f"link-{next(numbers)}"
        self.options = [
            "--bootstrap",
            bootstrap or source.bootstrap,
            "--topics",
            f"{prefix}*",
            "--groups",
            f"{prefix}*",
            # The sources enforce ACLs, and most clusters that copy them do not.
            *ACCEPT_EXPOSURE,
            *options,
        ]

    def __enter__(self) -> Self:
        self.created = self("create", *self.options)
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        if failure is not None:
            with contextlib.suppress(OSError):
                print(self.describe())
        self.cluster.answering[0].ctl("link", "delete", self.name, "--yes")
        admin = AdminClient(transactional.LIBRDKAFKA | {"bootstrap.servers": self.cluster.bootstrap})
        if topics := [name for name in admin.list_topics(timeout=SECONDS).topics if name.startswith(self.prefix)]:
            done(admin.delete_topics(topics))

    def __call__(self, command: str, *options: object, codes: Sequence[int] = (0,)) -> Any:
        return ctl(self.cluster, "link", command, self.name, *options, codes=codes)

    def describe(self) -> Any:
        return self.cluster.answering[0].admin(f"/admin/v1/links/{self.name}", timeout=30)

    def partitions(self, topic: str) -> list[Json]:
        return [partition for known in self.describe()["topics"] if known["topic"] == topic for partition in known["partitions"]]

    def wait_copied(self, topic: str, partitions: int = 1) -> None:
        ends = transactional.ends(self.source, topic, partitions)

        def is_copied() -> bool:
            return [partition.get("end_offset") for partition in self.partitions(topic)] == list(ends)

        until(is_copied, lambda: f"{topic} is copied up to {ends}: {self.describe()}", SECONDS, 0.2)
        self.cluster.wait_in_sync(topic)

    def wait_not_copied(self, start: str) -> Any:
        """The reason why the object is not copied whose description begins so."""

        def reasons() -> list[str]:
            return [entry["reason"] for entry in self.describe()["not_copied"] if entry["object"].startswith(start)]

        return until(reasons, lambda: f"{start} is listed as not copied: {self.describe()}", SECONDS, 0.2)[0]

    def promote(self, *options: str, codes: Sequence[int] = (0,)) -> Any:
        return ctl(self.cluster, "link", "promote", "--link", self.name, "--yes", *options, codes=codes)

    def blockers(self, *options: str) -> str:
        refused = self.promote(*options, codes=(NOT_READY,))
        assert not refused["promoted"]
        return "\n".join(refused["blockers"])


def producer_of(side: Side, **settings: object) -> Producer:
    return Producer(transactional.LIBRDKAFKA | {"bootstrap.servers": side.bootstrap, "enable.idempotence": True} | settings)


def begin_transaction(side: Side, name: str) -> Producer:
    producer = producer_of(side, **{"transactional.id": name, "transaction.timeout.ms": transactional.NEVER_MS})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    return producer


def send(producer: Producer, topic: str, values: Iterable[object], partition: int = 0, **fields: Any) -> None:
    errors: list[KafkaError | None] = []
    for value in values:
        producer.produce(topic, str(value), partition=partition, on_delivery=lambda error, _: errors.append(error), **fields)
    assert producer.flush(SECONDS) == 0 and not any(errors), errors


def append(address: str, topic: str, batch: bytes) -> int:
    """Writes a batch to the first partition, and resends it as a producer would. Returns its offset."""

    def attempt() -> Any:
        produced = connection.produce(topic, 0, batch)
        # The leader may apply a promotion a moment after the node that reported it.
        assert produced.error in (0, wire.NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR), produced
        return None if produced.error else produced

    with wire.Connection(address) as connection:
        return int(until(attempt, f"{topic} accepts a batch", SECONDS).base_offset)


def commit(side: Side, group: str, topic: str, offset: int, **fields: Any) -> None:
    with contextlib.closing(transactional.consumer_of(side, group, "read_committed")) as consumer:
        offsets = [TopicPartition(topic, 0, offset, **fields)]
        transactional.answer(lambda: consumer.commit(offsets=offsets, asynchronous=False), f"{group} commits")


def records(side: Side, topics: list[str], partitions: int = 1, isolation: str = "read_committed") -> Records:
    """{(topic, partition): everything that a consumer sees of each record}"""
    found: Records = {(topic, index): [] for topic in topics for index in range(partitions)}
    unfinished = set(found)
    with contextlib.closing(transactional.consumer_of(side, "nobody", isolation)) as consumer:
        consumer.assign([TopicPartition(*at, wire.EARLIEST) for at in found])

        def is_read() -> bool:
            for record in consumer.consume(10_000, 0.05):
                at = record.topic(), record.partition()
                if not record.error():
                    found[at].append((record.offset(), record.timestamp(), record.key(), record.value(), record.headers()))
                elif record.error().code() == KafkaError._PARTITION_EOF:
                    unfinished.discard(at)
            return not unfinished

        until(is_read, lambda: f"{unfinished} are read", SECONDS, 0)
    return found


def values(side: Side, topic: str, isolation: str = "read_committed") -> list[tuple[int, str]]:
    """[(offset, value)] of a topic with one partition."""
    return [(offset, value.decode()) for offset, _, _, value, _ in records(side, [topic], 1, isolation)[topic, 0]]
