"""A node that cannot serve explains itself through the admin port, and grants nothing else."""

import json
import subprocess
from urllib.error import HTTPError

import cluster as clusters
import pytest
from cluster import until
from marks import damages_files
from node import ADMIN_KEY

pytestmark = [damages_files, pytest.mark.kills, pytest.mark.timeout(240)]

DIAGNOSIS = "/admin/v1/health?consistency=stale"


def unavailable(node, path, **request):
    """The body of a response with status 503."""
    with pytest.raises(HTTPError) as raised:
        node.admin(path, **request)
    assert raised.value.code == 503
    return json.load(raised.value)


def wait_for_advice(node, *parts):
    def output():
        done = node.ctl("health")
        return f"[{done.returncode}] " + " ".join((done.stdout + done.stderr).split())

    def is_complete():
        text = output()
        return all(part in text for part in ("[3]", "node_not_serving", *parts))

    until(is_complete, lambda: f"{node} reports {parts}: {output()}", 60, 0.2)


@pytest.mark.smoke
def test_a_node_without_a_quorum_serves_only_its_diagnosis(fresh_cluster):
    one, two, _ = fresh_cluster.nodes
    key = one.post("/admin/v1/keys", name="on-call", role="read")["secret"]
    # The commit of an entry reaches the disk with the next one.
    one.post("/admin/v1/keys", name="next", role="read")
    for node in fresh_cluster.nodes:
        node.stop()
    one.start()
    wait_for_advice(one, "Start nodes 2, 3", two.at("raft"))
    assert one.admin(DIAGNOSIS, key=key)["verdict"] == "critical"
    assert one.admin("/admin/live", key=None)["ok"]
    assert not unavailable(one, "/admin/ready", key=None)["ok"]
    assert not unavailable(one, "/admin/health", key=None)["healthy"]
    for wrong in None, "wrong", f"{key}0":
        assert unavailable(one, DIAGNOSIS, key=wrong)["detail"] == "node 1 does not serve yet: it is waiting for the cluster"
    for path, body in ("/admin/v1/keys", None), ("/admin/v1/health", None), ("/metrics", None), ("/admin/rebalance", {}):
        assert unavailable(one, path, body=body)["code"] == "starting"
    for command in ("topic", "list"), ("topic", "delete", "orders", "--yes"), ("top", "--once"):
        done = one.ctl(*command)
        assert done.returncode == 3 and "Start nodes 2, 3" in done.stderr, done
    fresh_cluster.start()
    assert one.ctl("topic", "list").returncode == 0


def test_nodes_that_run_are_not_taken_for_stopped(fresh_cluster):
    one, two, three = fresh_cluster.nodes
    three.pause()
    for node in one, two:
        node.kill()
    two.data.rename(two.directory / "unmounted")
    for node in one, two:
        node.start()
    wait_for_advice(one, "empty on node 2:", "Connections to node 3 open")
    three.kill()
    wait_for_advice(two, "mount its volume")


def test_every_node_names_the_missing_mark(fresh_cluster):
    *marked, three = fresh_cluster.nodes
    fresh_cluster.wait_settled()
    for node in fresh_cluster.nodes:
        node.kill()
    for node in marked:
        subprocess.run([node.program, "mark-restored", "--config", node.config, "--accept-loss"], check=True, timeout=60)
        node.start()
    for node in marked:
        wait_for_advice(node, "nodes 3 are missing", "--lost")
    three.start()
    wait_for_advice(three, "marked as a snapshot on nodes 1, 2.", "mark-restored")


def test_chronikctl_prefers_a_node_that_serves(topic):
    with clusters.Cluster(1) as cluster:
        serving, uninvited = cluster.node(1), cluster.new_node()
        uninvited.start()
        wait_for_advice(uninvited, "chronikctl add-node 2")
        key = serving.post("/admin/v1/keys", name="unknown-to-node-2", role="operator")["secret"]

        def ctl(key, *words):
            urls = [word for node in (uninvited, serving) for word in ("--admin", f"http://{node.at('admin')}")]
            variables = serving.environment() | {"CHRONIK_ADMIN_API_KEY": key}
            return subprocess.run([serving.ctl_program, *words, *urls], env=variables, capture_output=True, text=True, timeout=60)

        assert "as node 1 sees it" in ctl(ADMIN_KEY, "health").stdout
        created = ctl(key, "topic", "create", topic, "--yes")
        assert created.returncode == 0, created.stderr


def test_every_node_names_the_same_recovery_and_it_works(fresh_cluster):
    one, two, three = fresh_cluster.nodes
    for node in one, two:
        node.stop()
        fresh_cluster.start()
    three.post("/admin/v1/keys", name="newer-than-the-lost-files", role="read")
    for node in fresh_cluster.nodes:
        node.kill()
    for node in one, two:
        max((node.data / "wal").glob("*.wal")).unlink()
    for node in fresh_cluster.nodes:
        node.start()
    for node in fresh_cluster.nodes:
        wait_for_advice(node, "lost on nodes 1, 2,", "mark-restored", "stop node 3,", "recover-metadata` there")
    three.stop()
    subprocess.run([three.program, "recover-metadata", "--config", three.config, "--accept-loss"], check=True, timeout=60)
    three.start()
    until(lambda: all(node.health() for node in fresh_cluster.nodes), "all nodes have started", 60)
