"""OpenID Connect providers on loopback, whose tokens and responses have the documented forms of hosted ones."""

import base64
import hashlib
import http.server
import json
import threading
import time
import urllib.parse
import uuid
from collections.abc import Callable
from email.message import Message
from pathlib import Path
from typing import Any

from tokens import Issuer, encoded

AUDIENCE = "chronik-admin"

type Json = dict[str, Any]


class MockProvider:
    """Approves every login at once. It rotates refresh tokens, and accepts each only once."""

    path = ""
    audience = AUDIENCE
    has_revocation = True

    def __init__(self, directory: Path) -> None:
        directory.mkdir()
        self.signer = Issuer(directory)
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), self.handler())
        self.origin = f"http://127.0.0.1:{self.server.server_port}"
        self.issuer = self.origin + self.path
        self.reset()
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def reset(self) -> None:
        self.refresh_tokens: set[str] = set()
        self.user_agents: set[str] = set()
        self.scopes: list[str] = []
        self.challenge: str | None = None
        # What a test can change: fields of the next tokens, and what the client must send.
        self.more_claims: Json = {}
        self.more_header: Json = {}
        self.secret: str | None = None
        self.secret_method, self.requires_pkce = "client_secret_basic", False
        # A function that runs before a response with tokens is sent. It may return another status and body.
        self.before_tokens: Callable[[], tuple[int, Json] | None] = lambda: None

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()

    def settings(self, *grants: Json, **more: str) -> Json:
        """Returns the provider's table in a node's file."""
        return {
            "issuer": self.issuer,
            "audience": self.audience,
            "jwks_endpoint_url": f"{self.issuer}/keys",
            "grants": list(grants),
        } | more

    def header(self) -> Json:
        return {"alg": "RS256", "typ": "JWT", "kid": "current"}

    def claims(self) -> Json:
        return {"sub": "ann", "groups": ["ops"]}

    def token(self, **changes: object) -> str:
        """Returns a signed token. A claim that is None is left out."""
        now = int(time.time())
        claims = {"iss": self.issuer, "aud": self.audience, "iat": now, "exp": now + 600, "jti": str(uuid.uuid4())}
        claims = {
            name: value for name, value in (claims | self.claims() | self.more_claims | changes).items() if value is not None
        }
        signed = f"{encoded(self.header() | self.more_header)}.{encoded(claims)}"
        return f"{signed}.{encoded(self.signer.openssl('dgst', '-sha256', '-sign', self.signer.key, say=signed.encode()))}"

    def discovery(self) -> Json:
        endpoints = {"token_endpoint": "token", "device_authorization_endpoint": "device", "jwks_uri": "keys"}
        if self.has_revocation:
            endpoints["revocation_endpoint"] = "revoke"
        urls = {name: f"{self.issuer}/{path}" for name, path in endpoints.items()}
        return urls | {"issuer": self.issuer, "token_endpoint_auth_methods_supported": [self.secret_method]}

    def device_code(self) -> Json:
        return {"device_code": "device", "user_code": "BCDF", "verification_uri": self.issuer, "expires_in": 600, "interval": 1}

    def tokens(self) -> Json:
        self.refresh_tokens.add(refresh_token := str(uuid.uuid4()))
        return {"token_type": "Bearer", "access_token": self.token(), "expires_in": 600, "refresh_token": refresh_token}

    def is_granted(self, form: Json) -> bool:
        if form["grant_type"] != "refresh_token":
            proof = form.get("code_verifier") and encoded(hashlib.sha256(form["code_verifier"].encode()).digest())
            return form.get("device_code") == "device" and proof == self.challenge
        is_valid = form["refresh_token"] in self.refresh_tokens
        self.refresh_tokens.discard(form["refresh_token"])
        return is_valid

    def sent_secret(self, form: Json, headers: Message) -> str | None:
        if self.secret_method == "client_secret_post":
            return form.get("client_secret")
        pair = base64.b64decode(headers.get("Authorization", "").removeprefix("Basic ")).decode()
        return urllib.parse.unquote_plus(pair.partition(":")[2]) or None

    def respond(self, endpoint: str, form: Json, headers: Message) -> tuple[int, Json]:
        """Returns the status and the body."""
        if endpoint == "openid-configuration":
            return 200, self.discovery()
        if endpoint == "keys":
            return 200, {"keys": [key | {"kid": "current"} for key in json.loads(self.signer.file.read_text())["keys"]]}
        if self.sent_secret(form, headers) != self.secret:
            return 401, {"error": "invalid_client"}
        if endpoint == "device":
            self.scopes, self.challenge = form["scope"].split(), form.get("code_challenge")
            is_complete = form.get("code_challenge_method") == "S256" or not self.requires_pkce
            return (200, self.device_code()) if is_complete else (400, {"error": "invalid_request"})
        if endpoint == "revoke":
            self.refresh_tokens.discard(form["token"])
            return 200, {}
        if not self.is_granted(form):
            return 400, {"error": "invalid_grant"}
        return self.before_tokens() or (200, self.tokens())

    def handler(self) -> type[http.server.BaseHTTPRequestHandler]:
        provider = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                provider.user_agents.add(self.headers.get("User-Agent", ""))
                form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()))
                status, body = provider.respond(self.path.rpartition("/")[2], form, self.headers)
                self.send_response(status)
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                self.wfile.write(json.dumps(body).encode())

            do_POST = do_GET

            def log_message(self, format: str, *args: object) -> None:
                pass

        return Handler


class Entra(MockProvider):
    """Without a scope of the API, the token is for Microsoft Graph, and its signature does not match its header."""

    TENANT = "1f0c6f3e-52aa-4a67-9d0b-7c1c0e9b3a41"
    GRAPH = "00000003-0000-0000-c000-000000000000"
    path = f"/{TENANT}/v2.0"
    audience = "b7d2c9a4-0e1f-4c55-8a36-2f4e6d8c1b90"
    scope = f"api://{audience}/admin"
    has_revocation = False

    def claims(self) -> Json:
        person = {
            "sub": "kQ3v8XbT1mZr",
            "oid": str(uuid.UUID(int=7)),
            "tid": self.TENANT,
            "preferred_username": "ann@example.com",
        }
        if self.scope not in self.scopes:
            return person | {"ver": "1.0", "iss": f"{self.origin}/sts/{self.TENANT}/", "aud": self.GRAPH, "scp": "openid profile"}
        return person | {"ver": "2.0", "scp": "admin", "roles": ["Chronik.Operator"]}

    def token(self, **changes: object) -> str:
        token = super().token(**changes)
        return token if self.scope in self.scopes else f"{encoded(self.header() | {'nonce': 'Zm9v'})}.{token.partition('.')[2]}"


class EntraVersion1(MockProvider):
    """Its numbers are strings, and two fields have other names than in RFC 8628."""

    path = f"/{Entra.TENANT}"
    has_revocation = False

    def device_code(self) -> Json:
        return {
            "device_code": "device",
            "user_code": "BCDF",
            "verification_url": self.issuer,
            "expires_in": "900",
            "interval": "1",
        }

    def tokens(self) -> Json:
        return super().tokens() | {"expires_in": "3599"}

    def is_granted(self, form: Json) -> bool:
        return super().is_granted(form | {"device_code": form.get("code")})


class Okta(MockProvider):
    """A custom authorization server."""

    path = "/oauth2/aus4chronik"

    def header(self) -> Json:
        return {"alg": "RS256", "kid": "current"}

    def claims(self) -> Json:
        return {
            "ver": 1,
            "sub": "ann@example.com",
            "cid": "0oa1chronikctl",
            "uid": "00u1ann",
            "scp": self.scopes,
            "groups": ["ops"],
        }


class OktaOrg(Okta):
    """The org authorization server. It is the audience of its own tokens, and does not publish their key."""

    path = ""

    def header(self) -> Json:
        return {"alg": "RS256", "kid": "unpublished"}

    def claims(self) -> Json:
        return super().claims() | {"aud": self.issuer}


class GitHubActions(MockProvider):
    SUBJECT = "repo:example/platform:ref:refs/heads/main"

    def claims(self) -> Json:
        repository = {"repository": "example/platform", "repository_id": "4711", "repository_owner": "example"}
        return repository | {"sub": self.SUBJECT, "ref": "refs/heads/main", "event_name": "push", "nbf": int(time.time())}


class Kubernetes(MockProvider):
    """Issues the projected tokens of service accounts."""

    def header(self) -> Json:
        return {"alg": "RS256", "kid": "current"}

    def claims(self) -> Json:
        account = {"namespace": "deploy", "serviceaccount": {"name": "topics", "uid": str(uuid.UUID(int=8))}}
        return {"sub": "system:serviceaccount:deploy:topics", "aud": [self.audience], "kubernetes.io": account}
