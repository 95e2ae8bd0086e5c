"""`group redeliver --dead-letters` trusts only a broker's letters, and recognises their records after a migration."""

import json
import urllib.error

import clients
import cluster as clusters
import linking
import pytest
import queues
import wire
from confluent_kafka import AcknowledgeType, Producer
from queues import SECONDS
from waiting import until

ACCEPT, RELEASE, REJECT = AcknowledgeType.ACCEPT, AcknowledgeType.RELEASE, AcknowledgeType.REJECT
SETTINGS = clusters.UNHURRIED | {"broker": queues.QUICK}
CONSUMERS = [clients.CONFLUENT, clients.FRANZ_GO, pytest.param(clients.JAVA, marks=pytest.mark.slow)]
INCOMPLETE = 10
INVALID_RECORD = 87


@pytest.fixture(scope="module")
def nodes():
    with clusters.Cluster(3, settings=SETTINGS) as running:
        yield running


class Queue:
    """A topic and a share group of the same name, with a dead-letter topic."""

    def __init__(self, cluster, name):
        self.cluster, self.name, self.letters = cluster, name, f"dlq.{name}"
        self.client = {"bootstrap.servers": cluster.bootstrap}

    def create(self, *flags, copies=True):
        self.ctl("topic", "create", self.name, "--partitions", 1, *flags)
        self.ctl("topic", "create", self.letters, "--partitions", 1, "--set", "errors.deadletterqueue.group.enable=true")
        self.configure(copies)
        return self

    def configure(self, copies=True):
        settings = {
            "share.auto.offset.reset": "earliest",
            "share.retry.backoff.ms": "600000",
            "errors.deadletterqueue.topic.name": self.letters,
            "errors.deadletterqueue.copy.record.enable": str(copies).lower(),
        }
        queues.configure(self.client, self.name, settings)

        def has_settings(node):
            return self.name in node.admin("/admin/v1/group-configs")["groups"]

        until(lambda: all(map(has_settings, self.cluster.nodes)), "all nodes have the settings", SECONDS)

    def ctl(self, *words):
        done = self.cluster.nodes[0].ctl(*words)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def put(self, *values, topic=None, **fields):
        producer = Producer(self.client | {"enable.idempotence": True})
        for value in values:
            producer.produce(topic or self.name, str(value), key="key", **fields)
        assert producer.flush(SECONDS) == 0

    def work(self, count, decide=lambda _: ACCEPT):
        """Acknowledges `count` deliveries, waits for their letters, and returns their values."""
        values = []
        with queues.member(self.client, self.name, [self.name]) as member:

            def poll():
                for record in member.poll(0.1):
                    values.append(record.value().decode())
                    member.acknowledge(record, decide(values[-1]))
                assert not any(member.commit_sync(SECONDS).values())
                return len(values) >= count

            until(poll, lambda: f"{count} deliveries: {values}", SECONDS, pause=0)
        until(lambda: not self.describe()["share"]["partitions"][0]["archiving"], "the letters are written", SECONDS)
        return values

    def reject(self, *values):
        self.put(*values)
        assert self.work(len(values), lambda _: REJECT) == list(values)

    def forge(self, offset):
        names = {"topic": self.name, "group": self.name, "partition": "0", "offset": str(offset)}
        self.put("forged", topic=self.letters, headers={f"__dlq.errors.{name}": value for name, value in names.items()})

    def trim(self, offset):
        self.ctl("topic", "trim", self.name, "--before-offset", offset, "--yes")

    def describe(self):
        return json.loads(self.ctl("group", "describe", self.name, "-o", "json"))

    def values(self):
        return [json.loads(line)["value"] for line in self.ctl("topic", "consume", self.name, "-o", "json").splitlines()]

    def send_back(self, *flags):
        """The exit code, and the outcomes that any letter has."""
        done = self.cluster.nodes[0].ctl("group", "redeliver", self.name, "--dead-letters", "--yes", "-o", "json", *flags)
        assert done.returncode in (0, INCOMPLETE), done.stderr
        summary = json.loads(done.stdout)
        others = ("group", "dead_letter_topic", "unlisted", "lists_incomplete", "kind", "version")
        return done.returncode, {name: value for name, value in summary.items() if value and name not in others}


@pytest.mark.smoke
def test_a_migration_repeats_no_finished_job_and_its_letters_go_back_once(nodes, topic):
    old = Queue(nodes, topic).create(copies=False)
    old.put(*range(300))
    old.work(300, lambda value: RELEASE if value == "0" else REJECT if value in ("100", "200", "299") else ACCEPT)
    assert old.send_back(f"{topic}-0", "--offsets", "299") == (0, {"redelivered": 1})
    assert old.work(1) == ["299"]
    with clusters.Cluster(1, settings=SETTINGS) as target:
        new = Queue(target, topic)
        new.ctl("link", "create", "old", "--bootstrap", nodes.bootstrap, "--topics", f"*{topic}", "--groups", topic)
        until(lambda: topic in new.ctl("group", "list"), "the group is copied", SECONDS, 0.2)
        until(lambda: not target.nodes[0].ctl("link", "verify").returncode, "the copy is equal", SECONDS, 0.2)
        for verb, *partition in (["redeliver"], ["pause"], ["skip", f"{topic}-0"]):
            assert "a link still copies" in target.nodes[0].ctl("group", verb, topic, *partition, "--yes").stderr
        assert "again" not in " ".join(linking.ctl(target, "link", "promote", "--link", "old", "--yes")["warnings"])
        assert new.describe()["lag"] == 1
        assert new.send_back() == (0, {"redelivered": 2, "sent_back": 1})
        new.ctl("group", "alter", topic, "--set", "share.retry.backoff.ms=0")
        assert sorted(new.work(3)) == ["0", "100", "200"]
        assert (new.send_back(), new.describe()["lag"]) == ((0, {"sent_back": 3}), 0)


def test_a_forged_letter_redelivers_a_listed_record_and_is_republished_only_on_request(nodes, topic):
    queue = Queue(nodes, topic).create()
    queue.forge(0)
    queue.reject("real")
    queue.forge(0)
    queue.put("skipped", "kept")
    queue.ctl("group", "skip", topic, f"{topic}-0", "--through", 2, "--yes")
    queue.forge(1)
    queue.forge(2)
    queue.trim(2)
    assert queue.send_back("--republish") == (INCOMPLETE, {"republished": 1, "redelivered": 1, "unverified": 1, "ignored": 1})
    assert queue.values() == ["kept", "real"]
    assert queue.send_back("--republish", "--include-unverified", f"{topic}-0", "--offsets", 1) == (0, {"republished": 1})
    assert queue.values() == ["kept", "real", "forged"]


def test_a_record_that_is_trimmed_after_its_redelivery_is_republished_once(nodes, topic):
    queue = Queue(nodes, topic).create()
    queue.reject("job")
    assert queue.send_back() == (0, {"redelivered": 1})
    queue.trim(1)
    assert queue.send_back() == (INCOMPLETE, {"deleted": 1})
    assert queue.send_back("--republish") == (0, {"republished": 1})
    assert queue.send_back("--republish") == (0, {"sent_back": 1})
    assert queue.work(1) == queue.values() == ["job"]


def test_a_redelivery_of_no_record_is_audited_as_unchanged(nodes, topic):
    queue = Queue(nodes, topic).create()
    queue.reject("job")
    for flags in ([], [], ["--dead-letters"]):
        queue.ctl("group", "redeliver", topic, "--yes", *flags)
    entries = nodes.nodes[0].admin(f"/admin/v1/audit?object={topic}")["entries"]
    assert [it["result"] for it in entries if it["action"] == "group.redeliver"] == ["unchanged", "unchanged", "ok"]


def test_letters_after_an_open_transaction_are_reported_as_not_read(nodes, topic):
    queue = Queue(nodes, topic).create()
    producer = Producer(queue.client | {"transactional.id": topic})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    producer.produce(queue.letters, "of another application")
    assert producer.flush(SECONDS) == 0
    queue.reject("job")
    exit_code, outcomes = queue.send_back()
    assert exit_code == INCOMPLETE and "a transaction is open at offset 0" in outcomes["errors"][0]
    producer.commit_transaction(SECONDS)
    until(lambda: queue.send_back() == (0, {"redelivered": 1}), "the letter is sent back", SECONDS)


def test_a_client_cannot_write_the_mark_of_a_broker(nodes, topic):
    queue = Queue(nodes, topic).create()
    queue.reject("real")
    with wire.Connection(nodes.leader(queue.letters).address) as connection:
        ((_, _, letter),) = wire.whole_batches(connection.fetch(queue.letters, 0, 0).records)
        assert connection.produce(queue.letters, 0, letter).error == INVALID_RECORD


@pytest.mark.parametrize("client", CONSUMERS, ids=str)
def test_consumers_read_the_batches_of_both_authors(nodes, topic, client):
    queue = Queue(nodes, topic).create()
    queue.reject("real")
    queue.forge(0)
    assert [record["value"] for record in client.consume(nodes, queue.letters, 2)] == ["real", "forged"]


def test_a_copy_never_replaces_the_newer_value_of_a_compacted_topic(nodes, topic):
    queue = Queue(nodes, topic).create("--set", "cleanup.policy=compact,delete")
    queue.reject("old")
    queue.put("new")
    queue.trim(1)
    assert queue.send_back("--republish", "--include-unlisted", "--include-unverified") == (INCOMPLETE, {"compacted": 1})
    assert queue.values() == ["new"]


def test_the_letters_of_a_deleted_group_do_not_count_as_sent_back(nodes, topic):
    queue = Queue(nodes, topic).create()
    queue.reject("first")
    until(lambda: not nodes.nodes[0].ctl("group", "delete", topic, "--yes").returncode, "the group is deleted", SECONDS)
    queue.configure()
    queue.put("second")
    assert queue.work(2, lambda value: REJECT if value == "second" else ACCEPT) == ["first", "second"]
    assert queue.send_back() == (INCOMPLETE, {"redelivered": 1, "unknown": 1})
    assert queue.send_back("--include-unlisted") == (0, {"redelivered": 1, "unfinished": 1})
    assert sorted(queue.work(2)) == ["first", "second"]


@pytest.mark.parametrize("copies", [True, False])
def test_the_letters_of_a_deleted_topic_deliver_no_record_of_its_successor(nodes, topic, copies):
    queue = Queue(nodes, topic).create(copies=copies)
    queue.reject("first", "second")
    queue.ctl("topic", "delete", topic, "--yes")
    queue.ctl("topic", "create", topic, "--partitions", 1)
    queue.put("other")
    assert queue.work(1) == ["other"]
    assert queue.send_back("--republish") == (INCOMPLETE, {"replaced": 2})
    expected = (0, {"republished": 2}) if copies else (INCOMPLETE, {"deleted": 2})
    assert queue.send_back("--republish", "--include-unlisted") == expected
    assert queue.describe()["lag"] == (2 if copies else 0)


def test_sending_letters_back_needs_the_rights_to_records(nodes, topic):
    Queue(nodes, topic).create().reject("job")
    node = nodes.nodes[0]

    def status(allow, republish):
        key = node.admin("/admin/v1/keys", body={"name": topic, "role": "operator", "allow": allow})["secret"]
        try:
            node.admin(f"/admin/v1/groups/{topic}/redeliver-letters", key, {"republish": republish}, SECONDS)
        except urllib.error.HTTPError as error:
            with error:
                return error.code
        return 200

    read, write = "records:read", "records:write"
    assert (status([write], False), status([read], True)) == (403, 403)
    assert (status([read], False), status([read, write], True)) == (200, 200)
