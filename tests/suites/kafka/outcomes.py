"""The latest outcome of each test, stored as one file per test, and the table of counts."""

import json
from collections import Counter
from dataclasses import asdict, dataclass, field
from pathlib import Path

from catalog import REASONS, Test


@dataclass
class Outcome:
    cases: list[tuple[str, str]] = field(default_factory=list)  # name and status
    details: list[str] = field(default_factory=list)
    seconds: float = 0

    def add(self, case: str, status: str, detail: str) -> None:
        self.cases.append((case, status))
        if status in ("failed", "skipped"):
            self.details.append(f"{case}: {detail}")

    @property
    def status(self) -> str:
        """A test without a case that ran has failed, unless Kafka itself disables it."""
        statuses = {status for _, status in self.cases}
        return next((status for status in ("failed", "passed", "skipped") if status in statuses), "failed")


class Outcomes:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        directory.mkdir(parents=True, exist_ok=True)

    def path(self, test: Test, extension: str) -> Path:
        return self.directory / f"{test.name}.{extension}"

    def load(self, test: Test) -> Outcome | None:
        path = self.path(test, "json")
        return Outcome(**json.loads(path.read_text())) if path.exists() else None

    def status(self, test: Test) -> str:
        outcome = self.load(test)
        return outcome.status if outcome else "not run"

    def forget(self, test: Test) -> None:
        self.path(test, "json").unlink(missing_ok=True)

    def store(self, test: Test, outcome: Outcome, log: str) -> None:
        self.path(test, "json").write_text(json.dumps(asdict(outcome)))
        if outcome.status == "failed":
            self.path(test, "log").write_text("\n".join([*outcome.details, log]))

    def table(self, tests: list[Test], excluded: dict[Test, str]) -> str:
        columns = ("passed", "failed", "not run", "skipped", *REASONS, "cases passed", "cases excluded")
        rows: dict[str, Counter[str]] = {}
        for test in tests:
            row = rows.setdefault(test.suite, Counter())
            row[excluded.get(test) or self.status(test)] += 1
            if test not in excluded and (outcome := self.load(test)):
                row.update(f"cases {status}" for _, status in outcome.cases)
        rows["total"] = sum(rows.values(), Counter())
        lines = [f"{suite:8}" + "  ".join(f"{row[name]:{len(name)}}" for name in columns) for suite, row in rows.items()]
        return "\n".join([" " * 8 + "  ".join(columns), *lines])
