"""A full disk ends nothing: records are refused, all else goes on, and they are taken again once there is room."""

import contextlib
import os
import shutil
import subprocess

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from confluent_kafka.admin import AdminClient
from marks import fails_writes

MIB = 1 << 20
DISK = 128 * MIB
SMALL = clusters.merged(
    clusters.SMALL_FILES,
    clusters.UNHURRIED,
    {"broker": {"replica_lag_time_max_ms": 2000}, "leader_rebalance_after_ms": 500, "health": {"disk_full_percent": 0}},
)

pytestmark = [fails_writes, pytest.mark.kills, pytest.mark.skipif(os.getuid() != 0, reason="only root can mount a small disk")]


@contextlib.contextmanager
def small_disks(*settings):
    """Three nodes, each with its data on a file system of its own."""
    running = clusters.Cluster(3, settings=clusters.merged(SMALL, *settings))
    with contextlib.ExitStack() as undone:
        undone.callback(shutil.rmtree, running.directory, ignore_errors=True)
        for node in running.nodes:
            node.data.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK}", "none", node.data], check=True)
            undone.callback(subprocess.run, ["umount", "--lazy", node.data], check=True)
        yield undone.enter_context(running)


@contextlib.contextmanager
def others_fill(*nodes):
    """Something else takes all that is free on the disks of these nodes, until the end."""
    for node in nodes:
        with open(node.data / "foreign", "wb", buffering=0) as file, contextlib.suppress(OSError):
            for size in (MIB, 4096):
                with contextlib.suppress(OSError):
                    while file.write(bytes(size)):
                        pass
    yield
    for node in nodes:
        (node.data / "foreign").unlink()


def refusing(cluster):
    """The nodes that take no records, as health tells."""
    findings = cluster.request("/admin/v1/health")["findings"]
    return [name for finding in findings if finding["code"] == "records_refused" for name in finding["objects"]]


def unanswered(load):
    return sum(load.sent) - sum(map(len, load.acknowledged))


def delete(cluster, topic):
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.delete_topics([topic])[topic].result(60)


def test_three_full_disks_refuse_records_and_take_them_again_once_a_topic_is_deleted():
    with small_disks() as cluster:
        checker.create(cluster, "doomed")
        checker.create(cluster, "kept", partitions=3)
        checker.filled(cluster, "doomed", 1, 40 * MIB)
        with checker.Load(cluster, "kept", 3, 2000, 20_000, **{"queue.buffering.max.kbytes": 4096}) as load:
            # With two of three disks full, no partition takes records.
            until(lambda: len(refusing(cluster)) > 1, lambda: f"a majority refuses records: {refusing(cluster)}", 60)
            until(lambda: unanswered(load) > 100, "records wait for room")
            load.limit = 0
            metrics = [node.admin("/metrics", key=None) for node in cluster.nodes]
            assert sum("chronik_records_refused 1" in text for text in metrics) > 1
            with others_fill(*cluster.nodes):
                crashed, stopped, _ = cluster.nodes
                crashed.kill()
                cluster.start()
                assert stopped.stop() == 0
                cluster.start()
                with wire.Connection(cluster.leader("doomed").address) as connection:
                    assert connection.fetch("doomed", 0, 0).records, "records are still served"
                assert unanswered(load) > 100, "nothing was taken meanwhile"
                delete(cluster, "doomed")
            until(lambda: not refusing(cluster), lambda: f"none refuses records: {refusing(cluster)}", 60)
        checker.verify(load)


def test_a_node_with_a_full_disk_hands_over_and_follows_again_once_there_is_room():
    with small_disks() as cluster:
        checker.create(cluster, "kept", partitions=3)
        full = cluster.node(cluster.partitions("kept")[0].replicas[0])  # the preferred leader, to which leadership returns
        until(lambda: cluster.leader("kept", 0) is full, f"{full} leads")
        with checker.Load(cluster, "kept", 3, 500, 5000) as load:
            load.wait_for_every_partition()
            with others_fill(full):
                others = {node.id for node in cluster.others(full)}

                def stands_by():
                    partitions = cluster.partitions("kept").values()
                    return partitions and all({p.leader, *p.isr} == others for p in partitions)

                until(stands_by, lambda: f"{full} neither leads nor counts: {cluster.partitions('kept')}")
                load.wait_for_every_partition()
                assert refusing(cluster) == [f"node {full.id}"]
            until(lambda: cluster.partitions("kept")[0].leader == full.id, f"{full} leads again")
            load.wait_for_every_partition()
        checker.verify(load)
