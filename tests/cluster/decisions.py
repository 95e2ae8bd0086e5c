"""Who asks what, for test_decisions.py: users with all kinds of rights, and requests of each API.

There are a topic, a group and a transactional id THERE, and none GONE. Each user asks for both at once."""

import functools
import hashlib
import re
import uuid

import messages
import wire
from kafka import errors
from waiting import until

THERE, GONE = "stock-there", "stock-gone"
HERE, ELSEWHERE = "127.0.0.1", "192.0.2.1"
NO_TOPIC = uuid.UUID(int=7)
NO_PRODUCER = 1 << 60
PASSWORD = "secret"
SCRAM_SHA_512, ITERATIONS, SALT = 2, 4096, b"salt"

# What can be done to what.
OPERATIONS = {
    "TOPIC stock-*": "READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS",
    "GROUP stock-*": "READ DELETE DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS",
    "CLUSTER kafka-cluster": "CREATE DELETE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE",
    "TRANSACTIONAL_ID stock-*": "WRITE DESCRIBE",
}
SINGLE = [f"{operation} {resource}" for resource, operations in OPERATIONS.items() for operation in operations.split()]

# Numbers of Kafka's protocol.
TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID = 2, 3, 4, 5
RESOURCE_TYPES = {"TOPIC": TOPIC, "GROUP": GROUP, "CLUSTER": CLUSTER, "TRANSACTIONAL_ID": TRANSACTIONAL_ID}
BROKER = 4  # as the owner of a configuration
ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
DENY, ALLOW = 2, 3
ALL, READ, WRITE = 2, 3, 4
ACL_OPERATIONS = {"ALL": ALL, "READ": READ, "WRITE": WRITE, "CREATE": 5, "DELETE": 6, "ALTER": 7, "DESCRIBE": 8} | {
    "CLUSTER_ACTION": 9,
    "DESCRIBE_CONFIGS": 10,
    "ALTER_CONFIGS": 11,
    "IDEMPOTENT_WRITE": 12,
}


def entry(right, permission=ALLOW, host="*"):
    """An entry of an access control list, of nobody yet. `READ TOPIC stock-*` speaks of all topics that begin so."""
    operation, kind, name = right.split()
    is_prefix = name.endswith("-*")
    return {
        "resource_type": RESOURCE_TYPES[kind],
        "resource_name": name[:-1] if is_prefix else name,
        "resource_pattern_type": PREFIXED if is_prefix else LITERAL,
        "host": host,
        "operation": ACL_OPERATIONS[operation],
        "permission_type": permission,
    }


def everything(name="*", **others):
    names = {kind: name for kind in RESOURCE_TYPES} | {"CLUSTER": "kafka-cluster"}
    return [entry(f"ALL {kind} {name}", **others) for kind, name in names.items()]


def all_but(operation):
    return everything() + [entry(right, DENY) for right in SINGLE if right.startswith(f"{operation} ")]


USERS = {
    "root": [],  # a super user
    "nobody": [],
    "everything": everything(),
    "everything there": everything(THERE),
    "everything gone": everything(GONE),
    "everything from here": everything(host=HERE),
    "everything from elsewhere": everything(host=ELSEWHERE),
    "everything but from here": everything() + everything(permission=DENY, host=HERE),
    "everything but from elsewhere": everything() + everything(permission=DENY, host=ELSEWHERE),
    **{right: [entry(right)] for right in SINGLE},
    **{f"everything but {operation}": all_but(operation) for operation in sorted({right.split()[0] for right in SINGLE})},
}

# Versions that are asked beside the newest, where answers have another shape or meaning.
OLDER = {
    "Produce": [12],
    "Fetch": [12],
    "Metadata": [10],
    "OffsetFetch": [7, 1],
    "FindCoordinator": [3],
    "JoinGroup": [6],
    "SyncGroup": [4],
    "LeaveGroup": [2],
    "CreateTopics": [4],
    "DeleteTopics": [5],
    "DescribeLogDirs": [2],
    "ElectLeaders": [0],
    "TxnOffsetCommit": [3],
    "EndTxn": [3],
}
# Before, these could not be asked so; and a topic is created once.
ONLY_NEWEST = ("Metadata by id", "OffsetFetch of all topics", "Metadata that creates")


def each(field="name", **others):
    """An item for what there is, and one for what there is not."""
    return [{field: name, **others} for name in (THERE, GONE)]


def requests(ids, own):
    """The fields of each request, by a title that begins with its API. None changes what other users see.

    `ids` are those of topics by name; `own` is a topic, and a group, of this user."""
    soon = {"timeout_ms": 30_000}
    by_id = [{"name": None, "topic_id": ids[name]} for name in (THERE, GONE)]
    change = {"name": "retention.ms", "value": "1000"}
    operations = {"include_topic_authorized_operations": True, "include_cluster_authorized_operations": True}
    no_acl = {"resource_type_filter": TOPIC, "resource_name_filter": "none", "pattern_type_filter": LITERAL}
    no_acl |= {"operation": ANY, "permission_type": ANY}
    quota = {"ops": [{"key": "producer_byte_rate", "value": 1.0, "remove": False}]}
    abort = {"producer_id": NO_PRODUCER + 1, "producer_epoch": 0, "transaction_result": False, "coordinator_epoch": 0}
    share = f"{THERE}:{NO_TOPIC}:0"
    return {
        "Produce": produce(ids),
        "Produce in a transaction": produce(ids, transactional_id=THERE),
        "Fetch": fetch(ids, replica=-1),
        "Fetch as a follower": fetch(ids, replica=2),
        "ListOffsets": {"replica_id": -1, "topics": each(partitions=[{"partition_index": 0, "timestamp": -2}])},
        "OffsetForLeaderEpoch": {"replica_id": -1, "topics": each("topic", partitions=[{"partition": 0, "leader_epoch": 0}])},
        "DeleteRecords": {"topics": each(partitions=[{"partition_index": 0, "offset": 0}]), **soon},
        "InitProducerId": {"transactional_id": None, "transaction_timeout_ms": 1000},
        "InitProducerId of transactions": {"transactional_id": THERE, "transaction_timeout_ms": 1000},
        **of_transaction(THERE),
        **of_transaction(GONE),
        "WriteTxnMarkers": {"markers": [{**abort, "topics": each(partition_indexes=[0])}]},
        "DescribeProducers": {"topics": each(partition_indexes=[0])},
        "DescribeTransactions": {"transactional_ids": [THERE, GONE]},
        "ListTransactions": {"state_filters": [], "producer_id_filters": [], "duration_filter": -1},
        "Metadata": {"topics": each(), "allow_auto_topic_creation": False, **operations},
        "Metadata by id": {"topics": by_id},
        "Metadata of all topics": {"topics": None},
        "DescribeTopicPartitions": {"topics": each(), "response_partition_limit": 100},
        "DescribeTopicPartitions of all topics": {"topics": [], "response_partition_limit": 1000},
        "Metadata that creates": {"topics": [{"name": f"{own}-made"}], "allow_auto_topic_creation": True},
        "DescribeCluster": {"include_cluster_authorized_operations": True, "endpoint_type": 1},
        "DescribeQuorum": {"topics": [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]},
        "ListConfigResources": {"resource_types": [BROKER]},
        "UpdateFeatures": {"timeout_ms": 30_000, "feature_updates": [], "validate_only": True},
        "ApiVersions": {"client_software_name": "messages", "client_software_version": "1"},
        "FindCoordinator": {"key": THERE, "coordinator_keys": [THERE, GONE]},
        "FindCoordinator of transactions": {"key_type": 1, "key": THERE, "coordinator_keys": [THERE, GONE]},
        "FindCoordinator of share groups": {"key_type": 2, "key": share, "coordinator_keys": [share]},
        **of_group(THERE),
        **of_group(GONE),
        "OffsetFetch of all topics": {"groups": [{"group_id": THERE, "member_epoch": -1, "topics": None}]},
        "DescribeGroups": {"groups": [THERE, GONE], "include_authorized_operations": True},
        "ListGroups": {},
        "DeleteGroups": {"groups_names": [own, GONE]},
        "CreateTopics": {"topics": each(num_partitions=1, replication_factor=1), "validate_only": True, **soon},
        "CreatePartitions": {"topics": each(count=2, assignments=None), "validate_only": True, **soon},
        "DeleteTopics": {"topics": [{"name": None, "topic_id": ids[own]}, by_id[1]], "topic_names": [f"{own}-2", GONE], **soon},
        "DescribeConfigs": {"resources": configured(configuration_keys=["retention.ms"])},
        "AlterConfigs": {"resources": configured(configs=[change]), "validate_only": True},
        "IncrementalAlterConfigs": {"resources": configured(configs=[change | {"config_operation": 0}]), "validate_only": True},
        "AlterReplicaLogDirs": {"dirs": [{"path": "/nowhere", "topics": each(partitions=[0])}]},
        "DescribeLogDirs": {"topics": each("topic", partitions=[0])},
        "ElectLeaders": {"topic_partitions": each("topic", partitions=[0]), **soon},
        "AlterPartitionReassignments": {"topics": each(partitions=[{"partition_index": 0, "replicas": None}]), **soon},
        "ListPartitionReassignments": {"topics": each(partition_indexes=[0]), **soon},
        "DescribeClientQuotas": {"components": [], "strict": False},
        "AlterClientQuotas": {"entries": [{"entity": [{"entity_type": "user", "entity_name": "nobody"}], **quota}], "validate_only": True},
        "DescribeUserScramCredentials": {"users": [{"name": "nobody"}, {"name": "stranger"}]},
        "AlterUserScramCredentials": {"deletions": [{"name": "stranger", "mechanism": SCRAM_SHA_512}], "upsertions": []},
        "DescribeAcls": no_acl,
        "CreateAcls": {"creations": [entry("READ TOPIC *") | {"principal": "User:nobody", "resource_name": ""}]},
        "DeleteAcls": {"filters": [no_acl]},
        "SaslHandshake": {"mechanism": "SCRAM-SHA-512"},
        "SaslAuthenticate": {"auth_bytes": b""},
    }


def produce(ids, **others):
    transaction = {"transactional": True, "producer": (NO_PRODUCER, 0, 0)} if "transactional_id" in others else {}
    records = wire.record_batch([b"hello"], **transaction)
    partitions = {"partition_data": [{"index": 0, "records": records}]}
    topics = [{"name": name, "topic_id": ids[name], **partitions} for name in (THERE, GONE)]
    return {"acks": -1, "timeout_ms": 1000, "topic_data": topics, **others}


def fetch(ids, replica):
    partitions = {"partitions": [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1 << 20}]}
    topics = [{"topic": name, "topic_id": ids[name], **partitions} for name in (THERE, GONE)]
    who = {"replica_id": replica, "replica_state": {"replica_id": replica, "replica_epoch": 1}}
    return {"max_wait_ms": 0, "min_bytes": 0, "max_bytes": 1 << 20, "session_epoch": -1, "topics": topics, **who}


def of_group(group):
    """Requests of somebody who is no member."""
    stranger = {"group_id": group, "member_id": "stranger"}
    protocol = {"protocol_type": "consumer", "protocol_name": "range"}
    join = {"session_timeout_ms": 1, "protocol_type": "consumer", "protocols": [{"name": "range", "metadata": b""}]}
    committed = {"partition_index": 0, "committed_offset": 1, "committed_metadata": ""}
    offsets = {"topics": each(partition_indexes=[0])}
    fields = {
        "JoinGroup": {"group_id": group, "member_id": "", **join},
        "SyncGroup": {**stranger, "generation_id": 1, "assignments": [], **protocol},
        "Heartbeat": {**stranger, "generation_id": 1},
        "LeaveGroup": {**stranger, "members": [{"member_id": "stranger"}]},
        "OffsetCommit": {**stranger, "generation_id_or_member_epoch": 1, "topics": each(partitions=[committed])},
        "OffsetFetch": {"group_id": group, **offsets, "groups": [{"group_id": group, "member_epoch": -1, **offsets}]},
        "OffsetDelete": {"group_id": group, "topics": each(partitions=[{"partition_index": 7}])},
    }
    return {f"{api} of {group}": asked for api, asked in fields.items()}


def of_transaction(name):
    """Requests of a producer that does not have this transactional id."""
    stranger = {"transactional_id": name, "producer_id": NO_PRODUCER, "producer_epoch": 0}
    adding = lambda topics: {f"v3_and_below_{field}": value for field, value in (stranger | {"topics": topics}).items()}
    committed = {"partition_index": 0, "committed_offset": 1, "committed_metadata": ""}
    fields = {
        "AddPartitionsToTxn": adding(each(partitions=[0])),
        "AddPartitionsToTxn with one topic": adding(each(partitions=[0])[:1]),
        "AddOffsetsToTxn": {**stranger, "group_id": THERE},
        "TxnOffsetCommit": {**stranger, "group_id": THERE, "generation_id": -1, "member_id": "", "topics": each(partitions=[committed])},
        "EndTxn": {**stranger, "committed": True},
    }
    return {f"{title} of {name}": asked for title, asked in fields.items()}


def configured(**others):
    owners = ((TOPIC, THERE), (TOPIC, GONE), (BROKER, "1"))
    return [{"resource_type": kind, "resource_name": name, **others} for kind, name in owners]


# Where Chronik means to answer otherwise: why, and the pairs of what Kafka says and what Chronik says.
BROKERS = ("Kafka takes any name for a setting of brokers, also one that means nothing", {("NoError", "InvalidRequestError")})
DIFFERENCES = {
    "AlterConfigs": BROKERS,
    "IncrementalAlterConfigs": BROKERS,
    "Fetch as a follower": (
        "no node fetches from another by Kafka's protocol: who might is served as a consumer",
        {("NotLeaderForPartitionError", "NoError")},
    ),
    "Metadata that creates": (
        "Kafka answers before the topic is there, and the client has to ask again",
        {("UnknownTopicOrPartitionError", "NoError"), ("None", "[{'error_code': 'NoError'}]")},
    ),
}

NAMES = ("name", "topic", "topic_name", "group_id", "resource_name", "key", "user", "transactional_id")
UNRELATED = ("configs", "supported_features", "finalized_features")


def essence(answer, ids, own):
    """What an answer says of rights: errors, operations, and the names of what it speaks of, but for what other users own."""
    names = {topic_id: name for name, topic_id in ids.items()}
    told = {THERE, GONE, own, f"{own}-2", f"{own}-made"}

    def kept(field, value):
        if isinstance(value, dict):
            named = {"name": names[value["topic_id"]]} if value.get("topic_id") in names else {}
            fields = {key: kept(key, item) for key, item in (value | named).items() if key not in UNRELATED}
            return {key: item for key, item in fields.items() if item not in (None, "", {}, [])}
        if isinstance(value, list):
            items = [kept(field, item) for item in value if isinstance(item, dict)]
            return sorted(filter(is_told, items), key=lambda item: [str(item.get(name)) for name in NAMES])
        if field.endswith("error_code"):
            return errors.for_code(value).__name__
        if field.endswith("authorized_operations"):
            return sorted(value) if isinstance(value, set) else value
        return value if field in NAMES else None

    def is_told(item):
        name = item.get("name", item.get("group_id", ""))
        return item and (name in told or not name.startswith(("stock-", "__")))

    return kept("", answer)


def differences(theirs, ours):
    """Pairs of what differs in two answers."""
    if isinstance(theirs, dict) and isinstance(ours, dict):
        for field in theirs.keys() | ours.keys():
            yield from differences(theirs.get(field), ours.get(field))
    elif isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        for pair in zip(theirs, ours):
            yield from differences(*pair)
    elif theirs != ours:
        yield str(theirs), str(ours)


@functools.cache
def credential():
    salted = hashlib.pbkdf2_hmac("sha512", PASSWORD.encode(), SALT, ITERATIONS)
    return {"mechanism": SCRAM_SHA_512, "iterations": ITERATIONS, "salt": SALT, "salted_password": salted}


def own(user):
    return f"stock-user{list(USERS).index(user)}"


def prepare(address):
    """Makes the users with their rights, topics and groups. Returns the ids of topics by name."""
    with messages.Connection(address) as root:

        def succeeds(api, version, **fields):
            return set(re.findall(r"error_code': (\d+)", str(root.ask(api, version, **fields)))) == {"0"}

        users = [{"name": user, **credential()} for user in USERS]
        assert succeeds("AlterUserScramCredentials", 0, deletions=[], upsertions=users)
        entries = [right | {"principal": f"User:{user}"} for user, rights in USERS.items() for right in rights]
        assert succeeds("CreateAcls", 3, creations=entries)
        names = [THERE, *(own(user) + second for user in USERS for second in ("", "-2"))]
        topics = [{"name": name, "num_partitions": 1, "replication_factor": 1} for name in names]
        assert succeeds("CreateTopics", 4, topics=topics, timeout_ms=30_000)
        until(lambda: succeeds("DescribeProducers", 0, topics=each(partition_indexes=[0])[:1]), f"{THERE} has a leader")

        # Each kind of coordinator begins to work when it is first asked for.
        until(lambda: succeeds("FindCoordinator", 4, coordinator_keys=[THERE]), "groups have a coordinator")
        until(lambda: succeeds("FindCoordinator", 4, key_type=1, coordinator_keys=[THERE, GONE]), "transactions have a coordinator")
        until(lambda: succeeds("InitProducerId", 4, transactional_id=THERE, transaction_timeout_ms=1000), f"{THERE} has a producer")
        until(lambda: succeeds("ListTransactions", 0, state_filters=[], producer_id_filters=[]), "all transactions are loaded")
        until(lambda: succeeds("InitProducerId", 4, transactional_id=None, transaction_timeout_ms=1), "producers get ids")
        committed = {"partition_index": 0, "committed_offset": 1, "committed_metadata": ""}
        offset = {"generation_id_or_member_epoch": -1, "member_id": "", "topics": [{"name": THERE, "partitions": [committed]}]}
        for group in (THERE, *map(own, USERS)):
            until(lambda group=group: succeeds("OffsetCommit", 8, group_id=group, **offset), f"{group} has an offset")
        found = root.ask("Metadata", 12, topics=None)["topics"]
    return {topic["name"]: topic["topic_id"] for topic in found} | {GONE: NO_TOPIC}


def decide(address, login, newest):
    """{(title, version): {user: essence of the answer}}. `newest` are versions by API key."""
    ids = prepare(address)
    decided = {}
    for user in USERS:
        with messages.Connection(login) as client:
            client.log_in(user, PASSWORD)
            for title, fields in requests(ids, own(user)).items():
                api = title.split()[0]
                older = [] if title in ONLY_NEWEST else OLDER.get(api, [])
                for version in (newest[messages.REQUESTS[api].API_KEY], *older):
                    answer = client.ask(api, version, **fields)
                    decided.setdefault((title, version), {})[user] = essence(answer, ids, own(user))
    return decided
