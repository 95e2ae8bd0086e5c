"""A `min.insync.replicas` above the majority is honoured, and internal topics get the replicas that they lack."""

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka.admin import AdminClient, NewTopic

pytestmark = pytest.mark.timeout(240)


def test_acks_all_waits_for_min_insync_replicas(fresh_cluster, topic):
    checker.create(fresh_cluster, topic, config={"min.insync.replicas": 3})
    seen = set()

    def produce(acks):
        with wire.Connection(fresh_cluster.leader(topic).address) as connection:
            return connection.produce(topic, 0, wire.record_batch([b"value"]), acks).error

    def is_appended_without_acknowledgement():
        """On a busy machine, the follower may leave the ISR before the batch arrives."""
        until(lambda: produce(-1) == 0, "three replicas acknowledge a batch")
        leader = fresh_cluster.leader(topic)
        follower = fresh_cluster.others(leader)[0]
        with wire.Connection(leader.address) as connection:
            follower.pause()
            try:
                seen.add(connection.produce(topic, 0, wire.record_batch([b"value"])).error)
                assert 0 not in seen, "two replicas have acknowledged a batch"
                until(lambda: connection.produce(topic, 0, wire.record_batch([b"value"]), 1).error == 0, "acks=1 needs two")
            finally:
                follower.resume()
        return wire.NOT_ENOUGH_REPLICAS_AFTER_APPEND in seen

    until(is_appended_without_acknowledgement, lambda: f"a committed batch lacks its third replica: {seen}", 120)


def test_an_internal_topic_gets_its_missing_replicas():
    with clusters.Cluster(3, settings={"auto_rebalance": False, "broker": {"offsets_topic_num_partitions": 2}}) as cluster:
        name, admin = "__consumer_offsets", AdminClient({"bootstrap.servers": cluster.bootstrap})
        admin.create_topics([NewTopic(name, 2, 1)])[name].result(60)

        def in_sync():
            return [len(partition.isr) for partition in (cluster.partitions(name) or {}).values()]

        until(lambda: in_sync() == [3, 3], lambda: f"both partitions have three replicas: {in_sync()}", 120)
