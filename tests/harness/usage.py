"""What the kernel says that a process uses: processor time, disk and memory.

What the kernel does for it elsewhere (write-back, the journal, softirqs) is not in that.
"""

import dataclasses
import os
import pathlib

from waiting import Failed

TICKS = os.sysconf("SC_CLK_TCK")


@dataclasses.dataclass
class Usage:
    """What processes used since they started, and the memory they have now."""

    cpu_seconds: float = 0.0
    written_bytes: int = 0  # to the page cache on behalf of the disk, or past it
    read_bytes: int = 0  # from the disk itself
    resident_bytes: int = 0
    context_switches: int = 0  # of the threads that run now

    @classmethod
    def of(cls, pid):
        """That of one process. Failed if it has ended."""
        proc = pathlib.Path(f"/proc/{pid}")
        try:
            # The command's name, in parentheses, may contain anything.
            stat = (proc / "stat").read_text().rsplit(")", 1)[1].split()
            io = dict(line.split(": ") for line in (proc / "io").read_text().splitlines())
            status = dict(line.split(":", 1) for line in (proc / "status").read_text().splitlines())
            return cls(
                cpu_seconds=(int(stat[11]) + int(stat[12])) / TICKS,
                # A page that was dirtied and dropped before it was written is taken back.
                written_bytes=int(io["write_bytes"]) - int(io["cancelled_write_bytes"]),
                read_bytes=int(io["read_bytes"]),
                resident_bytes=int(status["VmRSS"].split()[0]) * 1024,
                context_switches=sum(map(switches_of, (proc / "task").iterdir())),
            )
        except (OSError, KeyError) as error:
            raise Failed(f"process {pid} has ended: {error!r}") from error

    def __add__(self, other):
        return Usage(*(mine + theirs for mine, theirs in zip(dataclasses.astuple(self), dataclasses.astuple(other))))

    def since(self, before):
        """The difference of the counters; memory is as it is now."""
        return Usage(
            self.cpu_seconds - before.cpu_seconds,
            self.written_bytes - before.written_bytes,
            self.read_bytes - before.read_bytes,
            self.resident_bytes,
            self.context_switches - before.context_switches,
        )


def switches_of(thread):
    """How often a thread has given up the processor, or has lost it; 0 if it has ended."""
    try:
        return sum(int(line.split()[1]) for line in (thread / "status").read_text().splitlines() if "ctxt_switches" in line)
    except OSError:
        return 0
