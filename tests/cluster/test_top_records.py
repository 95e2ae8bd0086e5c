"""The records view of `chronikctl top` in a real terminal, on records that librdkafka wrote."""

import json
import time

import checker
from cluster import ctl_binary
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from terminal import Terminal
from test_chronikctl import ctl

SECONDS = 60
TITLE = "\x1b]2;taken\x07"


def servers(cluster):
    return {"bootstrap.servers": ",".join(str(node.address) for node in cluster.nodes)}


def top(cluster, *arguments, **variables):
    node = cluster.nodes[0]
    own = {"CHRONIK_ADMIN_URL": f"http://{node.at('admin')}", "LC_ALL": "C.UTF-8"}
    return Terminal([ctl_binary(), "top", *arguments], node.environment() | own | variables, 100, 30)


def select(terminal, view, name):
    """Puts the cursor on the only row of a view that has this in its name."""
    terminal.wait("1 overview")
    terminal.press(view, "/")
    terminal.type(name)
    terminal.press("Enter")
    terminal.wait("· 1 of 1")


def test_records_are_shown_safely_and_never_recorded(cluster, tmp_path):
    checker.create(cluster, "top-parcels", 2)
    producer = Producer(servers(cluster))
    now_ms = int(time.time() * 1000)
    producer.produce("top-parcels", "older", partition=0, timestamp=now_ms - 5000)
    document = json.dumps({"to": {"city": "Köln"}, "kg": 1.5}, ensure_ascii=False)
    headers = [(TITLE, b"\x00"), ("trace", b"abc")]
    for value in (TITLE.encode() + b"\xff", "text \u009b2J\u202e confidential", document):
        producer.produce("top-parcels", value, "parcel-7", partition=1, timestamp=now_ms, headers=headers)
    assert producer.flush(SECONDS) == 0
    recording = tmp_path / "seen.jsonl"
    with top(cluster, "--record", recording) as terminal:
        select(terminal, "4", "top-parcels")
        terminal.press("r")
        written = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(now_ms // 1000))
        terminal.wait("records of top-parcels-1", "offset 2", written, "parcel-7", "trace: abc", '\n     "city": "Köln"\n')
        terminal.press("l")
        terminal.wait("offset 2", "There is no later record.")
        terminal.press("h")
        terminal.wait("offset 1", r"text \u009b2J\u202e confidential")
        terminal.press("y")
        command = terminal.wait("copied: ").split("copied: chronikctl ")[1].strip()
        assert "confidential" in ctl(cluster.nodes[0], command)
        terminal.press("Left")
        terminal.wait("offset 0", "binary, 11 B", "1b 5d 32 3b 74")
        assert "taken" not in terminal.tmux("display-message", "-p", "#{pane_title}")
        terminal.press("Tab")
        terminal.wait("records of top-parcels-0", "older")
        terminal.press("q")
        assert terminal.status() == 0
    assert not any(text in recording.read_text() for text in ("confidential", "parcel-7", "Köln"))
    with top(cluster, "--replay", recording) as terminal:
        select(terminal, "4", "top-parcels")
        terminal.press("r")
        terminal.wait("a recording has no records")


def test_a_group_leads_to_its_committed_offset_across_transactions_and_deletions(cluster):
    topic, group = "top-invoices", "top-billing"
    checker.create(cluster, topic, 1)
    producer = Producer(servers(cluster) | {"transactional.id": topic})
    producer.init_transactions(SECONDS)
    # Each transaction takes two offsets: one for its record, and one for its marker.
    for value, end in (("first", "commit"), ("second", "commit"), ("aborted", "abort"), ("third", "commit"), ("open", None)):
        producer.begin_transaction()
        producer.produce(topic, value)
        assert producer.flush(SECONDS) == 0
        if end:
            getattr(producer, f"{end}_transaction")(SECONDS)
    consumer = Consumer(servers(cluster) | {"group.id": group})
    consumer.commit(offsets=[TopicPartition(topic, 0, 2)], asynchronous=False)
    consumer.close()
    with top(cluster) as terminal:
        select(terminal, "5", group)
        terminal.press("r")
        terminal.wait("offset 2  time", "second", f"Group {group} has committed offset 2")
        terminal.press("l")
        terminal.wait("offset 6  time", "third")
        terminal.press("l")
        terminal.wait("An open transaction holds back the offsets from 8 on.")
        terminal.press("h")
        terminal.wait("offset 2  time", "second")
        terminal.press("r")
        producer.abort_transaction(SECONDS)
        admin = AdminClient(servers(cluster))
        (deletion,) = admin.delete_records([TopicPartition(topic, 0, 4)]).values()
        deletion.result(SECONDS)
        terminal.press("r")
        terminal.wait("was deleted: the log starts at offset 4", "offset 6  time")


def test_a_search_counts_the_values_that_it_cannot_compare_and_finds_them(cluster):
    checker.create(cluster, "top-mixed", 1)
    producer = Producer(servers(cluster))
    for value in ('{"n": 1}', "plain words", '{"n": 2}'):
        producer.produce("top-mixed", value)
    assert producer.flush(SECONDS) == 0
    with top(cluster) as terminal:
        select(terminal, "4", "top-mixed")
        terminal.press("r")
        terminal.wait("offset 2  time")
        terminal.type("/undecodable")
        terminal.press("Enter")
        terminal.wait("with undecodable", "offset 1  time", "plain words")
        terminal.press("Escape")
        terminal.wait("records of top-mixed-0 ━")
        terminal.type("/n=1")
        terminal.press("Enter")
        terminal.wait("offset 0  time", "Not compared: 1 record, such as offset 1")


def test_a_key_without_the_right_is_told_what_it_needs(cluster):
    checker.create(cluster, "top-private", 1)
    for allow, expected in (("", "right records:read, which the key"), ("--allow records:read", "top-private-0 has no records")):
        key = ctl(cluster.nodes[0], f"key create top --role read {allow} -o name").strip()
        with top(cluster, CHRONIK_ADMIN_API_KEY=key) as terminal:
            select(terminal, "3", "top-private")
            terminal.press("r")
            terminal.wait(expected)
