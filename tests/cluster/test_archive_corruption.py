"""`backup verify` names corrupt and missing objects, and a restore skips their records only once the operator accepts that."""

import shutil

import checker
import cluster as clusters
import pytest
import queues
import transactional
import wire
from linking import ctl, findings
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
        [self.segment] = self.objects("log/*/0/*", VALUES[0])
        until(lambda: self.verify()[0] == 0 and self.objects("settings/*", topic), "the archive is intact", SECONDS, 0.2)

    def objects(self, pattern, text=""):
        """The objects that contain the text. The name of an unfinished upload has a `#`."""
        return [path for path in self.folder.glob(pattern) if "#" not in path.name and text.encode() in path.read_bytes()]

    def ctl(self, *words, node=None):
        done = (node or self.node).ctl(*words)
        return done.returncode, " ".join((done.stdout + done.stderr).split())

    def verify(self, node=None):
        return self.ctl("backup", "verify", self.topic, node=node)

    def restore(self, *flags, codes=(0,)):
        return ctl(self.cluster, "restore", self.topic, "--as", "copy", "--yes", *flags, codes=codes)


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
    exit_code, text = archived.ctl("backup", "status")
    assert exit_code == 10 and f"{archived.topic}-0 are missing" in text and "All records" not in text, text
    for tail in archived.objects("tail/*", VALUES[0]):
        tail.unlink()
    until(lambda: archived.restore("--dry-run", codes=[0, 10])["topics"][0]["missing"] == len(VALUES), "the preview counts them")
    assert archived.restore(codes=[10])["needs_acceptance"]
    assert "copy" not in archived.ctl("topic", "list", "-o", "name")[1].split()


def test_nodes_that_stop_one_by_one_leave_no_record_unarchived(tmp_path, topic):
    settings = clusters.UNHURRIED | {"object_store": {"backend": "local", "bucket": str(tmp_path)}}
    with clusters.Cluster(3, settings=settings) as stopped:
        checker.create(stopped, topic, 6, 3)
        stopped.wait_in_sync(topic)
        until(lambda: ctl(stopped, "backup", "status", codes=[0, 10]).get("behind_ms") == 0, "all nodes archive", SECONDS)
        stopped.nodes[2].stop()
        queues.produce({"bootstrap.servers": stopped.bootstrap, "sticky.partitioning.linger.ms": 0}, topic, VALUES * 20)
        for node in stopped.nodes[:2]:
            node.stop()
    with clusters.Cluster(1, settings=settings) as new:
        assert ctl(new, "restore", "--all", "--dry-run")["topics"][0]["records"] == len(VALUES) * 20


def test_an_archive_with_only_its_settings_does_not_pass_for_one_of_empty_topics(tmp_path, topic):
    settings = {"object_store": {"backend": "local", "bucket": str(tmp_path)}}
    with clusters.Cluster(1, settings=settings) as lost:
        checker.create(lost, topic, 1, 1)
        folder = tmp_path / lost.nodes[0].identity()["cluster_id"]
        until(lambda: lost.nodes[0].ctl("restore", topic, "--as", "copy", "--dry-run").returncode == 0, "it is archived", SECONDS)
        until(lambda: any("#" not in path.name for path in folder.glob("tail/*")), "a shared object is written", SECONDS)
    with clusters.Cluster(1, settings=settings) as new:
        assert "--cluster-id: see chronikctl backup list" in until(
            lambda: (text := new.nodes[0].ctl("restore", topic).stderr) and "did not exist" in text and text,
            "the new cluster has archived its settings",
            SECONDS,
        )
        ctl(new, "restore", "--all", "--dry-run")
        shutil.rmtree(folder / "tail")
        assert ctl(new, "restore", "--all", codes=[10])["needs_acceptance"]


def test_a_restore_stops_at_corrupt_records_until_their_loss_is_accepted(archived):
    flip_a_bit(archived.segment, VALUES[1])
    exit_code, text = archived.verify()
    assert exit_code == 10 and archived.segment.name in text and "backup.md" in text, text
    exit_code, text = archived.ctl("restore", archived.topic, "--as", "copy", "--yes")
    gap = "3 of the offsets 0 to 2 are corrupt in"
    assert exit_code == 10 and gap in text and archived.segment.name in text and "--accept-loss" in text, text
    until(lambda: "restore_stopped" in findings(archived.cluster), "health reports the gap")
    assert [stopped["topic"] for stopped in ctl(archived.cluster, "backup", "status", codes=[10])["stopped"]] == ["copy"]
    exit_code, text = archived.ctl("topic", "consume", "copy")
    assert exit_code != 0 and "its restore has not finished" in text, text

    accepted = archived.restore("--accept-loss", codes=[10])
    assert accepted["topics"] == [{"topic": "copy", "partitions": 1, "records": 0, "missing": 3}]
    assert gap in accepted["warnings"][0]
    assert ctl(archived.cluster, "backup", "status")["restoring"] is None
    repeated = archived.restore(codes=[10])
    assert repeated["topics"] == accepted["topics"] and not repeated.get("needs_acceptance")
    skipped = "copy-0: the restore skipped 3 offsets between 0 and 2"
    until(lambda: skipped in archived.ctl("events", "-o", "json")[1], "the event names the offsets")


def test_a_stopped_restore_continues_when_the_object_is_repaired(archived):
    intact = archived.segment.read_bytes()
    flip_a_bit(archived.segment, VALUES[1])
    assert archived.restore(codes=[10])["topics"][0]["missing"] == len(VALUES)
    archived.segment.write_bytes(intact)
    until(lambda: "restoring" not in findings(archived.cluster), "the restore ends", SECONDS, 0.2)
    assert archived.restore()["topics"][0]["records"] == len(VALUES)
    assert transactional.values(archived.cluster, "copy") == VALUES


def test_corrupt_settings_are_named_and_not_restored_until_the_operator_removes_them(archived):
    settings = max(archived.objects("settings/*"))
    flip_a_bit(settings, archived.segment.parts[-3][:8])
    exit_code, text = archived.verify()
    assert exit_code == 10 and f"corrupt: {archived.folder.name}/settings/{settings.name}" in text, text
    exit_code, text = archived.ctl("restore", archived.topic, "--as", "copy", "--dry-run")
    assert exit_code == 1 and settings.name in text and "backup.md" in text, text

    settings.unlink()
    # A change makes the node archive its settings without waiting for its next check.
    assert archived.ctl("topic", "create", "another")[0] == 0
    until(lambda: archived.verify()[0] == 0 and archived.objects("settings/*", "another"), "it is repaired", SECONDS, 0.2)
    assert archived.restore()["topics"][0]["records"] == len(VALUES)


def write_plain_topic(archived, config):
    """Writes a record to the new topic `plain`, and returns a node that has no replica of it."""
    checker.create(archived.cluster, "plain", 1, 1, config=config)
    queues.produce({"bootstrap.servers": archived.cluster.bootstrap}, "plain", ["damson"])
    return archived.cluster.others(archived.cluster.leader("plain"))[0]


def test_a_missing_segment_is_uploaded_again_although_a_shared_object_has_its_records(archived):
    node = write_plain_topic(archived, {"segment.ms": 6000})
    until(lambda: archived.objects("log/*/0/*", "damson"), "the segment is written", SECONDS, 0.2)
    [segment] = archived.objects("log/*/0/*", "damson")
    assert archived.objects("tail/*", "damson")
    segment.unlink()
    until(lambda: archived.ctl("backup", "verify", "plain", node=node)[0] == 0 and segment.exists(), "it is back", SECONDS, 0.2)


def test_a_truncated_shared_object_is_named_and_its_records_are_uploaded_again(archived):
    node = write_plain_topic(archived, {})
    until(lambda: archived.ctl("backup", "verify", "plain")[0] == 0, "the record is archived", SECONDS, 0.2)
    [tail] = archived.objects("tail/*", "damson")
    tail.write_bytes(tail.read_bytes()[:-1])
    exit_code, text = archived.ctl("backup", "verify", "plain", node=node)
    assert exit_code == 10 and f"corrupt: {archived.folder.name}/tail/{tail.name}" in text, text
    assert tail.name in archived.ctl("restore", archived.topic, "--as", "copy", "--dry-run")[1]

    tail.unlink()
    until(lambda: archived.ctl("backup", "verify", "plain", node=node)[0] == 0, "it is repaired", SECONDS, 0.2)
    assert archived.objects("tail/*", "damson")
