"""A cluster with content, and the means to send it commands, admin requests and Kafka requests.

`orders`, its group `billing`, `invoices` and the objects of a case have the same size in every cluster. The numbers of other
topics, groups, ACLs and schemas follow the `Size`, as do the partitions and records of the topic `wide`, which the group
`wide-readers` reads. These three topics have subjects, but only the records of `invoices` have schema ids.
"""

import argparse
import contextlib
import dataclasses
import itertools
import json
import re
import shlex
import string
import subprocess
import urllib.error
import urllib.request
import uuid
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from chronikbench.paths import KAFKA_JARS
from chronikbench.process import cpu_seconds_of, last_line
from chronikbench.systems.chronik import RegistryNode, ThreadedNode

# isort: split
# Importing the package has put tests/harness and tests/differential on the path.
import server
import wire
from confluent_kafka import Producer
from definitions import Definitions, Message
from node import ADMIN_KEY, Refused
from transcript import Client, errors
from waiting import Failed, until

SECONDS = 600
ORDERS_PARTITIONS, ORDERS_RECORDS = 6, 12_000
INVOICES_PER_VERSION = 400
# The exit code of a command that has worked, and reports a finding.
FINDING = 10
TO_TRANSACTION_COORDINATOR = {"InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "EndTxn", "DescribeTransactions"}
TO_LEADER = {"ShareFetch", "ShareAcknowledge"}


@dataclasses.dataclass(frozen=True)
class Size:
    topics: int
    partitions: int
    groups: int
    acls: int
    records: int
    schemas: int

    def times(self, factor: int) -> Size:
        return Size(*(factor * count for count in dataclasses.astuple(self)))

    def __str__(self) -> str:
        return ", ".join(f"{count:,} {name}" for name, count in dataclasses.asdict(self).items())


def chunks(count: int, length: int) -> Iterator[range]:
    return (range(start, min(start + length, count)) for start in range(0, count, length))


def acl(principal: str, kind: str, name: str, operation: str = "read") -> Message:
    entry = {"principal": principal, "host": "*", "permission": "allow", "operation": operation}
    return entry | {"resource_type": kind, "name": name, "pattern_type": "literal"}


def schema(subject: str, version: int, name: str = "Event") -> Message:
    """The fields of a registration. Each version adds an optional string to an Avro record."""
    fields = [{"name": f"note{number}", "type": "string", "default": ""} for number in range(version)]
    return {"subject": subject, "format": "avro", "schema": json.dumps({"type": "record", "name": name, "fields": fields})}


def produce(bootstrap: str, topic: str, count: int, value: bytes | None = None) -> None:
    """Without a value, the records are orders in JSON."""
    failures: list[object] = []
    settings = {"partitioner": "murmur2", "enable.idempotence": True, "delivery.report.only.error": True, "linger.ms": 50}
    producer = Producer({"bootstrap.servers": bootstrap, "on_delivery": lambda error, _: failures.append(error), **settings})
    for number in range(count):
        while len(producer) >= 50_000:
            producer.poll(0.01)
        producer.produce(topic, value or json.dumps({"order": number, "status": "paid", "note": "x" * 150}), f"order-{number}")
    if producer.flush(SECONDS) or failures:
        raise Failed(f"{topic} could not be filled: {failures[:1]}")


class Stage:
    """Four nodes with ACLs, schemas and an archive, so that one could be removed. A fifth is the source of a cluster link."""

    def __init__(self, options: argparse.Namespace) -> None:
        options.data_dir.mkdir(parents=True, exist_ok=True)
        self.ctl, self.definitions = options.ctl, Definitions(KAFKA_JARS)
        self.cluster, self.source = server.Cluster(options.data_dir), server.Cluster(options.data_dir)
        self.directory = self.cluster.directory
        # `$name` in a line. Nothing listens on the ports `$closed1` to `$closed3`, which this run has reserved.
        self.variables = {f"closed{n}": f"127.0.0.1:{port}" for n, port in enumerate(server.free_ports(3), 1)}
        self.versions: dict[str, range] = {}
        self.clients: dict[int, Any] = {}
        self.topic_ids: dict[str, uuid.UUID] = {}
        self.leader = 1  # of orders-0
        self.numbers = itertools.count(1)

    def start(self) -> None:
        (self.directory / "archive").mkdir()
        common = {"scrub_interval_ms": 0, "health": {"disk_low_percent": 0}, "cluster.raft": {"election_timeout_ms": 5000}}
        archive = {"backend": "local", "bucket": str(self.directory / "archive")}
        own: Message = {"acl": {"enabled": True}, "object_store": archive, "auto_leader_rebalance": False}
        own["broker"] = {"group_initial_rebalance_delay_ms": 0}
        for cluster, count, base, settings in [
            (self.cluster, 4, RegistryNode, common | own),
            (self.source, 1, ThreadedNode, common),
        ]:
            cluster.node_class = type("StageNode", (base,), {"settings": settings})
            cluster.prepare(count)
            cluster.start()
        for node in self.cluster.nodes + self.source.nodes:
            until(node.is_ready, f"{node} is ready", SECONDS)
        self.variables |= {"source": self.source.bootstrap, "bootstrap": self.cluster.bootstrap}
        with wire.Connection(self.cluster.nodes[0].address) as connection:
            served = connection.api_versions().items()
        self.versions = {self.definitions.names.get(key, f"API {key}"): range(low, high + 1) for key, (low, high) in served}

    def close(self) -> None:
        for client in self.clients.values():
            client.connection.close()
        self.cluster.close()
        self.source.close()

    def fill(self, size: Size) -> None:
        resources = [("topic", "*"), ("group", "*"), ("transactional_id", "*"), ("cluster", "kafka-cluster")]
        self.request("POST", "acls", {"acls": [acl("User:ANONYMOUS", *resource, "all") for resource in resources]})
        for numbers in chunks(size.acls, 300):
            self.request("POST", "acls", {"acls": [acl(f"User:team-{n % 50}", "topic", f"topic-{n}") for n in numbers]})
        self.create_topics({"orders": ORDERS_PARTITIONS, "wide": size.partitions, "invoices": 1})
        for numbers in chunks(size.topics, 100):
            self.create_topics({f"topic-{number}": 1 for number in numbers})
        self.wait_healthy()
        produce(self.cluster.bootstrap, "orders", ORDERS_RECORDS)
        produce(self.cluster.bootstrap, "wide", size.records)
        self.commit("billing", "orders", range(ORDERS_PARTITIONS), 1)
        self.commit("wide-readers", "wide", range(size.partitions), 0)
        for number in range(size.groups):
            self.commit(f"group-{number}", f"topic-{number % size.topics}", [0], 0)
        self.register_schemas(size.schemas)
        self.run('POST users {"name": "alice"}')
        self.run('PATCH quotas {"entity": {"user": "alice"}, "limits": {"producer_byte_rate": 1048576}}')
        self.variables["operation"] = str(self.request("POST", "/admin/rebalance", {"leaders_only": True})["operation_id"])
        self.run("operation watch $operation")
        self.link()
        self.kafka("InitProducerId", transactional_id="first", transaction_timeout_ms=60_000, producer_id=-1, producer_epoch=-1)
        self.wait_healthy()
        until(
            lambda: self.command(["backup", "verify"]).returncode == 0 and self.is_archived("wide", size.records),
            "the archive",
            SECONDS,
            1,
        )
        self.leader = self.request("GET", "partitions/orders/0")["leader"]
        (self.directory / "cluster.yaml").write_text(self.command(["export"]).stdout)
        (self.directory / "lines.txt").write_text("".join(f"order-{number}:paid\n" for number in range(1000)))

    def register_schemas(self, count: int) -> None:
        """`$schema_id` is an id of `invoices`. The file next.avsc can follow the two versions of the named topics."""

        def register(fields: Message) -> int:
            return int(self.request("POST", "schemas/register", fields)["id"])

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(register, (schema(f"topic-{number}-value", 1, f"Event{number}") for number in range(count))))
        for version in (1, 2):
            ids = {topic: register(schema(f"{topic}-value", version)) for topic in ("orders", "wide", "invoices")}
            invoice = b"\0" + ids["invoices"].to_bytes(4) + b"\x08paid" * version
            produce(self.cluster.bootstrap, "invoices", INVOICES_PER_VERSION, invoice)
        self.variables["schema_id"] = str(ids["invoices"])
        self.commit("accounting", "invoices", [0], INVOICES_PER_VERSION)
        (self.directory / "next.avsc").write_text(schema("", 3)["schema"])

    def link(self) -> None:
        """The link `old` copies `copied`, and has copied `promoted`."""
        for topic in ("copied", "promoted"):
            self.source.nodes[0].post("/admin/v1/topics", topic=topic, partitions=1)
            produce(self.source.bootstrap, topic, 100)
        self.run("link create old --bootstrap $source --topics copied,promoted --yes")
        until(lambda: self.command(["link", "promote", "promoted", "--yes"]).returncode == 0, "a promotion", SECONDS, 1)

    def is_archived(self, topic: str, records: int) -> bool:
        verified = json.loads(self.command(["backup", "verify", topic, "-o", "json"]).stdout)
        return bool(verified["topics"][0]["records"] == records)

    def wait_healthy(self) -> None:
        def is_healthy() -> bool:
            return all(topic["state"] == "healthy" for topic in self.request("GET", "topics?internal=true")["topics"])

        until(is_healthy, "all partitions are in sync", SECONDS, 0.5)

    def create_topics(self, partitions: dict[str, int]) -> None:
        topics = [{"name": name, "num_partitions": count, "replication_factor": 3} for name, count in partitions.items()]
        created = self.kafka("CreateTopics", topics=topics, timeout_ms=60_000)["topics"]
        self.topic_ids |= {topic["name"]: topic["topic_id"] for topic in created}

    def named(self, topic: str) -> Message:
        """The fields by which any version of any request names a topic."""
        return {"name": topic, "topic": topic, "topic_name": topic, "topic_id": self.topic_ids[topic]}

    def commit(self, group: str, topic: str, partitions: Iterable[int], offset: int) -> None:
        offsets = [{"partition_index": index, "committed_offset": offset} for index in partitions]
        self.kafka("OffsetCommit", group_id=group, topics=[self.named(topic) | {"partitions": offsets}])

    def cpu_seconds(self) -> float:
        """Of the four nodes."""
        return float(cpu_seconds_of(self.cluster.nodes))

    @property
    def new(self) -> str:
        """A name that no other round uses."""
        return self.variables["new"]

    @contextlib.contextmanager
    def new_name(self) -> Iterator[None]:
        """Sets `$new`, and afterwards deletes the topic and the group of that name, if the round has left them."""
        self.variables["new"] = f"new-{next(self.numbers)}"
        try:
            yield
        finally:
            for kind in ("groups", "topics"):
                with contextlib.suppress(Failed):
                    self.request("DELETE", f"{kind}/{self.new}", {})

    def run(self, line: str) -> None:
        """Runs `METHOD PATH [BODY]`, or the arguments of chronikctl. A relative path is below /admin/v1."""
        line = string.Template(line).substitute(self.variables)
        if request := re.fullmatch(r"(GET|POST|PUT|PATCH|DELETE) (\S+) ?(.*)", line):
            self.request(request[1], request[2], json.loads(request[3]) if request[3] else None)
        elif (done := self.command(shlex.split(line))).returncode not in (0, FINDING):
            raise Failed(f"{line} ended with {done.returncode}: {last_line(' '.join((done.stderr or done.stdout).split()))}")

    def command(self, words: list[str]) -> subprocess.CompletedProcess[str]:
        node = self.cluster.nodes[0]
        # The user's own contexts are neither read nor changed.
        home = {"HOME": str(self.directory), "XDG_CONFIG_HOME": str(self.directory)}
        environment = node.environment() | home | {"CHRONIK_ADMIN_URL": f"http://{node.at('admin')}"}
        try:
            return subprocess.run(
                [self.ctl, *words],
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=SECONDS,
                env=environment,
                cwd=self.directory,
            )
        except subprocess.TimeoutExpired as late:
            raise Failed(str(late)) from late

    def request(self, method: str, path: str, body: Message | None = None) -> Any:
        """Returns the JSON of the response, or the first event of a stream. `$audit` becomes the id that undoes a change."""
        url = f"http://{self.cluster.nodes[0].at('admin')}{path if path.startswith('/') else '/admin/v1/' + path}"
        headers = {"X-API-Key": ADMIN_KEY, "Content-Type": "application/json"}
        request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), headers, method=method)
        try:
            with urllib.request.urlopen(request, timeout=SECONDS) as response:
                if undo := response.headers["X-Chronik-Undo"]:
                    self.variables["audit"] = undo
                kind = response.headers.get_content_type()
                if kind == "text/event-stream":
                    return next(line for line in response if line.startswith((b"data:", b":")))
                content = response.read()
                return json.loads(content) if content and kind == "application/json" else content
        except urllib.error.HTTPError as error:
            raise Failed(f"{method} {path}: {Refused(error)}") from error

    def client(self, api: str, fields: Message) -> Any:
        """The connection to the coordinator that the fields name, or else to the leader of orders-0."""
        is_transaction = api in TO_TRANSACTION_COORDINATOR
        key, node = fields.get("transactional_id" if is_transaction else "group_id"), self.leader
        if key and api not in TO_LEADER:
            found = self.client("FindCoordinator", {}).succeed(
                "FindCoordinator", key_type=int(is_transaction), coordinator_keys=[key]
            )
            node = found["coordinators"][0]["node_id"]
        if node not in self.clients:
            self.clients[node] = Client(self.cluster.node(node).address, self.definitions, self.versions, {})
            self.clients[node].topic_ids = self.topic_ids
        return self.clients[node]

    def kafka(self, api: str, version: int | None = None, /, **fields: Any) -> Message:
        """Sends a request, by default in the newest version."""
        return checked(api, self.client(api, fields).send(api, version, **fields))


def checked(api: str, response: Message) -> Message:
    if "connection" in response or any(errors(response)):
        raise Failed(f"{api} failed: {str(response)[:400]}")
    return response
