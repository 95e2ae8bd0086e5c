"""For random ACLs, the admin API allows a bound key an action exactly if the Kafka port allows its principal the equivalent.

The principal is `User:ANONYMOUS`, so that plain requests reach the Kafka port without a client's own checks.
"""

import collections
import random
import struct

import cluster as clusters
import pytest
import wire
from primitives import string
from teams import Caller, acl
from waiting import until

PRINCIPAL = "User:ANONYMOUS"
TOPIC, GROUP, TRANSACTION = "t.orders", "g.billing", "x.checkout"
RESOURCES = {"topic": TOPIC, "group": GROUP, "transactional_id": TRANSACTION, "cluster": "kafka-cluster"}
OPERATIONS = ["all", "read", "write", "create", "delete", "alter", "describe", "describe_configs", "alter_configs"]
AUTHORIZATION_FAILED = {29, 30, 31, 53}
DRY = {"dry_run": True}


def one(*fields):
    """An array of one item."""
    return struct.pack(">i", 1) + b"".join(fields)


def call(api, version, body, before):
    """A request that returns error codes. `before` has the fields that precede each: `i`, `q`, or `s` for a string."""

    def send(connection):
        response = connection.call(api, version, body)
        for field in before:
            response.string() if field == "s" else response.number(field)
        return response.i16()

    return send


def raised(request):
    def send(connection):
        try:
            request(connection)
        except wire.KafkaError as error:
            return error.code
        return 0

    return send


def describe_configs(kind, name):
    return call(32, 1, one(bytes([kind]), string(name), struct.pack(">i", -1)) + b"\0", "ii")


def alter_configs(kind, name, setting):
    return call(44, 0, one(bytes([kind]), string(name), one(string(setting), b"\0", string("50000"))) + b"\1", "ii")


COMMIT = string(GROUP) + struct.pack(">i", -1) + string("") + struct.pack(">q", -1)
COMMIT += one(string(TOPIC), one(struct.pack(">iq", 0, 0), string("")))
WAIT = struct.pack(">i", 30_000)
# The admin request, and its equivalent.
ACTIONS = {
    "describe a topic": (("GET", f"topics/{TOPIC}"), raised(lambda it: it.metadata(TOPIC))),
    "list offsets": (("POST", f"topics/{TOPIC}/records/offsets", {}), raised(lambda it: it.list_offset(TOPIC, 0, -1))),
    "read": (
        ("POST", f"topics/{TOPIC}/records/read", {"partition": 0, "offset": 0}),
        lambda it: it.fetch(TOPIC, 0, 0, wait_ms=0).error,
    ),
    "write": (
        ("POST", f"topics/{TOPIC}/records/write", {"partition": 0, "records": [{"value": "v"}]}),
        lambda it: it.produce(TOPIC, 0, wire.record_batch([b"v"])).error,
    ),
    "create a topic": (
        ("POST", "topics", {"topic": TOPIC} | DRY),
        call(19, 2, one(string(TOPIC), struct.pack(">ihii", 1, 1, 0, 0)) + WAIT + b"\1", "iis"),
    ),
    "add partitions": (
        ("PATCH", f"topics/{TOPIC}", {"partitions": 2} | DRY),
        call(37, 0, one(string(TOPIC), struct.pack(">ii", 2, -1)) + WAIT + b"\1", "iis"),
    ),
    "alter a topic": (
        ("PATCH", f"topics/{TOPIC}", {"config": {"retention.ms": "50000"}} | DRY),
        alter_configs(2, TOPIC, "retention.ms"),
    ),
    "trim": (
        ("POST", f"topics/{TOPIC}/trim", {"before_offset": 0} | DRY),
        call(21, 0, one(string(TOPIC), one(struct.pack(">iq", 0, 0))) + WAIT, "iisiiq"),
    ),
    "describe a group": (("GET", f"groups/{GROUP}"), call(15, 0, one(string(GROUP)), "i")),
    "set offsets": (
        ("POST", f"groups/{GROUP}/reset-offsets", {"topics": [TOPIC], "to": "earliest"} | DRY),
        call(8, 2, COMMIT, "isii"),
    ),
    "alter a group": (
        ("PATCH", f"groups/{GROUP}", {"config": {"consumer.session.timeout.ms": "50000"}} | DRY),
        alter_configs(32, GROUP, "consumer.session.timeout.ms"),
    ),
    "abort a transaction": (
        ("POST", "transactions/abort", {"transactional_id": TRANSACTION} | DRY),
        call(22, 0, string(TRANSACTION) + WAIT, "i"),
    ),
    "list ACLs": (("GET", "acls"), call(29, 1, b"\1" + string(None) + b"\1" + string(None) * 2 + b"\1\1", "i")),
    "list quotas": (("GET", "quotas"), call(48, 0, struct.pack(">i?", 0, False), "i")),
    "describe a node's settings": (("GET", "nodes/1/config"), describe_configs(4, "1")),
    "elect a leader": (("POST", f"partitions/{TOPIC}/0/leader", DRY), lambda it: it.elect_preferred(TOPIC, 0, 1000)),
    # The Kafka requests delete these, so they come last.
    "delete a group": (("DELETE", f"groups/{GROUP}", DRY), call(42, 0, one(string(GROUP)), "iis")),
    "delete a topic": (("DELETE", f"topics/{TOPIC}", DRY), call(20, 1, one(string(TOPIC)) + WAIT, "iis")),
}


def random_acl(rng):
    kind = rng.choice(["topic", "topic", "topic", "group", "group", "transactional_id", "cluster"])
    patterns = [(RESOURCES[kind], "literal")]
    if kind != "cluster":
        patterns += [(RESOURCES[kind][:2], "prefixed"), ("*", "literal"), ("other", "prefixed")]
    name, pattern_type = rng.choice(patterns)
    return acl(
        rng.choice([PRINCIPAL, PRINCIPAL, PRINCIPAL, "User:*", "User:other"]),
        rng.choice(["all", *OPERATIONS]),
        kind,
        name,
        pattern_type=pattern_type,
        permission=rng.choice(["allow"] * 5 + ["deny"]),
        host=rng.choice(["*", "*", "*", "127.0.0.1", "127.0.0.9"]),
    )


def decisions(team, connection):
    """Yields each action, whether the admin API allows it, and whether the Kafka port does."""

    def kafka_allows(request):
        return request(connection) not in AUTHORIZATION_FAILED

    listed = connection.call(16, 0, b"")
    assert listed.i16() == 0
    kafka_groups = listed.array(lambda: (listed.string(), listed.string())[0])
    yield "list a group", GROUP in [it["group"] for it in team.get("groups")["groups"]], GROUP in kafka_groups
    is_described = kafka_allows(ACTIONS["describe a topic"][1])
    yield "list a topic", TOPIC in [it["topic"] for it in team.get("topics")["topics"]], is_described
    has_settings = is_described and kafka_allows(describe_configs(2, TOPIC))
    yield "export a topic", TOPIC in team.get("topic-configs")["topics"], has_settings
    yield "export a group", GROUP in team.get("group-configs")["groups"], kafka_allows(describe_configs(32, GROUP))
    for action, (request, equivalent) in ACTIONS.items():
        response = team.send(*request)
        assert response.status not in (400, 401), response.text
        yield action, response.status != 403, kafka_allows(equivalent)


def restore(admin):
    admin.send("POST", "topics", {"topic": TOPIC, "partitions": 1})
    reset = {"topics": [TOPIC], "to": "earliest"}
    until(lambda: admin.send("POST", f"groups/{GROUP}/reset-offsets", reset).status == 200, "the group has an offset")
    admin.must("PATCH", f"groups/{GROUP}", {"config": {"share.delivery.count.limit": "3"}})


@pytest.mark.parametrize(
    ("settings", "rounds"),
    [({}, 40), ({"allow_everyone_if_no_acl_found": True}, 25), ({"super_users": [PRINCIPAL]}, 2)],
    ids=["plain", "allow_everyone", "super_user"],
)
def test_the_admin_api_allows_exactly_what_the_kafka_port_allows(settings, rounds):
    broker = {"offsets_topic_num_partitions": 1}
    with clusters.Cluster(1, settings={"acl": {"enabled": True} | settings, "broker": broker}) as nodes:
        admin, outcomes = Caller(nodes.nodes[0]), collections.defaultdict(set)
        team = admin.bound(PRINCIPAL)
        for seed in range(rounds):
            rng = random.Random(seed)
            acls = [random_acl(rng) for _ in range(rng.randint(1, 16))]
            restore(admin)
            admin.must("DELETE", "acls", {"filters": [{}]})
            admin.must("POST", "acls", {"acls": acls})
            with wire.Connection(nodes.bootstrap, timeout=60) as connection:
                for action, by_admin_api, by_kafka in decisions(team, connection):
                    assert by_admin_api == by_kafka, f"{action}, with seed {seed}: {acls}"
                    outcomes[action].add(by_kafka)
        expected = {True} if "super_users" in settings else {True, False}
        assert {action: seen for action, seen in outcomes.items() if seen != expected} == {}
