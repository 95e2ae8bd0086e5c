"""Old records are sorted by partition, which makes them cheap to read. Segments can have a volume of their own."""

import concurrent.futures
import contextlib
import os
import re
import shutil
import subprocess
import time

import checker
import pytest
import wire
from cluster import UNHURRIED, Cluster, merged
from confluent_kafka import Consumer, KafkaException, TopicPartition
from waiting import until

MIB = 1 << 20
PARTITIONS, BATCHES = 8, 250
SETTINGS = merged(UNHURRIED, {"cluster.storage": {"wal_segment_size": 8 * MIB}, "scrub_interval_ms": 0})

pytestmark = pytest.mark.kills


def metric(node, name):
    found = re.search(rf"(?m)^{re.escape(name)} (\d+)$", node.admin("/metrics", key=None, timeout=30))
    return int(found[1]) if found else None


def disk_bytes(node, activity):
    return metric(node, f'chronik_disk_background_bytes_total{{activity="{activity}"}}')


def append(cluster, topic, partition, batches):
    """Appends each batch as a log entry of its own."""
    with wire.Connection(cluster.leader(topic, partition).address, timeout=60) as connection:
        for batch in batches:
            until(lambda batch=batch: connection.produce(topic, partition, batch, timeout_ms=50_000).error == 0, "it is taken")


def trickle(cluster, topic):
    """Writes single records of 100 bytes to all partitions at once. Returns the log of each partition."""
    checker.create(cluster, topic, PARTITIONS, replication=len(cluster.nodes))

    def write(partition):
        append(cluster, topic, partition, (wire.record_batch([b"%100d" % number]) for number in range(BATCHES)))

    with concurrent.futures.ThreadPoolExecutor(PARTITIONS) as pool:
        list(pool.map(write, range(PARTITIONS)))
    for partition in range(PARTITIONS):
        checker.wait_for_equal_bounds(cluster, topic, partition)
    return logs(cluster.nodes[0], topic)


def logs(node, topic, partitions=range(PARTITIONS)):
    def read():
        with contextlib.suppress(wire.KafkaError):
            if all(checker.bounds_at(node, topic, partition)[1] >= BATCHES for partition in partitions):
                return [wire.read_log(node.address, topic, partition, BATCHES) for partition in partitions]

    return until(read, f"node {node.id} serves the records")


def restart(cluster):
    """The newest WAL file is sealed afterwards, and no record is in memory."""
    for node in cluster.nodes:
        node.kill()
    cluster.start()


def segments(node, topic):
    files = node.admin("/admin/v1/storage")["files"]
    return [file for file in files if file["kind"] == "segment" and any(pin["topic"] == topic for pin in file["pinned_by"])]


def wait_sorted(node, topic):
    until(lambda: len(segments(node, topic)) >= PARTITIONS, f"node {node.id} has sorted the records")
    until(lambda: node.admin("/admin/v1/storage").get("unsorted_bytes") == 0, f"node {node.id} reports no backlog")


def evict(node):
    """Drops the node's files from the page cache."""
    for path in (node.data / "wal").rglob("*.*"):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.fsync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def replay_cost(node, topic):
    """The bytes that a replay of one partition takes from the disk."""
    evict(node)
    before = disk_bytes(node, "replay")
    logs(node, topic, [3])
    return disk_bytes(node, "replay") - before


@pytest.mark.smoke
def test_sorted_records_are_the_same_on_every_replica_and_on_a_new_one(topic):
    with Cluster(3, settings=SETTINGS) as cluster:
        written = trickle(cluster, topic)
        restart(cluster)
        for node in cluster.nodes:
            wait_sorted(node, topic)
            assert logs(node, topic) == written
            assert sum(file["live_bytes"] for file in segments(node, topic)) < 1.1 * sum(map(len, written))
        wiped = cluster.nodes[2]
        wiped.kill()
        cluster.wipe(wiped)
        wiped.start()
        cluster.wait_ready(wiped)
        assert logs(wiped, topic) == written


def test_records_are_sorted_once_sorting_is_enabled_and_a_replay_then_reads_only_them(topic):
    with Cluster(1, settings=merged(SETTINGS, {"sort_after_ms": 0})) as cluster:
        (node,), written = cluster.nodes, trickle(cluster, topic)
        restart(cluster)
        until(lambda: metric(node, 'chronik_task_success_age_seconds{task="sorting"}') is not None, "sorting was considered")
        scattered = replay_cost(node, topic)
        assert not segments(node, topic) and "unsorted_bytes" not in node.admin("/admin/v1/storage")
        del node.settings["sort_after_ms"]
        node.write_config(cluster.nodes)
        restart(cluster)
        wait_sorted(node, topic)
        restart(cluster)
        cost = replay_cost(node, topic)
        assert logs(node, topic) == written
        if not scattered:
            pytest.skip("this file system does not count reads")
        assert 0 < cost < 1.5 * len(written[3]) < scattered / 4


@pytest.mark.slow
def test_the_scrub_of_unsorted_records_keeps_to_its_rate_on_the_disk(topic):
    rate = 64 << 10
    with Cluster(1, settings=merged(SETTINGS, {"sort_after_ms": 0, "scrub_rate": rate})) as cluster:
        (node,) = cluster.nodes
        trickle(cluster, topic)
        restart(cluster)
        if not replay_cost(node, topic):
            pytest.skip("this file system does not count reads")
        began = time.monotonic()
        assert node.ctl("config", "set", "scrub_interval_ms=600000", "--yes").returncode == 0
        until(lambda: evict(node) or disk_bytes(node, "scrub") > 6 * rate, "the scrub has read for some seconds")
        # A busy machine can only lower the rate. The last piece has not had its pause yet.
        assert disk_bytes(node, "scrub") < rate * (time.monotonic() - began + 2)


def test_a_new_coordinator_has_the_commits_in_memory(topic):
    settings = {"leader_cache_bytes": 0, "sort_after_ms": 0, "auto_leader_rebalance": False}
    with Cluster(3, settings=merged(SETTINGS, settings, {"broker": {"offsets_topic_num_partitions": 1}})) as cluster:
        checker.create(cluster, topic)
        with contextlib.closing(Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "billing"})) as consumer:

            def committed():
                with contextlib.suppress(KafkaException):
                    return consumer.committed([TopicPartition(topic, 0)], 30)

            def takeover_cost(node):
                evict(node)
                before = disk_bytes(node, "internal")
                # After a restart, gossip can still show the ISR from before it.
                transfer = ("partition", "transfer-leader", "__consumer_offsets-0", "--to", node.id)
                until(lambda: node.ctl(*transfer).returncode == 0, f"{node} takes over")
                assert until(committed, "the new coordinator responds")[0].offset == 50
                return disk_bytes(node, "internal") - before

            until(committed, "the group has a coordinator")
            cluster.wait_in_sync("__consumer_offsets")
            for offset in range(1, 51):
                consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
            # These displace the commits from the cache of the newest records. They need another topic, because
            # the coordinator has the record at a committed offset read, to learn the age of the lag.
            checker.create(cluster, f"{topic}-later")
            checker.filled(cluster, f"{topic}-later", 1, 48 * MIB)
            follower, restarted = cluster.others(cluster.leader("__consumer_offsets"))
            assert takeover_cost(follower) == 0
            restarted.stop()
            restarted.start()
            cluster.wait_ready()
            cluster.wait_in_sync("__consumer_offsets")
            if not takeover_cost(restarted):
                pytest.skip("this file system does not count reads")


@pytest.mark.root
@pytest.mark.skipif(os.getuid() != 0, reason="only root can mount a small disk")
def test_a_small_wal_volume_passes_its_records_to_the_segment_volume(topic):
    cluster = Cluster(1, settings=merged(SETTINGS, {"cluster.storage": {"segment_dir": "records"}}))
    (node,) = cluster.nodes
    records, elsewhere = node.directory / "records", node.directory / "elsewhere"
    with contextlib.ExitStack() as undone:
        undone.callback(shutil.rmtree, cluster.directory, ignore_errors=True)
        node.data.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={128 * MIB}", "none", node.data], check=True)
        undone.callback(subprocess.run, ["umount", "--lazy", node.data], check=True)
        undone.enter_context(cluster)
        checker.create(cluster, topic, replication=1)
        append(cluster, topic, 0, [wire.record_batch([bytes(900_000)])] * 250)
        assert sum(path.stat().st_size for path in records.glob("*.seg")) > 80 * MIB
        assert metric(node, "chronik_disk_total_bytes") in (128 * MIB, shutil.disk_usage(records).total), "the fuller volume"

        node.kill()
        records.rename(elsewhere)
        node.start()
        node.ended()
        assert "Mount its volume" in node.log_text() and not records.exists()
        elsewhere.rename(records)
        cluster.start()
        assert len(list(wire.whole_batches(logs(node, topic, [0])[0]))) == 250
