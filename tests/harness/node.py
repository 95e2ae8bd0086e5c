"""Chronik's server as a process: its configuration, and what it answers to operators."""

import http.client
import json
import os
import pathlib
import subprocess
import urllib.error
import urllib.request

from server import Server

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
ADMIN_KEY = "the-key-of-the-tests"
OPERATION_SECONDS = 180
NODE_VARIABLES = ("CHRONIK_", "OBJECT_STORE_", "S3_")  # by their prefixes
PEER_SERVICES = ("kafka", "wal", "raft")  # what nodes are told of each other


def server_binary():
    """The chronik-server in use: CHRONIK_SERVER, or the release build."""
    target = pathlib.Path(os.environ.get("CARGO_TARGET_DIR", REPOSITORY / "target"))
    return os.environ.get("CHRONIK_SERVER", str(target / "release" / "chronik-server"))


def ctl_binary():
    """The chronikctl in use: CHRONIK_CTL, or the one beside the server."""
    return os.environ.get("CHRONIK_CTL", str(pathlib.Path(server_binary()).parent / "chronikctl"))


def check_binary():
    """The chronik-check in use: CHRONIK_CHECK, or the one beside the server."""
    return os.environ.get("CHRONIK_CHECK", str(pathlib.Path(server_binary()).parent / "chronik-check"))


def merged(*layers):
    """Settings over settings; tables are merged key by key."""
    result = {}
    for layer in layers:
        for key, value in (layer or {}).items():
            result[key] = {**result.get(key, {}), **value} if isinstance(value, dict) else value
    return result


def toml(settings):
    """Settings as a file: plain values, then tables. {"a": 1, "b.c": {"d": "x"}}"""
    tables = {name: table for name, table in settings.items() if isinstance(table, dict)}
    lines = [f"{key} = {inline(value)}" for key, value in settings.items() if key not in tables]
    for name, table in tables.items():
        lines += ["", f"[{name}]", *(f"{key} = {inline(value)}" for key, value in table.items())]
    return "\n".join(lines) + "\n"


def inline(value):
    """A value of TOML on one line."""
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{key} = {inline(item)}" for key, item in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(inline, value)) + "]"
    return json.dumps(value)


class Refused(Exception):
    """What the admin API will not do, and why: an HTTP status and problem details."""

    def __init__(self, error):
        body = error.read().decode(errors="replace")
        try:
            self.problem = json.loads(body)
        except ValueError:
            self.problem = {"detail": body}
        self.status = error.code
        self.code = self.problem.get("code")
        self.detail = str(self.problem.get("detail"))
        super().__init__(f"HTTP {self.status}, {self.code}: {self.detail}")


class Node(Server):
    """One chronik-server process."""

    services = (*PEER_SERVICES, "admin")
    may_exit = False
    threads = 0  # one per core; set by a variable, which releases without the setting ignore

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.program, self.ctl_program = server_binary(), ctl_binary()
        self.config = self.directory / "node.toml"

    def write_config(self, peers):
        """The flat form of the configuration, with the admin port moved to a free one."""
        # Fewer nodes have the defaults, so that the files of a growing cluster do not disagree.
        replication = {"replication_factor": 3, "min_insync_replicas": 2} if len(peers) >= 3 else {}
        common = {
            "enabled": True,
            "node_id": self.id,
            "data_dir": str(self.data),
            **replication,
            "peers": [{"id": peer.id} | {service: peer.at(service) for service in PEER_SERVICES} for peer in peers],
            "bind": {"admin": self.at("admin")},
        }
        self.config.touch(0o600)  # it may have the object store's secret
        self.config.write_text(toml(merged(common, self.settings)))

    def command(self):
        return [self.program, "start", "--config", self.config]

    def environment(self):
        """What was inherited, less what would configure a node behind the back of its file."""
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(NODE_VARIABLES)}
        return inherited | {"CHRONIK_ADMIN_API_KEY": ADMIN_KEY, "CHRONIK_INSECURE": "true", "CHRONIK_THREADS": str(self.threads)}

    def is_ready(self):
        """Whether GET /admin/health says 200; Failed if the process has ended."""
        self.must_run()
        answer = self.health()
        return answer is not None and answer[0] == 200

    def health(self):
        """(status, body) of GET /admin/health; None while the node is down or starting."""
        try:
            return 200, self.admin("/admin/health", key=None)
        except urllib.error.HTTPError as error:
            body = json.loads(error.read())
            return None if any(reason["code"] == "starting" for reason in body["reasons"]) else (error.code, body)
        except OSError:
            return None

    def admin(self, path, key=ADMIN_KEY, body=None, timeout=5, method=None):
        """The JSON that the admin API answers to a GET, or to a POST (or `method`) of `body`; HTTPError carries any other status."""
        request = urllib.request.Request(f"http://{self.at('admin')}{path}", method=method)
        if key is not None:
            request.add_header("X-API-Key", key)
        if body is not None:
            request.data = json.dumps(body).encode()
            request.add_header("Content-Type", "application/json")
        try:
            with urllib.request.urlopen(request, timeout=timeout) as answer:
                text = answer.read()
        except http.client.HTTPException as error:
            raise ConnectionError(f"the answer of node {self.id} broke off: {error!r}") from error
        return json.loads(text) if text.strip().startswith((b"{", b"[")) else text.decode()

    def post(self, path, **body):
        """The JSON that the admin API answers to a POST; Refused with its reason if it does not do it."""
        try:
            return self.admin(path, body=body, timeout=30)
        except urllib.error.HTTPError as error:
            raise Refused(error) from error

    def cli(self, *arguments, seconds=OPERATION_SECONDS):
        """Runs `chronik-server cluster ARGUMENTS --config FILE` with this node's file; the finished process."""
        return self._run([self.program, "cluster", *map(str, arguments), "--config", self.config], seconds)

    def ctl(self, *arguments, seconds=OPERATION_SECONDS):
        """Runs `chronikctl ARGUMENTS --admin URL` against this node; the finished process."""
        return self._run([self.ctl_program, *map(str, arguments), "--admin", f"http://{self.at('admin')}"], seconds)

    def _run(self, command, seconds):
        return subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds, env=self.environment()
        )

    def identity(self):
        """What the data directory says whose it is."""
        return json.loads((self.data / "identity.json").read_text())

    def wal_bytes(self):
        """What the WAL takes of the disk, preallocated or written."""
        total = 0
        for path in (self.data / "wal").rglob("*"):
            try:
                total += path.stat().st_blocks * 512
            except FileNotFoundError:
                continue  # purged meanwhile
        return total
