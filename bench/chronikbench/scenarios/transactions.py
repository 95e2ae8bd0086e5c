"""Transactions of Kafka's Java client: how many a second, how long a commit takes, and what they cost beside plain records.

A commit is timed from the begin of its transaction: `send` does not wait, so `commitTransaction` waits for the records too.
It is one case on a fresh cluster with one generator. Both are warmed by transactions, because plain records would leave Kafka's
coordinator and the client's part in it uncompiled.
"""

import collections
import json

from chronikbench import java
from chronikbench.paths import BENCH
from chronikbench.process import output_of
from chronikbench.results import Case, Goal, Metric
from chronikbench.scenarios import topics

TOPIC, PARTITIONS, PRODUCERS = "load", (1, 10, 100), (1, 50)
GENERATOR = BENCH / "chronikbench" / "load" / "TransactionLoad.java"
LIMIT = 1200  # seconds for all loads together
Load = collections.namedtuple("Load", "end producers partitions records")

WARMING = Load("commit", 10, 10, 10)
SMALL = [Load("commit", producers, partitions, partitions) for producers in PRODUCERS for partitions in PARTITIONS]
LARGE = [Load(end, producers, 1, 100) for producers in PRODUCERS for end in ("commit", "flush", "none")]
PLAIN = {"flush": "idempotent, flushed as often", "none": "idempotent, never flushed"}


def counted(count, noun):
    return f"{count} {noun}{'' if count == 1 else 's'}"


def rows():
    """Each metric, and how it follows from what the generator said of each load."""
    for load in SMALL:
        name = f"{counted(load.producers, 'producer')}, {counted(load.partitions, 'partition')}"
        yield Metric(f"{name}: transactions", "1/s", True, (Goal("kafka-fsync", 3, True),)), lambda said, load=load: said[load]["rate"]
        yield Metric(f"{name}: commit p99", "ms", False, (Goal("kafka-fsync", 0.33, False),)), lambda said, load=load: said[load]["p99"]
    for load in LARGE:
        name = f"{counted(load.producers, 'producer')}, {load.records} records"
        rate = lambda said, load=load: said[load]["rate"] * load.records
        yield Metric(f"{name}: {PLAIN.get(load.end, 'in transactions')}", "records/s", True), rate
        if load.end in PLAIN:
            cost = lambda said, load=load: 100 * (1 - said[load._replace(end="commit")]["rate"] / said[load]["rate"])
            yield Metric(f"{name}: cost against {PLAIN[load.end]}", "%", most=15), cost


def transact(run):
    warm = 0 if run.bench.options.cold else run.settings.transactions_warm_seconds
    seconds = run.settings.transactions_seconds
    runs = [(*WARMING, warm, 0), *((*load, seconds / 4, seconds) for load in SMALL + LARGE)]
    with run.fresh_cluster() as cluster:
        topics.make(run, cluster, TOPIC, max(PARTITIONS))
        command = java.command(java.PERF_TOOL, GENERATOR, cluster.bootstrap, TOPIC, *(",".join(map(str, one)) for one in runs))
        printed, _ = output_of(command, LIMIT, GENERATOR.name)
    said = dict(zip(SMALL + LARGE, map(json.loads, printed.splitlines()[1:]), strict=True))
    counts = ", ".join(str(said[load]["count"]) for load in SMALL)
    run.remark(f"{run.label}: {run.system} was under load for {warm:g} s before anything counted; the p99 are of {counts} commits")
    return {metric.name: value(said) for metric, value in rows()}


CASES = [Case("transactions", "1 KB", tuple(metric for metric, _ in rows()), transact)]
