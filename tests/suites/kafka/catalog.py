"""The tests in Kafka's suites, and the lists that select and exclude some of them."""

import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
DEPENDENCIES = HERE.parents[1] / ".deps"
REASONS = ("internals", "feature", "difference")


def to_regex(pattern: str) -> str:
    """`*` is the only wildcard. The result is valid in Python and in Java."""
    return ".*".join(map(re.escape, pattern.split("*")))


@dataclass(frozen=True)
class Test:
    suite: str
    java_class: str
    method: str

    @property
    def name(self) -> str:
        return f"{self.java_class.rpartition('.')[2]}.{self.method}"

    def matches(self, pattern: str) -> bool:
        """Whether the pattern names this test, its class or its suite."""
        regex = re.compile(to_regex(pattern))
        return any(regex.fullmatch(name) for name in (self.name, self.name.partition(".")[0], self.suite))


class Catalog:
    def __init__(self) -> None:
        lines = (DEPENDENCIES / "kafka-runner" / "catalog.txt").read_text().splitlines()
        self.tests = [Test(*line.split()) for line in sorted(set(lines))]
        self.quick = (HERE / "quick.txt").read_text().split()
        self.excluded_tests: dict[Test, str] = {}
        self.excluded_cases: list[str] = []
        for reason, entries in tomllib.loads((HERE / "exclusions.toml").read_text()).items():
            for entry in entries:
                if reason not in REASONS or not entry.get("why"):
                    raise SystemExit(f"exclusions.toml: {entry['tests']} needs `why` and one of the reasons {REASONS}")
                for pattern in entry["tests"]:
                    self.exclude(pattern, reason)

    def exclude(self, pattern: str, reason: str) -> None:
        test_pattern, _, case = pattern.partition("(")
        tests = self.select([test_pattern])
        if case:
            self.excluded_cases.append(to_regex(pattern))
            return
        for test in tests:
            if test in self.excluded_tests:
                raise SystemExit(f"exclusions.toml lists {test.name} twice; keep one reason")
            self.excluded_tests[test] = reason

    def select(self, patterns: list[str]) -> list[Test]:
        selected = []
        for pattern in patterns:
            tests = [test for test in self.tests if test.matches(pattern)]
            if not tests:
                raise SystemExit(f"no suite, class or test matches {pattern}; tests/.deps/kafka-runner/catalog.txt lists them")
            selected += tests
        return list(dict.fromkeys(selected))
