"""`chronikctl client list` shows the connections of real Kafka clients."""

import contextlib
import json
import struct

import checker
import cluster as clusters
import confluent_kafka
import kafka
import pytest
import security
import wire
from cluster import until
from primitives import compact_string, string
from sessions import ask, keep, literals, prompt, session

pytestmark = pytest.mark.timeout(120)
SECONDS = 60


@pytest.fixture(scope="module")
def running():
    with clusters.Cluster(3, node_class=security.LoginNode, settings=clusters.UNHURRIED) as cluster:
        yield cluster


def client_list(cluster, *flags):
    done = cluster.nodes[0].ctl("client", "list", *flags, "-o", "json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@contextlib.contextmanager
def connected(node, client_id, software="raw", requests=1):
    """A connection that has sent ApiVersions requests of version 3; its port."""
    header = struct.pack(">hhi", wire.API_VERSIONS, 3, 1) + string(client_id) + b"\0"
    with wire.Connection(node.address) as connection:
        for _ in range(requests):
            connection.send_frame(header + compact_string(software) + compact_string("1.0") + b"\0")
            connection.receive_frame()
        yield connection.socket.getsockname()[1]


def test_real_clients_are_listed_with_their_principal_software_and_traffic(running, topic):
    checker.create(running, topic)
    password = json.loads(running.nodes[0].ctl("user", "create", "alice", "-o", "json").stdout)["password"]
    settings = {
        "bootstrap.servers": running.nodes[0].at(security.LOGIN),
        "client.id": "writer",
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "SCRAM-SHA-256",
        "sasl.username": "alice",
        "sasl.password": password,
    }
    producer = confluent_kafka.Producer(settings)
    producer.produce(topic, b"x" * 500_000)
    assert producer.flush(SECONDS) == 0
    consumer = kafka.KafkaConsumer(bootstrap_servers=running.nodes[1].address, client_id="reader", auto_offset_reset="earliest")
    with contextlib.closing(consumer):
        consumer.assign([kafka.TopicPartition(topic, 0)])
        until(lambda: consumer.poll(timeout_ms=200), "the record is read")
        (writer,) = client_list(running, "--sort", "in", "--limit", 1)["connections"]
        (reader,) = client_list(running, "--sort", "out", "--limit", 1)["connections"]
        filters = {"--principal": "alice", "--listener": security.LOGIN, "--software": "confluent-kafka"}
        for flag, value in filters.items():
            assert {found["client_id"] for found in client_list(running, flag, value)["connections"]} == {"writer"}, flag

    assert (writer["client_id"], writer["principal"]) == ("writer", "User:alice")
    assert writer["software_name"] == "confluent-kafka-python"
    assert writer["software_version"].startswith(confluent_kafka.__version__)
    assert 500_000 < writer["bytes_in"] < 510_000 and writer["requests"] >= 5 and writer["idle_ms"] <= writer["age_ms"]
    assert (reader["client_id"], reader["principal"], reader["listener"]) == ("reader", "User:ANONYMOUS", "default")
    assert (reader["software_name"], reader["software_version"]) == ("kafka-python", kafka.__version__)
    assert reader["bytes_out"] > 500_000
    until(lambda: client_list(running, "--client-id", "reader")["total"] == 0, "closed connections are not listed")


@session("client list")
def test_connections_in_a_terminal_and_with_a_node_down(running, tmp_path):
    first, second, third = running.nodes
    with (
        connected(first, "app-orders", requests=3) as orders,
        connected(second, "app-\x1b[2J\nbilling", "\x07", requests=2) as billing,
        connected(third, "app-" + "x" * 20_000) as long,
        prompt(running, tmp_path) as terminal,
    ):
        listed = client_list(running, "--client-id", "app-", "--sort", "requests", "--ip", "127.0.0.1")["connections"]
        summary = [(found["node_id"], found["requests"], len(found["client_id"])) for found in listed]
        assert summary == [(1, 3, 10), (2, 2, 16), (3, 1, 250)]
        known = literals(running, tmp_path) | {str(port): str(40001 + n) for n, port in enumerate((orders, billing, long))}
        lines = ["--client-id app- --sort node", "--client-id app- --sort requests --limit 1", "--ip 10.0.0.1"]
        shots = [ask(terminal, f"client list {line}") for line in lines]
        third.kill()
        shots.append(ask(terminal, "client list --node 3"))
        keep("client list", shots, known)
        assert client_list(running)["missing_nodes"] == [3]
        assert client_list(running, "--node", 2)["missing_nodes"] == []
