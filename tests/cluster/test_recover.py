"""A majority is lost for good: what is left is shown, and goes on only when somebody accepts the loss."""

import json

import checker
import cluster as clusters
import pytest
import queues
import s3
from cluster import until
from confluent_kafka.admin import AdminClient, NewTopic
from sessions import keep, literals, prompt, session

RECORDS = 200

pytestmark = [pytest.mark.kills, pytest.mark.timeout(300)]


def create(cluster, topic, replicas):
    """One partition on these nodes."""
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.create_topics([NewTopic(topic, 1, replica_assignment=[replicas])])[topic].result(30)


def fill(cluster, topic):
    with checker.Load(cluster, topic, 1, limit=RECORDS) as load:
        load.wait_for_more(RECORDS)
    return load


def recover(node, *arguments):
    """What `chronikctl recover` answers, and what it says to people."""
    done = node.ctl("recover", *arguments, "-o", "json")
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads(done.stdout)


def lose(cluster, *nodes):
    """The disks of these nodes are gone."""
    for node in nodes:
        if node.is_running():
            node.kill()
        cluster.nodes.remove(node)
        cluster.removed.append(node)


@session("recover")
def test_a_partition_goes_on_with_the_log_that_is_left(tmp_path):
    topic = "orders"
    with clusters.Cluster(3) as cluster:
        create(cluster, topic, [3, 2])
        load = fill(cluster, topic)
        assert recover(cluster.node(1))["partitions"] == []
        lose(cluster, cluster.node(3))
        one, two = cluster.nodes
        until(lambda: recover(one)["down"] == [3], "node 3 is down")
        assert recover(one)["partitions"] == [], "a node that is down may come back"

        (shown,) = recover(one, "--lost", 3)["partitions"]
        assert (shown["from"], int(shown["logs"][0]["end_offset"]), sorted(shown["to"])) == (2, RECORDS, [1, 2])
        assert cluster.partitions(topic)[0].leader == -1, "nothing was changed"
        refused = one.ctl("recover", "--lost", 2, "--accept-loss", "--yes")
        assert refused.returncode == 1 and "node 2 is up" in refused.stderr, refused.stderr

        with prompt(cluster, tmp_path) as terminal:
            screens = [terminal.run("chronikctl recover"), terminal.run("chronikctl recover --lost 3")]
            for answer in "ny":
                terminal.begin("chronikctl recover --lost 3 --accept-loss")
                terminal.answer("Continue? [y/N]", answer)
                screens.append(terminal.shot())
            # Which of the two is preferred to lead depends on who leads the cluster's own topics.
            keep("recover", screens, {**literals(cluster, tmp_path), "1,2": "2,1"})
        cluster.wait_settled()
        checker.verify(load)
        assert sorted(cluster.partitions(topic)[0].replicas) == [1, 2]
        fill(cluster, topic)
        assert "recovered_partitions" in {f["code"] for f in one.admin("/admin/v1/health")["findings"]}
        assert f"from node 2; records acknowledged after {RECORDS} are lost" in one.ctl("partition", "describe", f"{topic}-0").stdout


def recover_metadata(node, *arguments):
    """`chronik-server recover-metadata` on the host of a node."""
    command = [clusters.server_binary(), "recover-metadata", "--config", str(node.directory / "node.toml"), *map(str, arguments)]
    return node._run(command, 60)


def test_of_three_nodes_the_one_that_is_left_goes_on(topic):
    with clusters.Cluster(3) as cluster:
        checker.create(cluster, topic)
        load = fill(cluster, topic)
        cluster.wait_in_sync(topic)
        one, two, three = cluster.nodes
        lose(cluster, two, three)
        assert "recover-metadata" in one.ctl("recover").stderr
        assert "in use by another process" in recover_metadata(one).stderr, "the node has to be stopped first"
        one.stop()
        assert "start nodes 1, 3" in recover_metadata(one, "--lost", 2).stdout
        shown = recover_metadata(one, "--lost", "2,3")
        assert shown.returncode == 0 and "Nothing was changed" in shown.stdout, shown.stdout + shown.stderr

        done = recover_metadata(one, "--lost", "2,3", "--accept-loss")
        assert done.returncode == 0 and "Start this node" in done.stdout, done.stdout + done.stderr
        one.start()
        until(lambda: one.health() is not None, "it serves operators")
        assert {p["from"] for p in recover(one)["partitions"]} == {1}
        recover(one, "--accept-loss", "--yes")
        cluster.wait_ready(one)
        checker.verify(load)

        # The two come back to life after all.
        two.start()
        assert two.ended() == 3, two.log_tail()
        cluster.add_node()
        cluster.wait_settled()


def test_what_the_last_disk_lacks_comes_from_the_archive(topic):
    with s3.Store() as store, clusters.Cluster(3, settings=store.settings) as cluster:
        checker.create(cluster, topic)
        one, two, three = cluster.nodes
        with checker.Load(cluster, topic, 1) as load:
            load.wait_for_more(RECORDS)
            one.kill()
            load.wait_for_more(5 * RECORDS)
        archived = lambda: two.admin("/admin/v1/backup")["nodes"][1:]
        until(lambda: all(node["behind_ms"] == 0 for node in archived()), "all is archived")
        lose(cluster, two, three)
        assert recover_metadata(one, "--lost", "2,3", "--accept-loss").returncode == 0
        one.start()
        until(lambda: one.health() is not None, "it serves operators")
        found = {f"{p['topic']}-{p['partition']}": p for p in recover(one)["partitions"]}[f"{topic}-0"]
        assert int(found["logs"][0]["end_offset"]) < len(load.acknowledged[0]) <= found["archived_end"]
        recover(one, "--accept-loss", "--yes")
        cluster.wait_ready(one)
        print(f"{checker.verify(load)} records, of which node 1 had {found['logs'][0]['end_offset']}")


def test_a_recovery_stops_at_an_unreadable_archive_and_names_its_corrupt_records(topic):
    with s3.Store() as store, clusters.Cluster(3, settings=store.settings) as cluster:
        one, two, three = cluster.nodes
        create(cluster, topic, [3, 2, 1])
        queues.produce({"bootstrap.servers": one.address}, topic, ["kept"])
        checker.wait_for_equal_bounds(cluster, topic, 0)
        one.kill()
        queues.produce({"bootstrap.servers": two.address}, topic, ["only in the archive"])

        def objects():
            with store.lock:
                return {name: entry for name, entry in store.objects.items() if b"only in the archive" in entry[0]}

        until(objects, "the record is archived", 60)
        lose(cluster, two, three)
        for name, (content, *rest) in objects().items():
            store.objects[name] = (content.replace(b"only in", b"Only in"), *rest)
        assert recover_metadata(one, "--lost", "2,3", "--accept-loss").returncode == 0
        one.start()
        until(lambda: one.ctl("recover").returncode == 0, "the partition can be recovered", 90)
        with store.failing(refuses=403):
            refused = one.ctl("recover", "--accept-loss", "--yes")
            assert refused.returncode == 1 and "--without-archive" in refused.stderr, refused.stdout + refused.stderr
        done = one.ctl("recover", "--accept-loss", "--yes", "-o", "json")
        assert done.returncode == 10 and f"{topic}-0: 1 of the offsets 1 to 1 are corrupt" in done.stdout, done.stdout + done.stderr
