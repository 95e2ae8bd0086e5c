"""What groups of the consumer protocol and idle consumers cost the brokers, and how fast a group rebalances."""

import concurrent.futures
import contextlib
import functools
import statistics
import struct
import time

import wire
from chronikbench import calls
from chronikbench.load.members import Members
from chronikbench.results import Case, Goal, Metric
from chronikbench.runner import Run
from chronikbench.scenarios import topics
from primitives import string
from waiting import Failed

TOPIC, FETCH = "load", 1
# Kafka's default heartbeat interval, over which the members' first heartbeats are spread.
INTERVAL_SECONDS = 5
LIMIT, WARM_SECONDS, SECONDS, JOINS = 300, 20, 15, 3
# A thread waits for each response. With one thread, sessions would expire while a broker stores the changes of other groups.
THREADS = 20
THIRD = (Goal("kafka", 1 / 3, at_least=False),)
CPU, MEMORY = Metric("CPU of all nodes", "% of a core", goals=THIRD), Metric("memory of all nodes", "MB", goals=THIRD)
STABLE = Metric("until the group is stable", "s", goals=(Goal("kafka", 1, at_least=False),))
WITH_SESSIONS, WITHOUT_SESSIONS = Metric("CPU with fetch sessions", "% of a core"), Metric("CPU without them", "% of a core")


def many_groups(run: Run) -> dict[str, float]:
    with (
        run.fresh_cluster() as cluster,
        contextlib.ExitStack() as stack,
        concurrent.futures.ThreadPoolExecutor(THREADS) as threads,
    ):
        topics.make(run, cluster, TOPIC, 10)
        shares = [Members(cluster.nodes[0].address, TOPIC, stack) for _ in range(THREADS)]
        for number in range(10_000):
            shares[number % THREADS].add(f"group-{number % 1000}", number / 500)

        def run_all(seconds: float) -> None:
            list(threads.map(lambda members: members.run(seconds), shares))

        deadline = time.monotonic() + LIMIT
        while not all(members.is_stable(10) for members in shares):
            if time.monotonic() > deadline:
                raise Failed(f"the groups are not stable after {LIMIT} s")
            run_all(2)
        run_all(WARM_SECONDS)
        before = cluster.usage()
        run_all(SECONDS)
        used = cluster.usage().since(before)
    return {CPU.name: 100 * used.cpu_seconds / SECONDS, MEMORY.name: used.resident_bytes / 1e6}


def rebalance(run: Run) -> dict[str, float]:
    with run.fresh_cluster() as cluster, contextlib.ExitStack() as stack:
        topics.make(run, cluster, TOPIC, 400)
        members, times = Members(cluster.nodes[0].address, TOPIC, stack), []
        for number in range(100):
            members.add("group", number * INTERVAL_SECONDS / 100)
        members.run(LIMIT, lambda: members.is_stable(400))
        for _ in range(JOINS):
            members.run(1.3 * INTERVAL_SECONDS)
            began = time.monotonic()
            members.add("group")
            members.run(LIMIT, lambda: members.is_stable(400) and min(len(member.partitions) for member in members.all) >= 3)
            times.append(time.monotonic() - began)
    return {STABLE.name: statistics.median(times)}


def poll(address: str, partitions: list[int], uses_session: bool, seconds: float) -> None:
    """Fetches from empty partitions with a wait of 500 ms, as an idle consumer does."""
    wanted = b"".join(struct.pack(">iqqi", partition, 0, -1, 1 << 20) for partition in partitions)
    everything = struct.pack(">i", 1) + string(TOPIC) + struct.pack(">i", len(partitions)) + wanted
    session, epoch, deadline = 0, 0 if uses_session else -1, time.monotonic() + seconds
    with wire.Connection(address) as connection:
        while time.monotonic() < deadline:
            head = struct.pack(">iiiibii", -1, 500, 1, 50 << 20, 0, session, epoch)
            response = connection.call(FETCH, 7, head + (bytes(4) if session else everything) + bytes(4))
            response.i32()
            error, session = response.i16(), response.i32()
            if error or bool(session) != uses_session:
                raise Failed(f"a fetch failed with error {error} and session {session}")
            epoch += uses_session


def idle_consumer(run: Run) -> dict[str, float]:
    """The figures include what the brokers use without any client."""
    with run.fresh_cluster() as cluster, concurrent.futures.ThreadPoolExecutor() as threads:
        topics.make(run, cluster, TOPIC, 1000)
        led: dict[str, list[int]] = {}
        metadata = calls.metadata(cluster.nodes[0], TOPIC)
        for index, partition in metadata.partitions.items():
            led.setdefault(metadata.brokers[partition.leader], []).append(index)
        values = {}
        for metric, uses_session in ((WITH_SESSIONS, True), (WITHOUT_SESSIONS, False)):
            for seconds in (WARM_SECONDS, SECONDS):
                before = cluster.usage()
                list(threads.map(functools.partial(poll, uses_session=uses_session, seconds=seconds), led, led.values()))
                values[metric.name] = 100 * cluster.usage().since(before).cpu_seconds / seconds
    return values


CASES = [
    Case("groups", "10,000 members in 1,000 groups", (CPU, MEMORY), many_groups, flushes=False),
    Case("groups", "a member joins a group of 100", (STABLE,), rebalance, flushes=False),
    Case("groups", "an idle consumer of 1,000 partitions", (WITH_SESSIONS, WITHOUT_SESSIONS), idle_consumer, flushes=False),
]
