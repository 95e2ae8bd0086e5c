"""A key that is bound to team A's principal learns no name of team B, and changes nothing of it.

The names of A begin with `aq7`, and those of B with `bq7`, so each is a likely suggestion for a misspelling of the other.
"""

import dataclasses
import itertools
import json
import re
import struct
import time
from concurrent.futures import ThreadPoolExecutor

import cluster as clusters
import pytest
import queues
import security
from builtin_registry import RegistryNode, avro_record
from confluent_kafka import AcknowledgeType, Consumer, Producer
from teams import SECONDS, Caller, acl
from terminal import Terminal
from waiting import until

MARKER = "bq7"
A, B = "User:aq7", f"User:{MARKER}"
SETTINGS = clusters.UNHURRIED | {
    "acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]},
    "metrics_require_key": True,
    "broker": queues.QUICK,
}
DEAD_LETTERS = "errors.deadletterqueue.topic.name"
DRY = {"dry_run": True}
SCHEMA = {"format": "avro", "schema": json.dumps(avro_record("Order", optional=("id",)))}


@dataclasses.dataclass
class Teams:
    nodes: clusters.Cluster
    admin: Caller
    a: Caller
    undo_ids: dict[str, str]


class RackNode(RegistryNode, security.LoginNode):
    services = (*security.LoginNode.services, "schema_registry")

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.settings["broker"] = {"rack": f"rack{node_id}", "client_racks": "127.0.0.0/8=rack3"}


def login(admin, user):
    password = admin.must("POST", "users", {"name": user})["password"]
    client = {"bootstrap.servers": admin.node.at(security.LOGIN), "security.protocol": "SASL_PLAINTEXT"}
    client["client.id"] = f"{user}-app"
    return client | {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user, "sasl.password": password}


def open_transaction(client, name, topics):
    producer = Producer(client | {"transactional.id": name, "transaction.timeout.ms": 600_000})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    for topic in topics:
        producer.produce(topic, "pending", partition=0)
    assert producer.flush(SECONDS) == 0
    return producer


@pytest.fixture(scope="module")
def teams():
    """Each team has groups and transactions that also use the other's topics."""
    with clusters.Cluster(2, node_class=RackNode, settings=SETTINGS) as nodes:
        admin, undo_ids, both = Caller(nodes.nodes[0]), {}, ["aq7.orders", "bq7.orders"]
        entries = [acl(f"User:{it}", "all", kind, it) for it in ("aq7", "bq7") for kind in ("topic", "group", "transactional_id")]
        admin.must("POST", "acls", {"acls": [*entries, acl(B, "all", "topic", "aq7"), acl(A, "all", "topic", "dlq.aq7")]})
        for topic in [*both, "aq7.gone", "bq7.gone", "bq7.invoices", "bq7.expired", "dlq.aq7", "dlq.bq7"]:
            config = {"errors.deadletterqueue.group.enable": "true"}
            admin.must("POST", "topics", {"topic": topic, "partitions": 1, "config": config, "reason": f"for {MARKER}"})
            nodes.wait_in_sync(topic)
        for topic in ["aq7.gone", "bq7.gone", "bq7.expired"]:
            admin.must("DELETE", f"topics/{topic}")
        clients = {team: login(admin, team) for team in ("aq7", "bq7")}
        root = {"bootstrap.servers": nodes.bootstrap, "client.id": f"{MARKER}-root"}
        for team, client in clients.items():
            queues.produce(client, f"{team}.orders", [f"{team} record {n}" for n in range(3)])
        # The teams share one id. Team A's records also get one that only team B has.
        for topic in [*both, "bq7.invoices"]:
            schema_id = admin.must("POST", "schemas/register", SCHEMA | {"subject": f"{topic}-value"})["id"]
        private = admin.must("POST", "schemas/register", {"subject": "bq7.app-value", "format": "avro", "schema": '"long"'})["id"]
        reset = {"topics": both, "to": "earliest"}
        for group in ["aq7.app", "bq7.app", "bq7.invoices"]:
            until(lambda group=group: admin.send("POST", f"groups/{group}/reset-offsets", reset).status == 200, group)
        for team, other in [("aq7", "bq7"), ("bq7", "aq7")]:
            changed = admin.send("PATCH", f"topics/{team}.orders", {"config": {"retention.bytes": "1000000000"}})
            undo_ids[team] = changed.headers["X-Chronik-Undo"]
            config = {"share.auto.offset.reset": "earliest", DEAD_LETTERS: f"dlq.{other}"}
            admin.must("PATCH", f"groups/{team}.jobs", {"config": config})
        admin.must("PATCH", "groups/aq7.retries", {"config": {"share.auto.offset.reset": "earliest", DEAD_LETTERS: "dlq.aq7"}})
        for group in ["aq7.jobs", "aq7.retries"]:
            with queues.member(root, group, both) as member:
                queues.work(member, 6, AcknowledgeType.REJECT)
        for topic in both:
            queues.produce(root, topic, [struct.pack(">bib", 0, number, 0) for number in (schema_id, private)])
        admin.must("PATCH", "quotas", {"entity": {"user": MARKER}, "limits": {"producer_byte_rate": 1e9}})
        admin.bound(B)
        transactions = [open_transaction(root, "aq7.tx", both), open_transaction(clients["bq7"], "bq7.tx", both)]
        member = Consumer(root | {"group.id": "aq7.live", "group.protocol": "consumer", "client.id": "aq7-member"})
        member.subscribe(both)
        until(lambda: member.poll(0.1) or len(member.assignment()) == 2, "the member has both topics", SECONDS)
        misspelt = Producer(clients["aq7"] | {"allow.auto.create.topics": False})
        misspelt.list_topics("aq7.invoices", SECONDS)
        yield Teams(nodes, admin, admin.bound(A), undo_ids)
        member.close()
        del transactions, misspelt


# For each route that a bound caller can use: its requests, as a path and a body. `$` stands for a team's prefix and `@` for
# the rest of a topic's or group's name. A request that has no `$` names nothing.
RESET = {"to": "earliest"}
LETTERS = {"partition": 0, "offset": 0, "republish": True}
REQUESTS = {
    "GET /admin/cluster/members": [""],
    "GET /admin/docs": [""],
    "GET /admin/health": [""],
    "GET /admin/live": [""],
    "GET /admin/ready": [""],
    "GET /admin/status": [""],
    "GET /metrics": [""],
    "GET acls/check": ["acls/check?principal=User:aq7&operation=read&resource_type=topic&name=aq7.@"],
    "GET audit": ["audit?limit=1000", "audit?object=q7"],
    "POST audit-entries/{id}/undo": [],
    "GET clients": ["clients?window_secs=1800", "clients?topic=$.@", "clients?principal=q7", "clients?name=127.0.0.1"],
    "GET connections": ["", "connections?client_id=q7"],
    "GET deleted-topics": [""],
    "POST dependants": [
        ("dependants", {"delete_topics": ["$.@"]}),
        ("dependants", {"delete_topics": ["dlq.$"], "alter_topics": {"aq7.orders": {"partitions": 9}}}),
    ],
    "GET events": [],
    "GET fault-tolerance": [""],
    "GET group-configs": [""],
    "GET groups": [""],
    "DELETE groups/{group}": [("groups/$.@", {})],
    "GET groups/{group}": ["groups/$.@", "groups/-?name=$.@"],
    "PATCH groups/{group}": [
        ("groups/$.@", {"config": {"share.delivery.count.limit": "3"}}),
        ("groups/$.@", {"config": {DEAD_LETTERS: "dlq.aq7"}}),
    ],
    "POST groups/{group}/copy-offsets": [
        ("groups/aq7.copy/copy-offsets", {"source": "$.@"}),
        ("groups/$.copy/copy-offsets", {"source": "aq7.app"}),
        ("groups/aq7.copy/copy-offsets", {"source": "aq7.app", "topics": ["$.@"]}),
    ],
    "POST groups/{group}/delete-offsets": [
        ("groups/$.@/delete-offsets", {"topic": "aq7.orders"}),
        ("groups/aq7.app/delete-offsets", {"topic": "$.@"}),
    ],
    "GET groups/{group}/discarded": ["groups/$.@/discarded", "groups/aq7.jobs/discarded?topic=$.@"],
    "GET groups/{group}/pause": ["groups/$.@/pause"],
    "POST groups/{group}/pause": [("groups/$.@/pause", {}), ("groups/aq7.live/pause", {"topics": ["$.@"]})],
    "POST groups/{group}/redeliver": [
        ("groups/$.@/redeliver", {"filter": {}}),
        ("groups/aq7.jobs/redeliver", {"filter": {"topic": "$.@"}}),
    ],
    "POST groups/{group}/redeliver-letters": [
        ("groups/$.retries/redeliver-letters", LETTERS | {"filter": {}}),
        ("groups/aq7.retries/redeliver-letters", LETTERS | {"filter": {"topic": "$.@"}}),
    ],
    "POST groups/{group}/redeliver-offsets": [
        ("groups/$.@/redeliver-offsets", {"topic": "aq7.orders", "partition": 0, "offsets": [0]}),
        ("groups/aq7.jobs/redeliver-offsets", {"topic": "$.@", "partition": 0, "offsets": [0]}),
    ],
    "POST groups/{group}/reset-live-offsets": [
        ("groups/$.@/reset-live-offsets", RESET),
        ("groups/aq7.app/reset-live-offsets", RESET | {"topics": ["$.@"]}),
    ],
    "POST groups/{group}/reset-offsets": [
        ("groups/$.@/reset-offsets", {"to": "latest"}),
        ("groups/aq7.app/reset-offsets", RESET | {"topics": ["$.@"]}),
    ],
    "POST groups/{group}/resume": [("groups/$.@/resume", {}), ("groups/aq7.live/resume", {"topics": ["$.@"]})],
    "GET groups/{group}/schema-stops": ["groups/$.@/schema-stops"],
    "POST groups/{group}/skip": [("groups/$.@/skip", {}), ("groups/aq7.app/skip", {"topic": "$.@", "partition": 0})],
    "GET health": [""],
    "GET journal": ["", "journal?object=q7"],
    "GET names": ["", "names?kind=partition", "names?kind=node", "names?kind=partition&prefix=bq7.orders-"],
    "GET nodes": [""],
    "GET nodes/{id}": ["nodes/1"],
    "GET openapi.json": [""],
    "GET own-access": [""],
    "GET partitions": ["", "partitions?topic=$.@", "partitions?match=*q7*"],
    "GET partitions/{topic}/{partition}": ["partitions/$.@/0"],
    "GET raft": ["", "raft?topic=$.@"],
    "GET raft/{name}": ["raft/$.@-0"],
    "GET schemas": ["", "schemas?deleted=true", "schemas?subject=$.@-value"],
    "POST schemas/alter": [("schemas/alter", {"subject": "$.@-value", "compatibility": "NONE"})],
    "POST schemas/check": [("schemas/check", {"schemas": [SCHEMA | {"subject": "$.@-value"}]})],
    "POST schemas/delete": [
        ("schemas/delete", {"subject": "$.@-value"}),
        ("schemas/delete", {"subject": "$.@-value", "permanent": True}),
    ],
    "POST schemas/register": [("schemas/register", SCHEMA | {"subject": "$.@-value"})],
    "GET schemas/status": [""],
    "GET schemas/subjects": ["", "schemas/subjects?prefix=b"],
    "GET topic-configs": [""],
    "GET topics": ["topics?internal=true"],
    "POST topics": [("topics", {"topic": "$.@"})],
    "DELETE topics/{topic}": [("topics/$.@", {})],
    "GET topics/{topic}": ["topics/$.@"],
    "PATCH topics/{topic}": [
        ("topics/$.@", {"config": {"retention.ms": "1"}}),
        ("topics/$.@", {"config": {"cleanup.policy": "compact"}}),
        ("topics/dlq.$", {"config": {"cleanup.policy": "compact"}}),
        ("topics/$.@", {"partitions": 2}),
    ],
    "GET topics/{topic}/clients": ["topics/$.@/clients", "topics/dlq.$/clients"],
    "POST topics/{topic}/records/batches": [
        ("topics/$.@/records/batches", {"batches": [{"partition": 0, "records": [{"value": "new"}]}]})
    ],
    "POST topics/{topic}/records/offsets": [("topics/$.@/records/offsets", {})],
    "POST topics/{topic}/records/partitioning": [("topics/$.@/records/partitioning", {})],
    "POST topics/{topic}/records/producer": [("topics/$.@/records/producer", {})],
    "POST topics/{topic}/records/read": [("topics/$.@/records/read", {"partition": 0, "offset": 0})],
    "POST topics/{topic}/records/write": [("topics/$.@/records/write", {"partition": 0, "records": [{"value": "new"}]})],
    "GET topics/{topic}/schemas": ["topics/$.@/schemas", "topics/dlq.$/schemas?scan=always"],
    "POST topics/{topic}/trim": [("topics/$.@/trim", {"before_offset": 2})],
    "POST topics/{topic}/undelete": [
        ("topics/$.@/undelete", {}),
        ("topics/$.@/undelete", {"records": True}),
        ("topics/$.@/undelete", {"new_name": "aq7.taken"}),
        ("topics/aq7.gone/undelete", {"new_name": "$.@"}),
    ],
    "GET traffic": ["", "traffic?topic=$.@", "traffic?client_id=q7"],
    "GET traffic/usage": [
        "",
        "traffic/usage?by=principal",
        "traffic/usage?by=prefix",
        "traffic/usage?by=principal&topic=$.@",
        f"traffic/usage?principal={A}",
    ],
    "GET measurements": ["", "measurements?topic=$.@", "measurements?group=$.@", f"measurements?principal={A}"],
    "GET measurements/state": [""],
    "GET transactions": [""],
    "POST transactions/abort": [("transactions/abort", {"transactional_id": "$.@"})],
    "GET usage/topics": ["", "usage/topics?name=$.@"],
    "GET watch": [],
    "GET why/{object}": ["why/$.@", "why/topic%20$.@", "why/group%20$.@", "why/partition%20$.@-0", "why/node%201", "why/cluster"],
}
NAMES = ["orders", "app", "live", "jobs", "tx", "gone", "invoices", "expired", "missing"]
STREAMS_AND_UNDO = {"GET events", "GET watch", "POST audit-entries/{id}/undo"}
NEED_A_CLUSTER_ACL = """
    DELETE acls, GET acls, POST acls, GET nodes/{id}/config, GET operations, GET operations/{id},
    POST partitions/{topic}/{partition}/leader, POST partitions/{topic}/{partition}/replicas, DELETE quotas, GET quotas,
    PATCH quotas, GET settings, GET users, POST users, DELETE users/{user}, PUT users/{user}/password,
    GET users/{user}/deletion
"""
NEED_AN_UNBOUND_KEY = """
    POST /admin/add-node, POST /admin/rebalance, POST /admin/remove-node, GET backup, GET backup/clusters, POST backup/resume,
    POST backup/timelines/{timeline}/abandon, GET backup/verify/{topic}/{partition}/{offset}, GET backup/verify-metadata,
    POST backup/unfence, GET can-stop, GET debug/bundle,
    GET debug/bundle/{id}, GET erasures/{topic}, POST erasures/{topic}, GET keys, POST keys, DELETE keys/{id},
    POST link-promotions, GET links, POST links, DELETE links/{link}, GET links/{link}, PATCH links/{link},
    POST links/{link}/compare, POST links/{link}/pause, POST links/{link}/reattach, POST links/{link}/resume,
    POST nodes/{id}/benchmark, GET nodes/{id}/can-stop, POST nodes/{id}/drain,
    GET nodes/{id}/replacement, POST nodes/{id}/replacement,
    POST nodes/{id}/undrain, POST operations/{id}/cancel, POST promote, POST recovery, POST restore, PATCH settings, GET storage,
    POST topics/{topic}/verify-link, POST transactions/acknowledge, GET usage/keys, GET usage/users
"""
DENIED = {
    route.strip(): code
    for routes, code in [(NEED_A_CLUSTER_ACL, "acl_denied"), (NEED_AN_UNBOUND_KEY, "unbound_key_required")]
    for route in routes.split(",")
}


def state_of_b(admin):
    exported = admin.ctl("export").stdout
    groups = [admin.get(f"groups/{name}")["partitions"] for name in ("aq7.app", "bq7.app", "bq7.invoices")]
    return {
        "definitions": exported,
        "offsets": [(it["topic"], it["committed"]) for group in groups for it in group if MARKER in it["topic"]],
        "records": admin.must("POST", "topics/bq7.orders/records/offsets", {}),
        "transactions": [it for it in admin.get("transactions")["transactions"] if MARKER in it["transactional_id"]],
        "deleted": admin.get("deleted-topics"),
        "keys": admin.get("keys"),
    }


def send(caller, method, request, team, name):
    """Team A's changes are dry runs, so that every request meets the same state. Those aimed at team B are real."""
    path, body = request
    if body is not None and team == "aq7" and "/records/" not in path and path not in ("dependants", "schemas/check"):
        body = body | DRY
    path, body = json.loads(json.dumps([path, body]).replace("$", team).replace("@", name))
    return caller.send(method, path, body)


def test_every_route_has_an_expectation(teams):
    paths = teams.admin.get("openapi.json")["paths"]
    routes = {f"{method.upper()} {path.removeprefix('/admin/v1/')}" for path, methods in paths.items() for method in methods}
    assert routes == REQUESTS.keys() | DENIED.keys(), "add the requests of a new route to REQUESTS, or name it as denied"
    assert {route for route, requests in REQUESTS.items() if not requests} == STREAMS_AND_UNDO


@pytest.mark.smoke
def test_no_route_discloses_or_changes_anything_of_another_team(teams):
    before = state_of_b(teams.admin)
    for route, code in DENIED.items():
        method, path = route.split()
        response = teams.a.send(method, re.sub(r"{\w+}", "1", path.replace("{topic}", "aq7.orders")), {})
        assert (response.status, response.json()["code"]) == (403, code), route
    hidden_from_a = set()
    for route, requests in REQUESTS.items():
        method, default = route.split()
        statuses = set()
        for request in [it if isinstance(it, tuple) else (it or default, None) for it in requests]:
            text = json.dumps(request)
            for name in NAMES if "@" in text else [""]:
                response = send(teams.a, method, request, "aq7", name)
                assert MARKER not in f"{response.headers}{response.text}", f"{route} {request} {name}: {response.text}"
                assert response.status < 500 and response.status not in (400, 403), f"{route} {request} {name}: {response.text}"
                statuses.add(response.status)
                if route not in hidden_from_a and MARKER in send(teams.admin, method, request, "aq7", name).text:
                    hidden_from_a.add(route)
            if "$" in text:
                # A denial repeats the name, and is otherwise the same whether or not that exists.
                denials = [(name, send(teams.a, method, request, MARKER, name)) for name in NAMES]
                texts = {(it.status, re.sub(rf"bq7\.({name}|copy|retries)|dlq\.bq7", "NAME", it.text)) for name, it in denials}
                ((status, denial),) = texts
                assert status == 403 and MARKER not in denial and "chronikctl acl create" in denial, f"{route}: {denial}"
        assert not requests or min(statuses) < 300, f"{route} never succeeded: {statuses}"
    assert state_of_b(teams.admin) == before
    # The same requests show the marker to an unbound key, so the scenario exercises the filters.
    assert len(hidden_from_a) >= 40, sorted(REQUESTS.keys() - hidden_from_a)


def test_a_hidden_name_cannot_be_found_through_an_id_a_filter_or_a_collision(teams):
    admin, a = teams.admin, teams.a
    everything = admin.bound("User:wide")
    admin.must("POST", "acls", {"acls": [acl("User:wide", "all", "topic", "*", pattern_type="literal")]})
    admin.must("POST", "acls", {"acls": [acl("User:wide", "all", "topic", "bq7.", permission="deny")]})
    ids = {it["topic"]: it["topic_id"] for it in admin.get("deleted-topics")["topics"]}
    assert a.send("POST", f"topics/{ids['aq7.gone']}/undelete", DRY).status == 200
    by_id = everything.send("POST", f"topics/{ids['bq7.gone']}/undelete", {"new_name": "taken"})
    assert by_id.status == 404 and MARKER not in by_id.text
    collision = everything.send("POST", "topics", {"topic": "bq7_orders"})
    assert collision.status == 422 and "bq7.orders" not in collision.text
    assert "by a deny rule" in everything.send("GET", "topics/bq7.orders").text
    assert not a.get(f"journal?object={MARKER}")["events"] and not a.get(f"audit?object={MARKER}")["entries"]
    assert not a.get(f"connections?principal={MARKER}")["total"] and not a.get(f"clients?principal={MARKER}")["total"]


def test_previews_count_the_dependants_that_they_hide(teams):
    effect = teams.a.must("DELETE", "topics/aq7.orders", DRY)["effect"]
    assert {"aq7.app", "(2 hidden groups)"} <= {it["group"] for it in effect["groups"]}
    assert any("hidden client" in it["client_id"] for it in effect["clients"])
    dependants = teams.a.must("POST", "dependants", {"delete_topics": ["aq7.orders"]})
    assert dependants["hidden"] >= 2 and "aq7.app" in {it["name"] for it in dependants["affected"]}


def test_undo_works_on_own_changes_only(teams):
    hidden = teams.a.send("POST", f"audit-entries/{teams.undo_ids['bq7']}/undo", {})
    unknown = teams.a.send("POST", f"audit-entries/{teams.undo_ids['bq7']}0/undo", {})
    assert (hidden.status, hidden.text) == (404, unknown.text)
    own = teams.a.send("POST", f"audit-entries/{teams.undo_ids['aq7']}/undo", DRY)
    assert own.status == 200 and MARKER not in own.text
    reset = teams.admin.send("POST", "groups/aq7.shared/reset-offsets", RESET | {"topics": ["aq7.orders", "bq7.orders"]})
    shared = teams.a.send("POST", f"audit-entries/{reset.headers['X-Chronik-Undo']}/undo", {})
    assert shared.status == 403 and MARKER not in shared.text
    teams.a.must("POST", "groups/aq7.shared/reset-offsets", {"to": {"offset": 1}})
    committed = {it["topic"]: it["committed"] for it in teams.admin.get("groups/aq7.shared")["partitions"]}
    assert committed == {"aq7.orders": 1, "bq7.orders": 0}


def test_dead_letters_need_the_rights_of_the_principal(teams):
    letters = teams.a.send("POST", "groups/aq7.jobs/redeliver-letters", LETTERS | {"filter": {}})
    assert letters.status == 403 and MARKER not in letters.text
    denied = teams.a.send("PATCH", "groups/aq7.mails", {"config": {DEAD_LETTERS: "dlq.bq7"}})
    assert denied.status == 403 and "lacks Write" in denied.text
    teams.a.must("PATCH", "groups/aq7.mails", {"config": {DEAD_LETTERS: "dlq.aq7"}})
    copies = {DEAD_LETTERS: "dlq.aq7", "errors.deadletterqueue.copy.record.enable": "true"}
    of_hidden_topic = teams.a.send("PATCH", "groups/aq7.jobs", {"config": copies})
    assert of_hidden_topic.status == 403 and MARKER not in of_hidden_topic.text


def read_until(stream, is_reached):
    """Returns the name and data of the first such event. None before it may have the marker."""
    deadline = time.monotonic() + SECONDS
    for name, text in stream:
        assert MARKER not in text and time.monotonic() < deadline, text
        if is_reached(name, text):
            return name, json.loads(text)
    raise AssertionError("the stream has ended")


def test_streams_follow_the_acls_and_end_with_their_key(teams):
    admin, viewer = teams.admin, teams.admin.bound(A, "read")
    watch, events = viewer.stream("watch"), viewer.stream("events", Last_Event_ID="0")
    _, snapshot = read_until(watch, lambda name, _: name == "snapshot")
    assert {it["topic"] for it in snapshot["partitions"]} == {"aq7.orders", "dlq.aq7"} and len(snapshot["nodes"]) == 2
    read_until(watch, lambda name, _: name == "past")
    for topic in ["bq7.new", "lent.1", "aq7.new"]:
        admin.must("POST", "topics", {"topic": topic, "partitions": 2})
    _, delta = read_until(watch, lambda _, text: "aq7.new" in text or "lent.1" in text)
    assert {it["topic"] for it in delta["partitions"]} <= {"aq7.new", "aq7.orders", "dlq.aq7"}
    assert read_until(events, lambda _, text: "aq7.new" in text or "lent.1" in text)[1]["object"] == "topic aq7.new"

    admin.must("POST", "acls", {"acls": [acl(A, "describe", "topic", "lent.")]})
    read_until(watch, lambda name, text: name == "snapshot" and "lent.1" in text)
    admin.must("DELETE", "topics/lent.1")
    read_until(events, lambda _, text: "lent.1 deleted" in text)
    admin.must("POST", "topics", {"topic": "lent.2"})
    read_until(watch, lambda _, text: "lent.2" in text)
    read_until(events, lambda _, text: "lent.2 created" in text)
    admin.must("DELETE", "acls", {"filters": [{"name": "lent."}]})
    read_until(watch, lambda name, text: name == "snapshot" and "lent.2" not in text)
    for topic in ["lent.2", "bq7.new", "aq7.new"]:
        admin.must("DELETE", f"topics/{topic}", {"for_good": True})
    for stream in (watch, events):
        assert "lent.2" not in str(read_until(stream, lambda _, text: re.search("lent.2|gone_|aq7.new deleted", text)))

    admin.must("DELETE", f"keys/{viewer.key.partition('.')[0]}")
    for stream in (watch, events):
        with pytest.raises(AssertionError, match="the stream has ended"):
            read_until(stream, lambda *_: False)


def test_a_response_is_not_replayed_under_other_acls(teams):
    def repeat():
        return teams.a.send("POST", "topics", {"topic": "replayed"} | DRY, Idempotency_Key="same")

    assert repeat().status == 403
    teams.admin.must("POST", "acls", {"acls": [acl(A, "create", "topic", "replayed")]})
    assert repeat().status == repeat().status == 200
    teams.admin.must("DELETE", "acls", {"filters": [{"name": "replayed"}]})
    assert repeat().json()["code"] == "idempotency_response_withheld"


def test_host_acls_use_the_address_of_the_client_also_after_forwarding(teams):
    entry = acl("User:remote", "describe_configs", "cluster", "kafka-cluster", host="127.0.0.2")
    teams.admin.must("POST", "acls", {"acls": [entry]})
    local = teams.admin.bound("User:remote")
    remote = dataclasses.replace(local, source="127.0.0.2")
    until(lambda: remote.send("GET", "nodes/2/config").status == 200, "node 2 knows the ACL")
    assert remote.send("GET", "nodes/2/config").headers["X-Chronik-Served-By"] == "2"
    denial = local.send("GET", "nodes/2/config").json()
    assert denial["hint"].endswith("acl create --principal User:remote --operation describe_configs --cluster --ip 127.0.0.1")
    assert teams.admin.ctl(*denial["hint"].partition("chronikctl ")[2].split()).returncode == 0
    until(lambda: local.send("GET", "nodes/2/config").status == 200, "the suggested command has allowed the request")


COMMANDS = """
    status, health, node list, node describe 1, topic list, topic list --deleted, topic describe aq7.orders,
    topic clients aq7.orders, topic consume aq7.orders, topic delete aq7.orders --dry-run, partition list,
    topic alter aq7.orders --set retention.ms=1 --dry-run, partition describe aq7.orders-0, raft list, group list,
    group describe aq7.app, group describe aq7.jobs, group describe aq7.live, group discarded aq7.jobs,
    group reset-offsets aq7.app --to-latest --dry-run, transaction list, transaction abort aq7.tx --dry-run, client list,
    why aq7.orders, why aq7.orders-0, why group aq7.app, why client aq7-app --since 30m, why node 1, events, top --once,
    top --view groups, top --view clients, top --view partitions, doctor, traffic, schema list, schema list aq7.orders-value,
    traffic --by principal, traffic --by prefix --since 1h, top --view traffic, why group aq7.app --since 1h,
    schema show aq7.orders-value, schema usage aq7.orders, schema delete aq7.orders-value --dry-run
"""


def test_the_commands_of_a_team_need_no_denied_request(teams, tmp_path):
    def refusals():
        return re.findall(r'refused_total\{status="403"\} (\d+)', teams.admin.send("GET", "/metrics").text)

    def run(*words):
        done = operator.ctl(*words)
        # 10 reports a finding or a difference.
        assert done.returncode in (0, 10) and done.stdout and MARKER not in done.stdout + done.stderr, (words, done)
        return done.stdout

    def completed(*words):
        line = ["--", "chronikctl", *words, ""]
        return operator.ctl(*line, COMPLETE="bash", _CLAP_COMPLETE_INDEX=str(len(words) + 1)).stdout

    operator, before = teams.admin.bound(A, "operator"), refusals()
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda command: run(*command.split()), COMMANDS.split(",")))
    assert refusals() == before
    for words in [("topic", "describe"), ("group", "describe"), ("why",), ("transaction", "abort")]:
        assert "aq7." in completed(*words) and MARKER not in completed(*words), words

    file = tmp_path / "team.yaml"
    exported = operator.ctl("export", "--scope", "resource=aq7*")
    assert exported.returncode == 0 and "users, acls, quotas" in exported.stderr
    assert MARKER not in exported.stdout
    file.write_text(exported.stdout.replace("topics:\n", "topics:\n  - name: aq7.applied\n", 1))
    assert "aq7.applied" in run("diff", "-f", file, "--prune")
    run("apply", "-f", file, "--prune", "--yes")
    assert {"aq7.applied", "bq7.orders"} <= {it["topic"] for it in teams.admin.get("topics")["topics"]}
    operator.must("DELETE", "topics/aq7.applied", {"for_good": True})
    run("undo", teams.undo_ids["aq7"], "--yes")


def test_a_reader_of_one_topic_is_not_stopped_by_denied_side_requests(teams):
    teams.admin.must("POST", "acls", {"acls": [acl("User:guest", "describe", "topic", "aq7.orders", pattern_type="literal")]})
    secret = teams.admin.must("POST", "keys", {"name": "guest", "role": "read", "principal": "User:guest"})["secret"]
    guest = dataclasses.replace(teams.admin, key=secret)
    for command in ["why aq7.orders", "why aq7.orders-0", "topic describe aq7.orders", "topic list", "top --view partitions"]:
        done = guest.ctl(*command.split())
        assert done.returncode in (0, 10) and "aq7.orders" in done.stdout, done
        assert not re.search(rf"{MARKER}|aq7\.app|retention\.bytes", done.stdout + done.stderr), done


def test_a_team_sees_the_failed_logins_of_its_own_user(teams):
    def failing(caller):
        return {it["client_id"] for it in caller.get("clients")["clients"] if it["failed_logins"]}

    client = {"bootstrap.servers": teams.admin.node.at(security.LOGIN), "security.protocol": "SASL_PLAINTEXT"}
    client |= {"sasl.mechanism": "SCRAM-SHA-512", "sasl.password": "outdated"}
    producers = [Producer(client | {"sasl.username": user, "client.id": f"{user}-old"}) for user in ("aq7", "bq7")]
    until(lambda: failing(teams.admin) == {"aq7-old", "bq7-old"}, "both logins have failed", SECONDS)
    assert failing(teams.a) == {"aq7-old"}
    del producers


def output(caller, command, code=0):
    done = caller.ctl(*command.split())
    assert done.returncode == code and (MARKER in command or MARKER not in done.stdout + done.stderr), done
    return " ".join((done.stdout + done.stderr).split())


def test_hidden_things_are_not_reported_as_missing(teams):
    admin, a, guest = teams.admin, teams.a, teams.admin.bound("User:visitor")
    assert "no topics that the caller's ACLs" in output(guest, "topic list")
    assert "no groups that the caller's ACLs" in output(guest, "group list")
    assert "--operation read --topic aq7.orders" in output(guest, "topic consume aq7.orders", 4)
    admin.must("POST", "acls", {"acls": [acl("User:visitor", "describe", "topic", name) for name in ("aq7.orders", "dlq.aq7")]})
    for command in ["transaction list", "transaction list --topic aq7.orders", "transaction list --match x*"]:
        assert output(guest, command).startswith("Hidden by the ACLs: 2 unfinished transactions."), command
    assert output(guest, "transaction list --topic dlq.aq7") == "No transaction is open in topic dlq.aq7."
    assert "denied describe" in output(a, "transaction list --topic bq7.orders", 4)
    assert "The settings are hidden" in output(guest, "topic describe aq7.orders")
    assert "hide the dead-letter topic" in output(a, "group redeliver aq7.jobs --dead-letters --dry-run", 4)
    assert "denied describe on the cluster" in output(a, "top --once --view operations", 4)

    admin.must("POST", "groups/aq7.foreign/reset-offsets", RESET | {"topics": ["bq7.orders"]})
    described = output(a, "group describe aq7.foreign")
    assert "offsets and lag of 1 partition" in described and "no committed offsets" not in described
    assert "that the caller may describe" in a.send("POST", "groups/aq7.copy/copy-offsets", {"source": "aq7.foreign"}).text
    assert "1 partition of hidden topics, so the caller cannot undo it" in output(a, "group delete aq7.foreign --dry-run")
    assert "hidden" not in output(admin, "group delete aq7.foreign --dry-run")

    admin.must("PATCH", "groups/aq7.retries", {"config": {DEAD_LETTERS: None}})
    admin.must("PATCH", "groups/aq7.retries", {"config": {DEAD_LETTERS: "dlq.aq7"}})
    values = [value for it in a.get("audit?object=aq7.retries")["entries"] for value in it.get("values", [])]
    assert {"name": DEAD_LETTERS, "old": "unset", "new": "dlq.aq7"} in values and "(hidden)" not in str(values)


def test_diff_and_apply_stop_before_a_change_that_the_acls_deny(teams, tmp_path):
    admin, planner, file = teams.admin, teams.admin.bound("User:planner"), tmp_path / "team.yaml"
    grants = [("all", "topic", "own."), ("describe", "topic", "aq7."), ("describe", "cluster", "kafka-cluster")]
    grants += [("describe_configs", "cluster", "kafka-cluster")]
    admin.must("POST", "acls", {"acls": [acl("User:planner", *grant) for grant in grants]})
    file.write_text("topics:\n  - name: aq7.orders\n")
    shown = output(planner, f"diff -f {file}", 10)
    assert "exists, but its settings are hidden" in shown and "to create" not in shown
    shown = set()
    for name in ["bq7.orders", "bq7.absent"]:
        file.write_text(f"topics:\n  - name: {name}\n")
        done = planner.ctl("diff", "-f", file)
        assert done.returncode == 10 and "cannot be compared" in done.stdout, done
        shown.add(done.stdout.replace(name, "NAME"))
    assert len(shown) == 1
    for rest, denial in [
        ("  - name: aq7.denied\n  - name: own.z\n", "denied create on topic aq7.denied"),
        ("users:\n  - newcomer\n", "denied alter on the cluster"),
        ("quotas:\n  - user: planner\n    producer_byte_rate: 1000\n", "denied alter_configs on the cluster"),
    ]:
        file.write_text(f"topics:\n  - name: own.new\n{rest}")
        assert denial in output(planner, f"apply -f {file} --yes", 4)
        assert admin.send("GET", "topics/own.new").status == 404
    admin.must("POST", "acls", {"acls": [acl("User:planner", "describe", "topic", "zone.")]})
    file.write_text("topics:\n  - name: own.new\n  - name: zone.denied\n")
    assert "denied create on topic zone.denied" in output(planner, f"apply -f {file} --yes", 4)
    assert admin.send("GET", "topics/own.new").status == 404


def test_a_team_can_check_its_own_acls_and_denials_have_usable_remedies(teams):
    admin, reader = teams.admin, teams.admin.bound(A, "read")
    own = output(reader, f"acl check --principal {A} --operation read --topic aq7.orders")
    assert "ALLOWED" in own and "By the ACL" in own
    check = f"acls/check?principal={A}&operation=read&resource_type=topic&name="
    assert reader.get(f"{check}bq7.orders") == reader.get(f"{check}bq7.absent")
    for caller, code in [(reader, "forbidden"), (teams.a, "acl_denied")]:
        assert caller.send("GET", f"{check.replace(A, B)}aq7.orders").json()["code"] == code
    assert "does not accept" not in output(reader, "acl list --topic aq7.orders", 4)
    assert "reveals the names" in output(reader, "operation list", 4)
    assert "resources of other teams" in teams.a.send("POST", "users", {"name": "x"}).json()["hint"]
    assert "resources of other teams" in output(reader, f"acl check --principal {A} --operation alter --cluster", 10)
    assert "acl create" not in output(reader, f"acl check --principal {A} --operation read --cluster", 10)

    request = {"config": {DEAD_LETTERS: "dlq.lent"}} | DRY
    hint = teams.a.send("PATCH", "groups/aq7.letters", request).json()["hint"]
    output(admin, hint.partition("chronikctl ")[2])
    teams.a.must("PATCH", "groups/aq7.letters", request)

    for principal, is_unknown in [("User:aq8", True), (A, False)]:
        created = output(admin, f"key create checked --role read --principal {principal}")
        assert ("no user or ACL names" in created) == is_unknown


def test_a_search_reports_a_misspelt_path_and_a_misspelt_time(teams):
    teams.a.must("POST", "topics", {"topic": "aq7.json", "partitions": 1})
    assert teams.a.ctl("topic", "produce", "aq7.json", stdin='{"total": 7, "placed": "2020-01-01T00:00:00Z"}\n').returncode == 0
    for condition, is_absent in [("totl>5", True), ("totl=7", True), ("total>9", False), ("total=9", False)]:
        assert ("No value at the path" in output(teams.a, f"topic search aq7.json --field {condition}")) == is_absent, condition
    assert "the field is a time" in output(teams.a, "topic search aq7.json --field placed>1h", 10)


def test_top_ends_when_its_key_is_revoked_even_if_a_node_is_unreachable(teams):
    viewer, node = teams.admin.bound(A, "read"), teams.admin.node
    environment = node.environment() | {"CHRONIK_ADMIN_API_KEY": viewer.key}
    # No node serves the admin API on its Kafka port.
    command = [node.ctl_program, "top", "--admin", f"http://{node.at('admin')},http://{node.at(security.LOGIN)}"]
    with Terminal(command, environment, columns=200) as top:
        top.wait("live")
        teams.admin.must("DELETE", f"keys/{viewer.key.partition('.')[0]}")
        assert top.status() == 4
        assert "revoked" in top.screen() and "admin.key" not in top.screen()


@pytest.mark.slow
@pytest.mark.kills
def test_an_outage_shows_only_the_own_partitions(teams):
    def affected(code):
        return [name for it in teams.a.get("health")["findings"] if it["code"] == code for name in it["objects"]]

    def replication_events():
        return [it for it in teams.a.get("journal")["events"] if "aq7.orders" in it.get("partitions", {})]

    watch, node = teams.a.stream("watch"), teams.nodes.nodes[1]
    read_until(watch, lambda name, _: name == "snapshot")
    node.kill()
    until(lambda: affected("node_down") == ["node 2"], "health names the node", SECONDS)
    until(lambda: "aq7.orders-0" in affected("leaderless_partitions"), "health names the partition", SECONDS)
    read_until(watch, lambda _, text: "leaderless_partitions" in text)
    shown = [teams.a.ctl(*command.split()) for command in ("health", "top --once", "doctor", "status")]
    teams.nodes.start()
    until(replication_events, "the outage is recorded", SECONDS)
    shown += [teams.a.ctl(*command.split()) for command in ("events -o json", "why node 2", "why aq7.orders-0")]
    for done in shown:
        assert done.stdout and MARKER not in done.stdout + done.stderr, done
    assert MARKER in teams.admin.ctl("events", "-o", "json").stdout


@pytest.mark.slow
@pytest.mark.alone
@pytest.mark.timeout(900)
@pytest.mark.parametrize("partitions", [1, 50])
def test_twenty_team_dashboards_cost_at_most_twice_as_much_as_twenty_full_ones(partitions):
    """The CPU time of a node with 10,000 partitions, beyond what it uses without dashboards. Every topic gets records."""
    # Sorting the first WAL file takes more CPU time than the dashboards, and would count in only one of the periods.
    with clusters.Cluster(1, settings=SETTINGS | {"sort_after_ms": 0}) as nodes, ThreadPoolExecutor(20) as pool:
        node = nodes.nodes[0]
        admin, producer = Caller(node), Producer({"bootstrap.servers": nodes.bootstrap, "linger.ms": 100})
        topics = [f"team{number % 20}.{number}" for number in range(10_000 // partitions)]
        list(pool.map(lambda topic: admin.must("POST", "topics", {"topic": topic, "partitions": partitions}), topics))
        admin.must("POST", "acls", {"acls": [acl(f"User:team{n}", "all", "topic", f"team{n}.") for n in range(20)]})
        until(node.is_ready, "all partitions have leaders", 300)
        changed = itertools.cycle(topics)

        def load(seconds):
            for _ in range(seconds):
                began = time.monotonic()
                for topic in itertools.islice(changed, 200):
                    producer.produce(topic, "x", partition=0)
                assert producer.flush(SECONDS) == 0
                time.sleep(max(0, began + 1 - time.monotonic()))

        def cost(callers):
            """CPU seconds in a minute, and the fewest deltas that a dashboard got."""
            end = time.monotonic() + 70

            def follow(caller):
                events = itertools.takewhile(lambda _: time.monotonic() < end, caller.stream("watch"))
                return sum(name == "delta" for name, _ in events)

            deltas = pool.map(follow, callers)
            load(10)
            before = node.usage()
            load(60)
            return node.usage().since(before).cpu_seconds, min(deltas, default=0)

        load(max(len(topics) // 200, 10))
        (base, _), (full, full_deltas) = cost([]), cost([admin] * 20)
        bound, bound_deltas = cost([admin.bound(f"User:team{n}", "read") for n in range(20)])
        print(f"CPU seconds: {base:.2f} without dashboards, {full:.2f} with full ones, {bound:.2f} with those of teams")
        assert bound_deltas >= 0.8 * full_deltas > 0
        # The base varies by about a tenth between two periods.
        assert bound - base <= 2 * max(full - base, 0) + 0.1 * base
