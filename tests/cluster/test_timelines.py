"""Copies of a cluster that share its object store keep their histories apart, also without the operator's commands."""

import collections
import contextlib
import json
import shutil

import builds
import checker
import cluster as clusters
import pytest
import s3
import test_snapshots
import wire
from linking import ctl, findings, producer_of, send, values
from marks import runs_a_release
from node import ctl_binary, server_binary
from sessions import keep, literals, prompt, session
from waiting import until

pytestmark = [pytest.mark.kills, pytest.mark.timeout(400)]

SECONDS = 90
POLICY_VIOLATION = 44
TOPICS = {
    "plain": {"segment.ms": "1000"},
    "tiered": {"segment.ms": "1000", "remote.storage.enable": "true", "local.retention.ms": "1"},
}


@pytest.fixture
def store(tmp_path):
    (tmp_path / "store").mkdir()
    return tmp_path / "store"


class NodeWithoutFences(clusters.Node):
    """Stays at the last feature level whose metadata records no fences."""

    def environment(self):
        return super().environment() | {"CHRONIK_NEWEST_FEATURE_LEVEL": "19"}


def single_node(store, node_class=clusters.Node):
    return archived_in(store, 1, node_class)


def archived_in(store, size, node_class=clusters.Node):
    archive = {"backend": "local", "bucket": str(store)}
    settings = {"retention_check_interval_ms": 500, "feature_level_after_ms": 1000, "object_store": archive}
    return clusters.Cluster(size, node_class, clusters.merged(clusters.SMALL_FILES, settings))


def write(cluster, kind):
    producer = producer_of(cluster)
    for topic in TOPICS:
        send(producer, topic, [kind] * 20)


def wait_archived(cluster, records):
    """Waits until so many records of each topic can be restored, and the tiered ones have left the disk."""

    def restorable(topic):
        plan = cluster.nodes[0].ctl("restore", topic, "--as", "plan", "--dry-run", "-o", "json")
        return plan.returncode == 0 and json.loads(plan.stdout)["topics"][0]["records"]

    until(lambda: all(restorable(topic) == records for topic in TOPICS), "all is archived", SECONDS, 0.5)
    with wire.Connection(cluster.nodes[0].address) as connection:
        until(lambda: connection.local_log_start("tiered", 0) == records, "all is tiered", SECONDS, 0.5)


def kinds(cluster, topic):
    return collections.Counter(value for _, value in values(cluster, topic))


def restored(cluster, name, *options):
    ctl(cluster, "restore", "plain", "--as", name, *options)
    return kinds(cluster, name)


def snapshot_between_writes(cluster, snapshot):
    """Writes "shared" records, copies the node's disk, and writes "original" ones."""
    for topic, config in TOPICS.items():
        checker.create(cluster, topic, 1, 1, config=config)
    write(cluster, "shared")
    wait_archived(cluster, 20)
    cluster.nodes[0].stop()
    shutil.copytree(cluster.nodes[0].data, snapshot)
    cluster.start()
    write(cluster, "original")
    wait_archived(cluster, 40)


def start_from(cluster, snapshot):
    node = cluster.nodes[0]
    if node.is_running():
        node.kill()
    shutil.rmtree(node.data, ignore_errors=True)
    shutil.copytree(snapshot, node.data)
    cluster.start()


def objects(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def timeline(cluster):
    return next(entry["cluster"] for entry in ctl(cluster, "backup", "list")["clusters"] if entry["own"])


@session("backup abandon")
def test_a_rollback_continues_in_a_new_timeline_and_the_earlier_one_stays_until_it_is_purged(store, tmp_path):
    with single_node(store) as cluster:
        snapshot_between_writes(cluster, tmp_path / "snapshot")
        earlier = timeline(cluster)
        cluster.nodes[0].kill()
        before = objects(store / earlier)
        start_from(cluster, tmp_path / "snapshot")
        write(cluster, "new")
        wait_archived(cluster, 40)
        assert kinds(cluster, "tiered") == restored(cluster, "current") == {"shared": 20, "new": 20}
        assert restored(cluster, "earlier", "--cluster-id", earlier) == {"shared": 20, "original": 20}
        assert "--cluster-id" in cluster.nodes[0].ctl("restore", "plain", "--as", "old", "--at", "1h").stderr
        assert findings(cluster)["archive_forked"]["objects"] == [earlier]

        topic_id = ctl(cluster, "topic", "describe", "tiered")["topic_id"]
        min(store.glob(f"{timeline(cluster)}/log/{topic_id}/0/*")).unlink()
        cluster.nodes[0].ctl("backup", "verify", "tiered")
        until(lambda: "archive_incomplete" in findings(cluster), "the loss is found", SECONDS)
        assert "lacks records of tiered-0" in cluster.nodes[0].ctl("backup", "abandon", earlier, "--yes").stderr

        ctl(cluster, "topic", "delete", "tiered", "--yes")
        [erasure] = ctl(cluster, "topic", "purge", "tiered", "--yes", codes=[10])["topics"]
        assert f"backup abandon {earlier}" in erasure["unverified"][0]
        assert objects(store / earlier) == before

        until(lambda: cluster.nodes[0].ctl("backup", "abandon", earlier, "--dry-run").returncode == 0, "it is unused", SECONDS, 1)
        with prompt(cluster, tmp_path) as terminal:
            lines = [f"chronikctl backup abandon {earlier} --yes"] * 2
            keep("backup abandon", [terminal.run(line) for line in lines], {**literals(cluster, tmp_path), earlier: "<id>"})
        assert "current timeline" in cluster.nodes[0].ctl("backup", "abandon", timeline(cluster), "--yes").stderr
        ctl(cluster, "topic", "purge", "tiered", "--yes")
        assert not list(store.glob(f"*/log/{erasure['topic_id']}/*/*"))


@pytest.mark.slow
@session("backup resume")
def test_a_clone_serves_without_touching_the_archive_until_it_gets_its_own_timeline(store, tmp_path):
    with single_node(store) as original, contextlib.closing(single_node(store)) as clone:
        snapshot_between_writes(original, tmp_path / "snapshot")
        first = timeline(original)
        original.nodes[0].stop()
        before = objects(store)
        start_from(clone, tmp_path / "snapshot")
        write(clone, "test")
        paused = until(lambda: findings(clone).get("archive_paused"), "the clone pauses", SECONDS)
        assert "chronikctl backup resume" in paused["message"] and paused["severity"] == "warning"
        assert kinds(clone, "tiered") == {"shared": 20, "test": 20}
        assert [entry["own"] for entry in ctl(clone, "backup", "list")["clusters"]] == [False]
        for command in (["backup", "verify"], ["restore", "plain", "--as", "copy"]):
            assert "another history" in clone.nodes[0].ctl(*command).stderr
        with prompt(clone, tmp_path) as terminal:
            keep("backup resume", [terminal.run("chronikctl backup resume --dry-run")], literals(clone, tmp_path))
        assert objects(store) == before

        original.start()
        write(original, "original")
        assert [ctl(clone, "backup", "resume")["changed"] for _ in range(2)] == [True, False]
        wait_archived(clone, 40)
        wait_archived(original, 60)
        assert kinds(clone, "tiered") == restored(clone, "copy") == {"shared": 20, "test": 20}
        assert kinds(original, "tiered") == restored(original, "copy") == {"shared": 20, "original": 40}
        assert timeline(original) == first
        for cluster, other in (clone, first), (original, timeline(clone)):
            assert "belongs to another cluster" in cluster.nodes[0].ctl("backup", "abandon", other, "--yes").stderr

        # An earlier version would have put the clone's segments into the original's folder.
        shutil.copytree(store / timeline(clone) / "log", tmp_path / "foreign")
        for segment in (tmp_path / "foreign").glob(f"*/0/{20:020}-*"):
            target = store / first / "log" / segment.relative_to(tmp_path / "foreign")
            if target.parent.exists():
                segment.rename(target.with_name(target.name[:-2] + "99"))
        [verified] = ctl(original, "backup", "verify", "plain", codes=[10])["topics"]
        assert verified["differing"] and verified["compared"] == 20


@pytest.mark.parametrize("mark", [None, pytest.param("mark-restored", marks=pytest.mark.slow)])
def test_a_copy_of_a_stopped_node_erases_nothing_of_its_original(store, mark):
    with single_node(store) as original, contextlib.closing(single_node(store)) as clone:
        for topic, config in TOPICS.items():
            checker.create(original, topic, 1, 1, config=config)
        write(original, "shared")
        wait_archived(original, 20)
        first = timeline(original)
        original.nodes[0].stop()
        before, node = objects(store / first), clone.nodes[0]
        shutil.copytree(original.nodes[0].data, node.data, dirs_exist_ok=True)
        if mark:
            node.write_config(clone.nodes)
            test_snapshots.mark(node, mark, "--accept-loss")
        clone.start()
        until(lambda: "--moved" in findings(clone).get("archive_paused", {}).get("message", ""), "the copy pauses", SECONDS)
        ctl(clone, "topic", "delete", "tiered", "--yes")
        for command in (["topic", "purge", "tiered", "--yes", "--timeout", 1], ["backup", "resume"]):
            assert node.ctl(*command).returncode != 0
        assert ctl(clone, "backup", "resume", "--clone")["timeline"] != first
        assert "belongs to another cluster" in node.ctl("backup", "abandon", first, "--yes").stderr
        [erasure] = ctl(clone, "topic", "purge", "tiered", "--yes", codes=[10])["topics"]
        assert "purge the topic in that cluster too" in erasure["unverified"][0]
        assert objects(store / first) == before
        original.start()
        assert kinds(original, "tiered") == {"shared": 20}


def move(cluster, node):
    """Moves the data directory of a stopped node."""
    old = node.settings.get("data_dir", str(node.data))
    node.settings = node.settings | {"data_dir": shutil.move(old, f"{old}-moved")}
    node.write_config(cluster.nodes)


def test_nodes_move_one_at_a_time_without_the_operator_and_all_at_once_with_one_command(store):
    def wait_for_claims(nodes):
        """Each process makes a claim before its first upload."""

        def claims():
            return {tuple(path.name.split("-")[1:]) for path in store.glob("*/claims/*") if "#" not in path.name}

        until(lambda: {int(node) for node, _ in claims() - earlier} >= {node.id for node in nodes}, "they archive", SECONDS)
        earlier.update(claims())

    earlier = set()
    with archived_in(store, 3) as cluster:
        wait_for_claims(cluster.nodes)
        for node in cluster.nodes:
            node.stop()
            move(cluster, node)
            cluster.start()
            wait_for_claims([node])
        for node in cluster.nodes:
            node.kill()
            move(cluster, node)
        before = objects(store)
        cluster.start()
        until(lambda: len(findings(cluster).get("archive_paused", {}).get("objects", [])) == 3, "all nodes pause", SECONDS)
        assert objects(store) == before
        assert ctl(cluster, "backup", "resume", "--moved", "--yes")["timeline"] == cluster.status()["cluster_id"]
        wait_for_claims(cluster.nodes)
        until(lambda: "archive_paused" not in findings(cluster), "health reports no pause", SECONDS)


def test_the_others_archive_after_the_only_node_that_has_archived_fails():
    has_failed = False

    class WithoutClaims(s3.Handler):
        def list(self, query):
            return super().list(query) if has_failed or "/claims" not in query.get("prefix", "") else self.refuse(403, "Refused")

    with s3.Store() as first, s3.Store(WithoutClaims) as second:
        second.objects, second.lock = first.objects, first.lock

        def writers():
            with first.lock:
                return {int(name.rsplit("/")[-1].split("-")[1]) for name in first.objects if "/claims/" in name}

        cluster = clusters.Cluster(3, settings=second.settings)
        one = cluster.nodes[0]
        one.settings = clusters.merged(one.settings, first.settings)
        one.write_config(cluster.nodes)
        with cluster:
            until(lambda: writers() == {1}, "node 1 archives", SECONDS)
            one.kill()
            has_failed = True
            until(lambda: writers() == {1, 2, 3}, "the other nodes archive", 30)


@pytest.mark.parametrize("node_class", [clusters.Node, pytest.param(NodeWithoutFences, marks=pytest.mark.slow)])
@session("backup unfence")
def test_a_running_primary_prevents_a_promotion_or_is_fenced_by_it(store, node_class, tmp_path):
    def error():
        with wire.Connection(primary.bootstrap) as connection:
            return connection.produce("plain", 0, wire.record_batch([b"late"])).error

    with single_node(store, node_class) as primary, single_node(store) as standby:
        checker.create(primary, "plain", 1, 1)
        node = standby.nodes[0]
        until(lambda: node.ctl("restore", "--all", "--follow", "--yes").returncode == 0, "the standby follows", SECONDS, 0.5)
        refused = node.ctl("promote", "--yes")
        assert refused.returncode == 1 and "--force" in refused.stderr and error() == 0
        preview = node.ctl("promote", "--force", "--dry-run")
        assert preview.returncode == 10 and "so it may be running" in preview.stderr, preview
        promoted = ctl(standby, "promote", "--force", "--yes", codes=[10])
        assert promoted["fenced"] and promoted["primary_was_active"]
        until(lambda: error() == POLICY_VIOLATION, "the primary reads the fence", SECONDS, 0.2)

        primary.nodes[0].kill()
        primary.start()
        assert error() == POLICY_VIOLATION
        assert until(lambda: findings(primary).get("fenced"), "health reports the fence", SECONDS)["severity"] == "critical"
        with prompt(primary, tmp_path) as terminal:
            screens = [terminal.run("chronikctl backup unfence --yes") for _ in range(2)]
            keep("backup unfence", screens, literals(primary, tmp_path))
        until(lambda: error() == 0 and "fenced" not in findings(primary), "the primary accepts records", SECONDS)


@runs_a_release
@pytest.mark.slow
@pytest.mark.timeout(1800)  # includes the build of the release
def test_a_rollback_of_a_cluster_without_claims_is_found_by_its_logs(store, tmp_path):
    release = builds.build("85472da5")  # the last one without timelines

    class Released(clusters.Node):
        def __init__(self, node_id, directory):
            super().__init__(node_id, directory)
            self.program, self.ctl_program = release.server, release.ctl

    with single_node(store, Released) as cluster:
        snapshot_between_writes(cluster, tmp_path / "snapshot")
        cluster.nodes[0].program, cluster.nodes[0].ctl_program = server_binary(), ctl_binary()
        start_from(cluster, tmp_path / "snapshot")
        until(lambda: {"archive_paused", "archive_forked"} & set(findings(cluster)), "the other history is found", SECONDS)
        write(cluster, "new")

        def has_resumed():
            cluster.nodes[0].ctl("backup", "resume", "--moved", "--yes")
            return "archive_forked" in findings(cluster)

        # The log now has as many records as the archive, in the same leader epoch.
        until(has_resumed, "a new timeline begins", SECONDS, 1)
        wait_archived(cluster, 40)
        assert kinds(cluster, "tiered") == restored(cluster, "current") == {"shared": 20, "new": 20}
