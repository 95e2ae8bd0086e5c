"""Kafka's broker settings for groups and producers take effect."""

import checker
import cluster as clusters
import messages
import pytest
import wire
from members import QUICK
from waiting import until

METADATA_TOO_LARGE, INVALID_SESSION_TIMEOUT, GROUP_MAX_SIZE_REACHED, TRANSACTIONAL_ID_NOT_FOUND = 12, 26, 81, 105
SETTINGS = {
    "group_min_session_timeout_ms": 100,
    "group_max_session_timeout_ms": 600_000,
    "group_max_size": 1,
    "offset_metadata_max_bytes": 3,
    "producer_id_expiration_ms": 200,
    "transactional_id_expiration_ms": 200,
}


@pytest.fixture(scope="module")
def client():
    with clusters.Cluster(1, settings={"broker": QUICK | SETTINGS}) as cluster:
        checker.create(cluster, "orders", replication=1)
        with messages.Connection(cluster.nodes[0].address) as connection:

            def has_coordinators():
                return all(connection.ask("FindCoordinator", 3, key="any", key_type=kind)["error_code"] == 0 for kind in (0, 1))

            until(has_coordinators, "both coordinators exist")
            yield connection


def test_session_timeouts_and_members_are_limited(client):
    def join(group, timeout_ms):
        protocol = {"protocol_type": "test", "protocols": [{"name": "any", "metadata": b""}]}
        timeouts = {"session_timeout_ms": timeout_ms, "rebalance_timeout_ms": 600_000}
        return client.ask("JoinGroup", 3, group_id=group, member_id="", **protocol, **timeouts)["error_code"]

    until(lambda: join("short", 100) == 0, "a short session is accepted")
    assert [join("long", ms) for ms in (99, 600_001)] == 2 * [INVALID_SESSION_TIMEOUT]
    assert [join("long", 600_000) for _ in range(2)] == [0, GROUP_MAX_SIZE_REACHED]


def test_offset_metadata_is_limited(client):
    def commit(metadata):
        partitions = [{"partition_index": 0, "committed_offset": 0, "committed_metadata": metadata}]
        response = client.ask("OffsetCommit", 8, group_id="simple", topics=[{"name": "orders", "partitions": partitions}])
        return response["topics"][0]["partitions"][0]["error_code"]

    until(lambda: commit("abc") == 0, "short metadata is accepted")
    assert commit("abcd") == METADATA_TOO_LARGE


def test_idle_producers_and_transactional_ids_expire(client):
    def produce():
        data = [{"index": 0, "records": wire.record_batch([b"x"], producer=(7, 0, 0))}]
        response = client.ask("Produce", 8, acks=-1, timeout_ms=5000, topic_data=[{"name": "orders", "partition_data": data}])
        return response["responses"][0]["partition_responses"][0]["base_offset"]

    def describe():
        return client.ask("DescribeTransactions", 0, transactional_ids=["idle"])["transaction_states"][0]["error_code"]

    init = {"transactional_id": "idle", "transaction_timeout_ms": 1000}
    until(lambda: client.ask("InitProducerId", 2, **init)["error_code"] == 0, "the transactional id exists")
    until(lambda: produce() > 0, "the same batch is no longer a duplicate")
    until(lambda: describe() == TRANSACTIONAL_ID_NOT_FOUND, "the transactional id expires")
