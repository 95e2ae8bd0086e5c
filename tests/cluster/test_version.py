"""Cargo.toml declares the version, and rust-toolchain.toml the compiler. Everything else agrees with them."""

import re
import subprocess
import tomllib

import pytest
from installation import PACKAGE, PROGRAMS, VERSION
from node import REPOSITORY, ctl_binary, server_binary

NUMBER = r"(\d+\.\d+\.\d+)"


def matches(files, pattern):
    return [match for file in REPOSITORY.glob(files) for match in re.findall(pattern, file.read_text(), re.MULTILINE)]


@pytest.mark.parametrize(
    ("files", "prefix"),
    [
        ("Cargo.lock", r'^name = "chronik-.*"\nversion = "'),
        ("Dockerfile", "chronik:"),
        ("deploy/compose.yaml", "chronik:"),
        ("deploy/helm/chronik/Chart.yaml", "^version: "),
        ("deploy/helm/chronik/Chart.yaml", "^appVersion: "),
        ("docs/*/*.md", "chronik:"),
        ("docs/openapi.json", '"version": "'),
        ("man/*.1", '(?:"chronikctl |^v)'),
    ],
)
def test_files_repeat_the_declared_version(files, prefix):
    assert set(matches(files, prefix + NUMBER)) == {VERSION}, f"run deploy/set-version.sh {VERSION}"


def test_the_changelog_describes_the_version_once():
    assert matches("CHANGELOG.md", f"^## {NUMBER}").count(VERSION) == 1


def test_every_build_uses_the_pinned_compiler():
    compiler = tomllib.loads((REPOSITORY / "rust-toolchain.toml").read_text())["toolchain"]["channel"]
    assert compiler.startswith(PACKAGE["rust-version"] + ".")
    for files in ("Dockerfile", ".github/workflows/*.yml"):
        assert set(matches(files, r"rust:([\d.]+)")) == {compiler}


def test_the_programs_report_the_version_in_the_form_that_scripts_parse():
    for name, program in zip(PROGRAMS, (server_binary(), ctl_binary()), strict=True):
        for argument in ("-V", "--version", "version"):
            assert subprocess.check_output([program, argument], text=True) == f"{name} {VERSION}\n"


def test_the_programs_report_a_commit_of_this_repository():
    def git(*arguments):
        return subprocess.run(["git", *arguments], cwd=REPOSITORY, capture_output=True, text=True).stdout

    for program in (server_binary(), ctl_binary()):
        commit = subprocess.check_output([program, "version", "--commit"], text=True)
        # HEAD may have moved since the build.
        assert commit == (git("rev-parse", "--verify", commit.strip() + "^{commit}") if git("log", "-1") else "unknown\n")
