"""The artifacts of deploy/release.sh, and `cargo install --git`, work outside the checkout."""

import hashlib
import json
import pathlib
import platform
import shutil
import subprocess

import builds
import installation
import pytest
from installation import PROGRAMS, VERSION
from machines import Machines
from node import REPOSITORY, server_binary

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

SCRIPT = REPOSITORY / "deploy/release.sh"
NAME = f"chronik-{VERSION}-{platform.machine()}"


@pytest.fixture(scope="module")
def artifacts(tmp_path_factory):
    directory = tmp_path_factory.mktemp("release")
    subprocess.run([SCRIPT, pathlib.Path(server_binary()).parent, directory], check=True)
    yield directory
    shutil.rmtree(directory)


def test_the_dependencies_and_workflows_pass_their_checks():
    subprocess.run([REPOSITORY / "tests/lint-project.sh"], check=True)


def test_every_artifact_has_a_checksum(artifacts):
    files = sorted(artifacts.glob(f"chronik?{VERSION}*"))
    assert sorted(file.suffix for file in files) == [".deb", ".gz", ".json", ".tar", ".tgz"]
    expected = {f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}" for file in files}
    assert set((artifacts / "SHA256SUMS").read_text().splitlines()) == expected


def test_the_artifacts_state_the_version(artifacts):
    run = installation.shell(artifacts)
    assert run("dpkg-deb --field *.deb Version") == f"{VERSION}\n"
    assert json.loads(run(f"tar -xOf {NAME}-image.tar manifest.json"))[0]["RepoTags"] == [f"chronik:{VERSION}"]
    assert {f"version: {VERSION}", f"appVersion: {VERSION}"} <= set(run("tar -xOf *.tgz chronik/Chart.yaml").splitlines())
    for program in PROGRAMS:
        assert f'"{program} {VERSION}"' in run(f"tar -xOf {NAME}-linux.tar.gz chronik-{VERSION}/man/man1/{program}.1")


def test_the_sbom_lists_exactly_the_linked_crates(artifacts):
    sbom = json.loads((artifacts / f"{NAME}.cdx.json").read_text())
    assert sbom["metadata"]["component"]["version"] == VERSION
    listed = {(crate["name"], f"v{crate['version']}") for crate in sbom["components"]}
    linked = subprocess.check_output([REPOSITORY / "deploy/crates.sh"], text=True).replace("|", " ")
    assert listed == {tuple(line.split()[:2]) for line in linked.splitlines()}
    names = {name for name, _ in listed}
    assert names >= {"chronik-broker", "openraft", "ratatui"} and not names & {"proptest", "windows-sys"}


def test_earlier_artifacts_and_programs_of_another_version_are_rejected(tmp_path):
    (tmp_path / "chronik-server").write_text("#!/bin/sh\necho chronik-server 0.1.0\n")
    (tmp_path / "chronik-server").chmod(0o755)
    for output, error in ((tmp_path, "is not empty"), (tmp_path / "new", f"is not version {VERSION}")):
        done = subprocess.run([SCRIPT, tmp_path, output], capture_output=True, text=True)
        assert done.returncode == 1 and error in done.stderr, done.stderr
    assert [file.name for file in tmp_path.iterdir()] == ["chronik-server"]


@pytest.mark.root
def test_the_debian_package_runs_the_demo(artifacts):
    with Machines("host1.example.com") as (machine,):
        shutil.copy(next(artifacts.glob("*.deb")), machine.root / "root/chronik.deb")
        # Otherwise the installation indexes all manuals of the machine.
        (machine.root / "var/lib/man-db/auto-update").unlink(missing_ok=True)
        machine.run("dpkg --install ~/chronik.deb")
        installation.check(lambda line: machine.run(line, seconds=150), "/usr/bin")


def test_the_tar_file_runs_the_demo(artifacts, tmp_path):
    subprocess.run(["tar", "-xf", artifacts / f"{NAME}-linux.tar.gz"], cwd=tmp_path, check=True)
    installation.check(installation.shell(tmp_path), f"chronik-{VERSION}")


@pytest.mark.alone
@pytest.mark.timeout(2400)
def test_cargo_installs_programs_that_run_the_demo_and_report_their_commit(tmp_path):
    """Runs the README's command on the last commit. It is unoptimised, and shares dependencies with the builds of releases."""
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=REPOSITORY, text=True).strip()
    source = ("--git", REPOSITORY.as_uri(), "--rev", commit)
    builds.cargo(tmp_path, "install", "--locked", *source, "--debug", "--root", str(tmp_path), "chronik-broker", "chronik-ctl")
    run = installation.shell(tmp_path)
    installation.check(run, "bin")
    assert [run(f"bin/{program} version --commit").strip() for program in PROGRAMS] == [commit, commit]
