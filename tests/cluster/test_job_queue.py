"""A share group accounts for every job: under retries, quotas, compaction, transactions and failing dead letters."""

import collections
import json
import time

import cluster as clusters
import pytest
import queues
from confluent_kafka import AcknowledgeType, Consumer, Producer, TopicPartition
from queues import SECONDS
from waiting import until

ACCEPT, RELEASE, REJECT = AcknowledgeType.ACCEPT, AcknowledgeType.RELEASE, AcknowledgeType.REJECT
LETTERS = "errors.deadletterqueue.topic.name"
OPT_IN = ("--set", "errors.deadletterqueue.group.enable=true")


@pytest.fixture(scope="module")
def node():
    with clusters.Cluster(1, settings={"broker": queues.QUICK, "retention_check_interval_ms": 500}) as cluster:
        yield cluster.nodes[0]


class Queue:
    """A topic and a share group of the same name."""

    def __init__(self, node, name, settings, *flags, partitions=1):
        self.node, self.name, self.client = node, name, {"bootstrap.servers": node.address, "client.id": name}
        self.ctl("topic", "create", name, "--partitions", partitions, *flags)
        queues.configure(self.client, name, {"share.auto.offset.reset": "earliest"} | settings)

    def ctl(self, *words):
        done = self.node.ctl(*words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def describe(self, group=None):
        return json.loads(self.ctl("group", "describe", group or self.name, "-o", "json"))

    def discarded(self):
        return sum(sum(partition["discarded_total"].values()) for partition in self.describe()["share"]["partitions"])

    def put(self, values, partition=0):
        queues.produce(self.client, self.name, list(map(str, values)), partition)

    def member(self):
        return queues.member(self.client, self.name, [self.name])


def work(member, count, decide):
    """Acknowledges `count` deliveries, and returns the records of each poll."""
    polls = []

    def poll():
        polls.append(list(member.poll(0.1)))
        for record in polls[-1]:
            member.acknowledge(record, decide(record))
        assert not any(member.commit_sync(SECONDS).values())
        return sum(map(len, polls)) >= count

    until(poll, lambda: f"{count} deliveries, after {sum(map(len, polls))}", SECONDS, pause=0)
    return polls


@pytest.mark.smoke
def test_a_job_that_waits_for_its_retry_holds_up_no_other(node):
    queue = Queue(node, "retries", {"share.retry.backoff.ms": "3600000", "share.partition.max.record.locks": "100"})
    with queue.member() as member:
        queue.put(["failing"])
        queues.work(member, 1, RELEASE)
        for _ in range(3):
            queue.put(["fresh"] * 100)
            assert queues.work(member, 100) == ["fresh"] * 100
        assert " delayed " in queue.ctl("group", "describe", "retries")
        queues.configure(queue.client, "retries", {"share.retry.backoff.ms": "1"})
        assert queues.work(member, 1) == ["failing"]


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_an_outage_of_two_minutes_discards_no_job(node):
    queue, accepted = Queue(node, "outage", {"share.retry.backoff.ms": "10000"}), collections.Counter()
    queue.put(range(3000))
    end = time.monotonic() + 120
    with queue.member() as member:
        while time.monotonic() < end:
            queues.poll(member, RELEASE)
        until(lambda: accepted.update(queues.poll(member)) or len(accepted) == 3000, "all jobs are accepted", 240, pause=0)
    assert (accepted.total(), queue.discarded()) == (3000, 0)


def test_a_last_attempt_is_alone_among_all_partitions(node):
    queue = Queue(node, "poison", {"share.delivery.count.limit": "3"}, partitions=4)
    for partition in range(4):
        queue.put(range(3), partition)
    with queue.member() as member:
        polls = work(member, 36, lambda _: RELEASE)
    assert [len(poll) for poll in polls if any(record.delivery_count() == 3 for record in poll)] == [1] * 12


def test_a_lock_outlasts_the_throttle_time_of_its_fetch(node):
    queue = Queue(node, "throttled", {})
    queue.ctl("quota", "set", "--client-id", "throttled", "consumer_byte_rate=20000")
    queue.put(["x" * 500_000])
    queues.configure(queue.client, "throttled", {"share.record.lock.duration.ms": "8000"})
    with queue.member() as member:
        queues.work(member, 1)
    assert queue.describe()["lag"] == 0


def test_a_delivery_that_ends_without_a_request_has_the_current_limit(node):
    queue = Queue(node, "limit", {"share.delivery.count.limit": "2", "share.record.lock.duration.ms": "10000"})
    queue.put(["job"])
    with queue.member() as member:
        queues.work(member, 1, RELEASE)
        until(lambda: list(member.poll(0.1)), "the last delivery")
        queues.configure(queue.client, "limit", {"share.delivery.count.limit": "10"})
        until(lambda: not queue.describe()["share"]["partitions"][0]["acquired"], "the lock expires", pause=0.5)
        assert queue.discarded() == 0


def test_redeliver_reports_the_jobs_that_are_no_longer_listed(node):
    queue = Queue(node, "scattered", {})
    queue.put(range(2100))
    with queue.member() as member:
        work(member, 2100, lambda record: REJECT if record.offset() % 2 else ACCEPT)
    queue.ctl("group", "redeliver", "scattered", "scattered-0", "--offsets", "2099", "--dry-run")
    done = node.ctl("group", "redeliver", "scattered", "--yes")
    assert done.returncode == 10 and "up to 50 older records" in done.stdout


def test_a_missing_dead_letter_topic_is_reported_early_and_stops_no_job(node):
    queue = Queue(node, "mailers", {LETTERS: "dlq.mailers", "share.partition.max.record.locks": "100"})
    until(lambda: "topic 'dlq.mailers' does not exist" in node.ctl("health", "-o", "json").stdout, "a finding", 150, pause=1)
    with queue.member() as member:
        for _ in range(3):
            queue.put(range(100))
            queues.work(member, 100, REJECT)
    queue.ctl("topic", "create", "dlq.mailers", *OPT_IN)
    until(lambda: queue.discarded() == 300, "the letters are written")
    assert "dead letters of group mailers" in queue.ctl("topic", "delete", "dlq.mailers", "--dry-run")


def test_a_rejected_dead_letter_gets_no_letter_in_its_own_topic(node):
    queue = Queue(node, "dlq.loop", {LETTERS: "dlq.loop"}, *OPT_IN)
    queue.put(["job"])
    with queue.member() as member:
        queues.work(member, 1, REJECT)
    until(lambda: queue.discarded() == 1, "the job is discarded")
    assert queue.describe()["partitions"][0]["high_watermark"] == 1


def test_the_backlog_includes_a_partition_that_the_group_has_not_fetched(node):
    queue = Queue(node, "unfetched", {})
    queue.put(range(7))
    # A member fetches only while it is polled.
    with queue.member():
        until(lambda: '"lag": 7' in node.ctl("group", "describe", "unfetched", "-o", "json").stdout, "the backlog")
        assert queue.describe()["share"]["partitions"][0]["acquired"] == 0


def test_compacted_offsets_and_markers_are_no_jobs(node):
    flags = [f"--set={it}" for it in ("cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "segment.ms=100")]
    queue = Queue(node, "table", {}, *flags)
    producer = Producer(queue.client | {"transactional.id": "table", "linger.ms": 1000})
    producer.init_transactions(SECONDS)
    for keys in (["same"] * 50, ["first"] + ["same"] * 50):
        producer.begin_transaction()
        for key in keys:
            producer.produce("table", "job", key)
        producer.commit_transaction(SECONDS)
    until(lambda: queue.ctl("topic", "consume", "table", "-o", "json").count("\n") == 2, "the compaction", SECONDS, pause=0.5)
    consumer = Consumer(queue.client | {"group.id": "ordinary"})
    consumer.commit(offsets=[TopicPartition("table", 0, 1)], asynchronous=False)
    consumer.close()
    until(lambda: queue.describe("ordinary").get("first_unread_ms"), "a backlog that begins in a gap has an age")
    with queue.member() as member:
        records = until(lambda: list(member.poll(0.1)), "a delivery")
        assert queue.describe()["share"]["partitions"][0]["acquired"] == len(records) == 2
