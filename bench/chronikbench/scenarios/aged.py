"""The cost of old records that were written in small batches: to read, to search, to store, to scrub and to restart with."""

import concurrent.futures
import contextlib
import dataclasses
import functools
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from chronikbench import calls, machine
from chronikbench.load import franz, trickle
from chronikbench.load.trickle import Topic
from chronikbench.results import Case, Goal, Metric
from chronikbench.scenarios import compaction, costs, floor, flush_probe, page, replay, size, topics
from chronikbench.scenarios.archive import at_leader
from chronikbench.systems.chronik import UNSORTED, Chronik, total
from waiting import Failed, until

RELOCATED = "chronik_wal_relocated_bytes_total"
SCRUBBED, COMMITS = "chronik_scrub_read_bytes_total", "chronik_raft_commits_total"
# Idle nodes still write metadata and checkpoints.
REST_SECONDS, REST_BYTES = 4, 512 << 10
EVICTION_INTERVAL, CONNECTING_SECONDS = 1, 2
DAY_MS, SHORT_RETENTION_MS = 86_400_000, 20_000
# Of the estate: the share of its partitions, their record size, and the rounds between two batches.
ACTIVITIES = {"busy": (0.02, 1000, 1), "medium": (0.18, 300, 5), "quiet": (0.8, 100, 25)}
RETENTIONS = {"week": (0.5, 7 * DAY_MS), "day": (0.25, DAY_MS), "seconds": (0.25, SHORT_RETENTION_MS)}
LIVE_TOPIC = "live"

SPACE = Metric("disk space per retained batch byte", "B/B", most=1.2)
WRITTEN = Metric("bytes written per batch byte, sorting included", "B/B")
SORTED = Metric("of these, by sorting and reclaiming", "B/B", only_chronik=True)
REST = Metric("restart until sorted and at rest", "s", only_chronik=True)
SEARCH = Metric("search by time: disk requests", "")
SEARCH_BYTES = Metric("search by time: read from the disk", "kB")
OF_STORING = (SPACE, WRITTEN, SORTED, REST)

OF_NORMAL = (Metric("produce p99 before the replay", "ms"), Metric("produce p99 after the replay", "ms"))
OF_PROBE = tuple(Metric(f"{flush_probe.P99.name} {phase} the replay", "ms") for phase in ("before", "during", "after"))
SCRUB_PER_BYTE = Metric("scrub: disk bytes per scrubbed byte", "B/B", only_chronik=True)

RESTART = Metric("start until all partitions respond", "s", most=2)
RESTART_CPU, RESTART_BYTES = Metric("CPU time", "s"), Metric("read from the disk", "MB")
RESTART_REQUESTS = Metric("disk read requests", "")


def of_reading(name: str) -> tuple[Metric, ...]:
    return (
        Metric(f"{name}: disk bytes per batch byte", "B/B", most=1.5),
        Metric(f"{name}: disk requests", "", goals=(Goal("kafka", 2, at_least=False),)),
        Metric(f"{name}: time", "ms"),
    )


def of_disturbance(name: str, only_chronik: bool = False) -> tuple[Metric, ...]:
    return (
        Metric(f"{name}: produce p99", "ms", only_chronik=only_chronik),
        Metric(f"{name}: produce p99 ÷ normal", "", most=2, only_chronik=only_chronik),
        Metric(f"{name}: disk reads per node", "MB/s", only_chronik=only_chronik),
        Metric(f"{name}: disk read requests per node", "1/s", only_chronik=only_chronik),
    )


OF_READ = of_reading("cold read")
OF_ESTATE_READS = {activity: of_reading(f"cold read, {activity}") for activity in ACTIVITIES}
OF_REPLAY, OF_SCRUB = of_disturbance("replay"), of_disturbance("scrub", only_chronik=True)


def named(metrics: Sequence[Metric], *values: float) -> dict[str, float]:
    return {metric.name: value for metric, value in zip(metrics, values, strict=True)}


@dataclasses.dataclass
class Reads:
    """Of all nodes, from the disk."""

    bytes: int = 0
    requests: int = 0
    seconds: float = 0


@contextlib.contextmanager
def counting_reads(cluster: Any) -> Iterator[Reads]:
    reads, began = Reads(), time.monotonic()
    bytes_before, requests_before = cluster.usage().read_bytes, cluster.read_requests()
    yield reads
    reads.bytes, reads.requests = cluster.usage().read_bytes - bytes_before, cluster.read_requests() - requests_before
    reads.seconds = time.monotonic() - began


def wait_at_rest(cluster: Any, seconds: float) -> None:
    """Until sorting has no backlog at both ends of a period in which the nodes hardly use the disk."""
    state = ""

    def is_at_rest() -> bool:
        nonlocal state
        cluster.must_run()
        backlog, before = total(cluster, UNSORTED), cluster.usage()
        time.sleep(REST_SECONDS)
        backlog, used = max(backlog, total(cluster, UNSORTED)), cluster.usage().since(before)
        traffic = used.read_bytes + used.written_bytes
        state = f"{backlog:,.0f} bytes are unsorted, and the nodes read and wrote {traffic:,} bytes in {REST_SECONDS} s"
        return bool(not backlog and traffic < REST_BYTES)

    until(is_at_rest, lambda: f"the disks are at rest: {state}", seconds, 0)


def is_expired(cluster: Any, topic: Topic, rounds: int) -> bool:
    return bool(calls.start_offsets(cluster, topic.name) == topic.batches(rounds))


def start(run: Any, cluster: Any) -> None:
    if isinstance(cluster, Chronik):
        storage = {"wal_segment_size": run.settings.aged_wal_file_bytes}
        for node in cluster.nodes:
            node.settings = node.settings | {"scrub_interval_ms": 0, "cluster.storage": storage}
            node.write_config(cluster.nodes)
    cluster.start()
    cluster.wait_ready()


def remark_on_counters(run: Any) -> None:
    if not run.bench.options.cloud_disk:
        run.remark("aged: without --cloud-disk, disk requests are those of the whole device, including other processes")


def age(run: Any, cluster: Any, estate: Sequence[Topic], rounds: int) -> tuple[list[int], dict[str, float]]:
    """Writes the topics, and waits for all background work. Returns the rounds' timestamps and the values of OF_STORING."""
    limit, produced = run.settings.aged_limit, trickle.total_bytes(estate, rounds)
    expiring = [topic for topic in estate if topic.retention_ms == SHORT_RETENTION_MS]
    machine.require_space(run.bench.data_directory, 4 * costs.REPLICAS * produced)
    remark_on_counters(run)
    start(run, cluster)
    for topic in estate:
        settings = {"retention.ms": topic.retention_ms, "file.delete.delay.ms": 0}
        calls.create_topic(cluster, topic.name, topic.partitions, topics.CREATE_SECONDS, settings)
    wait_at_rest(cluster, limit)
    empty_bytes, written, relocated = compaction.on_disk(cluster), -cluster.usage().written_bytes, -total(cluster, RELOCATED)

    timestamps = trickle.write(cluster, estate, rounds)
    until(lambda: all(is_expired(cluster, topic, rounds) for topic in expiring), "retention has deleted records", limit, 1)
    if isinstance(cluster, Chronik):
        # A start seals the newest WAL file, empties the node's caches, and resets its counters.
        written, relocated = written + cluster.usage().written_bytes, relocated + total(cluster, RELOCATED)
        for node in cluster.nodes:
            node.stop()
        cluster.start()
    else:
        run.remark(f"aged, {run.system}: only the case's own load warmed it up, and its mapped indexes stayed in the page cache")
    began = time.monotonic()
    cluster.wait_ready()
    for topic in estate:
        calls.wait_in_sync(cluster, topic.name, topic.partitions)
        calls.verify_arrived(cluster, topic.name, topic.batches(rounds))
    wait_at_rest(cluster, limit)
    if isinstance(cluster, Chronik) and UNSORTED not in cluster.metrics(cluster.nodes[0]):
        run.remark(f"aged, {run.system}: this build does not report {UNSORTED}, so only its disk traffic was awaited")

    retained = produced - trickle.total_bytes(expiring, rounds)
    return timestamps, named(
        OF_STORING,
        (compaction.on_disk(cluster) - empty_bytes) / (costs.REPLICAS * retained),
        (written + cluster.usage().written_bytes) / (costs.REPLICAS * produced),
        (relocated + total(cluster, RELOCATED)) / (costs.REPLICAS * produced),
        time.monotonic() - began,
    )


def cold_read(run: Any, cluster: Any, topic: Topic, rounds: int, metrics: Sequence[Metric]) -> dict[str, float]:
    partition = topic.partitions // 3
    records = len(topic.rounds_of(partition, rounds))
    if not records:
        raise Failed(f"{topic.name}-{partition} has no records after {rounds} rounds")
    cluster.forget_cached_files()
    with counting_reads(cluster) as reads:
        done = franz.run(cluster, topic.name, {"consume": records, "partition": partition}, run.settings.aged_limit)
    if not reads.bytes:
        raise Failed(f"{topic.name}-{partition} was read without the disk, so it was not cold")
    return named(metrics, reads.bytes / (records * topic.batch_bytes), reads.requests, 1000 * records / done.records_per_second)


def cold_search(cluster: Any, topic: Topic, timestamps: Sequence[int]) -> dict[str, float]:
    """In another partition than that of the cold read, which may have filled a node's own caches."""
    partition = 2 * topic.partitions // 3
    rounds = topic.rounds_of(partition, len(timestamps))
    offset = 5 * len(rounds) // 8
    cluster.forget_cached_files()
    with at_leader(cluster, topic.name, partition) as connection, counting_reads(cluster) as reads:
        found = connection.list_offset(topic.name, partition, timestamps[rounds[offset]])
    if found != offset:
        raise Failed(f"the search by time in {topic.name}-{partition} returned offset {found} instead of {offset}")
    return {SEARCH.name: reads.requests, SEARCH_BYTES.name: reads.bytes / 1000}


def one_partition(record_bytes: int, run: Any) -> dict[str, float]:
    topic, rounds = Topic("aged", run.settings.aged_partitions, record_bytes), run.settings.aged_batches
    with run.unstarted_cluster() as cluster:
        timestamps, values = age(run, cluster, [topic], rounds)
        return values | cold_read(run, cluster, topic, rounds, OF_READ) | cold_search(cluster, topic, timestamps)


def estate_topics(partitions: int) -> dict[str, Topic]:
    return {
        (name := f"{activity}-{retention}"): Topic(name, max(round(partitions * share * part), 1), record_bytes, period, ms)
        for activity, (share, record_bytes, period) in ACTIVITIES.items()
        for retention, (part, ms) in RETENTIONS.items()
    }


def estate(run: Any) -> dict[str, float]:
    by_name, rounds = estate_topics(run.settings.estate_partitions), run.settings.estate_rounds
    replayed = by_name["medium-week"]
    with run.unstarted_cluster() as cluster:
        timestamps, values = age(run, cluster, list(by_name.values()), rounds)
        for activity, metrics in OF_ESTATE_READS.items():
            values |= cold_read(run, cluster, by_name[f"{activity}-week"], rounds, metrics)
        values |= cold_search(cluster, replayed, timestamps)

        calls.create_topic(cluster, LIVE_TOPIC, replay.LOAD.partitions)
        franz.produce(cluster, LIVE_TOPIC, replay.LOAD, run.settings.latency_warmup_seconds)
        floor.wait_for_steady_disk(run)

        def read_topic() -> None:
            franz.run(cluster, replayed.name, {"consume": replayed.batches(rounds)}, run.settings.aged_limit)

        phases, flushes = [], []
        for step in (pause, read_topic, pause):
            with flush_probe.running(run) as probe:
                phases.append(produce_beside(run, cluster, step))
            flushes.append(probe[flush_probe.P99.name])
        (before, _), replaying, (after, _) = phases
        # A stall of the machine during one measurement must not make the factors look good.
        normal = min(before, after)

        def compared(metrics: Sequence[Metric], p99: float, reads: Reads) -> dict[str, float]:
            node_seconds = reads.seconds * len(cluster.nodes)
            return named(metrics, p99, p99 / normal, reads.bytes / 1e6 / node_seconds, reads.requests / node_seconds)

        values |= named(OF_NORMAL, before, after) | named(OF_PROBE, *flushes) | compared(OF_REPLAY, *replaying)
        if isinstance(cluster, Chronik):
            start_scrub(run, cluster)
            scrubbed = total(cluster, SCRUBBED)
            p99, reads = produce_beside(run, cluster, pause)
            if not (scrubbed := total(cluster, SCRUBBED) - scrubbed):
                raise Failed(f"{SCRUBBED} did not grow while the latency was measured")
            values |= compared(OF_SCRUB, p99, reads) | {SCRUB_PER_BYTE.name: reads.bytes / scrubbed}
    return values


def pause() -> None:
    time.sleep(EVICTION_INTERVAL)


def produce_beside(run: Any, cluster: Any, step: Callable[[], None]) -> tuple[float, Reads]:
    """The produce p99 while `step` repeats. An eviction precedes each, because a real estate far exceeds the page cache."""
    cluster.forget_cached_files()
    with concurrent.futures.ThreadPoolExecutor(1) as pool, counting_reads(cluster) as reads:
        seconds = run.settings.latency_seconds
        producing = pool.submit(franz.produce, cluster, LIVE_TOPIC, replay.LOAD, seconds, CONNECTING_SECONDS)
        while not producing.done():
            step()
            # A sync would delay the flushes that are measured.
            cluster.forget_cached_files(sync=False)
    return producing.result().p99_ms, reads


def start_scrub(run: Any, cluster: Any) -> None:
    """The short interval starts the next pass as soon as one ends."""
    settings = {"scrub_interval_ms": "1000", "scrub_rate": str(run.settings.estate_scrub_rate)}
    cluster.nodes[0].admin("/admin/v1/settings", body={"settings": settings}, method="PATCH", timeout=30)
    until(lambda: all(cluster.metrics(node).get(SCRUBBED) for node in cluster.nodes), "every node scrubs", 120, 0.2)


def restart(run: Any) -> dict[str, float]:
    """One node with WAL files of the default size, so that nothing but its own start-up counts."""
    topic = Topic(size.TOPIC, run.settings.aged_partitions, 100)
    rounds = -(-run.settings.aged_restart_entries // topic.partitions)
    remark_on_counters(run)
    with run.unstarted_cluster() as cluster:
        node = size.start_single_node(cluster, topic.partitions, {"scrub_interval_ms": 0})
        newest, commits = max(node.data.rglob("*.wal")), total(cluster, COMMITS)
        trickle.write(cluster, [topic], rounds)
        if max(node.data.rglob("*.wal")) != newest:
            raise Failed("the entries do not fit into one WAL file; lower aged_restart_entries, or use a larger disk")
        if (entries := total(cluster, COMMITS) - commits) < topic.batches(rounds):
            raise Failed(f"{topic.batches(rounds)} batches became only {entries:.0f} entries")
        node.kill()
        cluster.forget_cached_files()
        requests = cluster.read_requests()
        seconds = size.seconds_to_start(cluster)
        used, requests = cluster.usage(), cluster.read_requests() - requests
        calls.verify_arrived(cluster, topic.name, topic.batches(rounds))
    return named(OF_RESTART, seconds, used.cpu_seconds, used.read_bytes / 1e6, requests)


OF_RESTART = (RESTART, RESTART_CPU, RESTART_BYTES, RESTART_REQUESTS)
OF_ONE_PARTITION = (*OF_READ, SEARCH, SEARCH_BYTES, *OF_STORING)
OF_ESTATE = (
    *(metric for metrics in OF_ESTATE_READS.values() for metric in metrics),
    *(SEARCH, SEARCH_BYTES, *OF_STORING, *OF_NORMAL, *OF_PROBE, *OF_REPLAY, *OF_SCRUB, SCRUB_PER_BYTE),
)
CASES = [
    Case("aged", "one partition, 100 B records", OF_ONE_PARTITION, functools.partial(one_partition, 100)),
    Case("aged", "one partition, 1 KB records", OF_ONE_PARTITION, functools.partial(one_partition, 1000)),
    Case("aged", "estate", OF_ESTATE, estate, retention_check_ms=page.RETENTION_CHECK_MS),
    Case("aged", "restart after kill -9", OF_RESTART, restart, only_chronik=True),
]
