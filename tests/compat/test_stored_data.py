"""Data directories and archives that released versions have written open with all of their content."""

import json
import urllib.error

import checker
import messages
import pytest
import sample
import stored
import wire
from marks import slow_except
from waiting import until

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]

COMMITS = list(stored.SAMPLES)
BELOW_SERVING_LEVEL = [commit for commit, content in stored.SAMPLES.items() if not content.level_19]
WITH_ARCHIVE = [commit for commit, content in stored.SAMPLES.items() if content.full]
TOPIC_AUTHORIZATION_FAILED = 29


def assert_content(cluster, content, expected, is_restored=False):
    """The transaction that was open may have timed out by now, so it is aborted before the comparison."""
    if content.full:
        sample.abort_open_transaction(cluster)
        payments = expected["records"]["payments"][1]
        marker = payments["end"]
        until(lambda: checker.wait_for_equal_bounds(cluster, "payments", 1)[1] > marker, "the abort marker is written")
    found = content.read(cluster, is_restored)
    if content.full:
        last = found["records"]["payments"][1]["records"][-1]
        assert (last[0], last[2]) == (marker, "\0\0\0\0"), "the last record is an abort marker"
        payments["records"].append(last)
        payments["committed"].append(marker - 1)  # the record that the open transaction held back
        payments["end"] += 1
    assert_contains(found, expected)


def assert_contains(found, expected):
    """Like equality, except that users, ACLs and quotas may have gained fields."""
    for name in ("records", "offsets", "settings"):
        assert found[name] == expected[name]
    for name in expected.keys() & {"users", "acls", "quotas"}:
        pairs = zip(found[name], expected[name], strict=True)
        assert [{field: entry[field] for field in old} for entry, old in pairs] == expected[name]


def assert_user_has_the_same_rights(cluster):
    with messages.Connection(cluster.any_node().at("login")) as connection:
        connection.log_in(sample.USER, sample.PASSWORD)
        assert len(connection.metadata("orders").partitions) == 3
        with pytest.raises(wire.KafkaError) as denied:
            connection.metadata("payments")
        assert denied.value.code == TOPIC_AUTHORIZATION_FAILED


@pytest.mark.parametrize("commit", slow_except(COMMITS, COMMITS[0], COMMITS[-1]))
def test_data_directories_open_whole_and_take_more_records(commit):
    content = stored.SAMPLES[commit]
    with stored.opened(commit) as (cluster, expected):
        assert_content(cluster, content, expected["content"])
        assert stored.read_cluster(cluster, content) == expected["cluster"]
        node, secrets = cluster.any_node(), expected["secrets"]
        assert node.admin("/admin/status", key=secrets["read"])["node_id"] == node.id
        with pytest.raises(urllib.error.HTTPError, match="403"):
            node.admin("/admin/v1/topics", key=secrets["read"], body={"topic": "new"})
        node.admin("/admin/v1/topics", key=secrets["operator"], body={"topic": "new"}, timeout=30)
        if content.full:
            assert_user_has_the_same_rights(cluster)

        # A reused producer id would make the partition drop this record as a duplicate.
        with sample.producing(cluster) as producer:
            producer.produce("orders", "after the upgrade", partition=0)
        upgraded = content.read(cluster)
        before, after = expected["content"]["records"]["orders"][0], upgraded["records"]["orders"][0]
        assert after["records"][:-1] == before["records"]
        assert (after["records"][-1][0], after["records"][-1][3]) == (before["end"], "after the upgrade")

        for node in cluster.nodes:
            node.kill()
        cluster.start()
        assert content.read(cluster) == upgraded
        assert not [node for node in cluster.nodes if "damage" in node.log_text()]


def wait_serving(nodes):
    for node in nodes:
        assert until(lambda node=node: stored.served_level(node), f"{node} serves", sample.SECONDS) == stored.SERVING_LEVEL


def assert_absent_node_rejoins(cluster, content, expected):
    """The last node has been absent so far."""
    *present, absent = cluster.nodes
    wait_serving(present)
    present[0].admin("/admin/v1/topics", body={"topic": "new", "partitions": 1, "replication_factor": 2}, timeout=30)
    cluster.start()
    wait_serving([absent])
    assert_content(cluster, content, expected["content"])
    assert stored.read_cluster(cluster, content) == expected["cluster"]

    def metadata(node):
        status = node.admin("/admin/status")
        placed = [(entry["topic"], entry["partition"], entry["replicas"]) for entry in status["partitions"]]
        return placed, [entry["feature_levels"] for entry in status["nodes"]]

    until(lambda: all(metadata(node) == metadata(absent) for node in present), "all nodes have the same metadata")
    placed, levels = metadata(absent)
    assert "new" in [topic for topic, *_ in placed]
    assert levels == [levels[0]] * len(cluster.nodes), "the node has registered its own levels"


@pytest.mark.parametrize("commit", slow_except(COMMITS, COMMITS[0], BELOW_SERVING_LEVEL[-1]))
def test_data_directories_open_with_one_node_missing(commit):
    with stored.extracted(commit) as (cluster, expected):
        for node in cluster.nodes[:-1]:
            node.start()
        assert_absent_node_rejoins(cluster, stored.SAMPLES[commit], expected)


@pytest.mark.parametrize("commit", slow_except(BELOW_SERVING_LEVEL, BELOW_SERVING_LEVEL[-1]))
def test_data_directories_open_after_a_crash_during_the_raise_of_the_level(commit):
    with stored.extracted(commit) as (cluster, expected):
        present = cluster.nodes[:-1]
        for node in present:
            node.start()

        def is_raising():
            return any("raising the feature level" in node.log_text() for node in present)

        until(is_raising, "the metadata leader begins to raise the level", sample.SECONDS, 0.001)
        for node in present:
            node.kill()
        for node in present:
            node.start()
        assert_absent_node_rejoins(cluster, stored.SAMPLES[commit], expected)


@pytest.mark.parametrize("commit", slow_except(WITH_ARCHIVE, WITH_ARCHIVE[0], WITH_ARCHIVE[-1]))
def test_an_archive_restores_into_a_new_cluster(commit):
    content = stored.SAMPLES[commit]
    with stored.opened(commit, only_archive=True) as (cluster, expected):
        # The samples have ACLs, and do not record that their anonymous clients were super users, as they are here.
        flags = ("--accept-exposure", "--yes", "-o", "json")
        done = cluster.nodes[0].ctl("restore", "--all", "--cluster-id", expected["cluster"]["cluster_id"], *flags)
        assert done.returncode == 0, done.stderr
        assert {entry["topic"]: entry["missing"] for entry in json.loads(done.stdout)["topics"]} == dict.fromkeys(
            content.topics, 0
        )

        def has_ended():
            return "restoring" not in {finding["code"] for finding in cluster.request("/admin/v1/health")["findings"]}

        until(has_ended, "all records are restored", sample.SECONDS)
        assert_content(cluster, content, expected["content"], is_restored=True)
        assert_user_has_the_same_rights(cluster)
