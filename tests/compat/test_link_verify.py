"""The released chronikctl calls no incomplete copy equal."""

import builds
import cluster as clusters
import linking
import pytest
from confluent_kafka.admin import NewPartitions
from linking import Link, done, producer_of, send
from marks import runs_a_release

# The time limit includes the build of the release.
pytestmark = [runs_a_release, pytest.mark.slow, pytest.mark.timeout(1800)]

RELEASE = "34d55c9c"  # the last one whose verdict ignores the records that are not copied


def test_the_released_chronikctl_fails_unless_all_records_were_compared(tmp_path):
    def assert_unknown(cause):
        finished = node.ctl("link", "verify")
        assert (finished.returncode, finished.stdout) == (1, "") and cause in " ".join(finished.stderr.split()), finished

    with linking.running_source("chronik", tmp_path) as source, clusters.Cluster(1, settings=clusters.UNHURRIED) as cluster:
        node = cluster.nodes[0]
        source.create(["orders"], 2)
        send(producer_of(source), "orders", range(10))
        with Link(cluster, source, "orders") as link:
            node.ctl_program = builds.build(RELEASE).ctl
            link.wait_copied("orders", 2)
            assert link("verify")["equal"]
            link("pause")
            send(producer_of(source), "orders", range(5), partition=1)
            assert_unknown("orders-1: offsets 0 to 4 are not copied")
            assert node.post("/admin/v1/topics/orders/verify-link", partition=1)["partition"] == 1, "other clients get a result"
            done(source.admin.create_partitions([NewPartitions("orders", 3)]))
            assert_unknown("the source has 3 partitions")
            with source.down():
                assert_unknown("orders-0 cannot be compared")
