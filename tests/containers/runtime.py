"""The image, built by deploy/image/build.sh and unpacked by umoci, and its containers under runc."""

import dataclasses
import json
import os
import pathlib
import signal
import subprocess
import urllib.error
import urllib.request
from collections.abc import Mapping, Sequence
from typing import Any

from node import REPOSITORY
from sandbox import GATEWAY, GATEWAY_IPV6, Host, Sandbox, run
from waiting import until
from watchdog import WATCHDOG

DATA = "/var/lib/chronik"
USER = 10001
PROBE_PORT, ADMIN_PORT = 9644, 10000
# Ignores proxy settings in the environment.
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def host_port(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def http_status(url: str, seconds: float = 2) -> int | None:
    try:
        with DIRECT.open(url, timeout=seconds) as response:
            return int(response.status)
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return None


class Image:
    def __init__(self, programs: pathlib.Path, directory: pathlib.Path) -> None:
        self.archive, self.bundle, layout = directory / "chronik.tar", directory / "bundle", directory / "layout"
        run(REPOSITORY / "deploy/image/build.sh", programs, self.archive)
        layout.mkdir()
        run("tar", "--extract", "--file", self.archive, "-C", layout)
        self.version = run(programs / "chronikctl", "--version").split()[1]
        self.name = f"chronik:{self.version}"
        run("umoci", "unpack", "--image", f"{layout}:{self.version}", self.bundle)


@dataclasses.dataclass(frozen=True)
class Mount:
    source: pathlib.Path
    target: str
    read_only: bool = False


@dataclasses.dataclass(frozen=True)
class Options:
    """What a container adds to the image's configuration. It has no capabilities and cannot gain privileges."""

    hostname: str = "5f3a9c01d2e4"
    command: Sequence[str] = ()
    environment: Mapping[str, str] = dataclasses.field(default_factory=dict)
    mounts: Sequence[Mount] = ()
    user: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    read_only: bool = True
    memory: int | None = None
    # The name that /etc/hosts gives to the container's address, besides the host name.
    full_name: str = ""
    # Lines of resolv.conf besides the name server.
    resolver: str = ""


def volume(sandbox: Sandbox, image: Image) -> Mount:
    """A new data volume. Like Docker's, it takes the owner and mode of the image's directory."""
    directory = sandbox.directory / f"volume{next(sandbox.numbers)}"
    run("cp", "--archive", f"{image.bundle}/rootfs{DATA}", directory)
    return Mount(directory, DATA)


class Container:
    """A running container. Containers with the same host name share a log."""

    def __init__(self, sandbox: Sandbox, image: Image, host: Host, options: Options) -> None:
        self.host, self.name = host, f"chronik-{os.getpid()}-{next(sandbox.numbers)}"
        self.bundle, self.log_file = sandbox.directory / self.name, sandbox.logs / f"{options.hostname}.log"
        self.runc = ["runc", "--root", str(sandbox.directory / "runc")]
        self.root = self.bundle / "rootfs"
        for part in ("rootfs", "upper", "work"):
            (self.bundle / part).mkdir(parents=True)
        layers = f"lowerdir={image.bundle}/rootfs,upperdir={self.bundle}/upper,workdir={self.bundle}/work"
        # Volatile: otherwise unmounting flushes the whole file system below, which stalls every node's fsync.
        run("mount", "-t", "overlay", "overlay", "-o", f"{layers},volatile", self.root)
        (self.bundle / "config.json").write_text(json.dumps(self._specification(image, options)))
        with open(self.log_file, "ab") as log:
            self.log_start = log.tell()
            # If the tests are killed, runc passes SIGTERM on to the container.
            command = ["setpriv", "--pdeathsig", "TERM", "--", *self.runc, "run", "--bundle", str(self.bundle), self.name]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.watched = WATCHDOG.add_process(f"container {options.hostname}", self.process, self.log_file, self.log_start)
        sandbox.cleanup.callback(self.kill)

    def _specification(self, image: Image, options: Options) -> Any:
        specification = json.loads((image.bundle / "config.json").read_text())
        specification |= {"hostname": options.hostname, "root": {"path": "rootfs", "readonly": options.read_only}}

        process = specification["process"]
        environment = dict(entry.split("=", 1) for entry in process["env"] if not entry.startswith("TERM="))
        environment |= {"HOSTNAME": options.hostname, **options.environment}
        process["env"] = [f"{name}={value}" for name, value in environment.items()]
        process["args"] = options.command or process["args"]
        process["user"] |= options.user
        process |= {"terminal": False, "capabilities": {}, "noNewPrivileges": True, "rlimits": []}

        name_server = GATEWAY_IPV6 if ":" in self.host.address else GATEWAY
        (self.bundle / "resolv.conf").write_text(f"nameserver {name_server}\n{options.resolver}")
        (self.bundle / "hosts").write_text(
            f"127.0.0.1 localhost\n::1 localhost\n{self.host.address} {options.full_name} {options.hostname}\n"
        )
        files = [Mount(self.bundle / name, f"/etc/{name}", True) for name in ("resolv.conf", "hosts")]
        specification["mounts"] = [mount for mount in specification["mounts"] if mount["destination"] != DATA] + [
            {"type": "bind", "source": str(m.source), "destination": m.target, "options": ["bind", "ro" if m.read_only else "rw"]}
            for m in (*files, *options.mounts)
        ]

        linux = specification["linux"]
        linux["namespaces"] = [{"type": kind} for kind in ("pid", "ipc", "uts", "mount", "cgroup")]
        linux["namespaces"].append({"type": "network", "path": f"/run/netns/{self.host.namespace}"})
        if options.memory:
            linux["resources"]["memory"] = {"limit": options.memory}
        return specification

    def log(self) -> str:
        return self.log_file.read_bytes()[self.log_start :].decode(errors="replace")

    def pid(self) -> int:
        """Of the container's first process, as this machine numbers it."""
        return int(json.loads(run(*self.runc, "state", self.name))["pid"])

    def execute(self, *command: str) -> subprocess.CompletedProcess[str]:
        """As `docker exec` and `kubectl exec` do."""
        words = [*self.runc, "exec", self.name, *command]
        return subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)

    def output(self, *command: str) -> str:
        """The same for a command that must succeed."""
        return run(*self.runc, "exec", self.name, *command)

    def probe(self, route: str) -> int | None:
        assert self.process.poll() is None, f"the container exited with {self.process.returncode}\n{self.log()}"
        return http_status(f"http://{host_port(self.host.address, PROBE_PORT)}/admin/{route}")

    def wait_ready(self) -> None:
        until(lambda: self.probe("ready") == 200, lambda: f"the container is ready\n{self.log()}", 60, 0.01)

    def stop(self, grace_seconds: float = 30) -> int:
        """Sends SIGTERM, and SIGKILL after the grace period. Returns the exit code."""
        if self.process.poll() is None:
            self.watched.expect_exit([0])
        self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(grace_seconds)
        except subprocess.TimeoutExpired:
            return self.kill()

    def kill(self) -> int:
        def has_exited() -> bool:
            # This fails until runc has created the container.
            if self.process.poll() is None:
                self.watched.expect_exit([128 + signal.SIGKILL])
                subprocess.run([*self.runc, "kill", self.name, "KILL"], capture_output=True)
            return self.process.poll() is not None

        until(has_exited, f"the container {self.name} exits")
        return self.process.returncode
