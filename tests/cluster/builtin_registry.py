"""Nodes that serve the schema registry, and requests to its port."""

import json
import ssl
import urllib.error
import urllib.parse
import urllib.request
from typing import Any

from node import Node, merged
from waiting import until

CONTENT_TYPE = "application/vnd.schemaregistry.v1+json"


class RegistryNode(Node):
    """A node whose registry is enabled, at a free port."""

    services = (*Node.services, "schema_registry")

    def write_config(self, peers: list[Node]) -> None:
        registry = {"schema_registry": {"enabled": True}, "bind": {"schema_registry": self.at("schema_registry")}}
        self.settings: dict[str, Any] = merged(registry, self.settings)
        super().write_config(peers)

    @property
    def registry(self) -> RegistryClient:
        return RegistryClient(f"http://{self.at('schema_registry')}")


class RegistryClient:
    """Sends requests of Confluent's API to one URL."""

    def __init__(self, url: str, authorization: str | None = None, tls: ssl.SSLContext | None = None) -> None:
        self.url, self.authorization, self.tls = url, authorization, tls

    def request(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        """Returns the status and the JSON of the response."""
        headers = {"Content-Type": CONTENT_TYPE} | ({"Authorization": self.authorization} if self.authorization else {})
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, headers, method=method)
        try:
            with urllib.request.urlopen(request, timeout=60, context=self.tls) as response:
                return response.status, json.load(response)
        except urllib.error.HTTPError as error:
            return error.code, json.load(error)

    def call(self, method: str, path: str, body: object = None) -> Any:
        """Returns the JSON of a successful response. Like Confluent's clients, it repeats a request after a status of 5xx."""
        responses = []

        def is_served() -> bool:
            responses.append(self.request(method, path, body))
            return responses[-1][0] < 500

        until(is_served, lambda: f"{method} {path} is served: {responses[-1:]}", 60)
        status, content = responses[-1]
        assert status == 200, (method, path, status, content)
        return content

    def get(self, path: str) -> Any:
        return self.call("GET", path)

    def register(self, subject: str, schema: object, **fields: object) -> int:
        """Returns the id of a schema, which is a text or the JSON of one."""
        body = {"schema": schema if isinstance(schema, str) else json.dumps(schema), **fields}
        return int(self.call("POST", f"/subjects/{urllib.parse.quote(subject, safe='')}/versions", body)["id"])


def avro_record(name: str, *fields: str, optional: tuple[str, ...] = ()) -> dict[str, Any]:
    """Returns an Avro record of strings. The `optional` fields have a default."""
    required = [{"name": field, "type": "string"} for field in fields]
    return {
        "type": "record",
        "name": name,
        "fields": required + [{"name": it, "type": "string", "default": ""} for it in optional],
    }
