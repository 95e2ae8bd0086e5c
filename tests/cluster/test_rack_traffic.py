"""The counted traffic between racks agrees with the network's, and the settings that `doctor` names remove it."""

import collections
import contextlib
import json
import re
import shlex
import subprocess

import hosts
import pytest
from cluster import UNHURRIED, Cluster
from confluent_kafka import Consumer, Producer, TopicPartition
from test_availability import PARTITIONS, create
from test_nearest_replica import RackedNode
from waiting import until

SETTINGS = UNHURRIED | {"leader_rebalance_after_ms": 0}
RECORD_BYTES, RECORDS = 100_000, 300
# The host part of the bridge's address, from which clients connect.
CLIENTS = 254


class RackedHost(hosts.HostedNode, RackedNode):
    def nft(self, *arguments):
        return subprocess.check_output(["ip", "netns", "exec", self.host, "nft", *arguments], text=True)

    def count_packets(self, peers):
        """Counts what arrives from the peers and the clients, and what leaves for the clients."""
        rack, clients = f"rack-{self.id}", self.network.address(CLIENTS)
        self.nft("add chain ip cuts output { type filter hook output priority 0; }")
        self.nft(f'add rule ip cuts output ip daddr {clients} counter comment "{rack} clients"')
        self.nft(f'add rule ip cuts input ip saddr {clients} counter comment "clients {rack}"')
        for peer in peers:
            self.nft(f'add rule ip cuts input ip saddr {self.network.address(peer.id)} counter comment "rack-{peer.id} {rack}"')


def bytes_on_the_network(cluster):
    rules = "".join(node.nft("list table ip cuts") for node in cluster.nodes)
    return {(sender, receiver): int(count) for count, sender, receiver in re.findall(r'bytes (\d+) comment "(\S+) (\S+)"', rules)}


def bytes_in_the_metrics(cluster, family, *labels):
    counts = collections.Counter()
    for node in cluster.nodes:
        for text, count in re.findall(rf"(?m)^chronik_{family}_bytes_total{{(.*)}} (\d+)", node.admin("/metrics", key=None)):
            values = dict(re.findall(r'(\w+)="([^"]*)"', text))
            counts[tuple(values[label] for label in labels)] += int(count)
    return counts


def produce(cluster, topic, client_id, records=RECORDS):
    producer, errors = Producer({"bootstrap.servers": cluster.bootstrap, "client.id": client_id}), []
    for number in range(records):
        producer.produce(
            topic, bytes(RECORD_BYTES), partition=number % PARTITIONS, on_delivery=lambda error, _: errors.append(error)
        )
    producer.flush(60)
    assert errors == [None] * records


def consume(cluster, topic, client_id, rack=""):
    settings = {"bootstrap.servers": cluster.bootstrap, "client.id": client_id, "client.rack": rack, "fetch.wait.max.ms": 50}
    with contextlib.closing(Consumer(settings | {"group.id": client_id, "enable.auto.commit": False})) as consumer:
        consumer.assign([TopicPartition(topic, index, 0) for index in range(PARTITIONS)])
        assert len(consumer.consume(RECORDS, 60)) == RECORDS


def ctl(cluster, *arguments):
    done = cluster.nodes[0].ctl(*arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def pairs(cluster, *flags):
    report = json.loads(ctl(cluster, "traffic", *flags, "-o", "json"))
    return {(pair["from_rack"], pair["to_rack"]) for pair in report["pairs"]}


def wait_for_leaders(cluster, topic, expected):
    def leaders():
        return {partition.leader for node in cluster.nodes for partition in cluster.partitions(topic, ask=node).values()}

    until(lambda: leaders() == expected, f"the leaders are {expected}", 60)


@pytest.mark.root
@pytest.mark.slow
def test_the_counted_bytes_agree_with_those_of_the_network_namespaces(topic):
    with hosts.Network() as network:
        settings = SETTINGS | {"broker": {"client_racks": f"{network.address(CLIENTS)}=clients"}}
        with Cluster(3, lambda *place: RackedHost(network, *place), settings) as cluster:
            create(cluster, topic)
            for node in cluster.nodes:
                node.count_packets(cluster.others(node))
            # The start of the cluster is left out: a node receives metadata before its rack is known.
            before = bytes_in_the_metrics(cluster, "rack_traffic", "from_rack", "to_rack")
            produce(cluster, topic, "shop")
            consume(cluster, topic, "billing")
            # A new replica gets its entries in another way than one that is in sync.
            for replicas in ([1, 2], [1, 2, 3]):
                cluster.move(topic, 0, replicas)
                cluster.wait_moved(topic, 0, replicas)
            actual, counted = bytes_on_the_network(cluster), bytes_in_the_metrics(cluster, "rack_traffic", "from_rack", "to_rack")
            counted -= before
            print({pair: f"{counted[pair] / count:.3f}" for pair, count in actual.items()})
            assert counted["rack-1", "rack-3"] > 2 * RECORD_BYTES * RECORDS / PARTITIONS
            assert dict(counted) == pytest.approx(actual, rel=0.05)


def test_the_settings_that_doctor_names_remove_the_traffic(topic):
    with Cluster(3, RackedNode, SETTINGS | {"broker": {"client_racks": "127.0.0.0/8=rack-2"}}) as cluster:
        create(cluster, topic)
        produce(cluster, topic, "shop")
        consume(cluster, topic, "billing")
        checks = json.loads(cluster.nodes[0].ctl("doctor", "-o", "json").stdout)["checks"]
        command, advice = sorted(check["remedy"] for check in checks if check["check"] == "traffic")
        assert advice == "set client.rack=rack-2 in these consumers"
        assert bytes_in_the_metrics(cluster, "client_cross_rack", "kind", "client_id").keys() == {
            ("produce", "shop"),
            ("fetch", "billing"),
        }
        assert bytes_in_the_metrics(cluster, "topic_cross_rack", "kind", "topic")["replication", topic] > RECORD_BYTES * RECORDS
        for view in (["topic", "describe", topic], ["node", "describe", 1], ["client", "list"]):
            assert re.search(r"rack-1 +rack-2 +fetch .* billing", ctl(cluster, *view))

        consume(cluster, topic, "local-consumer", "rack-2")
        ctl(cluster, *shlex.split(command)[1:])
        wait_for_leaders(cluster, topic, {2})
        produce(cluster, topic, "local-producer", PARTITIONS)
        assert pairs(cluster, "--client-id", "local-") == {("rack-2", "rack-2")}


@pytest.mark.slow
@pytest.mark.kills
def test_leaders_stay_in_the_preferred_racks_unless_an_operator_moves_them(topic):
    with Cluster(3, RackedNode, SETTINGS) as cluster:
        create(cluster, topic)
        ctl(cluster, "topic", "alter", topic, "--set", "leader.preferred.racks=rack-2,rack-3")
        wait_for_leaders(cluster, topic, {2, 3})
        cluster.node(3).stop()
        until(lambda: {at.leader for at in cluster.partitions(topic).values()} == {2}, "the other preferred rack takes over")
        cluster.node(3).start()
        cluster.wait_ready()
        cluster.wait_in_sync(topic)
        ctl(cluster, "partition", "transfer-leader", f"{topic}-0", "--to", 1)
        assert f"{topic}-0 led outside leader.preferred.racks" in cluster.nodes[0].ctl("health").stdout
        cluster.rebalance()
        until(lambda: {at.leader for at in cluster.partitions(topic).values()} <= {2, 3}, "a rebalance restores the preference")


@pytest.mark.slow
def test_only_racks_that_an_operator_has_named_are_counted(topic):
    with Cluster(3, RackedNode, SETTINGS) as cluster:
        create(cluster, topic)
        produce(cluster, topic, "shop")
        consume(cluster, topic, "near", "rack-3")
        consume(cluster, topic, "misspelt", "rakc-3")
        assert pairs(cluster, "--client-id", "near") == {("rack-3", "rack-3")}
        assert pairs(cluster, "--client-id", "misspelt", "--node", 1) == {("rack-1", None)}
        assert "broker.client_racks" in cluster.nodes[0].ctl("doctor").stdout
        assert "is not an IP address" in cluster.nodes[0].ctl("config", "set", "broker.client_racks=a=b", "--yes").stderr
        ctl(cluster, "config", "set", "broker.client_racks=127.0.0.1=office,::1=office", "--yes")
        produce(cluster, topic, "mapped", PARTITIONS)
        assert pairs(cluster, "--client-id", "mapped", "--node", 1) == {("office", "rack-1")}
