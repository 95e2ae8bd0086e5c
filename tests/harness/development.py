"""A node that was started with `--dev` on free ports."""

import json
import os
import pathlib
import subprocess
from typing import Any, Self

import wire
from node import NODE_VARIABLES, server_binary
from waiting import Failed, until

TOPIC = "first"


class DevelopmentNode:
    """The process starts at once. As a context manager, it waits until the node is ready, and stops it at the end."""

    def __init__(self, temporary: pathlib.Path, *arguments: Any, variables: dict[str, str] | None = None) -> None:
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(NODE_VARIABLES)}
        self.environment = inherited | {"TMPDIR": str(temporary)}
        command = [server_binary(), "start", "--dev", "--port", "0", "--output", "json", *arguments]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=self.environment | (variables or {}))
        self.addresses: dict[str, Any] = {}

    def __enter__(self) -> Self:
        self.wait_ready()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def wait_ready(self) -> None:
        line = self.process.stdout.readline() if self.process.stdout else ""
        if not line:
            raise Failed(f"the development node exited with {self.process.wait()}")
        self.addresses = json.loads(line)

    def close(self) -> None:
        self.process.terminate()
        self.process.communicate(timeout=120)

    @property
    def address(self) -> str:
        return str(self.addresses["bootstrap_servers"])

    def write_first_record(self, connection: Any) -> None:
        """Has the node create a topic, as a producer does, and waits for the acknowledgement of a record."""

        def is_written() -> bool:
            connection.metadata(TOPIC, create=True)
            return bool(connection.produce(TOPIC, 0, wire.record_batch([b"x"])).error == 0)

        until(is_written, "the node accepts a record", 60, 0.001)

    def disk_bytes(self) -> int:
        return sum(path.stat().st_blocks * 512 for path in pathlib.Path(self.addresses["data_dir"]).rglob("*"))
