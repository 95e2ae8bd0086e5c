"""Links with a bandwidth, a delay and a queue between network namespaces. Needs root and /dev/net/tun.

A process forwards IP packets between TUN devices, so the hosts' own TCP sees the delay and the losses.
"""

import contextlib
import fcntl
import heapq
import itertools
import os
import select
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Iterator

TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001
MTU = 9000
# A packet that would wait longer is dropped.
QUEUE_SECONDS = 0.25
# Linux's default. BBR nearly stops a connection for 200 ms every ten seconds, which can exceed 1% of the time.
CONGESTION_CONTROL = os.environ.get("CHRONIK_CONGESTION_CONTROL", "cubic")


def ip(*arguments: object) -> None:
    subprocess.run(["ip", *map(str, arguments)], check=True)


@contextlib.contextmanager
def between(hosts: dict[str, str], bytes_per_second: float, round_trip: float) -> Iterator[None]:
    """Routes the traffic between these addresses, each in its namespace, over one link per pair and direction."""
    with contextlib.ExitStack() as cleanup:
        devices = {}
        for address, namespace in hosts.items():
            devices[address] = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
            cleanup.callback(os.close, devices[address])
            request = fcntl.ioctl(devices[address], TUNSETIFF, struct.pack("16sH22x", b"slow%d", IFF_TUN_NO_PI))
            ip("link", "set", request[:16].rstrip(b"\0").decode(), "netns", namespace, "name", "slow")
            ip("-n", namespace, "link", "set", "slow", "mtu", MTU, "txqueuelen", 10_000, "up")
            for other in hosts.keys() - {address}:
                ip("-n", namespace, "route", "add", other, "dev", "slow", "src", address, "congctl", CONGESTION_CONTROL)
        arguments = [bytes_per_second, round_trip, *itertools.chain(*devices.items())]
        command = [sys.executable, __file__, *map(str, arguments)]
        with subprocess.Popen(command, pass_fds=list(devices.values()), stdin=subprocess.PIPE):
            yield


def forward(devices: dict[bytes, int], bytes_per_second: float, delay: float) -> None:
    """Runs until the standard input is closed."""
    free_at: dict[bytes, float] = {}
    in_flight: list[tuple[float, bytes]] = []
    while True:
        timeout = max(0, in_flight[0][0] - time.monotonic()) if in_flight else None
        readable, _, _ = select.select([0, *devices.values()], [], [], timeout)
        if 0 in readable:
            return
        now = time.monotonic()
        for device in readable:
            packet = os.read(device, MTU)
            link, receiver = packet[12:20], packet[16:20]
            begin = max(now, free_at.get(link, now))
            if receiver in devices and begin < now + QUEUE_SECONDS:
                free_at[link] = begin + len(packet) / bytes_per_second
                heapq.heappush(in_flight, (free_at[link] + delay, packet))
        while in_flight and in_flight[0][0] <= now:
            _, packet = heapq.heappop(in_flight)
            os.write(devices[packet[16:20]], packet)


if __name__ == "__main__":
    os.nice(-10)
    addresses, descriptors = map(socket.inet_aton, sys.argv[3::2]), map(int, sys.argv[4::2])
    forward(dict(zip(addresses, descriptors, strict=True)), float(sys.argv[1]), float(sys.argv[2]) / 2)
