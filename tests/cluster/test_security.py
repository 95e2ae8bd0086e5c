"""A listener with TLS and log-in beside the plain one, as real clients use them."""

import asyncio
import json
import os
import re
import ssl
import subprocess
import threading
import time
import types

import aiokafka
import cluster as clusters
import clients
import confluent_kafka
import kafka
import pytest
import security
from cluster import until
from confluent_kafka import KafkaError
from security import MECHANISMS, PASSWORD, SCRAM, SECURE, addresses, authority, librdkafka, secure

pytestmark = pytest.mark.timeout(300)


@pytest.fixture(scope="module")
def guarded():
    """Three nodes, and the user alice."""
    with clusters.Cluster(3, node_class=security.GuardedNode, settings=clusters.UNHURRIED) as running:
        for mechanism in SCRAM:
            security.set_password(running, "alice", PASSWORD, mechanism)
        yield running


def by_librdkafka(cluster, topic, mechanism):
    producer = confluent_kafka.Producer(librdkafka(cluster, mechanism))
    producer.produce(topic, b"hello")
    assert producer.flush(30) == 0
    consumer = confluent_kafka.Consumer(librdkafka(cluster, mechanism) | {"group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    message = until(lambda: consumer.poll(1), "the record comes back")
    consumer.close()
    return message.value()


def by_kafka_python(cluster, topic, mechanism):
    common = {
        "bootstrap_servers": secure(cluster).split(","),
        "security_protocol": "SASL_SSL",
        "ssl_cafile": authority(cluster),
        "sasl_mechanism": mechanism,
        "sasl_plain_username": "alice",
        "sasl_plain_password": PASSWORD,
    }
    producer = kafka.KafkaProducer(**common)
    producer.send(topic, b"hello").get(30)
    producer.close()
    consumer = kafka.KafkaConsumer(topic, auto_offset_reset="earliest", consumer_timeout_ms=30_000, **common)
    message = next(consumer)
    consumer.close()
    return message.value


def by_aiokafka(cluster, topic, mechanism):
    async def both():
        common = {
            "bootstrap_servers": secure(cluster).split(","),
            "security_protocol": "SASL_SSL",
            "ssl_context": ssl.create_default_context(cafile=authority(cluster)),
            "sasl_mechanism": mechanism,
            "sasl_plain_username": "alice",
            "sasl_plain_password": PASSWORD,
        }
        async with aiokafka.AIOKafkaProducer(**common) as producer:
            await producer.send_and_wait(topic, b"hello")
        async with aiokafka.AIOKafkaConsumer(topic, auto_offset_reset="earliest", **common) as consumer:
            return (await asyncio.wait_for(consumer.getone(), 30)).value

    return asyncio.run(both())


def by_java(cluster, topic, mechanism):
    properties = security.java(cluster, mechanism)

    def tool(name, *options, say=""):
        command = [clients.BIN / name, "--bootstrap-server", secure(cluster), "--topic", topic, *options]
        return subprocess.run(command, input=say, capture_output=True, text=True, timeout=90, check=True).stdout

    tool("kafka-console-producer", "--command-config", properties, say="hello\n")
    told = tool("kafka-console-consumer", "--command-config", properties, "--from-beginning", "--max-messages", "1")
    return told.strip().encode()


@pytest.mark.parametrize("mechanism", MECHANISMS)
@pytest.mark.parametrize("client", [by_librdkafka, by_kafka_python, by_aiokafka, pytest.param(by_java, marks=pytest.mark.slow)])
def test_clients_log_in_over_tls(guarded, topic, client, mechanism):
    assert client(guarded, topic, mechanism) == b"hello"


@pytest.mark.parametrize("mechanism", MECHANISMS)
@pytest.mark.parametrize("client", [clients.KAFKAJS, clients.FRANZ_GO], ids=str)
def test_clients_in_other_languages_log_in_over_tls(guarded, topic, client, mechanism):
    there = types.SimpleNamespace(bootstrap=secure(guarded))
    login = {"authority": authority(guarded), "mechanism": mechanism, "user": "alice", "password": PASSWORD}
    client.run(there, "create", topic=topic, partitions=1, replication=1, login=login)
    records = [{"key": None, "value": "hello"}]
    client.run(there, "produce", topic=topic, records=records, acks="all", idempotent=False, codec="none", login=login)
    assert client.run(there, "offset", topic=topic, partition=0, at="latest", login=login) == [{"offset": 1}]


def test_clients_of_a_listener_are_told_its_addresses_and_no_others(guarded):
    assert addresses(librdkafka(guarded)) == {node.at(SECURE) for node in guarded.nodes}
    assert addresses({"bootstrap.servers": guarded.bootstrap}) == {node.address for node in guarded.nodes}


def hears_that_it_is_refused(producer, errors):
    def refused():
        producer.poll(0.1)
        return KafkaError._AUTHENTICATION in {error.code() for error in errors}

    until(refused, lambda: f"the producer hears that it is refused: {errors}")


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_who_does_not_know_the_password_is_refused(guarded, mechanism):
    for user, password in (("alice", "wrong"), ("nobody", PASSWORD)):
        errors = []
        configuration = librdkafka(guarded, mechanism, user, password) | {"error_cb": errors.append}
        producer = confluent_kafka.Producer(configuration)

        hears_that_it_is_refused(producer, errors)
        assert {error.code() for error in errors} <= {KafkaError._AUTHENTICATION, KafkaError._ALL_BROKERS_DOWN}


class Load:
    """A producer that counts what is acknowledged, in a thread of its own."""

    def __init__(self, configuration, topic):
        self.configuration, self.topic = configuration, topic
        self.acknowledged, self.failures = 0, []
        self.over = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self):
        # Each connection is given up soon, so that new ones are made all the time.
        short_lived = {"connections.max.idle.ms": 1000, "error_cb": lambda error: error.fatal() and self.failures.append(error)}
        producer = confluent_kafka.Producer(self.configuration | short_lived)
        while not self.over.is_set():
            producer.produce(self.topic, b"x", on_delivery=self.delivered)
            producer.poll(0.01)
        assert producer.flush(60) == 0

    def delivered(self, error, _):
        if error:
            self.failures.append(error)
        self.acknowledged += 1

    def goes_on(self):
        """Waits for more than what was under way."""
        wanted = self.acknowledged + 200
        until(lambda: self.acknowledged > wanted or self.failures, "records are acknowledged")

    def __enter__(self):
        self.thread.start()
        self.goes_on()
        return self

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()


def served(node):
    """The certificate that a new client is shown."""
    return ssl.get_server_certificate(("127.0.0.1", node.ports[SECURE]), ca_certs=node.authority.file)


@pytest.mark.logs_errors("the old certificates stay in use")
def test_certificates_are_renewed_under_load(guarded, topic):
    with Load(librdkafka(guarded), topic) as load:
        for node in guarded.nodes:
            before = served(node)
            node.authority.certify(f"node{node.id}")
            until(lambda n=node, b=before: served(n) != b, f"{node} shows its new certificate")
            load.goes_on()
    assert not load.failures


def test_a_password_that_a_kafka_client_changes_ends_its_connections(guarded, topic):
    security.set_password(guarded, "bob", "old", "SCRAM-SHA-512")
    errors = []
    connected = confluent_kafka.Producer(librdkafka(guarded, "SCRAM-SHA-512", "bob", "old") | {"error_cb": errors.append})
    connected.produce(topic, b"with the old one")
    assert connected.flush(30) == 0
    security.set_password(guarded, "bob", "new", "SCRAM-SHA-512")

    def is_rejected():
        connected.produce(topic, b"after the change")
        connected.poll(0.1)
        return any(error.code() == confluent_kafka.KafkaError._AUTHENTICATION for error in errors)

    until(is_rejected, "the client has to log in again")
    later = confluent_kafka.Producer(librdkafka(guarded, "SCRAM-SHA-512", "bob", "new"))
    later.produce(topic, b"with the new one")
    assert later.flush(30) == 0


@pytest.mark.parametrize("mechanisms", [SCRAM, SCRAM[1:]], ids=["both", "one"])
def test_a_password_is_rotated_while_applications_use_the_old_one(guarded, mechanisms):
    user = f"rotated-{len(mechanisms)}"
    for mechanism in mechanisms:
        security.set_password(guarded, user, "first", mechanism)
    for one in guarded.nodes:
        known = lambda one=one: user in {known["name"] for known in one.admin("/admin/v1/users")["users"]}
        until(known, f"{one} knows the user")

    node = guarded.any_node()

    def change(password, *options):
        file = guarded.directory / "password"
        file.write_text(password)
        done = node.ctl("user", "password", user, "--password-file", file, "--yes", *options)
        assert done.returncode == 0, done.stderr

    def kept_until():
        users = node.admin("/admin/v1/users")["users"]
        return next(known for known in users if known["name"] == user).get("old_password_until_ms")

    def log_in(*passwords):
        for mechanism in (*mechanisms, "PLAIN"):
            for password in passwords:
                assert addresses(librdkafka(guarded, mechanism, user, password))

    def are_refused(*passwords):
        for mechanism in (*mechanisms, "PLAIN"):
            for password in passwords:
                errors = []
                configuration = librdkafka(guarded, mechanism, user, password) | {"error_cb": errors.append}
                hears_that_it_is_refused(confluent_kafka.Producer(configuration), errors)

    change("second", "--keep-old", "24h")
    assert kept_until() > (time.time() + 23 * 60 * 60) * 1000
    log_in("first", "second")
    change("third", "--keep-old", "24h")
    log_in("second", "third")
    are_refused("first")
    change("fourth", "--keep-old", "1ms")
    until(lambda: kept_until() is None, "the old password has had its time")
    log_in("fourth")
    are_refused("third")
    change("fifth", "--keep-old", "24h")
    change("sixth")
    log_in("sixth")
    are_refused("fourth", "fifth")


@pytest.fixture(scope="module")
def strict():
    """A node where a log-in counts for a second, the user alice, and rights for a few."""
    known = ["ANONYMOUS", "alice", "bob", "carol", "CN=reports", "dora"]
    acl = {"enabled": True, "super_users": [f"User:{name}" for name in known]}
    settings = {"broker": {"connections_max_reauth_ms": 1000}, "acl": acl}
    with clusters.Cluster(1, node_class=security.GuardedNode, settings=settings) as running:
        security.set_password(running, "alice", PASSWORD, "SCRAM-SHA-512")
        yield running


def test_clients_log_in_again_on_their_connections(strict, topic):
    command = [clients.BIN / "kafka-producer-perf-test", "--bootstrap-server", secure(strict), "--topic", topic]
    load = ["--throughput", "100", "--record-size", "10", "--print-metrics"]
    login = ["--command-config", security.java(strict, "SCRAM-SHA-512")]
    brokers = {}
    watched = {"statistics.interval.ms": 100, "stats_cb": lambda stats: brokers.update(json.loads(stats)["brokers"])}
    producer = confluent_kafka.Producer(librdkafka(strict, "SCRAM-SHA-512") | watched)

    def has_logged_in_again():
        producer.produce(topic, b"x")
        producer.poll(0.1)
        return any(broker["req"].get("SaslHandshake", 0) > broker["connects"] for broker in brokers.values())

    until(has_logged_in_again, lambda: f"librdkafka logs in more often than it connects: {brokers}")
    assert producer.flush(30) == 0
    # The tool's rate counts from its start. On a busy machine the first log-in takes so long that one request has all records.
    for records in (400, 1600, 4800):
        told = subprocess.check_output([*command, *load, "--num-records", str(records), *login], text=True, timeout=120)
        metrics = dict(re.findall(r"^producer-metrics:([a-z-]+):\S+ *: ([0-9.]+)$", told, re.M))
        assert float(metrics["failed-authentication-total"]) == 0, told
        if float(metrics["successful-reauthentication-total"]) > 0:
            break
    else:
        pytest.fail(f"Java has not logged in again: {told}")


def test_a_changed_password_ends_connections_in_time(strict, topic):
    errors = []
    security.set_password(strict, "bob", "old", "SCRAM-SHA-512")
    connected = confluent_kafka.Producer(librdkafka(strict, "SCRAM-SHA-512", "bob", "old") | {"error_cb": errors.append})
    connected.produce(topic, b"with the old one")
    assert connected.flush(30) == 0
    security.set_password(strict, "bob", "new", "SCRAM-SHA-512")
    hears_that_it_is_refused(connected, errors)


def test_a_certificate_says_who_a_client_is(strict, topic):
    node = strict.nodes[0]
    tls = node.authority.directory
    for name, unit in (("carol", "people"), ("reports", ""), ("mallory", "people")):
        node.authority.certify(name, unit)
    by_librdkafka = {
        "bootstrap.servers": node.at(security.CERTIFIED),
        "security.protocol": "SSL",
        "ssl.ca.location": node.authority.file,
    }

    def produced(name):
        """What becomes of a record."""
        outcome = []
        own = {"ssl.certificate.location": f"{tls}/{name}.pem", "ssl.key.location": f"{tls}/{name}.key"}
        producer = confluent_kafka.Producer(by_librdkafka | own)
        producer.produce(topic, name.encode(), on_delivery=lambda error, _: outcome.append(error and error.code()))
        assert producer.flush(30) == 0
        return outcome

    assert produced("carol") == produced("reports") == [None]
    assert produced("mallory") == [KafkaError.TOPIC_AUTHORIZATION_FAILED]

    (tls / "both.pem").write_text((tls / "carol.key").read_text() + (tls / "carol.pem").read_text())
    properties = strict.directory / "carol.properties"
    stores = {"truststore": node.authority.file, "keystore": tls / "both.pem"}
    lines = [f"ssl.{store}.type=PEM\nssl.{store}.location={file}\n" for store, file in stores.items()]
    properties.write_text("security.protocol=SSL\n" + "".join(lines))
    command = [clients.BIN / "kafka-console-consumer", "--bootstrap-server", node.at(security.CERTIFIED), "--topic", topic]
    reading = ["--command-config", properties, "--from-beginning", "--max-messages", "2"]
    told = subprocess.run([*command, *reading], capture_output=True, text=True, timeout=90, check=True).stdout
    assert sorted(told.split()) == ["carol", "reports"]


def test_a_token_says_who_a_client_is(strict, topic):
    node = strict.nodes[0]
    by_token = {
        "bootstrap.servers": node.at(SECURE),
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": node.authority.file,
        "sasl.mechanism": "OAUTHBEARER",
    }

    def producer(token, **more):
        return confluent_kafka.Producer(by_token | {"oauth_cb": lambda _: (token(), time.time() + 600)} | more)

    def produced(token):
        """What becomes of a record."""
        outcome = []
        sending = producer(token)
        sending.produce(topic, b"hello", on_delivery=lambda error, _: outcome.append(error and error.code()))
        assert sending.flush(30) == 0
        return outcome

    assert produced(lambda: node.issuer.token("dora")) == [None]
    assert produced(lambda: node.issuer.token("mallory")) == [KafkaError.TOPIC_AUTHORIZATION_FAILED]
    for refused in (node.issuer.token("dora", audience="others"), node.issuer.token("dora", seconds=-60)):
        errors = []
        stranger = producer(lambda token=refused: token, error_cb=errors.append)
        hears_that_it_is_refused(stranger, errors)

    node.issuer.renew_key()
    token = strict.directory / "token"
    token.write_text(node.issuer.token("dora"))
    properties = strict.directory / "dora.properties"
    module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin"
    properties.write_text(
        f"security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location={node.authority.file}\n"
        f"sasl.mechanism=OAUTHBEARER\nsasl.jaas.config={module}Module required;\n"
        f"sasl.login.callback.handler.class={module}CallbackHandler\nsasl.oauthbearer.token.endpoint.url={token.as_uri()}\n"
    )
    allowed = [f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.{name}" for name in (f"urls={token.as_uri()}", f"files={token}")]
    command = [clients.BIN / "kafka-console-consumer", "--bootstrap-server", node.at(SECURE), "--topic", topic]
    reading = ["--command-config", properties, "--from-beginning", "--max-messages", "1"]
    environment = os.environ | {"JAVA_TOOL_OPTIONS": " ".join(allowed)}
    node.says("the keys for tokens have been read[^$]*the keys for tokens have been read")
    told = subprocess.run([*command, *reading], capture_output=True, text=True, timeout=90, check=True, env=environment)
    assert told.stdout.strip() == "hello"


@pytest.mark.slow
def test_users_are_described_and_deleted_by_kafkas_own_tool(guarded):
    security.set_password(guarded, "carol", "secret", "SCRAM-SHA-256")
    assert "SCRAM-SHA-256=iterations=4096" in security.configs(guarded, "--describe", "--entity-name", "carol")
    security.configs(guarded, "--entity-name", "carol", "--alter", "--delete-config", "SCRAM-SHA-256")
    assert "carol" not in security.configs(guarded, "--describe")


@pytest.mark.smoke
def test_a_user_of_the_admin_api_logs_in_over_tls_by_each_mechanism(topic):
    with clusters.Cluster(1, node_class=security.GuardedNode, settings=clusters.UNHURRIED) as single:
        single.nodes[0].post("/admin/v1/users", name="alice", password=PASSWORD)
        for mechanism in MECHANISMS:
            assert by_librdkafka(single, f"{topic}-{mechanism}", mechanism) == b"hello"
