"""A deleted topic comes back as it was, as long as its records are kept."""

import clients
import pytest
from cluster import until
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient
from test_chronikctl import create, ctl, ctl_json
from test_clients import pairs

pytestmark = pytest.mark.timeout(300)

RECORDS = [(None, f"value {number}") for number in range(100)]


def deleted(node):
    return [topic["topic"] for topic in ctl_json(node, "topic list --deleted")["topics"]]


def test_a_topic_comes_back_with_its_records_and_where_its_readers_were(fresh_cluster):
    """All nodes are killed and started meanwhile: what is kept is on the disks."""
    cluster, topic, group = fresh_cluster, "orders", "billing"
    create(cluster, topic)
    clients.CONFLUENT.produce(cluster, topic, RECORDS)
    assert pairs(clients.CONFLUENT.consume(cluster, topic, 40, group)) == RECORDS[:40]
    clients.CONFLUENT.run(cluster, "delete", topic=topic)
    assert deleted(cluster.any_node()) == [topic]
    for node in cluster.nodes:
        node.kill()
    cluster.start()

    node = cluster.any_node()
    until(lambda: node.ctl("topic", "undelete", topic).returncode == 0, "the topic comes back", 60)
    cluster.wait_in_sync(topic)
    assert pairs(clients.CONFLUENT.consume(cluster, topic, 60, group)) == RECORDS[40:]
    clients.CONFLUENT.produce(cluster, topic, RECORDS)
    assert pairs(clients.CONFLUENT.consume(cluster, topic, 200)) == RECORDS * 2
    assert deleted(node) == []


@pytest.mark.smoke
def test_another_topic_may_have_the_name_by_now(cluster, topic):
    node = cluster.any_node()
    create(cluster, topic)
    clients.CONFLUENT.produce(cluster, topic, RECORDS)
    ctl(node, f"topic delete {topic} --yes")
    create(cluster, topic)
    assert "--as" in node.ctl("topic", "undelete", topic).stderr
    back = f"{topic}-as-it-was"
    assert ctl(node, f"topic undelete {topic} --as {back}") == f"topic {topic} undeleted as {back}: 1 partition\n"
    cluster.wait_in_sync(back)
    assert pairs(clients.CONFLUENT.consume(cluster, back, 100)) == RECORDS


def test_what_is_deleted_for_good_is_gone(cluster, topic):
    node = cluster.any_node()
    create(cluster, topic)
    ctl(node, f"topic delete {topic} --permanent --yes")
    assert topic not in deleted(node)
    assert f"there is no deleted topic '{topic}'" in node.ctl("topic", "undelete", topic).stderr


def test_records_that_were_deleted_by_mistake_come_back_to_a_topic_that_goes_on(fresh_cluster, topic):
    cluster = fresh_cluster
    create(cluster, topic)
    clients.CONFLUENT.produce(cluster, topic, RECORDS)
    admin, where = AdminClient({"bootstrap.servers": cluster.bootstrap}), TopicPartition(topic, 0, len(RECORDS) - 1)
    assert admin.delete_records([where], request_timeout=30)[where].result(60).low_watermark == len(RECORDS) - 1
    assert pairs(clients.CONFLUENT.consume(cluster, topic, 1)) == RECORDS[-1:]
    clients.CONFLUENT.produce(cluster, topic, RECORDS[:1])
    cluster.leader(topic).kill()
    others = [node for node in cluster.nodes if node.is_running()]
    back = lambda: others[0].ctl("topic", "undelete", topic, "--records")
    until(lambda: "99 records undeleted" in back().stdout, "they come back, whoever leads", 60)
    assert pairs(clients.CONFLUENT.consume(cluster, topic, len(RECORDS) + 1)) == RECORDS + RECORDS[:1]
    assert "no deleted records" in back().stderr
