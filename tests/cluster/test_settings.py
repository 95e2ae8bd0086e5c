"""Settings of topics and brokers, on Chronik and on Apache Kafka: what tools are shown, and what becomes of records."""

import struct
import time

import cluster as clusters
import messages
import pytest
import wire
from apache_kafka import ApacheKafka
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

TOPIC, BROKER, ALL_BROKERS = 2, 4, ""
SET, DELETE = 0, 1
AN_HOUR_MS, OLD_MS = 3_600_000, 5

# Where the descriptions may differ, and why.
DIFFERENCES = {
    "min.insync.replicas": "Kafka writes its default down as a setting of the cluster",
    "retention.ms": "the Kafka of the tests keeps records for 72 hours, and has three settings for that",
}

# Topics by name, with settings that change what becomes of records.
TOPICS = {
    "plain": {},
    "compacted": {"cleanup.policy": "compact"},
    "both": {"cleanup.policy": "compact,delete"},
    "kept": {"cleanup.policy": ""},
    "stamped": {"message.timestamp.type": "LogAppendTime"},
    "stamped-zstd": {"message.timestamp.type": "LogAppendTime", "compression.type": "zstd"},
    "gzip": {"compression.type": "gzip", "compression.gzip.level": "9"},
    "snappy": {"compression.type": "snappy"},
    "lz4": {"compression.type": "lz4"},
    "uncompressed": {"compression.type": "uncompressed"},
    "recent": {"message.timestamp.before.max.ms": "60000"},
    "small-records": {"max.decompressed.message.bytes": "50"},
}
# Settings that no topic gets.
REFUSED = [
    {"compression.type": "GZIP"},
    {"compression.gzip.level": "0"},
    {"leader.replication.throttled.replicas": "none"},
    {"message.format.version": "3.0"},
    {"min.insync.replicas": "0"},
    {"preallocate": ""},
    {"retention.ms": "soon"},
]
# Valid ones of which Kafka's tools, or people, write the value in their own way.
TOLERATED = {"retention.ms": " 5 ", "preallocate": "TRUE", "retention.bytes": "-7", "leader.replication.throttled.replicas": "*"}


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    with ApacheKafka(tmp_path_factory.mktemp("kafka")) as running:
        yield running


@pytest.fixture(scope="module")
def chronik():
    with clusters.Cluster(1) as running:
        yield running.nodes[0]


def create(connection, name, settings):
    configs = [{"name": key, "value": value} for key, value in settings.items()]
    topic = {"name": name, "num_partitions": 1, "replication_factor": 1, "configs": configs}
    answer = connection.ask("CreateTopics", 7, topics=[topic], timeout_ms=30_000, validate_only=False)
    code = answer["topics"][0]["error_code"]
    # Kafka's controller answers before its broker has heard of the topic.
    until(lambda: code or is_served(connection, name), f"{name} is served")
    return code


def is_served(connection, topic):
    latest = {"partition_index": 0, "current_leader_epoch": -1, "timestamp": -1}
    answer = connection.ask("ListOffsets", 7, replica_id=-1, isolation_level=0, topics=[{"name": topic, "partitions": [latest]}])
    return answer["topics"][0]["partitions"][0]["error_code"] == 0


def described(connection, name, kind=TOPIC):
    """Value, source, type and synonyms of each setting, by name."""
    asked = [{"resource_type": kind, "resource_name": name, "configuration_keys": None}]
    answer = connection.ask("DescribeConfigs", 4, resources=asked, include_synonyms=True, include_documentation=True)
    (result,) = answer["results"]
    assert result["error_code"] == 0, result
    assert kind == BROKER or all(entry["documentation"] for entry in result["configs"])

    def shown(entry):
        synonyms = [(synonym["name"], synonym["value"], synonym["source"]) for synonym in entry["synonyms"]]
        return entry["value"], entry["config_source"], entry["config_type"], entry["read_only"], synonyms

    return {entry["name"]: shown(entry) for entry in result["configs"]}


def test_tools_are_shown_the_settings_of_a_topic_as_by_kafka(kafka, chronik):
    with messages.Connection(kafka.address) as theirs, messages.Connection(chronik.address) as ours:
        for topic, settings in {"as-it-is": {}, "with-settings": TOPICS["stamped-zstd"] | TOPICS["recent"]}.items():
            assert create(theirs, topic, settings) == create(ours, topic, settings) == 0
            kafka_shows, chronik_shows = described(theirs, topic), described(ours, topic)
            assert chronik_shows.keys() == kafka_shows.keys()
            different = {name for name, entry in kafka_shows.items() if chronik_shows[name] != entry}
            assert different == DIFFERENCES.keys(), {name: (kafka_shows[name], chronik_shows[name]) for name in different}


def test_settings_are_taken_and_refused_as_by_kafka(kafka, chronik):
    with messages.Connection(kafka.address) as theirs, messages.Connection(chronik.address) as ours:
        for number, settings in enumerate(REFUSED):
            assert create(ours, f"refused-{number}", settings) == create(theirs, f"refused-{number}", settings) != 0, settings
        assert create(ours, "tolerated", TOLERATED) == create(theirs, "tolerated", TOLERATED) == 0


def batches():
    """Batches as producers send them, by what is special about them."""
    now, values = int(time.time() * 1000), [b"x" * 100, b"y" * 100]
    return {
        "usual": wire.record_batch(values, now),
        "compressed": wire.record_batch(values, now, gzipped=True),
        "old": wire.record_batch(values, OLD_MS),
        "of the future": wire.record_batch(values, now + 2 * AN_HOUR_MS),
    }


def fate(connection, topic, batch):
    """What the producer is told, and how the batch is stored."""
    asked = [{"name": topic, "partition_data": [{"index": 0, "records": batch}]}]
    answer = connection.ask("Produce", 12, acks=-1, timeout_ms=30_000, topic_data=asked)
    (partition,) = answer["responses"][0]["partition_responses"]
    if partition["error_code"]:
        at_fault = [record["batch_index"] for record in partition["record_errors"]]
        # Of other errors Kafka names records as well. To producers it makes no difference.
        return partition["error_code"], at_fault if "key" in (partition["error_message"] or "") else []
    stored = connection.fetch(topic, 0, partition["base_offset"]).records
    ((_, last, found),) = [found for found in wire.whole_batches(stored) if found[0] == partition["base_offset"]]
    (attributes,) = struct.unpack_from(">h", found, 21)
    (newest,) = struct.unpack_from(">q", found, 35)
    is_stamped = partition["log_append_time_ms"] != -1
    assert newest == (partition["log_append_time_ms"] if is_stamped else struct.unpack_from(">q", batch, 35)[0])
    return attributes, last - partition["base_offset"], is_stamped


def test_records_are_stored_and_refused_as_by_kafka(kafka, chronik):
    with messages.Connection(kafka.address) as theirs, messages.Connection(chronik.address) as ours:
        for topic, settings in TOPICS.items():
            assert create(theirs, topic, settings) == create(ours, topic, settings) == 0
        for topic in TOPICS:
            # None of these records has a key. What else is wrong with them, Kafka tells afterwards, and Chronik before.
            is_compacted = "compact" in TOPICS[topic].get("cleanup.policy", "")
            for title, batch in batches().items():
                if is_compacted and title == "of the future":
                    continue
                assert fate(ours, topic, batch) == fate(theirs, topic, batch), f"{title} for {topic}"
            deleted = [deletion(connection, topic) for connection in (theirs, ours)]
            assert deleted[0] == deleted[1], topic


def deletion(connection, topic):
    """The error code when all records of the topic are deleted."""
    asked = [{"name": topic, "partitions": [{"partition_index": 0, "offset": -1}]}]
    answer = connection.ask("DeleteRecords", 2, topics=asked, timeout_ms=30_000)
    return answer["topics"][0]["partitions"][0]["error_code"]


def alter(connection, broker, settings, validate_only=False):
    """The error code when settings of a broker are set, or taken away (None)."""
    configs = [{"name": name, "config_operation": DELETE if value is None else SET, "value": value} for name, value in settings.items()]
    asked = [{"resource_type": BROKER, "resource_name": broker, "configs": configs}]
    return connection.ask("IncrementalAlterConfigs", 1, resources=asked, validate_only=validate_only)["responses"][0]["error_code"]


def replace(connection, broker, settings):
    """The same in the older way, which takes away whatever it does not name."""
    configs = [{"name": name, "value": value} for name, value in settings.items()]
    asked = [{"resource_type": BROKER, "resource_name": broker, "configs": configs}]
    return connection.ask("AlterConfigs", 2, resources=asked, validate_only=False)["responses"][0]["error_code"]


# One after the other. At the end all is as it was.
CHANGES = [
    (alter, ALL_BROKERS, {"compression.type": "gzip", "log.cleaner.delete.retention.ms": "5"}),
    (alter, "1", {"compression.type": "zstd", "log.message.timestamp.type": "LogAppendTime"}),
    (replace, "1", {"message.max.bytes": "70"}),
    (replace, "1", {}),
    (alter, ALL_BROKERS, {"compression.type": None, "log.cleanup.policy": "compact"}),
    (alter, ALL_BROKERS, {"log.cleaner.delete.retention.ms": None, "log.cleanup.policy": None}),
]


def test_topics_follow_the_settings_of_brokers_as_in_kafka(kafka, chronik):
    names = {name for _, _, settings in CHANGES for name in settings} | {"delete.topic.enable"}

    def shown(connection):
        found = {("topic", name): entry for name, entry in described(connection, "follows").items() if name not in DIFFERENCES}
        for broker in ("1", ALL_BROKERS):
            found |= {(broker, name): entry for name, entry in described(connection, broker, BROKER).items() if name in names}
        return found

    def differences():
        kafka_shows, chronik_shows = shown(theirs), shown(ours)
        both = {key: (kafka_shows.get(key), chronik_shows.get(key)) for key in kafka_shows | chronik_shows}
        return {key: pair for key, pair in both.items() if pair[0] != pair[1]}

    with messages.Connection(kafka.address) as theirs, messages.Connection(chronik.address) as ours:
        assert create(theirs, "follows", {}) == create(ours, "follows", {}) == 0
        batch = batches()["usual"]
        for change, broker, settings in CHANGES:
            before = fate(ours, "follows", batch)
            assert change(ours, broker, settings) == change(theirs, broker, settings) == 0, settings
            after = fate(ours, "follows", batch)
            assert after != before, settings
            until(lambda: not differences(), lambda: f"both show the same after {settings}: {differences()}")
            until(lambda: fate(theirs, "follows", batch) == after, f"Kafka does the same after {settings}: {after}")


def test_settings_of_brokers_are_taken_and_refused_as_by_kafka(kafka, chronik):
    with messages.Connection(kafka.address) as theirs, messages.Connection(chronik.address) as ours:
        before = described(ours, "1", BROKER)
        for settings in ({"log.retention.ms": "soon"}, {"delete.topic.enable": "false"}, {"log.retention.hours": "1"}):
            assert alter(ours, "1", settings) == alter(theirs, "1", settings) != 0, settings
        assert alter(ours, "1", {"min.insync.replicas": "2"}) and alter(theirs, "1", {"min.insync.replicas": "2"})
        for settings in ({"log.retention.ms": "5"}, {"sasl.kerberos.min.time.before.relogin": "58000"}):
            assert alter(ours, "1", settings, validate_only=True) == alter(theirs, "1", settings, validate_only=True) == 0, settings
        assert described(ours, "1", BROKER) == before
