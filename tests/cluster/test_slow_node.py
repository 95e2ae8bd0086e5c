"""A node whose flushes are slow loses its leaderships and gets them back, and the cluster explains both."""

import re
import statistics
import time

import checker
import faults
import pytest
from confluent_kafka import Producer
from node import Refused
from test_availability import PARTITIONS, create, named_by, terms
from waiting import until

pytestmark = [pytest.mark.root, pytest.mark.slow, pytest.mark.alone, pytest.mark.timeout(300)]

SETTINGS = {"leader_rebalance_after_ms": 5000}


def led_by(cluster, node):
    return [group for group, (leader, _) in terms(cluster).items() if leader == node.id]


def messages(node, code):
    return " ".join(finding["message"] for finding in node.admin("/admin/v1/health")["findings"] if finding["code"] == code)


def events(node):
    return node.ctl("events", "-o", "json").stdout


def produce_p99(producer, topic):
    """The latency of single records in seconds, as the median of five measurements."""

    def latency(number):
        errors, began = [], time.perf_counter()
        producer.produce(topic, bytes(100), partition=number % PARTITIONS, on_delivery=lambda error, _: errors.append(error))
        producer.flush(30)
        assert errors == [None]
        return time.perf_counter() - began

    return statistics.median(statistics.quantiles(map(latency, range(300)), n=100)[98] for _ in range(5))


def test_a_node_with_slow_flushes_leads_nothing_until_it_has_recovered(topic):
    with faults.cluster(SETTINGS) as cluster:
        measured = create(cluster, f"{topic}-measured")
        node = cluster.metadata_leader()
        healthy = cluster.others(node)[0]
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 0, "enable.idempotence": True})
        with checker.Load(cluster, create(cluster, topic), PARTITIONS) as load:
            normal = produce_p99(producer, measured)
            with faults.slow_disks(node, millis=200):
                began = time.monotonic()
                until(lambda: named_by(healthy, "disk_slow") == [f"node {node.id}"], "health names the node", pause=0.5)
                until(lambda: not led_by(cluster, node), f"{node} leads nothing", pause=0.5)
                took = time.monotonic() - began
                demoted = produce_p99(producer, measured)
                print(f"demoted after {took:.1f} s; p99 {normal * 1000:.1f} ms before, {demoted * 1000:.1f} ms afterwards")
                assert took < 30
                assert demoted < 2 * normal
                evidence = rf"node {node.id} gives up its leaderships .* its flushes take \d{{3}} ms, against"
                until(lambda: re.search(evidence, events(healthy)), "the event has the evidence")
                # Under enough load, the slow node also drops out of the ISR.
                with pytest.raises(Refused, match=r"recently was slow|is not in sync"):
                    healthy.post(f"/admin/v1/partitions/{topic}/0/leader", to=node.id)
                assert not led_by(cluster, node)
            until(lambda: f"{topic}-{node.id - 1}" in led_by(cluster, node), f"{node} leads again", 60, pause=0.5)
            until(lambda: f"node {node.id} may lead again" in events(healthy), "the return is recorded")
        checker.verify(load)


def test_a_demotion_waits_for_the_switch_and_is_announced(topic):
    with faults.cluster(SETTINGS | {"auto_repair": False}) as cluster:
        node, healthy, _ = cluster.nodes
        create(cluster, topic)
        with faults.slow_disks(node, millis=80):
            until(lambda: "off node 1 waits: auto_repair is off" in messages(healthy, "repair_waiting"), "health says why")
            assert led_by(cluster, node)
            assert healthy.ctl("config", "set", "auto_repair=true", "--yes").returncode == 0
            until(lambda: "off node 1 starts in" in messages(healthy, "repair_scheduled"), "health counts down")
            until(lambda: not led_by(cluster, node), f"{node} leads nothing", pause=0.5)
            cluster.wait_in_sync(topic)
            with pytest.raises(Refused, match="recently was slow"):
                healthy.post(f"/admin/v1/partitions/{topic}/0/leader", to=node.id)
