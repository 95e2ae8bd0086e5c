"""A share group keeps its backlog in a restored cluster, a promoted standby and a promoted link, and after an upgrade.

The groups use `share.auto.offset.reset=latest`, so one that has lost its state skips the backlog."""

import json
import subprocess

import checker
import clients
import cluster as clusters
import linking
import messages
import pytest
import s3
import wire
from primitives import compact_array, compact_string
from test_share import GROUP_RESOURCE, Worker, produce
from waiting import until

DESCRIBE_SHARE_GROUP_OFFSETS = 90
STATE_TOPIC = "__share_group_state"
START_OFFSET = slice(14, 22)  # in the value of a snapshot
SMALL = clusters.merged(clusters.UNHURRIED, {"broker": {"offsets_topic_num_partitions": 2}})
FORMATTER = "org.apache.kafka.tools.consumer.group.share.ShareGroupStateMessageFormatter"

pytestmark = [pytest.mark.slow, pytest.mark.timeout(400)]


def call(side, api, version, **fields):
    with messages.Connection(side.bootstrap.split(",")[0]) as connection:
        return connection.ask(api, version, **fields)


def set_settings(side, group, settings):
    configs = [{"name": name, "config_operation": 0, "value": value} for name, value in settings.items()]
    resource = {"resource_type": GROUP_RESOURCE, "resource_name": group, "configs": configs}
    assert call(side, "IncrementalAlterConfigs", 1, resources=[resource])["responses"][0]["error_code"] == 0


def share_groups(side):
    return [group["group_id"] for group in call(side, "ListGroups", 5, types_filter=["share"])["groups"]]


def wait_empty(side):
    """A worker is killed, so it stays a member until its session times out."""
    until(lambda: not call(side, "ListGroups", 5, states_filter=["Stable"])["groups"], "the sessions have ended", 120, 1)


def start_offset(side, group):
    """That of the group's only partition."""
    with wire.Connection(side.bootstrap) as connection:
        request = compact_array([compact_string(group) + b"\0\0"]) + b"\0"
        response = connection.call(DESCRIBE_SHARE_GROUP_OFFSETS, 0, request, True)
    response.i32(), response.uvarint(), response.compact_string()  # throttle time, groups, group id
    response.uvarint(), response.compact_string(), response.take(16)  # topics, name, id
    response.uvarint(), response.i32()  # partitions, index
    return response.i64()


def leave_backlog(side, topic):
    """Offsets 0 to 4 are accepted. After them wait two records, an aborted one, its marker, and offset 9."""
    set_settings(side, topic, {"share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed"})
    produce(side, topic, ["job"] * 5)
    with Worker(side, topic) as worker:
        worker.wait_confirmed(4)
    set_settings(side, topic, {"share.auto.offset.reset": "latest"})
    produce(side, topic, ["job"] * 2)
    producer = linking.begin_transaction(side, topic)
    linking.send(producer, topic, ["job"])
    producer.abort_transaction(linking.SECONDS)
    with wire.Connection(side.bootstrap) as connection:
        until(lambda: connection.list_offset(topic, 0, wire.LATEST) == 9, "the marker is written")
    produce(side, topic, ["job"])


def assert_backlog(cluster, topic, start=5):
    until(lambda: share_groups(cluster) == [topic], "the group is listed before it has a member")
    produce(cluster, topic, ["job"])
    with Worker(cluster, topic) as worker:
        worker.wait_confirmed(10)
    assert [offset for offset, _ in worker.delivered] == [*range(start, 7), 9, 10]


def wait_archived(cluster, topic, records=10):
    def has_records():
        plan = json.loads(cluster.nodes[0].ctl("restore", topic, "--as", "other", "--dry-run", "-o", "json").stdout or "{}")
        return [planned["records"] for planned in plan.get("topics", [])] == [records]

    until(has_records, "the records are archived", 90, 0.5)
    until(lambda: linking.ctl(cluster, "backup", "status", codes=[0, 10]).get("behind_ms") == 0, "all is archived", 90, 0.5)


def test_a_restored_cluster_and_a_promoted_standby_deliver_the_backlog(topic):
    with s3.Store() as store:
        settings = clusters.merged(SMALL, store.settings)
        with clusters.Cluster(1, settings=settings) as primary:
            checker.create(primary, topic, 1, 1)
            leave_backlog(primary, topic)
            wait_archived(primary, topic)
            lost = ["--all", "--cluster-id", primary.status()["cluster_id"], "--yes"]
        with clusters.Cluster(1, settings=settings) as restored:
            assert linking.ctl(restored, "restore", *lost)["groups"] == 1
            assert_backlog(restored, topic)
        with clusters.Cluster(1, settings=settings) as standby:
            linking.ctl(standby, "restore", *lost, "--follow")
            until(lambda: share_groups(standby) == [topic], "the standby has the group", 60)
            store.refuses = 403
            linking.ctl(standby, "promote", "--without-archive", "--yes")
            assert_backlog(standby, topic)


def test_a_standby_keeps_its_state_if_the_store_fails_between_two_snapshots(topic):
    unreadable = set()

    class FailingReads(s3.Handler):
        """Serves the footers of unreadable objects, but not their records."""

        def do_GET(self):
            name, wanted = self.path.removeprefix(f"/{s3.BUCKET}/"), self.headers.get("Range")
            if name in unreadable and wanted and int(wanted.split("-")[1]) + 1 < len(self.store.objects[name][0]):
                return self.refuse(403, "Unreadable")
            return super().do_GET()

    with s3.Store(FailingReads) as store:
        settings = clusters.merged(SMALL, store.settings)
        with clusters.Cluster(1, settings=settings) as primary:
            checker.create(primary, topic, 1, 1)
            leave_backlog(primary, topic)
            wait_archived(primary, topic)
            earlier = set(store.objects)
            assert_backlog(primary, topic)
            wait_archived(primary, topic, 11)
            lost = ["--all", "--cluster-id", primary.status()["cluster_id"], "--yes"]
        later = set(store.objects) - earlier
        with clusters.Cluster(1, settings=settings) as standby:
            linking.ctl(standby, "restore", *lost, "--follow")
            until(lambda: share_groups(standby) == [topic], "the standby has the group", 60)
            # After a restart, the standby reads all snapshots again.
            node = standby.nodes[0]
            node.stop()
            unreadable.update(later)
            node.start()
            until(lambda: "the standby cannot copy all records" in node.log.read_text(), "a read has failed", 60)
            store.refuses = 403
            linking.ctl(standby, "promote", "--without-archive", "--yes")
            assert start_offset(standby, topic) == 11


def test_kafkas_formatter_reads_the_state_topic(topic):
    with clusters.Cluster(1, settings=SMALL) as cluster:
        checker.create(cluster, topic, 1, 1)
        leave_backlog(cluster, topic)

        def snapshots():
            values = [record[3] for part in linking.records(cluster, [STATE_TOPIC], 2).values() for record in part]
            return values if values and int.from_bytes(values[-1][START_OFFSET]) == 5 else None

        count = len(until(snapshots, "the acknowledgements are copied"))
        tool = [clients.TESTS / "bin" / "kafka-console-consumer", "--bootstrap-server", cluster.bootstrap]
        options = ["--topic", STATE_TOPIC, "--from-beginning", "--formatter", FORMATTER, "--max-messages", str(count)]
        finished = subprocess.run([*tool, *options], capture_output=True, text=True, timeout=180, check=True)
    assert '{"key"' in finished.stdout, finished
    last = json.loads(finished.stdout[finished.stdout.rfind('{"key"') :])
    assert (last["key"]["data"]["groupId"], last["value"]["data"]["startOffset"]) == (topic, 5)


@pytest.mark.parametrize("kind", ["chronik", "kafka"])
def test_a_link_copies_the_start_offsets_and_the_settings(kind, topic, tmp_path):
    with linking.running_source(kind, tmp_path) as source, clusters.Cluster(1, settings=SMALL) as cluster:
        source.create([topic])
        leave_backlog(source, topic)
        with linking.Link(cluster, source, topic) as link:
            link.wait_copied(topic)
            wait_empty(source)
            # The start offset that Kafka reports does not include the last acknowledgement.
            start = start_offset(source, topic)
            assert start == 5 or (kind == "kafka" and start in range(5))
            promotion = link.promote(codes=(0,) if start == 5 else (0, linking.NOT_READY))
            if not promotion["promoted"]:
                assert all("again that it has finished" in blocker for blocker in promotion["blockers"])
                promotion = link.promote("--force")
            assert promotion["groups"] == 1
            assert_backlog(cluster, topic, start)


def test_a_queue_that_is_drained_in_kafka_repeats_no_job(topic, tmp_path):
    with linking.running_source("kafka", tmp_path) as source, clusters.Cluster(1, settings=SMALL) as cluster:
        source.create([topic])
        set_settings(source, topic, {"share.auto.offset.reset": "earliest"})
        produce(source, topic, ["job"] * 5)
        with Worker(source, topic) as worker:
            worker.wait_confirmed(4)
        with linking.Link(cluster, source, topic) as link:
            link.wait_copied(topic)
            wait_empty(source)
            assert link.promote()["groups"] == 1 and start_offset(cluster, topic) == 5


def test_a_link_leaves_a_group_that_has_begun_here_and_names_it(topic, tmp_path):
    with linking.running_source("chronik", tmp_path) as source, clusters.Cluster(1, settings=SMALL) as cluster:
        source.create([topic])
        leave_backlog(source, topic)
        with linking.Link(cluster, source, topic) as link:
            link.wait_copied(topic)
            until(lambda: share_groups(cluster) == [topic], "the group is copied")
            with Worker(cluster, topic) as worker:
                worker.wait_confirmed(9)
            wait_empty(source)
            for options in (["--dry-run"], []):
                assert "is 5 at the source, and 10 here; it has begun here" in "\n".join(link.promote(*options)["warnings"])
