"""A shell on a machine, into which commands are typed one after the other, as a reader of a guide does.

What is set, exported or entered by one command is so for the next. A command that never ends is left running, and ended.
"""

import itertools
import os
import pathlib
import re
import subprocess

from guide import BLOCK_SECONDS, environment
from waiting import until

numbers = itertools.count(1)
# Its standard input says which file to run, and how. With `set -m` all that a command starts can be ended with it;
# the FIFO is a keyboard that nobody touches: to read from it is to wait.
DRIVER = """
set -m
mkdir $files && mkfifo $files/keyboard && exec 3<>$files/keyboard
while read -r how typed; do
    install -m 600 /dev/null $typed.printed # private, as a terminal is
    if [ $how = run ]; then
        source $typed </dev/null >$typed.printed 2>&1
        echo $? >$typed.ended
    else
        source $typed <&3 >$typed.printed 2>&1 &
        echo $! >$typed.running
        disown # or the shell tells of its end among what the next command prints
    fi
done
"""


def text(path):
    """What is in a file, which may not be there yet."""
    return path.read_text(errors="replace") if path.exists() else ""


class Console:
    """It is there until the machine ends."""

    def __init__(self, machine, directory="/"):
        self.machine, self.directory = machine, pathlib.Path(directory)
        name = f"/tmp/console-{next(numbers)}"
        self.files = machine.root / name[1:]
        line = f"cd {directory} && files={name}\n{DRIVER}"
        self.bash = machine.start(line, stdin=subprocess.PIPE, environment=environment(os.environ["HOME"]))
        until((self.files / "keyboard").exists, f"there is a console on {machine}")

    def _enter(self, how, command):
        typed = self.files / str(next(numbers))
        typed.write_text(command + "\n")
        print(how, "/" / typed.relative_to(self.machine.root), file=self.bash.stdin, flush=True)
        return typed

    def write(self, path, content):
        """A file as an editor leaves it."""
        (self.machine.root / (self.directory / path).relative_to("/")).write_text(content)

    def ended(self, command):
        """(status, printed) of a command that ends by itself."""
        typed = self._enter("run", command)
        status, printed = typed.with_suffix(".ended"), typed.with_suffix(".printed")
        until(lambda: text(status), lambda: f"{self.machine}: {command}\nends; it printed\n{text(printed)}", BLOCK_SECONDS)
        return int(text(status)), text(printed)

    def type(self, command, status=0):
        """What a command prints that ends by itself, with this status."""
        ended, printed = self.ended(command)
        assert ended == status, f"{self.machine}: {command}\nended with {ended}; it printed\n{printed}"
        return printed

    def leave(self, command):
        """Starts a command that does not end by itself, and leaves it running."""
        return Running(self.machine, command, self._enter("watch", command))

    def watch(self, command, pattern, seconds=60):
        """What such a command has printed, which is ended as soon as it has printed this."""
        running = self.leave(command)
        running.says(pattern, seconds)
        running.end("KILL")
        return running.printed()


class Running:
    """A command that was left running."""

    def __init__(self, machine, command, typed):
        self.machine, self.command, self.typed = machine, command, typed

    def printed(self):
        return text(self.typed.with_suffix(".printed"))

    def says(self, pattern, seconds=60):
        """Waits until it has printed this; the match."""
        what = lambda: f"{self.machine}: {self.command}\nprints /{pattern}/; it printed\n{self.printed()}"
        return until(lambda: re.search(pattern, self.printed(), re.M), what, seconds)

    def group(self):
        """The process group of all that it started."""
        return until(lambda: text(self.typed.with_suffix(".running")).strip(), f"{self.command} runs")

    def runs(self):
        """Whether anything of it does; what has ended may be listed for a while."""
        return self.machine.start(f"pkill -0 -r D,R,S,T -g {self.group()}").wait() == 0

    def end(self, signal="TERM"):
        """Returns when nothing of it runs any more. Not by SIGINT: tests that run in the background have it ignored."""
        self.machine.run(f"kill -{signal} -- -{self.group()}")
        until(lambda: not self.runs(), f"{self.machine}: {self.command}\nends by SIG{signal}", 60)
