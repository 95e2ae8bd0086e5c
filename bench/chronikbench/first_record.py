"""Measures the time from the start of a development node to its first acknowledged record, and its disk space."""

import argparse
import contextlib
import pathlib
import statistics
import sys
import tempfile
import time

from chronikbench import machine
from chronikbench.operations import parse_with_programs, positive

# isort: split
import wire
from development import DevelopmentNode
from waiting import Failed

GOAL_MILLISECONDS, GOAL_MEGABYTES = 100, 20
# The node allocates its next WAL file in the background.
SETTLE_SECONDS = 1


def measure(directory: pathlib.Path, count: int) -> list[tuple[float, float]]:
    """Starts the nodes one after another, and keeps all running. Returns the milliseconds and megabytes of each."""
    with contextlib.ExitStack() as stack:
        times = {}
        for _ in range(count):
            began = time.monotonic()
            node = stack.enter_context(DevelopmentNode(directory))
            with wire.Connection(node.address) as connection:
                node.write_first_record(connection)
            times[node] = 1000 * (time.monotonic() - began)
            time.sleep(SETTLE_SECONDS)
        results = [(milliseconds, node.disk_bytes() / 1e6) for node, milliseconds in times.items()]
    if remaining := list(directory.iterdir()):
        raise Failed(f"the nodes have left {remaining}")
    return results


def main() -> int:
    parser = argparse.ArgumentParser(prog="bench/development", description=__doc__)
    parser.add_argument("--nodes", type=positive, default=20, help="that run side by side at the end")
    options = parse_with_programs(parser)
    options.data_dir.mkdir(parents=True, exist_ok=True)
    for name, value in machine.describe(options.server, options.data_dir).items():
        if name not in ("kafka", "java"):
            print(f"- {name}: {value}")
    try:
        with tempfile.TemporaryDirectory(dir=options.data_dir) as directory:
            times, sizes = zip(*measure(pathlib.Path(directory), options.nodes), strict=True)
    except (Failed, OSError) as failure:
        print(f"Failed: {failure}", file=sys.stderr)
        return 1
    print(f"\n| {options.nodes} nodes | Median | Highest | Goal |\n|---|---:|---:|---|")
    for title, values, goal, unit in (("First record", times, GOAL_MILLISECONDS, "ms"), ("Disk", sizes, GOAL_MEGABYTES, "MB")):
        verdict = "met" if max(values) <= goal else "MISSED"
        print(f"| {title} | {statistics.median(values):.0f} {unit} | {max(values):.0f} {unit} | {goal} {unit}: {verdict} |")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
