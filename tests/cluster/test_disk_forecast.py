"""Health warns of a disk that will be full, names the cause, and allows for retention."""

import contextlib
import os
import shutil
import subprocess
import time

import applications
import cluster as clusters
import pytest
from waiting import until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.timeout(1200),
    pytest.mark.skipif(os.getuid() != 0, reason="only root can mount a small disk"),
]
# At 200 KB/s, a disk of this size lasts about three hours.
DISK_BYTES, RECORD_BYTES, PAUSE = 2 << 30, 40_000, 0.2
SETTINGS = clusters.SMALL_FILES | {"health": {"disk_low_percent": 10}}


def start_node(stack):
    cluster = clusters.Cluster(1, settings=SETTINGS)
    (node,) = cluster.nodes
    stack.callback(shutil.rmtree, cluster.directory, ignore_errors=True)
    node.data.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "none", node.data], check=True)
    stack.callback(subprocess.run, ["umount", "--lazy", node.data], check=True)
    stack.enter_context(cluster)
    return node


def append_to(_, path):
    with open(path, "ab", buffering=0) as file:
        while True:
            yield file.write(bytes(RECORD_BYTES))
            time.sleep(PAUSE)


def warning(node):
    findings = node.admin("/admin/v1/health")["findings"]
    return next((finding["message"] for finding in findings if finding["code"] == "disk_filling"), None)


def test_a_growing_topic_and_other_files_are_named_and_a_topic_with_short_retention_is_not():
    with contextlib.ExitStack() as stack:
        growing, shared, bounded = (start_node(stack) for _ in range(3))
        running = [applications.Application(append_to, {"path": shared.data / "application.log"})]
        stack.callback(applications.stop, running)
        for node, config in ((growing, {}), (bounded, {"retention.ms": str(30 * 60_000)})):
            node.post("/admin/v1/topics", topic="clicks", partitions=1, config=config)
            settings = {"bootstrap.servers": node.address, "topic": "clicks", "size": RECORD_BYTES, "pause": PAUSE}
            running.append(applications.Application(applications.producer, settings))

        def growth():
            return bounded.admin("/admin/v1/nodes")["nodes"][0].get("disk_growth_bytes_per_second")

        until(lambda: warning(growing) and warning(shared) and growth(), "the nodes have forecasts", 900, pause=5)
        assert "clicks" in warning(growing) and "files other" not in warning(growing)
        assert "files other than the node's" in warning(shared)
        assert 'chronik_health_finding{code="disk_filling"' in growing.admin("/metrics")
        assert growing.ctl("health").returncode == 10
        assert growth() > 100_000 and warning(bounded) is None
