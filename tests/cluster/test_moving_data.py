"""A copied data directory may have extra files, and one that lacks files can be completed after a start."""

import os
import pathlib
import re
import shutil
import subprocess

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from marks import damages_files

pytestmark = [damages_files, pytest.mark.kills, pytest.mark.timeout(300)]


def wal_files(directory):
    return sorted((directory / "wal").glob("*.wal"))


def contents(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file() and path.name != "LOCK"}


def append(node, topic, value):
    with wire.Connection(node.address) as connection:
        until(lambda: connection.produce(topic, 0, wire.record_batch([value])).error == 0, "a record is acknowledged")


def log_of(node, topic):
    return wire.read_log(node.address, topic, 0, checker.bounds_at(node, topic, 0)[1])


def start(cluster, node):
    node.start()
    cluster.wait_ready(node)


def fill_files(cluster, topic):
    """Writes to two WAL files of a single node, stops it, and returns the topic's log."""
    (node,) = cluster.nodes
    checker.create(cluster, topic, replication=1)
    append(node, topic, b"in the first file")
    node.stop()
    start(cluster, node)
    append(node, topic, b"in the second file")
    written = log_of(node, topic)
    node.stop()
    return written


def test_files_of_the_first_pass_are_harmless(topic, tmp_path):
    with clusters.Cluster(1, settings=clusters.merged(clusters.SMALL_FILES, {"erase_within_ms": 5000})) as cluster:
        (node,), copy = cluster.nodes, tmp_path / "copy"
        checker.create(cluster, topic, replication=1)
        append(node, topic, b"first")
        node.kill()
        shutil.copytree(node.data, copy)
        leftover = wal_files(copy)[-1]
        start(cluster, node)

        def has_deleted_later_files():
            append(node, topic, b"later")
            return int(wal_files(node.data)[0].stem, 16) > int(leftover.stem, 16) + 2

        until(has_deleted_later_files, "the records have moved to segments", 120)
        written = log_of(node, topic)
        node.stop()
        shutil.copytree(node.data, copy, dirs_exist_ok=True)
        shutil.rmtree(node.data)
        shutil.move(copy, node.data)
        start(cluster, node)
        assert log_of(node, topic) == written
        assert not (node.data / "wal" / leftover.name).exists()


@pytest.mark.smoke
def test_a_start_on_an_incomplete_copy_changes_nothing(topic, tmp_path):
    with clusters.Cluster(1, settings=clusters.SMALL_FILES) as cluster:
        (node,) = cluster.nodes
        written = fill_files(cluster, topic)
        for missing in [*wal_files(node.data), node.data / "identity.json", node.data / "wal"]:
            shutil.move(missing, tmp_path / "missing")
            before = contents(node.data)
            node.start()
            assert node.ended() == 1, missing
            preview = subprocess.run([node.program, "recover-metadata", "--config", node.config], timeout=60, check=False)
            assert preview.returncode in (0, 1), missing
            assert contents(node.data) == before, missing
            shutil.rmtree(missing, ignore_errors=True)
            shutil.move(tmp_path / "missing", missing)
        start(cluster, node)
        assert log_of(node, topic) == written


def test_a_copy_in_name_order_that_ends_before_the_newest_file_does_not_start(topic, tmp_path):
    with clusters.Cluster(1, settings=clusters.SMALL_FILES) as cluster:
        (node,), wal = cluster.nodes, cluster.node(1).data / "wal"
        written = fill_files(cluster, topic)
        newest = wal_files(node.data)[-1]
        for path in [path for path in wal.iterdir() if path >= newest]:
            shutil.move(path, tmp_path)
        before = contents(node.data)
        node.start()
        assert node.ended() == 1
        assert contents(node.data) == before
        shutil.move(tmp_path / newest.name, wal)
        (wal / "TAIL").touch()
        start(cluster, node)
        assert log_of(node, topic) == written


def test_the_recovery_commands_name_missing_files(topic, tmp_path):
    with clusters.Cluster(1, settings=clusters.SMALL_FILES) as cluster:
        (node,) = cluster.nodes
        written = fill_files(cluster, topic)

        def output(*words):
            return subprocess.check_output([node.program, *words, "--config", node.config], text=True, timeout=60)

        assert "incomplete" not in output("mark-restored")
        for missing in reversed(wal_files(node.data)):
            shutil.move(missing, tmp_path / "missing")
            if not node.identity().get("snapshot_mark"):
                assert missing.name in output("recover-metadata")
            for words in ["mark-cloned"], ["mark-restored"], ["mark-restored", "--accept-loss"]:
                assert missing.name in output(*words), words
            shutil.move(tmp_path / "missing", missing)
        start(cluster, node)
        cluster.wait_settled()
        assert log_of(node, topic) == written


def test_the_second_pass_of_the_runbook_replaces_unfinished_files(tmp_path):
    page = (pathlib.Path(__file__).parents[2] / "docs/nodes/moving-data.md").read_text()
    second_pass = re.search(r"until it has ended\n(.*?)^mv ", page, re.S | re.M)[1]
    original, copy = tmp_path / "data2/wal/1.wal", tmp_path / "moved2/wal/1.wal"
    for file, content in (original, "records"), (copy, "rec"):
        file.parent.mkdir(parents=True)
        file.write_text(content)
    os.utime(original, (0, 0))
    # A sync of the whole file system would stall the nodes of other tests.
    subprocess.run(["bash", "-ec", "sync() { :; }\n" + second_pass], cwd=tmp_path, check=True, timeout=60)
    assert copy.read_text() == "records"


def test_the_original_restores_an_unreplicated_partition_after_a_rebuild(topic, tmp_path):
    with clusters.Cluster(3, settings=clusters.SMALL_FILES) as cluster:
        checker.create(cluster, topic, partitions=1, replication=1)
        node = cluster.node(cluster.partitions(topic)[0].leader)
        append(node, topic, b"in the first file")
        node.stop()
        start(cluster, node)
        append(node, topic, b"in the second file")
        written = log_of(node, topic)
        node.stop()
        shutil.copytree(node.data, tmp_path / "original")
        wal_files(node.data)[-1].unlink()
        node.start()
        until(lambda: node.ctl("recover", "-o", "name").stdout.count(topic), "the cluster has given up the replica")
        node.stop()
        shutil.rmtree(node.data)
        shutil.copytree(tmp_path / "original", node.data)
        node.start()
        until(lambda: node.ctl("recover", "--accept-loss", "--yes").returncode == 0, "the partition is recovered")
        cluster.wait_settled()
        assert log_of(node, topic) == written
