"""Several teams keep their objects in their own directories, and apply them to one cluster."""

import json
import re

import cluster as clusters
import pytest
import security
from builtin_registry import RegistryNode
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient
from sessions import prompt
from teams import SECONDS, Caller, acl

pytestmark = pytest.mark.timeout(180)

FAILED, INVALID, DIFFERS = 1, 2, 10
SECRETS = {"PAY_PASSWORD": "pay's secret", "SHIP_PASSWORD": "ship's secret"}
SCOPE = "scope: {{resources: [{team}.*], users: [{team}, {team}-*]}}\n"
KEPT = """\
topics: [{{name: {team}.kept, partitions: 1}}]
---
users: [{{name: {team}, password_env: {variable}}}]
acls:
  - {{principal: {team}, operations: all, resource_type: topic, name: {team}., pattern_type: prefixed}}
  - {{principal: {other}, operations: read, resource_type: topic, name: {team}.kept}}
---
quotas: [{{user: {team}, producer_byte_rate: 1000000}}]
groups: [{{name: {team}.kept, config: {{share.retry.backoff.ms: 1000}}}}]
schemas: [{{subject: {team}.kept-value, file: schemas/kept.json}}]
"""
OLD = """\
topics: [{{name: {team}.old, partitions: 1}}]
users: [{{name: {team}-old, password_file: .password}}]
acls: [{{principal: {team}-old, operations: read, resource_type: group, name: {team}.old}}]
quotas: [{{user: {team}-old, producer_byte_rate: 1000000}}]
groups: [{{name: {team}.old, config: {{share.retry.backoff.ms: 1000}}}}]
schemas: [{{subject: {team}.old-value, format: avro, schema: '"int"'}}]
"""


class TeamsNode(RegistryNode, security.LoginNode):
    services = (*security.LoginNode.services, "schema_registry")


@pytest.fixture(scope="module")
def cluster():
    settings = clusters.UNHURRIED | {"acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]}}
    with clusters.Cluster(1, TeamsNode, settings) as running:
        yield running


@pytest.fixture
def admin(cluster):
    return Caller(cluster.nodes[0])


@pytest.fixture
def prune(cluster):
    """The flags that prune this cluster without a question."""
    return ["--prune", "--yes", f"--cluster-id={cluster.status()['cluster_id']}"]


def run(caller, *arguments, code=0, stdin="", **variables):
    """Runs chronikctl, checks its exit code, and returns all that it has printed."""
    done = caller.ctl(*arguments, stdin=stdin, **variables)
    assert done.returncode == code, done
    return done.stdout + done.stderr


def plan(caller, *arguments, code=0, stdin="", **variables):
    done = caller.ctl(*arguments, "-o", "json", stdin=stdin, **variables)
    assert done.returncode == code, done
    return json.loads(done.stdout)


def objects(admin):
    return set(run(admin, "export", "-o", "name").splitlines())


def write(directory, files):
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
    return directory


def team_directory(root, team, other):
    names = {"team": team, "other": other, "variable": f"{team.upper()}_PASSWORD"}
    files = {"scope.yaml": SCOPE.format(**names), "kept.yaml": KEPT.format(**names), "more/old.YML": OLD.format(**names)}
    return write(root / team, files | {"schemas/kept.json": '{"type": "object"}', "more/.password": "an old secret\n"})


def logs_in(admin, user, password):
    client = {"bootstrap.servers": admin.node.at(security.LOGIN), "security.protocol": "SASL_PLAINTEXT"}
    client |= {"sasl.mechanism": "SCRAM-SHA-256", "sasl.username": user, "sasl.password": password}
    try:
        return bool(AdminClient(client).list_topics(timeout=SECONDS).brokers)
    except KafkaException:
        return False


@pytest.mark.smoke
def test_two_teams_apply_and_prune_their_directories_in_turn(admin, prune, tmp_path):
    run(admin, "topic", "create", "shared", "--partitions", "1")
    admin.must("POST", "acls", {"acls": [acl("User:pay", "describe", "topic", "shared")]})
    others = objects(admin)
    teams = {"pay": team_directory(tmp_path, "pay", "ship"), "ship": team_directory(tmp_path, "ship", "pay")}

    def nothing_changes():
        before = run(admin, "export")
        for directory in teams.values():
            assert plan(admin, "apply", "-f", directory, *prune)["changes"] == []
        assert "everything in the files" in run(admin, "diff", "-f", tmp_path, "-f", teams["pay"], "--prune")
        assert run(admin, "export") == before

    for directory in teams.values():
        printed = run(admin, "apply", "-f", directory, *prune, **SECRETS)
        assert "Applied: 13 created, 0 altered, 0 deleted." in printed and "secret" not in printed
    nothing_changes()
    assert logs_in(admin, "pay", SECRETS["PAY_PASSWORD"]) and logs_in(admin, "ship-old", "an old secret")

    for team, directory in teams.items():
        before = objects(admin)
        (directory / "more/old.YML").unlink()
        assert len(plan(admin, "diff", "-f", directory)["unlisted"]) == 6
        run(admin, "apply", "-f", directory, *prune)
        assert before - objects(admin) == {name for name in before if re.search(f"{team}[.-]old", name)}
    nothing_changes()
    assert others < objects(admin)

    exported = run(admin, "export", "--scope", "resource=pay.*", "--scope", "user=pay")
    assert "ship.kept" not in exported and "shared" not in exported and "User:ship" in exported
    assert plan(admin, "diff", "-f", "-", "--prune", stdin=exported)["changes"] == []


def test_mistakes_in_a_directory_delete_nothing(admin, prune, tmp_path):
    files = {
        "scope.yaml": SCOPE.format(team="safe"),
        "a.yaml": "topics: [{name: safe.a}]",
        "sub/b.yaml": "topics: [{name: safe.b}]",
    }
    directory = write(tmp_path / "safe", files)
    run(admin, "apply", "-f", directory, *prune)
    before = objects(admin)

    def rejection(path, *flags):
        return run(admin, "apply", "-f", path, *flags, *prune, code=INVALID)

    assert "--prune needs a scope" in rejection(directory / "a.yaml")
    assert "--prune needs a scope" in run(admin, "diff", "-f", directory / "a.yaml", "--prune", code=INVALID)
    assert "has no section" in rejection(directory / "scope.yaml")
    assert "wider than --scope" in rejection(directory, "--scope", "resource=safe.a")
    assert "topic safe.a is outside the scope of --scope" in rejection(directory / "a.yaml", "--scope", "resource=other.*")
    again = write(tmp_path, {"again.toml": "\n[[topics]]\nname = 'safe.b'"}) / "again.toml"
    assert f"{again}:3: topics[0].name: topic safe.b is also declared at {directory}/sub/b.yaml:1" in rejection(
        directory, "-f", again
    )
    (directory / "sub/b.yaml").write_text("")
    assert "manages nothing" in rejection(directory)
    (directory / "sub/b.yaml").unlink()
    assert "sub is empty" in rejection(directory)
    assert "sub is empty" in rejection(directory / "sub", "--scope", "cluster")
    (directory / "sub/b.yaml").symlink_to("moved.yaml")
    assert "b.yaml cannot be read" in rejection(directory)
    assert objects(admin) == before


def test_a_password_is_generated_only_if_it_may_be_shown(admin):
    before, text = objects(admin), "topics: [{name: web.log}]\nusers: [web]"
    for output in ("table", "json", "name"):
        assert "--show-passwords" in run(admin, "apply", "-f", "-", "-o", output, stdin=text, code=FAILED)
    sourced = text.replace("[web]", "[{name: web, password_env: WEB_PASSWORD}]")
    assert "WEB_PASSWORD is empty or not set" in run(admin, "apply", "-f", "-", "--show-passwords", stdin=sourced, code=FAILED)
    assert "user web: " in run(admin, "apply", "-f", "-", stdin=sourced, code=FAILED, WEB_PASSWORD="x" * 100_000)
    run(admin, "diff", "-f", "-", stdin=sourced, code=DIFFERS)
    assert objects(admin) == before
    password = plan(admin, "apply", "-f", "-", "--show-passwords", stdin=text)["changes"][-1]["password"]
    assert plan(admin, "apply", "-f", "-", stdin=sourced, WEB_PASSWORD="another")["changes"] == []
    assert logs_in(admin, "web", password)


def test_a_terminal_shows_a_generated_password_unless_it_belongs_to_a_ci_job(cluster, admin, tmp_path):
    write(tmp_path, {"users.yaml": "users: [person]"})
    with prompt(cluster, tmp_path, columns=200, CI="") as terminal:
        for command in ("CI=true chronikctl apply -f users.yaml", "chronikctl apply -f users.yaml | cat"):
            assert "pass --show-passwords" in terminal.run(command)
        shown = re.search(r"^  person  (\S+)$", terminal.run("chronikctl apply -f users.yaml"), re.MULTILINE)
    assert logs_in(admin, "person", shown[1])


def test_a_deleted_user_takes_its_key_and_rights_as_the_plan_shows(admin, prune):
    admin.must("POST", "users", {"name": "gone"})
    admin.must("POST", "acls", {"acls": [acl("User:gone", "read", "topic", name) for name in ("gone.", "lender.")]})
    key_id = admin.bound("User:gone").key.partition(".")[0]
    scope = SCOPE.format(team="gone") + "users: []\n"
    grant = "acls: [{principal: gone, operations: read, resource_type: topic, name: gone., pattern_type: prefixed}]"
    (blocker,) = plan(admin, "apply", "-f", "-", *prune, stdin=scope + grant, code=FAILED)["blockers"]
    assert blocker.startswith("standard input:3: acls[0].operations: this entry allows user gone")

    printed = run(admin, "apply", "-f", "-", *prune, stdin=scope + "acls: []")
    assert f"revokes key: {key_id}" in printed and "deletes acl: topic lender. (prefixed): allow User:gone read" in printed
    assert not [name for name in objects(admin) if "gone" in name]
    assert plan(admin, "apply", "-f", "-", *prune, stdin=scope + "acls: []")["changes"] == []


def test_a_bound_key_exports_no_scope_unasked_and_prunes_only_its_scope(admin, prune):
    grants = [acl("User:ops", "all", kind, name) for kind in ("topic", "group") for name in ("ops.", "lent.")]
    admin.must("POST", "acls", {"acls": grants})
    for name in ("ops.a", "lent.a"):
        admin.must("POST", "topics", {"topic": name, "partitions": 1})
    team = admin.bound("User:ops", "operator")
    exported = team.ctl("export")
    assert "scope" not in exported.stdout and "pass --scope" in exported.stderr
    assert "--prune needs a scope" in run(admin, "diff", "-f", "-", "--prune", stdin=exported.stdout, code=INVALID)
    assert "lent.a" not in run(team, "export", "--scope", "resource=ops.*")
    changes = plan(team, "apply", "-f", "-", "--scope", "resource=ops.*", *prune, stdin="topics: []")["changes"]
    assert [(change["name"], change["status"]) for change in changes] == [("ops.a", "done")]


def test_a_group_with_hidden_settings_blocks_the_plan(admin):
    grants = [
        acl("User:viewer", "describe_configs", "group", "open.", host="127.0.0.1"),
        acl("User:viewer", "describe", "group", "shut."),
    ]
    admin.must("POST", "acls", {"acls": grants})
    admin.must("PATCH", "groups/shut.exists", {"config": {"share.retry.backoff.ms": "1000"}})
    groups = [{"name": name, "config": {"share.retry.backoff.ms": 1000}} for name in ("open.new", "shut.absent", "shut.exists")]
    found = plan(admin.bound("User:viewer", "read"), "diff", "-f", "-", stdin=json.dumps({"groups": groups}), code=DIFFERS)
    assert [change["name"] for change in found["changes"]] == ["open.new"]
    assert [blocker.split(": ")[2].split(", because")[0] for blocker in found["blockers"]] == [
        "group shut.absent cannot be compared",
        "group shut.exists cannot be compared",
    ]


def test_the_topic_of_the_registry_is_skipped(admin):
    admin.node.registry.register("skipped-value", '"int"')
    text = "topics: [{name: _schemas, partitions: 1}, {name: beside}]"
    assert "topic _schemas is skipped" in run(admin, "apply", "-f", "-", stdin=text)
    assert "topic beside" in objects(admin)
    run(admin, "diff", "-f", "-", stdin=text)


def test_versions_that_another_team_refers_to_are_kept_and_listed(admin, prune):
    versions = [
        f'syntax = "proto3"; message Money {{ {fields} }}' for fields in ("", "int64 a = 1;", "int64 a = 1; int64 b = 2;")
    ]
    for schema in versions:
        admin.node.registry.register("lib.money", schema, schemaType="PROTOBUF")
    order = 'syntax = "proto3"; import "money.proto"; message Order { Money total = 1; }'
    references = [{"name": "money.proto", "subject": "lib.money", "version": 2}]
    admin.node.registry.register("app.order", order, schemaType="PROTOBUF", references=references)
    first = {"subject": "lib.money", "format": "protobuf", "schema": versions[0]}
    text = json.dumps({"scope": {"resources": ["lib.*"]}, "schemas": [first]})
    for deleted in (["lib.money v3"], []):
        applied = plan(admin, "apply", "-f", "-", *prune, stdin=text)
        assert ([change["name"] for change in applied["changes"]], applied["referenced_schemas"]) == (
            deleted,
            ["schema lib.money v2"],
        )
    assert "because of a reference:\n  schema lib.money v2" in run(admin, "diff", "-f", "-", stdin=text)


def test_a_group_that_passes_to_another_team_in_one_run_loses_its_settings_first(admin, prune):
    files = "scope: {{resources: [passed.*]}}\n"
    files += "acls: [{{principal: {team}, operations: all, resource_type: group, name: passed.g}}]\n"
    earlier = files.format(team="earlier") + "groups: [{name: passed.g, config: {share.retry.backoff.ms: 12345}}]"
    run(admin, "apply", "-f", "-", *prune, stdin=earlier)
    run(admin, "apply", "-f", "-", *prune, stdin=files.format(team="later") + "groups: []")
    assert "12345 → unset" in run(admin, "audit")
    assert "12345" not in run(admin.bound("User:later", "admin"), "audit")
