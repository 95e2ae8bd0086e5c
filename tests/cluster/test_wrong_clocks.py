"""Nodes expire records, and date them, by the time that a majority of their clocks supports."""

import contextlib
import json
import pathlib
import time

import checker
import cluster as clusters
import linking
import pytest
import wire
from confluent_kafka import Consumer, TopicPartition
from waiting import until

DAY_MS = 24 * 60 * 60 * 1000
LIBRARY = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
QUICK = clusters.merged(clusters.UNHURRIED, {"retention_check_interval_ms": 200})

pytestmark = [pytest.mark.kills, pytest.mark.skipif(not LIBRARY, reason="needs libfaketime")]


class WithClock(clusters.Node):
    """A node whose date can be set while it runs."""

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.clock = self.directory / "clock"
        self.set_clock(0)

    def set_clock(self, days):
        new = self.clock.with_suffix(".new")
        new.write_text(f"{days:+}d\n")
        new.rename(self.clock)

    def environment(self):
        faked = {"LD_PRELOAD": str(LIBRARY), "FAKETIME_TIMESTAMP_FILE": str(self.clock), "FAKETIME_CACHE_DURATION": "1"}
        return super().environment() | faked | {"DONT_FAKE_MONOTONIC": "1"}


def now_ms():
    return int(time.time() * 1000)


def write(cluster, topic, age_days=0):
    batch = wire.record_batch([b"value"], now_ms() - age_days * DAY_MS)
    linking.append(cluster.leader(topic).address, topic, batch)


def wait_for_deletion(cluster, topic):
    """Returns the log's offsets once its first record is deleted."""

    def bounds():
        with contextlib.suppress(OSError, wire.KafkaError), wire.Connection(cluster.leader(topic).address) as connection:
            start, end = connection.bounds(topic, 0)
            return (start, end) if start > 0 else None
        return None

    return until(bounds, f"retention deletes from {topic}", 60)


def wait_for_finding(node, code, affected):
    def objects():
        return [it["objects"] for it in node.admin("/admin/v1/health?consistency=stale")["findings"] if it["code"] == code]

    until(lambda: objects() == [[f"node {it.id}" for it in affected]], lambda: f"{code} names {affected}: {objects()}", 60, 0.2)


def set_wrong(node, days):
    node.set_clock(days)
    wait_for_finding(node, "clock_skew", [node])


def deleted_topics(node):
    return {deleted["topic"]: deleted["deleted_at_ms"] for deleted in node.admin("/admin/v1/deleted-topics")["topics"]}


def test_a_clock_that_is_ahead_deletes_only_expired_records_until_a_majority_agrees(topic):
    later = f"{topic}-later"
    with clusters.Cluster(3, WithClock, QUICK) as three:
        for name in topic, later:
            checker.create(three, name, 1, config={"retention.ms": DAY_MS})
        wrong = three.leader(topic)
        set_wrong(wrong, 3650)
        write(three, topic, 2)
        write(three, topic)
        assert wait_for_deletion(three, topic) == (1, 2)

        write(three, later)
        three.others(wrong)[0].set_clock(3650)
        assert wait_for_deletion(three, later) == (1, 1)


@pytest.mark.parametrize("days", [-3650, 3650])
def test_one_of_two_nodes_starts_with_a_wrong_clock_and_stores_the_agreed_time(topic, days):
    with clusters.Cluster(3, WithClock, QUICK) as three:
        checker.create(three, topic, 1)
        wrong, stopped, _ = three.nodes
        wrong.stop()
        stopped.kill()
        wrong.set_clock(days)
        wrong.start()
        three.wait_ready(wrong)
        before = now_ms()
        assert wrong.ctl("topic", "delete", topic, "--yes").returncode == 0
        deleted_ms = until(lambda: deleted_topics(wrong).get(topic), "the topic can be undeleted")
        assert before - 1000 <= deleted_ms <= now_ms() + 1000


def stored_bound(node):
    file = node.data / "clock.json"
    return json.loads(file.read_text()) if file.exists() else {}


def days_ahead(cluster, node, topic):
    """The distance from the true time to the one by which the node dates a deletion."""
    checker.create(cluster, topic, 1, len(cluster.nodes))
    assert node.ctl("topic", "delete", topic, "--yes").returncode == 0
    return round((until(lambda: deleted_topics(node).get(topic), "the topic can be undeleted") - now_ms()) / DAY_MS)


@pytest.mark.slow
def test_a_majority_that_boots_decades_ago_does_not_date_anything_back(topic):
    with clusters.Cluster(3, WithClock, QUICK) as three:
        correct, *wrong = three.nodes
        until(lambda: all(map(stored_bound, three.nodes)), "all nodes have stored the time")
        for node in wrong:
            node.kill()
            node.set_clock(-20_000)
        (wrong[0].data / "clock.json").unlink()
        three.start()
        until(lambda: "clocks_behind" in linking.findings(three), "health reports the clocks", 60, 0.2)
        assert [days_ahead(three, node, f"{topic}-{node.id}") for node in (correct, *wrong)] == [0, 0, 0]
        for node in wrong:
            node.set_clock(0)
        until(lambda: "clocks_behind" not in linking.findings(three), "the finding ends", 60, 0.2)


@pytest.mark.slow
def test_one_correct_clock_dates_records_and_offsets_after_a_long_downtime(topic):
    settings = clusters.merged(QUICK, {"broker": {"offsets_topic_num_partitions": 1}})
    with contextlib.closing(clusters.Cluster(3, WithClock, settings)) as three:
        correct, *wrong = three.nodes
        for node in three.nodes:
            node.set_clock(-10)
        three.start()
        until(lambda: all(map(stored_bound, three.nodes)), "all nodes have stored the time")
        for node in three.nodes:
            node.kill()
        for node in three.nodes:
            node.set_clock(0 if node is correct else -20_000)
        three.start()
        assert [days_ahead(three, node, f"{topic}-{node.id}") for node in three.nodes] == [0, 0, 0]
        for node in three.nodes:
            for code in "clock_skew", "clocks_behind":
                wait_for_finding(node, code, wrong)

        stamped = checker.create(three, f"{topic}-stamped", 1, config={"message.timestamp.type": "LogAppendTime"})
        checker.create(three, topic, 1)
        with contextlib.closing(Consumer({"bootstrap.servers": three.bootstrap, "group.id": "billing"})) as consumer:
            consumer.committed([TopicPartition(topic, 0)], 60)
            consumer.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)
        # Nodes with wrong clocks lead all partitions from here on.
        correct.stop()
        names = topic, stamped, "__consumer_offsets"
        until(lambda: all(three.partitions(name)[0].leader in (2, 3) for name in names), "the leaders have changed")
        write(three, stamped)
        write(three, topic, 8)
        write(three, topic)
        for node in wrong:
            node.set_clock(0)
        assert wait_for_deletion(three, topic) == (1, 2)
        for name in stamped, "__consumer_offsets":
            start, end = checker.bounds_at(three.leader(name), name, 0)
            log = wire.read_log(three.leader(name).address, name, 0, end)
            max_timestamp_ms = int.from_bytes(log[35:43], "big")
            assert start == 0 and abs(max_timestamp_ms - now_ms()) < DAY_MS, name


def test_a_wrong_bound_outlives_a_restart_expires_nothing_and_can_be_discarded(topic):
    with clusters.Cluster(1, WithClock, QUICK) as one:
        (node,) = one.nodes
        node.set_clock(3650)
        until(lambda: stored_bound(node).get("time_ms", 0) > now_ms() + DAY_MS, "the node has stored the wrong time")
        node.kill()
        node.set_clock(0)
        one.start()
        until(lambda: "clock_epoch=1" in node.ctl("health").stdout, "health names the remedy", 60, 0.2)
        assert days_ahead(one, node, f"{topic}-before") == 3650

        # Both timestamps are valid only by the machine's clock.
        checker.create(one, topic, 1, 1, config={"retention.ms": DAY_MS, "message.timestamp.before.max.ms": 3 * DAY_MS})
        write(one, topic, 2)
        write(one, topic)
        assert wait_for_deletion(one, topic) == (1, 2)

        assert node.ctl("config", "set", "clock_epoch=1", "--yes").returncode == 0
        until(lambda: stored_bound(node)["epoch"] == 1, "the node has replaced the bound")
        assert days_ahead(one, node, f"{topic}-after") == 0
