"""A flipped bit on one node's disk is noticed, named, never served, and spares everything else."""

import contextlib
import math
import shutil

import checker
import clients
import cluster as clusters
import pytest
import wire
from cluster import until
from faults import flip_a_bit_of
from marks import damages_files

pytestmark = [damages_files, pytest.mark.kills]

NEEDLE = b"a value that is easily found in a file"


def health(node):
    """(status, body) of GET /admin/health, once the node answers."""
    return until(node.health, f"node {node.id} answers")


def damage(cluster, victim, topic, partition):
    """Flips a bit of a record that the victim holds, while it is down; names the file."""
    with wire.Connection(cluster.node(cluster.partitions(topic)[partition].leader).address) as leader:
        for value in (NEEDLE, b"another", b"and another"):
            assert leader.produce(topic, partition, wire.record_batch([value])).error == 0
    until(lambda: checker.bounds_at(victim, topic, partition) == (0, 3), "the victim has everything")
    victim.kill()
    path, _ = flip_a_bit_of(victim, NEEDLE)
    victim.start()
    return path


def test_a_flipped_bit_is_noticed_named_and_never_served(fresh_cluster, topic):
    """Of a partition without other replicas, so that nobody can mend it."""
    alone, shared = f"{topic}-alone", f"{topic}-shared"
    clients.CONFLUENT.run(fresh_cluster, "create", topic=alone, partitions=1, replication=1)
    clients.CONFLUENT.run(fresh_cluster, "create", topic=shared, partitions=1, replication=3)
    fresh_cluster.wait_in_sync(shared)
    with wire.Connection(fresh_cluster.node(fresh_cluster.partitions(shared)[0].leader).address) as leader:
        assert leader.produce(shared, 0, wire.record_batch([b"sound"])).error == 0
    (victim,) = fresh_cluster.replicas(alone, 0)
    path = damage(fresh_cluster, victim, alone, 0)

    until(lambda: "damaged_replicas" in str(health(victim)[1]), "the damage is reported")
    assert health(victim)[0] == 503
    assert path.name in victim.log.read_text(), "the log names the damaged file"
    with wire.Connection(victim.address) as connection:
        fetched = connection.fetch(alone, 0, 0)
    assert fetched.error != 0 and not fetched.records, "nothing of the damaged replica is served"

    def sound_end():
        with wire.Connection(victim.address) as connection:
            return connection.fetch(shared, 0, 0).high_watermark

    until(lambda: sound_end() == 1, "another partition is served by the same node, with all that was committed")
    assert b"sound" in wire.read_log(victim.address, shared, 0, 1)
    assert "damaged_replicas" in str(health(victim)[1]), "a log that may be the only copy is kept"


@pytest.mark.smoke
def test_a_damaged_replica_is_made_again_from_the_others(fresh_cluster, topic):
    clients.CONFLUENT.run(fresh_cluster, "create", topic=topic, partitions=1, replication=3)
    fresh_cluster.wait_in_sync(topic)
    leader = fresh_cluster.node(fresh_cluster.partitions(topic)[0].leader)
    victim = fresh_cluster.others(leader)[0]
    path = damage(fresh_cluster, victim, topic, 0)

    until(lambda: path.name in victim.log.read_text(), "the log names the damaged file")
    with wire.Connection(leader.address) as connection:
        assert connection.produce(topic, 0, wire.record_batch([b"more"])).error == 0
    until(lambda: health(victim)[0] == 200, "the replica is sound again")
    fresh_cluster.wait_moved(topic, 0, [node.id for node in fresh_cluster.replicas(topic, 0)])
    until(lambda: checker.bounds_at(victim, topic, 0) == (0, 4), "it has everything")
    assert wire.read_log(victim.address, topic, 0, 4) == wire.read_log(leader.address, topic, 0, 4)
    assert NEEDLE in wire.read_log(victim.address, topic, 0, 4)

    victim.kill()
    victim.start()
    until(lambda: health(victim)[0] == 200 and checker.bounds_at(victim, topic, 0) == (0, 4), "so it is after a restart")


def test_a_node_that_lost_its_wal_does_not_come_back_as_if_nothing_had_happened(fresh_cluster, topic):
    """Votes and acknowledgements that it gave are forgotten, so it comes back as another replica. If the manifest is gone
    too, the WAL's volume may not be mounted, and the node does not start."""
    clients.CONFLUENT.run(fresh_cluster, "create", topic=topic, partitions=1, replication=3)
    fresh_cluster.wait_in_sync(topic)
    victim = fresh_cluster.nodes[2]
    victim.kill()
    for path in (victim.directory / "data").rglob("*.wal"):
        path.unlink()
    victim.start()
    until(lambda: victim.says("the cluster has renewed this node"), "the node gets a new incarnation")
    fresh_cluster.wait_settled()

    victim.kill()
    shutil.rmtree(victim.directory / "data" / "wal")
    victim.start()
    assert victim.ended(20) == 1
    assert "is empty" in victim.log_tail(3)


# While the node runs

RECORD_BYTES = 50_000
OLD = 750  # a node keeps the last 670 of so many records in memory
DAMAGED = 30


@pytest.fixture(scope="module")
def small_files():
    """Three nodes that all of these tests leave alive and healthy. Who leads stays the leader, however busy it is, and only
    reads find damage."""
    still = {"leader_load_check_interval_ms": 0, "scrub_interval_ms": 0, "leader_cache_bytes": 0}
    with clusters.Cluster(3, settings=clusters.merged(clusters.SMALL_FILES, clusters.UNHURRIED, still)) as running:
        yield running


@contextlib.contextmanager
def load_with_damage(cluster, topic, replicas):
    """Somebody writes to a partition, of whose old records one is damaged on the leader's disk: (load, leader, file)."""
    checker.create(cluster, topic, replication=len(replicas))
    cluster.move(topic, 0, replicas)
    cluster.wait_moved(topic, 0, replicas)
    first = cluster.node(replicas[0])
    if cluster.leader(topic) is not first:
        done = first.ctl("partition", "transfer-leader", f"{topic}-0", "--to", first.id, "--yes")
        assert done.returncode == 0, done.stderr
    until(lambda: cluster.leader(topic) is first, f"{first} leads")
    with checker.Load(cluster, topic, 1, 10_000, RECORD_BYTES, limit=OLD) as load:
        load.wait_for_more(OLD, checker.FLUSH_SECONDS)
        leader = cluster.leader(topic)
        path, _ = flip_a_bit_of(leader, f"0:{DAMAGED}:x".encode())
        load.interval, load.limit = 0.05, math.inf
        yield load, leader, path


def fetch_damaged(node, topic):
    with wire.Connection(node.address) as connection:
        return connection.fetch(topic, 0, DAMAGED)


def test_a_damaged_record_of_the_only_replica_is_all_that_is_missing(small_files, topic):
    with load_with_damage(small_files, topic, [1]) as (load, node, path):
        load.wait_for_more(10)
        fetched = fetch_damaged(node, topic)
        assert fetched.error != 0 and not fetched.records
        status, body = health(node)
        assert status == 503 and "damaged_replicas" in str(body), "it is told at once"
        assert path.name in node.log.read_text(), "the log names the damaged file"
        load.wait_for_every_partition()
    with wire.Connection(node.address) as connection:
        for offset in (0, OLD, load.acknowledged[0][-1][1]):
            assert connection.fetch(topic, 0, offset).records, f"the record at {offset} is served"
    assert health(node)[0] == 503, "a log that is the only copy is kept"
    clients.CONFLUENT.run(small_files, "delete", topic=topic)
    until(lambda: health(node)[0] == 200, "the damage is gone with the topic")


@pytest.mark.slow
def test_a_partition_moves_away_from_a_damaged_leader(small_files, topic):
    """What the new replica needs, the leader cannot read: it comes from the other one. Of two, neither can be spared before."""
    with load_with_damage(small_files, topic, [1, 2]) as (load, leader, _):
        small_files.move(topic, 0, [3, 2])
        load.wait_for_every_partition()
        small_files.wait_moved(topic, 0, [3, 2])
        load.wait_for_every_partition()
    checker.verify(load)
    until(lambda: health(leader)[0] == 200, "the damage is gone with the replica")


@pytest.mark.slow
def test_consumers_get_a_damaged_record_from_the_next_leader(small_files, topic):
    with load_with_damage(small_files, topic, [1, 2, 3]) as (load, leader, _):
        assert fetch_damaged(leader, topic).error != 0
        log = checker.read_all(small_files, topic, 0, OLD)
        assert [checker.parse(value, RECORD_BYTES) for _, value in log[:OLD]] == [(0, n) for n in range(OLD)]
        load.wait_for_every_partition()
        assert leader.says("a new replica takes the place of the damaged one")
        until(lambda: health(leader)[0] == 200, "the replica was made again")
        small_files.wait_moved(topic, 0, [1, 2, 3])
    checker.verify(load)


def test_a_corrupt_metadata_entry_that_is_found_while_it_is_applied_names_the_remedy(topic):
    with clusters.Cluster(1) as alone:
        (node,) = alone.nodes
        checker.create(alone, topic, replication=1)
        # This start seals the file. The next one reads only its footer, and so quarantines nothing.
        node.kill()
        node.start()
        alone.wait_in_sync(topic)
        node.kill()
        flip_a_bit_of(node, topic.encode())
        node.start()
        assert node.ended() == 1
        assert "start with empty directories" in node.log_tail(3), node.log_tail()
