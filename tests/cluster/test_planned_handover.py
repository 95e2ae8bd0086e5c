"""Clients see a leader of every partition throughout planned maintenance, and a clean stop is recorded as one."""

import collections
import concurrent.futures
import contextlib
import json
import threading

import checker
import cluster as clusters
import pytest
import wire
from waiting import until

PARTITIONS = 24
POLL_SECONDS = 0.002
RESTARTS = 60


@pytest.fixture(scope="module")
def cluster():
    with clusters.Cluster(3, settings=clusters.UNHURRIED | {"leader_rebalance_after_ms": 0}) as running:
        yield running


@contextlib.contextmanager
def reported_leaders(cluster, topic):
    """Polls each node's Metadata, and counts how often each leader is named. A missing leader counts as -1."""
    counts, stopping = collections.Counter(), threading.Event()

    def poll(node):
        leaders = collections.Counter()
        while not stopping.wait(POLL_SECONDS):
            with contextlib.suppress(OSError), wire.Connection(node.address) as connection:
                while not stopping.wait(POLL_SECONDS):
                    leaders.update(partition.leader for partition in connection.metadata(topic).partitions.values())
        return leaders

    with concurrent.futures.ThreadPoolExecutor(len(cluster.nodes)) as pool:
        polls = [pool.submit(poll, node) for node in cluster.nodes]
        try:
            yield counts
        finally:
            stopping.set()
        for done in polls:
            counts.update(done.result())


def wait_for_preferred_leaders(cluster, topic):
    until(lambda: all(it.leader == it.replicas[0] for it in cluster.wait_in_sync(topic).values()), "preferred leaders", 60)


def test_metadata_names_a_leader_throughout_a_drain(cluster, topic):
    checker.create(cluster, topic, PARTITIONS)
    with reported_leaders(cluster, topic) as leaders:
        for verb in ("drain", "undrain"):
            done = cluster.any_node().ctl("node", verb, 1, "--yes")
            assert done.returncode == 0, done.stderr
        wait_for_preferred_leaders(cluster, topic)
    assert set(leaders) == set(cluster.ids), leaders


def departures(cluster, node):
    done = cluster.others(node)[0].ctl("events", "--kind", "node_down", "-o", "json")
    events = json.loads(done.stdout)["events"] if done.returncode == 0 else []
    return {event["message"] for event in events if event["object"] == f"node {node.id}"}


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.timeout(600)
def test_metadata_names_a_leader_throughout_many_restarts(cluster, topic):
    """The last moments of a stop are short, so a single restart rarely has a request in them."""
    checker.create(cluster, topic, PARTITIONS)
    with reported_leaders(cluster, topic) as leaders:
        for _ in range(RESTARTS):
            wait_for_preferred_leaders(cluster, topic)
            node = cluster.others(cluster.metadata_leader())[0]
            assert node.stop() == 0
            cluster.start()
    assert set(leaders) == set(cluster.ids), leaders


@pytest.mark.slow
@pytest.mark.kills
def test_a_clean_stop_leaves_no_partition_without_a_leader_and_is_no_loss_of_contact(cluster, topic):
    checker.create(cluster, topic, PARTITIONS)
    wait_for_preferred_leaders(cluster, topic)
    node = cluster.others(cluster.metadata_leader())[0]
    stopped, lost = f"node {node.id} has stopped", f"lost contact with node {node.id}"
    with reported_leaders(cluster, topic) as leaders:
        node.stop()
        until(lambda: stopped in departures(cluster, node), lambda: f"the stop is recorded: {departures(cluster, node)}")
        until(lambda: f"node {node.id} stopped: " in cluster.others(node)[0].ctl("health").stdout, "health reports the stop")
        node.start()
        cluster.wait_ready(node)
        wait_for_preferred_leaders(cluster, topic)
    assert set(leaders) == set(cluster.ids), leaders
    assert departures(cluster, node) == {stopped}
    assert "a node has stopped" in cluster.others(node)[0].log_text()

    node.kill()
    until(lambda: lost in departures(cluster, node), "the crash is recorded")
    node.start()
    cluster.wait_ready(node)
