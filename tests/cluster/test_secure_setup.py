"""`config create`, `start --check`, `health --wait`, the settings of `user create`, and `doctor --benchmark`."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile

import clients
import cluster as clusters
import pytest
import security
import wire
from machines import Machines
from node import NODE_VARIABLES, REPOSITORY, ctl_binary, server_binary
from waiting import until

pytestmark = pytest.mark.timeout(900)
# Reserved for documentation, so no machine has it.
ELSEWHERE = "192.0.2.1"


@pytest.fixture
def run(tmp_path):
    """Runs a program in an empty home directory."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith(NODE_VARIABLES)}
    environment |= {"HOME": str(tmp_path), "XDG_CONFIG_HOME": ""}

    def run(*command, status=0, cwd=tmp_path):
        done = subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True, timeout=120)
        assert done.returncode == status, done
        return done.stdout + done.stderr

    return run


def contents(archive):
    with tarfile.open(archive) as files:
        return {it.name: files.extractfile(it).read() for it in files if it.isfile()}


def keys_in(directory):
    return {path.relative_to(directory): path.read_bytes() for path in directory.rglob("*.key")}


@pytest.mark.smoke
def test_an_archive_has_only_its_own_keys_and_a_further_host_replaces_none(run, tmp_path):
    directory = tmp_path / "prod"
    printed = run(ctl_binary(), "config", "create", "prod", "--node", "one=a", "--node", "two=b", "--node", "three=c")
    keys, first = keys_in(directory), contents(directory / "one.tar.gz")
    assert re.search(r"^ +tar -xzf one.tar.gz -C / .* systemctl enable --now chronik$", printed, re.MULTILINE), printed
    assert not any(key.decode().strip() in printed for key in keys.values())
    (tmp_path / "elsewhere").mkdir()
    run(ctl_binary(), "config", "create", "prod", "--node", "four=a", cwd=tmp_path / "elsewhere")
    assert keys.items() < keys_in(directory).items() and contents(directory / "one.tar.gz") == first

    for host in ("one", "two", "three", "four"):
        archive = directory / f"{host}.tar.gz"
        everything = b"".join(contents(archive).values())
        included = {str(path) for path, key in keys_in(directory).items() if key in everything}
        assert included == {"admin.key", f"tls/{host}/node.key", f"tls/{host}/server.key"}
        assert everything.count(b"BEGIN PRIVATE KEY") == 2 and archive.stat().st_mode & 0o077 == 0
    context = json.loads(run(ctl_binary(), "context", "show", "-o", "json"))
    assert context["admin"] == [f"https://{host}:10001" for host in ("one", "two", "three", "four")]

    assert "does not belong" in run(ctl_binary(), "config", "create", "prod", "--node", "five=a", "--dir", "other", status=2)
    (directory / "tls/ca.pem").unlink()
    assert "restore it" in run(ctl_binary(), "config", "create", "prod", "--node", "five=a", status=2)


def test_the_check_names_the_files_of_another_host_and_changes_nothing(run, tmp_path):
    here, root = os.uname().nodename.lower(), tmp_path / "root"
    run(ctl_binary(), "config", "create", "prod", "--node", here, "--node", ELSEWHERE)
    config = root / "etc/chronik/chronik.toml"

    def install(host):
        with tarfile.open(tmp_path / f"prod/{host}.tar.gz") as archive:
            archive.extractall(root, filter="data")
        config.write_text(re.sub('"/(etc|var)/', rf'"{root}/\1/', config.read_text()))

    def check(status):
        return run(server_binary(), "start", "--check", "--config", config, status=status)

    install(ELSEWHERE)
    mistake = f"these are the files of node 2 on {ELSEWHERE}, but this machine is {here}, the host of node 1"
    assert mistake in check(2) and mistake in run(server_binary(), "start", "--config", config, status=1)
    config.write_text(config.read_text().replace(here, "192.0.2.77"))
    assert "It is unknown whether node 2 can work" in check(10)
    install(here)
    assert check(0).startswith("The files of node 1 are valid") and "warning" not in check(0)
    for name in ("server.pem", "server.key"):
        shutil.copy(tmp_path / "prod/tls" / ELSEWHERE / name, root / "etc/chronik/tls")
    assert f"server.pem is for {ELSEWHERE}, but the listener default is advertised as {here}" in check(2)
    (root / "etc/chronik/tls/node.key").unlink()
    assert "node.key" in check(2)
    assert not (root / "var").exists()
    (root / "var").symlink_to("missing")
    assert "var is no directory" in check(2)


def test_certificates_for_a_secured_file_need_no_key_and_no_further_settings(run, tmp_path):
    run(ctl_binary(), "config", "create", "prod", "--node", "one")
    (tmp_path / "node.toml").write_bytes(contents(tmp_path / "prod/one.tar.gz")["etc/chronik/chronik.toml"])
    printed = run("env", "CHRONIK_ADMIN_API_KEY_FILE=missing.key", ctl_binary(), "cert", "create", "--config", "node.toml")
    assert "one/node.pem" in printed and "[node_tls]" not in printed


def test_health_waits_for_the_first_key_of_a_cluster_that_has_not_started(run):
    class KeylessNode(clusters.Node):
        def environment(self):
            return {name: value for name, value in super().environment().items() if name != "CHRONIK_ADMIN_API_KEY"}

    cluster = clusters.Cluster(3, node_class=KeylessNode)
    first = cluster.nodes[0]
    command = [ctl_binary(), "health", "--wait", "--timeout", "120", "--config", first.config]
    with subprocess.Popen(command, env=first.environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as waiting:
        assert "Waiting for the node to store the first API key" in waiting.stderr.readline()
        with cluster:
            printed = waiting.communicate(timeout=150)
    assert waiting.returncode == 0, printed


def test_kcat_connects_with_the_printed_settings(run, tmp_path, topic):
    with clusters.Cluster(1, node_class=security.LoginNode) as cluster:
        (node,) = cluster.nodes
        refused = node.ctl("user", "create", "shop", "--client-config", "librdkafka", "--listener", "default")
        assert refused.returncode == 2 and security.LOGIN in refused.stderr and "shop" not in node.ctl("user", "list").stdout
        (tmp_path / "shop.conf").write_text(node.ctl("user", "create", "shop", "--client-config", "librdkafka").stdout)
        assert node.at(security.LOGIN) in run("kcat", "-F", "shop.conf", "-L", "-t", topic)


def test_the_benchmark_measures_every_node_asks_if_there_are_clients_and_leaves_no_file():
    with clusters.Cluster(3, settings=clusters.UNHURRIED) as cluster:
        first, _, last = cluster.nodes
        with wire.Connection(last.address) as connection:
            connection.api_versions()
            refused = first.ctl("doctor", "--benchmark")
            assert refused.returncode == 2 and "delays the clients of 1 connection" in refused.stderr, refused
            assert "The benchmark would load" in first.ctl("doctor", "--benchmark", "--dry-run").stderr
            assert "node.benchmark" not in first.ctl("audit", "-o", "json").stdout
            report = json.loads(first.ctl("doctor", "--benchmark", "--yes", "-o", "json").stdout)
        for node, measured in zip(cluster.nodes, report["benchmarks"], strict=True):
            assert measured["problems"] == [] and measured["disk"]["bytes_per_second"] > 0, measured
            assert {peer["node_id"] for peer in measured["peers"]} == set(cluster.ids) - {node.id}
            assert list(node.data.rglob("benchmark*")) == []
        assert report["checks"][-1]["check"] == "producers"

        last.stop()
        done = first.ctl("doctor", "--benchmark", "--yes")
        assert done.returncode == 10 and "node 3 was not measured" in " ".join(done.stdout.split()), done
        assert "limits all producers" not in done.stdout and "unknown for node 3, which is down" in done.stdout


@pytest.mark.slow
@pytest.mark.root
def test_four_hosts_need_one_copy_and_one_command_each(tmp_path):
    subprocess.run([REPOSITORY / "deploy/package.sh", pathlib.Path(server_binary()).parent, tmp_path], check=True)
    (package,) = tmp_path.glob("*.deb")
    with Machines("laptop", "host1", "host2", "host3", "host4") as (laptop, *hosts):
        for machine in (laptop, *hosts):
            shutil.copy(package, machine.root / "root/chronik.deb")
            (machine.root / "var/lib/man-db/auto-update").unlink(missing_ok=True)
            machine.run("dpkg --install ~/chronik.deb && rm ~/chronik.deb", seconds=180)
        # The package's example would otherwise name the nodes of a command without a context.
        laptop.run("rm /etc/chronik/chronik.toml")

        def install(host, printed, archive=None):
            shutil.copy(laptop.root / f"root/prod/{archive or host.name}.tar.gz", host.root / "root/files.tar.gz")
            return host.run("cd; " + re.sub(r"\S+\.tar\.gz", "files.tar.gz", re.search(r"tar -xzf .*", printed)[0]))

        def assert_nothing_is_reported(machine, size):
            machine.run("chronikctl health --wait --timeout 120", seconds=150)

            def findings():
                return json.loads(machine.run("chronikctl health -o json || true"))["findings"]

            until(lambda: findings() == [], lambda: f"health has no finding: {findings()}", 180, 1)
            checks = json.loads(machine.run("chronikctl doctor -o json"))["checks"]
            assert [it for it in checks if it["outcome"] != "ok" and it["check"] != "build"] == []
            assert len(machine.run("chronikctl node list -o name").split()) == size

        printed = laptop.run("cd; chronikctl config create prod --node host1=a --node host2=b --node host3=c")
        with pytest.raises(AssertionError, match="the files of node 2 on host2, but this machine is host1"):
            install(hosts[0], printed, archive="host2")
        for host in hosts[:3]:
            install(host, printed)
        assert_nothing_is_reported(laptop, 3)
        files = "/etc/chronik/{chronik.toml,chronik.env,tls/node.key,tls/server.key}"
        modes = hosts[0].run(f"stat --format '%U:%G %a' {files}").splitlines()
        assert modes == ["root:root 644", "root:root 600", "root:chronik 640", "root:chronik 640"]

        laptop.run("""set -e; cd
            chronikctl topic create orders --partitions 3
            chronikctl user create shop --client-config java > shop.properties
            chronikctl user create reader --client-config librdkafka > reader.conf
            chronikctl acl create --principal User:shop --producer --topic orders
            chronikctl acl create --principal User:reader --consumer --topic orders --group reader""")
        java = pathlib.Path(shutil.which("java")).resolve().parent
        producer = f"PATH={java}:$PATH {clients.BIN}/kafka-console-producer --bootstrap-server host1:9092 --topic orders"
        laptop.run(f"echo 'order 1' | {producer} --command-config ~/shop.properties", seconds=120)
        assert "order 1" in laptop.run("kcat -F ~/reader.conf -C -t orders -e -q")
        subjects = "curl --silent --cacert ~/prod/tls/ca.pem --output /dev/null --write-out '%{http_code}'"
        credentials = "--user $(sed -n s/^basic.auth.user.info=//p ~/shop.properties)"
        assert [laptop.run(f"{subjects} {it} https://host2:8081/subjects") for it in ("", credentials)] == ["401", "200"]

        install(hosts[3], laptop.run("cd /; chronikctl config create prod --node host4=a"))
        until(lambda: "4" in laptop.run("chronikctl node list -o name").split(), "the fourth node has joined", 120, 1)
        assert_nothing_is_reported(hosts[3], 4)

        # The first 64 KiB pass such a link at full speed.
        (link,) = json.loads(hosts[2].run("ip -json link show type veth"))
        hosts[2].run(f"tc qdisc add dev {link['ifname']} root tbf rate 80mbit burst 64k latency 50ms")
        report = json.loads(laptop.run("chronikctl doctor --benchmark --yes -o json", seconds=120))
        rates = [peer["bytes_per_second"] for peer in report["benchmarks"][2]["peers"]]
        assert len(rates) == 3 and max(rates) < 11e6, report
