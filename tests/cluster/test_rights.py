"""Rights end and apply everywhere: a key's role at the Kafka port, sessions, the metrics, and ACLs that are not enforced."""

import contextlib
import json
import subprocess

import cluster as clusters
import messages
import pytest
import wire
from cluster import until
from security import LOGIN, MECHANISMS, LoginNode

pytestmark = pytest.mark.timeout(300)

TOPIC_AUTHORIZATION_FAILED = 29
UNAUTHORIZED, NOT_ENFORCED = 4, 10


class PasswordNode(LoginNode):
    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.settings["listeners"][0]["sasl"] = list(MECHANISMS)


@pytest.fixture(scope="module")
def three():
    """Nodes with logins and without ACLs."""
    with clusters.Cluster(3, PasswordNode, clusters.UNHURRIED | {"acl": {"enabled": False}}) as running:
        yield running


def run(node, command, code=0):
    done = node.ctl(*command.split())
    assert done.returncode == code, done.stdout + done.stderr
    return done


def log_in(stack, node, user, password):
    """Returns a connection as soon as the node knows the password."""

    def attempt():
        connection = stack.enter_context(messages.Connection(node.at(LOGIN)))
        connection.ask("SaslHandshake", 1, mechanism="PLAIN")
        response = connection.ask("SaslAuthenticate", 2, auth_bytes=f"\0{user}\0{password}".encode())
        return response["error_code"] == 0 and connection

    return until(attempt, f"{user} logs in at {node}")


def wait_closed(connections):
    def is_closed(connection):
        try:
            connection.api_versions()
        except ConnectionError:
            return True
        return False

    for connection in connections:
        until(lambda connection=connection: is_closed(connection), "the connection ends")


@pytest.mark.smoke
def test_a_password_ends_its_connections_on_every_node_unless_it_is_kept(three):
    node = three.nodes[0]
    first = run(node, "user create shop -o name").stdout.strip()
    with contextlib.ExitStack() as stack:
        old = [log_in(stack, each, "shop", first) for each in three.nodes]
        second = run(node, "user password shop --keep-old 1h --yes -o name").stdout.strip()
        new = [log_in(stack, each, "shop", second) for each in three.nodes]
        assert all(connection.api_versions() for connection in old)
        run(node, "user password shop --keep-old 1h --yes")
        wait_closed(old)
        assert all(connection.api_versions() for connection in new)
        assert "would be disconnected" in " ".join(run(node, "user delete shop --dry-run").stdout.split())
        run(node, "user delete shop --yes")
        wait_closed(new)


def test_a_key_has_its_role_at_the_kafka_port_until_it_is_revoked(three, topic, tmp_path):
    node, other, _ = three.nodes
    run(node, f"topic create {topic} --partitions 1")
    three.wait_in_sync(topic)
    node.admin(f"/admin/v1/topics/{topic}/records/write", body={"partition": 0, "records": [{"value": "first"}]}, timeout=30)
    secret = run(node, "key create viewer --role read --allow records:read -o name").stdout.strip()
    environment = other.environment() | {"CHRONIK_ADMIN_API_KEY": secret, "CHRONIK_ADMIN_URL": f"http://{other.at('admin')}"}
    with contextlib.ExitStack() as stack:
        connections = [log_in(stack, each, *secret.split(".")) for each in three.nodes]
        assert connections[0].produce(topic, 0, wire.record_batch([b"x"])).error == TOPIC_AUTHORIZATION_FAILED
        check = f"acl check --principal User:{secret.split('.')[0]} --topic {topic} --operation"
        assert "records:write" in run(node, f"{check} write", 10).stdout and run(node, f"{check} read")
        deleted = connections[0].ask("DeleteTopics", 5, topic_names=[topic], timeout_ms=5000)
        assert [each["error_code"] for each in deleted["responses"]] == [TOPIC_AUTHORIZATION_FAILED]
        followers = []
        for command, expected in ("events --follow", topic), (f"topic consume {topic} --follow", "first"):
            output = tmp_path / command.split()[0]
            process = subprocess.Popen(
                [other.ctl_program, *command.split()], stdout=stack.enter_context(output.open("w")), env=environment
            )
            stack.callback(process.wait)
            stack.callback(process.kill)
            until(lambda output=output, expected=expected: expected in output.read_text(), f"{command} has begun")
            followers.append(process)
        run(node, f"key revoke {secret.split('.')[0]} --yes")
        wait_closed(connections)
        assert [process.wait(60) for process in followers] == [UNAUTHORIZED, UNAUTHORIZED]


@pytest.mark.smoke
def test_acls_that_are_not_enforced_are_stored_and_exit_with_10(three, tmp_path):
    node, file = three.nodes[0], tmp_path / "acls.yaml"
    file.write_text("acls: [{principal: bob, operations: read, resource_type: topic, name: pay}]")
    for command in "acl create --principal alice --operation read --topic pay", f"apply -f {file}":
        for line in f"{command} --dry-run", command, command:
            assert "--prepare" in run(node, line, NOT_ENFORCED).stderr
        assert "does not enforce" not in run(node, f"{command} --prepare").stderr
    assert {acl["principal"] for acl in json.loads(run(node, "acl list -o json").stdout)["acls"]} == {"User:alice", "User:bob"}


def test_with_acls_the_metrics_name_only_what_a_key_may_see():
    with clusters.Cluster(1, settings=clusters.UNHURRIED | {"acl": {"enabled": True}}) as cluster:
        (node,) = cluster.nodes
        for topic in "hr.layoffs", "pay.runs":
            run(node, f"topic create {topic} --partitions 1")
        run(node, "acl create --principal pay --operation describe --topic pay. --pattern-type prefixed")
        team = run(node, "key create pay --role read --principal User:pay -o name").stdout.strip()
        prometheus = run(node, "key create prometheus --role read -o name").stdout.strip()

        def named(key):
            text = node.admin("/metrics", key=key, timeout=30)
            return [name for name in ("hr.layoffs", "pay.runs", "(hidden)") if f'topic="{name}"' in text]

        until(lambda: named(prometheus) == ["hr.layoffs", "pay.runs"], "both topics have metrics")
        assert named(team) == ["pay.runs"]
        until(lambda: named(None) == ["(hidden)"], "a request without a key gets totals")
