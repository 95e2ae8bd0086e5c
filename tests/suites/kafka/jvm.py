"""A JVM that runs Kafka's tests one at a time, in its own network, process and mount namespaces.

Must never: let a test reach a port of this machine, or leave a node or its data behind.
"""

import fcntl
import json
import os
import select
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from catalog import DEPENDENCIES, HERE, Test
from outcomes import Outcome
from server import TIED

CASE_SECONDS = 400
LOG_BYTES = 4 << 20
ISOLATED = [
    *("unshare", "--net", "--pid", "--mount-proc", "--kill-child", "sh", "-c"),
    'ip link set lo up && mount -t tmpfs tmpfs /dev/shm && cd /dev/shm && exec "$0" "$@"',
]


class NoResultError(Exception):
    """The JVM has exited, or a test hangs."""


def java_command(server: Path | None) -> list[str]:
    """Without a server, the adapter is left out, and the tests start Kafka's brokers."""
    class_path = [*(["kafka-adapter"] if server else []), "kafka-runner", "kafka-suites/*"]
    (mockito_agent,) = DEPENDENCIES.glob("kafka-suites/byte-buddy-agent-*.jar")
    return [
        *("java", "-ea", "-Xms128m", "-Xmx1500m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"),
        *("-XX:ReservedCodeCacheSize=200m", "-Djava.io.tmpdir=/dev/shm"),
        f"-javaagent:{mockito_agent}",
        *([f"-Dchronik.server={server}"] if server else []),
        f"-Dlog4j2.configurationFile={HERE / 'log4j2.properties'}",
        *("-cp", ":".join(str(DEPENDENCIES / entry) for entry in class_path), "chronik.runner.Worker"),
    ]


class Jvm:
    def __init__(self, server: Path | None) -> None:
        self.classes: set[str] = set()
        self.log = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115
        # The nodes write to it too.
        fcntl.fcntl(self.log, fcntl.F_SETFL, os.O_APPEND)
        environment = {name: value for name, value in os.environ.items() if not name.startswith("CHRONIK_")}
        environment["CHRONIK_THREADS"] = os.environ.get("CHRONIK_THREADS", "2")
        self.process = subprocess.Popen(
            [*TIED, *ISOLATED, *java_command(server)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self.log,
            env=environment,
            bufsize=0,
            start_new_session=True,
        )

    def run(self, tests: list[Test], excluded_cases: list[str]) -> Iterator[tuple[Test, Outcome, str]]:
        """Runs tests of one class, and yields their outcomes and logs. If the class's teardown fails, it yields them again."""
        assert self.process.stdin
        self.classes.add(tests[0].java_class)
        pending = {test.method: test for test in tests}
        batch = {"type": tests[0].java_class, "methods": list(pending), "exclusions": excluded_cases}
        outcome, start = Outcome(), time.monotonic()
        try:
            self.process.stdin.write(json.dumps(batch).encode() + b"\n")
            while result := self.next_result():
                if result["is_test"] or result["status"] != "passed":
                    outcome.add(result["case"] or result["method"] or "class", result["status"], result["detail"])
                if result["case"] or not outcome.cases:
                    continue
                outcome.seconds, log = time.monotonic() - start, self.take_log()
                for test in tests:
                    if result["method"] in ("", test.method):
                        pending.pop(test.method, None)
                        yield test, outcome, log
                outcome, start = Outcome(), time.monotonic()
        except (NoResultError, BrokenPipeError) as error:
            self.kill()
            outcome.add("class", "failed", str(error))
            log = self.take_log()
            yield from ((test, outcome, log) for test in pending.values() or tests)

    def next_result(self) -> Any:
        """None after the last result of a class."""
        assert self.process.stdout
        if not select.select([self.process.stdout], [], [], CASE_SECONDS)[0]:
            raise NoResultError(f"this test or an earlier one did not finish in {CASE_SECONDS} s")
        line = self.process.stdout.readline()
        if not line:
            raise NoResultError(f"the JVM exited with {self.process.wait()} in this test or an earlier one")
        return json.loads(line) if line.strip() else None

    def take_log(self) -> str:
        start = max(0, os.fstat(self.log.fileno()).st_size - LOG_BYTES)
        text = os.pread(self.log.fileno(), LOG_BYTES, start).decode(errors="replace")
        self.log.truncate(0)
        return text

    def is_running(self) -> bool:
        return self.process.poll() is None

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
