"""Topics with enough records that the nodes keep sorting, compacting and tiering them. Needs an object store."""

import contextlib
import math
import re
from collections.abc import Callable, Iterator
from typing import Any, Self

import checker
import wire
from kafka.record import MemoryRecords
from paced_load import PacedLoad
from waiting import until

SORTED, COMPACTED, TIERED = "app-sorted", "app-compacted", "app-tiered"
CONFIGS: dict[str, dict[str, Any]] = {
    SORTED: {},
    COMPACTED: {"cleanup.policy": "compact", "segment.ms": 15_000, "min.cleanable.dirty.ratio": 0.1},
    TIERED: {"remote.storage.enable": "true", "local.retention.bytes": 1_000_000, "segment.ms": 5000},
}
NODE_SETTINGS = {"sort_after_ms": 1000, "retention_check_interval_ms": 2000}
PARTITIONS, RECORD_BYTES = 18, 4000
# For each topic.
INITIAL_RECORDS, RECORDS_PER_SECOND = 50_000, 50
# A compacted partition begins with records that are never replaced. The later ones take turns with a few keys.
PERMANENT_KEYS, REPLACED_KEYS = 200, 50
SECONDS = 300


def key_of(sequence: int) -> bytes:
    return b"%d" % (sequence if sequence < PERMANENT_KEYS else PERMANENT_KEYS + sequence % REPLACED_KEYS)


class KeyedLoad(PacedLoad):
    def key(self, sequence: int) -> bytes:
        return key_of(sequence)


def records_of(log: bytes) -> Iterator[Any]:
    batches = MemoryRecords(log)
    while batches.has_next():
        batch = batches.next_batch()
        assert batch.validate_crc()
        yield from batch


def sorted_bytes(_cluster: Any, node: Any) -> dict[int, int]:
    found = re.search(
        r'(?m)^chronik_disk_background_bytes_total\{activity="sorting"\} (\d+)$', node.admin("/metrics", timeout=30)
    )
    return {0: int(found[1]) if found else 0}


def oldest_replaceable_records(cluster: Any, node: Any) -> dict[int, int]:
    """Returns, for each of the node's compacted replicas, the first offset after the permanent keys that it still has."""
    offsets = {}
    with wire.Connection(node.address) as connection:
        for index in (index for index, it in cluster.partitions(COMPACTED).items() if node.id in it.replicas):
            fetched = connection.fetch(COMPACTED, index, PERMANENT_KEYS, max_bytes=100_000)
            later = (record.offset for record in records_of(fetched.records) if record.offset >= PERMANENT_KEYS)
            if first := next(later, None):
                offsets[index] = first
    return offsets


def local_log_starts(cluster: Any, node: Any) -> dict[int, int]:
    led = (index for index, it in cluster.partitions(TIERED).items() if it.leader == node.id)
    with wire.Connection(node.address) as connection:
        return {index: connection.local_log_start(TIERED, index) for index in led}


# Each returns numbers that rise only through this activity of the node.
ACTIVITIES: dict[str, Callable[[Any, Any], dict[int, int]]] = {
    "sorting": sorted_bytes,
    "compaction": oldest_replaceable_records,
    "tiering": local_log_starts,
}


class BulkData(contextlib.ExitStack):
    """Fills the topics on entry, and keeps writing to them until the exit."""

    def __init__(self, cluster: Any, client: dict[str, Any]) -> None:
        super().__init__()
        self.cluster, self.client = cluster, client | {"batch.size": 16_384}
        self.loads: dict[str, checker.Load] = {}

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as started:
            for topic, config in CONFIGS.items():
                checker.create(self.cluster, topic, PARTITIONS, config=config)
                kind = KeyedLoad if topic == COMPACTED else PacedLoad
                load = started.enter_context(
                    kind(self.cluster, topic, PARTITIONS, 10_000, RECORD_BYTES, INITIAL_RECORDS, **self.client)
                )
                load.wait_for_more(INITIAL_RECORDS - PARTITIONS, SECONDS)
                self.loads[topic] = load
            for load in self.loads.values():
                load.interval, load.limit = 1 / RECORDS_PER_SECOND, math.inf
            self.push(started.pop_all())
        return self

    def wait_for_activities(self) -> None:
        """Waits until, for each program that the nodes run, one of its nodes has sorted, compacted and tiered further records."""
        first: dict[tuple[str, int, int], int] = {}
        pending = {(node.program, activity) for node in self.cluster.nodes for activity in ACTIVITIES}

        def are_done() -> bool:
            for node in self.cluster.nodes:
                for activity in (activity for activity in ACTIVITIES if (node.program, activity) in pending):
                    with contextlib.suppress(OSError, wire.KafkaError):
                        numbers = ACTIVITIES[activity](self.cluster, node)
                        if [it for it, number in numbers.items() if number > first.setdefault((activity, node.id, it), number)]:
                            pending.remove((node.program, activity))
            return not pending

        until(are_done, lambda: f"progress of {sorted(pending)}", SECONDS, 2)

    def verify(self) -> int:
        """Checks every replica after the exit. Returns the bytes of all values that were written."""
        checker.verify(self.loads[SORTED])
        checker.verify(self.loads[TIERED])
        for index, count in enumerate(self.loads[COMPACTED].sent):
            assert checker.wait_for_equal_bounds(self.cluster, COMPACTED, index) == (0, count)
            expected = {key_of(sequence): sequence for sequence in range(count)}
            for node_id, log in checker.read_replicas(self.cluster, COMPACTED, index, 0, count):
                offsets: dict[bytes, list[int]] = {}
                for record in records_of(log):
                    assert record.value == checker.payload(index, record.offset, RECORD_BYTES)
                    offsets.setdefault(record.key, []).append(record.offset)
                assert {key: found[-1] for key, found in offsets.items()} == expected, f"{COMPACTED}-{index} on node {node_id}"
                assert sum(map(len, offsets.values())) < count / 2, f"node {node_id} has not compacted {COMPACTED}-{index}"
        return RECORD_BYTES * sum(sum(load.sent) for load in self.loads.values())
