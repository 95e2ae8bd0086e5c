"""The members decide who joins: a stray node gets nothing, and a first seed node with a new disk finds its cluster."""

import json
import shutil

import cluster as clusters
import pytest
from cluster import until
from test_join import SeededNode, members

pytestmark = [pytest.mark.kills, pytest.mark.timeout(240)]


class ClosedSeededNode(SeededNode):
    def environment(self):
        return super().environment() | {"CHRONIK_AUTO_JOIN": "false"}


def finding(node, code):
    return next((found for found in node.admin("/admin/v1/health")["findings"] if found["code"] == code), None)


def assert_rejected(cluster, stray, reason):
    stray.says(reason)

    def reported():
        return (finding(cluster.node(1), "join_rejected") or {}).get("objects", [])

    until(lambda: any(reason in text for text in reported()), lambda: f"health names the stray node: {reported()}")
    assert not (stray.data / "identity.json").exists()


def test_neither_an_uninvited_node_nor_one_with_the_id_of_a_stopped_member_joins():
    with clusters.Cluster(3) as cluster:
        uninvited = cluster.new_node(settings={"auto_join": True})
        with cluster.knocking(uninvited):
            assert_rejected(cluster, uninvited, f"chronikctl add-node 4 --kafka {uninvited.at('kafka')}")

        original, stray = cluster.node(3), cluster.make_node(3)
        original.stop()
        until(lambda: finding(cluster.node(1), "node_down"), "node 3 is down")
        stray.write_config([*cluster.others(original), stray])
        with cluster.knocking(stray):
            assert_rejected(cluster, stray, f"node 3 is a member at {original.at('raft')}")
        cluster.start()
        assert sorted(members(original)) == [1, 2, 3]


def test_a_node_with_seeds_joins_a_closed_cluster_once_it_is_invited():
    with clusters.Cluster(1, ClosedSeededNode) as cluster:
        second = cluster.new_node()
        with cluster.knocking(second):
            assert_rejected(cluster, second, f"--wal {second.at('raft')} --raft {second.at('raft')}")
            cluster.invite(second)
            cluster.join(second)
        until(lambda: not finding(cluster.node(1), "join_rejected"), "the finding ends")


@pytest.mark.parametrize(("node_class", "value"), [(SeededNode, "true"), (ClosedSeededNode, "false")])
def test_config_view_shows_whether_any_node_may_join(node_class, value):
    with clusters.Cluster(1, node_class) as cluster:
        entries = json.loads(cluster.node(1).ctl("config", "view", "1", "-o", "json").stdout)["entries"]
        assert [it["value"] for it in entries if it["name"] == "auto_join"] == [value]


def test_a_first_seed_node_with_a_new_disk_rejoins_or_is_not_healthy():
    with clusters.Cluster(1, SeededNode) as cluster:
        first = cluster.node(1)
        for _ in range(2):
            cluster.join(cluster.new_node())
        cluster.wait_settled()
        cluster_id = first.identity()["cluster_id"]

        def replace_disk():
            first.kill()
            until(lambda: finding(cluster.node(2), "node_down"), "node 1 is down")
            shutil.rmtree(first.data)

        replace_disk()
        first.start()
        # It waits if a partition had its only replica there.
        until(lambda: (first.data / "identity.json").exists() or finding(cluster.node(2), "join_rejected"), "node 1 decides")
        assert not (first.data / "identity.json").exists() or first.identity()["cluster_id"] == cluster_id

        # No member calls while all are down.
        replace_disk()
        for node in cluster.others(first):
            node.kill()
        first.start()
        cluster.wait_ready(first)
        cluster.node(2).start()
        until(lambda: finding(first, "second_cluster"), "node 1 reports its former cluster")
        assert finding(first, "second_cluster")["severity"] == "critical"
