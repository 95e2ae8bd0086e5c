"""What a shell offers when somebody presses Tab: names of what is in the cluster."""

import itertools
import os
import pathlib
import shutil
import socket
import subprocess

import clients
import cluster as clusters
import pytest
import sessions
from cluster import until
from confluent_kafka import Producer
from terminal import Terminal

# As a shell's completion calls it: the words so far, the last of them empty.
PRESS_TAB = """
source <(chronikctl completions bash)
COMP_WORDS=("$@" ""); COMP_CWORD=$#; COMP_TYPE=9
_chronikctl chronikctl "" "${!#}"
printf '%s\\n' "${COMPREPLY[@]}"
"""


# Shells as they start without anybody's settings, and what makes them complete.
SHELLS = {
    "bash": (["bash", "--norc", "--noprofile", "-i"], "source <(chronikctl completions bash)"),
    "zsh": (["zsh", "-f", "-i"], "autoload -U compinit && compinit -D && source <(chronikctl completions zsh)"),
    "fish": (["fish", "--no-config"], "chronikctl completions fish | source"),
}


def offered(node, *words, address=None):
    """What bash offers behind these words, if chronikctl asks this node, or whoever is at the address."""
    directory = pathlib.Path(clusters.ctl_binary()).parent
    environment = node.environment() | {"CHRONIK_ADMIN_URL": f"http://{address or node.at('admin')}"}
    environment["PATH"] = f"{directory}:{environment['PATH']}"
    command = ["bash", "-c", PRESS_TAB, "bash", "chronikctl", *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=30, env=environment, check=True)
    assert not done.stderr, "nothing is written between what somebody types"
    return done.stdout.split()


def wait_offered(node, names, *words):
    """Until all of these names are offered: chronikctl gives nodes 0.3 s to answer, and else offers nothing."""
    until(lambda: names <= set(offered(node, *words)), lambda: f"{names} are offered behind {words}: {offered(node, *words)}")


def test_commands_are_offered_without_a_cluster(cluster):
    assert {"list", "describe", "drain"} <= set(offered(cluster.any_node(), "node"))


@pytest.mark.parametrize("words", [("node", "drain"), ("node", "describe"), ("remove-node",), ("config", "view")], ids=" ".join)
def test_ids_of_nodes_are_offered(cluster, words):
    wait_offered(cluster.any_node(), {"1", "2", "3"}, *words)


def test_a_node_that_does_not_answer_costs_a_moment_and_no_word(cluster):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        shown = offered(cluster.any_node(), "topic", "describe", address=address)
    assert shown and all(word.startswith("-") for word in shown), f"only flags are offered: {shown}"


def test_ids_of_operations_are_offered(cluster):
    operation = cluster.rebalance(leaders_only=True)
    wait_offered(cluster.any_node(), {str(operation["operation_id"])}, "operation", "show")


def test_names_of_topics_and_groups_are_offered(cluster, topic):
    clients.CONFLUENT.produce(cluster, topic, [(None, "one")])
    clients.CONFLUENT.consume(cluster, topic, 1, group=f"readers-of-{topic}")
    node = cluster.any_node()
    wait_offered(node, {topic}, "topic", "describe")
    assert not [name for name in offered(node, "topic", "describe") if name.startswith("__")]
    wait_offered(node, {topic}, "partition", "list", "--topic")
    wait_offered(node, {f"{topic}-0"}, "partition", "transfer-leader")
    wait_offered(node, {"__metadata", f"{topic}-0"}, "raft", "describe")
    wait_offered(node, {f"readers-of-{topic}"}, "group", "describe")


def test_users_keys_clients_and_settings_are_offered(topic):
    with clusters.Cluster(1) as cluster:
        node = cluster.any_node()
        assert node.ctl("user", "create", "alice").returncode == node.ctl("topic", "create", topic).returncode == 0
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "client.id": "checkout"})
        producer.produce(topic, "one")
        assert producer.flush(30) == 0
        for name, lines in {
            "alice": ["user delete", "quota set --user", "acl create --principal", "why user"],
            "bootstrap": ["key revoke", "why key"],
            "checkout": ["why client", "quota set --client-id"],
            "client": ["why"],
            "1": ["why node"],
            topic: ["why", "why topic"],
            "retention.ms=": ["topic create t --set", "config set --topic t"],
            "retention.ms": ["topic alter t --unset", "config unset --topic t"],
        }.items():
            for line in lines:
                wait_offered(node, {name}, *line.split())
        assert topic not in offered(node, "why", "node")


@pytest.mark.parametrize("shell", SHELLS)
def test_tab_and_enter_run_nothing_that_somebody_called_a_group(cluster, topic, tmp_path, shell):
    if os.geteuid() != 0 and not shutil.which(shell):
        pytest.skip(f"{shell} is missing, and only root can install it")
    clients.CONFLUENT.produce(cluster, topic, [(None, "one")])
    for group in (f"{topic}-good", f"{topic}-hostile;touch harmed"):
        clients.CONFLUENT.consume(cluster, topic, 1, group=group)
    command, completions = SHELLS[shell]
    environment = sessions.environment(cluster, HOME=str(tmp_path), PWD=str(tmp_path))
    with Terminal(["env", "-C", tmp_path, *command], environment, columns=200) as terminal:
        numbers = itertools.count(1)

        def run(line, *keys):
            """The screen once the line has been run."""
            terminal.type(line)
            terminal.press(*keys, "Enter")
            number = next(numbers)
            terminal.type(f"echo en''d {number}")
            terminal.press("Enter")
            return terminal.wait(f"\nend {number}")

        run(completions)
        describe = f"chronikctl group describe {topic}"
        until(lambda: "Coordinator:" in run(f"{describe}-g", "Tab"), lambda: f"Tab completes a name:\n{terminal.screen()}")
        run(f"{describe}-h", "Tab")
        assert not (tmp_path / "harmed").exists(), terminal.screen()


def test_bash_completes_a_value_after_an_equals_sign(cluster, topic):
    node = cluster.any_node()
    assert node.ctl("topic", "create", topic).returncode == 0
    assert topic in offered(node, "partition", "list", "--topic", "=")
