"""Cargo.toml declares the version, and rust-toolchain.toml the compiler. Everything else agrees with them."""

import json
import pathlib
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


# In .ci/run, the first case meets the trial build and the second the checked build.
@pytest.mark.parametrize("argument", [pytest.param("--version", marks=pytest.mark.smoke), "version"])
def test_only_an_unoptimised_server_says_so(cluster, argument):
    profile, node = pathlib.Path(server_binary()).resolve().parent.name, cluster.any_node()
    if profile not in ("debug", "trial", "checked", "release"):
        pytest.skip("the server's directory does not name its profile")
    version = subprocess.run([server_binary(), argument], capture_output=True, text=True, check=True)
    assert version.stdout == f"chronik-server {VERSION}\n"
    checks = json.loads(node.ctl("doctor", "-o", "json").stdout)["checks"]
    warnings = " ".join(check["found"] for check in checks if check["outcome"] == "warn")
    for text in (version.stderr, node.log_text(), warnings):
        assert ("unoptimised, and therefore slow" in text) == (profile in ("debug", "trial")), text


def test_the_programs_report_a_commit_of_this_repository():
    def git(*arguments):
        return subprocess.run(["git", *arguments], cwd=REPOSITORY, capture_output=True, text=True).stdout

    for program in (server_binary(), ctl_binary()):
        commit = subprocess.check_output([program, "version", "--commit"], text=True)
        # HEAD may have moved since the build.
        assert commit == (git("rev-parse", "--verify", commit.strip() + "^{commit}") if git("log", "-1") else "unknown\n")
