"""Three Apache Kafka processes, each broker and KRaft controller, with Kafka's own defaults.

What differs from them is what three nodes on one machine need, and RF 3 with min ISR 2. The heap is kafka-server-start.sh's.
"""

import base64
import concurrent.futures
import uuid

from chronikbench import java
from chronikbench.process import output_of
from chronikbench.systems.cluster import SIZE, Cluster

from server import Server

REPLICATION = {
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
    "offsets.topic.replication.factor": 3,
    "transaction.state.log.replication.factor": 3,
    "transaction.state.log.min.isr": 2,
    "share.coordinator.state.topic.replication.factor": 3,
    "share.coordinator.state.topic.min.isr": 2,
}
# As in config/server.properties of 4.3.
SHIPPED = {
    "num.network.threads": 3,
    "num.io.threads": 8,
    "socket.send.buffer.bytes": 102400,
    "socket.receive.buffer.bytes": 102400,
    "socket.request.max.bytes": 104857600,
    "num.partitions": 1,
    "num.recovery.threads.per.data.dir": 1,
    "log.retention.hours": 168,
    "log.segment.bytes": 1073741824,
    "log.retention.check.interval.ms": 300000,
}


class KafkaNode(Server):
    """One broker, which is a controller too."""

    services = ("kafka", "controller")
    java_options = java.BROKER

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.config = self.directory / "server.properties"

    def command(self):
        return java.command(self.java_options, "kafka.Kafka", self.config)

    def write_config(self, peers):
        """`peers` are the controllers that vote."""
        own = {
            "process.roles": "broker,controller",
            "node.id": self.id,
            "controller.quorum.voters": ",".join(f"{peer.id}@{peer.at('controller')}" for peer in peers),
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{self.at('controller')}",
            "advertised.listeners": f"PLAINTEXT://{self.address}",
            "controller.listener.names": "CONTROLLER",
            "inter.broker.listener.name": "PLAINTEXT",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "log.dirs": self.data,
        }
        properties = own | REPLICATION | SHIPPED | self.settings
        self.config.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))


class Kafka(Cluster):
    """Kafka as it ships: acknowledges when the in-sync replicas have a record in their page caches."""

    name = "kafka"
    told = "as it ships, -Xmx1G -Xms1G; acknowledges from the page cache"
    node_class = KafkaNode
    has_jit = True
    retention_check_setting = "log.retention.check.interval.ms"

    def prepare(self):
        """Kafka wants its directories formatted before the first start; no time that is measured."""
        super().prepare()
        self.cluster_id = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        with concurrent.futures.ThreadPoolExecutor(SIZE) as pool:
            list(pool.map(lambda node: output_of(self.formatting(node), 120, "StorageTool"), self.nodes))

    def formatting(self, node):
        """The command that formats the directory of a node."""
        arguments = ["format", f"--cluster-id={self.cluster_id}", "--config", node.config]
        return java.command(java.SMALL_TOOL, "kafka.tools.StorageTool", *arguments)


class FlushingNode(KafkaNode):
    settings = {"log.flush.interval.messages": 1}


class KafkaFsync(Kafka):
    """Kafka that flushes each append to a log before it goes on."""

    name = "kafka-fsync"
    told = "as kafka, with log.flush.interval.messages=1"
    node_class = FlushingNode


class TunedNode(KafkaNode):
    java_options = java.TUNED_BROKER
    settings = {"socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1, "replica.socket.receive.buffer.bytes": -1}


class KafkaTuned(Kafka):
    """Kafka as its documentation says that it is run in production ("Operations": "Java Version", "Hardware and OS")."""

    name = "kafka-tuned"
    told = "as kafka, with the JVM options of its documentation but 2 GB of heap, and socket buffers that the kernel sizes"
    node_class = TunedNode
