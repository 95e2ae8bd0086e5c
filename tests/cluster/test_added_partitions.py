"""A share group with `share.auto.offset.reset=latest` reads a partition that is added to its topic from the start."""

import json

import checker
import cluster as clusters
import pytest
import queues
from waiting import until

JOBS = [f"job {number}" for number in range(5)]


@pytest.mark.kills
def test_jobs_of_an_added_partition_are_backlog_and_survive_a_change_of_leaders(topic):
    with clusters.Cluster(3, settings={"broker": queues.QUICK}) as cluster:
        client = {"bootstrap.servers": cluster.bootstrap}

        def describe():
            return json.loads(cluster.any_node().ctl("group", "describe", topic, "-o", "json").stdout or "{}")

        checker.create(cluster, topic)
        queues.produce(client, topic, ["older than the group"])
        with queues.member(client, topic, [topic]) as member:
            until(lambda: queues.poll(member) or describe().get("partitions"), "the group has begun", queues.SECONDS)
        until(lambda: describe().get("members") == 0, "the member has left", queues.SECONDS)

        assert cluster.any_node().ctl("topic", "alter", topic, "--partitions", 2, "--yes").returncode == 0
        until(lambda: len(cluster.wait_in_sync(topic)) == 2, "the partition is added")
        queues.produce(client, topic, JOBS, partition=1)
        until(lambda: describe().get("lag") == len(JOBS), lambda: f"the jobs are the backlog: {describe()}")

        cluster.leader(topic, 1).kill()
        client = {"bootstrap.servers": ",".join(node.address for node in cluster.answering)}
        with queues.member(client, topic, [topic]) as member:
            assert queues.work(member, len(JOBS)) == JOBS
