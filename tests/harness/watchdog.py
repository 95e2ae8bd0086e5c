"""Finds the panics, and the unexpected errors and exits, of the servers that a test runs. Keeps their logs if the test fails.

The code that starts a server registers its log and its process here. `tests/conftest.py` asks for the faults after the setup,
the call and the teardown of every test, so a fault of a shared cluster fails the test during which it happened.

Must never: report a fault twice, or lose one because the server was restarted or its directory was deleted.
"""

import os
import pathlib
import re
import signal
import subprocess
import tempfile
from collections.abc import Callable, Collection, Iterable
from typing import IO

# What Rust prints for a panic, and before it aborts a process.
CRASH = re.compile(rb"panicked at|fatal runtime error|memory allocation of \d+ bytes failed")
# A line of the level ERROR, as text or as JSON.
ERROR = re.compile(rb'^.*(?:\dZ ERROR |"level":"ERROR").*', re.MULTILINE)
# A node logs these before it exits, and the exit is judged instead.
EXIT_ERRORS = ("cannot start: ", "stopping: ", "stopping; the node must be restarted: ")
ANY_STATUS = range(-signal.NSIG, 256)
EXCERPT_LINES = 12
TAIL_LINES = 60
TAIL_BYTES = 64 << 10


class Log:
    """The output of a server. The file stays open, so it can be read after its directory was deleted."""

    def __init__(self, name: str, file: IO[bytes], offset: int = 0) -> None:
        self.name, self.file = name, file
        self.offset = offset  # the output before it has been searched

    def size(self) -> int:
        return os.fstat(self.file.fileno()).st_size

    def read(self, start: int) -> bytes:
        return os.pread(self.file.fileno(), max(self.size() - start, 0), start)

    def tail(self) -> str:
        text = self.read(max(self.size() - TAIL_BYTES, 0)).decode(errors="replace")
        return "\n".join(text.splitlines()[-TAIL_LINES:])

    def new_fault(self, expected_errors: Iterable[str]) -> str | None:
        """Describes the first crash in the output since the last call, or else the errors that match no expected pattern."""
        output = self.read(self.offset)
        match = CRASH.search(output)
        if not match:
            # The server may be in the middle of the last line.
            output = output[: output.rfind(b"\n") + 1]
            self.offset += len(output)
            expected = re.compile("|".join([*(f"ERROR {start}" for start in EXIT_ERRORS), *expected_errors]))
            errors = [line.decode(errors="replace") for line in ERROR.findall(output)]
            errors = [line for line in errors if not expected.search(line)][:EXCERPT_LINES]
            return "\n".join([f"{self.name} logged unexpected errors:", *errors]) if errors else None
        self.offset += len(output)
        lines = output[output.rfind(b"\n", 0, match.start()) + 1 :].decode(errors="replace").splitlines()
        return "\n".join([f"{self.name} panicked:", *lines[:EXCERPT_LINES]])


class Run:
    """One process of a server, from its start to its exit."""

    def __init__(self, name: str, process: subprocess.Popen[bytes], log: Log | None) -> None:
        self.name, self.process, self.log = name, process, log
        self.expected: set[int] = set()

    def expect_exit(self, statuses: Iterable[int] = ANY_STATUS) -> None:
        """Allows the process to exit with one of these statuses; a signal's number is negative. A panic is still a fault."""
        self.expected.update(statuses)


class Watchdog:
    """The logs and processes of this test process. It holds none until it is enabled, which the benchmarks never do."""

    def __init__(self) -> None:
        self.is_enabled = False
        self.logs: list[Log] = []
        self.runs: list[Run] = []  # whose exit has not been judged
        self.faults: list[str] = []
        # By name, the output so far of servers whose complete output `add_output` gets later.
        self.pending_outputs: dict[str, Callable[[], bytes]] = {}

    def add_process(self, name: str, process: subprocess.Popen[bytes], path: pathlib.Path, offset: int) -> Run:
        """Watches a process that appends its output to a file, which had this size before."""
        if not self.is_enabled:
            return Run(name, process, None)
        log = next((log for log in self.logs if os.path.samestat(os.fstat(log.file.fileno()), path.stat())), None)
        if not log:
            log = Log(name, path.open("rb"), offset)
            self.logs.append(log)
        run = Run(name, process, log)
        self.runs.append(run)
        return run

    def add_output(self, name: str, output: bytes) -> None:
        """Takes the complete output of servers that a shell or systemd started."""
        if self.is_enabled:
            file = tempfile.TemporaryFile()  # noqa: SIM115
            file.write(output)
            file.flush()
            self.logs.append(Log(name, file))

    def add_exit(self, name: str, status: int | str) -> None:
        """Records that a server exited unexpectedly."""
        self.faults.append(f"{name} exited unexpectedly with status {status}")

    def new_faults(self, expected_errors: Collection[str]) -> list[str]:
        """Describes the panics, unexpected errors and unexpected exits since the last call."""
        for run in [run for run in self.runs if run.process.poll() is not None]:
            self.runs.remove(run)
            if run.process.returncode not in run.expected:
                self.add_exit(run.name, run.process.returncode)
        logged = [fault for log in self.logs if (fault := log.new_fault(expected_errors))]
        faults, self.faults = logged + self.faults, []
        return faults

    def save_logs(self, directory: pathlib.Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        for number, log in enumerate(self.logs, 1):
            (directory / f"{number}-{file_name(log.name)}.log").write_bytes(log.read(0))
        for name, read in self.pending_outputs.items():
            (directory / f"{file_name(name)}.log").write_bytes(read())

    def release_logs(self) -> None:
        """Closes the logs that no watched process writes any more."""
        for log in [log for log in self.logs if all(run.log is not log for run in self.runs)]:
            self.logs.remove(log)
            log.file.close()


def file_name(text: str) -> str:
    return re.sub(r"[^\w.]+", "-", text).strip("-")[:200]


WATCHDOG = Watchdog()
