"""Two healthy nodes keep serving while the third has a lasting fault, and faults that all nodes share change no leader.

The faulty node leads a partition and the metadata, and coordinates the consumer group and the transactions.
"""

import concurrent.futures
import contextlib
import itertools
import os
import threading
import time

import checker
import cluster as clusters
import faults
import hosts
import pytest
import wire
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from marks import fails_writes
from primitives import string
from transactional import answer, offsets_by
from waiting import until

pytestmark = [fails_writes, pytest.mark.root, pytest.mark.kills, pytest.mark.timeout(300)]

PARTITIONS = 3
SETTINGS = {"leader_rebalance_after_ms": 500}
FIND_COORDINATOR, GROUP, TRANSACTION = 10, 0, 1
OVERLOAD_SECONDS = int(os.environ.get("CHRONIK_OVERLOAD_SECONDS", "60"))
MAX_DISK_USE = 10 << 30


def cut(port, inbound=False, outbound=False):
    def fault(node, others):
        connections = [(other, node) for other in others if inbound] + [(node, other) for other in others if outbound]
        return faults.cut_port(port, connections)

    return fault, f"{port}_port_unreachable"


# Each fault, and the finding that must name its node.
FAULTS = {
    "stalled-disk": (lambda node, _: faults.stalled_disks(node), "disk_stalled"),
    # An SSD takes about 0.5 ms, and a hard disk 10 ms.
    "slow-ssd": (lambda node, _: faults.slow_disks(node, millis=50), "disk_slow"),
    "slow-hard-disk": (lambda node, _: faults.slow_disks(node, millis=1000), "disk_slow"),
    "full-disk": (lambda node, _: faults.full_disk(node), "records_refused"),
    "wal-in": cut("wal", inbound=True),
    "wal-out": cut("wal", outbound=True),
    "wal-both": cut("wal", inbound=True, outbound=True),
    "raft-in": cut("raft", inbound=True),
    "raft-out": cut("raft", outbound=True),
    "raft-both": cut("raft", inbound=True, outbound=True),
}


def named_by(node, code):
    findings = node.admin("/admin/v1/health", timeout=30)["findings"]
    return [name.split(":")[0] for finding in findings if finding["code"] == code for name in finding["objects"]]


def create(cluster, topic):
    """Creates a topic of which each node leads one partition."""
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    replicas = [cluster.ids[index:] + cluster.ids[:index] for index in range(PARTITIONS)]
    admin.create_topics([NewTopic(topic, PARTITIONS, replica_assignment=replicas)])[topic].result(60)
    until(lambda: {at.leader for at in cluster.wait_in_sync(topic).values()} == set(cluster.ids), f"all nodes lead {topic}")
    return topic


def find_coordinator(node, kind, key):
    """Returns the id that the node names, or -1."""
    with wire.Connection(node.address) as connection:
        response = connection.call(FIND_COORDINATOR, 1, string(key) + bytes([kind]))
    _throttle, _error, _message = response.i32(), response.i16(), response.string()
    return response.i32()


def key_coordinated_by(node, kind, prefix):
    keys = (f"{prefix}-{number}" for number in itertools.count())

    def next_key():
        key = next(keys)
        return find_coordinator(node, kind, key) == node.id and key

    return until(next_key, f"{node} is a coordinator", 60)


class Clients:
    """Repeats each kind of operation in a thread, with librdkafka's default timeouts, and records when each one ends."""

    def __init__(self, cluster, topic, coordinator):
        self.topic, self.output = topic, create(cluster, f"{topic}-output")
        self.admin_node = cluster.others(coordinator)[0]
        settings = {"bootstrap.servers": cluster.bootstrap, "log_level": 2}
        group = settings | {"group.id": key_coordinated_by(coordinator, GROUP, topic), "enable.auto.commit": False}
        self.producer = Producer(settings | {"enable.idempotence": True})
        self.transactional = Producer(settings | {"transactional.id": key_coordinated_by(coordinator, TRANSACTION, topic)})
        self.transactional.init_transactions(60)
        self.committer, self.reader = Consumer(group), Consumer(group)
        self.reader.assign([TopicPartition(topic, index, 0) for index in range(PARTITIONS)])
        self.ends = {operation: [] for operation in ("produce", "fetch", "commit", "transaction", "metadata")}
        self.stop, self.threads = threading.Event(), concurrent.futures.ThreadPoolExecutor(len(self.ends))

    def __enter__(self):
        self.running = [self.threads.submit(self.repeat, operation) for operation in self.ends]
        return self

    def __exit__(self, failure, *_):
        self.stop.set()
        self.threads.shutdown()
        # The coordinator may still be returning to the recovered node, and librdkafka passes NOT_COORDINATOR on.
        committed = answer(lambda: offsets_by(self.committer, self.topic, 1, 30), "the coordinator returns the offset")
        self.committer.close()
        self.reader.close()
        if failure is None:
            self.raise_errors()
            assert committed == [len(self.ends["commit"])]

    def raise_errors(self):
        for thread in filter(concurrent.futures.Future.done, self.running):
            thread.result()

    def repeat(self, operation):
        while not self.stop.wait(0.05):
            getattr(self, operation)(len(self.ends[operation]) + 1)
            self.ends[operation].append(time.monotonic())

    def send(self, producer):
        errors = []
        for index in range(PARTITIONS):
            producer.produce(self.output, b"record", partition=index, on_delivery=lambda error, _: errors.append(error))
        producer.flush(60)
        assert errors == [None] * PARTITIONS

    def produce(self, _):
        self.send(self.producer)

    def fetch(self, _):
        """Reads a record of each partition that was produced after this call."""
        began_ms, missing = time.time() * 1000, set(range(PARTITIONS))
        while missing and not self.stop.is_set():
            records = [record for record in self.reader.consume(10_000, 0.05) if not record.error()]
            missing -= {record.partition() for record in records if record.timestamp()[1] >= began_ms}

    def commit(self, number):
        def is_committed():
            # librdkafka leaves further retries to the application.
            with contextlib.suppress(KafkaException):
                return not self.committer.commit(offsets=[TopicPartition(self.topic, 0, number)], asynchronous=False)[0].error

        until(is_committed, "the offset is committed", 60)

    def transaction(self, _):
        self.transactional.begin_transaction()
        self.send(self.transactional)
        self.transactional.commit_transaction(60)

    def metadata(self, number):
        change = {"config": {"max.message.bytes": str(1_000_000 + number)}}
        self.admin_node.admin(f"/admin/v1/topics/{self.output}", body=change, method="PATCH", timeout=60)
        self.stop.wait(0.2)

    def wait_for_all(self):
        """Waits until an operation of each kind has begun and ended."""
        goals = {operation: len(ends) + 2 for operation, ends in self.ends.items()}

        def waiting():
            self.raise_errors()
            return [operation for operation, goal in goals.items() if len(self.ends[operation]) < goal]

        until(lambda: not waiting(), lambda: f"these operations complete: {waiting()}")

    def longest_pauses(self, since):
        def longest(ends):
            return max(b - a for a, b in itertools.pairwise([since, *(end for end in ends if end > since)]))

        return {operation: round(longest(ends), 1) for operation, ends in self.ends.items()}


def pauses_during(name, cluster, topic):
    """Returns the longest pause of each kind of operation while the fault lasts, and checks that nothing is lost."""
    fault, code = FAULTS[name]
    create(cluster, topic)
    node = cluster.metadata_leader()
    healthy = cluster.others(node)[0]

    def leads():
        return any(partition.leader == node.id for partition in cluster.partitions(topic, ask=healthy).values())

    with checker.Load(cluster, topic, PARTITIONS) as load, Clients(cluster, topic, node) as clients:
        clients.wait_for_all()
        began = time.monotonic()
        with fault(node, cluster.others(node)):
            until(lambda: named_by(healthy, code) == [f"node {node.id}"], f"health reports {code} for {node}", pause=0.5)
            until(lambda: not leads(), f"{node} no longer leads")
            clients.wait_for_all()
            pauses = clients.longest_pauses(began)
        until(lambda: not named_by(healthy, code), "the finding ends", pause=0.5)
        until(leads, f"{node} leads again", 60)
        clients.wait_for_all()
    print(f"{name}: {checker.verify(load)} records; longest pauses in seconds: {pauses}")
    return pauses


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["stalled-disk", "wal-both"])
def test_clients_continue_while_a_node_has_a_fault(fault, topic):
    with faults.cluster(SETTINGS) as cluster:
        pauses_during(fault, cluster, topic)


@pytest.mark.slow
@pytest.mark.alone
@pytest.mark.parametrize("threads", [2, 4])
@pytest.mark.parametrize("fault", FAULTS)
def test_clients_resume_within_five_seconds(fault, threads, topic):
    with faults.cluster(SETTINGS, threads) as cluster:
        assert max(pauses_during(fault, cluster, topic).values()) < 5


def test_a_node_with_a_full_disk_transfers_its_leaderships_to_drained_nodes(topic):
    with faults.cluster(SETTINGS) as cluster:
        create(cluster, topic)
        node, *others = cluster.nodes

        def leaders():
            return {partition.leader for partition in cluster.partitions(topic).values()}

        for other in others:
            node.admin(f"/admin/v1/nodes/{other.id}/drain", body={})
        until(lambda: leaders() == {node.id}, f"{node} leads every partition")
        with faults.full_disk(node):
            until(lambda: leaders() <= {other.id for other in others}, "the drained nodes lead")
        until(lambda: leaders() == {node.id}, f"{node} leads again")


def test_an_isolated_node_sends_clients_to_the_nodes_that_may_be_the_coordinator(topic):
    with hosts.cluster() as cluster:
        node, *others = cluster.nodes
        group = key_coordinated_by(node, GROUP, topic)
        with hosts.cut_off(cluster, node):
            expected = {other.id for other in others}
            until(lambda: {find_coordinator(node, GROUP, group) for _ in others} == expected, "it names the others in turn")


@pytest.mark.slow
def test_calls_pass_through_a_third_node_when_two_cannot_reach_each_other(topic):
    with faults.cluster(SETTINGS) as cluster:
        create(cluster, topic)
        node = cluster.metadata_leader()
        other, third = cluster.others(node)
        with (
            checker.Load(cluster, topic, PARTITIONS),
            Clients(cluster, topic, node) as clients,
            node.network.cut([(node, other), (other, node)]),
        ):
            until(lambda: named_by(third, "raft_port_unreachable"), "health reports the cut", pause=0.5)
            until(lambda: cluster.metadata_leader() is third, "the node that reaches both leads the metadata")
            clients.wait_for_all()


def bytes_on_disk(node):
    total = 0
    for path in node.data.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def terms(cluster):
    """The leader and term of every Raft group."""
    groups = cluster.request("/admin/v1/raft?limit=1000")["groups"]
    return {group["name"]: (group["leader"], group["term"]) for group in groups}


@pytest.mark.slow
@pytest.mark.alone
@pytest.mark.parametrize("threads", [2, 4])
def test_a_stall_of_all_disks_changes_no_leader(threads, topic):
    with faults.cluster({"auto_leader_rebalance": False}, threads) as cluster:
        checker.create(cluster, topic, PARTITIONS)
        node = cluster.nodes[0]
        with checker.Load(cluster, topic, PARTITIONS) as load:
            load.wait_for_more(3000)
            before = terms(cluster)
            with faults.stalled_disks(*cluster.nodes):
                until(lambda: len(named_by(node, "disk_stalled")) == 3, "health reports all nodes", pause=0.5)
                assert f"{topic}-0" in named_by(node, "blocked_partitions")
                goal = sum(load.sent) + 12_000
                until(lambda: sum(load.sent) > goal, "the stall outlasts every timeout", 60)
            load.wait_for_every_partition()
            load.wait_for_more(5000)
        assert before.items() <= terms(cluster).items()
        checker.verify(load)


@pytest.mark.slow
@pytest.mark.alone
@pytest.mark.timeout(OVERLOAD_SECONDS + 300)
@pytest.mark.parametrize("threads", [2, 4])
def test_overload_changes_no_leader(threads, topic):
    """Producers keep their queues full, with large batches for a few partitions and small ones for many."""
    settings = {"auto_leader_rebalance": False, "retention_check_interval_ms": 2000}
    with clusters.Cluster(3, settings=settings, threads=threads) as cluster:
        loads = [(f"{topic}-large", 6, 100_000), (f"{topic}-small", 300, 200)]
        for name, partitions, _ in loads:
            checker.create(cluster, name, partitions, config={"retention.bytes": (300 << 20) // partitions})
        cluster.wait_settled()
        before, end, stop = terms(cluster), time.monotonic() + OVERLOAD_SECONDS, threading.Event()

        def flood(name, partitions, size):
            limits = {"queue.buffering.max.kbytes": 256 << 10, "linger.ms": 0, "log_level": 2}
            producer, value, sent, waits = Producer({"bootstrap.servers": cluster.bootstrap, **limits}), bytes(size), 0, 0
            while not stop.is_set():
                try:
                    producer.produce(name, value, partition=sent % partitions)
                    sent += 1
                except BufferError:
                    waits += 1
                    producer.poll(0.05)
            assert producer.flush(120) == 0
            return sent * size, waits

        with concurrent.futures.ThreadPoolExecutor() as producers:
            floods, disk_use = producers.map(lambda load: flood(*load), loads * 2), 0
            try:
                while time.monotonic() < end and disk_use < MAX_DISK_USE:
                    time.sleep(2)
                    disk_use = max(disk_use, *map(bytes_on_disk, cluster.nodes))
            finally:
                stop.set()
            sizes, waits = zip(*floods, strict=True)
        print(f"{sum(sizes) / OVERLOAD_SECONDS / 1e6:.0f} MB/s for {OVERLOAD_SECONDS} s; at most {disk_use >> 20} MiB on a node")
        assert disk_use < MAX_DISK_USE, "expired records leave the disk more slowly than new ones arrive"
        assert all(waits), "the cluster kept up with a producer"
        assert before.items() <= terms(cluster).items()
