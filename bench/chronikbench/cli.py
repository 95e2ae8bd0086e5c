"""The command: what to run, where results go, and that everything ends when it ends."""

import argparse
import contextlib
import dataclasses
import datetime
import math
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys

from chronikbench import cgroups, disks, machine, published, results, settings, table
from chronikbench.paths import BENCH, REPOSITORY
from chronikbench.runner import Bench
from chronikbench.scenarios import ALL, OF_THE_PAGE, SCENARIOS, floor
from chronikbench.systems import SYSTEMS
from chronikbench.systems.chronik import with_server

from node import server_binary
from waiting import Failed

WARM = "warm: under load until throughput stood still, {:g} s at most, in the processes that were then measured"
WARM_FOR_PAGE = "warm: every kind of load, on Kafka for {:g} s, in the processes that were then measured"
COLD = "COLD: every case on a cluster that had just started, so Kafka's JIT compiler was still at work"


def parse(arguments):
    parser = argparse.ArgumentParser(
        prog="bench/run",
        description="Runs a three-node Chronik and a three-node Apache Kafka in turn, same machine, disk and load, and"
        " prints one table of ratios.",
        epilog=f"Scenarios: {', '.join(SCENARIOS)}. Systems: {', '.join(SYSTEMS)}. Settings: {', '.join(settings.NUMBERS)}.",
    )
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--short", action="store_true", help="seconds of everything (default)")
    length.add_argument("--full", action="store_true", help="three rounds of longer runs: hours")
    length.add_argument("--page", action="store_true", help="what the table of docs/reference/performance.md says: hours")
    parser.add_argument(
        "--cold",
        action="store_true",
        help="a fresh cluster for every case, with no load before: quick, but unfair to Kafka, whose JIT compiler is at work",
    )
    parser.add_argument("--only", type=listed(SCENARIOS), metavar="SCENARIO,…", help="these scenarios only")
    parser.add_argument("--case", metavar="TEXT", default="", help="of these, only the cases whose name contains this; | separates alternatives")
    parser.add_argument("--systems", type=listed(SYSTEMS), metavar="SYSTEM,…", help="these systems, in this order")
    parser.add_argument("--rounds", type=int, metavar="N", help="how often (--short: 1, others: 3)")
    parser.add_argument("--out", type=pathlib.Path, metavar="FILE", help="results as JSON lines (bench/results/DATE.jsonl)")
    parser.add_argument(
        "--data-dir",
        type=pathlib.Path,
        default=BENCH / "data",
        metavar="DIR",
        help="where the nodes keep their data while it runs: this disk is measured (bench/data)",
    )
    parser.add_argument("--server", type=pathlib.Path, metavar="PATH", help="this chronik-server, instead of CHRONIK_SERVER or a fresh build")
    parser.add_argument(
        "--compare", type=other_build, action="append", default=[], metavar="NAME=PATH", help="add the system chronik-NAME: this server with threads = 4"
    )
    parser.add_argument("--report", type=pathlib.Path, metavar="FILE", help="only print the table of these results again")
    parser.add_argument(
        "--publish", type=pathlib.Path, metavar="FILE", help="only write these results of --page into docs/reference/performance.md"
    )
    parser.add_argument(
        "--set", type=setting, action="append", default=[], metavar="SETTING=NUMBER", help="another size or duration: size_bytes=3e9"
    )
    parser.add_argument(
        "--cgroup", type=resolved, metavar="DIR", help="limit each node to node_memory_bytes (3 GiB), in a new cgroup under this one"
    )
    parser.add_argument(
        "--cloud-disk",
        dest="disk_cgroup",
        type=resolved,
        nargs="?",
        const=disks.V1_ROOT,
        metavar="DIR",
        help="limit each node to disk_requests_per_second (3,000) and disk_bytes_per_second (125 MB), in a new cgroup under this"
        f" one ({disks.V1_ROOT})",
    )
    options = parser.parse_args(arguments)
    if "node_memory_bytes" in dict(options.set) and not options.cgroup:
        parser.error("node_memory_bytes needs --cgroup")
    for name in ("disk_requests_per_second", "disk_bytes_per_second"):
        if name in dict(options.set) and not options.disk_cgroup:
            parser.error(f"{name} needs --cloud-disk")
    return options


def other_build(text):
    name, _, path = text.partition("=")
    if not name or f"chronik-{name}" in SYSTEMS or not pathlib.Path(path).is_file():
        raise argparse.ArgumentTypeError(f"expected a new name and an existing file, such as 2.5.0=/tmp/chronik-server; got {text!r}")
    return with_server(f"chronik-{name}", resolved(path))


def resolved(text):
    return pathlib.Path(text).resolve()


def setting(text):
    name, _, value = text.partition("=")
    if name not in settings.NUMBERS:
        raise argparse.ArgumentTypeError(f"{name}: not one of {', '.join(settings.NUMBERS)}")
    with contextlib.suppress(ValueError):
        if 0 <= float(value) < math.inf:
            return name, settings.NUMBERS[name](float(value))
    raise argparse.ArgumentTypeError(f"{name}: expected a non-negative number such as 20 or 3e9, got {value!r}")


def listed(known):
    def names(text):
        wanted = text.split(",")
        strange = [name for name in wanted if name not in known]
        if strange:
            raise argparse.ArgumentTypeError(f"{', '.join(strange)}: not one of {', '.join(known)}")
        return wanted

    return names


def main():
    options = parse(sys.argv[1:])
    if options.report:
        print(table.render(*results.load(options.report)), end="")
        return 0
    if options.publish:
        try:
            published.write(*results.load(options.publish))
        except Failed as refused:
            say(f"{options.publish} was not published: {refused}")
            return 1
        return 0
    # Every way to be told to end takes the same way out: through every `finally`.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, interrupt)
    return measure(options)


def interrupt(_number, _frame):
    raise KeyboardInterrupt


def measure(options):
    chosen = settings.FULL if options.full else settings.PAGE if options.page else settings.SHORT
    chosen = dataclasses.replace(chosen, **dict(options.set))
    data_directory = options.data_dir.absolute()
    data_directory.mkdir(parents=True, exist_ok=True)
    try:
        options.cloud_disk = cloud_disk(chosen, options.disk_cgroup, data_directory)
        memory_limit = options.cgroup and cgroups.MemoryLimit(options.cgroup, chosen.node_memory_bytes)
        cgroups.ControlGroups(filter(None, (memory_limit, options.cloud_disk))).close()
        disk_limit = {"disk_limit": options.cloud_disk.verify(data_directory)} if options.cloud_disk else {}
    except Failed as refused:
        say(f"cannot limit the nodes: {refused}")
        return 2
    scenarios = options.only or (OF_THE_PAGE if options.page else ALL)
    rounds = options.rounds or chosen.rounds
    SYSTEMS.update({system.name: system for system in options.compare})
    systems = [*(options.systems or chosen.systems), *(system.name for system in options.compare)]
    stamp = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%d-%H%M%S")
    output = (options.out or BENCH / "results" / f"{stamp}.jsonl").absolute()
    output.parent.mkdir(parents=True, exist_ok=True)
    options.server = the_server(options.server, data_directory / f"chronik-server-{stamp}")

    busy_cores = machine.busy_cores()
    if options.page and busy_cores > published.MOST_BUSY_CORES:
        say(f"{busy_cores:.1f} cores are busy, so --publish will refuse these results")
    bench = Bench(chosen, options, output, data_directory, say)
    bench.results.write(
        "header",
        machine=machine.describe(options.server, data_directory),
        command=shlex.join(["bench/run", *sys.argv[1:]]),
        settings=dataclasses.asdict(chosen),
        systems={name: SYSTEMS[name].told for name in systems},
        other_builds=[system.name for system in options.compare],
        memory=describe_memory(chosen, options),
        **disk_limit,
        is_cold=options.cold,
        busy_cores=busy_cores,
        load_before=COLD if options.cold else (WARM_FOR_PAGE if scenarios[-1] == "page" else WARM).format(chosen.warm_seconds),
    )
    ended = 0
    try:
        for name in scenarios:
            wanted = [case for case in SCENARIOS[name] if any(text in case.name for text in options.case.split("|"))]
            bench.run_scenario(rounds, wanted, [floor.SYSTEM] if name == "floor" else systems)
    except KeyboardInterrupt:
        bench.remark("Interrupted: not everything was measured.")
        ended = 130
    finally:
        options.server.unlink()
    print(table.render(*results.load(output)), end="")
    say(f"Results: {output} (bench/run --report prints the table again)")
    return ended


def cloud_disk(chosen, parent, data_directory):
    if parent is None:
        return None
    return disks.CloudDisk(parent, disks.device_of(data_directory), chosen.disk_requests_per_second, chosen.disk_bytes_per_second)


def describe_memory(chosen, options):
    limit = f"Each node is limited to {chosen.node_memory_bytes / 2**30:.3g} GiB" if options.cgroup else "No node has a memory limit"
    return f"{limit}, and the page cache is {'' if chosen.page_cache_bytes else 'not '}filled before throughput is measured."


def the_server(given, copy):
    """A copy of the server: a build that ends meanwhile shall not change what is measured."""
    if given is None and "CHRONIK_SERVER" not in os.environ:
        build = ["cargo", "build", "--release", "--locked", "--bin", "chronik-server"]
        subprocess.run(build, cwd=REPOSITORY, check=True)
    shutil.copy2(given or server_binary(), copy)
    return copy


def say(text):
    """Progress goes to stderr, the table alone to stdout."""
    print(text, file=sys.stderr, flush=True)
