"""The operator's guide as blocks, and one shell that runs the blocks of a page as a reader would: in order, one by one.

Must never: change what is run. What a block needs, an earlier block has made.
"""

import dataclasses
import glob
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile

from cluster import THREADS
from node import REPOSITORY, server_binary
from waiting import until
from watchdog import WATCHDOG

DOCS = REPOSITORY / "docs"
BLOCK_SECONDS = 150  # a block takes a few; on a machine without any processor left Kafka's tools alone take most of this
# Runs each file named on its standard input in this very shell, and says so by a file beside it.
DRIVER = """
set -euo pipefail
while read -r block; do
    source "$block" </dev/null
    : >"$block.done"
done
"""


@dataclasses.dataclass(frozen=True)
class Block:
    """A fenced block of a page: what follows the fence, where its first line is, its text."""

    page: str
    line: int
    kind: str
    text: str
    # The exit codes of chronikctl that count as success, besides 0.
    accepts: str = ""
    # Whether the numbers in a console block differ from run to run.
    varies: bool = False
    is_hidden: bool = False

    def __str__(self):
        return f"{self.page}:{self.line}"


def pages():
    """The paths of all pages, from DOCS."""
    return sorted(str(path.relative_to(DOCS)) for path in [*DOCS.glob("*.md"), *DOCS.glob("*/*.md")])


def blocks(page, folder=DOCS):
    """The fenced blocks of a page, and the commands in its comments that begin with `test`, in order."""
    found, kind, lines, options = [], None, [], {}
    for number, line in enumerate((folder / page).read_text().splitlines(), 1):
        fence = re.match(r"\s*(```+|~~~+)\s*(.*)", line)
        if kind is None and (accepts := re.fullmatch(r"<!-- test accepts exit codes? ([\d ]+) -->", line)):
            options = {"accepts": accepts[1]}
        elif kind is None and line == "<!-- test ignores numbers -->":
            options = {"varies": True}
        elif kind is None and line == "<!-- test":
            kind, lines, options = "bash", [], {"is_hidden": True}
        elif kind is None and line.startswith("<!-- test"):
            raise AssertionError(f"{page}:{number}: unknown instruction for the test")
        elif fence and kind is None:
            kind, lines = fence[2].strip(), []
        elif fence or (line == "-->" and options.get("is_hidden")):
            found.append(Block(page, number - len(lines), kind, "\n".join(lines) + "\n", **options))
            kind, options = None, {}
        elif kind is not None:
            lines.append(line)
    assert kind is None, f"{page}: the last block does not end"
    return found


def prose(page, folder=DOCS):
    """(number, line) of what is not in a block."""
    fenced = {n for block in blocks(page, folder) for n in range(block.line - 1, block.line + block.text.count("\n") + 1)}
    return [(n, line) for n, line in enumerate((folder / page).read_text().splitlines(), 1) if n not in fenced]


def environment(home):
    """All programs of the guide on the PATH, with a Python that has a client, and no setting from outside."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("CHRONIK_", "XDG_"))}
    programs = pathlib.Path(server_binary()).parent
    ours = [REPOSITORY / "tests" / "bin", REPOSITORY / "deploy" / "migration", pathlib.Path(sys.executable).parent]
    path = [programs, *ours, os.environ["PATH"]]
    return inherited | {"PATH": ":".join(map(str, path)), "HOME": str(home), "CHRONIK_THREADS": str(THREADS)}


def live_threads(group):
    """The ids of the threads of a process group that have not exited. A process keeps its sockets until its last thread has."""
    found = []
    for path in glob.glob("/proc/[0-9]*/task/*/stat"):
        try:
            stat = pathlib.Path(path).read_bytes()
        except OSError:
            continue  # it has exited
        state, _, its_group = stat.rpartition(b")")[2].split()[:3]
        if int(its_group) == group and state not in (b"Z", b"X"):
            found.append(int(stat.split()[0]))
    return found


class Shell:
    """A bash in an empty directory. Use as a context manager: the end kills all that was started."""

    def __init__(self):
        self.place = tempfile.TemporaryDirectory(prefix="chronik-guide-")
        self.scripts, self.home = pathlib.Path(self.place.name, "scripts"), pathlib.Path(self.place.name, "home")
        self.output = pathlib.Path(self.place.name, "output")

    def __enter__(self):
        for directory in (self.scripts, self.home):
            directory.mkdir()
        with open(self.output, "wb") as output:
            self.bash = subprocess.Popen(
                ["bash", "-c", DRIVER],
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=subprocess.STDOUT,
                cwd=self.home,
                env=environment(self.home),
                start_new_session=True,
                text=True,
            )
        return self

    def __exit__(self, *_):
        os.killpg(self.bash.pid, signal.SIGKILL)  # with all that it started, whose data is thrown away
        self.bash.wait()
        until(lambda: not live_threads(self.bash.pid), lambda: f"the killed threads {live_threads(self.bash.pid)} exit")
        self.bash.stdin.close()
        for path in [self.output, *sorted(self.home.rglob("*.log"))]:
            WATCHDOG.add_output(f"the shell's {path.relative_to(self.place.name)}", path.read_bytes())
        self.place.cleanup()

    def run(self, block):
        """Runs a block, which must succeed in time; what it printed."""
        script = self.scripts / f"{block.page}-{block.line}".replace("/", "-")
        lenient = f'chronikctl() {{ command chronikctl "$@" || [[ " {block.accepts} " == *" $? "* ]]; }}\n'
        script.write_text(f"{lenient}{block.text}unset -f chronikctl\n" if block.accepts else block.text)
        printed_before = self.output.stat().st_size

        def printed():
            return self.output.read_bytes()[printed_before:].decode(errors="replace")

        def failure(how):
            return f"the block at docs/{block} {how}\n{self.logs()}--- the block\n{block.text}--- its output\n{printed()}"

        done = pathlib.Path(f"{script}.done")
        print(script, file=self.bash.stdin, flush=True)
        until(lambda: done.exists() or self.bash.poll() is not None, lambda: failure("does not end"), BLOCK_SECONDS)
        assert done.exists(), failure(f"ended with {self.bash.returncode}")
        return printed()

    def logs(self):
        """The last lines of all logs that the page's nodes wrote."""
        tails = [(path.name, path.read_text(errors="replace").splitlines()[-15:]) for path in sorted(self.home.rglob("*.log"))]
        return "".join(f"--- {name}\n" + "\n".join(lines) + "\n" for name, lines in tails)
