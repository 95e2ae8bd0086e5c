"""The chart's pods run under load, driven by Helm and by Kubernetes's own controllers. kubelet.py starts the containers.

CHRONIK_DNS_DELAY=N   seconds until DNS reflects a change (2)
"""

import base64
import contextlib
import json
import socket
import ssl
import types

import checker
import pytest
import wire
from brokers import Brokers
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from control_plane import NAMESPACE, RELEASE, ZONES, ApiError
from kubelet import DNS_DELAY_SECONDS, DOMAIN, EXTERNAL_HOST, Kubelet
from node import ctl_binary
from sandbox import run
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.kills, pytest.mark.timeout(900)]

TOPIC, PARTITIONS, RECORDS_PER_SECOND = "orders", 6, 300
MAX_WRITE_SECONDS = 2
# A client that resolves a deleted pod's name before DNS has caught up gets no response, and would wait for 30 s.
CLIENT = {"bootstrap.servers": f"chronik.{DOMAIN}:9092", "socket.connection.setup.timeout.ms": 2000}
HEADLESS = f"chronik-headless.{DOMAIN}"
# As in tests/cluster/cluster.py: the free space of this machine's disk must not matter.
CONFIG = "[health]\ndisk_low_percent = 0\n[cluster.storage]\nwal_segment_size = 33554432\n"


class Release:
    def __init__(self, api, kubelet):
        self.api, self.kubelet = api, kubelet

    def wait(self, condition, what):
        until(lambda: self.kubelet.errors or condition(), what, 120 + 6 * DNS_DELAY_SECONDS, 0.2)
        assert not self.kubelet.errors, self.kubelet.errors[0]

    def install(self, **values):
        self.api.install(dnsCacheSeconds=DNS_DELAY_SECONDS, **values)
        self.wait_rolled_out()

    def wait_rolled_out(self):
        """As `kubectl rollout status` does."""

        def is_done():
            current = self.api.get("statefulsets/chronik")
            status, replicas = current["status"], current["spec"]["replicas"]
            counts = {status.get(field) for field in ("replicas", "readyReplicas", "updatedReplicas")}
            return status.get("observedGeneration") == current["metadata"]["generation"] and counts == {replicas}

        self.wait(is_done, lambda: f"the StatefulSet is rolled out: {self.api.get('statefulsets/chronik')['status']}")
        self.wait(lambda: resolve(f"chronik.{DOMAIN}") == self.addresses(), "DNS has the addresses of the ready pods")

    def addresses(self):
        return {pod["status"].get("podIP") for pod in self.api.items("pods?labelSelector=!job-name").values()}

    @contextlib.contextmanager
    def replacing(self, *names):
        """Waits afterwards until new pods with these names are ready."""
        old = {self.api.get(f"pods/{name}")["metadata"]["uid"] for name in names}
        yield

        def are_replaced():
            pods = self.api.items("pods")
            return all(name in pods and pods[name]["metadata"]["uid"] not in old and is_ready(pods[name]) for name in names)

        self.wait(are_replaced, f"{names} are replaced and ready")
        self.wait_rolled_out()

    def delete_with_volume(self, name):
        self.api.delete(f"persistentvolumeclaims/data-{name}")
        self.api.delete(f"pods/{name}")

    def evict(self, name):
        """As `kubectl drain` does. False if the disruption budget forbids it."""
        try:
            self.api.create(f"pods/{name}/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
        except ApiError as error:
            if error.status != 429:
                raise
            return False
        return True

    def ctl(self, *arguments):
        return self.kubelet.container("chronik-0").output("chronikctl", *arguments)

    def nodes(self):
        return {node["node_id"]: node for node in json.loads(self.ctl("node", "list", "-o", "json"))["nodes"]}

    def unrequested_exits(self):
        return [end for end in self.kubelet.exits if not end.requested and "scale-down" not in end.pod]

    def brokers(self, count):
        return Brokers(hosts(count), base64.b64decode(self.api.get("secrets/chronik")["data"]["admin-api-key"]).decode())


def is_ready(pod):
    return any(
        condition["type"] == "Ready" and condition["status"] == "True" for condition in pod["status"].get("conditions", [])
    )


def resolve(name):
    try:
        return set(socket.gethostbyname_ex(name)[2])
    except socket.gaierror:
        return set()


def hosts(count):
    return {ordinal + 1: f"chronik-{ordinal}.{HEADLESS}" for ordinal in range(count)}


@pytest.fixture
def release(api, image):
    api.start_controllers()
    with contextlib.closing(Kubelet(api, image)) as kubelet:
        yield Release(api, kubelet)


@contextlib.contextmanager
def prompt_writes(load, name):
    """No record that is sent within, or until every partition has accepted one afterwards, may wait too long."""
    with load.phase(name) as phase:
        yield
        load.wait_for_every_partition()
    assert phase.quantile(1) <= MAX_WRITE_SECONDS, str(phase)


def test_pods_are_replaced_rolled_wiped_and_scaled_under_load(release):
    api = release.api
    release.install(config=CONFIG)
    cluster = release.brokers(3)
    assert [node["rack"] for node in release.nodes().values()] == list(ZONES)
    checker.create(cluster, TOPIC, PARTITIONS)

    def settle(count):
        cluster.expect(hosts(count))
        cluster.wait_settled()

    def holders():
        return {node for partition in cluster.partitions(TOPIC).values() for node in partition.replicas}

    with checker.Load(cluster, TOPIC, PARTITIONS, RECORDS_PER_SECOND, **CLIENT) as load:
        load.wait_for_more(3 * RECORDS_PER_SECOND)

        before = release.addresses()
        with prompt_writes(load, "evict every pod"):
            for name, other in (("chronik-0", "chronik-1"), ("chronik-1", "chronik-2"), ("chronik-2", "chronik-0")):
                with release.replacing(name):
                    release.wait(lambda name=name: release.evict(name), f"the disruption budget allows evicting {name}")
                    assert not release.evict(other)
        assert not before & release.addresses()

        before = release.addresses()
        with prompt_writes(load, "rolling update"):
            release.install(podAnnotations={"example.com/revision": "2"})
        assert not before & release.addresses()

        with prompt_writes(load, "wipe a volume"):
            claim = api.get("persistentvolumeclaims/data-chronik-1")["metadata"]["uid"]
            with release.replacing("chronik-1"):
                release.delete_with_volume("chronik-1")
            assert api.get("persistentvolumeclaims/data-chronik-1")["metadata"]["uid"] != claim
            settle(3)

        before = release.addresses()
        with prompt_writes(load, "scale from 3 to 5"):
            release.install(replicas=5)
            release.wait(lambda: holders() == {1, 2, 3, 4, 5}, "the new nodes hold replicas")
            settle(5)
        assert not release.unrequested_exits()

        with prompt_writes(load, "scale from 5 to 3"):
            release.install(replicas=3)
            assert holders() == {1, 2, 3}
            settle(3)
        assert release.addresses() == before, "scaling must not restart the other pods"

        with prompt_writes(load, "the volume of a removed node returns"):
            release.install(replicas=4)
            assert "removed-1" in release.kubelet.container("chronik-3").log()
            release.wait(lambda: 4 in holders(), "the node holds replicas again")
            settle(4)

        with prompt_writes(load, "roll back from 4 to 3"):
            api.helm("rollback", RELEASE)
            assert holders() == {1, 2, 3}
            release.wait_rolled_out()
            settle(3)

        # This is an outage, so writes may wait.
        before = release.addresses()
        with load.phase("delete all pods at once"):
            with release.replacing("chronik-0", "chronik-1", "chronik-2"):
                api.delete("pods")
            load.wait_for_every_partition()
        assert not before & release.addresses()

    print(f"{checker.verify(load)} records, each at its acknowledged offset on every replica")
    assert not [end for end in release.kubelet.exits if end.requested and end.code not in (0, 3)]


def test_one_pod_grows_to_three_is_reinstalled_and_replaces_the_generated_certificate(release, tmp_path):
    release.install(replicas=1, config=CONFIG, rack={"podLabel": "example.com/absent"})
    cluster = release.brokers(1)
    assert release.nodes()[1].get("rack") is None
    checker.create(cluster, TOPIC, PARTITIONS, replication=1)
    load = checker.filled(cluster, TOPIC, PARTITIONS, 1 << 20)

    release.install(replicas=3)
    cluster.expect(hosts(3))
    cluster.wait_settled()
    release.ctl("rebalance", "--replication-factor", "3")

    release.api.helm("uninstall", RELEASE)
    release.wait(lambda: not release.api.items("pods"), "the pods are deleted")
    release.install(config=CONFIG)
    assert checker.verify(load) == sum(load.sent)

    create_certificates(release.api, tmp_path / "pki")
    checker.create(cluster, "payments", PARTITIONS)
    with checker.Load(cluster, "payments", PARTITIONS, RECORDS_PER_SECOND, **CLIENT) as load:
        load.wait_for_every_partition()
        for required in (False, True):
            with prompt_writes(load, f"TLS between nodes, required={required}"):
                release.install(nodeTls={"secretName": "chronik-node-tls", "required": required})
    assert "generated-tls" not in json.dumps(release.api.get("statefulsets/chronik")["spec"])
    assert checker.verify(load) == sum(load.sent)


def create_certificates(api, directory):
    """As docs/setup/kubernetes.md does. Returns the CA file for clients."""
    host = f"*.{HEADLESS}"
    run(
        ctl_binary(),
        "cert",
        "create",
        "--dir",
        directory,
        "--host",
        host,
        "--alias",
        f"chronik.{DOMAIN}",
        "--alias",
        EXTERNAL_HOST,
    )
    for name, certificate, authority in (("chronik-tls", "server", "ca"), ("chronik-node-tls", "node", "nodes-ca")):
        files = {"tls.crt": f"{certificate}.pem", "tls.key": f"{certificate}.key", "ca.crt": f"{authority}.pem"}
        data = {key: (directory / host / file).read_text() for key, file in files.items()}
        api.create("secrets", {"metadata": {"name": name, "namespace": NAMESPACE}, "stringData": data})
    return str(directory / "ca.pem")


def assert_requires_tls_and_password(settings):
    address = settings["bootstrap.servers"]
    with wire.Connection(address) as connection, pytest.raises(ConnectionError):
        connection.brokers()
    with wire.Connection(address) as connection:
        context = ssl.create_default_context(cafile=settings["ssl.ca.location"])
        connection.socket = context.wrap_socket(connection.socket, server_hostname=address.split(":")[0])
        with pytest.raises((ConnectionError, ssl.SSLEOFError)):
            connection.brokers()

    errors = []
    client = Producer(
        settings | {"sasl.password": "wrong", "log_level": 0, "error_cb": lambda error: errors.append(error.code())}
    )
    until(lambda: client.poll(0.1) >= 0 and KafkaError._AUTHENTICATION in errors, "the wrong password is rejected")


def test_tls_sasl_and_the_external_listener(release, tmp_path):
    authority = create_certificates(release.api, tmp_path / "pki")
    keys = {"admin-api-key": "the-key-of-the-operator", "join-secret": "the-secret-of-the-nodes"}
    release.api.create("secrets", {"metadata": {"name": "keys"}, "stringData": keys})
    release.install(
        config=CONFIG,
        existingSecret="keys",
        tls={"secretName": "chronik-tls"},
        nodeTls={"secretName": "chronik-node-tls"},
        sasl={"enabled": True},
        acl={"enabled": True},
        external={"enabled": True, "host": EXTERNAL_HOST},
    )
    release.ctl("topic", "create", TOPIC, "--partitions", str(PARTITIONS))
    inside = CLIENT | {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": authority,
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": "admin",
        "sasl.password": release.ctl("user", "create", "admin", "-o", "name").strip(),
    }
    outside = inside | {"bootstrap.servers": f"{EXTERNAL_HOST}:31090"}

    def advertised(settings):
        return {node.id: (node.host, node.port) for node in AdminClient(settings).list_topics(timeout=60).brokers.values()}

    assert advertised(inside) == {node_id: (host, 9092) for node_id, host in hosts(3).items()}
    assert advertised(outside) == {node_id: (EXTERNAL_HOST, 31089 + node_id) for node_id in hosts(3)}
    for settings in (inside, outside):
        assert_requires_tls_and_password(settings)
    assert "open_ports" not in release.kubelet.container("chronik-0").execute("chronikctl", "health", "-o", "json").stdout

    with checker.Load(types.SimpleNamespace(bootstrap=""), TOPIC, PARTITIONS, RECORDS_PER_SECOND, **outside) as load:
        load.wait_for_every_partition()
        with prompt_writes(load, "rolling update"):
            release.install(podAnnotations={"example.com/revision": "2"})
        with prompt_writes(load, "scale from 3 to 4 to 3"):
            release.install(replicas=4)
            assert list(release.nodes()) == [1, 2, 3, 4]
            release.install(replicas=3)
            assert list(release.nodes()) == [1, 2, 3]

    read = [[] for _ in range(PARTITIONS)]
    with contextlib.closing(Consumer(inside | {"group.id": "reader"})) as consumer:
        consumer.assign([TopicPartition(TOPIC, partition, 0) for partition in range(PARTITIONS)])

        def has_read_all():
            for message in consumer.consume(10_000, 0.2):
                assert not message.error()
                read[message.partition()].append(checker.parse(message.value())[1])
            return sum(map(len, read)) >= sum(load.sent)

        until(has_read_all, "all records are read", 60)
    assert read == [list(range(count)) for count in load.sent]
