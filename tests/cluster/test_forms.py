"""A node without any configuration, and the version. For the older [cluster] form see test_installations.py."""

import subprocess

import clients
import cluster as clusters
from server import ports_in_use


class StandaloneNode(clusters.Node):
    """`chronik-server start` alone: the default ports, data in ./data."""

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.ports = {"kafka": 9092, "admin": 10001}

    def write_config(self, peers):
        pass

    def command(self):
        return [clusters.server_binary(), "start"]

    def start(self):
        in_use = ports_in_use(self.ports.values())
        assert not in_use, f"something else listens on the ports {in_use} of this machine"
        super().start()


def test_the_version_is_one_line():
    shown = subprocess.run([clusters.server_binary(), "version"], capture_output=True, text=True, timeout=10, check=True).stdout
    assert shown.startswith("chronik-server ") and len(shown.splitlines()) == 1


def test_a_standalone_node_needs_no_configuration(topic, default_ports):
    with clusters.Cluster(1, StandaloneNode) as alone:
        clients.KCAT.produce(alone, topic, [(None, "one"), (None, "two")])
        (node,) = alone.nodes
        assert alone.partitions(topic)[0].replicas == [node.id]
        node.kill()
        alone.start()
        assert [record["value"] for record in clients.KCAT.consume(alone, topic, 2)] == ["one", "two"]
        assert (node.directory / "data").is_dir()
