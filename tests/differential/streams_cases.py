"""Fixed cases for Streams groups, which only Kafka 4.4 serves."""

from typing import Any

from consumer_cases import GROUP, configure, of_kafka_4
from consumer_cases import joining as joining_consumer
from definitions import Message
from group_cases import begin, commit_fields, committed_fields, join_fields
from record_cases import ABSENT
from transcript import Client
from waiting import until

HEARTBEAT, DESCRIBE = "StreamsGroupHeartbeat", "StreamsGroupDescribe"


def new_group(c: Client, **settings: str) -> str:
    """Returns the id of a group whose assignments are computed at once, so that no response depends on timing."""
    group = c.name()
    for name, value in ({"assignment_interval_ms": "0", "initial_rebalance_delay_ms": "0"} | settings).items():
        c.succeed("IncrementalAlterConfigs", **configure(group, f"streams.{name.replace('_', '.')}", value))
    c.send("IncrementalAlterConfigs", **configure(group, "streams.assignor.offload.enable", "false"))
    c.settle()
    return group


def reading(*topics: str, **others: Any) -> Message:
    """A subtopology."""
    return {"subtopology_id": "0", "source_topics": list(topics)} | others


def word_count(group: str, topic: str, **changelog: Any) -> list[Message]:
    """Subtopologies with a repartition topic and a changelog, whose names begin with the group id."""
    compacted = {"name": f"{group}-changelog", "topic_configs": [{"key": "cleanup.policy", "value": "compact"}]} | changelog
    return [
        reading(topic, repartition_sink_topics=[f"{group}-repartition"]),
        {
            "subtopology_id": "1",
            "repartition_source_topics": [{"name": f"{group}-repartition"}],
            "state_changelog_topics": [compacted],
        },
    ]


def owning(active: list[int], standby: list[int] | None = None) -> Message:
    """Tasks of subtopology 0."""
    tasks = [[{"subtopology_id": "0", "partitions": each}] if each else [] for each in (active, standby)]
    return {"active_tasks": tasks[0], "standby_tasks": tasks[1], "warmup_tasks": []}


def joining(group: str, member: str, subtopologies: list[Message], **others: Any) -> Message:
    identity = {"group_id": group, "member_id": member, "process_id": f"process-{member}", "client_tags": []}
    return identity | {"rebalance_timeout_ms": 60_000, "topology": {"subtopologies": subtopologies}} | owning([]) | others


def wait_ready(c: Client, join: Message) -> Message:
    """Repeats a join until the internal topics exist, and returns the response."""
    response: Message = until(
        lambda: (it := c.succeed(HEARTBEAT, **join))["active_tasks"] and it, "tasks are assigned", pause=0.2
    )
    return response


@of_kafka_4
def streams_heartbeats(c: Client) -> None:
    topic = c.topic(2)
    for version in c.versions(HEARTBEAT):
        group = new_group(c)
        known = {"member_epoch": 2, "topology": None}
        cases: dict[str, Message] = {
            "empty group id": {"group_id": ""},
            "no member id": {"member_id": ""},
            "empty instance id": {"instance_id": ""},
            "blank rack": {"rack_id": " "},
            "no rebalance timeout": {"rebalance_timeout_ms": -1},
            "no topology": {"topology": None},
            "no standby tasks": {"standby_tasks": None},
            "owns already": owning([0]),
            "invalid epoch": known | {"member_epoch": -3},
            "dynamic member leaves temporarily": known | {"member_epoch": -2},
            "leaves an absent group": known | {"member_epoch": -1},
            "epoch of an absent group": known,
            "first": {},
            "first again": {},
            "another topology": {"topology": {"subtopologies": [reading(topic, ABSENT)]}},
            "a later topology": {"topology": {"epoch": 1, "subtopologies": [reading(topic)]}},
            "topology after the join": {"member_epoch": 2},
            "unknown member": known | {"member_id": "other"},
            "future epoch": known | {"member_epoch": 9},
            "one list of tasks": known | {"standby_tasks": None, "warmup_tasks": None},
            "absent task": known | owning([2]),
            "absent subtopology": known | {"active_tasks": [{"subtopology_id": "7", "partitions": [0]}]},
            "full": known | owning([0, 1]),
            "leaves": known | {"member_epoch": -1},
            "has left": known,
        }
        for title, change in cases.items():
            c.ask(title, HEARTBEAT, version, **joining(group, "a", [reading(topic)]) | change)


@of_kafka_4
def streams_topologies(c: Client) -> None:
    two, three = c.topic(2), c.topic(3)
    join = [{"source_topics": [0], "repartition_source_topics": [0]}]

    def joined_with(partitions: int) -> list[Message]:
        repartitioned = [{"name": c.name(), "partitions": partitions}]
        second = reading(three, subtopology_id="1", repartition_source_topics=repartitioned, copartition_groups=join)
        return [reading(two, repartition_sink_topics=[repartitioned[0]["name"]]), second]

    cases = {
        "absent source": [reading(two, ABSENT)],
        "invalid name": [reading("a b")],
        "internal source": [reading("__consumer_offsets")],
        "pattern": [reading(source_topic_regex=["a.*"])],
        "no source": [reading()],
        "no subtopology": [],
        "sources of two sizes": [reading(two, three)],
        "join of two sizes": [reading(two, three, copartition_groups=[{"source_topics": [0, 1]}])],
        "join with a fixed size": joined_with(2),
        "changelog with a size": [reading(two, state_changelog_topics=[{"name": c.name(), "partitions": 2}])],
        "changelog of another size": [reading(two, state_changelog_topics=[{"name": three}])],
        "repartition topic without a writer": [reading(two, repartition_source_topics=[{"name": c.name()}])],
        "changelog with too many replicas": [reading(two, state_changelog_topics=[{"name": c.name(), "replication_factor": 3}])],
    }
    for title, subtopologies in cases.items():
        group = new_group(c)
        c.ask(title, HEARTBEAT, **joining(group, "a", subtopologies))
        c.ask(title, DESCRIBE, group_ids=[group])
    for title, subtopologies in {"word count": word_count(c.name(), two), "join": joined_with(0)}.items():
        group = new_group(c)
        c.ask(title, HEARTBEAT, **joining(group, "a", subtopologies))
        wait_ready(c, joining(group, "a", subtopologies))
        described = c.ask(title, DESCRIBE, group_ids=[group])["groups"][0]
        # Kafka may take an epoch for each of the topics that it has created.
        c.responses[f"{DESCRIBE} v1 {c.prefix}: {title}"] = c.comparable("", [described["group_state"], described["topology"]])


@of_kafka_4
def streams_rebalance(c: Client) -> None:
    topic, group, producer = c.topic(2), new_group(c, num_standby_replicas="1"), begin(c)
    topology = [reading(topic, state_changelog_topics=[{"name": c.topic(2)}])]
    # Kafka's group coordinator learns of a topic after its partitions are served.
    c.settle()
    endpoints = {"a": 0, "b": 0}

    def send(title: str, member: str, **fields: Any) -> None:
        fields = {"group_id": group, "member_id": member, "endpoint_information_epoch": endpoints[member]} | fields
        endpoints[member] = c.ask(title, HEARTBEAT, **fields)["endpoint_information_epoch"]
        for version in c.versions(DESCRIBE):
            everything = {"include_authorized_operations": True, "include_topology_description": True}
            c.ask(f"after {title}", DESCRIBE, version, group_ids=[group], **everything)

    tags, offsets = [{"key": "zone", "value": "east"}], [{"subtopology_id": "0", "partition": 0, "offset": 7}]
    send("a joins", "a", **joining(group, "a", topology, instance_id="first", rack_id="east", client_tags=tags))
    send("a has its tasks", "a", member_epoch=2, task_offsets=offsets, task_end_offsets=offsets, **owning([0, 1]))
    send("b joins", "b", **joining(group, "b", topology, user_endpoint={"host": "b", "port": 65_000}))
    send("a must revoke", "a", member_epoch=2)
    send("b waits", "b", member_epoch=3, **owning([], [0]))
    send("a still owns", "a", member_epoch=2, **owning([0, 1]))
    send("a has revoked", "a", member_epoch=2, **owning([0]))
    send("a has missed that", "a", member_epoch=2, **owning([0]))
    send("a owns too much", "a", member_epoch=2, **owning([0, 1]))
    send("b gets the task", "b", member_epoch=3)
    for member, epoch, partition in (("a", 3, 1), ("a", 2, 0), ("a", 2, 1), ("a", 1, 0), ("a", 4, 0), ("x", 3, 0), ("", -1, 0)):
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
    for types in (["streams"], ["classic", "consumer"]):
        c.ask(f"{types}", "ListGroups", 5, states_filter=["stable"], types_filter=types)
        listed = c.responses[f"ListGroups v5 {c.prefix}: {types}"]
        listed["groups"] = [each for each in listed["groups"] if each["group_id"] == group]
    successor = joining(group, "a2", topology, instance_id="first", rack_id="east", client_tags=tags, process_id="process-a")
    c.ask("instance in use", HEARTBEAT, **successor)
    c.ask("a leaves temporarily", HEARTBEAT, group_id=group, member_id="a", instance_id="first", member_epoch=-2)
    c.ask("a returns", HEARTBEAT, **successor)
    c.ask("a is fenced", HEARTBEAT, group_id=group, member_id="a", instance_id="first", member_epoch=3)
    c.ask("a fails", HEARTBEAT, group_id=group, member_id="a2", member_epoch=-1, shutdown_application=True)
    send("b must shut down", "b", member_epoch=3, **owning([1], [0]))
    send("b leaves", "b", member_epoch=-1)
    c.ask("administrator", "OffsetCommit", **commit_fields(group, topic))
    c.ask("without members", "DeleteGroups", groups_names=[group])
    c.ask("absent", DESCRIBE, group_ids=[group, ""])


@of_kafka_4
def streams_and_other_groups(c: Client) -> None:
    topic, group = c.topic(), new_group(c)
    join, leave = joining(group, "a", [reading(topic)]), {"group_id": group, "member_id": "a", "member_epoch": -1}

    def offsets(title: str) -> None:
        c.ask(title, "OffsetFetch", 9, groups=committed_fields(group, topic)["groups"])

    member = c.succeed("JoinGroup", 3, **join_fields(group, topic))["member_id"]
    c.ask("running classic group", HEARTBEAT, **join)
    c.ask("classic group", DESCRIBE, group_ids=[group])
    c.succeed("LeaveGroup", 3, group_id=group, members=[{"member_id": member}])
    c.succeed("OffsetCommit", **commit_fields(group, topic))
    c.ask("empty classic group", HEARTBEAT, **join)
    offsets("after the upgrade")
    c.ask("running", "JoinGroup", 3, **join_fields(group, topic))
    c.ask("running", "DescribeGroups", 6, groups=[group])
    c.ask("running", "ConsumerGroupDescribe", group_ids=[group])
    c.succeed(HEARTBEAT, **leave)
    c.ask("empty", "ConsumerGroupHeartbeat", **joining_consumer(group, "a", topic))
    c.ask("empty", "JoinGroup", 3, **join_fields(group, topic))
    c.ask("after the downgrade", DESCRIBE, group_ids=[group])
    offsets("after the downgrade")
    other = c.name()
    c.succeed("ConsumerGroupHeartbeat", **joining_consumer(other, "a", topic))
    c.succeed("ConsumerGroupHeartbeat", **leave | {"group_id": other})
    c.ask("empty consumer group", HEARTBEAT, **join | {"group_id": other})


@of_kafka_4
def streams_settings(c: Client) -> None:
    topic, group = c.topic(), c.name()
    values = {
        "streams.session.timeout.ms": ["x", "50000"],
        "streams.heartbeat.interval.ms": ["9000"],
        "streams.num.standby.replicas": ["-1", "2"],
        "streams.initial.rebalance.delay.ms": ["600000"],
        "streams.assignor.name": ["range", "sticky"],
        "streams.rack.aware.assignment.tags": ["a,a", "zone,row"],
    }
    for name, candidates in values.items():
        for value in candidates:
            c.ask(f"{name}={value}", "IncrementalAlterConfigs", **configure(group, name, value))
    c.settle()
    c.ask("set", "DescribeConfigs", resources=[{"resource_type": GROUP, "resource_name": group, "configuration_keys": [*values]}])
    for version in c.versions(HEARTBEAT):
        c.ask("delayed and without tags", HEARTBEAT, version, **joining(group, "a", [reading(topic)]))


CASES = [streams_heartbeats, streams_topologies, streams_rebalance, streams_and_other_groups, streams_settings]
