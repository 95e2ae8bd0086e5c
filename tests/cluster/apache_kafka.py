"""One node of Apache Kafka itself, for what is tested against the original. It starts in a few seconds."""

import os
import subprocess

import wire
from clients import TESTS
from server import Server
from waiting import until

RUN = TESTS / "clients" / "java" / "run"
USER, PASSWORD = "admin", "the-password-of-the-tests"
READY_SECONDS = 120

# Clients come in by PLAINTEXT as super users, and by SASL_SSL and SASL_PLAINTEXT with a password.
PROPERTIES = """\
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:{controller}
listeners=PLAINTEXT://127.0.0.1:{kafka},SASL_SSL://127.0.0.1:{secured},SASL_PLAINTEXT://127.0.0.1:{login},CONTROLLER://127.0.0.1:{controller}
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT
log.dirs={directory}/data
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:root;User:{user}
sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_plaintext.sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\
    user_{user}="{password}";
ssl.keystore.type=PEM
ssl.keystore.location={directory}/keystore.pem
num.partitions=1
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.initial.rebalance.delay.ms=0
log.retention.hours=72
"""


class ApacheKafka(Server):
    """A single node. Use as a context manager: the end kills it."""

    services = ("kafka", "secured", "login", "controller")

    def __init__(self, directory, packages="kafka", properties=""):
        """`packages` is "kafka" for Kafka 4.4, or "kafka3" for Kafka 3.9."""
        super().__init__(1, directory)
        self.packages, self.properties = packages, properties
        self.secured, self.login = self.at("secured"), self.at("login")
        self.certificate, self.config = directory / "certificate.pem", directory / "server.properties"

    @property
    def bootstrap(self):
        return self.address

    def command(self):
        return [RUN, "kafka.Kafka", self.config]

    def environment(self):
        return os.environ | {"PACKAGES": self.packages}

    def __enter__(self):
        self.certify()
        usual = PROPERTIES.format(directory=self.directory, user=USER, password=PASSWORD, **self.ports)
        self.config.write_text(usual + self.properties)
        scram = f"SCRAM-SHA-512=[name={USER},password={PASSWORD}]"
        arguments = ["format", "--cluster-id", "cluster-of-the-tests--", "--config", self.config, "--add-scram", scram]
        command = [RUN, "kafka.tools.StorageTool", *arguments]
        subprocess.run(command, check=True, capture_output=True, timeout=READY_SECONDS, env=self.environment())
        self.start()
        try:
            until(self.answers, lambda: f"Kafka answers:\n{self.log_tail()}", READY_SECONDS)
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.kill()

    def certify(self):
        """A self-signed certificate, which openssl marks as a CA."""
        key = self.directory / "key.pem"
        made = ["-subj", "/CN=kafka", "-addext", "subjectAltName=IP:127.0.0.1"]
        kind = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "30"]
        command = ["openssl", "req", "-x509", *kind, *made, "-keyout", key, "-out", self.certificate]
        subprocess.run(command, check=True, capture_output=True, timeout=30)
        (self.directory / "keystore.pem").write_text(key.read_text() + self.certificate.read_text())

    def answers(self):
        self.must_run()
        try:
            with wire.Connection(self.address) as connection:
                return connection.brokers()
        except OSError:
            return False
