"""Destructive changes on three nodes: their classification, confirmation and dry runs, and the undo of their deletions."""

import json
import time
import urllib.error

import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, OffsetSpec

pytestmark = pytest.mark.timeout(180)
HOUR_MS = 3_600_000
PARTITIONS = range(3)
SETTINGS = clusters.UNHURRIED | {"auto_leader_rebalance": False, "auto_rebalance": False, "retention_check_interval_ms": 200}


@pytest.fixture(scope="module")
def three():
    with clusters.Cluster(3, settings=SETTINGS) as running:
        until(lambda: running.partitions("__cluster_history"), "the history exists")
        until(lambda: all(node.admin("/admin/status")["feature_level"] >= 14 for node in running.nodes), "level 14")
        yield running


@pytest.fixture
def filled(three, topic):
    """A topic with ten records in each partition, two hours old."""
    run(three, f"topic create {topic} --partitions {len(PARTITIONS)} --replication-factor 3")
    three.wait_in_sync(topic)
    batch = wire.record_batch([b"x"] * 10, timestamp_ms=int(time.time() * 1000) - 2 * HOUR_MS)
    for partition in PARTITIONS:
        with wire.Connection(three.node(three.partitions(topic)[partition].leader).address) as connection:
            assert connection.produce(topic, partition, batch).error == 0
    wait_for_leaders(three, topic)
    return topic


def run(cluster, command):
    done = cluster.nodes[0].ctl(*command.split())
    assert done.returncode == 0, done.stderr
    return done


def ctl(cluster, command):
    return json.loads(run(cluster, f"{command} -o json").stdout)


def wait_for_leaders(cluster, topic):
    def reaches_all(node):
        plan = node.admin(f"/admin/v1/topics/{topic}", body={"dry_run": True}, method="DELETE")
        return not plan["effect"]["unknown_partitions"]

    until(lambda: all(map(reaches_all, cluster.nodes)), "every node reaches every leader")
    cluster.wait_in_sync(topic)


def last(cluster, topic):
    return ctl(cluster, f"audit --object {topic} --limit 1")["entries"][0]


def results(futures):
    return [future.result(60) for future in futures.values()]


def test_undo_restores_the_records_of_a_kafka_clients_change_under_new_leaders(three, filled):
    def log_starts():
        earliest = {TopicPartition(filled, partition): OffsetSpec.earliest() for partition in PARTITIONS}
        return {one.offset for one in results(admin.list_offsets(earliest))}

    admin = AdminClient({"bootstrap.servers": three.bootstrap})
    shorter = [ConfigEntry("retention.ms", str(HOUR_MS), incremental_operation=AlterConfigOpType.SET)]
    results(admin.incremental_alter_configs([ConfigResource("topic", filled, incremental_configs=shorter)]))
    entry = last(three, filled)
    assert entry["destructive"] == ["shorter_retention"]
    until(lambda: log_starts() == {10}, "retention deletes the records")
    for partition in PARTITIONS:
        leader = three.wait_in_sync(filled)[partition].leader
        run(three, f"partition transfer-leader {filled}-{partition} --to {leader % 3 + 1}")
    wait_for_leaders(three, filled)
    # The admin client does not retry with a new leader epoch.
    admin = AdminClient({"bootstrap.servers": three.bootstrap})

    plan = ctl(three, f"undo {entry['id']} --dry-run")
    assert (plan["outcome"], plan["records"][0]["restored"]) == ("undone", 30)
    text = run(three, f"undo {entry['id']}").stdout
    assert "Restored: 30 records" in text and "The change is undone." in text
    assert "destructive" not in last(three, filled)
    until(lambda: log_starts() == {0}, "the records are back")

    results(admin.delete_records([TopicPartition(filled, 0, 1)]))
    assert last(three, filled)["destructive"] == ["record_deletion"]
    results(admin.delete_topics([filled]))
    assert last(three, filled)["destructive"] == ["topic_deletion"]


def test_a_script_learns_why_it_needs_yes(three, filled):
    def refusal(command):
        done = three.nodes[0].ctl(*command.split())
        assert done.returncode == 2 and "pass --yes" in done.stderr, done.stderr
        return done.stderr

    alter = f"topic alter {filled} --set"
    assert run(three, f"{alter} retention.ms=-1").stderr == ""
    assert "Retention will delete records earlier" in refusal(f"undo {last(three, filled)['id']}")
    assert run(three, f"{alter} retention.ms={50 * HOUR_MS} --yes").stderr == f"Cluster: http://{three.nodes[0].at('admin')}\n"
    assert "Retention will delete records earlier" in refusal(f"{alter} retention.ms={40 * HOUR_MS}")
    assert "compaction applies to 30 records" in refusal(f"{alter} cleanup.policy=compact")


def test_an_undo_that_cannot_restore_compacted_records_exits_with_10(three, topic, tmp_path):
    run(three, f"topic create {topic} --partitions 1 --replication-factor 3")
    three.wait_in_sync(topic)
    (tmp_path / "records").write_text("old\n" * 9 + "new\n")
    run(three, f"topic produce {topic} --key k --file {tmp_path / 'records'}")
    run(three, f"topic alter {topic} --set cleanup.policy=compact --set segment.ms=1000 --yes")
    entry = last(three, topic)
    until(lambda: run(three, f"topic consume {topic} --format value").stdout == "new\n", "the topic is compacted", 90)
    done = three.nodes[0].ctl("undo", entry["id"], "--yes", "-o", "json")
    assert done.returncode == 10, done.stdout + done.stderr
    assert json.loads(done.stdout)["records"][0]["compacted_partitions"] == [0]


def test_a_preview_names_a_writer_that_used_the_admin_api_of_another_node(three, filled):
    three.nodes[1].admin(f"/admin/v1/topics/{filled}/records/write", body={"partition": 0, "records": [{"value": "v"}]})
    clients = ctl(three, f"topic delete {filled} --dry-run")["effect"]["clients"]
    (writer,) = (one for one in clients if one["client_id"] == "admin API")
    assert writer["principal"] == "Key:bootstrap" and "write_age_ms" in writer


def test_a_dry_run_changes_nothing_and_fails_like_its_change(three):
    def state():
        lists = [ctl(three, f"{kind} list")[f"{kind}s"] for kind in ("key", "user", "quota", "acl")]
        return [[one | {"usage": None} for one in listed] for listed in lists], ctl(three, "audit --limit 1")

    node = three.nodes[0]
    key = ctl(three, "key create ci --role read")["id"]
    run(three, "user create alice")
    run(three, "quota set --user alice producer_byte_rate=5")
    before = state()
    for command in (
        "key create other --role admin",
        f"key revoke {key}",
        "user create bob",
        "user password alice",
        "user delete alice",
        "quota set --user alice producer_byte_rate=6",
        "quota delete --user alice",
        "quota delete --user alice producer_byte_rate",
        "acl create --prepare --principal User:alice --operation read --topic orders",
    ):
        run(three, f"{command} --dry-run --reason test")
    for unclear in ({"dry_run": "true"}, {"dry_run": None}, {"dry-run": True}):
        with pytest.raises(urllib.error.HTTPError, match="422"):
            node.admin("/admin/v1/users", body={"name": "bob"} | unclear)
    assert state() == before

    for command in (
        "key revoke unknown",
        "user create alice",
        f"user create {'x' * 2000}",
        "user delete bob",
        "quota set --user alice connection_creation_rate=1",
        "quota delete --user bob",
        "operation cancel 99",
        "promote",
        f"node add 4 --kafka {node.address} --wal {node.at('wal')} --raft {node.at('raft')}",
    ):
        planned, made = (node.ctl(*command.split(), flag) for flag in ("--dry-run", "--yes"))
        assert (planned.returncode, planned.stderr) == (1, made.stderr), command
