"""The last uses of topics, users and API keys, the rotation of secrets, and keys that expire."""

import json
import shlex
import urllib.error
import urllib.request

import cluster as clusters
import messages
import pytest
import wire
from cluster import until
from confluent_kafka import ShareConsumer
from marks import damages_files
from node import ADMIN_KEY, Node
from security import LOGIN, MECHANISMS, LoginNode

pytestmark = pytest.mark.timeout(300)


class PasswordNode(LoginNode):
    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.settings["listeners"][0]["sasl"] = list(MECHANISMS)


@pytest.fixture(scope="module")
def one():
    with clusters.Cluster(1, PasswordNode, {"broker": {"offsets_topic_num_partitions": 1}}) as running:
        wait_recording(running.nodes[0])
        yield running


def run(node, command, code=0):
    done = node.ctl(*shlex.split(command))
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout if code == 0 else done.stderr


def ctl(node, command):
    return json.loads(run(node, f"{command} -o json"))


def usage(node, kind, name):
    return node.admin(f"/admin/v1/usage/{kind}s?name={name}", timeout=30)["objects"].get(name, {})


def wait_recording(node):
    until(lambda: "recorded_since_ms" in usage(node, "key", "bootstrap"), "the records are complete")


def create(cluster, topic, options=""):
    run(cluster.nodes[0], f"topic create {topic} --partitions 1 {options}")
    cluster.wait_in_sync(topic)


def write(node, topic):
    with wire.Connection(node.address) as connection:
        return connection.produce(topic, 0, wire.record_batch([b"x"])).error == 0


def connect(node):
    return messages.Connection(node.at(LOGIN))


def log_in_plain(connection, user, password):
    connection.ask("SaslHandshake", 1, mechanism="PLAIN")
    return connection.ask("SaslAuthenticate", 2, auth_bytes=f"\0{user}\0{password}".encode())


@pytest.mark.smoke
def test_accepted_writes_and_all_fetches_count_and_rejected_batches_do_not(one):
    (node,) = one.nodes
    create(one, "t-idle")
    until(lambda: usage(node, "topic", "t-idle"), "it is recorded")
    create(one, "t-busy", "--set max.message.bytes=200")
    with wire.Connection(node.address) as connection:
        assert connection.produce("t-busy", 0, wire.record_batch([b"x" * 500])).error == 10
        assert set(usage(node, "topic", "t-busy")) == {"recorded_since_ms"}
        assert ctl(node, "topic clients t-busy")["clients"] == []
        assert connection.produce("t-busy", 0, wire.record_batch([b"x"])).error == 0
        written = ctl(node, "topic describe t-busy")["usage"]
        assert "last_write_ms" in written and "last_read_ms" not in written
        connection.fetch("t-busy", 0, 1)
    assert "last_read_ms" in usage(node, "topic", "t-busy")
    _, idle, busy = run(node, "topic list --match 't-*' --sort last-use").splitlines()
    assert idle.count("none in") == 2 and busy.count("ago") == 2


def test_a_share_consumer_reads(one):
    create(one, "jobs")
    consumer = ShareConsumer({"bootstrap.servers": one.bootstrap, "group.id": "workers"})
    try:
        consumer.subscribe(["jobs"])
        until(lambda: not consumer.poll(0.1) and "last_read_ms" in usage(one.nodes[0], "topic", "jobs"), "it is read", 90)
    finally:
        consumer.close()


def test_a_rotation_shows_a_connection_that_logged_in_before_it(one):
    (node,) = one.nodes
    old = ctl(node, "user create shop")["password"]
    with connect(node) as failed:
        assert log_in_plain(failed, "shop", "wrong")["error_code"] != 0
    assert set(usage(node, "user", "shop")) == {"recorded_since_ms"}
    with connect(node).log_in("shop", old), connect(node) as second:
        before = usage(node, "user", "shop")
        assert "last_old_password_use_ms" not in before
        new = ctl(node, "user password shop --keep-old 1h --yes")["password"]
        assert log_in_plain(second, "shop", new)["error_code"] == 0
        after = ctl(node, "user describe shop")["usage"]
        assert after["last_old_password_use_ms"] > before["last_use_ms"]
        rows = [row.split() for row in run(node, "user describe shop").splitlines()[-2:]]
        assert [(row[0], row[-1]) for row in rows] == [("messages.py", "old"), ("messages.py", "current")]
        assert run(node, "user list --match 'sh*' -o wide").count("ago") == 2
    with connect(node) as late:
        assert log_in_plain(late, "shop", old)["error_code"] == 0
        assert [client["old_password"] for client in usage(node, "user", "shop")["clients"]] == [True, True, False]


def test_a_second_rotation_names_the_clients_whose_password_it_ends(one, tmp_path):
    (node,) = one.nodes
    rotate = ["user", "password", "till", "--keep-old", "1h"]
    with connect(node).log_in("till", ctl(node, "user create till")["password"]):
        assert "Warning" not in node.ctl(*rotate, "--yes").stderr
        for flag in ("--dry-run", "--yes"):
            done = node.ctl(*rotate, flag)
            assert done.returncode == 0 and "messages.py on 127.0.0.1" in " ".join(done.stderr.split())
        assert run(node, "user describe till").splitlines()[-1].split()[-1] == "expired"
    (tmp_path / "password").write_text("secret \r\n")
    warnings = node.ctl(*rotate, "--password-file", tmp_path / "password", "--yes").stderr
    assert "white space" in warnings and "messages.py" not in warnings


def test_user_delete_names_the_remaining_rules_and_its_commands_remove_them(one):
    (node,) = one.nodes
    run(node, "user create 'a b'")
    for user in ("a b", "other"):
        run(node, f"acl create --prepare --principal 'User:{user}' --operation read --topic payroll")
        run(node, f"quota set --user '{user}' --client-id app producer_byte_rate=5")
    assert "payroll" in run(node, "user delete 'a b' --dry-run")
    rules, commands = run(node, "user delete 'a b' --yes").split("To delete them:\n")
    assert "payroll" in rules and "producer_byte_rate=5" in rules and "other" not in rules
    for command in commands.splitlines():
        run(node, command.removeprefix("  chronikctl ").partition(" --admin")[0] + " --yes")
    assert [acl["principal"] for acl in ctl(node, "acl list")["acls"]] == ["User:other"]
    assert [quota["entity"]["user"] for quota in ctl(node, "quota list")["quotas"]] == ["other"]


def test_an_expired_key_loses_its_stream_its_session_and_both_ports(one):
    (node,) = one.nodes
    assert "between a second" in run(node, "key create long --role read --expires-in 9999d", 1)
    key = ctl(node, "key create brief --role read --expires-in 10s")
    watch = urllib.request.Request(f"http://{node.at('admin')}/admin/v1/watch", headers={"X-API-Key": key["secret"]})
    with connect(node) as connection, urllib.request.urlopen(watch, timeout=60) as stream:
        assert 0 < log_in_plain(connection, *key["secret"].split("."))["session_lifetime_ms"] <= 10_000
        stream.read()
        with pytest.raises(ConnectionError):
            until(lambda: not connection.api_versions(), "the session ends")
    with pytest.raises(urllib.error.HTTPError) as rejected:
        node.admin("/admin/status", key=key["secret"])
    assert rejected.value.code == 401 and b"has expired" in rejected.value.read()
    with connect(node) as connection:
        assert log_in_plain(connection, *key["secret"].split("."))["error_code"] != 0
    assert "expired" in run(node, "key list --sort expires").splitlines()[1]
    clients = ctl(node, f"key describe {key['id']}")["usage"]["clients"]
    assert {client["client_id"] for client in clients} == {"admin API", "messages.py"}


def test_an_admin_key_without_expiry_always_remains():
    class GeneratingNode(Node):
        def environment(self):
            return {name: value for name, value in super().environment().items() if value != ADMIN_KEY}

        def admin(self, path, key=None, **options):
            return super().admin(path, key=(self.data / "admin.key").read_text().strip(), **options)

    with clusters.Cluster(1, GeneratingNode) as alone:
        (node,) = alone.nodes
        wait_recording(node)
        node.post("/admin/v1/keys", name="brief", role="admin", expires_in_ms=3_600_000)
        with pytest.raises(urllib.error.HTTPError) as rejected:
            node.admin("/admin/v1/keys/bootstrap", method="DELETE")
        assert json.load(rejected.value)["code"] == "last_admin_key"


@damages_files
def test_uses_survive_a_crash_and_missing_evidence_is_never_shown_as_unused(fresh_cluster):
    def complete(node):
        return until(lambda: "recorded_since_ms" in (found := usage(node, "topic", "orders")) and found, "all nodes report")

    cluster = fresh_cluster
    first, _, last = cluster.nodes
    create(cluster, "orders")
    since = complete(first)["recorded_since_ms"]
    until(lambda: write(last, "orders"), "a write is accepted")
    ledger = last.data / "usage.json"
    until(lambda: ledger.exists() and "write_ms" in ledger.read_text(), "the write is saved")
    last.kill()
    assert "recorded_since_ms" not in usage(first, "topic", "orders")
    listed = until(lambda: first.ctl("topic", "list", "--sort", "last-read").stdout, "the list is shown")
    assert "unknown" in listed and "none in" not in listed and "Uses may be missing" in listed

    last.start()
    cluster.wait_ready(last)
    restored = complete(first)
    assert since <= restored["recorded_since_ms"] <= restored["last_write_ms"]

    last.kill()
    ledger.write_text(ledger.read_text()[:40])
    last.start()
    cluster.wait_ready(last)
    damaged = complete(first)
    assert damaged["recorded_since_ms"] > damaged["last_write_ms"] == restored["last_write_ms"]


@pytest.mark.kills
def test_a_topic_is_not_shown_as_unused_across_a_crash_without_a_warning():
    with clusters.Cluster(3) as cluster:
        first, _, last = cluster.nodes
        wait_recording(first)
        create(cluster, "idle")
        for end, is_complete in ((last.stop, True), (last.kill, False)):
            until(lambda: any('"is_open"' in path.read_text() for path in last.directory.rglob("usage.json")), "it is saved")
            end()
            cluster.start()
            wait_recording(first)
            assert ("stopped without saving" not in run(first, "topic list")) == is_complete
            assert ("usage_warning" not in ctl(first, "topic describe idle")) == is_complete
        until(lambda: write(first, "idle"), "it is written")
        assert "stopped without saving" not in run(first, "topic list")
