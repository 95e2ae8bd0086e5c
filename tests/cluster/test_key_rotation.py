"""The steps for a leaked private key make a running node reject that key."""

import shutil
import socket
import ssl
import struct
import subprocess

from cluster import Cluster, ctl_binary, until
from node import Node

API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)
LISTENER = "certified"


class CertifiedNode(Node):
    """Has a listener that requires client certificates, and reads the files of `chronikctl cert` in place."""

    services = (*Node.services, LISTENER)

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.tls = self.directory.parent / "tls"
        self.cert("create", "--host", "localhost", "--client", "alice")
        files = {"cert_file": "server.pem", "key_file": "server.key", "client_ca_file": "ca.pem"}
        tls = {setting: str(self.tls / "localhost" / name) for setting, name in files.items()}
        self.settings = {"acl": {"enabled": False}, "listeners": [{"name": LISTENER, "bind": self.at(LISTENER), "tls": tls}]}

    def cert(self, *arguments):
        subprocess.run([ctl_binary(), "cert", *arguments, "--dir", self.tls], check=True, capture_output=True, timeout=30)

    def serves(self, directory):
        """Whether the node responds to the client whose certificate and key are in this directory."""
        context = ssl.create_default_context(cafile=self.tls / "ca.pem")
        context.load_cert_chain(directory / "alice.pem", directory / "alice.key")
        host, port = self.at(LISTENER).rsplit(":", 1)
        try:
            with context.wrap_socket(socket.create_connection((host, int(port)), 30), server_hostname="localhost") as connection:
                connection.sendall(API_VERSIONS)
                return bool(connection.recv(1))
        except ssl.SSLError, ConnectionError:
            return False


def test_a_leaked_key_is_rejected_after_the_last_step_without_a_restart(tmp_path):
    with Cluster(1, CertifiedNode) as cluster:
        (node,) = cluster.nodes
        leaked = shutil.copytree(node.tls, tmp_path / "leaked")
        node.cert("renew", "--add-ca")
        node.cert("renew", "--new-keys")
        until(lambda: node.serves(node.tls), "the node accepts the new key")
        assert node.serves(leaked), "a client that has not got its new key yet must still connect"

        node.cert("renew", "--drop-old-ca")
        until(lambda: not node.serves(leaked), "the node rejects the old key")
        assert node.serves(node.tls)
        assert (leaked / "alice.key").read_text() != (node.tls / "alice.key").read_text()
