"""Share groups with real clients: each record is accepted, rejected or over its limit, whatever happens to the partition.

A worker does what a record's value says. It rejects `reject`, always releases `poison`, releases `retry` once, stops working
at the first delivery of `hang`, and accepts everything else."""

import contextlib
import subprocess
import threading

import checker
import clients
import cluster as clusters
import messages
import pytest
import s3
import wire
from confluent_kafka import Producer
from waiting import until

FRANZ_GO = [clients.TESTS / ".deps" / "share-worker"]
JAVA = [clients.TESTS / "clients" / "java" / name for name in ("run", "ShareWorker.java")]
BOTH = [pytest.param(FRANZ_GO, id="franz-go"), pytest.param(JAVA, id="java", marks=pytest.mark.slow)]
GROUP_RESOURCE = 32
# No lock expires unless a test shortens it.
SETTINGS = {
    "share.auto.offset.reset": "earliest",
    "share.heartbeat.interval.ms": "100",
    "share.assignment.interval.ms": "0",
    "share.record.lock.duration.ms": "600000",
}


@pytest.fixture(scope="module")
def cluster():
    """A cluster of its own, because abandoned queues would appear in the health and the group lists of other tests."""
    settings = clusters.UNHURRIED | {"broker": {"offsets_topic_num_partitions": 1}}
    with clusters.Cluster(3, settings=settings) as running:
        yield running


class Worker(contextlib.AbstractContextManager):
    """A member of the group that is named like its topic. Its lists have pairs of offset and delivery count."""

    def __init__(self, cluster, topic, client=FRANZ_GO, max_records=50):
        self.delivered, self.confirmed = [], []
        command = [*client, cluster.bootstrap, topic, topic, str(max_records)]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            event, offset, count = line.split()
            getattr(self, event).append((int(offset), int(count)))

    def __exit__(self, *_):
        self.process.kill()
        self.reader.join()
        self.process.communicate()

    def wait_confirmed(self, offset):
        until(lambda: offset in dict(self.confirmed), lambda: f"{offset} is confirmed after {self.delivered[-5:]}", 90)


def configure(cluster, group, settings):
    """Changes the settings through every node, so that each has applied them."""
    configs = [{"name": name, "config_operation": 0, "value": value} for name, value in settings.items()]
    resource = {"resource_type": GROUP_RESOURCE, "resource_name": group, "configs": configs}
    for node in cluster.nodes:
        with messages.Connection(node.address) as connection:
            response = connection.ask("IncrementalAlterConfigs", 1, resources=[resource])["responses"][0]
            assert response["error_code"] == 0, response


def create_queue(cluster, topic, settings=None, config=None):
    checker.create(cluster, topic, 1, min(3, len(cluster.nodes)), config)
    configure(cluster, topic, SETTINGS | (settings or {}))


def produce(cluster, topic, values, keys=None):
    errors = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    producer.list_topics(topic, timeout=30)
    for index, value in enumerate(values):
        producer.produce(topic, value, keys and keys[index], on_delivery=lambda error, _: error and errors.append(error))
    assert producer.flush(60) == 0 and not errors


def once(offsets):
    return [(offset, 1) for offset in offsets]


@pytest.mark.parametrize("client", BOTH)
def test_records_are_accepted_retried_rejected_or_discarded_at_the_limit(cluster, topic, client):
    create_queue(cluster, topic, {"share.delivery.count.limit": "3", "share.partition.max.record.locks": "100"})
    produce(cluster, topic, ["retry", "reject", "poison"] + ["job"] * 297)
    with Worker(cluster, topic, client) as worker:
        worker.wait_confirmed(299)  # beyond the first window, so the first three are finished
    assert sorted(worker.delivered) == sorted([*once(range(300)), (0, 2), (2, 2), (2, 3)])
    assert sorted(worker.confirmed) == [(0, 2), *once(range(3, 300))]


def test_workers_share_one_partition_and_take_over_the_record_of_one_that_dies(cluster, topic):
    create_queue(cluster, topic)
    produce(cluster, topic, ["hang"])
    with contextlib.ExitStack() as stack:
        hanging = stack.enter_context(Worker(cluster, topic, max_records=1))
        until(lambda: hanging.delivered, "the first worker holds the record")
        workers = [stack.enter_context(Worker(cluster, topic, max_records=1)) for _ in range(3)]
        end = 1

        def all_work():
            nonlocal end
            produce(cluster, topic, ["job"] * 5)
            end += 5
            return all(worker.confirmed for worker in workers)

        until(all_work, "every worker gets records")
        assert all(0 not in dict(worker.delivered) for worker in workers)
        hanging.process.kill()
        until(lambda: sum(len(worker.confirmed) for worker in workers) >= end, "all records are confirmed")
    deliveries = sorted(delivery for worker in workers for delivery in worker.delivered)
    assert deliveries[0] == (0, 2) and [offset for offset, _ in deliveries] == list(range(end))


@pytest.mark.slow
def test_a_record_is_delivered_again_when_its_lock_expires(cluster, topic):
    create_queue(cluster, topic, {"share.record.lock.duration.ms": "2000"})
    produce(cluster, topic, ["hang"])
    with Worker(cluster, topic, JAVA) as hanging:
        until(lambda: hanging.delivered, "the first worker holds the record", 90)
        with Worker(cluster, topic) as worker:
            worker.wait_confirmed(0)
    assert worker.delivered[0][1] > 1


@pytest.mark.parametrize("client", BOTH)
def test_a_group_that_reads_committed_records_skips_aborted_ones(cluster, topic, client):
    create_queue(cluster, topic, {"share.isolation.level": "read_committed", "share.partition.max.record.locks": "100"})
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": topic})
    producer.list_topics(topic, timeout=30)
    producer.init_transactions(30)
    with Worker(cluster, topic, client) as worker:
        for end in (producer.commit_transaction, producer.abort_transaction, producer.commit_transaction):
            producer.begin_transaction()
            for _ in range(150):
                producer.produce(topic, "job")
            assert producer.flush(30) == 0
            end(30)
        worker.wait_confirmed(451)
    assert worker.delivered == once([*range(150), *range(302, 452)])


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.timeout(300)
@pytest.mark.parametrize("client", BOTH)
def test_confirmed_records_are_not_delivered_again_after_failures_and_a_move(four, topic, client):
    create_queue(four, topic, {"share.partition.max.record.locks": "100", "share.record.lock.duration.ms": "5000"})

    def restart(nodes):
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()
        four.wait_ready(*nodes)

    def move_to_the_spare_node():
        spare = [node.id for node in four.nodes if node.id not in four.replicas(topic, 0)]
        four.move(topic, 0, spare)
        four.wait_moved(topic, 0, spare)

    faults = [lambda: restart([four.leader(topic)]), lambda: restart(four.nodes), move_to_the_spare_node]
    with Worker(four, topic, client, max_records=2) as worker:
        for step, fault in enumerate(faults):
            produce(four, topic, ["job"] * 500)
            until(lambda first=step * 500: max(dict(worker.confirmed), default=-1) >= first, "new records are accepted", 90)
            fault()
        produce(four, topic, ["job"] * 200)
        until(lambda: len(dict(worker.delivered)) == 1700, "all records are delivered", 90)
    assert len(dict(worker.confirmed)) == len(worker.confirmed) > 1500


@pytest.mark.slow
@pytest.mark.kills
def test_a_backlog_is_delivered_from_the_object_store(topic):
    settings = clusters.merged(clusters.SMALL_FILES, {"retention_check_interval_ms": 500})
    with s3.Store() as store, clusters.Cluster(1, settings=clusters.merged(settings, store.settings)) as cluster:
        create_queue(cluster, topic, config={"remote.storage.enable": "true", "local.retention.bytes": "100000"})
        produce(cluster, topic, ["x" * 8192] * 3000)
        with wire.Connection(cluster.node(1).address) as connection:
            until(lambda: connection.local_log_start(topic, 0) > 0, "records are only in the object store", 60)
        with Worker(cluster, topic) as worker:
            worker.wait_confirmed(2999)
    assert worker.delivered == once(range(3000))


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.parametrize("client", BOTH)
def test_the_gaps_of_a_compacted_topic_do_not_hold_up_the_window(topic, client):
    config = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "segment.ms": "100"}
    with clusters.Cluster(1, settings={"retention_check_interval_ms": 500}) as cluster:
        create_queue(cluster, topic, {"share.partition.max.record.locks": "100"}, config)
        for keys in (["same"] * 300, ["first"] + ["same"] * 299, ["same"] * 300):
            produce(cluster, topic, ["job"] * 300, keys)
        read = ["kcat", "-b", cluster.bootstrap, "-C", "-t", topic, "-e", "-q", "-f", "%o "]
        until(lambda: subprocess.check_output(read, timeout=30) == b"300 899 ", "the topic is compacted", 60)
        with Worker(cluster, topic, client) as worker:
            worker.wait_confirmed(899)
    assert worker.delivered == once([300, 899])
