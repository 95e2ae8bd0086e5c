"""The liveness and readiness probes, and what else a container needs at its start."""

import json
import shutil
import subprocess
import urllib.error
import urllib.request

import checker
import cluster as clusters
import pytest
import wire
from cluster import Node, merged, until

pytestmark = [pytest.mark.kills, pytest.mark.timeout(240)]


class ProbedNode(Node):
    services = (*Node.services, "probes")

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.variables = {}

    def environment(self):
        return super().environment() | {"CHRONIK_PROBE_PORT": str(self.ports["probes"])} | self.variables

    def probe(self, route, port="probes"):
        """The status and the detail; None while the port is closed."""
        try:
            response = urllib.request.urlopen(f"http://{self.at(port)}/admin/{route}", timeout=10)
        except urllib.error.HTTPError as error:
            response = error
        except OSError:
            return None
        with response:
            return response.status, json.load(response)["detail"]

    def probe_command(self):
        command = [self.program, "probe", "--config", self.config]
        return subprocess.run(command, env=self.environment(), capture_output=True, timeout=30).returncode

    def wait_for_probe(self, status, detail):
        def matches():
            found = self.probe("ready")
            return found and found[0] == status and detail in found[1]

        until(matches, lambda: f"{self} reports {detail}: {self.probe('ready')}", 60)


def test_probes_concern_only_their_own_node(topic):
    with clusters.Cluster(3, node_class=ProbedNode) as cluster:
        first = cluster.node(1)
        checker.create(cluster, topic, 3)
        first.wait_for_probe(200, "ready")
        for other in cluster.others(first):
            other.kill()
        until(lambda: first.health()[0] == 503, "health reports the lost quorum")
        for port in ("probes", "admin"):
            assert [first.probe("live", port), first.probe("ready", port)] == [(200, "live"), (200, "ready")]
        assert first.probe_command() == 0

        first.stop()
        first.start()
        first.wait_for_probe(503, "waiting for the cluster")
        assert first.probe("live") == (200, "live")
        assert first.probe_command() == 1
        assert first.stop() == 0


def test_a_node_with_an_empty_disk_is_ready_only_when_it_has_copied_its_replicas(topic):
    with clusters.Cluster(3, node_class=ProbedNode, settings={"replica_move_rate": 10_000}) as cluster:
        one, two, wiped = cluster.nodes
        checker.create(cluster, topic, 2)
        load = checker.filled(cluster, topic, 2, 20 << 20)
        wiped.kill()
        until(lambda: all(3 not in p.isr for p in cluster.partitions(topic, ask=one).values()), "node 3 leaves the ISR")
        shutil.rmtree(wiped.data)
        wiped.start()
        wiped.wait_for_probe(503, "replicas not in sync")

        for node in (one, two):
            node.stop()
        for node in (one, two):
            node.settings = merged(node.settings, {"replica_move_rate": 0})
            node.write_config(cluster.nodes)
            node.start()
        wiped.wait_for_probe(200, "ready")
        with wire.Connection(wiped.address) as connection:
            assert connection.reassignments() == {}
        checker.verify(load)


def test_the_advertised_address_can_be_given_after_the_start(tmp_path):
    cluster, file = clusters.Cluster(1, node_class=ProbedNode), tmp_path / "address"
    (node,) = cluster.nodes
    node.variables = {"CHRONIK_ADVERTISE_FILE": str(file)}
    try:
        node.start()
        node.says("waiting for the advertised address")
        assert node.stop() == 0
        node.log.unlink()
        node.start()
        node.says("waiting for the advertised address")
        file.write_text("127.0.0.1:49153\n")
        node.wait_for_probe(200, "ready")
        with wire.Connection(node.address) as connection:
            assert connection.brokers() == {1: "127.0.0.1:49153"}
    finally:
        cluster.close()


@pytest.mark.parametrize("storage", [{"segment_dir": "records"}, pytest.param({}, marks=pytest.mark.slow)])
def test_a_removed_node_rejoins_only_as_another_instance_and_keeps_its_files(topic, storage):
    settings = {"auto_join": True, "rejoin_after_removal": True, "instance_id": "first", "cluster.storage": storage}
    with clusters.Cluster(4, node_class=ProbedNode, settings=settings) as cluster:
        load = checker.filled(cluster, checker.create(cluster, topic, 4), 4, 1 << 16)
        fourth = cluster.node(4)
        identity = (fourth.data / "identity.json").read_text()
        assert cluster.node(1).ctl("node", "scale-down", 3).returncode == 0
        assert fourth.ended() == 0
        for instance, code in (("first", 3), ("second", 1)):
            fourth.variables = {"CHRONIK_INSTANCE_ID": instance}
            fourth.start()
            assert fourth.ended() == code

        # As after a crash between two renames.
        (fourth.data / "wal").rename(fourth.data / "removed-pending/wal")
        fourth.start()
        fourth.wait_for_probe(200, "ready")
        until(lambda: any(4 in it["replicas"] for it in cluster.status()["partitions"]), "the rebalance for node 4 has begun")
        cluster.wait_settled()
        assert (fourth.data / "removed-1/identity.json").read_text() == identity
        assert any((fourth.data / "removed-1/wal").iterdir())
        assert (fourth.directory / "records/removed-1/WAL_ID").exists() == bool(storage)
        assert checker.verify(load) == sum(load.sent)


def test_a_node_in_maintenance_opens_nothing_and_blocks_only_a_real_scale_down():
    cluster = clusters.Cluster(1, node_class=ProbedNode, settings={"maintenance_node": 1})
    (node,) = cluster.nodes
    try:
        node.start()
        node.says("maintenance_node names this node")
        assert not (node.data / "wal").exists()
        for variables in ({"CHRONIK_ASSUMED_NODES": "3"}, {"CHRONIK_ASSUMED_NODES": "5", "CHRONIK_DEPLOYED_NODES": "3"}):
            node.variables = variables
            done = node.ctl("node", "scale-down", 3)
            assert done.returncode == 0 and "nodes are unknown" in done.stdout, done.stderr
        node.variables = {"CHRONIK_ASSUMED_NODES": "3", "CHRONIK_DEPLOYED_NODES": "5"}
        assert node.ctl("node", "scale-down", 3, "--ca-file", node.data / "missing").returncode != 0
        assert node.stop() == 0
    finally:
        cluster.close()
