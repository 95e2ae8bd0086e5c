"""TLS between nodes: a cluster is switched over to it while clients write, and then talks to nobody without it."""

import socket

import checker
import cluster as clusters
import pytest
from cluster import merged, until
from security import Authority

PARTITIONS = 3
PORTS = ("raft", "wal")
# How HTTP/2 begins, with empty settings (RFC 9113, section 3.4).
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


def files(authority, name):
    """What [node_tls] says of a node with a new certificate."""
    authority.certify(name)
    files = {"cert_file": f"{name}.pem", "key_file": f"{name}.key", "ca_file": "ca.pem"}
    return {key: str(authority.directory / file) for key, file in files.items()}


def configure(cluster, node, tls):
    node.settings = merged(node.settings, {"node_tls": tls})
    node.write_config(cluster.nodes)


def answer(node, port):
    """What a node says at one of its ports to whoever speaks HTTP/2 without TLS; it ends with the connection, or is enough."""
    with socket.create_connection(("127.0.0.1", node.ports[port]), timeout=10) as connection:
        connection.sendall(PREFACE)
        try:
            return connection.recv(1024)
        except ConnectionResetError:
            return b""


def test_a_running_cluster_is_switched_over(topic, tmp_path):
    authority = Authority(tmp_path / "tls")
    with clusters.Cluster(3) as cluster:
        checker.create(cluster, topic, PARTITIONS)
        with checker.Load(cluster, topic, PARTITIONS) as load:
            load.wait_for_every_partition()
            for required in (False, True):
                for node in cluster.nodes:
                    node.stop()
                    configure(cluster, node, files(authority, f"node{node.id}") | {"required": required})
                    cluster.start()
                    cluster.wait_settled()
                    load.wait_for_every_partition()
                answers = [answer(node, port) for node in cluster.nodes for port in PORTS]
                assert [bool(said) for said in answers] == [not required] * len(answers), answers
        checker.verify(load)
        for node in cluster.nodes:
            assert "refused a connection to a port for nodes" in node.log_text()


@pytest.mark.smoke
def test_all_that_nodes_do_together_they_do_over_tls(topic, tmp_path):
    """Founding, joining, invitations, and what recovers the metadata."""
    authority = Authority(tmp_path / "tls")
    tls = {"node_tls": files(authority, "node")}
    # With the default election timeout, five unoptimised nodes that share a seventh of a core keep losing their leaders.
    with clusters.Cluster(3, settings=merged(clusters.UNHURRIED, tls)) as cluster:
        fourth = cluster.add_node()
        checker.create(cluster, topic, PARTITIONS, replication=3)
        cluster.wait_settled()
        load = checker.filled(cluster, topic, PARTITIONS, 1 << 20)
        checker.verify(load)

        # A node without TLS comes in nowhere.
        stranger = cluster.new_node()
        stranger.settings = {key: value for key, value in stranger.settings.items() if key != "node_tls"}
        stranger.write_config([*cluster.nodes, stranger])
        cluster.invite(stranger)
        with cluster.knocking(stranger):
            stranger.says("waiting for quorum")
            until(lambda: any("the peer does not use TLS" in node.log_text() for node in cluster.nodes), "somebody refuses it")
            assert not (stranger.data / "identity.json").exists()

        fourth.stop()
        command = [clusters.server_binary(), "recover-metadata", "--config", str(fourth.directory / "node.toml")]
        asked = fourth._run([*command, "--lost", "1,2,3"], 60)
        assert "node 1 answers at" in asked.stdout, asked.stdout + asked.stderr
