"""`backup verify` names corrupt and missing objects, and a restore reports the records that it skips."""

import json

import checker
import cluster as clusters
import pytest
import queues
import wire
from waiting import until

SECONDS = 60
VALUES = ["apple", "banana", "cherry"]
TIERED = {"remote.storage.enable": "true", "local.retention.ms": 1, "segment.ms": 1000}


class Archived:
    """A tiered topic with one replica, whose records are in one segment of the archive and no longer on the disk."""

    def __init__(self, cluster, root, topic):
        self.cluster, self.topic = cluster, checker.create(cluster, topic, 1, 1, config=TIERED)
        self.node = cluster.leader(topic)
        queues.produce({"bootstrap.servers": cluster.bootstrap, "linger.ms": 60_000}, topic, VALUES)
        with wire.Connection(self.node.address) as connection:
            until(lambda: connection.local_log_start(topic, 0) == len(VALUES), "the records are tiered", SECONDS, 0.2)
        self.folder = root / self.node.identity()["cluster_id"]
        [self.segment] = [path for path in self.folder.glob("log/*/0/*") if VALUES[0].encode() in path.read_bytes()]
        until(lambda: self.verify()[0] == 0 and topic in self.settings().read_text(), "the archive is intact", SECONDS, 0.2)

    def settings(self):
        return max(path for path in self.folder.glob("settings/*") if "#" not in path.name)

    def ctl(self, *words, node=None):
        done = (node or self.node).ctl(*words)
        return done.returncode, " ".join((done.stdout + done.stderr).split())

    def verify(self, node=None):
        return self.ctl("backup", "verify", self.topic, node=node)

    def restore(self, *flags):
        exit_code, text = self.ctl("restore", self.topic, "--as", "copy", "--yes", "-o", "json", *flags)
        assert exit_code == 0, text
        return json.loads(text)["topics"][0]


@pytest.fixture
def archived(tmp_path, topic):
    settings = {"object_store": {"backend": "local", "bucket": str(tmp_path)}, "retention_check_interval_ms": 500}
    with clusters.Cluster(3, settings=clusters.UNHURRIED | settings) as cluster:
        yield Archived(cluster, tmp_path, topic)


def flip_a_bit(path, text):
    content = bytearray(path.read_bytes())
    content[content.index(text.encode())] ^= 1
    path.write_bytes(content)


@pytest.mark.parametrize("damage", [lambda path: path.write_bytes(b""), lambda path: path.unlink()], ids=["empty", "deleted"])
def test_tiered_records_without_a_segment_are_missing_although_a_shared_object_has_them(archived, damage):
    damage(archived.segment)
    for node in (archived.cluster.others(archived.node)[0], archived.node):
        exit_code, text = archived.verify(node)
        assert exit_code == 10 and f"missing: 3 records of {archived.topic}-0" in text and "backup.md" in text, text
        until(lambda: "archive_incomplete" in archived.ctl("health", "-o", "json")[1], "the leader has noticed", SECONDS, 0.2)
    for tail in archived.folder.glob("tail/*[0-9a-f]"):
        if VALUES[0].encode() in tail.read_bytes():
            tail.unlink()
    until(lambda: archived.restore("--dry-run")["missing"] == len(VALUES), "the preview counts them as missing", SECONDS, 0.2)


def test_a_restore_records_an_event_for_the_corrupt_records_that_it_skips(archived):
    flip_a_bit(archived.segment, VALUES[1])
    exit_code, text = archived.verify()
    assert exit_code == 10 and archived.segment.name in text and "backup.md" in text, text
    archived.restore()
    skipped = "copy-0: the restore skipped 3 offsets between 0 and 2"
    until(lambda: skipped in archived.ctl("events", "-o", "json")[1], "the event names the offsets")


def test_corrupt_settings_are_named_and_not_restored_until_the_operator_removes_them(archived):
    settings = archived.settings()
    flip_a_bit(settings, archived.segment.parts[-3][:8])
    exit_code, text = archived.verify()
    assert exit_code == 10 and f"corrupt: {archived.folder.name}/settings/{settings.name}" in text, text
    exit_code, text = archived.ctl("restore", archived.topic, "--as", "copy", "--dry-run")
    assert exit_code == 1 and settings.name in text and "backup.md" in text, text

    settings.unlink()
    # A change makes the node archive its settings without waiting for its next check.
    assert archived.ctl("topic", "create", "another")[0] == 0
    until(lambda: archived.verify()[0] == 0 and "another" in archived.settings().read_text(), "it is repaired", SECONDS, 0.2)
    assert archived.restore()["records"] == len(VALUES)
