"""The switch from a link's source: its rehearsal, and clients that keep running."""

import contextlib
import types

import cluster as clusters
import linking
import pytest
import transactional
import wire
from confluent_kafka import TopicPartition
from linking import SECONDS, Link, append, commit, ctl, done, producer_of, send, values
from test_link import POLICY_VIOLATION, wait_offset
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


@pytest.fixture(scope="module", params=["chronik", "kafka"])
def source(request, tmp_path_factory):
    with linking.running_source(request.param, tmp_path_factory.mktemp("source")) as running:
        yield running


def leader_epoch(address, topic):
    with wire.Connection(address) as connection:
        return connection.metadata(topic).partitions[0].epoch


def test_a_running_java_consumer_reads_every_record_once(source, topic, tmp_path):
    source.create([topic])
    for _ in range(2):
        with source.down():
            pass
        source.wait_led(topic)
        send(producer_of(source), topic, range(5))
    offsets = []

    def read_to(end):
        until(lambda: offsets.extend(record.offset for record in reader.poll()) or end - 1 in offsets, f"{end} are read", SECONDS)

    with clusters.Cluster(1, settings=clusters.UNHURRIED, first_id=9, threads=2) as cluster, transactional.Java(tmp_path) as java:
        # The consumer knows both addresses, and each time it bootstraps only one of them responds.
        cluster.nodes[0].kill()
        both = types.SimpleNamespace(bootstrap=f"{source.bootstrap},{cluster.nodes[0].address}")
        with contextlib.closing(transactional.JavaReader(java, both, topic)) as reader:
            read_to(10)
            cluster.start()
            with Link(cluster, source, topic) as link:
                link.wait_copied(topic)
                link.promote()
                assert leader_epoch(cluster.bootstrap, topic) > leader_epoch(source.bootstrap, topic)
                send(producer_of(cluster), topic, range(5))
                with source.down():
                    read_to(15)
    assert offsets == list(range(15))


def test_a_rehearsal_leaves_neither_records_nor_offsets(cluster, source, topic):
    source.create([topic])
    send(producer_of(source), topic, range(10))
    commit(source, topic, topic, 4)
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        assert "was not promoted" in cluster.answering[0].ctl("link", "reattach", link.name, topic, "--yes").stderr
        link.promote()
        send(producer_of(cluster), topic, ["rehearsal"] * 3)
        commit(cluster, topic, topic, 13)
        send(producer_of(source), topic, ["production"] * 5)
        linking.wait_finding(cluster, "link_source_written", f"{topic}-0")

        assert cluster.answering[0].ctl("link", "reattach", link.name, "--all").returncode == 2
        with source.down():
            assert cluster.answering[0].ctl("link", "reattach", link.name, "--all", "--yes").returncode != 0
        source.wait_led(topic)
        # A Kafka broker that is killed forgets a log start offset that it has not checkpointed.
        done(source.admin.delete_records([TopicPartition(topic, 0, 2)]))
        (preview,) = link("reattach", "--all", "--dry-run")["topics"]
        assert (preview["written_here"], preview["deleted_at_source"], preview["effect"]["records"]) == (3, 2, 13)

        link("reattach", topic, "--yes")
        link.wait_copied(topic)
        until(lambda: values(cluster, topic) == values(source, topic), "the copy equals the source", SECONDS)
        wait_offset(cluster, topic, topic, 4)
        with wire.Connection(cluster.leader(topic).address) as connection:
            assert connection.produce(topic, 0, wire.record_batch([b"late"])).error == POLICY_VIOLATION
        until(lambda: "link_source_written" not in linking.findings(cluster), "the finding ends", SECONDS, 0.3)
        assert link.promote()["promoted"]
        assert append(cluster.leader(topic).address, topic, wire.record_batch([b"new"])) == 15

        ctl(cluster, "topic", "undelete", topic, "--as", f"{topic}-rehearsed")
        cluster.wait_in_sync(f"{topic}-rehearsed")
        assert values(cluster, f"{topic}-rehearsed")[-1] == (12, "rehearsal")
