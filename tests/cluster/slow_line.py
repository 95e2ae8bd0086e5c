"""A TCP proxy on loopback whose connections share one slow line, and a node behind it."""

import contextlib
import pathlib
import queue
import socket
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from node import Node

BYTES_PER_SECOND = 125_000
LATENCY_SECONDS = 0.2
PACKET_BYTES = 4096


class DistantNode(Node):
    """Has a second listener, which advertises the port of the proxy."""

    services: Any = (*Node.services, "distant", "proxy")

    def __init__(self, node_id: int, directory: pathlib.Path) -> None:
        super().__init__(node_id, directory)
        self.settings = {"listeners": [{"name": "distant", "bind": self.at("distant"), "advertise": self.at("proxy")}]}


def spawn(work: Callable[..., None], *arguments: object) -> None:
    def run() -> None:
        with contextlib.suppress(OSError):
            work(*arguments)

    threading.Thread(target=run, daemon=True).start()


class Direction:
    """One direction of the line. Each connection has at most one packet waiting for it, so they share it fairly."""

    def __init__(self) -> None:
        self.lock, self.free_at = threading.Lock(), 0.0

    def carry(self, origin: socket.socket, destination: socket.socket) -> None:
        packets: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
        spawn(self.send, origin, packets)
        for due, packet in iter(packets.get, (0, b"")):
            time.sleep(max(0, due - time.monotonic()))
            destination.sendall(packet)
        destination.shutdown(socket.SHUT_RDWR)

    def send(self, origin: socket.socket, packets: queue.SimpleQueue[tuple[float, bytes]]) -> None:
        try:
            while packet := origin.recv(PACKET_BYTES):
                with self.lock:
                    sent = self.free_at = max(self.free_at, time.monotonic()) + len(packet) / BYTES_PER_SECOND
                packets.put((sent + LATENCY_SECONDS / 2, packet))
                time.sleep(max(0, sent - time.monotonic()))
        finally:
            packets.put((0, b""))


@contextlib.contextmanager
def slow_line(node: DistantNode) -> Iterator[str]:
    """Yields the address that leads to the node at 1 Mbit/s, with a round trip of 200 ms."""
    there, back = Direction(), Direction()

    def forward(client: socket.socket) -> None:
        with client, socket.create_connection(("127.0.0.1", node.ports["distant"])) as server:
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            spawn(there.carry, client, server)
            back.carry(server, client)

    def accept() -> None:
        while True:
            spawn(forward, listener.accept()[0])

    with socket.create_server(("127.0.0.1", node.ports["proxy"])) as listener:
        spawn(accept)
        try:
            yield node.at("proxy")
        finally:
            listener.shutdown(socket.SHUT_RDWR)
