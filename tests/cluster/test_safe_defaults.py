"""By default a node exposes no secret, trusts only CAs, and creates no misspelt topic for clients that log in."""

import os
import ssl
import subprocess

import checker
import cluster as clusters
import pytest
import s3
import security
from confluent_kafka import KafkaError, Producer
from waiting import until

SECONDS = 60
INVALID_CONFIGURATION = 2
# A node with this setting neither opens its data nor serves.
SECRET = """maintenance_node = 1
object_store = { backend = "s3", bucket = "b", endpoint = "http://127.0.0.1:1", access_key = "a", secret_key = "s" }"""


def first_lines(command):
    """The exit code, or None if the node has accepted its configuration, and what it has printed until then."""
    environment = {"PATH": os.environ["PATH"]}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as node:
        said = ""
        for line in node.stdout:
            said += line
            if "maintenance_node names this node" in line:
                node.kill()
                return None, said
        return node.wait(SECONDS), said


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        (SECRET, "chmod o-r"),
        ('maintenance_node = 1\nlisteners = [{ name = "a", bind = "0.0.0.0:1", sasl = ["PLAIN"] }]', "insecure = true"),
        ('maintenance_node = 1\nbind.raft = "0.0.0.0:1"\nacl.enabled = true', "chronikctl cert create"),
    ],
    ids=["file", "listener", "nodes"],
)
def test_a_node_that_would_expose_a_secret_does_not_start(tmp_path, text, remedy):
    config = tmp_path / "node.toml"
    config.write_text(text)
    config.chmod(0o644)
    code, said = first_lines([clusters.server_binary(), "start", "--config", config])
    assert code == INVALID_CONFIGURATION and remedy in said, said


@pytest.mark.parametrize(("mode", "expected"), [(0o640, None), (0o644, INVALID_CONFIGURATION)])
def test_a_node_does_not_start_if_all_users_can_read_the_password_of_a_link(tmp_path, mode, expected):
    config, credentials = tmp_path / "node.toml", tmp_path / "links.toml"
    config.write_text(f'maintenance_node = 1\nlink_credentials_file = "{credentials}"')
    credentials.write_text('old = { password = "hunter2" }')
    credentials.chmod(mode)
    code, said = first_lines([clusters.server_binary(), "start", "--config", config])
    assert code == expected and "hunter2" not in said, said


@pytest.mark.skipif(os.geteuid() != 0, reason="it needs a mount namespace")
@pytest.mark.parametrize(("access", "expected"), [("ro", None), ("rw", INVALID_CONFIGURATION)])
def test_a_secret_volume_of_kubernetes_may_have_its_default_mode(tmp_path, access, expected):
    mount = f'mount -t tmpfs secret "$1" && umask 022 && echo "$2" > "$1/node.toml" && mount -o remount,{access} "$1"'
    script = f'{mount} && exec "$0" start --config "$1/node.toml"'
    code, said = first_lines(["unshare", "--mount", "sh", "-c", script, clusters.server_binary(), tmp_path, SECRET])
    assert code == expected, said


def archiving(store, **variables):
    """A single node with these variables."""

    class Node(clusters.Node):
        def environment(self):
            return super().environment() | variables

    return clusters.Cluster(1, Node, clusters.merged(clusters.UNHURRIED, store.settings))


def serving_tls(authority):
    authority.certify("store")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(authority.directory / "store.pem", authority.directory / "store.key")
    return s3.Store(tls=context)


def test_a_store_is_trusted_through_a_ca_of_the_system_and_gets_no_session_token(tmp_path, topic):
    authority, tokens = security.Authority(tmp_path / "tls"), []

    class Handler(s3.Handler):
        def parse_request(self):
            is_parsed = super().parse_request()
            tokens.append(self.headers.get("x-amz-security-token"))
            return is_parsed

    store = serving_tls(authority)
    store.handler = Handler
    with store, archiving(store, SSL_CERT_FILE=authority.file, AWS_SESSION_TOKEN="of-aws") as cluster:
        checker.create(cluster, topic, 1, 1)
        until(lambda: store.uploads, "the store has an object", SECONDS)
    assert set(tokens) == {None}


def test_a_certificate_of_the_system_that_is_no_ca_issues_none_for_a_store(tmp_path, topic):
    authority = security.Authority(tmp_path / "tls")
    own = ["-subj", "/CN=a host", "-addext", "basicConstraints=CA:FALSE", "-keyout", "ca.key", "-out", "ca.pem"]
    authority.openssl("req", "-x509", *authority.new_key, *own)
    with serving_tls(authority) as store, archiving(store, SSL_CERT_FILE=authority.file) as cluster:
        checker.create(cluster, topic, 1, 1)

        def status():
            done = cluster.nodes[0].ctl("backup", "status")
            return done.stdout + done.stderr

        until(lambda: "EndEntityUsedAsCa" in status(), status, SECONDS)
        assert not store.objects


@pytest.mark.parametrize(("created_at", "is_unknown"), [("20", True), ("19", False)])
def test_only_a_new_cluster_with_a_login_creates_no_topics_automatically(created_at, is_unknown):
    class Node(clusters.Node):
        level = created_at

        def environment(self):
            return super().environment() | {"CHRONIK_NEWEST_FEATURE_LEVEL": self.level}

    settings = {"listeners": [{"name": "default", "sasl": ["SCRAM-SHA-512"]}], "feature_level_after_ms": 0}
    with clusters.Cluster(1, Node, clusters.UNHURRIED | settings | {"acl": {"enabled": False}}) as cluster:
        (node,) = cluster.nodes
        node.stop()
        node.level = "20"
        cluster.start()
        until(lambda: node.admin("/admin/status")["feature_level"] == 20, "the level is the newest", SECONDS)
        password = node.ctl("user", "create", "alice", "-o", "name").stdout.strip()
        login = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "alice", "sasl.password": password}
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "security.protocol": "SASL_PLAINTEXT"} | login)
        error = producer.list_topics("ordres", SECONDS).topics["ordres"].error
        assert (error is not None and error.code() == KafkaError.UNKNOWN_TOPIC_OR_PART) == is_unknown, error
