"""A misspelt setting stops the start, and a node reports the other variables that it ignores."""

import json

import cluster as clusters
import pytest
from node import Node
from waiting import until

SECRET = "the-value-of-a-variable"
MISTAKES = {
    "CHRONIK_ACL_ENABLED": "acl.enabled",
    "CHRONIK_JOIN_SECRETT": "CHRONIK_JOIN_SECRET?",
    "KAFKA_LOG_RETENTION_HOURS": "CHRONIK_LOG_RETENTION_MS",
    "S3_BUCKET": "OBJECT_STORE_BACKEND",
}
HARMLESS = {
    "CHRONIK_KAFKA_PASSWORD": SECRET,
    "CHRONIK_PORT": "tcp://127.0.0.1:9092",
    "CHRONIK_SERVICE_HOST": "127.0.0.1",
    "KAFKA_OPTS": "-Xmx1g",
    "S3_PORT": "tcp://127.0.0.1:9000",
}


class Misconfigured(Node):
    def __init__(self, node_id, directory):
        super().__init__(node_id, directory)
        self.variables = {}

    def environment(self):
        return super().environment() | HARMLESS | self.variables


@pytest.mark.smoke
def test_a_misspelt_setting_stops_the_start_and_an_unknown_variable_is_named_in_the_log_and_by_doctor():
    with clusters.Cluster(2, Misconfigured, clusters.UNHURRIED, threads=2) as cluster:
        correct, mistaken = cluster.nodes
        mistaken.stop()
        mistaken.variables = dict.fromkeys(MISTAKES, SECRET)
        mistaken.start()
        assert mistaken.ended() == 2
        errors = [line for line in mistaken.log_text().splitlines() if line.startswith("error: ")]
        for (name, meant), error in zip(MISTAKES.items(), errors, strict=True):
            assert name in error and meant in error

        mistaken.variables = {"CHRONIK_COLOUR": SECRET}
        cluster.start()

        def warnings():
            checks = json.loads(correct.ctl("doctor", "-o", "json").stdout)["checks"]
            return [check for check in checks if check["check"] == "settings"]

        (check,) = until(warnings, "doctor has the report of node 2")
        assert check["outcome"] == "warn" and check["found"].startswith("node 2: ") and "CHRONIK_COLOUR" in check["found"]
        mistaken.says("WARN.*CHRONIK_COLOUR is not a setting")
        assert "is not a setting" not in correct.log_text()
        assert SECRET not in mistaken.log_text() + json.dumps(check)
