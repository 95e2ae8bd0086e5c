"""Logins cannot stop a node, and a slow login is ended only if others need its connection."""

import contextlib
import json
import os
import pathlib
import socket
import ssl
import subprocess
import sys
import time

import checker
import messages
import pytest
from cluster import Cluster, Node
from security import SECURE, Authority

SLOW_LOGIN_SECONDS = 10


class RsaNode(Node):
    """Signs its handshakes with RSA-4096, which takes several milliseconds."""

    services = (*Node.services, SECURE)

    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.authority = Authority(self.directory.parent / "tls")
        cert, key = (self.authority.directory / f"node.{ending}" for ending in ("pem", "key"))
        if not cert.exists():
            self.authority.new_key = ("-newkey", "rsa:4096", "-nodes")
            self.authority.certify("node")
        files = {"cert_file": str(cert), "key_file": str(key)}
        self.settings = {
            "acl": {"enabled": False},
            "node_tls": files | {"ca_file": self.authority.file},
            "listeners": [{"name": SECURE, "bind": self.at(SECURE), "tls": files, "sasl": ["SCRAM-SHA-512"]}],
        }
        self.context = ssl.create_default_context(cafile=self.authority.file)

    def connect(self, service):
        return socket.create_connection(("127.0.0.1", self.ports[service]), timeout=60)

    def create_user(self, name):
        """Returns the password."""
        return json.loads(self.ctl("user", "create", name, "-o", "json").stdout)["password"]

    def start_tls(self, connection):
        connection.socket = self.context.wrap_socket(connection.socket, server_hostname="localhost")


@pytest.fixture(scope="module")
def node():
    with Cluster(1, RsaNode, threads=2) as running:
        yield running.nodes[0]


def client_hello(context):
    output = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), output, server_hostname="localhost").do_handshake()
    return output.read()


def cpu_ticks(node):
    """Returns the CPU time of the threads for requests and heartbeats, and that of the whole process."""

    def ticks(task):
        return sum(map(int, (task / "stat").read_text().rpartition(")")[2].split()[11:13]))

    process, serving = pathlib.Path(f"/proc/{node.process.pid}"), 0
    for task in (process / "task").iterdir():
        # An idle thread may end meanwhile.
        with contextlib.suppress(OSError):
            if (task / "comm").read_text().strip() in ("serving", "control"):
                serving += ticks(task)
    return serving, ticks(process)


@pytest.mark.parametrize("service", [SECURE, "raft", "wal"])
def test_handshakes_are_not_signed_on_the_threads_that_serve(node, service):
    hello, before = client_hello(node.context), cpu_ticks(node)
    # In rounds, because a port for nodes limits the number and the time of its handshakes.
    for _ in range(10):
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(node.connect(service)) for _ in range(16)]
            for client in clients:
                client.sendall(hello)
            assert {client.recv(1) for client in clients} == {b"\x16"}
    serving, total = (now - then for now, then in zip(cpu_ticks(node), before, strict=True))
    assert serving < total / 2


@pytest.mark.kills
def test_hundreds_of_connections_wait_for_a_busy_node(node):
    if int(pathlib.Path("/proc/sys/net/core/somaxconn").read_text()) < 500:
        pytest.skip("the kernel limits the backlog")
    with contextlib.ExitStack() as stack:
        node.pause()
        stack.callback(node.resume)
        clients = [stack.enter_context(socket.socket()) for _ in range(500)]
        for client in clients:
            client.settimeout(10)
            assert client.connect_ex(("127.0.0.1", node.ports[SECURE])) == 0


@pytest.mark.slow
def test_a_busy_client_may_pause_between_the_steps_of_its_login(node):
    password = node.create_user("busy")
    with messages.Connection(node.at(SECURE)) as connection:
        time.sleep(SLOW_LOGIN_SECONDS + 2)
        node.start_tls(connection)
        time.sleep(SLOW_LOGIN_SECONDS + 2)
        assert list(connection.log_in("busy", password).brokers()) == [node.id]


@pytest.mark.slow
def test_silent_connections_give_way_when_the_node_has_no_more():
    settings = {"broker": {"max_connections": 20, "max_connections_per_ip": 100}}
    with Cluster(1, RsaNode, settings) as cluster, contextlib.ExitStack() as stack:
        (node,) = cluster.nodes
        password = node.create_user("alice")
        for _ in range(20):
            stack.enter_context(node.connect(SECURE))
        with messages.Connection(node.at(SECURE), timeout=60) as connection:
            node.start_tls(connection)
            assert list(connection.log_in("alice", password).brokers()) == [node.id]


@pytest.mark.slow
@pytest.mark.alone
@pytest.mark.timeout(400)
def test_connected_producers_keep_their_latency_while_1500_clients_log_in():
    clients, partitions = 1500, 6
    with Cluster(3, RsaNode, {"auto_leader_rebalance": False}, threads=2) as cluster:
        checker.create(cluster, "orders", partitions)
        target = cluster.leader("orders")
        storm = [sys.executable, pathlib.Path(__file__).with_name("login_storm.py"), target.at(SECURE), target.authority.file]
        storm += ["alice", target.create_user("alice"), str(clients)]
        environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}

        def leaders():
            return {index: (partition.leader, partition.epoch) for index, partition in cluster.partitions("orders").items()}

        with checker.Load(cluster, "orders", partitions, records_per_second=300) as load:
            load.wait_for_every_partition()
            load.wait_for_more(300)
            leaders_before = leaders()
            with load.phase("before the logins") as before:
                load.wait_for_more(3000, seconds=60)
            with load.phase(f"while {clients} clients log in") as during:
                done = subprocess.run(storm, env=environment, capture_output=True, text=True, timeout=300, check=False)
        print(f"p99: {1000 * before.quantile(0.99):.0f} ms before, {1000 * during.quantile(0.99):.0f} ms during the logins")
        assert done.stdout.strip() == str(clients), done.stderr
        assert leaders() == leaders_before
        assert during.quantile(0.99) <= 2 * before.quantile(0.99) + 0.05
