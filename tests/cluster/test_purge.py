"""`chronikctl topic purge`: no file of a node or of the archive has the records of a deleted topic afterwards."""

import os
import shutil

import checker
import cluster as clusters
import pytest
import s3
from cluster import until
from marks import fails_writes
from sessions import keep, literals, prompt, session
from test_chronikctl import ctl, ctl_json
from test_disk import MIB, delete, others_fill, refusing, small_disks
from test_records import create, run, values

pytestmark = pytest.mark.timeout(240)

SECRET, PUBLIC = b"record-to-erase", b"record-to-keep"
DENIED, TIMED_OUT = 4, 11
needs_root = pytest.mark.skipif(os.getuid() != 0, reason="only root can mount a small disk")


def is_on_disk(node):
    while True:
        try:
            return any(SECRET in path.read_bytes() for path in node.data.rglob("*") if path.is_file())
        except FileNotFoundError:
            continue  # Its records may have moved to a new file.


def is_archived(store, value):
    return any(value in body for body, _ in list(store.objects.values()))


@session("topic purge")
def test_a_deleted_topic_leaves_the_archive_and_every_disk_also_of_a_node_that_was_down(tmp_path):
    settings = clusters.merged(clusters.SMALL_FILES, clusters.UNHURRIED)
    with s3.Store() as store, clusters.Cluster(3, settings=clusters.merged(settings, store.settings)) as cluster:
        first, second, down = cluster.nodes
        for topic, value in [("people", SECRET), ("orders", PUBLIC)]:
            create(cluster, topic)
            run(cluster, "produce", topic, stdin=value)
        assert b"is not deleted" in run(cluster, "purge", "people", "--yes", code=1).stderr
        operator = ctl(first, "key create robot --role operator -o name").strip()
        until(lambda: is_archived(store, SECRET) and all(map(is_on_disk, cluster.nodes)), "the record is everywhere")
        ctl(first, "topic delete people --yes")
        assert b"topic purge people" in run(cluster, "delete", "people", "--permanent", "--yes", code=1).stderr
        create(cluster, "people")
        run(cluster, "produce", "people", stdin=PUBLIC)
        run(cluster, "purge", "people", "--yes", key=operator, code=DENIED)
        ctl(first, "topic purge people --dry-run")
        assert ctl(first, "topic list --deleted -o name") == "people\n"

        down.stop()
        cluster.metadata_leader()
        assert "not erased yet" in ctl(first, "topic purge people --yes --timeout 1", TIMED_OUT)
        until(lambda: cluster.request("/admin/v1/erasures/people")["topics"][0]["pending_nodes"] == [3], "the others confirm")
        assert [is_on_disk(node) for node in (first, second, down)] == [False, False, True]
        until(lambda: not is_archived(store, SECRET), "the archive does not wait for the node")

        cluster.start()
        assert ctl_json(first, "topic purge people --yes")["topics"][0]["state"] == "erased"
        assert not is_on_disk(down) and not is_archived(store, SECRET)
        assert values(cluster, "consume", "orders") == values(cluster, "consume", "people") == [PUBLIC.decode()]

        ctl(first, "topic delete orders --permanent --yes")
        with prompt(cluster, tmp_path) as terminal:
            terminal.begin("chronikctl topic purge orders")
            terminal.answer("Type orders to confirm:", "orders")
            keep("topic purge", [terminal.shot(), terminal.run("chronikctl topic purge order")], literals(cluster, tmp_path))


@needs_root
@pytest.mark.slow
@fails_writes
def test_a_topic_is_erased_from_the_disks_that_it_has_filled():
    with small_disks() as cluster:
        create(cluster, "people")
        create(cluster, "orders")
        run(cluster, "produce", "orders", stdin=PUBLIC)
        flood = cluster.directory / "flood"
        flood.write_bytes((SECRET * 10_000 + b"\n") * 900)
        assert cluster.node(1).ctl("topic", "produce", "people", "--file", flood, "--timeout", 2).returncode
        until(lambda: refusing(cluster), "the disks are full")
        delete(cluster, "people")
        ctl(cluster.node(1), "topic purge people --yes")
        assert not any(map(is_on_disk, cluster.nodes))
        run(cluster, "produce", "orders", stdin=PUBLIC)
        assert len(values(cluster, "consume", "orders")) == 2


@needs_root
@pytest.mark.slow
@fails_writes
def test_two_files_of_free_space_suffice_on_a_disk_that_another_program_has_filled():
    with small_disks() as cluster:
        create(cluster, "people")
        create(cluster, "orders")
        for _ in range(20):
            run(cluster, "produce", "people", stdin=(SECRET * 10_000 + b"\n") * 12)
            run(cluster, "produce", "orders", stdin=PUBLIC * 10_000)
        with others_fill(*cluster.nodes):
            until(lambda: len(refusing(cluster)) == 3, "all nodes reject records")
            delete(cluster, "people")
            for foreign in (node.data / "foreign" for node in cluster.nodes):
                os.truncate(foreign, foreign.stat().st_size - 8 * MIB)
            ctl(cluster.node(1), "topic purge people --yes")
            assert not any(map(is_on_disk, cluster.nodes))
            assert all(shutil.disk_usage(node.data).free > 20 * MIB for node in cluster.nodes)
            assert len(values(cluster, "consume", "orders")) == 20


@needs_root
@pytest.mark.slow
@fails_writes
def test_a_low_disk_gives_up_a_large_deleted_topic_and_keeps_a_small_one():
    with small_disks({"health": {"disk_low_percent": 99}}) as cluster:
        node = cluster.node(1)
        create(cluster, "small")
        create(cluster, "large")
        checker.filled(cluster, "large", 1, 24 * MIB)
        before = shutil.disk_usage(node.data).free
        delete(cluster, "small")
        delete(cluster, "large")
        until(lambda: shutil.disk_usage(node.data).free > before + 12 * MIB, "the space is free", 60)
        assert ctl(node, "topic list --deleted -o name") == "small\n"
