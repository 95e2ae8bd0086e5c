"""Commands that wait or follow, and `top`, work through an HTTP load balancer and outlast its errors."""

import contextlib
import functools
import itertools
import select
import socket
import socketserver
import subprocess
import threading
import time

import checker
import cluster as clusters
import pytest
from balancers import Haproxy, Nginx, balancing
from confluent_kafka import Producer
from server import TIED
from terminal import Terminal
from waiting import until


@contextlib.contextmanager
def imitated(nodes, _directory):
    """A balancer for one node that needs no installation. While the node is down, it returns each gateway error in turn."""
    (node,), statuses = nodes, itertools.cycle((502, 503, 504))

    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.socket() as upstream:
                if upstream.connect_ex(("127.0.0.1", node.ports["admin"])):
                    self.request.recv(65536)
                    self.request.sendall(b"HTTP/1.1 %d No node\r\nconnection: close\r\n\r\n" % next(statuses))
                    return
                while True:
                    source = select.select([upstream, self.request], [], [])[0][0]
                    if not (data := source.recv(65536)):
                        return
                    (self.request if source is upstream else upstream).sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


class Command:
    """A running chronikctl, with both of its outputs in one file."""

    def __init__(self, stack, cluster, url, line):
        self.line, self.file = line, cluster.directory / f"{time.monotonic_ns()}.out"
        command = [*TIED, clusters.ctl_binary(), *line.split(), "--admin", url]
        with self.file.open("w") as output:
            streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
            self.process = stack.enter_context(subprocess.Popen(command, env=cluster.nodes[0].environment(), **streams))
        stack.callback(self.process.kill)

    def output(self):
        return self.file.read_text()

    def wait_for(self, text):
        until(lambda: text in self.output() or self.process.poll() is not None, lambda: f"{text} in {self.output()}")
        assert self.process.poll() is None, f"{self.line} has ended: {self.output()}"


def write(cluster, topic, value):
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    producer.produce(topic, value)
    assert producer.flush(30) == 0


REAL = [pytest.param(functools.partial(balancing, kind), id=kind.name, marks=pytest.mark.slow) for kind in (Nginx, Haproxy)]


@pytest.mark.kills
@pytest.mark.parametrize("balancer", [imitated, *REAL])
def test_commands_outlast_the_restart_of_the_only_node_behind_a_balancer(fresh_cluster, tmp_path, balancer):
    cluster, node = fresh_cluster, fresh_cluster.node(3)
    write(cluster, checker.create(cluster, "first"), "before")
    with contextlib.ExitStack() as stack:
        url = stack.enter_context(balancer([node], tmp_path))
        start = functools.partial(Command, stack, cluster, url)
        events, records = start("events --follow"), start("topic consume first --follow")
        top = stack.enter_context(Terminal([clusters.ctl_binary(), "top", "--admin", url], node.environment()))
        records.wait_for("before")
        events.wait_for("first")
        top.wait("HEALTHY")
        # One event is far smaller than a buffer of nginx.
        checker.create(cluster, "second")
        events.wait_for("second")

        node.stop()
        can_stop, health = start("node can-stop 1 --wait"), start("health --follow")
        health.wait_for("load balancer returned 50")
        top.wait("NO ANSWER", "balancer")
        assert can_stop.process.poll() is None, can_stop.output()

        cluster.start()
        assert can_stop.process.wait(90) == 0, can_stop.output()
        write(cluster, "first", "after")
        checker.create(cluster, "third")
        records.wait_for("after")
        events.wait_for("third")
        until(lambda: "NO ANSWER" not in top.wait("overview"), "top has reconnected")
        assert "ended with" not in top.screen()
        assert health.process.poll() is None, health.output()


@pytest.mark.slow
def test_no_idle_timeout_ends_a_stream(cluster, tmp_path, topic):
    with contextlib.ExitStack() as stack:
        urls = [stack.enter_context(balancing(kind, cluster.nodes, tmp_path)) for kind in (Nginx, Haproxy)]
        events, health = ([Command(stack, cluster, url, f"{noun} --follow") for url in urls] for noun in ("events", "health"))
        # The time is the subject here: nginx allows 60 s of silence, and haproxy 50 s.
        time.sleep(70)
        checker.create(cluster, topic)
        for command in events:
            command.wait_for(topic)
        for command in events + health:
            assert command.process.poll() is None and "No update" not in command.output(), command.output()
