"""What a case is, whether a table has all of them, and how one is measured."""

import collections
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
# A read is repeated for so long, which spreads the noise of the nodes' periodic work.
REPEAT_SECONDS = 0.1
IDLE_SAMPLES, IDLE_SAMPLE_SECONDS = 15, 0.1


@dataclasses.dataclass(frozen=True)
class Case:
    """Only `action` is measured. `operation` is its entry in the product's table."""

    operation: str
    title: str
    action: Step
    before: Sequence[Step] = ()
    after: Sequence[Step] = ()
    is_read: bool = False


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


class Meter:
    """Measures cases on one stage."""

    def __init__(self, stage: Stage, rounds: int, pause: float) -> None:
        self.stage, self.rounds, self.pause = stage, rounds, pause
        self.idle_samples: collections.deque[float] = collections.deque(maxlen=IDLE_SAMPLES)
        for _ in range(IDLE_SAMPLES):
            self.sample_idle_use()

    def sample_idle_use(self) -> None:
        began, before = time.monotonic(), self.stage.cpu_seconds()
        time.sleep(IDLE_SAMPLE_SECONDS)
        self.idle_samples.append((self.stage.cpu_seconds() - before) / (time.monotonic() - began))

    @property
    def idle_cores(self) -> float:
        """The CPU seconds that the nodes have lately used per second without requests."""
        return statistics.median(self.idle_samples)

    def measure(self, case: Case) -> Cost:
        """The median of the rounds."""
        self.sample_idle_use()
        costs = []
        for _ in range(self.rounds):
            with self.stage.new_name():
                perform(self.stage, *case.before)
                time.sleep(self.pause + SETTLE_SECONDS)
                costs.append(self.measure_action(case))
                perform(self.stage, *case.after)
        return Cost(statistics.median(it.command for it in costs), statistics.median(it.nodes for it in costs))

    def measure_action(self, case: Case) -> Cost:
        began, command_before, nodes_before = time.monotonic(), ended_children_cpu_seconds(), self.stage.cpu_seconds()
        repeat_until = began + (REPEAT_SECONDS if case.is_read and not self.pause else 0)
        count = 0
        while not count or time.monotonic() < repeat_until:
            perform(self.stage, case.action)
            count += 1
        time.sleep(SETTLE_SECONDS)
        nodes = self.stage.cpu_seconds() - nodes_before - self.idle_cores * (time.monotonic() - began)
        return Cost((ended_children_cpu_seconds() - command_before) / count, max(nodes, 0) / count)
