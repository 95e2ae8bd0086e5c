"""What a case is, whether a table has all of them, and how one is measured."""

import dataclasses
import statistics
import time
from collections.abc import Callable, Iterator, Sequence

from chronikbench.growth.report import Cost
from chronikbench.growth.stage import Stage
from chronikbench.process import ended_children_cpu_seconds

# A line for `Stage.run`, or a function.
Step = str | Callable[[Stage], object]
# Followers apply a change after its response.
SETTLE_SECONDS = 0.05


@dataclasses.dataclass(frozen=True)
class Case:
    """Only `action` is measured. `operation` is its entry in the product's table."""

    operation: str
    title: str
    action: Step
    before: Sequence[Step] = ()
    after: Sequence[Step] = ()


@dataclasses.dataclass(frozen=True)
class Table:
    """The operations that the product has, their cases, and the reasons for which others have none."""

    operations: set[str]
    cases: list[Case]
    omissions: dict[str, str]

    def problems(self) -> Iterator[str]:
        covered, omitted = {case.operation for case in self.cases}, set(self.omissions)
        yield from (
            f"{name} has neither a case nor a reason for omission" for name in sorted(self.operations - covered - omitted)
        )
        yield from (f"{name} does not exist; remove it" for name in sorted((covered | omitted) - self.operations))
        yield from (f"{name} has both a case and a reason for omission" for name in sorted(covered & omitted))


def perform(stage: Stage, *steps: Step) -> None:
    for step in steps:
        if isinstance(step, str):
            stage.run(step)
        else:
            step(stage)


def idle_cores(stage: Stage) -> float:
    """The CPU seconds that the nodes use per second without requests."""
    samples = []
    for _ in range(15):
        began, before = time.monotonic(), stage.cpu_seconds()
        time.sleep(0.2)
        samples.append((stage.cpu_seconds() - before) / (time.monotonic() - began))
    return statistics.median(samples)


def measure(stage: Stage, case: Case, rounds: int, pause: float, idle: float) -> Cost:
    """The median of the rounds, less the `idle` cores."""
    commands, nodes = [], []
    for _ in range(rounds):
        with stage.new_name():
            perform(stage, *case.before)
            time.sleep(pause + SETTLE_SECONDS * bool(case.before))
            began, command_before, nodes_before = time.monotonic(), ended_children_cpu_seconds(), stage.cpu_seconds()
            perform(stage, case.action)
            time.sleep(SETTLE_SECONDS)
            nodes.append(max(stage.cpu_seconds() - nodes_before - idle * (time.monotonic() - began), 0))
            commands.append(ended_children_cpu_seconds() - command_before)
            perform(stage, *case.after)
    return Cost(statistics.median(commands), statistics.median(nodes))
