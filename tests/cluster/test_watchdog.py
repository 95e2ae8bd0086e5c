"""A node's panic, unexpected error or unexpected exit fails the test during which it happened, which keeps its logs."""

import os
import re
import shutil
import subprocess
import sys
from xml.etree import ElementTree

import pytest
from node import REPOSITORY

# Each test's name says its outcome. Shell scripts stand in for nodes, except where the real server can be made to fail.
SCENARIOS = r"""
import signal

import pytest
from cluster import Cluster
from guide import Block, Shell
from node import Node

PANIC = "echo \"thread 'controller' (7) panicked at src/lib.rs:1:1:\"; echo the cause"
ERROR = "echo 2027-01-01T00:00:00.000000Z ERROR the disk is full"
SERVE = "echo serving; exec sleep 600"


class Script(Node):
    script = SERVE

    def command(self):
        return ["sh", "-c", self.script]

    def is_ready(self):
        return "serving" in self.log_text()


def restart(cluster, script):
    (node,) = cluster.nodes
    if node.is_running():
        node.kill()
    node.script, starts = f"{script}; {SERVE}", node.log_text().count("serving")
    node.start()
    node.says(r"(?s)" + "serving.*" * (starts + 1))
    return node


@pytest.fixture
def own():
    with Cluster(1, Script) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def shared():
    with Cluster(1, Script) as cluster:
        yield cluster


def test_passes_with_kills_stops_and_awaited_exits(own):
    node = restart(own, "true")
    node.stop()
    node.script = "exit 3"
    node.start()
    assert node.ended() == 3
    node.start()
    node.expect_exit(3)
    node.process.wait()


def test_fails_for_a_panic_before_a_restart_and_the_end_of_the_cluster():
    with Cluster(1, Script) as cluster:
        restart(cluster, PANIC)
        restart(cluster, "true")


def test_fails_for_a_panic_before_an_awaited_exit(own):
    (node,) = own.nodes
    node.kill()
    node.script = f"{PANIC}; exit 101"
    node.start()
    node.ended()


def test_fails_for_a_panic_in_a_shared_cluster(shared):
    restart(shared, PANIC)


def test_passes_on_the_same_shared_cluster(shared):
    restart(shared, "true")


@pytest.mark.xfail
def test_fails_for_a_panic_although_a_failure_is_expected(own):
    restart(own, PANIC)
    assert False


@pytest.fixture
def late_panic(own):
    yield
    restart(own, PANIC)


def test_fails_for_a_panic_during_the_teardown(late_panic):
    pass


def test_fails_for_a_panic_in_a_shell():
    with Shell() as shell:
        shell.run(Block("none.md", 1, "bash", f"({PANIC}) >node1.log"))


def test_fails_for_an_exit_of_a_real_node_although_it_is_restarted():
    with Cluster(1) as cluster:
        cluster.nodes[0].signal(signal.SIGUSR2)
        cluster.nodes[0].process.wait()
        cluster.start()


def test_fails_for_an_exit_with_an_error_during_a_stop(own):
    (node,) = own.nodes
    node.kill()
    node.script = "trap 'exit 70' TERM; echo waiting; while :; do sleep 0.01; done"
    node.start()
    node.says("waiting")
    node.stop()


@pytest.mark.logs_errors("disk is full")
def test_passes_with_an_expected_error(own):
    restart(own, ERROR)


@pytest.mark.logs_errors("disk is damaged")
def test_fails_for_an_error_that_it_does_not_expect(own):
    restart(own, ERROR)


def test_fails_by_itself():
    with Cluster(1, Script):
        assert False
"""
NAMES = re.findall(r"^def (test_\w+)", SCENARIOS, re.MULTILINE)


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    directory = tmp_path_factory.mktemp("watchdog")
    shutil.copy(REPOSITORY / "tests/conftest.py", directory)
    (directory / "test_scenarios.py").write_text(SCENARIOS)
    return directory


@pytest.fixture(scope="module")
def failures(directory):
    """{name of a scenario: the text of its failures}"""
    paths = os.pathsep.join(str(REPOSITORY / "tests" / name) for name in ("harness", "cluster"))
    environment = os.environ | {"PYTHONPATH": paths, "CHRONIK_TEST_LOGS": str(directory / "logs")}
    subprocess.run([sys.executable, "-m", "pytest", "--junitxml=report.xml"], cwd=directory, env=environment)
    texts = {}
    for case in ElementTree.parse(directory / "report.xml").iter("testcase"):
        texts[case.get("name")] = texts.get(case.get("name"), "") + "".join(case.itertext())
        assert case.find("skipped") is None
    return texts


@pytest.mark.parametrize("name", NAMES)
def test_a_scenario_has_its_outcome_and_only_a_failure_keeps_logs(failures, directory, name):
    kept = "".join(path.read_text() for path in directory.glob(f"logs/*-{name}/*.log"))
    if name.startswith("test_passes"):
        assert (failures[name], kept) == ("", "")
    elif "a_panic" in name:
        assert failures[name].count("panicked at src/lib.rs:1:1:\nthe cause") == 1 and "the cause" in kept
    elif "for_an_error" in name:
        assert re.search(r"logged unexpected errors:\n\S+ ERROR the disk is full", failures[name]) and "serving" in kept
    elif "an_exit" in name:
        assert re.fullmatch(r"node 1 in \S+ exited unexpectedly with status (70|-12)", failures[name]) and "serving" in kept
    else:
        assert "assert False" in failures[name] and "serving" in kept
