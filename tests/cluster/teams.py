"""Requests with an API key that is bound to a Kafka principal."""

import dataclasses
import http.client
import json
import subprocess
from collections.abc import Iterator
from typing import Any

from node import ADMIN_KEY, Node

SECONDS = 60
Json = dict[str, Any]


@dataclasses.dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage
    text: str

    def json(self) -> Any:
        return json.loads(self.text)


@dataclasses.dataclass
class Caller:
    """A key, the node that gets its requests, and the loopback address that they come from."""

    node: Node
    key: str = ADMIN_KEY
    source: str = "127.0.0.1"

    def open(self, method: str, path: str, body: Json | None = None, **headers: str) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.node.at("admin"), timeout=SECONDS, source_address=(self.source, 0))
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        headers |= {"X-API-Key": self.key, "Connection": "close"}
        path = path if path.startswith("/") else f"/admin/v1/{path}"
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        return connection.getresponse()

    def send(self, method: str, path: str, body: Json | None = None, **headers: str) -> Response:
        with self.open(method, path, body, **headers) as response:
            return Response(response.status, response.headers, response.read().decode())

    def must(self, method: str, path: str, body: Json | None = None) -> Any:
        response = self.send(method, path, body)
        assert response.status < 300, f"{method} {path}: {response.text}"
        return response.json()

    def get(self, path: str) -> Any:
        return self.must("GET", path)

    def stream(self, path: str, **headers: str) -> Iterator[tuple[str, str]]:
        """The names and data of server-sent events. A comment is the event `alive`."""
        with self.open("GET", path, None, **headers) as response:
            assert response.status == 200, response.read()
            name = ""
            for line in map(bytes.decode, response):
                if line.startswith("event: "):
                    name = line.removeprefix("event: ").strip()
                elif line.startswith("data: "):
                    yield name, line.removeprefix("data: ")
                elif line.startswith(":"):
                    yield "alive", "null"

    def ctl(self, *arguments: object, stdin: str = "", **variables: str) -> subprocess.CompletedProcess[str]:
        environment = self.node.environment() | variables
        environment |= {"CHRONIK_ADMIN_API_KEY": self.key, "CHRONIK_ADMIN_URL": f"http://{self.node.at('admin')}"}
        command = [self.node.ctl_program, *map(str, arguments)]
        return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=SECONDS, env=environment, check=False)

    def bound(self, principal: str, role: str = "admin") -> Caller:
        """Creates a key with the rights to records, and returns its caller."""
        request = {"name": principal.removeprefix("User:"), "role": role, "principal": principal}
        created = self.must("POST", "keys", request | {"allow": ["records:read", "records:write"]})
        return dataclasses.replace(self, key=created["secret"])


def acl(principal: str, operation: str, kind: str, name: str, **others: str) -> dict[str, str]:
    """An entry that allows the operation on a prefix from all hosts, unless `others` replace that."""
    entry = {"principal": principal, "host": "*", "permission": "allow", "operation": operation, "resource_type": kind}
    return entry | {"name": name, "pattern_type": "literal" if kind == "cluster" else "prefixed"} | others
