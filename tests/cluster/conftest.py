"""What the tests here share: clusters, and names of topics."""

import fcntl
import itertools
import os

import cluster as clusters
import pytest
from server import ports_in_use
from waiting import until

# The Kafka, WAL, Raft and admin ports of nodes 1 to 5 in the guide, and the schema registry's. Those of node 1 are the defaults.
DEFAULT_PORTS = [*(base + node for base in (9091, 9290, 5000, 10000) for node in range(1, 6)), 8081]

counter = itertools.count(1)


def pytest_collection_modifyitems(items):
    """What is quick and shared first, what kills nodes last."""
    items.sort(key=lambda item: item.get_closest_marker("kills") is not None)


@pytest.fixture(scope="module")
def cluster():
    """Three nodes for the tests of one file that leave them alive. They have the thread layout of a small machine.

    They end with the file, because a few idle seconds cost as much CPU time as a start.
    """
    with clusters.Cluster(3, settings=clusters.UNHURRIED, threads=2) as running:
        running.wait_in_sync("__cluster_history")
        running.wait_settled()
        yield running


@pytest.fixture
def fresh_cluster():
    """Three nodes for one test, to do with as it likes."""
    with clusters.Cluster(3) as running:
        yield running


@pytest.fixture
def four():
    """Four nodes for one test, so that three replicas of everything have somewhere to go, or to stay."""
    with clusters.Cluster(4) as running:
        running.wait_settled()
        yield running


@pytest.fixture
def default_ports():
    """A lock for the tests whose nodes listen on this machine's default ports, such as 9092: one of them runs at a time.

    The ports are free before the test, and again before the lock is released, so a test that leaves a node running fails itself.
    """

    def wait_until_free(when):
        until(lambda: not ports_in_use(DEFAULT_PORTS), lambda: f"ports {ports_in_use(DEFAULT_PORTS)} are free {when} the test")

    with open(__file__) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        wait_until_free("before")
        yield
        wait_until_free("after")


@pytest.fixture
def topic(request):
    """A topic name that no other test uses."""
    name = "".join(c if c.isalnum() else "-" for c in request.node.name)
    return f"{name[:80]}-{os.getpid()}-{next(counter)}"
