"""The cluster changes shape under load, with kill -9 in between, and nobody notices: nothing is lost, doubled or split.

CHRONIK_SHAPE_ROUNDS=N   rounds of the whole cycle (1)

Random changes in any order are for tests/simulate.sh.
"""

import os
import time

import checker
import pytest

ROUNDS = int(os.environ.get("CHRONIK_SHAPE_ROUNDS", "1"))
VERIFIED_EVERY = 5  # rounds
PARTITIONS = 6
RECORDS_PER_SECOND = 300
REPLICAS = 3

pytestmark = pytest.mark.kills


class Story:
    """Prints what is done and when, so that a failure can be read."""

    def __init__(self):
        self.begin = time.monotonic()

    def tell(self, text):
        print(f"{time.strftime('%H:%M:%S')} {time.monotonic() - self.begin:7.1f} s  {text}", flush=True)


def kill_during(cluster, load, operation, leaving, story):
    """kill -9 of a random node while the removal of another runs; it is started again."""
    victim = cluster.any_node(leaving)
    state = (cluster.operation(operation["operation_id"]) or operation)["state"]
    story.tell(f"kill -9 {victim} while the removal of {leaving} is {state}")
    victim.kill()
    load.wait_for_every_partition(60)
    victim.start()
    cluster.wait_ready(victim)


def remove_with_a_kill(cluster, load, leaving, story):
    story.tell(f"remove {leaving} of {cluster.ids}")
    operation = cluster.begin_removal(leaving)
    kill_during(cluster, load, operation, leaving, story)
    cluster.finish_removal(leaving, operation)
    load.wait_for_every_partition(60)


def one_round(cluster, load, story):
    """From three nodes over five to three others."""
    for _ in range(2):
        story.tell(f"added {cluster.add_node(over_http=True)}: {cluster.ids}")
        load.wait_for_every_partition(60)

    remove_with_a_kill(cluster, load, cluster.metadata_leader(), story)

    cluster.wait_settled()  # what is on three disks may lose one of them
    dead = cluster.any_node()
    story.tell(f"kill -9 {dead} and remove it by force: {cluster.ids}")
    dead.kill()
    load.wait_for_every_partition(60)
    cluster.remove_node(dead, force=True)
    load.wait_for_every_partition(60)
    story.tell(f"added {cluster.add_node(over_http=True)} in its place: {cluster.ids}")

    story.tell("rebalance")
    cluster.rebalance()
    load.wait_for_every_partition(60)

    oldest = cluster.nodes[0]
    remove_with_a_kill(cluster, load, oldest, story)
    cluster.wait_settled()


@pytest.mark.timeout(180 + 240 * ROUNDS)
@pytest.mark.slow
def test_the_whole_cycle_again_and_again_under_load(fresh_cluster, topic):
    story = Story()
    checker.create(fresh_cluster, topic, PARTITIONS, REPLICAS)
    with checker.Load(fresh_cluster, topic, PARTITIONS, RECORDS_PER_SECOND) as load:
        with load.phase("at rest"):
            load.wait_for_more(5 * RECORDS_PER_SECOND)
        for number in range(1, ROUNDS + 1):
            with load.phase(f"round {number}"):
                one_round(fresh_cluster, load, story)
            if number % VERIFIED_EVERY == 0 and number < ROUNDS:
                with load.silence():
                    story.tell(f"{checker.verify(load)} records so far, each where it was acknowledged, on every replica")
    story.tell(f"{checker.verify(load)} records, each where it was acknowledged, on every replica")
