"""The table of docs/reference/performance.md is that of the results, failures included, and results of anything else are refused."""

import re

import pytest

from chronikbench import published, results
from chronikbench.scenarios import OF_THE_PAGE, SCENARIOS

from waiting import Failed

MACHINE = {"date": "2026-12-17", "processor": "2 × a processor", "memory": "24 GiB", "kafka": "4.4.0"}
HEADER = {"machine": MACHINE, "systems": dict.fromkeys(("chronik", "chronik-threads", "kafka")), "is_cold": False, "busy_cores": 0}


def lines(kafka=(8, 9, 7), failing=()):
    """Results in which the two layouts of Chronik did 1, 2, 3 and 4, 4, 4, but for what failed."""
    for case in (case for name in OF_THE_PAGE if name != "floor" for case in SCENARIOS[name]):
        for metric in case.metrics:
            for number, theirs in enumerate(kafka, 1):
                for system, value in (("chronik", number), ("chronik-threads", 4), ("kafka", theirs)):
                    known = {"error": "no"} if (number, system) in failing else {"value": float(value)}
                    yield results.value_line(number, case, metric, system, **known) | {"metric": metric}


def row(block, name):
    (line,) = [line for line in block.splitlines() if line.startswith(f"| {name}")]
    return [cell.strip() for cell in line.strip("|").split("|")][1:]


def test_the_page_has_medians_and_ratios():
    block = published.block(HEADER, list(lines()))
    assert row(block, "**1 MB") == ["2.00", "4.00", "8.00", "0.222 (0.125 to 0.429)", "0.5 (0.444 to 0.571)"]
    assert len(re.findall("^[|]", block, re.M)) == len(published.ROWS) + 2
    assert "Medians of 3 rounds, 2026-12-17" in block


@pytest.mark.parametrize(
    ("kafka", "expected"),
    [
        ((8, 4.5, 8), ["0.375 (0.125 to 0.444)", "0.5 (0.5 to 0.889), level"]),  # close in one round
        ((2.5, 6, 1), ["0.4 (0.333 to 3.00), level", "1.60 (0.667 to 4.00), level"]),  # the ranges overlap
    ],
)
def test_a_difference_within_the_noise_is_called_level(kafka, expected):
    assert row(published.block(HEADER, list(lines(kafka))), "**1 MB")[3:] == expected


def test_the_published_command_has_no_path_of_the_machine():
    command = "bench/run --page --server '/my builds/server' --compare 2.5.0=/tmp/old"
    assert published.without_paths(command) == "bench/run --page --server PATH --compare 2.5.0=PATH"


def test_the_page_has_the_share_of_the_disk_and_the_memory_limit():
    floor = [results.value_line(1, case, case.metrics[0], "machine", value=24) | {"metric": case.metrics[0]} for case in SCENARIOS["floor"]]
    block = published.block(HEADER | {"memory": "No limit."}, [*floor, *lines()])
    assert "reach 25% (chronik), 50% (chronik-threads).\nNo limit.\n" in block
    assert "The disk alone writes 24" in block and "to fresh blocks write 24" in block


def test_another_build_has_a_table_of_its_own():
    values = list(lines())
    values += [value | {"system": "chronik-2.5.0", "value": 6.0} for value in values if value["system"] == "chronik"]
    header = HEADER | {"systems": HEADER["systems"] | {"chronik-2.5.0": None}, "other_builds": ["chronik-2.5.0"]}
    block = published.block(header, values)
    assert row(block, "**1 MB") == ["2.00", "4.00", "8.00", "0.222 (0.125 to 0.429)", "0.5 (0.444 to 0.571)"]
    assert row(block, "CPU time per GB") == ["chronik-2.5.0", "chronik-threads"]
    assert row(block, "Single-record") == ["0.75", "0.5"]


def test_a_failure_is_in_the_page_too():
    block = published.block(HEADER, list(lines((9, 8, 7), failing=[(3, "kafka"), (1, "chronik"), (2, "chronik"), (3, "chronik")])))
    assert row(block, "**1 MB") == ["failed 3 of 3", "4.00", "8.50 failed 1 of 3", "", "0.472 (0.444 to 0.5)"]


def test_figures_of_a_busy_machine_are_refused():
    with pytest.raises(Failed, match="0.9 cores were busy"):
        published.block(HEADER | {"busy_cores": 0.9}, list(lines()))


@pytest.mark.parametrize(("kafka", "cause"), [((8, 9, 10), "getting faster, by 25%"), ((8,), "takes two rounds")])
def test_figures_beside_a_kafka_that_may_get_faster_are_refused(kafka, cause):
    with pytest.raises(Failed, match=cause):
        published.block(HEADER, list(lines(kafka)))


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


def test_the_page_states_that_a_row_has_fewer_rounds():
    values = [value for value in lines() if value["round"] < 3 or value["case"] != published.READING]
    assert "Medians of 2 or 3 rounds" in published.block(HEADER, values)
