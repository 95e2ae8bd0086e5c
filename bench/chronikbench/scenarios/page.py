"""The loads of the table in docs/reference/performance.md. All come from franz-go, with records of 1 KB."""

import contextlib
import dataclasses
import functools
import statistics
import time

from chronikbench import calls
from chronikbench.load import franz
from chronikbench.load.franz import Load
from chronikbench.results import Case, Goal, Metric
from chronikbench.scenarios import costs, flush_probe, topics
from chronikbench.scenarios.archive import at_leader
from chronikbench.systems.chronik import UNSORTED, Chronik, total

import wire
from waiting import Failed, until

TOPIC = "load"
LARGE_BATCH = 1_000_000
LARGE, KEYED = Load(10, batch_bytes=LARGE_BATCH), Load(100, producers=20, keyed=True)
UNTHROTTLED = {
    "1 MB batches, 10 partitions": LARGE,
    "16 KB batches, 10 partitions": Load(10),
    "Random keys, 20 producers, 100 partitions": KEYED,
    "Random keys, 20 producers, 100 partitions, LZ4": dataclasses.replace(KEYED, compression="lz4"),
    "Random keys, 20 producers, 100 partitions, zstd": dataclasses.replace(KEYED, compression="zstd"),
    "Random keys, 1 producer, 1,000 partitions": Load(1000, keyed=True),
}
# A batch of this size has space for only one record.
SINGLE_RECORD_BATCH = 1500
MANY_PARTITIONS, FETCH_MIN_BYTES = 400, 100_000
PACED = Load(100, keyed=True, rate=5000)
# The seconds of each load in one cycle of the warm-up.
WARMING_SECONDS = 6
TAIL_CONSUMERS = 10
READS = 3
DISPLACING_BYTES = 1_000_000_000
CONNECTING_SECONDS = 0.5
RETENTION_CHECK_MS = 5000


def at_most(share):
    return (Goal("kafka", share, at_least=False),)


def of_threads(share, share_with_tls=None, at_least=False):
    """Goals for threads = 4, each against the Kafka with the same encryption."""
    plain = Goal("kafka", share, at_least, "chronik-threads")
    return (plain, Goal("kafka-tls", share_with_tls or share, at_least, "chronik-threads-tls"))


# threads = 4 reaches at least 85% of the small layout.
LAYOUTS = Goal("chronik-threads", 1.176, at_least=False)
THROUGHPUT = Metric("throughput", "MB/s", higher_is_better=True, goals=(*of_threads(2.5, at_least=True), LAYOUTS))
CPU = Metric(costs.CPU_PER_GB_PRODUCED.name, "s/GB", goals=of_threads(0.25))
# The disk limits the rate of large batches. The client compresses on the same cores, and the leader must decompress.
LARGE_THROUGHPUT = dataclasses.replace(THROUGHPUT, goals=(*of_threads(1.7, at_least=True), LAYOUTS))
ZSTD_THROUGHPUT = dataclasses.replace(THROUGHPUT, goals=(*of_threads(2, at_least=True), LAYOUTS))
ZSTD_CPU = dataclasses.replace(CPU, goals=of_threads(0.35))
MEMORY = Metric(costs.MEMORY.name, "MB", goals=at_most(0.25))
OF_PRODUCING = (costs.DISK_PER_BYTE, MEMORY, costs.GENERATOR, *costs.OF_THREADS)
P50, P99 = Metric("produce p50", "ms"), Metric("produce p99", "ms", goals=at_most(0.2))
RECENT = Metric("just written", "MB/s", higher_is_better=True, goals=of_threads(1.3, at_least=True))
RECENT_CPU = Metric("CPU per GB just written", "s/GB", goals=of_threads(0.7, 0.5))
CACHED = Metric("from the page cache", "MB/s", higher_is_better=True, goals=of_threads(1, at_least=True))
UNCACHED = Metric("from the disk", "MB/s", higher_is_better=True, goals=of_threads(1.1, at_least=True))
READ_PER_BYTE = Metric("disk bytes read per byte", "B/B", most=1.2)
PACED_CPU, PACED_DISK = dataclasses.replace(CPU, goals=of_threads(0.4)), dataclasses.replace(costs.DISK_PER_BYTE, most=1.2)
READ_RATE = Metric("throughput", "MB/s", higher_is_better=True, goals=of_threads(0.9, at_least=True))
READ_CPU = dataclasses.replace(costs.CPU_PER_GB_CONSUMED, goals=of_threads(1))
CACHED_CPU = dataclasses.replace(READ_CPU, goals=of_threads(1.1, 0.5))
SINGLE_RATE, SINGLE_CPU = dataclasses.replace(READ_RATE, goals=RECENT.goals), dataclasses.replace(READ_CPU, goals=of_threads(0.7))
UNCACHED_CPU = Metric("CPU per GB from the disk", "s/GB", goals=of_threads(0.75, 0.5))
TAIL_CPU = Metric("CPU per GB consumed, producing included", "s/GB", goals=at_most(0.5))
END_TO_END = Metric("end to end p99", "ms")


def warm_up(cluster, settings):
    """Runs the measured loads, each on a new topic: once for a compiled program, and for the whole warm-up time for a JVM."""
    began, rates = time.monotonic(), []
    while not rates or (cluster.has_jit and time.monotonic() < began + settings.warm_seconds):
        cycle = [warm_up_with(cluster, load) for load in UNTHROTTLED.values()]
        warm_up_with(cluster, PACED)
        rates.append(f"{statistics.geometric_mean(cycle):.1f}")
    return f"under load for {time.monotonic() - began:.0f} s before anything counted: {', '.join(rates)} MB/s (mean of {len(UNTHROTTLED)} loads)"


def warm_up_with(cluster, load):
    """Writes and reads a topic. Returns the MB/s of writing."""
    calls.create_topic(cluster, TOPIC, load.partitions, topics.CREATE_SECONDS)
    done = franz.produce(cluster, TOPIC, load, WARMING_SECONDS)
    franz.consume(cluster, TOPIC, done.records)
    calls.delete_topic(cluster, TOPIC, topics.CREATE_SECONDS)
    return done.bytes / WARMING_SECONDS / 1e6


def produce(load, run):
    with run.cluster(warm=warm_up) as cluster:
        topics.make(run, cluster, TOPIC, load.partitions, for_latency=load.rate > 0)
        with costs.spending(cluster) as spent, flush_probe.running(run) if load.rate else contextlib.nullcontext({}) as flushes:
            done = franz.produce(cluster, TOPIC, load, run.settings.flood_seconds, run.settings.flood_warmup_seconds)
        calls.verify_arrived(cluster, TOPIC, done.records)
    figures = {THROUGHPUT.name: done.megabytes_per_second, P50.name: done.p50_ms, P99.name: done.p99_ms}
    return costs.of_producing(spent, done.bytes) | costs.of_threads(run, spent, done) | figures | flushes


def after_heavy_load(run):
    """Nothing waits between the loads, so the second one meets whatever the first has left to do."""
    seconds = run.settings.flood_seconds
    with run.cluster(warm=warm_up) as cluster:
        topics.make(run, cluster, TOPIC, PACED.partitions, for_latency=True)
        heavy = franz.produce(cluster, TOPIC, Load(PACED.partitions, batch_bytes=LARGE_BATCH), seconds)
        with flush_probe.running(run) as flushes:
            done = franz.produce(cluster, TOPIC, dataclasses.replace(PACED, producers=4), seconds, CONNECTING_SECONDS)
        calls.verify_arrived(cluster, TOPIC, heavy.records + done.records)
    return {P50.name: done.p50_ms, P99.name: done.p99_ms} | flushes


def new_consumer(run):
    """The topic gets three times what the consumer reads, and retains half of that."""
    size, loads = run.settings.new_consumer_bytes, [Load(10, batch_bytes=LARGE_BATCH), Load(10)] * 6
    retained = size * 3 // 2 // 10
    with run.cluster(warm=warm_up) as cluster:
        topics.make(run, cluster, TOPIC, 10, {"retention.bytes": retained, "segment.bytes": max(retained // 4, 1 << 20)})
        records = sum(franz.fill(cluster, TOPIC, load, 3 * size // len(loads)).records for load in loads)
        calls.verify_arrived(cluster, TOPIC, records)
        until(lambda: deleted_records(cluster), "retention has deleted records", 120, 0.5)
        # After one more check, no log start moves under the consumer.
        time.sleep(RETENTION_CHECK_MS / 1000)
        if (left := (records - deleted_records(cluster)) * franz.RECORD_BYTES) < size:
            raise Failed(f"retention has left {left} bytes, and the consumer needs {size}")
        with costs.spending(cluster) as spent:
            done = franz.consume(cluster, TOPIC, size // franz.RECORD_BYTES)
    return {
        READ_RATE.name: done.megabytes_per_second,
        READ_CPU.name: spent.usage.cpu_seconds / (done.bytes / costs.GB),
        READ_PER_BYTE.name: spent.usage.read_bytes / done.bytes,
    }


def deleted_records(cluster):
    deleted = 0
    for partition in range(10):
        with at_leader(cluster, TOPIC, partition) as connection:
            deleted += connection.list_offset(TOPIC, partition, wire.EARLIEST)
    return deleted


def tail(min_bytes, run):
    """Each consumer reads every record. The rate is fixed, so all systems do the same work."""
    rate, warm_up_seconds = run.settings.busy_topic_rate, run.settings.flood_warmup_seconds
    records = int(rate * (warm_up_seconds + run.settings.flood_seconds))
    options = {"consume": records, "consumers": TAIL_CONSUMERS, "warm-up": f"{warm_up_seconds}s", "fetch-min-bytes": min_bytes}
    with run.cluster(warm=warm_up) as cluster:
        topics.make(run, cluster, TOPIC, 10, for_latency=True)
        with costs.spending(cluster) as spent, flush_probe.running(run) as flushes, franz.Generator(cluster, TOPIC, options) as consumers:
            franz.fill(cluster, TOPIC, Load(10, rate=rate), records * franz.RECORD_BYTES)
            done = consumers.result()
        calls.verify_arrived(cluster, TOPIC, records)
    gigabytes = done.bytes / costs.GB
    return {
        TAIL_CPU.name: spent.usage.cpu_seconds / gigabytes,
        END_TO_END.name: done.p99_ms,
        costs.GENERATOR.name: spent.generator_seconds / gigabytes,
    } | flushes


def write(run, cluster, topic, load, size):
    topics.make(run, cluster, topic, load.partitions)
    records = franz.fill(cluster, topic, load, size).records
    calls.verify_arrived(cluster, topic, records)
    costs.wait_written(cluster)
    return records


def write_older(run, cluster, load):
    """Writes the topics `older` and `between`, and returns the records of the first once they are sorted."""
    records = write(run, cluster, "older", load, run.settings.older_bytes)
    write(run, cluster, "between", LARGE, DISPLACING_BYTES)
    # The last pass of sorting begins two minutes later, so a quiet disk does not show that it has ended.
    until(lambda: not total(cluster, UNSORTED), "sorting ends", costs.QUIET_LIMIT, 0.5)
    costs.wait_written(cluster)
    return records


def medians(measure):
    """Writing and sorting the records takes minutes, so a round reads them several times."""
    results = [measure() for _ in range(READS)]
    return {name: statistics.median(result[name] for result in results) for name in results[0]}


def measure_reads(cluster, topic, records, seconds, rate, cpu):
    """Reads the whole topic, and again until the time is over."""
    with costs.spending(cluster) as spent:
        reads, end = [], time.monotonic() + seconds
        while not reads or time.monotonic() < end:
            reads.append(franz.consume(cluster, topic, records))
    size = len(reads) * records * franz.RECORD_BYTES
    return {
        rate.name: statistics.harmonic_mean([done.megabytes_per_second for done in reads]),
        cpu.name: spent.usage.cpu_seconds / (size / costs.GB),
        costs.GENERATOR.name: spent.generator_seconds / (size / costs.GB),
        READ_PER_BYTE.name: spent.usage.read_bytes / size,
    }


def measure_older_reads(run, cluster, records, partitions):
    """Reads the topic `older` from the disk and then from the page cache, and deletes it and `between`."""

    def measure():
        # Chronik puts records into the page cache only when they are read for the second time. A restart makes them new again.
        if isinstance(cluster, Chronik):
            for node in cluster.nodes:
                node.stop()
            cluster.start()
            cluster.wait_ready()
            calls.wait_in_sync(cluster, "older", partitions)
            costs.wait_written(cluster)
        cluster.forget_cached_files()
        run.fill_page_cache()
        uncached = measure_reads(cluster, "older", records, 0, UNCACHED, UNCACHED_CPU)
        franz.consume(cluster, "older", records)
        return measure_reads(cluster, "older", records, run.settings.read_seconds, CACHED, CACHED_CPU) | uncached

    figures = medians(measure)
    for topic in ("older", "between"):
        calls.delete_topic(cluster, topic, topics.CREATE_SECONDS)
    return figures


def read(run):
    """The older topic is read after it has left a broker's own cache."""
    with run.cluster(warm=warm_up) as cluster:
        older = write_older(run, cluster, Load(10))
        records = write(run, cluster, TOPIC, Load(10), run.settings.recent_bytes)
        recent = medians(lambda: measure_reads(cluster, TOPIC, records, run.settings.read_seconds, RECENT, RECENT_CPU))
        del recent[READ_PER_BYTE.name]
        # Otherwise it would be sorted during the next reads.
        calls.delete_topic(cluster, TOPIC, topics.CREATE_SECONDS)
        return measure_older_reads(run, cluster, older, 10) | recent


def read_single_records(partitions, run):
    with run.cluster(warm=warm_up) as cluster:
        records = write(run, cluster, TOPIC, Load(partitions, batch_bytes=SINGLE_RECORD_BATCH), run.settings.single_record_bytes)
        return measure_reads(cluster, TOPIC, records, run.settings.read_seconds, SINGLE_RATE, SINGLE_CPU)


def replay_many_partitions(run):
    """A node has more records for the consumer than fit into one response."""
    with run.cluster(warm=warm_up) as cluster:
        records = write_older(run, cluster, Load(MANY_PARTITIONS, keyed=True))
        return measure_older_reads(run, cluster, records, MANY_PARTITIONS)


def case(name, metrics, measure, with_tls=False):
    return Case("page", name, metrics, measure, with_tls=with_tls, retention_check_ms=RETENTION_CHECK_MS)


def producing(name, load):
    first = (ZSTD_THROUGHPUT, ZSTD_CPU) if load.compression == "zstd" else (LARGE_THROUGHPUT if load == LARGE else THROUGHPUT, CPU)
    return case(name, (*first, *OF_PRODUCING), functools.partial(produce, load), with_tls=load == KEYED)


PRODUCING = [producing(name, load) for name, load in UNTHROTTLED.items()]
AT_RATE = case(
    "5,000 keyed records/s, 100 partitions",
    (P50, P99, *flush_probe.METRICS, PACED_CPU, PACED_DISK, MEMORY, costs.GENERATOR, costs.SWITCHES),
    functools.partial(produce, PACED),
)
AFTER_LOAD = case("5,000 keyed records/s from 4 producers, just after heavy load", (P50, P99, *flush_probe.METRICS), after_heavy_load)
OF_OLDER_READS = (CACHED, CACHED_CPU, UNCACHED, UNCACHED_CPU, READ_PER_BYTE)
READING = case("Reading 16 KB batches, 10 partitions", (RECENT, RECENT_CPU, costs.GENERATOR, *OF_OLDER_READS), read, with_tls=True)
OF_SINGLE = (SINGLE_RATE, SINGLE_CPU, costs.GENERATOR)
SINGLE, WIDE_SINGLE = (
    case(f"Reading single-record batches, {count} partitions", OF_SINGLE, functools.partial(read_single_records, count)) for count in (10, 30)
)
REPLAY = case(f"A replay of {MANY_PARTITIONS} partitions", OF_OLDER_READS, replay_many_partitions)
NEW_CONSUMER = case("A new consumer, 1 MB and 16 KB batches, with retention.bytes", (READ_RATE, READ_CPU, READ_PER_BYTE), new_consumer)
OF_TAIL = (TAIL_CPU, END_TO_END, *flush_probe.METRICS, costs.GENERATOR)
TAIL = case(f"{TAIL_CONSUMERS} consumers at the end of a busy topic", OF_TAIL, functools.partial(tail, 1))
WAITING_TAIL = case(f"{TAIL.name}, fetch.min.bytes = {FETCH_MIN_BYTES:,}", OF_TAIL, functools.partial(tail, FETCH_MIN_BYTES))
CASES = [*PRODUCING, AT_RATE, AFTER_LOAD, READING, SINGLE, WIDE_SINGLE, REPLAY, NEW_CONSUMER, TAIL, WAITING_TAIL]
