"""A node that has lost acknowledged writes does not vote until it is rebuilt, and keeps what it has until then."""

import shutil

import checker
import cluster as clusters
import pytest
import wire
from cluster import until
from marks import damages_files
from test_recover import RECORDS, create, fill, recover, recover_metadata

pytestmark = [damages_files, pytest.mark.kills, pytest.mark.timeout(300)]

REFUSAL = "this node has lost acknowledged writes"


def wal_files(node):
    return sorted((node.directory / "data" / "wal").glob("*.wal"))


def begin_file(cluster, node):
    node.stop()
    node.start()
    cluster.wait_settled()


def append(cluster, topic, values):
    def is_acknowledged(value):
        leader = cluster.leader(topic)
        if not leader.is_running():
            return False
        with wire.Connection(leader.address) as connection:
            return connection.produce(topic, 0, wire.record_batch([value])).error == 0

    for value in values:
        until(lambda value=value: is_acknowledged(value), "a record is acknowledged")


def assert_every_replica_has(cluster, topic, value):
    cluster.wait_ready(*cluster.nodes)
    cluster.wait_settled()
    for node in cluster.nodes:
        until(lambda node=node: value in log_of(node, topic), f"{node} serves the record")


def log_of(node, topic):
    try:
        return wire.read_log(node.address, topic, 0, checker.bounds_at(node, topic, 0)[1])
    except wire.KafkaError:  # the replica is being replaced
        return b""


def test_a_node_without_its_newest_file_forms_no_majority_with_a_lagging_one(topic):
    with clusters.Cluster(3) as cluster:
        witness, victim, lagging = cluster.nodes
        create(cluster, topic, [1, 2, 3])
        begin_file(cluster, victim)
        lagging.stop()
        append(cluster, topic, [b"on two disks"])
        victim.kill()
        witness.kill()
        wal_files(victim)[-1].unlink()

        victim.start()
        lagging.start()
        until(lambda: victim.says(REFUSAL), "the node reports the loss")
        assert not victim.is_ready() and not lagging.is_ready()
        witness.start()
        assert_every_replica_has(cluster, topic, b"on two disks")


def test_a_node_that_is_restored_from_a_snapshot_is_rebuilt(topic, tmp_path):
    with clusters.Cluster(3) as cluster:
        witness, victim, lagging = cluster.nodes
        data = victim.directory / "data"
        create(cluster, topic, [1, 2, 3])
        victim.stop()
        shutil.copytree(data, tmp_path / "snapshot")
        victim.start()
        cluster.wait_settled()
        lagging.stop()
        append(cluster, topic, [b"after the snapshot"])
        victim.kill()
        # The witness remembers the victim's position across its own restart.
        witness.stop()
        shutil.rmtree(data)
        shutil.copytree(tmp_path / "snapshot", data)

        witness.start()
        victim.start()
        until(lambda: victim.says("restored from a snapshot"), "the node reports the loss")
        lagging.start()
        assert_every_replica_has(cluster, topic, b"after the snapshot")


def test_the_only_copy_is_kept_for_recover(topic):
    with clusters.Cluster(3) as cluster:
        one, victim, _ = cluster.nodes
        create(cluster, topic, [victim.id])
        load = fill(cluster, topic)
        begin_file(cluster, victim)
        victim.kill()
        wal_files(victim)[-1].unlink()
        victim.start()

        def findings():
            return {it["code"]: it["message"] for it in one.admin("/admin/v1/health")["findings"]}

        until(lambda: "`recover`" in findings().get("damaged_replicas", ""), lambda: f"health names recover: {findings()}")
        until(lambda: [it["from"] for it in recover(one)["partitions"]] == [victim.id], "recover offers the kept log")
        assert cluster.partitions(topic)[0].leader == -1, "the loss must be accepted first"
        recover(one, "--accept-loss", "--yes")
        cluster.wait_settled()
        checker.verify(load)
        assert checker.bounds_at(victim, topic, 0) == (0, RECORDS)


def test_a_single_node_continues_once_the_loss_is_accepted(topic):
    with clusters.Cluster(1) as cluster:
        (node,) = cluster.nodes
        create(cluster, topic, [node.id])
        load = fill(cluster, topic)
        begin_file(cluster, node)
        node.kill()
        wal_files(node)[-1].unlink()
        for _ in range(2):
            node.start()
            assert node.ended() == 1 and "recover-metadata" in node.log_tail(3), node.log_tail()

        assert "Nothing was changed" in recover_metadata(node).stdout
        done = recover_metadata(node, "--accept-loss")
        assert done.returncode == 0, done.stdout + done.stderr
        node.start()
        until(lambda: node.health() is not None, "the node serves operators")
        until(lambda: {it["from"] for it in recover(node)["partitions"]} == {node.id}, "recover offers the kept logs")
        recover(node, "--accept-loss", "--yes")
        cluster.wait_ready(node)
        checker.verify(load)
