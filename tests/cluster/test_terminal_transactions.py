"""chronikctl transaction in a real terminal. It has its own cluster: __transaction_state would show on the screens of other commands."""

import json

import cluster as clusters
import pytest
from cluster import until
from confluent_kafka import KafkaException, Producer
from sessions import ask, keep, keep_soon, literals, prompt, session

pytestmark = pytest.mark.timeout(180)
SECONDS = 60


def producer(cluster, name):
    made = Producer({"bootstrap.servers": cluster.nodes[0].address, "transactional.id": name, "transaction.timeout.ms": 600_000})
    made.init_transactions(SECONDS)
    return made


def begin(by, topic):
    by.begin_transaction()
    for partition in (0, 1):
        by.produce(topic, b"x", partition=partition)
    assert by.flush(SECONDS) == 0


@session("transaction list", "transaction abort", "transaction acknowledge")
def test_the_transaction_that_was_shown_is_aborted_and_no_later_one(tmp_path):
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster, prompt(cluster, tmp_path, 100) as terminal:
        known, node = literals(cluster, tmp_path), cluster.nodes[0]

        def told(*command):
            return json.loads(node.ctl(*command, "-o", "json").stdout)

        def wait_listed(*names):
            until(lambda: tuple(one["transactional_id"] for one in told("transaction", "list")["transactions"]) == names, f"{names} are listed")

        none = ask(terminal, "transaction list")
        keep("transaction acknowledge", [terminal.run("chronikctl transaction acknowledge --dry-run")], known)
        for topic in ("orders", "payments"):
            assert node.ctl("topic", "create", topic, "--partitions", 2).returncode == 0
            cluster.wait_in_sync(topic)
        checkout, billing = producer(cluster, "checkout/1"), producer(cluster, "billing")
        cluster.wait_in_sync("__transaction_state")
        begin(checkout, "orders")
        begin(billing, "payments")
        lists = ("transaction list", "transaction list --topic payments -o name")
        keep_soon("transaction list", lambda: [none, *(ask(terminal, line) for line in lists)], known)

        abort = "chronikctl transaction abort checkout/1"
        shots = [terminal.run(f"{abort} --dry-run")]
        terminal.begin(abort)
        terminal.wait("Continue? [y/N]")
        checkout.commit_transaction(SECONDS)
        begin(checkout, "orders")
        wait_listed("billing", "checkout/1")
        terminal.answer("Continue? [y/N]", "y")
        shots.append(terminal.shot())
        terminal.begin(f"{abort} --reason 'it hangs'")
        terminal.answer("Continue? [y/N]", "y")
        shots.append(terminal.shot())
        wait_listed("billing")
        keep("transaction abort", [*shots, terminal.run(f"{abort} --yes")], known)

        with pytest.raises(KafkaException):
            checkout.commit_transaction(SECONDS)
        billing.commit_transaction(SECONDS)
        entries = told("audit", "--object", "transaction checkout/1")["entries"]
        done = [(entry["action"], entry["reason"]) for entry in entries if entry["result"] == "ok" and not entry.get("dry_run")]
        assert done == [("transaction.abort", "it hangs")]
