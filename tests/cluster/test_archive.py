"""What is written is in an object store within seconds, and comes back from there, record by record."""

import contextlib
import datetime
import json

import checker
import cluster as clusters
import pytest
import s3
from cluster import until
from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient
from sessions import keep, literals, prompt, session
from transactional import answer

QUICK = clusters.merged(clusters.UNHURRIED, {"retention_check_interval_ms": 500})

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


@pytest.fixture
def store():
    with s3.Store() as running:
        yield running


@contextlib.contextmanager
def archived_in(store, size=3):
    """A cluster that is archived there."""
    with clusters.Cluster(size, settings=clusters.merged(QUICK, store.settings)) as running:
        yield running


def backup(cluster):
    finished = cluster.nodes[0].ctl("backup", "status", "-o", "json")
    assert finished.returncode in (0, 10), finished.stderr
    return json.loads(finished.stdout)


def wait_archived(cluster, load, groups=0):
    """Until all records of a load are in the store, and the offsets of so many groups."""
    wanted = sum(map(len, load.acknowledged)), groups

    def there():
        plan = json.loads(cluster.nodes[0].ctl("restore", load.topic, "--as", "other", "--dry-run", "-o", "json").stdout or "{}")
        return [(topic["records"], plan["groups"]) for topic in plan.get("topics", [])]

    until(lambda: there() == [wanted], lambda: f"{wanted} are in the archive, and not {there()}")


def restore(cluster, *arguments):
    """What `chronikctl restore` says, once all records are there."""
    finished = cluster.nodes[0].ctl("restore", *arguments, "-o", "json")
    assert finished.returncode == 0, finished.stderr
    findings = lambda: {finding["code"] for finding in cluster.nodes[0].admin("/admin/v1/health")["findings"]}
    until(lambda: "restoring" not in findings(), "all records are there", 60)
    return json.loads(finished.stdout)


def committed(cluster, group, topic, partitions, offsets=None):
    """The offsets that a group has committed, after these were."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    if offsets:
        consumer.commit(offsets=[TopicPartition(topic, *at) for at in enumerate(offsets)], asynchronous=False)
    wanted = [TopicPartition(topic, partition) for partition in range(partitions)]
    found = answer(lambda: consumer.committed(wanted, 30), "the coordinator returns the offsets")
    consumer.close()
    return [at.offset for at in found]


@pytest.mark.smoke
def test_a_cluster_that_is_lost_comes_back_on_new_machines(store, topic):
    with archived_in(store) as lost:
        checker.create(lost, topic, 3)
        with checker.Load(lost, topic, 3) as load:
            load.wait_for_more(3000)
        offsets = committed(lost, "billing", topic, 3, [700, 5, 0])
        lost.nodes[0].post("/admin/v1/users", name="alice", password="correct-horse")
        wait_archived(lost, load, 1)
        until(lambda: any("/settings/" in name and b"alice" in store.objects[name][0] for name in [*store.objects]), "alice is there")
        for node in lost.nodes:
            node.kill()
    with archived_in(store) as found:
        told = restore(found, "--all")
        assert [(entry["topic"], entry["missing"]) for entry in told["topics"]] == [(topic, 0)], told
        assert (told["groups"], told["users"]) == (1, 1)
        load.cluster = found
        print(f"{checker.verify(load)} records are where they were")
        assert committed(found, "billing", topic, 3) == offsets
        assert "alice" in str(found.nodes[0].admin("/admin/v1/users"))


@pytest.mark.slow
def test_nobody_notices_a_store_that_fails_and_nothing_is_deleted_that_is_not_there(store, topic):
    with archived_in(store) as cluster:
        checker.create(cluster, topic, 3, config={"retention.ms": 1})
        with checker.Load(cluster, topic, 3) as load:
            for fault in ({"refuses": 503}, {"refuses": 403}, {"cuts_uploads": True}):
                uploads = store.uploads
                with store.failing(**fault):
                    with load.phase(str(fault)):
                        until(lambda: any(node["trouble"] for node in backup(cluster)["nodes"]), "the trouble is told")
                        assert cluster.nodes[0].ctl("backup", "status").returncode == 10
                        until(lambda: any("chronik_archive_failing 1" in node.admin("/metrics") for node in cluster.nodes), "a metric")
                until(lambda: store.uploads > uploads, "it goes on by itself")
        wait_archived(cluster, load)
        print(f"{checker.verify(load)} records")


@pytest.mark.slow
@session("backup status", "backup list", "backup verify", "restore")
def test_a_topic_comes_back_beside_the_living_one_as_it_was_at_a_time(store, tmp_path):
    with archived_in(store, 1) as cluster:
        checker.create(cluster, "orders", 1, 1)
        with checker.Load(cluster, "orders", 1, limit=500) as load:
            load.wait_for_more(500)
            wait_archived(cluster, load)
            moment = datetime.datetime.now(datetime.UTC).isoformat()
            load.limit = 700
            load.wait_for_more(200)
        offset = committed(cluster, "billing", "orders", 1, [300])
        wait_archived(cluster, load, 1)
        until(lambda: backup(cluster)["behind_ms"] == 0, "that is known")
        with prompt(cluster, tmp_path) as terminal:
            known = {**literals(cluster, tmp_path), cluster.nodes[0].identity()["cluster_id"]: "<id>"}
            keep("backup status", [terminal.run("chronikctl backup status")], known)
            keep("backup list", [terminal.run("chronikctl backup list")], known)
            keep("backup verify", [terminal.run("chronikctl backup verify orders")], known)
            lines = ("orders --as orders-copy --dry-run", "orders", "ordres", "--all")
            keep("restore", [terminal.run(f"chronikctl restore {line}") for line in lines], known)
        verified = json.loads(cluster.nodes[0].ctl("backup", "verify", "orders", "-o", "json").stdout)
        assert [(entry["topic"], entry["missing"]) for entry in verified["topics"]] == [("orders", 0)]
        assert restore(cluster, "orders", "--as", "now")["topics"][0]["records"] == 700
        assert restore(cluster, "orders", "--as", "then", "--at", moment)["topics"][0]["records"] == 500
        assert committed(cluster, "billing", "now", 1) == offset
        load.topic = "now"
        assert checker.verify(load) == 700
        load.topic, load.acknowledged = "then", [load.acknowledged[0][:500]]
        assert checker.verify(load) == 500


def ends(cluster, topic, partitions):
    """Where each partition ends, as consumers see it; -1 while there is none."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "ends"})
    try:
        return [consumer.get_watermark_offsets(TopicPartition(topic, partition), 10)[1] for partition in range(partitions)]
    except KafkaException:
        return [-1]
    finally:
        consumer.close()


@pytest.mark.slow
@session("promote")
def test_a_standby_goes_on_when_the_other_region_is_lost(store, topic, tmp_path):
    with archived_in(store) as lost, archived_in(store) as standby:
        node = standby.nodes[0]
        checker.create(lost, topic, 3)
        with checker.Load(lost, topic, 3) as load:
            load.wait_for_more(1000)
            until(lambda: node.ctl("restore", "--all", "--follow", "--yes").returncode == 0, "the standby follows", 60)
            load.wait_for_more(1000)
        offsets = committed(lost, "billing", topic, 3, [700, 5, 0])
        wait_archived(lost, load, 1)
        last = ends(lost, topic, 3)
        until(lambda: ends(standby, topic, 3) == last, lambda: f"the standby has what is at {last}, and not {ends(standby, topic, 3)}", 60)
        assert "this cluster is a standby" in node.ctl("topic", "trim", topic, "--before-offset", 1, "--yes").stderr
        admin = AdminClient({"bootstrap.servers": standby.bootstrap})
        (deletion,) = admin.delete_records([TopicPartition(topic, 0, 1)]).values()
        with pytest.raises(KafkaException, match="POLICY_VIOLATION"):
            deletion.result(60)
        for one in lost.nodes:
            one.kill()
        until(lambda: "chronik_standby_lag_seconds " in node.admin("/metrics"), "the standby's lag is a metric")
        assert "standby of cluster" in node.ctl("backup", "status").stdout
        with prompt(standby, tmp_path) as terminal:
            known = {**literals(standby, tmp_path), lost.nodes[0].identity()["cluster_id"]: "<id>"}
            keep("promote", [terminal.run(f"chronikctl promote{yes}") for yes in (" --yes", " --yes")], known)
        load.cluster = standby
        print(f"{checker.verify(load)} records are where they were")
        assert committed(standby, "billing", topic, 3) == offsets
        with checker.Load(standby, topic, 3) as load:
            load.wait_for_more(100)
