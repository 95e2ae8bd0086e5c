"""Clusters that have worked: under load before anything counts, then the same processes for all cases of a scenario.

Kafka takes minutes until its JIT compiler has done its work. While it is another system's turn, the processes are stopped: an
idle Kafka takes a quarter of a core. Must never: warm Kafka up less than Chronik.
"""

import contextlib
import time

from chronikbench import calls
from chronikbench.load import perf_tools

TOPIC, PARTITIONS, SIZE = "load", 10, 1000
RUN_SECONDS = 12
FIRST_RATE, LEAST_RECORDS = 1000, 2000
RUNS_ALIKE, ALIKE = 3, 0.05


def stands_still(rates):
    """Whether the last runs of a warm-up were alike: what is still being compiled gets faster from run to run."""
    last = rates[-RUNS_ALIKE:]
    return len(last) == RUNS_ALIKE and min(last) >= (1 - ALIKE) * max(last)


def warm_up(cluster, settings):
    """Loads a cluster until its throughput stands still, or for so long; what was done, in words."""
    calls.create_topic(cluster, TOPIC, PARTITIONS)
    began, rates = time.monotonic(), []
    while not stands_still(rates) and (left := began + settings.warm_seconds - time.monotonic()) > 0:
        rate = rates[-1] if rates else FIRST_RATE
        records = max(int(rate * min(RUN_SECONDS, left)), LEAST_RECORDS)
        rates.append(perf_tools.produce(cluster, TOPIC, records, SIZE, settings.throughput_limit))
    course = ", ".join(f"{rate * SIZE / 1e6:.1f}" for rate in rates)
    return f"under load for {time.monotonic() - began:.0f} s before anything counted: {course} MB/s"


class WarmClusters:
    """The clusters of a scenario, one of each system; all but the one that is lent are stopped."""

    def __init__(self):
        self.kept = {}

    @contextlib.contextmanager
    def lend(self, run, system, warm=None):
        """The system's cluster, ready. One in which a case failed is not used again: the next case gets a new one."""
        is_new = system not in self.kept
        if is_new:
            self.kept[system] = run.make_cluster(system)
        cluster = self.kept[system]
        try:
            if is_new:
                cluster.prepare()
                cluster.start()
                cluster.wait_ready()
                run.remark(f"{run.label}: {system} was {(warm or warm_up)(cluster, run.settings)}")
            else:
                cluster.resume()
            yield cluster
            cluster.pause()
        except Exception:
            run.save_logs(cluster)
            self.kept.pop(system).close()
            raise

    def close(self):
        while self.kept:
            self.kept.popitem()[1].close()
