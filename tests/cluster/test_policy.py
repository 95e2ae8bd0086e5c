"""Cluster-wide settings: what clients see through a node that lacks them, and how their values change."""

import json

import cluster as clusters
import messages
import pytest
import wire
from confluent_kafka import KafkaError, Producer
from waiting import until

SECONDS = 90
WEEK_MS = 7 * 24 * 3_600_000
LOGIN = {"listeners": [{"name": "default", "sasl": ["SCRAM-SHA-512"]}]}

pytestmark = pytest.mark.timeout(300)


def ctl(node, *words):
    done = node.ctl(*words, "-o", "json")
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads(done.stdout)


def in_force(node):
    return {entry["name"]: entry.get("value") for entry in node.admin(f"/admin/v1/nodes/{node.id}/config")["entries"]}


def wait_finding(node, code, objects):
    def found():
        return [name for it in node.admin("/admin/v1/health")["findings"] if it["code"] == code for name in it["objects"]]

    until(lambda: found() == objects, lambda: f"{code} names {objects}: {found()}", SECONDS)


def reconfigure(cluster, node, settings):
    node.stop()
    node.settings = clusters.merged(clusters.ANY_DISK, clusters.UNHURRIED, settings)
    node.write_config(cluster.nodes)
    node.start()
    until(node.health, f"{node} has started", SECONDS)


def plain_node(cluster):
    node = cluster.new_node()
    node.settings = clusters.merged(clusters.ANY_DISK, clusters.UNHURRIED)
    node.write_config([*cluster.nodes, node])
    cluster.invite(node)
    return node


def topic_error(node, topic, login=None):
    error = Producer({"bootstrap.servers": node.at("kafka")} | (login or {})).list_topics(topic, SECONDS).topics[topic].error
    return error and error.code()


def answers_anonymous_clients(node):
    try:
        with wire.Connection(node.address) as connection:
            connection.metadata("any")
    except OSError:
        return False
    return True


@pytest.mark.smoke
def test_an_added_node_inherits_every_cluster_wide_setting(tmp_path, topic):
    settings = {
        "acl": {"enabled": True, "super_users": ["User:root"], "allow_everyone_if_no_acl_found": True},
        "auto_join": True,
        "log_retention_ms": -1,
        "log_retention_bytes": 1 << 40,
        "replication_factor": 1,
        "min_insync_replicas": 1,
        "broker": {"offsets_retention_minutes": 50_000},
        "object_store": {"backend": "local", "bucket": str(tmp_path), "prefix": "p", "keep_deleted_ms": 5 * WEEK_MS},
    }
    (tmp_path / "p").mkdir()
    with clusters.Cluster(1, settings=clusters.UNHURRIED | settings) as cluster:
        first = cluster.node(1)
        ctl(first, "topic", "create", "salaries")
        ctl(first, "acl", "create", "--principal", "User:alice", "--operation", "all", "--topic", "salaries", "--yes")
        until(lambda: any(tmp_path.glob("p/*/nodes/*")) and any(tmp_path.glob("p/*/store/*")), "the store is in use", SECONDS)
        until(lambda: first.ctl("backup", "status").returncode == 0, "the archive is complete", SECONDS)
        added = plain_node(cluster)
        cluster.join(added)

        own = ("node_id", "data_dir", "peers", "bind.", "advertise.", "cluster.storage.wal_dir")
        ours, theirs = ({k: v for k, v in in_force(node).items() if not k.startswith(own)} for node in (added, first))
        assert ours == theirs
        with messages.Connection(added.address) as connection:
            (salaries,) = connection.ask("Metadata", 4, topics=[{"name": "salaries"}])["topics"]
            assert salaries["error_code"] == KafkaError.TOPIC_AUTHORIZATION_FAILED
            new = {"name": topic, "num_partitions": -1, "replication_factor": -1}
            (created,) = connection.ask("CreateTopics", 5, topics=[new], timeout_ms=30_000)["topics"]
        configs = {entry["name"]: entry["value"] for entry in created["configs"]}
        assert (created["replication_factor"], configs["retention.ms"], configs["retention.bytes"]) == (1, "-1", str(1 << 40))
        wait_finding(added, "policy_differs", [])
        wait_finding(added, "policy_unmet", [])


def test_a_rolling_restart_changes_a_value_and_a_removal_needs_a_confirmation():
    with clusters.Cluster(2, settings=clusters.UNHURRIED | {"log_retention_ms": -1}) as cluster:
        first, second = cluster.nodes
        month = 4 * WEEK_MS
        reconfigure(cluster, first, {"log_retention_ms": month})
        wait_finding(first, "policy_differs", [f"node 1: log_retention_ms is {month}"])
        assert in_force(first)["log_retention_ms"] == "-1"
        assert "still set" in first.ctl("config", "unset", "log_retention_ms", "--yes").stderr
        assert f"log_retention_ms of {month} would take effect" in first.ctl("remove-node", 2, "--dry-run").stderr

        reconfigure(cluster, second, {"log_retention_ms": month})
        until(lambda: in_force(first)["log_retention_ms"] == str(month), "all nodes set it", SECONDS)
        until(lambda: f"log_retention_ms -1 → {month}" in first.ctl("events").stdout, "the change is an event", SECONDS)
        reconfigure(cluster, second, {})
        reconfigure(cluster, first, {})
        wait_finding(first, "policy_unconfirmed", ["log_retention_ms"])
        assert "--yes" in first.ctl("config", "unset", "log_retention_ms").stderr
        assert in_force(first)["log_retention_ms"] == str(month)
        changes = ctl(first, "config", "unset", "log_retention_ms", "--yes")["changes"]
        assert changes == [{"name": "log_retention_ms", "old": str(month), "new": str(WEEK_MS)}]
        assert in_force(first)["log_retention_ms"] == str(WEEK_MS)

        assert "whole cluster" in first.ctl("config", "set", "replication_factor=1", "--node", 1).stderr
        assert "number of nodes" in first.ctl("config", "set", "replication_factor=3").stderr
        assert "cannot be changed" in first.ctl("config", "set", "acl.enabled=false").stderr
        assert "--yes" in first.ctl("config", "set", "broker.offsets_retention_minutes=5").stderr
        ctl(first, "config", "set", "replication_factor=1", "--yes")
        until(lambda: in_force(second)["replication_factor"] == "1", "the other node follows", SECONDS)


def test_a_login_turns_on_acls_and_no_node_serves_without_it():
    with clusters.Cluster(1, settings=clusters.UNHURRIED | LOGIN) as cluster:
        first = cluster.node(1)
        ctl(first, "topic", "create", "salaries")
        password = ctl(first, "user", "create", "alice")["password"]
        login = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "alice", "sasl.password": password}
        login["security.protocol"] = "SASL_PLAINTEXT"
        assert topic_error(first, "salaries", login) == KafkaError.TOPIC_AUTHORIZATION_FAILED

        with cluster.knocking(plain_node(cluster)) as added:
            assert added.ended() == 1
            added.says("requires a login on every Kafka listener")
            assert not (added.data / "identity.json").exists()

        reconfigure(cluster, first, {"acl": {"enabled": False}})
        wait_finding(first, "policy_unmet", ["node 1"])
        assert not answers_anonymous_clients(first)
        assert "--yes" in first.ctl("config", "unset", "required_logins").stderr
        assert "Clients will get access" in first.ctl("config", "unset", "required_logins", "--dry-run").stdout
        ctl(first, "config", "unset", "required_logins", "--yes")
        wait_finding(first, "policy_unmet", [])
        assert topic_error(first, "salaries") is None


def test_the_default_replication_factor_counts_the_registered_nodes():
    with clusters.Cluster(1, settings=clusters.UNHURRIED) as cluster:
        first = cluster.node(1)
        assert in_force(first)["replication_factor"] == "1"
        cluster.add_node()
        until(lambda: in_force(first)["replication_factor"] == "2", "the first node counts the second", SECONDS)


def test_nodes_whose_files_differ_keep_their_values_when_the_level_rises():
    class Node(clusters.Node):
        level = "19"

        def environment(self):
            return super().environment() | {"CHRONIK_NEWEST_FEATURE_LEVEL": self.level}

    with clusters.Cluster(2, Node, clusters.UNHURRIED) as cluster:
        for node, own in zip(cluster.nodes, ({"log_retention_ms": 1000}, {}), strict=True):
            node.level = "20"
            reconfigure(cluster, node, own | {"feature_level_after_ms": 0})
        wait_finding(cluster.node(1), "policy_differs", ["node 1: log_retention_ms is 1000"])
        assert [in_force(node)["log_retention_ms"] for node in cluster.nodes] == ["1000", str(WEEK_MS)]
