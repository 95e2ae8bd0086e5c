"""The Kafka APIs, from ApiVersions. A case sends the newest version, unless `VERSIONS` names another."""

import re
import uuid
from collections.abc import Callable, Sequence
from typing import Any

from chronikbench.growth import objects as o
from chronikbench.growth.cases import Case, Step, Table, perform
from chronikbench.growth.stage import Stage, checked

# isort: split
import consumer_cases
import streams_cases
import wire
from definitions import Message

TOPIC, READ, ALLOW, LITERAL, ANY = 2, 3, 3, 3, 1
# Later versions of these are for brokers, or need a round trip for the member's id.
VERSIONS = {"AddPartitionsToTxn": 3, "JoinGroup": 3}
READS = re.compile("Describe|^List|^(ApiVersions|Fetch|FindCoordinator|Heartbeat|Metadata|OffsetFetch|OffsetForLeaderEpoch)$")
Fields = Callable[[Stage], Message]


def orders(stage: Stage, **partition: object) -> list[Message]:
    """orders-0, under every name that requests have for a partition."""
    return [stage.named("orders") | {"partitions": [{"partition": 0, "partition_index": 0} | partition]}]


def after(step: Step, fields: Fields) -> Fields:
    def prepared(stage: Stage) -> Message:
        perform(stage, step)
        return fields(stage)

    return prepared


def join(stage: Stage) -> Message:
    protocols = [{"name": "range", "metadata": b""}]
    timeouts = {"session_timeout_ms": 10_000, "rebalance_timeout_ms": 10_000}
    return {"group_id": stage.new, "protocol_type": "bench", "protocols": protocols} | timeouts


def joined(stage: Stage) -> Message:
    response = stage.kafka("JoinGroup", VERSIONS["JoinGroup"], **join(stage))
    member = {"member_id": response["member_id"]}
    identity = member | {"group_id": stage.new, "generation_id": response["generation_id"]}
    identity |= {"protocol_type": "bench", "protocol_name": "range"}
    return identity | {"members": [member], "assignments": [member | {"assignment": b""}]}


def synced(stage: Stage) -> Message:
    fields = joined(stage)
    stage.kafka("SyncGroup", **fields)
    return fields


def streams_join(stage: Stage) -> Message:
    fields: Message = streams_cases.joining(stage.new, "a", [streams_cases.reading("orders")])
    return fields


def acl_filter(principal: str | None, topic: str | None) -> Message:
    resource = {"resource_type_filter": TOPIC, "resource_name_filter": topic, "pattern_type_filter": LITERAL}
    return resource | {"principal_filter": principal, "host_filter": None, "operation": ANY, "permission_type": ANY}


def new_acl(stage: Stage) -> Message:
    resource = {"resource_type": TOPIC, "resource_name": "orders", "resource_pattern_type": LITERAL}
    return {
        "creations": [resource | {"principal": f"User:{stage.new}", "host": "*", "operation": READ, "permission_type": ALLOW}]
    }


def setting(stage: Stage) -> Message:
    configs = [{"name": "retention.ms", "value": "86400000"}]
    return {"resources": [{"resource_type": TOPIC, "resource_name": stage.new, "configs": configs}]}


def credential(stage: Stage) -> Message:
    return {
        "upsertions": [{"name": stage.new, "mechanism": 1, "iterations": 4096, "salt": bytes(16), "salted_password": bytes(32)}]
    }


def quota(stage: Stage) -> Message:
    entity = [{"entity_type": "user", "entity_name": stage.new}]
    return {"entries": [{"entity": entity, "ops": [{"key": "producer_byte_rate", "value": 1e6}]}]}


def added_partition(stage: Stage) -> Message:
    fields = o.producer(stage) | {"topics": [{"name": "orders", "partitions": [0]}]}
    return fields | {f"v3_and_below_{name}": value for name, value in fields.items()}


def new_topic(stage: Stage, **fields: object) -> Message:
    return {"topics": [{"name": stage.new} | fields], "timeout_ms": 60_000}


def described(stage: Stage) -> Message:
    return {"group_id": stage.new, "group_ids": [stage.new]}


BILLING = {"group_id": "billing"}
# The API, with a remark if it has several cases, and a function that prepares its request.
REQUESTS: dict[str, Fields] = {
    "AddOffsetsToTxn": lambda s: o.producer(s) | {"group_id": s.new},
    "AddPartitionsToTxn": added_partition,
    "AlterClientQuotas": quota,
    "AlterConfigs": after(o.topic, setting),
    "AlterPartitionReassignments": after(o.topic, lambda s: new_topic(s, partitions=[{"replicas": [3, 2, 1]}])),
    "AlterShareGroupOffsets": after(o.empty_share_group, lambda s: {"group_id": s.new, "topics": orders(s, start_offset=5)}),
    "AlterUserScramCredentials": credential,
    "ApiVersions": lambda s: {"client_software_name": "bench", "client_software_version": "1"},
    "ConsumerGroupDescribe": after(o.member, described),
    "ConsumerGroupHeartbeat": lambda s: consumer_cases.joining(s.new, "a", "orders"),
    "CreateAcls": new_acl,
    "CreatePartitions": after(o.topic, lambda s: new_topic(s, count=2, assignments=None)),
    "CreateTopics": lambda s: new_topic(s, num_partitions=1, replication_factor=3),
    "DeleteAcls": after(o.ACL, lambda s: {"filters": [acl_filter(f"User:{s.new}", None)]}),
    "DeleteGroups": after(o.GROUP, lambda s: {"group_id": s.new, "groups_names": [s.new]}),
    "DeleteRecords": after(o.topic, lambda s: new_topic(s, partitions=[{"offset": 5}])),
    "DeleteShareGroupOffsets": after(o.empty_share_group, lambda s: {"group_id": s.new, "topics": orders(s)}),
    "DeleteTopics": after(o.topic, new_topic),
    "DescribeAcls": lambda s: acl_filter(None, "topic-0"),
    "DescribeAcls of all topics": lambda s: acl_filter(None, None),
    "DescribeClientQuotas": lambda s: {},
    "DescribeCluster": lambda s: {},
    "DescribeConfigs": lambda s: {"resources": [{"resource_type": TOPIC, "resource_name": "orders", "configuration_keys": None}]},
    "DescribeGroups": lambda s: BILLING | {"groups": ["billing"]},
    "DescribeLogDirs": lambda s: {"topics": [{"topic": "orders", "partitions": [0]}]},
    "DescribeLogDirs of all topics": lambda s: {"topics": None},
    "DescribeProducers": lambda s: {"topics": [{"name": "orders", "partition_indexes": [0]}]},
    "DescribeQuorum": lambda s: {"topics": [{"topic_name": "__cluster_metadata", "partitions": [{}]}]},
    "DescribeShareGroupOffsets": after(
        o.empty_share_group, lambda s: described(s) | {"groups": [{"group_id": s.new, "topics": None}]}
    ),
    "DescribeTopicPartitions": lambda s: {"topics": [{"name": "orders"}]},
    "DescribeTransactions": lambda s: o.producer(s) | {"transactional_ids": [s.new]},
    "DescribeUserScramCredentials": lambda s: {"users": None},
    "ElectLeaders": lambda s: {"topic_partitions": None, "timeout_ms": 60_000},
    "EndTxn": lambda s: o.transaction(s) | {"committed": True},
    "Fetch": lambda s: {"topics": orders(s, partition_max_bytes=1 << 20)},
    "FindCoordinator": lambda s: {"coordinator_keys": ["billing"]},
    "GetTelemetrySubscriptions": lambda s: {"client_instance_id": uuid.uuid4()},
    "Heartbeat": synced,
    "IncrementalAlterConfigs": after(o.topic, setting),
    "InitProducerId": lambda s: {"transactional_id": s.new, "transaction_timeout_ms": 60_000},
    "JoinGroup": join,
    "LeaveGroup": synced,
    "ListConfigResources": lambda s: {},
    "ListGroups": lambda s: {},
    "ListOffsets": lambda s: {"replica_id": -1, "topics": orders(s, timestamp=-1)},
    "ListPartitionReassignments": lambda s: {"topics": None},
    "ListTransactions": lambda s: {},
    "Metadata": lambda s: {"topics": [{"name": "orders"}]},
    "Metadata of all topics": lambda s: {"topics": None},
    "OffsetCommit": lambda s: BILLING | {"topics": orders(s, committed_offset=1)},
    "OffsetDelete": after(o.GROUP, lambda s: {"group_id": s.new, "topics": orders(s)}),
    "OffsetFetch": lambda s: BILLING | {"groups": [BILLING | {"topics": None}]},
    "OffsetForLeaderEpoch": lambda s: {"topics": orders(s, leader_epoch=1)},
    "Produce": lambda s: o.production(s, wire.record_batch([b"{}"] * 100)),
    "PushTelemetry": o.telemetry_client,
    "ShareAcknowledge": after(o.acquired_records, o.rejection),
    "ShareFetch": after(o.share_member, lambda s: o.share_session(s, 0)),
    "ShareGroupDescribe": after(o.share_member, described),
    "ShareGroupHeartbeat": lambda s: consumer_cases.joining(s.new, "a", "orders"),
    "StreamsGroupDescribe": after(lambda s: s.kafka("StreamsGroupHeartbeat", **streams_join(s)), described),
    "StreamsGroupHeartbeat": streams_join,
    "SyncGroup": joined,
    "TxnOffsetCommit": lambda s: o.producer(s) | {"group_id": s.new, "topics": orders(s, committed_offset=1)},
}
CLEAN_UP: dict[str, Sequence[Step]] = {
    "AddOffsetsToTxn": [o.NO_TRANSACTION],
    "AddPartitionsToTxn": [o.NO_TRANSACTION],
    "AlterClientQuotas": [o.NO_QUOTA],
    "AlterUserScramCredentials": [o.NO_USER],
    "CreateAcls": [o.NO_ACL],
    "TxnOffsetCommit": [o.NO_TRANSACTION],
}
OMISSIONS = {
    "It needs a listener with logins": ["SaslHandshake", "SaslAuthenticate"],
    "It needs a hanging transaction": ["WriteTxnMarkers"],
    "A node changes nothing for it": [
        *("AlterReplicaLogDirs", "UpdateFeatures", "AddRaftVoter", "RemoveRaftVoter", "UnregisterBroker"),
        *(f"{verb}DelegationToken" for verb in ("Create", "Describe", "Expire", "Renew")),
    ],
}


def case(title: str, fields_of: Fields) -> Case:
    api = title.split()[0]
    fields: Message = {}
    clients: list[Any] = []

    def prepare(stage: Stage) -> None:
        fields.clear()
        fields.update(fields_of(stage))
        clients[:] = [stage.client(api, fields)]

    def send(_: Stage) -> None:
        checked(api, clients[0].send(api, VERSIONS.get(api), **fields))

    return Case(api, title, send, [prepare], CLEAN_UP.get(api, ()), is_read=bool(READS.search(api)))


def table(stage: Stage) -> Table:
    cases = [case(title, fields) for title, fields in REQUESTS.items()]
    return Table(set(stage.versions), cases, {api: reason for reason, apis in OMISSIONS.items() for api in apis})
