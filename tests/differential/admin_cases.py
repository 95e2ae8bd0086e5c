"""Fixed cases for topics, settings, access control and the cluster."""

import itertools
import uuid
from typing import Any

from definitions import Message
from record_cases import ABSENT
from transcript import Client

TOPIC, BROKER = 2, 4
SOON = {"timeout_ms": 30_000}
INVALID_NAMES = ("", ".", "a b", "x" * 250)
SETTINGS: list[dict[str, Any]] = [
    {"retention.ms": "1000"},
    {"retention.ms": " 1000 "},
    {"retention.ms": "-2"},
    {"retention.ms": "soon"},
    {"retention.ms": None},
    {"no.such.setting": "1"},
    {"cleanup.policy": "compact,delete"},
    {"cleanup.policy": "shred"},
    {"compression.type": "ZSTD"},
    {"max.message.bytes": "104857600"},
    {"max.message.bytes": "2147483647"},
    {"max.message.bytes": "2147483648"},
    {"min.compaction.lag.ms": "2000", "max.compaction.lag.ms": "1000"},
    {"min.insync.replicas": "0"},
    {"segment.bytes": "1000"},
    {"unclean.leader.election.enable": "true"},
    {"remote.storage.enable": "true"},
]
# The entries of a broker that tools read.
BROKER_KEYS = ["advertised.listeners", "broker.id", "broker.rack", "listeners", "log.retention.hours", "process.roles"]
BROKER_KEYS += ["auto.create.topics.enable", "delete.topic.enable", "message.max.bytes", "num.partitions"]
BROKER_KEYS += ["offsets.topic.replication.factor", "group.min.session.timeout.ms", "group.max.session.timeout.ms"]
BROKER_KEYS += ["offset.metadata.max.bytes", "producer.id.expiration.ms", "transactional.id.expiration.ms"]


def pairs(config: dict[str, Any], **others: Any) -> list[Message]:
    return [{"name": name, "value": value} | others for name, value in config.items()]


def metadata(c: Client) -> None:
    topic = c.topic(2)
    for version in c.versions("Metadata"):
        for name in (topic, *INVALID_NAMES, *([ABSENT] if version >= 4 else [])):
            wanted = {"topics": [{"name": name}], "include_topic_authorized_operations": True}
            c.ask(repr(name[:9]), "Metadata", version, allow_auto_topic_creation=False, **wanted)
        c.ask("twice", "Metadata", version, topics=2 * [{"name": topic}], include_cluster_authorized_operations=True)
        c.ask("created on demand", "Metadata", version, topics=[{"name": c.name()}], allow_auto_topic_creation=True)
        if version >= 1:
            c.ask("no topics", "Metadata", version, topics=[])
        for title, topic_id in (("known", c.topic_ids[topic]), ("unknown", uuid.UUID(int=7))) if version >= 12 else ():
            c.ask(f"{title} id", "Metadata", version, topics=[{"name": None, "topic_id": topic_id}])
    for version in c.versions("DescribeTopicPartitions"):
        for limit, cursor in (
            (10, None),
            (1, None),
            (10, {"topic_name": topic, "partition_index": 1}),
            (10, {"topic_name": "z"}),
        ):
            fields = {"topics": [{"name": topic}], "response_partition_limit": limit, "cursor": cursor}
            c.ask(f"limit {limit} from {cursor}", "DescribeTopicPartitions", version, **fields)
        c.ask("absent", "DescribeTopicPartitions", version, topics=[{"name": ABSENT}, {"name": "a b"}])


def topics(c: Client) -> None:
    existing = c.topic()
    placed = {"num_partitions": -1, "replication_factor": -1}
    for version in c.versions("CreateTopics"):
        cases: dict[str, Message] = {
            "plain": {},
            "existing": {"name": existing},
            "defaults": placed,
            **{f"named {name[:9]!r}": {"name": name} for name in INVALID_NAMES},
            **{f"{n} partitions": {"num_partitions": n} for n in (0, -2)},
            **{f"{n} replicas": {"replication_factor": n} for n in (0, -2, 2)},
            **{f"on {ids}": placed | {"assignments": [{"broker_ids": ids}]} for ids in ([1], [], [1, 1], [7])},
            "a gap in the assignment": placed | {"assignments": [{"partition_index": 1, "broker_ids": [1]}]},
            "counts and an assignment": {"assignments": [{"broker_ids": [1]}]},
            **{str(config): {"configs": pairs(config)} for config in SETTINGS},
        }
        for title, change in cases.items():
            new = {"name": c.name(), "num_partitions": 1, "replication_factor": 1} | change
            c.ask(title, "CreateTopics", version, topics=[new], validate_only=title != "plain", **SOON)
        c.ask("twice", "CreateTopics", version, topics=2 * [placed | {"name": c.name()}], **SOON)
        c.ask("no timeout", "CreateTopics", version, topics=[placed | {"name": c.name()}], timeout_ms=0, validate_only=True)
    for version in c.versions("CreatePartitions"):
        topic = c.topic(2)
        growths = [(1, None), (2, None), (4, [[1]]), (3, [[7]]), (3, [[1, 1]]), (3, [[1]]), (5, None)]
        for count, brokers in growths:
            more = {"name": topic, "count": count, "assignments": [{"broker_ids": ids} for ids in brokers] if brokers else None}
            c.ask(f"{count} on {brokers}", "CreatePartitions", version, topics=[more], **SOON)
        c.ask("absent", "CreatePartitions", version, topics=[{"name": ABSENT, "count": 2, "assignments": None}], **SOON)
        c.ask("twice", "CreatePartitions", version, topics=2 * [{"name": topic, "count": 9, "assignments": None}], **SOON)
    for version in c.versions("DeleteTopics"):
        for title, names in {"one": [c.topic()], "absent": [ABSENT], "twice": 2 * [c.topic()], "none": []}.items():
            c.ask(title, "DeleteTopics", version, topic_names=names, topics=[{"name": name} for name in names], **SOON)
        if version >= 6:
            both = c.named(c.topic())
            for title, named in {"name and id": both, "id": both | {"name": None}, "neither": {"name": None}}.items():
                c.ask(title, "DeleteTopics", version, topics=[named], **SOON)


def configs(c: Client) -> None:
    topic = c.topic(config={"retention.ms": "1000"})
    c.settle()
    for version in c.versions("DescribeConfigs"):
        for kind, name, keys in [
            (TOPIC, topic, None),
            (TOPIC, topic, ["retention.ms", "cleanup.policy", "no.such.setting"]),
            (TOPIC, ABSENT, None),
            (TOPIC, "a b", None),
            (BROKER, "1", BROKER_KEYS),
            (BROKER, "7", None),
            (BROKER, "one", None),
            (BROKER, "", None),
        ]:
            resource = {"resource_type": kind, "resource_name": name, "configuration_keys": keys}
            title = f"{'topic' if kind == TOPIC else 'broker'} {name!r}, {'some' if keys else 'all'} keys"
            c.ask(title, "DescribeConfigs", version, resources=[resource], include_synonyms=kind == TOPIC and bool(keys))
    for api in ("AlterConfigs", "IncrementalAlterConfigs"):
        for version in c.versions(api):
            changes: list[tuple[int, str, dict[str, Any]]] = [(TOPIC, topic, config) for config in SETTINGS]
            changes += [(TOPIC, ABSENT, {"retention.ms": "1"}), (BROKER, "", {"log.retention.ms": "1000"})]
            changes += [(BROKER, "1", {name: "1000"}) for name in ("leader.replication.throttled.rate", "no.such.setting")]
            changes += [(BROKER, "1", {"follower.replication.throttled.rate": "-1"}), (BROKER, "1", {"node.id": "2"})]
            for kind, name, config in changes:
                resource = {"resource_type": kind, "resource_name": name, "configs": pairs(config)}
                c.ask(f"{name!r} {config}", api, version, resources=[resource], validate_only=True)
    for version in c.versions("IncrementalAlterConfigs"):
        resource = {"resource_type": TOPIC, "resource_name": c.topic()}
        steps = [(2, "cleanup.policy", "compact"), (3, "cleanup.policy", "delete"), (1, "cleanup.policy", None)]
        for operation, name, value in [*steps, (2, "retention.ms", "1"), (0, "max.message.bytes", "200000000")]:
            changed = resource | {"configs": pairs({name: value}, config_operation=operation)}
            title = f"operation {operation} on {name}"
            c.ask(title, "IncrementalAlterConfigs", version, resources=[changed])
            c.settle()
            c.ask(f"after {title}, {version}", "DescribeConfigs", resources=[resource | {"configuration_keys": [name]}])
    for version in c.versions("ListConfigResources"):
        for types in ([TOPIC], [BROKER], [8], [16], [9]):
            c.ask(str(types), "ListConfigResources", version, resource_types=types)
            listed = c.responses[f"ListConfigResources v{version} {c.prefix}: {types}"]
            listed["config_resources"] = [one for one in listed["config_resources"] if one["resource_name"] in (topic, "1")]


def placement(c: Client) -> None:
    topic = c.topic()
    for name, index in ((topic, 0), (topic, 1), (ABSENT, 0)):
        wanted = [{"name": name, "topic": name, "partitions": [index], "partition_indexes": [index]}]
        for version in c.versions("ElectLeaders"):
            for kind in (0, 1)[: version + 1]:
                c.ask(f"{name}-{index}, type {kind}", "ElectLeaders", version, election_type=kind, topic_partitions=wanted)
        for version in c.versions("DescribeLogDirs"):
            c.ask(f"{name}-{index}", "DescribeLogDirs", version, topics=wanted)
        for version in c.versions("AlterReplicaLogDirs"):
            c.ask(f"{name}-{index}", "AlterReplicaLogDirs", version, dirs=[{"path": "/nowhere", "topics": wanted}])
        for version in c.versions("ListPartitionReassignments"):
            c.ask(f"{name}-{index}", "ListPartitionReassignments", version, topics=wanted)
        for version in c.versions("AlterPartitionReassignments"):
            for replicas in (None, [], [1], [1, 1], [7]):
                moved = [{"name": name, "partitions": [{"partition_index": index, "replicas": replicas}]}]
                c.ask(f"{name}-{index} to {replicas}", "AlterPartitionReassignments", version, topics=moved)


def acls(c: Client) -> None:
    for version in c.versions("CreateAcls"):
        user = f"User:{c.name()}"
        entry = {"resource_type": TOPIC, "resource_name": "ledger", "resource_pattern_type": 3, "principal": user}
        entry |= {"host": "*", "operation": 3, "permission_type": 3}
        c.succeed("CreateAcls", creations=[entry | {"resource_pattern_type": 4, "resource_name": "led"}])
        for change in ({}, {"operation": 4}, {"resource_name": ""}, {"principal": "nobody"}):
            c.ask(str(change), "CreateAcls", version, creations=[entry | change])
        c.settle()
        for api in ("DescribeAcls", "DeleteAcls"):
            for name, pattern, operation in (("other", 3, 1), ("ledger", 3, 4), ("ledger", 2, 3), (None, 1, 1)):
                selected = {"resource_type_filter": TOPIC, "resource_name_filter": name, "pattern_type_filter": pattern}
                selected |= {"principal_filter": user, "host_filter": None, "operation": operation, "permission_type": 1}
                c.ask(f"{name}, pattern {pattern}", api, version, filters=[selected], **selected)


def quotas_and_users(c: Client) -> None:
    for version in c.versions("AlterClientQuotas"):
        user = c.name()
        for kind, key, value in [
            ("user", "producer_byte_rate", 1000.0),
            ("user", "consumer_byte_rate", 0.0),
            ("user", "consumer_byte_rate", 1.5),
            ("user", "no_such_quota", 1.0),
            ("ip", "connection_creation_rate", 1.0),
            ("planet", "producer_byte_rate", 1.0),
        ]:
            entity = [{"entity_type": kind, "entity_name": "not an address" if kind == "ip" else user}]
            entry = {"entity": entity, "ops": [{"key": key, "value": value}]}
            c.ask(f"{kind} {key}={value}", "AlterClientQuotas", version, entries=[entry])
        c.settle()
        for kind, match_type, name in (("user", 0, user), ("user", 0, ABSENT), ("user", 1, None), ("planet", 2, None)):
            components = [{"entity_type": kind, "match_type": match_type, "match": name}]
            c.ask(f"{kind} {name}", "DescribeClientQuotas", version, components=components)
    for version in c.versions("AlterUserScramCredentials"):
        right = {"name": c.name(), "mechanism": 1, "iterations": 4096, "salt": b"salt", "salted_password": bytes(32)}
        for change in ({}, {"name": ""}, {"mechanism": 9}, {"iterations": 1}, {"iterations": 1 << 20}):
            c.ask(str(change), "AlterUserScramCredentials", version, upsertions=[right | change])
        c.ask("absent", "AlterUserScramCredentials", version, deletions=[{"name": ABSENT, "mechanism": 1}])
        c.settle()
        for names in ([right["name"]], [ABSENT], 2 * [right["name"]]):
            c.ask(str(names), "DescribeUserScramCredentials", version, users=[{"name": name} for name in names])


def cluster(c: Client) -> None:
    cluster_ids = {"this": c.succeed("DescribeCluster")["cluster_id"], "another": "other", "no": None}
    for title, cluster_id in cluster_ids.items():
        for version, node in itertools.product(c.versions("ApiVersions", 5), (-2, -1, 1, 7)):
            software = {"client_software_name": "client", "client_software_version": "1"}
            c.ask(f"node {node} of {title} cluster", "ApiVersions", version, cluster_id=cluster_id, node_id=node, **software)
        host, port = c.address.split(":")
        voter = {"cluster_id": cluster_id, "voter_id": 7, "voter_directory_id": uuid.UUID(int=7)}
        listeners = [{"name": "CONTROLLER", "host": host, "port": int(port)}]
        for api in ("AddRaftVoter", "RemoveRaftVoter"):
            for version in c.versions(api):
                c.ask(f"{title} cluster", api, version, listeners=listeners, **voter, **SOON)
    for version in c.versions("ApiVersions"):
        for name in ("client", "a b"):
            c.ask(name, "ApiVersions", version, client_software_name=name, client_software_version="1")
    for version in c.versions("DescribeCluster"):
        for kind in (1, 2):
            c.ask(f"type {kind}", "DescribeCluster", version, endpoint_type=kind, include_cluster_authorized_operations=True)
    for version in c.versions("DescribeQuorum"):
        for name, index in (("__cluster_metadata", 0), ("__cluster_metadata", 1), (ABSENT, 0)):
            wanted = [{"topic_name": name, "partitions": [{"partition_index": index}]}]
            c.ask(f"{name}-{index}", "DescribeQuorum", version, topics=wanted)
    for version in c.versions("UpdateFeatures", 1):
        for name, level in (("transaction.version", 2), ("transaction.version", 9), ("no.such.feature", 1)):
            update = {"feature": name, "max_version_level": level}
            c.ask(f"{name}={level}", "UpdateFeatures", version, feature_updates=[update], validate_only=True)
    for version in set(c.versions("UpdateFeatures")) & {0}:
        c.ask("too high", "UpdateFeatures", version, feature_updates=[{"feature": "transaction.version", "max_version_level": 9}])
    for version in c.versions("UnregisterBroker"):
        c.ask("absent", "UnregisterBroker", version, broker_id=7)
    for api in ("CreateDelegationToken", "RenewDelegationToken", "ExpireDelegationToken", "DescribeDelegationToken"):
        for version in c.versions(api):
            c.ask("anonymous", api, version, hmac=b"hmac", owners=None)
    for api in ("SaslHandshake", "SaslAuthenticate"):
        for version in c.versions(api):
            c.ask("without SASL", api, version, mechanism="PLAIN")


CASES = [metadata, topics, configs, placement, acls, quotas_and_users, cluster]
