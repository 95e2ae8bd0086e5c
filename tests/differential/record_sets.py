"""Builds record sets in all three message formats, and describes the ones that brokers return."""

import gzip
import struct
import time
import zlib
from collections.abc import Sequence
from typing import Any

import lz4.frame
import snappy
import wire
from kafka.record import MemoryRecords
from kafka.record.default_records import DefaultRecordBatchBuilder

# The time that records are dated from. It is an hour ago, so that a broker's own timestamps can be told from it.
START = int(time.time() * 1000) - 3_600_000
NONE, GZIP, SNAPPY, LZ4, ZSTD = range(5)
NO_PRODUCER = (-1, -1, -1)

# A key, a value, and a timestamp in milliseconds after START.
Record = tuple[bytes | None, bytes | None, int]
THREE: list[Record] = [(b"a", b"one", 10), (b"b", b"two", 30), (b"a", None, 20)]


def batch(
    records: Sequence[Record], codec: int = NONE, producer: tuple[int, int, int] = NO_PRODUCER, transactional: bool = False
) -> bytes:
    """Returns a record batch (format 2). `producer` is the id, the epoch and the first sequence number."""
    builder = DefaultRecordBatchBuilder(2, codec, transactional, *producer, batch_size=1 << 30)
    for offset, (key, value, after) in enumerate(records):
        builder.append(offset, START + after, key, value, [])
    return bytes(builder.build())


def message(magic: int, record: Record, attributes: int = NONE, offset: int = 0) -> bytes:
    """Returns one message of format 0 or 1."""
    key, value, after = record
    body = struct.pack(">bb", magic, attributes) + (struct.pack(">q", START + after) if magic else b"")
    for field in (key, value):
        body += struct.pack(">i", -1 if field is None else len(field)) + (field or b"")
    return struct.pack(">qiI", offset, len(body) + 4, zlib.crc32(body)) + body


def message_set(magic: int, records: Sequence[Record], codec: int = NONE) -> bytes:
    plain = b"".join(message(magic, record, offset=offset) for offset, record in enumerate(records))
    return plain if codec == NONE else wrapper(magic, codec, plain)


def wrapper(magic: int, codec: int, messages: bytes) -> bytes:
    """Returns the message that holds these messages in compressed form."""
    if codec == LZ4:
        packed = lz4.frame.compress(messages, block_linked=False, store_size=False)
        if magic == 0:  # these clients get the checksum of the frame descriptor wrong
            packed = packed[:6] + bytes([packed[6] ^ 0xFF]) + packed[7:]
    else:
        packed = snappy.compress(messages) if codec == SNAPPY else gzip.compress(messages)
    return message(magic, (None, packed, 0), codec)


def describe(data: bytes) -> list[dict[str, Any]]:
    """Returns what a consumer sees of each whole batch."""
    batches = []
    for _, _, raw in wire.whole_batches(data):
        parsed = MemoryRecords(raw).next_batch()
        is_intact = parsed.validate_crc()
        # A marker's value has the coordinator's epoch.
        records = [
            {"offset": r.offset, "timestamp": r.timestamp, "key": r.key, "value": None if parsed.is_control_batch else r.value}
            for r in parsed
        ]
        producer_id, producer_epoch, sequence = wire.producer_of(raw)
        described = {"attributes": parsed.attributes, "intact": is_intact, "records": records, "sequence": sequence}
        batches.append(described | {"producer_id": producer_id, "producer_epoch": producer_epoch})
    return batches
