"""A cluster of the release keeps its archive if a mount is missing during the upgrade."""

import builds
import checker
import cluster as clusters
import pytest
import wire
from marks import runs_a_release
from node import server_binary
from test_archive import QUICK, wait_archived
from test_store_incidents import troubles, use_directories, write
from waiting import until

# The time limit includes the build of the release.
pytestmark = [runs_a_release, pytest.mark.slow, pytest.mark.kills, pytest.mark.timeout(1800)]

RELEASE = "34d55c9c"  # the last one that records no marker
TIERED = {"remote.storage.enable": "true", "local.retention.ms": "1"}


@pytest.mark.parametrize("size", [1, 3])
def test_an_upgraded_node_does_not_adopt_its_empty_mount_point(tmp_path, size):
    mount, share = tmp_path / "mount", tmp_path / "share"
    share.mkdir()
    mount.symlink_to(share)
    cluster = use_directories(clusters.Cluster(size, settings=QUICK), [mount, share, share][:size])
    for node in cluster.nodes:
        node.program = builds.build(RELEASE).server

    def is_tiered():
        with wire.Connection(cluster.leader("tiered").address) as connection:
            return connection.local_log_start("tiered", 0) > 0

    with cluster:
        load = checker.filled(cluster, checker.create(cluster, "tiered", 1, size, TIERED), 1, 9 << 20)
        until(is_tiered, "records are only in the archive", 60, 1)
        for node in cluster.nodes:
            node.stop()
            node.program = server_binary()
        mount.unlink()
        mount.mkdir()
        cluster.start()
        cause = "not this cluster's archive"
        until(lambda: cause in troubles(cluster)[0], lambda: f"node 1 rejects its store: {troubles(cluster)}", 60, 1)
        assert {folder.name for folder in mount.glob("*/*")} <= {"store", "nodes"}
        mount.rename(tmp_path / "hidden")
        mount.symlink_to(share)
        until(lambda: not any(troubles(cluster)), "node 1 archives again", pause=1)
        cluster.wait_settled()
        wait_archived(cluster, write(cluster, "later", partitions=3))
        assert checker.verify(load) > 0
