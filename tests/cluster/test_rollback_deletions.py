"""What was deleted, erased or revoked stays so when disks go back in time."""

import json
from urllib.error import HTTPError

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka import Producer
from marks import restores_old_disks
from test_chronikctl import ctl, ctl_json
from test_purge import SECRET, is_on_disk
from test_snapshots import append, copy, create, mark, mark_and_start, restore, snapshot

pytestmark = [restores_old_disks, pytest.mark.kills, pytest.mark.timeout(400)]

SETTINGS = clusters.merged(clusters.SMALL_FILES, clusters.UNHURRIED, {"retention_check_interval_ms": 500})
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "1000", "delete.retention.ms": "1000", "min.cleanable.dirty.ratio": "0"}


def write_secret(cluster, topic):
    """Leaves the record in a WAL file of each node that live records keep."""
    create(cluster, topic, [node.id for node in cluster.nodes])
    create(cluster, f"{topic}-kept", [node.id for node in cluster.nodes])
    append(cluster, topic, SECRET.decode())
    checker.filled(cluster, f"{topic}-kept", 1, 1 << 20)
    until(lambda: all(map(is_on_disk, cluster.nodes)), "every node has the record")


def purge(cluster, topic):
    ctl(cluster.nodes[0], f"topic delete {topic} --yes")
    ctl(cluster.nodes[0], f"topic purge {topic} --yes")
    assert not any(map(is_on_disk, cluster.nodes))


def test_keys_that_were_deleted_between_the_snapshots_do_not_return(topic):
    def write(prefix, value):
        for number in range(6):
            producer.produce(topic, key=f"{prefix}-{number}", value=value)
            assert producer.flush(60) == 0

    def logs():
        begin, end = checker.wait_for_equal_bounds(cluster, topic, 0)
        return [wire.read_log(node.address, topic, 0, end, begin) for node in cluster.nodes]

    with clusters.Cluster(3, settings=SETTINGS) as cluster:
        one, *older = cluster.nodes
        checker.create(cluster, topic, config=COMPACTED)
        producer = Producer({"bootstrap.servers": cluster.bootstrap})
        write("deleted", "value")
        write("kept", "value")
        assert all(b"deleted-0" in log for log in logs())
        for node in older:
            snapshot(node)
        write("deleted", None)
        write("new", "value")
        until(lambda: not any(b"deleted" in log for log in logs()), "compaction removes the tombstones", 120, 0.5)
        snapshot(one)
        restore(cluster)

        mark_and_start(cluster, "mark-restored")
        cluster.wait_settled()
        for log in logs():
            assert b"deleted" not in log and b"kept-0" in log and b"new-5" in log
        events = ctl_json(one, "events --limit 1000")["events"]
        assert "replica_damaged" not in {event["kind"] for event in events}, "a restored log is not corrupt"


def test_a_purge_between_the_snapshots_is_repeated_on_the_older_ones(topic):
    with clusters.Cluster(3, settings=SETTINGS) as cluster:
        one, *older = cluster.nodes
        write_secret(cluster, topic)
        for node in older:
            snapshot(node)
        purge(cluster, topic)
        snapshot(one)
        restore(cluster)
        assert all(map(is_on_disk, older))

        mark_and_start(cluster, "mark-restored")
        ctl(one, f"topic purge {topic} --yes")
        assert not any(map(is_on_disk, cluster.nodes))


def test_a_rollback_repeats_the_revocations_and_erasures_that_the_archive_records(topic, tmp_path):
    def is_valid(key):
        try:
            return bool(node.admin("/admin/v1/topics", key=key))
        except HTTPError as error:
            return error.code != 401

    def archived():
        objects = sorted(path for path in store.glob("*/settings/*") if path.name.isdigit())
        return objects and json.loads(objects[-1].read_text())

    def users():
        return ctl(node, "user list -o name").split()

    store = tmp_path / "store"
    store.mkdir()
    settings = clusters.merged(SETTINGS, {"object_store": {"backend": "local", "bucket": str(store)}})
    with clusters.Cluster(1, settings=settings) as cluster:
        (node,) = cluster.nodes
        leaked, kept = (ctl_json(node, f"key create {name} --role read") for name in ("leaked", "kept"))
        ctl(node, "user create leaver")
        ctl(node, "user create stayer")
        write_secret(cluster, topic)
        until(archived, "the archive has begun", 60)
        node.stop()
        copy(node.data, node.directory / "snapshot")
        cluster.start()
        ctl(node, f"key revoke {leaked['id']} --yes")
        ctl(node, "user delete leaver --yes")
        purge(cluster, topic)
        until(lambda: archived()["revocations"]["erased_topics"], "the purge is archived", 60)

        restore(cluster)
        assert "repeats them before it serves" in mark(node, "mark-restored", "--accept-loss")
        store.rename(tmp_path / "unmounted")
        node.start()
        node.says("with --ignore-archive", 60)
        assert not node.health()
        (tmp_path / "unmounted").rename(store)
        cluster.wait_ready(node)
        assert (is_valid(leaked["secret"]), is_valid(kept["secret"]), users()) == (False, True, ["stayer"])
        assert topic not in ctl(node, "topic list -o name").split()
        until(lambda: not is_on_disk(node), "the record is erased again", 60)

        restore(cluster)
        mark_and_start(cluster, "mark-restored", "--ignore-archive")
        assert is_valid(leaked["secret"]) and users() == ["leaver", "stayer"] and is_on_disk(node)
        assert topic in ctl(node, "topic list -o name").split()
