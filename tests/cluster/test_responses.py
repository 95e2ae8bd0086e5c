"""Responses that depend on several nodes or on time, which tests/differential cannot compare."""

import struct
import time

import checker
import cluster as clusters
import messages
import pytest
import wire
from test_batches import NOW, produce, record
from waiting import until


def test_a_duplicate_gets_the_append_time_of_the_original(cluster, topic):
    checker.create(cluster, topic, config={"message.timestamp.type": "LogAppendTime"})
    checked = struct.pack(">hiqqqhii", 0, 0, NOW, NOW, 7, 0, 0, 1) + record(0)
    batch = struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, wire.crc32c(checked)) + checked
    with messages.Connection(cluster.leader(topic).address) as connection:
        first = produce(connection, topic, batch)
        assert first["error_code"] == 0
        until(lambda: time.time() * 1000 > first["log_append_time_ms"] + 1, "the clock moves on")
        assert produce(connection, topic, batch) == first


def test_every_node_describes_the_metadata_quorum(cluster):
    wanted = [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]

    def described(node):
        with messages.Connection(node.address) as connection:
            (found,) = connection.ask("DescribeQuorum", 1, topics=wanted)["topics"][0]["partitions"]
        caught_up = sorted(voter["replica_id"] for voter in found["current_voters"] if voter["log_end_offset"] > 0)
        return found["error_code"], found["leader_id"], caught_up

    for node in cluster.nodes:
        until(lambda n=node: described(n) == (0, cluster.metadata_leader().id, [1, 2, 3]), lambda n=node: str(described(n)))


@pytest.mark.kills
def test_a_producer_gets_its_id_while_there_is_no_quorum():
    with clusters.Cluster(3) as cluster:
        survivor, *others = cluster.nodes
        survivor.says("reserved producer ids")
        for node in others:
            node.kill()
        with messages.Connection(survivor.address, timeout=60) as connection:
            response = connection.ask("InitProducerId", 4, transactional_id=None, transaction_timeout_ms=1000)
        assert response["error_code"] == 0 and response["producer_id"] > 0
