"""Which build start.sh starts, and which one is packaged. Two tiny programs that print their profile stand in for Chronik."""

import os
import shutil
import subprocess

import pytest
from installation import PROGRAMS
from node import REPOSITORY

START = "tests/cluster/start.sh"
FILES = {
    "Cargo.toml": '[package]\nname = "programs"\nedition = "2021"\n[workspace]\n[profile.trial]\ninherits = "dev"\n',
    # The script ends here, before it starts a node.
    "tests/cluster/stop.sh": "#!/bin/sh\nexit 3\n",
} | {
    f"src/bin/{program}.rs": 'fn main() { print!("{}", if cfg!(debug_assertions) { "trial" } else { "release" }) }'
    for program in PROGRAMS
}


@pytest.fixture
def builds_after(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    shutil.copy(REPOSITORY / START, tmp_path / START)
    shutil.copytree(REPOSITORY / "deploy", tmp_path / "deploy")
    environment = {name: value for name, value in os.environ.items() if name not in ("CHRONIK_SERVER", "CARGO_TARGET_DIR")}
    subprocess.run(["cargo", "generate-lockfile", "--offline"], cwd=tmp_path, check=True)

    def run(command):
        subprocess.run(command, shell=True, cwd=tmp_path, env=environment)
        return {subprocess.check_output([tmp_path / "target/release" / program], text=True) for program in PROGRAMS}

    return run


@pytest.mark.parametrize(
    "command", [f"{START} --release", "cargo build --release", "deploy/package.sh", "deploy/image/build.sh target/release"]
)
def test_the_trial_build_is_used_until_a_release_build_replaces_it(builds_after, command):
    assert builds_after(START) == {"trial"}
    assert builds_after(START) == {"trial"}
    assert builds_after(command) == {"release"}
    assert builds_after(START) == {"release"}
