"""A bit that flips between two nodes is rejected, logged and counted, and the retry stores the right bytes."""

import contextlib
import socket

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka.admin import AdminClient, NewTopic
from node import Node
from slow_line import spawn


class ProxiedNode(Node):
    """Its advertised WAL port is a proxy, which flips a bit in each value of `to_corrupt` once."""

    services = (*Node.services, "inner")

    def write_config(self, peers):
        self.settings = clusters.merged(self.settings, {"bind": {"wal": self.at("inner")}, "advertise": {"wal": self.at("wal")}})
        super().write_config(peers)

    def start(self):
        super().start()
        self.to_corrupt = []
        self.proxy = socket.create_server(("127.0.0.1", self.ports["wal"]))
        spawn(self.accept)

    def accept(self):
        while True:
            spawn(self.forward, self.proxy.accept()[0])

    def forward(self, peer):
        with peer, socket.create_connection(("127.0.0.1", self.ports["inner"])) as inner:
            spawn(self.carry, peer, inner)
            self.carry(inner, peer)

    def carry(self, origin, destination):
        with contextlib.suppress(OSError):
            while data := origin.recv(1 << 16):
                for value in [value for value in self.to_corrupt if value in data]:
                    self.to_corrupt.remove(value)
                    data = data.replace(value, value.capitalize())
                destination.sendall(data)
        destination.shutdown(socket.SHUT_RDWR)


@pytest.fixture
def proxied():
    with clusters.Cluster(2, ProxiedNode, clusters.UNHURRIED) as cluster:
        yield cluster
    for node in cluster.nodes:
        node.proxy.shutdown(socket.SHUT_RDWR)
        node.proxy.close()


@pytest.mark.smoke
@pytest.mark.parametrize("replicas", [[1, 2], [2]], ids=["replicated", "forwarded"])
def test_a_flipped_bit_is_never_stored(proxied, topic, replicas):
    admin = AdminClient({"bootstrap.servers": proxied.bootstrap})
    admin.create_topics([NewTopic(topic, 1, replica_assignment=[replicas])])[topic].result(30)
    proxied.wait_in_sync(topic)
    sender, receiver = proxied.nodes
    value = b"a value that crosses the network"
    receiver.to_corrupt.append(value)

    def is_acknowledged():
        with wire.Connection(sender.address) as connection:
            return connection.produce(topic, 0, wire.record_batch([value])).error == 0

    until(is_acknowledged, "the record is acknowledged")
    until(lambda: checker.bounds_at(receiver, topic, 0)[1] > 0, "the receiver serves the record")
    assert value in wire.read_log(receiver.address, topic, 0, 1)
    assert receiver.says("rejected a corrupt message")
    assert 'chronik_raft_corrupt_messages_total{peer="1"} 1\n' in receiver.admin("/metrics", key=None)
