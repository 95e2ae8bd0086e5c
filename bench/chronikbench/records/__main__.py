"""Compares the CPU time of `chronikctl topic produce` and `topic consume` with that of kcat, on three nodes."""

import argparse
import contextlib
import dataclasses
import json
import pathlib
import random
import re
import shlex
import statistics
import sys
import time
from collections.abc import Iterator

from chronikbench import calls, machine
from chronikbench.growth.report import Cost
from chronikbench.operations import COMMAND_SECONDS, parse_with_programs, positive
from chronikbench.process import allow_many_files, cpu_seconds_of, ended_children_cpu_seconds, output_of
from chronikbench.records import values
from chronikbench.scenarios.costs import wait_written
from chronikbench.systems.chronik import ChronikThreads, ThreadedNode

# isort: split
# Importing the packages has put tests/harness and tests/cluster on the path.
import schema_registry
from confluent_kafka import Producer
from waiting import Failed

TOPIC = "orders"
# Both programs write with acks=all and idempotence, and place keys like the Java client.
KCAT_PRODUCE = "kcat -P -X enable.idempotence=true -X partitioner=murmur2_random"
KCAT_CONSUME = "kcat -C -e -q -X fetch.wait.max.ms=10"
# The most CPU time as a multiple of kcat's. kcat does not decode, and decoding may cost as much as reading.
GOAL, DECODING_GOAL = 2, 4
IDLE_SAMPLES, IDLE_SAMPLE_SECONDS = 3, 0.2


class Cluster(ChronikThreads):
    """The scrub would add its reads to whichever command runs beside it."""

    node_class = type("Node", (ThreadedNode,), {"settings": {"scrub_interval_ms": 0}})


@dataclasses.dataclass(frozen=True)
class Case:
    """A topic, and the flags with which each program writes or reads it."""

    title: str
    values: values.Values
    partitions: int
    ctl: str
    kcat: str
    goal: int = GOAL


KEYED = "--key-separator '|' --partitioner murmur2", "-K '|'"
PRODUCING = [
    Case("Produce JSON without keys, 12 partitions", values.small_json, 12, "", ""),
    Case("Produce JSON with keys, 12 partitions", values.small_json, 12, *KEYED),
    Case("Produce JSON with keys, 200 partitions", values.small_json, 200, *KEYED),
    Case("Produce JSON with keys, 2,000 partitions", values.small_json, 2000, *KEYED),
    Case("Produce JSON of 5 KB with keys, 200 partitions", values.large_json, 200, *KEYED),
]
CONSUMING = [
    Case("Consume JSON values", values.small_json, 12, "--format value", ""),
    Case("Consume JSON values, 200 partitions", values.small_json, 200, "--format value", ""),
    Case("Consume JSON values of 5 KB", values.large_json, 12, "--format value", ""),
    Case("Consume Chinese values", values.chinese, 12, "--format value", ""),
    Case("Consume with offsets, times and keys", values.small_json, 12, "", r"-f '%p:%o  %T  %k  %s\n'"),
    Case("Consume as JSON lines", values.small_json, 12, "-o json", "-J"),
    Case("Consume and decode Avro", values.avro, 12, "--format value --schema-registry $REGISTRY", "", DECODING_GOAL),
    Case("Consume and decode Protobuf", values.protobuf, 12, "--format value --proto $PROTO", "", DECODING_GOAL),
]


class Bench:
    def __init__(self, cluster: Cluster, registry: str, options: argparse.Namespace) -> None:
        self.cluster, self.options = cluster, options
        self.file: pathlib.Path = cluster.directory / "lines"
        proto = cluster.directory / "order.proto"
        proto.write_text(values.PROTOBUF)
        self.environment = cluster.nodes[0].environment() | {
            "CHRONIK_ADMIN_URL": f"http://{cluster.nodes[0].at('admin')}",
            "CHRONIK_SCHEMA_REGISTRY_USER": schema_registry.USER,
            "CHRONIK_SCHEMA_REGISTRY_PASSWORD": schema_registry.PASSWORD,
            "REGISTRY": registry,
            "PROTO": str(proto),
        }
        self.ctl = shlex.quote(str(options.ctl))
        self.kcat_topic = f"-b {cluster.bootstrap} -t {TOPIC}"

    def records(self, case: Case) -> Iterator[tuple[bytes, bytes]]:
        """The keys and values of a topic. A few thousand values are repeated, because generating them is slow."""
        rng = random.Random(self.options.seed)
        sample = [case.values(rng) for _ in range(5000)]
        count = round(self.options.megabytes * 1e6 / statistics.mean(map(len, sample)))
        return ((b"order-%d" % number, sample[number % len(sample)]) for number in range(count))

    @contextlib.contextmanager
    def topic(self, partitions: int) -> Iterator[None]:
        calls.create_topic(self.cluster, TOPIC, partitions)
        yield
        calls.delete_topic(self.cluster, TOPIC, COMMAND_SECONDS)

    def cpu_seconds(self) -> float:
        return float(cpu_seconds_of(self.cluster.nodes))

    def sample_use(self) -> float:
        """Returns the cores that the nodes use now."""
        began, before = time.monotonic(), self.cpu_seconds()
        time.sleep(IDLE_SAMPLE_SECONDS)
        return (self.cpu_seconds() - before) / (time.monotonic() - began)

    def measure(self, line: str) -> Cost:
        """Runs a shell's line. The nodes' time excludes their idle use, which a program that pauses would pay for."""
        wait_written(self.cluster)
        idle_cores = min(self.sample_use() for _ in range(IDLE_SAMPLES))
        began, nodes_before, command_before = time.monotonic(), self.cpu_seconds(), ended_children_cpu_seconds()
        output_of(["bash", "-c", f"exec {line}"], COMMAND_SECONDS, line, self.environment)
        nodes = self.cpu_seconds() - nodes_before - idle_cores * (time.monotonic() - began)
        return Cost(ended_children_cpu_seconds() - command_before, max(nodes, 0))

    def produce(self, case: Case) -> Iterator[tuple[Cost, Cost]]:
        lines = [b"%s|%s\n" % record for record in self.records(case)]
        self.file.write_bytes(b"".join(lines))
        file = shlex.quote(str(self.file))
        with self.topic(case.partitions):
            for number in range(1, self.options.rounds + 1):
                ours = self.measure(f"{self.ctl} topic produce {TOPIC} {case.ctl} < {file}")
                theirs = self.measure(f"{KCAT_PRODUCE} {self.kcat_topic} {case.kcat} < {file}")
                calls.verify_arrived(self.cluster, TOPIC, 2 * number * len(lines))
                yield ours, theirs

    def consume(self, case: Case) -> Iterator[tuple[Cost, Cost]]:
        file = shlex.quote(str(self.file))
        with self.topic(case.partitions):
            count = self.fill(case)
            for _ in range(self.options.rounds):
                ours = self.measure(f"{self.ctl} topic consume {TOPIC} {case.ctl} > {file}")
                printed = self.file.read_bytes()
                found = printed.count(b'"customer":' if case.goal == DECODING_GOAL else b"\n")
                if found != count:
                    raise Failed(f"{case.title}: chronikctl has printed {found:,} of {count:,} records")
                yield ours, self.measure(f"{KCAT_CONSUME} {self.kcat_topic} {case.kcat} > {file}")

    def fill(self, case: Case) -> int:
        settings = {"enable.idempotence": True, "linger.ms": 20, "enable.metrics.push": False}
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, **settings})
        count = 0
        for key, value in self.records(case):
            while len(producer) >= 50_000:
                producer.poll(0.01)
            producer.produce(TOPIC, value, key)
            count += 1
        producer.flush(COMMAND_SECONDS)
        calls.verify_arrived(self.cluster, TOPIC, count)
        return count


def row(case: Case, rounds: list[tuple[Cost, Cost]]) -> str:
    """The medians of the rounds."""
    columns = zip(*((ours.command, ours.nodes, theirs.command, theirs.nodes) for ours, theirs in rounds), strict=True)
    ratio = statistics.median((ours.command + ours.nodes) / (theirs.command + theirs.nodes) for ours, theirs in rounds)
    cells = [f"{statistics.median(column):.2f}" for column in columns]
    return f"| {case.title} | {' | '.join(cells)} | {ratio:.1f} | {case.goal}: {'met' if ratio <= case.goal else 'missed'} |"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/records", description=__doc__)
    parser.add_argument("--megabytes", type=positive, default=200, help="of the values that each command writes or reads")
    parser.add_argument("--rounds", type=positive, default=3, help="of each case; the median counts")
    parser.add_argument("--seed", type=int, default=1, help="of the values")
    parser.add_argument("--only", type=re.compile, default="", metavar="REGEX", help="the cases whose titles match")
    return parse_with_programs(parser, "kcat")


def run(options: argparse.Namespace) -> None:
    for name, value in machine.describe(options.server, options.data_dir).items():
        if name not in ("kafka", "java"):
            print(f"- {name}: {value}")
    with contextlib.closing(Cluster(options.data_dir, options)) as cluster, schema_registry.Registry() as registry:
        registry.register(f"{TOPIC}-value", {"schema": json.dumps(values.AVRO)})
        cluster.prepare()
        cluster.start()
        cluster.wait_ready()
        bench = Bench(cluster, registry.url, options)
        print(f"\n| CPU seconds for {options.megabytes} MB | chronikctl | Its nodes | kcat | Its nodes | Ratio | Goal |")
        print("|---|---:|---:|---:|---:|---:|---|")
        for cases, measure in ((PRODUCING, bench.produce), (CONSUMING, bench.consume)):
            for case in cases:
                if options.only.search(case.title):
                    print(row(case, list(measure(case))), flush=True)


def main() -> int:
    options = parse_options()
    allow_many_files()
    options.data_dir.mkdir(parents=True, exist_ok=True)
    try:
        run(options)
    except Failed as failure:
        print(f"Failed: {failure}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
