"""A cluster is upgraded node by node while clients write. What came with the newer version waits until all nodes know it.

One build stands for both versions: with CHRONIK_NEWEST_FEATURE_LEVEL a node behaves as one that knows nothing newer.
"""


import checker
import cluster as clusters
import pytest
from cluster import until

PARTITIONS = 3
NEW_COMMAND = ("config", "set", "replication_factor=2", "--yes")  # a cluster-wide setting
PREVIOUS, NEWEST = 19, 20  # feature levels

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


class Upgradable(clusters.Node):
    """Runs the older version until it is upgraded."""

    is_upgraded = False

    def environment(self):
        return super().environment() | ({} if self.is_upgraded else {"CHRONIK_NEWEST_FEATURE_LEVEL": str(PREVIOUS)})


def metadata(node):
    """What a node knows of the cluster, less what it sees itself and what changes all the time."""
    status = node.admin("/admin/status")
    known = [{name: value for name, value in entry.items() if name != "alive"} for entry in status["nodes"]]
    placed = [(entry["topic"], entry["partition"], entry["replicas"]) for entry in status["partitions"]]
    settings = {topic: node.admin(f"/admin/v1/topics/{topic}")["config"] for topic, _, _ in placed}
    return status["cluster_id"], status["feature_level"], known, placed, settings


def levels(cluster):
    return [node.admin("/admin/status")["feature_level"] for node in cluster.nodes]


@pytest.mark.logs_errors("cannot apply further metadata")
def test_what_is_new_waits_until_the_last_node_is_upgraded(topic):
    settings = {"feature_level_after_ms": 0}
    with clusters.Cluster(3, Upgradable, settings) as cluster:
        checker.create(cluster, topic, PARTITIONS)
        with checker.Load(cluster, topic, PARTITIONS) as load:
            load.wait_for_every_partition()
            for node in cluster.nodes:
                assert levels(cluster) == [PREVIOUS] * 3
                refused = cluster.nodes[0].ctl(*NEW_COMMAND)
                assert refused.returncode == 1 and "before the upgrade is complete" in " ".join(refused.stderr.split()), refused.stderr

                node.stop()
                node.is_upgraded = True
                cluster.start()
                cluster.wait_settled()
                load.wait_for_every_partition()

            until(lambda: levels(cluster) == [NEWEST] * 3, lambda: f"the cluster goes up by itself, and is at {levels(cluster)}")
            until(lambda: cluster.nodes[0].ctl(*NEW_COMMAND).returncode == 0, "the new command succeeds")

            risen = f"the feature level has risen from {PREVIOUS} to {NEWEST}"
            until(lambda: risen in cluster.nodes[0].ctl("events").stdout, "the new level is an event")

            # There is no way back to a version that does not know the level.
            node = cluster.nodes[0]
            node.stop()
            node.is_upgraded = False
            node.start()
            assert node.ended() == 1
            assert f"the cluster is at feature level {NEWEST}" in node.log_tail(5), node.log_tail(5)
            node.is_upgraded = True
            cluster.start()
            cluster.wait_settled()
        known = [metadata(node) for node in cluster.nodes]
        assert known[0] == known[1] == known[2]
        checker.verify(load)
