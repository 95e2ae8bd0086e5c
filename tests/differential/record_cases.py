"""Fixed cases for the APIs that write, read and delete records."""

from typing import Any

from definitions import Message
from record_sets import GZIP, LZ4, NONE, SNAPPY, START, THREE, ZSTD, batch, message, message_set, wrapper
from transcript import Client

ABSENT = "absent"
TOPICS = [{}, {"cleanup.policy": "compact"}, {"message.timestamp.type": "LogAppendTime"}, {"compression.type": "lz4"}]


def produce_fields(c: Client, topic: str, records: bytes | None, partition: int = 0, **others: Any) -> Message:
    data = [c.named(topic) | {"partition_data": [{"index": partition, "records": records}]}]
    return {"acks": -1, "timeout_ms": 30_000, "topic_data": data} | others


def fetch_fields(c: Client, topic: str, offset: int, partition: Message | None = None, **others: Any) -> Message:
    wanted = {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1 << 20} | (partition or {})
    return {"replica_id": -1, "max_bytes": 1 << 20, "topics": [c.named(topic) | {"partitions": [wanted]}]} | others


def offsets_fields(topic: str, timestamp: int, partition: Message | None = None, **others: Any) -> Message:
    wanted = {"partition_index": 0, "timestamp": timestamp} | (partition or {})
    return {"replica_id": -1, "timeout_ms": 30_000, "topics": [{"name": topic, "partitions": [wanted]}]} | others


def deletion_fields(topic: str, offset: int, partition: int = 0) -> Message:
    return {"timeout_ms": 30_000, "topics": [{"name": topic, "partitions": [{"partition_index": partition, "offset": offset}]}]}


def filled_topic(c: Client) -> str:
    """A topic whose offsets 2 to 8 exist, in three batches."""
    topic = c.topic()
    for number, codec in enumerate((NONE, GZIP, NONE)):
        records = [(key, (value or b"") * 50, after + 100 * number) for key, value, after in THREE]
        c.succeed("Produce", **produce_fields(c, topic, batch(records, codec)))
    c.succeed("DeleteRecords", **deletion_fields(topic, 2))
    return topic


def produce(c: Client) -> None:
    right, compressible = batch(THREE), [(b"k", b"value" * 100, 0)]
    for version in c.versions("Produce", 3):
        topic, compacted = c.topic(config={"max.message.bytes": "2000"}), c.topic(config={"cleanup.policy": "compact"})
        cases: dict[str, Message] = {
            **{f"codec {codec}": produce_fields(c, topic, batch(compressible, codec)) for codec in range(5)},
            **{f"acks {acks}": produce_fields(c, topic, right, acks=acks) for acks in (1, 2, -2)},
            **{f"partition {index}": produce_fields(c, topic, right, index) for index in (-1, 1)},
            "absent topic": produce_fields(c, ABSENT, right),
            "no topics": produce_fields(c, topic, right, topic_data=[]),
            "no bytes": produce_fields(c, topic, b""),
            "two batches": produce_fields(c, topic, right + right),
            "cut off": produce_fields(c, topic, right[:-1]),
            "wrong checksum": produce_fields(c, topic, right[:-1] + b"\7"),
            "old format": produce_fields(c, topic, message_set(1, THREE)),
            "too large": produce_fields(c, topic, batch([(None, bytes(2000), 0)])),
            "from the future": produce_fields(c, topic, batch([(None, b"x", 86_400_000)])),
            "without a key": produce_fields(c, compacted, batch([*THREE, (None, b"x", 0)])),
            "transactional without an id": produce_fields(c, topic, batch(THREE, NONE, (9, 0, 0), transactional=True)),
        }
        for title, fields in cases.items():
            c.ask(title, "Produce", version, **fields)
        c.ask(f"after Produce {version}", "Fetch", **fetch_fields(c, topic, 0))


def old_formats(c: Client) -> None:
    one = (b"k", b"v", 0)
    for version in set(c.versions("Produce")) & {0, 1, 2}:
        for magic in (0, 1):
            right = message_set(magic, THREE)
            sets = {
                **{f"codec {codec}": message_set(magic, THREE, codec) for codec in (NONE, GZIP, SNAPPY, LZ4)},
                "record batch": batch(THREE),
                "without a key": message_set(magic, [(None, b"v", 0)]),
                "wrong checksum": right[:-1] + b"\7",
                "wrong inner checksum": wrapper(magic, GZIP, right[:-1] + b"\7"),
                "mixed formats": right + message(1 - magic, one),
                "other inner format": wrapper(magic, GZIP, message(1 - magic, one)),
                "two wrappers": 2 * wrapper(magic, GZIP, right),
                "nested wrappers": wrapper(magic, GZIP, wrapper(magic, GZIP, right)),
                "empty wrapper": wrapper(magic, GZIP, b""),
                "too large": message(magic, (b"k", bytes(3000), 0)),
                "too large together": 30 * message(magic, (b"k", bytes(100), 0)),
            }
            for config in TOPICS:
                topic = c.topic(config={"max.message.bytes": "2000"} | config)
                for title, records in sets.items():
                    c.ask(f"format {magic}, {config}, {title}", "Produce", version, **produce_fields(c, topic, records))
                c.ask(f"after Produce {version}, format {magic}, {config}", "Fetch", **fetch_fields(c, topic, 0))
                marked = produce_fields(c, topic, message(magic, one, attributes=8))
                c.ask(f"format {magic}, {config}, marked LogAppendTime", "Produce", version, **marked)
            topic = c.topic()
            c.ask(f"format {magic}, last message cut off", "Produce", version, **produce_fields(c, topic, right[:-1]))
            c.ask(f"format {magic}, absent topic", "Produce", version, **produce_fields(c, ABSENT, right))


def idempotence(c: Client) -> None:
    for version in c.versions("Produce", 3):
        topic = c.topic(config={"message.timestamp.type": "LogAppendTime"})
        producer = c.succeed("InitProducerId", transactional_id=None, transaction_timeout_ms=1000)["producer_id"]
        steps = [(0, 0), (0, 0), (0, 3), (0, 9), (0, 0), (0, 1), (1, 3), (1, 0), (0, 6), (1, 3)]
        times = []
        for step, (epoch, sequence) in enumerate(steps):
            fields = produce_fields(c, topic, batch(THREE, NONE, (producer, epoch, sequence)))
            response = c.ask(f"step {step}, epoch {epoch}, sequence {sequence}", "Produce", version, **fields)
            times.append(response["responses"][0]["partition_responses"][0]["log_append_time_ms"])
        c.responses[f"Produce v{version}: a duplicate has the original time"] = times[0] == times[1] == times[4]
        c.ask(f"after Produce {version}", "DescribeProducers", topics=[{"name": topic, "partition_indexes": [0, 1]}])
    for version in c.versions("InitProducerId"):
        cases: dict[str, Message] = {
            "idempotent": {"transactional_id": None},
            "with an old id": {"transactional_id": None, "producer_id": 5, "producer_epoch": 1},
            "empty id": {"transactional_id": ""},
            "transactional": {"transactional_id": c.name()},
            "no timeout": {"transactional_id": c.name(), "transaction_timeout_ms": 0},
            "long timeout": {"transactional_id": c.name(), "transaction_timeout_ms": 900_001},
            "id without an epoch": {"transactional_id": c.name(), "producer_id": 5},
        }
        for title, fields in cases.items():
            c.send("FindCoordinator", key_type=1, coordinator_keys=["any"])
            c.ask(title, "InitProducerId", version, **({"transaction_timeout_ms": 60_000} | fields))


def fetch(c: Client) -> None:
    topic, packed = filled_topic(c), c.topic()
    c.succeed("Produce", **produce_fields(c, packed, batch([(b"k", b"value" * 100, 0)], ZSTD)))
    for version in c.versions("Fetch"):
        cases = {
            **{f"offset {offset}": fetch_fields(c, topic, offset) for offset in (-1, 0, 2, 3, 4, 8, 9, 10)},
            **{f"partition limit {n}": fetch_fields(c, topic, 2, {"partition_max_bytes": n}) for n in (0, 1, 500)},
            **{f"response limit {n}": fetch_fields(c, topic, 2, max_bytes=n) for n in (0, 1, 500)},
            **{f"partition {index}": fetch_fields(c, topic, 2, {"partition": index}) for index in (-1, 1)},
            "future epoch": fetch_fields(c, topic, 2, {"current_leader_epoch": 99}),
            "read_committed": fetch_fields(c, topic, 2, isolation_level=1),
            "min_bytes not reached": fetch_fields(c, topic, 8, min_bytes=1 << 19, max_wait_ms=20),
            "absent topic": fetch_fields(c, ABSENT, 0),
            "no topics": fetch_fields(c, topic, 0, topics=[]),
            "zstd": fetch_fields(c, packed, 0),
            "new session": fetch_fields(c, topic, 9, session_epoch=0),
            "unknown session": fetch_fields(c, topic, 9, session_id=77, session_epoch=3),
        }
        for title, fields in cases.items():
            response = c.ask(title, "Fetch", version, **fields)
            if response.get("session_id"):
                c.responses[f"Fetch v{version} {c.prefix}: {title}"]["session_id"] = "a session"


def fetch_sessions(c: Client) -> None:
    for version in c.versions("Fetch", 7):
        topic = c.topic(2)

        def partitions(offsets: dict[int, int], topic: str = topic) -> list[Message]:
            wanted = [{"partition": index, "fetch_offset": at, "partition_max_bytes": 1 << 20} for index, at in offsets.items()]
            return [c.named(topic) | {"partitions": wanted}] if wanted else []

        session_id = c.succeed("Fetch", version, **fetch_fields(c, topic, 0, topics=partitions({0: 0, 1: 0}), session_epoch=0))[
            "session_id"
        ]
        steps: list[tuple[str, int, dict[int, int], list[int]]] = [
            ("nothing new", 1, {}, []),
            ("wrong epoch", 1, {}, []),
            ("records", 2, {}, []),
            ("not moved on", 3, {}, []),
            ("moved on", 4, {0: 3}, []),
            ("forgets one", 5, {}, [1]),
            ("adds it again", 6, {1: 0}, []),
            ("out of range", 7, {1: 9}, []),
            ("still out of range", 8, {}, []),
            ("back in range", 9, {1: 0}, []),
            ("forgets all", 10, {}, [0, 1]),
            ("has ended", 11, {}, []),
        ]
        for title, epoch, offsets, forgotten in steps:
            if title == "records":
                c.succeed("Produce", **produce_fields(c, topic, batch(THREE)))
            changes: Message = {
                "topics": partitions(offsets),
                "forgotten_topics_data": [c.named(topic) | {"partitions": forgotten}],
            }
            response = c.ask(
                title, "Fetch", version, **fetch_fields(c, topic, 0, session_id=session_id, session_epoch=epoch, **changes)
            )
            c.responses[f"Fetch v{version} {c.prefix}: {title}"]["session_id"] = response["session_id"] == session_id


def list_offsets(c: Client) -> None:
    topic, empty = filled_topic(c), c.topic()
    for version in c.versions("ListOffsets"):
        for timestamp in (-1, -2, -3, -4, -5, -6, -9, 0, START + 20, START + 25, START + 120, START + 230, START + 10**9):
            for name, title in ((topic, "records"), (empty, "empty")):
                at = f"start{timestamp - START:+}" if timestamp > 0 else timestamp
                c.ask(f"{title} at {at}", "ListOffsets", version, **offsets_fields(name, timestamp))
        twice = offsets_fields(topic, -1)
        cases = {
            "read_committed": offsets_fields(topic, -1, isolation_level=1),
            "absent topic": offsets_fields(ABSENT, -1),
            "absent partition": offsets_fields(topic, -1, {"partition_index": 1}),
            "future epoch": offsets_fields(topic, -1, {"current_leader_epoch": 99}),
            "several offsets": offsets_fields(topic, -1, {"max_num_offsets": 5}),
            "twice": twice | {"topics": 2 * twice["topics"]},
        }
        for title, fields in cases.items():
            c.ask(title, "ListOffsets", version, **fields)
    for version in c.versions("OffsetForLeaderEpoch"):
        asked = [(topic, 0, -1, -1), (topic, 0, 0, -1), (topic, 0, 99, -1), (topic, 0, 0, 99), (topic, 1, 0, -1)]
        for name, index, epoch, current in [*asked, (empty, 0, 0, -1), (ABSENT, 0, 0, -1)]:
            partitions = [{"partition": index, "leader_epoch": epoch, "current_leader_epoch": current}]
            title = f"{name}-{index}, epoch {epoch} of {current}"
            c.ask(title, "OffsetForLeaderEpoch", version, replica_id=-1, topics=[{"topic": name, "partitions": partitions}])


def delete_records(c: Client) -> None:
    compacted = c.topic(config={"cleanup.policy": "compact"})
    for version in c.versions("DeleteRecords"):
        topic = filled_topic(c)
        for offset in (-2, 0, 4, 3, 10, 9, -1):
            c.ask(f"offset {offset}", "DeleteRecords", version, **deletion_fields(topic, offset))
            c.ask(f"after DeleteRecords {version} to {offset}", "ListOffsets", **offsets_fields(topic, -2))
        for name, partition in ((topic, 1), (ABSENT, 0), (compacted, 0)):
            c.ask(f"{name}-{partition}", "DeleteRecords", version, **deletion_fields(name, 0, partition))


CASES = [produce, old_formats, idempotence, fetch, fetch_sessions, list_offsets, delete_records]
