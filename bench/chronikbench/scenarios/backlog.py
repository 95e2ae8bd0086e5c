"""One node whose disk is the limit: the rate that it keeps sorted, compaction beside sorting, and a consumer that lags."""

import concurrent.futures
import contextlib
import functools
import time
from typing import Any

import wire
from chronikbench import calls, machine
from chronikbench.load import franz, lean, trickle
from chronikbench.results import Case, Metric
from chronikbench.scenarios import compaction
from chronikbench.scenarios.aged import named
from chronikbench.scenarios.size import LIMIT_SECONDS, TOPIC, start_single_node
from chronikbench.systems.chronik import UNSORTED, total
from waiting import Failed, until

SORTING_BYTES = 'chronik_disk_background_bytes_total{activity="sorting"}'
# The newest file, and two rounds of sorting.
MAX_WAL_FILES = 9
PARTITIONS, TABLE_RECORDS, TABLE_KEYS = 40, 200_000, 1000
WRITE_RATE = 25e6

OF_SORTING = (Metric("batches kept sorted", "MB/s", higher_is_better=True), Metric("sorting traffic per batch byte", "B/B"))
OF_COMPACTION = (
    Metric("compaction without sorting", "s"),
    Metric("compaction with a backlog ÷ without", "", most=3),
    Metric("sorting traffic for the whole backlog", "MB/s", higher_is_better=True),
)
OF_CONSUMER = (Metric("read", "MB/s", higher_is_better=True), Metric("written meanwhile", "MB/s"), Metric("produce p99", "ms"))


def sorting_rate(record_bytes: int, run: Any) -> dict[str, float]:
    """The producer waits for sorting. The budget is explicit, because a cgroup limits reads and writes only separately."""
    settings = {
        "scrub_interval_ms": 0,
        "disk_bytes_per_second": run.settings.disk_bytes_per_second,
        "disk_requests_per_second": run.settings.disk_requests_per_second,
        "cluster": {"storage": {"wal_segment_size": run.settings.aged_wal_file_bytes}},
    }
    batch, partitions = wire.record_batch([bytes(record_bytes)]), list(range(run.settings.aged_partitions))
    with run.unstarted_cluster() as cluster:
        node = start_single_node(cluster, len(partitions), settings)

        def write() -> int:
            sent, end = 0, time.monotonic() + run.settings.backlog_seconds
            with contextlib.closing(trickle.Producer(cluster)) as producer:
                while time.monotonic() < end:
                    if len(list(node.data.glob("wal/*.wal"))) > MAX_WAL_FILES:
                        # The segments of a real node have left the page cache when they are merged.
                        cluster.forget_cached_files(sync=False)
                        until(
                            lambda: len(list(node.data.glob("wal/*.wal"))) <= MAX_WAL_FILES, "a round ends", LIMIT_SECONDS, 0.05
                        )
                    producer.produce({TOPIC: (batch, partitions)})
                    sent += len(batch) * len(partitions)
            return sent

        write()
        began, traffic = time.monotonic(), total(cluster, SORTING_BYTES)
        sent = write()
        return named(OF_SORTING, sent / 1e6 / (time.monotonic() - began), (total(cluster, SORTING_BYTES) - traffic) / sent)


def start_unsorted(run: Any, cluster: Any) -> Any:
    machine.require_space(run.bench.data_directory, 3 * run.settings.replay_bytes)
    return start_single_node(cluster, PARTITIONS, {"scrub_interval_ms": 0, "sort_after_ms": 0})


def write_backlog(run: Any, cluster: Any) -> int:
    """In batches of 16 KB. Returns the number of records."""
    batches = 0
    while batches * lean.BATCH_BYTES < run.settings.replay_bytes:
        batches += lean.produce(cluster, TOPIC, 1).batches
    cluster.forget_cached_files()
    return int(batches * lean.RECORDS)


def seconds_to_compact(node: Any, topic: str) -> float:
    altered = node.ctl("topic", "alter", topic, "--set", "cleanup.policy=compact", "--yes")
    if altered.returncode:
        raise Failed(f"cannot compact {topic}: {altered.stderr}")
    began = time.monotonic()
    until(functools.partial(is_compacted, node, topic), f"{topic} is compacted", LIMIT_SECONDS, 0.1)
    return time.monotonic() - began


def is_compacted(node: Any, topic: str) -> bool:
    """Whether each partition has a segment, and these are far smaller than the records."""
    segments = (file for file in node.admin("/admin/v1/storage")["files"] if file["kind"] == "segment")
    sizes = [file["live_bytes"] for file in segments if any(pin["topic"] == topic for pin in file["pinned_by"])]
    return len(sizes) >= PARTITIONS and bool(sum(sizes) < TABLE_RECORDS * compaction.SIZE / PARTITIONS / 2)


def compaction_beside_sorting(run: Any) -> dict[str, float]:
    with run.unstarted_cluster() as cluster:
        node = start_unsorted(run, cluster)
        for topic in ("alone", "beside"):
            calls.try_create_topic(node.address, topic, PARTITIONS, 1, settings={"min.insync.replicas": 1, "segment.ms": 1000})
            if compaction.table(cluster, topic=topic, do="fill", records=TABLE_RECORDS, keys=TABLE_KEYS, size=compaction.SIZE)[
                "failed"
            ]:
                raise Failed(f"{topic} did not accept all records")
        write_backlog(run, cluster)
        alone = seconds_to_compact(node, "alone")
        cluster.forget_cached_files()
        node.admin("/admin/v1/settings", body={"settings": {"sort_after_ms": "1"}}, method="PATCH", timeout=30)
        until(lambda: total(cluster, SORTING_BYTES), "sorting begins", LIMIT_SECONDS)
        began, beside = time.monotonic(), seconds_to_compact(node, "beside")
        if not total(cluster, UNSORTED):
            raise Failed("the backlog ended before the compaction; raise replay_bytes")
        until(lambda: not total(cluster, UNSORTED), "sorting ends", LIMIT_SECONDS, 0.5)
        return named(OF_COMPACTION, alone, beside / alone, total(cluster, SORTING_BYTES) / 1e6 / (time.monotonic() - began))


def lagging_consumer(run: Any) -> dict[str, float]:
    with run.unstarted_cluster() as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
        start_unsorted(run, cluster)
        records = write_backlog(run, cluster)
        lean.produce(cluster, TOPIC, run.settings.latency_warmup_seconds, WRITE_RATE)
        reading, periods = pool.submit(franz.run, cluster, TOPIC, {"consume": records // 2}, LIMIT_SECONDS), []
        while not reading.done():
            periods.append(lean.produce(cluster, TOPIC, 2, WRITE_RATE))
    latencies = sorted(latency for period in periods for latency in period.latencies)
    done = lean.Produced(sum(period.batches for period in periods), sum(period.seconds for period in periods), 0, latencies)
    return named(OF_CONSUMER, reading.result().megabytes_per_second, done.bytes / 1e6 / done.seconds, done.percentile_ms(99))


CASES = [
    Case("backlog", "sorted rate, 100 B records", OF_SORTING, functools.partial(sorting_rate, 100), only_chronik=True),
    Case("backlog", "sorted rate, 1 KB records", OF_SORTING, functools.partial(sorting_rate, 1000), only_chronik=True),
    Case("backlog", "compaction", OF_COMPACTION, compaction_beside_sorting, only_chronik=True, retention_check_ms=1000),
    Case("backlog", "lagging consumer", OF_CONSUMER, lagging_consumer, only_chronik=True),
]
