"""Signed tokens (JWT), as a login service makes them. The keys are openssl's."""

import base64
import json
import subprocess
import time

AUDIENCE, ISSUER = "kafka", "https://login.test"


def encoded(part):
    data = part if isinstance(part, bytes) else json.dumps(part).encode()
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Issuer:
    """Its public key is in a file of its own, a JWK set."""

    def __init__(self, directory):
        self.file, self.key = directory / "jwks.json", directory / "issuer.key"
        self.renew_key()

    def openssl(self, *arguments, say=None):
        return subprocess.run(["openssl", *arguments], input=say, check=True, capture_output=True).stdout

    def renew_key(self):
        """From now on tokens are signed with another key, and the one from before is not in the file any more."""
        self.openssl("genrsa", "-out", self.key, "2048")
        modulus = self.openssl("rsa", "-in", self.key, "-noout", "-modulus").decode().strip().removeprefix("Modulus=")
        key = {"kty": "RSA", "use": "sig", "alg": "RS256", "n": encoded(bytes.fromhex(modulus)), "e": "AQAB"}
        new = self.file.with_suffix(".new")
        new.write_text(json.dumps({"keys": [key]}))
        new.rename(self.file)

    def token(self, user, seconds=600, audience=AUDIENCE):
        now = int(time.time())
        claims = {"iss": ISSUER, "sub": user, "iat": now, "exp": now + seconds, "aud": audience, "scope": "kafka"}
        signed = f"{encoded({'alg': 'RS256'})}.{encoded(claims)}"
        signature = self.openssl("dgst", "-sha256", "-sign", self.key, say=signed.encode())
        return f"{signed}.{encoded(signature)}"
