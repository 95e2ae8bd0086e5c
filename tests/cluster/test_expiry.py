"""The time limits of docs/data/retention.md hold on idle nodes, across restarts and on linked topics."""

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


class Adjustable(clusters.Node):
    """A node with further environment variables."""

    extra = None

    def environment(self):
        return super().environment() | (self.extra or {})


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


def set_retention(cluster, topic, ms):
    linking.ctl(cluster, "topic", "alter", topic, "--set", f"retention.ms={ms}", "--yes")


def undelete(cluster, topic):
    set_retention(cluster, topic, -1)
    until(lambda: cluster.any_node().ctl("topic", "undelete", topic, "--records").returncode == 0, "the undeletion", 60, 0.5)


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


def test_records_with_timestamps_in_seconds_age_from_their_arrival(topic):
    with clusters.Cluster(1, settings=QUICK) as one:
        checker.create(one, topic, 1, 1, config={"retention.ms": DAY_MS})
        write(one, topic, b"overdue", 2 * DAY_MS)
        linking.append(one.bootstrap, topic, wire.record_batch([b"in seconds"], int(time.time())))
        wait_bounds(one, topic, (1, 2))
        expire_one_of_two(one, f"{topic}-witness")
        assert linking.ctl(one, "topic", "trim", topic, "--before-time", "1h", "--yes")["records"] == 0
        assert linking.values(one, topic) == [(1, "in seconds")]
        set_retention(one, topic, 1)
        wait_bounds(one, topic, (2, 2))


def test_what_a_shorter_default_retention_deletes_can_be_undeleted(topic):
    with clusters.Cluster(1, settings=QUICK) as one:
        checker.create(one, topic, 1, 1)
        linking.ctl(one, "config", "set", f"log.retention.ms={30 * DAY_MS}", "--yes")
        write(one, topic, b"value", 20 * DAY_MS)
        linking.ctl(one, "config", "set", f"log.retention.ms={10 * DAY_MS}", "--yes")
        wait_bounds(one, topic, (1, 1))
        undelete(one, topic)
        wait_bounds(one, topic, (0, 1))


def test_a_new_leader_continues_the_period_for_undeletion(topic):
    with clusters.Cluster(3, settings=QUICK) as three:
        checker.create(three, topic, config={"retention.ms": -1})
        write(three, topic, b"first", 2 * DAY_MS)
        set_retention(three, topic, DAY_MS)
        wait_bounds(three, topic, (1, 1))
        three.leader(topic).stop()
        write(three, topic, b"second", 2 * DAY_MS)
        wait_bounds(three, topic, (2, 2))
        undelete(three, topic)
        wait_bounds(three, topic, (0, 2))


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
    shortened, paused, unset = f"{topic}-shortened", f"{topic}-paused", f"{topic}-unset"
    with linking.running_source("chronik", tmp_path) as source, clusters.Cluster(1, Adjustable, QUICK) as one:
        source.create([shortened], config={"retention.ms": "-1"})
        source.create([paused], config={"retention.ms": "30000", "segment.ms": "1000"})
        source.create([unset])
        with linking.Link(one, source, topic) as link:
            for name in (unset, shortened, paused):
                linking.append(source.bootstrap, name, wire.record_batch([b"value"]))
                link.wait_copied(name)
            set_retention(one, shortened, 1000)
            wait_bounds(one, shortened, (1, 1))
            link("pause")
            one.nodes[0].stop()
            one.nodes[0].extra = {"CHRONIK_LOG_RETENTION_MS": "1000"}
            one.start()
            wait_bounds(one, paused, (1, 1))
            assert linking.values(one, unset) == [(0, "value")], "a lower default here deletes nothing"
            link("resume")
            linking.append(source.bootstrap, paused, wire.record_batch([b"later"]))
            wait_bounds(one, paused, (1, 2))


@pytest.mark.slow
def test_what_expired_here_during_a_pause_returns_if_the_source_still_has_it(topic, tmp_path):
    # The source deletes nothing, because it cannot archive.
    lazy = clusters.merged(clusters.UNHURRIED, {"object_store": {"backend": "local", "bucket": str(tmp_path / "missing")}})
    with clusters.Cluster(1, settings=lazy) as old, clusters.Cluster(1, settings=QUICK) as one:
        source = linking.Source(old.nodes[0], old.start)
        source.create([topic], config={"retention.ms": "1000"})
        write(old, topic, b"value", DAY_MS)
        with linking.Link(one, source, topic) as link:
            link.wait_copied(topic)
            link("pause")
            wait_bounds(one, topic, (1, 1))
            link("resume")
            wait_bounds(one, topic, (0, 1))
            assert link.promote()["promoted"]
