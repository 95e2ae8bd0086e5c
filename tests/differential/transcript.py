"""A client that records the responses of one broker in a form that can be compared with another broker's."""

import itertools
import time
import uuid
from collections.abc import Iterator
from typing import Any

import record_sets
import wire
from definitions import Definitions, Message
from waiting import until

# The errors after which every client sends the request again: a coordinator that is loading or absent, or a transaction that
# is being completed.
TRANSIENT = {14, 15, 16, 51}
CLOSED = {"connection": "closed"}
# Free text, addresses, and what belongs to one installation.
IGNORED = {"error_message", "batch_index_error_message", "documentation", "host", "port", "cluster_id", "log_dir"}
IGNORED |= {"total_bytes", "usable_bytes", "client_host", "replica_directory_id", "acknowledge_error_message", "status_detail"}
# The APIs whose cases name topics by name, although the newest version needs their ids.
OFFSET_APIS = {"OffsetCommit", "OffsetFetch", "TxnOffsetCommit"}
# Arrays whose order means something.
ORDERED = {"aborted_transactions", "records", "old_style_offsets", "synonyms"}
NAMES = ["api_key", "name", "topic", "topic_name", "resource_name", "group_id", "key", "user", "transactional_id", "feature"]
NAMES += ["topic_id", "partition_index", "partition", "index", "partition_id", "member_id"]


class Client:
    """`compared` has the versions of each API whose responses are recorded; `common` those that both brokers serve."""

    def __init__(self, address: str, definitions: Definitions, common: dict[str, range], compared: dict[str, list[int]]) -> None:
        self.address, self.definitions, self.common, self.compared = address, definitions, common, compared
        self.connection = wire.Connection(address, timeout=60)
        self.responses: dict[str, Any] = {}
        self.sent: set[tuple[str, int]] = set()
        self.topic_ids: dict[str, uuid.UUID] = {}
        self.aliases: dict[str, dict[Any, str]] = {}
        self.counter = itertools.count(1)
        self.prefix = ""

    def versions(self, api: str, first: int = 0) -> list[int]:
        return [version for version in self.compared.get(api, []) if version >= first]

    def name(self) -> str:
        """Returns a new name for a topic, a group or a transactional id. Both brokers get the same names."""
        return f"{self.prefix}-{next(self.counter)}"

    def send(self, api: str, version: int | None = None, /, **fields: Any) -> Message:
        """Returns the response without recording it. The default is the newest common version."""
        version = self.common[api][-1] if version is None else version
        fields = self.with_topic_ids(fields) if api in OFFSET_APIS else fields
        frame, deadline = self.definitions.request(api, version, fields), time.monotonic() + 20
        while True:
            try:
                self.connection.send_frame(frame)
                response = self.definitions.response(api, version, self.connection.receive_frame())
            except ConnectionError:
                self.connection.close()
                self.connection = wire.Connection(self.address, timeout=60)
                return CLOSED
            if not TRANSIENT & set(errors(response)) or time.monotonic() > deadline:
                return response
            time.sleep(0.02)

    def ask(self, title: str, api: str, version: int | None = None, /, **fields: Any) -> Message:
        """Like `send`, and records the response."""
        version = self.common[api][-1] if version is None else version
        response = self.send(api, version, **fields)
        key = f"{api} v{version} {self.prefix}: {title}"
        if key in self.responses:
            raise ValueError(f"two requests have the title {key}")
        self.responses[key] = self.comparable("", response)
        self.sent.add((api, version))
        return response

    def succeed(self, api: str, version: int | None = None, /, **fields: Any) -> Message:
        """Sends a request until it succeeds."""
        last: Message = {}

        def succeeds() -> bool:
            nonlocal last
            last = self.send(api, version, **fields)
            return last is not CLOSED and not any(errors(last))

        until(succeeds, lambda: f"{api} {fields} succeeds: {last}")
        return last

    def settle(self) -> None:
        """Waits until the broker has applied all changes of the metadata. Kafka acknowledges them earlier."""
        entity = {"entity_type": "client-id", "entity_name": "barrier"}
        # Kafka shows a change a moment before it acts on it, so the second change shows that the first has taken effect.
        for _ in range(2):
            rate = 1e9 + next(self.counter)
            self.succeed(
                "AlterClientQuotas", entries=[{"entity": [entity], "ops": [{"key": "producer_byte_rate", "value": rate}]}]
            )
            wanted = [{"entity_type": "client-id", "match": "barrier"}]
            until(lambda r=rate, w=wanted: str(r) in str(self.send("DescribeClientQuotas", components=w)), "a quota", pause=0.005)

    def topic(self, partitions: int = 1, config: dict[str, str] | None = None) -> str:
        """Creates a topic, and returns its name once it is served."""
        name = self.name()
        configs = [{"name": key, "value": value} for key, value in (config or {}).items()]
        new = {"name": name, "num_partitions": partitions, "replication_factor": 1, "configs": configs}
        self.topic_ids[name] = self.succeed("CreateTopics", topics=[new], timeout_ms=30_000)["topics"][0]["topic_id"]
        ends = [{"partition_index": index, "timestamp": -1} for index in range(partitions)]
        self.succeed("ListOffsets", replica_id=-1, topics=[{"name": name, "partitions": ends}])
        return name

    def named(self, topic: str) -> Message:
        """The fields by which any version of any request names a topic."""
        return {"name": topic, "topic": topic, "topic_id": self.topic_ids.get(topic, uuid.UUID(int=7))}

    def with_topic_ids(self, fields: Message) -> Message:
        topics = fields.get("topics") and [self.named(topic["name"]) | topic for topic in fields["topics"]]
        return fields | {"topics": topics, "groups": [self.with_topic_ids(group) for group in fields.get("groups", [])]}

    def comparable(self, field: str, value: Any) -> Any:
        """Replaces what a broker chooses freely, such as ids and its own time, by placeholders."""
        if isinstance(value, dict):
            value = with_relevant_aborts(value) if "aborted_transactions" in value else value
            # The default of this field in a failed DescribeTransactions is a valid id.
            value = value | {"producer_id": -1} if value.get("error_code") and value.get("producer_id") == 0 else value
            return {key: self.comparable(key, item) for key, item in value.items() if key not in IGNORED}
        if field == "records" and not isinstance(value, list):
            return self.comparable(field, record_sets.describe(value or b""))
        if isinstance(value, list):
            items = [self.comparable(field, item) for item in value]
            return items if field in ORDERED else sorted(items, key=identity)
        if isinstance(value, uuid.UUID):
            return next((f"id of {name}" for name, known in self.topic_ids.items() if known == value), "id" if value.int else 0)
        if (field == "producer_id" and value >= 0) or (field in ("member_id", "leader") and value):
            aliases = self.aliases.setdefault(self.prefix, {})
            return aliases.setdefault(value, f"{field} {len(aliases)}")
        is_time = "timestamp" in field or field.endswith("time_ms")
        if is_time and isinstance(value, int) and abs(value - record_sets.START) < 30 * 86_400_000:
            is_now = abs(value - time.time() * 1000) < 600_000
            return "now" if is_now else f"start{value - record_sets.START:+}"
        return value


def with_relevant_aborts(partition: Message) -> Message:
    """Leaves out the aborted transactions that begin after the fetched records, which Kafka may list and clients ignore."""
    offsets = [record["offset"] for batch in record_sets.describe(partition["records"] or b"") for record in batch["records"]]
    aborted = [one for one in partition["aborted_transactions"] or [] if one["first_offset"] <= max(offsets, default=-1)]
    return partition | {"aborted_transactions": sorted(aborted, key=lambda one: one["first_offset"])}


def identity(item: Any) -> list[str]:
    return [*(str(item.get(name)) for name in NAMES), str(item)] if isinstance(item, dict) else [str(item)]


def errors(value: Any) -> Iterator[int]:
    """Yields all error codes of a response."""
    if isinstance(value, list):
        for item in value:
            yield from errors(item)
    elif isinstance(value, dict):
        for field, item in value.items():
            yield from [item] if field.endswith("error_code") else errors(item)


def differences(path: str, kafka: Any, chronik: Any) -> Iterator[str]:
    """Yields a line for each field that differs. Where an error code differs, the other fields beside it are left out."""
    if isinstance(kafka, dict) and isinstance(chronik, dict) and CLOSED not in (kafka, chronik):
        fields = ["error_code"] if kafka.get("error_code") != chronik.get("error_code") else sorted(kafka.keys() | chronik.keys())
        for field in fields:
            yield from differences(f"{path}.{field}", kafka.get(field), chronik.get(field))
    elif isinstance(kafka, list) and isinstance(chronik, list) and path.endswith((".configs", ".api_keys", "_features")):
        theirs, ours = ({item.get("name", item.get("api_key")): item for item in items} for items in (kafka, chronik))
        for name in sorted(theirs.keys() | ours.keys()):
            yield from differences(f"{path}[{name}]", theirs.get(name), ours.get(name))
    elif isinstance(kafka, list) and isinstance(chronik, list) and len(kafka) == len(chronik):
        for pair in zip(kafka, chronik, strict=True):
            yield from differences(path, *pair)
    elif kafka != chronik:
        yield f"{path}: Kafka {kafka!r}, Chronik {chronik!r}"
