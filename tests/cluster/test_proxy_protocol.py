"""A listener takes a client's address from the PROXY header, but only from its configured proxies."""

import contextlib
import socket
import ssl
import struct

import checker
import pytest
import wire
from cluster import Cluster, Node, until
from security import SECURE, Authority

PROXY, OTHER_HOST = "127.0.0.2", "127.0.0.3"
ALLOWED, DENIED = "192.0.2.7", "192.0.2.8"
TOPIC_AUTHORIZATION_FAILED = 29


class ProxiedNode(Node):
    services = (*Node.services, SECURE)

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.authority = Authority(self.directory.parent / "tls")
        self.authority.certify("node")
        files = {"cert_file": str(self.authority.directory / "node.pem"), "key_file": str(self.authority.directory / "node.key")}
        self.settings = {
            "acl": {"enabled": True, "allow_everyone_if_no_acl_found": True},
            "broker": {"max_connections_per_ip": 10},
            "listeners": [
                {"name": "default", "proxy_protocol_from": [PROXY]},
                {"name": SECURE, "bind": self.at(SECURE), "tls": files, "proxy_protocol_from": [PROXY]},
            ],
        }


class Connection(wire.Connection):
    """Connects from a loopback address of its choice, and sends a header first."""

    def __init__(self, node, header, source=PROXY, service="kafka"):
        self.correlation = 0
        self.socket = socket.create_connection(("127.0.0.1", node.ports[service]), timeout=30, source_address=(source, 0))
        self.socket.sendall(header)
        if service == SECURE:
            context = ssl.create_default_context(cafile=node.authority.file)
            self.socket = context.wrap_socket(self.socket, server_hostname="localhost")

    def write(self):
        """Returns the error code of a Produce request."""
        return self.produce("orders", 0, wire.record_batch([b"x"])).error


def version_1(client):
    return f"PROXY TCP4 {client} 127.0.0.1 12345 9092\r\n".encode()


def version_2(client):
    addresses = socket.inet_aton(client) + socket.inet_aton("127.0.0.1") + struct.pack(">HH", 12345, 9092)
    return b"\r\n\r\n\0\r\nQUIT\n\x21\x11" + struct.pack(">H", len(addresses)) + addresses


@pytest.fixture(scope="module")
def node():
    with Cluster(1, ProxiedNode) as cluster:
        (node,) = cluster.nodes
        checker.create(cluster, "orders", replication=1)
        done = node.ctl(
            "acl", "create", "--principal", "User:ANONYMOUS", "--ip", ALLOWED, "--operation", "write", "--topic", "orders"
        )
        assert done.returncode == 0, done.stderr
        with Connection(node, b"", OTHER_HOST) as direct:
            until(lambda: direct.write() == TOPIC_AUTHORIZATION_FAILED, "the ACL applies")
        yield node


@pytest.mark.smoke
@pytest.mark.parametrize(("header", "service"), [(version_1, "kafka"), (version_2, "kafka"), (version_2, SECURE)])
def test_acls_and_the_client_list_see_the_client_behind_the_proxy(node, header, service):
    with (
        Connection(node, header(ALLOWED), service=service) as allowed,
        Connection(node, header(DENIED), service=service) as denied,
    ):
        assert (allowed.write(), denied.write()) == (0, TOPIC_AUTHORIZATION_FAILED)
        listed = node.ctl("client", "list", "-o", "json").stdout
        assert ALLOWED in listed and DENIED in listed and PROXY not in listed


def test_the_limit_of_connections_applies_to_each_client_and_not_to_the_proxy(node):
    with contextlib.ExitStack() as stack:
        for _ in range(10):
            stack.enter_context(Connection(node, version_2("192.0.2.20"))).api_versions()
        with pytest.raises(ConnectionError):
            stack.enter_context(Connection(node, version_2("192.0.2.20"))).api_versions()
        assert wire.PRODUCE in stack.enter_context(Connection(node, version_2("192.0.2.21"))).api_versions()


@pytest.mark.parametrize(
    ("source", "header"),
    [(OTHER_HOST, version_1(ALLOWED)), (OTHER_HOST, version_2(ALLOWED)), (PROXY, b"")],
    ids=["unlisted-v1", "unlisted-v2", "proxy-without-header"],
)
def test_only_a_proxy_may_send_a_header_and_it_must(node, source, header):
    with Connection(node, header, source) as connection, pytest.raises(ConnectionError):
        connection.api_versions()


def test_the_health_check_of_a_proxy_is_served(node):
    with Connection(node, b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0") as connection:
        assert wire.PRODUCE in connection.api_versions()
