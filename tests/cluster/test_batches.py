"""Batches with wrong headers and unusual compression: Chronik accepts, corrects and rejects what Apache Kafka does."""

import gzip
import struct
import time

import checker
import clients
import cluster as clusters
import lz4.frame
import messages
import pytest
import snappy
import wire
import zstandard
from apache_kafka import ApacheKafka
from kafka.record import MemoryRecords
from test_settings import create
from waiting import until

pytestmark = pytest.mark.timeout(300)

NOW = int(time.time() * 1000)
DAY_MS = 86_400_000
NONE, GZIP, SNAPPY, LZ4, ZSTD = range(5)
UNKNOWN_SERVER_ERROR, INVALID_RECORD = -1, 87


def xerial(data):
    block = snappy.compress(data)
    return b"\x82SNAPPY\0" + struct.pack(">iii", 1, 1, len(block)) + block


def lz4_frame(data, **options):
    return lz4.frame.compress(data, **({"block_linked": False} | options))


CODECS = {
    "none": (NONE, bytes),
    "gzip": (GZIP, gzip.compress),
    "snappy": (SNAPPY, xerial),
    "raw snappy": (SNAPPY, snappy.compress),
    "lz4": (LZ4, lz4_frame),
    "zstd": (ZSTD, zstandard.compress),
}


def record(offset_delta, time_delta=0, value=b"value"):
    body = b"\0" + wire.zigzag(time_delta) + wire.zigzag(offset_delta) + b"\2k" + wire.zigzag(len(value)) + value + b"\0"
    return wire.zigzag(len(body)) + body


def batch(codec, payload, count=3, first=NOW, greatest=NOW + 20):
    checked = struct.pack(">hiqqqhii", codec, count - 1, first, greatest, -1, -1, -1, count) + payload
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, wire.crc32c(checked)) + checked


def cases():
    """Yields (title, batch). The greatest timestamp of the three records is that of the second."""
    three = record(0) + record(1, 20) + record(2, 10)
    large = record(0, 0, bytes(300_000)) + record(1, 20) + record(2, 10)
    for name, (codec, compress) in CODECS.items():
        packed = compress(three)
        yield f"{name}: right", batch(codec, packed)
        yield f"{name}: no greatest timestamp", batch(codec, packed, greatest=-1)
        yield f"{name}: large, and no greatest timestamp", batch(codec, compress(large), greatest=-1)
        yield f"{name}: the last timestamp as the greatest", batch(codec, packed, greatest=NOW + 10)
        yield f"{name}: a greatest timestamp of next year", batch(codec, packed, greatest=NOW + 365 * DAY_MS)
        yield f"{name}: a record of tomorrow", batch(codec, compress(record(0) + record(1, DAY_MS) + record(2)))
        yield f"{name}: more records than declared", batch(codec, packed, count=2)
        yield f"{name}: fewer records than declared", batch(codec, packed, count=4)
        yield f"{name}: a byte behind the last record", batch(codec, compress(three + b"\0"))
        yield f"{name}: offset deltas with gaps", batch(codec, compress(record(0) + record(5, 20) + record(700, 10)))
        yield f"{name}: cut off", batch(codec, packed[:-3])
        yield f"{name}: not of its codec", batch(codec, b"\xff" * 40)
    for name in ("gzip", "snappy", "lz4", "zstd"):
        codec, compress = CODECS[name]
        yield f"{name}: two streams", batch(codec, compress(three[:17]) + compress(three[17:]))
        yield f"{name}: bytes behind the stream", batch(codec, compress(three) + b"trailing bytes")
    yield "lz4: checksums", batch(LZ4, lz4_frame(three, block_checksum=True, content_checksum=True))
    yield "lz4: blocks of 4 MiB", batch(LZ4, lz4_frame(large, block_size=lz4.frame.BLOCKSIZE_MAX4MB))
    yield "lz4: linked blocks", batch(LZ4, lz4_frame(large, block_linked=True))
    yield "lz4: no end mark", batch(LZ4, lz4_frame(three)[:-4])
    yield "gzip: a record of 70 MiB", batch(GZIP, gzip.compress(record(0, 0, bytes(70 << 20))), count=1, greatest=-1)


def produce(connection, topic, records):
    data = [{"name": topic, "partition_data": [{"index": 0, "records": records}]}]
    return connection.ask("Produce", 12, acks=-1, timeout_ms=30_000, topic_data=data)["responses"][0]["partition_responses"][0]


def outcome(connection, topic, sent):
    """Returns the error code, or the header of the stored batch from its attributes on and its records."""
    response = produce(connection, topic, sent)
    if response["error_code"]:
        return response["error_code"]
    offset = response["base_offset"]
    ((_, _, stored),) = wire.whole_batches(connection.fetch(topic, 0, offset).records)
    parsed = MemoryRecords(stored).next_batch()
    assert parsed.validate_crc()
    if stored[61:] == sent[61:]:
        return stored[21:61], "unchanged"
    return stored[21:61], [(one.offset - offset, one.timestamp, one.key, one.value) for one in parsed]


@pytest.mark.slow
def test_batches_are_accepted_corrected_and_rejected_as_by_kafka(cluster, topic, tmp_path):
    checker.create(cluster, topic)
    with (
        ApacheKafka(tmp_path) as kafka,
        messages.Connection(kafka.address, timeout=60) as theirs,
        messages.Connection(cluster.leader(topic).address, timeout=60) as ours,
    ):
        assert create(theirs, topic, {}) == 0
        outcomes = {title: (outcome(theirs, topic, sent), outcome(ours, topic, sent)) for title, sent in cases()}
    # Kafka stores these records, and consumers then see offsets that the log does not have.
    theirs, ours = outcomes.pop("none: offset deltas with gaps")
    assert (theirs[1], ours) == ("unchanged", INVALID_RECORD)
    # Both reject what they cannot decode, and producers retry after neither error.
    rejected = (UNKNOWN_SERVER_ERROR, INVALID_RECORD)
    assert {title: pair for title, pair in outcomes.items() if pair[0] != pair[1] and pair != rejected} == {}
    print(f"{len(outcomes) + 1} batches; {list(outcomes.values()).count(rejected)} are rejected with another error code")


@pytest.mark.parametrize("name", CODECS)
def test_a_batch_with_more_records_than_it_declares_is_rejected(cluster, topic, name):
    codec, compress = CODECS[name]
    checker.create(cluster, topic)
    with messages.Connection(cluster.leader(topic).address) as connection:
        three = compress(record(0) + record(1) + record(2))
        assert produce(connection, topic, batch(codec, three, count=2))["error_code"] == INVALID_RECORD
        assert produce(connection, topic, batch(codec, three))["base_offset"] == 0


def test_retention_and_searches_go_by_the_records_and_not_by_the_header():
    """Each topic has an expired record, then three new ones in a batch whose header has no greatest timestamp."""
    with clusters.Cluster(1, settings={"retention_check_interval_ms": 100}) as cluster:
        (node,) = cluster.nodes
        for number, (codec, compress) in enumerate(CODECS.values()):
            topic = checker.create(cluster, f"topic-{number}", replication=1, config={"retention.ms": -1})
            with messages.Connection(node.address) as connection:
                old = NOW - 8 * DAY_MS
                # The first batch fills an interval of the time index, so retention deletes it and then decides on the next.
                for value in (bytes(70_000), b"old"):
                    assert produce(connection, topic, batch(NONE, record(0, 0, value), 1, old, old))["error_code"] == 0
                new = batch(codec, compress(record(0) + record(1, 20) + record(2, 10)), greatest=-1)
                assert produce(connection, topic, new)["base_offset"] == 2
                assert connection.list_offset(topic, 0, NOW + 15) == 3
                assert node.ctl("config", "set", f"retention.ms={7 * DAY_MS}", "--topic", topic, "--yes").returncode == 0
                until(lambda topic=topic: connection.bounds(topic, 0)[0] > 0, "retention deletes the expired batches")
                assert connection.bounds(topic, 0) == (2, 5)
            assert len(clients.KCAT.consume(cluster, topic, 3)) == 3
