"""A node that cannot keep up with its leaders is not ready, and sends its consumers elsewhere."""

import contextlib
import json
import os
from urllib.error import HTTPError

import checker
import faults
import hosts
import messages
import pytest
import wire
from cluster import merged
from marks import fails_writes
from waiting import until

pytestmark = [
    fails_writes,
    pytest.mark.kills,
    pytest.mark.timeout(240),
    pytest.mark.skipif(os.getuid() != 0, reason="faults need root"),
]

FAULTS = {
    "full": lambda _, node: faults.full_disk(node),
    "stalled": lambda _, node: faults.stalled_disks(node),
    "wal port": lambda cluster, node: faults.cut_port("wal", [(other, node) for other in cluster.others(node)]),
    "raft port": lambda cluster, node: faults.cut_port("raft", [(other, node) for other in cluster.others(node)]),
}


def readiness(node):
    """Why the probe fails, or "ready"."""
    try:
        node.admin("/admin/ready", key=None)
    except HTTPError as error:
        return json.load(error)["detail"]
    except OSError as error:
        return str(error)
    return "ready"


def wait_for(detail, *nodes):
    until(lambda: all(detail in readiness(node) for node in nodes), lambda: f"{detail}: {list(map(readiness, nodes))}", 60)


def fetch(node, topic, offset, rack=""):
    wanted = [{"topic": topic, "partitions": [{"partition": 0, "fetch_offset": offset}]}]
    with messages.Connection(node.address) as connection:
        return connection.ask("Fetch", 11, topics=wanted, rack_id=rack)["responses"][0]["partitions"][0]


@contextlib.contextmanager
def slow_wal_port(node):
    """Limits the traffic to the node's wal port to 100 kB/s."""
    device = f"{node.network.name}o{node.id}"
    for command in (
        f"qdisc add dev {device} root handle 1: htb",
        f"class add dev {device} parent 1: classid 1:1 htb rate 800kbit",
        f"filter add dev {device} parent 1: protocol ip u32 match ip dport {node.ports['wal']} 0xffff flowid 1:1",
    ):
        hosts.run("tc", *command.split())
    yield
    hosts.run("tc", "qdisc", "del", "dev", device, "root")


@pytest.mark.parametrize("fault", ["stalled", *(pytest.param(name, marks=pytest.mark.slow) for name in list(FAULTS)[1:])])
def test_a_follower_that_gets_no_entries_is_not_ready_and_keeps_no_consumers(topic, fault):
    with faults.cluster() as cluster:
        checker.create(cluster, topic)
        follower = cluster.node(cluster.partitions(topic)[0].replicas[-1])
        healthy = cluster.others(follower)[0]
        follower.stop()
        follower.settings = merged(follower.settings, {"broker": {"rack": "near"}})
        follower.write_config(cluster.nodes)
        follower.start()
        wait_for("ready", *cluster.nodes)

        def preferred():
            leader = cluster.node(until(lambda: max(cluster.partitions(topic, ask=healthy)[0].leader, 0), "a leader"))
            return fetch(leader, topic, 0, "near")["preferred_read_replica"]

        until(lambda: preferred() == follower.id, "the leader sends consumers to the follower")
        with FAULTS[fault](cluster, follower):
            wait_for(fault, follower)
            until(lambda: preferred() == -1, "the leader keeps its consumers")
            for offset in (0, 5):
                until(lambda at=offset: fetch(follower, topic, at)["error_code"] == wire.NOT_LEADER_OR_FOLLOWER, "a redirect")
            assert [readiness(node) for node in cluster.others(follower)] == ["ready"] * 2
        wait_for("ready", follower)
        until(lambda: preferred() == follower.id, "consumers return to the follower")


def test_a_cluster_without_a_ready_node_can_be_repaired(topic):
    with faults.cluster() as cluster:
        checker.create(cluster, topic)
        with contextlib.ExitStack() as filled:
            for node in cluster.nodes:
                filled.enter_context(faults.full_disk(node))
            wait_for("full", *cluster.nodes)
            assert all(node.admin("/admin/live", key=None)["ok"] for node in cluster.nodes)
            deletion = cluster.node(1).ctl("topic", "delete", topic, "--yes")
            assert deletion.returncode == 0, deletion.stderr
        wait_for("ready", *cluster.nodes)


@pytest.mark.slow
def test_a_node_with_a_slow_disk_becomes_ready_and_stays_ready(topic):
    with faults.cluster() as cluster:
        checker.create(cluster, topic, 3)
        slow = cluster.node(3)
        with checker.Load(cluster, topic, 3, 200) as load, faults.slow_disks(slow, millis=100):
            slow.stop()
            slow.start()
            wait_for("ready", slow)
            load.wait_for_more(1500)
            assert "not ready" not in slow.log_text()


@pytest.mark.slow
@pytest.mark.parametrize(("leave", "come_back"), [("stop", "start"), ("pause", "resume")])
def test_the_isr_of_a_new_leader_does_not_make_a_node_ready(topic, leave, come_back):
    with faults.cluster() as cluster:
        checker.create(cluster, topic)
        wait_for("ready", *cluster.nodes)
        first, second, late = map(cluster.node, cluster.partitions(topic)[0].replicas)
        getattr(late, leave)()
        until(lambda: late.id not in cluster.partitions(topic, ask=first)[0].isr, "the node leaves the ISR")
        with checker.Load(cluster, topic, 1, 100, 50_000) as load:
            load.wait_for_more(400, 90)
        with slow_wal_port(late), checker.Load(cluster, topic, 1, 20) as load:
            getattr(late, come_back)()
            wait_for("catching up", late)
            first.post(f"/admin/v1/nodes/{first.id}/drain")
            until(lambda: cluster.partitions(topic, ask=second)[0].leader == second.id, "another node leads")
            for _ in range(20):
                load.wait_for_more(5)
                # The queue of the slow port can delay pings for longer than the progress timeout.
                reason = readiness(late)
                assert "catching up" in reason or "cannot reach the wal port" in reason
        wait_for("ready", late)
        assert fetch(late, topic, 0)["high_watermark"] >= 400


@pytest.mark.slow
def test_a_rolling_restart_that_waits_only_for_readiness_does_not_stall_producers(topic):
    with faults.cluster() as cluster:
        checker.create(cluster, topic, 6)
        with checker.Load(cluster, topic, 6, 500, 2000, **{"reconnect.backoff.max.ms": 500}) as load:
            load.wait_for_every_partition()
            for node in cluster.nodes * 2:
                assert node.stop() == 0
                load.wait_for_every_partition(seconds=5)
                load.wait_for_more(500)
                node.start()
                wait_for("ready", node)
        checker.verify(load)
