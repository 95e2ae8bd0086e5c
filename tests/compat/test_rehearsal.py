"""Nine nodes in three racks are upgraded from the newest release, and then live through faults without an operator.

The nodes use TLS and ACLs, and have limited links and memory. Their data is on the disk of the checkout, and they sort, compact
and tier it all the time. `pytest -s` prints the pauses and the memory.
"""

import collections
import contextlib
import functools
import itertools
import pathlib
import re

import builds
import bulk_data
import checker
import faults
import pytest
import queues
import security
import slow_links
import stored
import transaction_load
import transactional
from confluent_kafka import Producer
from marks import runs_a_release
from members import JavaMember, Member, Running
from node import server_binary
from paced_load import PacedLoad
from waiting import until
from word_count import PARTITIONS as WORD_PARTITIONS
from word_count import WordCount, Words

# The time limit includes the build of the release.
pytestmark = [runs_a_release, pytest.mark.slow, pytest.mark.alone, pytest.mark.root, pytest.mark.kills, pytest.mark.timeout(3600)]

RELEASE = list(stored.SAMPLES)[-1]
SECONDS = 300
MEMORY = 1 << 30
LINK_RATE, ROUND_TRIP, FLUSH_MILLIS = 12_500_000, 0.002, 5
WIDE, PLAIN, JOBS, TRANSACTIONAL, WORDS = "app-wide", "app-plain", "app-jobs", "transactional", "words"
PARTITIONS = {WIDE: 1000, PLAIN: 9, JOBS: 3, TRANSACTIONAL: transaction_load.PARTITIONS}
SETTINGS = {
    # The checker uses the plain listener. The application logs in, and has only its ACLs.
    "acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]},
    "feature_level_after_ms": 0,
    "repair_after_ms": 45_000,
    # The nodes share their disk with other files.
    "repair_disk_percent": 100,
    **bulk_data.NODE_SETTINGS,
}
NEEDLE = b"a value that is easily found in a file"


@contextlib.contextmanager
def memory_cgroup(name):
    """Yields a control group that is limited to MEMORY."""
    if version_1 := re.search(r":memory:/(.*)", pathlib.Path("/proc/self/cgroup").read_text()):
        limit = pathlib.Path("/sys/fs/cgroup/memory", version_1[1], name, "memory.limit_in_bytes")
    else:
        limit = pathlib.Path("/sys/fs/cgroup", name, "memory.max")
    limit.parent.mkdir()
    try:
        limit.write_text(str(MEMORY))
        yield limit.parent
    finally:
        limit.parent.rmdir()


class RackNode(faults.FaultyNode):
    services = (*faults.FaultyNode.services, security.SECURE)

    def __init__(self, cleanup, *place):
        super().__init__(*place)
        self.cgroup = cleanup.enter_context(memory_cgroup(self.host))
        self.program, self.rack = builds.build(RELEASE, optimised=True).server, "abc"[self.id % 3]
        self.authority = security.Authority(self.directory.parent / "tls")
        self.authority.certify(f"node{self.id}", address=self.network.address(self.id))
        files = {
            f"{kind}_file": str(self.authority.directory / f"node{self.id}.{end}")
            for kind, end in (("cert", "pem"), ("key", "key"))
        }
        archive = self.directory.parent / "archive"
        archive.mkdir(exist_ok=True)
        self.settings = {
            "broker": {"rack": self.rack},
            "object_store": {"backend": "local", "bucket": str(archive)},
            "node_tls": files | {"ca_file": self.authority.file},
            "listeners": [
                {"name": security.SECURE, "bind": self.at(security.SECURE), "tls": files, "sasl": list(security.SCRAM)}
            ],
        }

    def command(self):
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.cgroup / "cgroup.procs"), *super().command()]

    def peak_memory(self):
        return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.process.pid}/status").read_text())[1]) << 10


class JobQueue(Running):
    """Submits jobs to a share group, and accepts them."""

    def __init__(self, client):
        super().__init__()
        self.client, self.submitted, self.accepted = client | {"log_level": 2}, set(), collections.Counter()
        self.is_submitting = True

    def work(self):
        producer = Producer(self.client | {"enable.idempotence": True, "message.timeout.ms": 0})
        with contextlib.closing(queues.member(self.client, JOBS, [JOBS])) as consumer:
            for number in itertools.takewhile(lambda _: not self.stopping.is_set(), itertools.count()):
                if self.is_submitting:
                    self.submitted.add(str(number))
                    producer.produce(JOBS, str(number), partition=number % PARTITIONS[JOBS])
                for message in consumer.poll(0.1):
                    if not message.error():
                        self.accepted[message.value().decode()] += 1
                        consumer.acknowledge(message, queues.AcknowledgeType.ACCEPT)
                consumer.commit_sync(SECONDS)

    def catch_up(self):
        goal = set(self.submitted)
        until(lambda: goal <= self.accepted.keys(), lambda: f"jobs {goal - self.accepted.keys()} are accepted", SECONDS, 0.5)


def wait_replicated(cluster):
    """Waits until each partition has three replicas in sync, all on running nodes of different racks."""
    racks = {node.id: node.rack for node in cluster.answering}

    def unprotected():
        partitions = cluster.status()["partitions"]
        return [it for it in partitions if len(it["replicas"]) != 3 or {racks.get(node) for node in it["isr"]} != set("abc")]

    until(lambda: not unprotected(), lambda: f"full replication: {unprotected()[:5]}", SECONDS, 2)


def upgrade(bulk, cluster, go_on):
    level = cluster.status()["feature_level"]
    for node in cluster.nodes:
        bulk.wait_for_activities()
        assert node.stop() == 0
        node.program = server_binary()
        cluster.start()
        wait_replicated(cluster)
    go_on()
    until(lambda: cluster.status()["feature_level"] > level, "the feature level rises", SECONDS, 1)
    bulk.wait_for_activities()


def lose_a_rack(cluster, go_on):
    rack = cluster.metadata_leader().rack
    for node in cluster.nodes:
        if node.rack == rack:
            node.kill()
    go_on()
    cluster.start()


def lose_a_node(cluster, go_on):
    dead = cluster.metadata_leader()
    dead.kill()
    cluster.forget(dead)
    go_on()


def damage_a_file(cluster, go_on):
    victim = cluster.leader(JOBS)
    topic = checker.create(cluster, "damaged", len(cluster.nodes))
    index = next(index for index, it in cluster.partitions(topic).items() if victim.id in it.replicas)
    queues.produce({"bootstrap.servers": cluster.bootstrap}, topic, [NEEDLE.decode(), "another"], index)
    checker.wait_for_equal_bounds(cluster, topic, index)
    go_on()
    victim.kill()
    path, _ = faults.flip_a_bit_of(victim, NEEDLE)
    cluster.start()
    begin, end = checker.wait_for_equal_bounds(cluster, topic, index)
    logs = {log for _, log in checker.read_replicas(cluster, topic, index, begin, end)}
    assert len(logs) == 1 and NEEDLE in logs.pop() and path.name in victim.log_text()


def replay(cluster, load):
    """Reads the wide topic from its start, and compares it with the records that were acknowledged until now."""
    # librdkafka can report a delivery without its offset. With one producer, a record's number is its offset.
    assert all(offset in (None, number) for records in load.acknowledged for number, offset, *_ in list(records))
    expected = [[(number, checker.payload(index, number).decode()) for number in range(len(records))]
                for index, records in enumerate(load.acknowledged)]  # fmt: skip
    found = collections.defaultdict(list)
    with transactional.Reader(cluster, WIDE, load.partitions) as reader:
        for record in reader.read_to([len(records) for records in expected]):
            found[record.partition].append((record.offset, record.value))
    assert [index for index, records in enumerate(expected) if found[index][: len(records)] != records] == []


def check_archive_and_health(cluster):
    verified = cluster.any_node().ctl("backup", "verify", seconds=SECONDS)
    assert verified.returncode == 0, verified.stdout + verified.stderr

    def problems():
        findings = cluster.any_node().admin("/admin/v1/health", timeout=30)["findings"]
        return {it["code"]: it["count"] for it in findings if it["severity"] != "info"}

    # No operator removes the dead node, and the tests' certificates are valid for a day.
    expected = {"node_down": 1, "certificate_expiring": len(cluster.nodes)}
    until(lambda: problems() == expected, lambda: f"health reports only {expected}: {problems()}", SECONDS, 2)


@pytest.fixture
def cluster():
    # The directory for temporary files may be in memory.
    place = builds.FOLDER.with_name("tmp")
    place.mkdir(parents=True, exist_ok=True)
    with (
        contextlib.ExitStack() as cleanup,
        faults.cluster(SETTINGS, threads=2, count=9, node_class=functools.partial(RackNode, cleanup), place=place) as nodes,
    ):
        hosts = {node.network.address(node.id): node.host for node in nodes.nodes}
        # Changing the routes of running nodes would cause elections.
        for node in nodes.nodes:
            node.kill()
        with slow_links.between(hosts, LINK_RATE, ROUND_TRIP), faults.slow_disks(*nodes.nodes, millis=FLUSH_MILLIS):
            nodes.start()
            nodes.wait_settled()
            yield nodes


@pytest.fixture
def application(cluster):
    """Creates the topics and a user. Returns the settings of that user's clients."""
    for topic, partitions in (PARTITIONS | {f"{WORDS}-lines": WORD_PARTITIONS, f"{WORDS}-counts": WORD_PARTITIONS}).items():
        checker.create(cluster, topic, partitions)
    security.set_password(cluster, "alice", security.PASSWORD, "SCRAM-SHA-256")
    for right in ("--topic app- --operation read --operation write", "--group app- --operation read"):
        done = cluster.any_node().ctl(
            "acl", "create", "--principal", "User:alice", "--pattern-type", "prefixed", "--yes", *right.split()
        )
        assert done.returncode == 0, done.stderr
    queues.configure({"bootstrap.servers": cluster.bootstrap}, JOBS, {"share.auto.offset.reset": "earliest"})
    return security.librdkafka(cluster)


def test_an_upgraded_cluster_loses_nothing_through_faults(cluster, application, tmp_path):
    with contextlib.ExitStack() as running:
        enter = running.enter_context
        java = enter(transactional.Java(tmp_path))
        members = [
            enter(Member(cluster.bootstrap, f"app-{protocol}", [PLAIN], protocol, application))
            for protocol in ("range", "consumer")
        ] + [enter(JavaMember(cluster.bootstrap, "java", PLAIN))]
        jobs, words = enter(JobQueue(application)), []
        with (
            bulk_data.BulkData(cluster, application) as bulk,
            PacedLoad(cluster, PLAIN, PARTITIONS[PLAIN], 50, **application) as plain,
            PacedLoad(cluster, WIDE, PARTITIONS[WIDE], 100, **application) as wide,
            transaction_load.Load(cluster, java, TRANSACTIONAL) as transactions,
        ):

            def go_on():
                plain.wait_for_every_partition(SECONDS)
                wide.wait_for_every_partition(SECONDS)
                transactions.goes_on()
                jobs.catch_up()
                for each in words:
                    each.go_on()

            def start_streams(*_):
                streams = enter(WordCount(tmp_path, cluster, WORDS, "group.protocol=streams"))
                words.append(
                    Words(cluster, WORDS, enter(transactional.Reader(cluster, f"{WORDS}-counts", WORD_PARTITIONS)), [streams])
                )
                streams.start()

            go_on()
            steps = {
                "upgrade": functools.partial(upgrade, bulk),
                "start of a Streams group": start_streams,
                "rack outage": lose_a_rack,
                "dead node": lose_a_node,
                "damaged file": damage_a_file,
                "replay": lambda *_: replay(cluster, wide),
            }
            for name, step in steps.items():
                with plain.phase(f"{name}, busy partitions", SECONDS), wide.phase(f"{name}, quiet partitions", SECONDS):
                    step(cluster, go_on)
                    wait_replicated(cluster)
                    go_on()
                print(f"{name}: at most {max(node.peak_memory() for node in cluster.nodes) >> 20} MiB on a node", flush=True)

        jobs.is_submitting = False
        jobs.catch_up()
        words[0].finish()
        written = {(index, offset) for index, count in enumerate(plain.sent) for offset in range(count)}
        for member in members:
            until(lambda member=member: written <= set(member.read), f"{member} has read every record", SECONDS, 1)
    replay(cluster, wide)
    print(f"{checker.verify(plain) + sum(wide.sent)} records; {len(jobs.submitted)} jobs, {jobs.accepted.total()} deliveries")
    print(transactions.judge())
    print(f"{bulk.verify() // 1_000_000} MB in the sorted, compacted and tiered topics")
    check_archive_and_health(cluster)
