"""A cluster is upgraded node by node while clients write. What came with the newer version waits until all nodes know it.

One build stands for both versions: with CHRONIK_NEWEST_FEATURE_LEVEL a node behaves as one that knows nothing newer.
"""

import time

import checker
import cluster as clusters
import pytest
import security
import wire
from cluster import until
from confluent_kafka import KafkaError, KafkaException

PARTITIONS = 3
DAY_MS = 24 * 60 * 60 * 1000
FROM_TOMORROW = {"message.timestamp.after.max.ms": 2 * DAY_MS}  # a setting that level 2 brought
INVALID_TIMESTAMP = 32
NEWEST = 20  # feature level

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


class Upgradable(security.GuardedNode):
    """Runs the older version until it is upgraded."""

    is_upgraded = False

    def environment(self):
        return super().environment() | ({} if self.is_upgraded else {"CHRONIK_NEWEST_FEATURE_LEVEL": "1"})


def metadata(node):
    """What a node knows of the cluster, less what it sees itself and what changes all the time."""
    status = node.admin("/admin/status")
    known = [{name: value for name, value in entry.items() if name != "alive"} for entry in status["nodes"]]
    placed = [(entry["topic"], entry["partition"], entry["replicas"]) for entry in status["partitions"]]
    settings = {topic: node.admin(f"/admin/v1/topics/{topic}")["config"] for topic, _, _ in placed}
    return status["cluster_id"], status["feature_level"], known, placed, settings


def levels(cluster):
    return [node.admin("/admin/status")["feature_level"] for node in cluster.nodes]


def produce_of_tomorrow(cluster, topic):
    """The error code of a record whose timestamp is a day ahead."""

    def answered():
        with wire.Connection(cluster.any_node().address) as connection:
            batch = wire.record_batch([b"value"], timestamp_ms=int(time.time() * 1000) + DAY_MS)
            error = connection.produce(topic, 0, batch).error
        return None if error in (wire.NOT_LEADER_OR_FOLLOWER, wire.NOT_ENOUGH_REPLICAS) else [error]

    return until(answered, "a record is taken or refused")[0]


@pytest.mark.logs_errors("cannot apply further metadata")
def test_what_is_new_waits_until_the_last_node_is_upgraded(topic):
    settings = {"feature_level_after_ms": 0}
    with clusters.Cluster(3, Upgradable, settings) as cluster:
        checker.create(cluster, topic, PARTITIONS)
        with checker.Load(cluster, topic, PARTITIONS) as load:
            load.wait_for_every_partition()
            for node in cluster.nodes:
                assert levels(cluster) == [1, 1, 1]
                with pytest.raises(KafkaException) as refused:
                    checker.create(cluster, f"{topic}-new", config=FROM_TOMORROW)
                error = refused.value.args[0]
                assert error.code() == KafkaError.UNSUPPORTED_VERSION and "feature level 2" in error.str(), error

                node.stop()
                node.is_upgraded = True
                cluster.start()
                cluster.wait_settled()
                load.wait_for_every_partition()

            until(lambda: levels(cluster) == [NEWEST] * 3, lambda: f"the cluster goes up by itself, and is at {levels(cluster)}")
            checker.create(cluster, f"{topic}-new", config=FROM_TOMORROW)
            assert produce_of_tomorrow(cluster, topic) == INVALID_TIMESTAMP
            assert produce_of_tomorrow(cluster, f"{topic}-new") == 0

            # The nodes have had these listeners all the time, and now can say so.
            security.set_password(cluster, "alice", security.PASSWORD, "SCRAM-SHA-256")
            secure = {node.at(security.SECURE) for node in cluster.nodes}
            until(lambda: security.addresses(security.librdkafka(cluster)) == secure, "clients are told of the listeners")

            # There is no way back to a version that does not know the level.
            node = cluster.nodes[0]
            node.stop()
            node.is_upgraded = False
            node.start()
            assert node.ended() == 1
            assert f"the cluster is at feature level {NEWEST}" in node.log_tail(5), node.log_tail(5)
            node.is_upgraded = True
            cluster.start()
            cluster.wait_settled()
        known = [metadata(node) for node in cluster.nodes]
        assert known[0] == known[1] == known[2]
        checker.verify(load)
