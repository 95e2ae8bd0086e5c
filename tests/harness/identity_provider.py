"""A real OpenID Connect provider on loopback: npm's oidc-provider, as tests/clients/js/oidc-provider.mjs configures it."""

import json
import pathlib
import subprocess
import urllib.parse
import urllib.request
from typing import Any

from node import REPOSITORY
from server import TIED, free_ports, ports_in_use
from waiting import until


class IdentityProvider:
    """The provider's process. A resource `urn:NAME` gets tokens for the audience NAME."""

    def __init__(self, log: pathlib.Path) -> None:
        (port,) = free_ports(1)
        self.issuer = f"http://127.0.0.1:{port}"
        with log.open("wb") as output:
            command = [*TIED, "node", str(REPOSITORY / "tests/clients/js/oidc-provider.mjs"), str(port)]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        until(lambda: ports_in_use([port]), lambda: f"the provider listens: {log.read_text()}", 60)

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

    def _post(self, path: str, body: str) -> dict[str, Any]:
        with urllib.request.urlopen(self.issuer + path, body.encode(), timeout=60) as response:
            return dict(json.load(response))

    def set(self, **changes: object) -> dict[str, Any]:
        """Sets the `seconds` that new tokens last, or makes the provider `silent`. Returns its state, with its counters."""
        return self._post("/test/set", json.dumps(changes))

    def rotate_key(self) -> None:
        """Replaces the signing key, and withdraws the old one."""
        self._post("/test/rotate", "{}")

    def decide(self, code: str, subject: str, claims: dict[str, Any] | None) -> None:
        """Approves a login for a person with these claims, or declines it if there are none."""
        self._post("/test/decide", json.dumps({"code": code, "sub": subject, "claims": claims}))

    def ci_token(self, audience: str) -> str:
        """Returns a token of the client `ci`, whose subject is `ci`."""
        form = {"grant_type": "client_credentials", "client_id": "ci", "client_secret": "secret", "resource": f"urn:{audience}"}
        return str(self._post("/token", urllib.parse.urlencode(form))["access_token"])
