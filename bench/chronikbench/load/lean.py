"""A producer that costs next to nothing, so that the brokers are the limit: it sends the same batch again and again, by the wire.

Its requests are those of the Java client with its defaults: batches of 16 KB, five requests under way to each broker, acks=all. It is
not idempotent, since sequence numbers would need a new checksum for each batch.
"""

import collections
import contextlib
import dataclasses
import itertools
import select
import socket
import struct
import time

from chronikbench import calls

import wire
from waiting import Failed

RECORDS, SIZE = 16, 1000  # of a batch
BATCH_BYTES = RECORDS * SIZE
IN_FLIGHT = 5
MOST_BATCHES = 64  # in a request of 1 MB
PATIENCE = 60
ANSWER = struct.Struct(">ih30x")  # of a partition, in version 8 of Produce


@dataclasses.dataclass
class Produced:
    batches: int
    seconds: float  # until the last was acknowledged
    cpu_seconds: float  # of this producer
    latencies: list  # of each request, in seconds from when it was due, in ascending order

    @property
    def bytes(self):
        return self.batches * BATCH_BYTES

    def percentile_ms(self, percent):
        return 1000 * self.latencies[min(int(len(self.latencies) * percent / 100), len(self.latencies) - 1)]


class Leader:
    """The connection to one broker, and the batches that wait for it."""

    def __init__(self, address, topic, partitions):
        self.connection = wire.Connection(address, timeout=PATIENCE)
        self.connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.topic, self.led, self.turns = wire.string(topic), len(partitions), itertools.cycle(partitions)
        self.head = struct.pack(">hhi", wire.PRODUCE, 8, 0) + wire.string("lean") + struct.pack(">hhii", -1, -1, 30_000, 1) + self.topic
        self.waiting, self.under_way = collections.deque(), collections.deque()  # when each was due

    def fileno(self):
        return self.connection.socket.fileno()

    def send(self, batch):
        """One request with what waits, and one batch at most for each partition."""
        count = min(len(self.waiting), self.led, MOST_BATCHES)
        self.under_way.append(min(self.waiting.popleft() for _ in range(count)))
        pieces = [self.head, struct.pack(">i", count)]
        for partition in itertools.islice(self.turns, count):
            pieces += [struct.pack(">ii", partition, len(batch)), batch]
        self.connection.socket.sendall(b"".join([struct.pack(">i", sum(map(len, pieces))), *pieces]))

    def receive(self):
        """How many batches the oldest request had, and when it was due."""
        answers = memoryview(self.connection.receive_frame())[12 + len(self.topic) : -4]
        # An error with a message makes the answer longer, but the first error is where it is expected.
        for partition, error in ANSWER.iter_unpack(answers[: len(answers) // ANSWER.size * ANSWER.size]):
            if error:
                raise Failed(f"partition {partition} refused a batch with Kafka's error {error}")
        return len(answers) // ANSWER.size, self.under_way.popleft()


def produce(cluster, topic, seconds, rate=None, batch=None):
    """Sends batches to one partition after the other for so long: `rate` bytes a second, or as many as are taken."""
    led = collections.defaultdict(list)
    for index, partition in calls.metadata(cluster.nodes[0], topic).partitions.items():
        led[partition.leader].append(index)
    with contextlib.ExitStack() as open_connections:
        leaders = [Leader(node.address, topic, led[node.id]) for node in cluster.nodes if led[node.id]]
        for leader in leaders:
            open_connections.enter_context(leader.connection)
        return converse(leaders, seconds, rate, batch or wire.record_batch([b"x" * SIZE] * RECORDS))


def converse(leaders, seconds, rate, batch):
    turns = itertools.cycle(leaders)
    batches, latencies = 0, []
    cpu = time.process_time()
    began = due = time.monotonic()
    end = began + seconds
    while (now := time.monotonic()) < end or any(leader.under_way or leader.waiting for leader in leaders):
        while rate and due <= now and due < end:
            next(turns).waiting.append(due)
            due += BATCH_BYTES / rate
        for leader in leaders:
            while len(leader.under_way) < IN_FLIGHT and (leader.waiting or (not rate and now < end)):
                if not rate:
                    leader.waiting.extend([now] * min(leader.led, MOST_BATCHES))
                leader.send(batch)
        is_paced = rate and now < end
        answered, _, _ = select.select(leaders, [], [], max(due - time.monotonic(), 0) if is_paced else PATIENCE)
        if not answered and not is_paced:
            raise Failed(f"no request was answered for {PATIENCE} s")
        for leader in answered:
            count, was_due = leader.receive()
            batches += count
            latencies.append(time.monotonic() - was_due)
    return Produced(batches, time.monotonic() - began, time.process_time() - cpu, sorted(latencies))
