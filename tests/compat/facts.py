"""The interface of a version as lines of text, and the comparison of two versions.

A line is a fact that programs may rely on. A later version must have the same line, except for two forms:

    KEY in 3..13      the later range may be wider
    KEY only {a b}    the later set may be smaller
"""

import re
from collections.abc import Iterable

RANGE = re.compile(r"(.*) in (-?\d+)\.\.(-?\d+)")
SET = re.compile(r"(.*) only \{(.*)\}")


def within(key: str, low: int, high: int) -> str:
    return f"{key} in {low}..{high}"


def only(key: str, values: Iterable[str]) -> str:
    return f"{key} only {{{' '.join(sorted(set(values)))}}}"


def broken(released: Iterable[str], current: set[str]) -> list[str]:
    """Returns the released facts that no longer hold."""
    ranges = {found[1]: (int(found[2]), int(found[3])) for found in map(RANGE.fullmatch, current) if found}
    sets = {found[1]: set(found[2].split()) for found in map(SET.fullmatch, current) if found}

    def holds(fact: str) -> bool:
        if (found := RANGE.fullmatch(fact)) and found[1] in ranges:
            low, high = ranges[found[1]]
            return low <= int(found[2]) and int(found[3]) <= high
        if (found := SET.fullmatch(fact)) and found[1] in sets:
            return sets[found[1]] <= set(found[2].split())
        return fact in current

    return sorted(fact for fact in released if not holds(fact))
