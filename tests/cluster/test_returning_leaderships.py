"""Measures the latency of a connected producer before and while 1,000 idle leaderships return to a restarted node.

Run with -s to see the figures."""

import contextlib
import statistics
import time

import checker
import cluster as clusters
import pytest
import wire
from waiting import until

IDLE_PARTITIONS = 3000  # each node is the preferred leader of a third
BASELINE_SECONDS = 10
PAUSE_SECONDS = 0.01
CHECK_SECONDS = 1
TOLERANCE_SECONDS = 0.05

pytestmark = [pytest.mark.slow, pytest.mark.alone, pytest.mark.kills, pytest.mark.timeout(600)]


def misplaced(cluster, topic):
    return sum(it.leader != it.replicas[0] for it in cluster.partitions(topic).values())


def leaders(cluster, topic):
    return {index: (it.leader, it.epoch) for index, it in cluster.partitions(topic).items()}


def latencies(connections, topic, seconds):
    """Writes to each partition in turn. A slow write also counts for each write that it has kept from beginning."""
    batch, measured, end = wire.record_batch([b"x" * 1000]), [], time.monotonic() + seconds
    while time.monotonic() < end:
        for partition, connection in connections.items():
            began = time.monotonic()
            assert connection.produce(topic, partition, batch).error == 0
            latency = time.monotonic() - began
            measured += [latency - missed * PAUSE_SECONDS for missed in range(1 + int(latency / PAUSE_SECONDS))]
            time.sleep(max(0, PAUSE_SECONDS - latency))
    return measured


def p99(values):
    return statistics.quantiles(values, n=100)[-1]


def test_returning_idle_leaderships_hardly_delay_a_producer():
    settings = {"leader_rebalance_after_ms": 3_600_000, "leader_load_check_interval_ms": 0, "scrub_interval_ms": 0}
    with clusters.Cluster(3, settings=settings) as cluster, contextlib.ExitStack() as stack:
        checker.create(cluster, "idle", IDLE_PARTITIONS)
        restarted = cluster.nodes[-1]
        restarted.stop()
        restarted.start()
        cluster.wait_ready(restarted)
        cluster.wait_in_sync("idle", 120)
        checker.create(cluster, "live", 3)
        led, due = leaders(cluster, "live"), misplaced(cluster, "idle")
        assert due > 0.3 * IDLE_PARTITIONS and not misplaced(cluster, "live")
        addresses = {index: cluster.node(leader).address for index, (leader, _) in led.items()}
        connections = {index: stack.enter_context(wire.Connection(address)) for index, address in addresses.items()}

        latencies(connections, "live", BASELINE_SECONDS / 2)  # until the restart's last groups have quiesced
        before, during, began = latencies(connections, "live", BASELINE_SECONDS), [], time.monotonic()
        done = restarted.ctl("config", "set", "leader_rebalance_after_ms=0", "--yes")
        assert done.returncode == 0, done.stderr

        def have_returned():
            during.extend(latencies(connections, "live", CHECK_SECONDS))
            return not misplaced(cluster, "idle")

        until(have_returned, lambda: f"{misplaced(cluster, 'idle')} more leaderships return", 180, pause=0)
        seconds = time.monotonic() - began
        assert leaders(cluster, "live") == led
    print(f"p99: {1000 * p99(before):.0f} ms before, {1000 * p99(during):.0f} ms while {due} returned in {seconds:.0f} s")
    assert p99(during) <= 2 * p99(before) + TOLERANCE_SECONDS
