"""Chronik and Kafka with TLS: clients that bring load speak it, and so do the nodes among themselves.

Whatever only asks how a node is goes to its plain listener."""

import subprocess

from chronikbench.systems.chronik import Chronik, ThreadedNode
from chronikbench.systems.kafka import Kafka

from server import free_ports


class Encrypted:
    """One certificate for the nodes of a cluster, which is its own authority."""

    def prepare(self):
        self.certificate, self.key = self.directory / "certificate.pem", self.directory / "key.pem"
        made = ["-subj", "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=critical,CA:FALSE"]
        kind = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "30"]
        command = ["openssl", "req", "-x509", *kind, *made, "-keyout", self.key, "-out", self.certificate]
        subprocess.run(command, check=True, capture_output=True, timeout=30)
        super().prepare()

    def make_node(self, node_id):
        node = super().make_node(node_id)
        (node.ports["secured"],) = free_ports(1)
        node.settings = node.settings | self.encryption(node)
        return node

    @property
    def bootstrap(self):
        return ",".join(node.at("secured") for node in self.nodes)

    @property
    def client_properties(self):
        return {"security.protocol": "SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": self.certificate}


class ChronikTls(Encrypted, Chronik):
    name = "chronik-tls"
    told = "as chronik, with TLS for clients and between nodes"

    def encryption(self, node):
        files = {"cert_file": str(self.certificate), "key_file": str(self.key)}
        return {
            "node_tls": files | {"ca_file": str(self.certificate)},
            "listeners": [{"name": "secured", "bind": node.at("secured"), "tls": files}],
        }


class ChronikThreadsTls(ChronikTls):
    name = "chronik-threads-tls"
    told = "as chronik-tls, with threads = 4"
    node_class = ThreadedNode


class KafkaTls(Encrypted, Kafka):
    name = "kafka-tls"
    told = "as kafka, with TLS for clients and between brokers"

    def encryption(self, node):
        both = self.directory / "keystore.pem"
        both.write_text(self.key.read_text() + self.certificate.read_text())
        brokers = f"SSL://{node.at('secured')},PLAINTEXT://{node.at('kafka')}"
        return {
            "listeners": f"{brokers},CONTROLLER://{node.at('controller')}",
            "advertised.listeners": brokers,
            "inter.broker.listener.name": "SSL",
            "listener.security.protocol.map": "SSL:SSL,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": both,
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.certificate,
        }
