"""`chronikctl why client` names the problem of an application and a remedy that cures it."""

import dataclasses
import json
import shlex
import socket
import struct

import applications
import cluster as clusters
import faults
import pytest
import security
import wire
from applications import Application, committer, consumer, producer, transactional
from confluent_kafka import Producer
from primitives import string
from usage import Usage
from waiting import until

pytestmark = pytest.mark.timeout(600)
SECONDS = 120
SETTINGS = clusters.UNHURRIED | {
    "acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]},
    "broker": {"auto_create_topics_enable": False, "group_initial_rebalance_delay_ms": 0, "group_min_session_timeout_ms": 1000},
}
# On a busy machine, these are true of any producer.
SLOW = {"slow_node", "slow_flush", "slow_follower"}
COMMAND = None
IMPATIENT = {"session.timeout.ms": 1500, "max.poll.interval.ms": 1500, "heartbeat.interval.ms": 200, "pause": 2.5}


@dataclasses.dataclass
class Problem:
    client: str
    code: str
    # A part of the cause or the remedy.
    text: str
    steps: object
    settings: dict
    # The settings that the remedy changes in the application, or COMMAND to run the suggested command.
    fix: dict | None


# fmt: off
PROBLEMS = [
    Problem("pdf", "record_too_large", "max.message.bytes = 1000", producer, {"topic": "small", "size": 5000}, COMMAND),
    Problem("keyless", "invalid_record", "has no key", producer, {"topic": "table", "key": ""}, {"key": "k"}),
    Problem("future", "invalid_timestamp", "clock", producer, {"topic": "strict", "shift_ms": 10**9}, {"shift_ms": 0}),
    Problem("typo", "unknown_topic", "did it mean orders?", producer, {"topic": "ordres"}, {"topic": "orders"}),
    Problem("early", "unknown_topic", "shipments", producer, {"topic": "shipments"}, COMMAND),
    Problem("writer", "missing_acl", "write on topic orders", producer, {"user": "reader"}, COMMAND),
    Problem("joiner", "missing_acl", "on group joiner", consumer, {"user": "reader"}, COMMAND),
    Problem("looker", "missing_acl", "read --topic orders", consumer, {"user": "member"}, COMMAND),
    Problem("banned", "denied_by_rule", "another principal", producer, {"user": "intern"}, {"user": "shop"}),
    Problem("stale", "login_failed", "as shop", producer, {"user": "shop", "sasl.password": "old"}, {"sasl.password": None}),
    Problem("plain", "login_failed", "is not enabled", producer, {"user": "shop", "sasl.mechanism": "PLAIN"},
            {"sasl.mechanism": None}),
    Problem("tracker", "throttled", "producer_byte_rate", producer, {"topic": "sink", "size": 30_000}, COMMAND),
    Problem("chatty", "tiny_batches", "linger.ms to 100", producer, {"topic": "sink", "pause": 0.005, "linger.ms": 0},
            {"linger.ms": 100}),
    Problem("eager", "frequent_commits", "once a second", committer, {"pause": 0.005}, {"pause": 1}),
    Problem("script", "short_connections", "reuse", producer, {"topic": "sink", "once": True}, {"once": False}),
    Problem("sluggish", "consumer_evicted", "max.poll.interval.ms", consumer, IMPATIENT,
            {"max.poll.interval.ms": None, "session.timeout.ms": None}),
    Problem("restarter", "forces_rebalances", "keep one consumer", consumer,
            {"group.protocol": "consumer", "group.id": "shared", "pause": 1, "once": True}, {"once": False}),
    Problem("neighbour", "group_rebalancing", "restarter", consumer,
            {"group.protocol": "consumer", "group.id": "shared", "topic": "sink"}, {}),
    Problem("waiting", "open_transaction", "transaction forgotten", consumer, {"topic": "ledger"}, COMMAND),
    Problem("twin", "producer_fenced", "its own transactional.id", transactional, {"transactional.id": "same"},
            {"transactional.id": "own"}),
    Problem("patient", "transaction_timeout_rejected", "transaction.timeout.ms", transactional,
            {"transactional.id": "patient", "transaction.timeout.ms": 10**9}, {"transaction.timeout.ms": None}),
    Problem("lost", "offset_out_of_range", "no offset 999999", consumer, {"offset": 999_999, "auto.offset.reset": "error"},
            {"offset": 0}),
    Problem("sticky", "incompatible_member", "partition.assignment.strategy", consumer,
            {"group.id": "billing", "topic": "sink", "partition.assignment.strategy": "cooperative-sticky"},
            {"partition.assignment.strategy": None}),
    Problem("hasty", "session_timeout_rejected", "session.timeout.ms", consumer,
            {"session.timeout.ms": 500, "heartbeat.interval.ms": 100}, {"session.timeout.ms": None}),
]
# fmt: on
HEALTHY = {
    "shop": (producer, {"user": "shop", "enable.idempotence": True}),
    "clerk": (producer, {"topic": "ledger"}),
    "payments": (transactional, {"transactional.id": "payments"}),
    "billing": (consumer, {}),
    "modern": (consumer, {"group.protocol": "consumer"}),
    "auditor": (consumer, {"topic": "ledger", "isolation.level": "read_uncommitted"}),
}
SETUP = """
topic create orders --partitions 1
topic create sink --partitions 1
topic create ledger --partitions 1
topic create small --set max.message.bytes=1000
topic create table --set cleanup.policy=compact
topic create strict --set message.timestamp.after.max.ms=60000
acl create --principal User:shop --operation write --topic orders
acl create --principal User:reader --operation read --topic orders
acl create --principal User:member --operation read --group looker
acl create --principal User:intern --operation all --topic orders --deny
quota set --client-id tracker producer_byte_rate=90000
"""


def ctl(node, line):
    done = node.ctl(*shlex.split(line))
    assert done.returncode == 0, (line, done.stderr)
    return done.stdout


def report(node, line):
    return json.loads(ctl(node, f"{line} -o json"))


def codes(node, seconds):
    """The diagnoses by client id."""
    found = {}
    for client in node.admin(f"/admin/v1/clients?window_secs={seconds}", timeout=SECONDS)["clients"]:
        found.setdefault(client["client_id"], set()).update(each["code"] for each in client["diagnoses"])
    return found


def metrics(node):
    return node.admin("/metrics", timeout=SECONDS)


def until_none(remaining, what):
    until(lambda: not remaining(), lambda: f"{what}; remaining: {remaining()}", SECONDS, pause=1)


@pytest.fixture
def running():
    """The applications of a test by name."""
    started = {}
    yield started
    applications.stop(list(started.values()))


@pytest.fixture
def secured():
    with clusters.Cluster(3, node_class=security.LoginNode, settings=SETTINGS) as cluster:
        yield cluster


@pytest.fixture
def node():
    with clusters.Cluster(1) as cluster:
        yield cluster.nodes[0]


@pytest.mark.alone
@pytest.mark.slow
def test_each_problem_is_named_and_cured_by_its_remedy(secured, running):
    node = secured.nodes[0]
    passwords = {user: report(node, f"user create {user}")["password"] for user in ("shop", "reader", "member", "intern")}
    for line in SETUP.strip().splitlines():
        ctl(node, line)
    until(lambda: all("tracker" in ctl(each, "quota list") for each in secured.nodes), "every node has the settings")

    def start(name, steps, settings):
        common = {"bootstrap.servers": secured.bootstrap, "client.id": name, "topic": "orders"}
        settings = {key: value for key, value in settings.items() if value is not None}
        if user := settings.pop("user", None):
            common |= {"bootstrap.servers": node.at(security.LOGIN), "security.protocol": "SASL_PLAINTEXT"}
            common |= {"sasl.mechanism": "SCRAM-SHA-256", "sasl.username": user, "sasl.password": passwords[user]}
        running[name] = Application(steps, common | settings)

    def idle():
        return [name for name, application in running.items() if not application.successes]

    # The first clients of a cluster wait for the coordinators' topics.
    forgotten = Producer({"bootstrap.servers": node.address, "transactional.id": "forgotten", "transaction.timeout.ms": 600_000})
    forgotten.init_transactions(SECONDS)
    forgotten.begin_transaction()
    forgotten.produce("ledger", b"x")
    assert forgotten.flush(SECONDS) == 0
    for topic in ("orders", "sink", "ledger", "small", "table", "strict", "__transaction_state"):
        secured.wait_in_sync(topic)
    for name, (steps, settings) in HEALTHY.items():
        start(name, steps, settings)
    start("other twin", transactional, {"transactional.id": "same"})
    until_none(idle, "the healthy applications work")
    for problem in PROBLEMS:
        start(problem.client, problem.steps, problem.settings)

    commands = {}

    def undiagnosed():
        found = codes(node, 300)
        for problem in PROBLEMS:
            if problem.client not in commands and problem.code in found.get(problem.client, ()):
                shown = ctl(node, f"why client {problem.client}")
                if f"Client {problem.client} " in shown and problem.text in shown.partition("Cause:")[2]:
                    commands[problem.client] = shown.partition("  chronikctl ")[2].partition(" --admin")[0]
        return [(problem.client, found.get(problem.client)) for problem in PROBLEMS if problem.client not in commands]

    until_none(undiagnosed, "every problem is diagnosed")
    found = codes(node, 300)
    assert {name: found[name] - SLOW for name in HEALTHY} == {name: set() for name in HEALTHY}
    # Several of the applications keep restarting.
    assert [(it.client, found[it.client]) for it in PROBLEMS if found[it.client] - SLOW - {it.code, "short_connections"}] == []

    applications.stop([running[problem.client] for problem in PROBLEMS])
    for problem in PROBLEMS:
        if problem.fix is COMMAND:
            ctl(node, commands[problem.client] + " --yes")
    for problem in PROBLEMS:
        start(problem.client, problem.steps, problem.settings | (problem.fix or {}))
    until_none(idle, "every application works")

    def uncured():
        found = codes(node, 15)
        return [(name, found.get(name)) for name in running if name not in found or found[name] - SLOW]

    until_none(uncured, "no active client has a diagnosis")


@pytest.mark.smoke
def test_rejected_batches_are_in_the_list_the_metrics_and_the_log_as_text(node):
    ctl(node, "topic create invoices --partitions 1 --set max.message.bytes=1000")
    client = Producer({"bootstrap.servers": node.address, "client.id": "pdf\x1b[2J\r", "log_level": 0})
    for _ in range(7):
        client.produce("invoices", bytes(5000))
        assert client.flush(SECONDS) == 0
    (vitals,) = report(node, "client list --client-id pdf")["vitals"]["clients"]
    assert [error["count"] for error in vitals["errors"] if error["name"] == "MESSAGE_TOO_LARGE"] == [7]
    assert (vitals["produced_bytes_per_sec"], vitals["batch_bytes"]) == (0, None)
    until(lambda: "records are rejected" in node.log.read_text(), "the log has the rejection")
    for shown in (ctl(node, "client list"), ctl(node, "why client 127.0.0.1"), metrics(node), node.log.read_text()):
        assert "MESSAGE_TOO_LARGE" in shown and "\x1b[2J" not in shown and "\r" not in shown


def test_a_client_that_fails_before_its_first_request_is_found_by_its_address(node, running):
    running["tls"] = Application(producer, {"bootstrap.servers": node.address, "security.protocol": "SSL", "topic": "orders"})
    until(lambda: "the client uses TLS" in ctl(node, "why client 127.0.0.1"), "the cause is named")
    assert "No request of a client id, user, group or address 10.0.0.9" in ctl(node, "why client 10.0.0.9")


@pytest.mark.smoke
def test_a_hot_partition_names_its_clients_and_with_the_right_its_keys(node, tmp_path):
    ctl(node, "topic create orders --partitions 2")
    for name, partition, key, count in ("quiet", 1, "b", 10), ("loud", 1, "tenant\x1b", 90), ("elsewhere", 0, "c", 500):
        client = Producer({"bootstrap.servers": node.address, "client.id": name})
        for _ in range(count):
            client.produce("orders", bytes(1000), key, partition)
        assert client.flush(SECONDS) == 0

    def with_key(name, flags):
        (tmp_path / name).write_text(report(node, f"key create {name} --role read {flags}")["secret"])
        return f"why partition orders-1 --api-key-file {tmp_path / name}"

    allowed, denied = with_key("reader", "--allow records:read"), with_key("viewer", "")
    load = report(node, allowed)["load"]
    assert [client["client_id"] for client in load["clients"]] == ["loud", "quiet"]
    assert [key["records"] for key in load["sample"]["keys"]] == [90, 10]
    shown, limited = ctl(node, allowed), ctl(node, denied)
    assert "tenant" in shown and "\x1b" not in shown
    assert "loud" in limited and "tenant" not in limited and "Its keys are not shown" in limited


@pytest.mark.root
def test_a_slow_follower_and_a_missing_node_are_not_blamed_on_the_client(running):
    with faults.cluster(clusters.UNHURRIED) as cluster:
        node, _, slow = cluster.nodes
        ctl(node, "topic create orders --partitions 1 --replication-factor 2")

        def move(replicas):
            cluster.move("orders", 0, replicas)
            cluster.wait_moved("orders", 0, replicas)

        def why():
            return ctl(node, "why client shop --since 5s")

        move([1, 3])
        until(lambda: node.ctl("partition", "transfer-leader", "orders-0", "--to", 1).returncode == 0, "node 1 leads")
        running["shop"] = Application(producer, {"bootstrap.servers": node.address, "client.id": "shop", "topic": "orders"})
        with faults.slow_disks(slow, millis=300):
            until(lambda: "for a follower, mostly on node 3" in why(), why, SECONDS, pause=1)
            assert "The cluster is a cause." in why()
            move([1, 2])
            until(lambda: "No fault was found" in why(), why, SECONDS, pause=1)
        slow.kill()
        until(lambda: "too old to report: 3.\nWhether the cluster is a cause is unknown." in why(), why, SECONDS, pause=1)


@pytest.mark.slow
def test_a_hundred_thousand_client_ids_take_bounded_memory(node, running):
    ctl(node, "topic create small --set max.message.bytes=1000")
    running["pdf"] = Application(
        producer, {"bootstrap.servers": node.address, "client.id": "pdf", "topic": "small", "size": 5000}
    )
    until(lambda: codes(node, 60).get("pdf"), "the producer has a diagnosis")
    before = Usage.of(node.process.pid).resident_bytes
    for number in range(100_000):
        with wire.Connection(node.address) as connection:
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            connection.send_frame(struct.pack(">hhi", wire.API_VERSIONS, 0, 1) + string(f"{number:0250}"))
            connection.receive_frame()
    assert "MESSAGE_TOO_LARGE" in ctl(node, "why client pdf --since 10s")
    assert "too many clients" in ctl(node, "client list")
    assert metrics(node).count("chronik_client_requests_total{") == 501
    grown = Usage.of(node.process.pid).resident_bytes - before
    print(f"the node grew by {grown >> 20} MiB")
    assert grown < 100 << 20
