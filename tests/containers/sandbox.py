"""A private network for containers, with a bridge, a DNS server and forwarded ports.

The test's own thread enters new network and mount namespaces, and so do the threads and processes that it starts there. They
resolve names only through this DNS server, have no route to anything else, and can use any port. Needs root.
"""

import contextlib
import ctypes
import dataclasses
import itertools
import os
import pathlib
import selectors
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterable, Iterator

from server import TIED
from waiting import until

GATEWAY, GATEWAY_IPV6 = "10.244.0.1", "fd00::1"
CLONE_FS, CLONE_NEWNS, CLONE_NEWNET = 0x200, 0x20000, 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)


def run(*command: object, seconds: float = 120) -> str:
    """The standard output of a command that must succeed."""
    words = [str(word) for word in command]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds)
    assert done.returncode == 0, f"{' '.join(words)} exited with {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def system_call(name: str, *arguments: int) -> None:
    if getattr(LIBC, name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")


@contextlib.contextmanager
def private_namespaces() -> Iterator[None]:
    directory = os.getcwd()
    with open("/proc/thread-self/ns/net") as network, open("/proc/thread-self/ns/mnt") as mounts:
        system_call("unshare", CLONE_NEWNET | CLONE_NEWNS)
        try:
            run("mount", "--make-rprivate", "/")
            yield
        finally:
            # A thread cannot change its mount namespace while it shares its root directory with other threads.
            system_call("unshare", CLONE_FS)
            system_call("setns", mounts.fileno(), CLONE_NEWNS)
            system_call("setns", network.fileno(), CLONE_NEWNET)
            os.chdir(directory)


@dataclasses.dataclass(frozen=True)
class Host:
    """A network namespace on the bridge."""

    namespace: str
    address: str

    def remove(self) -> None:
        run("ip", "netns", "delete", self.namespace)


class Sandbox:
    """Made by `entered`. `cleanup` runs before the test leaves it."""

    def __init__(self, directory: pathlib.Path, logs: pathlib.Path, cleanup: contextlib.ExitStack) -> None:
        self.directory, self.logs, self.cleanup = directory, logs, cleanup
        self.numbers = itertools.count(2)
        logs.mkdir()

        pathlib.Path("/run/netns").mkdir(exist_ok=True)
        run("mount", "-t", "tmpfs", "tmpfs", "/run/netns")
        run("ip", "link", "set", "lo", "up")
        # Without an address of its own, a bridge takes that of a port, and changes it when the port is removed.
        run("ip", "link", "add", "bridge0", "address", "02:00:00:00:00:01", "type", "bridge")
        run("ip", "address", "add", f"{GATEWAY}/24", "dev", "bridge0")
        run("ip", "address", "add", f"{GATEWAY_IPV6}/64", "dev", "bridge0", "nodad")
        run("ip", "link", "set", "bridge0", "up")
        resolver = directory / "resolv.conf"
        resolver.write_text(f"nameserver {GATEWAY}\n")
        run("mount", "--bind", resolver, "/etc/resolv.conf")
        self.dns = Dns(self)

    def spawn(self, name: str, *command: object) -> subprocess.Popen[bytes]:
        """Starts a process that ends with the sandbox."""
        with open(self.logs / name, "ab") as log:
            process = subprocess.Popen([*TIED, *map(str, command)], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def add_host(self, ipv6: bool = False) -> Host:
        """A host with one address that was never used before."""
        number = next(self.numbers)
        host = Host(f"host{number}", f"fd00::{number}" if ipv6 else f"10.244.0.{number}")
        address = [f"{host.address}/64", "nodad"] if ipv6 else [f"{host.address}/24"]
        run("ip", "netns", "add", host.namespace)
        run("ip", "link", "add", host.namespace, "type", "veth", "peer", "name", "eth0", "netns", host.namespace)
        run("ip", "link", "set", host.namespace, "master", "bridge0", "up")
        run("ip", "-n", host.namespace, "address", "add", *address, "dev", "eth0")
        for link in ("lo", "eth0"):
            run("ip", "-n", host.namespace, "link", "set", link, "up")
        return host

    def forward(self, host: str, port: int, target: Callable[[], tuple[str, int] | None]) -> int:
        """Relays connections to the current target, as a published port or a NodePort does. Returns the port."""
        listener = self.cleanup.enter_context(socket.create_server((host, port)))
        self.cleanup.callback(listener.shutdown, socket.SHUT_RDWR)

        def accept() -> None:
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(target=relay, args=(listener.accept()[0], target()), daemon=True).start()

        threading.Thread(target=accept, daemon=True).start()
        return int(listener.getsockname()[1])


def relay(client: socket.socket, target: tuple[str, int] | None) -> None:
    with client, contextlib.suppress(OSError):
        if target is None:
            return
        with socket.create_connection(target, timeout=5) as server, selectors.DefaultSelector() as selector:
            for source, sink in ((client, server), (server, client)):
                source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                selector.register(source, selectors.EVENT_READ, (source, sink))
            while True:
                for key, _ in selector.select():
                    source, sink = key.data
                    if not (data := source.recv(1 << 16)):
                        return
                    sink.sendall(data)


class Dns:
    """dnsmasq, for which names that were not published do not exist.

    It reads SRV records only when it starts, and a restart can lose queries. So a second dnsmasq serves those records.
    """

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox, self.hosts, self.delegations = sandbox, sandbox.directory / "dns-hosts", sandbox.directory / "dns-servers"
        self.hosts.touch()
        self.delegations.touch()
        self.services: list[tuple[str, str, int]] = []
        files = (f"--addn-hosts={self.hosts}", f"--servers-file={self.delegations}")
        self.server = self._start("dnsmasq", f"--listen-address={GATEWAY},{GATEWAY_IPV6}", "--log-queries", *files)
        self.srv_server = self._start_srv_server()

    def _start(self, name: str, *options: str) -> subprocess.Popen[bytes]:
        log = self.sandbox.logs / name
        log.write_text("")
        isolated = ("--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/#/", "--bind-interfaces", "--cache-size=0")
        process = self.sandbox.spawn(name, "dnsmasq", "--no-daemon", *isolated, *options)
        until(lambda: "started, version" in log.read_text(), lambda: f"{name} starts\n{log.read_text()}", pause=0.005)
        return process

    def _start_srv_server(self) -> subprocess.Popen[bytes]:
        records = (f"--srv-host={name},{target},{port}" for name, target, port in self.services)
        return self._start("dnsmasq-srv", "--listen-address=127.0.0.1", "--port=5353", *records)

    def log(self) -> str:
        return (self.sandbox.logs / "dnsmasq").read_text()

    def publish(self, addresses: Iterable[tuple[str, str]], services: Iterable[tuple[str, str, int]] = ()) -> None:
        """Replaces all records with these: (name, address) for A and AAAA, and (name, target, port) for SRV."""
        self._update(self.hosts, {f"{address} {name}" for name, address in addresses})
        if (services := sorted(services)) != self.services:
            self.services = services
            self.srv_server.kill()
            self.srv_server.wait()
            self.srv_server = self._start_srv_server()
            self._update(self.delegations, {f"server=/{name}/127.0.0.1#5353" for name, _, _ in services})

    def _update(self, file: pathlib.Path, lines: set[str]) -> None:
        if lines != set(file.read_text().splitlines()):
            file.with_suffix(".new").write_text("".join(f"{line}\n" for line in sorted(lines)))
            file.with_suffix(".new").rename(file)
            self.server.send_signal(signal.SIGHUP)


@contextlib.contextmanager
def entered(logs: pathlib.Path) -> Iterator[Sandbox]:
    directory = pathlib.Path(tempfile.mkdtemp(prefix="chronik-containers-"))
    try:
        with private_namespaces(), contextlib.ExitStack() as cleanup:
            yield Sandbox(directory, logs, cleanup)
    finally:
        shutil.rmtree(directory)
