"""The setting `threads` decides the thread layout, whatever the number of cores."""

import pathlib

import cluster as clusters
import pytest


def thread_names(node):
    names = []
    for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm"):
        try:
            names.append(path.read_text().strip())
        except OSError:
            continue  # the thread has ended
    return names


@pytest.mark.parametrize(
    ("threads", "expected"),
    [(1, ["serving"]), (2, ["serving"]), (3, ["follower", "raft-0"]), (8, ["follower", "raft-0", "raft-1"])],
)
def test_raft_groups_have_their_own_threads_from_three_on(threads, expected):
    with clusters.Cluster(1, threads=threads) as cluster:
        names = thread_names(cluster.nodes[0])
    assert sorted({name for name in names if name.startswith(("serving", "raft-", "follower"))}) == expected
