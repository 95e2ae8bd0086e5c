"""Very many partitions of which few are used: what they cost at rest, and what it takes to lose a node and to get it back."""

import functools
import time

from chronikbench import calls
from chronikbench.results import Case, Metric
from chronikbench.scenarios import failover, silence, topics

import wire
from waiting import until

PER_TOPIC, BUSY = 10_000, 12
LIMIT = 600
SETTLE_SECONDS = 15  # until all have fallen asleep, and their memory is given back
REST_SECONDS = 120  # some background work goes through all partitions once a minute
CREATED = Metric("until all are created and in sync", "s")
CPU = Metric("CPU of the busiest node at rest", "% of a core", most=5)
MEMORY = Metric("memory of the largest node at rest", "MB", most=1000)
PER_REPLICA = Metric("memory of a replica at rest", "kB", most=8)
WOKEN = Metric("a record to a sleeping partition: median", "ms")
BUSY_LED = Metric("kill -9: until the busy partitions take records", "s", most=1)
ALL_LED = Metric("kill -9: until all partitions are led", "s")
SERVES = Metric("start of the killed node: until it serves", "s", most=10)
IN_SYNC = Metric("start of the killed node: until all is in sync", "s")


def resting(partitions, run):
    names = [f"resting-{number}" for number in range(partitions // PER_TOPIC)]
    with run.fresh_cluster() as cluster:
        topics.make(run, cluster, failover.TOPIC, BUSY)
        empty = largest(cluster)
        values = {CREATED.name: seconds_for(lambda: [calls.create_topic(cluster, name, PER_TOPIC, LIMIT) for name in names])}
        for name in names:
            until(lambda name=name: is_led_as_preferred(cluster, name), f"the preferred leaders lead {name}", LIMIT, 2)
        time.sleep(SETTLE_SECONDS)
        before = cluster.usage_of_each()
        time.sleep(REST_SECONDS)
        used = max(now.since(then).cpu_seconds for now, then in zip(cluster.usage_of_each(), before))
        values[CPU.name] = 100 * used / REST_SECONDS
        values[MEMORY.name] = largest(cluster) / 1e6
        values[PER_REPLICA.name] = (largest(cluster) - empty) / partitions / 1e3
        values[WOKEN.name] = 1000 * sorted(write_to_each(cluster, names[0], 101))[50]

        write_to_each(cluster, failover.TOPIC, BUSY)
        victim, killed = failover.leader_to_kill(cluster, 0), time.monotonic()
        values[BUSY_LED.name] = max(failover.kill_and_wait(cluster, victim))
        for name in names:
            left = functools.partial(silence.not_taken_over, victim, cluster.others(victim), PER_TOPIC, name)
            until(lambda left=left: not left(), left, LIMIT, 1)
        values[ALL_LED.name] = time.monotonic() - killed

        values[SERVES.name] = seconds_for(lambda: (victim.start(), cluster.wait_ready()))
        values[IN_SYNC.name] = values[SERVES.name] + seconds_for(lambda: [calls.wait_in_sync(cluster, name, PER_TOPIC, LIMIT) for name in names])
    return values


def is_led_as_preferred(cluster, topic):
    return all(partition.leader == partition.replicas[0] for partition in calls.metadata(cluster.nodes[0], topic).partitions.values())


def largest(cluster):
    return max(usage.resident_bytes for usage in cluster.usage_of_each())


def seconds_for(act):
    began = time.monotonic()
    act()
    return time.monotonic() - began


def write_to_each(cluster, topic, count):
    """One record to each of the first partitions, at its leader; the seconds that each took."""
    seen, took = calls.metadata(cluster.nodes[0], topic), []
    for index in range(count):
        with wire.Connection(seen.brokers[seen.partitions[index].leader]) as connection:
            began = time.monotonic()
            if code := calls.try_produce(connection, topic, index):
                raise wire.KafkaError(f"Produce to {topic}-{index}", code)
            took.append(time.monotonic() - began)
    return took


METRICS = (CREATED, CPU, MEMORY, PER_REPLICA, WOKEN, BUSY_LED, ALL_LED, SERVES, IN_SYNC)
CASES = [
    Case("resting", f"{count:,} partitions", METRICS, functools.partial(resting, count), only_chronik=True) for count in (10_000, 40_000, 100_000)
]
