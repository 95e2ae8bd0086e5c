"""May a node be stopped now? What `chronikctl node can-stop` says of it is true: nobody notices where it says yes."""

import json
import threading

import checker
import pytest
from cluster import until
from confluent_kafka import Consumer

pytestmark = pytest.mark.timeout(300)

YES, NO, TIMED_OUT = 0, 10, 11
# A record that is not taken within so many seconds is an error: far less than anybody waits for a node to come back.
WITHIN = 20


def can_stop(node, *more, ask):
    """(exit code, what is said) about a node, by another one."""
    done = ask.ctl("node", "can-stop", node.id, "-o", "json", *more)
    return done.returncode, json.loads(done.stdout) if done.stdout else done.stderr


def codes(answer):
    return {reason["code"] for reason in answer["reasons"]}


class Reader:
    """A consumer in a group of its own that reads a topic until it has been stopped; keeps every error that it is told."""

    def __init__(self, cluster, topic):
        self.records, self.errors, self.ended = 0, [], threading.Event()
        self.consumer = Consumer({
            "bootstrap.servers": cluster.bootstrap,
            "group.id": topic,
            "auto.offset.reset": "earliest",
            "log_level": 2,  # that nodes come and go is no news here
        })
        self.consumer.subscribe([topic])
        self.thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()
        self.consumer.close()

    def _run(self):
        while not self.ended.is_set():
            for message in self.consumer.consume(1000, 0.1):
                if message.error():
                    self.errors.append(str(message.error()))
                else:
                    self.records += 1


@pytest.mark.kills
def test_one_of_three_can_be_stopped_and_then_no_other(fresh_cluster, topic):
    checker.create(fresh_cluster, topic, 3)
    lost, *others = fresh_cluster.nodes
    for node in fresh_cluster.nodes:
        until(lambda node=node: can_stop(node, ask=others[0])[0] == YES, f"{node} can be stopped")
    lost.kill()
    for node, other in (others, reversed(others)):
        expected = {"no_metadata_leader", "leaderless_partitions", "node_down"}
        until(lambda node=node, other=other: codes(can_stop(node, ask=other)[1]) == expected, f"{other} knows who is down")
        code, said = can_stop(node, ask=other)
        objects = {reason["code"]: reason["objects"] for reason in said["reasons"]}
        assert (code, objects["node_down"]) == (NO, [f"node {lost.id}"])
        assert {f"{topic}-{partition}" for partition in range(3)} <= set(objects["leaderless_partitions"])
    assert can_stop(others[0], "--wait", "--timeout", 1, ask=others[1])[0] == TIMED_OUT
    code, said = can_stop(lost, ask=others[0])
    assert (code, said["alive"]) == (YES, False), "what is down is not missed"
    lost.start()
    assert can_stop(others[0], "--wait", "--timeout", 60, ask=others[1])[0] == YES


def test_a_partition_with_one_replica_is_missed(fresh_cluster, topic):
    checker.create(fresh_cluster, topic, 1, replication=1)
    (holder,) = fresh_cluster.replicas(topic, 0)
    other = fresh_cluster.others(holder)[0]
    missed = lambda: [reason["objects"] for reason in can_stop(holder, ask=other)[1]["reasons"]]
    until(lambda: missed() == [[f"{topic}-0"]], lambda: f"the partition is all that misses the node: {missed()}")
    code, said = can_stop(holder, "--wait", ask=other)
    assert (code, said["is_for_good"]) == (NO, True), "waiting would not help"
    assert said["reasons"][0]["next"] == f"rebalance --topic {topic} --replication-factor 3"
    until(lambda: can_stop(other, ask=holder)[0] == YES, "the others are not needed for it")


@pytest.mark.kills
@pytest.mark.slow
def test_nobody_notices_when_all_nodes_are_restarted_by_the_plan(fresh_cluster, topic):
    checker.create(fresh_cluster, topic, 3)
    leader = fresh_cluster.metadata_leader()
    planned = leader.ctl("restart-plan", "-o", "name")
    order = [fresh_cluster.node(int(node_id)) for node_id in planned.stdout.split()]
    assert (len(order), order[-1]) == (3, leader)
    impatient = {"message.timeout.ms": WITHIN * 1000}
    with Reader(fresh_cluster, topic) as reader, checker.Load(fresh_cluster, topic, 3, 500, **impatient) as load:
        until(lambda: reader.records > 0, "the consumer reads")
        for node in order:
            # Nothing else is waited for: this is what the plan says.
            code, said = can_stop(node, "--wait", "--timeout", 120, ask=fresh_cluster.others(node)[0])
            assert code == YES, said
            assert node.stop() == 0
            load.wait_for_every_partition(WITHIN)
            node.start()
        load.wait_for_every_partition(WITHIN)
        with load.silence():
            until(lambda: reader.records >= sum(load.sent), lambda: f"{reader.records} of {sum(load.sent)} records are read", 60)
        assert reader.errors == []
    checker.verify(load)
