"""Many members of the consumer protocol in one process. They read no records, and give up partitions at once."""

import contextlib
import dataclasses
import heapq
import itertools
import struct
import time
from collections.abc import Callable

import wire
from primitives import compact_array, compact_string, string
from waiting import Failed

FIND_COORDINATOR, CONSUMER_GROUP_HEARTBEAT = 10, 68
# The coordinator is loading, not available, or elsewhere.
RETRIABLE = {14, 15, 16}
RETRY_SECONDS = 0.1


@dataclasses.dataclass
class Member:
    group: str
    name: str
    epoch: int = 0
    partitions: frozenset[int] = frozenset()
    topic_id: bytes = b""
    sends_all_fields: bool = True


class Members:
    """Sends each member's heartbeats at the interval that the coordinator names."""

    def __init__(self, address: str, topic: str, stack: contextlib.ExitStack) -> None:
        self.address, self.topic, self.stack = address, topic, stack
        self.all: list[Member] = []
        self.due: list[tuple[float, int]] = []
        self.connections: dict[str, wire.Connection] = {}
        self.coordinators: dict[str, str] = {}
        self.numbers = itertools.count()

    def add(self, group: str, delay: float = 0) -> None:
        heapq.heappush(self.due, (time.monotonic() + delay, len(self.all)))
        self.all.append(Member(group, f"member-{next(self.numbers)}"))

    def run(self, seconds: float, is_done: Callable[[], bool] | None = None, check_seconds: float = 0.02) -> None:
        """Runs for so many seconds, or until `is_done`, which must then happen in that time."""
        deadline, check_at = time.monotonic() + seconds, 0.0
        while (now := time.monotonic()) < deadline:
            if is_done and now >= check_at:
                if is_done():
                    return
                check_at = now + check_seconds
            at, index = self.due[0]
            if at > now:
                time.sleep(min(at - now, 0.01))
            else:
                heapq.heapreplace(self.due, (now + self.heartbeat(self.all[index]), index))
        if is_done:
            raise Failed(f"the groups are not stable after {seconds} s")

    def is_stable(self, partitions: int) -> bool:
        """Whether every member has partitions and has said so, and each group has all of them."""
        held: dict[str, int] = {}
        for member in self.all:
            if member.sends_all_fields or not member.partitions:
                return False
            held[member.group] = held.get(member.group, 0) + len(member.partitions)
        return set(held.values()) == {partitions}

    def connection(self, address: str) -> wire.Connection:
        if address not in self.connections:
            self.connections[address] = self.stack.enter_context(wire.Connection(address, 30))
        return self.connections[address]

    def heartbeat(self, member: Member) -> float:
        """Returns the seconds until the next one."""
        if member.group not in self.coordinators:
            found = self.connection(self.address).call(FIND_COORDINATOR, 0, string(member.group))
            if found.i16():
                return RETRY_SECONDS
            found.i32()
            self.coordinators[member.group] = f"{found.string()}:{found.i32()}"
        response = self.connection(self.coordinators[member.group]).call(CONSUMER_GROUP_HEARTBEAT, 1, self.request(member), True)
        response.i32()
        error, message, _ = response.i16(), response.compact_string(), response.compact_string()
        if error in RETRIABLE:
            del self.coordinators[member.group]
            member.sends_all_fields = True
            return RETRY_SECONDS
        if error:
            raise Failed(f"a heartbeat failed with error {error}: {message}")
        member.epoch, interval_ms, before = response.i32(), response.i32(), member.partitions
        if response.i8() > 0:
            member.partitions = frozenset()
            if response.uvarint() > 1:
                member.topic_id, member.partitions = response.take(16), frozenset(response.compact_numbers())
        member.sends_all_fields = member.partitions != before
        return 0.0 if member.sends_all_fields else float(interval_ms) / 1000

    def request(self, member: Member) -> bytes:
        head = compact_string(member.group) + compact_string(member.name) + struct.pack(">i", member.epoch) + b"\0\0"
        if not member.sends_all_fields:
            return bytes(head + struct.pack(">i", -1) + b"\0" * 5)
        numbers = compact_array([struct.pack(">i", partition) for partition in member.partitions])
        owned = compact_array([member.topic_id + numbers + b"\0"] if member.partitions else [])
        return bytes(head + struct.pack(">i", 300_000) + compact_array([compact_string(self.topic)]) + b"\0\0" + owned + b"\0")
