"""Share groups with Kafka's own command-line tools."""

import contextlib
import json
import subprocess

import checker
import clients
import cluster as clusters
import pytest
from cluster import until

SECONDS = 90
VALUES = [f"job-{number}" for number in range(6)]


def command(cluster, tool, *arguments):
    return [clients.BIN / tool, "--bootstrap-server", cluster.bootstrap, *map(str, arguments)]


def output(cluster, tool, *arguments):
    done = subprocess.run(command(cluster, tool, *arguments), capture_output=True, text=True, timeout=SECONDS, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def manage(cluster, group, *arguments):
    return output(cluster, "kafka-share-groups", "--group", group, *arguments)


def describe(cluster, group, *arguments):
    """The rows of a table, each by its column names."""
    lines = [line.split() for line in manage(cluster, group, "--describe", *arguments).splitlines()]
    header = next((line for line in lines if line[:1] == ["GROUP"]), [])
    return [dict(zip(header, line, strict=True)) for line in lines if line[:1] == [group]]


def positions(cluster, group):
    return [(row["START-OFFSET"], row["LAG"]) for row in describe(cluster, group)]


def consume(cluster, name, count, *arguments):
    selection = ("--topic", name, "--group", name, "--max-messages", count)
    return output(cluster, "kafka-console-share-consumer", *selection, *arguments).splitlines()


@contextlib.contextmanager
def member(cluster, name):
    """Yields the lines that a running console consumer prints and logs."""
    consumer = command(cluster, "kafka-console-share-consumer", "--topic", name, "--group", name)
    with subprocess.Popen(consumer, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield process.stdout
        finally:
            process.kill()


def fill(cluster, topic):
    checker.create(cluster, topic, replication=len(cluster.nodes))
    clients.CONFLUENT.produce(cluster, topic, [(None, value) for value in VALUES], idempotent=True)


def reset(cluster, name):
    manage(cluster, name, "--reset-offsets", "--topic", name, "--to-earliest", "--execute")


def test_the_console_consumer_works_off_a_backlog(cluster, topic):
    fill(cluster, topic)
    reset(cluster, topic)
    assert consume(cluster, topic, 4) == VALUES[:4]
    until(lambda: positions(cluster, topic) == [("4", "2")], "the acknowledgements are shown", SECONDS)


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_group_is_configured_listed_reset_and_deleted(cluster, topic):
    def delivered(count):
        return [f"Delivery:{count}\t{value}" for value in VALUES]

    counting = ("--formatter-property", "print.delivery=true")
    output(cluster, "kafka-configs", "--alter", "--group", topic, "--add-config", "share.auto.offset.reset=by_duration:PT1H")
    fill(cluster, topic)
    assert consume(cluster, topic, 6, "--reject", *counting) == delivered(1)
    assert positions(cluster, topic) == [("6", "0")]
    reset(cluster, topic)
    assert positions(cluster, topic) == [("0", "6")]
    assert consume(cluster, topic, 12, "--release", *counting) == delivered(1) + delivered(2)
    assert topic in output(cluster, "kafka-share-groups", "--list", "--state", "Empty").split()
    assert topic not in output(cluster, "kafka-consumer-groups", "--list").split()
    assert "Successful" in manage(cluster, topic, "--delete-offsets", "--topic", topic)
    assert positions(cluster, topic) == []
    assert consume(cluster, topic, 6, *counting) == delivered(1)
    assert "was successful" in manage(cluster, topic, "--delete")
    assert topic not in output(cluster, "kafka-share-groups", "--list").split()
    assert consume(cluster, topic, 6, *counting) == delivered(1)
    audit = cluster.any_node().ctl("audit", "-o", "json").stdout
    assert all(f'"group.{action}"' in audit for action in ("reset_offsets", "delete_offsets", "delete"))


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.timeout(600)
def test_groups_are_stored_in_kafkas_records(topic):
    settings = clusters.UNHURRIED | {"broker": {"offsets_topic_num_partitions": 1}}
    with clusters.Cluster(1, settings=settings) as cluster:
        (node,) = cluster.nodes
        fill(cluster, topic)

        def members():
            return [(row["CONSUMER-ID"], row["ASSIGNMENT"]) for row in describe(cluster, topic, "--members")]

        reset(cluster, topic)
        with member(cluster, topic) as lines:
            assert f"{VALUES[0]}\n" in lines
            before = members()
            assert [assignment for _, assignment in before] == [f"{topic}:0"]
            node.kill()
            cluster.start()
            assert members() == before
        count = clients.CONFLUENT.offset(cluster, "__consumer_offsets", "latest")
        reading = ("--topic", "__consumer_offsets", "--partition", 0, "--offset", "earliest", "--max-messages", count)
        formatter = "org.apache.kafka.tools.consumer.ShareGroupMessageFormatter"
        printed = output(cluster, "kafka-console-consumer", *reading, "--formatter", formatter)
        records = json.loads("[" + printed.replace("}{", "},{") + "]")
        values = {record["key"]["type"]: record["value"]["data"] for record in records if record["value"]}
        assert values[10]["subscribedTopicNames"] == [topic]
        assert values[11]["epoch"] >= values[14]["memberEpoch"] > 1
        assert [(each["topicName"], each["partitions"]) for each in values[15]["initializedTopics"]] == [(topic, [0])]
