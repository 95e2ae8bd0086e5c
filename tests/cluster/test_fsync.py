"""What an fsync could not write is on no disk, though the page cache has it: a node that starts again must not count on it."""

import contextlib
import os
import shutil
import subprocess

import checker
import cluster as clusters
import pytest
import wire
from marks import fails_writes

MIB = 1 << 20
TOPIC = "kept"

pytestmark = [fails_writes, pytest.mark.kills, pytest.mark.skipif(os.getuid() != 0, reason="only root can mount a disk that fails")]


def run(*command):
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


class FailingDisk:
    """A file system on blocks that have to be found in `below` when they are written. Once that is full, whoever wrote learns
    it from his fsync alone, as with a disk that fails."""

    def __init__(self, below, data):
        self.below, self.data = below, data

    def __enter__(self):
        self.below.mkdir()
        run("mount", "-t", "tmpfs", "-o", f"size={64 * MIB}", "none", self.below)
        image = self.below / "image"
        with open(image, "wb") as file:
            file.truncate(512 * MIB)
        run("mkfs.ext4", "-q", "-O", "^has_journal", "-E", "nodiscard", image)
        self.data.mkdir()
        self.mount()
        return self

    def __exit__(self, *_):
        for directory in (self.data, self.below):
            subprocess.run(["umount", "--lazy", directory], check=False)

    def mount(self):
        run("mount", "-o", "loop", self.below / "image", self.data)

    def forget_page_cache(self):
        run("umount", self.data)
        self.mount()

    @contextlib.contextmanager
    def failing(self):
        rest = self.below / "rest"
        with open(rest, "wb", buffering=0) as file, contextlib.suppress(OSError):
            for size in (MIB, 4096):
                with contextlib.suppress(OSError):
                    while file.write(bytes(size)):
                        pass
        yield
        rest.unlink()


def test_after_a_failed_fsync_a_node_has_what_its_disk_has():
    cluster = clusters.Cluster(1, settings=clusters.SMALL_FILES)
    (node,) = cluster.nodes
    with contextlib.ExitStack() as undone:
        undone.callback(shutil.rmtree, cluster.directory, ignore_errors=True)
        disk = undone.enter_context(FailingDisk(cluster.directory / "below", node.data))
        undone.enter_context(cluster)
        checker.create(cluster, TOPIC, replication=1)
        load = checker.filled(cluster, TOPIC, 1, 1 * MIB)
        acknowledged = checker.verify(load)
        with disk.failing():
            with wire.Connection(node.address) as connection, pytest.raises((OSError, wire.KafkaError)):
                while True:
                    connection.produce(TOPIC, 0, wire.record_batch([bytes(100_000)]))
            assert node.ended() != 0, "a node whose disk fails ends"
        cluster.start()
        counted = checker.bounds_at(node, TOPIC, 0)
        assert node.stop() == 0
        disk.forget_page_cache()
        cluster.start()
        assert checker.bounds_at(node, TOPIC, 0) == counted
        assert len(checker.read_all(cluster, TOPIC, 0, counted[1])) == counted[1] >= acknowledged
        assert "damage" not in node.log_text()
