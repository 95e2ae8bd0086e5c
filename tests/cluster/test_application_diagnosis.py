"""`why client` explains the problems of applications on five libraries, with their default client ids, and spares healthy ones.

Each application logs in as a user of its own, since default ids do not distinguish them.
"""

import contextlib
import dataclasses
import itertools
import json
import re
import shlex
import subprocess
import threading
import time

import cluster as clusters
import pytest
import security
from application_runner import CLIENTS, COMMANDS, FOREVER_MS, JAVA_PROGRAM, Library
from confluent_kafka import Producer
from waiting import until

pytestmark = pytest.mark.timeout(1500)
SECONDS = 240
SETTINGS = clusters.UNHURRIED | {
    "acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]},
    "broker": {"group_initial_rebalance_delay_ms": 0},
}
# On a busy machine, these are true of any producer.
SLOW = {"slow_node", "slow_flush", "slow_follower"}
ALL = ("java", "librdkafka", "kafka-python", "kafkajs")
POLLING = ("java", "librdkafka", "kafka-python")
COMMAND = None
PRODUCER = {"role": "producer", "topic": "open-sink"}
STREAMS = {"role": "streams"}
HANGS = {"poison_ms": FOREVER_MS}
SLOWLY = {"work_ms": 2500, "pause_ms": 0}
# Every user may use the topics and groups that begin with `open-`. NAME stands for the application's name and user.
SETUP = """
topic create open-orders --partitions 1
topic create open-sink --partitions 1
topic create open-table --partitions 1 --set cleanup.policy=compact
topic create closed-orders --partitions 1
acl create --principal User:* --operation all --topic open- --group open- --pattern-type prefixed
"""


@dataclasses.dataclass
class Problem:
    name: str
    libraries: tuple
    # The codes that name the cause. With a question mark, an observation that states both possible causes.
    codes: str
    # A part of the output.
    text: str
    parameters: dict
    # The parameters that the remedy changes, or COMMAND to run the suggested commands.
    fix: dict | None
    # Commands to run first.
    setup: str = ""
    # The parameters of a healthy run that comes before `setup`.
    earlier: dict | None = None


def streams_problems(protocol):
    streams, only = STREAMS | {"protocol": protocol}, ("streams",)
    own = streams | {"topic": "open-NAME-in"}
    return [
        Problem(f"{protocol}-source", only, "unknown_topic", "open-odrers", streams | {"topic": "open-odrers-x"},
                {"topic": "open-orders"} | ({"group": "open-NAME-v2"} if protocol == "streams" else {})),
        Problem(f"{protocol}-grown", only, "streams_topology", "changelog", own, {"group": "open-NAME-v2"},
                setup="topic alter open-NAME-in --partitions 2 --yes", earlier=own),
        Problem(f"{protocol}-crash", only, "consumer_crashing", "fails on", streams | {"fault": "crash"},
                {"fault": "none"}),
        Problem(f"{protocol}-denied", only, "missing_acl", "prefixed", streams | {"group": "closed-NAME"}, COMMAND,
                setup="acl create --principal User:NAME --operation read --group closed-NAME"),
    ]  # fmt: skip


# fmt: off
PROBLEMS = [
    Problem("large", ALL, "record_too_large", "max.message.bytes", PRODUCER | {"topic": "open-NAME", "size": 5000}, COMMAND,
            setup="topic create open-NAME --partitions 1 --set max.message.bytes=1000"),
    Problem("keyless", ALL, "invalid_record", "has no key", PRODUCER | {"topic": "open-table", "key": ""}, {"key": "k"}),
    Problem("password", ALL, "login_failed", "password", PRODUCER | {"password": "old"}, {"password": None}),
    Problem("writer", ALL, "missing_acl", "closed-orders", PRODUCER | {"topic": "closed-orders"}, COMMAND),
    Problem("reader", ALL, "missing_acl", "closed-orders", {"topic": "closed-orders-in"}, COMMAND),
    Problem("joiner", ALL, "missing_acl", "--group closed-", {"group": "closed-NAME"}, COMMAND),
    Problem("denied-typo", ALL, "unknown_topic", "did it mean closed-orders?", PRODUCER | {"topic": "closed-ordres"},
            {"topic": "closed-orders"}, setup="acl create --principal User:NAME --operation write --topic closed-orders"),
    Problem("writer-typo", ALL, "misspelt_topic", "did it mean open-orders?", PRODUCER | {"topic": "open-ordres"},
            {"topic": "open-sink"}),
    Problem("reader-typo", ALL, "misspelt_topic unknown_topic", "did it mean open-orders?", {"topic": "open-odrers"},
            {"topic": "open-orders"}),
    Problem("per-record", ALL, "short_connections", "producer for each record", PRODUCER | {"run_ms": 0, "restart_ms": 700},
            {"run_ms": -1}),
    Problem("hung", ALL, "consumer_stuck commit_pending? consumer_pausing?", "hangs", HANGS, {"poison_ms": 0}),
    # kafkajs has no limit on the time between polls.
    Problem("evicted", POLLING, "consumer_evicted", "hangs", HANGS | {"deadline_ms": 15_000}, {"poison_ms": 0}),
    Problem("overdue", POLLING, "consumer_evicted", "raise", {"poison_ms": 25_000, "deadline_ms": 15_000},
            {"deadline_ms": 55_000}),
    Problem("early-hung", POLLING, "consumer_evicted", "hangs", HANGS | {"deadline_ms": 15_000, "commit_ms": -1},
            {"poison_ms": 0}),
    Problem("crash", ALL, "consumer_crashing", "at offset 5", {"fault": "crash"}, {"fault": "none"}),
    Problem("slow", ALL, "consumer_slow", "more slowly than the producers", SLOWLY, {"work_ms": 0}),
    Problem("crowded", ALL, "more_consumers_than_partitions", "No partition is left for 2", SLOWLY | {"instances": 3},
            {"work_ms": 0}),
    Problem("uncommitted", ALL, "never_committed?", "never committed", {"commit_ms": -1}, {"commit_ms": 0}),
    Problem("new-hung", ("java",), "consumer_pausing?", "hangs", HANGS | {"protocol": "consumer"}, {"poison_ms": 0}),
    Problem("new-evicted", ("java",), "consumer_evicted", "hangs", HANGS | {"protocol": "consumer", "deadline_ms": 15_000},
            {"poison_ms": 0}),
    Problem("new-crash", ("java", "librdkafka"), "consumer_crashing", "at offset 5", {"protocol": "consumer", "fault": "crash"},
            {"fault": "none"}),
    *streams_problems("classic"),
    *streams_problems("streams"),
    Problem("rewritten", ("streams",), "streams_topology", "Topology updates", STREAMS | {"protocol": "streams", "store": "new"},
            {"group": "open-NAME-v2"}, earlier=STREAMS | {"protocol": "streams"}),
]
HEALTHY = [
    ("sink", ALL, {"commit_ms": 600_000}),
    ("batch-job", ALL, {"run_ms": 6000, "restart_ms": 4000}),
    ("standbys", ALL, {"instances": 3}),
    ("cache", ALL, {"commit_ms": -1}),
    ("reloader", ALL, {"commit_ms": -1, "run_ms": 6000, "restart_ms": 4000}),
    ("assigned", POLLING, {"assigns": 1, "commit_ms": -1}),
    ("checkpoints", POLLING, {"assigns": 1, "commit_ms": 600_000}),
    ("sleeper", POLLING, {"pause_ms": 85_000, "commit_ms": 1000}),
    ("long-batch", POLLING, {"poison_ms": 85_000, "commit_ms": 1000}),
    ("series", ALL, PRODUCER | {"topic": "open-orders2", "pause_ms": 20_000}),
    ("cron", ALL, PRODUCER | {"run_ms": 0, "restart_ms": 10_000}),
    ("classic-standby", ("streams",), STREAMS | {"instances": 2}),
    ("streams-standby", ("streams",), STREAMS | {"instances": 2, "protocol": "streams"}),
]
# fmt: on


class Scene:
    """A cluster whose input topics get two numbered records per second, and the applications on it."""

    def __init__(self, cluster, stack, directory):
        self.node, self.stack, self.directory = cluster.nodes[0], stack, directory
        self.libraries, self.passwords, self.inputs = {}, {}, {"open-orders": itertools.count()}
        self.run(SETUP)
        self.add_input("closed-orders-in")
        stopped = threading.Event()
        feeder = threading.Thread(target=self.feed, args=(Producer({"bootstrap.servers": cluster.bootstrap}), stopped))
        feeder.start()
        stack.callback(feeder.join)
        stack.callback(stopped.set)

    def feed(self, producer, stopped):
        while not stopped.wait(0.5):
            for topic, numbers in list(self.inputs.items()):
                producer.produce(topic, str(next(numbers)), "k", partition=0)
            producer.poll(0)

    def add_input(self, topic):
        self.run(f"topic create {topic} --partitions 1")
        self.inputs[topic] = itertools.count()

    def run(self, lines):
        for line in lines.strip().splitlines():
            done = self.node.ctl(*shlex.split(line))
            assert done.returncode == 0, (line, done.stderr)
        return done.stdout if lines.strip() else ""

    def library(self, name):
        library = name.partition(".")[0]
        if library not in self.libraries:
            self.libraries[library] = Library(library, self.directory / f"{library}.log")
            self.stack.callback(self.libraries[library].close)
        return self.libraries[library]

    def start(self, name, parameters):
        if name not in self.passwords:
            self.passwords[name] = json.loads(self.run(f"user create {name} -o json"))["password"]
        common = {"bootstrap": self.node.at(security.LOGIN), "user": name, "password": self.passwords[name]}
        common |= {"topic": "open-orders", "group": "open-NAME", "directory": self.directory}
        given = {key: value for key, value in parameters.items() if value is not None}
        self.library(name).start(name, {key: str(value).replace("NAME", name) for key, value in (common | given).items()})

    def stop(self, names):
        for name in names:
            self.library(name).stop(name)
        until_none(lambda: [name for name in names if not self.library(name).has_stopped(name)], "the applications stop")

    def idle(self, names):
        return [name for name in names if not self.library(name).works(name)]

    def findings(self, seconds):
        """The codes of diagnoses, and with a question mark those of observations, by user."""
        found = {}
        for it in self.node.admin(f"/admin/v1/clients?window_secs={seconds}", timeout=60)["applications"]:
            vitals = it["vitals"]
            users = [vitals["principal"].removeprefix("User:")] if vitals["principal"] else []
            codes = {each["code"] for each in vitals["diagnoses"]} | {each["code"] + "?" for each in it["observations"]}
            # The resource of a failed login is its user.
            for user in users or [error["resource"] for error in vitals["errors"]]:
                found.setdefault(user, set()).update(codes - SLOW)
        return found

    def apply_suggestions(self, name):
        shown = self.run(f"why client {name}")
        for command in re.findall(r"^  chronikctl ((?:acl create|topic alter) .*?)(?: --admin.*)?$", shown, re.MULTILINE):
            self.run(f"{command} --yes")


def until_none(remaining, what):
    until(lambda: not remaining(), lambda: f"{what}; remaining: {remaining()}", SECONDS, pause=2)


def diagnoses(codes):
    return {code for code in codes if not code.endswith("?")}


@pytest.fixture
def scene(tmp_path):
    with clusters.Cluster(3, node_class=security.LoginNode, settings=SETTINGS) as cluster, contextlib.ExitStack() as stack:
        yield Scene(cluster, stack, tmp_path)


@pytest.mark.parametrize(
    ("library", "selected"),
    [
        pytest.param("librdkafka", ("writer", "denied-typo", "writer-typo", "crash"), id="sample"),
        *(pytest.param(library, None, id=library, marks=[pytest.mark.slow, pytest.mark.alone]) for library in COMMANDS),
    ],
)
def test_each_problem_gets_its_cause_and_no_other_and_is_cured_by_the_remedy(scene, library, selected):
    problems = [it for it in PROBLEMS if library in it.libraries and (selected is None or it.name in selected)]
    problems = {f"{library}.{it.name}": it for it in problems}
    earlier = [name for name, it in problems.items() if it.earlier]
    for name in earlier:
        scene.add_input(f"open-{name}-in")
        scene.start(name, problems[name].earlier)
    until_none(lambda: scene.idle(earlier), "the earlier versions work")
    until_none(lambda: [it for it in earlier if not scene.node.admin(f"/admin/v1/groups/open-{it}")["partitions"]], "they commit")
    scene.stop(earlier)
    for name, problem in problems.items():
        scene.run(problem.setup.replace("NAME", name))
        scene.start(name, problem.parameters)

    explained, seen = set(), {name: set() for name in problems}

    def unexplained():
        for name, codes in scene.findings(300).items():
            if name in problems:
                seen[name] |= codes
                if name not in explained and codes & set(problems[name].codes.split()):
                    shown = " ".join(scene.run(f"why client {name}").split())
                    if re.search(f"(Cause|Note): .*{re.escape(problems[name].text)}", shown):
                        explained.add(name)
        return {name: seen[name] for name in problems if name not in explained}

    until_none(unexplained, "every problem is explained")
    wrong = {name: diagnoses(seen[name]) - set(it.codes.split()) for name, it in problems.items()}
    assert {name: codes for name, codes in wrong.items() if codes} == {}

    commanded = [name for name, it in problems.items() if it.fix is COMMAND]
    for name in commanded:
        scene.apply_suggestions(name)
    scene.stop(list(problems))
    for name, problem in problems.items():
        scene.start(name, problem.parameters | (problem.fix or {}))

    def failing():
        # kafkajs does not show whether it produces or consumes until it may describe the topic.
        for name in scene.idle(commanded) if library == "kafkajs" else ():
            scene.apply_suggestions(name)
        return scene.idle(problems)

    until_none(failing, "every application works")
    until_none(lambda: {name: it for name, it in scene.findings(10).items() if diagnoses(it)}, "no diagnosis remains")


@pytest.mark.alone
@pytest.mark.slow
def test_unusual_healthy_applications_get_no_diagnosis_and_leave_health_green(scene):
    healthy = {f"{library}.{name}": parameters for name, supported, parameters in HEALTHY for library in supported}
    for name, parameters in healthy.items():
        scene.start(name, parameters)
    # Longer than the minute after which a group counts as stuck.
    end, observed = time.monotonic() + 100, {}

    def remaining():
        found = scene.findings(300)
        assert {name: codes for name, codes in found.items() if diagnoses(codes)} == {}
        findings = json.loads(scene.node.ctl("health", "-o", "json").stdout)["findings"]
        assert [it for it in findings if it["severity"] != "info"] == []
        groups = scene.node.admin("/admin/v1/groups", timeout=60)["groups"]
        assert [it for it in groups if it["members"] and it.get("stuck_on")] == []
        for name, codes in found.items():
            observed.setdefault(name, set()).update(codes)
        sinks = [name for name in healthy if name.endswith(".sink") and "commit_pending?" not in observed.get(name, ())]
        return scene.idle(healthy) or sinks or time.monotonic() < end

    until_none(remaining, "every application has worked, and each sink is noted")


def test_kafka_has_the_client_settings_that_diagnoses_name():
    source = (CLIENTS.parents[1] / "crates/status/src/advice.rs").read_text()
    named = set(re.findall(r'= "(.+)",', source.partition("CLIENT_SETTINGS {")[2].partition("}")[0]))
    known = subprocess.run([*JAVA_PROGRAM, "settings"], capture_output=True, text=True, check=True).stdout.split()
    assert len(named) > 10 and named - set(known) == set()
