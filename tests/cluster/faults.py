"""Partial faults of running nodes: a disk that is stalled, slow, full or damaged, and a port that is cut. Most need root."""

import contextlib
import functools
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any

import hosts
from cluster import SMALL_FILES, THREADS, Cluster, merged

SMALL_DISK_BYTES = 256 << 20
A_DAY_MS = 86_400_000


class FaultyNode(hosts.HostedNode):
    """A node on a host of its own, whose flushes can be delayed."""

    @property
    def delay_file(self) -> pathlib.Path:
        return pathlib.Path(self.directory, "flush-delay")

    def environment(self) -> dict[str, str]:
        library = self.directory.parent / "flush_delay.so"
        return {**super().environment(), "LD_PRELOAD": str(library), "FLUSH_DELAY": str(self.delay_file)}


@contextlib.contextmanager
def cluster(
    settings: dict[str, Any] | None = None,
    threads: int = THREADS,
    count: int = 3,
    node_class: type[FaultyNode] = FaultyNode,
    place: pathlib.Path | None = None,
) -> Iterator[Any]:
    """Yields running nodes. Without a `place` for their data, each has a small disk in memory, where a flush takes no time."""
    with hosts.Network() as network, contextlib.ExitStack() as cleanup:
        nodes = Cluster(
            count, functools.partial(node_class, network), merged(SMALL_FILES, settings), threads=threads, place=place
        )
        cleanup.callback(shutil.rmtree, nodes.directory, ignore_errors=True)
        source = pathlib.Path(__file__).with_name("flush_delay.c")
        hosts.run("cc", "-shared", "-fPIC", "-o", nodes.directory / "flush_delay.so", source, "-ldl")
        for node in () if place else nodes.nodes:
            node.data.mkdir()
            hosts.run("mount", "-t", "tmpfs", "-o", f"size={SMALL_DISK_BYTES}", "none", node.data)
            cleanup.callback(hosts.run, "umount", "--lazy", node.data)
        yield cleanup.enter_context(nodes)


@contextlib.contextmanager
def slow_disks(*nodes: FaultyNode, millis: int) -> Iterator[None]:
    """Every flush of these nodes takes that much longer."""
    for node in nodes:
        node.delay_file.touch()
        os.truncate(node.delay_file, millis)
    try:
        yield
    finally:
        for node in nodes:
            node.delay_file.unlink()


def stalled_disks(*nodes: FaultyNode) -> contextlib.AbstractContextManager[None]:
    """No flush of these nodes ends."""
    return slow_disks(*nodes, millis=A_DAY_MS)


@contextlib.contextmanager
def full_disk(node: FaultyNode) -> Iterator[None]:
    """Another file takes all free space of the node's disk."""
    filler = node.data / "filler"
    with open(filler, "wb", buffering=0) as file, contextlib.suppress(OSError):
        while True:
            file.write(bytes(1 << 20))
    try:
        yield
    finally:
        filler.unlink()


@contextlib.contextmanager
def cut_port(port: str, connections: list[tuple[FaultyNode, FaultyNode]]) -> Iterator[None]:
    """A firewall drops what the first node of each pair sends to this port of the second."""
    for client, server in connections:
        rule = f"ip saddr {client.network.address(client.id)} tcp dport {server.ports[port]} drop"
        hosts.run("ip", "netns", "exec", server.host, "nft", f"add rule ip cuts input {rule}")
    try:
        yield
    finally:
        for _, server in connections:
            hosts.run("ip", "netns", "exec", server.host, "nft", "flush chain ip cuts input")


def flip_a_bit_of(node: Any, value: bytes) -> tuple[pathlib.Path, int]:
    """Flips one bit of the value's first copy in the node's WAL; the file and where."""
    wal = node.directory / "data" / "wal"
    # Beside the threads of a load, this process would take minutes to read thousands of files.
    command = ["grep", "-rlFs", "--include=*.seg", "--include=*.wal", "--", os.fsdecode(value), str(wal)]
    found = subprocess.run(command, capture_output=True, text=True, env=os.environ | {"LC_ALL": "C"}).stdout.splitlines()
    # What is in a segment was moved there.
    for path in sorted(map(pathlib.Path, found), key=lambda path: (path.suffix != ".seg", path)):
        try:
            at = path.read_bytes().find(value)
        except FileNotFoundError:  # the node has reclaimed the file, and may have moved the value to a new one
            return flip_a_bit_of(node, value)
        if at >= 0:
            with path.open("r+b") as file:  # of a node that may be running: nothing else is touched
                file.seek(at)
                file.write(bytes([value[0] ^ 1]))
            return path, at
    raise AssertionError(f"{value!r} is not in the WAL of node {node.id}")
