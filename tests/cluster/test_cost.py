"""Measures a node under the most costly requests, and how its CPU time grows with its state. tests/cost.sh runs this."""

import bisect
import multiprocessing
import os
import pathlib
import statistics
import struct
import time

import checker
import pytest
import wire
from cluster import Cluster, until
from primitives import string
from test_limits import array, commit, coordinator, limited
from test_metrics import samples
from usage import Usage

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

CREATE_TOPICS, DESCRIBE_QUORUM = 19, 55
SECONDS_PER_REQUEST = 10
ROUNDS = 3


def send_repeatedly(address, path):
    request = path.read_bytes()[4:]
    with wire.Connection(address, timeout=600) as connection:
        while True:
            connection.send_frame(request)
            connection.receive_frame()


def produce_latencies(node, seconds):
    """Of one record every 5 ms, in ms. A record counts from when it was due, so a stall counts for all that it delays.

    As in Kafka's producer, the records that become due during a request form the next batch.
    """
    start = time.monotonic()
    due, latencies = [start + number / 200 for number in range(seconds * 200)], []
    with wire.Connection(node.address, timeout=60) as connection:
        while (first := len(latencies)) < len(due):
            time.sleep(max(0, due[first] - time.monotonic()))
            end = bisect.bisect(due, time.monotonic(), lo=first + 1)
            assert connection.produce("bystander", 0, wire.record_batch([b"value"] * (end - first))).error == 0
            acknowledged = time.monotonic()
            latencies += [(acknowledged - at) * 1000 for at in due[first:end]]
    return latencies


def slow_flushes(node):
    """How many flushes of the WAL took over 102 ms."""
    buckets = {labels["le"]: count for name, labels, count in samples(node) if name == "chronik_wal_fsync_seconds_bucket"}
    return int(buckets["+Inf"] - buckets["0.1024"])


def peak_megabytes(node):
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) >> 10


def costliest(directory):
    """The costliest request of each of the ten costliest APIs. A file's name begins with the cost and the API."""
    by_api = {}
    for path in sorted(directory.iterdir(), reverse=True):
        by_api.setdefault(path.name.split()[1], path)
    return list(by_api.values())[:10]


def test_the_most_costly_requests_neither_exhaust_nor_stall_a_node():
    if "COST_WORST" not in os.environ:
        pytest.skip("tests/cost.sh finds the most costly requests and runs this test")
    results = {}
    for path in costliest(pathlib.Path(os.environ["COST_WORST"])):
        with Cluster(1, limited(f"--data={1 << 30}"), threads=0) as cluster:
            (node,) = cluster.nodes
            checker.create(cluster, "bystander", replication=1)
            checker.create(cluster, "topic", 200, replication=1)
            with coordinator(node) as connection:
                until(lambda: commit(connection, "group", "topic") == 0, "the group has an offset")
            senders = [multiprocessing.Process(target=send_repeatedly, args=(node.address, path)) for _ in range(2)]
            try:
                for sender in senders:
                    sender.start()
                p99 = statistics.quantiles(produce_latencies(node, SECONDS_PER_REQUEST), n=100)[-1]
                assert node.is_running() and all(sender.is_alive() for sender in senders), path.name
            finally:
                for sender in senders:
                    sender.kill()
            results[path.name] = p99
            disk = f"{Usage.of(node.process.pid).written_bytes >> 20:4} MB written, {slow_flushes(node)} slow flushes"
            request = f"{path.name}, {path.stat().st_size >> 10} KiB"
            print(f"produce p99 {p99:6.1f} ms, peak {peak_megabytes(node):4} MB, {disk}: {request}")
    assert results and max(results.values()) < 100, results


def create_topics(node, count):
    with wire.Connection(node.address) as connection:
        for number in range(count):
            topic = string(f"topic{number}") + struct.pack(">ih", 1, 1) + array([]) + array([])
            response = connection.call(CREATE_TOPICS, 2, array([topic]) + struct.pack(">i?", 10_000, False))
            response.i32(), response.i32(), response.string()
            assert response.i16() == 0


def create_groups(node, count):
    with coordinator(node) as connection:
        for number in range(count):
            assert commit(connection, f"group{number}", "warm-up") == 0


def cpu_seconds(node):
    """From the CPU clock of the process (clock_getcpuclockid), which is finer than /proc/PID/stat."""
    return time.clock_gettime(~node.process.pid << 3 | 2)


@pytest.mark.parametrize(("create", "few"), [(create_topics, 100), (create_groups, 1_000)])
def test_ten_times_the_state_takes_at_most_twelve_times_the_cpu_time(create, few):
    def measured(count):
        with Cluster(1, threads=0) as cluster:
            (node,) = cluster.nodes
            checker.create(cluster, "warm-up", replication=1)
            with coordinator(node) as connection:
                until(lambda: commit(connection, "warm-up", "warm-up") == 0, "the group has an offset")
            before = cpu_seconds(node)
            create(node, count)
            return cpu_seconds(node) - before

    small, large = (statistics.median(measured(count) for _ in range(ROUNDS)) for count in (few, 10 * few))
    print(f"{create.__name__}: {small:.3f} s for {few}, {large:.3f} s for {10 * few}: {large / small:.1f} times")
    assert large <= 12 * small


def test_describe_quorum_takes_at_most_four_times_the_cpu_time_with_2000_partitions():
    request = b"\x02\x13__cluster_metadata\x02" + bytes(7)

    def measured(node):
        with wire.Connection(node.address) as connection:
            before = cpu_seconds(node)
            for _ in range(1_000):
                assert connection.call(DESCRIBE_QUORUM, 0, request, flexible=True).i16() == 0
            return cpu_seconds(node) - before

    with Cluster(1, threads=0) as cluster:
        (node,) = cluster.nodes
        empty = statistics.median(measured(node) for _ in range(ROUNDS))
        checker.create(cluster, "topic", 2_000, replication=1)
        full = statistics.median(measured(node) for _ in range(ROUNDS))
    print(f"DescribeQuorum: {empty:.3f} ms, and {full:.3f} ms with 2,000 partitions: {full / empty:.1f} times")
    assert full <= 4 * empty
