"""CPU time by thread. A thread gets at most one core, so the busiest one limits a node on a larger machine."""

import contextlib
import dataclasses
import os
import pathlib

# Threads below this share of their node's CPU time are listed as one sum.
LISTED_SHARE = 0.01


@dataclasses.dataclass(frozen=True)
class Thread:
    name: str
    cpu_seconds: float


def of_process(pid: int) -> dict[str, Thread]:
    """The running threads by id."""
    threads = {}
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            name, _, rest = (task / "stat").read_text().partition("(")[2].rpartition(")")
            threads[task.name] = Thread(name, sum(map(int, rest.split()[11:13])) / os.sysconf("SC_CLK_TCK"))
    return threads


def between(before: dict[str, Thread], after: dict[str, Thread]) -> list[Thread]:
    """What each thread used, the busiest first. Threads that have ended are missing."""
    used = [Thread(now.name, now.cpu_seconds - before.get(key, Thread("", 0)).cpu_seconds) for key, now in after.items()]
    return sorted(used, key=lambda thread: -thread.cpu_seconds)


def total(threads: list[Thread]) -> float:
    return sum(thread.cpu_seconds for thread in threads)


def describe(threads: list[Thread], gigabytes: float) -> str:
    listed = [thread for thread in threads if thread.cpu_seconds > LISTED_SHARE * total(threads)]
    others = Thread("others", total(threads[len(listed) :]))
    return ", ".join(f"{thread.name} {thread.cpu_seconds / gigabytes:.2f}" for thread in [*listed, others])
