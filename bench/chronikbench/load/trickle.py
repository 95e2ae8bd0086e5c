"""Writes many partitions in batches of one record, as slow producers do over days, but without the pauses.

A client library would merge the records. Each leader has one request in flight, so that no broker merges batches either.
"""

import collections
import contextlib
import dataclasses
import random
import struct
import time
from collections.abc import Iterable, Sequence
from typing import Any

import wire
from chronikbench import calls
from waiting import Failed, until

TIMEOUT_SECONDS = 60
# The batches of one request: by topic, the batch and the partitions that get it.
Request = dict[str, tuple[bytes, list[int]]]


@dataclasses.dataclass(frozen=True)
class Topic:
    """Each partition gets one batch in every `period` rounds. The partitions take turns."""

    name: str
    partitions: int
    record_bytes: int
    period: int = 1
    retention_ms: int = 7 * 86_400_000

    def due(self, round_number: int) -> range:
        return range(round_number % self.period, self.partitions, self.period)

    def rounds_of(self, partition: int, rounds: int) -> range:
        """The round of each of the partition's offsets."""
        return range(partition % self.period, rounds, self.period)

    def batches(self, rounds: int) -> int:
        return sum(len(self.rounds_of(partition, rounds)) for partition in range(self.partitions))

    @property
    def batch_bytes(self) -> int:
        return len(wire.record_batch([bytes(self.record_bytes)]))


def total_bytes(topics: Iterable[Topic], rounds: int) -> int:
    return sum(topic.batches(rounds) * topic.batch_bytes for topic in topics)


def write(cluster: Any, topics: Sequence[Topic], rounds: int) -> list[int]:
    """Returns the timestamp of each round's records. No two are equal."""
    timestamps: list[int] = []
    with contextlib.closing(Producer(cluster)) as producer:
        for number in range(rounds):
            timestamps.append(max(int(time.time() * 1000), timestamps[-1] + 1 if timestamps else 0))
            sizes = {topic.record_bytes for topic in topics}
            batches = {size: wire.record_batch([random.randbytes(size)], timestamps[-1]) for size in sizes}
            producer.produce({topic.name: (batches[topic.record_bytes], list(topic.due(number))) for topic in topics})
    return timestamps


class Producer:
    """Uses acks=all. It is not idempotent, so it repeats a batch only if the node was not the leader."""

    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster
        self.connections = {node.id: wire.Connection(node.address, TIMEOUT_SECONDS) for node in cluster.nodes}
        self.partitions: dict[str, Any] = {}

    def close(self) -> None:
        for connection in self.connections.values():
            connection.close()

    def produce(self, pending: Request) -> None:
        def is_acknowledged() -> bool:
            nonlocal pending
            pending = self.attempt(pending)
            return not pending

        until(is_acknowledged, lambda: f"the leaders of {', '.join(pending)} accept records", TIMEOUT_SECONDS, 0.2)

    def attempt(self, batches: Request) -> Request:
        """Returns the batches that did not reach a leader."""
        requests: dict[int, Request] = collections.defaultdict(dict)
        for topic, (batch, partitions) in batches.items():
            if topic not in self.partitions:
                self.partitions[topic] = calls.metadata(self.cluster.nodes[0], topic).partitions
            # A fixed order would put a partition's batches at regular distances on the disk.
            for partition in random.sample(partitions, len(partitions)):
                leader = self.partitions[topic][partition].leader
                node = leader if leader in self.connections else self.cluster.nodes[0].id
                requests[node].setdefault(topic, (batch, []))[1].append(partition)
        for node, request in requests.items():
            self.connections[node].send_frame(encode(request))
        rejected: Request = {}
        for node in requests:
            for topic, partition in misdirected(self.connections[node].receive_frame()):
                rejected.setdefault(topic, (batches[topic][0], []))[1].append(partition)
                self.partitions.pop(topic, None)
        return rejected


def encode(request: Request) -> bytes:
    """Version 3 of Produce."""
    header = struct.pack(">hhi", wire.PRODUCE, 3, 0) + wire.string("trickle")
    pieces = [header, struct.pack(">hhii", -1, -1, TIMEOUT_SECONDS * 500, len(request))]
    for topic, (batch, partitions) in request.items():
        pieces += [wire.string(topic), struct.pack(">i", len(partitions))]
        pieces += [struct.pack(">ii", partition, len(batch)) + batch for partition in partitions]
    return b"".join(pieces)


def misdirected(response: bytes) -> list[tuple[str, int]]:
    """The partitions that the node does not lead. Failed if a partition has another error."""
    reader, found = wire.Reader(response[4:]), []
    result = struct.Struct(">ih16x")
    for _ in range(reader.i32()):
        topic = reader.string()
        for partition, error in result.iter_unpack(reader.take(reader.i32() * result.size)):
            if error == wire.NOT_LEADER_OR_FOLLOWER:
                found.append((topic, partition))
            elif error:
                raise Failed(f"{topic}-{partition} rejected a batch with Kafka's error {error}")
    return found
