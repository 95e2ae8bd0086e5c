"""A command changes and names the cluster that the operator named, and deletes replicas only after a confirmation."""

import json
import subprocess

import cluster as clusters
import pytest
import wire
from cluster import ctl_binary, until
from sessions import prompt

pytestmark = pytest.mark.timeout(120)


@pytest.fixture(scope="module")
def three():
    with clusters.Cluster(3, settings=clusters.UNHURRIED | {"auto_leader_rebalance": False, "auto_rebalance": False}) as running:
        until(lambda: running.partitions("__cluster_history"), "the history exists")
        yield running


@pytest.fixture
def replicated(three, topic):
    run(three, f"topic create {topic} --partitions 1 --replication-factor 3 --set min.insync.replicas=3")
    three.wait_in_sync(topic)
    return topic


def url(cluster):
    return f"http://{cluster.nodes[0].at('admin')}"


def run(cluster, command):
    done = cluster.nodes[0].ctl(*command.split())
    assert done.returncode == 0, done.stderr
    return done


def replicas(cluster, topic):
    return json.loads(run(cluster, f"partition describe {topic}-0 -o json").stdout)["replicas"]


def hazards(cluster, topic):
    return json.loads(run(cluster, f"audit --object {topic} --limit 1 -o json").stdout)["entries"][0].get("destructive")


def test_the_context_flag_overrides_the_variables_of_another_cluster(three, replicated, tmp_path):
    def ctl(command):
        other = {"CHRONIK_ADMIN_URL": "http://127.0.0.1:1", "CHRONIK_ADMIN_API_KEY": "the-key-of-another-cluster"}
        words, variables = [ctl_binary(), *command.split()], other | {"HOME": str(tmp_path)}
        return subprocess.run(words, env=variables, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)

    (tmp_path / "key").write_text(three.nodes[0].environment()["CHRONIK_ADMIN_API_KEY"])
    assert ctl(f"context add staging --admin {url(three)} --api-key-file {tmp_path / 'key'}").returncode == 0
    done = ctl(f"--context staging topic delete {replicated} --yes -o name")
    assert (done.stdout, done.stderr) == (f"{replicated}\n", f'Cluster: context "staging" at {url(three)}\n')
    deletion = json.loads(run(three, f"audit --object {replicated} --limit 1 -o json").stdout)["entries"][0]["id"]
    assert "chronikctl --context staging topic undelete" in ctl(f"--context staging undo {deletion}").stderr
    problem = json.loads(ctl(f"--context staging topic delete {replicated} --yes -o json").stderr)["problem"]
    assert "chronikctl --context staging topic list" in problem["hint"]
    assert "chronikctl --context staging node can-stop 1 --wait" in ctl("--context staging restart-plan").stdout
    assert f"node can-stop 1 --wait --admin {url(three)}" in run(three, "restart-plan").stdout
    assert three.nodes[0].ctl("operation", "show", 99).stderr.endswith(f"operation list --admin {url(three)}\n")


def test_a_terminal_asks_before_replicas_are_deleted(three, replicated, tmp_path):
    move = f"chronikctl partition move {replicated}-0 --replicas 3"
    rebalance = f"rebalance --topic {replicated} --replication-factor 1"
    with prompt(three, tmp_path, 200, 50) as terminal:
        for command in move, f"chronikctl {rebalance}", f"chronik-server cluster {rebalance}":
            terminal.begin(command)
            terminal.answer("Continue? [y/N]", "n")
            shown = " ".join(terminal.shot().split())
            assert f"below min.insync.replicas of {replicated} (3)" in shown and f"Cluster: {url(three)}" in shown
            assert "nothing was changed" in shown and len(replicas(three, replicated)) == 3
        terminal.begin(move)
        terminal.answer("Continue? [y/N]", "y")
        terminal.shot()
    assert replicas(three, replicated) == [3]


def test_a_confirmed_change_names_its_cluster_and_the_audit_log_has_the_hazard(three, replicated):
    named = f"Cluster: {url(three)}\n"
    assert run(three, f"topic alter {replicated} --set min.insync.replicas=2 --yes").stderr == named
    assert hazards(three, replicated) == ["lower_min_isr"]
    assert "Cluster:" not in run(three, f"partition move {replicated}-0 --replicas 3,2,1").stderr
    assert hazards(three, f"{replicated}-0") is None
    assert run(three, f"partition move {replicated}-0 --replicas 3,2 --yes -o json").stderr.startswith(named)
    assert hazards(three, f"{replicated}-0") == ["fewer_replicas"]
    confirmed = run(three, f"rebalance --topic {replicated} --replication-factor 1 --yes").stderr
    assert confirmed.startswith(f"Cluster: {url(three)}\n") and len(replicas(three, replicated)) == 1


def test_the_audit_log_marks_a_kafka_clients_reassignment_to_fewer_nodes(three, replicated):
    with wire.Connection(three.nodes[0].address) as connection:
        assert connection.reassign(replicated, 0, [1, 2]) == 0
    assert hazards(three, f"{replicated}-0") == ["fewer_replicas"]
