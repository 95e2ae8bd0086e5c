"""A background task that keeps failing is a health finding, until it succeeds again."""

import re

import checker
from cluster import Cluster
from waiting import until


def replace_by_directory(file):
    """Returns False if the node has written the file again meanwhile."""
    file.unlink(missing_ok=True)
    try:
        file.mkdir()
    except FileExistsError:
        return False
    return True


def test_a_task_that_keeps_failing_is_reported_until_it_recovers(topic):
    with Cluster(3) as cluster:
        node, other = cluster.nodes[:2]

        def failing():
            findings = other.admin("/admin/v1/health", timeout=30)["findings"]
            return [finding["objects"] for finding in findings if finding["code"] == "task_failing"]

        def metric(name, task):
            found = re.search(rf'(?m)^chronik_task_{name}{{task="{task}"}} (\d+)$', node.admin("/metrics", key=None, timeout=30))
            return int(found[1]) if found else None

        until(lambda: metric("success_age_seconds", "peer positions") is not None, "the task has succeeded")
        file = node.data / "peers.json"
        until(lambda: replace_by_directory(file), "the file cannot be written")
        checker.create(cluster, topic)
        ((found,),) = until(failing, "health reports the task", seconds=120, pause=1)
        assert found.startswith(f"node {node.id}: peer positions: ") and "peers.json" in found
        assert metric("failures_total", "peer positions") >= 3 and metric("success_age_seconds", "peer positions") >= 60
        assert metric("success_age_seconds", "controller") < 30

        file.rmdir()
        until(lambda: not failing(), "the finding ends")
        assert file.is_file()
