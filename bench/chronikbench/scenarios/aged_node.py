"""What the WAL costs on one node with many replicas, producers and segments, a sorting backlog and few descriptors."""

import itertools
import os
import re
import statistics
import struct
import time
from collections.abc import Callable
from typing import Any

import wire
from chronikbench import machine, memory
from chronikbench.results import Case, Metric
from chronikbench.scenarios.size import LIMIT_SECONDS, TOPIC, seconds_to_start, start_single_node
from primitives import string
from waiting import Failed, until

DELETE_RECORDS, INIT_PRODUCER_ID = 21, 22
PRODUCERS, REMEMBERED_BATCHES, DESCRIPTORS = 100, 5, 1024
BATCH_BYTES, TINY_BYTES, REQUEST_BYTES = 16_000, 10, 1 << 20
# The smallest segments that are not merged: seven of each tier.
SEGMENT_BYTES = [33_000] * 7 + [4200] * 7 + [TINY_BYTES] * 6
# A partition is sorted once it has this many scattered batches.
SORTED_BATCHES = 64
# The batches of each partition during which every state is stored once, and every expiring log is purged once.
CYCLE_BATCHES = 32
PURGE_CHECK_SECONDS = 5

SEGMENTS, BACKLOG = Metric("segments", "files"), Metric("sorting backlog", "MB")
GROWING = Metric("WAL bytes per byte, growing logs", "B/B", most=1.1)
EXPIRING = Metric("WAL bytes per byte, expiring logs", "B/B", most=1.1)
PAUSE, LONGEST_PAUSE = (
    Metric("pause for a new WAL file, median", "ms", most=50),
    Metric("pause for a new WAL file, longest", "ms", most=50),
)
OPEN, MEMORY = Metric("descriptors, highest sample", "files", most=DESCRIPTORS), Metric("anonymous memory", "MB")
AFTER_KILL, AFTER_STOP = Metric("start after kill -9", "s"), Metric("start after a stop", "s")


class Load:
    """Idempotent producers that take turns. Each writes one batch to every partition."""

    def __init__(self, node: Any, partitions: int) -> None:
        self.node, self.partitions, self.end, self.descriptors = node, partitions, 0, 0
        self.producers = [until(self.new_producer, "the node gives out producer ids")[0] for _ in range(PRODUCERS)]

    def new_producer(self) -> list[int]:
        with wire.Connection(self.node.address) as connection:
            response = connection.call(INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 60_000))
        _, error, producer = response.i32(), response.i16(), response.i64()
        return [] if error else [producer]

    def write(self, size: int) -> int:
        """Returns the bytes of the batches."""
        sequence, turn = divmod(self.end, PRODUCERS)
        batch = wire.record_batch([bytes(size)], producer=(self.producers[turn], 0, sequence))
        step = min(500, REQUEST_BYTES // size)
        with wire.Connection(self.node.address, LIMIT_SECONDS) as connection:
            for first in range(0, self.partitions, step):
                parts = [struct.pack(">ii", index, len(batch)) + batch for index in range(self.partitions)[first : first + step]]
                response = connection.call(wire.PRODUCE, 3, struct.pack(">hhi", -1, -1, 120_000) + of_topic(parts))
                require_success(response, ">4xh16x")
        self.end += 1
        self.descriptors = max(self.descriptors, len(os.listdir(f"/proc/{self.node.process.pid}/fd")))
        return len(batch) * self.partitions

    def delete_before(self, offset: int) -> None:
        parts = [struct.pack(">iq", index, offset) for index in range(self.partitions)]
        with wire.Connection(self.node.address, LIMIT_SECONDS) as connection:
            response = connection.call(DELETE_RECORDS, 0, of_topic(parts) + struct.pack(">i", 120_000))
        response.i32()
        require_success(response, ">12xh")


def of_topic(partitions: list[bytes]) -> bytes:
    return b"".join([struct.pack(">i", 1), string(TOPIC), struct.pack(">i", len(partitions)), *partitions])


def require_success(response: Any, layout: str) -> None:
    """`layout` selects the error code of a partition."""
    _, _, count = response.i32(), response.string(), response.i32()
    if errors := {code for (code,) in struct.iter_unpack(layout, response.take(count * struct.calcsize(layout))) if code}:
        raise Failed(f"the node returned the errors {errors}")


def ctl(node: Any, *arguments: str) -> None:
    result = node.ctl(*arguments, seconds=LIMIT_SECONDS)
    if result.returncode:
        raise Failed(f"chronikctl {' '.join(arguments)}: {result.stderr}")


def age(node: Any, load: Load) -> None:
    ctl(node, "config", "set", "sort_after_ms=0")
    for _ in range(PRODUCERS * REMEMBERED_BATCHES):
        load.write(TINY_BYTES)
    load.delete_before(load.end)
    for number, size in enumerate(SEGMENT_BYTES):
        load.write(size)
        # The erasure of a topic moves all other records to segments.
        for action in (("create", "--partitions", "1"), ("delete", "--yes"), ("purge", "--yes")):
            ctl(node, "topic", action[0], f"erased-{number}", *action[1:])
    for _ in range(SORTED_BATCHES):
        load.write(TINY_BYTES)
    ctl(node, "config", "set", "sort_after_ms=1", "disk_bytes_per_second=10000000")


def bytes_per_byte(cluster: Any, load: Load, cycles: int, after_file: Callable[[], None]) -> float:
    before, sent = cluster.metrics(load.node)["chronik_wal_written_bytes_total"], 0
    for number in range(1, cycles * CYCLE_BATCHES + 1):
        sent += load.write(BATCH_BYTES)
        if number % 4 == 0:
            after_file()
    return float(cluster.metrics(load.node)["chronik_wal_written_bytes_total"] - before) / sent


def measure(run: Any) -> dict[str, float]:
    partitions = run.settings.aged_node_partitions
    machine.require_space(run.bench.data_directory, 3_000_000 * partitions)
    with run.unstarted_cluster() as cluster:
        command = cluster.nodes[0].command
        limited = ["prlimit", f"--nofile={DESCRIPTORS}", "env", "RUST_LOG=info,chronik_wal::writer=debug"]
        cluster.nodes[0].command = lambda: [*limited, *command()]
        file_bytes = (256 << 20) * partitions // 5000
        node = start_single_node(cluster, partitions, {"cluster": {"storage": {"wal_segment_size": file_bytes}}})
        load = Load(node, partitions)
        age(node, load)
        logged, starts = len(node.log_text()), itertools.count(load.end + 4, 4)

        def expire() -> None:
            load.delete_before(next(starts))
            time.sleep(PURGE_CHECK_SECONDS)

        values = {GROWING: bytes_per_byte(cluster, load, 1, lambda: None)}
        values[SEGMENTS] = sum(1 for _ in node.data.rglob("*.seg"))
        values[BACKLOG] = cluster.metrics(node)["chronik_wal_unsorted_bytes"] / 1e6
        values[MEMORY] = memory.anonymous_bytes(node.process.pid) / 1e6
        for metric, end in ((AFTER_KILL, node.kill), (AFTER_STOP, node.stop)):
            end()
            cluster.forget_cached_files()
            values[metric] = seconds_to_start(cluster)
            load.write(TINY_BYTES)
        values[EXPIRING] = bytes_per_byte(cluster, load, 2, expire)
        pauses = [int(micros) / 1000 for micros in re.findall(r"pause_us=(\d+)", node.log_text()[logged:])]
    run.remark(f"{run.label}, {run.system}: ms of each pause: {', '.join(f'{one:.0f}' for one in pauses)}")
    values |= {PAUSE: statistics.median(pauses), LONGEST_PAUSE: max(pauses), OPEN: load.descriptors}
    return {metric.name: value for metric, value in values.items()}


METRICS = (SEGMENTS, BACKLOG, GROWING, EXPIRING, PAUSE, LONGEST_PAUSE, OPEN, MEMORY, AFTER_KILL, AFTER_STOP)
CASES = [Case("aged-node", "one node, all partitions written", METRICS, measure, only_chronik=True)]
