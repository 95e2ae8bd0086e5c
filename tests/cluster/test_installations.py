"""Three ways to run Chronik, operated from a shell: from a checkout, with seed nodes, and as systemd services.

Operators have these commands, file formats, default ports, routes and log phrases in their scripts, so the tests spell
them out and run them on machines where the default ports are free.
"""

import json
import re

import pytest
import s3
from cluster import REPOSITORY, THREADS, server_binary, until
from console import Console
from guide import BLOCK_SECONDS
from machines import Machines
from node import toml

pytestmark = [pytest.mark.root, pytest.mark.timeout(600)]

SERVER = "./target/release/chronik-server"
IS_RELEASE_BUILD = server_binary() == str(REPOSITORY / SERVER)
HOSTS = {n: f"broker{n}.test" for n in (1, 2, 3, 4)}
BOOTSTRAP = ",".join(f"{HOSTS[n]}:9092" for n in (1, 2, 3))
STATUS = f"{SERVER} cluster status --config /etc/chronik/node1.toml"
LOG_FILE = "/var/log/chronik/server.log"
JOURNAL_LINE = r"chronik-server\[\d+\]: "


@pytest.fixture(scope="module")
def machines():
    """A workstation, then the four hosts."""
    with Machines("workstation.test", *(f"{name} broker{n}" for n, name in HOSTS.items())) as booted:
        for machine in booted:
            machine.run("mkdir /etc/chronik")
            if not IS_RELEASE_BUILD:
                release = REPOSITORY / "target" / "release"
                machine.run(f"mkdir -p {release} && ln -sf {server_binary()} -t {release}")
        yield booted


def wait_for_output(console, command, *patterns):
    """Repeats a command until it succeeds and prints a match for each pattern, in this order."""
    status, printed = None, ""

    def matches():
        nonlocal status, printed
        status, printed = console.ended(command)
        return status == 0 and re.search("(?s:.*)".join(patterns), printed, re.MULTILINE)

    until(matches, lambda: f"{command}\nprints {patterns}; it exited with {status} after\n{printed}", BLOCK_SECONDS)
    return printed


def curl(console, arguments):
    return json.loads(console.type(f"curl --silent {arguments}"))


def logged_key(log):
    return re.search(r"Admin API key: (\S+)", log)[1]


def status_patterns(addresses):
    """The lines of `cluster status` for three nodes, given as {id: (host, Kafka port, WAL port, Raft port)}."""
    yield from ("^Chronik Cluster Status\n={22}$", "^Nodes: 3", r"^Leader: Node \d \(elected by Raft\)", "^Node Details:")
    for node, (host, kafka, wal, raft) in addresses.items():
        yield re.escape(f"  Node {node}: kafka={host}:{kafka}, wal={host}:{wal}, raft={host}:{raft}")


def three_nodes(separator):
    """A pattern for the nodes 1, 2 and 3 in any order."""
    return "(?:" + "|".join(separator.join(order) for order in ("123", "132", "213", "231", "312", "321")) + ")"


def in_sync_pattern(partition):
    nodes = three_nodes(", ")
    return rf"^  {partition}: leader=\d, replicas=\[{nodes}\], ISR=\[{nodes}\]"


def test_environment_variables_configure_a_single_node(machines):
    shell = Console(machines[0])
    variables = {
        "CHRONIK_DATA_DIR": "/var/lib/chronik",
        "CHRONIK_ADMIN_API_KEY": "key-from-the-environment",
        "RUST_LOG": "info",
        "OBJECT_STORE_BACKEND": "s3",
        "S3_BUCKET": s3.BUCKET,
        "S3_REGION": "eu-north-1",
        "S3_ENDPOINT": "http://127.0.0.1:9000",  # nothing listens on this machine's port
        "S3_ACCESS_KEY": s3.ACCESS_KEY,
        "S3_SECRET_KEY": s3.SECRET_KEY,
    }
    shell.type("export " + " ".join(f"{name}={value}" for name, value in variables.items()))
    node = shell.leave(f"{REPOSITORY / SERVER} start")
    node.says("serving")
    node.says("cannot archive; retrying")
    key = '-H "X-API-Key: key-from-the-environment"'
    assert curl(shell, f"http://localhost:10001/admin/status {key}")["node_id"] == 1
    entries = curl(shell, f"http://localhost:10001/admin/v1/nodes/1/config {key}")["entries"]
    values = {entry["origin"]: entry.get("value") for entry in entries}
    for name in ("CHRONIK_DATA_DIR", "OBJECT_STORE_BACKEND", "S3_BUCKET", "S3_REGION"):
        assert values[name] == variables[name]
    shell.type("ls /var/lib/chronik/wal")
    node.end()


def test_three_nodes_run_from_a_checkout(machines):
    shell = Console(machines[0], REPOSITORY)
    if IS_RELEASE_BUILD:
        shell.type("cargo build --release --bin chronik-server")
    else:
        shell.type(f"export CHRONIK_SERVER={server_binary()}")
    assert shell.type(f"{SERVER} version").startswith("chronik-server ")

    nodes = [shell.leave(f"{SERVER} start --config tests/cluster/node{n}.toml") for n in (1, 2, 3)]
    for node in nodes:
        node.says("serving")
    shell.type("./tests/cluster/stop.sh")
    assert not any(node.runs() for node in nodes)

    advice = shell.type("./tests/cluster/start.sh")
    assert "cluster status --config tests/cluster/node1.toml" in advice and "./tests/cluster/stop.sh" in advice
    (export,) = re.findall(r"^  (export CHRONIK_ADMIN_API_KEY=.*)", advice, re.MULTILINE)
    shell.type(export)
    assert shell.type("echo $CHRONIK_ADMIN_API_KEY").strip() == logged_key(shell.type("cat tests/cluster/logs/node1.log"))
    addresses = {n: ("localhost", 9091 + n, 9290 + n, 5000 + n) for n in (1, 2, 3)}
    wait_for_output(shell, f"{SERVER} cluster status --config tests/cluster/node1.toml", *status_patterns(addresses))

    first = "--bootstrap-server localhost:9092"
    shell.type(f"kafka-topics {first} --create --topic greetings --partitions 3 --replication-factor 3")
    shell.type(f"echo 'written to node 1' | kafka-console-producer {first} --topic greetings")
    consumer = shell.leave("kafka-console-consumer --bootstrap-server localhost:9093 --topic greetings --from-beginning")
    versions = wait_for_output(shell, f"kafka-broker-api-versions {first}")
    brokers = re.findall(r"^localhost:(\d+) \(id: (\d) ", versions, re.MULTILINE)
    assert sorted(brokers) == [("9092", "1"), ("9093", "2"), ("9094", "3")]
    assert "UNKNOWN" not in versions
    assert re.search(r"Produce\(0\): 0 to \d+ \[usable: \d+\]", versions), "old librdkafka needs this (KAFKA-18659)"
    consumer.says("^written to node 1$")
    consumer.end("KILL")
    shell.type("./tests/cluster/stop.sh")


def test_three_nodes_form_a_cluster_through_seed_nodes(machines):
    """`chronik-server cluster` reads /etc/chronik/chronik.toml, and serves the admin API on port 8080."""
    nodes = []
    for n in (1, 2, 3):
        shell = Console(machines[n], "/srv")
        table = {
            "enabled": True,
            "node_id": n,
            "node_addr": "0.0.0.0:9093",
            "advertised_node_addr": f"broker{n}:9093",
            "seed_nodes": [f"{seed}@broker{seed}:9093" for seed in range(1, n)],
        }
        shell.write("/etc/chronik/chronik.toml", toml({"cluster": table}))
        nodes.append(shell.leave("chronik-server cluster"))
        nodes[-1].says("serving")
    url = "http://broker1:8080/admin/status"
    rejected = curl(shell, url)
    assert rejected["status"] == 401 and "X-API-Key" in rejected["hint"]
    assert curl(shell, f'{url} -H "X-API-Key: {logged_key(nodes[0].printed())}"')["node_id"] == 1

    def members():
        response = curl(shell, "http://broker1:8080/admin/cluster/members")
        return [member["node_id"] for member in response["members"]]

    until(lambda: members() == [1, 2, 3], lambda: f"the members are 1, 2 and 3, not {members()}")
    for node in nodes:
        node.end()


def addresses_of(n):
    return {"kafka": f"{HOSTS[n]}:9092", "wal": f"{HOSTS[n]}:9291", "raft": f"{HOSTS[n]}:5001"}


def node_file(node_id, peers=(1, 2, 3)):
    own = {"enabled": True, "node_id": node_id, "replication_factor": 3, "min_insync_replicas": 2}
    return "\n[[peers]]  # a comment\n".join([toml(own), *(toml({"id": n} | addresses_of(n)) for n in peers)])


def install_service(shell, n):
    """A minimal unit: without StateDirectory and LogsDirectory, the node uses ./data and /var/log/chronik."""
    service = {
        "Type": "simple",
        "ExecStart": f"/opt/chronik/bin/chronik-server start --config /etc/chronik/node{n}.toml",
        "WorkingDirectory": "/opt/chronik",
        "Environment": f"CHRONIK_THREADS={THREADS}",
        "User": "chronik",
        "Group": "chronik",
        "LimitNOFILE": 65536,
        "Restart": "on-failure",
        "RestartSec": 10,
    }
    unit = {"Unit": {"After": "network.target"}, "Service": service, "Install": {"WantedBy": "multi-user.target"}}
    sections = (f"[{name}]\n" + "".join(f"{key}={value}\n" for key, value in keys.items()) for name, keys in unit.items())
    shell.write("/etc/systemd/system/chronik.service", "\n".join(sections))
    shell.type("useradd --system --shell /usr/sbin/nologin chronik")
    shell.type(f"install -D {server_binary()} -t /opt/chronik/bin")
    shell.type("install -d -o chronik -g chronik /opt/chronik /var/log/chronik")
    shell.type("sudo systemctl enable chronik && sudo systemctl start chronik")


@pytest.fixture(scope="module")
def shells(machines):
    """{node id: a shell on its host}. Nodes 1 to 3 run as services, and the shell of node 1 has the admin API key."""
    shells = {n: Console(machines[n], REPOSITORY) for n in HOSTS}
    nodes = []
    for n in (1, 2, 3):
        shells[n].write(f"/etc/chronik/node{n}.toml", node_file(n))
        nodes.append(shells[n].leave(f"{SERVER} start --config /etc/chronik/node{n}.toml"))
        nodes[0].says("waiting for quorum")
    for node in nodes:
        node.says("serving")
    for node in nodes:
        node.end()

    for n in (1, 2, 3):
        install_service(shells[n], n)
        assert "active (running)" in shells[n].type("sudo systemctl status chronik")
        shells[n].watch("journalctl -u chronik -f", JOURNAL_LINE)
    for n in (1, 2, 3):
        wait_for_output(shells[n], "journalctl -u chronik", "serving")
    shells[1].type(f"export CHRONIK_ADMIN_API_KEY=$(grep 'Admin API key' {LOG_FILE} | awk '{{print $NF}}')")
    return shells


def test_the_key_is_the_last_word_of_its_line_in_the_log_file(shells):
    key = shells[1].type("echo $CHRONIK_ADMIN_API_KEY").strip()
    assert key == logged_key(shells[1].type(f"cat {LOG_FILE}")) == shells[1].type("cat /opt/chronik/data/admin.key").strip()


def test_status_lists_nodes_and_partitions(shells):
    shells[1].type("chronikctl topic create invoices --partitions 3 --config /etc/chronik/node1.toml")
    nodes = status_patterns({n: (HOSTS[n], 9092, 9291, 5001) for n in (1, 2, 3)})
    partitions = (in_sync_pattern(f"invoices-{index}") for index in range(3))
    wait_for_output(shells[1], STATUS, *nodes, "^Partition Assignments:", *partitions)


def test_a_node_is_added_and_removed_by_command_and_by_http(shells):
    shell, config = shells[1], "--config /etc/chronik/node1.toml"
    start = f"{SERVER} start --config /etc/chronik/node4.toml"
    flags = " ".join(f"--{service} {address}" for service, address in addresses_of(4).items())
    shell.type(f"{SERVER} cluster add-node 4 {flags} {config}")
    shells[4].write("/etc/chronik/node4.toml", node_file(4, peers=HOSTS))
    fourth = shells[4].leave(start)
    fourth.says("serving")
    wait_for_output(shell, STATUS, "^Nodes: 4")
    wait_for_output(shell, f"{SERVER} cluster remove-node 4 {config}")  # rejected while replicas move to the new node
    until(lambda: not fourth.runs(), "the removed node exits", 60)

    def admin(route, body=None):
        post = f"-X POST -H 'Content-Type: application/json' -d '{json.dumps(body)}'" if body else ""
        return curl(shell, f'http://{HOSTS[1]}:10001/admin/{route} -H "X-API-Key: $CHRONIK_ADMIN_API_KEY" {post}')

    def node_ids():
        return [node["node_id"] for node in admin("status")["nodes"]]

    invitation = {"node_id": 4} | {f"{service}_addr": address for service, address in addresses_of(4).items()}
    admin("add-node", invitation)
    shells[4].type("rm -r data")
    fourth = shells[4].leave(start)
    fourth.says("serving")
    fourth.end("KILL")
    shell.type(f"{SERVER} cluster remove-node 4 --force {config}")
    admin("add-node", invitation)
    until(lambda: node_ids() == [1, 2, 3, 4], "node 4 is invited")
    removal = {"node_id": 4, "force": False}
    until(lambda: admin("remove-node", removal) and node_ids() == [1, 2, 3], "three nodes are left", 60)


@pytest.mark.slow
def test_a_replicated_topic_is_served_while_one_service_is_stopped(shells):
    shell, first = shells[1], f"--bootstrap-server {HOSTS[1]}:9092"
    shell.type(f"kafka-topics --bootstrap-server {BOOTSTRAP} --create --topic ledger --partitions 3 --replication-factor 3")
    nodes = three_nodes(",")
    partitions = (rf"Partition: {index}\s+Leader: \d\s+Replicas: {nodes}\s+Isr: {nodes}" for index in range(3))
    summary = r"Topic: ledger\s.*PartitionCount: 3\s+ReplicationFactor: 3"
    wait_for_output(shell, f"kafka-topics {first} --describe --topic ledger", summary, *partitions)

    shells[2].type("sudo systemctl stop chronik")
    shell.type(f"echo 'two of three' | kafka-console-producer {first} --topic ledger")
    consume = f"kafka-console-consumer --bootstrap-server {HOSTS[3]}:9092 --topic ledger --from-beginning"
    shells[3].watch(consume, "^two of three$")
    shells[2].type("sudo systemctl start chronik")
    wait_for_output(shell, STATUS, in_sync_pattern("ledger-0"))

    # What a monitoring script does: probe each node, then list all topics.
    for address in BOOTSTRAP.split(","):
        wait_for_output(shell, f"kafka-broker-api-versions --bootstrap-server {address}")
    wait_for_output(shell, f"kafka-topics {first} --describe", rf"Topic: ledger\s.*Isr: {nodes}")


@pytest.mark.slow
def test_kafkas_performance_tools_write_and_read_100_000_records(shells):
    load = "--num-records 100000 --record-size 1024 --throughput -1"
    produce = f"kafka-producer-perf-test --topic load {load} --producer-props bootstrap.servers={BOOTSTRAP} acks=all"
    assert "100000 records sent" in shells[1].type(produce)
    consume = f"kafka-consumer-perf-test --bootstrap-server {HOSTS[1]}:9092 --topic load --messages 100000"
    assert "threads is not a recognized option" in shells[1].type(f"{consume} --threads 1", status=1)

    def consumed():
        header, row = [line.split(", ") for line in shells[1].type(consume).splitlines() if ", " in line][-2:]
        return int(row[header.index("data.consumed.in.nMsg")])

    # The tool gives up after 10 s without a record, and may need that long to start on a busy machine.
    until(lambda: consumed() >= 100_000, "all records are read", BLOCK_SECONDS)


def test_the_journal_names_a_peer_that_hangs_or_dies(shells):
    for port in (5001, 9291):
        shells[1].watch(f"telnet {HOSTS[2]} {port}", f"Connected to {HOSTS[2]}")
    journal = shells[1].leave("journalctl -u chronik -f")
    journal.says(JOURNAL_LINE)
    shells[2].type("systemctl kill --signal=STOP chronik")
    journal.says("Raft election timeout")
    shells[2].machine.expected_exits.add("9/KILL")
    shells[2].type("systemctl kill --signal=KILL chronik")
    journal.says("Failed to connect to peer")
    journal.end()
    shells[2].type("sudo systemctl restart chronik")
    wait_for_output(shells[1], STATUS, "^Nodes: 3")
