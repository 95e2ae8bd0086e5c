"""Counts the instructions that the invariants add to a produce request on three nodes, under callgrind."""

import shutil
import struct
import subprocess
import time

import checker
import invariant_cost
import pytest
import wire
from cluster import Cluster, until
from node import Node, server_binary

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

INIT_PRODUCER_ID = 22
REQUESTS = 2_000
# Callgrind slows a node down about fifty times.
TIMING = {"CHRONIK_ELECTION_TIMEOUT_MS": "5000", "CHRONIK_HEARTBEAT_INTERVAL_MS": "1000"}


class ProfiledNode(Node):
    def command(self):
        output = ["--callgrind-out-file=profile", "--dump-instr=yes", "--dump-line=no"]
        output += ["--compress-pos=no", "--compress-strings=no"]
        return ["valgrind", "--quiet", "--tool=callgrind", "--fair-sched=yes", *output, *super().command()]

    def environment(self):
        return super().environment() | TIMING

    def dump(self):
        """Returns the profile since the last call."""
        subprocess.run(["vgdb", f"--pid={self.process.pid}", "--max-invoke-ms=0", "dump"], check=True, capture_output=True)
        return max(self.directory.glob("profile.*"))


def new_producer(connection):
    response = connection.call(INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 60_000))
    _throttle_ms, error, producer = response.i32(), response.i16(), (response.i64(), response.i16())
    return error == 0 and producer


def test_the_invariants_take_under_a_hundredth_of_a_produce_request():
    """Each request has one small record, and is a Raft entry and a flush of its own, so no check is shared."""
    if not all(map(shutil.which, ["valgrind", "llvm-symbolizer"])):
        pytest.skip("needs valgrind and llvm-symbolizer")
    if b".debug_line" not in subprocess.check_output(["readelf", "--sections", server_binary()]):
        pytest.skip("needs a server with line tables; bench/internals.md has the command")
    with Cluster(3, ProfiledNode, threads=1) as cluster:
        topic = checker.create(cluster, "topic")
        with wire.Connection(cluster.leader(topic).address, timeout=60) as connection:
            producer = until(lambda: new_producer(connection), "the producer has an id")

            def produce(sequence):
                batch = wire.record_batch([b"x" * 10], producer=(*producer, sequence))
                assert connection.produce(topic, 0, batch, timeout_ms=30_000).error == 0

            # The replicas enter the steady state, which is cheaper than openraft, after an election timeout.
            first, warm_at = 0, time.monotonic() + 15
            while time.monotonic() < warm_at:
                produce(first)
                first += 1
                time.sleep(0.1)
            for node in cluster.nodes:
                node.dump()
            began = time.monotonic()
            for sequence in range(first, first + REQUESTS):
                produce(sequence)
            seconds = time.monotonic() - began
        busy = [node.dump() for node in cluster.nodes]
        # The periodic work of the same time does not belong to the requests.
        time.sleep(seconds)
        idle = [node.dump() for node in cluster.nodes]
        total = sum(map(invariant_cost.total, busy)) - sum(map(invariant_cost.total, idle))
        checks = invariant_cost.by_check(busy, server_binary())
    for place, count in checks.most_common():
        print(f"{count / REQUESTS:7.1f} {place}")
    print(f"{checks.total() / REQUESTS:.0f} of {total / REQUESTS:.0f} instructions: {checks.total() / total:.2%}")
    assert {"log", "partition", "raft", "wal"} <= {place.split("/")[0] for place in checks}
    assert checks.total() < total / 100
