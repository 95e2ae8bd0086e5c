"""`chronikctl node replace`: a node that has lost its disk returns under its own id, or another one takes its place."""

from concurrent.futures import ThreadPoolExecutor

import cluster as clusters
import pytest
from cluster import until
from sessions import keep, literals, prompt, session
from test_chronikctl import create, ctl, ctl_json
from test_records import run, values

pytestmark = pytest.mark.timeout(240)

USAGE, BLOCKED, TIMED_OUT = 2, 10, 11


def kill(cluster, node):
    node.kill()
    cluster.metadata_leader()
    until(lambda: ctl_json(cluster.node(1), f"node describe {node.id}")["node"]["alive"] is False, "the node is seen as down")


def replicas_and_isr(cluster):
    (partition,) = (one for one in cluster.status(cluster.node(1))["partitions"] if one["topic"] == "orders")
    return sorted(partition["replicas"]), sorted(partition["isr"])


@session("node replace")
def test_a_node_is_replaced_by_itself_and_then_by_another(tmp_path):
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster, prompt(cluster, tmp_path) as terminal:
        first, lost = cluster.node(1), cluster.node(3)
        create(cluster, "orders")
        run(cluster, "produce", "orders", stdin=b"kept")
        ctl(first, "topic create single --partitions 9 --replication-factor 1")
        cluster.wait_settled()
        shots = [terminal.run("chronikctl node replace 3 --with 2 --yes")]

        kill(cluster, lost)
        assert ctl_json(first, "node replace 3", BLOCKED)["without_majority"][0].startswith("single-")
        ctl(first, "topic delete single --permanent --yes")
        assert ctl_json(first, "node replace 3 --timeout 1", TIMED_OUT)["state"] == "waiting"
        terminal.begin("chronikctl node replace 3")
        terminal.wait("start it with an empty data directory")
        cluster.wipe(lost)
        cluster.start()
        shots.append(terminal.shot())
        assert replicas_and_isr(cluster)[0] == [1, 2, 3] and 3 in replicas_and_isr(cluster)[1]

        cluster.wait_settled()
        kill(cluster, lost)
        new = cluster.new_node()
        command = "node replace 3 --with 4 " + " ".join(f"--{port} {new.at(port)}" for port in ("kafka", "wal", "raft"))
        command += f" --admin-addr {new.at('admin')}"
        ctl(first, "node replace 3 --with 4 --yes", USAGE)
        ctl(first, command, USAGE)
        assert "Would wait for node 4" in ctl(first, f"{command} --dry-run")
        assert ctl(first, "node list -o name").split() == ["1", "2", "3"]
        with ThreadPoolExecutor() as pool:
            replaced = pool.submit(ctl_json, first, f"{command} --yes")
            until(lambda: ctl(first, "node list -o name").split() == ["1", "2", "3", "4"], "node 4 is invited")
            cluster.forget(lost)
            cluster.join(new)
            assert replaced.result()["state"] == "done"
        assert replicas_and_isr(cluster)[0] == [1, 2, 4] and values(cluster, "consume", "orders") == ["kept"]
        shots.append(terminal.run("chronikctl node replace 3 --with 4 --yes"))
        keep("node replace", shots, literals(cluster, tmp_path))
