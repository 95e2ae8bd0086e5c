"""Before an operator says yes he sees what a change takes away, and from whom; and what he has deleted does not come back by itself."""

import struct
import time

import checker
import pytest
import sessions
import wire
from cluster import until
from confluent_kafka import Consumer, Producer
from test_chronikctl import ctl, ctl_json

pytestmark = pytest.mark.timeout(300)

PARTITIONS, EACH = 3, 100
HOUR_MS = 3_600_000
UNKNOWN_TOPIC_OR_PARTITION = 3


def producer_of(cluster, name):
    return Producer({"bootstrap.servers": cluster.bootstrap, "client.id": name})


def test_a_dry_run_tells_what_goes_who_has_not_read_it_and_who_uses_the_topic(cluster, topic, tmp_path):
    checker.create(cluster, topic, PARTITIONS, config={"retention.ms": -1})
    shop = producer_of(cluster, "shop")
    for number in range(PARTITIONS * EACH):
        shop.produce(topic, b"x" * 100, partition=number % PARTITIONS, timestamp=int(time.time() * 1000) - HOUR_MS)
    assert shop.flush(60) == 0

    group = f"billing-{topic}"
    settings = {"group.id": group, "client.id": "billing-app", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    billing = Consumer({"bootstrap.servers": cluster.bootstrap, **settings})
    try:
        billing.subscribe([topic])
        until(lambda: (message := billing.poll(1)) and not message.error(), "a record is read", 60)
        committed = [at for at in billing.commit(asynchronous=False) if at.offset >= 0]
        unread = sum(EACH - at.offset for at in committed)
        node = cluster.any_node()
        ask = lambda: ctl_json(node, f"topic delete {topic} --dry-run")
        plan = until(lambda: not (found := ask())["effect"]["missing_nodes"] and found, "all nodes answer")
        told = ctl_json(cluster.any_node(), f"topic clients {topic}")
    finally:
        billing.close()

    effect = plan["effect"]
    assert (effect["records"], effect["unknown_partitions"], effect["missing_nodes"]) == (PARTITIONS * EACH, [], [])
    assert effect["groups"] == [{"group": group, "records": unread}]
    for seen in (effect["clients"], told["clients"]):
        users = {client["client_id"]: client for client in seen}
        assert users.keys() == {"shop", "billing-app"}
        assert "write_age_ms" in users["shop"] and "read_age_ms" not in users["shop"]
        assert users["billing-app"]["groups"] == [group]
        assert {(client["principal"], client["host"]) for client in seen} == {("User:ANONYMOUS", "127.0.0.1")}

    shorter = ctl_json(node, f"topic alter {topic} --set retention.ms=60000 --dry-run")
    assert shorter["effect"]["records"] == PARTITIONS * EACH, "all of them are an hour old"
    assert f"topic {topic} would be updated: retention.ms -1 → 60000; the next retention check deletes 300 records" in shorter["message"]
    with sessions.prompt(cluster, tmp_path, 200, 50) as terminal:
        terminal.begin(f"chronikctl topic alter {topic} --set retention.ms=60000")
        terminal.answer("and delete records. Continue? [y/N]", "n")
        assert "the next retention check deletes 300 records" in terminal.shot()
    assert ctl(node, f"topic alter {topic} --partitions 4 --yes") == f"topic {topic} updated: partitions 3 → 4\n"
    assert ctl(node, f"topic delete {topic} --yes") == f"topic {topic} deleted: 300 records in 4 partitions\n"


def creation_refused(node, topic):
    """What the node answers to a client that asks for the topic, and lets it be created."""
    with wire.Connection(node.address) as connection:
        answer = connection.call(wire.METADATA, 4, struct.pack(">i", 1) + wire.string(topic) + b"\1")
        answer.i32()
        answer.array(lambda: (answer.i32(), answer.string(), answer.i32(), answer.string()))
        answer.string(), answer.i32()
        assert answer.i32() == 1
        return answer.i16()


def test_a_deleted_topic_is_not_created_again_by_who_still_writes_to_it(cluster, topic):
    checker.create(cluster, topic)
    node = cluster.any_node()
    ctl(node, f"topic delete {topic} --yes")
    for other in cluster.nodes:
        until(lambda other=other: creation_refused(other, topic) == UNKNOWN_TOPIC_OR_PARTITION, f"node {other.id} knows of it")
    late, delivered = producer_of(cluster, "late"), []
    late.produce(topic, b"x", on_delivery=lambda error, _: delivered.append(error))
    for other in cluster.nodes:
        assert creation_refused(other, topic) == UNKNOWN_TOPIC_OR_PARTITION
    assert topic not in ctl(node, "topic list -o name").split()

    ctl(node, f"topic create {topic} --partitions 2 --replication-factor 3")
    assert late.flush(60) == 0 and delivered == [None], "the client has asked again"
    assert ctl_json(node, f"topic describe {topic}")["partitions"] == 2
