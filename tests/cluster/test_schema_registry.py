"""Karapace, a real schema registry, keeps its schemas in a cluster, and chronikctl decodes records with it.

No package registry has Karapace, so tests/install.sh cannot install it. Set KARAPACE_PYTHON to an interpreter that has it.
"""

import json
import os
import urllib.request

import cluster as clusters
import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from server import Server
from waiting import until

PYTHON = os.environ.get("KARAPACE_PYTHON")
pytestmark = [
    pytest.mark.slow,
    pytest.mark.kills,
    pytest.mark.timeout(400),
    pytest.mark.skipif(not PYTHON, reason="KARAPACE_PYTHON names no interpreter with Karapace"),
]
SUBJECT = "orders-value"


class Karapace(Server):
    services = ("http",)

    def __init__(self, number, directory, bootstrap):
        directory.mkdir()
        super().__init__(number, directory)
        self.url = f"http://{self.at('http')}"
        self.options = {
            "karapace_registry": "true",
            "bootstrap_uri": bootstrap,
            "replication_factor": 3,
            "client_id": f"registry-{number}",
            "advertised_hostname": "127.0.0.1",
            "port": self.ports["http"],
            "log_level": "INFO",
        }

    def command(self):
        return [PYTHON, "-m", "karapace"]

    def environment(self):
        return os.environ | {f"KARAPACE_{name.upper()}": str(value) for name, value in self.options.items()}

    def is_ready(self):
        """Whether it has read its topic. Until then it reports that subjects do not exist."""
        self.must_run()
        try:
            with urllib.request.urlopen(f"{self.url}/_health", timeout=30) as response:
                return json.load(response)["status"]["schema_registry_ready"]
        except OSError:
            return False

    def wait_ready(self):
        until(self.is_ready, lambda: f"the registry is ready\n{self.log_tail()}", 120, 0.5)

    def call(self, method, *arguments):
        """Calls a method of a client without a cache. Repeats while the registry has no primary."""
        errors = []

        def attempt():
            with SchemaRegistryClient({"url": self.url, "max.retries": 0, "timeout": 60}) as client:
                try:
                    return [getattr(client, method)(*arguments)]
                except SchemaRegistryError as error:
                    if error.http_status_code < 500:
                        raise
                    errors.append(error)

        return until(attempt, lambda: f"{method} succeeds: {errors[-1:]}\n{self.log_tail()}", 120, 0.5)[0]


def order(*optional, id_type="long"):
    fields = [{"name": "id", "type": id_type}, *({"name": name, "type": "string", "default": ""} for name in optional)]
    return Schema(json.dumps({"type": "record", "name": "Order", "fields": fields}), "AVRO")


@pytest.fixture
def three():
    with clusters.Cluster(3) as running:
        yield running


@pytest.fixture
def registries(three, tmp_path):
    both = [Karapace(number, tmp_path / str(number), three.bootstrap) for number in (1, 2)]
    for registry in both:
        registry.start()
    yield both
    for registry in both:
        if registry.is_running():
            registry.kill()


def test_schemas_survive_a_killed_leader_and_killed_registries(three, registries):
    first, second = registries
    for registry in registries:
        registry.wait_ready()
    ids = [first.call("register_schema", SUBJECT, order())]
    three.wait_in_sync("_schemas")
    leader = three.leader("_schemas")
    leader.kill()
    ids.append(second.call("register_schema", SUBJECT, order("note")))
    three.start()

    for registry in registries:
        registry.kill()
    first.start()
    first.wait_ready()
    assert [first.call("get_version", SUBJECT, version).schema_id for version in (1, 2)] == ids
    with pytest.raises(SchemaRegistryError) as incompatible:
        first.call("register_schema", SUBJECT, order(id_type="boolean"))
    assert incompatible.value.http_status_code == 409

    node = three.any_node()
    assert node.ctl("topic", "create", "orders", "--partitions", 1).returncode == 0
    written = {"id": 7, "note": "fragile"}
    with SchemaRegistryClient({"url": first.url}) as client:
        value = AvroSerializer(client, order("note"))(written, SerializationContext("orders", MessageField.VALUE))
    producer = Producer({"bootstrap.servers": three.bootstrap})
    producer.produce("orders", value)
    assert producer.flush(60) == 0
    done = node.ctl("topic", "consume", "orders", "--last", 1, "--schema-registry", first.url, "-o", "json")
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["value_decoded"]["data"] == written
