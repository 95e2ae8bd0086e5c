"""A share group accounts for every job: under retries, quotas, compaction, transactions and failing dead letters."""

import collections
import json
import time

import cluster as clusters
import pytest
import queues
from confluent_kafka import AcknowledgeType, Consumer, KafkaException, Producer, TopicPartition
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


@pytest.mark.slow
def test_a_lock_outlasts_the_throttle_time_of_its_fetch(node):
    queue = Queue(node, "throttled", {})
    queue.ctl("quota", "set", "--client-id", "throttled", "consumer_byte_rate=20000")
    queue.put(["x" * 500_000])
    queues.configure(queue.client, "throttled", {"share.record.lock.duration.ms": "8000"})
    with queue.member() as member:
        queues.work(member, 1)
    assert queue.describe()["lag"] == 0


@pytest.mark.slow
def test_a_delivery_that_ends_without_a_request_has_the_current_limit(node):
    queue = Queue(node, "limit", {"share.delivery.count.limit": "2", "share.record.lock.duration.ms": "10000"})
    queue.put(["job"])
    with queue.member() as member:
        queues.work(member, 1, RELEASE)
        until(lambda: list(member.poll(0.1)), "the last delivery")
        queues.configure(queue.client, "limit", {"share.delivery.count.limit": "10"})
        until(lambda: not queue.describe()["share"]["partitions"][0]["acquired"], "the lock expires", pause=0.5)
        assert queue.discarded() == 0


@pytest.mark.slow
def test_redeliver_reports_the_jobs_that_are_no_longer_listed_and_their_letters_bring_them_back(node):
    queue = Queue(node, "scattered", {LETTERS: "dlq.scattered"})
    queue.ctl("topic", "create", "dlq.scattered", *OPT_IN)
    queue.put(range(20_100))
    with queue.member() as member:
        work(member, 20_100, lambda record: REJECT if record.offset() % 2 else ACCEPT)
        until(lambda: queue.discarded() == 10_050, "the letters are written", SECONDS)
        queue.ctl("group", "redeliver", "scattered", "scattered-0", "--offsets", "20099", "--dry-run")
        done = node.ctl("group", "redeliver", "scattered", "--yes")
        assert done.returncode == 10 and "up to 50 older records" in done.stdout
        assert sorted(map(int, queues.work(member, 10_000))) == list(range(101, 20_100, 2))
        oldest = ("group", "redeliver", "scattered", "scattered-0", "--offsets", "0-99", "--dead-letters", "--yes")
        assert node.ctl(*oldest).returncode == 10
        queue.ctl(*oldest, "--include-unlisted")
        assert queues.work(member, 50) == list(map(str, range(1, 100, 2)))


@pytest.mark.smoke
def test_dead_letters_go_back_to_their_group_once(node):
    queue = Queue(node, "returned", {LETTERS: "dlq.returned", "errors.deadletterqueue.copy.record.enable": "true"})
    queue.ctl("topic", "create", "dlq.returned", *OPT_IN)

    def send_back(*flags):
        done = node.ctl("group", "redeliver", "returned", "--dead-letters", "--yes", "-o", "json", *flags)
        summary = json.loads(done.stdout)
        return done.returncode, {name: summary[name] for name in ("redelivered", "republished", "deleted") if summary[name]}

    queue.put(["expired", "kept"])
    with queue.member() as member:
        queues.work(member, 2, REJECT)
        until(lambda: queue.discarded() == 2, "the letters are written")
        queue.ctl("topic", "trim", "returned", "--before-offset", "1", "--yes")
        assert send_back("--cause", "delivery_limit") == (0, {})
        assert send_back("--republish", "--dry-run") == (0, {"redelivered": 1, "republished": 1})
        assert send_back() == (10, {"redelivered": 1, "deleted": 1})
        assert queues.work(member, 1) == ["kept"]
        assert send_back("--republish") == (0, {"republished": 1})
        assert queues.work(member, 1) == ["expired"]
        assert send_back("--republish") == (0, {})
    assert "__dlq" not in queue.ctl("topic", "consume", "returned", "-o", "json")


def test_a_change_that_makes_a_dead_letter_topic_unusable_gets_a_warning(node):
    queue = Queue(node, "warned", {})
    assert "does not exist" in queue.ctl("group", "alter", "warned", "--set", f"{LETTERS}=dlq.warned")
    queue.ctl("topic", "create", "dlq.warned", *OPT_IN)
    assert "Warning" not in queue.ctl("group", "alter", "warned", "--set", "share.retry.backoff.ms=10s")
    for setting in ("cleanup.policy=compact", "errors.deadletterqueue.group.enable=false", "max.message.bytes=100"):
        text = queue.ctl("topic", "alter", "dlq.warned", "--set", setting, "--dry-run")
        assert "group warned cannot keep dead letters" in " ".join(text.split())


def test_a_loop_through_two_groups_is_rejected_or_ends(node):
    ping, pong = Queue(node, "dlq.ping", {LETTERS: "dlq.pong"}, *OPT_IN), Queue(node, "dlq.pong", {LETTERS: "dlq.ping"}, *OPT_IN)
    with ping.member() as first, pong.member() as second:
        for queue, member in ((ping, first), (pong, second)):
            queue.put(["good"])
            queues.work(member, 1)
        ping.put(["bad"])
        queues.work(first, 1, REJECT)
        until(lambda: ping.discarded() == 1, "the job is discarded")
    assert pong.describe()["partitions"][0]["high_watermark"] == 1
    pong.ctl("group", "alter", "dlq.pong", "--unset", LETTERS)
    assert "would return to the group" in node.ctl("group", "alter", "dlq.pong", "--set", f"{LETTERS}=dlq.ping").stderr
    with pytest.raises(KafkaException, match="would return to the group"):
        queues.configure(pong.client, "dlq.pong", {LETTERS: "dlq.ping"})


def test_the_backlog_a_skip_and_a_copy_count_records(node):
    queue = Queue(node, "counted", {"share.isolation.level": "read_committed", "share.retry.backoff.ms": "3600000"})
    producer = Producer(queue.client | {"transactional.id": "counted"})
    producer.init_transactions(SECONDS)

    def put(*ends):
        for end in ends:
            producer.begin_transaction()
            producer.produce("counted", "job")
            assert producer.flush(SECONDS) == 0
            end(SECONDS)

    put(*[producer.commit_transaction] * 3)
    with queue.member() as member:
        work(member, 3, lambda record: ACCEPT if record.offset() else RELEASE)
    put(*[producer.commit_transaction, producer.abort_transaction] * 4)
    until(lambda: queue.describe()["lag"] == 5, "the backlog has one delayed job and four committed ones")
    copy = ("group", "copy-offsets", "counted", "copy", "--dry-run")
    assert json.loads(queue.node.ctl(*copy, "-o", "json").stdout)["repeated"] == 2
    preview = queue.node.ctl(*copy)
    assert preview.returncode == 10 and "gets 2 records that the source has finished" in preview.stdout
    queue.ctl("group", "skip", "counted", "counted-0", "--through", "20", "--yes")
    assert (queue.discarded(), queue.describe()["lag"]) == (5, 0)
    assert "5 records" in queue.ctl("group", "redeliver", "counted", "--yes")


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
        until(lambda: '"lag": 2,' in node.ctl("group", "describe", "table", "-o", "json").stdout, "a backlog of two jobs")
        records = until(lambda: list(member.poll(0.1)), "a delivery")
        assert queue.describe()["share"]["partitions"][0]["acquired"] == len(records) == 2
