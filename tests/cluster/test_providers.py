"""One cluster accepts the tokens of several issuers: mocks of Entra ID, Okta, GitHub Actions, Kubernetes and a plain one."""

import contextlib
import json
import signal
import socket
import subprocess
import threading
import types

import pytest
from cluster import UNHURRIED, Cluster
from mock_providers import AUDIENCE, Entra, EntraVersion1, GitHubActions, Kubernetes, MockProvider, Okta, OktaOrg
from waiting import until
from workstation import Workstation, finish

pytestmark = pytest.mark.timeout(600)

KINDS = {
    "plain": MockProvider,
    "entra": Entra,
    "entra1": EntraVersion1,
    "okta": Okta,
    "org": OktaOrg,
    "github": GitHubActions,
    "kubernetes": Kubernetes,
}
LOGGED_IN = 'Logged in to context "prod".'


def grant(claim, value, role="operator", **more):
    return {"claim": claim, "value": value, "role": role} | more


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    directory = tmp_path_factory.mktemp("providers")
    with contextlib.ExitStack() as stack:
        yield {name: stack.enter_context(contextlib.closing(kind(directory / name))) for name, kind in KINDS.items()}


@pytest.fixture(scope="module")
def node(running):
    mocks = types.SimpleNamespace(**running)
    operators, teams = grant("groups", "ops"), grant("groups", "teams", principal_claim="team")
    issuers = [
        mocks.plain.settings(operators, teams, grant("scope", "chronik.read", "read")),
        mocks.entra.settings(grant("roles", "Chronik.Operator"), operators, name="entra", name_claim="preferred_username"),
        mocks.entra1.settings(operators, name="entra1"),
        mocks.okta.settings(operators, teams, name="okta"),
        mocks.org.settings(operators, name="org", audience=mocks.org.issuer),
        mocks.github.settings(grant("sub", GitHubActions.SUBJECT), name="github"),
        mocks.kubernetes.settings(
            grant("kubernetes.io.namespace", "deploy"), name="k8s", jwks_endpoint_url=mocks.kubernetes.signer.file.as_uri()
        ),
    ]
    # Its file has no key id, unlike the tokens.
    mocks.kubernetes.signer.file.write_text(json.dumps(mocks.kubernetes.respond("keys", {}, {})[1]))
    with Cluster(1, settings=UNHURRIED | {"oidc": issuers, "acl": {"enabled": True}}, threads=2) as cluster:
        assert {agent.partition("/")[0] for agent in until(lambda: mocks.plain.user_agents, "the keys are fetched")} == {
            "chronik"
        }
        yield cluster.node(1)


@pytest.fixture
def mocks(running, node):
    for provider in running.values():
        provider.reset()
    return types.SimpleNamespace(**running)


@pytest.fixture
def desk(tmp_path, node):
    return Workstation(tmp_path, node.at("admin"))


def log_in(desk, provider, *flags, **variables):
    return desk.run("context", "login", "--issuer", provider.issuer, "--client-id", "chronikctl", *flags, **variables)


def assert_fails(result, exit_code, *parts):
    code, output = result
    assert code == exit_code and LOGGED_IN not in output and all(part in output for part in parts), result


def assert_logs_in(result):
    assert result[0] == 0 and LOGGED_IN in result[1], result


def assert_refreshes(desk):
    old = desk.tokens()
    desk.expire_token()
    desk.ok("node", "list")
    assert desk.tokens()["refresh"] != old["refresh"]


def author(node, topic):
    def entries():
        return [entry for entry in node.admin("/admin/v1/audit")["entries"] if entry["object"] == f"topic {topic}"]

    (entry,) = until(entries, "the audit log has the change", 60)
    return entry["key_id"], entry["key_name"]


def test_entra_needs_the_scope_of_the_api_and_tokens_of_version_2(node, mocks, desk):
    entra = mocks.entra
    old_issuer = f"{entra.origin}/sts/{Entra.TENANT}/"
    assert_fails(log_in(desk, entra), 4, f'iss is "{old_issuer}"', f'"{entra.issuer}"', "--scope")
    assert not desk.file.exists()

    entra.more_claims = {"iss": entra.issuer}
    assert_fails(log_in(desk, entra), 4, f'aud is "{Entra.GRAPH}", expected "{entra.audience}"')

    entra.more_claims = {
        "roles": None,
        "_claim_names": {"groups": "src1"},
        "_claim_sources": {"src1": {"endpoint": entra.origin}},
    }
    assert_fails(
        desk.run("context", "login", "--scope", f"{entra.scope},offline_access"), 4, 'left the claim "groups" out', "app roles"
    )

    entra.more_claims = {}
    assert_logs_in(desk.run("context", "login"))
    assert_refreshes(desk)
    desk.ok("topic", "create", "of-entra")
    assert author(node, "of-entra") == ("oidc@entra:kQ3v8XbT1mZr", "entra:ann@example.com")
    assert_fails(desk.run("context", "logout"), 10, "does not offer revocation")


def test_the_endpoints_of_version_1_of_entra_work(mocks, desk):
    assert_logs_in(log_in(desk, mocks.entra1))
    assert_refreshes(desk)


def test_a_custom_server_of_okta_works(mocks, desk):
    assert_logs_in(log_in(desk, mocks.okta))
    assert_refreshes(desk)
    desk.ok("context", "logout")
    assert not mocks.okta.refresh_tokens
    assert {agent.partition("/")[0] for agent in mocks.okta.user_agents} == {"chronik"}


def test_a_login_file_of_version_2_6_works(mocks, desk):
    assert_logs_in(log_in(desk, mocks.plain))
    stored = json.loads(desk.file.read_text())
    del stored["endpoints"]["token_endpoint_auth_methods_supported"]
    assert stored["provider"].keys() == {"issuer", "client_id"}, "version 2.6 rejects further fields"
    desk.file.write_text(json.dumps(stored))
    assert_refreshes(desk)
    desk.ok("context", "logout")


def test_a_key_that_is_never_published_is_no_passing_fault(mocks, desk):
    verdict = "not signed by any key that its issuer publishes"
    assert_fails(log_in(desk, mocks.org), 4, verdict)
    assert not desk.file.exists() and not mocks.org.refresh_tokens

    # Version 2.6 stored such logins.
    mocks.org.more_header = {"kid": "current"}
    assert_logs_in(log_in(desk, mocks.org))
    mocks.org.more_header = {}
    desk.expire_token()
    assert_fails(desk.run("topic", "list"), 4, verdict)


def test_jobs_of_github_and_kubernetes_work_beside_people(node, mocks, desk):
    desk.ok("topic", "create", "of-github", CHRONIK_ADMIN_TOKEN=mocks.github.token())
    assert author(node, "of-github") == (f"oidc@github:{GitHubActions.SUBJECT}", f"github:{GitHubActions.SUBJECT}")
    fork = "repo:other/platform:ref:refs/heads/main"
    code, output = desk.run("node", "list", CHRONIK_ADMIN_TOKEN=mocks.github.token(sub=fork))
    assert code == 4 and f'sub is "{fork}"' in output and GitHubActions.SUBJECT not in output, output

    desk.ok("node", "list", CHRONIK_ADMIN_TOKEN_FILE=str(desk.secret_file(mocks.kubernetes.token())))
    foreign = mocks.kubernetes.token(**{"kubernetes.io": {"namespace": "games"}})
    assert_fails(desk.run("node", "list", CHRONIK_ADMIN_TOKEN=foreign), 4, 'kubernetes.io.namespace is "games"')


def test_issuers_share_no_grants_keys_or_subjects(node, mocks, desk):
    assert_fails(
        desk.run("node", "list", CHRONIK_ADMIN_TOKEN=mocks.github.token(sub="ann", groups=["ops"])), 4, "no grant matches"
    )
    forged = mocks.github.token(iss=mocks.plain.issuer, groups=["ops"])
    assert_fails(desk.run("node", "list", CHRONIK_ADMIN_TOKEN=forged), 4, "not signed by any key")

    subjects = [(mocks.plain, "ann"), (mocks.okta, "ann"), (mocks.plain, "okta:ann"), (mocks.plain, "@okta:ann")]
    for index, (provider, subject) in enumerate(subjects):
        desk.ok("topic", "create", f"same-{index}", CHRONIK_ADMIN_TOKEN=provider.token(sub=subject))
    assert len({author(node, f"same-{index}")[0] for index in range(len(subjects))}) == len(subjects)


def test_a_principal_from_a_claim_belongs_to_its_issuer(node, mocks, desk):
    allowed = node.ctl("acl", "create", "--principal", "User:okta:shop", "--operation", "all", "--topic", "carts")
    assert allowed.returncode == 0, allowed.stderr

    def create(provider, team):
        return desk.run("topic", "create", "carts", CHRONIK_ADMIN_TOKEN=provider.token(groups=["teams"], team=team))

    assert_fails(create(mocks.plain, "shop"), 4, "User:shop")
    assert_fails(create(mocks.plain, "okta:shop"), 4, "belongs to another issuer")
    assert create(mocks.okta, "shop")[0] == 0


def test_a_grant_matches_one_scope_and_only_access_tokens(mocks, desk):
    desk.ok("node", "list", CHRONIK_ADMIN_TOKEN=mocks.plain.token(groups=None, scope="openid chronik.read"))
    mocks.plain.more_header = {"typ": "logout+jwt"}
    assert_fails(desk.run("node", "list", CHRONIK_ADMIN_TOKEN=mocks.plain.token()), 4, 'typ is "logout+jwt"')


def test_a_token_may_list_a_thousand_groups(mocks, desk):
    def groups(count):
        return {"groups": [f"{index:036}" for index in range(count)] + ["ops"]}

    mocks.plain.more_claims = groups(1000)
    assert_logs_in(log_in(desk, mocks.plain))
    desk.ok("topic", "list")
    mocks.plain.more_claims = groups(1200)
    assert_fails(log_in(desk, mocks.plain), 4, "nodes accept 61440", "fewer groups")


def test_a_login_needs_the_cluster_to_accept_its_own_token(tmp_path, mocks, desk):
    valid = mocks.plain.token()
    mocks.plain.more_claims = {"aud": "account"}
    assert_fails(log_in(desk, mocks.plain, CHRONIK_ADMIN_TOKEN=valid), 4, f'aud is "account", expected "{AUDIENCE}"')

    mocks.plain.reset()
    mocks.plain.before_tokens = lambda: (200, mocks.plain.tokens() | {"access_token": "opaque"})
    assert_fails(log_in(desk, mocks.plain), 4, "it is not a JWT")

    mocks.plain.before_tokens = lambda: None
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        offline = Workstation(tmp_path / "offline", f"127.0.0.1:{closed.getsockname()[1]}")
        assert_fails(log_in(offline, mocks.plain), 3, "no node responds", "not logged in")
    assert not offline.file.exists() and not desk.file.exists() and not mocks.plain.refresh_tokens


def test_the_limit_of_a_proxy_on_headers_is_named(tmp_path, mocks):
    with contextlib.closing(MockProvider(tmp_path / "proxy")) as proxy:
        proxy.respond = lambda *_: (431, {})
        assert_fails(log_in(Workstation(tmp_path, proxy.origin), mocks.plain), 1, "headers of the request are too large")


def test_a_failing_token_endpoint_is_reported_as_such(mocks, desk):
    mocks.plain.before_tokens = lambda: (500, {"error": "server_error", "error_description": "no database\x1b[2J"})
    result = log_in(desk, mocks.plain)
    assert_fails(result, 1, "HTTP status 500", "no database")
    assert "in time" not in result[1] and "\x1b" not in result[1]


@pytest.mark.parametrize("method", ["client_secret_basic", "client_secret_post"])
def test_a_client_may_need_a_secret_and_pkce(mocks, desk, method):
    provider, secret = mocks.plain, "a+b c:d%"
    provider.secret, provider.secret_method, provider.requires_pkce = secret, method, True
    assert_fails(log_in(desk, provider), 4, "invalid_client", "--client-secret-file")
    file = desk.secret_file(secret)
    file.chmod(0o644)
    assert_fails(log_in(desk, provider, "--client-secret-file", file), 2, "all users can read it")
    file.chmod(0o600)
    assert_logs_in(log_in(desk, provider, "--client-secret-file", file))

    # A login that does not get as far as its code leaves the earlier one.
    assert_fails(log_in(desk, provider), 4, "invalid_client")
    assert_refreshes(desk)
    stored = [path.read_text() for path in (desk.home / ".config").rglob("*") if path.is_file()]
    assert not any(secret in text for text in [*stored, desk.ok("context", "show"), desk.ok("context", "show", "-o", "json")])
    desk.ok("context", "logout")
    assert not provider.refresh_tokens


@contextlib.contextmanager
def held_refresh(provider):
    """The provider spends the refresh token at once, and responds after the block. Yields the event of the request."""
    requested, released = threading.Event(), threading.Event()

    def hold():
        requested.set()
        released.wait(60)

    provider.before_tokens = hold
    try:
        yield requested
    finally:
        released.set()


def test_a_signal_during_a_refresh_does_not_lose_the_login(mocks, desk):
    assert_logs_in(log_in(desk, mocks.plain))
    desk.expire_token()
    with held_refresh(mocks.plain) as requested:
        command = desk.start("topic", "create", "interrupted")
        assert requested.wait(60)
        command.send_signal(signal.SIGTERM)
        # An interrupted command without a refresh ends within a second.
        with pytest.raises(subprocess.TimeoutExpired):
            command.wait(2)
    assert finish(command)[0] in (-signal.SIGTERM, 128 + signal.SIGTERM)
    assert_refreshes(desk)
    assert "interrupted" not in desk.ok("topic", "list"), "no change is sent after a signal"


def test_completion_refreshes_the_token_even_if_it_cannot_wait_for_it(mocks, desk):
    assert_logs_in(log_in(desk, mocks.plain))
    desk.ok("topic", "create", "completed")

    def candidates():
        return desk.ok("--", "chronikctl", "topic", "describe", "compl", COMPLETE="fish")

    desk.expire_token()
    with held_refresh(mocks.plain) as requested:
        assert "completed" not in candidates()
        assert requested.wait(60)
    until(lambda: desk.tokens()["refresh_at_ms"], "the new token is stored", 60)
    desk.expire_token()
    until(lambda: "completed" in candidates(), "the topic is offered", 60)
