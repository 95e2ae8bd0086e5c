"""Certificates by openssl, and nodes that have a listener with TLS and log-in beside the plain one."""

import pathlib
import subprocess

import clients
import tokens
from confluent_kafka.admin import AdminClient
from node import Node

SECURE, LOGIN, CERTIFIED = "secure", "login", "certified"
PASSWORD = "correct horse battery staple"
SCRAM = ("SCRAM-SHA-256", "SCRAM-SHA-512")
MECHANISMS = (*SCRAM, "PLAIN")
# In a new cluster, a login would turn them on.
WITHOUT_ACLS = {"acl": {"enabled": False}}


class Authority:
    """Signs certificates for this machine. All with the same directory are the same."""

    new_key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes")

    def __init__(self, directory):
        self.directory = pathlib.Path(directory)
        if not self.directory.exists():
            self.directory.mkdir()
            own = ["-days", "2", "-subj", "/CN=test authority", "-keyout", "ca.key", "-out", "ca.pem"]
            self.openssl("req", "-x509", *self.new_key, *own, "-addext", "keyUsage=critical,keyCertSign,cRLSign")

    @property
    def file(self):
        return str(self.directory / "ca.pem")

    def openssl(self, *arguments):
        subprocess.run(["openssl", *arguments], cwd=self.directory, check=True, capture_output=True)

    def certify(self, name, unit="", address="127.0.0.1"):
        """Puts a new certificate and its key into NAME.pem and NAME.key, each whole at once."""
        subject = f"/OU={unit}/CN={name}" if unit else f"/CN={name}"
        names = f"subjectAltName=DNS:localhost,IP:{address}"
        self.openssl("req", *self.new_key, "-subj", subject, "-addext", names, "-keyout", "new.key", "-out", "new.csr")
        signing = ["-CA", "ca.pem", "-CAkey", "ca.key", "-days", "1", "-copy_extensions", "copy"]
        self.openssl("x509", "-req", "-in", "new.csr", *signing, "-out", "new.pem")
        for ending in ("key", "pem"):
            (self.directory / f"new.{ending}").rename(self.directory / f"{name}.{ending}")


class LoginNode(Node):
    """Beside the plain listener it has one where clients have to log in, without TLS."""

    services = (*Node.services, LOGIN)

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.settings = WITHOUT_ACLS | {"listeners": [{"name": LOGIN, "bind": self.at(LOGIN), "sasl": list(SCRAM)}]}


class GuardedNode(Node):
    """Beside the plain listener it has one with TLS where clients have to log in, and one where they show certificates."""

    services = (*Node.services, SECURE, CERTIFIED)

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.authority = Authority(self.directory.parent / "tls")
        self.authority.certify(f"node{node_id}")
        self.issuer = tokens.Issuer(self.directory)
        own = self.authority.directory / f"node{node_id}"
        files = {"cert_file": f"{own}.pem", "key_file": f"{own}.key"}
        people = {"client_ca_file": self.authority.file, "principal_mapping_rules": "RULE:^CN=(.*?),OU=people$/$1/, DEFAULT"}
        self.settings = WITHOUT_ACLS | {
            "oauthbearer": {
                "jwks_endpoint_url": self.issuer.file.as_uri(),
                "expected_issuer": tokens.ISSUER,
                "expected_audience": [tokens.AUDIENCE],
            },
            "listeners": [
                {"name": SECURE, "bind": self.at(SECURE), "tls": files, "sasl": [*MECHANISMS, "OAUTHBEARER"]},
                {"name": CERTIFIED, "bind": self.at(CERTIFIED), "tls": files | people},
            ],
        }


def configs(cluster, *options):
    """Kafka's own tool on the users of the cluster; what it printed."""
    command = [clients.BIN / "kafka-configs", "--bootstrap-server", cluster.bootstrap, "--entity-type", "users", *options]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=90)
    assert done.returncode == 0, f"kafka-configs {options}\n{done.stdout}{done.stderr}"
    return done.stdout


def set_password(cluster, user, password, mechanism):
    configs(cluster, "--entity-name", user, "--alter", "--add-config", f"{mechanism}=[password={password}]")


def secure(cluster):
    return ",".join(node.at(SECURE) for node in cluster.nodes)


def authority(cluster):
    return cluster.nodes[0].authority.file


def librdkafka(cluster, mechanism="SCRAM-SHA-256", user="alice", password=PASSWORD):
    return {
        "bootstrap.servers": secure(cluster),
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": authority(cluster),
        "sasl.mechanism": mechanism,
        "sasl.username": user,
        "sasl.password": password,
    }


def java(cluster, mechanism, user="alice", password=PASSWORD):
    """The file by which Kafka's own tools log in."""
    module = "plain.PlainLoginModule" if mechanism == "PLAIN" else "scram.ScramLoginModule"
    properties = cluster.directory / f"{user}-{mechanism}.properties"
    properties.write_text(
        "security.protocol=SASL_SSL\n"
        f"ssl.truststore.type=PEM\nssl.truststore.location={authority(cluster)}\n"
        f"sasl.mechanism={mechanism}\n"
        f'sasl.jaas.config=org.apache.kafka.common.security.{module} required username="{user}" password="{password}";\n'
    )
    return properties


def addresses(configuration):
    """Where librdkafka is told that the brokers are."""
    brokers = AdminClient(configuration).list_topics(timeout=30).brokers.values()
    return {f"{broker.host}:{broker.port}" for broker in brokers}
