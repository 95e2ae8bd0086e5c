"""Logins, refreshes and logouts at a real Keycloak, over HTTPS with a private CA, with clients that require PKCE."""

import html
import json
import os
import re
import ssl
import subprocess
import urllib.parse
import urllib.request

import clients
import pytest
from cluster import UNHURRIED, Cluster
from security import Authority
from server import TIED, free_ports
from waiting import until
from workstation import Workstation, finish

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

AUDIENCE, PASSWORD, CLIENT_SECRET = "chronik-admin", "password of the test", "secret+of:the client"
LOGGED_IN = (0, 'Logged in to context "prod".\n')


def mapper(kind, settings):
    return {
        "name": kind,
        "protocol": "openid-connect",
        "protocolMapper": kind,
        "config": settings | {"access.token.claim": "true"},
    }


def client(name, *mappers, **more):
    attributes = {"oauth2.device.authorization.grant.enabled": "true", "pkce.code.challenge.method": "S256"}
    usual = {"clientId": name, "publicClient": True, "standardFlowEnabled": False, "attributes": attributes}
    return usual | {"protocolMappers": mappers} | more


def user(name, *groups):
    profile = {"username": name, "email": f"{name}@example.com", "firstName": name, "lastName": "Example", "enabled": True}
    credentials = [{"type": "password", "value": PASSWORD}]
    return profile | {"groups": groups, "realmRoles": ["default-roles-company"], "credentials": credentials}


# The recipe of docs/setup/single-sign-on.md.
AUDIENCE_MAPPER = mapper("oidc-audience-mapper", {"included.custom.audience": AUDIENCE})
GROUP_MAPPER = mapper("oidc-group-membership-mapper", {"claim.name": "groups", "full.path": "true"})
REALM = {
    "realm": "company",
    "enabled": True,
    "revokeRefreshToken": True,
    "attributes": {"oauth2DevicePollingInterval": "1"},
    "groups": [{"name": "kafka-operators"}, {"name": "guests"}],
    "users": [user("ann", "/kafka-operators"), user("bob", "/guests")],
    "clients": [
        client("chronikctl", AUDIENCE_MAPPER, GROUP_MAPPER),
        client("confidential", AUDIENCE_MAPPER, GROUP_MAPPER, publicClient=False, secret=CLIENT_SECRET),
        client("unmapped", GROUP_MAPPER),
    ],
}


class Browser:
    """Keeps its cookies, so that a second login continues the person's session."""

    def __init__(self, ca_file, name=None):
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=ca_file))
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), tls, urllib.request.HTTPCookieProcessor())
        self.name = name

    def open(self, request, form=None):
        with self.opener.open(request, form and urllib.parse.urlencode(form).encode(), timeout=120) as response:
            return response.read().decode()

    def approve(self, url, _):
        def submit(page, fields):
            action = html.unescape(re.search(r'<form[^>]* action="([^"]*)"', page)[1])
            hidden = dict(re.findall(r'<input type="hidden" name="(\w+)" value="([^"]*)"', page))
            return self.open(urllib.parse.urljoin(url, action), hidden | fields)

        page = self.open(url)
        if 'name="password"' in page:
            page = submit(page, {"username": self.name, "password": PASSWORD})
        page = submit(page, {"accept": "Yes"})
        assert "Device Login Successful" in page, page


class Keycloak:
    def __init__(self, directory):
        authority = Authority(directory / "ca")
        authority.certify("keycloak")
        (port,) = free_ports(1)
        self.ca_file, self.log, self.origin = authority.file, directory / "log", f"https://127.0.0.1:{port}"
        self.issuer = f"{self.origin}/realms/company"
        settings = {
            "KC_HOSTNAME": self.origin,
            "KC_HTTP_HOST": "127.0.0.1",
            "KC_HTTPS_PORT": str(port),
            "KC_HTTPS_CERTIFICATE_FILE": str(authority.directory / "keycloak.pem"),
            "KC_HTTPS_CERTIFICATE_KEY_FILE": str(authority.directory / "keycloak.key"),
            "KC_CACHE": "local",
            "KC_BOOTSTRAP_ADMIN_USERNAME": "admin",
            "KC_BOOTSTRAP_ADMIN_PASSWORD": PASSWORD,
            "JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1 -Xmx768m",
        }
        with self.log.open("wb") as output:
            command = [*TIED, clients.TESTS / ".deps/keycloak/bin/kc.sh", "start", "--optimized"]
            self.process = subprocess.Popen(
                command, env=os.environ | settings, stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )

    def admin_token(self):
        assert self.process.poll() is None, self.log.read_text()
        form = {"grant_type": "password", "client_id": "admin-cli", "username": "admin", "password": PASSWORD}
        try:
            return json.loads(Browser(self.ca_file).open(f"{self.origin}/realms/master/protocol/openid-connect/token", form))[
                "access_token"
            ]
        except OSError:
            return None

    def create_realm(self):
        headers = {
            "Authorization": f"Bearer {until(self.admin_token, self.log.read_text, 600, 1)}",
            "Content-Type": "application/json",
        }
        Browser(self.ca_file).open(urllib.request.Request(f"{self.origin}/admin/realms", json.dumps(REALM).encode(), headers))

    def settings(self, **more):
        keys = f"{self.issuer}/protocol/openid-connect/certs"
        grants = [{"claim": "groups", "value": "/kafka-operators", "role": "operator"}]
        oidc = {"issuer": self.issuer, "jwks_endpoint_url": keys, "audience": AUDIENCE, "name_claim": "preferred_username"}
        return UNHURRIED | {"oidc": oidc | {"grants": grants} | more}

    def flags(self, client_id="chronikctl"):
        return ["--issuer", self.issuer, "--client-id", client_id, "--issuer-ca-file", self.ca_file]


@pytest.fixture(scope="module")
def keycloak(tmp_path_factory):
    running = Keycloak(tmp_path_factory.mktemp("keycloak"))
    try:
        running.create_realm()
        yield running
    finally:
        running.process.kill()
        running.process.wait()


@pytest.fixture(scope="module")
def node(keycloak):
    with Cluster(1, settings=keycloak.settings(ca_file=keycloak.ca_file), threads=2) as cluster:
        yield cluster.node(1)


@pytest.fixture
def desk(tmp_path, node):
    return Workstation(tmp_path, node.at("admin"))


def assert_revoked(desk, login):
    """Checks that the refresh token in this text of a login file is no longer valid."""
    desk.file.touch(0o600)
    desk.file.write_text(login)
    desk.expire_token()
    code, output = desk.run("node", "list")
    assert code == 4 and "invalid_grant" in output, output


@pytest.mark.parametrize("client_id", ["chronikctl", "confidential"])
def test_login_refresh_and_logout(keycloak, node, desk, client_id):
    secret = ["--client-secret-file", desk.secret_file(CLIENT_SECRET)] if client_id == "confidential" else []
    assert desk.log_in_with(Browser(keycloak.ca_file, "ann").approve, *keycloak.flags(client_id), *secret) == LOGGED_IN
    desk.ok("topic", "create", client_id)

    def authors():
        return [
            entry["key_name"] for entry in node.admin("/admin/v1/audit")["entries"] if entry["object"] == f"topic {client_id}"
        ]

    assert until(authors, "the audit log has the change", 60) == ["ann"]
    for _ in range(2):
        old = desk.tokens()["refresh"]
        desk.expire_token()
        results = [finish(command) for command in [desk.start("node", "list") for _ in range(3)]]
        assert [code for code, _ in results] == [0] * 3 and desk.tokens()["refresh"] != old, results

    login = desk.file.read_text()
    assert desk.ok("context", "logout") == 'Logged out of context "prod".\n'
    assert_revoked(desk, login)


def test_a_second_login_in_the_same_browser_replaces_the_first(keycloak, desk):
    browser = Browser(keycloak.ca_file, "ann")
    assert desk.log_in_with(browser.approve, *keycloak.flags()) == LOGGED_IN
    first = desk.file.read_text()
    assert desk.log_in_with(browser.approve) == LOGGED_IN
    desk.expire_token()
    desk.ok("node", "list")
    assert_revoked(desk, first)


def test_a_rejected_login_names_the_claim(keycloak, desk):
    for name, client_id, cause in [("ann", "unmapped", f'expected "{AUDIENCE}"'), ("bob", "chronikctl", 'groups is ["/guests"]')]:
        code, output = desk.log_in_with(Browser(keycloak.ca_file, name).approve, *keycloak.flags(client_id))
        assert code == 4 and cause in output and not desk.file.exists(), output


def test_a_node_that_does_not_trust_the_ca_reports_that(tmp_path, keycloak):
    with Cluster(1, settings=keycloak.settings(ca_file=Authority(tmp_path / "other").file), threads=2) as cluster:
        desk = Workstation(tmp_path, cluster.node(1).at("admin"))
        code, output = desk.log_in_with(Browser(keycloak.ca_file, "ann").approve, *keycloak.flags())
        assert code == 1 and "certificate" in output and "oidc.ca_file" in output and not desk.file.exists(), output
