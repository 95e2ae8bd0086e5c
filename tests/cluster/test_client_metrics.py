"""Real clients push their metrics (KIP-714), and the client list, `why group` and Prometheus show them."""

import struct
import subprocess

import checker
import cluster as clusters
import pytest
import wire
from clients import BIN
from linking import SECONDS, ctl, producer_of, send
from members import QUICK, JavaMember, Member
from primitives import string
from waiting import until

pytestmark = pytest.mark.timeout(300)
ALTER_CONFIGS, CLIENT_METRICS = 33, 16


@pytest.fixture(scope="module")
def running():
    with clusters.Cluster(1, settings=clusters.merged(clusters.UNHURRIED, {"broker": QUICK}), threads=2) as cluster:
        yield cluster


def subscribe(cluster, settings):
    """Replaces a subscription. librdkafka's admin client lacks the resource type."""
    header = struct.pack(">hhi", ALTER_CONFIGS, 0, 1) + string("test")
    resource = struct.pack(">ib", 1, CLIENT_METRICS) + string("test") + struct.pack(">i", len(settings))
    with wire.Connection(cluster.bootstrap) as connection:
        connection.send_frame(
            header + resource + b"".join(string(key) + string(value) for key, value in settings.items()) + b"\0"
        )
        response = connection.receive_frame()
    assert response[12:14] == b"\0\0", response


def reported(cluster):
    connections = cluster.nodes[0].admin("/admin/v1/connections")["connections"]
    return {each["client_id"]: each["metrics"]["values"] for each in connections if "metrics" in each}


def wait_measured(cluster, client_id, figure, work=lambda: None):
    def figures():
        work()
        found = reported(cluster).get(client_id, {})
        return found if found.get(figure, 0) > 0 else None

    return until(figures, lambda: f"{client_id} reports {figure}: {reported(cluster)}", SECONDS, 0.05)


def consumers_of(cluster, group):
    return [each["client_id"] for each in ctl(cluster, "why", "group", group)["consumers"]["connections"]]


@pytest.mark.smoke
def test_matching_librdkafka_clients_report_until_the_subscription_ends(running, topic):
    node = running.nodes[0]
    checker.create(running, topic, 1, 1)
    subscribe(running, {"metrics": "*", "interval.ms": "200", "match": "client_id=shop|billing"})
    producers = [producer_of(running, **{"client.id": name}) for name in ("shop", "shop2")]

    def work():
        for producer in producers:
            send(producer, topic, ["x"])

    with Member(running.bootstrap, topic, [topic], settings={"client.id": "billing"}):
        assert "queue_time_ms" in wait_measured(running, "shop", "produce_latency_ms", work)
        assert {"fetch_latency_ms", "poll_idle_ratio"} <= wait_measured(running, "billing", "commit_latency_ms", work).keys()
        assert reported(running).keys() == {"shop", "billing"}

        first = ctl(running, "client", "list", "--sort", "latency", "--limit", 2)["connections"]
        assert all("metrics" in each for each in first)
        assert "shop" in node.ctl("client", "list").stdout.split("As the producers report:")[1]
        assert consumers_of(running, topic) == ["billing"]
        assert "billing" in node.ctl("why", "group", topic).stdout.split("As the consumers report:")[1]
        assert 'chronik_client_produce_latency_ms{client_id="shop"}' in node.admin("/metrics", key=None)

        subscribe(running, {})
        until(lambda: not reported(running), "the clients learn that the subscription has ended", SECONDS)
        # The counters are the node's own measurements, which need no subscription.
        assert all("_total{" in line for line in node.admin("/metrics", key=None).splitlines() if 'client_id="shop"' in line)


@pytest.mark.slow
def test_the_tool_of_kafka_manages_subscriptions_and_java_clients_report(running, topic, tmp_path):
    def tool(*options):
        command = [BIN / "kafka-client-metrics", "--bootstrap-server", running.bootstrap, *options]
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=SECONDS).stdout

    checker.create(running, topic, 1, 1)
    tool(
        "--alter",
        "--name",
        "java",
        "--metrics",
        "org.apache.kafka.",
        "--interval",
        "500",
        "--match",
        "client_software_name=.*java",
    )
    running.nodes[0].kill()
    running.start()
    assert "interval.ms=500" in tool("--describe")
    (tmp_path / "consumer").write_text("client.id=reader\n")
    command = [BIN / "kafka-console-producer", "--bootstrap-server", running.bootstrap, "--topic", topic]
    command += ["--request-timeout-ms", "60000"]  # the tool's default is 1.5 s, and a timeout suspends the pushes
    with (
        subprocess.Popen(command, stdin=subprocess.PIPE, bufsize=0) as producer,
        JavaMember(running.bootstrap, topic, topic, tmp_path / "consumer"),
    ):
        producer.stdin.write(b"x" * 2_000_000 + b"\n")  # too large, so it fails
        figures = wait_measured(running, "console-producer", "produce_latency_ms", lambda: producer.stdin.write(b"x\n"))
        assert figures["record_errors"] == 1
        assert {"record_retries", "record_errors_per_second", "queue_time_ms", "throttle_time_ms"} <= figures.keys()
        for figure in (
            "rebalance_latency_ms",
            "commit_latency_ms",
            "fetch_latency_ms",
            "poll_idle_ratio",
            "poll_interval_max_ms",
        ):
            wait_measured(running, "reader", figure)
        assert consumers_of(running, topic) == ["reader"]
    until(lambda: not reported(running), "the figures end with the connections", SECONDS)
    tool("--delete", "--name", "java")
    assert "java" not in tool("--list")
