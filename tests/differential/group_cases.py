"""Fixed cases for consumer groups, their offsets, and transactions."""

import struct
from typing import Any

from definitions import Message
from record_cases import ABSENT, fetch_fields, produce_fields
from record_sets import NONE, THREE, batch
from transcript import Client
from waiting import until


def commit_fields(group: str, topic: str, offset: int = 5, partition: Message | None = None, **others: Any) -> Message:
    committed = {"partition_index": 0, "committed_offset": offset, "committed_metadata": "note"} | (partition or {})
    return {"group_id": group, "topics": [{"name": topic, "partitions": [committed]}]} | others


def committed_fields(group: str, topic: str | None, **others: Any) -> Message:
    wanted = {"group_id": group, "topics": None if topic is None else [{"name": topic, "partition_indexes": [0, 1, 2]}]}
    return wanted | {"groups": [wanted]} | others


def join_fields(group: str, topic: str, **others: Any) -> Message:
    subscription = struct.pack(">hih", 0, 1, len(topic)) + topic.encode() + struct.pack(">i", -1)
    protocols = [{"name": "range", "metadata": subscription}]
    timeouts = {"session_timeout_ms": 120_000, "rebalance_timeout_ms": 1000}
    return {"group_id": group, "protocol_type": "consumer", "protocols": protocols} | timeouts | others


def stable_member(c: Client, topic: str) -> Message:
    """Returns the fields that identify the only member of a new group."""
    group = c.name()
    member_id = c.succeed("JoinGroup", 3, **join_fields(group, topic))["member_id"]
    member = {"group_id": group, "member_id": member_id, "generation_id": 1, "generation_id_or_member_epoch": 1}
    c.succeed("SyncGroup", 3, assignments=[{"member_id": member_id, "assignment": b"share"}], **member)
    return member


def find_coordinator(c: Client) -> None:
    for version in c.versions("FindCoordinator"):
        for key_type, key in ((0, "group"), (0, ""), (1, "id"), (1, ""), (9, "key")):
            c.ask(
                f"{key!r} of type {key_type}", "FindCoordinator", version, key=key, key_type=key_type, coordinator_keys=[key, key]
            )


def offsets(c: Client) -> None:
    topic = c.topic(2)
    member = stable_member(c, topic)
    for version in c.versions("OffsetCommit"):
        group = c.name()
        cases = {
            "simple": commit_fields(group, topic),
            "negative offset": commit_fields(group, topic, -7),
            "with an epoch": commit_fields(group, topic, 6, {"committed_leader_epoch": 3}),
            "null metadata": commit_fields(group, topic, 7, {"committed_metadata": None}),
            "longest metadata": commit_fields(group, topic, 8, {"committed_metadata": "m" * 4096}),
            "too long metadata": commit_fields(group, topic, 9, {"committed_metadata": "m" * 4097}),
            "with a retention": commit_fields(group, topic, 10, retention_time_ms=86_400_000),
            "absent topic": commit_fields(group, ABSENT),
            "absent partition": commit_fields(group, topic, 5, {"partition_index": 2}),
            "empty group id": commit_fields("", topic, version),
            "generation of an absent group": commit_fields(c.name(), topic, generation_id_or_member_epoch=3, member_id="m"),
            "member": commit_fields("", topic, version) | member,
            "old generation": commit_fields("", topic) | member | {"generation_id_or_member_epoch": 0},
            "unknown member": commit_fields("", topic) | member | {"member_id": "other"},
            "outsider": commit_fields(member["group_id"], topic),
        }
        for title, fields in cases.items():
            c.ask(title, "OffsetCommit", version, **fields)
            if version > 0:
                c.ask(f"after OffsetCommit {version}, {title}", "OffsetFetch", **committed_fields(fields["group_id"], topic))
    group = c.name()
    c.succeed("OffsetCommit", **commit_fields(group, topic))
    for version in c.versions("OffsetFetch"):
        for name in (group, ABSENT):
            for wanted in (topic, ABSENT, *([None] if version >= 2 else [])):
                c.ask(f"{wanted} of {name}", "OffsetFetch", version, **committed_fields(name, wanted))
    for version in c.versions("OffsetDelete"):
        for name, wanted in ((group, ABSENT), (group, topic), (ABSENT, topic), ("", topic), (member["group_id"], topic)):
            topics = [{"name": wanted, "partitions": [{"partition_index": 0}, {"partition_index": 9}]}]
            c.ask(f"{wanted} of {name!r}", "OffsetDelete", version, group_id=name, topics=topics)


def membership(c: Client) -> None:
    topic = c.topic()
    for version in c.versions("JoinGroup"):
        group, taken = c.name(), stable_member(c, topic)["group_id"]
        for title, fields in {
            "short session": join_fields(group, topic, session_timeout_ms=1),
            "long session": join_fields(group, topic, session_timeout_ms=1 << 30),
            "empty group id": join_fields("", topic),
            "no protocols": join_fields(group, topic, protocols=[]),
            "no protocol type": join_fields(group, topic, protocol_type=""),
            "unknown member": join_fields(group, topic, member_id="other"),
            "another protocol type": join_fields(taken, topic, protocol_type="connect"),
            "another protocol": join_fields(taken, topic, protocols=[{"name": "sticky"}]),
            "static": join_fields(c.name(), topic, group_instance_id="instance"),
        }.items():
            c.ask(title, "JoinGroup", version, **fields)
        first = c.ask("first", "JoinGroup", version, **join_fields(group, topic))
        c.ask("again", "JoinGroup", version, **join_fields(group, topic, member_id=first["member_id"]))
    for api in ("SyncGroup", "Heartbeat", "LeaveGroup"):
        for version in c.versions(api):
            member = stable_member(c, topic) | {"protocol_type": "consumer", "protocol_name": "range"}
            cases: dict[str, Message] = {
                "absent group": {"group_id": ABSENT},
                "empty group id": {"group_id": ""},
                "unknown member": {"member_id": "other"},
                "unknown instance": {"group_instance_id": "other"},
                "member": {},
                "old generation": {"generation_id": 0},
                "another protocol": {"protocol_name": "sticky"},
            }
            for title, change in cases.items():
                c.ask(title, api, version, members=[member | change], **(member | change))


def administration(c: Client) -> None:
    topic = c.topic()
    stable, simple = stable_member(c, topic)["group_id"], c.name()
    c.succeed("OffsetCommit", **commit_fields(simple, topic))
    for version in c.versions("DescribeGroups"):
        for group in (stable, simple, ABSENT):
            c.ask(group, "DescribeGroups", version, groups=[group], include_authorized_operations=True)
    for version in c.versions("ListGroups"):
        filters = [([], []), (["Stable"], []), (["empty"], []), (["nonsense"], []), ([], ["Classic"]), ([], ["consumer"])]
        for states, types in filters:
            c.ask(f"{states} {types}", "ListGroups", version, states_filter=states, types_filter=types)
            listed = c.responses[f"ListGroups v{version} {c.prefix}: {states} {types}"]
            listed["groups"] = [group for group in listed["groups"] if group["group_id"] in (stable, simple)]
    for version in c.versions("DeleteGroups"):
        group = c.name()
        c.succeed("OffsetCommit", **commit_fields(group, topic))
        c.ask("several", "DeleteGroups", version, groups_names=[group, stable, ABSENT])
        c.ask(f"after DeleteGroups {version}", "OffsetFetch", **committed_fields(group, topic))


def begin(c: Client) -> Message:
    """Returns the fields that identify a new transactional producer."""
    name = c.name()
    c.succeed("FindCoordinator", key_type=1, coordinator_keys=[name])
    producer = c.succeed("InitProducerId", transactional_id=name, transaction_timeout_ms=600_000)
    return {"transactional_id": name, "producer_id": producer["producer_id"], "producer_epoch": producer["producer_epoch"]}


def adding_fields(producer: Message, topic: str, partitions: list[int]) -> Message:
    fields = producer | {"topics": [{"name": topic, "partitions": partitions}]}
    return {f"v3_and_below_{name}": value for name, value in fields.items()}


def write_fields(c: Client, producer: Message, topic: str, sequence: int, partition: int = 0) -> Message:
    records = batch(THREE, NONE, (producer["producer_id"], producer["producer_epoch"], sequence), transactional=True)
    return produce_fields(c, topic, records, partition, transactional_id=producer["transactional_id"])


def wait_for_markers(c: Client, producer: Message) -> None:
    describe = {"transactional_ids": [producer["transactional_id"]]}
    until(lambda: "Prepare" not in str(c.send("DescribeTransactions", **describe)), "the markers are written", pause=0.005)


def transactions(c: Client) -> None:
    for api in ("AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn"):
        for version in c.versions(api):
            topic, group, producer = c.topic(), c.name(), begin(c)
            if api in ("TxnOffsetCommit", "EndTxn"):
                c.succeed("AddOffsetsToTxn", group_id=group, **producer)
            cases: dict[str, Message] = {
                "unknown id": {"transactional_id": ABSENT},
                "empty id": {"transactional_id": ""},
                "other producer": {"producer_id": 1 << 40},
                "future epoch": {"producer_epoch": 9},
                "right": {},
                "again": {},
            }
            for title, change in cases.items():
                fields = commit_fields(group, topic) | adding_fields(producer | change, topic, [0]) | producer | change
                c.ask(title, api, version, committed=True, **fields)
                wait_for_markers(c, producer)
            c.ask(f"after {api} {version}", "DescribeTransactions", transactional_ids=[producer["transactional_id"], ABSENT])
            c.ask(f"after {api} {version}", "OffsetFetch", **committed_fields(group, topic, require_stable=True))
    for version in c.versions("AddPartitionsToTxn"):
        c.ask("absent partition", "AddPartitionsToTxn", version, **adding_fields(begin(c), c.topic(), [0, 1]))
    for version in c.versions("EndTxn"):
        for committed in (True, False):
            c.ask(f"nothing to end, {committed}", "EndTxn", version, committed=committed, **begin(c))
    for version in c.versions("Produce", 3):
        topic, producer = c.topic(), begin(c)
        c.ask("partition not added", "Produce", version, **write_fields(c, producer, topic, 0))
        c.succeed("AddPartitionsToTxn", **adding_fields(producer, topic, [0]))
        c.ask("partition added", "Produce", version, **write_fields(c, producer, topic, 0))
        c.succeed("InitProducerId", transactional_id=producer["transactional_id"], transaction_timeout_ms=1000)
        c.ask("fenced", "Produce", version, **write_fields(c, producer, topic, 3))
        c.ask(f"after Produce {version}", "Fetch", **fetch_fields(c, topic, 0, isolation_level=1))


def transaction_administration(c: Client) -> None:
    for version in c.versions("WriteTxnMarkers"):
        topic, producer = c.topic(), begin(c)
        c.succeed("AddPartitionsToTxn", **adding_fields(producer, topic, [0]))
        c.succeed("Produce", 3, **write_fields(c, producer, topic, 0))
        for name, index in ((topic, 0), (topic, 1), (ABSENT, 0)):
            marker = producer | {"coordinator_epoch": 99, "topics": [{"name": name, "partition_indexes": [index]}]}
            c.ask(f"abort in {name}-{index}", "WriteTxnMarkers", version, markers=[marker])
        wait_for_markers(c, producer)
        c.ask(f"after WriteTxnMarkers {version}", "Fetch", **fetch_fields(c, topic, 0, isolation_level=1))
    producer = begin(c)
    c.succeed("AddPartitionsToTxn", **adding_fields(producer, c.topic(), [0]))
    for version in c.versions("ListTransactions"):
        cases: dict[str, Message] = {
            "all": {},
            "ongoing": {"state_filters": ["Ongoing"]},
            "other states": {"state_filters": ["Empty", "nonsense"]},
            "long": {"duration_filter": 10**9},
            "matching": {"transactional_id_pattern": "trans.*"},
            "not matching": {"transactional_id_pattern": "trans"},
            "invalid pattern": {"transactional_id_pattern": "("},
        }
        for title, fields in cases.items():
            c.ask(title, "ListTransactions", version, producer_id_filters=[producer["producer_id"]], **fields)


CASES = [find_coordinator, offsets, membership, administration, transactions, transaction_administration]
