"""Slow links, slow disks and a lack of CPU time make a cluster slower, but not unavailable. `pytest -s` prints the figures."""

import concurrent.futures
import contextlib
import os
import pathlib
import threading
import time

import checker
import faults
import hosts
import pytest
import slow_links
import wire
from cluster import Cluster, until
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

pytestmark = [pytest.mark.root, pytest.mark.timeout(400)]

MB = 1_000_000
RATE = 12.5 * MB


def create(cluster, topic, replicas):
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    new = NewTopic(topic, 1, replica_assignment=[replicas], config={"max.message.bytes": 60 * MB})
    admin.create_topics([new])[topic].result(60)
    cluster.wait_in_sync(topic)
    with wire.Connection(cluster.node(replicas[0]).address, 60) as connection:
        connection.elect_preferred(topic, 0, 30_000)
    until(lambda: cluster.wait_in_sync(topic)[0].leader == replicas[0], f"the first replica leads {topic}")


def write(cluster, topic, size, count=1):
    """Fails at the first rejection."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "message.max.bytes": 60 * MB, "retries": 0})
    errors = []
    for _ in range(count):
        producer.produce(topic, bytes(size), on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0 and not any(errors), errors


@contextlib.contextmanager
def small_writes(cluster):
    """Writes every 20 ms, whether or not earlier writes have ended. Yields the list of their latencies."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 0, "retries": 0, "socket.nagle.disable": True})
    latencies, stop = [], threading.Event()

    def record(error, message):
        assert error is None
        latencies.append(message.latency())

    def run():
        while not stop.is_set():
            producer.produce("small", b"x", on_delivery=record)
            due = time.monotonic() + 0.02
            while (left := due - time.monotonic()) > 0:
                producer.poll(left + 0.001)
        assert producer.flush(30) == 0

    producer.produce("small", b"connects")
    assert producer.flush(30) == 0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(run)
        try:
            yield latencies
        finally:
            stop.set()
            running.result()


def p99(latencies):
    return sorted(latencies)[len(latencies) * 99 // 100]


def wait_healthy(cluster):
    def report():
        return cluster.nodes[-1].ctl("health")

    until(lambda: report().returncode == 0, lambda: f"the cluster is healthy: {report().stdout}", 30, pause=0.5)


@pytest.mark.slow
@pytest.mark.alone
@pytest.mark.parametrize("millis", [2, 30, 150])
def test_a_copy_and_large_records_hardly_delay_small_writes(millis):
    with hosts.Network() as network:
        # In memory, because one disk can take longer for three copies of the largest record than the links may add.
        cluster = Cluster(3, network.node, place="/dev/shm")
        namespaces = {network.address(node.id): node.host for node in cluster.nodes}
        with slow_links.between(namespaces, RATE, millis / 1000), cluster:
            for topic, replicas in {"small": [1, 2, 3], "large": [1, 2, 3], "copied": [1]}.items():
                create(cluster, topic, replicas)
            write(cluster, "copied", MB // 10, count=2500)

            def epochs():
                return [cluster.partitions(topic)[0].epoch for topic in ("small", "large", "copied")]

            before = epochs()
            with small_writes(cluster) as usual:
                until(lambda: len(usual) >= 300, "there are enough samples")
            with small_writes(cluster) as loaded:
                began = time.monotonic()
                cluster.move("copied", 0, [1, 3])
                sizes = [50 * MB, MB, MB, MB, 10 * MB]
                for size in sizes:
                    write(cluster, "large", size)
                until(lambda: 3 in cluster.partitions("copied")[0].isr, "the copy is complete", 120, pause=0.2)
                share = 250 * MB / (RATE * (time.monotonic() - began) - sum(sizes))
            print(f"\n{millis} ms: p99 {p99(loaded) * 1000:.0f} ms against {p99(usual) * 1000:.0f} ms, copy at {share:.0%}")
            assert epochs() == before
            assert p99(loaded) <= 2 * p99(usual) + 0.05 and share >= 0.7


@contextlib.contextmanager
def little_cpu(*nodes):
    """Gives each node 5% of a core."""
    root = pathlib.Path("/sys/fs/cgroup")
    root, quota = (root / "cpu", "cpu.cfs_quota_us") if (root / "cpu").is_dir() else (root, "cpu.max")
    groups = [root / f"chronik-test-{os.getpid()}-{node.id}" for node in nodes]
    try:
        for group, node in zip(groups, nodes, strict=True):
            group.mkdir()
            (group / quota).write_text("5000")
            (group / "cgroup.procs").write_text(str(node.process.pid))
        yield
    finally:
        for group in filter(pathlib.Path.exists, groups):
            for pid in (group / "cgroup.procs").read_text().split():
                (root / "cgroup.procs").write_text(pid)
            group.rmdir()


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.parametrize(
    "overload",
    [
        pytest.param(lambda *nodes: faults.slow_disks(*nodes, millis=600), id="flushes-of-600-ms"),
        pytest.param(lambda *nodes: faults.slow_disks(*nodes, millis=2000), id="flushes-of-2-s"),
        pytest.param(little_cpu, id="little-cpu"),
    ],
)
def test_every_partition_gets_a_leader_and_accepts_a_write(overload):
    with faults.cluster() as cluster:
        checker.create(cluster, "orders", partitions=100)
        lost = cluster.node(1)
        with overload(*cluster.nodes):
            lost.kill()
            began = time.monotonic()

            def leaders():
                return {partition.leader for partition in cluster.partitions("orders").values()}

            until(lambda: leaders() == {2, 3}, "every partition has a leader", 120, pause=0.5)
            elected = time.monotonic() - began
            producer, errors = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 2}), []
            for partition in range(100):
                producer.produce("orders", b"x", partition=partition, on_delivery=lambda error, _: errors.append(error))
            assert producer.flush(120) == 0 and not any(errors)
            print(f"\nleaders after {elected:.0f} s, writes after {time.monotonic() - began:.0f} s")
        cluster.start()
        wait_healthy(cluster)
