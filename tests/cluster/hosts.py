"""Hosts for nodes: a network namespace each, all of them on one bridge, so that what one sends another can be cut.

Clients run beside the bridge and reach every host, whatever is cut between them. Needs root, `ip` and `nft`.
"""

import atexit
import contextlib
import itertools
import os
import pathlib
import random
import re
import subprocess

from cluster import Cluster
from node import Node

numbers = itertools.count(1)


def run(*command):
    done = subprocess.run([str(part) for part in command], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"{' '.join(map(str, command))}: {done.stderr.strip() or done.returncode}")


def take_away_what_is_left():
    """Networks of tests that were killed: their names hold the id of the process. Others may do the same at this moment."""
    of_dead = lambda name: (made := re.match(r"ck(\d+)x", name)) and not pathlib.Path("/proc", made[1]).exists()
    listed = lambda *command: [name for name in subprocess.check_output(["ip", *command], text=True).split() if of_dead(name)]
    for host in listed("netns", "list"):
        subprocess.run(["ip", "netns", "delete", host], stderr=subprocess.DEVNULL)
    for bridge in listed("-brief", "link", "show", "type", "bridge"):
        subprocess.run(["ip", "link", "delete", bridge], stderr=subprocess.DEVNULL)


class Network:
    """A bridge with a subnet of its own. Use as a context manager: the end removes its hosts."""

    def __enter__(self):
        take_away_what_is_left()
        self.name = f"ck{os.getpid()}x{next(numbers)}"
        self.hosts = {}
        run("ip", "link", "add", self.name, "type", "bridge")
        self.subnet = self._free_subnet()
        run("ip", "link", "set", self.name, "up")
        return self

    def _free_subnet(self):
        for _ in range(20):
            subnet = f"10.{random.randint(128, 250)}.{random.randint(0, 255)}"
            if f" {subnet}." not in subprocess.check_output(["ip", "-4", "address"], text=True):
                run("ip", "address", "add", f"{subnet}.254/24", "dev", self.name)
                return subnet
        raise RuntimeError("no free subnet")

    def __exit__(self, *_):
        for host in self.hosts.values():
            run("ip", "netns", "delete", host)
        # Without the bridge, a client that outlives its test would reconnect by the machine's default route.
        atexit.register(run, "ip", "link", "delete", self.name)

    def node(self, node_id, directory):
        """A node on a host of its own."""
        return HostedNode(self, node_id, directory)

    def address(self, node_id):
        return f"{self.subnet}.{node_id}"

    def add(self, node_id):
        """A new host for a node; the name of its namespace."""
        host = f"{self.name}n{node_id}"
        inside, outside = f"{self.name}i{node_id}", f"{self.name}o{node_id}"
        run("ip", "netns", "add", host)
        self.hosts[node_id] = host
        run("ip", "link", "add", outside, "type", "veth", "peer", "name", inside, "netns", host)
        run("ip", "link", "set", outside, "master", self.name, "up")
        run("ip", "-n", host, "address", "add", f"{self.address(node_id)}/24", "dev", inside)
        run("ip", "-n", host, "link", "set", inside, "up")
        run("ip", "-n", host, "link", "set", "lo", "up")
        rules = "table ip cuts { chain input { type filter hook input priority 0; }; }"
        run("ip", "netns", "exec", host, "nft", rules)
        return host

    @contextlib.contextmanager
    def cut(self, ways, reset=False):
        """Nothing that the first node of a pair sends reaches the second: lost in silence, or answered by a reset."""
        for sender, receiver in ways:
            self._refuse(self.address(sender.id), self.hosts[receiver.id], reset)
        try:
            yield
        finally:
            for _, receiver in ways:
                run("ip", "netns", "exec", self.hosts[receiver.id], "nft", "flush chain ip cuts input")

    @contextlib.contextmanager
    def blocked(self, nodes, port):
        """Packets to this port of the nodes are dropped. Their other ports work."""
        for node in nodes:
            number = node.at(port).rpartition(":")[2]
            run("ip", "netns", "exec", self.hosts[node.id], "nft", f"add rule ip cuts input tcp dport {number} drop")
        try:
            yield
        finally:
            for node in nodes:
                run("ip", "netns", "exec", self.hosts[node.id], "nft", "flush chain ip cuts input")

    @staticmethod
    def _refuse(sender, host, reset):
        # A reset that answers what was refused the other way must arrive.
        verdict = f"tcp flags & rst != rst ip saddr {sender} reject with tcp reset" if reset else f"ip saddr {sender} drop"
        run("ip", "netns", "exec", host, "nft", f"add rule ip cuts input {verdict}")


@contextlib.contextmanager
def cluster():
    """Three nodes that run, each on a host of its own."""
    with Network() as network, Cluster(3, node_class=network.node) as running:
        yield running


def cut_off(cluster, node):
    """Around a time in which the node and the others do not hear each other. Clients still reach all of them."""
    return node.network.cut([way for other in cluster.others(node) for way in ((node, other), (other, node))])


class HostedNode(Node):
    """A node that has a host to itself."""

    def __init__(self, network, node_id, directory):
        super().__init__(node_id, directory)
        self.network, self.host = network, network.add(node_id)

    def at(self, service):
        return f"{self.network.address(self.id)}:{self.ports[service]}"

    def command(self):
        # `ip netns exec` would hide the control groups, from which a node reads its memory limit.
        return ["nsenter", f"--net=/run/netns/{self.host}", *super().command()]
