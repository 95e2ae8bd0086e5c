"""Chronik with the configuration that a user would write: addresses, RF 3 and min ISR 2."""

import os

from chronikbench import machine
from chronikbench.systems.cluster import Cluster

from node import Node, merged

UNSORTED = "chronik_wal_unsorted_bytes"


class Chronik(Cluster):
    """Chronik; it always fsyncs before it acknowledges."""

    name = "chronik"
    told = "defaults, except that deleted topics are not kept; every acknowledgement after the fsync of a quorum"
    node_class = Node
    retention_check_setting = "retention_check_interval_ms"

    def make_node(self, node_id):
        node = super().make_node(node_id)
        node.program = self.options.server
        # Every case deletes the topic of the one before it, and the disk could not keep them all.
        node.settings = node.settings | {"undelete_within_ms": 0}
        return node

    @staticmethod
    def metrics(node):
        """The node's samples, by name with labels."""
        lines = [line for line in node.admin("/metrics", timeout=60).splitlines() if line and not line.startswith("#")]
        return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines)}


def total(cluster, metric):
    """Of all nodes; 0 if they have no such metric."""
    return float(sum(cluster.metrics(node).get(metric, 0) for node in cluster.nodes)) if isinstance(cluster, Chronik) else 0


class ThreadedNode(Node):
    threads = 4


class RegistryNode(ThreadedNode):
    """A node that serves the schema registry, unless its settings disable it."""

    services = (*Node.services, "schema_registry")

    def write_config(self, peers):
        registry = {"schema_registry": {"enabled": True}, "bind": {"schema_registry": self.at("schema_registry")}}
        self.settings = merged(registry, self.settings)
        super().write_config(peers)


class ChronikThreads(Chronik):
    """Chronik with the thread layout of a machine with four cores, however many this one has."""

    name = "chronik-threads"
    told = "as chronik, with threads = 4"
    node_class = ThreadedNode


def with_server(name, server):
    """A system like ChronikThreads that runs another build."""

    def make_node(cluster, node_id):
        node = ChronikThreads.make_node(cluster, node_id)
        node.program = server
        return node

    told = f"as chronik-threads, with {machine.chronik(server).partition(';')[0]}"
    return type(name, (ChronikThreads,), {"name": name, "told": told, "make_node": make_node})


class PinnedNode(Node):
    def command(self):
        return ["taskset", "--cpu-list", min(os.sched_getaffinity(0)), *super().command()]


class ChronikPinned(Chronik):
    """Chronik whose three nodes share one core, which leaves another to the load."""

    name = "chronik-pinned"
    told = "as chronik, with all nodes on one core"
    node_class = PinnedNode
