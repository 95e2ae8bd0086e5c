"""Requests that differ from a valid one in one field: a number at a boundary, an odd name, an empty or a doubled list.

Each is sent in the newest version of its API.
"""

from collections.abc import Callable, Iterator
from typing import Any

from admin_cases import SOON, TOPIC, pairs
from definitions import Message
from group_cases import adding_fields, begin, commit_fields, committed_fields, join_fields, stable_member
from record_cases import deletion_fields, fetch_fields, filled_topic, offsets_fields, produce_fields
from record_sets import THREE, batch
from transcript import Client

# Other values of these fields suppress the response, make it depend on timing, or turn the client into a broker.
FIXED = {"acks", "protocols", "timeout_ms", "rebalance_timeout_ms", "replica_id", "validate_only"}
# Kafka never responds to this request.
SKIPPED = {("AlterConfigs", "/resources=twice")}


def variants(value: Any) -> Iterator[tuple[str, Any]]:
    """Yields each change, and the changed value."""
    if isinstance(value, dict):
        for name in value:
            if name not in FIXED:
                yield from ((f"/{name}{change}", value | {name: changed}) for change, changed in variants(value[name]))
    elif isinstance(value, list):
        yield from (("=none", []), ("=twice", 2 * value))
        yield from ((change, [changed, *value[1:]]) for change, changed in variants(value[0]))
    elif isinstance(value, bool):
        yield "=opposite", not value
    elif isinstance(value, int | float):
        yield from ((f"={number}", number) for number in (-2, -1, 0, 99))
    elif isinstance(value, str):
        yield from (("=empty", ""), ("=odd", "a b"))


def vary(c: Client, api: str, valid: Callable[[], Message]) -> None:
    """`valid` is called for each request, so that it can use a new group or producer."""
    if not c.versions("Fetch"):  # Kafka 3.9 is the reference only for older versions
        return
    for change, _ in variants(valid()):
        if (api, change) not in SKIPPED:
            c.ask(change, api, **dict(variants(valid()))[change])


def edge_records(c: Client) -> None:
    topic = filled_topic(c)
    vary(c, "Fetch", lambda: fetch_fields(c, topic, 3, isolation_level=1, min_bytes=1, max_wait_ms=1))
    vary(c, "ListOffsets", lambda: offsets_fields(topic, -1, isolation_level=1))
    epochs = [{"topic": topic, "partitions": [{"partition": 0, "leader_epoch": 0}]}]
    vary(c, "OffsetForLeaderEpoch", lambda: {"replica_id": -1, "topics": epochs})
    vary(c, "DescribeProducers", lambda: {"topics": [{"name": topic, "partition_indexes": [0]}]})
    vary(c, "DeleteRecords", lambda: deletion_fields(topic, 3))
    vary(c, "Produce", lambda: produce_fields(c, c.topic(), batch(THREE)))


def edge_groups(c: Client) -> None:
    topic = c.topic()

    def group() -> str:
        name = c.name()
        c.succeed("OffsetCommit", **commit_fields(name, topic))
        return name

    def leaving() -> Message:
        member = stable_member(c, topic)
        return {"group_id": member["group_id"], "members": [{"member_id": member["member_id"]}]}

    vary(c, "FindCoordinator", lambda: {"key_type": 0, "coordinator_keys": ["any"]})
    vary(c, "OffsetCommit", lambda: commit_fields("", topic) | stable_member(c, topic))
    vary(c, "OffsetFetch", lambda: {"groups": committed_fields(group(), topic)["groups"]})
    vary(c, "OffsetDelete", lambda: {"group_id": group(), "topics": [{"name": topic, "partitions": [{"partition_index": 0}]}]})
    vary(c, "DescribeGroups", lambda: {"groups": [group()]})
    vary(c, "ConsumerGroupDescribe", lambda: {"group_ids": [group()]})
    vary(c, "DeleteGroups", lambda: {"groups_names": [group()]})
    vary(c, "Heartbeat", lambda: stable_member(c, topic))
    vary(c, "SyncGroup", lambda: stable_member(c, topic) | {"protocol_type": "consumer", "protocol_name": "range"})
    vary(c, "LeaveGroup", leaving)
    vary(c, "JoinGroup", lambda: join_fields(c.name(), topic, group_instance_id="instance"))


def edge_transactions(c: Client) -> None:
    topic = c.topic()

    def ongoing() -> Message:
        producer = begin(c)
        c.succeed("AddPartitionsToTxn", **adding_fields(producer, topic, [0]))
        return producer

    vary(c, "AddPartitionsToTxn", lambda: adding_fields(begin(c), topic, [0]))
    vary(c, "AddOffsetsToTxn", lambda: begin(c) | {"group_id": "any"})
    vary(c, "TxnOffsetCommit", lambda: begin(c) | commit_fields(c.name(), topic, generation_id_or_member_epoch=-1))
    vary(c, "EndTxn", lambda: ongoing() | {"committed": True})
    vary(c, "DescribeTransactions", lambda: {"transactional_ids": [ongoing()["transactional_id"]]})
    vary(c, "InitProducerId", lambda: begin(c) | {"transaction_timeout_ms": 1000})


def edge_topics(c: Client) -> None:
    topic, trial = c.topic(2), SOON | {"validate_only": True}
    new = {"name": c.name(), "num_partitions": -1, "replication_factor": -1, "configs": pairs({"retention.ms": "1"})}
    resource = {"resource_type": TOPIC, "resource_name": topic}
    cursor = {"topic_name": topic, "partition_index": 1}
    requests: dict[str, Message] = {
        "CreateTopics": {"topics": [new | {"assignments": [{"partition_index": 0, "broker_ids": [1]}]}]},
        "CreatePartitions": {"topics": [{"name": topic, "count": 3, "assignments": [{"broker_ids": [1]}]}]},
        "DeleteTopics": {"topics": [{"name": c.name()}]},
        "DescribeTopicPartitions": {"topics": [{"name": topic}], "response_partition_limit": 1, "cursor": cursor},
        "DescribeConfigs": {"resources": [resource | {"configuration_keys": ["retention.ms"]}]},
        "AlterConfigs": {"resources": [resource | {"configs": pairs({"cleanup.policy": "delete"})}]},
        "IncrementalAlterConfigs": {"resources": [resource | {"configs": pairs({"retention.ms": "1"}, config_operation=0)}]},
        "ElectLeaders": {"election_type": 0, "topic_partitions": [{"topic": topic, "partitions": [0]}]},
        "AlterPartitionReassignments": {"topics": [{"name": topic, "partitions": [{"partition_index": 0, "replicas": [1]}]}]},
        "ListPartitionReassignments": {"topics": [{"name": topic, "partition_indexes": [0]}]},
        "DescribeLogDirs": {"topics": [{"topic": topic, "partitions": [0]}]},
        "DescribeCluster": {"endpoint_type": 1},
    }
    for api, fields in requests.items():
        vary(c, api, (fields | trial).copy)


def edge_access(c: Client) -> None:
    user, grant = c.name(), {"operation": 3, "permission_type": 3}
    selected = {"resource_type_filter": TOPIC, "resource_name_filter": user, "pattern_type_filter": 3} | grant
    entry = {"resource_type": TOPIC, "resource_name": user, "resource_pattern_type": 3, "principal": "User:a", "host": "*"}
    quota = {"entity": [{"entity_type": "user", "entity_name": user}], "ops": [{"key": "producer_byte_rate", "value": 1.0}]}
    credential = {"name": user, "mechanism": 1, "iterations": 4096, "salt": b"salt", "salted_password": bytes(32)}
    requests: dict[str, Message] = {
        "DescribeAcls": selected,
        "DeleteAcls": {"filters": [selected]},
        "CreateAcls": {"creations": [entry | grant]},
        "DescribeClientQuotas": {"components": [{"entity_type": "user", "match_type": 0, "match": user}], "strict": True},
        "AlterClientQuotas": {"entries": [quota], "validate_only": True},
        "AlterUserScramCredentials": {"upsertions": [credential]},
    }
    for api, fields in requests.items():
        vary(c, api, fields.copy)


CASES = [edge_records, edge_groups, edge_transactions, edge_topics, edge_access]
