"""What compressed batches cost the brokers, which decompress each one to validate it."""

import functools
import gzip
import json
import random
import struct
from collections.abc import Callable
from typing import Any

import lz4.frame
import snappy
import wire
import zstandard
from chronikbench import calls
from chronikbench.load import lean
from chronikbench.results import Case, Metric
from chronikbench.scenarios import costs, topics

TOPIC, PARTITIONS = "load", 10
RECORDS = 64  # of a batch, which is 6 to 14 KB after compression
HEADER = 61
THROUGHPUT = Metric("throughput before compression", "MB/s", higher_is_better=True)
# In the order of their numbers in a batch's attributes.
CODECS: dict[str, Callable[[bytes], bytes]] = {
    "uncompressed": bytes,
    "gzip": gzip.compress,
    "snappy": snappy.compress,
    "lz4": functools.partial(lz4.frame.compress, block_linked=False),
    "zstd": zstandard.compress,
}


def value(generator: random.Random) -> bytes:
    """Returns JSON with repeated names and random numbers."""
    items = [{"product": generator.randrange(10**6), "quantity": generator.randrange(9), "state": "shipped"} for _ in range(20)]
    return json.dumps(items).encode()[: lean.SIZE]


def batch_of(codec: str) -> bytes:
    generator = random.Random(1)
    plain = wire.record_batch([value(generator) for _ in range(RECORDS)])
    checked: bytes = struct.pack(">h", list(CODECS).index(codec)) + plain[23:HEADER] + CODECS[codec](plain[HEADER:])
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, wire.crc32c(checked)) + checked


def load(codec: str, run: Any) -> dict[str, float]:
    batch = batch_of(codec)
    with run.cluster() as cluster:
        topics.make(run, cluster, TOPIC, PARTITIONS)
        warming = lean.produce(cluster, TOPIC, run.settings.flood_warmup_seconds, batch=batch)
        with costs.spending(cluster) as spent:
            done = lean.produce(cluster, TOPIC, run.settings.flood_seconds, batch=batch)
        calls.verify_arrived(cluster, TOPIC, (warming.batches + done.batches) * RECORDS)
        calls.delete_topic(cluster, TOPIC)
    size = done.batches * RECORDS * lean.SIZE
    return {
        THROUGHPUT.name: size / done.seconds / 1e6,
        costs.CPU_PER_GB_PRODUCED.name: spent.usage.cpu_seconds / (size / costs.GB),
    }


CASES = [Case("compression", codec, (THROUGHPUT, costs.CPU_PER_GB_PRODUCED), functools.partial(load, codec)) for codec in CODECS]
