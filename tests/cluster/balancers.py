"""nginx and haproxy in front of the admin API. Their settings of buffers, timeouts and retries are the defaults."""

import contextlib
import os
import pathlib
from collections.abc import Iterator, Sequence
from typing import Any

from clients import TESTS
from server import Server
from waiting import until

# One process, so that it can write to the test's directory and leaves no worker behind.
NGINX = """
daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {{}}
http {{
    access_log off;
    {directories}
    upstream nodes {{ {servers} }}
    server {{
        listen {address};
        location / {{ proxy_pass http://nodes; }}
    }}
}}
"""
# haproxy has no timeouts of its own. These are from the configuration in Debian's package.
HAPROXY = """
global
    maxconn 200
defaults
    mode http
    timeout connect 5s
    timeout client 50s
    timeout server 50s
listen nodes
    bind {address}
{servers}
"""


class Balancer(Server):
    """A program that tests/install.sh has unpacked from the Debian package of the same name."""

    services: Any = ("admin",)
    name: str

    def arguments(self) -> list[object]:
        raise NotImplementedError

    def command(self) -> list[object]:
        return [TESTS / ".deps" / self.name / "usr/sbin" / self.name, *self.arguments()]

    def environment(self) -> dict[str, str]:
        libraries = {str(path.parent) for path in (TESTS / ".deps" / self.name).rglob("lib*.so*")}
        return os.environ | {"LD_LIBRARY_PATH": ":".join(libraries)}


class Nginx(Balancer):
    name = "nginx"

    def write_config(self, peers: Sequence[Any]) -> None:
        directories = " ".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        servers = " ".join(f"server {node.at('admin')};" for node in peers)
        text = NGINX.format(directories=directories, servers=servers, address=self.at("admin"))
        (self.directory / "nginx.conf").write_text(text)

    def arguments(self) -> list[object]:
        return ["-p", self.directory, "-c", self.directory / "nginx.conf", "-e", "stderr"]


class Haproxy(Balancer):
    name = "haproxy"

    def write_config(self, peers: Sequence[Any]) -> None:
        servers = "\n".join(f"    server node{node.id} {node.at('admin')} check" for node in peers)
        (self.directory / "haproxy.cfg").write_text(HAPROXY.format(servers=servers, address=self.at("admin")))

    def arguments(self) -> list[object]:
        return ["-db", "-f", self.directory / "haproxy.cfg"]


@contextlib.contextmanager
def balancing(kind: type[Balancer], nodes: Sequence[Any], parent: pathlib.Path) -> Iterator[str]:
    """Runs a balancer for these nodes, and yields its URL."""
    (parent / kind.name).mkdir()
    balancer = kind(0, parent / kind.name)
    balancer.write_config(nodes)
    balancer.start()
    try:
        until(lambda: balancer.must_run() or balancer.listens("admin"), f"{kind.name} listens")
        yield f"http://{balancer.at('admin')}"
    finally:
        if balancer.is_running():
            balancer.kill()
