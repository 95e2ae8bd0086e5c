"""Attributes the instructions in a profile of callgrind to the `invariant!` checks, by the program's line tables."""

import collections
import json
import pathlib
import re
import subprocess

from node import REPOSITORY

# rustfmt ends a statement or a function at the indentation at which it begins.
FUNCTION = re.compile(r"^( *)[a-z() ]*\bfn \w[^;]*?\{$.*?^\1\}", re.M | re.S)
CHECK = re.compile(r"^( *)invariant!\((?:[^\n]*\);|\n.*?^\1\);)", re.M | re.S)
# A statement that can fail is work of its own.
BINDING = re.compile(r"^ *let ([\w(), ]+) =[^;{?]*;", re.M)


def lines_of_checks(source: str) -> set[int]:
    """The lines of the checks, and of the `let` statements whose values only checks use."""
    spans = [check.span() for check in CHECK.finditer(source)]
    assert len(spans) == source.count("invariant!("), "a check is not a statement of its own"
    for function in FUNCTION.finditer(source):
        for binding in BINDING.finditer(source, *function.span()):
            names = re.compile(r"(?<![.\w])(" + "|".join(re.findall(r"\w+", binding[1])) + r")\b")
            rest = source[binding.end() : function.end()]
            if names.search(rest) and not names.search(CHECK.sub("", rest)):
                spans.append(binding.span())
    return {line + 1 for start, end in spans for line in range(source.count("\n", 0, start), source.count("\n", 0, end) + 1)}


def all_lines() -> set[tuple[str, int]]:
    """The paths below crates/ and the line numbers of all checks."""
    crates = REPOSITORY / "crates"
    sources = {str(path.relative_to(crates)): path.read_text() for path in crates.glob("*/src/**/*.rs")}
    del sources["util/src/invariants.rs"]
    return {(path, line) for path, source in sources.items() if "invariant!(" in source for line in lines_of_checks(source)}


def total(profile: pathlib.Path) -> int:
    return int(re.findall(r"^totals: (\d+)", profile.read_text(), re.M)[0])


def by_address(profile: pathlib.Path, program: str) -> collections.Counter[str]:
    """The instructions at each address of the program. Those of a call include the function that it calls."""
    counts: collections.Counter[str] = collections.Counter()
    is_program = False
    for line in profile.read_text().splitlines():
        if line.startswith("ob="):
            is_program = line[3:] == str(pathlib.Path(program).resolve())
        elif is_program and line.startswith("0x"):
            address, *count = line.split()
            counts[address] += sum(map(int, count))
    return counts


def by_check(profiles: list[pathlib.Path], program: str) -> collections.Counter[str]:
    """The instructions of each line of a check, including the code that is inlined there."""
    counts: collections.Counter[str] = collections.Counter()
    for profile in profiles:
        counts += by_address(profile, program)
    command = ["llvm-symbolizer", "--inlines", "--output-style=JSON", "--obj", program]
    symbols = subprocess.run(command, input="\n".join(counts), capture_output=True, text=True, check=True).stdout
    lines = all_lines()
    checks: collections.Counter[str] = collections.Counter()
    for count, symbol in zip(counts.values(), symbols.splitlines(), strict=True):
        frames = {(frame["FileName"].rpartition("crates/")[2], frame["Line"]) for frame in json.loads(symbol)["Symbol"]}
        if found := frames & lines:
            checks["{}:{}".format(*min(found))] += count
    return checks
