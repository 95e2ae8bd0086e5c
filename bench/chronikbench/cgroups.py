"""A cgroup for each node, of version 1 or 2, that limits its memory or its disk.

Must never: change or remove a cgroup that it has not created.
"""

import contextlib
import dataclasses
import pathlib
import tempfile
from collections.abc import Iterable
from typing import Protocol

from waiting import Failed


class Limit(Protocol):
    @property
    def parent(self) -> pathlib.Path:
        """The cgroup under which the nodes' own are created."""

    def apply(self, group: pathlib.Path) -> None: ...


@dataclasses.dataclass(frozen=True)
class MemoryLimit:
    """Includes the node's share of the page cache."""

    parent: pathlib.Path
    bytes: int

    def apply(self, group: pathlib.Path) -> None:
        control_file(group, "memory", "memory.max", "memory.limit_in_bytes").write_text(str(self.bytes))


def control_file(group: pathlib.Path, controller: str, *names: str) -> pathlib.Path:
    """The first of these files that the cgroup has."""
    for name in names:
        if (group / name).exists():
            return group / name
    raise Failed(
        f"{group.parent} has no {controller} controller for its children; add +{controller} to its cgroup.subtree_control"
    )


class ControlGroups:
    """The new cgroups of one node, by parent. Version 1 has a hierarchy for each controller, and version 2 one for all."""

    def __init__(self, limits: Iterable[Limit]) -> None:
        self.paths: dict[pathlib.Path, pathlib.Path] = {}
        with contextlib.ExitStack() as on_failure:
            on_failure.callback(self.close)
            for limit in limits:
                try:
                    if limit.parent not in self.paths:
                        self.paths[limit.parent] = pathlib.Path(tempfile.mkdtemp(prefix="chronik-bench-", dir=limit.parent))
                    limit.apply(self.paths[limit.parent])
                except OSError as error:
                    raise Failed(f"cannot set up a cgroup in {limit.parent}: {error.strerror}; pass one that you own") from error
            # A process that joins the second would leave the first.
            if sum((path / "cgroup.controllers").exists() for path in self.paths.values()) > 1:
                raise Failed("a process is in only one cgroup of version 2; pass the same one to --cgroup and --cloud-disk")
            on_failure.pop_all()

    def wrap(self, command: list[object]) -> list[object]:
        """The process joins before the program starts, because a node sizes its caches by the limit."""
        for path in self.paths.values():
            command = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', path / "cgroup.procs", *command]
        return command

    def close(self) -> None:
        while self.paths:
            self.paths.popitem()[1].rmdir()
