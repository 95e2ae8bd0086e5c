"""Planned changes of leader run no job twice, and jobs do not wait for a hung worker or fail in an outage."""

import collections
import concurrent.futures
import contextlib
import json
import subprocess
import threading
import time

import checker
import clients
import cluster as clusters
import pytest
import queues
from confluent_kafka import KafkaException
from queues import SECONDS
from waiting import until

JAVA = [clients.TESTS / "clients" / "java" / name for name in ("run", "ShareWorker.java")]
NO_EXPIRY = {"share.record.lock.duration.ms": "600000"}


@pytest.fixture(scope="module")
def cluster():
    with clusters.Cluster(3, settings=clusters.UNHURRIED | {"broker": queues.QUICK}) as running:
        yield running


def ctl(cluster, *words):
    done = cluster.any_node().ctl(*words)
    assert done.returncode == 0, done.stderr
    return done.stdout


def create(cluster, topic, settings, partitions=1):
    """Returns a client's configuration. The group is named like its topic."""
    client = {"bootstrap.servers": cluster.bootstrap}
    checker.create(cluster, topic, partitions, 3)
    cluster.wait_in_sync(topic)
    for node in cluster.nodes:
        values = {"share.auto.offset.reset": "earliest"} | settings
        node.admin(f"/admin/v1/groups/{topic}", body={"config": values}, method="PATCH", timeout=SECONDS)
    return client


def describe(cluster, topic):
    return json.loads(ctl(cluster, "group", "describe", topic, "-o", "json"))


def transfer(cluster, topic):
    target = next(node for node in cluster.nodes if node is not cluster.leader(topic))
    ctl(cluster, "partition", "transfer-leader", f"{topic}-0", "--to", target.id)


def test_held_jobs_stay_with_their_worker_after_a_transfer_and_can_be_accepted(cluster, topic):
    client = create(cluster, topic, NO_EXPIRY | {"share.transfer.timeout.ms": "0"})
    queues.produce(client, topic, ["held"])
    with queues.member(client, topic, [topic]) as holder:
        (held,) = until(lambda: list(holder.poll(0.1)), "a delivery", SECONDS)
        transfer(cluster, topic)
        queues.produce(client, topic, ["fresh"])
        with queues.member(client, topic, [topic]) as other:
            assert queues.work(other, 1) == ["fresh"]
        holder.acknowledge(held, queues.AcknowledgeType.ACCEPT)
        assert not any(holder.commit_sync(SECONDS).values())
    until(lambda: describe(cluster, topic).get("lag") == 0, "both jobs are finished")


def test_a_long_job_delays_a_transfer_but_does_not_stop_another_group(cluster, topic):
    client, other = create(cluster, topic, NO_EXPIRY | {"share.transfer.timeout.ms": "60000"}), f"{topic}-other"
    for node in cluster.nodes:
        values = {"share.auto.offset.reset": "earliest", "share.transfer.timeout.ms": "0"}
        node.admin(f"/admin/v1/groups/{other}", body={"config": values}, method="PATCH", timeout=SECONDS)
    queues.produce(client, topic, ["long"])
    with queues.member(client, topic, [topic]) as holder, queues.member(client, other, [topic]) as worker:
        (held,) = until(lambda: list(holder.poll(0.1)), "a delivery", SECONDS)
        assert queues.work(worker, 1) == ["long"]
        leader = cluster.leader(topic)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            # The command may time out before the transfer ends.
            pool.submit(leader.ctl, "partition", "transfer-leader", f"{topic}-0", "--to", cluster.others(leader)[0].id)
            end = time.monotonic() + 3
            while time.monotonic() < end:
                queues.produce(client, topic, ["short"])
                assert queues.work(worker, 1) == ["short"]
            assert cluster.leader(topic) is leader, "the transfer still waits for the long job"
            holder.acknowledge(held, queues.AcknowledgeType.ACCEPT)
            assert not any(holder.commit_sync(SECONDS).values())
        until(lambda: cluster.leader(topic) is not leader, "the transfer ends", SECONDS)


def test_an_idle_worker_gets_the_partition_of_a_hung_one(cluster, topic):
    client = create(cluster, topic, NO_EXPIRY, partitions=2)
    with queues.member(client, topic, [topic]) as hung, queues.member(client | {"client.id": "idle"}, topic, [topic]) as idle:

        def partition_of_hung():
            assert not queues.poll(hung) + queues.poll(idle)
            done = cluster.any_node().ctl("group", "describe", topic, "-o", "json")
            members = json.loads(done.stdout)["members_detail"] if done.returncode == 0 else []
            if [len(member["assignment"]) for member in members] == [1, 1]:
                return next(member["assignment"] for member in members if member["client_id"] != "idle")

        index = int(until(partition_of_hung, "each member has one partition", SECONDS)[0][-1])
        queues.produce(client, topic, ["fatal"], index)
        until(lambda: list(hung.poll(0.1)), "the worker holds a job", SECONDS)
        queues.produce(client, topic, ["waiting"], index)
        assert queues.work(idle, 1) == ["waiting"]


@contextlib.contextmanager
def java_worker(cluster, topic, runs):
    command = [*JAVA, cluster.bootstrap, topic, topic, "20"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        lines = (line.split() for line in process.stdout)
        reader = threading.Thread(target=lambda: runs.extend(words[1] for words in lines if words[0] == "delivered"))
        reader.start()
        try:
            yield
        finally:
            process.kill()
            reader.join()


@contextlib.contextmanager
def librdkafka_worker(cluster, topic, runs):
    stopping = threading.Event()

    def work():
        with queues.member({"bootstrap.servers": cluster.bootstrap, "max.poll.records": 20}, topic, [topic]) as member:
            while not stopping.is_set():
                with contextlib.suppress(KafkaException):
                    for record in member.poll(0.1):
                        runs.append(record.value().decode().split()[1])
                        time.sleep(0.02)
                        member.acknowledge(record, queues.AcknowledgeType.ACCEPT)
                    member.commit_sync(SECONDS)

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        stopping.set()
        thread.join()


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.timeout(600)
@pytest.mark.parametrize("drains", [True, False], ids=["drain", "stop"])
@pytest.mark.parametrize("worker", [java_worker, librdkafka_worker])
def test_a_rolling_restart_runs_no_job_twice(topic, worker, drains):
    with clusters.Cluster(3, settings=clusters.UNHURRIED | {"broker": queues.QUICK}) as cluster, contextlib.ExitStack() as stack:
        client, runs = {"bootstrap.servers": cluster.bootstrap}, [[], [], []]
        checker.create(cluster, topic, 3, 3)
        queues.configure(client, topic, {"share.auto.offset.reset": "earliest"})
        for partition in range(3):
            values = [f"work {partition}{number:05}" for number in range(20_000)]
            queues.produce(client | {"batch.num.messages": 10}, topic, values, partition)
        for own in runs:
            stack.enter_context(worker(cluster, topic, own))

        def wait_for_progress():
            before = list(map(len, runs))
            until(lambda: all(len(own) > count + 100 for own, count in zip(runs, before, strict=True)), "all work", 120)

        for node in cluster.nodes:
            wait_for_progress()
            if drains:
                ctl(cluster, "node", "drain", node.id, "--yes")
            node.stop()
            node.start()
            cluster.wait_ready(node)
            if drains:
                until(lambda node=node: node.ctl("node", "undrain", node.id).returncode == 0, "the node is undrained", SECONDS)
            cluster.wait_in_sync(topic)
        wait_for_progress()
        ctl(cluster, "group", "pause", topic, "--yes")
        until(lambda: not any(it["acquired"] for it in describe(cluster, topic)["share"]["partitions"]), "all locks end", SECONDS)
        ctl(cluster, "group", "resume", topic)
        wait_for_progress()
    counts = collections.Counter(job for own in runs for job in own)
    assert counts.total() - len(counts) == 0, f"duplicates among {len(counts)} jobs"


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_an_outage_of_two_minutes_discards_no_job_of_a_java_worker(cluster, topic, tmp_path):
    client, runs, outage = create(cluster, topic, {"share.retry.backoff.ms": "10000"}), [], tmp_path / "outage"
    outage.touch()
    queues.produce(client, topic, [f"unless {outage}"] * 3000)
    with java_worker(cluster, topic, runs):
        until(lambda: runs, "the first delivery", 90)
        time.sleep(120)
        outage.unlink()
        until(lambda: describe(cluster, topic).get("lag") == 0, "all jobs are finished", 180, pause=1)
    assert len(runs) > 6000 and describe(cluster, topic)["share"]["partitions"][0]["discarded"] == 0
