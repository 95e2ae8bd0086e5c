"""Times `chronikctl topic search` against kcat and grep, and `chronikctl apply`, on three nodes."""

import argparse
import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import random
import shlex
import shutil
import statistics
import sys
import threading
import time
from collections.abc import Callable, Iterator

from chronikbench import calls, machine
from chronikbench.paths import BENCH
from chronikbench.process import allow_many_files, output_of
from chronikbench.systems.chronik import Chronik

# isort: split
# Importing chronikbench has put tests/harness on the path.
from confluent_kafka import KafkaError, Message, Producer
from node import ctl_binary, server_binary
from waiting import Failed

TOPIC, PROBE_TOPIC = "orders", "probe"
RECORD_BYTES = 1000
NEEDLE, NEEDLES = "payment-declined", 10
PROBES_PER_SECOND = 200
COMMAND_SECONDS = 900
# librdkafka pauses fetching for a second whenever its queue is full, so the default queue would understate kcat.
KCAT_OPTIONS = "-X queued.min.messages=10000000 -X queued.max.messages.kbytes=2097151 -X fetch.wait.max.ms=10"


@dataclasses.dataclass
class Row:
    task: str
    result: str
    goal: str = ""
    is_met: bool | None = None


class Bench:
    def __init__(self, cluster: Chronik, options: argparse.Namespace) -> None:
        self.cluster, self.options = cluster, options
        node = cluster.nodes[0]
        urls = ",".join(f"http://{node.at('admin')}" for node in cluster.nodes)
        self.environment = node.environment() | {"CHRONIK_ADMIN_URL": urls, "LC_ALL": "C"}
        self.records = max(round(options.megabytes * 1e6 / RECORD_BYTES), NEEDLES)
        self.planted = {(index + 1) * self.records // NEEDLES - 1 for index in range(NEEDLES)}

    def run(self, *command: object) -> tuple[float, str]:
        began = time.monotonic()
        printed, _ = output_of(command, COMMAND_SECONDS, shlex.join(map(str, command)), self.environment)
        return time.monotonic() - began, printed

    def fill(self) -> None:
        """Writes JSON records with distinct keys, placed by the Java client's partitioner."""
        calls.create_topic(self.cluster, TOPIC, self.options.partitions)
        errors: list[KafkaError] = []

        def failed(error: KafkaError, _: Message) -> None:
            errors.append(error)

        settings = {"partitioner": "murmur2", "enable.idempotence": True, "delivery.report.only.error": True}
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "on_delivery": failed, "linger.ms": 20, **settings})
        rng = random.Random(1)
        words = ["".join(rng.choices("abcdefghijklmnopqrstuvwxyz", k=rng.randint(2, 10))) for _ in range(5000)]
        prose = " ".join(rng.choices(words, k=200_000))
        for number in range(self.records):
            status, start = NEEDLE if number in self.planted else "paid", rng.randrange(len(prose) - RECORD_BYTES)
            head = f'{{"order":{number},"status":"{status}","note":"'
            value = f'{head}{prose[start : start + RECORD_BYTES - len(head) - 2]}"}}'
            while len(producer) >= 50_000:
                producer.poll(0.01)
            producer.produce(TOPIC, value, f"order-{number}")
        if producer.flush(COMMAND_SECONDS) or errors:
            raise Failed(f"the topic could not be filled: {errors[:1]}")
        calls.verify_arrived(self.cluster, TOPIC, self.records)

    def find(self, expected: set[int], *command: object) -> float:
        """Returns the seconds that a command takes to print the values of exactly these orders."""
        seconds, printed = self.run(*command)
        found = sorted(json.loads(line)["order"] for line in printed.splitlines())
        if found != sorted(expected):
            raise Failed(f"{command} found the orders {found[:20]} instead of {sorted(expected)}")
        return seconds

    def search(self, expected: set[int], *conditions: str) -> float:
        return self.find(expected, self.options.ctl, "topic", "search", TOPIC, "--format", "value", *conditions)

    def search_key(self) -> float:
        return self.search({self.records - 1}, "--key", f"order-{self.records - 1}")

    def search_text(self) -> float:
        return self.search(self.planted, "--text", NEEDLE)

    def grep(self) -> float:
        pipeline = f"kcat -C -b {self.cluster.bootstrap} -t {TOPIC} -e -q {KCAT_OPTIONS} | grep -F {NEEDLE}"
        return self.find(self.planted, "bash", "-o", "pipefail", "-c", pipeline)

    def search_rows(self) -> Iterator[Row]:
        searches = [self.search_key, self.search_text, self.grep]
        # The first round fills the page cache, and is not counted.
        _, *rounds = [[search() for search in searches] for _ in range(self.options.rounds + 1)]
        key, text, grep = zip(*rounds, strict=True)
        ratio = statistics.median(grep) / statistics.median(text)
        yield Row("Find one key", spread(key), "1 s", statistics.median(key) <= 1)
        yield Row("Find a text with `topic search`", spread(text))
        yield Row("Find it with `kcat \\| grep`", spread(grep))
        yield Row("Speed of the search against kcat", f"{ratio:.1f} times", "3 times", ratio >= 3)
        self.cluster.forget_cached_files()
        yield Row("Find one key with an empty page cache", spread((self.search_key(),)))

    def latency_rows(self) -> Iterator[Row]:
        calls.create_topic(self.cluster, PROBE_TOPIC, 1)
        self.search_text()
        loads: dict[str, Callable[[], object]] = {
            "before the searches": lambda: time.sleep(0.1),
            "during text searches": self.search_text,
            "during `kcat \\| grep`": self.grep,
        }
        for name, load in loads.items():
            with probing(self.cluster) as latencies:
                end = time.monotonic() + self.options.seconds
                while time.monotonic() < end:
                    load()
            percentiles = statistics.quantiles(latencies, n=100, method="inclusive")
            result = f"{1000 * percentiles[98]:.1f} ms (median {1000 * percentiles[49]:.1f} ms, {len(latencies):,} records)"
            yield Row(f"Produce p99 {name}", result)

    def apply_rows(self) -> Iterator[Row]:
        count, file = self.options.topics, self.cluster.directory / "topics.yaml"
        topic = "  - {{name: topic-{}, partitions: 1, replication_factor: 3, config: {{retention.ms: 86400000}}}}\n"
        file.write_text("topics:\n" + "".join(map(topic.format, range(count))))

        def apply(expected: int) -> float:
            seconds, printed = self.run(self.options.ctl, "apply", "-f", file, "-o", "json")
            statuses = [change["status"] for change in json.loads(printed)["changes"]]
            if statuses != ["done"] * expected:
                raise Failed(f"apply made {statuses.count('done')} of {len(statuses)} changes instead of {expected}")
            return seconds

        created = apply(count)
        yield Row(f"Apply {count:,} new topics", spread((created,)), "10 s", created <= 10)
        for number in range(count):
            calls.wait_in_sync(self.cluster, f"topic-{number}", 1)
        unchanged = tuple(apply(0) for _ in range(self.options.rounds))
        yield Row("Apply them again, unchanged", spread(unchanged), "1 s", statistics.median(unchanged) <= 1)


@contextlib.contextmanager
def probing(cluster: Chronik) -> Iterator[list[float]]:
    """Produces single records at a fixed rate with acks=all. Each latency counts from the scheduled send time."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "linger.ms": 0})
    # Connecting and fetching a producer id are not measured.
    producer.produce(PROBE_TOPIC, "first")
    producer.flush(COMMAND_SECONDS)
    latencies: list[float] = []
    errors: list[KafkaError] = []
    stopped = threading.Event()

    def acknowledged(due: float, error: KafkaError | None, _: Message) -> None:
        latencies.append(time.monotonic() - due)
        errors.extend([error] if error else [])

    def probe() -> None:
        due = time.monotonic()
        while not stopped.is_set():
            producer.produce(PROBE_TOPIC, "x" * 100, on_delivery=functools.partial(acknowledged, due))
            due += 1 / PROBES_PER_SECOND
            while (remaining := due - time.monotonic()) > 0.001:
                producer.poll(remaining)
            time.sleep(max(remaining, 0))

    thread = threading.Thread(target=probe)
    thread.start()
    try:
        yield latencies
    finally:
        stopped.set()
        thread.join()
    if producer.flush(COMMAND_SECONDS) or errors or len(latencies) < 2:
        raise Failed(f"{len(latencies)} records were produced, with the errors {errors[:3]}")


def spread(seconds: tuple[float, ...]) -> str:
    extremes = f" ({min(seconds):.2f} to {max(seconds):.2f})" if len(seconds) > 1 else ""
    return f"{statistics.median(seconds):.2f} s{extremes}"


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/operations", description=__doc__)
    parser.add_argument(
        "--megabytes", type=positive, default=1000, help="of values in the topic; the disk needs three times that"
    )
    parser.add_argument("--partitions", type=positive, default=12, help="of that topic")
    parser.add_argument("--topics", type=positive, default=1000, help="in the file that is applied")
    parser.add_argument("--rounds", type=positive, default=5, help="of each repeatable command; the median counts")
    parser.add_argument("--seconds", type=positive, default=10, help="of each latency measurement")
    return parse_with_programs(parser, "kcat")


def parse_with_programs(parser: argparse.ArgumentParser, *tools: str) -> argparse.Namespace:
    """Adds the options that select the programs, parses the arguments, and checks that the programs and tools exist."""
    parser.add_argument(
        "--server", type=pathlib.Path, default=server_binary(), help="default: CHRONIK_SERVER, or the release build"
    )
    parser.add_argument("--ctl", type=pathlib.Path, help="default: CHRONIK_CTL, or the chronikctl beside the server")
    parser.add_argument("--data-dir", type=pathlib.Path, default=BENCH / "data")
    options = parser.parse_args()
    options.server, options.data_dir = options.server.absolute(), options.data_dir.absolute()
    os.environ["CHRONIK_SERVER"] = str(options.server)
    options.ctl = (options.ctl or pathlib.Path(ctl_binary())).absolute()
    for program in (options.server, options.ctl, *tools):
        if not shutil.which(program):
            remedy = "run tests/install.sh" if program in tools else "build it with cargo build --release"
            parser.error(f"{program} is missing; {remedy}")
    return options


def exit_code_of(run: Callable[[argparse.Namespace], None], options: argparse.Namespace) -> int:
    """Creates the data directory, runs a benchmark, and reports its failure."""
    options.data_dir.mkdir(parents=True, exist_ok=True)
    try:
        run(options)
    except (Failed, OSError) as failure:
        print(f"Failed: {failure}", file=sys.stderr)
        return 1
    return 0


def main() -> int:
    options = parse_options()
    allow_many_files()
    cluster = Chronik(options.data_dir, options)
    try:
        for name, value in machine.describe(options.server, options.data_dir).items():
            if name not in ("kafka", "java"):
                print(f"- {name}: {value}")
        cluster.prepare()
        cluster.start()
        cluster.wait_ready()
        bench = Bench(cluster, options)
        print(
            f"\n{bench.records:,} records of {RECORD_BYTES} bytes in {options.partitions} partitions, uncompressed.", flush=True
        )
        bench.fill()
        print("\n| Task | Result | Goal |\n|---|---|---|")
        for rows in (bench.search_rows, bench.latency_rows, bench.apply_rows):
            for row in rows():
                verdict = {None: "", True: ": met", False: ": missed"}[row.is_met]
                print(f"| {row.task} | {row.result} | {row.goal}{verdict} |", flush=True)
    except Failed as failure:
        print(f"Failed: {failure}", file=sys.stderr)
        return 1
    finally:
        cluster.close()
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
