"""The table of results. Pure."""

import dataclasses
from collections.abc import Iterator

# Smaller times are mostly noise, so a growth counts from this one.
FLOOR_SECONDS = 0.001


@dataclasses.dataclass(frozen=True)
class Cost:
    """CPU seconds of chronikctl, and of all nodes together."""

    command: float
    nodes: float


def growth(small: Cost, large: Cost) -> float:
    return max(large.command + large.nodes, FLOOR_SECONDS) / max(small.command + small.nodes, FLOOR_SECONDS)


def table(small: dict[str, Cost], large: dict[str, Cost]) -> Iterator[str]:
    """A row for each case that ran on both clusters, the greatest growth first."""
    yield "| Case | Command, ms | Nodes, ms | Command at 10 times, ms | Nodes at 10 times, ms | Growth |"
    yield "|---|---:|---:|---:|---:|---:|"
    for name in sorted(small.keys() & large.keys(), key=lambda name: (-growth(small[name], large[name]), name)):
        times = [f"{1000 * seconds:.1f}" for cost in (small[name], large[name]) for seconds in (cost.command, cost.nodes)]
        yield f"| `{name}` | {' | '.join(times)} | {growth(small[name], large[name]):.1f} |"
