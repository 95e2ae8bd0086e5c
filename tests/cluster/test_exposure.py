"""A link does not turn protected topics into open ones. The broker's unit tests cover restores and standbys."""

import checker
import cluster as clusters
import linking
import pytest
import queues
from linking import SECONDS, ctl
from waiting import until


@pytest.mark.smoke
def test_a_link_copies_protected_topics_into_an_open_cluster_only_if_that_is_accepted():
    def topics():
        return here.nodes[0].ctl("topic", "list", "-o", "name").stdout.split()

    def assert_rejected(*arguments):
        done = here.nodes[0].ctl("link", *arguments)
        error = " ".join(done.stderr.split())
        assert done.returncode == 1 and "cluster: pay" in error and "--accept-exposure" in error, error

    protected = clusters.UNHURRIED | linking.WITH_ACLS
    with clusters.Cluster(1, settings=protected) as source, clusters.Cluster(1, settings=clusters.UNHURRIED) as here:
        checker.create(source, "pay", 1, 1)
        assert_rejected("create", "old", "--bootstrap", source.bootstrap)
        ctl(here, "link", "create", "old", "--bootstrap", source.bootstrap, "--topics", "later")
        assert_rejected("alter", "old", "--topics", "*")

        checker.create(source, "later", 1, 1)
        until(lambda: "--accept-exposure" in str(ctl(here, "link", "describe", "old", codes=(0, 10))), "it is reported", SECONDS)
        assert "later" not in topics()
        ctl(here, "link", "alter", "old", *linking.ACCEPT_EXPOSURE)
        until(lambda: "later" in topics(), "the topic is copied", SECONDS)


def test_a_link_between_equally_protected_clusters_needs_no_acceptance():
    protected = clusters.UNHURRIED | linking.WITH_ACLS
    with clusters.Cluster(1, settings=protected) as source, clusters.Cluster(1, settings=protected) as here:
        checker.create(source, "pay", 1, 1)
        assert ctl(here, "link", "create", "old", "--bootstrap", source.bootstrap)["topics"] == ["pay"]
        until(lambda: "pay" in here.nodes[0].ctl("topic", "list", "-o", "name").stdout.split(), "it is copied", SECONDS)


def test_a_link_stops_copying_a_topic_that_is_protected_later_until_that_is_accepted():
    def everyone_reads(verb, topic):
        ctl(source, "acl", verb, "--principal", "User:*", "--operation", "read", "--topic", topic, "--yes")

    def produce(topic):
        queues.produce({"bootstrap.servers": source.bootstrap}, topic, ["value"])

    def wait_copied(topic, records):
        until(lambda: topic in here.nodes[0].ctl("topic", "list", "-o", "name").stdout.split(), f"{topic} exists", SECONDS)
        until(lambda: len(linking.values(here, topic)) == records, f"{topic} has {records} records", SECONDS)

    protected = clusters.UNHURRIED | linking.WITH_ACLS
    with clusters.Cluster(1, settings=protected) as source, clusters.Cluster(1, settings=clusters.UNHURRIED) as here:
        for topic in ("pay", "news"):
            checker.create(source, topic, 1, 1)
            everyone_reads("create", topic)
        produce("pay")
        ctl(here, "link", "create", "old", "--bootstrap", source.bootstrap, "--no-acls")
        wait_copied("pay", 1)

        everyone_reads("delete", "pay")
        assert "--accept-exposure" in linking.wait_finding(here, "link_stopped", "pay-0")["message"]
        produce("pay")
        produce("news")
        wait_copied("news", 1)
        assert len(linking.values(here, "pay")) == 1

        ctl(here, "link", "alter", "old", *linking.ACCEPT_EXPOSURE)
        wait_copied("pay", 2)
        assert "link_stopped" not in linking.findings(here)
