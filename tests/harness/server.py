"""Servers as processes of this machine, alone and in clusters: configured, started, paused, killed and waited for.

They speak Kafka's protocol, and it does not matter here how else they are: `node.py` knows Chronik's, and whoever compares them
with Apache Kafka's knows those.
"""

import contextlib
import fcntl
import functools
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile

from usage import Usage
from waiting import Failed, until
from watchdog import WATCHDOG

# Below Linux's ephemeral range: else a client's own socket could sit on the port of a server that is being restarted.
# Above the ports of `chronikctl demo`, which knows nothing of the locks.
PORTS = range(20000, 30000)
# The kernel kills the process when the thread that started it has ended, however it did.
TIED = ["setpriv", "--pdeathsig", "KILL", "--"]

given = set()  # ports of servers of this run, which may not listen yet, or not at the moment


@functools.cache
def port_locks():
    return os.open(f"/tmp/chronik-ports-{os.getuid()}.lock", os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)


def free_ports(count):
    """Ports that nothing listens on and that no other server was given, of this run or of one beside it; all different."""
    found = []
    for port in random.sample(PORTS, len(PORTS)):
        if len(found) == count:
            return found
        if port in given:
            continue
        with socket.socket() as probe:
            try:
                # One byte of the file stands for each port. The lock lasts until this process exits.
                fcntl.lockf(port_locks(), fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        given.add(port)
        found.append(port)
    raise Failed(f"no {count} ports of {PORTS} are free")


def ports_in_use(ports):
    """The ports among these that accept a connection on the loopback address."""
    found = []
    for port in ports:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                found.append(port)
    return found


class Server:
    """One server process with its configuration, data and log."""

    services = ("kafka",)  # it has a port for each of them
    settings = {}  # what its configuration says beyond what every server's does
    may_exit = True  # if not, an exit that the test has not caused or waited for fails it

    def __init__(self, node_id, directory):
        self.id = node_id
        self.directory = pathlib.Path(directory)
        self.ports = dict(zip(self.services, free_ports(len(self.services))))
        self.log = self.directory / "node.log"
        self.process = None
        self.watched = None  # the watchdog's record of the process
        self.paused = False

    def __repr__(self):
        return f"node {self.id}"

    def at(self, service):
        """host:port of one of its services."""
        return f"127.0.0.1:{self.ports[service]}"

    @property
    def address(self):
        """Where Kafka clients reach this server."""
        return self.at("kafka")

    @property
    def data(self):
        return self.directory / "data"

    def write_config(self, peers):
        """Configures it as one of these."""
        raise NotImplementedError

    def command(self):
        raise NotImplementedError

    def environment(self):
        return os.environ

    def start(self):
        """Starts the process; the log goes on where the last run left it."""
        assert not self.is_running(), f"{self} runs already"
        self.log.touch(0o600)  # or the node does not log its admin API key
        with open(self.log, "ab") as log:
            offset = log.tell()
            self.process = subprocess.Popen(
                [*TIED, *map(str, self.command())],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                cwd=self.directory,
                env=self.environment(),
                start_new_session=True,
            )
        self.watched = WATCHDOG.add_process(f"{self} in {self.directory}", self.process, self.log, offset)
        if self.may_exit:
            self.watched.expect_exit()
        self.paused = False

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def is_answering(self):
        """Whether there is a process that could answer."""
        return self.is_running() and not self.paused

    def must_run(self):
        """Failed if it has ended."""
        if not self.is_running():
            raise Failed(f"{self} has ended with {self.process and self.process.returncode}\n{self.log_tail()}")

    def listens(self, service):
        """Whether its port takes connections."""
        try:
            socket.create_connection(("127.0.0.1", self.ports[service]), timeout=5).close()
        except ConnectionRefusedError:
            return False
        return True

    def signal(self, number):
        self.must_run()
        self.process.send_signal(number)

    def kill(self):
        """kill -9: the process gets no chance to write anything."""
        self.signal(signal.SIGKILL)
        self.expect_exit(-signal.SIGKILL)
        self.process.wait()
        self.paused = False

    def stop(self):
        """An orderly end; a server that does not end within 20 s is a failure."""
        self.signal(signal.SIGTERM)
        self.expect_exit(0, -signal.SIGTERM)  # the signal may arrive before its handler is installed
        return self.process.wait(timeout=20)

    def expect_exit(self, *statuses):
        """Allows the current process to exit with one of these statuses."""
        self.watched.expect_exit(statuses)

    def ended(self, seconds=60):
        """The status with which the process ends by itself, nobody telling it to."""
        until(lambda: not self.is_running(), lambda: f"{self} ends by itself\n{self.log_tail()}", seconds)
        self.expect_exit(self.process.returncode)
        return self.process.returncode

    def pause(self):
        self.signal(signal.SIGSTOP)
        self.paused = True
        # The other threads continue until the one that receives the signal is scheduled.
        until(self.has_stopped, f"{self} stops", pause=0.001)

    def has_stopped(self):
        """Whether no thread can run. One that waits for the disk stops when it leaves the kernel."""
        states = set()
        for thread in pathlib.Path(f"/proc/{self.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                states.add((thread / "stat").read_text().rpartition(")")[2].split()[0].upper())
        return "T" in states and not states & {"R", "S"}

    def resume(self):
        self.signal(signal.SIGCONT)
        self.paused = False

    def usage(self):
        return Usage.of(self.process.pid)

    def log_text(self):
        return self.log.read_text(errors="replace") if self.log.exists() else ""

    def log_tail(self, lines=60):
        return "\n".join(self.log_text().splitlines()[-lines:]) or "(no log)"

    def says(self, pattern, seconds=30):
        """Waits until a line of the log matches; the match."""
        return until(
            lambda: re.search(pattern, self.log_text(), re.I),
            lambda: f"{self} logs /{pattern}/\n{self.log_tail()}",
            seconds,
        )


class Cluster:
    """Servers that know each other, with their files in one directory. At the end nothing is left of them, neither processes
    nor files.

    `nodes` is what is in the cluster now.
    """

    node_class = Server

    def __init__(self, place=None):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="chronik-", dir=place))
        self.nodes, self.made = [], []

    def prepare(self, size, first_id=1):
        """Makes so many nodes and configures them."""
        self.nodes = [self.make_node(node_id) for node_id in range(first_id, first_id + size)]
        for node in self.nodes:
            node.write_config(self.nodes)

    def make_node(self, node_id, node_class=None):
        """A node with a directory of its own, neither configured nor started."""
        directory = self.directory / f"node{node_id}"
        while directory.exists():
            directory = directory.with_name(f"{directory.name}-again")
        directory.mkdir()
        self.made.append((node_class or self.node_class)(node_id, directory))
        return self.made[-1]

    def start(self):
        """Starts what does not run, and returns at once."""
        for node in self.nodes:
            if not node.is_running():
                node.start()

    def close(self):
        """Kills what runs and removes the data."""
        for node in self.made:
            if node.is_running():
                node.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    @property
    def bootstrap(self):
        return ",".join(node.address for node in self.nodes)

    def node(self, node_id):
        (found,) = [node for node in self.nodes if node.id == node_id]
        return found

    def others(self, node):
        return [other for other in self.nodes if other is not node]
