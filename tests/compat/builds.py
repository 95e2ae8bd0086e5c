"""Builds the programs of a released commit from the git history, once, under target/releases."""

import dataclasses
import os
import pathlib
import shutil
import subprocess

from node import REPOSITORY

FOLDER = pathlib.Path(os.environ.get("CARGO_TARGET_DIR", REPOSITORY / "target")).resolve() / "releases"
PROGRAMS = ("chronik-server", "chronikctl")


@dataclasses.dataclass(frozen=True)
class Build:
    """A source tree and the programs that were built from it."""

    source: pathlib.Path
    server: str
    ctl: str


def cargo(source: pathlib.Path, *arguments: str, **variables: str) -> pathlib.Path:
    """Runs cargo in the source tree of a release. Returns the target directory, which all releases share."""
    target = FOLDER / "target"
    own = {"CARGO_TARGET_DIR": str(target), "CARGO_INCREMENTAL": "0", "CARGO_PROFILE_DEV_DEBUG": "false"}
    subprocess.run(["cargo", *arguments], cwd=source, env=os.environ | own | variables, check=True)
    return target


def build(commit: str, *, optimised: bool = False) -> Build:
    """Returns the build of a commit. An optimised one takes about twice as long."""
    profile, output = ("checked", "checked") if optimised else ("dev", "debug")
    folder = FOLDER / commit / profile
    source, programs = folder / "source", [folder / name for name in PROGRAMS]
    if not all(program.exists() for program in programs):
        archive = subprocess.run(["git", "archive", commit], cwd=REPOSITORY, capture_output=True, check=False)
        if archive.returncode:
            raise RuntimeError(f"git does not have commit {commit}; in a shallow clone, run git fetch --unshallow")
        source.mkdir(parents=True, exist_ok=True)
        # With the commit's own file times, cargo could take another release's build for this one's.
        subprocess.run(["tar", "--extract", "--touch"], cwd=source, input=archive.stdout, check=True)
        selection = (f"--bin={name}" for name in PROGRAMS)
        target = cargo(source, "build", "--locked", f"--profile={profile}", *selection, CHRONIK_BUILD_COMMIT=commit)
        for program in programs:
            shutil.move(target / output / program.name, program)
    return Build(source, *map(str, programs))
