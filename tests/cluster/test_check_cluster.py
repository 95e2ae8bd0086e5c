"""Whoever has a cluster can have it checked; and the check finds what is wrong."""

import json
import os
import pathlib
import subprocess
import sys

import checker
import pytest
from history import History

HERE = pathlib.Path(__file__).parent


def test_a_running_cluster_is_found_to_keep_its_promises(cluster):
    paths = f"{HERE.parent / 'harness'}:{HERE}"
    program = [sys.executable, HERE / "check_cluster.py", cluster.bootstrap, "0.05"]
    done = subprocess.run(program, capture_output=True, text=True, env=os.environ | {"PYTHONPATH": paths})
    assert done.returncode == 0, done.stdout + done.stderr
    assert "No promise was broken." in done.stdout


def test_a_record_that_was_acknowledged_and_is_not_there_is_found(cluster, topic):
    with checker.Load(cluster, checker.create(cluster, topic), 1, limit=100) as load:
        load.wait_for_more(100)
    assert checker.verify(load) == 100
    sequence, offset, *when = load.acknowledged[0][-1]
    load.acknowledged[0].append((sequence + 1, offset + 1, *when))
    with pytest.raises(AssertionError, match=f"Record 100 of {topic}-0 was acknowledged at offset 100, and it is lost"):
        checker.verify(load)


def judge_reports(cluster, reported, stored):
    """Judges the offsets in a load's delivery reports against those at which its records are stored."""
    load, history = checker.Load(cluster, "t", 1), History()
    load.acknowledged[0] = [(sequence, offset, 0, 1) for sequence, offset in enumerate(reported)]
    load.write_to(history)
    history.add_log("t", 0, 0, stored[-1] + 1, [(offset, sequence) for sequence, offset in enumerate(stored)])
    return history.judge()


def test_a_wrong_offset_is_found_and_a_missing_one_is_not_guessed(cluster):
    """librdkafka reports no offset for a batch that the success of a later one has acknowledged."""
    assert "No promise was broken." in judge_reports(cluster, [0, None, 3], stored=[0, 2, 3])
    for reported in ([0, 1, 2], [None, 1, 2], [0, None, 2]):
        with pytest.raises(AssertionError, match="Record 2 of t-0 was acknowledged at 2, and it is at 3"):
            judge_reports(cluster, reported, stored=[0, 1, 3])


def test_an_acknowledgement_that_arrives_after_later_ones_keeps_its_offset(cluster, topic):
    load, history = checker.Load(cluster, topic, 1), History()
    load.acknowledged = [[(sequence, sequence, 0, 1) for sequence in (0, 2, 3, 1)]]
    load.write_to(history)
    assert [(it["offset"], it["values"]) for it in map(json.loads, history.lines)] == [(0, [0]), (2, [2, 3]), (1, [1])]
