"""What every way of installing Chronik must provide."""

import os
import pathlib
import re
import subprocess
import tomllib
from collections.abc import Callable

from node import REPOSITORY

PACKAGE = tomllib.loads((REPOSITORY / "Cargo.toml").read_text())["workspace"]["package"]
VERSION = PACKAGE["version"]
PROGRAMS = ("chronik-server", "chronikctl")

Shell = Callable[[str], str]


def shell(home: pathlib.Path) -> Shell:
    """Returns a function that runs a line of bash in this directory, with no variable that leads to the checkout."""
    environment = {"PATH": os.defpath, "HOME": str(home), "TMPDIR": str(home)}
    return lambda line: subprocess.check_output(
        ["bash", "-c", line], cwd=home, env=environment, stdin=subprocess.DEVNULL, text=True, timeout=150
    )


def check(run: Shell, directory: str) -> None:
    """Checks the version of the programs in a directory, and that the demo finds its server and loses nothing."""
    for program in PROGRAMS:
        reported = run(f"{directory}/{program} --version")
        assert reported == f"{program} {VERSION}\n", reported
    summary = run(f"{directory}/chronikctl demo --for 3s")
    assert re.search(r"(?m)^[1-9][\d,]* records acknowledged, 0 lost, 0 duplicated", summary), summary
