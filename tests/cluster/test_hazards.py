"""For every hazard that the code declares, a script without --yes changes nothing."""

import json
import re

import cluster as clusters
import pytest
import test_policy
from builtin_registry import RegistryNode
from cluster import REPOSITORY, until
from confluent_kafka import Producer

pytestmark = pytest.mark.timeout(240)

SETTINGS = clusters.UNHURRIED | {"auto_leader_rebalance": False, "auto_rebalance": False}


def declared_hazards():
    source = (REPOSITORY / "crates/admin-types/src/v1/hazard.rs").read_text()
    variants = re.findall(r"^    (\w+)", source.partition("pub enum Hazard {")[2].partition("\n}")[0], re.MULTILINE)
    # `Other` stands for the hazards of newer versions.
    assert variants.pop() == "Other" and variants
    return [re.sub(r"(?<!^)(?=[A-Z])", "_", variant).lower() for variant in variants]


class Script:
    """Runs commands without a terminal."""

    def __init__(self, cluster, hazard, directory):
        self.cluster, self.node, self.hazard, self.directory = cluster, cluster.nodes[0], hazard, directory
        self.topics = 0

    def run(self, command):
        done = self.node.ctl(*command.split())
        assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
        return done.stdout

    def audit(self):
        def whole_log():
            log = json.loads(self.run("audit --limit 1000 -o json"))
            return not log.get("unavailable") and log

        return until(whole_log, "the history has a leader")["entries"]

    def topic(self, *settings):
        """Creates a topic with three replicas and three records."""
        self.topics += 1
        name = f"{self.hazard}.{self.topics}"
        self.run(f"topic create {name} --partitions 1 --replication-factor 3 " + " ".join(f"--set {it}" for it in settings))
        self.cluster.wait_in_sync(name)
        (self.directory / "records").write_text("a\nb\nc\n")
        self.run(f"topic produce {name} --key k --file {self.directory / 'records'}")
        return name

    def group(self):
        """Creates a topic, and a group of the same name with an offset in it."""
        name = self.topic()
        self.run(f"group reset-offsets {name} --topic {name} --to-earliest --yes")
        return name

    def needs_yes(self, command, run=None):
        """The command changes nothing. With --yes, it then makes a change that has the hazard."""
        run = run or self.node.ctl
        entries, exported = {entry["id"] for entry in self.audit()}, self.run("export")

        def new_entries():
            return [entry for entry in self.audit() if entry["id"] not in entries]

        refused = run(*command.split())
        assert refused.returncode == 2 and "pass --yes" in refused.stderr, f"{command}: {refused.stdout}{refused.stderr}"
        assert (new_entries(), self.run("export")) == ([], exported), command
        confirmed = run(*command.split(), "--yes")
        assert confirmed.returncode == 0, f"{command}: {confirmed.stdout}{confirmed.stderr}"
        until(lambda: any(self.hazard in entry.get("destructive", []) for entry in new_entries()), f"{command} has the hazard")

    def setting_needs_yes(self, name, safe, hazardous, *others):
        """Tries every command that changes a setting of a topic."""
        self.needs_yes(f"topic alter {self.topic(f'{name}={safe}', *others)} --set {name}={hazardous}")
        topic = self.topic(f"{name}={safe}", *others)
        file = self.directory / "state.yaml"
        file.write_text(f"topics: [{{name: {topic}, config: {{{name}: {hazardous}}}}}]")
        for command in (
            f"topic alter --match {topic} --set {name}={hazardous}",
            f"config set --topic {topic} {name}={hazardous}",
            f"apply -f {file}",
        ):
            self.needs_yes(command)
            self.run(f"topic alter {topic} --set {name}={safe} --yes")
        self.needs_yes(f"undo {self.audit()[0]['id']}")


def shorter_retention(script):
    script.setting_needs_yes("retention.ms", "-1", "864000000")
    script.needs_yes(f"topic alter {script.topic()} --set retention.bytes=1GiB")
    script.needs_yes(f"config unset --topic {script.topic('retention.ms=-1')} retention.ms")
    script.needs_yes("config set log.retention.ms=5d")
    script.run("config set log.retention.ms=9d")
    script.needs_yes("config unset log.retention.ms")


def compaction(script):
    script.setting_needs_yes("cleanup.policy", "delete", "compact")


def earlier_compaction(script):
    script.setting_needs_yes("delete.retention.ms", "7200000", "3600000", "cleanup.policy=compact")


def lower_min_isr(script):
    script.setting_needs_yes("min.insync.replicas", "3", "2")


def fewer_replicas(script):
    script.needs_yes(f"partition move {script.topic()}-0 --replicas 2")
    for program in script.node.ctl, script.node.cli:
        script.needs_yes(f"rebalance --topic {script.topic()} --replication-factor 1", program)


def record_deletion(script):
    script.needs_yes(f"topic trim {script.topic()} --before-offset 2")


def topic_deletion(script):
    topic = script.topic()
    script.needs_yes(f"topic delete {topic}")
    script.needs_yes(f"topic purge {topic}")
    script.needs_yes(f"topic delete --match {script.topic()}")


def offset_reset(script):
    source, target = script.group(), script.group()
    script.needs_yes(f"group reset-offsets {source} --to-offset 1")
    script.needs_yes(f"group copy-offsets {source} {target}")
    script.needs_yes(f"group skip {source} {source}-0")


def offset_deletion(script):
    group = script.group()
    script.needs_yes(f"group delete-offsets {group} --topic {group}")
    script.needs_yes(f"group delete {script.group()}")


def transaction_abort(script):
    producer = Producer({"bootstrap.servers": script.cluster.bootstrap, "transactional.id": "open"})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce(script.topic(), "v")
    assert producer.flush(60) == 0
    script.needs_yes("transaction abort open")


def unclean_recovery(script):
    with clusters.Cluster(3, settings=SETTINGS) as cluster:
        script = Script(cluster, script.hazard, script.directory)
        cluster.wait_in_sync("__cluster_history")
        script.run(f"partition move {script.topic()}-0 --replicas 1,3 --yes")
        cluster.node(3).kill()
        plan = ["recover", "--lost", 3, "-o", "name"]
        until(lambda: script.hazard in script.node.ctl(*plan).stdout, "the partition has lost its majority")
        script.needs_yes("recover --lost 3 --accept-loss")


def schema_deletion(script):
    with clusters.Cluster(1, RegistryNode, SETTINGS) as cluster:
        cluster.nodes[0].registry.register("orders-value", '"int"')
        script = Script(cluster, script.hazard, script.directory)
        until(lambda: any(entry["action"] == "schema.register" for entry in script.audit()), "the registration is audited")
        script.needs_yes("schema delete orders-value --permanent")


def exposure(script):
    with clusters.Cluster(1, settings=SETTINGS | {"acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]}}) as source:
        script.needs_yes(f"link create old --bootstrap {source.bootstrap} --accept-exposure")
        script.run("link delete old --yes")


def removal_needs_yes(script, name, settings):
    """The only node restarts without a cluster-wide setting, which stays in force until `config unset`."""
    with clusters.Cluster(1, settings=SETTINGS | settings) as cluster:
        [node] = cluster.nodes
        if "object_store" in settings:
            until(lambda: '"behind_ms": 0' in node.ctl("backup", "status", "-o", "json").stdout, "the cluster is archived")
        test_policy.reconfigure(cluster, node, SETTINGS)
        until(lambda: f"config unset {name}" in node.ctl("health").stdout, "the removal waits")
        Script(cluster, script.hazard, script.directory).needs_yes(f"config unset {name}")


def weaker_security(script):
    removal_needs_yes(script, "acl.enabled", {"acl": {"enabled": True}})


def no_archive(script):
    store = script.directory / "store"
    store.mkdir()
    removal_needs_yes(script, "object_store", {"object_store": {"backend": "local", "bucket": str(store)}})


CASES = {
    case.__name__: case
    for case in (
        shorter_retention,
        compaction,
        earlier_compaction,
        lower_min_isr,
        fewer_replicas,
        record_deletion,
        topic_deletion,
        schema_deletion,
        offset_reset,
        offset_deletion,
        transaction_abort,
        unclean_recovery,
        exposure,
        weaker_security,
        no_archive,
    )
}


@pytest.fixture(scope="module")
def three():
    with clusters.Cluster(3, settings=SETTINGS) as running:
        running.wait_in_sync("__cluster_history")
        yield running


@pytest.mark.parametrize("hazard", declared_hazards())
def test_a_script_without_yes_changes_nothing(three, hazard, tmp_path):
    assert hazard in CASES, f"add the commands that have the hazard {hazard}"
    CASES[hazard](Script(three, hazard, tmp_path))
