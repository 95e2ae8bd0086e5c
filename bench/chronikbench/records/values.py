"""Generates the values of records. The same seed gives the same values."""

import io
import json
import random
from collections.abc import Callable
from typing import Any

import fastavro

Values = Callable[[random.Random], bytes]

WORDS = ["deliver", "to", "the", "back", "door", "please", "ring", "twice", "fragile", "gift", "after", "five"]
CHINESE = "".join(map(chr, range(0x4E00, 0x5A00)))
AVRO = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "customer", "type": "string"},
        {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["PAID", "SHIPPED"]}},
        {"name": "cents", "type": "int"},
        {"name": "note", "type": "string"},
    ],
}
PARSED_AVRO = fastavro.parse_schema(AVRO)
PROTOBUF = """syntax = "proto3";
message Order {
  enum Status { UNKNOWN = 0; PAID = 1; SHIPPED = 2; }
  int64 id = 1; string customer = 2; Status status = 3; int32 cents = 4; string note = 5;
}"""


def order(rng: random.Random, words: int = 22) -> dict[str, Any]:
    return {
        "id": rng.randrange(1 << 40),
        "customer": f"customer-{rng.randrange(1_000_000)}",
        "status": rng.choice(["PAID", "SHIPPED"]),
        "cents": rng.randrange(100_000),
        "note": " ".join(rng.choices(WORDS, k=words)),
    }


def small_json(rng: random.Random) -> bytes:
    """About 200 bytes."""
    return json.dumps(order(rng), separators=(",", ":")).encode()


def large_json(rng: random.Random) -> bytes:
    """About 5,000 bytes."""
    return json.dumps([order(rng) for _ in range(25)], separators=(",", ":")).encode()


def chinese(rng: random.Random) -> bytes:
    return "".join(rng.choices(CHINESE, k=67)).encode()


def avro(rng: random.Random) -> bytes:
    """In Confluent's wire format, with the schema id 1."""
    value = io.BytesIO()
    value.write(b"\0\0\0\0\1")
    fastavro.schemaless_writer(value, PARSED_AVRO, order(rng))
    return value.getvalue()


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def protobuf(rng: random.Random) -> bytes:
    fields = order(rng)
    fields["status"] = 1 + ["PAID", "SHIPPED"].index(fields["status"])
    return b"".join(
        varint(number << 3 | 2) + varint(len(value)) + value.encode()
        if isinstance(value, str)
        else varint(number << 3) + varint(value)
        for number, value in enumerate(fields.values(), 1)
    )
