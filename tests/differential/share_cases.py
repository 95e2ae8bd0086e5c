"""Fixed cases for share groups, which only Kafka 4.4 has."""

import functools
from typing import Any

from consumer_cases import GROUP, configure, joining, of_kafka_4
from definitions import Message
from group_cases import commit_fields, committed_fields, join_fields
from record_cases import ABSENT, filled_topic, produce_fields
from record_sets import THREE, batch
from transcript import Client
from waiting import until

HEARTBEAT, DESCRIBE, FETCH, ACKNOWLEDGE = "ShareGroupHeartbeat", "ShareGroupDescribe", "ShareFetch", "ShareAcknowledge"
OFFSETS, ALTER, DELETE = "DescribeShareGroupOffsets", "AlterShareGroupOffsets", "DeleteShareGroupOffsets"
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
Batch = tuple[int, int, list[int]]
# Long enough for Kafka to load a share partition.
WAITING: Message = {"max_wait_ms": 20_000}
RENEWING: Message = {"is_renew_ack": True, "max_wait_ms": 0, "min_bytes": 0, "max_bytes": 0, "max_records": 0}


def new_group(c: Client, settings: dict[str, str] | None = None) -> str:
    """Returns the id of a group that begins at the earliest offset, and whose assignments do not depend on timing."""
    group = c.name()
    for name, value in ({"assignment.interval.ms": "0", "auto.offset.reset": "earliest"} | (settings or {})).items():
        c.succeed("IncrementalAlterConfigs", **configure(group, f"share.{name}", value))
    c.send("IncrementalAlterConfigs", **configure(group, "share.assignor.offload.enable", "false"))
    c.settle()
    return group


def join(c: Client, group: str, topic: str) -> None:
    """Joins as member "a", and waits for partitions."""
    until(lambda: c.succeed(HEARTBEAT, **joining(group, "a", topic))["assignment"]["topic_partitions"], "an assignment", 60)


def offsets_fields(group: str, topic: str, offset: int = 0, partition: int = 0) -> Message:
    partitions = [{"partition_index": partition, "start_offset": offset}]
    return {"group_id": group, "topics": [{"topic_name": topic, "partitions": partitions}]}


class Session:
    """The share session of one member, in partition 0 of a topic."""

    def __init__(self, c: Client, group: str, topic: str, version: int, member: str = "a") -> None:
        self.c, self.group, self.topic, self.version, self.member, self.epoch = c, group, topic, version, member, 0

    def call(self, api: str, title: str, *batches: Batch, **others: Any) -> None:
        listed = [{"first_offset": first, "last_offset": last, "acknowledge_types": types} for first, last, types in batches]
        partitions = [{"partition_index": others.pop("partition", 0), "acknowledgement_batches": listed}]
        fields = {"group_id": self.group, "member_id": self.member, "share_session_epoch": self.epoch, "max_wait_ms": 200}
        fields |= {"min_bytes": 1, "max_bytes": 1 << 20, "max_records": 500, "batch_size": 500}
        fields |= {"topics": [self.c.named(others.pop("topic", self.topic)) | {"partitions": partitions}]}
        self.epoch += self.c.ask(title, api, self.version, **fields | others).get("error_code") == 0

    fetch = functools.partialmethod(call, FETCH)
    acknowledge = functools.partialmethod(call, ACKNOWLEDGE)

    def describe(self, title: str) -> None:
        self.c.ask(title, OFFSETS, self.version - 1, groups=[{"group_id": self.group, "topics": None}])


def session(c: Client, version: int, batches: int, settings: dict[str, str] | None = None) -> Session:
    """A member of a new group, whose topic has this many batches of three records."""
    topic, group = c.topic(), new_group(c, settings)
    for _ in range(batches):
        c.succeed("Produce", **produce_fields(c, topic, batch(THREE)))
    join(c, group, topic)
    return Session(c, group, topic, version)


@of_kafka_4
def share_heartbeats(c: Client) -> None:
    topic, group = c.topic(), new_group(c)
    before: dict[str, Message] = {
        "empty group id": {"group_id": ""},
        "long group id": {"group_id": "g" * 256, "subscribed_topic_names": [ABSENT]},
        "empty member id": {"member_id": ""},
        "long member id": {"member_id": "m" * 37},
        "blank rack": {"rack_id": " "},
        "no subscription": {"subscribed_topic_names": None},
        "no topics": {"subscribed_topic_names": []},
        "invalid epoch": {"member_epoch": -2},
        "leaves an absent group": {"member_epoch": -1},
        "epoch of an absent group": {"member_epoch": 4},
        "absent topic": {"subscribed_topic_names": [ABSENT], "group_id": new_group(c)},
        "first": {"rack_id": "rack"},
    }
    after: dict[str, Message] = {
        "rejoins": {},
        "unknown member": {"member_id": "other", "member_epoch": 2},
        "future epoch": {"member_epoch": 9},
        "steady": {"member_epoch": 3, "subscribed_topic_names": None},
        "second": {"member_id": "b"},
        "new epoch": {"member_epoch": 3, "subscribed_topic_names": None},
        "lost response": {"member_epoch": 3},
        "unsubscribes": {"member_epoch": 4, "subscribed_topic_names": []},
        "leaves": {"member_epoch": -1},
        "has left": {"member_epoch": 5},
    }
    for title, change in before.items():
        c.ask(title, HEARTBEAT, **joining(group, "a", topic) | change)
    join(c, group, topic)
    for title, change in after.items():
        c.ask(title, HEARTBEAT, **joining(group, "a", topic) | change)
        c.ask(title, DESCRIBE, group_ids=[group], include_authorized_operations=True)
    c.ask("absent", DESCRIBE, group_ids=[ABSENT, ""])


@of_kafka_4
def kinds_of_groups(c: Client) -> None:
    topic, share, classic = c.topic(), new_group(c), c.name()
    join(c, share, topic)
    c.succeed("OffsetCommit", **commit_fields(classic, topic))
    c.ask("classic", HEARTBEAT, **joining(classic, "a", topic))
    c.ask("classic", DESCRIBE, group_ids=[classic])
    c.ask("classic", OFFSETS, groups=[{"group_id": classic, "topics": None}])
    for api in (ALTER, DELETE):
        c.ask("classic", api, **offsets_fields(classic, topic))
        c.ask("not empty", api, **offsets_fields(share, topic))
    c.ask("share", "ConsumerGroupHeartbeat", **joining(share, "b", topic))
    c.ask("share", "ConsumerGroupDescribe", group_ids=[share])
    c.ask("share", "DescribeGroups", groups=[share])
    c.ask("share", "JoinGroup", **join_fields(share, topic))
    c.ask("share", "Heartbeat", group_id=share, member_id="a")
    c.ask("share", "OffsetCommit", **commit_fields(share, topic))
    c.ask("share", "OffsetFetch", **committed_fields(share, topic))
    c.ask("share", "OffsetDelete", group_id=share, topics=[{"name": topic, "partitions": [{"partition_index": 0}]}])
    c.ask("share", "ListGroups", types_filter=["Share"])
    c.ask("not empty", "DeleteGroups", groups_names=[share])
    c.succeed(HEARTBEAT, group_id=share, member_id="a", member_epoch=-1)
    c.ask("empty", "DeleteGroups", groups_names=[share])
    c.ask("deleted", DESCRIBE, group_ids=[share])


@of_kafka_4
def share_sessions(c: Client) -> None:
    for version in c.versions(FETCH):
        s = session(c, version, 1)
        for api in (FETCH, ACKNOWLEDGE):
            s.call(api, "no group", group_id=None)
            s.call(api, "no member", member_id="")
            s.call(api, "no session", share_session_epoch=1)
            s.call(api, "closes no session", share_session_epoch=-1)
            s.call(api, "opens with acknowledgements", (0, 0, [ACCEPT]))
        s.fetch("opens", **WAITING)
        s.fetch("nothing new")
        for api in (FETCH, ACKNOWLEDGE):
            s.call(api, "wrong epoch", share_session_epoch=99)
            s.call(api, "backwards", (1, 0, [ACCEPT]))
            s.call(api, "overlapping", (0, 2, [ACCEPT]), (1, 2, [ACCEPT]))
            s.call(api, "no types", (0, 2, []))
            s.call(api, "too few types", (0, 2, [ACCEPT, ACCEPT]))
            s.call(api, "unknown type", (0, 2, [9]))
            s.call(api, "unannounced renewal", (0, 2, [RENEW]))
            s.call(api, "never acquired", (50, 52, [ACCEPT]))
        s.acknowledge("absent partition", (0, 0, [ACCEPT]), partition=7)
        s.fetch("absent partition", (0, 0, [ACCEPT]), partition=7)
        s.fetch("forgets", forgotten_topics_data=[c.named(s.topic) | {"partitions": [7]}])
        s.acknowledge("closes", (0, 0, [ACCEPT]), share_session_epoch=-1)
        s.fetch("has closed")
        other = Session(c, s.group, s.topic, version, "b")
        other.fetch("what was released", **WAITING)
        other.fetch("closes", (1, 2, [ACCEPT]), share_session_epoch=-1)
        other.describe("all accepted")
        other.fetch("absent topic", topic=ABSENT, share_session_epoch=0)


@of_kafka_4
def deliveries(c: Client) -> None:
    for version in c.versions(FETCH):
        s = session(c, version, 3, {"delivery.count.limit": "2", "record.lock.duration.ms": "60000"})
        other = Session(c, s.group, s.topic, version, "b")
        s.describe("before the first fetch")
        s.fetch("a whole batch", max_records=2, **WAITING)
        other.fetch("two ranges", batch_size=3, **WAITING)
        s.acknowledge("of another member", (3, 5, [ACCEPT]))
        other.acknowledge("accepts", (3, 5, [ACCEPT]))
        other.acknowledge("accepts twice", (3, 5, [ACCEPT]))
        s.describe("with a hole")
        s.acknowledge("each type", (0, 2, [GAP, RELEASE, REJECT]))
        s.acknowledge("before the start offset", (0, 0, [ACCEPT]))
        s.fetch("the released record", **WAITING)
        s.fetch("at the delivery limit", (1, 1, [RELEASE]))
        s.describe("after the limit")
        other.acknowledge("out of order", (7, 8, [ACCEPT]), (6, 6, [GAP]))
    for allowed in ("true", "false"):
        s = session(c, 2, 2, {"renew.acknowledge.enable": allowed})
        s.fetch(f"{allowed}: record limit", max_records=4, share_acquire_mode=1, **WAITING)
        s.fetch(f"{allowed}: renews and fetches", (0, 3, [RENEW]), is_renew_ack=True)
        s.fetch(f"{allowed}: renews", (0, 3, [RENEW]), **RENEWING)
        s.acknowledge(f"{allowed}: renews some", (0, 1, [ACCEPT, RENEW]), is_renew_ack=True)
        s.fetch(f"{allowed}: the rest", max_records=4, share_acquire_mode=1, **WAITING)


@of_kafka_4
def share_offsets(c: Client) -> None:
    topic, unused, group = filled_topic(c), c.topic(), new_group(c)
    s = Session(c, group, topic, 2)
    s.describe("absent group")
    c.ask("absent group", DELETE, **offsets_fields(group, topic))
    c.ask("creates", ALTER, **offsets_fields(group, topic, 4))
    c.ask("created", DESCRIBE, group_ids=[group])
    c.ask("absent partition", ALTER, **offsets_fields(group, topic, partition=7))
    for api in (ALTER, DELETE):
        c.ask("absent topic", api, **offsets_fields(group, ABSENT))
        c.ask("no group", api, **offsets_fields("", topic))
        c.ask("no topics", api, group_id=group)
    s.describe("set")
    named = [{"topic_name": name, "partitions": [0, 7]} for name in (unused, ABSENT)]
    c.ask("without state", OFFSETS, groups=[{"group_id": group, "topics": named}, {"group_id": ABSENT, "topics": []}])
    s.fetch("from the offset", **WAITING)
    s.acknowledge("closes", (4, 8, [ACCEPT]), share_session_epoch=-1)
    c.ask("unused topic", DELETE, **offsets_fields(group, unused))
    c.ask("deletes", DELETE, **offsets_fields(group, topic))
    s.describe("deleted")


@of_kafka_4
def share_settings(c: Client) -> None:
    values = {
        "share.auto.offset.reset": ["none", "EARLIEST", "by_duration", "by_duration:-PT1H", "by_duration:P1DT2H"],
        "share.isolation.level": ["serializable", "READ_COMMITTED", "read_committed"],
        "share.renew.acknowledge.enable": ["no", "FALSE"],
        "share.record.lock.duration.ms": ["999", "20000"],
        "share.delivery.count.limit": ["1", "26", "3"],
        "share.partition.max.record.locks": ["99", "10001", "100"],
        "share.session.timeout.ms": ["5000", "50000"],
        "share.heartbeat.interval.ms": ["50000", "6000"],
        "share.assignment.interval.ms": ["15001", "0"],
        "errors.deadletterqueue.topic.name": ["__internal", "", "dlq.orders"],
        "errors.deadletterqueue.copy.record.enable": ["1", "true"],
    }
    group = c.name()
    resources = [{"resource_type": GROUP, "resource_name": group, "configuration_keys": list(values)}]
    c.ask("defaults", "DescribeConfigs", resources=resources)
    for name, candidates in values.items():
        for value in candidates:
            c.ask(f"{name}={value}", "IncrementalAlterConfigs", **configure(group, name, value))
    c.settle()
    c.ask("set", "DescribeConfigs", resources=resources)


# The first case lists all share groups.
CASES = [kinds_of_groups, share_heartbeats, share_sessions, deliveries, share_offsets, share_settings]
