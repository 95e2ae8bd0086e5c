"""export, diff and apply against real nodes. The results are checked through the admin API and a Kafka client."""

import contextlib
import http.client
import http.server
import json
import os
import re
import subprocess
import threading
import time

import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka.admin import AdminClient, ConfigResource
from sessions import environment, keep, literals, prompt, session
from test_chronikctl import ctl, ctl_json

pytestmark = pytest.mark.timeout(120)

DIFFERS = 10
NOTHING = "scope: cluster\ntopics: []\nusers: []\nacls: []\nquotas: []\n"
SHOP = """\
topics:
  - name: orders
    partitions: 2
    config:
      retention.ms: -1
  - name: payments.v1
    partitions: 1
    config: {cleanup.policy: compact, preallocate: true}
users: [alice]
acls:
  - {principal: alice, operations: [read, write], resource_type: topic, name: orders}
  - {principal: alice, host: "::1", permission: deny, operations: all, resource_type: group, name: a-, pattern_type: prefixed}
quotas:
  - {user: alice, client_defaults: true, producer_byte_rate: 1048576, request_percentage: 12.5}
"""


@pytest.fixture(scope="module")
def single():
    with clusters.Cluster(1, settings=clusters.UNHURRIED) as running:
        yield running


@pytest.fixture
def node(single, tmp_path):
    """The node of a cluster without topics, users, ACLs and quotas."""
    (node,) = single.nodes
    ctl(node, f"apply -f {write(tmp_path, NOTHING)} --prune --yes --cluster-id={cluster_id(node)}")
    assert state(node) == {"topics": {}, "users": [], "acls": [], "quotas": []}
    return node


def write(folder, text, name="state.yaml"):
    (folder / name).write_text(text)
    return folder / name


def cluster_id(node):
    return node.admin("/admin/status")["cluster_id"]


def state(node):
    def topic(name):
        found = node.admin(f"/admin/v1/topics/{name}", timeout=30)
        return found["partitions"], {entry["name"]: entry["value"] for entry in found["config"] if entry["origin"] == "topic"}

    return {
        "topics": {entry["topic"]: topic(entry["topic"]) for entry in node.admin("/admin/v1/topics", timeout=30)["topics"]},
        "users": [user["name"] for user in node.admin("/admin/v1/users")["users"]],
        "acls": node.admin("/admin/v1/acls")["acls"],
        "quotas": node.admin("/admin/v1/quotas")["quotas"],
    }


def run(cluster, home, command, text="", **variables):
    """Runs chronikctl with this standard input and with its contexts in `home`."""
    variables = environment(cluster, HOME=str(home), XDG_CONFIG_HOME="", **variables)
    return subprocess.run(
        [clusters.ctl_binary(), *command.split()], input=text, env=variables, capture_output=True, text=True, timeout=60
    )


@pytest.mark.smoke
def test_an_export_recreates_the_state_on_an_empty_cluster(node, tmp_path):
    ctl(node, f"apply -f {write(tmp_path, SHOP)} --prepare --show-passwords")
    original = state(node)
    assert original["topics"] == {
        "orders": (2, {"retention.ms": "-1"}),
        "payments.v1": (1, {"cleanup.policy": "compact", "preallocate": "true"}),
    }
    assert (original["users"], len(original["acls"])) == (["alice"], 3)
    limits = {"producer_byte_rate": 1048576, "request_percentage": 12.5}
    assert original["quotas"] == [{"entity": {"user": "alice", "client-id": None}, "limits": limits}]
    exports = {"a.toml": "--format toml", "a.yaml": "", "a.json": "-o json", "b.yaml": "-o yaml"}
    files = [write(tmp_path, ctl(node, f"export {flags}"), name) for name, flags in exports.items()]

    with clusters.Cluster(1, settings=clusters.UNHURRIED) as other:
        (target,) = other.nodes
        rejected = target.ctl("apply", "-f", files[0])
        assert rejected.returncode == 2 and "a.toml:1: cluster_id: " in rejected.stderr
        assert state(target)["topics"] == {}
        here = f"--prune --cluster-id={cluster_id(target)}"
        assert len(ctl_json(target, f"diff -f {files[0]} {here}", DIFFERS)["changes"]) == 7
        applied = ctl_json(target, f"apply -f {files[0]} {here} --prepare --show-passwords")["changes"]
        assert {change["status"] for change in applied} == {"done"}
        assert [change["name"] for change in applied if change.get("password")] == ["alice"]
        assert state(target) == original
        for file in files:
            assert ctl_json(target, f"diff -f {file} {here}")["changes"] == []
        assert ctl_json(target, f"apply -f {files[1]} {here} --prepare")["changes"] == []

        admin, orders = AdminClient({"bootstrap.servers": other.bootstrap}), ConfigResource("topic", "orders")
        assert admin.describe_configs([orders])[orders].result(30)["retention.ms"].value == "-1"


def test_records_and_objects_are_deleted_only_when_confirmed(single, node, tmp_path):
    ctl(node, f"apply -f {write(tmp_path, SHOP)} --prepare --show-passwords")
    before = state(node)
    single.wait_in_sync("orders")
    with wire.Connection(node.address) as connection:
        until(
            lambda: connection.produce("orders", 0, wire.record_batch([b"old"], timestamp_ms=1000)).error == 0,
            "a record is written",
        )
    file = write(tmp_path, "topics: [{name: orders, partitions: 3, config: {retention.ms: 60000}}]")
    (change,) = ctl_json(node, f"apply -f {file} --dry-run")["changes"]
    assert change["dry_run"]["effect"]["records"] == 1
    assert "pass --yes to apply 1 change and delete records of 1 topic" in node.ctl("apply", "-f", file).stderr
    assert "--prune needs the id" in node.ctl("apply", "-f", file, "--prune", "--scope", "cluster", "--yes").stderr
    prune = f"apply -f {file} --prune --scope cluster --cluster-id={cluster_id(node)}"
    ctl(node, prune, 2)
    for guard in ("read-only", "protected"):
        assert run(single, tmp_path, f"context add {guard} --admin http://{node.at('admin')} --{guard}").returncode == 0
        guarded = run(single, tmp_path, f"{prune} --yes", CHRONIK_CONTEXT=guard)
        assert guarded.returncode == 2 and f"is {guard}" in guarded.stderr
    assert state(node) == before

    ctl(node, f"{prune} --yes")
    assert state(node) == before | {"topics": {"orders": (3, {"retention.ms": "60000"})}}


def test_compaction_starts_only_when_confirmed(node, tmp_path):
    def policy(value):
        return write(tmp_path, f"topics: [{{name: orders, partitions: 1, config: {{cleanup.policy: '{value}'}}}}]")

    ctl(node, "topic create orders --partitions 1")
    for value in ("compact", "delete,COMPACT"):
        rejected = node.ctl("apply", "-f", policy(value))
        assert rejected.returncode == 2 and "pass --yes to apply 1 change and delete records of 1 topic" in rejected.stderr
        assert "Compaction permanently deletes" in rejected.stderr
    assert state(node)["topics"]["orders"] == (1, {})
    ctl(node, f"apply -f {policy('compact,delete')} --yes")
    assert "Compaction" not in ctl(node, f"apply -f {policy('compact')} --dry-run")


@contextlib.contextmanager
def held_apply(single, tmp_path, held_method, *flags):
    """Starts an apply that creates bob and then deletes the rest, through a proxy that withholds a response about users."""
    (node,) = single.nodes
    ctl(node, f"apply -f {write(tmp_path, SHOP)} --prepare --show-passwords")
    held, released = threading.Event(), threading.Event()

    class Proxy(http.server.BaseHTTPRequestHandler):
        def forward(self):
            with contextlib.closing(http.client.HTTPConnection(node.at("admin"), timeout=60)) as connection:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                connection.request(self.command, self.path, body, dict(self.headers))
                response = connection.getresponse()
                body = response.read()
            if self.command == held_method and "/users" in self.path:
                held.set()
                released.wait()
            with contextlib.suppress(ConnectionError):
                self.send_response(response.status)
                self.end_headers()
                self.wfile.write(body)

        do_GET = do_POST = do_PATCH = do_DELETE = forward

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.02,)).start()
        file = write(tmp_path, NOTHING.replace("users: []", "users: [bob]"))
        command = [clusters.ctl_binary(), "apply", "-f", file, "--prune", "--yes", "--show-passwords", *flags]
        command.append(f"--cluster-id={cluster_id(node)}")
        variables = environment(single, CHRONIK_ADMIN_URL=f"http://127.0.0.1:{proxy.server_port}")
        with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            try:
                assert held.wait(60)
                yield process, released
            finally:
                released.set()
                process.kill()
                proxy.shutdown()


def test_a_password_is_printed_before_the_next_change(single, node, tmp_path):
    with held_apply(single, tmp_path, "DELETE") as (process, _):
        process.kill()
        assert re.search(r"^  bob  \S{16,}$", process.communicate()[0], re.MULTILINE)


def test_sigterm_waits_for_the_password_in_flight(single, node, tmp_path):
    with held_apply(single, tmp_path, "POST", "-o", "json") as (process, released):
        process.terminate()
        released.set()
        stdout, stderr = process.communicate()
    (bob,) = [change for change in json.loads(stdout)["changes"] if change["name"] == "bob"]
    assert (process.returncode, bob["status"]) == (143, "done")
    assert bob["password"] not in stderr
    assert "orders" in state(node)["topics"]


def test_an_acl_entry_may_be_gone_before_its_deletion(single, node, tmp_path):
    with held_apply(single, tmp_path, "POST") as (process, released):
        ctl(node, "acl delete --principal User:alice --yes")
        released.set()
        stdout, stderr = process.communicate()
    assert process.returncode == 0, stdout + stderr
    assert state(node) == {"topics": {}, "users": ["bob"], "acls": [], "quotas": []}


def test_choices_ignore_case(node):
    assert ctl(node, "export --format TOML --only Topics") == ctl(node, "export --format toml --only topics")
    assert "NODE" in ctl(node, "top --once --view NODES")


@pytest.mark.parametrize("topic", ["{name: orders, partitions: 1}", "{name: wide, replication_factor: 5}"])
def test_a_blocker_prevents_every_change(node, tmp_path, topic):
    ctl(node, "topic create orders --partitions 2")
    before = state(node)
    file = write(tmp_path, f"users: [bob]\ntopics:\n- name: new\n- {topic}\n")
    ctl(node, f"apply -f {file} --show-passwords --dry-run", DIFFERS)
    (blocker,) = ctl_json(node, f"apply -f {file} --show-passwords", 1)["blockers"]
    assert blocker.startswith(f"{file}:4: topics[1].")
    assert state(node) == before


def test_a_read_key_compares_the_sections_that_it_may_read(single, node, tmp_path):
    key = re.search(r"k[0-9a-f]{16}\.[0-9a-f]{64}", ctl(node, "key create ci --role read"))[0]
    for command, code in (("export", 0), ("diff -f -", DIFFERS)):
        rejected = run(single, tmp_path, command, SHOP, CHRONIK_ADMIN_API_KEY=key)
        assert (rejected.returncode, rejected.stdout) == (4, "") and "--only topics,quotas" in rejected.stderr
        allowed = run(single, tmp_path, f"{command} --only topics,quotas -o json", SHOP, CHRONIK_ADMIN_API_KEY=key)
        assert allowed.returncode == code and "users" not in json.loads(allowed.stdout)


def test_the_settings_of_groups_are_exported_compared_and_pruned(node, tmp_path):
    text = "groups:\n- {name: a b, config: {share.retry.backoff.ms: 10s, share.renew.acknowledge.enable: NO}}\n"
    file = write(tmp_path, text + "- {name: mail, config: {errors.deadletterqueue.topic.name: dlq.mail}}")
    assert len(ctl_json(node, f"diff -f {file}", DIFFERS)["changes"]) == 2
    applied = node.ctl("apply", "-f", file)
    assert applied.returncode == 0 and "group mail: topic 'dlq.mail' does not exist" in applied.stderr
    admin, group = AdminClient({"bootstrap.servers": node.address}), ConfigResource("group", "a b")
    assert admin.describe_configs([group])[group].result(30)["share.retry.backoff.ms"].value == "10000"
    for same in (file, write(tmp_path, ctl(node, "export --only groups --format toml"), "groups.toml")):
        assert ctl_json(node, f"diff -f {same} --prune --scope cluster")["changes"] == []

    file = write(tmp_path, text + "- {name: mail, config: {share.delivery.count.limit: 99}}")
    (blocker,) = ctl_json(node, f"apply -f {file}", 1)["blockers"]
    assert blocker.startswith(f"{file}:3: groups[1].name: ") and "from 2 to 25" in blocker
    ctl(node, f"apply -f {write(tmp_path, 'groups: []')} --prune --scope cluster --yes --cluster-id={cluster_id(node)}")
    assert node.admin("/admin/v1/group-configs")["groups"] == {}


@session("export", "diff", "apply")
def test_a_file_is_applied_in_a_terminal(single, node, tmp_path):
    ctl(node, f"apply -f {write(tmp_path, SHOP)} --prepare --show-passwords")
    single.wait_in_sync("payments.v1")
    # The dry run knows a partition's records only once its leader serves it.
    until(
        lambda: not ctl_json(node, "topic delete payments.v1 --dry-run")["effect"]["unknown_partitions"], "payments.v1 is served"
    )
    write(
        tmp_path,
        f'cluster_id: "{cluster_id(node)}"\nscope: cluster\n'
        "topics:\n  - name: orders\n    partitions: 3\n    config: {retention.ms: -1}\n",
    )
    known = literals(single, tmp_path) | {f'"{cluster_id(node)}"': "<cluster-id>", cluster_id(node): "<cluster-id>"}
    with prompt(single, tmp_path) as terminal:
        keep("export", [terminal.run("chronikctl export")], known)
        keep("diff", [terminal.run("chronikctl diff -f state.yaml")], known)
        terminal.begin("chronikctl apply -f state.yaml --prune")
        terminal.answer("Type payments.v1 to confirm:", "payments.v1")
        keep("apply", [terminal.shot(), terminal.run("chronikctl apply -f state.yaml --prune")], known)
    assert list(state(node)["topics"]) == ["orders"]


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_thousand_topics(fresh_cluster, tmp_path):
    """Prints the times (pytest -s). They depend on the machine's load, so they are not asserted."""
    node = fresh_cluster.any_node()
    names = {f"topic-{number}" for number in range(1000)}
    for config, changes in (({"retention.ms": 86400000}, 1000), ({"retention.ms": 86400000}, 0), ({}, 0)):
        topics = [{"name": name, "partitions": 1, "replication_factor": 3, "config": config} for name in names]
        file = write(tmp_path, json.dumps({"topics": topics}))
        began = time.monotonic()
        applied = ctl_json(node, f"apply -f {file}")
        print(f"{changes} changes, settings {config}: {time.monotonic() - began:.2f} s, load {os.getloadavg()[0]:.1f}")
        assert len(applied["changes"]) == changes
    assert names <= set(AdminClient({"bootstrap.servers": fresh_cluster.bootstrap}).list_topics(timeout=60).topics)
