"""Nodes that come back at other addresses, join by themselves, or share one configuration."""

import json
import shutil
import socket
import subprocess

import checker
import cluster as clusters
import pytest
import wire
from cluster import Node, until
from marks import restores_old_disks
from security import Authority
from server import free_ports

PARTITIONS = 3
SECRET = "the join secret of the tests"

pytestmark = [pytest.mark.kills, pytest.mark.timeout(240)]


class SecretNode(Node):
    """A node that reads its join secret from a file, saved as Windows does."""

    secret = SECRET

    def environment(self):
        file = self.directory / "join.secret"
        file.write_text(f"\ufeff{self.secret}\r\n", encoding="utf-8")
        return super().environment() | {"CHRONIK_JOIN_SECRET_FILE": str(file)}


def move(node):
    node.ports = dict(zip(node.services, free_ports(len(node.services)), strict=True))


def fill(cluster, topic):
    checker.create(cluster, topic, PARTITIONS)
    return checker.filled(cluster, topic, PARTITIONS, 300_000)


def assert_registered(cluster):
    def registered():
        seen = [node.admin("/admin/v1/nodes")["nodes"] for node in cluster.nodes]
        return all(node.at("raft") in json.dumps(nodes) for nodes in seen for node in cluster.nodes)

    until(registered, "all nodes list the current addresses")


def test_a_node_moves_under_load_while_the_others_keep_their_files(fresh_cluster, topic):
    cluster, moved = fresh_cluster, fresh_cluster.node(3)
    identity = moved.identity()
    checker.create(cluster, topic, PARTITIONS)
    with checker.Load(cluster, topic, PARTITIONS) as load:
        load.wait_for_every_partition()
        moved.kill()
        move(moved)
        moved.write_config(cluster.nodes)
        cluster.start()
        cluster.wait_settled()
        # Node 1 restarts with the old address of node 3 in its file, and then needs node 3 for a quorum.
        cluster.node(1).stop()
        cluster.node(2).kill()
        cluster.node(1).start()
        cluster.wait_ready(cluster.node(1))
        load.wait_for_every_partition()
        cluster.start()
    checker.verify(load)
    assert_registered(cluster)
    assert moved.identity() == identity


@pytest.mark.slow
def test_all_nodes_move_at_once_and_then_take_each_others_addresses(topic, tmp_path):
    authority = Authority(tmp_path / "tls")
    authority.certify("node")
    files = {"cert_file": "node.pem", "key_file": "node.key", "ca_file": "ca.pem"}
    tls = {"node_tls": {key: str(authority.directory / file) for key, file in files.items()}}
    with clusters.Cluster(3, settings=tls) as cluster:
        load, (one, two, three) = fill(cluster, topic), cluster.nodes

        def rotate():
            one.ports, two.ports, three.ports = two.ports, three.ports, one.ports

        for change in (lambda: [move(node) for node in cluster.nodes], rotate):
            for node in cluster.nodes:
                node.kill()
            change()
            for node in cluster.nodes:
                node.write_config(cluster.nodes)
            cluster.start()
            cluster.wait_settled()
            checker.verify(load)
        assert not any("recover-metadata" in node.log_text() for node in cluster.nodes)


class TwoListenerNode(Node):
    """A node with an additional listener, whose configuration follows its ports."""

    services = (*Node.services, "outside")

    def write_config(self, peers):
        self.settings = self.settings | {"listeners": [{"name": "outside", "bind": self.at("outside")}]}
        super().write_config(peers)


def test_an_additional_listener_follows_nodes_that_swap_addresses():
    with clusters.Cluster(3, TwoListenerNode) as cluster:
        one, two, three = cluster.nodes

        def advertised():
            with wire.Connection(one.at("outside")) as connection:
                return connection.brokers()

        def wait_until_advertised():
            expected = {node.id: node.at("outside") for node in cluster.nodes}
            until(lambda: advertised() == expected, lambda: f"the listener advertises {expected}, not {advertised()}", 60)

        wait_until_advertised()
        # In the second round, each node needs an address of the other's additional listener before it can register.
        for swaps in ([("outside", "outside")], [("raft", "raft"), ("kafka", "outside"), ("outside", "kafka")]):
            two.kill()
            three.kill()
            for of_two, of_three in swaps:
                two.ports[of_two], three.ports[of_three] = three.ports[of_three], two.ports[of_two]
            for node in (two, three):
                node.write_config(cluster.nodes)
            cluster.start()
            wait_until_advertised()


def test_a_node_names_the_swap_that_it_waits_for():
    with clusters.Cluster(3) as cluster:
        _, two, three = cluster.nodes
        two.kill()
        three.kill()
        # Node 2 cannot verify that node 3 has left its Kafka address.
        two.ports["kafka"], three.ports["kafka"] = three.ports["kafka"], two.ports["kafka"]
        two.ports["raft"], three.ports["raft"] = free_ports(2)
        for node in (two, three):
            node.write_config(cluster.nodes)
        two.start()
        until(lambda: "If that node has moved too" in " ".join(two.ctl("health").stdout.split()), "health names the cause", 60)
        three.start()
        cluster.wait_settled()


def test_a_node_loses_its_disk_during_a_swap_of_addresses(topic):
    with clusters.Cluster(3, SecretNode) as cluster:
        load, (one, two, three) = fill(cluster, topic), cluster.nodes
        two.kill()
        three.kill()
        two.ports, three.ports = three.ports, two.ports
        two.write_config(cluster.nodes)
        cluster.wipe(three)
        # The empty directory is admitted only once the other two replicas are in sync.
        three.start()
        until(lambda: "the data directory of node 3 is empty" in three.log_text(), "node 3 waits to join", 60)
        cluster.start()
        cluster.wait_settled()
        assert_registered(cluster)
        checker.verify(load)
        assert "is-moving" not in json.dumps(one.admin("/admin/v1/nodes"))


def test_a_copy_of_a_live_node_is_rejected(fresh_cluster, topic):
    cluster, original = fresh_cluster, fresh_cluster.node(3)
    load, copy = fill(cluster, topic), cluster.make_node(3)
    original.stop()
    shutil.copytree(original.data, copy.data)
    cluster.start()
    copy.write_config([*cluster.others(original), copy])
    copy.start()
    assert copy.ended() == 1
    copy.says(f"node 3 is running at {original.at('raft')}")
    # The copy's supervisor restarts it while the original is down.
    original.stop()
    copy.start()
    assert copy.ended() == 1
    copy.says("this data directory is a copy")
    cluster.start()
    cluster.wait_settled()
    assert_registered(cluster)
    checker.verify(load)


@pytest.mark.slow
@restores_old_disks
def test_an_outdated_copy_replaces_a_stopped_node_only_if_the_operator_allows_it(fresh_cluster, topic):
    cluster, original, copy = fresh_cluster, fresh_cluster.node(3), fresh_cluster.make_node(3)
    original.stop()
    shutil.copytree(original.data, copy.data)
    cluster.start()
    load, identity = fill(cluster, topic), original.identity()
    cluster.wait_settled()
    original.stop()
    copy.write_config([*cluster.others(original), copy])
    copy.start()
    copy.expect_exit(1)
    until(lambda: "rebuild_at_new_address" in copy.ctl("health").stdout, "the copy reports why it waits", 60, 0.2)
    cluster.start()
    assert copy.ended() == 1
    assert original.identity() == identity
    assert_registered(cluster)

    original.stop()
    cluster.nodes = [*cluster.others(original), copy]
    copy.settings = clusters.merged(copy.settings, {"rebuild_at_new_address": True})
    copy.write_config(cluster.nodes)
    cluster.start()
    cluster.wait_settled()
    checker.verify(load)


def test_a_paused_node_stops_when_it_finds_that_its_disk_has_moved(fresh_cluster):
    cluster, original = fresh_cluster, fresh_cluster.node(3)
    copy = cluster.make_node(3)
    original.pause()
    shutil.copytree(original.data, copy.data)
    cluster.nodes = [*cluster.others(original), copy]
    copy.write_config(cluster.nodes)
    cluster.start()
    original.resume()
    assert original.ended() == 1
    original.says(f"node 3 is running at {copy.at('raft')}")
    cluster.wait_settled()


def test_joining_and_moving_need_the_secret_and_scaling_down_moves_the_data_first(topic):
    with clusters.Cluster(3, node_class=SecretNode, settings={"auto_join": True}) as cluster:
        load = fill(cluster, topic)
        fourth = cluster.new_node()
        fourth.secret = "not the secret of this cluster"
        fourth.start()
        assert fourth.ended() == 1
        fourth.says("the join secret is missing or wrong")
        fourth.secret = SECRET
        cluster.join(fourth)

        fourth.stop()
        move(fourth)
        fourth.write_config(cluster.nodes)
        fourth.secret = "not the secret of this cluster"
        fourth.start()
        fourth.says("address was not accepted: the join secret is missing or wrong")
        assert fourth.health() is None
        assert fourth.stop() == 0
        fourth.secret = SECRET
        cluster.start()
        fifth = cluster.new_node()
        cluster.join(fifth)

        for removed in ([5, 4], []):
            done = cluster.node(1).ctl("node", "scale-down", 3, "-o", "json")
            assert done.returncode == 0, done.stderr
            assert json.loads(done.stdout)["removed"] == removed
            until(lambda: len(cluster.node(1).admin("/admin/v1/nodes")["nodes"]) == 3, "three nodes are listed")
        assert [fourth.ended(), fifth.ended()] == [0, 0]
        cluster.nodes, cluster.removed = cluster.nodes[:3], [fourth, fifth]
        checker.verify(load)

        # The volume comes back when all nodes that it knew have moved.
        for node in cluster.nodes:
            node.kill()
            move(node)
        for node in [*cluster.nodes, fourth]:
            node.write_config([*cluster.nodes, fourth] if node is fourth else cluster.nodes)
        cluster.start()
        fourth.start()
        assert fourth.ended() == 3
        fourth.says("start it with an empty data directory")
        assert not any(SECRET in node.log_text() for node in cluster.made)


class IPv6Node(Node):
    def at(self, service):
        # The admin port is set under [bind], and Kafka's is the one under test.
        return f"[::1]:{self.ports[service]}" if service != "admin" else super().at(service)


def test_nodes_with_ipv6_peers_listen_on_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError as error:
        pytest.skip(f"this machine has no IPv6 loopback address: {error}")
    with clusters.Cluster(3, node_class=IPv6Node) as cluster:
        listing = subprocess.run(["kcat", "-L", "-b", cluster.bootstrap], capture_output=True, text=True, timeout=60)
        assert "3 brokers" in listing.stdout, listing.stderr
        for node in cluster.nodes:
            socket.create_connection(("::1", node.ports["kafka"]), 5).close()


class DiscoveringNode(Node):
    """A node that is configured by variables alone. The only record of its DNS name is node 1."""

    def environment(self):
        bind = "\n".join(f'{service} = "{self.at(service)}"' for service in self.services)
        return super().environment() | {
            "HOSTNAME": f"chronik-{self.id - 1}",
            "CHRONIK_NODE_ID": "{ordinal+1}",
            "CHRONIK_DATA_DIR": str(self.data),
            "CHRONIK_ADVERTISE_HOST": "127.0.0.1",
            "CHRONIK_DISCOVERY_DNS": f"127.0.0.1:{self.first.ports['raft']}",
            "CHRONIK_DISCOVERY_INITIAL_VOTERS": "1",
            "CHRONIK_AUTO_JOIN": "true",
            "CHRONIK_WAL_SEGMENT_SIZE": str(32 << 20),
            "CHRONIK_CONFIG_TOML": f"[bind]\n{bind}\n[health]\ndisk_low_percent = 0\n",
        }

    def command(self):
        return [self.program, "start"]


def test_nodes_that_are_configured_by_variables_find_the_cluster_late():
    cluster = clusters.Cluster(3, node_class=DiscoveringNode)
    for node in cluster.nodes:
        node.first = cluster.node(1)
    try:
        cluster.node(3).start()
        cluster.node(3).says("no node has a cluster yet")
        cluster.start()
        cluster.wait_settled()
        assert len({node.identity()["cluster_id"] for node in cluster.nodes}) == 1
    finally:
        cluster.close()


def test_recovery_does_not_take_a_moved_node_for_lost(fresh_cluster):
    one, two, _ = fresh_cluster.nodes
    fresh_cluster.wait_settled()
    for node in fresh_cluster.nodes:
        node.stop()
    move(two)
    for node in (one, two):
        node.write_config(fresh_cluster.nodes)
    two.start()
    until(lambda: two.listens("raft"), "node 2 listens")
    command = [one.program, "recover-metadata", "--config", one.config, "--lost", "2,3", "--accept-loss"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert done.returncode == 1, done.stdout
    assert f"node 2 answers at {two.at('raft')}, so it is not lost" in done.stderr
