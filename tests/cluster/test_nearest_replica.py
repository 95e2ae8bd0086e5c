"""Consumers that name their rack read from a follower there (KIP-392), within fetch sessions where they use them."""

import re

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from members import QUICK, Feed, JavaMember, Member
from node import Node

SECONDS = 60


class RackedNode(Node):
    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.settings = {"broker": {"rack": f"rack-{node_id}"}}


def consumed(node):
    return float(re.search(r"(?m)^chronik_records_consumed_bytes_total (\S+)", node.admin("/metrics", key=None))[1])


@pytest.mark.kills
def test_consumers_read_in_their_rack_and_return_to_the_leader_when_that_replica_dies(topic, tmp_path):
    with clusters.Cluster(3, node_class=RackedNode, settings=clusters.UNHURRIED | {"broker": QUICK}) as cluster:
        checker.create(cluster, topic)
        leader = cluster.leader(topic)
        followers = cluster.others(leader)
        (tmp_path / "java.properties").write_text(f"client.rack=rack-{followers[0].id}\n")
        with (
            Feed(cluster.bootstrap, topic, 1) as feed,
            JavaMember(cluster.bootstrap, f"{topic}-java", topic, tmp_path / "java.properties") as java,
            Member(cluster.bootstrap, topic, [topic], settings={"client.rack": f"rack-{followers[1].id}"}) as librdkafka,
        ):

            def wait_for_new_records():
                end = len(feed.written) + 100
                until(lambda: all(m.read and m.read[-1][1] > end for m in (java, librdkafka)), "both read new records", SECONDS)

            wait_for_new_records()
            assert consumed(leader) == 0 and all(consumed(node) > 0 for node in followers)
            for follower in followers:
                follower.kill()
                wait_for_new_records()
                follower.start()
                cluster.wait_in_sync(topic)
            assert consumed(leader) > 0
        for member in (java, librdkafka):
            assert {offset for _, offset in member.read} == set(range(member.read[-1][1] + 1))


def test_a_follower_reports_only_offsets_beyond_the_end_of_the_leader_as_out_of_range(cluster, topic):
    checker.create(cluster, topic)
    follower = cluster.others(cluster.leader(topic))[0]
    with wire.Connection(follower.address) as connection:
        until(lambda: connection.fetch(topic, 0, 1).error == wire.OFFSET_OUT_OF_RANGE, "offset 1 of an empty log is out of range")
        assert connection.fetch(topic, 0, 0).error != wire.OFFSET_OUT_OF_RANGE
