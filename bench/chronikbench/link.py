"""Copies one topic from three Kafka nodes to three Chronik nodes, with a cluster link and with MirrorMaker 2."""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import shutil
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from chronikbench import calls, java, machine
from chronikbench.operations import positive, spread
from chronikbench.paths import BENCH, TESTS
from chronikbench.process import allow_many_files
from chronikbench.systems.chronik import Chronik
from chronikbench.systems.kafka import Kafka

# isort: split
# Importing chronikbench has put tests/harness on the path.
from confluent_kafka import KafkaError, Producer
from node import ctl_binary, server_binary
from server import Server
from waiting import Failed, until

TOPIC = "orders"
RECORD_BYTES = 1000
SECONDS = 1800
POLL_SECONDS = 0.05
CONNECT_JARS = TESTS / ".deps" / "connect"

# MirrorMaker's defaults send batches of 16 KiB, which would understate it.
MIRROR_PROPERTIES = """\
clusters=old,new
old.bootstrap.servers={old}
new.bootstrap.servers={new}
old->new.enabled=true
old->new.topics={topic}
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
replication.factor=3
emit.heartbeats.enabled=false
emit.checkpoints.enabled=false
tasks.max={tasks}
old.consumer.max.poll.records=5000
new.producer.batch.size=524288
new.producer.linger.ms=20
new.producer.compression.type={codec}
"""


class MirrorMaker(Server):
    services = ()

    def __init__(self, source: Kafka, target: Chronik, options: argparse.Namespace) -> None:
        super().__init__(0, target.directory)
        self.config = self.directory / "mirror.properties"
        fields = {"old": source.bootstrap, "new": target.bootstrap, "tasks": options.tasks, "codec": options.codec}
        self.config.write_text(MIRROR_PROPERTIES.format(topic=TOPIC, **fields))

    def command(self) -> list[object]:
        logging = f"-Dlog4j2.configurationFile={TESTS / 'clients/java/log4j2.yaml'}"
        main_class = "org.apache.kafka.connect.mirror.MirrorMaker"
        return ["java", "-Xms256M", "-Xmx2G", *java.PERFORMANCE, "-cp", f"{CONNECT_JARS}/*", logging, main_class, self.config]


@dataclasses.dataclass
class Result:
    megabytes_per_second: float
    # CPU seconds per GB of the target's nodes, of the copying process if there is one, and of the source's nodes.
    target: float
    copier: float
    source: float


class Bench:
    def __init__(self, source: Kafka, options: argparse.Namespace) -> None:
        self.source, self.options = source, options
        self.records: int = round(options.megabytes * 1e6 / RECORD_BYTES)
        self.promotions: list[float] = []

    def fill(self) -> None:
        calls.create_topic(self.source, TOPIC, self.options.partitions)
        errors: list[KafkaError] = []
        settings = {"enable.idempotence": True, "linger.ms": 20, "compression.type": self.options.codec}
        reports = {"delivery.report.only.error": True, "on_delivery": lambda error, _: errors.append(error)}
        producer = Producer({"bootstrap.servers": self.source.bootstrap, **settings, **reports})
        rng = random.Random(1)
        words = ["".join(rng.choices("abcdefghijklmnopqrstuvwxyz", k=rng.randint(2, 10))) for _ in range(5000)]
        prose = " ".join(rng.choices(words, k=200_000))
        for number in range(self.records):
            start = rng.randrange(len(prose) - RECORD_BYTES)
            while len(producer) >= 50_000:
                producer.poll(0.01)
            producer.produce(TOPIC, prose[start : start + RECORD_BYTES], partition=number % self.options.partitions)
        if producer.flush(SECONDS) or errors:
            raise Failed(f"the topic could not be filled: {errors[:1]}")
        calls.verify_arrived(self.source, TOPIC, self.records)

    def measure(self, target: Chronik, copier_seconds: Callable[[], float]) -> Result:
        """Counts from the first copied record on, so that neither start-up is measured."""

        def copied() -> int:
            target.must_run()
            copier_seconds()
            try:
                return int(calls.end_offsets(target, TOPIC))
            except calls.UNANSWERED:
                return 0

        def clocks() -> list[float]:
            return [time.monotonic(), target.usage().cpu_seconds, copier_seconds(), self.source.usage().cpu_seconds]

        first, before = until(copied, "a record is copied", SECONDS, POLL_SECONDS), clocks()
        if first > self.records / 2:
            raise Failed("half of the topic was copied before the measurement began; raise --megabytes")
        until(lambda: copied() >= self.records, "all records are copied", SECONDS, POLL_SECONDS)
        seconds, *cpu = (end - start for start, end in zip(before, clocks(), strict=True))
        calls.verify_arrived(target, TOPIC, self.records)
        gigabytes = (self.records - first) * RECORD_BYTES / 1e9
        return Result(1000 * gigabytes / seconds, *(part / gigabytes for part in cpu))

    def link(self) -> Result:
        with running(Chronik(self.options.data_dir, self.options)) as target:

            def ctl(*arguments: str) -> Any:
                done = target.nodes[0].ctl("link", *arguments, "-o", "json", seconds=SECONDS)
                if done.returncode:
                    raise Failed(f"link {arguments[0]} ended with {done.returncode}: {done.stdout[-500:]}{done.stderr}")
                return json.loads(done.stdout)

            ctl("create", "old", "--bootstrap", self.source.bootstrap, "--topics", TOPIC)
            result = self.measure(target, lambda: 0.0)
            if sum(partition["records"] for partition in ctl("verify", "old")["partitions"]) != self.records:
                raise Failed("link verify did not compare every record")
            began = time.monotonic()
            ctl("promote", TOPIC, "--yes")
            self.promotions.append(time.monotonic() - began)
            return result

    def mirror_maker(self) -> Result:
        with running(Chronik(self.options.data_dir, self.options)) as target:
            mirror = MirrorMaker(self.source, target, self.options)
            mirror.start()
            try:
                return self.measure(target, lambda: mirror.must_run() or float(mirror.usage().cpu_seconds))
            finally:
                if mirror.is_running():
                    mirror.kill()

    def report(self) -> None:
        links, mirrors = zip(*((self.link(), self.mirror_maker()) for _ in range(self.options.rounds)), strict=True)
        link, mirror = median(links), median(mirrors)
        print("\n| | MB/s | CPU s/GB: target | MirrorMaker | source |\n|---|---:|---:|---:|---:|")
        for name, result in (("Link", link), ("MirrorMaker 2", mirror)):
            print(f"| {name} |" + "".join(f" {figure:.1f} |" for figure in dataclasses.astuple(result)))
        speed, cpu = link.megabytes_per_second / mirror.megabytes_per_second, link.target / (mirror.target + mirror.copier)
        print("\n| | Result | Goal |\n|---|---|---|")
        for name, figure, goal, is_met in (
            ("Throughput against MirrorMaker", f"{speed:.1f} times", "3 times", speed >= 3),
            ("CPU against MirrorMaker, each with the target's nodes", f"{cpu:.2f}", "0.2", cpu <= 0.2),
            ("`link promote`", spread(tuple(self.promotions)), "1 s", statistics.median(self.promotions) < 1),
        ):
            print(f"| {name} | {figure} | {goal}: {'met' if is_met else 'missed'} |")


def median(results: tuple[Result, ...]) -> Result:
    return Result(*map(statistics.median, zip(*map(dataclasses.astuple, results), strict=True)))


@contextlib.contextmanager
def running(cluster: Any) -> Iterator[Any]:
    with contextlib.closing(cluster):
        cluster.prepare()
        cluster.start()
        cluster.wait_ready()
        yield cluster


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/link", description=__doc__)
    parser.add_argument("--megabytes", type=positive, default=2000, help="of values; the disk needs six times that")
    parser.add_argument("--partitions", type=positive, default=12, help="of the topic")
    parser.add_argument("--codec", choices=("none", "gzip", "snappy", "lz4", "zstd"), default="lz4", help="on both sides")
    parser.add_argument("--tasks", type=positive, default=os.cpu_count(), help="of MirrorMaker; default: one per core")
    parser.add_argument("--rounds", type=positive, default=3, help="each with new targets; the median counts")
    parser.add_argument(
        "--server", type=pathlib.Path, default=server_binary(), help="default: CHRONIK_SERVER, or the release build"
    )
    parser.add_argument("--data-dir", type=pathlib.Path, default=BENCH / "data")
    options = parser.parse_args()
    options.server, options.data_dir = options.server.absolute(), options.data_dir.absolute()
    os.environ["CHRONIK_SERVER"] = str(options.server)
    for program in (options.server, ctl_binary()):
        if not shutil.which(program):
            parser.error(f"{program} is missing; build it with cargo build --release")
    if not CONNECT_JARS.is_dir():
        parser.error("MirrorMaker is missing; run tests/install.sh --all")
    return options


def main() -> int:
    options = parse_options()
    allow_many_files()
    try:
        with running(Kafka(options.data_dir, options)) as source:
            for name, value in machine.describe(options.server, options.data_dir).items():
                print(f"- {name}: {value}")
            bench = Bench(source, options)
            shape = f"{bench.records:,} records of {RECORD_BYTES} bytes in {options.partitions} partitions"
            print(f"\n{shape}, compression {options.codec}. MB and GB are those of the values before compression.", flush=True)
            bench.fill()
            bench.report()
    except Failed as failure:
        print(f"Failed: {failure}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
