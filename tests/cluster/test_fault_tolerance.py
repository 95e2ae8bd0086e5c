"""The cluster survives the loss of any rack, or reports that it would not."""

import contextlib
import json
import socket

import checker
import cluster as clusters
import pytest
import wire
from cluster import Failed, until
from confluent_kafka.admin import AdminClient, NewTopic
from slow_line import Direction
from test_corrupt_messages import ProxiedNode

SECONDS = 90
UNSAFE = 10  # an exit code
# The disk of this machine may be nearly full.
PROMPT_REPAIR = {"repair_after_ms": 2000, "repair_disk_percent": 100}

pytestmark = [pytest.mark.kills, pytest.mark.timeout(400)]


def in_racks(layout):
    """A class of nodes. The layout has one letter for the rack of each."""

    class RackNode(clusters.Node):
        def __init__(self, node_id, directory):
            super().__init__(node_id, directory)
            self.rack = layout[node_id - 1]
            self.settings = {"broker": {"rack": self.rack}}

    return RackNode


def run(node, command, status=0):
    done = node.ctl(*command.split())
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def wait_for_output(node, command, text):
    def output():
        return node.ctl(*command.split()).stdout

    until(lambda: text in output(), lambda: f"{command} shows {text!r}: {output()}", SECONDS)


def kill_rack(cluster, rack):
    for node in cluster.nodes:
        if node.rack == rack:
            node.kill()


def test_the_only_node_of_a_rack_keeps_its_replicas_when_it_starts_slowly_with_an_empty_disk(topic):
    with clusters.Cluster(4, in_racks("abca")) as cluster:
        checker.create(cluster, topic, 4)
        cluster.wait_settled()
        wiped = cluster.node(3)
        wiped.kill()
        for node in cluster.others(wiped):
            wait_for_output(node, "node list", "DOWN")
        cluster.wipe(wiped)
        wiped.start()
        # The node stores its identity after it has registered, and before it connects to the others.
        until((wiped.data / "identity.json").exists, "the node has registered", SECONDS, 0.001)
        wiped.pause()
        # On a busy machine the pause may come too late, and then the controller has no reason to wait.
        with contextlib.suppress(Failed):
            until(lambda: any("wait for it to start" in node.log_text() for node in cluster.nodes), "the controller waits", 5)
        wiped.resume()
        cluster.wait_ready(wiped)
        cluster.wait_settled()
        assert [wiped.id in partition.replicas for partition in cluster.wait_in_sync(topic).values()] == [True] * 4


@pytest.mark.smoke
def test_the_tools_show_the_tolerance_and_its_cause():
    with clusters.Cluster(4, in_racks("abca"), clusters.UNHURRIED) as cluster:
        node = cluster.node(2)
        checker.create(cluster, "orders")
        wait_for_output(node, "status", "Fault Tolerance: 1 node or 1 rack")
        wait_for_output(node, "node can-stop --rack a", "Nodes 1,4 can be stopped")
        assert "the metadata would have no leader" in run(node, "node can-stop 2 3", UNSAFE)
        assert 'the racks are "a", "b", "c"' in node.ctl("node", "can-stop", "--rack", "A").stderr
        wait_for_output(node, "remove-node 3 --dry-run", "1 node or 1 rack now, 1 node but no rack afterwards")

        cluster.move("orders", 0, [1, 2, 4])
        cluster.wait_moved("orders", 0, [1, 2, 4])
        wait_for_output(node, "status", "1 node but no rack, limited by topic orders")
        assert "\nchronik_fault_tolerance_racks 0\n" in node.admin("/metrics")
        assert "AT RISK  rack_tolerance_reduced" in run(node, "health --wait --timeout 60")
        wait_for_output(node, "doctor", 'orders-0 with too many voters in rack "a"')
        reason = json.loads(run(node, "node can-stop --rack a --wait -o json", UNSAFE))["reasons"][0]
        assert (reason["objects"], reason["next"]) == (["orders-0"], "rebalance")
        run(node, "rebalance")
        wait_for_output(node, "status", "1 node or 1 rack")

        assert "stops if either fails" in run(node, "topic create pair --replication-factor 2")
        wait_for_output(node, "status", "0 nodes, limited by topic pair")


class RemoteNode(ProxiedNode):
    """Node 3 receives its entries over a slow line."""

    def carry(self, origin, destination):
        (Direction().carry if self.id == 3 else super().carry)(origin, destination)


def test_the_metrics_and_dry_runs_count_no_replica_that_lags(topic):
    def tolerates_nothing():
        preview, metrics = node.ctl("rebalance", "--dry-run").stdout, node.admin("/metrics", timeout=30)
        return "fault tolerance: 0 nodes now" in preview and "\nchronik_fault_tolerance_nodes 0\n" in metrics

    settings = clusters.UNHURRIED | {"broker": {"replica_lag_time_max_ms": 300_000}}
    with clusters.Cluster(3, RemoteNode, settings) as cluster, contextlib.ExitStack() as proxies:
        for node in cluster.nodes:
            proxies.enter_context(node.proxy)
            proxies.callback(node.proxy.shutdown, socket.SHUT_RDWR)
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
        admin.create_topics([NewTopic(topic, 1, replica_assignment=[[1, 2, 3]])])[topic].result(SECONDS)
        node = cluster.node(2)
        wait_for_output(node, "rebalance --dry-run", "fault tolerance: 1 node now")
        with wire.Connection(cluster.leader(topic).address) as connection:
            for _ in range(200):
                assert connection.produce(topic, 0, wire.record_batch([bytes(100_000)])).error == 0
        until(tolerates_nothing, "node 3 does not count", SECONDS)


def test_a_new_idempotent_producer_writes_without_the_metadata(fresh_cluster, topic):
    checker.create(fresh_cluster, topic, replication=1)
    survivor = fresh_cluster.leader(topic)
    survivor.says("reserved producer ids")
    for node in fresh_cluster.others(survivor):
        node.kill()
    wait_for_output(survivor, "status", "Fault Tolerance: unknown")
    with checker.Load(fresh_cluster, topic, 1, 50) as load:
        load.wait_for_every_partition()


def test_adding_replicas_rejects_no_write(topic):
    with clusters.Cluster(3, settings=clusters.UNHURRIED | {"replica_move_rate": 10_000}) as cluster:
        checker.create(cluster, topic, 2, replication=1)
        checker.filled(cluster, topic, 2, 20 << 20)
        leaders = [cluster.leader(topic, partition) for partition in (0, 1)]
        replicas = [node.id for node in (leaders[0], *cluster.others(leaders[0]))]

        def write():
            for partition, leader in enumerate(leaders):
                with wire.Connection(leader.address) as connection:
                    assert connection.produce(topic, partition, wire.record_batch([b"x"])).error == 0

        cluster.move(topic, 0, replicas)
        wait_for_output(leaders[0], "status", "moving: adding")
        write()
        run(leaders[0], "config set replica_move_rate=0 --yes")
        until(lambda: write() or not cluster.reassignments(), "the copies have ended", SECONDS)
        write()


def test_an_initial_voter_that_never_registers_is_reported_and_can_be_removed():
    cluster = clusters.Cluster(3, settings=clusters.UNHURRIED)
    try:
        first, second, third = cluster.nodes
        # It responds during the bootstrap, but looks for its peers at ports where nothing listens.
        config = third.config.read_text()
        for node in (first, second):
            config = config.replace(node.at("raft"), cluster.make_node(node.id + 10).at("raft"))
        third.config.write_text(config)
        for node in cluster.nodes:
            node.start()
        cluster.wait_ready(first, second)
        third.kill()
        wait_for_output(first, "health", "WARNING  voter_unregistered: node 3")
        assert "the vote of node 3 is cancelled" in run(first, "remove-node 3 --force -o json")
        run(first, "health --wait --timeout 60")
    finally:
        cluster.close()


@pytest.mark.slow
@pytest.mark.alone
def test_nine_nodes_survive_the_loss_of_each_rack_after_growth_and_outages(topic):
    with clusters.Cluster(3, in_racks("abcaabbcc"), PROMPT_REPAIR) as cluster:
        checker.create(cluster, "older", 9)
        for _ in range(6):
            cluster.add_node()
        cluster.wait_settled()
        first = cluster.node(1)
        kill_rack(cluster, "c")
        wait_for_output(first, "health", "WARNING  repair_waiting")
        run(first, f"topic create {topic} --partitions 18")
        wait_for_output(first, "health", "18 partitions with too many voters")
        with checker.Load(cluster, topic, 18, 500) as load:
            cluster.start()
            cluster.wait_settled()
            cluster.node(4).kill()
            cluster.wipe(cluster.node(4))
            cluster.start()
            wait_for_output(first, "status", "Fault Tolerance: 1 node or 1 rack")
            for rack in "abc":
                cluster.wait_settled()
                wait_for_output(first, f"node can-stop --rack {rack}", "can be stopped now")
                with load.phase(f"the loss of rack {rack}") as phase:
                    kill_rack(cluster, rack)
                    load.wait_for_every_partition()
                assert max(phase.latencies) < 2
                cluster.start()
        cluster.wait_settled()
        checker.verify(load)
