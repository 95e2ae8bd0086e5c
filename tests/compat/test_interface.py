"""Everything that programs could rely on in a release is still there. CONTRIBUTING.md says what to do about a failure."""

import copy
import json

import facts
import interface
import pytest
import stored
from builds import Build
from command_facts import output_facts, recorded
from node import REPOSITORY, ctl_binary, server_binary
from openapi_facts import route_facts
from waiting import until

pytestmark = pytest.mark.timeout(300)

CURRENT = Build(REPOSITORY, server_binary(), ctl_binary())
# Released routes that no longer need a key. A client that sends one gets the same response.
OPENED = {"route GET /admin/cluster/members needs role read": "route GET /admin/cluster/members needs role none"}
# These released routes required an admin, although the OpenAPI document named an operator.
CORRECTED = {
    f"route {route} needs role operator": f"route {route} needs role admin"
    for route in ("POST /admin/v1/links", "PATCH /admin/v1/links/{link}")
}
RELEASED = {(OPENED | CORRECTED).get(fact, fact) for path in stored.FOLDER.glob("*.txt") for fact in recorded(path)}
OUTPUT = {fact for fact in RELEASED if fact.startswith("output ")}


@pytest.fixture(scope="module")
def cluster():
    with interface.sample_cluster(CURRENT) as running:
        yield running


def test_commands_routes_settings_metrics_and_kafka_apis_stay(cluster):
    assert {fact.split()[0] for fact in RELEASED} == {"command", "kafka", "metric", "output", "route", "setting", "variable"}
    current = interface.declared_facts(CURRENT, cluster)
    broken = facts.broken(RELEASED - OUTPUT, current)
    assert not broken, "\n".join(["these released facts no longer hold:", *broken])


def test_json_output_and_exit_codes_of_commands_stay(cluster):
    """A cluster that has just started may not be healthy or archived yet, so the commands are repeated."""
    seen = set()

    def holds():
        seen.update(output_facts(cluster))
        return not facts.broken(OUTPUT, seen)

    until(holds, lambda: "\n".join(["these released facts hold:", *facts.broken(OUTPUT, seen)]), 60, 1)


@pytest.mark.parametrize(
    ("released", "current", "holds"),
    [
        ("flag --a", "flag --a", True),
        ("flag --a", "flag --b", False),
        ("version in 3..13", "version in 0..14", True),
        ("version in 3..13", "version in 4..14", False),
        ("version in 3..13", "version in 3..12", False),
        ("version in 3..13", "other in 3..13", False),
        ("x is only {null string}", "x is only {string}", True),
        ("x is only {string}", "x is only {null string}", False),
        ("x is only {string}", "y is only {string}", False),
    ],
)
def test_only_additions_are_compatible(released, current, holds):
    assert facts.broken([released], {current}) == ([] if holds else [released])


def rename_field(schemas):
    schemas["Topics"]["properties"]["items"] = schemas["Topics"]["properties"].pop("topics")


def change_type(schemas):
    schemas["Status"]["properties"]["node_id"]["type"] = "string"


def require_field(schemas):
    schemas["CreateTopicRequest"]["required"].append("partitions")


@pytest.mark.parametrize(
    ("change", "broken"),
    [
        (rename_field, "route GET /admin/v1/topics response $.topics is only {array}"),
        (change_type, "route GET /admin/status response $.node_id is only {integer}"),
        (require_field, "route POST /admin/v1/topics request $ requires only {topic}"),
    ],
)
def test_a_changed_schema_breaks_a_fact(change, broken):
    description = json.loads((REPOSITORY / "docs/openapi.json").read_text())
    changed = copy.deepcopy(description)
    change(changed["components"]["schemas"])
    assert broken in facts.broken(route_facts(description), set(route_facts(changed)))
