"""Commands beside the servers, such as those that bring load: run so that none outlives the benchmark."""

import resource
import subprocess
import time

from server import TIED
from waiting import Failed


def allow_many_files():
    """5,000 partitions of Kafka are 15,000 open files of each broker."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


class TimedOut(Failed):
    """A command that did not end in time; `printed` is what it had said until then."""

    def __init__(self, what, seconds, printed):
        super().__init__(f"{what}: not done within {seconds:g} s; last said: {last_line(printed)}")
        self.printed = printed


def output_of(command, seconds, what, environment=None):
    """What a command prints, to stdout and to stderr. TimedOut if it does not end in time, Failed if not with 0; it is
    gone on return."""
    try:
        done = subprocess.run(
            TIED + [str(part) for part in command],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=seconds,
            env=environment,
            start_new_session=True,
        )
    except subprocess.TimeoutExpired as late:
        printed = late.stdout.decode(errors="replace") if late.stdout else ""
        raise TimedOut(what, seconds, printed) from late
    if done.returncode != 0:
        raise Failed(f"{what} ended with {done.returncode}: {last_line(done.stderr or done.stdout)}")
    return done.stdout, done.stderr


def ended_children_cpu_seconds():
    """CPU of the children that were waited for: of load generators, while no server ends."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def cpu_seconds_of(nodes):
    """Reads the CPU clocks of their processes (clock_getcpuclockid), which are finer than /proc."""
    return sum(time.clock_gettime(~node.process.pid << 3 | 2) for node in nodes)


def last_line(text):
    lines = [line for line in text.splitlines() if line.strip()]
    return lines[-1][:400] if lines else "(nothing)"
