"""Node settings change without a restart: `chronikctl config set`, `unset` and `list`."""

import json
import time

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from sessions import ask, keep, literals, prompt, session
from test_records import create, run

pytestmark = pytest.mark.timeout(180)
MIB = 1 << 20
SECONDS = 60


@pytest.fixture(scope="module")
def running():
    settings = {"replica_move_rate": 100 * MIB, "scrub_interval_ms": 0, "auto_rebalance": False}
    with clusters.Cluster(3, settings=clusters.UNHURRIED | settings) as cluster:
        yield cluster


@pytest.fixture
def live(running):
    """The shared cluster; the settings of a test are removed after it."""
    yield running
    for setting in ctl(running, "config", "list")["settings"]:
        patch(running, {setting["name"]: None}, node_id=setting.get("node_id"))


def ctl(cluster, *arguments):
    done = cluster.nodes[0].ctl(*arguments, "-o", "json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def patch(cluster, settings, **more):
    cluster.nodes[0].admin("/admin/v1/settings", body={"settings": settings, **more}, method="PATCH", timeout=30)


def wait_in_force(node, name, value, origin):
    def in_force():
        entry = next(entry for entry in node.admin(f"/admin/v1/nodes/{node.id}/config")["entries"] if entry["name"] == name)
        return entry.get("value") == value and entry["origin"].startswith(origin)

    until(in_force, f"{node} has {name}={value} from {origin}")


def test_a_running_move_follows_the_rate(live, topic):
    source, target, size, rate = live.node(1), live.node(2), 32 * MIB, 2 * MIB
    checker.create(live, topic, replication=1)
    live.move(topic, 0, [1])
    live.wait_moved(topic, 0, [1])
    load = checker.filled(live, topic, 1, size)

    def stored():
        return target.admin("/admin/v1/storage", timeout=30)["live_bytes"]

    ctl(live, "config", "set", "replica_move_rate=2MiB/s")
    empty, started = stored(), time.monotonic()
    live.move(topic, 0, [2])
    until(lambda: stored() - empty > 4 * MIB, "the move copies")
    patch(live, {"replica_move_rate": "1"}, node_id=source.id)
    copied, seconds = stored() - empty, time.monotonic() - started
    # One message of up to 1 MiB is sent on credit after each change of the rate.
    assert copied < rate * seconds + 3 * MIB
    time.sleep(2.5)
    throttled = stored() - empty - copied
    assert throttled < 3 * MIB, "at the old rate it would be 5 MiB"

    assert (topic, 0) in live.reassignments()
    left, raised = size - copied - throttled, time.monotonic()
    patch(live, {"replica_move_rate": "0"}, node_id=source.id)
    live.wait_moved(topic, 0, [2])
    print(f"MiB/s: {copied / seconds / MIB:.1f}, {throttled / 2.5 / MIB:.1f}, {left / (time.monotonic() - raised) / MIB:.1f}")
    checker.verify(load)


def test_debug_lines_start_and_stop_on_one_node_and_show_no_secrets_or_records(live, topic):
    loud, quiet = live.node(1), live.node(2)

    def elect(name):
        """Makes both nodes lead a new partition, which each logs at debug level."""
        admin = AdminClient({"bootstrap.servers": loud.address})
        admin.create_topics([NewTopic(name, 2, replica_assignment=[[1], [2]])])[name].result(SECONDS)
        live.wait_in_sync(name)

    def debug_lines(node):
        return [line for line in node.log_text().splitlines() if " DEBUG " in line]

    ctl(live, "config", "set", "log_level=raft=debug", "--node", loud.id)
    elect(f"{topic}-1")
    loud.says("DEBUG leads")
    assert not debug_lines(quiet)

    ctl(live, "config", "set", "log_level=debug", "--node", loud.id)
    secrets = [ctl(live, "user", "create", "alice")["password"], loud.environment()["CHRONIK_ADMIN_API_KEY"], "record-content"]
    with wire.Connection(loud.address) as connection:
        assert connection.produce(f"{topic}-1", 0, wire.record_batch([b"record-content"])).error == 0
    assert [secret for secret in secrets if secret in loud.log_text()] == []

    ctl(live, "config", "set", "log_level=error", "--node", loud.id)
    loud.says("audit .*log_level debug → error")
    before = debug_lines(loud)
    elect(f"{topic}-2")
    assert debug_lines(loud) == before


def test_values_survive_a_restart_and_reach_nodes_that_were_down_or_join(live):
    name, down = "max_concurrent_moves", live.node(3)
    ctl(live, "config", "set", f"{name}=5", "--node", 3)
    down.stop()
    until(lambda: live.nodes[0].ctl("config", "set", f"{name}=7", "scrub_rate=1MB").returncode == 0, "the others have a leader")
    down.start()
    live.wait_ready(down)
    wait_in_force(down, name, "5", "config set, node 3")
    wait_in_force(down, "scrub_rate", "1000000", "config set, all nodes")
    ctl(live, "config", "unset", name, "--node", 3)
    wait_in_force(down, name, "7", "config set, all nodes")

    joined = live.add_node()
    wait_in_force(joined, name, "7", "config set, all nodes")
    ctl(live, "config", "set", f"{name}=9", "--node", joined.id)
    live.remove_node(joined)
    until(lambda: all("node_id" not in setting for setting in ctl(live, "config", "list")["settings"]), "its value is deleted")


def test_the_audit_log_has_the_scope_and_the_exact_values(live):
    name = "leader_rebalance_after_ms"
    ctl(live, "config", "set", f"{name}=1h", "--node", 2, "--dry-run")
    for arguments in (("set", f"{name}=1m", "--node", 2), ("set", f"{name}=2m", "--node", 2), ("unset", name, "--node", 2)):
        ctl(live, "config", *arguments)
    entries = [entry for entry in ctl(live, "audit")["entries"] if name in str(entry.get("values"))]
    assert [(entry["action"], entry["object"], entry["values"]) for entry in reversed(entries)] == [
        ("config.set", "node 2", [{"name": name, "new": "60000"}]),
        ("config.set", "node 2", [{"name": name, "old": "60000", "new": "120000"}]),
        ("config.unset", "node 2", [{"name": name, "old": "120000"}]),
    ]


@pytest.mark.smoke
def test_kafka_clients_see_live_values_and_their_throttles_change_none(live, topic):
    node = live.nodes[0]
    admin, broker = AdminClient({"bootstrap.servers": node.address}), ConfigResource("broker", "1")
    ctl(live, "config", "set", "broker.num_partitions=3")
    for each in live.nodes:
        wait_in_force(each, "broker.num_partitions", "3", "config set")
    assert admin.describe_configs([broker])[broker].result(SECONDS)["num.partitions"].value == "3"
    admin.create_topics([NewTopic(topic)])[topic].result(SECONDS)
    until(lambda: len(live.partitions(topic)) == 3, "the topic has the new default")

    throttle = ConfigEntry("leader.replication.throttled.rate", "1000", incremental_operation=AlterConfigOpType.SET)
    for altered in admin.incremental_alter_configs([ConfigResource("broker", "1", incremental_configs=[throttle])]).values():
        altered.result(SECONDS)
    wait_in_force(node, "replica_move_rate", str(100 * MIB), "file")


def test_topic_defaults_are_shared_with_kafka_clients_previewed_and_undone(live, topic):
    node, name, day = live.nodes[0], "log.retention.ms", 86_400_000
    admin, broker = AdminClient({"bootstrap.servers": node.address}), ConfigResource("broker", "1")
    create(live, topic)
    old = {"value": "old", "timestamp_ms": int(time.time() * 1000) - 3 * day}
    run(live, "produce", topic, "--format", "json", stdin=json.dumps(old).encode())

    def retention():
        return int(next(one["value"] for one in ctl(live, "topic", "describe", topic)["config"] if one["name"] == "retention.ms"))

    assert ctl(live, "config", "set", f"{name}=2d", "--dry-run")["effect"]["records"] >= 1
    for settings, cause in [
        ([f"{name}=5d", "log_level=debug"], "separate request"),
        ([f"{name}=5d", "log.cleanup.policy=shred"], "cannot be 'shred'"),
        (["log.retention.hours=1"], f"did you mean {name}?"),
    ]:
        assert cause in node.ctl("config", "set", *settings).stderr
    assert retention() == 7 * day

    ctl(live, "config", "set", f"{name}=5d", "--yes")
    assert retention() == int(admin.describe_configs([broker])[broker].result(SECONDS)[name].value) == 5 * day
    entry = next(one for one in ctl(live, "audit")["entries"] if name in str(one.get("values")) and not one.get("dry_run"))
    assert entry["values"] == [{"name": name, "new": str(5 * day)}]
    ctl(live, "undo", entry["id"], "--yes")
    until(lambda: retention() == 7 * day, "the built-in default is back")

    own = ConfigEntry(name, str(9 * day), incremental_operation=AlterConfigOpType.SET)
    for altered in admin.incremental_alter_configs([ConfigResource("broker", "1", incremental_configs=[own])]).values():
        altered.result(SECONDS)
    assert ctl(live, "config", "list")["settings"] == [{"name": name, "node_id": 1, "value": str(9 * day)}]


def test_scrubbing_can_be_switched_on(live, topic):
    checker.create(live, topic)
    ctl(live, "config", "set", "scrub_interval_ms=1s", "scrub_rate=1GiB")
    until(lambda: ctl(live, "partition", "describe", f"{topic}-0").get("scrubbed_at_ms"), "the partition is scrubbed", SECONDS)


@session("config list", "config unset")
def test_node_settings_in_a_terminal(live, tmp_path):
    with prompt(live, tmp_path) as terminal:
        known, empty = literals(live, tmp_path), ask(terminal, "config list")
        lines = [
            "replica_move_rate=4MB log_level=wal=debug --node 2",
            "replica_move_rate=50MB scrub_interval_ms=1d --dry-run",
            "replica_move_rate=50MB",
            "threads=4",
            "log_retention_ms=1d",
            "replica_move_rate=10M",
            "replica_move_rat=1",
            "leader.replication.throttled.rate=1",
            "log_level=openraft=debug",
            "log_level=debug --node 9",
            "retention.ms=1d",
        ]
        keep("config set node", [terminal.run(f"chronikctl config set {line}") for line in lines], known)
        keep("config list", [empty, ask(terminal, "config list")], known)
        keep("config unset", [ask(terminal, "config unset log_level --node 2") for _ in range(2)], known)
