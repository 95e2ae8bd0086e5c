"""How much a node reads from its files for the records that it delivers."""

import mmap
import os
import pathlib
import resource
import select
import socket
import struct

import checker
import messages
import pytest
import wire
from cluster import Cluster
from marks import damages_files
from test_sorting import evict

PARTITIONS = 24
BATCHES = 4
BATCH = wire.record_batch([bytes(100_000)])
TOPIC = "orders"
KAFKA_STORAGE_ERROR = 56


@pytest.fixture(scope="module")
def node():
    """A node whose records are only in its files."""
    with Cluster(1, settings={"scrub_interval_ms": 0}) as cluster:
        (only,) = cluster.nodes
        checker.create(cluster, TOPIC, PARTITIONS, replication=1)
        with wire.Connection(only.address, timeout=60) as connection:
            for partition in list(range(PARTITIONS)) * BATCHES:
                assert connection.produce(TOPIC, partition, BATCH, timeout_ms=60_000).error == 0
        only.stop()
        only.start()
        cluster.wait_ready(only)
        cluster.wait_in_sync(TOPIC)
        yield only


def bytes_read(node):
    """The result of all the node's calls of `read` and `pread`, with or without the page cache."""
    counters = dict(line.split(": ") for line in pathlib.Path(f"/proc/{node.process.pid}/io").read_text().splitlines())
    return int(counters["rchar"])


def replay(node, max_bytes, partition_max_bytes):
    """Fetches all records, and returns their size."""
    offsets, size = dict.fromkeys(range(PARTITIONS), 0), 0
    limits = {"max_wait_ms": 500, "min_bytes": 1, "max_bytes": max_bytes}
    with messages.Connection(node.address, timeout=60) as connection:
        while min(offsets.values()) < BATCHES:
            partitions = [
                {"partition": p, "fetch_offset": at, "partition_max_bytes": partition_max_bytes} for p, at in offsets.items()
            ]
            response = connection.ask("Fetch", 4, replica_id=-1, topics=[{"topic": TOPIC, "partitions": partitions}], **limits)
            for partition in response["responses"][0]["partitions"]:
                assert partition["error_code"] == 0
                for _, last, batch in wire.whole_batches(partition["records"]):
                    offsets[partition["partition_index"]] = last + 1
                    size += len(batch)
    return size


@pytest.mark.parametrize(("max_bytes", "partition_max_bytes"), [(1 << 20, 1 << 20), (1 << 20, 250_000), (50 << 20, 50_000)])
def test_a_replay_reads_each_byte_once(node, max_bytes, partition_max_bytes):
    before = bytes_read(node)
    delivered = replay(node, max_bytes, partition_max_bytes)
    assert delivered == PARTITIONS * BATCHES * len(BATCH)
    assert 1 <= (bytes_read(node) - before) / delivered < 1.3


def has_direct_io(directory):
    """Some file systems accept the flag, but read through the page cache."""
    try:
        descriptor = os.open(next(directory.glob("wal/*.wal")), os.O_RDONLY | os.O_DIRECT)
        with open(descriptor, "rb", buffering=0), mmap.mmap(-1, 4096) as page:
            os.preadv(descriptor, [page], 0)
            before = resource.getrusage(resource.RUSAGE_THREAD).ru_inblock
            os.preadv(descriptor, [page], 0)
            return resource.getrusage(resource.RUSAGE_THREAD).ru_inblock > before
    except OSError:
        return False


def test_a_single_replay_of_long_runs_does_not_fill_the_page_cache():
    batches = [wire.record_batch([bytes([number]) * 200_000]) for number in range(50)]
    with Cluster(1, settings={"scrub_interval_ms": 0}) as cluster:
        (only,) = cluster.nodes
        checker.create(cluster, TOPIC, 1, replication=1)
        with wire.Connection(only.address, timeout=60) as connection:
            for batch in batches:
                assert connection.produce(TOPIC, 0, batch, timeout_ms=60_000).error == 0
        written = wire.read_log(only.address, TOPIC, 0, len(batches))
        only.stop()
        only.start()
        cluster.wait_ready(only)
        cluster.wait_in_sync(TOPIC)
        evict(only)

        def share_from_disk():
            # `read_log` would fetch the first batch twice, like two consumers.
            before, received = only.usage().read_bytes, []
            with wire.Connection(only.address, timeout=60) as consumer:
                while len(received) < len(batches):
                    fetched = consumer.fetch(TOPIC, 0, len(received), max_bytes=1 << 20)
                    assert fetched.error == 0
                    received += [batch for _, _, batch in wire.whole_batches(fetched.records)]
            assert b"".join(received) == written
            return (only.usage().read_bytes - before) / len(written)

        if share_from_disk() < 0.9 or not has_direct_io(only.data):
            pytest.skip("this file system has no direct I/O, or does not count reads")
        assert share_from_disk() > 0.9


# With fewer than 64 batches, a partition is not sorted.
STREAMED_PARTITIONS, STREAMED_BATCHES, STREAMED_VALUE_BYTES = 8, 60, 50_000


def streamed_value(offset):
    return f"<record {offset}>".encode().ljust(STREAMED_VALUE_BYTES, b".")


@pytest.fixture
def interleaved():
    """A node with 24 MB of records that are only in its files, in runs too short for direct reads."""
    with Cluster(1, settings={"scrub_interval_ms": 0}) as cluster:
        (only,) = cluster.nodes
        checker.create(cluster, TOPIC, STREAMED_PARTITIONS, replication=1)
        with wire.Connection(only.address, timeout=60) as connection:
            for offset in range(STREAMED_BATCHES):
                batch = wire.record_batch([streamed_value(offset)])
                for partition in range(STREAMED_PARTITIONS):
                    assert connection.produce(TOPIC, partition, batch, timeout_ms=60_000).error == 0
        only.stop()
        only.start()
        cluster.wait_ready(only)
        cluster.wait_in_sync(TOPIC)
        yield only


def test_a_response_is_read_only_as_fast_as_its_client_takes_it(interleaved):
    request = struct.pack(">hhi", wire.FETCH, 4, 1) + wire.string("slow") + struct.pack(">iiiibi", -1, 500, 1, 50 << 20, 0, 1)
    request += wire.string(TOPIC) + struct.pack(">i", STREAMED_PARTITIONS)
    request += b"".join(struct.pack(">iqi", partition, 0, 8 << 20) for partition in range(STREAMED_PARTITIONS))
    size, before = STREAMED_PARTITIONS * STREAMED_BATCHES * STREAMED_VALUE_BYTES, bytes_read(interleaved)
    with wire.Connection(interleaved.address, timeout=60) as slow:
        slow.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 << 10)
        slow.send_frame(request)
        assert select.select([slow.socket], [], [], 60)[0]
        # The kernel's send buffer takes some megabytes.
        assert bytes_read(interleaved) - before < size / 2
        response = slow.receive_frame()
    position = 0
    for offset in list(range(STREAMED_BATCHES)) * STREAMED_PARTITIONS:
        position = response.index(streamed_value(offset), position) + 1


@damages_files
def test_a_response_ends_before_a_corrupt_byte_and_the_next_one_has_the_records_before_it(interleaved):
    corrupt = STREAMED_BATCHES // 2
    with min((interleaved.data / "wal").glob("*.wal")).open("r+b") as file, mmap.mmap(file.fileno(), 0) as content:
        # Partition 0 has written it first.
        content[content.find(streamed_value(corrupt)) + 100] ^= 1
    with wire.Connection(interleaved.address, timeout=60) as connection, pytest.raises(ConnectionError):
        connection.fetch(TOPIC, 0, 0)
    with wire.Connection(interleaved.address, timeout=60) as connection:
        batches = [batch for _, _, batch in wire.whole_batches(connection.fetch(TOPIC, 0, 0).records)]
        assert [streamed_value(offset) in batch for offset, batch in enumerate(batches)] == [True] * corrupt
        assert [connection.fetch(TOPIC, 0, corrupt).error for _ in range(10)] == [KAFKA_STORAGE_ERROR] * 10
    # The node's interval for such warnings may end between two fetches.
    warnings = [line for line in interleaved.log.read_text().splitlines() if f"cannot read offset {corrupt}:" in line]
    assert len(warnings) in (1, 2)
    assert f"{TOPIC}-0" in warnings[0]
