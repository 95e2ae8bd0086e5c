"""People and CI jobs use the admin API with the tokens of a real OpenID Connect provider; keys can be bound to principals."""

import concurrent.futures
import re
import socket
import urllib.error
import urllib.request

import pytest
from cluster import UNHURRIED, Cluster, ctl_binary
from identity_provider import IdentityProvider
from sessions import keep, literals, prompt, session
from terminal import Terminal
from waiting import until
from workstation import Workstation, finish

pytestmark = pytest.mark.timeout(600)

AUDIENCE = "chronik-admin"
OPERATOR = {"email": "ann@example.com", "email_verified": True, "groups": ["ops"]}
GRANTS = [
    {"claim": "sub", "value": "ci", "role": "read"},
    {"claim": "groups", "value": "ops", "role": "operator"},
    {"claim": "groups", "value": "staff", "role": "read", "principal_claim": "login"},
]


def settings(provider):
    keys = f"{provider.issuer}/jwks"
    oidc = {"issuer": provider.issuer, "audience": AUDIENCE, "jwks_endpoint_url": keys, "name_claim": "email", "grants": GRANTS}
    return UNHURRIED | {"oidc": oidc, "metrics_require_key": True}


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    running = IdentityProvider(tmp_path_factory.mktemp("provider") / "log")
    yield running
    running.close()


@pytest.fixture(autouse=True)
def usual_provider(provider):
    provider.set(seconds=600, silent=False, refreshes=0, revocations=0)


@pytest.fixture(scope="module")
def cluster(provider):
    acl = {"enabled": True, "super_users": ["User:root"]}
    with Cluster(2, settings=settings(provider) | {"acl": acl}, threads=2) as running:
        yield running


class Desk(Workstation):
    def __init__(self, home, node, provider):
        super().__init__(home, node.at("admin"))
        self.provider = provider

    def log_in(self, subject, claims, audience=AUDIENCE):
        flags = ["--issuer", self.provider.issuer, "--client-id", "chronikctl", "--resource", f"urn:{audience}"]
        return self.log_in_with(lambda _, code: self.provider.decide(code, subject, claims), *flags)

    def log_in_with_short_tokens(self, subject):
        """Only the refreshed tokens are short-lived, so that the first does not expire before the login has tried it."""
        assert self.log_in(subject, OPERATOR)[0] == 0
        self.provider.set(seconds=2)
        self.expire_token()


@pytest.fixture
def desk(tmp_path, cluster, provider):
    return Desk(tmp_path, cluster.node(1), provider)


def get(node, path, secret=None):
    headers = {"Authorization": f"Bearer {secret}"} if secret else {}
    return urllib.request.urlopen(urllib.request.Request(f"http://{node.at('admin')}{path}", headers=headers), timeout=60)


def status(node, path, secret=None):
    try:
        with get(node, path, secret) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code


def test_a_person_logs_in_is_named_in_the_audit_log_and_logs_out(cluster, provider, desk):
    assert desk.log_in("u-17", OPERATOR) == (0, 'Logged in to context "prod".\n')
    assert desk.file.stat().st_mode & 0o777 == 0o600
    desk.ok("topic", "create", "audited", "--partitions", "2")
    code, output = desk.run("key", "list")
    assert code == 4 and 'the token of "ann@example.com" has the role operator' in output, output

    def entries():
        return [entry for entry in cluster.node(2).admin("/admin/v1/audit")["entries"] if entry["object"] == "topic audited"]

    (entry,) = until(entries, "the audit log has the change", 60)
    assert (entry["key_id"], entry["key_name"]) == ("oidc:u-17", "ann@example.com")
    log = cluster.node(1).log.read_text()
    assert 'person="ann@example.com"' in log and desk.tokens()["access"] not in log

    with socket.create_server(("127.0.0.1", 0)) as other:
        code, output = desk.run("--context", "prod", "node", "list", "--admin", f"127.0.0.1:{other.getsockname()[1]}")
        assert code == 4 and "its token is not sent there" in output, output
        other.setblocking(False)
        with pytest.raises(BlockingIOError):
            other.accept()

    copy = desk.file.read_text()
    assert desk.ok("context", "logout") == 'Logged out of context "prod".\n'
    code, output = desk.run("node", "list")
    assert code == 4 and "you are not logged in; run chronikctl context login" in output, output
    desk.file.touch(0o600)
    desk.file.write_text(re.sub(r'(_at_ms": )\d+', r"\g<1>0", copy))
    code, output = desk.run("node", "list")
    assert code == 4 and "invalid_grant" in output, output

    desk.file.touch(0o600)
    desk.file.write_text(re.sub(r'("revocation_endpoint": )"[^"]*"', r"\1null", copy))
    code, output = desk.run("context", "logout")
    assert code == 10 and "not revoked" in output and not desk.file.exists(), output


def test_a_second_login_revokes_the_first(desk):
    assert desk.log_in("u-22", OPERATOR)[0] == 0
    first = desk.file.read_text()
    assert desk.log_in("u-22", OPERATOR)[0] == 0
    desk.expire_token()
    desk.ok("node", "list")
    desk.file.write_text(first)
    desk.expire_token()
    code, output = desk.run("node", "list")
    assert code == 4 and "invalid_grant" in output, output


@session("context login", "context logout")
def test_a_login_and_a_logout_at_a_terminal(tmp_path, cluster, provider):
    with prompt(cluster, tmp_path, 200, 40, CHRONIK_ADMIN_URL="", CHRONIK_ADMIN_API_KEY="", XDG_CONFIG_HOME="") as terminal:
        terminal.run(f"chronikctl context add prod --admin {cluster.nodes[0].at('admin')}")
        terminal.begin(f"chronikctl context login --issuer {provider.issuer} --client-id chronikctl --resource urn:{AUDIENCE}")
        code = until(lambda: re.search(r"confirm the code (\w{4}-\w{4})", terminal.history()), terminal.history)[1]
        provider.decide(code, "u-2", OPERATOR)
        known = literals(cluster, tmp_path)

        def shown(shot):
            return shot.replace(provider.issuer, "<issuer>").replace(code, "<code>")

        keep("context login", [shown(terminal.shot())], known)
        keep("context logout", [shown(terminal.run("chronikctl context logout")) for _ in range(2)], known)


def test_a_login_without_a_grant_or_approval_opens_nothing(tmp_path, cluster, provider):
    cases = [
        ({"groups": ["guests"]}, AUDIENCE, 'groups is ["guests"]'),
        ({"groups": ["staff"], "login": "root"}, AUDIENCE, 'privileged principal "User:root"'),
        (OPERATOR, "kafka", "another audience"),
        (None, AUDIENCE, "access_denied"),
    ]

    def check(index):
        claims, audience, cause = cases[index]
        desk = Desk(tmp_path / str(index), cluster.node(1), provider)
        code, output = desk.log_in(f"guest-{index}", claims, audience)
        assert code == 4 and cause in output, output
        assert not desk.file.exists() and desk.run("node", "list")[0] == 4

    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        list(pool.map(check, range(len(cases))))


def test_commands_and_streams_continue_across_refreshes(cluster, provider, desk):
    desk.log_in_with_short_tokens("u-18")
    path = desk.home / "events"
    with path.open("w") as output:
        follower = desk.start("events", "--follow", output=output)
    try:
        # Only the follower refreshes here, each time that the node has ended its stream.
        refreshes = provider.set()["refreshes"]
        until(lambda: provider.set()["refreshes"] >= refreshes + 2, lambda: f"it refreshes: {path.read_text()}", 120, 0.2)
        commands = [desk.start("topic", "create", f"refreshed-{n}") for n in range(4)]
        results = [finish(command) for command in commands]
        assert [code for code, _ in results] == [0] * 4, results
        until(lambda: all(f"refreshed-{n}" in path.read_text() for n in range(4)), path.read_text, 120)
        assert follower.poll() is None and "No update" not in path.read_text(), path.read_text()
    finally:
        follower.kill()
        follower.wait()
    assert provider.set()["revocations"] == 0, "no refresh token was spent twice"


@pytest.mark.slow
def test_top_continues_across_refreshes(provider, desk):
    desk.log_in_with_short_tokens("u-21")
    with Terminal([ctl_binary(), "top", "--view", "topics"], desk.environment | {"LANG": "C.UTF-8"}) as terminal:
        until(lambda: provider.set()["refreshes"] >= 3, terminal.screen, 120, 0.2)
        desk.ok("topic", "create", "a-late-topic")
        terminal.wait("a-late-topic", seconds=60)


def test_ci_passes_a_token_and_its_expiry_ends_a_dashboard(cluster, provider, desk):
    token, file = provider.ci_token(AUDIENCE), desk.home / "token"
    file.write_text(token + "\n")
    desk.ok("node", "list", CHRONIK_ADMIN_TOKEN=token)
    desk.ok("node", "list", CHRONIK_ADMIN_TOKEN_FILE=str(file))
    for wrong, exit_code, cause in [(provider.ci_token("kafka"), 4, "another audience"), ("k1.secret", 2, "not a JWT")]:
        code, output = desk.run("node", "list", CHRONIK_ADMIN_TOKEN=wrong)
        assert code == exit_code and cause in output and wrong not in output, output

    provider.set(seconds=2)
    token = provider.ci_token(AUDIENCE)
    with get(cluster.node(1), "/admin/v1/watch", token) as stream:
        assert b"event: snapshot" in stream.read()
    assert status(cluster.node(1), "/admin/v1/nodes", token) == 401


def test_a_bound_key_is_listed_and_protected_metrics_need_a_key(cluster):
    node = cluster.node(1)
    bound = node.ctl("key", "create", "team-a", "--role", "read", "--principal", "User:team-a", "-o", "name")
    assert bound.returncode == 0, bound.stderr
    assert re.search(r"read +team-a +User:team-a", node.ctl("key", "list").stdout)
    assert status(node, "/admin/v1/nodes", bound.stdout.strip()) == 200
    reader = node.post("/admin/v1/keys", name="prometheus", role="read")["secret"]
    assert [status(node, "/metrics", secret) for secret in (None, "wrong", reader)] == [401, 401, 200]


def test_a_login_survives_the_rotation_of_the_signing_key(cluster, provider, desk):
    assert desk.log_in("u-19", OPERATOR)[0] == 0
    old = desk.tokens()["access"]
    provider.rotate_key()
    desk.ok("node", "list", CHRONIK_ADMIN_TOKEN=provider.ci_token(AUDIENCE))
    assert status(cluster.node(1), "/admin/v1/nodes", old) in (401, 503), "the node has dropped the old key"
    desk.ok("topic", "create", "rotated")
    assert desk.tokens()["access"] != old


@pytest.mark.slow
def test_keys_work_while_the_provider_is_down_and_a_binding_never_outlives_its_acls(provider):
    token = provider.ci_token(AUDIENCE)
    provider.set(silent=True)
    with Cluster(1, settings=settings(provider) | {"acl": {"enabled": True}}, threads=2) as alone:
        node = alone.node(1)
        bound = node.post("/admin/v1/keys", name="a", role="admin", principal="User:a")["secret"]
        assert [status(node, "/admin/v1/nodes", secret) for secret in (bound, token)] == [200, 503]
        provider.set(silent=False)
        until(lambda: status(node, "/admin/v1/nodes", token) == 200, "the node has fetched the keys", 90, 0.5)

        node.kill()
        node.settings["acl"] = {"enabled": False}
        node.write_config(alone.nodes)
        alone.start()
        assert status(node, "/admin/v1/nodes", bound) == 403
        assert "User:a" in node.ctl("key", "list").stdout
        refused = node.ctl("key", "create", "b", "--role", "read", "--principal", "User:b")
        assert refused.returncode == 1 and "does not apply ACLs" in refused.stderr, refused.stderr
