"""Load from franz-go (tests/clients/go/load), which needs a fraction of the CPU time of Kafka's own tools."""

import dataclasses
import json
import subprocess
from typing import Any, Self

from chronikbench.paths import TESTS
from chronikbench.process import TimedOut, last_line
from server import TIED
from waiting import Failed

PROGRAM = TESTS / ".deps" / "load"
RECORD_BYTES = 1000
# How long the last records may take to be acknowledged or read.
SECONDS = 120
FILL_SECONDS = 1800


@dataclasses.dataclass(frozen=True)
class Load:
    """Idempotent producers with acks=all and a linger of 1 ms, which together buffer at most 32 MiB."""

    partitions: int
    batch_bytes: int = 16_384
    producers: int = 1
    keyed: bool = False
    rate: float = 0  # records per second; 0 for no limit
    compression: str = "none"

    @property
    def options(self) -> dict[str, Any]:
        return {
            "batch-bytes": self.batch_bytes,
            "producers": self.producers,
            "keyed": self.keyed,
            "rate": self.rate,
            "compression": self.compression,
        }


@dataclasses.dataclass(frozen=True)
class Done:
    """`records` and `requests` include the warm-up. The percentiles are 0 for producers without a rate."""

    records: int
    records_per_second: float
    p50_ms: float
    p99_ms: float
    requests: int = 0
    window_p99_ms: list[float] = dataclasses.field(default_factory=list)

    @property
    def bytes(self) -> int:
        return self.records * RECORD_BYTES

    @property
    def megabytes_per_second(self) -> float:
        return self.records_per_second * RECORD_BYTES / 1e6


def produce(cluster: Any, topic: str, load: Load, seconds: float, warm_up: float = 0) -> Done:
    return run(cluster, topic, load.options | {"duration": f"{seconds}s", "warm-up": f"{warm_up}s"}, warm_up + seconds + SECONDS)


def fill(cluster: Any, topic: str, load: Load, size: int) -> Done:
    """Produces `size` bytes."""
    records = max(size // RECORD_BYTES // load.producers, 1)
    return run(cluster, topic, load.options | {"records": records, "duration": f"{2 * FILL_SECONDS}s"}, FILL_SECONDS)


def consume(cluster: Any, topic: str, records: int) -> Done:
    return run(cluster, topic, {"consume": records}, SECONDS)


def run(cluster: Any, topic: str, options: dict[str, Any], seconds: float) -> Done:
    with Generator(cluster, topic, options) as generator:
        return generator.result(seconds)


def command(cluster: Any, topic: str, options: dict[str, Any]) -> list[str]:
    target = {"bootstrap": cluster.bootstrap, "topic": topic} | ({"ca-file": cluster.certificate} if cluster.certificate else {})
    return [*TIED, str(PROGRAM), *(f"-{name}={value}" for name, value in (target | options).items())]


class Generator:
    """A load generator that runs in the background, at most until the end of the `with` block."""

    def __init__(self, cluster: Any, topic: str, options: dict[str, Any]) -> None:
        self.name = f"the load generator of {topic}"
        self.process = subprocess.Popen(
            command(cluster, topic, options), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True
        )

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self.process:
            self.process.kill()

    def check(self) -> None:
        """Failed if it has ended with an error."""
        if self.process.poll():
            self.result()

    def result(self, seconds: float = SECONDS) -> Done:
        try:
            output, errors = self.process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired as late:
            raise TimedOut(self.name, seconds, "") from late
        if self.process.returncode:
            raise Failed(f"{self.name} ended with {self.process.returncode}: {last_line(errors)}")
        return Done(**json.loads(output))
