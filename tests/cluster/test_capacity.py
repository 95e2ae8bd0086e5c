"""At each limit of the table, the client gets an error or waits, health names the limit, and the node keeps its memory."""

import concurrent.futures
import contextlib
import itertools
import pathlib
import re
import socket
import struct

import checker
import pytest
import wire
from cluster import Cluster, Node, Refused, until
from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import AclBinding, AclOperation, AclPermissionType, AdminClient, NewTopic, ResourcePatternType
from primitives import compact_array, compact_string, string

MEMORY = 1 << 30
PRODUCE, FETCH, OFFSET_COMMIT, FIND_COORDINATOR, JOIN_GROUP, INIT_PRODUCER_ID = 0, 1, 8, 10, 11, 22
ALTER_CONFIGS, ALTER_CLIENT_QUOTAS, ALTER_CREDENTIALS, SHARE_FETCH = 33, 49, 51, 78
COORDINATOR_NOT_AVAILABLE, INVALID_COMMIT_OFFSET_SIZE, SHARE_SESSION_LIMIT_REACHED = 15, 28, 133
LONG_NAME = 32_000


class SmallNode(Node):
    def command(self):
        return ["prlimit", f"--data={MEMORY}", *super().command()]


@contextlib.contextmanager
def running(node_class=SmallNode, **settings):
    """Yields a node with the topic `orders`."""
    with Cluster(1, node_class, settings) as cluster:
        checker.create(cluster, "orders", replication=1, config={"max.message.bytes": 11_000_000})
        yield cluster.nodes[0]
        assert int(status(cluster.nodes[0], "VmHWM")) << 10 < MEMORY


def status(node, field):
    return re.search(rf"{field}:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]


def wait_for_finding(node, limit, code="limit_reached"):
    def findings():
        return node.admin("/admin/v1/health", timeout=30)["findings"]

    def names_limit():
        return any(it["code"] == code and f"limit {limit} " in it["message"] for it in findings())

    until(names_limit, lambda: f"health reports {code} for {limit}: {findings()}", pause=0.2)


def array(items):
    return struct.pack(">i", len(items)) + b"".join(items)


def connect(node, host):
    return socket.create_connection(("127.0.0.1", node.ports["kafka"]), 30, (f"127.0.1.{host}", 0))


def send(connection, api, version, body=b""):
    frame = struct.pack(">hhi", api, version, 1) + string("test") + body
    connection.sendall(struct.pack(">i", len(frame)) + frame)


def create(node, *topics):
    admin = AdminClient({"bootstrap.servers": node.address})
    for created in admin.create_topics(list(topics), operation_timeout=120, request_timeout=120).values():
        created.result()
    return admin


def wait_for_coordinator(connection, kind):
    def is_known():
        response = connection.call(FIND_COORDINATOR, 1, string("any") + bytes([kind]))
        return (response.i32(), response.i16()) == (0, 0)

    until(is_known, "there is a coordinator")


def test_connections():
    with running(broker={"max_connections": 20, "max_connections_per_ip": 15}) as node, contextlib.ExitStack() as held:
        first = [held.enter_context(connect(node, 1)) for _ in range(15)]
        wait_for_finding(node, "connections", "limit_near")
        wait_for_finding(node, "connections_per_ip")
        assert held.enter_context(connect(node, 1)).recv(1) == b""
        *_, waiting = [held.enter_context(connect(node, 2)) for _ in range(6)]
        send(waiting, wire.API_VERSIONS, 0)
        wait_for_finding(node, "connections")
        assert 'chronik_limit_used{limit="connections"} 20' in node.admin("/metrics")
        for connection in first:
            connection.close()
        assert waiting.recv(1)


def test_response_bytes():
    with running() as node, contextlib.ExitStack() as held:
        producer = Producer({"bootstrap.servers": node.address, "message.max.bytes": 11_000_000})
        producer.produce("orders", bytes(10_000_000))
        assert producer.flush(30) == 0
        topics = array([string("orders") + array([struct.pack(">iqi", 0, 0, 1 << 20)])])
        for number in range(36):
            paused = held.enter_context(connect(node, 1 + number % 12))
            send(paused, FETCH, 4, struct.pack(">iiiib", -1, 500, 1, 50 << 20, 0) + topics)
        wait_for_finding(node, "response_bytes")
        with wire.Connection(node.address, 30) as other:
            assert other.metadata("orders").partitions[0].leader == node.id
            assert other.produce("orders", 0, wire.record_batch([b"small"])).error == 0
            assert other.fetch("orders", 0, 1).records
            until(lambda: other.fetch("orders", 0, 0).records, "a consumer that reads gets the large record", 90)
        node.says("the client does not read")


def test_request_bytes():
    with running() as node, contextlib.ExitStack() as held:
        for _ in range(100):
            stalled = held.enter_context(connect(node, 1))
            stalled.setblocking(False)
            stalled.send(struct.pack(">i", 1_000_000) + bytes(300_000))
        wait_for_finding(node, "request_bytes")
        with wire.Connection(node.address) as other:
            assert other.produce("orders", 0, wire.record_batch([bytes(100_000)])).error == 0


def test_fetch_session_bytes():
    topics = array([string("orders") + array([struct.pack(">iqqi", index, 0, 0, 1) for index in range(5_000)])])
    with running() as node, contextlib.ExitStack() as held:

        def session_id():
            connection = held.enter_context(wire.Connection(node.address))
            response = connection.call(FETCH, 7, struct.pack(">iiiibii", -1, 0, 1, 1, 0, 0, 0) + topics + array([]))
            assert (response.i32(), response.i16()) == (0, 0)
            return response.i32()

        assert session_id() and 0 in (session_id() for _ in range(20))
        wait_for_finding(node, "fetch_session_bytes")


def test_share_sessions():
    with running(broker={"group_share_max_share_sessions": 2}) as node, wire.Connection(node.address) as connection:

        def open_session(member):
            body = compact_string("jobs") + compact_string(member) + struct.pack(">6i", 0, 0, 1, 1, 1, 1) + b"\1\1\0"
            response = connection.call(SHARE_FETCH, 1, body, flexible=True)
            return (response.i32(), response.i16())[1]

        assert list(map(open_session, "abc")) == [0, 0, SHARE_SESSION_LIMIT_REACHED]
        wait_for_finding(node, "share_sessions")


def test_offset_bytes():
    with running() as node, wire.Connection(node.address) as connection:

        def commit(number):
            head = string(str(number).ljust(LONG_NAME)) + struct.pack(">ihq", -1, 0, -1)
            response = connection.call(OFFSET_COMMIT, 2, head + array([string("orders") + array([bytes(14)])]))
            return (response.i32(), response.string(), response.i64(), response.i16())[-1]

        wait_for_coordinator(connection, 0)
        assert INVALID_COMMIT_OFFSET_SIZE in map(commit, range(10_000))
        wait_for_finding(node, "offset_bytes")


def test_group_member_bytes():
    with running() as node, wire.Connection(node.address) as first, concurrent.futures.ThreadPoolExecutor(30) as pool:

        def join(number):
            protocols = array([string("range") + struct.pack(">i", 4 << 20) + bytes(4 << 20)])
            body = string(f"group-{number}") + struct.pack(">i", 300_000) + string("") + string("test") + protocols
            with wire.Connection(node.address, 60) as connection:
                return connection.call(JOIN_GROUP, 0, body).i16()

        wait_for_coordinator(first, 0)
        numbers = itertools.count()

        def joins():
            return list(pool.map(join, itertools.islice(numbers, 10)))

        until(lambda: joins() == [COORDINATOR_NOT_AVAILABLE] * 10, "further members are rejected", 120)
        wait_for_finding(node, "group_member_bytes")


def test_transaction_bytes():
    with running() as node, wire.Connection(node.address) as connection:

        def init(number):
            response = connection.call(INIT_PRODUCER_ID, 0, string(str(number).ljust(LONG_NAME)) + struct.pack(">i", 60_000))
            return (response.i32(), response.i16())[1]

        wait_for_coordinator(connection, 1)
        until(lambda: init(0) == 0, "the coordinator is ready")
        assert COORDINATOR_NOT_AVAILABLE in map(init, range(10_000))
        wait_for_finding(node, "transaction_bytes")


@pytest.mark.slow
def test_producer_state_bytes():
    with running() as node, wire.Connection(node.address, 60) as connection:
        create(node, NewTopic("wide", 400, 1))
        until(lambda: all(it.leader == node.id for it in connection.metadata("wide").partitions.values()), "all are led")

        def batch_of(producer, sequence=0):
            return wire.record_batch([b"x"], producer=(producer, 0, sequence))

        def write_everywhere(producer):
            batch = batch_of(producer)
            partitions = array([struct.pack(">ii", index, len(batch)) + batch for index in range(400)])
            response = connection.call(PRODUCE, 3, struct.pack(">hhi", -1, -1, 30_000) + array([string("wide") + partitions]))
            return (response.i32(), response.string(), response.i64(), response.i16())[-1]

        assert wire.REQUEST_TIMED_OUT in map(write_everywhere, range(3_500))
        wait_for_finding(node, "producer_state_bytes")
        assert connection.produce("wide", 0, batch_of(0)).base_offset == 0, "a duplicate is still detected"
        assert connection.produce("wide", 0, batch_of(0, 1)).error == 0
        assert connection.produce("orders", 0, batch_of(9_999)).error == 0


@pytest.mark.slow
def test_deleted_partitions():
    with running(Node) as node:
        admin = create(node, NewTopic("wide", 10_000, 1))
        for topic in ("orders", "wide"):
            admin.delete_topics([topic])[topic].result(60)
            until(lambda topic=topic: f"{topic} " in node.ctl("topic", "list", "--deleted").stdout, "it is deleted")
        wait_for_finding(node, "deleted_partitions", "limit_near")
        until(lambda: "orders can no longer be undeleted" in node.ctl("events", "-o", "json").stdout, "an event reports it")


@pytest.mark.slow
def test_acls():
    with running(Node, acl={"enabled": True, "allow_everyone_if_no_acl_found": True}) as node:
        admin = AdminClient({"bootstrap.servers": node.address})

        def errors(numbers):
            rest = ResourcePatternType.LITERAL, "User:a", "*", AclOperation.READ, AclPermissionType.ALLOW
            results = admin.create_acls([AclBinding("TOPIC", f"topic-{number}", *rest) for number in numbers]).values()
            return {result.exception().args[0].code() for result in results if result.exception()}

        assert not any(errors(range(first, first + 5_000)) for first in range(0, 100_000, 5_000))
        assert errors([100_000]) == {KafkaError.POLICY_VIOLATION}
        wait_for_finding(node, "acls")


def add_users(connection, names):
    credential = struct.pack(">bi", 1, 4096) + compact_string("salt") + compact_string("p" * 32) + b"\0"
    users = compact_array([compact_string(name) + credential for name in names])
    response = connection.call(ALTER_CREDENTIALS, 0, compact_array([]) + users + b"\0", flexible=True)
    return (response.i32(), response.uvarint(), response.compact_string(), response.i16(), response.compact_string())[-2:]


def add_quotas(connection, names):
    values = array([string("producer_byte_rate") + struct.pack(">d?", 1000, False)])
    entries = array([array([string("client-id") + string(name)]) + values for name in names])
    response = connection.call(ALTER_CLIENT_QUOTAS, 0, entries + b"\0")
    return (response.i64(), response.i16(), response.string())[-2:]


def configure_groups(connection, names):
    settings = array([string("share.auto.offset.reset") + string("earliest")])
    response = connection.call(ALTER_CONFIGS, 0, array([bytes([32]) + string(name) + settings for name in names]) + b"\0")
    return (response.i64(), response.i16(), response.string())[-2:]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limit", "add"), {"users": add_users, "quotas": add_quotas, "configured_groups": configure_groups}.items()
)
def test_ten_thousand(limit, add):
    with running(Node) as node, wire.Connection(node.address, 170) as connection:
        assert add(connection, [f"name-{number}" for number in range(10_000)])[0] == 0
        code, message = add(connection, ["another"])
        assert code != 0 and "10000" in message
        wait_for_finding(node, limit)


@pytest.mark.slow
def test_api_keys():
    with running() as node:
        for number in range(1_000):
            node.post("/admin/v1/keys", name=f"key-{number}", role="read")
        with pytest.raises(Refused, match="1000 API keys"):
            node.post("/admin/v1/keys", name="further", role="read")
        wait_for_finding(node, "api_keys")


def test_many_new_partitions_fit_into_a_small_address_space_and_get_no_huge_pages():
    with running() as node, wire.Connection(node.address) as connection:
        create(node, NewTopic("wide", 800, 1))
        until(lambda: all(it.leader == node.id for it in connection.metadata("wide").partitions.values()), "all are led", 90)
        assert status(node, "THP_enabled") == "0"


def test_health_warns_of_more_replicas_than_a_failover_has_address_space_for():
    with Cluster(2, lambda node_id, directory: (SmallNode if node_id == 1 else Node)(node_id, directory)) as cluster:
        limited, unlimited = cluster.nodes
        checker.create(cluster, "wide", 170, replication=2)
        wait_for_finding(limited, "address_space_bytes")
        assert "address_space_bytes" not in unlimited.admin("/metrics")


@pytest.mark.slow
@pytest.mark.alone
@pytest.mark.timeout(600)
def test_busy_partitions_fail_over_and_restart_in_a_small_address_space():
    with Cluster(3, SmallNode) as cluster:
        checker.create(cluster, "wide", 1000)
        with checker.Load(cluster, "wide", 1000, 500) as load:
            load.wait_for_every_partition(120)
            cluster.node(3).kill()
            print(f"failover: {load.wait_for_every_partition(120):.1f} s")
            cluster.start()
            cluster.wait_in_sync("wide")
            load.wait_for_every_partition(120)
            for node in cluster.nodes:
                node.kill()
            cluster.start()
            print(f"restart of all nodes: {load.wait_for_every_partition(120):.1f} s")
