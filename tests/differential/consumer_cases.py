"""Fixed cases for groups of the consumer protocol. Kafka 3.9 serves it only as a preview, so they run against Kafka 4.4."""

import functools
import struct
from collections.abc import Callable
from typing import Any

from definitions import Message
from group_cases import begin, commit_fields, committed_fields, join_fields
from record_cases import ABSENT
from transcript import Client
from waiting import until

HEARTBEAT, DESCRIBE = "ConsumerGroupHeartbeat", "ConsumerGroupDescribe"
GROUP = 32  # the resource type


def of_kafka_4(case: Callable[[Client], None]) -> Callable[[Client], None]:
    return functools.wraps(case)(lambda c: case(c) if c.versions(HEARTBEAT, 1) else None)


def configure(group: str, name: str, value: str) -> Message:
    return {"resources": [{"resource_type": GROUP, "resource_name": group, "configs": [{"name": name, "value": value}]}]}


def new_group(c: Client) -> str:
    """Returns the id of a group whose assignments are computed at once, so that no response depends on timing."""
    group = c.name()
    c.succeed("IncrementalAlterConfigs", **configure(group, "consumer.assignment.interval.ms", "0"))
    c.send("IncrementalAlterConfigs", **configure(group, "consumer.assignor.offload.enable", "false"))
    c.settle()
    return group


def joining(group: str, member: str, topic: str, **others: Any) -> Message:
    subscription = {"subscribed_topic_names": [topic], "server_assignor": "range"}
    return (
        {"group_id": group, "member_id": member, "rebalance_timeout_ms": 60_000, "topic_partitions": []} | subscription | others
    )


def owning(c: Client, topic: str, partitions: list[int]) -> list[Message]:
    return [{"topic_id": c.topic_ids[topic], "partitions": partitions}]


@of_kafka_4
def heartbeats(c: Client) -> None:
    topic = c.topic(2)
    for version in c.versions(HEARTBEAT):
        group = new_group(c)
        cases: dict[str, Message] = {
            "empty group id": {"group_id": ""},
            "empty instance id": {"instance_id": ""},
            "blank rack": {"rack_id": " "},
            "no rebalance timeout": {"rebalance_timeout_ms": -1},
            "no partitions": {"topic_partitions": None},
            "owns already": {"topic_partitions": owning(c, topic, [0])},
            "no subscription": {"subscribed_topic_names": None},
            "unknown assignor": {"server_assignor": "sticky"},
            "invalid epoch": {"member_epoch": -3},
            "dynamic member leaves temporarily": {"member_epoch": -2},
            "leaves an absent group": {"member_epoch": -1},
            "epoch of an absent group": {"member_epoch": 4},
            "no member id": {"member_id": "", "group_id": new_group(c)},
            "absent topic": {"subscribed_topic_names": [ABSENT], "group_id": new_group(c)},
            "no topics": {"subscribed_topic_names": [], "group_id": new_group(c)},
            "invalid pattern": {"subscribed_topic_regex": "[", "group_id": new_group(c)},
            "first": {},
            "first again": {},
            "unknown member": {"member_id": "other", "member_epoch": 2},
            "future epoch": {"member_epoch": 9},
            "full": {"member_epoch": 2, "topic_partitions": owning(c, topic, [0, 1])},
            "leaves": {"member_epoch": -1},
            "has left": {"member_epoch": 2},
        }
        for title, change in cases.items():
            c.ask(title, HEARTBEAT, version, **joining(group, "a", topic) | change)


@of_kafka_4
def rebalance(c: Client) -> None:
    topic, group, producer = c.topic(4), new_group(c), begin(c)

    def beat(title: str, member: str, epoch: int, owned: list[int] | None = None) -> None:
        partitions = None if owned is None else owning(c, topic, owned)
        c.ask(title, HEARTBEAT, group_id=group, member_id=member, member_epoch=epoch, topic_partitions=partitions)
        for version in c.versions(DESCRIBE):
            c.ask(f"after {title}", DESCRIBE, version, group_ids=[group], include_authorized_operations=True)

    c.ask("a joins", HEARTBEAT, **joining(group, "a", topic, instance_id="first", rack_id="east"))
    c.ask("b joins", HEARTBEAT, **joining(group, "b", topic))
    beat("a must revoke", "a", 2)
    beat("b waits", "b", 3)
    beat("a still owns", "a", 2, [0, 1, 2])
    beat("a has revoked", "a", 2, [0, 1])
    beat("a has missed that", "a", 2, [0, 1])
    beat("a owns too much", "a", 2, [0, 1, 2])
    beat("b gets them", "b", 3)
    for member, epoch, partition in (
        ("a", 3, 0),
        ("a", 3, 3),
        ("a", 2, 0),
        ("a", 2, 3),
        ("a", 1, 0),
        ("a", 4, 0),
        ("x", 3, 0),
        ("", -1, 0),
    ):
        title = f"{member!r} in epoch {epoch} for partition {partition}"
        fields = commit_fields(group, topic, 5, {"partition_index": partition}, member_id=member)
        for version in c.versions("OffsetCommit", 8):
            c.ask(title, "OffsetCommit", version, generation_id_or_member_epoch=epoch, **fields)
        fetch = committed_fields(group, topic)
        c.ask(title, "OffsetFetch", 9, groups=[fetch["groups"][0] | {"member_id": member or None, "member_epoch": epoch}])
        c.succeed("AddOffsetsToTxn", group_id=group, **producer)
        for version in c.versions("TxnOffsetCommit", 4):
            c.ask(title, "TxnOffsetCommit", version, generation_id_or_member_epoch=epoch, **fields, **producer)
    c.succeed("EndTxn", 4, committed=False, **producer)
    c.ask("subscribed", "OffsetDelete", group_id=group, topics=[{"name": topic, "partitions": [{"partition_index": 0}]}])
    c.ask("with members", "DeleteGroups", groups_names=[group])
    for version in (5, 6):
        c.ask("consumer group", "DescribeGroups", version, groups=[group])
    for types in (["consumer"], ["classic"]):
        c.ask(f"{types}", "ListGroups", 5, states_filter=["stable"], types_filter=types)
        listed = c.responses[f"ListGroups v5 {c.prefix}: {types}"]
        listed["groups"] = [each for each in listed["groups"] if each["group_id"] == group]
    c.ask("instance in use", HEARTBEAT, **joining(group, "a2", topic, instance_id="first"))
    c.ask("a leaves temporarily", HEARTBEAT, group_id=group, member_id="a", instance_id="first", member_epoch=-2)
    c.ask("a returns", HEARTBEAT, **joining(group, "a2", topic, instance_id="first", rack_id="east"))
    c.ask("a is fenced", HEARTBEAT, group_id=group, member_id="a", instance_id="first", member_epoch=3)
    c.ask(
        "removal", "LeaveGroup", group_id=group, members=[{"member_id": "", "group_instance_id": name} for name in ("first", "x")]
    )
    beat("b is alone", "b", 3)
    c.ask("b leaves", HEARTBEAT, group_id=group, member_id="b", member_epoch=-1)
    c.ask("administrator", "OffsetCommit", **commit_fields(group, topic))
    c.ask("without members", "DeleteGroups", groups_names=[group])
    c.ask("absent", DESCRIBE, group_ids=[group, ""])


@of_kafka_4
def patterns(c: Client) -> None:
    topic, group = c.topic(2), new_group(c)
    member = joining(group, "a", topic, subscribed_topic_names=[], subscribed_topic_regex=rf"\Q{topic}\E|{topic[:-1]}")

    def is_assigned() -> bool:
        response = c.succeed(HEARTBEAT, **member)
        member["member_epoch"] = response["member_epoch"]
        return bool(response["assignment"]["topic_partitions"])

    until(is_assigned, "the pattern is resolved")
    c.ask("resolved", HEARTBEAT, **member)
    # Kafka resolves patterns in the background, which takes an epoch more.
    del c.responses[f"{HEARTBEAT} v1 {c.prefix}: resolved"]["member_epoch"]


@of_kafka_4
def conversion(c: Client) -> None:
    topic = c.topic(2)

    def classic(user_data: bytes, **others: Any) -> Message:
        group = new_group(c)
        member_id = c.succeed("JoinGroup", 3, **join_fields(group, topic, rebalance_timeout_ms=60_000, **others))["member_id"]
        share = struct.pack(f">hih{len(topic)}s4i", 0, 1, len(topic), topic.encode(), 2, 0, 1, len(user_data)) + user_data
        member = {"group_id": group, "member_id": member_id, "generation_id": 1}
        c.succeed("SyncGroup", 3, assignments=[{"member_id": member_id, "assignment": share}], **member)
        return member

    c.ask("custom assignor", HEARTBEAT, **joining(classic(b"custom")["group_id"], "a", topic))
    c.ask("not consumers", HEARTBEAT, **joining(classic(b"", protocol_type="connect")["group_id"], "a", topic))
    old = classic(b"")
    group, rejoin = old["group_id"], join_fields(old["group_id"], topic, member_id=old["member_id"], rebalance_timeout_ms=60_000)
    c.ask("classic group", DESCRIBE, group_ids=[group])
    c.ask("epoch of a classic group", HEARTBEAT, group_id=group, member_id="a", member_epoch=1)
    c.ask("upgrade", HEARTBEAT, **joining(group, "a", topic, instance_id="first"))
    c.ask("after the upgrade", DESCRIBE, group_ids=[group])
    c.ask("must rejoin", "Heartbeat", **old)
    c.ask(
        "classic member",
        "OffsetCommit",
        8,
        **commit_fields(group, topic, member_id=old["member_id"], generation_id_or_member_epoch=1),
    )
    c.ask("another protocol", "JoinGroup", 5, **join_fields(group, topic, protocols=[{"name": "sticky"}]))
    c.ask("another protocol type", "JoinGroup", 5, **join_fields(group, topic, protocol_type="connect"))
    c.ask("needs an id", "JoinGroup", 5, **join_fields(group, topic))
    joined = c.ask("rejoins", "JoinGroup", 7, **rejoin)
    c.ask("old generation", "SyncGroup", 3, **old)
    old["generation_id"] = joined["generation_id"]
    c.ask("syncs", "SyncGroup", 5, protocol_type="consumer", protocol_name="range", **old)
    c.ask("stable", "Heartbeat", **old)
    c.ask("as a classic member", "Heartbeat", **old | {"member_id": "a"})
    c.ask("gets a partition", HEARTBEAT, group_id=group, member_id="a", member_epoch=2)
    c.ask("mixed", DESCRIBE, group_ids=[group])
    c.ask("the last one leaves", HEARTBEAT, group_id=group, member_id="a", member_epoch=-1)
    c.ask("must rejoin again", "Heartbeat", **old)


@of_kafka_4
def group_settings(c: Client) -> None:
    group, session = c.name(), "consumer.session.timeout.ms"
    for name, value in (
        (session, "50000"),
        (session, "x"),
        (session, "0"),
        ("no.such.setting", "1"),
        ("consumer.heartbeat.interval.ms", "9000"),
    ):
        c.ask(f"{name}={value}", "IncrementalAlterConfigs", **configure(group, name, value))
    c.ask("short session", "IncrementalAlterConfigs", validate_only=True, **configure(group, session, "10000"))
    c.ask("no group", "IncrementalAlterConfigs", **configure("", session, "50000"))
    c.settle()
    keys = [session, "consumer.heartbeat.interval.ms", "consumer.assignment.interval.ms"]
    c.ask("set", "DescribeConfigs", resources=[{"resource_type": GROUP, "resource_name": group, "configuration_keys": keys}])
    c.ask("with its own interval", HEARTBEAT, **joining(group, "a", ABSENT))


CASES = [heartbeats, rebalance, patterns, conversion, group_settings]
