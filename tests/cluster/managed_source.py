"""Local mocks of a managed Kafka service: an OAuth token endpoint, a port that demands tokens, and MSK's check of them."""

import base64
import contextlib
import datetime
import hashlib
import hmac
import http.server
import json
import socketserver
import ssl
import struct
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from typing import Any

import wire
from primitives import string

METADATA, FIND_COORDINATOR, SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 3, 10, 17, 18, 36
SASL_AUTHENTICATION_FAILED = 58
HOST = "127.0.0.1"


class TlsServer(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, handler: Any, authority: Any) -> None:
        super().__init__((HOST, 0), handler)
        authority.certify("mock")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(authority.directory / "mock.pem", authority.directory / "mock.key")
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.address = f"{HOST}:{self.server_address[1]}"


@contextlib.contextmanager
def serving(server: TlsServer) -> Iterator[Any]:
    with server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


class TokenEndpoint(TlsServer):
    """The client credentials grant of RFC 6749 at /token. Any other path redirects there."""

    decode: Callable[[str], str] = staticmethod(urllib.parse.unquote_plus)

    def __init__(self, authority: Any, client: tuple[str, str], issue: Callable[[], str], seconds: int) -> None:
        super().__init__(TokenRequest, authority)
        self.client, self.issue, self.seconds = client, issue, seconds
        self.scopes: list[str | None] = []


class TokenRequest(http.server.BaseHTTPRequestHandler):
    server: TokenEndpoint

    def do_POST(self) -> None:
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        basic = base64.b64decode(self.headers["Authorization"].removeprefix("Basic ")).decode()
        if self.path != "/token":
            self.respond(307, {})
        elif tuple(map(self.server.decode, basic.split(":", 1))) != self.server.client:
            self.respond(401, {"error": "invalid_client", "error_description": f"{basic} is wrong"})
        elif (self.headers["Content-Type"], form["grant_type"]) != ("application/x-www-form-urlencoded", "client_credentials"):
            self.respond(400, {"error": "invalid_request"})
        else:
            self.server.scopes.append(form.get("scope"))
            self.respond(200, {"access_token": self.server.issue(), "token_type": "Bearer", "expires_in": self.server.seconds})

    def respond(self, status: int, body: dict[str, Any]) -> None:
        self.send_response(status)
        self.send_header("Location", "/token")
        self.send_header("Content-Length", str(len(json.dumps(body))))
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


class Gateway(TlsServer):
    """Demands OAUTHBEARER (RFC 7628) in front of one broker. `identify` gets the token and the extensions.

    It announces sessions of a second and never ends one, so only a client that renews by itself logs in again.
    """

    def __init__(self, authority: Any, broker: str, identify: Callable[[str, dict[str, str]], str | None]) -> None:
        super().__init__(GatewayConnection, authority)
        self.broker, self.identify = broker, identify
        self.accepted = 0
        self.fetching: str | None = None  # the identity that sent the last Fetch request
        self.advertised = self.address


def encoded_address(address: str) -> bytes:
    return HOST.encode() + struct.pack(">i", int(address.split(":")[1]))


class GatewayConnection(socketserver.StreamRequestHandler):
    server: Gateway
    identity: str | None = None

    def handle(self) -> None:
        self.server.accepted += 1
        with contextlib.suppress(OSError), wire.Connection(self.server.broker) as broker:
            while size := self.rfile.read(4):
                response = self.respond(self.rfile.read(int.from_bytes(size)), broker)
                self.wfile.write(struct.pack(">i", len(response)) + response)

    def respond(self, request: bytes, broker: Any) -> bytes:
        api, version, correlation, client_id_size = struct.unpack_from(">hh4sh", request)
        body = request[10 + client_id_size :]
        if api == SASL_HANDSHAKE:
            assert body == string("OAUTHBEARER")
            return bytes(correlation + struct.pack(">hi", 0, 1) + body)
        if api == SASL_AUTHENTICATE:
            return bytes(correlation + self.authenticate(body[4:].decode()) + (struct.pack(">q", 1000) if version else b""))
        assert self.identity or api == API_VERSIONS
        if api == wire.FETCH:
            self.server.fetching = self.identity
        broker.send_frame(request)
        response = bytes(broker.receive_frame())
        if api in (METADATA, FIND_COORDINATOR):
            return response.replace(encoded_address(self.server.broker), encoded_address(self.server.advertised))
        return response

    def authenticate(self, message: str) -> bytes:
        if message == "\x01":
            return bytes(struct.pack(">h", SASL_AUTHENTICATION_FAILED) + string("Access denied") + bytes(4))
        assert message.startswith("n,,\x01auth=Bearer ") and message.endswith("\x01\x01")
        pairs = dict(pair.split("=", 1) for pair in message.split("\x01")[1:-2])
        self.identity = self.server.identify(pairs.pop("auth").removeprefix("Bearer "), pairs)
        challenge = b"" if self.identity else b'{"status":"invalid_token"}'
        return struct.pack(">hhi", 0, -1, len(challenge)) + challenge


def msk_identity(token: str, region: str, secrets: dict[str, str]) -> str | None:
    """The id of the access key, if the token is a URL for kafka-cluster:Connect with a valid Signature Version 4."""
    assert not set(token) & set("+/=")
    url = urllib.parse.urlsplit(base64.urlsafe_b64decode(token + "==").decode())
    query = dict(urllib.parse.parse_qsl(url.query))
    signature, _ = query.pop("X-Amz-Signature"), query.pop("User-Agent")
    assert (url.netloc, query["Action"]) == (f"kafka.{region}.amazonaws.com", "kafka-cluster:Connect")
    key_id, date = query["X-Amz-Credential"].split("/")[0], query["X-Amz-Date"]
    assert abs(time.time() - datetime.datetime.fromisoformat(date).timestamp()) < int(query["X-Amz-Expires"])
    canonical = urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote)
    request = "\n".join(["GET", url.path, canonical, f"host:{url.netloc}", "", "host", hashlib.sha256().hexdigest()])
    scope = [date[:8], region, "kafka-cluster", "aws4_request"]
    digest = f"AWS4{secrets[key_id]}".encode()
    for part in [*scope, "\n".join(["AWS4-HMAC-SHA256", date, "/".join(scope), hashlib.sha256(request.encode()).hexdigest()])]:
        digest = hmac.digest(digest, part.encode(), "sha256")
    return key_id if digest.hex() == signature else None
