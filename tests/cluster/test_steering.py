"""`group pause`, `resume`, `skip` and `reset-offsets --live` on running groups of unmodified clients."""

import json
import threading

import checker
import cluster as clusters
import pytest
from cluster import until
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from members import QUICK, JavaMember, Member
from sessions import keep, literals, prompt, session

SECONDS = 60


@pytest.fixture(scope="module")
def nodes():
    with clusters.Cluster(3, settings=clusters.UNHURRIED | {"broker": QUICK}) as running:
        yield running


def group(cluster, command, name, *flags):
    done = cluster.any_node().ctl("group", command, name, *flags, "-o", "json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def rejection(cluster, command, name, *flags):
    return json.loads(cluster.any_node().ctl("group", command, name, *flags, "--yes", "-o", "json").stderr)["problem"]["code"]


def committed(cluster, name):
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    found = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(name)])[name].result(SECONDS)
    return {each.partition: each.offset for each in found.topic_partitions}


def produce(cluster, topic, partitions, count):
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    for partition in partitions:
        for _ in range(count):
            producer.produce(topic, b"x", partition=partition)
    assert producer.flush(SECONDS) == 0


def offsets(member, partition):
    return [offset for index, offset in member.read if index == partition]


@pytest.mark.parametrize("client", ["librdkafka", "java"])
def test_a_running_consumer_is_paused_rewound_and_resumed(nodes, topic, client):
    checker.create(nodes, topic, 2)
    produce(nodes, topic, (0, 1), 10)
    with JavaMember(nodes.bootstrap, topic, topic) if client == "java" else Member(nodes.bootstrap, topic, [topic]) as member:
        until(lambda: len(member.read) == 20 and committed(nodes, topic) == {0: 10, 1: 10}, "all is read and committed", SECONDS)
        selection = ("--topic", topic, "--partition", "0")
        assert rejection(nodes, "reset-offsets", topic, "--to-earliest") == "group_not_empty"
        group(nodes, "reset-offsets", topic, *selection, "--to-earliest", "--live", "--dry-run")
        assert committed(nodes, topic) == {0: 10, 1: 10}

        # librdkafka commits its old position while it gives the partition up.
        group(nodes, "reset-offsets", topic, *selection, "--to-offset", "6", "--live", "--yes")
        until(lambda: offsets(member, 0) == [*range(10), *range(6, 10)], lambda: f"0 is read again: {member.read}", SECONDS)

        assert group(nodes, "pause", topic, *selection, "--yes")["partitions"] == [f"{topic}-0"]
        until(lambda: member.holds == {(topic, 1)}, "the member has given up partition 0", SECONDS)
        assert group(nodes, "describe", topic)["state"] == "PartlyPaused"
        produce(nodes, topic, (0, 1), 5)
        until(lambda: offsets(member, 1) == list(range(15)), "partition 1 is read meanwhile", SECONDS)
        assert len(offsets(member, 0)) == 14
        group(nodes, "reset-offsets", topic, *selection, "--shift-by", "3", "--live", "--yes")
        group(nodes, "resume", topic)
        until(lambda: offsets(member, 0)[14:] == [13, 14], lambda: f"0 continues: {member.read}", SECONDS)
        assert member.errors == []

    def audited():
        return {
            entry["action"] for entry in nodes.any_node().admin(f"/admin/v1/audit?object=group%20{topic}", timeout=30)["entries"]
        }

    until(lambda: audited() >= {"group.reset_live_offsets", "group.pause", "group.resume"}, "the changes are audited")


def test_skip_passes_the_record_and_not_only_the_transaction_marker_before_it(nodes, topic):
    checker.create(nodes, topic)
    producer = Producer({"bootstrap.servers": nodes.bootstrap, "transactional.id": topic})
    producer.init_transactions(SECONDS)
    for value in (b"first", b"poison", b"last"):
        producer.begin_transaction()
        producer.produce(topic, value)
        producer.commit_transaction(SECONDS)
    settings = {"group.protocol": "consumer", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    consumer, processed, failed = Consumer({"bootstrap.servers": nodes.bootstrap, "group.id": topic} | settings), [], []
    consumer.subscribe([topic])

    def work():
        """Retries the poison record for ever."""
        while b"last" not in processed:
            message = consumer.poll(0.1)
            try:
                if message and message.value() == b"poison":
                    failed.append(message.offset())
                    consumer.seek(TopicPartition(topic, 0, message.offset()))
                elif message:
                    consumer.commit(offsets=[TopicPartition(topic, 0, message.offset() + 1)], asynchronous=False)
                    processed.append(message.value())
            except KafkaException:
                continue  # the partition was revoked meanwhile

    worker = threading.Thread(target=work, daemon=True)
    worker.start()
    until(lambda: failed, "the consumer meets the record", SECONDS)
    assert rejection(nodes, "skip", topic) == "not_stuck", "it has not been stuck for a minute"
    assert rejection(nodes, "skip", topic, f"{topic}-0", "--through", "99") == "nothing_to_skip"
    (change,) = group(nodes, "skip", topic, f"{topic}-0", "--yes")["changes"]
    assert (change["from"], change["to"]) == (1, 3)
    worker.join(SECONDS)
    assert processed == [b"first", b"last"]
    assert rejection(nodes, "skip", topic, f"{topic}-0", "--through", "2") == "nothing_to_skip", "a repetition skips no more"
    consumer.close()


@pytest.mark.smoke
def test_a_classic_group_is_refused_until_it_has_stopped(nodes, topic):
    checker.create(nodes, topic)
    produce(nodes, topic, (0,), 3)
    with Member(nodes.bootstrap, topic, [topic], "range"):
        until(lambda: committed(nodes, topic) == {0: 3}, "the group has committed", SECONDS)
        for command, *flags in (["pause"], ["skip", f"{topic}-0"], ["reset-offsets", "--to-earliest", "--live"]):
            assert rejection(nodes, command, topic, *flags) == "classic_group"
    group(nodes, "reset-offsets", topic, "--to-earliest", "--live", "--yes")
    group(nodes, "skip", topic, f"{topic}-0", "--yes")
    assert committed(nodes, topic) == {0: 1}


@pytest.mark.kills
@session("group pause", "group resume", "group skip")
def test_a_pause_outlasts_its_members_and_a_restart_of_the_coordinator(tmp_path):
    with clusters.Cluster(1, settings=clusters.UNHURRIED | {"broker": QUICK}) as single:
        checker.create(single, "orders", 2, replication=1)
        produce(single, "orders", (0, 1), 4)
        with prompt(single, tmp_path) as terminal:
            known = literals(single, tmp_path)

            def confirmed(command):
                terminal.begin(command)
                terminal.answer("Continue? [y/N]", "y")
                return terminal.shot()

            with Member(single.bootstrap, "billing", ["orders"]):
                until(lambda: committed(single, "billing") == {0: 4, 1: 4}, "the group has committed", SECONDS)
                plan = terminal.run("chronikctl group pause billing --topic orders --dry-run")
                keep("group pause", [plan, confirmed("chronikctl group pause billing")], known)
            produce(single, "orders", (0, 1), 2)
            single.nodes[0].kill()
            single.start()
            with Member(single.bootstrap, "billing", ["orders"], "range") as member:
                until(lambda: single.any_node().admin("/admin/v1/groups")["groups"], "the coordinator has loaded the group")
                until(lambda: group(single, "describe", "billing")["members"] == 1, "a classic member has joined", SECONDS)
                keep("group skip", [confirmed("chronikctl group skip billing orders-1")], known)
                assert member.read == []
                partly = terminal.run("chronikctl group resume billing --topic orders")
                keep("group resume", [partly, terminal.run("chronikctl group resume billing")], known)
                until(lambda: sorted(member.read) == [(0, 4), (0, 5), (1, 5)], lambda: f"it reads on: {member.read}", SECONDS)


@pytest.mark.slow
def test_a_skip_needs_the_partition_if_a_consumer_is_stuck_on_several():
    with clusters.Cluster(1, settings=clusters.UNHURRIED | {"broker": QUICK}) as single:
        (node,) = single.nodes
        checker.create(single, "orders", 2, replication=1)
        produce(single, "orders", (0,), 4)
        assert node.ctl("group", "reset-offsets", "billing", "--topic", "orders", "--to-earliest", "--yes").returncode == 0

        def skip():
            return node.ctl("group", "skip", "billing", "--dry-run")

        until(lambda: skip().returncode == 0, lambda: f"the group is stuck: {skip()}", 120, 1)
        produce(single, "orders", (1,), 4)
        assert "several partitions of one consumer: orders-0, orders-1" in " ".join(skip().stderr.split())
        assert node.ctl("group", "skip", "billing", "orders-1", "--yes").returncode == 0

        assert node.ctl("topic", "alter", "orders", "--partitions", "3", "--yes").returncode == 0
        produce(single, "orders", (2,), 1)
        assert "orders-2" in skip().stderr, "its first record may be the bad one"
