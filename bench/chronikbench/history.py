"""Measures the space of a week of history, the CPU time of recording it, and the time of its queries, on three nodes."""

import argparse
import contextlib
import itertools
import shutil
import statistics
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from chronikbench import calls, machine, threads
from chronikbench.operations import exit_code_of, parse_with_programs, positive
from chronikbench.process import allow_many_files, cpu_seconds_of, output_of
from chronikbench.systems.chronik import Chronik

# isort: split
from confluent_kafka import ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from node import ADMIN_KEY
from waiting import Failed

SECONDS = 1200
RECORDS_PER_SECOND = 200
WARM_UP_SECONDS = 60
ROUNDS = 5
DAY_MS = 86_400_000
GOAL_MEGABYTES, GOAL_PERCENT, GOAL_SECONDS = 1000, 1, 1


def row(title: str, value: float, goal: int, unit: str) -> str:
    return f"| {title} | {value:.2f} {unit} | {goal} {unit}: {'met' if value <= goal else 'MISSED'} |"


def generate(cluster: Chronik, options: argparse.Namespace) -> None:
    week = cluster.directory / "week"
    sizes = (len(cluster.nodes), options.topics, options.partitions // options.topics, options.groups)
    output_of([options.server.parent / "examples/week", week, *map(str, sizes)], SECONDS, "the example week")
    for node in cluster.nodes:
        node.stop()
        shutil.copytree(week, node.data / "measurements", dirs_exist_ok=True)
    cluster.start()
    cluster.wait_ready()


def create(cluster: Chronik, options: argparse.Namespace) -> list[str]:
    """Creates the topics, and commits an offset in every partition of each group's topic."""
    admin, count = AdminClient({"bootstrap.servers": cluster.bootstrap}), options.partitions // options.topics
    names = [f"topic-{number}" for number in range(options.topics)]
    for part in itertools.batched(names, max(1, 500 // count), strict=False):
        for created in admin.create_topics([NewTopic(name, count, 3) for name in part], request_timeout=SECONDS).values():
            created.result()
        calls.wait_in_sync(cluster, part[-1], count, SECONDS)
    for number, name in zip(range(options.groups), itertools.cycle(names), strict=False):
        offsets = ConsumerGroupTopicPartitions(f"group-{number}", [TopicPartition(name, index, 0) for index in range(count)])
        for committed in admin.alter_consumer_group_offsets([offsets], request_timeout=SECONDS).values():
            committed.result()
    return names


def write(producer: Producer, names: Iterator[str], seconds: int) -> None:
    began = time.monotonic()
    for number in range(seconds * RECORDS_PER_SECOND):
        time.sleep(max(0.0, began + number / RECORDS_PER_SECOND - time.monotonic()))
        producer.produce(next(names), bytes(100), partition=0)
        producer.poll(0)


def recording(cluster: Chronik, names: list[str], seconds: int) -> Iterator[str]:
    failures: list[object] = []
    settings = {"bootstrap.servers": cluster.bootstrap, "delivery.report.only.error": True}
    producer, turns = Producer(settings | {"on_delivery": lambda error, _: failures.append(error)}), itertools.cycle(names)
    write(producer, turns, WARM_UP_SECONDS)
    before = [(cpu_seconds_of([node]), threads.of_process(node.process.pid)) for node in cluster.nodes]
    write(producer, turns, seconds)
    whole, short_lived = [], []
    for node, (cpu_seconds, earlier) in zip(cluster.nodes, before, strict=True):
        # A thread that may wait for the disk ends when it has been idle for 250 ms.
        lasting = {key: thread for key, thread in threads.of_process(node.process.pid).items() if key in earlier}
        whole.append(cpu_seconds_of([node]) - cpu_seconds)
        short_lived.append(whole[-1] - threads.total(threads.between(earlier, lasting)))
    if producer.flush(SECONDS) or failures:
        raise Failed(f"not all records were written: {failures[:1]}")
    yield row("Recording, on the busiest node", 100 * max(short_lived) / seconds, GOAL_PERCENT, "% of a core")
    yield f"| The whole node, on average | {100 * statistics.mean(whole) / seconds:.2f} % of a core | |"


def open_dashboard(node: Any) -> bool:
    request = urllib.request.Request(f"http://{node.at('admin')}/admin/v1/watch", headers={"X-API-Key": ADMIN_KEY})
    with urllib.request.urlopen(request, timeout=SECONDS) as stream:
        return any(line == b"event: week\n" for line in stream)


def queries(node: Any) -> Iterator[str]:
    def get(path: str, field: str) -> Callable[[], bool]:
        return lambda: any(node.admin(f"/admin/v1/{path}", timeout=SECONDS)[field])

    now_ms = int(time.time() * 1000)
    week = f"since_ms={now_ms - 7 * DAY_MS}"
    cases: dict[str, Callable[[], bool]] = {
        "All topics and groups six days ago": get(f"measurements/state?at_ms={now_ms - 6 * DAY_MS}", "groups"),
        "The week of a topic": get(f"measurements?topic=topic-7&{week}", "stored_bytes"),
        "The week of a group": get(f"measurements?group=group-7&{week}", "lag"),
        "The week's usage by topic": get(f"traffic/usage?by=topic&{week}", "rows"),
        "The week's usage by principal": get(f"traffic/usage?by=principal&{week}", "rows"),
        "A new dashboard, until it has the week": lambda: open_dashboard(node),
    }
    for title, query in cases.items():
        times = []
        for _ in range(ROUNDS):
            began = time.monotonic()
            if not query():
                raise Failed(f"{title}: the response is empty")
            times.append(time.monotonic() - began)
        yield row(title, statistics.median(times), GOAL_SECONDS, "s")


def run(options: argparse.Namespace) -> None:
    for name, value in machine.describe(options.server, options.data_dir).items():
        if name not in ("kafka", "java"):
            print(f"- {name}: {value}")
    with contextlib.closing(Chronik(options.data_dir, options)) as cluster:
        cluster.prepare()
        cluster.start()
        cluster.wait_ready()
        if not options.no_queries:
            generate(cluster, options)
        names = create(cluster, options)
        print(f"\n| {options.partitions:,} partitions, {options.topics:,} topics, {options.groups:,} groups | Result | Goal |")
        print("|---|---:|---|")
        for line in recording(cluster, names, options.seconds):
            print(line, flush=True)
        if not options.no_queries:
            sizes = (sum(file.stat().st_size for file in (node.data / "measurements").iterdir()) for node in cluster.nodes)
            print(row("Space on a node", max(sizes) / 1e6, GOAL_MEGABYTES, "MB"))
            for line in queries(cluster.nodes[0]):
                print(line, flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(prog="bench/history", description=__doc__)
    parser.add_argument("--partitions", type=positive, default=10_000, help="of all topics together")
    parser.add_argument("--topics", type=positive, default=1000)
    parser.add_argument("--groups", type=positive, default=1000)
    parser.add_argument("--seconds", type=positive, default=300, help="for which the CPU time is measured")
    parser.add_argument("--no-queries", action="store_true", help="only measure the CPU time, without an earlier history")
    options = parse_with_programs(parser)
    if options.topics > options.partitions:
        parser.error("--topics exceeds --partitions")
    allow_many_files()
    return exit_code_of(run, options)


if __name__ == "__main__":
    raise SystemExit(main())
