"""An empty data directory replaces a member's only if every partition survives that, or after the loss is accepted."""

import shutil

import checker
import cluster as clusters
import pytest
from cluster import until
from test_admission import finding
from test_recover import create, fill, recover
from test_starting import wait_for_advice

pytestmark = [pytest.mark.kills, pytest.mark.timeout(240)]


def start_on_empty_mount_point(cluster, node):
    """Returns the volume, once the node waits for it."""
    node.kill()
    for other in cluster.others(node):
        until(lambda other=other: recover(other)["down"] == [node.id], f"{other} sees that {node} is down")
    volume = node.data.rename(node.directory / "volume")
    node.start()
    wait_for_advice(node, "mount it", "has no majority without it", f"chronikctl recover --lost {node.id}")
    return volume


def test_the_only_copy_survives_a_start_without_its_volume(topic):
    with clusters.Cluster(3) as cluster:
        create(cluster, topic, [3])
        load, node = fill(cluster, topic), cluster.node(3)
        volume = start_on_empty_mount_point(cluster, node)
        until(lambda: "mount it" in str(finding(cluster.node(1), "join_rejected")), "health names the empty directory")
        until(lambda: "see join_rejected" in str(finding(cluster.node(1), "node_down")), "health advises no removal")
        node.stop()
        shutil.rmtree(node.data)
        volume.rename(node.data)
        cluster.start()
        assert checker.verify(load) == sum(load.sent)


def test_the_waiting_node_joins_once_the_loss_is_accepted(topic):
    with clusters.Cluster(3) as cluster:
        create(cluster, topic, [3, 2])
        load, node = fill(cluster, topic), cluster.node(3)
        cluster.wait_settled()
        start_on_empty_mount_point(cluster, node)
        recover(cluster.node(1), "--lost", 3, "--accept-loss", "--yes")
        wait_for_advice(node, "chronikctl add-node 3")
        cluster.invite(node, cluster.node(1))
        cluster.wait_ready(node)
        cluster.wait_settled()
        assert checker.verify(load) == sum(load.sent)
