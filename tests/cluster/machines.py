"""Machines for services: each a whole system that systemd has booted, with an address and names that the others know.

All see the files of this machine, and write to memory of their own. They boot within a second; nothing is left of them at
the end, nor when the tests are killed. Needs root and a kernel with overlayfs and cgroup2.
"""

import os
import pathlib
import re
import signal
import subprocess
import tempfile

import hosts
from node import REPOSITORY, ctl_binary, server_binary
from waiting import until
from watchdog import WATCHDOG

SCRIPT = pathlib.Path(__file__).with_name("machine.sh")
ENVIRONMENT = {"HOME": "/root", "LANG": "C.UTF-8", "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
# The journal, and the files to which consoles, services and start.sh send the output of nodes.
NODE_OUTPUT = f"""
journalctl --no-pager --all --unit 'chronik*'
tail --verbose --lines +1 /tmp/console-*/*.printed /var/log/chronik/*.log 2>/dev/null
find {REPOSITORY}/tests/cluster/logs -name '*.log' -newer /etc/machine-id -exec tail --verbose --lines +1 {{}} + 2>/dev/null
"""
SERVICE_EXIT = re.compile(rb"chronik\S*\.service: Main process exited, code=\w+, status=([1-9]\S*)")


class Machines(hosts.Network):
    """Machines that reach each other. Use as a context manager: `with Machines("a.example.com a", "b.example.com") as (a, b)`.

    Each argument has all names of a machine; the first is its own.
    """

    def __init__(self, *names):
        self.names = [text.split() for text in names]

    def __enter__(self):
        super().__enter__()
        self.machines = []
        try:
            table = "\n".join(f"{self.address(number)} {' '.join(names)}" for number, names in enumerate(self.names, 1))
            for number, names in enumerate(self.names, 1):
                self.machines.append(Machine(names[0], self.address(number), self.add(number), table))
            for machine in self.machines:
                machine.wait_booted()
        except BaseException:
            self.__exit__()
            raise
        return self.machines

    def __exit__(self, *_):
        for machine in self.machines:
            machine.switch_off()
        super().__exit__()


class Machine:
    """One of them. `root` is where its files are."""

    def __init__(self, name, address, network, table):
        self.name, self.address = name, address
        self.expected_exits = set()  # of the service, as systemd logs them: "9/KILL"
        self.console = tempfile.TemporaryFile()
        programs = {pathlib.Path(program).resolve().parent for program in (server_binary(), ctl_binary())}
        folders = [REPOSITORY, *(folder for folder in programs if REPOSITORY not in folder.parents)]
        command = ["ip", "netns", "exec", network, "unshare", "--mount", SCRIPT, name, table, *folders]
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.console, start_new_session=True
        )
        self.first = self.process.stdout.readline().decode().strip()
        self.root = pathlib.Path(f"/proc/{self.first}/root")
        if not self.first:
            raise RuntimeError(f"{name} does not boot: {self.printed()}")
        WATCHDOG.pending_outputs[name] = self.node_output

    def __repr__(self):
        return self.name

    def printed(self):
        """What the system said while it booted."""
        return os.pread(self.console.fileno(), 1 << 20, 0).decode(errors="replace")

    def wait_booted(self):
        answer = lambda line: self.start(line, stdout=subprocess.PIPE).communicate()[0].strip()
        # Degraded: a service of this machine's owner, which has nothing to do with the tests, does not start.
        is_running = lambda: answer("systemctl is-system-running --wait") in ("running", "degraded")
        told = lambda: self.printed() + answer("systemctl --failed; journalctl | tail -n 50")
        until(is_running, lambda: f"{self} has booted\n{told()}", 60)

    def start(self, line, user="root", environment=ENVIRONMENT, **options):
        """Starts a line of bash on the machine, as `subprocess.Popen` does; the end of the machine ends it too."""
        options = {"stdin": subprocess.DEVNULL, "stderr": subprocess.STDOUT, "text": True} | options
        as_user = [] if user == "root" else ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups"]
        command = ["nsenter", f"--target={self.first}", "--all", "--root", "--wd", *as_user, "bash", "-c", line]
        return subprocess.Popen(command, env=environment, start_new_session=True, **options)

    def run(self, line, seconds=60, user="root"):
        """What a line of bash prints, which must succeed."""
        process = self.start(line, user, stdout=subprocess.PIPE)
        try:
            printed, _ = process.communicate(timeout=seconds)
        except BaseException:
            os.killpg(process.pid, signal.SIGKILL)
            process.communicate()
            raise
        assert process.returncode == 0, f"{self}: {line}\nended with {process.returncode}\n{printed}"
        return printed

    def node_output(self):
        return self.start(NODE_OUTPUT, stdout=subprocess.PIPE, text=False).communicate()[0]

    def report_nodes(self):
        """Gives the watchdog the output of the nodes, and the exits of their service."""
        output = WATCHDOG.pending_outputs.pop(self.name)()
        WATCHDOG.add_output(f"the nodes on {self}", output)
        for status in sorted({status.decode() for status in SERVICE_EXIT.findall(output)} - self.expected_exits):
            WATCHDOG.add_exit(f"the service on {self}", status)

    def switch_off(self):
        """As a loss of power does: nothing is told to end, and all that was written is gone."""
        self.report_nodes()
        self.process.stdin.close()
        self.process.wait()
        self.process.stdout.close()
        self.console.close()
