"""Whether memory, descriptors, disk use and p99 stay flat under a long, mixed load.

Retention is a fraction of the duration, so that every topic reaches its final size within the first third.
"""

import contextlib
import os
import time
from typing import Any

import wire
from chronikbench import calls, machine, memory, trends
from chronikbench.load import franz
from chronikbench.results import Case, Metric
from chronikbench.scenarios.archive import at_leader
from chronikbench.systems.chronik import Chronik

PARTITIONS, TOPICS, MEMBERS = 3, 5, 4
REPLAYED_SECONDS = 5  # of the tiered topic's oldest records, after each sample
# What each series may grow by, in percent.
LIMITS = {"memory": 5.0, "descriptors": 10.0, "disk use": 10.0, "produce p99": 25.0}
UNITS = {"memory": "MB", "descriptors": "", "disk use": "MB", "produce p99": "ms"}
LAST = {name: Metric(f"{name}, last sample", unit) for name, unit in UNITS.items()}
GROWTH = {name: Metric(f"{name}, growth", "%", most=limit) for name, limit in LIMITS.items()}


def workloads(seconds: float, rate: float) -> dict[str, tuple[dict[str, Any], dict[str, Any]]]:
    """Each topic's settings, and its producer's options. `rate` is that of one topic."""
    short_ms, long_ms = int(seconds * 1000 / 30), int(seconds * 1000 / 6)
    return {
        "by-time": ({"retention.ms": long_ms}, {}),
        "by-size": ({"retention.bytes": int(rate * franz.RECORD_BYTES * seconds / 12 / PARTITIONS)}, {}),
        "compacted": ({"cleanup.policy": "compact", "max.compaction.lag.ms": short_ms}, {"keys": int(rate * seconds / 100) + 1}),
        "tiered": ({"remote.storage.enable": "true", "local.retention.ms": short_ms, "retention.ms": long_ms}, {}),
        "transactional": ({"retention.ms": short_ms}, {"transaction-records": 100}),
    }


def soak(run: Any) -> dict[str, float | None]:
    seconds, samples, rate = run.settings.soak_seconds, run.settings.soak_samples, run.settings.soak_rate / TOPICS
    interval, topics = seconds / samples, workloads(seconds, rate)
    # The object store keeps deleted records for a week.
    machine.require_space(run.bench.data_directory, 2.5 * seconds * run.settings.soak_rate * franz.RECORD_BYTES)
    with run.unstarted_cluster() as cluster, contextlib.ExitStack() as stack:
        start(cluster)
        for topic, (settings, _) in topics.items():
            # Retention waits until the records are in an archived segment.
            calls.create_topic(cluster, topic, PARTITIONS, settings=settings | {"segment.ms": int(seconds * 1000 / 60)})
        producers, groups, duration = {}, {}, {"duration": f"{seconds}s"}
        for topic, (_, options) in topics.items():
            producing = duration | {"rate": rate, "burst": run.settings.soak_burst, "keyed": True, "windows": samples} | options
            consuming = duration | {"consume": 1, "group": topic, "consumers": MEMBERS, "lifetime": f"{interval}s"}
            producers[topic] = stack.enter_context(franz.Generator(cluster, topic, producing))
            groups[topic] = stack.enter_context(franz.Generator(cluster, topic, consuming))
        began, rows = time.monotonic(), []
        features: dict[str, bool] = {}
        for number in range(1, samples + 1):
            time.sleep(max(0, began + (number - 0.5) * interval - time.monotonic()))
            cluster.must_run()
            for generator in (*producers.values(), *groups.values()):
                generator.check()
            rows.append([sample(node) for node in cluster.nodes])
            nodes = [row | explanation(node) for row, node in zip(rows[-1], cluster.nodes, strict=True)]
            run.bench.results.write("sample", system=run.system, seconds=time.monotonic() - began, nodes=nodes)
            features = {name: is_active or features.get(name, False) for name, is_active in active_features(cluster).items()}
            franz.consume(cluster, "tiered", int(rate * min(REPLAYED_SECONDS, interval / 4)) + 1)
        produced = {topic: producer.result(interval + franz.SECONDS) for topic, producer in producers.items()}
        for topic, done in produced.items():
            # A tenth of the transactions abort, and their markers take offsets.
            features[f"the group of {topic}"] = groups[topic].result().records >= 0.8 * done.records
            if topic != "transactional":
                calls.verify_arrived(cluster, topic, done.records)
    series = {name: [[row[node][name] for row in rows] for node in range(len(rows[0]))] for name in rows[0][0]}
    series["produce p99"] = [done.window_p99_ms for done in produced.values()]
    return judge(run, series, [name for name, is_active in features.items() if not is_active])


def start(cluster: Any) -> None:
    store = cluster.directory / "store"
    store.mkdir()
    for node in cluster.nodes:
        node.settings = node.settings | {"object_store": {"backend": "local", "bucket": str(store), "cache_bytes": 64 << 20}}
        node.write_config(cluster.nodes)
    cluster.start()
    cluster.wait_ready()


def sample(node: Any) -> dict[str, float]:
    pid, disk_bytes = node.process.pid, 0
    for directory, _, names in os.walk(node.data):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                disk_bytes += 512 * os.stat(os.path.join(directory, name)).st_blocks
    descriptors = len(os.listdir(f"/proc/{pid}/fd"))
    return {"memory": memory.anonymous_bytes(pid) / 1e6, "descriptors": descriptors, "disk use": disk_bytes / 1e6}


def explanation(node: Any) -> dict[str, float]:
    """What explains changes of memory and p99. It is recorded, but not judged."""
    metrics = Chronik.metrics(node)
    quick_flushes = float(metrics['chronik_wal_fsync_seconds_bucket{le="0.1024"}'])
    return {
        "record cache": float(metrics["chronik_wal_cache_bytes"]) / 1e6,
        "slow flushes": float(metrics["chronik_wal_fsync_seconds_count"]) - quick_flushes,
    }


def active_features(cluster: Any) -> dict[str, bool]:
    """Which background work has had an effect on the first partition of its topic."""

    def is_compacted(connection: Any, topic: str) -> bool:
        batches = list(wire.whole_batches(connection.fetch(topic, 0, 0, max_bytes=1).records))
        return bool(batches) and sum(int.from_bytes(batch[57:61]) for _, _, batch in batches) <= batches[-1][1]

    def is_truncated(connection: Any, topic: str) -> bool:
        return bool(connection.list_offset(topic, 0, wire.EARLIEST) > 0)

    def is_tiered(connection: Any, topic: str) -> bool:
        return bool(connection.local_log_start(topic, 0) > connection.list_offset(topic, 0, wire.EARLIEST))

    checks = {
        "retention.ms": ("by-time", is_truncated),
        "retention.bytes": ("by-size", is_truncated),
        "compaction": ("compacted", is_compacted),
        "tiering": ("tiered", is_tiered),
    }
    active = dict.fromkeys(checks, False)
    for name, (topic, check) in checks.items():
        # The leadership may be moving.
        with contextlib.suppress(KeyError, *calls.UNANSWERED), at_leader(cluster, topic, 0) as connection:
            active[name] = check(connection, topic)
    return active


def judge(run: Any, series: dict[str, list[list[float]]], inactive: list[str]) -> dict[str, float | None]:
    """Each name has one series per node or producer, and the worst counts."""
    growths: dict[str, float | None] = {}
    for name, each in series.items():
        percents = [percent for one in each if (percent := trends.growth_percent(one)) is not None]
        growths[name] = None if inactive or len(percents) < len(each) else max(percents)
        course = ", ".join(f"{max(values):.0f}" for values in zip(*each, strict=True))
        run.remark(f"{run.label}, {run.system}: highest {name} in each sample: {course} {UNITS[name]}".strip())
    cause = f", because these did too little: {', '.join(inactive)}" if inactive else ""
    run.remark(f"{run.label}, {run.system}: verdict: {trends.verdict(growths, LIMITS)}{cause}")
    last = {LAST[name].name: max(one[-1] for one in each) for name, each in series.items()}
    return {**last, **{GROWTH[name].name: growth for name, growth in growths.items()}}


CASES = [Case("soak", "mixed load", (*LAST.values(), *GROWTH.values()), soak, only_chronik=True, retention_check_ms=5000)]
