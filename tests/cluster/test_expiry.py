"""The time limits of docs/retention.md hold on idle nodes, across restarts and on linked topics."""

import contextlib
import time

import checker
import cluster as clusters
import linking
import pytest
import wire
from waiting import until

DAY_MS = 24 * 60 * 60 * 1000
QUICK = clusters.merged(clusters.SMALL_FILES, clusters.UNHURRIED, {"retention_check_interval_ms": 200})

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


def write(cluster, topic, value, age_ms=0):
    batch = wire.record_batch([value], int(time.time() * 1000) - age_ms)
    linking.append(cluster.leader(topic).address, topic, batch)


def wait_bounds(cluster, topic, bounds):
    def has_bounds():
        with contextlib.suppress(OSError, wire.KafkaError), wire.Connection(cluster.leader(topic).address) as connection:
            return connection.bounds(topic, 0) == bounds
        return False

    until(has_bounds, f"{topic} has the offsets {bounds}", 60)


def is_stored(node, value):
    while True:
        # If a file vanishes, its records may have moved to one that was not listed.
        with contextlib.suppress(FileNotFoundError):
            return any(value in path.read_bytes() for path in sorted(node.data.rglob("*")) if not path.is_dir())


def expire_one_of_two(cluster, topic):
    checker.create(cluster, topic, 1, 1, config={"retention.ms": DAY_MS})
    write(cluster, topic, b"the expired value", 2 * DAY_MS)
    write(cluster, topic, b"the live value")
    wait_bounds(cluster, topic, (1, 2))


def test_expired_bytes_leave_an_idle_node(topic):
    with clusters.Cluster(1, settings=clusters.merged(QUICK, {"erase_within_ms": 2000, "undelete_within_ms": 0})) as one:
        expire_one_of_two(one, topic)
        until(lambda: not is_stored(one.nodes[0], b"the expired value"), "the bytes are erased", 60, 0.2)
        until(lambda: is_stored(one.nodes[0], b"the live value"), "the search finds the live record")
        assert linking.values(one, topic) == [(1, "the live value")]


@pytest.mark.slow
def test_restarts_do_not_postpone_the_erasure(topic):
    with clusters.Cluster(1, settings=clusters.merged(QUICK, {"erase_within_ms": 20_000, "undelete_within_ms": 0})) as one:
        expire_one_of_two(one, topic)

        def is_erased_at_a_restart():
            one.nodes[0].kill()
            is_erased = not is_stored(one.nodes[0], b"the expired value")
            one.start()
            return is_erased

        until(is_erased_at_a_restart, "the bytes are erased", 90, 3)
        assert linking.values(one, topic) == [(1, "the live value")]


@pytest.mark.slow
def test_a_copy_applies_its_own_retention_if_that_is_shorter_or_the_link_is_paused(topic, tmp_path):
    shortened, paused = f"{topic}-shortened", f"{topic}-paused"
    with linking.running_source("chronik", tmp_path) as source, clusters.Cluster(1, settings=QUICK) as one:
        source.create([shortened], config={"retention.ms": "-1"})
        source.create([paused], config={"retention.ms": "30000", "segment.ms": "1000"})
        with linking.Link(one, source, topic) as link:
            for name in (shortened, paused):
                linking.append(source.bootstrap, name, wire.record_batch([b"value"]))
                link.wait_copied(name)
            linking.ctl(one, "topic", "alter", shortened, "--set", "retention.ms=1000", "--yes")
            wait_bounds(one, shortened, (1, 1))
            link("pause")
            wait_bounds(one, paused, (1, 1))
            link("resume")
            linking.append(source.bootstrap, paused, wire.record_batch([b"later"]))
            wait_bounds(one, paused, (1, 2))
