"""What the brokers paid for what they did: CPU, disk and memory, as every scenario with load reports them."""

import contextlib
import time

from chronikbench import threads
from chronikbench.process import ended_children_cpu_seconds
from chronikbench.results import Goal, Metric

from waiting import until

GB = 1e9
CPU_PER_GB_PRODUCED = Metric("CPU per GB produced", "s/GB", goals=(Goal("kafka", 0.2, at_least=False),))
CPU_PER_GB_CONSUMED = Metric("CPU per GB consumed", "s/GB")
DISK_PER_BYTE = Metric("disk bytes per byte and replica", "B/B", most=1.1)
MEMORY = Metric("memory of all nodes", "MB", goals=(Goal("kafka", 0.15, at_least=False),))
LARGEST = Metric("memory of the largest node", "MB")
GENERATOR = Metric("CPU per GB of the load generator", "s/GB")
OF_PRODUCING = (CPU_PER_GB_PRODUCED, DISK_PER_BYTE, MEMORY, GENERATOR)
BUSIEST = Metric("CPU per GB of the busiest thread", "s/GB", most=1)
BUSIEST_SHARE = Metric("that thread's share of its node", "%")
THREAD_LIMIT = Metric("estimated limit with a core for each thread", "MB/s", higher_is_better=True)
SWITCHES = Metric("context switches of all nodes per request", "")
REQUEST_SIZE = Metric("records per request", "")
OF_THREADS = (BUSIEST, BUSIEST_SHARE, THREAD_LIMIT, SWITCHES, REQUEST_SIZE)
REPLICAS = 3


# Followers may still write when a quorum has acknowledged: their work counts too. So does sorting, which can take minutes.
QUIET_SECONDS, QUIET_BYTES, QUIET_LIMIT = 0.5, 64 << 10, 600


class Spent:
    """What the nodes used between two moments, and the load generators that ended between them."""

    usage = None
    threads = ()  # of each node
    generator_seconds = 0.0


@contextlib.contextmanager
def spending(cluster):
    """Counts what the nodes use while the block runs, and until the last replica has written its share."""
    spent, before, generators_before = Spent(), cluster.usage(), ended_children_cpu_seconds()
    threads_before = cluster.threads_of_each()
    with cluster.watched():
        yield spent
        spent.generator_seconds = ended_children_cpu_seconds() - generators_before
        wait_written(cluster)
    spent.usage = cluster.usage().since(before)
    spent.threads = list(map(threads.between, threads_before, cluster.threads_of_each()))


def wait_written(cluster, seconds=QUIET_LIMIT):
    """Until the nodes write next to nothing any more."""
    written = cluster.usage().written_bytes

    def quiet():
        nonlocal written
        last, written = written, cluster.usage().written_bytes
        return written - last < QUIET_BYTES

    time.sleep(QUIET_SECONDS)
    until(quiet, "every replica has written its share", seconds, QUIET_SECONDS)


def of_producing(spent, produced_bytes):
    """The values of OF_PRODUCING; bytes are those of the records' values."""
    usage = spent.usage
    return {
        CPU_PER_GB_PRODUCED.name: usage.cpu_seconds / (produced_bytes / GB),
        DISK_PER_BYTE.name: usage.written_bytes / (produced_bytes * REPLICAS),
        MEMORY.name: usage.resident_bytes / 1e6,
        GENERATOR.name: spent.generator_seconds / (produced_bytes / GB),
    }


def of_threads(run, spent, done):
    """The values of OF_THREADS. Every node stores every byte. A remark lists the threads of the node with the busiest one."""
    node, gigabytes = max(spent.threads, key=lambda node: node[0].cpu_seconds), done.bytes / GB
    run.remark(f"{run.label}, {run.system}: CPU s/GB by thread: {threads.describe(node, gigabytes)}")
    return {
        BUSIEST.name: node[0].cpu_seconds / gigabytes,
        BUSIEST_SHARE.name: 100 * node[0].cpu_seconds / threads.total(node),
        THREAD_LIMIT.name: 1000 * gigabytes / node[0].cpu_seconds,
        SWITCHES.name: spent.usage.context_switches / done.requests,
        REQUEST_SIZE.name: done.records / done.requests,
    }
