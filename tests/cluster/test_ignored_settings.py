"""A node reports the variables that it ignores."""

import json

import cluster as clusters
import pytest
from node import Node
from waiting import until

SECRET = "the-value-of-a-variable"
MISTAKES = {
    "CHRONIK_ACL_ENABLED": ("true", "acl.enabled"),
    "CHRONIK_JOIN_SECRETT": (SECRET, "CHRONIK_JOIN_SECRET?"),
}
HARMLESS = {
    "CHRONIK_KAFKA_PASSWORD": SECRET,
    "CHRONIK_PORT": "tcp://127.0.0.1:9092",
    "CHRONIK_SERVICE_HOST": "127.0.0.1",
}


class Misconfigured(Node):
    """Only node 2 has the mistakes."""

    def environment(self):
        mistakes = {name: value for name, (value, _) in MISTAKES.items() if self.id == 2}
        return super().environment() | HARMLESS | mistakes


@pytest.mark.smoke
def test_an_unknown_variable_is_named_in_the_log_and_by_doctor_and_is_not_applied():
    with clusters.Cluster(2, Misconfigured, clusters.UNHURRIED, threads=2) as cluster:
        correct, mistaken = cluster.nodes

        def warnings():
            checks = json.loads(correct.ctl("doctor", "-o", "json").stdout)["checks"]
            return [check for check in checks if check["check"] == "settings"]

        checks = until(warnings, "doctor has the report of node 2")
        lines = [line for line in mistaken.log_text().splitlines() if "is not a setting" in line]
        for (name, (_, meant)), check, line in zip(MISTAKES.items(), checks, lines, strict=True):
            assert check["outcome"] == "warn" and check["found"].startswith("node 2: ")
            assert "WARN" in line
            assert all(name in text and meant in text for text in (check["found"], line))
        assert "is not a setting" not in correct.log_text()
        assert SECRET not in mistaken.log_text() + json.dumps(checks)
        entries = mistaken.admin("/admin/v1/nodes/2/config")["entries"]
        assert [entry["value"] for entry in entries if entry["name"] == "acl.enabled"] == ["false"]
