"""Producers with default settings do not notice drains and a rolling restart, or no more than on Apache Kafka."""

import contextlib
import signal
import subprocess

import checker
import cluster as clusters
import pytest
import security
import wire
from balancers import Nginx, balancing
from confluent_kafka import ElectionType
from confluent_kafka.admin import AdminClient
from kafka_cluster import Broker, running_kafka
from libraries import MECHANISM, PARTITIONS, PASSWORD, TOPIC, USER, Workload, all_libraries
from security import SECURE
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.alone, pytest.mark.timeout(1800)]

IDLE_TOPICS, IDLE_PARTITIONS = [f"idle-{number}" for number in range(10)], 100
# The seconds of traffic after each step, and after the last.
STEP_SECONDS, FINAL_SECONDS = 2, 60


def start_producers(stack, cluster, directory, only=None):
    checker.create(cluster, TOPIC, PARTITIONS)
    for topic in IDLE_TOPICS:
        checker.create(cluster, topic, IDLE_PARTITIONS)
    directory.mkdir()
    workload = Workload(stack, cluster.bootstrap, directory)
    for library in all_libraries(security.secure(cluster), security.authority(cluster), directory):
        if only is None or library.name in only:
            workload.start(library)
    return workload


def maintain_chronik(directory):
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(clusters.Cluster(3, security.GuardedNode, clusters.UNHURRIED))
        url = stack.enter_context(balancing(Nginx, cluster.nodes, directory))

        def ctl(*arguments):
            command = [clusters.ctl_binary(), *map(str, arguments), "--admin", url]
            options = {"env": cluster.nodes[0].environment(), "stdin": subprocess.DEVNULL, "timeout": 300}
            done = subprocess.run(command, capture_output=True, text=True, **options)
            assert done.returncode == 0, f"{arguments}: {done.stdout}{done.stderr}"
            return done.stdout

        (directory / "password").write_text(PASSWORD)
        ctl("user", "create", USER, "--password-file", directory / "password")
        workload = start_producers(stack, cluster, directory / "on-chronik")
        for node in cluster.nodes:
            ctl("node", "drain", node.id, "--yes")
            workload.advance(STEP_SECONDS)
            ctl("node", "undrain", node.id, "--yes")
            leaders = ("partition", "list", "--topic", TOPIC, "--leader", node.id, "-o", "name")
            until(lambda leaders=leaders: ctl(*leaders).strip(), f"{node} leads {TOPIC} again", 120, 0.5)
            workload.advance(STEP_SECONDS)
        order = [cluster.node(int(name)) for name in ctl("restart-plan", "-o", "name").split()]
        assert len(order) == len(cluster.nodes)
        for node in order:
            ctl("node", "can-stop", node.id, "--wait")
            assert node.stop() == 0
            workload.advance(STEP_SECONDS)
            node.start()
        cluster.wait_ready(*cluster.nodes)
        workload.advance(FINAL_SECONDS)
        failures = workload.finish()
        until(lambda: not workload.lost(), lambda: f"all acknowledged records are stored; lost: {workload.lost()}")
        return failures, {one.library.name for one in workload.applications if one.library.retries}


class SecureBroker(Broker):
    """Has a second listener, like a GuardedNode. It is Kafka 3.9, because 4.0 rejects Java clients before 2.1."""

    services = (*Broker.services, SECURE)

    def environment(self):
        return super().environment() | {"PACKAGES": "kafka3"}

    def more_properties(self):
        self.authority, name = security.Authority(self.directory.parent / "tls"), f"kafka{self.id}"
        self.authority.certify(name)
        store = self.directory / "keystore.pem"
        store.write_text("".join((self.authority.directory / f"{name}.{ending}").read_text() for ending in ("key", "pem")))
        module = "org.apache.kafka.common.security.scram.ScramLoginModule"
        return (
            f"listeners=PLAINTEXT://{self.address},SASL_SSL://{self.at(SECURE)},CONTROLLER://{self.at('controller')}\n"
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT\n"
            f"ssl.keystore.type=PEM\nssl.keystore.location={store}\nsasl.enabled.mechanisms={MECHANISM}\n"
            f"listener.name.sasl_ssl.{MECHANISM.lower()}.sasl.jaas.config={module} required;\n"
        )


def lead_by_first(kafka, assignment):
    """Kafka has no drain. Operators reorder the replicas, and elect the preferred leaders."""
    with wire.Connection(kafka.nodes[0].address) as connection:
        for index, replicas in assignment.items():
            assert connection.reassign(TOPIC, index, replicas) == 0
    admin = AdminClient({"bootstrap.servers": kafka.bootstrap})

    def are_elected():
        admin.elect_leaders(ElectionType.PREFERRED).result(60)
        return all(partition.leader == assignment[index][0] for index, partition in partitions(kafka).items())

    until(are_elected, f"the first replicas of {assignment} lead", 120, 0.5)


def partitions(kafka):
    with wire.Connection(kafka.nodes[0].address) as connection:
        return connection.metadata(TOPIC).partitions


def maintain_kafka(directory, libraries):
    """The same steps, with as many changes of leader for the producers' topic."""
    user = ["--add-scram", f"{MECHANISM}=[name={USER},password={PASSWORD}]"]
    with contextlib.ExitStack() as stack:
        kafka = stack.enter_context(running_kafka(directory, SecureBroker, user))
        workload = start_producers(stack, kafka, directory / "on-kafka", libraries)
        usual = {index: partition.replicas for index, partition in partitions(kafka).items()}
        for node in kafka.nodes:
            for assignment in ({index: sorted(replicas, key=node.id.__eq__) for index, replicas in usual.items()}, usual):
                lead_by_first(kafka, assignment)
                workload.advance(STEP_SECONDS)
        for node in kafka.nodes:
            node.signal(signal.SIGTERM)
            node.ended(120)
            workload.advance(STEP_SECONDS)
            node.start()
            for topic in (TOPIC, *IDLE_TOPICS):
                kafka.wait_in_sync(topic)
        lead_by_first(kafka, usual)
        workload.advance(FINAL_SECONDS)
        return workload.finish()


def test_no_library_reports_more_failed_records_than_on_kafka(tmp_path):
    failures, retrying = maintain_chronik(tmp_path)
    print("Failed records on Chronik:", failures)
    assert {name: errors for name, errors in failures.items() if name in retrying} == {}
    if failures:
        on_kafka = maintain_kafka(tmp_path, failures.keys())
        print("Failed records on Kafka:", on_kafka)
        limits = {name: errors.total() for name, errors in on_kafka.items()}
        assert {name: errors for name, errors in failures.items() if errors.total() > limits.get(name, 0)} == {}, on_kafka
