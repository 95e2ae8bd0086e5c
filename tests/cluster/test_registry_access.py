"""The schema registry's port has the TLS, the logins and the ACLs of its Kafka listener."""

import base64
import http.client
import json
import ssl
import urllib.error

import cluster as clusters
import pytest
import security
from builtin_registry import RegistryClient, RegistryNode, avro_record
from teams import Caller, acl
from waiting import until

ACLS = {"acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]}}
ORDER = {"schema": json.dumps(avro_record("Order", "id"))}


class GuardedRegistryNode(RegistryNode, security.GuardedNode):
    services = (*security.GuardedNode.services, "schema_registry")


def running(listener):
    return clusters.Cluster(1, GuardedRegistryNode, ACLS | {"schema_registry": {"listener": listener}})


@pytest.fixture(scope="module")
def node():
    with running(security.SECURE) as cluster:
        yield cluster.nodes[0]


def client(node, authorization=None, certificate=None):
    context = ssl.create_default_context(cafile=node.authority.file)
    if certificate:
        context.load_cert_chain(f"{certificate}.pem", f"{certificate}.key")
    return RegistryClient(f"https://{node.at('schema_registry')}", authorization, context)


def basic(node, name, password):
    return client(node, "Basic " + base64.b64encode(f"{name}:{password}".encode()).decode())


def user(node, name, *operations):
    """Creates a user with these rights to the topics that begin with its name, and returns its client."""
    admin = Caller(node)
    admin.must("POST", "acls", {"acls": [acl(f"User:{name}", operation, "topic", name) for operation in operations]})
    return basic(node, name, admin.must("POST", "users", {"name": name})["password"])


def test_a_request_needs_tls_and_a_valid_login(node):
    alice = user(node, "alice", "describe")
    assert alice.request("GET", "/subjects") == (200, [])
    with pytest.raises((OSError, http.client.BadStatusLine)):
        node.registry.request("GET", "/subjects")
    expired, foreign = node.issuer.token("alice", seconds=-600), node.issuer.token("alice", audience="other")
    for caller in [client(node), *(client(node, it) for it in ("Basic !", f"Bearer {expired}", f"Bearer {foreign}"))]:
        assert caller.request("GET", "/subjects")[0] == 401
    assert basic(node, "alice", "wrong").request("GET", "/subjects") == basic(node, "unknown", "wrong").request(
        "GET", "/subjects"
    )
    assert basic(node, "alice", "wrong").request("GET", "/subjects")[0] == 401
    assert client(node, f"Bearer {node.issuer.token('alice')}").request("GET", "/subjects")[0] == 200

    Caller(node).must("DELETE", "users/alice")
    assert alice.request("GET", "/subjects")[0] == 401


def test_a_subject_has_the_acls_of_its_topic(node):
    owner, writer = user(node, "owner", "all"), user(node, "writer", "write")
    hidden = owner.call("POST", "/subjects/owner.orders-value/versions", {"schema": json.dumps(avro_record("Secret", "id"))})
    writer.call("POST", "/subjects/writer.orders-value/versions", ORDER)
    assert writer.get("/subjects") == ["writer.orders-value"]
    assert "Secret" not in json.dumps(writer.get("/schemas"))
    for path in [f"/schemas/ids/{hidden['id']}", f"/schemas/guids/{hidden['guid']}", f"/schemas/ids/{hidden['id']}/subjects"]:
        assert writer.request("GET", path)[0] == 404, path
    reference = {"schema": '"Secret"', "references": [{"name": "Secret", "subject": "owner.orders-value", "version": 1}]}
    for request in [
        ("GET", "/subjects/owner.orders-value/versions/1"),
        ("GET", "/subjects/owner.missing-value/versions/1"),
        ("POST", "/subjects/owner.orders-value/versions", ORDER),
        ("POST", "/subjects/writer.copy-value/versions", reference),
        ("DELETE", "/subjects/writer.orders-value"),
        ("PUT", "/config/writer.orders-value", {"compatibility": "NONE"}),
    ]:
        assert writer.request(*request)[0] == 403, request
    assert owner.request("PUT", "/config", {"compatibility": "NONE"})[0] == 403

    def authors():
        return [json.dumps(it) for it in Caller(node).get("audit?object=writer.orders-value")["entries"] if it["result"] == "ok"]

    assert "User:writer" in until(authors, "the registration is in the audit log")[0]


def test_a_key_has_no_more_than_its_role(node):
    admin = Caller(node)
    secret = admin.must("POST", "keys", {"name": "tool", "role": "read"})["secret"]
    key_id, _, password = secret.partition(".")
    admin.must("POST", "acls", {"acls": [acl(f"User:{key_id}", "all", "topic", "tool")]})
    reader = basic(node, key_id, password)
    assert reader.request("GET", "/subjects") == (200, [])
    assert reader.request("POST", "/subjects/tool-value/versions", ORDER)[0] == 403


def test_a_certificate_names_the_principal():
    with running(security.CERTIFIED) as cluster:
        (node,) = cluster.nodes
        node.authority.certify("carol", "people")
        Caller(node).must("POST", "acls", {"acls": [acl("User:carol", "write", "topic", "carol")]})
        carol = client(node, certificate=node.authority.directory / "carol")
        assert carol.request("POST", "/subjects/carol-value/versions", ORDER)[0] == 200
        assert carol.request("POST", "/subjects/other-value/versions", ORDER)[0] == 403
        with pytest.raises((ssl.SSLError, ConnectionError, urllib.error.URLError)):
            client(node).request("GET", "/subjects")
