"""Linked topics with tiered storage, backups, restores and standbys."""

import contextlib

import cluster as clusters
import linking
import pytest
import s3
import wire
from confluent_kafka import TopicPartition
from linking import SECONDS, Link, append, begin_transaction, commit, ctl, done, producer_of, send, values
from test_link import POLICY_VIOLATION, wait_offset
from waiting import until

pytestmark = pytest.mark.timeout(600)
slow = pytest.mark.slow


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with linking.running_source("chronik", tmp_path_factory.mktemp("source")) as running:
        yield running


@pytest.fixture
def store():
    with s3.Store() as running:
        yield running


def with_backup(store):
    """One node with the default interval of retention checks, for which a link must not wait."""
    return clusters.Cluster(1, settings=clusters.merged(clusters.UNHURRIED, clusters.SMALL_FILES, store.settings), threads=2)


def bounds(side, topic):
    with contextlib.suppress(wire.KafkaError), wire.Connection(side.bootstrap) as connection:
        return tuple(connection.list_offset(topic, 0, which) for which in (wire.EARLIEST, wire.LATEST))
    return None


def local_start(side, topic):
    with wire.Connection(side.bootstrap) as connection:
        return connection.local_log_start(topic, 0)


def wait_archived(cluster, topic, records):
    """Waits until a restore would have this many offsets, and the offset of one group."""

    def is_archived():
        arguments = ("restore", topic, "--as", "plan", "--dry-run")
        plan = cluster.nodes[0].ctl(*arguments).returncode == 0 and ctl(cluster, *arguments)
        return plan and (plan["topics"][0]["records"], plan["groups"]) == (records, 1)

    until(is_archived, f"{topic} is archived", SECONDS, 0.5)


def test_records_that_the_source_deletes_are_gone_before_they_are_archived(source, store, topic):
    source.create([topic])
    send(producer_of(source), topic, range(20))
    with with_backup(store) as cluster, Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        for start in (5, 12):
            done(source.admin.delete_records([TopicPartition(topic, 0, start)]))
            until(lambda start=start: bounds(cluster, topic) == (start, 20), f"the copy starts at {start}", SECONDS)


@slow
def test_a_tiered_copy_waits_for_the_object_store_and_leaves_the_disks(source, store, topic):
    # With 16 partitions, each may have 16 MiB that are not archived.
    source.create([topic], 16)
    send(producer_of(source), topic, ["x" * 100_000] * 400)
    with with_backup(store) as cluster, contextlib.ExitStack() as stack:
        with store.failing(refuses=403):
            link = stack.enter_context(Link(cluster, source, topic, "--local-retention", "1MiB", "--rate", "5MB"))
            finding = linking.wait_finding(cluster, "link_failing", f"{topic}-0")
            assert "waits for the upload" in finding["message"] and bounds(cluster, topic)[1] < 400
        link.wait_copied(topic, 16)
        until(lambda: local_start(cluster, topic) > 300, "most records leave the disk", SECONDS)
        assert link("verify")["equal"] and link.promote()["promoted"]
        refused = source.server.ctl("link", "create", "back", "--bootstrap", cluster.bootstrap, "--local-retention", "1MiB")
        assert "need an object store" in refused.stderr


@slow
def test_a_copy_that_is_only_in_the_object_store_continues_and_notices_a_truncated_source(source, store, topic, tmp_path):
    source.create([topic], config={"segment.ms": "1000"})
    append(source.bootstrap, topic, wire.record_batch([b"first"]))
    with with_backup(store) as cluster, Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        ctl(cluster, "topic", "alter", topic, "--set", "remote.storage.enable=true", "--set", "local.retention.ms=1", "--yes")
        until(lambda: local_start(cluster, topic) == 1, "the first record leaves the disk", SECONDS)
        go_back = source.remember(tmp_path)
        append(source.bootstrap, topic, wire.record_batch([b"lost"]))
        until(lambda: local_start(cluster, topic) == 2, "the second record leaves the disk", SECONDS)

        link("pause")
        go_back()
        for _ in range(3):
            append(source.bootstrap, topic, wire.record_batch([b"other"]))
        link("resume")
        linking.wait_finding(cluster, "link_stopped", f"{topic}-0")
        assert values(cluster, topic) == [(0, "first"), (1, "lost")]


@slow
def test_a_restore_under_another_name_is_writable_and_the_groups_keep_following(source, store, topic):
    source.create([topic])
    send(producer_of(source), topic, range(20))
    commit(source, topic, topic, 3)
    with with_backup(store) as cluster, Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        wait_offset(cluster, topic, topic, 3)
        wait_archived(cluster, topic, 20)
        ctl(cluster, "restore", topic, "--as", "earlier")
        until(lambda: bounds(cluster, "earlier") == (0, 20), "the restore ends", SECONDS)
        assert append(cluster.bootstrap, "earlier", wire.record_batch([b"new"])) == 20
        commit(source, topic, topic, 17)
        wait_offset(cluster, topic, topic, 17)


@slow
@pytest.mark.parametrize("is_standby", [False, True], ids=["restore", "standby"])
def test_a_migration_continues_after_the_loss_of_the_new_cluster(source, store, topic, is_standby):
    source.create([topic])
    send(producer_of(source), topic, range(5))
    commit(source, topic, topic, 3)
    transaction = begin_transaction(source, topic)
    send(transaction, topic, ["committed later"])
    with with_backup(store) as lost:
        first = Link(lost, source, topic)
        first("create", *first.options)
        first.wait_copied(topic)
        wait_archived(lost, topic, 6)

    with with_backup(store) as cluster:
        ctl(cluster, "restore", "--all", "--yes", *["--follow"] * is_standby)
        if is_standby:
            ctl(cluster, "promote", "--yes")
        until(lambda: bounds(cluster, topic) == (0, 6), "the restore ends without an abort marker", SECONDS)

        def is_read_only():
            with wire.Connection(cluster.bootstrap) as connection:
                return connection.produce(topic, 0, wire.record_batch([b"early"])).error == POLICY_VIOLATION

        until(is_read_only, "the copy rejects producers", SECONDS)
        transaction.commit_transaction(SECONDS)
        until(lambda: bounds(source, topic) == (0, 7), "the source has the marker", SECONDS)
        commit(source, topic, topic, 6)
        with Link(cluster, source, topic) as link:
            assert link.created["topics"] == [topic]
            link.wait_copied(topic)
            wait_offset(cluster, topic, topic, 6)
            assert values(cluster, topic)[-1] == (5, "committed later")
            linking.wait_finding(cluster, "link_restored", f"{topic}-0")
            assert "restored from a backup" in link.blockers()
            assert link("verify")["equal"] and link.promote()["promoted"]


@slow
def test_a_standby_follows_the_promotion_of_a_linked_topic(source, store, topic):
    source.create([topic])
    send(producer_of(source), topic, range(5))
    commit(source, topic, topic, 3)
    with with_backup(store) as primary, Link(primary, source, topic) as link, with_backup(store) as standby:
        link.wait_copied(topic)
        wait_archived(primary, topic, 5)
        ctl(standby, "restore", "--all", "--follow", "--yes")
        assert ctl(standby, "link", "list")["unlinked_topics"] == [topic]
        assert standby.nodes[0].ctl("link", "promote", topic, "--force", "--yes").returncode != 0
        link.promote()
        until(lambda: not ctl(standby, "link", "list").get("unlinked_topics"), "the standby has an ordinary topic", SECONDS, 0.5)
        assert ctl(standby, "promote", "--force", "--yes", codes=[10])["primary_was_active"]
        assert append(standby.bootstrap, topic, wire.record_batch([b"new"])) == 5
