"""Lists: periods, truncation, patterns, order, rates, and warnings about rules that match nothing."""

import json
import subprocess
import time

import cluster as clusters
import pytest
from cluster import until
from confluent_kafka import Producer


@pytest.fixture(scope="module")
def node():
    with clusters.Cluster(1) as running:
        until(lambda: running.partitions("__cluster_history"), "the history exists")
        yield running.nodes[0]


def run(node, line):
    done = node.ctl(*line.split())
    assert done.returncode == 0, done.stderr
    return done


def fetch(node, line):
    return json.loads(run(node, f"{line} -o json").stdout)


def names(node, line):
    return run(node, f"{line} -o name").stdout.splitlines()


@pytest.mark.smoke
def test_a_period_ends_at_a_clock_time(node, topic):
    run(node, f"topic create {topic} --partitions 1")
    (created,) = fetch(node, f"audit --object {topic}")["entries"]
    second = created["at_ms"] // 1000
    until(lambda: time.time() > second + 2, "a later second has begun")
    run(node, f"topic alter {topic} --partitions 2 --yes")
    clock = time.strftime("%H:%M:%S", time.gmtime(second))
    for command in ("audit --object", "events --object", "why topic"):
        assert "1 → 2" in run(node, f"{command} {topic} --since {clock} -o wide").stdout
        done = run(node, f"{command} {topic} --until {clock} -o wide")
        assert "partitions 1, replicas" in done.stdout and "1 → 2" not in done.stdout
        assert f"{clock} is read as" in done.stderr
    assert "swap them" in node.ctl("events", "--since", "1h", "--until", "2h").stderr


def test_a_truncated_list_names_the_period_that_continues_it(node):
    for team in range(11):
        run(
            node,
            f"acl create --prepare --principal team{team} --operation read " + " ".join(f"--topic=paged{n}" for n in range(100)),
        )
    for command, field in (("audit", "entries"), ("events", "events")):
        whole = fetch(node, f"{command} --object paged --limit 1100")
        assert (len(whole[field]), whole["truncated"]) == (1100, False)
        ids, period = set(), "--since 1h"
        while period:
            done = run(node, f"{command} --object paged --limit 400 {period} -o json")
            page = {entry["id"] for entry in json.loads(done.stdout)[field]}
            assert page - ids
            ids |= page
            period = done.stderr.partition("raise --limit, or use ")[2]
        assert ids == {entry["id"] for entry in whole[field]}
    cut = node.ctl("raft", "list", "--limit", "1", "-o", "name")
    assert cut.returncode == 10 and "Only 1 of" in cut.stderr


def test_lists_take_patterns_and_an_order(node):
    for name, user, rate in (("shop-a", "zoe", 1000), ("shop-b", "amy", 2000), ("workshop", "bob", 3000)):
        run(node, f"topic create {name} --partitions 2")
        run(node, f"acl create --prepare --principal {user} --operation read --topic {name}")
        run(node, f"quota set --client-id {name} producer_byte_rate={rate}")
    assert names(node, "partition list --match shop-*-1 --match workshop") == ["shop-a-1", "shop-b-1", "workshop-0", "workshop-1"]
    until(lambda: names(node, "raft list --match shop-*-0 --sort name") == ["shop-a-0", "shop-b-0"], "both groups are listed")
    for order, users in (("principal", ["User:amy", "User:zoe"]), ("resource", ["User:zoe", "User:amy"])):
        command = f"acl list --match shop-* --sort {order}"
        assert [entry["principal"] for entry in fetch(node, command)["acls"]] == users
        assert [word for word in run(node, command).stdout.split() if word.startswith("User:")] == users
    quotas = fetch(node, "quota list --match shop-* --sort producer_byte_rate")["quotas"]
    assert [quota["entity"]["client-id"] for quota in quotas] == ["shop-b", "shop-a"]
    assert names(node, "node list --match 1 --sort full-in") == ["1"]
    assert "No node matches" in run(node, "node list --match east-*").stdout


@pytest.mark.smoke
def test_a_rule_that_matches_nothing_gets_the_right_spelling(node, tmp_path):
    deny, exported = "acl create --prepare --principal intern --deny --operation read --topic", tmp_path / "cluster.yaml"
    for command, mistake, spelling in (
        (deny, "payroll.*", "--topic payroll. --pattern-type prefixed"),
        (deny, "a,b", "--topic a --topic b"),
        ("quota set producer_byte_rate=1000 --user", "User:intern", "--user intern"),
    ):
        for line in (f"{command} {mistake} --dry-run", f"{command} {mistake}", f"{command.split()[0]} list"):
            assert spelling in run(node, line).stderr, line
        assert "Warning" not in run(node, f"{command} {spelling.partition(' ')[2]}").stderr
    exported.write_text(run(node, "export --only quotas").stdout)
    assert "--user intern" in run(node, f"diff --file {exported}").stderr


def test_a_throttled_topic_has_a_rate_between_its_bursts(node, topic):
    run(node, f"topic create {topic} --partitions 1")
    run(node, f"quota set --client-id {topic} producer_byte_rate=20000")
    producer = Producer({"bootstrap.servers": node.at("kafka"), "client.id": topic, "batch.size": 70_000})
    for _ in range(300):
        producer.produce(topic, bytes(60_000))
    samples = []

    def has_rate_for_three_bursts():
        (partition,) = fetch(node, f"partition list --topic {topic}")["partitions"]
        samples.append(partition.get("high_watermark"))
        if not 10_000 < partition.get("bytes_per_second", 0) < 40_000:
            samples.clear()
        return len(set(samples)) > 3

    until(has_rate_for_three_bursts, "the rate stays near the quota", 100)
    producer.purge()


def test_config_view_shows_the_address_that_commands_use(node, tmp_path):
    config = tmp_path / "node.toml"
    config.write_text(f'[advertise]\nadmin = "{node.at("admin")}"\n')
    environment = node.environment() | {"CHRONIK_ADMIN_URL": f"http://{node.at('kafka')}"}
    command = [node.ctl_program, "config", "view", "--config", config, "-o", "json"]
    entries = json.loads(subprocess.check_output(command, env=environment, timeout=30))["entries"]
    (admin,) = [entry for entry in entries if entry["name"] == "admin"]
    assert (admin["value"], admin["origin"]) == (f"http://{node.at('admin')}", f"file {config}")
