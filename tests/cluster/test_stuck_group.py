"""`top`, `group list` and `why` agree on which consumer group is stuck."""

import json
import subprocess
import sys
import threading
from contextlib import closing, contextmanager

import checker
import pytest
from cluster import until
from confluent_kafka import Consumer, TopicPartition
from test_top import top

POISON_OFFSET = 5
# A member that commits, and dies without leaving its group.
CRASHING = f"""
import os, sys
from confluent_kafka import Consumer, TopicPartition

settings = {{"bootstrap.servers": sys.argv[1], "group.id": "billing", "client.id": "billing-app", "session.timeout.ms": 300_000}}
consumer = Consumer(settings | {{"auto.offset.reset": "earliest", "enable.auto.commit": False}})
consumer.subscribe(["orders"])
while not (message := consumer.poll(1)) or message.partition() != 0 or message.offset() < 100:
    pass
consumer.commit(offsets=[TopicPartition("orders", 0, 100), TopicPartition("orders", 1, {POISON_OFFSET})], asynchronous=False)
os._exit(0)
"""


@contextmanager
def consuming(cluster, topic, group, stops_on=None):
    """A consumer that commits all that it reads, and pauses the partition `stops_on` at POISON_OFFSET."""
    servers = ",".join(str(node.address) for node in cluster.nodes)
    settings = {"bootstrap.servers": servers, "group.id": group, "client.id": f"{group}-app"}
    # The pause outlasts this.
    settings["max.poll.interval.ms"] = 60_000
    consumer = Consumer(settings | {"auto.offset.reset": "earliest", "enable.auto.offset.store": False})
    done = threading.Event()

    def run():
        consumer.subscribe([topic])
        while not done.is_set():
            for message in consumer.consume(100, 0.2):
                if not message.error() and (message.partition() != stops_on or message.offset() < POISON_OFFSET):
                    consumer.store_offsets(message)
                elif not message.error():
                    consumer.pause([TopicPartition(topic, stops_on)])

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
        consumer.close()


@pytest.mark.slow
def test_only_the_group_whose_offset_does_not_advance_is_stuck(fresh_cluster):
    """It takes a minute until a group counts as stuck. The other groups have some lag, too."""
    cluster, node = fresh_cluster, fresh_cluster.any_node()
    checker.create(cluster, "orders", 2)

    def stuck_on():
        groups = json.loads(node.ctl("group", "list", "-o", "json").stdout)["groups"]
        return {group["group"]: group.get("stuck_on") for group in groups}

    def row(screen, group):
        return next((line for line in screen.splitlines() if f"{group}  " in line), "")

    with (
        checker.Load(cluster, "orders", 2, records_per_second=40),
        consuming(cluster, "orders", "shipping"),
        consuming(cluster, "orders", "resting", stops_on=1),
        top(cluster, columns=160, lines=45) as terminal,
    ):
        subprocess.run([sys.executable, "-c", CRASHING, cluster.bootstrap], check=True, timeout=120)

        def is_listed():
            assert "stuck" not in row(terminal.screen(), "shipping")
            return stuck_on() == {"billing": "orders-1", "resting": None, "shipping": None}

        until(is_listed, lambda: f"billing is stuck: {stuck_on()}", 120)
        assert "stuck on orders-1" in row(terminal.wait("stuck groups 1", "stuck on orders-1"), "billing")
        terminal.wait("DEGRADED", "group billing stuck")
        until(lambda: "group billing: orders-1" in node.ctl("health").stdout, "health names the group")
        terminal.press("5")
        explanation = f"Stuck on orders-1: committed offset {POISON_OFFSET} has not advanced for 1 min"
        terminal.wait(explanation, "assigned to billing-app")
        until(lambda: "keeping up" in row(terminal.screen(), "shipping"), terminal.screen)
        terminal.press("r")
        terminal.wait("records of orders-1", f"offset {POISON_OFFSET}  time", "Group billing is stuck at this record")

        for words in (["group", "billing"], ["billing"]):
            assert explanation in node.ctl("why", *words).stdout
        assert json.loads(node.ctl("why", "group", "billing", "-o", "json").stdout)["group"]["stuck_on"] == "orders-1"
        assert "It is not stuck." in node.ctl("why", "group", "shipping").stdout
        until(lambda: "heartbeats" in node.ctl("why", "group", "resting").stdout, "the pause has outlasted the poll interval")
        assert "resting" not in node.ctl("health").stdout
        assert "No events for group nobody" in node.ctl("why", "group", "nobody").stdout


@pytest.mark.slow
@pytest.mark.kills
def test_the_next_coordinator_knows_of_an_eviction(fresh_cluster, topic):
    def described(node):
        done = node.ctl("group", "describe", "billing", "-o", "json")
        return json.loads(done.stdout) if done.returncode == 0 else {}

    def is_evicted(node):
        return [it["code"] for it in described(node).get("diagnoses", [])] == ["consumer_evicted"]

    cluster = fresh_cluster
    checker.create(cluster, topic, 1, 3)
    checker.filled(cluster, topic, 1, 1000, record_bytes=100)
    settings = {"bootstrap.servers": cluster.bootstrap, "group.id": "billing", "auto.offset.reset": "earliest"}
    deadlines = {"session.timeout.ms": 6000, "max.poll.interval.ms": 6000, "enable.auto.commit": False}
    with closing(Consumer(settings | deadlines)) as consumer:
        consumer.subscribe([topic])
        (message,) = until(lambda: consumer.consume(1, 1), "the consumer reads", 60)
        consumer.commit(message, asynchronous=False)
        until(lambda: is_evicted(cluster.node(1)), "the coordinator reports the eviction", 60)
        coordinator = cluster.node(described(cluster.node(1))["coordinator"])
        coordinator.stop()
        until(lambda: is_evicted(cluster.others(coordinator)[0]), "the next coordinator reports it", 60)
