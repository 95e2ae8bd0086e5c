"""Transactions whose markers a recovery has lost get the outcome that their coordinator has logged.

Health reports those that have lost records, and no others."""

import contextlib
import json
import shlex
import shutil
import subprocess

import cluster as clusters
import pytest
import transactional
import wire
from confluent_kafka import KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from linking import WITH_ACLS, begin_transaction, ctl, producer_of, send
from teams import Caller, acl
from transactional import SECONDS
from waiting import until


@pytest.mark.kills
@pytest.mark.timeout(300)
def test_the_next_commit_of_a_producer_does_not_decide_its_recovered_transaction(topic):
    with clusters.Cluster(5, settings={"broker": {"offsets_topic_num_partitions": 1}}) as cluster:
        producers = {name: begin_transaction(cluster, name) for name in ("aborted", "committed", "open")}
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
        (coordinator,) = cluster.partitions("__transaction_state").values()
        lost = [number for number in range(1, 6) if number not in coordinator.replicas]
        survivor = next(number for number in coordinator.replicas if number != coordinator.leader)
        admin.create_topics([NewTopic(topic, 1, replica_assignment=[[*lost, survivor]])])[topic].result(30)
        for name in ("aborted", "committed"):
            send(producers[name], topic, [name])
        copy = cluster.node(survivor)
        with wire.Connection(copy.address) as connection:
            until(lambda: b"committed" in connection.fetch(topic, 0, 0).records, "the survivor has the records", 60)
        copy.stop()
        producers["aborted"].abort_transaction(SECONDS)
        producers["committed"].commit_transaction(SECONDS)
        assert transactional.values(cluster, topic) == ["committed"]
        send(producers["open"], topic, ["lost"])
        for node in [cluster.node(number) for number in lost]:
            node.kill()
            cluster.nodes.remove(node)
            cluster.removed.append(node)
        copy.start()

        recover = ["recover", "--lost", ",".join(map(str, lost))]

        def is_previewed():
            preview = cluster.answering[0].ctl(*recover, "-o", "json").stdout
            return "aborts the open transactions of 'open'" in preview and "obstacle" not in preview

        until(is_previewed, "the preview names the open transaction", 90)
        warnings = ctl(cluster, *recover, "--accept-loss", "--yes", codes=[10])["warnings"]
        producers["aborted"].begin_transaction()
        send(producers["aborted"], topic, ["next"])
        producers["aborted"].commit_transaction(SECONDS)
        assert transactional.values(cluster, topic) == ["committed", "next"]
        assert "such as those of 'committed'" in warnings[0]
        with pytest.raises(KafkaException):
            producers["open"].commit_transaction(SECONDS)


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.timeout(300)
def test_a_recovered_transaction_is_aborted_while_the_previous_one_lacks_a_marker(tmp_path):
    def is_next_open():
        listed = [str(one) for one in ctl(cluster, "transaction", "list")["transactions"]]
        return any("online" in one and "offline" not in one for one in listed)

    settings = {"broker": {"offsets_topic_num_partitions": 1}}
    with clusters.Cluster(5, settings=settings) as cluster, transactional.Java(tmp_path) as java:
        with contextlib.closing(transactional.JavaProducer(java, cluster, "writer")) as producer:
            cluster.wait_in_sync("__transaction_state")
            coordinators = [cluster.node(number) for number in cluster.partitions("__transaction_state")[0].replicas]
            online, offline = (node for node in cluster.nodes if node not in coordinators)
            admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
            producer.begin()
            for name, node in (("online", online), ("offline", offline)):
                admin.create_topics([NewTopic(name, 1, replica_assignment=[[node.id]])])[name].result(30)
                cluster.wait_in_sync(name)
                producer.send(name, 0, "key", "committed")
            producer.flush()
            offline.stop()
            # With transaction.version 2, the next transaction begins while a marker is missing. Its batch waits.
            producer.commit()
            producer.begin()
            producer.send("online", 0, "key", "open")
            until(is_next_open, "the coordinator has stored the next transaction", 60)
            for node in coordinators:
                node.pause()
                subprocess.run(["cp", "-a", "--sparse=always", node.data, node.directory / "snapshot"], check=True)
                node.resume()
            offline.start()
            producer.flush()
        for node in cluster.nodes:
            node.kill()
            if node in coordinators:
                shutil.rmtree(node.data)
                (node.directory / "snapshot").rename(node.data)
            command = [node.program, "mark-restored", "--accept-loss", "--config", node.config]
            subprocess.run(command, check=True, timeout=120, env=node.environment())
        cluster.start()

        successor = begin_transaction(cluster, "writer")
        send(successor, "online", ["next"])
        successor.commit_transaction(SECONDS)
        assert transactional.values(cluster, "online") == ["committed", "next"]
        assert transactional.values(cluster, "offline") == ["committed"]


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.timeout(300)
def test_health_names_the_transactions_that_a_rollback_splits_and_a_remedy():
    def copy(name, numbers):
        with contextlib.closing(transactional.consumer_of(cluster, name, "read_committed")) as consumer:
            producer = begin_transaction(cluster, name)
            for number in numbers:
                send(producer, "output", [f"{name} {number}"])
                offsets = [TopicPartition("input", 0, number + 1)]
                producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), SECONDS)
                producer.commit_transaction(SECONDS)
                producer.begin_transaction()
        return transactional.values(cluster, "output")

    def findings():
        found = {finding["code"]: finding["objects"] for finding in early.admin("/admin/v1/health")["findings"]}
        return "incomplete_transactions" in found and found

    def shown_to(user, *grants):
        Caller(early).must("POST", "acls", {"acls": [acl(f"User:{user}", "all", *grant) for grant in grants]})
        return {it["code"]: it["objects"] for it in Caller(early).bound(f"User:{user}").get("health")["findings"]}

    with clusters.Cluster(3, settings=WITH_ACLS | {"broker": {"offsets_topic_num_partitions": 1}}) as cluster:
        early, admin = cluster.node(3), AdminClient({"bootstrap.servers": cluster.bootstrap})
        for name in ("input", "output"):
            admin.create_topics([NewTopic(name, 1, replica_assignment=[[early.id]])])[name].result(30)
            cluster.wait_in_sync(name)
        send(producer_of(cluster), "input", range(5))
        copy("idle", range(1))
        copy("copier", range(2))
        early.pause()
        subprocess.run(["cp", "-a", "--sparse=always", early.data, early.directory / "snapshot"], check=True)
        early.resume()
        expected = copy("copier", range(2, 5))
        for node in cluster.nodes:
            node.kill()
        shutil.rmtree(early.data)
        (early.directory / "snapshot").rename(early.data)
        for node in cluster.nodes:
            command = [node.program, "mark-restored", "--config", node.config]
            preview = subprocess.run(command, check=False, timeout=120, env=node.environment(), capture_output=True, text=True)
            assert "can split committed transactions" in preview.stdout
            subprocess.run([*command, "--accept-loss"], check=True, timeout=120, env=node.environment())
        cluster.start()

        found = until(findings, "health reports the transactions", 90)
        (producer,), (remedy,) = found["incomplete_transactions"], found["offsets_ahead_of_output"]
        assert producer.startswith("'copier' (begun from ") and "markers lost in output-0" in producer
        own = shown_to("team", ("topic", "input"), ("topic", "output"), ("group", "copier"), ("transactional_id", "copier"))
        assert own["incomplete_transactions"] == ["transaction copier", "topic output"]
        assert own["offsets_ahead_of_output"] == [remedy] and own["no_fault_tolerance"] == ["input-0", "output-0"]
        other = shown_to("other", ("topic", "other"))
        assert other["incomplete_transactions"] == [] and not any(other.get(code) for code in own if code != "recovered_metadata")
        assert transactional.offsets(cluster, "copier", "input")[0] == 5
        assert ctl(cluster, "health", codes=(10,))["verdict"] == "degraded"
        with pytest.raises(KafkaException):
            producer_of(cluster, **{"transactional.id": "copier"}).init_transactions(2)
        begin_transaction(cluster, "idle")
        ctl(cluster, *shlex.split(remedy)[1:], "--yes")
        assert ctl(cluster, "transaction", "acknowledge", "--yes")["released"] == ["copier"]
        until(lambda: not findings(), "the finding has ended")
        assert copy("copier", range(transactional.offsets(cluster, "copier", "input")[0], 5)) == expected


@pytest.mark.kills
@pytest.mark.timeout(180)
def test_a_rollback_without_a_loss_calls_no_transaction_incomplete():
    def create():
        ctl(cluster, "topic", "create", "scratch", "--partitions", 1)
        cluster.wait_in_sync("scratch")

    def checked():
        done = node.ctl("transaction", "acknowledge", "--dry-run", "-o", "json")
        return done.returncode == 0 and json.loads(done.stdout)

    with clusters.Cluster(1, settings={"broker": {"offsets_topic_num_partitions": 1}}) as cluster:
        (node,) = cluster.nodes
        create()
        producer = begin_transaction(cluster, "billing")
        send(producer, "scratch", ["result"])
        producer.commit_transaction(SECONDS)
        # The next producer starts once the coordinator has written the marker.
        begin_transaction(cluster, "billing")
        ctl(cluster, "topic", "delete", "scratch", "--yes")
        create()
        node.stop()
        command = [node.program, "mark-restored", "--accept-loss", "--config", node.config]
        subprocess.run(command, check=True, timeout=120, env=node.environment())
        cluster.start()

        assert until(checked, "the transactions are checked", 60)["producers"] == []
        until(lambda: node.ctl("health").returncode == 0, "the cluster is healthy")
