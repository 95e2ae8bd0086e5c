"""`chronikctl assess` against Apache Kafka itself, with one of everything that an operator would ask about."""

import json
import os
import pathlib
import struct
import subprocess
import time

import pytest
import wire
from apache_kafka import PASSWORD, USER, ApacheKafka
from cluster import ctl_binary
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)
from server import free_ports
from sessions import keep, session
from terminal import Prompt
from waiting import until

pytestmark = pytest.mark.timeout(300)

SECONDS = 60
TOPICS = {
    "orders": {"retention.ms": "86400000"},
    "payments": {},
    "profiles": {"cleanup.policy": "compact"},
    "readings": {"message.timestamp.type": "LogAppendTime", "segment.bytes": "3600000"},
}
VERDICTS = {"orders": "works", "payments": "works", "profiles": "works", "readings": "works"}


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    """A Kafka that has been in use."""
    with ApacheKafka(tmp_path_factory.mktemp("kafka")) as kafka:
        common = {"bootstrap.servers": kafka.address}
        admin = AdminClient(common)
        topics = [NewTopic(name, 2, 1, config=config) for name, config in TOPICS.items()]
        alice = ("User:alice", "*", AclOperation.READ, AclPermissionType.ALLOW)
        rule = AclBinding(ResourceType.TOPIC, "orders", ResourcePatternType.LITERAL, *alice)
        for done in [*admin.create_topics(topics).values(), *admin.create_acls([rule]).values()]:
            done.result(SECONDS)

        # One batch of records of one moment: it always has the same size.
        ledger = Producer({**common, "transactional.id": "ledger-1", "linger.ms": 10_000})
        ledger.init_transactions(SECONDS)
        ledger.begin_transaction()
        now = int(time.time() * 1000)
        for _ in range(100):
            ledger.produce("orders", os.urandom(100), partition=0, timestamp=now)
        ledger.commit_transaction(SECONDS)

        for group, protocol in (("billing", "classic"), ("shipping", "consumer")):
            read(common, group, protocol)
        yield kafka


def read(common, group, protocol):
    """A member that reads a record, commits, and leaves."""
    member = Consumer({**common, "group.id": group, "group.protocol": protocol, "auto.offset.reset": "earliest"})
    member.subscribe(["orders"])
    record = member.poll(SECONDS)
    assert record is not None and not record.error(), f"{group} reads a record"
    member.commit(asynchronous=False)
    member.close()


def assess(address, *flags, **environment):
    command = [ctl_binary(), "assess", "--bootstrap", address, *map(str, flags)]
    return subprocess.run(command, capture_output=True, text=True, timeout=SECONDS, env=os.environ | environment)


def refusal(code, address, *flags, **environment):
    """What it says where it cannot assess."""
    done = assess(address, *flags, **environment)
    assert (done.returncode, done.stdout) == (code, ""), done.stdout + done.stderr
    return done.stderr


@pytest.mark.slow
@session("assess")
def test_one_page_says_what_would_work_and_what_not(old, tmp_path):
    environment = os.environ | {"PATH": f"{pathlib.Path(ctl_binary()).parent}:{os.environ['PATH']}"}
    with Prompt(environment, tmp_path) as terminal:
        shot = terminal.run(f"chronikctl assess --bootstrap {old.address}")
    keep("assess", [shot], {old.address: "127.0.0.1:19091"})


@pytest.mark.slow
def test_programs_get_a_verdict_for_each_topic_and_nothing_is_changed(old):
    done = assess(old.address, "-o", "json")
    assert done.returncode == 0, done.stderr
    told = json.loads(done.stdout)
    assert told["kind"] == "Assessment"
    assert {topic["name"]: topic["verdict"] for topic in told["topics"]} == VERDICTS
    assert assess(old.address, "-o", "name").stdout.split() == list(TOPICS)
    listed = AdminClient({"bootstrap.servers": old.address}).list_topics(timeout=SECONDS).topics
    assert {name for name in listed if not name.startswith("__")} == set(TOPICS)


@pytest.mark.slow
def test_a_secured_kafka_is_assessed_by_whom_it_lets_in(old):
    tls = ["--ca-file", old.certificate]
    assert "give --tls" in refusal(4, old.secured)
    assert "--ca-file" in refusal(4, old.secured, "--tls"), "its authority is not one of the system's"
    assert "specify a user with --user" in refusal(4, old.secured, *tls)
    assert "authentication failed" in refusal(4, old.secured, *tls, "--user", USER, CHRONIK_KAFKA_PASSWORD="wrong")
    for mechanism in ("scram-sha-512", "plain"):
        login = [*tls, "--user", USER, "--sasl", mechanism]
        done = assess(old.secured, *login, "-o", "name", CHRONIK_KAFKA_PASSWORD=PASSWORD)
        assert done.stdout.split() == list(TOPICS), done.stderr


@pytest.mark.slow
def test_the_request_log_of_kafka_3_9_shows_the_clients_that_would_fail(tmp_path):
    old = ApacheKafka(tmp_path, "kafka3")
    with old, wire.Connection(old.address) as connection:
        assert AdminClient({"bootstrap.servers": old.address}).list_topics(timeout=SECONDS)
        # Kafka logs a deprecated version, such as this Fetch 2 without topics, at level INFO.
        connection.send_frame(struct.pack(">hhih3siiii", 1, 2, 1, 3, b"old", -1, 0, 0, 0))
        connection.receive_frame()
        until(lambda: '"clientId":"old"' in old.log.read_text(), lambda: f"Kafka logs the request:\n{old.log_tail()}")
        done = assess(old.address, "--request-log", old.log)
    assert done.returncode == 10, done.stdout + done.stderr
    assert 'Fetch version 2 from client "old"' in done.stdout


@pytest.mark.slow
def test_kerberos_and_delegation_tokens_are_named(tmp_path):
    kerberos = "listener.name.sasl_plaintext.gssapi.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required;"
    properties = f"""
        delegation.token.secret.key=secret
        listener.name.sasl_plaintext.sasl.enabled.mechanisms=GSSAPI
        sasl.kerberos.service.name=kafka
        {kerberos}
    """
    with ApacheKafka(tmp_path, properties=properties) as old:
        done = assess(old.address, "-o", "json")
    blockers = [one["objects"] for one in json.loads(done.stdout)["findings"] if "can log in" in one["message"]]
    assert (done.returncode, blockers) == (10, [["SASL_PLAINTEXT"], ["SASL_SSL"]])


def test_all_of_a_chronik_would_work_on_chronik(cluster, topic):
    done = cluster.nodes[0].ctl("topic", "create", topic)
    assert done.returncode == 0, done.stderr
    done = assess(cluster.nodes[0].address, "-o", "json")
    assert done.returncode == 0, done.stdout + done.stderr
    assert {"name": topic, "partitions": 1, "verdict": "works"} in json.loads(done.stdout)["topics"]


def test_what_is_no_kafka_is_told_from_nobody(cluster):
    assert "this is a Kafka client port" in refusal(1, cluster.nodes[0].at("admin"))
    assert "a broker is running there" in refusal(3, f"127.0.0.1:{free_ports(1)[0]}")
