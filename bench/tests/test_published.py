"""The table of docs/performance.md is that of the results, failures included, and results of anything else are refused."""

import re

import pytest

from chronikbench import published, results
from chronikbench.scenarios import OF_THE_PAGE, SCENARIOS

from waiting import Failed

MACHINE = {"date": "2026-12-17", "processor": "2 × a processor", "memory": "24 GiB", "kafka": "4.4.0"}
HEADER = {"machine": MACHINE, "systems": {"chronik": "told", "kafka": "told"}, "is_cold": False}


def lines(rounds=3, failing=()):
    """Results in which Chronik did 1, 2, 3 and Kafka 4, 8, 12, but for what failed."""
    for case in (case for name in OF_THE_PAGE if name != "floor" for case in SCENARIOS[name]):
        for metric in case.metrics:
            for number in range(1, rounds + 1):
                for system, factor in (("chronik", 1), ("kafka", 4)):
                    known = {"error": "no"} if (number, system) in failing else {"value": float(factor * number)}
                    yield results.value_line(number, case, metric, system, **known) | {"metric": metric}


def row(block, name):
    (line,) = [line for line in block.splitlines() if line.startswith(f"| {name}")]
    return [cell.strip() for cell in line.strip("|").split("|")][1:]


def test_the_page_has_medians_and_says_which_goal_is_missed():
    block = published.block(HEADER, list(lines()))
    assert row(block, "Throughput") == ["2.00", "8.00", "0.25", "≥ 4 × kafka: MISSED"]
    assert block.startswith("**Chronik takes 0.25 times as many records as Kafka as it ships, with 0.25 of the processor time")
    assert len(re.findall("^[|]", block, re.M)) == len(published.ROWS) + 2
    assert "Medians of 3 rounds, 2026-12-17" in block
    assert "One round, 2026-12-17" in published.block(HEADER, list(lines(rounds=1)))


def test_a_failure_is_in_the_page_too():
    block = published.block(HEADER, list(lines(failing=[(1, "kafka"), (2, "kafka"), (3, "kafka"), (3, "chronik")])))
    assert block.startswith("|  | chronik |")
    assert row(block, "Throughput") == ["1.50 failed 1 of 3", "failed 3 of 3", "", "≥ 4 × kafka: not measured"]


def test_results_of_something_else_are_refused():
    with pytest.raises(Failed, match="they lack .*throughput"):
        published.block(HEADER, [line for line in lines() if line["scenario"] != "page"])


def test_figures_beside_a_cold_kafka_are_refused():
    with pytest.raises(Failed, match="measured with --cold"):
        published.block(HEADER | {"is_cold": True}, list(lines()))


def test_only_the_part_between_the_marks_changes():
    page = f"before\n{published.BEGIN}\nold\n{published.END}after\n"
    assert published.with_block(page, "new\n") == f"before\n{published.BEGIN}\nnew\n\n{published.END}after\n"
    with pytest.raises(Failed, match="0 places"):
        published.with_block("no marks", "new")


def test_the_page_has_a_place_for_it():
    published.with_block(published.PAGE.read_text(encoding="utf-8"), "new")
