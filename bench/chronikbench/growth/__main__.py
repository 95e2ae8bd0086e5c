"""Times every command, admin route and Kafka API on a cluster, and on one of ten times its size."""

import argparse
import contextlib
import dataclasses
import re
import sys
from collections.abc import Iterator

from chronikbench import machine
from chronikbench.growth import apis, commands, report, routes
from chronikbench.growth.cases import Case, Meter
from chronikbench.growth.stage import Size, Stage
from chronikbench.operations import parse_with_programs, positive
from chronikbench.process import allow_many_files

# isort: split
from waiting import Failed

FACTOR = 10


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/growth", description=__doc__)
    parser.add_argument("--topics", type=positive, default=200, help="of one partition each, in the smaller cluster")
    parser.add_argument("--partitions", type=positive, default=100, help="of one further topic")
    parser.add_argument("--records", type=positive, default=30_000, help="in that topic")
    parser.add_argument("--groups", type=positive, default=500)
    parser.add_argument("--acls", type=positive, default=2000)
    parser.add_argument("--schemas", type=positive, default=500, help="each in a subject of its own")
    parser.add_argument("--rounds", type=positive, default=3, help="of each case; the median counts")
    parser.add_argument("--pause", type=float, default=0, help="seconds before each round, in which the nodes' caches expire")
    parser.add_argument("--only", type=re.compile, default="", metavar="REGEX", help="the cases whose titles match")
    parser.add_argument("--check", action="store_true", help="only check that every operation has a case or a reason")
    return parse_with_programs(parser)


@contextlib.contextmanager
def started(options: argparse.Namespace) -> Iterator[Stage]:
    with contextlib.closing(Stage(options)) as stage:
        stage.start()
        yield stage


def measure_all(options: argparse.Namespace, size: Size, cases: list[Case], failures: list[str]) -> dict[str, report.Cost]:
    costs = {}
    with started(options) as stage:
        print(f"Creating {size}", file=sys.stderr)
        stage.fill(size)
        meter = Meter(stage, options.rounds, options.pause)
        print(f"- {size}: {meter.idle_cores:.2f} cores without requests")
        for case in cases:
            print(case.title, file=sys.stderr)
            try:
                costs[case.title] = meter.measure(case)
            except (Failed, OSError) as failure:
                failures.append(f"`{case.title}` with {size.topics:,} topics: {failure}")
                print(f"  failed: {failure}", file=sys.stderr)
                for node in stage.cluster.nodes:
                    node.must_run()
    return costs


def run(options: argparse.Namespace) -> list[str]:
    """Prints the report, and returns the failures."""
    with started(options) as stage:
        tables = [commands.table(stage), routes.served_table(stage), apis.table(stage)]
    failures = [problem for table in tables for problem in table.problems()]
    if failures or options.check:
        return failures
    cases = [case for table in tables for case in table.cases if options.only.search(case.title)]
    if not cases:
        return [f"no title matches {options.only.pattern}"]
    for name, value in machine.describe(options.server, options.data_dir).items():
        if name not in ("kafka", "java"):
            print(f"- {name}: {value}")
    size = Size(*(getattr(options, field.name) for field in dataclasses.fields(Size)))
    small, large = (measure_all(options, size.times(factor), cases, failures) for factor in (1, FACTOR))
    print("", *report.table(small, large), "", "| Omitted | Reason |", "|---|---|", sep="\n")
    for table in tables:
        for name, reason in table.omissions.items():
            print(f"| `{name}` | {reason} |")
    return failures


def main() -> int:
    options = parse_options()
    allow_many_files()
    try:
        failures = run(options)
    except Failed as failure:
        failures = [str(failure)]
    for text in failures:
        print(f"Failed: {text}", file=sys.stderr)
    return 1 if failures else 0


if __name__ == "__main__":
    raise SystemExit(main())
