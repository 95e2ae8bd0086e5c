"""Share groups: the rate at which they drain one partition, their pause when its leader is killed, and their idle cost.

Each measurement uses a new group on the same backlog. Draining also warms the cluster, because plain records would leave
Kafka's share code uncompiled.
"""

import time
from typing import Any

from chronikbench import calls
from chronikbench.load import franz, perf_tools, shares
from chronikbench.results import Case, Goal, Metric
from chronikbench.scenarios import topics

TOPIC, RECORD_BYTES = "queue", 100
MEMBERS = {1: "1 consumer", 100: "100 consumers"}
WARMING_GROUPS, WARMING_MEMBERS = 4, 4
KILL_AFTER_SECONDS, FAILOVER_SECONDS = 3, 60
IDLE_GROUPS = IDLE_PARTITIONS = 100
GROUPS_AT_ONCE = 25
# Longer than Chronik takes to copy the state and to quiesce the partitions.
SETTLE_SECONDS, IDLE_SECONDS = 30, 20

RATES = {count: Metric(f"{name}: accepted", "records/s", True, (Goal("kafka", 3, True),)) for count, name in MEMBERS.items()}
CPU = {count: Metric(f"{name}: CPU per record", "µs") for count, name in MEMBERS.items()}
GAPS = {count: Metric(f"{name}: longest time without an acknowledgement", "s") for count, name in MEMBERS.items()}
PAUSE = Metric("pause after kill -9 of the leader", "s", most=1)
IDLE_WITHOUT = Metric("CPU of all nodes without them", "% of a core")
IDLE_WITH = Metric("CPU of all nodes with them", "% of a core")


def drain(cluster: Any, records: int, groups: int, members: int) -> tuple[shares.Accepted, float]:
    """Also returns the CPU seconds of the brokers."""
    with shares.joined(cluster, TOPIC, records, groups=groups, members=members) as consumers:
        before = cluster.usage()
        consumers.start()
        return consumers.result(), cluster.usage().since(before).cpu_seconds


def pause_after_kill(cluster: Any, records: int) -> float:
    with shares.joined(cluster, TOPIC, records, failover_seconds=FAILOVER_SECONDS) as consumers:
        consumers.start()
        time.sleep(KILL_AFTER_SECONDS)
        leader = calls.metadata(cluster.nodes[0], TOPIC).partitions[0].leader
        next(node for node in cluster.nodes if node.id == leader).kill()
        return consumers.result().pause_seconds


def one_partition(run: Any) -> dict[str, float]:
    records, values, warmed = run.settings.share_records, {}, 0.0
    with run.fresh_cluster() as cluster:
        topics.make(run, cluster, TOPIC, 1)
        perf_tools.produce(cluster, TOPIC, records, RECORD_BYTES, shares.LIMIT_SECONDS)
        while cluster.has_jit and not run.bench.options.cold and warmed < run.settings.share_warm_seconds:
            accepted, _ = drain(cluster, records, WARMING_GROUPS, WARMING_MEMBERS)
            warmed += accepted.records / accepted.records_per_second
        for members in MEMBERS:
            accepted, cpu_seconds = drain(cluster, records, 1, members)
            values[RATES[members].name] = accepted.records_per_second
            values[CPU[members].name] = 1e6 * cpu_seconds / records
            values[GAPS[members].name] = accepted.pause_seconds
        pause = pause_after_kill(cluster, records)
    if pause > FAILOVER_SECONDS - KILL_AFTER_SECONDS - 1:
        run.remark(f"{run.label}, {run.system}: the consumer had not resumed at the end, so the pause is a lower bound")
    return values | {PAUSE.name: pause}


def idle_cpu(cluster: Any) -> float:
    time.sleep(SETTLE_SECONDS)
    before = cluster.usage()
    time.sleep(IDLE_SECONDS)
    return float(100 * cluster.usage().since(before).cpu_seconds / IDLE_SECONDS)


def idle(run: Any) -> dict[str, float]:
    with run.fresh_cluster() as cluster:
        topics.make(run, cluster, TOPIC, IDLE_PARTITIONS)
        records = franz.produce(cluster, TOPIC, franz.Load(IDLE_PARTITIONS, keyed=True, rate=1000), 2).records
        # One group creates the internal topics, whose cost is not that of share partitions.
        drain(cluster, records, 1, 1)
        without = idle_cpu(cluster)
        for _ in range(IDLE_GROUPS // GROUPS_AT_ONCE):
            drain(cluster, records, GROUPS_AT_ONCE, 1)
        return {IDLE_WITHOUT.name: without, IDLE_WITH.name: idle_cpu(cluster)}


CASES = [
    Case("shares", "one partition, 100 B", (*RATES.values(), *CPU.values(), *GAPS.values(), PAUSE), one_partition),
    Case("shares", "10,000 idle share partitions", (IDLE_WITHOUT, IDLE_WITH), idle, flushes=False),
]
