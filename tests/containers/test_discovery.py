"""Containers find each other through a real DNS server whose records appear late."""

import json

import checker
import pytest
from brokers import Brokers
from node import ADMIN_KEY, REPOSITORY
from runtime import Container, Options, volume
from sandbox import GATEWAY
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.root]

DOMAIN = "nodes.chronik.test"


@pytest.mark.parametrize("record", ["A", "AAAA", "SRV"])
def test_a_cluster_forms_when_its_name_resolves_and_follows_a_new_address(sandbox, image, record):
    name = f"_raft._tcp.{DOMAIN}" if record == "SRV" else DOMAIN
    environment = {
        "CHRONIK_NODE_ID": "{ordinal}",
        "CHRONIK_ADVERTISE_HOST": f"{{hostname}}.{DOMAIN}",
        "CHRONIK_DISCOVERY_DNS": name if record == "SRV" else f"{name}:5001",
        "CHRONIK_DISCOVERY_INITIAL_VOTERS": "3",
        "CHRONIK_ADMIN_API_KEY": ADMIN_KEY,
    }
    names = {number: f"node-{number}.{DOMAIN}" for number in (1, 2, 3)}
    volumes = {number: volume(sandbox, image) for number in names}

    def start(number):
        options = Options(f"node-{number}", environment=environment, mounts=[volumes[number]])
        return Container(sandbox, image, sandbox.add_host(ipv6=record == "AAAA"), options)

    def publish(*numbers):
        own = [(names[number], containers[number].host.address) for number in numbers]
        if record == "SRV":
            sandbox.dns.publish(own, [(name, target, 5001) for target, _ in own])
        else:
            sandbox.dns.publish([*own, *((name, address) for _, address in own)])

    def every_node_retries_and_waits():
        def queries(container):
            return sandbox.dns.log().count(f"query[{record}] {name} from {container.host.address}\n")

        goals = {container: queries(container) + 3 for container in containers.values()}
        until(lambda: all(queries(container) >= goal for container, goal in goals.items()), "each node repeats its query")
        assert {(container.probe("live"), container.probe("ready")) for container in goals} == {(200, 503)}

    containers = {number: start(number) for number in names}
    every_node_retries_and_waits()
    # A majority of the initial voters is not enough to bootstrap.
    publish(1, 2)
    every_node_retries_and_waits()
    publish(1, 2, 3)
    for container in containers.values():
        container.wait_ready()

    cluster = Brokers(names, ADMIN_KEY)
    cluster.wait_settled()
    checker.create(cluster, "orders", 3)
    with checker.Load(cluster, "orders", 3) as load:
        load.wait_for_every_partition()
        containers[1].kill()
        containers[1].host.remove()
        containers[1] = start(1)
        load.wait_for_every_partition()
        publish(1, 2, 3)
        containers[1].wait_ready()
        load.wait_for_every_partition()
    assert checker.verify(load) == sum(load.sent)


@pytest.mark.parametrize("name", ["chronik.service.consul", "chronik.service.consul:5001"], ids=["SRV", "A"])
def test_five_voters_bootstrap_through_consul(sandbox, image, name):
    hosts = {number: sandbox.add_host() for number in range(1, 6)}
    services = [{"id": f"node-{n}", "name": "chronik", "address": host.address, "port": 5001} for n, host in hosts.items()]
    settings = {"services": services, "addresses": {"dns": GATEWAY}, "ports": {"dns": 53}, "disable_update_check": True}
    file = sandbox.directory / "consul.json"
    file.write_text(json.dumps(settings))
    sandbox.dns.server.kill()
    sandbox.dns.server.wait()
    sandbox.spawn("consul", REPOSITORY / "tests/.deps/operations/bin/consul", "agent", "-dev", "-config-file", file)

    def start(number, host):
        environment = {
            "CHRONIK_NODE_ID": str(number),
            "CHRONIK_ADVERTISE_HOST": host.address,
            "CHRONIK_DISCOVERY_DNS": name,
            "CHRONIK_DISCOVERY_INITIAL_VOTERS": "5",
            "CHRONIK_ADMIN_API_KEY": ADMIN_KEY,
        }
        return Container(
            sandbox, image, host, Options(f"node-{number}", environment=environment, mounts=[volume(sandbox, image)])
        )

    for container in [start(number, host) for number, host in hosts.items()]:
        container.wait_ready()
    Brokers({number: host.address for number, host in hosts.items()}, ADMIN_KEY).wait_settled()
