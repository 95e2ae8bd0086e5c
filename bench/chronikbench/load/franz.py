"""Load from franz-go (tests/clients/go/load), which needs a fraction of the CPU time of Kafka's own tools."""

import dataclasses
import json
from typing import Any

from chronikbench.paths import TESTS
from chronikbench.process import output_of

PROGRAM = TESTS / ".deps" / "load"
RECORD_BYTES = 1000
# How long the last records may take to be acknowledged or read.
SECONDS = 120


@dataclasses.dataclass(frozen=True)
class Load:
    """Idempotent producers with acks=all and a linger of 1 ms, which together buffer at most 32 MiB."""

    partitions: int
    batch_bytes: int = 16_384
    producers: int = 1
    keyed: bool = False
    rate: float = 0  # records per second; 0 for no limit


@dataclasses.dataclass(frozen=True)
class Done:
    """`records` includes the warm-up. The percentiles are 0 for a load without a rate."""

    records: int
    records_per_second: float
    p50_ms: float
    p99_ms: float

    @property
    def bytes(self) -> int:
        return self.records * RECORD_BYTES

    @property
    def megabytes_per_second(self) -> float:
        return self.records_per_second * RECORD_BYTES / 1e6


def produce(cluster: Any, topic: str, load: Load, seconds: float, warm_up: float = 0) -> Done:
    shape = {"batch-bytes": load.batch_bytes, "producers": load.producers, "keyed": load.keyed, "rate": load.rate}
    return run(cluster, topic, shape | {"duration": f"{seconds}s", "warm-up": f"{warm_up}s"}, warm_up + seconds + SECONDS)


def consume(cluster: Any, topic: str, records: int) -> Done:
    return run(cluster, topic, {"consume": records}, SECONDS)


def run(cluster: Any, topic: str, options: dict[str, Any], seconds: float) -> Done:
    flags = [f"-{name}={value}" for name, value in ({"bootstrap": cluster.bootstrap, "topic": topic} | options).items()]
    printed, _ = output_of([PROGRAM, *flags], seconds, "the load generator")
    return Done(**json.loads(printed))
