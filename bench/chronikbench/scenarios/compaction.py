"""A compacted topic in which one record of a hundred counts: how long until the others are gone, and what that costs.

Segments are small (16 MB), so that the newest ones, which are not cleaned, are little of it. While the log is cleaned, another topic gets
records at a steady rate: how long these take is what producers notice.
"""

import concurrent.futures
import json
import subprocess
import time

from chronikbench import calls
from chronikbench.load import librdkafka
from chronikbench.process import output_of
from chronikbench.results import Case, Metric
from chronikbench.scenarios import costs, topics

from waiting import Failed, until

TABLE, TOPIC, PARTITIONS, SIZE = "table", "load", 10, 1000
SEGMENT = 16 << 20
SETTINGS = {
    "cleanup.policy": "compact",
    "segment.bytes": SEGMENT,
    "min.cleanable.dirty.ratio": "0.1",
    "file.delete.delay.ms": 1000,
    "min.insync.replicas": 2,
}
LIVE = 100  # one record in so many is the last of its key
RATE, SECONDS = 2000, 40  # records a second in the other topic, and for how long: both systems look every 15 s what there is to clean
LIMIT = 600  # seconds until the log is clean
SHARE = 0.2  # of what was written may be left on the disks: the newest segments, and files that are allocated beforehand
CLEAN = Metric("time until clean, after the last record", "s")
DISK = Metric("disk of all nodes then", "MB")
P99 = Metric("produce p99 meanwhile", "ms")
READ = Metric("time to read what is left", "s")
LEFT = Metric("records left for each key", "1")
CPU = Metric("CPU of all nodes, from the first record until clean", "s")
METRICS = (CLEAN, DISK, P99, READ, LEFT, CPU, costs.MEMORY)


def compact(run):
    records = run.settings.compacted_bytes // SIZE
    with run.cluster() as cluster:
        topics.make(run, cluster, TOPIC, PARTITIONS)
        calls.delete_topic(cluster, TABLE)
        empty = on_disk(cluster)
        calls.create_topic(cluster, TABLE, PARTITIONS, settings=SETTINGS)
        before = cluster.usage()
        filled = table(cluster, do="fill", records=records, keys=records // LIVE, size=SIZE)
        if filled["failed"]:
            raise Failed(f"{filled['failed']} records failed: {filled['error']}")
        most = empty + SHARE * 3 * run.settings.compacted_bytes
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            loading = pool.submit(
                librdkafka.produce, cluster, TOPIC, producers=1, size=SIZE, seconds=SECONDS, warmup=1, rate=RATE, linger_ms=1
            )
            until(lambda: on_disk(cluster) < most, lambda: f"the log is clean; it has {on_disk(cluster) / 1e6:.0f} MB", LIMIT, 0.5)
            clean, usage = time.monotonic() - began, cluster.usage().since(before)
            load = loading.result()
        left = table(cluster, do="read", partitions=PARTITIONS)
        if left["keys"] != records // LIVE:
            raise Failed(f"there are {left['keys']} keys instead of {records // LIVE}")
        disk = on_disk(cluster)
    return {
        CLEAN.name: clean,
        DISK.name: disk / 1e6,
        P99.name: load["latency"]["p99"],
        READ.name: left["seconds"],
        LEFT.name: left["records"] / left["keys"],
        CPU.name: usage.cpu_seconds,
        costs.MEMORY.name: usage.resident_bytes / 1e6,
    }


def table(cluster, **told):
    """What load/table.py says at its end."""
    told = {"bootstrap": cluster.bootstrap, "topic": TABLE} | told
    printed, _ = output_of(librdkafka.command("table", told), LIMIT, "the table's client", librdkafka.environment())
    return json.loads(printed.splitlines()[-1])


def on_disk(cluster):
    """The bytes that the nodes' data takes up; files may be deleted meanwhile."""
    paths = [node.data for node in cluster.nodes]
    told = subprocess.run(["du", "--summarize", "--block-size=1", *paths], capture_output=True, text=True, timeout=60).stdout
    return sum(int(line.split()[0]) for line in told.splitlines())


CASES = [Case("compaction", "1 KB, 1 % of the records live, 10 partitions", METRICS, compact)]
