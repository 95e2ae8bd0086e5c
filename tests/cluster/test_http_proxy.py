"""A proxy gets no plain HTTP, and no request for this machine."""

import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import checker
import cluster as clusters
import pytest
import s3
from confluent_kafka import Producer
from schema_registry import PASSWORD, USER, Registry
from waiting import until

REMOTE = "node.test:10001"


class Proxy(BaseHTTPRequestHandler):
    """Forwards nothing, and records each request."""

    def do_GET(self):
        self.server.requests.append(self.path)
        self.send_response(403)
        self.end_headers()

    do_CONNECT = do_HEAD = do_POST = do_PUT = do_GET

    def log_message(self, *_):
        pass


class ProxiedNode(clusters.Node):
    """The node and its commands have the proxy's variables. The test's own requests do not."""

    proxy = None

    def environment(self):
        others = {name: value for name, value in super().environment().items() if not name.lower().endswith("_proxy")}
        return others | {"ALL_PROXY": f"http://me:proxy-secret@127.0.0.1:{self.proxy.server_port}"}


@pytest.fixture(scope="module")
def store():
    with s3.Store() as running:
        yield running


@pytest.fixture(scope="module")
def single(store):
    with ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        proxy.requests = []
        threading.Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
        node_class = type("Node", (ProxiedNode,), {"proxy": proxy})
        with clusters.Cluster(1, node_class, store.settings) as running:
            yield running
        proxy.shutdown()


def ctl(node, *arguments, **variables):
    command, environment = [clusters.ctl_binary(), *arguments], node.environment() | variables
    return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)


def local_requests(node):
    return [path for path in node.proxy.requests if path != REMOTE]


@pytest.mark.smoke
def test_requests_and_streams_for_this_machine_bypass_the_proxy(single):
    (node,) = single.nodes
    for command in ("topic list", "top --once"):
        done = node.ctl(*command.split())
        assert done.returncode in (0, 10) and done.stdout and "proxy" not in done.stderr, done.stderr
    assert node.cli("operation", "list").returncode == 0
    mixed = ctl(node, "topic", "list", "--admin", f"https://{REMOTE},{node.at('admin')}")
    assert mixed.returncode == 0, mixed.stderr
    assert REMOTE in node.proxy.requests, "TLS passes through a tunnel"
    assert local_requests(node) == []


def test_plain_http_to_another_host_bypasses_the_proxy(single):
    (node,) = single.nodes
    # The resolver rejects this name without asking a server.
    done = ctl(node, "operation", "list", "--admin", f"http://{'a' * 64}.test:10001")
    assert done.returncode == 3 and f"without the proxy 127.0.0.1:{node.proxy.server_port}" in " ".join(done.stderr.split())
    assert "proxy-secret" not in done.stderr and local_requests(node) == []


def test_a_proxy_that_is_down_is_named_in_the_error(single):
    down = "http://me:proxy-secret@127.0.0.1:1"
    done = ctl(single.nodes[0], "topic", "list", "--admin", f"https://{REMOTE}", "-o", "json", ALL_PROXY=down)
    assert done.returncode == 3 and "through the proxy 127.0.0.1:1" in done.stderr and "proxy-secret" not in done.stderr


def test_a_schema_registry_on_this_machine_bypasses_the_proxy(single, topic):
    (node,) = single.nodes
    producer = Producer({"bootstrap.servers": single.bootstrap})
    producer.produce(checker.create(single, topic, replication=1), b"\0\0\0\0\1\2a")
    assert producer.flush(30) == 0
    with Registry() as registry:
        registry.register(f"{topic}-value", {"schema": '"string"'})
        flags = ["--schema-registry", registry.url, "--schema-registry-user", USER, "--admin", node.at("admin")]
        done = ctl(node, "topic", "consume", topic, *flags, CHRONIK_SCHEMA_REGISTRY_PASSWORD=PASSWORD)
    assert done.returncode == 0 and registry.reads, done.stderr
    assert local_requests(node) == []


def test_an_object_store_on_this_machine_bypasses_the_proxy(single, store):
    (node,) = single.nodes
    until(lambda: store.uploads or local_requests(node), "the node uploads an object", 60)
    assert local_requests(node) == []
