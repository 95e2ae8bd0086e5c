"""Clusters continue from snapshots that were taken at different times, after a rollback or as clones."""

import contextlib
import json
import os
import re
import select
import shutil
import socket
import subprocess
import time

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from marks import restores_old_disks
from test_starting import wait_for_advice

pytestmark = [restores_old_disks, pytest.mark.kills, pytest.mark.timeout(400)]

# No copy that obeys this rate ends within a test.
HELD = {"replica_move_rate": 1}


def copy(source, target):
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


def snapshot(node):
    node.pause()
    copy(node.data, node.directory / "snapshot")
    node.resume()


def restore(cluster):
    for node in cluster.nodes:
        node.kill()
        copy(node.directory / "snapshot", node.data)


def mark(node, command, *arguments, status=0):
    line = [node.program, command, "--config", node.config, *map(str, arguments)]
    done = subprocess.run(line, capture_output=True, text=True, timeout=120, env=node.environment())
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def mark_and_start(cluster, command, *arguments):
    for node in cluster.nodes:
        if node.is_running():
            node.kill()
        mark(node, command, "--accept-loss", *arguments)
    cluster.start()


def ctl(node, *arguments):
    done = node.ctl(*arguments)
    assert done.returncode == 0, done.stdout + done.stderr


def create(cluster, topic, replicas):
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.create_topics([NewTopic(topic, 1, replica_assignment=[replicas])])[topic].result(60)
    cluster.wait_in_sync(topic)


def append(cluster, topic, word, partition=0):
    def is_acknowledged():
        with contextlib.suppress(OSError, KeyError), wire.Connection(cluster.leader(topic, partition).address) as connection:
            return connection.produce(topic, partition, wire.record_batch([f"<<{word}>>".encode()])).error == 0

    until(is_acknowledged, f"{topic}-{partition} accepts a record", 90)


def words(cluster, topic, partition=0):
    """The words of `append`, without those of retries. All replicas must have the same bytes."""
    begin, end = checker.wait_for_equal_bounds(cluster, topic, partition)
    (log,) = {bytes(log) for _, log in checker.read_replicas(cluster, topic, partition, begin, end)}
    return list(dict.fromkeys(word.decode() for word in re.findall(rb"<<(\w+)>>", log)))


def stagger(cluster, topic):
    """Takes a snapshot of each node, which proves that the earlier ones are outdated."""

    def positions(node):
        with contextlib.suppress(FileNotFoundError):
            return json.loads((node.data / "peers.json").read_text())

    for node in cluster.nodes:
        before = positions(node)
        append(cluster, topic, f"before{node.id}")
        checker.wait_for_equal_bounds(cluster, topic, 0)
        until(lambda node=node, before=before: positions(node) != before, "the node stores its peers' positions")
        snapshot(node)
    return [f"before{node.id}" for node in cluster.nodes]


def written_bytes(node):
    return float(re.search(r"^chronik_wal_written_bytes_total\S* (\S+)", node.admin("/metrics"), re.M)[1])


def test_a_rollback_reuses_the_logs_after_a_failed_start_and_can_be_repeated(topic):
    size = 16 << 20
    with clusters.Cluster(3, settings=HELD) as cluster:
        one = cluster.node(1)
        checker.filled(cluster, checker.create(cluster, topic), 1, size)
        expected, cluster_id = stagger(cluster, topic), one.identity()["cluster_id"]
        append(cluster, topic, "abandoned")
        mark(one, "mark-restored", "--accept-loss", status=1)
        restore(cluster)
        for node in (cluster.node(3), one):
            node.start()
        one.says("this node has lost acknowledged writes", 60)
        one.kill()

        identity, preview = one.identity(), mark(one, "mark-restored")
        assert "revocations and erasures" in preview and one.identity() == identity
        mark(one, "mark-restored", "--accept-loss")
        mark(one, "mark-restored", "--cancel")
        assert one.identity() == identity
        for word in ("once", "twice"):
            mark_and_start(cluster, "mark-restored")
            append(cluster, topic, word)
            assert max(map(written_bytes, cluster.nodes)) < size / 2
            cluster.wait_settled()
            expected.append(word)
            assert words(cluster, topic) == expected
        assert one.identity()["cluster_id"] == cluster_id
        until(lambda: "after a restore of snapshots" in one.ctl("events", "--object", "cluster").stdout, "it is an event", 60)
        assert not any("move step timed out" in node.log_text() for node in cluster.nodes), "a new voter was throttled"


def test_the_advice_of_recover_metadata_works_after_older_snapshots_have_served_without_marks(topic):
    def metadata_term(node):
        return int(re.search(r"of term (\d+)", mark(node, "mark-restored"))[1])

    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster:
        one, two, three = cluster.nodes
        checker.create(cluster, topic)
        append(cluster, topic, "early")
        checker.wait_for_equal_bounds(cluster, topic, 0)
        for node in one, two:
            node.kill()
        for node in one, two:
            copy(node.data, node.directory / "snapshot")
        cluster.start()
        checker.filled(cluster, checker.create(cluster, "abandoned"), 1, 8 << 20)
        for node in reversed(cluster.nodes):
            node.stop()
        for node in one, two:
            copy(node.directory / "snapshot", node.data)
        while metadata_term(one) <= metadata_term(three):
            for node in one, two:
                node.start()
            append(cluster, topic, "unmarked")
            for node in one, two:
                node.kill()
        for node in cluster.nodes:
            node.start()
        wait_for_advice(three, "lost on nodes 1, 2,")

        for node in three, one:
            node.stop()
            advice = mark(node, "recover-metadata", "--accept-loss", status=1)
            assert "`chronik-server mark-restored --accept-loss` on each" in advice
            node.start()
            wait_for_advice(node, "lost on nodes 1, 2,")
        mark_and_start(cluster, "mark-restored")
        append(cluster, topic, "new")
        cluster.wait_settled()
        assert words(cluster, topic) == ["early", "unmarked", "new"]


@pytest.mark.slow
def test_topics_replicas_and_offsets_may_change_between_the_snapshots():
    with clusters.Cluster(3, settings={"auto_rebalance": False}) as cluster:
        one, two, three = cluster.nodes
        for topic, replicas in {"short": [1], "moved": [2], "deleted": [1, 2, 3]}.items():
            create(cluster, topic, replicas)
            append(cluster, topic, "early")
        _, end = checker.bounds_at(one, "short", 0)
        snapshot(one)
        snapshot(two)
        cluster.wait_settled()
        cluster.move("moved", 0, [1])
        cluster.wait_moved("moved", 0, [1])
        ctl(three, "topic", "delete", "deleted", "--yes")
        create(cluster, "empty", [1, 2])
        create(cluster, "late", [1, 2, 3])
        for topic in ("short", "empty", "late"):
            append(cluster, topic, "late")
        group = {"bootstrap.servers": cluster.bootstrap, "group.id": "billing"}
        with contextlib.closing(Consumer(group)) as consumer:
            consumer.committed([TopicPartition("short", 0)], 60)
            consumer.commit(offsets=[TopicPartition("short", 0, end + 1)], asynchronous=False)
        for topic in ("late", "__consumer_offsets"):
            for partition in cluster.wait_in_sync(topic):
                checker.wait_for_equal_bounds(cluster, topic, partition)
        snapshot(three)
        restore(cluster)

        mark_and_start(cluster, "mark-restored")
        ctl(three, "topic", "undelete", "deleted", "--yes")
        cluster.wait_settled()
        expected = {"short": ["early"], "moved": ["early"], "deleted": ["early"], "empty": [], "late": ["late"]}
        for topic, kept in expected.items():
            append(cluster, topic, "new")
            assert words(cluster, topic) == [*kept, "new"], topic
        assert cluster.replicas("moved", 0) == [one]
        with contextlib.closing(Consumer(group)) as consumer:
            assert consumer.committed([TopicPartition("short", 0)], 60)[0].offset == end


@pytest.mark.slow
def test_a_log_of_another_history_is_copied_again_without_the_throttle(topic):
    """Two histories begin at the same snapshots, so they use the same terms. Node 1 is restored from the first."""
    size, first, other = 4 << 20, ["a1", "a2", "a3"], ["b1", "b2", "b3"]

    def write(history):
        """A replica stores its commit index with its next write."""
        for word in history:
            append(cluster, topic, word)
            checker.wait_for_equal_bounds(cluster, topic, 0)

    with clusters.Cluster(2, settings=HELD) as cluster:
        one, two = cluster.nodes
        create(cluster, topic, [1, 2])
        checker.filled(cluster, topic, 1, size)
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            copy(node.data, node.directory / "snapshot")
        cluster.start()
        write(first)
        two.kill()
        one.stop()
        copy(one.data, one.directory / "first")
        for node in cluster.nodes:
            copy(node.directory / "snapshot", node.data)
        cluster.start()
        write(other)
        one.kill()
        copy(one.directory / "first", one.data)

        mark_and_start(cluster, "mark-restored")
        append(cluster, topic, "new")
        cluster.wait_settled()
        assert words(cluster, topic) in ([*first, "new"], [*other, "new"])
        assert max(map(written_bytes, cluster.nodes)) > size / 2


def test_a_clone_runs_beside_its_original_and_never_contacts_it(topic):
    with clusters.Cluster(3) as original, contextlib.closing(clusters.Cluster(2)) as clone:
        create(original, "only-on-3", [3])
        expected = stagger(original, checker.create(original, topic))[:2]
        for node in clone.nodes:
            copy(original.node(node.id).directory / "snapshot", node.data)
        first = clone.node(1)
        (first.data / "admin.key").write_text("the original's")
        first.write_config([first, original.node(2)])
        assert "an address of the original" in mark(first, "mark-cloned", "--accept-loss", status=1)
        first.write_config(clone.nodes)
        assert "so they begin empty: only-on-3-0." in mark(first, "mark-cloned", "--lost", 3)

        # While the original is down, only the clone could connect to its ports.
        for node in original.nodes:
            node.kill()
        with contextlib.ExitStack() as stack:
            addresses = [node.at(service).split(":") for node in original.nodes for service in ("raft", "wal")]
            listeners = [stack.enter_context(socket.create_server((host, int(port)))) for host, port in addresses]
            mark_and_start(clone, "mark-cloned", "--lost", 3)
            clone.wait_settled()
            for node in clone.nodes:
                node.kill()
            clone.start()
            append(clone, topic, "drill")
            assert not select.select(listeners, [], [], 0)[0]
        original.start()
        append(original, topic, "real")
        assert words(clone, topic) == [*expected, "drill"]
        assert words(original, topic) == [*expected, "before3", "real"]
        (clone_id,) = {node.identity()["cluster_id"] for node in clone.nodes}
        assert clone_id != original.node(1).identity()["cluster_id"]
        assert not (first.data / "admin.key").exists()


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_a_large_cluster_accepts_writes_within_a_minute_of_the_command(topic):
    partitions, size = 200, int(os.environ.get("CHRONIK_SNAPSHOT_BYTES", 2 * 10**9))
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster:
        checker.create(cluster, topic, partitions)
        for _ in range(10):
            checker.filled(cluster, topic, partitions, size // 10)
        for node in cluster.nodes:
            for partition in range(partitions):
                append(cluster, topic, f"before{node.id}", partition)
            for partition in range(partitions):
                checker.wait_for_equal_bounds(cluster, topic, partition)
            snapshot(node)
        restore(cluster)
        os.sync()

        began = time.monotonic()
        mark_and_start(cluster, "mark-restored")
        for partition in range(partitions):
            append(cluster, topic, "new", partition)
        seconds = time.monotonic() - began
        print(f"{partitions} partitions with {size} bytes accept writes after {seconds:.1f} s")
        cluster.wait_settled()
        for partition in range(partitions):
            assert words(cluster, topic, partition) == ["before1", "before2", "before3", "new"]
        assert seconds < 60
