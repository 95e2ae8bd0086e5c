"""`chronikctl top` in a real terminal, on real nodes: each view, an action, a node that dies, a recording."""

import contextlib
import time

import applications
import cluster as clusters
import confluent_kafka
import pytest
from cluster import ctl_binary, until
from terminal import Terminal

VIEWS = [
    ("overview", "health since"),
    ("nodes", "leaders"),
    ("partitions", "state"),
    ("topics", "unhealthy"),
    ("groups", "consumer groups"),
    ("raft", "__metadata"),
    ("events", "what happened"),
    ("operations", "operations"),
    ("clients", "worst first"),
]
ABBREVIATED = {"partitions": "parts", "operations": "ops"}


def top(cluster, *arguments, columns=120, lines=40):
    """The dashboard in a terminal; it knows all nodes."""
    environment = cluster.nodes[0].environment()
    environment["CHRONIK_ADMIN_URL"] = ",".join(f"http://{node.at('admin')}" for node in cluster.nodes)
    return Terminal([ctl_binary(), "top", *arguments], environment, columns, lines)


def confirm(terminal, *texts):
    """Confirms the open dialog. It ignores Enter until the plan has arrived."""
    terminal.wait("> Cancel <", *texts)
    until(lambda: "fetching the plan" not in terminal.screen(), "the dialog has its plan")
    terminal.press("Right", "Enter")


def create(cluster, topic, partitions=3):
    done = cluster.any_node().ctl("topic", "create", topic, "--partitions", str(partitions), "--replication-factor", "3")
    assert done.returncode == 0, done.stderr
    cluster.wait_in_sync(topic)


@pytest.mark.parametrize(("columns", "lines"), [(140, 40), (80, 24)])
def test_every_view_is_a_key_away(cluster, topic, columns, lines):
    create(cluster, topic)
    with top(cluster, columns=columns, lines=lines) as terminal:
        terminal.wait("1 overview]", "live")
        for number, (view, says) in enumerate(VIEWS, 1):
            terminal.press(str(number))
            terminal.wait(f"[{number} {view if columns > 120 else ABBREVIATED.get(view, view)}]", says)
        terminal.press("?")
        terminal.wait("keys", "next panel of the overview")
        terminal.press("Escape")
        until(lambda: "next panel of the overview" not in terminal.screen(), "the help is gone")  # Escape with a key at once is Alt and that key
        terminal.press("q")
        assert terminal.status() == 0


@pytest.fixture
def unhurried_cluster():
    """Three nodes for one test that tells who made a change of leader."""
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as running:
        yield running


def test_a_leader_is_moved_only_after_the_plan_and_a_yes(unhurried_cluster, topic):
    create(unhurried_cluster, topic, partitions=1)
    before = unhurried_cluster.partitions(topic)[0]
    heir = next(node for node in before.replicas if node != before.leader)
    # The dashboard proposes the preferred leader: so another one leads first.
    done = unhurried_cluster.any_node().ctl("partition", "transfer-leader", f"{topic}-0", "--to", str(heir), "--yes")
    assert done.returncode == 0, done.stderr
    until(lambda: unhurried_cluster.partitions(topic)[0].leader == heir, f"node {heir} leads")
    with top(unhurried_cluster, "--view", "partitions", "--rw") as terminal:
        terminal.wait(f"{topic[:20]}", "ARMED")
        # An internal topic that is still electing its first leader would be the first row.
        terminal.type(f"/{topic[:20]}")
        terminal.press("Enter")
        terminal.wait(f"▌{topic[:20]}", f"node {heir}  leader")
        terminal.press("t")
        told = terminal.wait("> Cancel <", "same as  chronikctl partition transfer-leader", "leader: node")
        terminal.press("Enter")
        until(lambda: "Cancel" not in terminal.screen(), "the question is gone")
        assert unhurried_cluster.partitions(topic)[0].leader == heir, "Cancel is what Enter does at first"
        terminal.press("t")
        confirm(terminal, "leader: node")
        until(lambda: unhurried_cluster.partitions(topic)[0].leader not in (heir, -1), lambda: f"another leads:\n{told}")


@pytest.mark.kills
def test_it_goes_on_when_the_node_that_it_asks_dies(fresh_cluster, topic):
    create(fresh_cluster, topic)
    asked = fresh_cluster.nodes[0]
    with top(fresh_cluster, "--view", "nodes") as terminal:

        def is_from(node):
            return terminal.screen().splitlines()[0].strip().startswith(str(node.at("admin")))

        until(lambda: is_from(asked), terminal.screen)
        asked.kill()
        until(lambda: is_from(fresh_cluster.nodes[1]) and "DOWN" in terminal.screen(), terminal.screen)


def test_what_was_recorded_is_shown_again_without_a_cluster(fresh_cluster, topic, tmp_path):
    create(fresh_cluster, topic)
    recording = tmp_path / "seen.jsonl"
    with top(fresh_cluster, "--view", "topics", "--record", recording) as terminal:
        terminal.wait(topic[:20])
        terminal.press("q")
        assert terminal.status() == 0
    for node in fresh_cluster.nodes:
        node.kill()
    with top(fresh_cluster, "--view", "topics", "--replay", recording) as terminal:
        terminal.wait(topic[:20])
        terminal.press("t")
        terminal.wait("a recording cannot be changed")
        terminal.press("q")
        assert terminal.status() == 0


def test_a_topic_shows_its_settings_and_clients_and_a_client_its_latency():
    with clusters.Cluster(1) as cluster:
        node = cluster.nodes[0]
        done = node.ctl("topic", "create", "orders", "--partitions", "1", "--set", "retention.ms=7200000")
        assert done.returncode == 0, done.stderr
        cluster.wait_in_sync("orders")
        with top(cluster, "--view", "topics") as terminal:
            terminal.wait("▌orders", "retention.ms=7200000")
            producer = confluent_kafka.Producer({"bootstrap.servers": node.address, "client.id": "checkout"})
            producer.produce("orders", b"x" * 1000)
            assert producer.flush(30) == 0
            terminal.wait("checkout")
            terminal.type("9/checkout")
            terminal.wait("▌checkout", "Produce latency")
        assert "checkout" in node.ctl("top", "--view", "clients").stdout


def test_a_stuck_group_is_cured_with_keystrokes_alone(unhurried_cluster, topic):
    create(unhurried_cluster, topic, partitions=1)
    connection = {"bootstrap.servers": unhurried_cluster.bootstrap}
    producer = confluent_kafka.Producer(connection)
    for value in ("first", "poison", "last"):
        producer.produce(topic, value)
    assert producer.flush(30) == 0
    processed = []

    def worker(config):
        """Commits each record, and reads the poison record again and again."""
        with contextlib.closing(confluent_kafka.Consumer(config)) as consumer:
            consumer.subscribe([topic])
            while True:
                record = consumer.poll(0.2)
                if record and record.value() == b"poison":
                    consumer.seek(confluent_kafka.TopicPartition(topic, 0, record.offset()))
                    time.sleep(0.2)
                elif record and not record.error():
                    consumer.commit(record, asynchronous=False)
                    processed.append(record.value())
                yield 0

    settings = {"group.id": "billing", "group.protocol": "consumer", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    with contextlib.ExitStack() as stack:
        stack.callback(applications.stop, [applications.Application(worker, connection | settings)])
        until(lambda: processed, "the first record is processed", 60)
        terminal = stack.enter_context(top(unhurried_cluster, "--rw", columns=80, lines=24))
        terminal.wait("ARMED")
        terminal.press("5")
        terminal.wait("billing", "100% of")
        terminal.press("X")
        terminal.wait("> Cancel <", "chronikctl group skip billing", f"{topic}-0"[-10:])
        assert processed == [b"first"]
        confirm(terminal)
        terminal.wait("The group skips 1 record", "Done.", seconds=60)
        until(lambda: b"last" in processed, "the group continues", 60)
        assert "group.skip" in unhurried_cluster.nodes[0].ctl("audit", "-o", "json").stdout


def test_a_change_of_a_topic_has_the_preview_and_the_undo_of_its_command(unhurried_cluster, topic):
    create(unhurried_cluster, topic, partitions=1)

    def is_changed():
        return "2592000000" in unhurried_cluster.nodes[0].ctl("topic", "describe", topic, "-o", "json").stdout

    with top(unhurried_cluster, "--view", "topics", "--rw", columns=80, lines=24) as terminal:
        terminal.wait(topic[:10], "ARMED")
        terminal.type(f"/{topic[:20]}")
        terminal.press("Enter", "R")
        terminal.type("30d")
        terminal.press("Enter")
        terminal.wait("> Cancel <", "retention.ms")
        assert not is_changed()
        confirm(terminal)
        terminal.wait("U undoes it")
        until(is_changed, "the retention is set")
        terminal.press("U")
        confirm(terminal, "chronikctl undo")
        until(lambda: not is_changed(), lambda: f"the change is undone:\n{terminal.screen()}")
