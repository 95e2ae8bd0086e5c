"""What a Produce request costs, in counts that do not depend on the speed of the machine."""

import collections
import gzip
import pathlib
import struct

import checker
import pytest
import wire
from cluster import UNHURRIED, Cluster
from waiting import until

TOPIC = "orders"
PARTITIONS = 150
REQUESTS = 20
MB = 1_000_000
HEADER_BYTES = 61
MESSAGE_TOO_LARGE = 10
# Each codec's number, and a function that wraps fewer than 256 bytes in its format.
CODECS = {
    "gzip": (1, gzip.compress),
    "lz4": (3, lambda data: bytes.fromhex("04224d18604082") + struct.pack("<I", 1 << 31 | len(data)) + data + bytes(4)),
    "zstd": (4, lambda data: bytes.fromhex(f"28b52ffd20{len(data):02x}") + (len(data) << 3 | 1).to_bytes(3, "little") + data),
}


@pytest.fixture(scope="module", params=[2, 4], ids="threads={}".format)
def nodes(request):
    with Cluster(3, settings=UNHURRIED, threads=request.param) as cluster:
        checker.create(cluster, TOPIC, PARTITIONS)
        yield cluster


def compressed_batch(codec):
    number, compress = CODECS[codec]
    plain = wire.record_batch([b"a small order"])
    checked = struct.pack(">h", number) + plain[23:HEADER_BYTES] + compress(plain[HEADER_BYTES:])
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, wire.crc32c(checked)) + checked


def produce_to_all(connection, partitions, batch):
    return produce(connection, dict.fromkeys(partitions, batch))


def produce(connection, batches):
    """Sends one request with the batch of each partition, and returns their error codes."""
    body = struct.pack(">hhii", -1, -1, 30_000, 1) + wire.string(TOPIC) + struct.pack(">i", len(batches))
    body += b"".join(struct.pack(">ii", partition, len(batch)) + batch for partition, batch in batches.items())
    response = connection.call(wire.PRODUCE, 7, body)

    def error_code():
        _index, code, _offset, _time, _start = response.i32(), response.i16(), response.i64(), response.i64(), response.i64()
        return code

    ((_, codes),) = response.array(lambda: (response.string(), response.array(error_code)))
    return codes


def busiest_leader(cluster):
    """The node that leads the most partitions, and their indexes."""
    leaders = {index: partition.leader for index, partition in cluster.wait_in_sync(TOPIC).items()}
    ((busiest, _),) = collections.Counter(leaders.values()).most_common(1)
    return cluster.node(busiest), [index for index, leader in leaders.items() if leader == busiest]


def flushes(node):
    lines = node.admin("/metrics", key=None, timeout=30).splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith("chronik_wal_flushes_total"))


def wait_for_count(measure, limit, unit):
    """Repeats a measurement until it is within the limit. Warming up and background work can only add to it."""
    counts = []

    def is_within_limit():
        counts.append(measure())
        return counts[-1] is not None and counts[-1] <= limit

    until(is_within_limit, lambda: f"at most {limit} {unit}; measured: {counts}", seconds=60)
    print(f"{unit}: {counts}")


@pytest.mark.parametrize("codec", CODECS)
def test_the_batches_of_a_request_share_one_flush_on_each_node(nodes, codec):
    batch = compressed_batch(codec)

    def flushes_per_request():
        leader, partitions = busiest_leader(nodes)
        before = [flushes(node) for node in nodes.nodes]
        with wire.Connection(leader.address, timeout=60) as connection:
            if any(any(produce_to_all(connection, partitions, batch)) for _ in range(REQUESTS)):
                return None
        return max(flushes(node) - count for node, count in zip(nodes.nodes, before, strict=True)) / REQUESTS

    wait_for_count(flushes_per_request, 1.1, "flushes per request")


def page_faults(node):
    fields = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return int(fields[7])


@pytest.mark.parametrize("batches", [1, 5])
def test_large_batches_arrive_in_reused_memory(monkeypatch, batches):
    # Otherwise the count would depend on how soon the allocator uses freed memory again.
    monkeypatch.setenv("MIMALLOC_PURGE_DELAY", "0")
    # A cache takes fresh memory until it is full. The scrub and sorting have buffers of their own.
    quiet = {"leader_cache_bytes": 16 * MB, "scrub_interval_ms": 0, "cluster.storage": {"wal_segment_size": 128 << 20}}
    batch = wire.record_batch([bytes(MB)])
    with Cluster(3, settings=UNHURRIED | quiet) as cluster:
        checker.create(cluster, TOPIC, 3 * batches)

        def faults_per_megabyte():
            leader, partitions = busiest_leader(cluster)
            before = sum(map(page_faults, cluster.nodes))
            with wire.Connection(leader.address, timeout=60) as connection:
                if any(any(produce_to_all(connection, partitions[:batches], batch)) for _ in range(REQUESTS // batches)):
                    return None
            return (sum(map(page_faults, cluster.nodes)) - before) / REQUESTS

        # A megabyte of fresh memory takes 244 on each node.
        wait_for_count(faults_per_megabyte, 120, "page faults per MB")


def test_a_small_record_does_not_keep_its_large_request_in_memory():
    def anonymous_bytes(node):
        status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
        return 1024 * int(status.split("RssAnon:")[1].split()[0])

    batches = {0: wire.record_batch([b"a small order"]), 1: wire.record_batch([bytes(2 * MB)])}
    with Cluster(1) as cluster:
        checker.create(cluster, TOPIC, 2, replication=1)
        (node,) = cluster.nodes
        before = anonymous_bytes(node)
        with wire.Connection(node.address, timeout=60) as connection:
            for _ in range(250):
                assert produce(connection, batches) == [0, MESSAGE_TOO_LARGE]
        # The requests have 500 MB. The newest records may take 32 MiB, and idle buffers 64 MiB.
        assert anonymous_bytes(node) - before < 200 * MB
