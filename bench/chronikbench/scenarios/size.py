"""How a node's memory and restart time depend on the data that it retains. One node, so the disk holds the data once."""

import statistics
import time
from collections.abc import Callable
from typing import Any

from chronikbench import calls, machine, memory, trends
from chronikbench.load import franz
from chronikbench.results import Case, Metric
from waiting import Failed, until

TOPIC, LOAD = "load", franz.Load(100)
# The first steps fill the caches, so the slope omits them.
STEPS, WARM_UP_STEPS = 12, 3
LIMIT_SECONDS = 600

RETAINED = Metric("retained", "GB")
MEMORY = Metric("anonymous memory at the end", "MB")
SLOPE = Metric("memory per TB", "MB")
SLOPE_BOUND = Metric("memory per TB, plus two standard errors", "MB", most=100)
OF_MEMORY = (RETAINED, MEMORY, SLOPE, SLOPE_BOUND)
EARLY, LATE = Metric("restart, first third of the steps", "s"), Metric("restart, last third of the steps", "s")
RATIO = Metric("restart, last third ÷ first third", "times", most=1.5)


def running(run: Any) -> dict[str, float]:
    return fill(run, lambda _cluster: None)


def restarted(run: Any) -> dict[str, float]:
    seconds = []

    def restart(cluster: Any) -> None:
        cluster.nodes[0].kill()
        cluster.forget_cached_files()
        seconds.append(seconds_to_start(cluster))

    values = fill(run, restart)
    run.remark(f"{run.label}, {run.system}: seconds of each restart: {', '.join(f'{one:.2f}' for one in seconds)}")
    early, late = statistics.median(seconds[: STEPS // 3]), statistics.median(seconds[-(STEPS // 3) :])
    return values | {EARLY.name: early, LATE.name: late, RATIO.name: late / early}


def seconds_to_start(cluster: Any) -> float:
    began = time.monotonic()
    cluster.start()
    until(lambda: is_serving(cluster), "every partition reports its end offset", LIMIT_SECONDS, 0.005)
    return time.monotonic() - began


def start_single_node(cluster: Any, partitions: int, settings: dict[str, Any]) -> Any:
    """Starts only the first node of a prepared cluster, and creates TOPIC on it."""
    (node,) = cluster.nodes = cluster.nodes[:1]
    node.settings = node.settings | settings
    node.write_config(cluster.nodes)
    cluster.start()
    cluster.wait_ready()
    code, message = calls.try_create_topic(node.address, TOPIC, partitions, 1, settings={"min.insync.replicas": 1})
    if code:
        raise Failed(f"cannot create the topic: error {code}, {message}")
    until(lambda: is_serving(cluster), "every partition has a leader", LIMIT_SECONDS)
    return node


def is_serving(cluster: Any) -> bool:
    cluster.must_run()
    try:
        calls.end_offsets(cluster, TOPIC, seconds=0)
    except (Failed, *calls.UNANSWERED):
        return False
    return True


def fill(run: Any, after_step: Callable[[Any], None]) -> dict[str, float]:
    machine.require_space(run.bench.data_directory, 1.1 * run.settings.size_bytes)
    records, terabytes, megabytes = 0, [], []
    with run.unstarted_cluster() as cluster:
        # The variation of this cache would hide the slope.
        node = start_single_node(cluster, LOAD.partitions, {"leader_cache_bytes": 0})
        for _ in range(STEPS):
            records += franz.fill(cluster, TOPIC, LOAD, run.settings.size_bytes // STEPS).records
            after_step(cluster)
            calls.verify_arrived(cluster, TOPIC, records)
            time.sleep(run.settings.size_settle_seconds)
            terabytes.append(records * franz.RECORD_BYTES / 1e12)
            megabytes.append(memory.anonymous_bytes(node.process.pid) / 1e6)
    run.remark(f"{run.label}, {run.system}: MB after each step: {', '.join(f'{one:.1f}' for one in megabytes)}")
    slope, error = trends.slope(terabytes[WARM_UP_STEPS:], megabytes[WARM_UP_STEPS:])
    bound = max(slope, 0) + 2 * error
    return {RETAINED.name: 1000 * terabytes[-1], MEMORY.name: megabytes[-1], SLOPE.name: slope, SLOPE_BOUND.name: bound}


CASES = [
    Case("size", "one node, running", OF_MEMORY, running, only_chronik=True),
    Case("size", "one node, killed after each step", (*OF_MEMORY, EARLY, LATE, RATIO), restarted, only_chronik=True),
]
