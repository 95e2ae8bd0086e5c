"""No client exhausts a node or acts beyond its rights, and no name that it chooses becomes a command."""

import contextlib
import json
import resource
import shlex
import socket
import struct
import subprocess
import time
import urllib.error
import urllib.parse

import checker
import pytest
import s3
import wire
from cluster import Cluster, Node, until
from primitives import compact_array, compact_string, string
from security import Authority

OFFSET_COMMIT, FIND_COORDINATOR, DELETE_RECORDS, DELETE_TOPICS = 8, 10, 21, 20
CREATE_TOPICS, ALTER_USER_SCRAM_CREDENTIALS = 19, 51
INVALID_COMMIT_OFFSET_SIZE, POLICY_VIOLATION = 28, 44


def limited(*limits):
    """A node class whose process has these options of prlimit."""

    class Limited(Node):
        def command(self):
            return ["prlimit", *limits, *super().command()]

    return Limited


def array(items):
    return struct.pack(">i", len(items)) + b"".join(items)


def commit(connection, group, topic):
    """Commits offset 0 of partition 0 for a group without members, and returns the error code."""
    partition = struct.pack(">iq", 0, 0) + string("")
    head = string(group) + struct.pack(">i", -1) + string("") + struct.pack(">q", -1)
    response = connection.call(OFFSET_COMMIT, 2, head + array([string(topic) + array([partition])]))
    response.i32(), response.string(), response.i32(), response.i32()
    return response.i16()


@contextlib.contextmanager
def coordinator(node):
    with wire.Connection(node.address) as connection:
        until(lambda: connection.call(FIND_COORDINATOR, 0, string("any")).i16() == 0, "there is a coordinator")
        yield connection


@pytest.fixture(scope="module")
def alone():
    with Cluster(1, settings={"acl": {"enabled": True, "allow_everyone_if_no_acl_found": True}}) as cluster:
        checker.create(cluster, "orders", replication=1, config={"retention.ms": 3_600_000})
        yield cluster.nodes[0]


def test_idle_connections_leave_the_wal_its_file_descriptors():
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, 4096)), hard))
    settings = {"cluster.storage": {"wal_segment_size": 4 << 20}}
    with Cluster(1, limited("--nofile=256:512"), settings) as cluster, contextlib.ExitStack() as idle:
        (node,) = cluster.nodes
        assert resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE) == (512, 512)
        checker.create(cluster, "orders", replication=1)
        with wire.Connection(node.address) as producer:
            producer.api_versions()
            for number in range(600):
                # From several addresses, because one may have only a part of the connections.
                connection = idle.enter_context(socket.socket())
                connection.bind((f"127.0.0.{2 + number % 4}", 0))
                connection.setblocking(False)
                connection.connect_ex(("127.0.0.1", node.ports["kafka"]))
            for _ in range(400):
                connection = idle.enter_context(socket.socket())
                connection.setblocking(False)
                connection.connect_ex(("127.0.0.1", node.ports["raft"]))
            batch = wire.record_batch([bytes(500_000)])
            assert [producer.produce("orders", 0, batch).error for _ in range(30)] == [0] * 30
        assert "Too many open files" not in node.log_text()


def test_health_reports_a_node_whose_offsets_use_all_their_memory():
    with Cluster(1, limited(f"--data={1 << 30}")) as cluster:
        (node,) = cluster.nodes
        checker.create(cluster, "orders", replication=1)
        with coordinator(node) as connection:
            until(lambda: commit(connection, "first", "orders") == 0, "the first commit succeeds")
            codes = (commit(connection, str(number).ljust(32_000, "g"), "orders") for number in range(2_000))
            assert INVALID_COMMIT_OFFSET_SIZE in codes
            assert commit(connection, "first", "orders") == 0
        until(lambda: "offset_memory_full" in node.ctl("health").stdout, "health reports it")


def test_a_request_with_too_many_topics_or_users_is_rejected_whole(alone):
    names = [f"many{number}" for number in range(10_001)]
    with wire.Connection(alone.address) as connection:
        topics = [string(name) + struct.pack(">ih", 1, 1) + array([]) + array([]) for name in names]
        response = connection.call(CREATE_TOPICS, 2, array(topics) + struct.pack(">i?", 10_000, False))
        assert (response.i32(), response.i32()) == (0, len(names))
        assert {(response.string(), response.i16(), response.string())[1] for _ in names} == {POLICY_VIOLATION}

        credential = struct.pack(">bi", 1, 4096) + compact_string("salt") + compact_string("p" * 32) + b"\0"
        users = compact_array([compact_string(name) + credential for name in names])
        response = connection.call(ALTER_USER_SCRAM_CREDENTIALS, 0, compact_array([]) + users + b"\0", flexible=True)
        assert (response.i32(), response.uvarint() - 1) == (0, len(names))
        assert (response.compact_string(), response.i16()) == ("many0", POLICY_VIOLATION)


@pytest.mark.parametrize("group", ["..", ".", "", "-", "--admin=elsewhere", "a b/c?d#e"])
def test_a_group_of_any_name_is_described_and_deleted(alone, group):
    with coordinator(alone) as connection:
        until(lambda: commit(connection, group, "orders") == 0, "the group has an offset")

    def run(*words):
        command = [alone.ctl_program, "group", *words, "--admin", alone.at("admin"), "-o", "json", "--", group]
        return json.loads(subprocess.run(command, env=alone.environment(), capture_output=True, check=True).stdout)

    assert run("describe")["group"] == group
    assert run("delete", "--yes")["group"] == group


def test_the_command_that_health_suggests_describes_the_group_and_runs_nothing_else(alone, tmp_path):
    group = "-x $(touch pasted) --admin elsewhere '"
    batch = wire.record_batch([b"old"], timestamp_ms=int(time.time() * 1000) - 3_300_000)
    with coordinator(alone) as connection:
        assert connection.produce("orders", 0, batch).error == 0
        until(lambda: commit(connection, group, "orders") == 0, "the group has an offset")

    def suggestion():
        alone.ctl("group", "list")
        finding = alone.ctl("health").stdout.partition("unread_records_expire")[2]
        return finding and finding.split("next: ")[1].splitlines()[0]

    pasted = until(suggestion, "health reports the group", seconds=90, pause=0.5)
    pasted = pasted.replace("chronikctl", shlex.quote(str(alone.ctl_program)), 1)
    shown = subprocess.run(["sh", "-c", pasted], cwd=tmp_path, env=alone.environment(), capture_output=True, text=True)
    assert shown.returncode == 0 and group in shown.stdout, shown
    assert list(tmp_path.iterdir()) == []
    alone.admin(f"/admin/v1/groups/{urllib.parse.quote(group)}", method="DELETE")


def test_a_line_break_in_a_name_forges_no_line(alone):
    group = "billing-of-the-european-shops\nFORGED\u202e"
    with coordinator(alone) as connection:
        until(lambda: commit(connection, group, "orders") == 0, "the group has an offset")
    for command in (
        ["group", "describe", group.partition("\n")[0]],
        ["group", "describe", group],
        ["group", "list", "-o", "yaml"],
        ["group", "reset-offsets", group, "--to-latest"],
        ["topic", "delete", "orders", "--dry-run"],
        ["group", "delete", group, "--dry-run"],
        ["group", "delete", group, "--yes"],
        ["audit"],
    ):
        finished = alone.ctl(*command)
        printed = finished.stdout + finished.stderr
        assert "\u202e" not in printed, command
        assert not any(line.lstrip().startswith("FORGED") for line in printed.splitlines()), printed


def test_a_deletion_of_records_is_audited_however_much_is_rejected(alone):
    alone.post("/admin/v1/topics", topic="trimmed", partitions=1)
    with wire.Connection(alone.address) as connection:
        connection.call(DELETE_TOPICS, 1, array([string(f"__{number}") for number in range(100)]) + struct.pack(">i", 5000))
        assert connection.produce("trimmed", 0, wire.record_batch([b"a", b"b"])).error == 0
        partitions = array([struct.pack(">iq", 0, 1)])
        connection.call(DELETE_RECORDS, 0, array([string("trimmed") + partitions]) + struct.pack(">i", 5000))
    entries = alone.admin("/admin/v1/audit?object=trimmed")["entries"]
    assert ("records.delete", "ok") in [(entry["action"], entry["result"]) for entry in entries]


def test_no_acl_is_stored_that_could_never_match(alone):
    def create(principal, host="*"):
        return alone.ctl(
            "acl", "create", "--prepare", "--principal", principal, "--ip", host, "--operation=read", "--topic=other", "--yes"
        )

    assert create("user:x", "::1").returncode == 0
    (entry,) = alone.admin("/admin/v1/acls")["acls"]
    assert (entry["principal"], entry["host"]) == ("User:x", "0:0:0:0:0:0:0:1")
    for rejected in (create("Group:x"), create("User:x", "example.com")):
        assert rejected.returncode == 1 and "would match no client" in rejected.stderr


def test_only_an_admin_restores_users_and_acls():
    with s3.Store() as store, Cluster(1, settings=store.settings) as cluster:
        (node,) = cluster.nodes
        operator = node.post("/admin/v1/keys", name="ci", role="operator")["secret"]
        checker.create(cluster, "orders", replication=1)
        node.post("/admin/v1/users", name="leaver")
        assert node.ctl("acl", "create", "--prepare", "--principal", "leaver", "--operation", "all", "--cluster").returncode == 0
        own = {"cluster": node.identity()["cluster_id"]}

        def is_archived():
            own["at_ms"] = int(time.time() * 1000) - 1000
            with contextlib.suppress(urllib.error.HTTPError):
                return node.admin("/admin/v1/restore", body=own | {"dry_run": True})["acls"] == 1

        until(is_archived, "the user and the ACL are archived", seconds=60, pause=0.5)
        node.admin("/admin/v1/users/leaver", method="DELETE")
        node.admin("/admin/v1/acls", body={"filters": [{}]}, method="DELETE")
        node.admin("/admin/v1/topics/orders", method="DELETE")

        def access():
            return len(node.admin("/admin/v1/users")["users"]), len(node.admin("/admin/v1/acls")["acls"])

        restored = node.admin("/admin/v1/restore", key=operator, body=own, timeout=30)
        assert ([topic["topic"] for topic in restored["topics"]], restored["users"], access()) == (["orders"], 0, (0, 0))
        with pytest.raises(urllib.error.HTTPError, match="403"):
            node.admin("/admin/v1/restore", key=operator, body={"follow": True})

        node.post("/admin/v1/restore", **own)
        until(lambda: access() == (1, 1), "an admin restores both")
        entries = node.admin("/admin/v1/audit")["entries"]
        audited = {(entry["action"], entry["key_id"]) for entry in entries if "archive" in entry.get("reason", "")}
        assert audited == {("user.create", "bootstrap"), ("acl.create", "bootstrap")}


SLOW_RESOLVER = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
    __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
    fputs("slow resolver\n", stderr);
    usleep(2500000);
    return real("127.0.0.1", service, hints, found);
}
"""


@pytest.mark.slow
def test_nodes_with_tls_form_a_cluster_although_the_resolver_is_slow(tmp_path):
    library = tmp_path / "resolver.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-x", "c", "-o", library, "-"], input=SLOW_RESOLVER, text=True, check=True)
    authority = Authority(tmp_path / "tls")
    authority.certify("node")
    files = {"cert_file": "node.pem", "key_file": "node.key", "ca_file": "ca.pem"}

    class Named(Node):
        def at(self, service):
            return super().at(service).replace("127.0.0.1", "localhost") if service in ("raft", "wal") else super().at(service)

        def environment(self):
            return super().environment() | {"LD_PRELOAD": str(library)}

    with Cluster(3, Named, {"node_tls": {key: str(authority.directory / file) for key, file in files.items()}}) as cluster:
        checker.create(cluster, "orders")
        assert all("slow resolver" in node.log_text() for node in cluster.nodes)
