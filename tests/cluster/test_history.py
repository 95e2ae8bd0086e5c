"""The nodes' history explains an incident after a rolling restart, and has the bytes that clients sent and received."""

import contextlib
import json
import os
import time

import applications
import cluster as clusters
import pytest
import security
from confluent_kafka import Consumer, Producer
from test_top import create, top
from waiting import until

pytestmark = [pytest.mark.kills, pytest.mark.timeout(600)]
STEP_MS = 10_000
SETTINGS = clusters.UNHURRIED | {"broker": {"group_initial_rebalance_delay_ms": 0}}


def result(node, *arguments):
    done = node.ctl(*arguments, "-o", "json")
    assert done.returncode in (0, 10), done
    return json.loads(done.stdout)


def login(cluster, user):
    return {
        "bootstrap.servers": ",".join(node.at(security.LOGIN) for node in cluster.nodes),
        "client.id": "app",
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "SCRAM-SHA-256",
        "sasl.username": user,
        "sasl.password": result(cluster.nodes[0], "user", "create", user)["password"],
    }


def lags(node, group):
    return [lag for lag in node.admin(f"/admin/v1/measurements?group={group}", timeout=30)["lag"] if lag is not None]


def usage(node, query):
    report = node.admin(f"/admin/v1/traffic/usage?{query}", timeout=30)
    return {row["name"]: row for row in report["rows"]}


def test_a_dashboard_that_starts_after_a_rolling_restart_shows_when_the_lag_began_and_who_caused_it():
    with clusters.Cluster(3, node_class=security.LoginNode, settings=SETTINGS) as cluster, contextlib.ExitStack() as stack:
        first, running = cluster.nodes[0], []
        stack.callback(applications.stop, running)
        create(cluster, "clicks", partitions=4)
        shop, analytics, search = ({"topic": "clicks"} | login(cluster, user) for user in ("shop", "analytics", "search"))
        indexer = search | {"group.id": "indexer", "auto.commit.interval.ms": 500, "pause": 0.05}
        running.append(applications.Application(applications.producer, shop | {"key": "", "pause": 0.5}))
        running.append(applications.Application(applications.consumer, indexer))
        until(lambda: len(lags(first, "indexer")) >= 3, "three steps without a backlog are recorded", 120, pause=1)

        began_ms = time.time() * 1000
        running.append(applications.Application(applications.producer, analytics | {"key": "tenant-1", "pause": 0.005}))
        until(lambda: sum(lag > 300 for lag in lags(first, "indexer")) >= 4, "the lag grows for four steps", 180, pause=1)
        for node in cluster.nodes:
            node.stop()
            cluster.start()
            cluster.wait_in_sync("clicks")
        # The history must not depend on any one node.
        first.kill()

        measured = result(cluster.nodes[1], "why", "group", "indexer", "--since", "30m")["measurements"]
        assert abs(measured["lag_grew_since_ms"] - began_ms) <= 2 * STEP_MS, measured
        assert max(measured["topics"][0]["usage"]["rows"], key=lambda row: row["bytes_in"])["name"] == "User:analytics"
        with top(cluster, "--view", "groups", columns=80, lines=24) as terminal:
            terminal.wait("indexer")
            terminal.press("Enter")
            # tmux also returns a frame that is partly drawn.
            screen = terminal.wait("The lag began to grow at", "principals of clicks", "User:analytics", seconds=60)
            times = (time.gmtime((measured["lag_grew_since_ms"] + shift) / 1000) for shift in (-STEP_MS, 0, STEP_MS))
            assert any(time.strftime("grow at %H:%M:%S UTC", at) in screen for at in times), screen
            assert "User:analytics" in screen.partition("principals of clicks")[2].splitlines()[2], screen


def test_usage_is_within_two_percent_through_a_failover_a_restart_and_moves(topic):
    records, size = 4000, 20_000
    with clusters.Cluster(4, node_class=security.LoginNode, settings=SETTINGS) as cluster:
        create(cluster, topic, partitions=6)
        producer = Producer(login(cluster, "writer") | {"enable.idempotence": True, "sticky.partitioning.linger.ms": 0})
        consumer = Consumer(login(cluster, "reader") | {"group.id": topic, "auto.offset.reset": "earliest"})
        consumer.subscribe([topic])
        errors, received = [], 0

        def receive(seconds):
            nonlocal received
            received += sum(not record.error() for record in consumer.consume(1000, seconds))
            return received

        def move_all():
            for index, partition in cluster.partitions(topic).items():
                (spare,) = set(cluster.ids) - set(partition.replicas)
                cluster.move(topic, index, [spare, *(node for node in partition.replicas if node != partition.leader)][:3])

        first, second = cluster.nodes[:2]
        events = {500: first.kill, 1300: cluster.start, 2000: second.stop, 2500: cluster.start, 3000: move_all}
        for number in range(records):
            events.get(number, lambda: None)()
            producer.produce(topic, os.urandom(size), on_delivery=lambda error, _: errors.append(error))
            # The rate is steady, because a crash loses the count of its last second.
            time.sleep(0.01)
            receive(0)
        assert producer.flush(120) == 0 and errors == [None] * records
        until(lambda: receive(0.2) >= records, "the consumer has every record", 120)
        consumer.close()
        producer.close()
        cluster.wait_settled()

        second.kill()
        expected = pytest.approx(records * size, rel=0.02)
        for node in cluster.answering:
            # Until all partitions have leaders again, the size is that of an earlier step.
            until(lambda node=node: usage(node, "by=topic")[topic]["stored_bytes"] == expected, f"{node} has the size", 90, 1)
            of_topic, principals = usage(node, "by=topic")[topic], usage(node, "by=principal")
            writer, reader = principals["User:writer"], principals["User:reader"]
            assert [of_topic["bytes_in"], writer["bytes_in"]] == [expected, expected]
            assert [of_topic["bytes_out"], reader["bytes_out"]] == pytest.approx([received * size] * 2, rel=0.02)
            assert (writer["bytes_out"], reader["bytes_in"]) == (0, 0)


def test_traffic_sums_topics_by_prefix_and_reports_a_period_without_measurements_as_unknown():
    with clusters.Cluster(1) as cluster:
        (node,) = cluster.nodes
        producer = Producer({"bootstrap.servers": cluster.bootstrap})
        for name, size in {"shop.orders": 300_000, "shop.carts": 200_000, "ads-clicks": 100_000}.items():
            producer.produce(name, os.urandom(size))
        assert producer.flush(60) == 0
        node.stop()
        cluster.start()

        def written(*arguments):
            return {row["name"]: round(row["bytes_in"], -4) for row in result(node, "traffic", *arguments)["rows"]}

        assert written("--by", "prefix") == {"shop.": 500_000, "ads-": 100_000}
        assert written("--prefix", "shop.c") == {"shop.c": 200_000, "(other)": 400_000}
        assert node.ctl("topic", "delete", "shop.orders", "--yes").returncode == 0
        assert written("--topic", "shop.orders") == {"shop.orders": 300_000}
        assert node.ctl("traffic", "--since", "2100-01-01T00:00:00Z").returncode != 0
        yesterday = node.ctl("traffic", "--since", "25h", "--until", "24h")
        assert yesterday.returncode == 10 and "unknown" in yesterday.stdout and "0 B" not in yesterday.stdout, yesterday


def test_records_through_the_admin_api_count_as_their_batches(topic):
    with clusters.Cluster(1) as cluster:
        (node,) = cluster.nodes
        node.post("/admin/v1/topics", topic=topic, partitions=1)
        node.post(f"/admin/v1/topics/{topic}/records/write", partition=0, records=[{"value": str(it)} for it in range(500)])
        assert len(node.ctl("topic", "consume", topic).stdout.splitlines()) == 500
        row = usage(node, "by=topic")[topic]
        assert [row["bytes_in"], row["bytes_out"]] == pytest.approx([row["stored_bytes"]] * 2, rel=0.02)
