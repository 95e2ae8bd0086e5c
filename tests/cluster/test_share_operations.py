"""The `group` commands, health, metrics and dead letters of share groups, with librdkafka's share consumer."""

import json
import os

import checker
import cluster as clusters
import linking
import pytest
from cluster import until
from confluent_kafka import AcknowledgeType, Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from sessions import ask, keep, literals, prompt, session

SECONDS = 60
BROKER = {
    "offsets_topic_num_partitions": 1,
    "group_share_assignment_interval_ms": 0,
    "group_share_heartbeat_interval_ms": 500,
    "group_share_delivery_count_limit": 2,
    "group_share_partition_max_record_locks": 100,
    "group_share_record_lock_duration_ms": 600_000,
}
OPT_IN = "errors.deadletterqueue.group.enable"
DEAD_LETTER_TOPIC = "errors.deadletterqueue.topic.name"


@pytest.fixture(scope="module")
def nodes():
    with clusters.Cluster(3, settings=clusters.UNHURRIED | {"broker": BROKER}) as running:
        yield running


class Queue:
    """A topic of one partition, and a share group with the same name."""

    def __init__(self, cluster, name, settings=None):
        self.cluster, self.name = cluster, name
        checker.create(cluster, name)
        self.configure({"share.auto.offset.reset": "earliest"} | (settings or {}))

    def configure(self, settings):
        admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap})
        entries = [ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET) for name, value in settings.items()]
        resource = ConfigResource(ResourceType.GROUP, self.name, incremental_configs=entries)
        admin.incremental_alter_configs([resource])[resource].result(SECONDS)
        # A node that knows a later topic has also applied the settings.
        checker.create(self.cluster, f"barrier-{os.urandom(4).hex()}")

    def produce(self, values):
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "enable.idempotence": True, "batch.num.messages": 10})
        for value in values:
            producer.produce(self.name, value, key="k", headers={"trace": "t"})
        assert producer.flush(SECONDS) == 0

    def member(self, client_id="worker"):
        settings = {"group.id": self.name, "client.id": client_id, "share.acknowledgement.mode": "explicit"}
        consumer = ShareConsumer({"bootstrap.servers": self.cluster.bootstrap, "fetch.wait.max.ms": 50} | settings)
        consumer.subscribe([self.name])
        return consumer

    def ctl(self, *arguments):
        done = self.cluster.any_node().ctl(*arguments)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def group(self, command, *flags):
        return json.loads(self.ctl("group", command, self.name, *flags, "-o", "json"))

    def rejection(self, command, *flags, group=None):
        done = self.cluster.any_node().ctl("group", command, group or self.name, *flags, "--yes", "-o", "json")
        return json.loads(done.stderr)["problem"]["code"]

    def state(self):
        return self.group("describe")["share"]["partitions"][0]

    def discarded(self, *flags):
        ranges = self.group("discarded", *flags)["ranges"]
        return {offset: it["cause"] for it in ranges for offset in range(it["first_offset"], it["last_offset"] + 1)}

    def letters(self):
        lines = self.ctl("topic", "consume", f"dlq.{self.name}", "-o", "json").splitlines()
        return [(it["value"], {header["key"]: header["value"] for header in it["headers"]}) for it in map(json.loads, lines)]

    def has_metric(self, name, value, labels=""):
        line = f'chronik_{name}{{group="{self.name}",topic="{self.name}"{labels}}} {value}\n'
        return any(line in node.admin("/metrics", key=None) for node in self.cluster.answering)

    def finding(self, code):
        findings = self.cluster.any_node().admin("/admin/v1/health")["findings"]
        return [name for it in findings if it["code"] == code for name in it["objects"] if name.startswith(f"group {self.name}:")]


def work(member, count, reject=(), release=()):
    """Acknowledges `count` deliveries, and returns their offsets and delivery counts."""
    outcomes = dict.fromkeys(reject, AcknowledgeType.REJECT) | dict.fromkeys(release, AcknowledgeType.RELEASE)
    deliveries = []

    def poll():
        for message in member.poll(0.1):
            deliveries.append((message.offset(), message.delivery_count()))
            member.acknowledge(message, outcomes.get(message.offset(), AcknowledgeType.ACCEPT))
        assert not any(member.commit_sync(SECONDS).values())
        return len(deliveries) >= count

    until(poll, lambda: f"{count} deliveries: {deliveries}", SECONDS, pause=0)
    return sorted(deliveries)


def block_window(queue, slow, quick):
    """The slow member holds the next record, the quick one finishes the rest of the window, and five records wait."""
    queue.produce(["poison"])
    until(lambda: len(slow.poll(0.1)), "the slow member has a record", SECONDS)
    queue.produce(["job"] * 99)
    work(quick, 99)
    queue.produce(["job"] * 5)


@session("group discarded", "group redeliver")
def test_discarded_records_are_listed_read_and_redelivered(nodes, tmp_path):
    queue = Queue(nodes, "jobs")
    queue.produce(f"job {number}" for number in range(6))
    with queue.member() as member, prompt(nodes, tmp_path) as terminal:
        work(member, 7, reject=(1, 2), release=(4,))
        assert queue.discarded() == {1: "rejected", 2: "rejected", 4: "delivery_limit"}
        assert queue.discarded("jobs-0", "--offsets", "2-9", "--cause", "rejected") == {2: "rejected"}
        shots = [ask(terminal, "group discarded jobs"), ask(terminal, "group discarded jobs --format value")]
        keep("group discarded", shots, literals(nodes, tmp_path))
        until(lambda: queue.has_metric("share_group_discarded_records_total", 2, ',cause="rejected"'), "the metric counts them")

        queue.ctl("topic", "trim", "jobs", "--before-offset", "2", "--yes")
        plan = ask(terminal, "group redeliver jobs --dry-run")
        assert len(queue.discarded()) == 3
        terminal.begin("chronikctl group redeliver jobs --reason fixed")
        terminal.answer("Continue? [y/N]", "y")
        keep("group redeliver", [plan, terminal.shot()], literals(nodes, tmp_path))
        assert work(member, 2) == [(2, 1), (4, 1)]
    assert queue.discarded() == {1: "rejected"}
    deleted = nodes.any_node().ctl("group", "discarded", "jobs", "--records")
    assert (deleted.returncode, deleted.stdout) == (10, "")
    until(lambda: "2 records at 2, 4" in queue.ctl("audit", "-o", "json"), "the audit log has the offsets")
    assert queue.rejection("redeliver", "--topic", checker.create(nodes, "other")) == "not_subscribed"


@session("group alter")
def test_settings_are_changed_in_a_terminal(nodes, tmp_path):
    with prompt(nodes, tmp_path) as terminal:
        shots = [
            ask(terminal, "group alter mailers --set share.retry.backoff.ms=10s"),
            ask(terminal, f"group alter mailers --set {DEAD_LETTER_TOPIC}=dlq.mail --dry-run"),
        ]
        keep("group alter", shots, literals(nodes, tmp_path))


@pytest.mark.smoke
def test_every_group_command_acts_on_a_share_group(nodes, topic):
    queue = Queue(nodes, topic)
    with queue.member("slow") as slow, queue.member() as quick:
        block_window(queue, slow, quick)
        described = queue.group("describe")
        (holder,) = (it["member_id"] for it in described["members_detail"] if it["client_id"] == "slow")
        (state,) = described["share"]["partitions"]
        assert (described["lag"], state["window_full"], state["acquired"]) == (6, True, 1)
        assert [(it["last_offset"], it["member_id"], it["delivery_count"]) for it in state["in_flight"]] == [(0, holder, 1)]
        assert topic in json.loads(queue.ctl("group", "list", "-o", "json"))["share_groups"]
        preview = json.loads(queue.ctl("topic", "delete", topic, "--dry-run", "-o", "json"))
        assert [it["group"] for it in preview["effect"]["groups"]] == [topic]
        assert queue.rejection("delete") == queue.rejection("reset-offsets", "--to-latest") == "group_not_empty"

        assert queue.group("skip", f"{topic}-0", "--through", "101", "--dry-run")["changes"][0]["skipped"] == 3
        queue.group("skip", f"{topic}-0", "--yes")
        assert queue.discarded() == {0: "skipped"}
        assert work(quick, 5) == [(offset, 1) for offset in range(100, 105)]

        assert queue.group("pause", "--yes")["all"]
        queue.group("reset-offsets", "--shift-by", "-2", "--live", "--yes")
        assert not len(quick.poll(0.1))
        described = queue.group("describe")
        assert (described["state"], described["lag"], described["share"]["partitions"][0]["acquired"]) == ("Paused", 2, 0)
        queue.group("resume")
        assert work(quick, 2) == [(103, 1), (104, 1)]

    until(lambda: queue.group("describe")["members"] == 0, "the members have left", SECONDS)
    queue.group("reset-offsets", "--to-offset", "50", "--yes")
    queue.ctl("group", "reset-offsets", "classic", "--topic", topic, "--to-earliest", "--yes")
    for target, is_share_group in (("copy", True), ("classic", False)):
        queue.group("copy-offsets", target, "--yes")
        copy = json.loads(queue.ctl("group", "describe", target, "-o", "json"))
        assert (copy["lag"], "share" in copy) == (55, is_share_group)
    assert queue.rejection("redeliver", group="classic") == "not_a_share_group"
    queue.group("delete", "--yes")
    assert queue.rejection("redeliver") == "unknown_group"


def delay_first_records(queue, member, count):
    queue.configure({"share.retry.backoff.ms": "600000"})
    queue.produce(["retried"] * count)
    work(member, count, release=range(count))


def test_a_skip_discards_the_record_that_holds_up_the_window_and_keeps_delayed_ones(nodes, topic):
    queue = Queue(nodes, topic)
    with queue.member("slow") as slow, queue.member() as quick:
        delay_first_records(queue, slow, 20)
        block_window(queue, slow, quick)
        assert queue.group("describe")["window_starts"] == {f"{topic}-0": 20}
        assert queue.group("skip", f"{topic}-0", "--through", "20", "--dry-run")["changes"][0]["skipped"] == 21

        assert queue.group("skip", f"{topic}-0", "--yes")["keeps_earlier"]
        assert queue.discarded() == {20: "skipped"}
        assert work(quick, 5) == [(offset, 1) for offset in range(120, 125)]
        queue.group("skip", f"{topic}-0", "--offsets", "3-4", "--yes")
        assert set(queue.discarded()) == {3, 4, 20}


def test_a_confirmed_skip_keeps_the_records_that_were_redelivered_since_its_preview(nodes, topic, tmp_path):
    queue = Queue(nodes, topic, {"share.retry.backoff.ms": "600000"})
    queue.produce(["job"] * 4)
    with queue.member() as member:
        work(member, 4, reject=(0, 2), release=(1, 3))
    with prompt(nodes, tmp_path) as terminal:
        terminal.begin(f"chronikctl group skip {topic} {topic}-0 --through 3")
        terminal.wait("Continue? [y/N]")
        queue.group("redeliver", "--yes")
        terminal.answer("Continue? [y/N]", "y")
        assert "skips 2 records" in terminal.shot()
    assert queue.discarded() == {1: "skipped", 3: "skipped"}


@pytest.mark.parametrize("is_delivered", [True, False])
def test_a_skip_of_a_compacted_record_keeps_the_next_one(topic, is_delivered):
    with clusters.Cluster(3, settings=clusters.merged(linking.SETTINGS, {"broker": BROKER})) as cluster:
        queue = Queue(cluster, topic, {"share.retry.backoff.ms": "600000"})
        queue.produce(["old"] * 2)
        with queue.member() as member:
            work(member, 2, release=(1,) if is_delivered else ())
        queue.produce(["old", "new"])
        compaction = ["cleanup.policy=compact", "max.compaction.lag.ms=1000", "min.cleanable.dirty.ratio=0"]
        queue.ctl("topic", "alter", topic, *(f"--set={setting}" for setting in compaction), "--yes")
        until(lambda: "old" not in queue.ctl("topic", "consume", topic), "the topic is compacted", SECONDS)
        if is_delivered:
            assert [(it["from"], it["to"]) for it in queue.group("skip", f"{topic}-0", "--yes")["changes"]] == [(1, 2)]
        else:
            assert queue.rejection("skip", f"{topic}-0") == "nothing_to_skip"
        with queue.member() as member:
            assert work(member, 1) == [(3, 1)]


@pytest.mark.smoke
def test_dead_letters_wait_until_their_topic_accepts_them(nodes, topic):
    queue = Queue(nodes, topic, {DEAD_LETTER_TOPIC: f"dlq.{topic}", "errors.deadletterqueue.copy.record.enable": "true"})
    checker.create(nodes, f"dlq.{topic}", config={"max.message.bytes": 2000})
    queue.produce(["bad", "good", os.urandom(5000), "flaky"])
    with queue.member() as member:
        work(member, 5, reject=(0, 2), release=(3,))
    assert f"--set {OPT_IN}=true" in until(lambda: queue.state().get("dead_letter_error"), "the cause is reported")
    assert (queue.state()["archiving"], queue.discarded(), queue.letters()) == (3, {}, [])

    queue.ctl("topic", "alter", f"dlq.{topic}", "--set", f"{OPT_IN}=true", "--yes")
    until(lambda: len(queue.discarded()) == 3, "the records are finished")

    def headers(offset, count, message):
        values = {"topic": topic, "partition": 0, "offset": offset, "group": topic, "delivery.count": count, "message": message}
        return {f"__dlq.errors.{name}": str(value) for name, value in values.items()}

    letters = queue.letters()
    assert len({it.pop("__dlq.errors.list.id") for _, it in letters}) == 1
    assert all(int(it.pop("__dlq.errors.record.timestamp")) > 0 for _, it in letters)
    assert letters == [
        ("bad", {"trace": "t"} | headers(0, 1, "Offset rejected by client.")),
        (None, headers(2, 1, "Offset rejected by client.")),
        ("flaky", {"trace": "t"} | headers(3, 2, "Offset delivery count exceeded the threshold.")),
    ]
    assert "dead_letter_error" not in queue.state()


@pytest.mark.slow
@pytest.mark.kills
def test_a_new_leader_writes_the_dead_letters_that_the_old_one_could_not():
    broker = BROKER | {"dead_letter_auto_create_topics": True}
    with clusters.Cluster(3, settings=clusters.UNHURRIED | {"broker": broker}) as cluster:
        queue = Queue(cluster, "jobs", {DEAD_LETTER_TOPIC: "letters"})
        queue.produce(["bad"] * 30)
        with queue.member() as member:
            work(member, 30, reject=range(30))
        (cause,) = until(lambda: queue.finding("dead_letters_failing"), "health reports it", 150, pause=1)
        assert "lacks the prefix 'dlq.'" in cause
        leader = cluster.leader("jobs")
        leader.kill()
        until(lambda: cluster.leader("jobs") is not leader, "another node leads")
        leader.start()
        cluster.wait_ready(leader)
        queue.configure({DEAD_LETTER_TOPIC: "dlq.jobs"})
        until(lambda: leader.ctl("group", "discarded", "jobs", "-o", "name").stdout == "jobs-0:0-29\n", "all are finished")
        letters = {(value, int(headers["__dlq.errors.offset"])) for value, headers in queue.letters()}
        assert letters == {(None, n) for n in range(30)}


@pytest.mark.slow
@pytest.mark.timeout(300)
def test_health_names_the_record_that_holds_up_a_window(nodes, topic):
    queue = Queue(nodes, topic)
    with queue.member("slow") as slow, queue.member() as quick:
        block_window(queue, slow, quick)
        blocked = until(lambda: queue.finding("share_window_blocked"), "health reports it", 200, pause=1)
        assert blocked == [f"group {topic}: {topic}-0 at offset 0"]
        assert queue.has_metric("share_group_full_windows", 1) and queue.has_metric("consumer_group_lag_records", 6)
        assert "is held by slow on 127.0.0.1" in queue.ctl("why", "group", topic, "-o", "wide")
        queue.group("skip", "--yes")
        assert work(quick, 5) == [(offset, 1) for offset in range(100, 105)]
