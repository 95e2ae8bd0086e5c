"""Share consumers of franz-go (tests/clients/go/load/share.go), which accept every record from the start of a topic."""

import contextlib
import dataclasses
import json
import select
import struct
import subprocess
import time
import uuid
from collections.abc import Iterator
from typing import Any

import wire
from chronikbench.load import franz
from primitives import string
from waiting import Failed

INCREMENTAL_ALTER_CONFIGS, GROUP_RESOURCE = 44, 32
# A member may get its partitions only with its third heartbeat.
JOIN_SECONDS = 12
LIMIT_SECONDS = 600


@dataclasses.dataclass(frozen=True)
class Accepted:
    records: int
    records_per_second: float
    pause_seconds: float


class Consumers:
    """Members that have joined their groups."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        assert process.stdin and process.stdout
        self.input, self.output = process.stdin, process.stdout

    def start(self) -> None:
        print(file=self.input, flush=True)

    def result(self) -> Accepted:
        is_ready = select.select([self.output], [], [], LIMIT_SECONDS + franz.SECONDS)[0]
        line = self.output.readline() if is_ready else "no result in time"
        if not line.startswith("{"):
            raise Failed(f"the share consumers failed: {line.strip()}")
        return Accepted(**json.loads(line))


def new_group(cluster: Any) -> str:
    group = uuid.uuid4().hex
    setting = string("share.auto.offset.reset") + b"\0" + string("earliest")
    request = struct.pack(">ib", 1, GROUP_RESOURCE) + string(group) + struct.pack(">i", 1) + setting + b"\0"
    with wire.Connection(cluster.nodes[0].address) as connection:
        response = connection.call(INCREMENTAL_ALTER_CONFIGS, 0, request)
    response.take(8)
    if error := response.i16():
        raise Failed(f"a group setting failed with error {error}: {response.string()}")
    return group


@contextlib.contextmanager
def joined(
    cluster: Any, topic: str, records: int, *, groups: int = 1, members: int = 1, failover_seconds: float = 0
) -> Iterator[Consumers]:
    """New groups that each accept `records`. With `failover_seconds`, they consume slowly for that time instead."""
    options = {
        "share-groups": ",".join(new_group(cluster) for _ in range(groups)),
        "members": members,
        "consume": records * groups,
        "failover": failover_seconds > 0,
        "duration": f"{failover_seconds or LIMIT_SECONDS}s",
    }
    command = franz.command(cluster, topic, options)
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            time.sleep(JOIN_SECONDS)
            yield Consumers(process)
            process.wait(franz.SECONDS)
        finally:
            process.kill()
