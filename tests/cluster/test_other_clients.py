"""Clients that need request versions or behaviour that Kafka 3.9 has and Kafka 4 has removed, and their current versions."""

import contextlib
import json
import os
import re
import socket
import subprocess
import time
import urllib.request

import checker
import clients
import cluster as clusters
import messages
import pytest
import security
import wire
from server import TIED, free_ports
from waiting import until

DEPS = clients.TESTS / ".deps"
OLD_SARAMA, SARAMA, KAFKA_GO = (clients.Client(name, (str(DEPS / name),)) for name in ("sarama-1.38", "sarama", "kafka-go"))
each_go_client = pytest.mark.parametrize("client", [OLD_SARAMA, SARAMA, KAFKA_GO], ids=str)
RECORDS = [(f"key {number}", f"value {number} " * 20) for number in range(10)]


def pairs(records):
    return [(record["key"], record["value"]) for record in records]


@contextlib.contextmanager
def running(command, log, **options):
    with open(log, "ab") as output:
        process = subprocess.Popen([*TIED, *command], stdin=subprocess.DEVNULL, stdout=output, stderr=output, **options)
    try:
        yield
    finally:
        process.kill()
        process.wait()
        print(log.read_text()[-3000:])


@pytest.mark.slow
@each_go_client
def test_a_go_client_manages_a_topic_and_resumes_at_its_committed_offset(cluster, topic, client):
    client.run(cluster, "create", topic=topic, partitions=1, replication=3)
    cluster.wait_in_sync(topic)
    assert topic in client.run(cluster, "topics")[0]["topics"]
    for codec in ("none", "gzip", "snappy", "lz4"):
        client.produce(cluster, topic, RECORDS, codec=codec)
    assert [client.offset(cluster, topic, at) for at in ("earliest", "latest")] == [0, 40]
    assert pairs(client.consume(cluster, topic, 4, topic)) == RECORDS[:4]
    assert pairs(client.consume(cluster, topic, 30, topic)) == (RECORDS * 4)[4:34]
    assert pairs(clients.JAVA.consume(cluster, topic, 6, topic)) == RECORDS[4:]
    client.run(cluster, "delete", topic=topic)
    until(lambda: topic not in client.run(cluster, "topics")[0]["topics"], "the topic is gone")


@pytest.mark.slow
@each_go_client
@pytest.mark.parametrize("codec", ["none", "gzip"])
def test_the_newest_record_of_a_go_client_is_found_by_time(cluster, topic, client, codec):
    checker.create(cluster, topic)
    now = int(time.time() * 1000)
    records = [{"value": "value", "timestamp": now - age} for age in (9000, 1000, 5000)]
    client.run(cluster, "produce", topic=topic, records=records, codec=codec)
    assert client.offset(cluster, topic, now - 2000) == 1


@pytest.mark.slow
@pytest.mark.parametrize("version", ["0.8.2.0", "0.9.0.0", "0.10.2.0"])
def test_sarama_writes_the_old_message_formats(cluster, topic, version):
    checker.create(cluster, topic)
    codecs = ["none", "gzip", "snappy"] + ["lz4"] * version.startswith("0.10")
    rows = [{"key": key, "value": value} for key, value in RECORDS]
    for codec in codecs:
        OLD_SARAMA.run(cluster, "produce", topic=topic, records=rows, codec=codec, version=version)
    count = len(codecs) * len(RECORDS)
    assert OLD_SARAMA.run(cluster, "offset", topic=topic, at="latest", version=version) == [{"offset": count}]
    assert pairs(clients.CONFLUENT.consume(cluster, topic, count)) == RECORDS * len(codecs)


def test_franz_go_takes_the_cluster_for_a_recent_kafka(cluster):
    (guess,) = clients.FRANZ_GO.run(cluster, "version")
    assert re.search(r"\bv[34]\.\d", guess["version"]), guess


@pytest.mark.parametrize("mechanism", security.SCRAM)
def test_debians_kcat_logs_in_with_scram(topic, mechanism):
    """Its librdkafka repeats the client nonce."""
    with clusters.Cluster(3, node_class=security.LoginNode) as cluster:
        security.set_password(cluster, "alice", "secret", mechanism)
        checker.create(cluster, topic)
        settings = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism, "sasl.username": "alice"}
        command = ["kcat", "-b", cluster.nodes[0].at(security.LOGIN), "-t", topic]
        command += [f"-X{name}={value}" for name, value in settings.items()]

        def kcat(password, *options):
            return subprocess.run(
                [*command, f"-Xsasl.password={password}", *options], input=b"hello\n", capture_output=True, timeout=60
            )

        assert kcat("secret", "-P").returncode == 0
        assert kcat("secret", "-C", "-e").stdout == b"hello\n"
        assert kcat("wrong", "-L", "-m", "2").returncode != 0


@pytest.mark.slow
def test_debians_burrow_reports_the_lag_of_a_group(cluster, topic, tmp_path):
    checker.create(cluster, topic)
    clients.CONFLUENT.produce(cluster, topic, RECORDS)
    clients.CONFLUENT.consume(cluster, topic, 4, topic)
    servers, (port, zookeeper) = json.dumps(cluster.bootstrap.split(",")), free_ports(2)
    # Burrow does not start without ZooKeeper, which is among the packages of Kafka 3.9.
    settings = f"dataDir={tmp_path}/zoo\nclientPortAddress=127.0.0.1\nclientPort={zookeeper}\nadmin.enableServer=false\n"
    (tmp_path / "zoo.cfg").write_text(settings)
    keeper = [clients.TESTS / "clients/java/run", "org.apache.zookeeper.server.ZooKeeperServerMain", tmp_path / "zoo.cfg"]
    (tmp_path / "burrow.toml").write_text(f"""
        [zookeeper]
        servers = ["127.0.0.1:{zookeeper}"]
        [client-profile.test]
        kafka-version = "2.0.0"
        [cluster.test]
        class-name = "kafka"
        servers = {servers}
        client-profile = "test"
        offset-refresh = 1
        [consumer.test]
        class-name = "kafka"
        cluster = "test"
        servers = {servers}
        client-profile = "test"
        [httpserver.test]
        address = "127.0.0.1:{port}"
    """)

    def lag():
        # Burrow drops a commit that it reads before it knows the end of the partition.
        with messages.Connection(cluster.any_node().address) as connection:
            coordinator = cluster.node(connection.ask("FindCoordinator", 3, key=topic)["node_id"])
        with messages.Connection(coordinator.address) as connection:
            committed = [{"name": topic, "partitions": [{"partition_index": 0, "committed_offset": 4}]}]
            connection.ask("OffsetCommit", 8, group_id=topic, generation_id_or_member_epoch=-1, topics=committed)
        with (
            contextlib.suppress(OSError),
            urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/kafka/test/consumer/{topic}") as page,
        ):
            return json.load(page)["topics"][topic][0]["current-lag"]

    def listens():
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", zookeeper), timeout=10) as probe:
            probe.sendall(b"srvr")
            return probe.recv(100).startswith(b"Zookeeper version")

    with running(keeper, tmp_path / "zookeeper.log", env=os.environ | {"PACKAGES": "kafka3"}):
        until(listens, "ZooKeeper listens")
        with running([DEPS / "burrow/usr/bin/Burrow", "-config-dir", tmp_path], tmp_path / "burrow.log", cwd=tmp_path):
            assert until(lag, "Burrow reports a lag", 60, pause=0.5) == 6


@pytest.mark.slow
def test_faust_counts_words_and_recovers_its_table(cluster, topic, tmp_path):
    for name in (topic, f"{topic}-counts"):
        clients.CONFLUENT.run(cluster, "create", topic=name, partitions=2, replication=3)
    program = clients.TESTS / "clients/faust/count_words.py"
    command = [DEPS / "faust/bin/python", program, "worker", "--without-web", "-l", "info"]
    environment = os.environ | {"BOOTSTRAP": cluster.bootstrap, "NAME": topic}

    def committed():
        done = cluster.any_node().ctl("group", "describe", topic, "-o", "json")
        read = [one for one in json.loads(done.stdout or "{}").get("partitions", []) if one["topic"] == topic]
        return sum(one["committed"] or 0 for one in read)

    for words, total in (("aba", 3), ("ab", 5)):
        clients.CONFLUENT.produce(cluster, topic, [(word, word) for word in words])
        with running(command, tmp_path / "faust.log", cwd=tmp_path, env=environment):
            counts = pairs(clients.CONFLUENT.consume(cluster, f"{topic}-counts", total))
            until(lambda total=total: committed() == total, "Faust has committed its offsets")
            # The worker is killed, and the next one would wait for the end of its session.
            with messages.Connection(cluster.any_node().address) as connection:
                coordinator = cluster.node(connection.ask("FindCoordinator", 3, key=topic)["node_id"])
        with messages.Connection(coordinator.address) as connection:
            members = connection.ask("DescribeGroups", 5, groups=[topic])["groups"][0]["members"]
            connection.ask("LeaveGroup", 4, group_id=topic, members=[{"member_id": member["member_id"]} for member in members])
    assert sorted(counts) == [("a", "1"), ("a", "2"), ("a", "3"), ("b", "1"), ("b", "2")]


def test_an_unsupported_request_is_logged_counted_and_reported_by_health():
    with clusters.Cluster(3) as cluster:
        node, other = cluster.nodes[:2]
        with wire.Connection(node.address) as connection, pytest.raises(ConnectionError):
            connection.call(wire.FETCH, 2, b"")
        node.says(r'unsupported request.*api="?Fetch"? version=2 client_id="wire.py"')
        assert 'chronik_kafka_unsupported_requests_total{api="Fetch",version="2",client_id="wire.py"} 1' in node.admin("/metrics")

        def finding():
            health = other.admin("/admin/v1/health")
            return [(health["verdict"], one["objects"]) for one in health["findings"] if one["code"] == "unsupported_requests"]

        assert until(finding, "health reports it") == [("degraded", ['Fetch version 2 from client "wire.py"'])]
