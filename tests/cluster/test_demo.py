"""`chronikctl demo`: three nodes, a checked load, kills; and afterwards nothing is left of it."""

import os
import pathlib
import re
import signal
import subprocess

import pytest
from cluster import ctl_binary, server_binary, until
from sessions import keep, session
from terminal import Terminal

NOTHING_LOST = r"(?m)^[\d,]+ records acknowledged, 0 lost, 0 duplicated or out of order\.$"


def command(*arguments):
    return [ctl_binary(), "demo", "--server", server_binary(), *arguments]


def environment(folder):
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("CHRONIK_")}
    return inherited | {"TMPDIR": str(folder)}


def processes(folder):
    """The command lines of all processes that name something in the folder."""
    lines = []
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        try:
            lines.append(path.read_text().replace("\0", " "))
        except OSError:
            continue  # it has ended
    return [line for line in lines if f"{folder}/" in line and "start --config" in line]


@pytest.fixture
def folder(tmp_path):
    """Where the demonstration may write; in the end there must be nothing."""
    yield tmp_path
    assert os.listdir(tmp_path) == []
    assert processes(tmp_path) == []


def numbers_left_out(text):
    return re.sub(r"\d[\d,.]*", "N", text)


@session("demo")
def test_a_person_kills_a_node_and_starts_it_again(folder):
    with Terminal(command(), environment(folder)) as terminal:
        terminal.wait("records acknowledged", "K kill a node", " 1 of 3")
        terminal.press("K")
        terminal.wait("DOWN", "writes back after")
        terminal.press("K")
        until(lambda: "DOWN" not in terminal.screen(), lambda: f"the node is back\n{terminal.screen()}")
        terminal.press("q")
        assert terminal.status() == 0
        screen = terminal.screen()
    assert re.search(NOTHING_LOST, screen), screen
    told = screen[screen.index("Reading everything back") : screen.index("ended with")]
    keep("demo", [numbers_left_out(told)], {})


def test_without_a_terminal_it_tells_what_happens(folder):
    done = subprocess.run(command("--for", "8s", "--kill"), env=environment(folder), capture_output=True, text=True, timeout=150)
    assert done.returncode == 0, done.stdout + done.stderr
    assert re.search(NOTHING_LOST, done.stdout), done.stdout
    assert re.search(r"(?m)^Writes were back \d+ ms after a node was killed\.$|after each of \d+ kills\.$", done.stdout), done.stdout
    assert re.search(r"node \d is killed", done.stderr), done.stderr


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_whoever_ends_it_early_still_learns_what_came_of_it(folder, number):
    with subprocess.Popen(command("--for", "10m"), env=environment(folder), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as demo:
        told = iter(demo.stderr.readline, "")
        assert any("Their data is in" in line for line in told)
        demo.send_signal(number)
        printed, told = demo.communicate(timeout=120)
    assert demo.returncode == 0, told
    assert re.search(NOTHING_LOST, printed), printed


def test_it_may_be_killed_and_leaves_nothing_behind(folder):
    with subprocess.Popen(command("--for", "10m"), env=environment(folder), stderr=subprocess.PIPE, text=True) as demo:
        assert any("Their data is in" in line for line in iter(demo.stderr.readline, ""))
        demo.kill()
    until(lambda: not os.listdir(folder) and not processes(folder), lambda: f"all is gone: {os.listdir(folder)}, {processes(folder)}", 60)


def test_a_terminal_that_hangs_up_leaves_nothing_behind(folder):
    with Terminal(command(), environment(folder)) as terminal:
        terminal.wait("records acknowledged")
    until(lambda: not os.listdir(folder) and not processes(folder), lambda: f"all is gone: {os.listdir(folder)}, {processes(folder)}", 60)


def test_a_recorded_outage_is_shown_without_a_cluster(tmp_path):
    recording = pathlib.Path(__file__).parents[2] / "docs" / "outage.jsonl"
    with Terminal([ctl_binary(), "top", "--replay", recording, "--view", "nodes"], environment(tmp_path)) as terminal:
        terminal.wait("REPLAY")
        terminal.press("+", "+", "+")
        terminal.wait("DOWN")
        terminal.wait("writes back after")
        terminal.press("q")
        assert terminal.status() == 0
