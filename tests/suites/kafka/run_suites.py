"""Runs Apache Kafka's integration tests for its clients, tools and Streams against Chronik."""

import argparse
import os
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from catalog import Catalog, Test
from jvm import Jvm
from node import REPOSITORY, server_binary
from outcomes import Outcomes

BATCH_SIZE = 10


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/suites.sh kafka", description=__doc__)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN", help="clients, tools, streams, CLASS or CLASS.METHOD, with *")
    parser.add_argument("--quick", action="store_true", help="the sample in quick.txt")
    parser.add_argument("--failed", action="store_true", help="only tests that last failed on Chronik, or have not run")
    parser.add_argument("--control", action="store_true", help="run on Kafka's own brokers")
    parser.add_argument("--excluded", action="store_true", help="also run excluded tests")
    parser.add_argument("--report", action="store_true", help="only print the stored outcomes")
    parser.add_argument("--jobs", type=int, default=6, help="JVMs that run at once (6)")
    arguments = parser.parse_args()
    if arguments.jobs < 1:
        parser.error("--jobs must be at least 1")
    return arguments


def batches(tests: list[Test]) -> list[list[Test]]:
    """Large classes are split, so that the JVMs finish at about the same time."""
    classes: dict[str, list[Test]] = {}
    for test in tests:
        classes.setdefault(test.java_class, []).append(test)
    return [members[start : start + BATCH_SIZE] for members in classes.values() for start in range(0, len(members), BATCH_SIZE)]


def work(queue: Iterator[list[Test]], server: Path | None, excluded_cases: list[str], outcomes: Outcomes) -> None:
    jvm = None
    for batch in queue:
        # A class's static cluster can start only once.
        if jvm and batch[0].java_class in jvm.classes:
            jvm.kill()
        if not (jvm and jvm.is_running()):
            jvm = Jvm(server)
        for test, outcome, log in jvm.run(batch, excluded_cases):
            outcomes.store(test, outcome, log)
            print(f"{outcome.status:7} {outcome.seconds:5.1f} s  {test.name}\n", end="", flush=True)
    if jvm:
        jvm.kill()


def run(tests: list[Test], server: Path | None, excluded_cases: list[str], outcomes: Outcomes, jobs: int) -> None:
    if os.geteuid() != 0:
        raise SystemExit("Kafka's tests connect to fixed ports, so they need network namespaces. Run them as root.")
    if server and not server.is_file():
        raise SystemExit(f"{server} does not exist. Run `cargo build --release`, or set CHRONIK_SERVER.")
    for test in tests:
        outcomes.forget(test)
    start = time.monotonic()
    shared = (iter(batches(tests)), server, excluded_cases, outcomes)
    threads = [threading.Thread(target=work, args=shared, daemon=True) for _ in range(jobs)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    print(f"\n{len(tests)} tests in {(time.monotonic() - start) / 60:.1f} minutes")


def main() -> int:
    arguments = parse_arguments()
    catalog = Catalog()
    directory = REPOSITORY / "target" / "suites" / "kafka"
    on_chronik = Outcomes(directory / "chronik")
    outcomes = Outcomes(directory / "control") if arguments.control else on_chronik
    excluded = {} if arguments.excluded else catalog.excluded_tests
    selected = catalog.select(arguments.patterns + (catalog.quick if arguments.quick else []) or ["*"])
    if arguments.failed:
        selected = [test for test in selected if test not in excluded and on_chronik.status(test) in ("failed", "not run")]
    tests = [test for test in selected if test not in excluded]
    if not arguments.report:
        server = None if arguments.control else Path(server_binary()).resolve()
        run(tests, server, [] if arguments.excluded else catalog.excluded_cases, outcomes, arguments.jobs)
    for test in tests:
        if (outcome := outcomes.load(test)) and outcome.status == "failed":
            print(f"FAILED {outcomes.path(test, 'log')}")
            for detail in outcome.details or ["all cases are excluded; exclude the test instead"]:
                print(f"    {detail.splitlines()[0][:300]}")
    print(outcomes.table(selected, excluded))
    return 0 if all(outcomes.status(test) in ("passed", "skipped") for test in tests) else 1


if __name__ == "__main__":
    sys.exit(main())
