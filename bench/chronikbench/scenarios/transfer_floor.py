"""The CPU time of the system calls that move records, without a broker, a protocol or checksums.

A broker that moves its bytes in the same way cannot use less. Python adds about a microsecond per call.
"""

import concurrent.futures
import contextlib
import functools
import mmap
import multiprocessing
import os
import socket
import time
from collections.abc import Callable, Iterator
from typing import IO, Any

from chronikbench.results import Case, Metric
from chronikbench.scenarios.floor import CHUNK, FILE_BYTES, prepared_file

CPU = Metric("CPU per GB", "s/GB")
BATCH_BYTES = 16 << 10
# A node's WAL has the batches of ten partitions in turn.
PARTITIONS = 10
TIMEOUT_SECONDS = 30

Sender = Callable[[socket.socket, int], None]


@contextlib.contextmanager
def connection() -> Iterator[tuple[socket.socket, socket.socket]]:
    """Both ends of a TCP connection on loopback."""
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as near,
        server.accept()[0] as far,
    ):
        for end in (near, far):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        yield near, far


@contextlib.contextmanager
def process(target: Callable[..., None], *arguments: Any) -> Iterator[None]:
    """Runs a function beside the block, without sharing Python's lock."""
    child = multiprocessing.get_context("fork").Process(target=target, args=arguments)
    child.start()
    try:
        yield
    finally:
        child.kill()
        child.join()


def discard(source: socket.socket) -> None:
    buffer = bytearray(CHUNK)
    while source.recv_into(buffer):
        pass


def send_memory(_run: Any, cleanup: contextlib.ExitStack) -> Sender:
    """From more memory than the CPU's caches hold."""
    memory = cleanup.enter_context(memoryview(b"x" * FILE_BYTES))
    return lambda out, number: out.sendall(memory[number * CHUNK : (number + 1) * CHUNK])


def written_file(run: Any, cleanup: contextlib.ExitStack) -> int:
    file: IO[bytes] = cleanup.enter_context(prepared_file(run))
    for at in range(0, FILE_BYTES, CHUNK):
        os.pwrite(file.fileno(), b"x" * CHUNK, at)
    os.fdatasync(file.fileno())
    return file.fileno()


def send_file(run: Any, cleanup: contextlib.ExitStack) -> Sender:
    """As Kafka does, without seeing the bytes."""
    file = written_file(run, cleanup)

    def send(out: socket.socket, number: int) -> None:
        at, end = number * CHUNK, (number + 1) * CHUNK
        while at < end:
            at += os.sendfile(out.fileno(), file, at, end - at)

    return send


def read_and_send(is_cached: bool, run: Any, cleanup: contextlib.ExitStack) -> Sender:
    """As Chronik does with unsorted records: one read for each batch, into a reused buffer."""
    file, buffer = written_file(run, cleanup), memoryview(bytearray(CHUNK))
    parts = [[buffer[at : at + BATCH_BYTES]] for at in range(0, CHUNK, BATCH_BYTES)]
    offsets = [at for first in range(PARTITIONS) for at in range(first * BATCH_BYTES, FILE_BYTES, PARTITIONS * BATCH_BYTES)]
    # The kernel keeps the pages of a request together, so the cache is filled in the way in which it is read.
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    for at in offsets if is_cached else ():
        os.posix_fadvise(file, at, BATCH_BYTES, os.POSIX_FADV_WILLNEED)
        os.preadv(file, parts[0], at)

    def send(out: socket.socket, number: int) -> None:
        wanted = offsets[number * len(parts) : (number + 1) * len(parts)]
        for at in () if is_cached else wanted:
            os.posix_fadvise(file, at, BATCH_BYTES, os.POSIX_FADV_WILLNEED)
        for part, at in zip(parts, wanted, strict=True):
            os.preadv(file, part, at)
        out.sendall(buffer)

    return send


def sending(prepare: Callable[[Any, contextlib.ExitStack], Sender], passes: int, run: Any) -> dict[str, float]:
    """Counts only the sender."""
    with contextlib.ExitStack() as cleanup, connection() as (near, far), process(discard, far):
        send, began = prepare(run, cleanup), time.thread_time()
        for number in [*range(FILE_BYTES // CHUNK)] * passes:
            send(near, number)
        return {CPU.name: (time.thread_time() - began) / (passes * FILE_BYTES / 1e9)}


def receive(source: socket.socket, buffer: memoryview) -> bool:
    """Fills the buffer. Returns False at the end of the stream."""
    return source.recv_into(buffer, 0, socket.MSG_WAITALL) == len(buffer)


def replica(run: Any, size: int, source: socket.socket, followers: list[socket.socket]) -> float:
    """Stores requests until the stream ends, straight from the buffer in which they arrive. Returns its CPU seconds."""
    with prepared_file(run) as file, mmap.mmap(-1, size) as pages, memoryview(pages) as buffer:
        direct = os.open(f"/proc/self/fd/{file.fileno()}", os.O_WRONLY | os.O_DIRECT)
        at, began = 0, time.thread_time()
        try:
            while receive(source, buffer):
                for follower in followers:
                    follower.sendall(buffer)
                at = (at + os.pwrite(direct, buffer, at)) % (FILE_BYTES - FILE_BYTES % size)
                os.fdatasync(direct)
                for follower in followers:
                    follower.recv(1)
                source.sendall(b"a")
            return time.thread_time() - began
        finally:
            os.close(direct)
            for end in (source, *followers):
                end.shutdown(socket.SHUT_WR)


def replicating(size: int, run: Any) -> dict[str, float]:
    """A leader and two followers, each with one thread, flush one request at a time."""
    with contextlib.ExitStack() as cleanup, concurrent.futures.ThreadPoolExecutor(3) as pool:
        (client, leader), *links = [cleanup.enter_context(connection()) for _ in range(3)]
        replicas = [pool.submit(replica, run, size, leader, [near for near, _ in links])]
        replicas += [pool.submit(replica, run, size, far, []) for _, far in links]
        client.settimeout(TIMEOUT_SECONDS)
        request, sent, end = b"x" * size, 0, time.monotonic() + 3 * run.settings.floor_seconds
        try:
            while not sent or time.monotonic() < end:
                client.sendall(request)
                if not client.recv(1):
                    break
                sent += size
        finally:
            client.shutdown(socket.SHUT_WR)
        return {CPU.name: sum(done.result() for done in replicas) / (sent / 1e9)}


def case(name: str, measure: Callable[..., dict[str, float]], *arguments: Any) -> Case:
    return Case("floor", name, (CPU,), functools.partial(measure, *arguments))


CASES = [
    case("sending from memory", sending, send_memory, 4),
    case("sendfile from the page cache", sending, send_file, 4),
    case("reading 16 KiB batches from the page cache, and sending them", sending, functools.partial(read_and_send, True), 4),
    case("reading 16 KiB batches from the disk, and sending them", sending, functools.partial(read_and_send, False), 1),
    *(case(f"three replicas, {size >> 10:,} KiB per flush", replicating, size) for size in (CHUNK, 64 << 10, 8 << 10)),
]
