"""A cloud disk for each node, through the block I/O controller, and the count of the read requests that a disk gets."""

import contextlib
import dataclasses
import os
import pathlib
import re
import tempfile

from chronikbench import cgroups
from chronikbench.process import output_of
from waiting import Failed

BLOCK_DEVICES = pathlib.Path("/sys/dev/block")
V1_ROOT = pathlib.Path("/sys/fs/cgroup/blkio")
V1_COUNTERS, V2_LIMITS = "blkio.throttle.io_serviced", "io.max"
PAGE, CHUNK = 4096, 1 << 20
# Each probe takes a second at the limit, unless that needs more than this.
MOST_PROBE_BYTES, MOST_PROBE_REQUESTS = 500_000_000, 10_000
# The kernel grants a tenth of a second's budget in advance.
PROBE_TOLERANCE = 1.3


def device_of(directory: pathlib.Path) -> str:
    """MAJOR:MINOR of the whole disk, because the controller rejects partitions."""
    number = directory.stat().st_dev
    device = (BLOCK_DEVICES / f"{os.major(number)}:{os.minor(number)}").resolve()
    if not device.exists():
        raise Failed(f"{directory} is not directly on a block device; use --data-dir on ext4 or XFS")
    return ((device.parent if (device / "partition").exists() else device) / "dev").read_text().strip()


def device_read_requests(directory: pathlib.Path) -> int:
    """Of all processes of the machine."""
    return int((BLOCK_DEVICES / device_of(directory) / "stat").read_text().split()[0])


@dataclasses.dataclass(frozen=True)
class CloudDisk:
    """Each limit applies to reads and to writes separately; 0 is no limit."""

    parent: pathlib.Path
    device: str
    requests_per_second: int
    bytes_per_second: int

    def apply(self, group: pathlib.Path) -> None:
        limits = {"iops": self.requests_per_second, "bps": self.bytes_per_second}
        if cgroups.control_file(group, "io", V2_LIMITS, V1_COUNTERS).name == V2_LIMITS:
            fields = [f"{direction}{unit}={limit or 'max'}" for unit, limit in limits.items() for direction in "rw"]
            (group / V2_LIMITS).write_text(" ".join([self.device, *fields]))
            return
        for unit, limit in limits.items():
            for direction in ("read", "write"):
                (group / f"blkio.throttle.{direction}_{unit}_device").write_text(f"{self.device} {limit}")

    def read_requests(self, groups: cgroups.ControlGroups) -> int:
        counters = cgroups.control_file(groups.paths[self.parent], "io", "io.stat", V1_COUNTERS).read_text()
        found = re.search(rf"^{self.device} (?:Read |.*\brios=)(\d+)", counters, re.M)
        return int(found[1]) if found else 0

    def verify(self, directory: pathlib.Path) -> str:
        """Measures the limits with dd in a cgroup like a node's. Returns the report's text; Failed if one does not hold."""
        probes = [
            ("MB/s", self.bytes_per_second / 1e6, CHUNK, min(self.bytes_per_second, MOST_PROBE_BYTES) // CHUNK, CHUNK / 1e6),
            ("requests/s", self.requests_per_second, PAGE, min(self.requests_per_second, MOST_PROBE_REQUESTS), 1),
        ]
        measured = []
        with contextlib.closing(cgroups.ControlGroups([self])) as groups, tempfile.NamedTemporaryFile(dir=directory) as file:
            is_v2 = (groups.paths[self.parent] / V2_LIMITS).exists()
            directions = {
                "wrote": ["if=/dev/zero", f"of={file.name}", "oflag=direct", "conv=notrunc"],
                "read": [f"if={file.name}", "of=/dev/null", "iflag=direct"],
            }
            for unit, limit, size, count, units_per_block in probes:
                for verb, operands in directions.items() if count else ():
                    rate = count * units_per_block / dd_seconds(groups, [*operands, f"bs={size}", f"count={count}"])
                    measured.append(f"{verb} {rate:,.0f} {unit}")
                    if rate > PROBE_TOLERANCE * limit:
                        raise Failed(f"the limit of {limit:,g} {unit} on device {self.device} does not hold: dd {measured[-1]}")
        return self.describe(is_v2) + (f" With direct I/O under this limit, dd {', '.join(measured)}." if measured else "")

    def describe(self, is_v2: bool) -> str:
        limits = [f"{self.requests_per_second:,} requests/s"] if self.requests_per_second else []
        limits += [f"{self.bytes_per_second / 1e6:g} MB/s"] if self.bytes_per_second else []
        if not limits:
            return "No node has a disk limit; a cgroup counts the requests of each."
        text = (
            f"Each node's disk is limited to {' and '.join(limits)} by cgroup v{2 if is_v2 else 1}. Reads and writes are limited"
            " separately, whereas a cloud volume has one budget for both; no latency is added, and all nodes share one device."
        )
        return (
            text if is_v2 else f"{text} Version 1 does not limit the kernel's write-back of buffered writes, which favours Kafka."
        )


def dd_seconds(groups: cgroups.ControlGroups, operands: list[str]) -> float:
    _, summary = output_of(groups.wrap(["dd", *operands]), 120, "dd", os.environ | {"LC_ALL": "C"})
    return float(re.findall(r"copied, (\S+) s", summary)[0])
