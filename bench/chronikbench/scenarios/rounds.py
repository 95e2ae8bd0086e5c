"""What a batch of 16 KB costs the brokers, by a producer that leaves them the cores: as many as they take, and 25 MB a second."""

import functools

from chronikbench import calls
from chronikbench.load import lean
from chronikbench.results import Case, Goal, Metric
from chronikbench.scenarios import costs, topics

TOPIC, RATE = "load", 25e6
THROUGHPUT = Metric("throughput", "MB/s", higher_is_better=True, goals=(Goal("kafka", 4, at_least=True),))
CPU = Metric("CPU for a batch", "ms")
SWITCHES = Metric("context switches for a batch", "")
P50, P99 = Metric("produce p50", "ms"), Metric("produce p99", "ms", goals=(Goal("kafka", 0.2, at_least=False),))


def load(partitions, rate, run):
    with run.cluster() as cluster:
        topics.make(run, cluster, TOPIC, partitions)
        warming = lean.produce(cluster, TOPIC, run.settings.flood_warmup_seconds, rate)
        with costs.spending(cluster) as spent:
            done = lean.produce(cluster, TOPIC, run.settings.flood_seconds, rate)
        calls.verify_arrived(cluster, TOPIC, (warming.batches + done.batches) * lean.RECORDS)
        # The next system needs the disk.
        calls.delete_topic(cluster, TOPIC)
    spent.generator_seconds = done.cpu_seconds
    return costs.of_producing(spent, done.bytes) | {
        THROUGHPUT.name: done.bytes / done.seconds / 1e6,
        CPU.name: 1000 * spent.usage.cpu_seconds / done.batches,
        SWITCHES.name: spent.usage.context_switches / done.batches,
        P50.name: done.percentile_ms(50),
        P99.name: done.percentile_ms(99),
    }


CASES = [
    Case("rounds", "10 partitions, 25 MB/s", (CPU, SWITCHES, P50, P99), functools.partial(load, 10, RATE)),
    *(
        Case("rounds", f"{count:,} partitions, flooded", (THROUGHPUT, SWITCHES, *costs.OF_PRODUCING), functools.partial(load, count, None))
        for count in (10, 1000)
    ),
]
