"""Times small flushes beside a latency load. A peak that the probe shares belongs to the disk or to the machine."""

import concurrent.futures
import contextlib
import os
import threading
import time
from collections.abc import Iterator
from typing import Any

from chronikbench.results import Metric
from chronikbench.scenarios import floor

INTERVAL_SECONDS, BLOCK = 0.02, b"x" * 4096
P99, LONGEST = Metric("flush probe p99", "ms"), Metric("flush probe, longest", "ms")
METRICS = (P99, LONGEST)


def time_flushes(descriptor: int, stop: threading.Event) -> list[float]:
    """Returns the milliseconds of at least one flush."""
    times: list[float] = []
    while not times or not stop.wait(INTERVAL_SECONDS):
        began = time.monotonic()
        os.pwrite(descriptor, BLOCK, 0)
        os.fdatasync(descriptor)
        times.append(1000 * (time.monotonic() - began))
    return times


@contextlib.contextmanager
def running(run: Any) -> Iterator[dict[str, float]]:
    """Yields a dictionary, which has the values of METRICS after the block."""
    figures: dict[str, float] = {}
    stop = threading.Event()
    with floor.prepared_file(run, len(BLOCK)) as file, concurrent.futures.ThreadPoolExecutor(1) as pool:
        probing = pool.submit(time_flushes, file.fileno(), stop)
        try:
            yield figures
        finally:
            stop.set()
        times = sorted(probing.result())
    figures.update({P99.name: times[len(times) * 99 // 100], LONGEST.name: times[-1]})
