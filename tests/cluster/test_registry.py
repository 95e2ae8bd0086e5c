"""The built-in schema registry: its API through failures, its commands, and what it knows of records and groups."""

import json
import struct
from concurrent.futures import ThreadPoolExecutor

import checker
import cluster as clusters
import pytest
import wire
from builtin_registry import RegistryNode, avro_record
from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient
from linking import commit, ctl, producer_of, records
from sessions import keep, literals, prompt, session
from teams import Caller
from terminal import Terminal
from waiting import until

SECONDS = 60
FAILED, INVALID, NOT_OK = 1, 2, 10
V1 = avro_record("Order", "id")
V2 = avro_record("Order", "id", optional=("city",))
# It can read V2, whose records all have a city, but not V1.
V3 = avro_record("Order", "id", "city")


@pytest.fixture(scope="module")
def cluster():
    with clusters.Cluster(3, RegistryNode, clusters.UNHURRIED, threads=2) as running:
        yield running


@pytest.fixture
def run(cluster):
    """Runs chronikctl, checks its exit code, and returns all that it has printed."""

    def command(*arguments, code=0, stdin=""):
        done = Caller(cluster.nodes[1]).ctl(*arguments, stdin=stdin)
        assert done.returncode == code, done
        return done.stdout + done.stderr

    return command


@pytest.fixture
def subject(cluster, topic):
    checker.create(cluster, topic, 1)
    return f"{topic}-value"


def write(cluster, topic, *values):
    producer = producer_of(cluster)
    for value in values:
        producer.produce(topic, value, partition=0)
    assert producer.flush(SECONDS) == 0


def framed(schema_id, *strings):
    """An Avro record of short strings in Confluent's wire format."""
    return struct.pack(">bi", 0, schema_id) + b"".join(bytes([2 * len(text)]) + text.encode() for text in strings)


def usage(cluster, topic):
    found = ctl(cluster, "schema", "usage", topic)["schemas"]
    return [(it["status"], it.get("version"), it["unread_by"]) for it in found]


def removal(cluster, subject):
    """The audit entry of a permanent deletion, once it is in the log."""

    def found():
        entries = cluster.nodes[0].admin(f"/admin/v1/audit?object={subject}", timeout=30)["entries"]
        return [it for it in entries if it["result"] == "ok" and any(value.get("new") is None for value in it["values"])]

    return until(found, "the deletion is in the audit log")[0]


@pytest.mark.smoke
def test_every_node_serves_a_schema_that_another_has_just_registered(cluster, topic, subject, run):
    first, second, third = (node.registry for node in cluster.nodes)
    schema_id = first.register(subject, V1)
    assert json.loads(second.get(f"/schemas/ids/{schema_id}")["schema"]) == V1
    assert third.register(subject, V1) == schema_id
    status, error = third.request("POST", f"/subjects/{subject}/versions", {"schema": json.dumps(V3)})
    assert status == 409 and "Order.city" in error["message"] and "give it a default" in error["message"]

    run("topic", "produce", topic, stdin='{"id": "a"}\n')
    assert "is not JSON" in run("topic", "produce", topic, stdin="plain\n", code=INVALID)
    assert [record[3] for record in records(cluster, [topic])[topic, 0]] == [framed(schema_id, "a")]
    assert run("topic", "consume", topic, "--format", "value") == '{"id":"a"}\n'


def test_simultaneous_registrations_get_different_ids_and_versions(cluster, subject):
    def register(number):
        return cluster.nodes[number % 3].registry.register(subject, avro_record("Order", optional=(f"f{number // 2}",)))

    with ThreadPoolExecutor(6) as pool:
        ids = list(pool.map(register, range(24)))
    assert ids[::2] == ids[1::2] and len(set(ids)) == 12
    assert cluster.nodes[0].registry.get(f"/subjects/{subject}/versions") == list(range(1, 13))


def test_clients_cannot_change_the_topic(cluster, subject, run):
    cluster.nodes[0].registry.register(subject, V1)
    with wire.Connection(cluster.leader("_schemas").address) as connection:
        assert connection.produce("_schemas", 0, wire.record_batch([b"forged"])).error == KafkaError.TOPIC_EXCEPTION
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    with pytest.raises(KafkaException):
        admin.delete_topics(["_schemas"])["_schemas"].result(SECONDS)
    for change in ["delete", "trim --before-offset 1", "alter --set cleanup.policy=delete", "alter --partitions 2"]:
        command, *options = change.split()
        assert "registry" in run("topic", command, "_schemas", *options, "--yes", code=FAILED), change


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        ("AVRO", '{"type":"array","items":' * 40_000 + '"int"' + "}" * 40_000),
        ("AVRO", json.dumps({"type": "string", "doc": "x" * (2 << 20)})),
        ("JSON", '{"not":' * 100_000 + "{}" + "}" * 100_000),
        ("PROTOBUF", 'syntax = "proto3";' + "message M {" * 50_000 + "}" * 50_000),
    ],
    ids=["deep-avro", "large-avro", "deep-json", "deep-protobuf"],
)
def test_a_schema_beyond_the_limits_is_rejected(cluster, kind, text):
    registry = cluster.nodes[0].registry
    status, error = registry.request("POST", "/subjects/beyond/versions", {"schemaType": kind, "schema": text})
    assert status in (413, 422) and len(error["message"]) < 1000, error
    assert "beyond" not in registry.get("/subjects")


def test_usage_follows_the_records_and_the_offsets(cluster, topic, subject, run):
    registry, group = cluster.nodes[0].registry, f"{topic}-readers"
    old, new = registry.register(subject, V1), registry.register(subject, V2)
    write(cluster, topic, framed(old, "a"), framed(old, "b"), framed(new, "c", "Oslo"))
    commit(cluster, group, topic, 2)
    assert usage(cluster, topic) == [("registered", 1, []), ("registered", 2, [group])]
    assert f"{subject} v2" in run("topic", "describe", topic)
    environment = cluster.nodes[0].environment() | {"CHRONIK_ADMIN_URL": f"http://{cluster.nodes[0].at('admin')}"}
    with Terminal([clusters.ctl_binary(), "top"], environment, 200, 60) as terminal:
        terminal.wait("1 overview")
        terminal.press("4", "/")
        terminal.type(topic)
        terminal.press("Enter")
        terminal.wait("-value v1", "-value v2")

    write(cluster, topic, framed(7, "d"), b"plain")
    run("topic", "trim", topic, "--before-offset", 2, "--yes")
    assert {it[:2] for it in usage(cluster, topic)} == {("registered", 2), ("unknown", None), ("no_id", None)}


def test_why_names_the_record_at_which_a_group_has_stopped(cluster, topic, subject):
    registry = cluster.nodes[0].registry
    old, new = registry.register(subject, V1), registry.register(subject, V2)
    values = [framed(old, "a"), framed(new, "b", ""), framed(7, "c"), b"plain", framed(new, "d", "")]
    write(cluster, topic, *values)
    for offset, finding in [(1, "which the records before it do not have"), (2, "cannot look up"), (3, "no schema id")]:
        group = f"{topic}-at-{offset}"
        commit(cluster, group, topic, offset)

        def explanation(group=group):
            return " ".join(cluster.nodes[0].ctl("why", "group", group).stdout.split())

        until(lambda finding=finding: finding in explanation(), lambda: f"why names the record: {explanation()}")
        assert f"The value at offset {offset} has" in explanation() and "not stuck" not in explanation()


def test_a_check_covers_every_version_in_the_retained_records(cluster, topic, subject, run, tmp_path):
    registry, file = cluster.nodes[0].registry, tmp_path / "order.avsc"
    old, new = registry.register(subject, V1), registry.register(subject, V2)
    file.write_text("\ufeff" + json.dumps(V3, indent=2).replace("\n", "\r\n"))
    run("schema", "check", subject, "-f", file)
    write(cluster, topic, framed(old, "a"), framed(new, "b", "Oslo"))
    assert "Order.city" in run("schema", "check", subject, "-f", file, code=NOT_OK)
    run("schema", "register", subject, "-f", file, code=FAILED)
    assert registry.get(f"/subjects/{subject}/versions") == [1, 2]
    run("topic", "trim", topic, "--before-offset", 1, "--yes")
    run("schema", "register", subject, "-f", file)
    assert registry.get(f"/subjects/{subject}/versions") == [1, 2, 3]


def test_a_schema_in_use_is_deleted_only_by_force_and_undo_restores_its_id(cluster, topic, subject, run):
    registry, schema = cluster.nodes[2].registry, avro_record("OnlyHere", "id")
    schema_id = registry.register(subject, schema)
    # The records are in a topic that the subject is not named after.
    checker.create(cluster, f"{topic}-copy", 1)
    write(cluster, f"{topic}-copy", framed(schema_id, "a"))
    registry.call("DELETE", f"/subjects/{subject}")
    status, error = registry.request("DELETE", f"/subjects/{subject}?permanent=true")
    assert status == 422 and f"{topic}-copy" in error["message"]
    assert f"need schema {schema_id}" in run("schema", "delete", subject, "--permanent", "--yes", code=FAILED)
    run("schema", "delete", subject, "--permanent", "--force", code=INVALID)

    registry.call("DELETE", f"/subjects/{subject}?permanent=true&force=true")
    assert registry.request("GET", f"/schemas/ids/{schema_id}")[0] == 404
    run("undo", removal(cluster, subject)["id"], "--yes")
    assert json.loads(registry.get(f"/schemas/ids/{schema_id}")["schema"]) == schema


def test_an_id_that_two_topics_share_stays_with_the_subject_whose_records_have_it(cluster, topic, subject, run):
    registry, schema = cluster.nodes[0].registry, avro_record("Shared", "id")
    schema_id = registry.register(subject, schema)
    assert registry.register(f"{topic}-other-value", schema) == schema_id
    write(cluster, topic, framed(schema_id, "a"))
    assert "need schema" in run("schema", "delete", subject, "--permanent", "--yes", code=FAILED)
    run("schema", "delete", f"{topic}-other-value", "--permanent", "--yes")

    run("schema", "delete", subject, "--yes")
    assert "soft-deleted" in run("topic", "produce", topic, stdin='{"id": "b"}\n', code=INVALID)


def test_json_output_repeats_no_key(cluster, subject, run, tmp_path):
    def unique(pairs):
        assert len(dict(pairs)) == len(pairs), pairs

    (tmp_path / "order.avsc").write_text(json.dumps(V1))
    for command, *options in [("register", "-f", tmp_path / "order.avsc"), ("check", "-f", tmp_path / "order.avsc"), ("show",)]:
        json.JSONDecoder(object_pairs_hook=unique).raw_decode(run("schema", command, subject, *options, "-o", "json"))


@pytest.mark.parametrize("syntax", ["yaml", "toml"])
def test_an_export_keeps_versions_that_differ_only_in_their_metadata(cluster, subject, run, tmp_path, syntax):
    file, schema = tmp_path / f"schemas.{syntax}", '{"type": "record", "name": "A", "fields": [%s]}'
    field = '{"name": "card", "type": "string", "default": ""}'
    annotations = {"tags": {"A.card": ["PII"]}, "properties": {"<<": "true", "a: b": "", "no": "1"}, "sensitive": ["no"]}
    for fields, metadata in [(field, {"properties": {"owner": "shop"}}), (field, annotations), ("", {})]:
        cluster.nodes[0].registry.register(subject, schema % fields, metadata=metadata)
    file.write_text(run("export", "--only", "schemas", "--format", syntax, "--scope", f"resource={subject.rpartition('-')[0]}"))
    assert "No changes" in run("diff", "-f", file, "--prune")

    assert '-Metadata: {"properties":{"owner":"shop"}}' in cluster.nodes[0].ctl("schema", "diff", subject, "--to", "2").stdout

    def stored(node):
        return [node.registry.get(f"/subjects/{subject}/versions/{number}").get("metadata") for number in (1, 2, 3)]

    with clusters.Cluster(1, RegistryNode) as other:
        applied = other.nodes[0].ctl("apply", "-f", file, "--cluster-id", other.status()["cluster_id"], "--yes")
        assert applied.returncode == 0, applied
        assert stored(other.nodes[0]) == stored(cluster.nodes[0]) == [{"properties": {"owner": "shop"}}, annotations, None]


def test_an_export_can_be_applied_to_another_cluster(cluster, topic, subject, run, tmp_path):
    registry, file = cluster.nodes[0].registry, tmp_path / "schemas.yaml"
    library, money = f"{topic}/money.proto", 'syntax = "proto3"; message Money { int64 cents = 1; }'
    registry.register(library, 'syntax = "proto3"; message Money {}', schemaType="PROTOBUF")
    registry.register(library, money, schemaType="PROTOBUF")
    registry.call("DELETE", f"/subjects/{library.replace('/', '%2F')}/versions/1")
    order = 'syntax = "proto3"; import "money.proto"; message Order { Money total = 1; }'
    registry.register(
        subject, order, schemaType="PROTOBUF", references=[{"name": "money.proto", "subject": library, "version": 2}]
    )
    run("schema", "alter", subject, "--compatibility", "FULL", "--yes")
    file.write_text(run("export", "--only", "schemas"))
    assert "No changes" in run("diff", "-f", file, "--prune")

    registry.register(library, money.replace("= 1;", "= 1; string unit = 2;"), schemaType="PROTOBUF")
    assert f"{library} v3" in run("apply", "-f", file, "--prune", "--yes")
    assert registry.get(f"/subjects/{library.replace('/', '%2F')}/versions") == [2]

    with clusters.Cluster(1, RegistryNode) as other:
        target, options = other.nodes[0], ["-f", file, "--cluster-id", other.status()["cluster_id"]]
        assert target.ctl("diff", *options).returncode == NOT_OK
        applied = target.ctl("apply", *options, "--yes")
        assert applied.returncode == 0, applied
        assert target.ctl("diff", *options, "--prune").returncode == 0
        assert target.registry.get(f"/config/{subject}")["compatibilityLevel"] == "FULL"
        (reference,) = target.registry.get(f"/subjects/{subject}/versions/latest")["references"]
        assert (
            "cents" in target.registry.get(f"/subjects/{library.replace('/', '%2F')}/versions/{reference['version']}")["schema"]
        )


@session(*(f"schema {name}" for name in ("register", "check", "diff", "list", "show", "usage", "alter", "delete")))
def test_the_screens_of_a_subject(cluster, tmp_path):
    checker.create(cluster, "parcels", 1)
    versions = {"v1": avro_record("Parcel", "id"), "v2": avro_record("Parcel", "id", optional=("city",))}
    for name, schema in (versions | {"v3": avro_record("Parcel", "id", "city")}).items():
        (tmp_path / f"{name}.avsc").write_text(json.dumps(schema))
    shots = {}
    with prompt(cluster, tmp_path, 100, 40) as terminal:
        for line in [
            "register parcels-value -f v1.avsc --dry-run",
            "register parcels-value -f v1.avsc",
            "register parcels-value -f v2.avsc",
        ]:
            shots.setdefault("register", []).append(terminal.run(f"chronikctl schema {line}"))
        stored = [cluster.nodes[0].registry.get(f"/subjects/parcels-value/versions/{number}") for number in (1, 2)]
        producer = producer_of(cluster)
        producer.produce("parcels", framed(stored[0]["id"], "a"))
        assert producer.flush(SECONDS) == 0
        for line in [
            "check parcels-value -f v3.avsc",
            "diff parcels-value",
            "list --match 'parcels*'",
            "list parcels-value",
            "show parcels-value --version 1",
            "usage parcels",
            "alter parcels-value --compatibility FULL",
            "delete parcels-value --version 1 --permanent",
        ]:
            shots.setdefault(line.split()[0], []).append(terminal.run(f"chronikctl schema {line}"))
        terminal.begin("chronikctl schema delete parcels-value --version 2")
        terminal.answer("[y/N]", "y")
        shots["delete"].append(terminal.shot())
    known = literals(cluster, tmp_path) | {str(it["id"]): f"<id of {it['version']}>" for it in stored}
    for command, taken in shots.items():
        keep(f"schema {command}", taken, known)


@pytest.mark.kills
def test_known_schemas_stay_readable_without_a_majority_and_missing_ones_are_unknown():
    with clusters.Cluster(3, RegistryNode) as cluster:
        checker.create(cluster, "orders", 1)
        first = cluster.nodes[0].registry.register("orders-value", V1)
        cluster.wait_in_sync("_schemas")
        leader = cluster.leader("_schemas")
        leader.kill()
        survivor, other = cluster.others(leader)
        registry = survivor.registry
        second = other.registry.register("orders-value", V2)
        assert second > first and registry.get("/subjects/orders-value/versions") == [1, 2]

        other.kill()
        assert json.loads(registry.get(f"/schemas/ids/{second}")["schema"]) == V2
        requests = [("GET", f"/schemas/ids/{second + 1}"), ("GET", "/subjects/missing/versions/1")]
        requests += [("POST", "/subjects/orders-value/versions", {"schema": json.dumps(it)}) for it in (V3, V2)]
        with ThreadPoolExecutor(4) as pool:
            assert list(pool.map(lambda request: registry.request(*request)[0], requests)) == [503, 503, 503, 200]
        listed = survivor.ctl("schema", "list")
        assert listed.returncode != 0 and "the schema registry is unavailable" in listed.stderr, listed

        cluster.start()
        assert leader.registry.register("orders-value", V3) > second
        assert other.registry.get("/subjects/orders-value/versions") == [1, 2, 3]


@pytest.mark.kills
def test_a_partition_without_a_leader_makes_the_usage_incomplete(tmp_path):
    with clusters.Cluster(3, RegistryNode) as cluster:
        checker.create(cluster, "orders", 1, 1, config={"min.insync.replicas": "1"})
        for schema in (V1, V2):
            cluster.nodes[0].registry.register("orders-value", schema)
        cluster.wait_in_sync("_schemas")
        cluster.leader("orders").kill()
        node, file = cluster.answering[0], tmp_path / "order.avsc"
        node.registry.call("PUT", "/config/orders-value", {"compatibility": "BACKWARD"})
        file.write_text(json.dumps(V3))
        commands = ["usage orders", f"check orders-value -f {file}", "delete orders-value --permanent --yes"]
        with ThreadPoolExecutor(3) as pool:
            results = list(pool.map(lambda line: node.ctl("schema", *line.split(), "--scan-timeout", "1s"), commands))
        assert [it.returncode for it in results] == [NOT_OK, NOT_OK, FAILED], results
        assert all("incomplete" in it.stdout + it.stderr for it in results[1:]), results
        assert "No retained record" not in results[0].stdout
        assert node.registry.get("/subjects/orders-value/versions") == [1, 2]


def test_a_node_opens_the_port_only_on_request():
    with clusters.Cluster(1, RegistryNode, {"schema_registry": {"enabled": False}}) as cluster:
        (node,) = cluster.nodes
        assert not node.listens("schema_registry")
        listed = node.ctl("schema", "list")
        assert listed.returncode == FAILED and "schema_registry" in listed.stderr
