"""Kafka Streams counts exactly once while nodes are killed and cut off, and has its tables again when all that it had on its disk is gone."""

import shutil

import checker
import hosts
import linking
import pytest
import transactional
from waiting import until
from word_count import PARTITIONS, SECONDS, WordCount, Words

pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.kills, pytest.mark.timeout(600)]


@pytest.fixture
def cluster():
    with hosts.cluster() as running:
        yield running


@pytest.fixture
def reader(cluster, topic):
    for name in ("lines", "counts"):
        checker.create(cluster, f"{topic}-{name}", PARTITIONS, 3)
    with transactional.Reader(cluster, f"{topic}-counts", PARTITIONS) as reading:
        yield reading


@pytest.mark.parametrize("protocol", ["classic", "streams"])
def test_each_word_counts_once_though_nodes_die_and_the_application_loses_its_disk(cluster, topic, reader, tmp_path, protocol):
    with WordCount(tmp_path, cluster, topic, f"group.protocol={protocol}") as application:
        words = Words(cluster, topic, reader, [application])
        application.start()
        words.go_on()
        transactional.fail_each_node(cluster, f"{topic}-counts", words.go_on)
        words.finish()
        shutil.rmtree(application.data)
        application.start()
        words.go_on()
        words.finish()


def test_a_streams_group_counts_exactly_though_its_instances_and_its_coordinator_die(cluster, topic, reader, tmp_path):
    settings = ["streams.num.standby.replicas=1", "streams.session.timeout.ms=10000", "streams.heartbeat.interval.ms=500"]
    linking.ctl(cluster, "group", "alter", topic, *(f"--set={setting}" for setting in settings))

    def describe():
        return linking.ctl(cluster, "group", "describe", topic)

    def is_stable():
        words.write()
        group = describe()
        tasks = [(len(member["active"]), len(member["standby"])) for member in group["streams"]["members"]]
        return group["state"] == "Stable" and tasks == [(2, 1)] * 2

    # The transaction of a killed instance holds back its successor until it times out.
    own = ["group.protocol=streams", "transaction.timeout.ms=20000"]
    with WordCount(tmp_path, cluster, topic, *own) as first, WordCount(tmp_path, cluster, topic, *own, number=2) as second:
        words = Words(cluster, topic, reader, [first, second])
        first.start()
        second.start()
        words.go_on()
        for victim, with_coordinator in ((first, False), (second, True), (None, True), (first, True)):
            until(is_stable, lambda: f"both instances have tasks and standbys: {describe()}", SECONDS)
            coordinator = cluster.node(describe()["coordinator"])
            words.go_on()
            for process in filter(None, [victim, with_coordinator and coordinator]):
                process.kill()
            words.go_on()
            cluster.start()
            cluster.wait_in_sync(f"{topic}-counts")
            if victim:
                victim.start()
        until(is_stable, lambda: f"both instances have tasks and standbys: {describe()}", SECONDS)
        words.finish()
