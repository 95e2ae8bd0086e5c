"""The loads of the table in docs/performance.md. All come from franz-go, with records of 1 KB."""

import functools
import statistics
import time

from chronikbench import calls
from chronikbench.load import franz
from chronikbench.load.franz import Load
from chronikbench.results import Case, Goal, Metric
from chronikbench.scenarios import costs, topics

TOPIC = "load"
LARGE_BATCH = 1_000_000
UNTHROTTLED = {
    "1 MB batches, 10 partitions": Load(10, batch_bytes=LARGE_BATCH),
    "16 KB batches, 10 partitions": Load(10),
    "Random keys, 20 producers, 100 partitions": Load(100, producers=20, keyed=True),
    "Random keys, 1 producer, 1,000 partitions": Load(1000, keyed=True),
}
PACED = Load(100, keyed=True, rate=5000)
# The seconds of each load in one cycle of the warm-up.
WARMING_SECONDS = 6
FILLING_SECONDS, READ_BYTES, CACHED_READS = 4, 400_000_000, 4


def at_most(share):
    return (Goal("kafka", share, at_least=False),)


THROUGHPUT = Metric("throughput", "MB/s", higher_is_better=True, goals=(Goal("kafka", 3, at_least=True),))
CPU = Metric(costs.CPU_PER_GB_PRODUCED.name, "s/GB", goals=at_most(0.333))
MEMORY = Metric(costs.MEMORY.name, "MB", goals=at_most(0.25))
OF_PRODUCING = (CPU, costs.DISK_PER_BYTE, MEMORY, costs.GENERATOR)
P50, P99 = Metric("produce p50", "ms"), Metric("produce p99", "ms", goals=at_most(0.2))
CACHED = Metric("from the page cache", "MB/s", higher_is_better=True, goals=(Goal("kafka", 1, at_least=True),))
UNCACHED = Metric("from the disk", "MB/s", higher_is_better=True)
READ_PER_BYTE = Metric("disk bytes read per byte", "B/B", most=1.2)


def warm_up(cluster, settings):
    """Runs the measured loads, each on a new topic: once for a compiled program, and for the whole warm-up time for a JVM."""
    began, rates = time.monotonic(), []
    while not rates or (cluster.has_jit and time.monotonic() < began + settings.warm_seconds):
        cycle = [warm_up_with(cluster, load) for load in UNTHROTTLED.values()]
        warm_up_with(cluster, PACED)
        rates.append(f"{statistics.geometric_mean(cycle):.1f}")
    return f"under load for {time.monotonic() - began:.0f} s before anything counted: {', '.join(rates)} MB/s (mean of four loads)"


def warm_up_with(cluster, load):
    """Writes and reads a topic. Returns the MB/s of writing."""
    calls.create_topic(cluster, TOPIC, load.partitions, topics.CREATE_SECONDS)
    done = franz.produce(cluster, TOPIC, load, WARMING_SECONDS)
    franz.consume(cluster, TOPIC, done.records)
    calls.delete_topic(cluster, TOPIC, topics.CREATE_SECONDS)
    return done.bytes / WARMING_SECONDS / 1e6


def produce(load, run):
    with run.cluster(warm=warm_up) as cluster:
        topics.make(run, cluster, TOPIC, load.partitions)
        with costs.spending(cluster) as spent:
            done = franz.produce(cluster, TOPIC, load, run.settings.flood_seconds, run.settings.flood_warmup_seconds)
        calls.verify_arrived(cluster, TOPIC, done.records)
    figures = {THROUGHPUT.name: done.megabytes_per_second, P50.name: done.p50_ms, P99.name: done.p99_ms}
    return costs.of_producing(spent, done.bytes) | figures


def read(run):
    with run.cluster(warm=warm_up) as cluster:
        topics.make(run, cluster, TOPIC, 10)
        records = 0
        while records * franz.RECORD_BYTES < READ_BYTES:
            records += franz.produce(cluster, TOPIC, Load(10), FILLING_SECONDS).records
        calls.verify_arrived(cluster, TOPIC, records)
        cluster.forget_cached_files()
        with costs.spending(cluster) as uncached_spent:
            uncached = franz.consume(cluster, TOPIC, records)
        with costs.spending(cluster) as spent:
            cached = [franz.consume(cluster, TOPIC, records) for _ in range(CACHED_READS)]
    gigabytes = CACHED_READS * uncached.bytes / costs.GB
    return {
        CACHED.name: CACHED_READS / sum(1 / done.megabytes_per_second for done in cached),
        costs.CPU_PER_GB_CONSUMED.name: spent.usage.cpu_seconds / gigabytes,
        costs.GENERATOR.name: spent.generator_seconds / gigabytes,
        UNCACHED.name: uncached.megabytes_per_second,
        READ_PER_BYTE.name: uncached_spent.usage.read_bytes / uncached.bytes,
    }


PRODUCING = [Case("page", name, (THROUGHPUT, *OF_PRODUCING), functools.partial(produce, load)) for name, load in UNTHROTTLED.items()]
AT_RATE = Case("page", "5,000 keyed records/s, 100 partitions", (P50, P99, *OF_PRODUCING), functools.partial(produce, PACED))
READING = Case(
    "page", "Reading 16 KB batches, 10 partitions", (CACHED, costs.CPU_PER_GB_CONSUMED, costs.GENERATOR, UNCACHED, READ_PER_BYTE), read
)
CASES = [*PRODUCING, AT_RATE, READING]
