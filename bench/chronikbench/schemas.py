"""Measures the time until a restarted node serves a large schema registry, and its CPU time per lookup by id."""

import argparse
import contextlib
import http.client
import json
import random
import statistics
import time
from collections.abc import Iterator
from typing import Any

from chronikbench import machine
from chronikbench.operations import exit_code_of, parse_with_programs, positive
from chronikbench.process import cpu_seconds_of
from chronikbench.systems.chronik import RegistryNode

# isort: split
import server
from confluent_kafka import Producer
from waiting import Failed, until

SECONDS = 600
VERSIONS_PER_SUBJECT = 5
FIELDS_OF_FIRST_VERSION = 15
CONNECTIONS = (1, 16)
GOAL_START_SECONDS, GOAL_LOOKUP_MICROSECONDS = 5, 50


def registration(schema_id: int) -> dict[str, Any]:
    """Returns the value of Confluent's record. Ids begin at 1, and each version of a subject adds a field."""
    subject, earlier_versions = divmod(schema_id - 1, VERSIONS_PER_SUBJECT)
    names = (f"field_{number}" for number in range(FIELDS_OF_FIRST_VERSION + earlier_versions))
    fields = [{"name": name, "type": ["null", "string"], "default": None} for name in names]
    text = json.dumps({"type": "record", "name": f"Event{subject}", "fields": fields}, separators=(",", ":"))
    return {"subject": f"topic-{subject}-value", "version": earlier_versions + 1, "id": schema_id, "schema": text}


def load(node: Any, count: int) -> None:
    """Writes to `_schemas`, which clients may do only while the registry is disabled."""
    node.post("/admin/v1/topics", topic="_schemas", partitions=1, config={"cleanup.policy": "compact"})
    failures: list[object] = []
    # A registry writes each record in a batch of its own.
    settings = {"batch.num.messages": 1, "max.in.flight": 100, "queue.buffering.max.messages": 0}
    settings |= {"delivery.report.only.error": True, "message.timeout.ms": SECONDS * 1000}
    producer = Producer({"bootstrap.servers": node.address, "on_delivery": lambda error, _: failures.append(error), **settings})
    for value in map(registration, range(1, count + 1)):
        key = {"keytype": "SCHEMA", "subject": value["subject"], "version": value["version"], "magic": 1}
        producer.produce("_schemas", json.dumps(value), json.dumps(key))
    if producer.flush(SECONDS) or failures:
        raise Failed(f"_schemas could not be filled: {failures[:1]}")
    producer.close()


def connect(node: Any) -> contextlib.closing[http.client.HTTPConnection]:
    return contextlib.closing(http.client.HTTPConnection(node.at("schema_registry"), timeout=SECONDS))


def get(node: Any, path: str) -> Any:
    """Returns the JSON of the response, or None while the registry does not serve it."""
    node.must_run()
    with contextlib.suppress(ConnectionError), connect(node) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        if response.status == http.HTTPStatus.OK:
            return json.load(response)
    return None


def start_seconds(node: Any, count: int) -> float:
    """Starts the node, and returns the time until it serves the last schema."""
    began = time.monotonic()
    node.start()
    until(lambda: get(node, f"/schemas/ids/{count}"), "the node serves the last schema", SECONDS, 0.01)
    seconds = time.monotonic() - began
    served = len(until(lambda: get(node, "/subjects"), "the node lists the subjects", SECONDS))
    if served != (expected := len(range(0, count, VERSIONS_PER_SUBJECT))):
        raise Failed(f"the node serves {served} of {expected} subjects")
    return seconds


def lookup_cpu_seconds(node: Any, ids: list[int], connection_count: int) -> float:
    """Returns the node's CPU time per lookup. Each connection has one request in flight."""
    bodies = []
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(connect(node)) for _ in range(connection_count)]
        before = cpu_seconds_of([node])
        for start in range(0, len(ids), connection_count):
            turn = list(zip(connections, ids[start : start + connection_count], strict=False))
            for connection, schema_id in turn:
                connection.request("GET", f"/schemas/ids/{schema_id}")
            for connection, _ in turn:
                response = connection.getresponse()
                if response.will_close:
                    raise Failed("the node closes a keep-alive connection")
                bodies.append(response.read())
        seconds: float = cpu_seconds_of([node]) - before
    for schema_id, body in zip(ids, bodies, strict=True):
        if json.loads(body).get("schema") != registration(schema_id)["schema"]:
            raise Failed(f"id {schema_id} returned {body[:200]!r}")
    return seconds / len(ids)


def row(title: str, values: list[float], goal: int, unit: str) -> str:
    median = statistics.median(values)
    verdict = "met" if median <= goal else "MISSED"
    return f"| {title} | {median:.2f} {unit} | {min(values):.2f} to {max(values):.2f} | {goal} {unit}: {verdict} |"


def measure(node: Any, options: argparse.Namespace) -> Iterator[str]:
    for title, end in (("a stop", node.stop), ("`kill -9`", node.kill)):
        times = []
        for _ in range(options.rounds):
            end()
            times.append(start_seconds(node, options.schemas))
        yield row(f"Start after {title}", times, GOAL_START_SECONDS, "s")
    generator = random.Random(1)
    for count in CONNECTIONS:
        rounds = [generator.choices(range(1, options.schemas + 1), k=options.lookups) for _ in range(options.rounds)]
        costs = [1e6 * lookup_cpu_seconds(node, ids, count) for ids in rounds]
        yield row(f"CPU per lookup, {count} in flight", costs, GOAL_LOOKUP_MICROSECONDS, "µs")


def run(options: argparse.Namespace) -> None:
    for name, value in machine.describe(options.server, options.data_dir).items():
        if name not in ("kafka", "java"):
            print(f"- {name}: {value}")
    with contextlib.closing(server.Cluster(options.data_dir)) as cluster:
        node = cluster.make_node(1, RegistryNode)
        node.settings = {"health": {"disk_low_percent": 0}, "schema_registry": {"enabled": False}}
        node.write_config([node])
        node.start()
        until(node.is_ready, f"{node} is ready", SECONDS)
        load(node, options.schemas)
        node.settings["schema_registry"]["enabled"] = True
        node.write_config([node])
        print(f"\n| {options.schemas:,} schemas | Median | Range | Goal |", "|---|---:|---:|---|", sep="\n")
        for line in measure(node, options):
            print(line, flush=True)
        print(f"\nResident memory: {node.usage().resident_bytes / 1e6:.0f} MB")


def main() -> int:
    parser = argparse.ArgumentParser(prog="bench/schemas", description=__doc__)
    parser.add_argument("--schemas", type=positive, default=50_000, help="of about 1 KB each")
    parser.add_argument("--lookups", type=positive, default=20_000, help="of random ids, in each round")
    parser.add_argument("--rounds", type=positive, default=3, help="of each case; the median counts")
    options = parse_with_programs(parser)
    return exit_code_of(run, options)


if __name__ == "__main__":
    raise SystemExit(main())
