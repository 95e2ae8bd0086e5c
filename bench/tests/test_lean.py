"""The lean producer counts what brokers acknowledge, and nothing else."""

import socket
import struct

import pytest

from chronikbench.load import lean

import wire
from waiting import Failed


@pytest.fixture
def connected():
    """A leader of the partitions 3 and 5, and the broker's end of its connection."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        leader = lean.Leader("%s:%d" % listener.getsockname(), "load", [3, 5])
        with leader.connection, listener.accept()[0] as broker:
            yield leader, broker


def answer(broker, *errors):
    partitions = b"".join(struct.pack(">ihqqqih", index, error, 0, -1, 0, 0, -1) for index, error in zip((3, 5), errors))
    body = struct.pack(">ii", 0, 1) + wire.string("load") + struct.pack(">i", len(errors)) + partitions + struct.pack(">i", 0)
    broker.sendall(struct.pack(">i", len(body)) + body)


def test_a_request_has_one_batch_for_each_partition_and_is_as_late_as_its_oldest(connected):
    leader, broker = connected
    leader.waiting.extend([1.0, 2.0, 3.0])
    leader.send(b"batch")
    answer(broker, 0, 0)
    assert (leader.receive(), list(leader.waiting)) == ((2, 1.0), [3.0])


def test_a_batch_that_is_refused_ends_the_run(connected):
    leader, broker = connected
    leader.waiting.extend([1.0, 2.0])
    leader.send(b"batch")
    answer(broker, 0, wire.NOT_LEADER_OR_FOLLOWER)
    with pytest.raises(Failed, match="partition 5 refused"):
        leader.receive()
