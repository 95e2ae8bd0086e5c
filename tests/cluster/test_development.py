"""`chronik-server start --dev`: a node that is quick to start, accepts production's topics, and leaves nothing behind."""

import contextlib
import json
import pathlib
import shutil
import signal
import subprocess
import urllib.request

import pytest
import wire
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
from development import DevelopmentNode
from node import ctl_binary, server_binary
from waiting import until

pytestmark = pytest.mark.timeout(300)
PRODUCTION_FILE = """
topics:
  - name: orders
    partitions: 6
    replication_factor: 3
    config:
      min.insync.replicas: 2
      max.message.bytes: 10000000
      remote.storage.enable: true
      leader.preferred.racks: zone-a
"""


def ctl(node, *arguments):
    flags = ["--admin", node.addresses["admin_url"], "--api-key-file", node.addresses["api_key_file"]]
    return subprocess.run([ctl_binary(), *flags, *arguments], capture_output=True, text=True, timeout=60, env=node.environment)


def write(node, topic, value=b"x"):
    errors = []
    with Producer({"bootstrap.servers": node.address, "message.max.bytes": 10**7}) as producer:
        producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
        producer.flush(60)
    assert errors == [None]


def listening(node):
    sockets = subprocess.check_output(["ss", "--no-header", "--listening", "--tcp", "--numeric", "--processes"], text=True)
    return {line.split()[3] for line in sockets.splitlines() if f"pid={node.process.pid}," in line}


@pytest.mark.smoke
def test_it_serves_production_topics_on_loopback_and_cannot_be_joined(tmp_path):
    # These would make another node join a cluster, and listen on all interfaces.
    variables = {"CHRONIK_CLUSTER_PEERS": "localhost:1:2:3,localhost:4:5:6", "CHRONIK_BIND": "0.0.0.0"}
    with DevelopmentNode(tmp_path, variables=variables) as node:
        urls = [node.addresses[name].removeprefix("http://") for name in ("admin_url", "schema_registry_url")]
        assert listening(node) == {node.address, *urls} and node.address.startswith("127.0.0.1:")
        with urllib.request.urlopen(f"{node.addresses['schema_registry_url']}/subjects", timeout=30) as response:
            assert json.load(response) == []

        file = tmp_path / "topics.yaml"
        file.write_text(PRODUCTION_FILE)
        for command in ("apply", "diff"):
            done = ctl(node, command, "-f", file)
            assert done.returncode == 0, done
        assert "replication_factor" not in ctl(node, "export").stdout
        admin = AdminClient({"bootstrap.servers": node.address})
        topics = [NewTopic("wide", 2, 5), NewTopic("assigned", 1, replica_assignment=[[2, 3, 4]])]
        for created in admin.create_topics(topics).values():
            created.result(60)
        admin.create_partitions([NewPartitions("assigned", 2, replica_assignment=[[2, 3, 1]])])["assigned"].result(60)
        write(node, "orders", bytes(9_000_000))

        admin.delete_topics(["wide"])["wide"].result(60)
        write(node, "wide")

        health = ctl(node, "health", "--wait", "--timeout", "60", "-o", "json")
        assert health.returncode == 0 and '"code": "development_node"' in health.stdout, health
        refused = ctl(node, "add-node", "2", "--kafka", "localhost:1", "--wal", "localhost:2", "--raft", "localhost:3")
        assert refused.returncode != 0 and "no node can join a development node" in refused.stderr


def test_twenty_run_side_by_side_in_little_space_and_leave_no_file(tmp_path):
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(contextlib.closing(DevelopmentNode(tmp_path))) for _ in range(20)]
        for node in nodes:
            node.wait_ready()
            with wire.Connection(node.address) as connection:
                node.write_first_record(connection)
            assert node.disk_bytes() < 20e6
        for node, number in zip(nodes, [signal.SIGTERM, signal.SIGINT, signal.SIGHUP] * 7, strict=False):
            node.process.send_signal(number)
        assert [node.process.wait(120) for node in nodes] == [0] * 20
    assert list(tmp_path.iterdir()) == []


@pytest.mark.kills
def test_the_next_node_deletes_the_directory_of_a_killed_one_but_not_of_a_running_one(tmp_path):
    with DevelopmentNode(tmp_path) as running, DevelopmentNode(tmp_path) as killed:
        killed.process.kill()
        killed.process.wait()
        with DevelopmentNode(tmp_path) as later:
            assert set(tmp_path.iterdir()) == {pathlib.Path(node.addresses["data_dir"]) for node in (running, later)}


@pytest.mark.kills
def test_a_temporary_directory_is_kept_once_the_user_has_named_or_copied_it(tmp_path):
    with DevelopmentNode(tmp_path) as killed:
        killed.process.kill()
        killed.process.wait()
    named = pathlib.Path(killed.addresses["data_dir"])
    copy = shutil.copytree(named, named.with_suffix(".saved"))
    for arguments in (["--data-dir", named], []):
        with DevelopmentNode(tmp_path, *arguments):
            pass
    assert set(tmp_path.iterdir()) == {named, copy}


def test_a_named_directory_is_kept_and_serves_only_development_nodes(tmp_path):
    data = tmp_path / "data"
    with DevelopmentNode(tmp_path, "--data-dir", data) as node:
        write(node, "orders", b"kept")
    with DevelopmentNode(tmp_path, "--data-dir", data) as node:
        until(lambda: "kept" in ctl(node, "topic", "consume", "orders").stdout, "the record is still there")

    def start(*arguments):
        command = [server_binary(), "start", "--data-dir", data, *arguments]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, env=node.environment)
        assert done.returncode == 2, done
        return done.stderr

    assert "holds the data of a development node" in start()
    (data / "development").unlink()
    assert "a node that ran without --dev" in start("--dev", "--port", "0")
