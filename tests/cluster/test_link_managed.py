"""A link reads from managed services with credentials on the nodes, maps their principals, and leaves topics out."""

import itertools
import json
import subprocess

import cluster as clusters
import linking
import pytest
import security
from confluent_kafka.admin import AclBinding
from linking import SECONDS, Link, ctl, done, producer_of, send, values
from managed_source import Gateway, TokenEndpoint, msk_identity, serving
from node import Node, Refused
from waiting import until

pytestmark = pytest.mark.timeout(300)
SECRET = "hunter2 +:/%"
REGION = "eu-west-1"
IAM = {"mechanism": "AWS_MSK_IAM", "region": REGION, "access_key_id": "FIRST", "secret_access_key": {"env": "SOURCE_SECRET"}}

TRIAL = ("--credentials", "old", "--dry-run", *linking.ACCEPT_EXPOSURE)


class NodeWithCredentials(Node):
    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.settings = {"link_credentials_file": str(self.directory / "links.toml")}

    def environment(self):
        return super().environment() | {"SOURCE_SECRET": SECRET}


@pytest.fixture(scope="module")
def source():
    with clusters.Cluster(1, security.GuardedNode, linking.SETTINGS | linking.WITH_ACLS, threads=2) as cluster:
        yield linking.Source(cluster.nodes[0], cluster.start)


@pytest.fixture(scope="module")
def here():
    with clusters.Cluster(1, NodeWithCredentials, linking.SETTINGS | linking.WITH_ACLS, threads=2) as cluster:
        yield cluster


@pytest.fixture
def write_entry(source, here):
    def inline(value):
        is_table = isinstance(value, dict)
        return "{" + ", ".join(f"{key} = {inline(item)}" for key, item in value.items()) + "}" if is_table else json.dumps(value)

    def write(broker, entry):
        new = here.nodes[0].directory / "links.new"
        new.write_text("old = " + inline({"brokers": [broker], "ca": {"file": source.server.authority.file}} | entry))
        new.chmod(0o600)
        new.rename(new.with_suffix(".toml"))

    return write


def oauth(source, endpoint, path="token"):
    client = {"mechanism": "OAUTHBEARER", "client_id": "link", "client_secret": SECRET, "scope": "kafka read"}
    return client | {"token_url": f"https://{endpoint.address}/{path}", "token_ca": {"file": source.server.authority.file}}


def msk(source):
    secrets = {"FIRST": SECRET, "SECOND": "rotated"}
    return serving(Gateway(source.server.authority, source.bootstrap, lambda token, _: msk_identity(token, REGION, secrets)))


def refusal(here, bootstrap, credentials="old"):
    refused = here.nodes[0].ctl("link", "create", "refused", "--bootstrap", bootstrap, "--credentials", credentials)
    assert refused.returncode != 0 and "hunter2" not in refused.stdout + refused.stderr
    return " ".join(refused.stderr.split())


def filled(source, *topics):
    source.create(list(topics))
    for topic in topics:
        send(producer_of(source), topic, ["first"])


def test_msk_iam_keys_are_rotated_by_a_renewed_session_and_are_not_stored(source, here, write_entry, topic):
    filled(source, topic)
    with msk(source) as gateway:
        write_entry(gateway.address, IAM | {"secret_access_key": "wrong"})
        assert "Access denied" in refusal(here, gateway.address)
        write_entry(gateway.address, IAM)
        with Link(here, source, topic, "--credentials", "old", bootstrap=gateway.address) as link:
            assert link.created["link"]["security_protocol"] == "SASL_SSL"
            link.wait_copied(topic)
            (here.nodes[0].directory / "key").write_text("rotated\n")
            write_entry(
                gateway.address, IAM | {"access_key_id": "SECOND", "secret_access_key": {"file": "key"}, "session_token": "a+/="}
            )
            until(lambda: gateway.fetching == "SECOND", "the link fetches with the new key", SECONDS)
            send(producer_of(source), topic, ["second"])
            link.wait_copied(topic)
    assert subprocess.run(["grep", "-rls", "hunter2", here.nodes[0].directory], capture_output=True, check=False).stdout == b""


def test_oauth_tokens_are_renewed_and_come_with_their_extensions(source, here, write_entry, topic):
    filled(source, topic)
    authority, numbers, extensions = source.server.authority, itertools.count(1), {"logicalCluster": "lkc-1"}
    with (
        serving(TokenEndpoint(authority, ("link", SECRET), lambda: str(next(numbers)), 1)) as endpoint,
        serving(Gateway(authority, source.bootstrap, lambda token, sent: token if sent == extensions else None)) as gateway,
    ):
        write_entry(gateway.address, oauth(source, endpoint) | {"client_secret": "hunter2"})
        assert "401 Unauthorized: invalid_client" in refusal(here, gateway.address)
        write_entry(gateway.address, oauth(source, endpoint, "moved"))
        assert "307" in refusal(here, gateway.address) and not endpoint.scopes
        write_entry(gateway.address, oauth(source, endpoint) | {"extensions": extensions})
        with Link(here, source, topic, "--credentials", "old", bootstrap=gateway.address) as link:
            link.wait_copied(topic)
            issued = next(numbers)
            until(lambda: int(gateway.fetching) > issued, "the link fetches with a new token", SECONDS)
            assert set(endpoint.scopes) == {"kafka read"}


def test_a_secret_is_sent_unencoded_on_request(source, here, write_entry, topic):
    filled(source, topic)
    authority = source.server.authority
    with (
        serving(TokenEndpoint(authority, ("link", SECRET), lambda: "token", 600)) as endpoint,
        serving(Gateway(authority, source.bootstrap, lambda token, _: token)) as gateway,
    ):
        endpoint.decode = str
        write_entry(gateway.address, oauth(source, endpoint))
        assert "invalid_client" in refusal(here, gateway.address)
        write_entry(gateway.address, oauth(source, endpoint) | {"header_urlencode": False})
        tried = ctl(here, "link", "create", "tried", "--bootstrap", gateway.address, *TRIAL)
        assert topic in tried["topics"]


def test_a_real_broker_accepts_a_token_a_password_and_a_certificate_from_the_file(source, here, write_entry, topic):
    node = source.server
    source.create([topic])
    done(source.admin.create_acls([AclBinding("topic", topic, "literal", "User:reader", "*", "read", "allow")]))
    password = json.loads(node.ctl("user", "create", "reader", "-o", "json").stdout)["password"]
    node.authority.certify("reader", "people")
    files = {
        key: {"file": str(node.authority.directory / f"reader.{end}")} for key, end in (("certificate", "pem"), ("key", "key"))
    }
    with serving(TokenEndpoint(node.authority, ("link", SECRET), lambda: node.issuer.token("reader"), 600)) as endpoint:
        for listener, entry in (
            (security.SECURE, oauth(source, endpoint)),
            (security.SECURE, {"mechanism": "PLAIN", "user": "reader", "password": password}),
            (security.CERTIFIED, files),
        ):
            write_entry(node.at(listener), entry)
            tried = ctl(here, "link", "create", "tried", "--bootstrap", node.at(listener), *TRIAL)
            assert tried["topics"] == [topic]


def test_credentials_reach_only_the_brokers_that_their_entry_lists(source, here, write_entry, topic):
    filled(source, topic)
    with msk(source) as gateway, msk(source) as unlisted:
        write_entry(gateway.address, IAM)
        assert f"does not list {unlisted.address}" in refusal(here, f"{gateway.address},{unlisted.address}")
        assert "has no table" in refusal(here, gateway.address, "SOURCE_SECRET")
        request = {"name": "refused", "credentials": "old", "connection": {"bootstrap": [gateway.address]}}
        for fields, cause in (
            ({"connection": request["connection"] | {"tls": {"ca": "another"}}}, "cannot be combined"),
            ({"credentials": {"env": "SOURCE_SECRET"}}, "expected a string"),
            ({"dryrun": True}, "unknown field"),
        ):
            with pytest.raises(Refused, match=cause):
                here.nodes[0].post("/admin/v1/links", **(request | fields))
        gateway.advertised = unlisted.address
        with Link(here, source, topic, "--credentials", "old", bootstrap=gateway.address) as link:
            until(lambda: f"does not list {unlisted.address}" in str(link.describe()), lambda: str(link.describe()), SECONDS)
        assert unlisted.accepted == 0


def test_acls_are_copied_for_the_mapped_principal(source, here, topic):
    source.create([topic])
    done(source.admin.create_acls([AclBinding("topic", topic, "literal", "User:CN=a,O=b", "*", "read", "allow")]))
    with Link(here, source, topic, "--map-principal", "User:CN=a,O=b=User:billing") as link:
        assert link("describe")["principals"] == {"User:CN=a,O=b": "User:billing"}
        assert "User:CN=a,O=b becomes User:billing" in here.nodes[0].ctl("link", "describe", link.name).stdout
        copied = until(
            lambda: [acl for acl in ctl(here, "acl", "list")["acls"] if acl["name"] == topic], "the ACL is copied", SECONDS
        )
        assert [acl["principal"] for acl in copied] == ["User:billing"]


@pytest.mark.slow
def test_a_topic_that_is_excluded_later_is_neither_copied_nor_promoted_until_it_is_included(source, here, topic):
    scratch = f"{topic}-scratch"
    filled(source, topic, scratch)
    with Link(here, source, topic) as link:
        link.wait_copied(scratch)
        altered = link("alter", "--exclude", "*scratch")
        assert (altered["topics"], [entry["object"] for entry in altered["not_copied"]]) == ([topic], [f"topic {scratch}"])
        link.wait_not_copied(f"topic {scratch}")
        for name in (scratch, topic):
            send(producer_of(source), name, ["second"])
        link.wait_copied(topic)
        assert "excludes it" in str(ctl(here, "link", "promote", scratch, "--yes", codes=(linking.NOT_READY,))["blockers"])
        assert link.promote()["topics"] == [topic]
        assert values(here, scratch) == [(0, "first")]
        link("alter", "--exclude", "")
        link.wait_copied(scratch)
