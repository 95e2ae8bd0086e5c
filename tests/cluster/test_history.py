"""The morning after: who did what, what happened, and what explains it, from any node, whatever the nodes went through."""

import json

import cluster as clusters
import pytest
from cluster import until
from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic, ResourceType

HISTORY = "__cluster_history"
QUICK = clusters.merged(clusters.SMALL_FILES, {"retention_check_interval_ms": 500})

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


def ask(node, *command):
    told = node.ctl(*command, "-o", "json")
    assert told.returncode == 0, told.stderr
    return json.loads(told.stdout)


def changes(node, about):
    """What the audit log tells of an object: {action: entry}"""
    return {entry["action"]: entry for entry in ask(node, "audit", "--object", about)["entries"]}


def values(entry):
    return {value["name"]: (value.get("old"), value.get("new")) for value in entry.get("values", [])}


def moments(node, *about):
    return ask(node, "why", *about)["moments"]


def change_by_kafka(cluster):
    """Creates, alters and deletes topics as any Kafka client does."""
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    made = admin.create_topics([NewTopic("orders", 12, 3), NewTopic("returns", 1, 3)])
    [done.result(30) for done in made.values()]
    [done.result(30) for done in admin.create_partitions([NewPartitions("orders", 24)]).values()]
    setting = ConfigEntry("retention.ms", "3600000", incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource(ResourceType.TOPIC, "orders", incremental_configs=[setting])
    [done.result(30) for done in admin.incremental_alter_configs([resource]).values()]
    [done.result(30) for done in admin.delete_topics(["returns"]).values()]


def lose_records(cluster):
    """Lets retention delete the records of a topic."""
    node = cluster.any_node()
    assert node.ctl("topic", "create", "clicks", "--partitions", 1, "--set", "retention.ms=1000").returncode == 0
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for number in range(50):
        producer.produce("clicks", str(number), timestamp=1)
    assert producer.flush(30) == 0


def test_the_morning_after(topic):
    with clusters.Cluster(3, settings=QUICK) as cluster:
        node = cluster.any_node()
        change_by_kafka(cluster)
        for command in (
            ["topic", "alter", "orders", "--set", "retention.ms=60000", "--reason", "the disk is full", "--yes"],
            ["user", "create", "orders-service"],
            ["quota", "set", "--user", "orders-service", "producer_byte_rate=1048576"],
            ["node", "drain", 1],
            ["node", "undrain", 1],
        ):
            assert node.ctl(*command).returncode == 0, command
        lose_records(cluster)
        deleted = lambda: [m for m in moments(node, "topic", "clicks") if "retention deleted 50 records" in m["message"]]
        until(deleted, lambda: f"the deletion is told: {moments(node, 'clicks')}")

        victim = cluster.leader("orders", 3)
        victim.kill()
        until(lambda: cluster.leader("orders", 3) not in (None, victim), "another node leads")
        cluster.wipe(victim)
        cluster.start()
        cluster.wait_settled()
        until(lambda: explained(node, victim), lambda: f"the loss is told: {ask(node, 'events')}")
        for one in cluster.nodes:
            one.kill()
        cluster.start()

        for one in cluster.nodes:
            tells_all_that_was_done(one)
            explains_what_happened(one, victim)


def tells_all_that_was_done(node):
    of_orders = [entry for entry in ask(node, "audit", "--object", "orders")["entries"] if entry["object"] == "topic orders"]
    told = [(entry.get("principal") or entry["key_id"], entry["action"], values(entry)) for entry in reversed(of_orders)]
    by_kafka = ("User:ANONYMOUS", "topic.alter")
    assert told == [
        ("User:ANONYMOUS", "topic.create", {"partitions": (None, "12"), "replicas": (None, "3")}),
        (*by_kafka, {"partitions": ("12", "24")}),
        (*by_kafka, {"retention.ms": ("604800000 (default)", "3600000")}),
        ("bootstrap", "topic.alter", {"retention.ms": ("3600000", "60000")}),
    ]
    assert (of_orders[0]["reason"], of_orders[0]["host"]) == ("the disk is full", "127.0.0.1")
    assert values(changes(node, "topic returns")["topic.delete"]) == {"partitions": ("1", None), "replicas": ("3", None)}
    assert values(changes(node, "user orders-service")["quota.set"]) == {"producer_byte_rate": ("unset", "1048576")}
    assert values(changes(node, "node 1")["node.drain"]) == {"drained": ("false", "true")}
    assert "user.create" in changes(node, "user orders-service")


def explained(node, victim):
    """The moment in which a partition got another leader since a node was lost, and that which explains it."""
    found = moments(node, "orders-3")
    lost = {m["id"]: m for m in found if m["message"] == f"lost contact with node {victim.id}"}
    return [(m, lost[m["cause"]]) for m in found if m.get("cause") in lost and "leader" in m["message"]]


def explains_what_happened(node, victim):
    (moment, cause), *_ = explained(node, victim)
    assert cause["explains"] > 1
    assert moment in moments(node, "node", str(victim.id))
    changed = [change for event in ask(node, "events")["events"] for change in event.get("changes", [])]
    assert any(change.get("leader_before") == victim.id and "orders" in change["partitions"] for change in changed), changed


@pytest.mark.smoke
def test_any_consumer_can_read_the_history_and_nobody_can_change_it(cluster, topic):
    assert cluster.any_node().ctl("topic", "create", topic).returncode == 0
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([HISTORY])
    entries = []

    def told():
        message = consumer.poll(1)
        if message is not None and message.error() is None:
            entries.append((message.key().decode(), json.loads(message.value())))
        return [entry for key, entry in entries if key == f"topic {topic}"]

    (entry,) = until(told, lambda: f"the creation of {topic} is told: {entries}")
    consumer.close()
    assert (entry["type"], entry["action"], entry["result"]) == ("change", "topic.create", "ok")

    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    with pytest.raises(KafkaException):
        admin.delete_topics([HISTORY])[HISTORY].result(30)
    refused = cluster.any_node().ctl("topic", "alter", HISTORY, "--set", "retention.ms=1")
    assert refused.returncode == 1 and "is the audit log" in refused.stderr
    errors = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    producer.produce(HISTORY, "{}", on_delivery=lambda error, _: errors.append(error))
    producer.flush(30)
    assert errors[0] is not None


def test_commands_warn_of_what_nodes_that_are_down_may_have(fresh_cluster):
    node, *others = fresh_cluster.nodes
    undo = ("undo", f"{others[0].id}-5f3a9c20-17", "--dry-run")
    until(lambda: "has no entry with this id" in node.ctl(*undo).stderr, "the history has a leader")
    assert "unavailable" not in ask(node, "audit")
    for other in others:
        other.kill()
    until(lambda: node.admin("/admin/v1/audit", timeout=30).get("unavailable"), "the history has no leader")
    for command in (("audit",), ("events",), ("why", "node", "1")):
        assert "entries may be missing" in node.ctl(*command).stderr, command
    assert "cannot be read completely" in node.ctl(*undo).stderr
    names = node.ctl("group", "list", "-o", "name")
    assert names.stdout.split() == [] and "the groups that they coordinate may be missing" in " ".join(names.stderr.split())
