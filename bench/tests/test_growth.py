"""The tables and the report of bench/growth."""

from chronikbench.growth import routes
from chronikbench.growth.cases import Case, Table
from chronikbench.growth.report import Cost, table


def test_an_operation_needs_either_a_case_or_a_reason():
    cases = [Case(name, name, name) for name in ("timed", "both", "removed")]
    found = Table({"timed", "omitted", "both", "forgotten"}, cases, {"omitted": "A reason", "both": "A reason"}).problems()
    assert [problem.split()[0] for problem in found] == ["forgotten", "removed", "both"]


def test_a_new_route_has_a_case_only_if_it_changes_nothing_and_its_addresses_are_replaced():
    def post(**example):
        return {"post": {"requestBody": {"content": {"application/json": {"example": example}}}}}

    paths = {
        "/admin/v1/a/{topic}": {"get": {}},
        "/admin/v1/b/{unknown}": {"get": {}},
        "/admin/v1/c": post(dry_run=True, peers=[{"address": "host4:9092"}]),
        "/admin/v1/d": post(name="x"),
    }
    found = routes.table({"paths": paths})
    lines = [case.action for case in found.cases if case.operation in found.operations]
    assert lines == ["GET a/orders", 'POST c {"dry_run": true, "peers": [{"address": "$closed1"}]}']
    assert [it.partition(" has")[0] for it in found.problems() if "neither" in it] == ["GET b/{unknown}", "POST d"]


def test_the_greatest_growth_comes_first_and_noise_does_not_count():
    small = {"flat": Cost(0.01, 0.01), "linear": Cost(0.01, 0.01), "noise": Cost(0, 0.00001), "failed": Cost(1, 1)}
    large = {"flat": Cost(0.01, 0.02), "linear": Cost(0.05, 0.15), "noise": Cost(0, 0.001)}
    assert list(table(small, large))[2:] == [
        "| `linear` | 10.0 | 10.0 | 50.0 | 150.0 | 10.0 |",
        "| `flat` | 10.0 | 10.0 | 10.0 | 20.0 | 1.5 |",
        "| `noise` | 0.0 | 0.0 | 0.0 | 1.0 | 1.0 |",
    ]
