"""A small cluster with one of everything that Chronik stores, and a reader of all that clients can see of it.

The sample must stay valid for years, so nothing in it expires by time.
"""

import contextlib
import dataclasses
import hashlib
import itertools
import json
import pathlib
import struct
from collections.abc import Iterator
from typing import Any

import checker
import cluster as clusters
import messages
import wire
from confluent_kafka import AcknowledgeType, Consumer, Producer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from kafka.record import MemoryRecords
from node import Node, merged
from transactional import answer
from waiting import until

Json = Any

SECONDS = 90
FIRST_TIMESTAMP = 1_790_000_000_000
FOREVER = {"retention.ms": "-1"}
COMPACTED = {
    "cleanup.policy": "compact",
    "segment.ms": "1000",
    "min.cleanable.dirty.ratio": "0.01",
    "delete.retention.ms": str(100 * 365 * 86_400_000),
}
TIERED = FOREVER | {"remote.storage.enable": "true", "local.retention.bytes": "1000000"}
USER, PASSWORD = "alice", "the password of the sample"
OPEN_TRANSACTION = "left-open"
SHARE_GROUPS = {"jobs": "workers", "tasks": "reviewers"}  # by topic
STREAMS_GROUP = "averages"


@dataclasses.dataclass(frozen=True)
class Sample:
    """`full` adds transactions, compaction, tiering, users, ACLs, quotas and the archive, which WAL 3 did not have.

    `shares` adds a share group, which needs feature level 15. `level_18` adds sorted segments, a share group with a long
    list of discarded records, a Streams group and an API key with an expiry date. `level_19` adds a bound API key."""

    full: bool
    shares: bool = False
    level_18: bool = False
    level_19: bool = False

    @property
    def topics(self) -> dict[str, tuple[int, int, dict[str, str]]]:
        """{name: (partitions, replication factor, settings)}"""
        basic = {
            "orders": (3, 3, FOREVER | {"max.message.bytes": "500000", "min.insync.replicas": "2"}),
            "trimmed": (1, 2, FOREVER),
            "empty": (2, 1, FOREVER | {"retention.bytes": "123456789"}),
        }
        more = {"payments": (2, 3, FOREVER), "profiles": (1, 3, COMPACTED), "tiered": (1, 3, TIERED)}
        newer = {"readings": (2, 3, FOREVER), "tasks": (1, 3, FOREVER)} if self.level_18 else {}
        return basic | (more if self.full else {}) | ({"jobs": (1, 3, FOREVER)} if self.shares else {}) | newer

    @property
    def groups(self) -> list[str]:
        return ["billing", "reports"] + (["settlement"] if self.full else []) + ([STREAMS_GROUP] if self.level_18 else [])

    def cluster(self, node_class: type[Node] = Node) -> Any:
        """Returns three nodes that are configured and not yet started. The archive is the folder `archive` beside them."""
        settings = merged(clusters.UNHURRIED, clusters.SMALL_FILES, {"retention_check_interval_ms": 500})
        settings["broker"] = {"offsets_topic_num_partitions": 3}
        if self.full:
            settings["broker"]["offsets_retention_minutes"] = 2**31 - 1
            settings["acl"] = {"enabled": True, "super_users": ["User:ANONYMOUS"]}
        if self.level_18:
            settings["sort_after_ms"] = 1000
        cluster = clusters.Cluster(3, node_class, settings)
        if self.full:
            archive_of(cluster).mkdir()
            for node in cluster.nodes:
                node.settings["object_store"] = {"backend": "local", "bucket": str(archive_of(cluster))}
                node.settings["listeners"] = [{"name": "login", "bind": node.at("login"), "sasl": ["SCRAM-SHA-512"]}]
                node.write_config(cluster.nodes)
        return cluster

    def write(self, cluster: Any) -> dict[str, str]:
        """Writes the sample. Returns the secrets of its API keys by role."""
        for topic, (partitions, replicas, settings) in self.topics.items():
            checker.create(cluster, topic, partitions, replicas, settings)
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            with producing(cluster, {"compression.type": codec}) as producer:
                for n in range(30):
                    key, value = f"{codec}-{n}" if n % 7 else None, f"order {n} " * 20 if n % 11 else None
                    producer.produce("orders", value, key, n % 3, timestamp=FIRST_TIMESTAMP + n, headers={"n": str(n)})
        with producing(cluster) as producer:
            for n in range(50):
                producer.produce("trimmed", f"record {n}", timestamp=FIRST_TIMESTAMP + n)
        trim = [{"name": "trimmed", "partitions": [{"partition_index": 0, "offset": 20}]}]
        ask(cluster.leader("trimmed"), "DeleteRecords", 1, topics=trim, timeout_ms=30_000)
        with consuming(cluster, "billing") as consumer:
            offsets = [TopicPartition("orders", index, 10 + index, metadata=f"note {index}") for index in range(3)]
            consumer.commit(offsets=offsets, asynchronous=False)
        with consuming(cluster, "reports") as consumer:
            consumer.commit(offsets=[TopicPartition("trimmed", 0, 25), TopicPartition("orders", 1, 0)], asynchronous=False)
        if self.level_18:
            write_scattered(cluster)
            # Over 1,000 separate ranges need the second version of the share state.
            write_share_group(cluster, "tasks", 2100, range(1, 2100, 2))
            write_streams_group(cluster)
            cluster.request("/admin/v1/keys", {"name": "expiring-key", "role": "read", "expires_in_ms": 3650 * 86_400_000})
        if self.full:
            write_transactions(cluster)
            write_compacted_and_tiered(cluster)
            write_access(cluster)
        if self.level_19:
            cluster.request("/admin/v1/keys", {"name": "bound-key", "role": "read", "principal": f"User:{USER}"})
        if self.shares:
            write_share_group(cluster, "jobs", 5, range(1, 2))
        if self.level_18:
            until(lambda: all(map(has_sorted_segment, cluster.nodes)), "the scattered records are sorted", SECONDS, 0.5)
        roles = ("read", "operator")
        return {role: cluster.request("/admin/v1/keys", {"name": f"{role}-key", "role": role})["secret"] for role in roles}

    def read(self, cluster: Any, is_restored: bool = False) -> Json:
        """Returns what the cluster holds of the sample, as JSON values.

        A compacted topic is restored as it was written and compacted again later, so only its last values count then."""
        found = {
            "records": {topic: read_records(cluster, topic, is_restored and topic == "profiles") for topic in self.topics},
            "offsets": {group: read_offsets(cluster, group, self.topics) for group in self.groups},
            "settings": {topic: read_settings(cluster, topic) for topic in self.topics},
        }
        if self.full:
            found |= {name: cluster.request(f"/admin/v1/{name}")[name] for name in ("users", "acls", "quotas")}
        return json.loads(json.dumps(found))


class LoginNode(Node):
    """A node with a port for the listener on which the sample's user logs in."""

    services = (*Node.services, "login")


def archive_of(cluster: Any) -> pathlib.Path:
    return pathlib.Path(cluster.directory, "archive")


def ask(node: Any, api: str, version: int, **fields: Any) -> Json:
    with messages.Connection(node.address, timeout=SECONDS) as connection:
        return connection.ask(api, version, **fields)


@contextlib.contextmanager
def producing(cluster: Any, settings: dict[str, Any] | None = None) -> Iterator[Any]:
    """Yields an idempotent producer. On exit, all of its records are acknowledged."""
    errors: list[Any] = []
    own = {"enable.idempotence": True, "log_level": 2, "on_delivery": lambda error, _: errors.append(error)}
    producer = Producer({"bootstrap.servers": cluster.bootstrap} | own | (settings or {}))
    yield producer
    assert producer.flush(SECONDS) == 0 and not any(errors), errors


def consuming(cluster: Any, group: str, settings: dict[str, Any] | None = None) -> contextlib.closing[Any]:
    own = {"bootstrap.servers": cluster.bootstrap, "group.id": group, "enable.auto.commit": False}
    return contextlib.closing(Consumer(own | (settings or {})))


def write_transactions(cluster: Any) -> None:
    with producing(cluster, {"transactional.id": "payer"}) as producer, consuming(cluster, "settlement") as consumer:
        producer.init_transactions(SECONDS)
        for n, outcome in enumerate(["committed", "aborted", "committed", "aborted"], 1):
            producer.begin_transaction()
            for partition in (0, 1):
                producer.produce("payments", f"{outcome} {n}", partition=partition)
            offsets = [TopicPartition("orders", 0, n)]
            producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), SECONDS)
            producer.flush(SECONDS)
            (producer.commit_transaction if outcome == "committed" else producer.abort_transaction)(SECONDS)


def open_transaction(cluster: Any) -> None:
    """Leaves a transaction open, with a record in payments-1 and a record outside of transactions behind it."""
    with producing(cluster, {"transactional.id": OPEN_TRANSACTION, "transaction.timeout.ms": 900_000}) as producer:
        producer.init_transactions(SECONDS)
        producer.begin_transaction()
        producer.produce("payments", "never committed", partition=1)
    with producing(cluster) as producer:
        producer.produce("payments", "behind the open transaction", partition=1)


def abort_open_transaction(cluster: Any) -> None:
    """A new producer with the same transactional id makes the coordinator abort it."""
    with producing(cluster, {"transactional.id": OPEN_TRANSACTION}) as producer:
        producer.init_transactions(SECONDS)


def write_compacted_and_tiered(cluster: Any) -> None:
    """Records are compacted or leave the disks only once they are archived in a segment of 8 MiB, so padding follows them."""
    numbers = itertools.count()

    def pad(records: int) -> None:
        with producing(cluster) as producer:
            for topic, n in itertools.product(("profiles", "tiered"), itertools.islice(numbers, records)):
                producer.produce(topic, f"{n:04}" * 25_000, f"padding {n}")

    def is_done() -> bool:
        pad(1)
        with wire.Connection(cluster.leader("tiered").address) as connection:
            if connection.local_log_start("tiered", 0) == 0:
                return False
        logs = [read_log(node, "profiles", 0)["records"] for node in cluster.nodes]
        return all(sum(key.startswith("key") for _, _, key, *_ in log) == 10 for log in logs)

    with producing(cluster, {"batch.num.messages": 7}) as producer:
        for n in range(100):
            producer.produce("profiles", None if n == 95 else f"version {n}", f"key {n % 10}")
    pad(90)
    until(is_done, "old records are compacted away, or in the archive alone", SECONDS, 1)


def write_scattered(cluster: Any) -> None:
    """Writes each record as a log entry of its own. They are sorted once other records have filled their WAL file."""
    with producing(cluster, {"linger.ms": 0}) as producer:
        for n in range(200):
            producer.produce("readings", f"reading {n}", partition=n % 2, timestamp=FIRST_TIMESTAMP + n)
            producer.flush(SECONDS)


def has_sorted_segment(node: Any) -> bool:
    files = node.admin("/admin/v1/storage", timeout=SECONDS)["files"]
    return any(pin["topic"] == "readings" for file in files if file["kind"] == "segment" for pin in file["pinned_by"])


def write_streams_group(cluster: Any) -> None:
    """One member joins a group that has an offset, so that the group outlives it. No Python client has this request."""
    with consuming(cluster, STREAMS_GROUP) as consumer:
        consumer.commit(offsets=[TopicPartition("readings", 0, 40)], asynchronous=False)

    def string(value: str) -> bytes:
        return bytes([len(value) + 1]) + value.encode()

    null, no_tags, false, empty, one_item, present, absent = (bytes([n]) for n in (0, 0, 0, 1, 2, 1, 255))
    streams_group_heartbeat, epoch, rebalance_timeout = 88, bytes(4), struct.pack(">i", 60_000)
    header = struct.pack(">hhih", streams_group_heartbeat, 0, 1, 0) + no_tags
    member = string(STREAMS_GROUP) + string("member") + epoch * 2 + null * 2 + rebalance_timeout
    topology = present + epoch + one_item + string("0") + one_item + string("readings") + empty * 5 + no_tags * 2
    process = empty * 3 + string("process") + absent + empty + null * 2 + false

    def has_joined() -> bool:
        for node in cluster.nodes:
            with wire.Connection(node.address, timeout=SECONDS) as connection:
                connection.send_frame(header + member + topology + process + no_tags)
                connection.receive_frame()
        return read_streams_groups(cluster) == [STREAMS_GROUP]

    until(has_joined, "the Streams group exists", SECONDS, 0.5)


def read_streams_groups(cluster: Any) -> list[str]:
    responses = [ask(node, "ListGroups", 5, types_filter=["streams"]) for node in cluster.nodes]
    return sorted({group["group_id"] for response in responses for group in response["groups"]})


def write_share_group(cluster: Any, topic: str, finished: int, rejected: range) -> None:
    """The topic's group finishes so many jobs, of which it rejects some. Three more are left."""
    name = SHARE_GROUPS[topic]
    progress = {"start_offsets": [finished], "discarded": [[offset, offset, "rejected"] for offset in rejected]}
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    earliest = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
    group = ConfigResource(ResourceType.GROUP, name, incremental_configs=[earliest])
    admin.incremental_alter_configs([group])[group].result(SECONDS)

    def produce(numbers: range) -> None:
        with producing(cluster) as producer:
            for n in numbers:
                producer.produce(topic, f"job {n}", timestamp=FIRST_TIMESTAMP + n)

    produce(range(finished))
    settings = {"bootstrap.servers": cluster.bootstrap, "group.id": name, "share.acknowledgement.mode": "explicit"}
    with ShareConsumer(settings) as member:
        member.subscribe([topic])

        def has_finished() -> bool:
            for job in member.poll(0.5):
                member.acknowledge(job, AcknowledgeType.REJECT if job.offset() in rejected else AcknowledgeType.ACCEPT)
            member.commit_sync(SECONDS)
            return bool(read_share_group(cluster, name) == progress)

        until(has_finished, "the share group has finished its jobs", SECONDS)
    produce(range(finished, finished + 3))


def read_share_group(cluster: Any, name: str) -> Json:
    """Returns the progress of a share group, or None while it has none."""
    described = cluster.nodes[0].ctl("group", "describe", name, "-o", "json")
    discarded = cluster.nodes[0].ctl("group", "discarded", name, "--limit", 10_000, "-o", "json")
    if described.returncode or discarded.returncode:
        return None
    return {
        "start_offsets": [partition["committed"] for partition in json.loads(described.stdout)["partitions"]],
        "discarded": sorted(
            [it["first_offset"], it["last_offset"], it["cause"]] for it in json.loads(discarded.stdout)["ranges"]
        ),
    }


def write_access(cluster: Any) -> None:
    cluster.request("/admin/v1/users", {"name": USER, "password": PASSWORD})
    for command in (
        f"acl create --principal User:{USER} --consumer --topic orders --group billing",
        f"acl create --principal User:{USER} --deny --operation describe --topic pay --pattern-type prefixed",
        f"quota set --user {USER} producer_byte_rate=1048576",
    ):
        done = cluster.nodes[0].ctl(*command.split(), "--yes")
        assert done.returncode == 0, done.stderr


def text(value: bytes | None) -> str | None:
    """Returns a key or value as text, and a long one as its hash."""
    if value is None:
        return None
    return value.decode("latin-1") if len(value) <= 40 else hashlib.sha256(value).hexdigest()


def read_log(node: Any, topic: str, partition: int) -> Json:
    """Returns the bounds and the records of one replica, with aborted records and transaction markers."""
    start, end = checker.bounds_at(node, topic, partition)
    batches, records = MemoryRecords(wire.read_log(node.address, topic, partition, end, start)), []
    while batches.has_next():
        for record in batches.next_batch():
            headers = [[name, text(value)] for name, value in record.headers]
            if record.offset >= start:
                records.append([record.offset, record.timestamp, text(record.key), text(record.value), headers])
    return {"start": start, "end": end, "records": records}


def read_committed(cluster: Any, topic: str, partition: int) -> list[int]:
    """Returns the offsets of the records that a read_committed consumer gets."""
    offsets: list[int] = []
    with consuming(cluster, "reader", {"check.crcs": True, "enable.partition.eof": True, "fetch.wait.max.ms": 10}) as consumer:
        consumer.assign([TopicPartition(topic, partition, wire.EARLIEST)])
        while (message := consumer.poll(SECONDS)) is not None and not message.error():
            offsets.append(message.offset())
        assert message is not None and message.error().name() == "_PARTITION_EOF", message and message.error()
    return offsets


def read_records(cluster: Any, topic: str, only_last_values: bool) -> list[Json]:
    """Returns the log of each partition, which must be the same on all of its replicas."""
    partitions = []
    for index in sorted(cluster.wait_in_sync(topic)):
        checker.wait_for_equal_bounds(cluster, topic, index)
        logs = [read_log(node, topic, index) for node in cluster.replicas(topic, index)]
        committed = read_committed(cluster, topic, index)
        if only_last_values:
            for log in logs:
                log["records"] = sorted({record[2]: record for record in log["records"]}.values())
            committed = [record[0] for record in logs[0]["records"] if record[0] in committed]
        assert all(log == logs[0] for log in logs), f"the replicas of {topic}-{index} differ"
        partitions.append(logs[0] | {"committed": committed})
    return partitions


def read_offsets(cluster: Any, group: str, topics: dict[str, Any]) -> Json:
    wanted = [TopicPartition(topic, index) for topic, (partitions, *_) in topics.items() for index in range(partitions)]
    with consuming(cluster, group) as consumer:
        found = answer(lambda: consumer.committed(wanted, SECONDS), "the coordinator returns the offsets")
    return {f"{at.topic}-{at.partition}": [at.offset, at.metadata] for at in found if at.offset >= 0}


def read_settings(cluster: Any, topic: str) -> dict[str, str]:
    """Returns the settings that override a default."""
    dynamic_topic_config = 1
    resource = {"resource_type": 2, "resource_name": topic, "configuration_keys": None}
    (result,) = ask(cluster.any_node(), "DescribeConfigs", 2, resources=[resource])["results"]
    return {entry["name"]: entry["value"] for entry in result["configs"] if entry["config_source"] == dynamic_topic_config}
