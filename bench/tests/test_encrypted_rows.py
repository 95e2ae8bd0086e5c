"""The systems with TLS run a part of the page, and are compared with each other."""

from chronikbench import published, results, runner, settings, table
from chronikbench.scenarios import OF_THE_PAGE, SCENARIOS, page

FIGURES = {"chronik": 1.0, "chronik-threads": 2.0, "kafka": 4.0, "chronik-threads-tls": 3.0, "kafka-tls": 20.0}
MACHINE = {"date": "2027-01-04", "processor": "a processor", "memory": "24 GiB", "kafka": "4.4.0"}
HEADER = {"machine": MACHINE, "systems": dict.fromkeys(settings.PAGE.systems), "is_cold": False, "busy_cores": 0}
VALUES = [
    results.value_line(number, case, metric, system, value=FIGURES[system]) | {"metric": metric}
    for name in OF_THE_PAGE[1:]
    for case in SCENARIOS[name]
    for metric in case.metrics
    for number in (1, 2)
    for system in runner.measured(case, settings.PAGE.systems)
]


def test_the_page_has_a_second_table_with_only_their_cases():
    plain, encrypted, _ = published.block(HEADER, VALUES).split("\n\n")
    assert "tls" not in plain
    assert [case for case in page.CASES if f"**{case.name}**" in encrypted] == [page.PRODUCING[2], page.READING]
    assert encrypted.endswith("| 3.00 | 20.0 | 0.15 (0.15 to 0.15) |")


def test_a_goal_is_judged_by_the_systems_that_it_names():
    report = table.render(HEADER, VALUES, [])
    plain, encrypted = page.CPU.goals
    assert f"{plain}: MISSED; {encrypted}: met" in report


def test_on_their_own_they_run_every_case():
    assert runner.measured(page.TAIL, ["chronik-tls", "kafka-tls"]) == ["chronik-tls", "kafka-tls"]
