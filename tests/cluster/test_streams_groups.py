"""Streams groups (KIP-1071) as operators meet them. `test_streams.py` runs a real application."""

import json
import subprocess

import clients
import cluster as clusters
import decisions
import linking
import messages
import pytest
import s3
import security
from defined_client import connected
from group_cases import commit_fields
from members import QUICK
from streams_cases import HEARTBEAT, joining, new_group, owning, reading, wait_ready, word_count
from waiting import until

SETTINGS = clusters.merged(clusters.UNHURRIED, {"broker": QUICK, "acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]}})
MISSING_INTERNAL_TOPICS, TOPIC_DENIED, GROUP_DENIED, UNSUPPORTED_VERSION = 3, 29, 30, 35


@pytest.fixture(scope="module")
def node():
    with clusters.Cluster(1, node_class=security.LoginNode, settings=SETTINGS) as running:
        yield running.nodes[0]


def ctl(node, *arguments):
    return json.loads(node.ctl(*arguments, "-o", "json").stdout)


def test_internal_topics_are_created_with_the_rights_of_the_member(node, topic):
    with connected(node.address, topic) as root, connected(node.address, topic) as user:
        source, group = root.topic(2), new_group(root)
        root.succeed("AlterUserScramCredentials", upsertions=[{"name": topic, **decisions.credential()}])

        def grant(right):
            root.succeed("CreateAcls", creations=[decisions.entry(right) | {"principal": f"User:{topic}"}])

        def status(join):
            (only,) = user.send(HEARTBEAT, **join)["status"]
            assert only["status_code"] == MISSING_INTERNAL_TOPICS
            return only["status_detail"]

        join = joining(group, "a", word_count(group, source))
        with messages.Connection(node.at(security.LOGIN)) as user.connection:
            user.connection.log_in(topic, decisions.PASSWORD)
            assert user.send(HEARTBEAT, **join)["error_code"] == GROUP_DENIED
            grant(f"READ GROUP {topic}-*")
            grant(f"READ TOPIC {source}")
            assert user.send(HEARTBEAT, **join)["error_code"] == TOPIC_DENIED
            grant(f"DESCRIBE TOPIC {group}-*")
            assert "lacks the right to CREATE" in status(join)
            assert f"{group}-changelog" in node.ctl("why", "group", group).stdout
            assert ctl(node, "group", "describe", group)["state"] == "NotReady"
            grant(f"CREATE TOPIC {group}-*")
            wait_ready(user, join)
            settings = ctl(node, "topic", "describe", f"{group}-changelog")["config"]
            assert {it["name"]: it["value"] for it in settings}["cleanup.policy"] == "compact"
            impossible = joining(new_group(root), "a", word_count(f"{group}-other", source, replication_factor=3))
            for _ in range(3):
                assert f"Creation failed: {group}-other-changelog (" in status(impossible)
    audit = node.ctl("audit", "-o", "json").stdout
    assert f"topic {group}-changelog" in audit and f"topic {group}-other-changelog" not in audit


def test_an_operator_sees_the_tasks_and_can_change_only_a_stopped_group(node, topic):
    with connected(node.address, topic) as c:
        source, group = c.topic(2), new_group(c, num_standby_replicas="1")
        topology = [reading(source, state_changelog_topics=[{"name": f"{group}-changelog"}])]
        first = wait_ready(c, joining(group, "a", topology))
        second = c.succeed(HEARTBEAT, **joining(group, "b", topology))
        c.succeed(HEARTBEAT, group_id=group, member_id="a", member_epoch=first["member_epoch"], **owning([0]))
        c.succeed(HEARTBEAT, group_id=group, member_id="b", member_epoch=second["member_epoch"])
        position = commit_fields(group, source, 0, member_id="a", generation_id_or_member_epoch=second["member_epoch"])
        c.succeed("OffsetCommit", **position)

        described = ctl(node, "group", "describe", group)
        assert (described["state"], described["protocol"]) == ("Stable", "streams:sticky")
        tasks = {member["member_id"]: (member["active"], member["standby"]) for member in described["streams"]["members"]}
        assert tasks == {"a": (["0_0"], ["0_1"]), "b": (["0_1"], ["0_0"])}
        assert described["partitions"][0]["member_id"] == "a"
        assert "STANDBY TASKS" in node.ctl("group", "describe", group).stdout
        assert group in ctl(node, "group", "list")["streams_groups"]
        assert "is a Streams group" in node.ctl("group", "pause", group, "--yes").stderr
        assert node.ctl("group", "delete", group, "--yes").returncode != 0

        for member in "ab":
            c.succeed(HEARTBEAT, group_id=group, member_id=member, member_epoch=-1)
        assert node.ctl("group", "reset-offsets", group, "--topic", source, "--to-earliest", "--yes").returncode == 0
        assert node.ctl("group", "delete", group, "--yes").returncode == 0

    java = clients.TESTS / "clients" / "java"
    dump = subprocess.run([java / "run", java / "GroupRecords.java", node.address], capture_output=True, text=True, check=True)
    records = [line.split("\t") for line in dump.stdout.splitlines() if "\tStreamsGroup" in line and f"groupId='{group}'" in line]
    assert [record for record in records if record[0] != "true"] == [], "Kafka's classes encode them to the same bytes"
    assert len({value.partition("(")[0] for _, _, value in records} - {"null"}) == 6
    assert set({key: value for _, key, value in records}.values()) == {"null"}


def test_the_changelog_of_an_application_is_not_pruned_and_its_deletion_names_the_application(node, topic, tmp_path):
    with connected(node.address, topic) as c:
        source, group = c.topic(1), new_group(c)
        changelog, file = f"{group}-counts-changelog", tmp_path / "topics.yaml"
        file.write_text(node.ctl("export", "--only", "topics").stdout)
        wait_ready(c, joining(group, "a", [reading(source, state_changelog_topics=[{"name": changelog}])]))
        plan = ctl(node, "apply", "-f", file, "--prune", "--yes")
        assert (plan["changes"], plan["streams_topics"]) == ([], [changelog])
        assert f"Streams application {group} would lose" in ctl(node, "topic", "delete", changelog, "--dry-run")["message"]
        (matched,) = ctl(node, "topic", "delete", "--match", f"{group}-counts-*", "--dry-run")["objects"]
        assert f"needed by Streams application {group}" in matched["plan"]
        assert f"Streams application {group}" in [it["client_id"] for it in ctl(node, "topic", "clients", changelog)["clients"]]


def run_application(c):
    """Leaves a running group with a standby setting and a committed offset. Returns its join and its topic."""
    source, group = c.topic(), new_group(c, num_standby_replicas="2")
    join = joining(group, "a", word_count(group, source))
    epoch = wait_ready(c, join)["member_epoch"]
    c.succeed("OffsetCommit", **commit_fields(group, source, 0, member_id="a", generation_id_or_member_epoch=epoch))
    return join, source


def assert_continues(cluster, join, source):
    """A member of the application joins with its offset and its settings, and gets the tasks."""
    group, (node,) = join["group_id"], cluster.nodes
    with connected(node.address, group) as c:
        assert len(wait_ready(c, join)["active_tasks"]) == 2
        key = {"resource_type": 32, "resource_name": group, "configuration_keys": ["streams.num.standby.replicas"]}
        assert c.succeed("DescribeConfigs", resources=[key])["results"][0]["configs"][0]["value"] == "2"
    assert [(it["topic"], int(it["committed"])) for it in ctl(node, "group", "describe", group)["partitions"]] == [(source, 0)]


@pytest.mark.slow
@pytest.mark.timeout(400)
@pytest.mark.parametrize("kind", ["chronik", "kafka"])
def test_a_link_copies_the_offsets_the_settings_and_the_internal_topics(kind, topic, tmp_path):
    with linking.running_source(kind, tmp_path) as source, clusters.Cluster(1, settings=SETTINGS) as cluster:
        with connected(source.bootstrap.split(",")[0], topic) as c:
            join, name = run_application(c)
            c.succeed(HEARTBEAT, group_id=join["group_id"], member_id="a", member_epoch=-1)
        with linking.Link(cluster, source, topic) as link:
            link.wait_copied(f"{join['group_id']}-changelog")
            until(lambda: "streams.num.standby" in cluster.nodes[0].ctl("export").stdout, "the settings are copied", 60)
            assert link.promote()["groups"] == 1
            assert_continues(cluster, join, name)


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_a_restored_cluster_has_the_group(topic):
    with s3.Store() as store:
        settings = clusters.merged(SETTINGS, store.settings)
        with clusters.Cluster(1, settings=settings) as primary, connected(primary.nodes[0].address, topic) as c:
            join, name = run_application(c)
            until(lambda: linking.ctl(primary, "backup", "status", codes=[0, 10]).get("behind_ms") == 0, "all is archived", 90, 1)
            lost = ["--all", "--cluster-id", primary.status()["cluster_id"], "--yes"]
        with clusters.Cluster(1, settings=settings) as restored:
            assert linking.ctl(restored, "restore", *lost)["groups"] == 1
            assert_continues(restored, join, name)
