"""Health findings in the cluster's history."""

import json

import cluster as clusters
import pytest
from cluster import until

pytestmark = [pytest.mark.kills, pytest.mark.timeout(400)]


def phases(node, code):
    events = json.loads(node.ctl("events", "--kind", "finding", "-o", "json").stdout)["events"]
    assert all(event["kind"] == "other" for event in events), "older programs know this kind"
    words = [(event["object"], event["message"].replace(":", "").split()) for event in events]
    return sorted((subject, message[2]) for subject, message in words if message[1] == code)


def test_a_finding_begins_and_ends_once_although_the_metadata_leader_changes(topic):
    with clusters.Cluster(3, settings={"health": {"disk_low_percent": 100, "disk_full_percent": 0}}) as cluster:
        assert cluster.any_node().ctl("topic", "create", topic, "--partitions", 3).returncode == 0
        cluster.wait_in_sync(topic)
        leader = cluster.metadata_leader()
        survivor = next(node for node in cluster.nodes if node is not leader)
        until(lambda: all("disk_low" in node.ctl("health", "-o", "json").stdout for node in cluster.nodes), "all have polled")
        low = [(f"node {node.id}", "began") for node in cluster.nodes]
        until(lambda: phases(survivor, "disk_low") == low, "each disk has an event", 120)
        assert "finding disk_low began" in survivor.ctl("why", "node", 2, "-o", "wide").stdout

        leader.kill()
        code, expected = "under_replicated_partitions", [("cluster", "began"), ("cluster", "ended")]
        until(lambda: phases(survivor, code) == expected[:1], "the new leader records the finding", 120)
        for command in (f"partition describe {topic}-0", f"raft describe {topic}-0", "raft list"):
            until(lambda command=command: "node down" in survivor.ctl(*command.split()).stdout, f"{command} marks the replica")
        cluster.start()
        until(lambda: phases(survivor, code) == expected, lambda: f"the finding ends: {phases(survivor, code)}", 120)
        for node in cluster.nodes:
            assert [phase for subject, phase in phases(node, "disk_low") if subject == f"node {survivor.id}"] == ["began"]
