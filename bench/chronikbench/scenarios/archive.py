"""The archive: how fast records get there and back, what that costs, and what consumers notice of records that have left the disks.

The store is a directory on the nodes' disk, so these are figures of Chronik and not of a network: a real store adds its own time, and
the processor time of HTTP and TLS. The directory is missing while the topic is filled, so that the upload is measured alone. Records
are fetched over the wire and not decoded, since a client would be slower than the nodes. Nothing is in the page cache when a step begins.
"""

import concurrent.futures
import time

from chronikbench import calls
from chronikbench.results import Case, Metric
from chronikbench.scenarios.compaction import TABLE as TOPIC, table

import wire
from waiting import Failed, until

RESTORED, PARTITIONS, SIZE = "restored", 3, 1000
LIMIT = 120  # seconds for each step
TIERED = {"remote.storage.enable": "true", "local.retention.bytes": "1"}
UNSETTLED = 9 << 20  # the newest bytes of a partition that may stay on the disks, since they are too few for an object of their own

UPLOAD = Metric("upload", "MB/s", higher_is_better=True)
UPLOAD_CPU = Metric("upload, CPU of all nodes", "s/GB")
LOCAL = Metric("read from the beginning, from the disks", "MB/s", higher_is_better=True)
REMOTE = Metric("read from the beginning, tiered", "MB/s", higher_is_better=True)
SHARE = Metric("of that in the store alone", "%", higher_is_better=True)
RESTORE = Metric("restore onto three replicas", "MB/s", higher_is_better=True)
RESTORE_CPU = Metric("restore, CPU of all nodes", "s/GB")
FIRST = Metric("time to the first record of the restored topic", "s")
METRICS = (UPLOAD, UPLOAD_CPU, RESTORE, RESTORE_CPU, FIRST, LOCAL, REMOTE, SHARE)


def archive(run):
    records = run.settings.archived_bytes // SIZE
    megabytes = records * SIZE / 1e6
    with run.unstarted_cluster() as cluster:
        store = cluster.directory / "store"
        for node in cluster.nodes:
            node.settings = node.settings | {"retention_check_interval_ms": 1000, "object_store": {"backend": "local", "bucket": str(store)}}
            node.write_config(cluster.nodes)
        cluster.start()
        cluster.wait_ready()
        calls.create_topic(cluster, TOPIC, PARTITIONS)
        table(cluster, do="fill", records=records, keys=records, size=SIZE)
        calls.verify_arrived(cluster, TOPIC, records)

        def cold(step, *arguments):
            cluster.forget_cached_files(store)
            return step(cluster, *arguments)

        local = cold(read, records)
        uploaded, upload_cpu = cold(upload, store)
        first, restored, restore_cpu = cold(restore)
        calls.verify_arrived(cluster, RESTORED, records)
        # The restored topic is archived in its turn, which must not fall into the next step.
        until(lambda: stored(store) >= 2 * records * SIZE and is_archived(cluster), "the restored topic is archived", LIMIT)
        gone = tier(cluster)
        remote = cold(read, records)
    return {
        UPLOAD.name: megabytes / uploaded,
        UPLOAD_CPU.name: upload_cpu / megabytes * 1000,
        RESTORE.name: megabytes / restored,
        RESTORE_CPU.name: restore_cpu / megabytes * 1000,
        FIRST.name: first,
        LOCAL.name: megabytes / local,
        REMOTE.name: megabytes / remote,
        SHARE.name: 100 * gone / records,
    }


def objects(store):
    """What the file system says of each object that is whole. Those that are being written have a # in their names."""
    return [path.stat() for path in store.rglob("*") if "#" not in path.name and path.is_file()]


def stored(store):
    return sum(one.st_size for one in objects(store))


def is_archived(cluster):
    return cluster.nodes[0].admin("/admin/v1/backup")["behind_ms"] == 0


def upload(cluster, store):
    """Seconds and processor seconds. Nodes archive every five seconds: the waits for the first round, and for the one that takes the
    last few records, are not counted."""
    size, before = calls.end_offsets(cluster, TOPIC) * SIZE, cluster.usage()
    store.mkdir()
    until(lambda: any(store.iterdir()), "the upload begins", LIMIT, 0.005)
    began = time.monotonic()
    until(lambda: stored(store) >= size - PARTITIONS * UNSETTLED, "all but the last records are in the store", LIMIT, 0.02)
    seconds = (time.monotonic() - began) * size / stored(store)
    until(lambda: stored(store) >= size and is_archived(cluster), "all records are archived", LIMIT, 0.5)
    return seconds, cluster.usage().since(before).cpu_seconds


def restore(cluster):
    """Seconds from the request until a partition gives its first record, until all do, and processor seconds. Clients are let in when a
    partition has all its records."""
    began, before = time.monotonic(), cluster.usage()
    cluster.nodes[0].post("/admin/v1/restore", topic=TOPIC, new_name=RESTORED)

    def serves(partition):
        try:
            with at_leader(cluster, RESTORED, partition) as connection:
                return connection.fetch(RESTORED, partition, 0, max_bytes=1, wait_ms=0).records
        except (KeyError, *calls.UNANSWERED):
            return False  # it is not known yet, or has no leader

    until(lambda: any(map(serves, range(PARTITIONS))), "the restored topic gives a record", LIMIT)
    first = time.monotonic() - began
    until(lambda: all(map(serves, range(PARTITIONS))), "all partitions are restored", LIMIT)
    return first, time.monotonic() - began, cluster.usage().since(before).cpu_seconds


def tier(cluster):
    """Lets the records leave the disks; how many have."""
    cluster.nodes[0].admin(f"/admin/v1/topics/{TOPIC}", body={"config": TIERED}, timeout=30, method="PATCH")

    def gone(partition):
        with at_leader(cluster, TOPIC, partition) as connection:
            return connection.local_log_start(TOPIC, partition)

    until(lambda: all(map(gone, range(PARTITIONS))), "the records are in the store alone", LIMIT)
    return sum(map(gone, range(PARTITIONS)))


def read(cluster, records):
    """Seconds to fetch all partitions from the beginning, side by side."""

    def fetch_all(partition):
        offset = 0

        def is_read():
            nonlocal offset
            fetched = connection.fetch(TOPIC, partition, offset, wait_ms=500)
            if fetched.error:
                raise Failed(f"{TOPIC}-{partition} at {offset}: Kafka error {fetched.error}")
            offset = max((last + 1 for _, last, _ in wire.whole_batches(memoryview(fetched.records))), default=offset)
            return offset >= fetched.high_watermark

        with at_leader(cluster, TOPIC, partition) as connection:
            until(is_read, f"{TOPIC}-{partition} is read", LIMIT, 0)
        return offset

    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(PARTITIONS) as pool:
        count = sum(pool.map(fetch_all, range(PARTITIONS)))
    if count != records:
        raise Failed(f"{count} of {records} records were read")
    return time.monotonic() - began


def at_leader(cluster, topic, partition):
    known = calls.metadata(cluster.nodes[0], topic)
    return wire.Connection(known.brokers[known.partitions[partition].leader], timeout=30)


CASES = [Case("archive", "1 KB, 3 partitions, a directory as the store", METRICS, archive, only_chronik=True)]
