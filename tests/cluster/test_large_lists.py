"""Commands that read long lists are complete, and their requests and bytes follow what they need."""

import contextlib
import http.server
import json
import os
import subprocess
import threading
import urllib.parse

import checker
import cluster as clusters
import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AclBinding, AclOperation, AclPermissionType, AdminClient, ResourcePatternType, ResourceType
from teams import SECONDS, Caller, acl
from test_metrics import value
from waiting import until

PAGE = 10_000
PARTITIONS = 120


@contextlib.contextmanager
def relayed(node, like_2_6=False):
    """Yields the address of a proxy for reads, and a list of their paths and the sizes of their responses."""
    reads = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            path = self.path
            if like_2_6:
                path = path.partition("?partitions=")[0].replace("/admin/v1/names", "/admin/v1/absent")
            response = Caller(node).send("GET", path)
            body = response.text.encode()
            reads.append((path, len(body)))
            # A completion gives up after 0.3 s.
            with contextlib.suppress(ConnectionError):
                self.send_response(response.status)
                self.send_header("Content-Type", response.headers["Content-Type"])
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.05,)).start()
        try:
            yield f"http://127.0.0.1:{proxy.server_port}", reads
        finally:
            proxy.shutdown()


def run(node, url, *words, **variables):
    environment = node.environment() | {"CHRONIK_ADMIN_URL": url} | variables
    return subprocess.run([node.ctl_program, *words], capture_output=True, text=True, timeout=SECONDS, env=environment)


def complete(node, url, *words):
    shell = {"COMPLETE": "bash", "_CLAP_COMPLETE_INDEX": str(len(words)), "_CLAP_IFS": "\n"}
    return {word for word in run(node, url, "--", "chronikctl", *words, **shell).stdout.split() if not word.startswith("-")}


@pytest.fixture(scope="module")
def cluster_with_archive(tmp_path_factory):
    """One node with a record in each partition of `orders` and of `small00` to `small19`."""
    settings = {"object_store": {"backend": "local", "bucket": str(tmp_path_factory.mktemp("archive"))}}
    with clusters.Cluster(1, settings=clusters.UNHURRIED | settings) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap})
        for topic, count in ({"orders": PARTITIONS} | {f"small{number:02}": 1 for number in range(20)}).items():
            checker.create(cluster, topic, count, replication=1)
            for partition in range(count):
                producer.produce(topic, os.urandom(20), partition=partition)
        assert producer.flush(SECONDS) == 0
        yield cluster


@pytest.fixture
def node(cluster_with_archive):
    return cluster_with_archive.nodes[0]


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (["topic", "describe", "ord"], {"orders"}),
        (["node", "describe", ""], {"1"}),
        (["partition", "describe", "orders-11"], {"orders-11", *(f"orders-11{digit}" for digit in range(10))}),
        (["partition", "describe", "small07"], {"small07-0"}),
    ],
)
def test_completion_receives_only_the_names_that_it_offers(node, words, expected):
    with relayed(node) as (url, reads):
        until(lambda: complete(node, url, *words) == expected, f"{expected} are offered", SECONDS)
    assert max(size for _, size in reads) < 200, reads


def test_completion_reads_the_status_of_a_node_that_lists_no_names():
    with clusters.Cluster(1) as cluster, relayed(cluster.nodes[0], like_2_6=True) as (url, _):
        checker.create(cluster, "orders", replication=1)
        for kind, word, name in [("topic", "ord", "orders"), ("partition", "ord", "orders-0"), ("node", "", "1")]:
            words = (kind, "describe", word)
            until(lambda words=words, name=name: complete(cluster.nodes[0], url, *words) == {name}, f"{name} is offered", SECONDS)


def verify(node, url, *topic):
    """The number of intact records of each topic."""
    done = run(node, url, "backup", "verify", *topic, "-o", "json")
    assert done.stdout, done.stderr
    return {it["topic"]: it["records"] for it in json.loads(done.stdout)["topics"] if not it["topic"].startswith("__")}


def wait_archived(node, url):
    until(lambda: sum(verify(node, url).values()) == PARTITIONS + 20, "all records are archived", SECONDS, 0.5)


@pytest.mark.parametrize("like_2_6", [False, True])
def test_a_request_of_backup_verify_covers_many_partitions_unless_the_node_is_older(node, like_2_6):
    wait_archived(node, f"http://{node.at('admin')}")
    with relayed(node, like_2_6) as (url, reads):
        assert verify(node, url, "orders") == {"orders": PARTITIONS}
    steps = sum("/backup/verify/" in path for path, _ in reads)
    assert steps >= PARTITIONS if like_2_6 else steps < PARTITIONS / 4


def test_backup_verify_does_not_read_the_footers_again_for_each_topic(node):
    def downloads():
        return value(node, "chronik_object_store_requests_total", operation="get")

    def downloads_of(topics):
        before = downloads()
        for topic in topics:
            assert Caller(node).get(f"backup/verify/{topic}/0/0")["records"] == 1
        return downloads() - before

    wait_archived(node, f"http://{node.at('admin')}")
    topics = [f"small{number:02}" for number in range(20)]
    downloads_of(topics[:1])
    # Each topic needs one download for its record. The node's own tasks may add some.
    until(lambda: downloads_of(topics) < 1.5 * len(topics), "only the records are read", SECONDS)


def test_more_acls_of_one_kind_than_a_page_are_listed_exported_and_compared(tmp_path):
    with clusters.Cluster(1, settings={"acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]}}) as cluster:
        admin, kafka = Caller(cluster.nodes[0]), AdminClient({"bootstrap.servers": cluster.bootstrap})
        names = [f"t{number:05}" for number in range(PAGE - 1)]
        allow = ("*", AclOperation.READ, AclPermissionType.ALLOW)
        entries = [AclBinding(ResourceType.TOPIC, name, ResourcePatternType.LITERAL, "User:a", *allow) for name in names]
        for created in kafka.create_acls(entries, request_timeout=SECONDS).values():
            created.result(SECONDS)
        # The last entry of the first page becomes the cursor, and has texts of the greatest length.
        longest = acl("User:" + '"' * 995, "read", "topic", "u.1&" + "ü" * 498, pattern_type="literal")
        admin.must("POST", "acls", {"acls": [longest]})
        assert "next_cursor" not in admin.get("acls")
        last = acl("User:a", "read", "topic", "v", pattern_type="literal")
        admin.must("POST", "acls", {"acls": [last]})

        assert len(json.loads(admin.ctl("acl", "list", "-o", "json").stdout)["acls"]) == PAGE + 1
        exported = admin.ctl("export", "--only", "acls").stdout
        assert exported.count("principal:") == PAGE + 1
        (tmp_path / "acls.yaml").write_text(exported)
        assert admin.ctl("diff", "-f", tmp_path / "acls.yaml", "--prune").returncode == 0

        cursor = urllib.parse.quote(admin.get("acls")["next_cursor"])
        admin.must("DELETE", "acls", {"filters": [{"principal": longest["principal"]}]})
        assert admin.get(f"acls?operation=read&cursor={cursor}")["acls"] == [last]
        assert admin.send("GET", "acls?cursor=x").status == 400
