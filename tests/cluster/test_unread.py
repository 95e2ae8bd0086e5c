"""Lags, previews, skips, events and reads count the records that a real consumer receives, at both isolation levels.

A seed writes a history with interleaved transactions, aborts, compaction and unordered timestamps."""

import collections
import contextlib
import datetime
import json
import random
import re
import shlex
import time

import checker
import cluster as clusters
import linking
import pytest
import s3
import transactional
import wire
from confluent_kafka import Consumer, KafkaError, TopicPartition
from members import QUICK
from waiting import until

COMMITTED, UNCOMMITTED, UNKNOWN = "read_committed", "read_uncommitted", "unknown"
SECONDS = 90
SETTINGS = clusters.merged(clusters.UNHURRIED, {"broker": QUICK, "retention_check_interval_ms": 300})
COMPACTION = ["cleanup.policy=compact", "max.compaction.lag.ms=1000", "min.cleanable.dirty.ratio=0"]

Record = collections.namedtuple("Record", "offset timestamp key value")


@pytest.fixture(scope="module")
def nodes():
    with clusters.Cluster(3, settings=SETTINGS, threads=2) as running:
        yield running


class History:
    """One partition. The value of each record begins with the outcome of its transaction."""

    def __init__(self, nodes, topic, seed=0, config=None):
        self.nodes, self.topic, self.random = nodes, checker.create(nodes, topic, 1, 1, config), random.Random(seed)
        self.plain, self.producers, self.open = linking.producer_of(nodes), {}, {}
        self.end, self.now_ms = 0, int(time.time()) * 1000

    def timestamp(self):
        return self.now_ms - 1000 * self.random.randrange(60, 80)

    def write(self, records, producer=None, outcome="plain", key=None):
        """Continues the transaction of a producer, or begins one that will have this outcome."""
        if producer and producer not in self.producers:
            self.producers[producer] = linking.begin_transaction(self.nodes, f"{self.topic}-{producer}")
        elif producer and producer not in self.open:
            self.producers[producer].begin_transaction()
        outcome = self.open.setdefault(producer, outcome) if producer else outcome
        client = self.producers.get(producer, self.plain)
        for offset in range(self.end, self.end + records):
            value = f"{outcome} {offset} {self.random.choice(['red', 'blue'])}"
            client.produce(self.topic, value, key or f"key-{self.random.randrange(20)}", timestamp=self.timestamp())
        assert client.flush(SECONDS) == 0
        self.end += records

    def finish(self, producer):
        client = self.producers[producer]
        (client.abort_transaction if self.open.pop(producer) == "aborted" else client.commit_transaction)(SECONDS)
        self.end += 1
        with wire.Connection(self.nodes.leader(self.topic).address) as connection:
            until(lambda: connection.bounds(self.topic, 0)[1] == self.end, "the marker is written", SECONDS, 0.01)

    def write_randomly(self, steps):
        for _ in range(steps):
            producer = self.random.choice([None, "a", "a", "b", "b"])
            if producer in self.open and self.random.random() < 0.6:
                self.finish(producer)
            else:
                self.write(
                    self.random.randint(1, 5), producer, self.random.choice(["committed", "aborted"]) if producer else "plain"
                )
        for producer in sorted(self.open.keys() & {"a", "b"}):
            self.finish(producer)

    def compact(self):
        self.write(1, key="last")
        self.ctl("topic", "alter", self.topic, *(f"--set={setting}" for setting in COMPACTION), "--yes")

        def is_compacted():
            records = self.received(UNCOMMITTED)
            return len({it.key for it in records if not it.value.startswith("aborted")}) == len(records)

        until(is_compacted, "the compaction", SECONDS, 0.3)
        self.ctl("topic", "alter", self.topic, "--set=cleanup.policy=delete", "--yes")

    def received(self, level):
        records = linking.records(self.nodes, [self.topic], 1, level)[self.topic, 0]
        return [Record(offset, timestamp, key, value.decode()) for offset, (_, timestamp), key, value, _ in records]

    @contextlib.contextmanager
    def member(self, level):
        """A member of the level's group that has read everything, and has committed only the first record."""
        settings = {"group.id": self.group(level), "client.id": level, "isolation.level": level, "auto.offset.reset": "earliest"}
        settings |= {"bootstrap.servers": self.nodes.bootstrap, "enable.auto.commit": False, "enable.partition.eof": True}
        with contextlib.closing(Consumer(transactional.LIBRDKAFKA | settings | {"fetch.wait.max.ms": 100})) as consumer:
            consumer.subscribe([self.topic])
            messages = []

            def has_read_all():
                messages.extend(consumer.consume(1000, 0.05))
                return messages and messages[-1].error() and messages[-1].error().code() == KafkaError._PARTITION_EOF

            until(has_read_all, "the member reads the partition", SECONDS, 0)
            first = next(message for message in messages if not message.error())
            transactional.answer(lambda: consumer.commit(first, asynchronous=False), "the member commits")
            yield

    def group(self, level):
        return f"{self.topic}-{level}"

    def ctl(self, *arguments):
        return linking.ctl(self.nodes, *arguments)

    def move(self, level, offset, *flags):
        (change,) = self.ctl("group", "reset-offsets", self.group(level), "--topic", self.topic, "--to-offset", offset, *flags)[
            "changes"
        ]
        return change

    def position(self, level):
        (partition,) = self.ctl("group", "describe", self.group(level))["partitions"]
        return partition

    def wait_lag(self, level, lag):
        """A node uses an isolation level, or the lack of one, for a few seconds."""
        until(
            lambda: self.position(level).get("lag") == lag, lambda: f"{level} has a lag of {lag}: {self.position(level)}", 30, 0.2
        )

    def skip(self, level):
        """Returns the change, or the problem."""
        done = self.nodes.nodes[0].ctl("group", "skip", self.group(level), f"{self.topic}-0", "--yes", "-o", "json")
        return json.loads(done.stderr)["problem"] if done.returncode else json.loads(done.stdout)["changes"][0]

    def losses(self, *command):
        groups = self.ctl("topic", command[0], self.topic, *command[1:], "--dry-run")["effect"]["groups"]
        assert not any(loss.get("is_upper_bound") for loss in groups), groups
        return {loss["group"].removeprefix(f"{self.topic}-"): loss["records"] for loss in groups}


def between(records, start, end=float("inf")):
    return [record.offset for record in records if start <= record.offset < end]


def check_groups(history, now, eventually, start):
    """`now` has the records that each level receives, and `eventually` those after the commit of open transactions."""
    end = history.random.randint(start, history.end)
    for level in eventually:
        history.move(level, start, "--yes")
        history.wait_lag(level, len(between(now.get(level, eventually[level]), start)))
        first = between(now.get(level, now[COMMITTED]), start)
        assert ("first_unread_ms" in history.position(level)) == bool(first), (level, start)
        assert history.move(level, end, "--dry-run")["skipped"] == len(between(eventually[level], start, end)), (
            level,
            start,
            end,
        )
        (deleted,) = history.ctl("group", "delete-offsets", history.group(level), "--topic", history.topic, "--dry-run")[
            "offsets"
        ]
        assert deleted["lag"] == len(between(eventually[level], start)), (level, start)
    previews = {("delete",): history.end, ("trim", "--before-offset", end): end}
    if not history.open:
        previews["alter", "--set=retention.ms=1"] = history.end
    for command, deleted_end in previews.items():
        lost = {level: len(between(records, start, deleted_end)) for level, records in eventually.items()}
        assert history.losses(*command) == {level: count for level, count in lost.items() if count}, (command, start)

    nexts = {level: between(records, start)[:1] for level, records in now.items()}
    for level in eventually:
        skipped, choices = history.skip(level), [nexts[level]] if level in nexts else list(nexts.values())
        if choices[0] != choices[-1]:
            assert skipped["code"] == "isolation_unknown" and history.position(level)["committed"] == start, skipped
            assert all(f"--through {offset}" in skipped["hint"] for choice in choices for offset in choice), skipped
        elif choices[0]:
            assert (skipped.get("to"), skipped.get("skipped")) == (choices[0][0] + 1, 1), (level, start, skipped)
        else:
            assert skipped.get("code") == "nothing_to_skip", (level, start, skipped)


def check_reads(history, now, level):
    since, until_ms = sorted([history.timestamp(), history.timestamp() + 1000])
    since_text, until_text = (
        datetime.datetime.fromtimestamp(ms // 1000, datetime.UTC).isoformat() for ms in (since, until_ms + 1000)
    )
    with contextlib.closing(
        Consumer({"bootstrap.servers": history.nodes.bootstrap, "group.id": "lookup", "isolation.level": level})
    ) as consumer:
        (start,) = consumer.offsets_for_times([TopicPartition(history.topic, 0, since)], SECONDS)
    periods = [
        ([], lambda it: True),
        (["--since", since_text], lambda it: 0 <= start.offset <= it.offset),
        (["--since", since_text, "--until", until_text], lambda it: since <= it.timestamp <= until_ms),
    ]
    key = history.random.choice(now[level]).key
    commands = [
        (["consume"], lambda it: True),
        (["search", "--text", "red"], lambda it: "red" in it.value),
        (["search", "--key", key.decode()], lambda it: it.key == key),
    ]
    for (command, *conditions), matches in commands:
        for flags, is_in_period in periods:
            arguments = ["topic", command, history.topic, *conditions, *flags, "--isolation", level, "--format", "%o\\n"]
            done = history.nodes.nodes[0].ctl(*arguments)
            expected = [it.offset for it in now[level] if matches(it) and is_in_period(it)]
            assert [int(line) for line in done.stdout.split()] == expected, (arguments, done.stderr)
            # An open transaction can leave the result incomplete.
            assert done.returncode in ((0, 10) if history.open and level == COMMITTED else (0,)), (arguments, done.stderr)


@pytest.mark.parametrize("seed", [3, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(4, 12))])
def test_commands_agree_with_real_consumers(nodes, topic, seed):
    history = History(nodes, topic, seed)
    history.write(1)
    history.write_randomly(16)
    if seed & 1:
        history.compact()
        history.write_randomly(8)
    if seed & 2:
        history.write(2, "open", "committed")
        history.write_randomly(6)
    now = {level: history.received(level) for level in (COMMITTED, UNCOMMITTED)}
    not_aborted = [record for record in now[UNCOMMITTED] if not record.value.startswith("aborted")]
    eventually = {COMMITTED: not_aborted, UNCOMMITTED: now[UNCOMMITTED], UNKNOWN: not_aborted}
    with history.member(COMMITTED), history.member(UNCOMMITTED):
        pass
    # Some positions are those at which the levels differ.
    differences = sorted(set(between(now[UNCOMMITTED], 0)) - set(between(now[COMMITTED], 0)))
    starts = history.random.sample(range(history.end), 2) + history.random.sample(differences, min(len(differences), 2))
    for start in [*starts, history.end - 1]:
        check_groups(history, now, eventually, start)
    for level in now:
        check_reads(history, now, level)
    if history.open:
        history.finish("open")
    assert history.received(COMMITTED) == not_aborted
    history.move(COMMITTED, 0, "--yes")
    history.wait_lag(COMMITTED, len(not_aborted))
    (listed,) = (group for group in history.ctl("group", "list")["groups"] if group["group"] == history.group(COMMITTED))
    assert listed["lag"] == len(not_aborted)


def test_aborted_records_are_a_loss_only_for_a_group_that_receives_them(nodes, topic):
    history = History(nodes, topic)
    history.write(1)
    history.write(50, "a", "aborted")
    history.finish("a")
    history.move(UNKNOWN, 1, "--yes")
    with history.member(COMMITTED), history.member(UNCOMMITTED):
        history.wait_lag(UNCOMMITTED, 50)
        until(lambda: history.ctl("group", "describe", history.group(COMMITTED)).get("isolation_level") == COMMITTED, "the level")
        for level in (COMMITTED, UNKNOWN):
            position = history.position(level)
            assert (position["lag"], position["aborted"]) == (0, 50) and "first_unread_ms" not in position, position
        assert history.losses("alter", "--set=retention.ms=1") == {UNCOMMITTED: 50}
        for preview, is_unknown in [
            (f"topic delete {topic}", True),
            (f"topic trim {topic} --before-offset {history.end}", True),
            (f"group reset-offsets {history.group(UNKNOWN)} --to-latest", True),
            (f"group delete-offsets {history.group(UNKNOWN)} --topic {topic}", True),
            (f"topic trim {topic} --before-offset 1", False),
        ]:
            shown = nodes.nodes[0].ctl(*preview.split(), "--dry-run").stdout
            assert ("it also has 50 aborted records unread" in " ".join(shown.split())) == is_unknown, shown
    history.ctl("topic", "trim", topic, "--before-offset", history.end, "--yes")

    def groups_with_event():
        events = history.ctl("events", "--kind", "unread_deleted")["events"]
        return [event["object"] for event in events if topic in event["object"]]

    assert until(groups_with_event, "the event", SECONDS, 0.3) == [f"group {history.group(UNCOMMITTED)}"]


def test_records_behind_an_open_transaction_count_as_expiring(nodes, topic):
    hour_ms = 3_600_000
    history = History(nodes, topic, config={"retention.ms": 10 * hour_ms})
    history.now_ms -= 9 * hour_ms
    history.write(1)
    history.write(1, "a", "committed")
    history.write(20)
    history.move(UNKNOWN, 1, "--yes")
    assert until(lambda: history.position(UNKNOWN).get("expiring"), "the records expire", SECONDS, 0.3)["records"] > 0
    assert history.position(UNKNOWN)["held"] == 21
    history.finish("a")


def test_health_warns_of_expiring_records_only_if_a_group_receives_them(nodes, topic):
    hour_ms = 3_600_000
    history = History(nodes, topic, config={"retention.ms": 10 * hour_ms})
    history.now_ms -= 9 * hour_ms
    history.write(1)
    history.write(50, "a", "aborted")
    history.finish("a")
    history.move(UNKNOWN, 1, "--yes")
    with history.member(COMMITTED), history.member(UNCOMMITTED):
        pass

    def warnings():
        findings = linking.ctl(nodes, "health", codes=(0, 10))["findings"]
        return json.dumps([finding for finding in findings if finding["code"] == "unread_records_expire"])

    until(lambda: history.group(UNCOMMITTED) in warnings(), "health warns", SECONDS, 0.5)
    assert history.group(COMMITTED) not in warnings() and history.group(UNKNOWN) not in warnings()
    # The number of expiring records is an estimate from the time index.
    assert 0 < history.position(UNCOMMITTED)["expiring"]["records"] <= 50 and "expiring" not in history.position(COMMITTED)

    def lags():
        text = "".join(node.admin("/metrics", timeout=30) for node in nodes.nodes)
        return dict(re.findall(rf'(?m)^chronik_consumer_group_lag_records{{group="{topic}-(\w+)".*}} (\d+)$', text))

    until(
        lambda: lags() == {UNCOMMITTED: "50", COMMITTED: "0", UNKNOWN: "0"},
        lambda: f"the metrics have the lags: {lags()}",
        30,
        0.3,
    )
    explanation = nodes.nodes[0].ctl("why", "group", history.group(UNKNOWN)).stdout
    assert "The lag omits 50 aborted records (isolation level: unknown)." in " ".join(explanation.split()), explanation


def test_a_skip_with_an_unknown_isolation_level_names_commands_that_work(nodes, topic):
    history = History(nodes, topic)
    history.write(3, "a", "aborted")
    history.finish("a")
    history.write(2)
    history.move(UNKNOWN, 0, "--yes")
    choices = history.skip(UNKNOWN)["hint"].split("; ")
    for choice, (level, to) in zip(choices, [(UNCOMMITTED, 1), (COMMITTED, 5)], strict=True):
        condition, command = choice.split(": chronikctl ")
        assert condition.endswith(level) and history.ctl(*shlex.split(command), "--yes")["changes"][0]["to"] == to


@pytest.mark.slow
def test_a_skip_finds_its_record_in_the_object_store(topic):
    tiered = {"remote.storage.enable": "true", "local.retention.bytes": "1000000", "retention.ms": "-1"}
    settings = clusters.merged(SETTINGS, clusters.SMALL_FILES)
    with s3.Store() as store, clusters.Cluster(1, settings=clusters.merged(settings, store.settings)) as nodes:
        history = History(nodes, topic, config=tiered)
        history.write(1)
        history.write(50, "a", "aborted")
        history.finish("a")
        history.write(2)
        with history.member(COMMITTED), history.member(UNCOMMITTED):
            pass
        history.move(UNKNOWN, 1, "--yes")
        linking.send(history.plain, topic, (history.random.randbytes(2048).hex() for _ in range(2500)))
        with wire.Connection(nodes.bootstrap) as connection:
            until(lambda: connection.local_log_start(topic, 0) > history.end, "the history is only in the store", 120)
        with store.failing(refuses=503):
            history.move(UNKNOWN, history.end - 1, "--yes")
            assert "first_unread_ms" in history.position(UNKNOWN)
        history.move(UNKNOWN, 1, "--yes")
        assert history.skip(UNKNOWN)["code"] == "isolation_unknown"
        assert [history.skip(level)["to"] for level in (UNCOMMITTED, COMMITTED)] == [2, 53]
        # The lag is marked as an upper bound only if the leader had not read the offsets before they left its disk.
        assert history.position(COMMITTED)["lag"] == 2501
