"""Read replicas with real clients: they serve their rack, and neither delay writes nor lead."""

import json
import re

import checker
import cluster as clusters
import pytest
from cluster import until
from members import QUICK, Feed, JavaMember, Member
from node import Node
from test_nearest_replica import consumed
from test_recover import fill, lose, recover

SECONDS = 60
RACKS = "read.replica.racks"


class TwoRackNode(Node):
    """Nodes 1 to 3 are in the rack `near`, and the others in `far`."""

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.settings = {"broker": {"rack": "near" if node_id <= 3 else "far"}}


def findings(node):
    return {finding["code"] for finding in json.loads(node.ctl("health", "-o", "json").stdout)["findings"]}


def read_replica(cluster, topic):
    """The node with the read replica of the first partition, once that is in sync."""
    (node,) = until(lambda: [node for node in cluster.wait_in_sync(topic)[0].isr if node > 3], "there is a read replica", SECONDS)
    return cluster.node(node)


def wait_for_new_records(feed, *members):
    end = len(feed.written) + 100
    until(lambda: all(member.read and member.read[-1][1] > end for member in members), "new records are read", SECONDS)


def assert_nothing_missed(*members):
    for member in members:
        assert {offset for _, offset in member.read} == set(range(member.read[-1][1] + 1))


@pytest.mark.slow
@pytest.mark.kills
def test_a_read_replica_serves_its_rack_and_writes_continue_without_it(topic, tmp_path):
    settings = clusters.UNHURRIED | {"broker": QUICK | {"replica_lag_time_max_ms": 2000}}
    with clusters.Cluster(4, node_class=TwoRackNode, settings=settings) as cluster:
        checker.create(cluster, topic, replication=1, config={RACKS: "far"})
        far, leader = read_replica(cluster, topic), cluster.leader(topic)
        assert cluster.partitions(topic)[0].replicas == [leader.id, 4]
        until(lambda: re.search(r"Read replicas:? +4\n", leader.ctl("partition", "describe", f"{topic}-0").stdout), "it is shown")
        (tmp_path / "java.properties").write_text("client.rack=far\n")
        with (
            Feed(leader.at("kafka"), topic, 1) as feed,
            JavaMember(cluster.bootstrap, f"{topic}-java", topic, tmp_path / "java.properties") as java,
            Member(cluster.bootstrap, topic, [topic], settings={"client.rack": "far"}) as librdkafka,
        ):
            wait_for_new_records(feed, java, librdkafka)
            assert consumed(leader) == 0 and consumed(far) > 0

            # If it voted, the only other replica could not commit now.
            far.pause()
            written = len(feed.written)
            until(lambda: len(feed.written) > written + 100, "writes continue", SECONDS)
            until(lambda: "read_replicas_behind" in findings(leader), "health reports the read replica", SECONDS)
            far.resume()
            until(lambda: not any(code.startswith("read_") for code in findings(leader)), "it has caught up", SECONDS)

            refused = leader.ctl("partition", "transfer-leader", f"{topic}-0", "--to", "4")
            assert refused.returncode == 1 and "replica" in refused.stderr, refused.stderr
            assert leader.ctl("topic", "alter", topic, "--set", f"{RACKS}=fra", "--yes").returncode == 0
            until(lambda: cluster.partitions(topic, ask=far)[0].replicas == [leader.id], "the read replica is removed")
            until(lambda: "read_rack_empty" in findings(leader), "health reports the misspelt rack", SECONDS)
            wait_for_new_records(feed, java, librdkafka)
        assert_nothing_missed(java, librdkafka)


@pytest.mark.slow
@pytest.mark.kills
def test_a_read_replica_outlasts_its_leader_and_is_replaced_when_its_node_is_removed_or_wiped(topic):
    with clusters.Cluster(5, node_class=TwoRackNode, settings={"broker": QUICK}) as cluster:
        checker.create(cluster, topic, config={RACKS: "far"})
        with (
            Feed(cluster.bootstrap, topic, 1) as feed,
            Member(cluster.bootstrap, topic, [topic], settings={"client.rack": "far"}) as member,
        ):
            first, leader = read_replica(cluster, topic), cluster.leader(topic)
            leader.kill()
            wait_for_new_records(feed, member)
            assert cluster.leader(topic).id <= 3
            cluster.start()
            cluster.wait_in_sync(topic)
            cluster.remove_node(first)
            second = read_replica(cluster, topic)
            assert second is not first
            wait_for_new_records(feed, member)
            second.kill()
            cluster.wipe(second)
            cluster.start()
            assert read_replica(cluster, topic) is second
        assert_nothing_missed(member)
        with Member(cluster.bootstrap, f"{topic}-again", [topic], settings={"client.rack": "far"}) as again:
            until(lambda: set(again.read) >= feed.written and consumed(second) > 0, "it serves all records", SECONDS)


@pytest.mark.slow
@pytest.mark.kills
def test_a_partition_whose_voters_are_lost_is_recovered_from_its_read_replica(topic):
    with clusters.Cluster(4, node_class=TwoRackNode) as cluster:
        checker.create(cluster, topic, replication=1, config={RACKS: "far"})
        far, leader, load = read_replica(cluster, topic), cluster.leader(topic), fill(cluster, topic)
        cluster.wait_settled()
        view = f"/admin/v1/partitions/{topic}/0"
        until(lambda: [int(each["trails_by"]) for each in leader.admin(view)["raft"]["followers"]] == [0], "all is copied")
        lose(cluster, leader)
        until(lambda: recover(far)["down"] == [leader.id], "the leader is down")
        assert cluster.partitions(topic)[0].leader == -1
        (shown,) = recover(far, "--lost", leader.id, "--accept-loss", "--yes")["partitions"]
        assert shown["from"] == far.id
        cluster.wait_settled()
        checker.verify(load)


@pytest.mark.smoke
def test_a_consumer_reads_from_the_read_replica_in_its_rack(topic):
    with clusters.Cluster(2, TwoRackNode, clusters.UNHURRIED | {"broker": QUICK}, first_id=3) as cluster:
        near, far = cluster.nodes
        checker.create(cluster, topic, replication=1)
        cluster.move(topic, 0, [near.id])
        cluster.wait_moved(topic, 0, [near.id])
        assert near.ctl("topic", "alter", topic, "--set", f"{RACKS}=far", "--yes").returncode == 0
        assert read_replica(cluster, topic) is far
        with (
            Feed(near.at("kafka"), topic, 1) as feed,
            Member(cluster.bootstrap, topic, [topic], settings={"client.rack": "far"}) as member,
        ):
            until(lambda: consumed(far) > 0, "the read replica serves the consumer", SECONDS)
            wait_for_new_records(feed, member)
        assert_nothing_missed(member)
