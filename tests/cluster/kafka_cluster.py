"""Three nodes of Apache Kafka, each a broker and a controller."""

import contextlib
import os
import pathlib
import subprocess
from collections.abc import Iterator, Sequence
from typing import Any

import wire
from apache_kafka import READY_SECONDS, RUN
from server import Server
from waiting import until

PROPERTIES = """\
process.roles=broker,controller
node.id={id}
controller.quorum.voters={voters}
listeners=PLAINTEXT://127.0.0.1:{kafka},CONTROLLER://127.0.0.1:{controller}
controller.listener.names=CONTROLLER
log.dirs={data}
log.cleaner.dedupe.buffer.size=8000000
auto.leader.rebalance.enable=false
offsets.topic.num.partitions=3
"""


class Broker(Server):
    services: Any = ("kafka", "controller")

    def command(self) -> list[object]:
        return [RUN, "kafka.Kafka", self.directory / "server.properties"]

    def environment(self) -> dict[str, str]:
        return os.environ | {"PACKAGES": "kafka"}

    def more_properties(self) -> str:
        """They override the usual ones."""
        return ""

    def format(self, voters: str, options: Sequence[str]) -> None:
        self.directory.mkdir()
        config = self.directory / "server.properties"
        config.write_text(PROPERTIES.format(id=self.id, voters=voters, data=self.data, **self.ports) + self.more_properties())
        arguments = ["kafka.tools.StorageTool", "format", "--cluster-id", "cluster-of-the-tests--", "--config", str(config)]
        command = [RUN, *arguments, *options]
        subprocess.run(command, check=True, capture_output=True, timeout=READY_SECONDS, env=self.environment())


class KafkaCluster:
    def __init__(self, directory: pathlib.Path, node_class: type[Broker]) -> None:
        self.nodes = [node_class(number, directory / f"kafka-{number}") for number in (1, 2, 3)]
        self.bootstrap = ",".join(node.address for node in self.nodes)

    def partitions(self, topic: str) -> Any:
        """As the first running node knows them."""
        address = next(node.address for node in self.nodes if node.process and node.process.poll() is None)
        with contextlib.suppress(wire.KafkaError, OSError), wire.Connection(address) as connection:
            return list(connection.metadata(topic).partitions.values())
        return []

    def wait_in_sync(self, topic: str, replicas: int = 3) -> None:
        def is_in_sync() -> bool:
            return {len(partition.isr) for partition in self.partitions(topic)} == {replicas}

        until(is_in_sync, f"{topic} has {replicas} replicas in sync", READY_SECONDS, 0.5)

    def is_complete(self) -> bool:
        with contextlib.suppress(OSError), wire.Connection(self.nodes[0].address) as connection:
            return len(connection.brokers()) == len(self.nodes)
        return False


@contextlib.contextmanager
def running_kafka(
    directory: pathlib.Path, node_class: type[Broker] = Broker, format_options: Sequence[str] = ()
) -> Iterator[KafkaCluster]:
    kafka = KafkaCluster(directory, node_class)
    with contextlib.ExitStack() as stack:
        for node in kafka.nodes:
            node.format(",".join(f"{voter.id}@{voter.at('controller')}" for voter in kafka.nodes), format_options)
        for node in kafka.nodes:
            node.start()
            stack.callback(node.kill)
        until(kafka.is_complete, lambda: f"Kafka has three brokers:\n{kafka.nodes[0].log_tail()}", READY_SECONDS, 0.5)
        yield kafka
