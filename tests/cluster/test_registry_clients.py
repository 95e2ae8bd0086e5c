"""Confluent's clients read each other's records through the built-in registry, also after its leader is killed.

Each client is a program in tests/clients, which reads one request from its standard input and starts with empty caches. The
request has a "command", "bootstrap", the URLs of the "registries", "retryWaitMs" and "topics". Each topic has a "name", a
"format", and either a "schema" as the registry's API has it, or the "descriptors" of Protobuf's files.

- "write" registers the schema of each topic, and writes its "record".
- "read" prints an object with the first "count" records of each topic.
"""

import base64
import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import checker
import pytest
from builtin_registry import RegistryNode, avro_record
from cluster import REPOSITORY, Cluster
from google.protobuf import descriptor_pb2
from grpc_tools import protoc
from server import TIED

pytestmark = [pytest.mark.kills, pytest.mark.timeout(600)]

CLIENTS = REPOSITORY / "tests/clients"
PROGRAMS = {
    "python": [sys.executable, CLIENTS / "python/serializers.py"],
    "go": [REPOSITORY / "tests/.deps/go-serializers"],
    "javascript": ["node", CLIENTS / "js/registry/serializers.mjs"],
    "java": [CLIENTS / "java/run", CLIENTS / "java/RegistryRecords.java"],
}
ENVIRONMENT = os.environ | {"PACKAGES": "registry"}
# Each request tries the dead node four times. With the default of 1,000 ms, that takes 3.5 s on average.
RETRY_WAIT_MS = 10
TOPICS = {"AVRO": "avro-orders", "JSON": "json-orders", "PROTOBUF": "protobuf-orders"}
AVRO_CUSTOMER = avro_record("shop.Customer", "name")
JSON_CUSTOMER = {"type": "object", "properties": {"name": {"type": "string"}}, "required": ["name"]}
PROTOBUF_CUSTOMER = 'syntax = "proto3"; package shop; message Customer { string name = 1; }'
# The subject of an import is its path, so URLs have an encoded slash.
CUSTOMER_FILE = "shop/customer.proto"


def referring(format_name, schema, name, subject):
    references = [{"name": name, "subject": subject, "version": 1}]
    return {"schema": {"schemaType": format_name, "schema": json.dumps(schema), "references": references}}


def avro_order(notes):
    schema = avro_record("shop.Order", optional=notes)
    schema["fields"].insert(0, {"name": "customer", "type": "shop.Customer"})
    return referring("AVRO", schema, "shop.Customer", "avro-customer")


def json_order(notes):
    properties = {"customer": {"$ref": "customer.json"}} | {note: {"type": "string"} for note in notes}
    schema = {"title": "Order", "type": "object", "properties": properties, "additionalProperties": False}
    return referring("JSON", schema, "customer.json", "json-customer")


def protobuf_order(notes, directory):
    fields = " ".join(f"string {note} = {number};" for number, note in enumerate(notes, 2))
    (directory / "shop").mkdir(exist_ok=True)
    (directory / CUSTOMER_FILE).write_text(PROTOBUF_CUSTOMER)
    # Order is the second message, so the values have a message index.
    messages = f"message Refund {{ string reason = 1; }} message Order {{ Customer customer = 1; {fields} }}"
    (directory / "order.proto").write_text(f'syntax = "proto3"; package shop; import "{CUSTOMER_FILE}"; {messages}')
    compiled = directory / "order.pb"
    assert protoc.main(["protoc", f"-I{directory}", "--include_imports", f"-o{compiled}", "order.proto"]) == 0
    files = descriptor_pb2.FileDescriptorSet.FromString(compiled.read_bytes())
    # As in generated code, which omits the default JSON names.
    for field in (field for file in files.file for message in file.message_type for field in message.field):
        field.ClearField("json_name")
    return {"descriptors": base64.b64encode(files.SerializeToString()).decode()}


class Shop:
    """A topic of orders for each format, and the records that were written to all of them."""

    def __init__(self, cluster, formats, directory):
        self.cluster, self.formats, self.directory = cluster, formats, directory
        self.notes, self.records = [], []
        for format_name in formats:
            checker.create(cluster, TOPICS[format_name], 1)
        registry = cluster.nodes[0].registry
        registry.register("avro-customer", AVRO_CUSTOMER)
        registry.register("json-customer", JSON_CUSTOMER, schemaType="JSON")
        self.leader = cluster.leader("_schemas")

    def request(self, command, **fields):
        schemas = {"AVRO": avro_order(self.notes), "JSON": json_order(self.notes)}
        schemas["PROTOBUF"] = protobuf_order(self.notes, self.directory)
        topics = [{"name": TOPICS[name], "format": name, **schemas[name], **fields} for name in self.formats]
        # The clients try the URLs in this order, so they must pass over the node that is killed.
        urls = [node.registry.url for node in (self.leader, *self.cluster.others(self.leader))]
        addresses = {"bootstrap": self.cluster.bootstrap, "registries": urls}
        return json.dumps({"command": command, **addresses, "retryWaitMs": RETRY_WAIT_MS, "topics": topics})

    def write(self, client):
        record = {"customer": {"name": client}} | {note: f"{note} from {client}" for note in self.notes}
        run(client, self.request("write", record=record))
        self.records.append(record)

    def write_new_version(self, client):
        self.notes.append(f"note{len(self.notes)}")
        self.write(client)

    def check_readers(self, clients):
        request = self.request("read", count=len(self.records))
        with ThreadPoolExecutor() as pool:
            outputs = pool.map(lambda client: json.loads(run(client, request)), clients)
            for client, output in zip(clients, outputs, strict=True):
                assert output == {TOPICS[name]: self.records for name in self.formats}, client

    def version_counts(self, node):
        return {name: len(node.registry.get(f"/subjects/{TOPICS[name]}-value/versions")) for name in self.formats}


def run(client, request):
    done = subprocess.run([*TIED, *PROGRAMS[client]], input=request, env=ENVIRONMENT, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, f"{client}: {done.stderr[-3000:]}"
    return done.stdout


@pytest.mark.parametrize(
    ("clients", "formats"),
    [
        pytest.param(["python"], list(TOPICS), id="python"),
        pytest.param(["python", "go", "javascript"], list(TOPICS), id="python-go-javascript", marks=pytest.mark.slow),
        pytest.param(["java", "python", "go", "javascript"], ["AVRO"], id="java-and-the-others", marks=pytest.mark.slow),
    ],
)
def test_clients_read_each_others_records_before_and_after_the_leader_is_killed(clients, formats, tmp_path):
    with Cluster(3, RegistryNode, {"broker": {"group_initial_rebalance_delay_ms": 0}}) as cluster:
        shop = Shop(cluster, formats, tmp_path)
        shop.write_new_version(clients[0])
        for client in clients[1:]:
            shop.write(client)
        # Go sends Protobuf as text with relative type names. Without normalisation, that differs from the others' descriptors.
        counts = {name: 2 if name == "PROTOBUF" and "go" in clients else 1 for name in formats}
        assert shop.version_counts(shop.leader) == counts
        shop.check_readers(clients)

        shop.leader = cluster.leader("_schemas")
        shop.leader.kill()
        for client in clients:
            shop.write_new_version(client)
        shop.check_readers(clients)
        for node in cluster.others(shop.leader):
            assert shop.version_counts(node) == {name: count + len(clients) for name, count in counts.items()}, node
            if "PROTOBUF" in formats:
                assert node.registry.get("/subjects/shop%2Fcustomer.proto/versions") == [1]
