"""Users with the same rights send the requests of the consumer protocol to Apache Kafka and to Chronik."""

import itertools

import cluster as clusters
import decisions
import messages
import pytest
import security
from apache_kafka import ApacheKafka
from clients import TESTS
from cluster import until
from consumer_cases import DESCRIBE, GROUP, HEARTBEAT, configure, joining
from definitions import Definitions
from test_decisions import SETTINGS
from transcript import errors

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

TOPIC, SHARED = "stock-topic", "stock-group"
ON_GROUP = ["READ", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "DELETE"]
USERS = {
    f"{group}-{topic}": [f"{group} GROUP stock-*", f"{topic} TOPIC stock-*"]
    for group, topic in itertools.product(ON_GROUP, ["DESCRIBE", "DESCRIBE_CONFIGS"])
}


def decide(address, login):
    """The error codes and authorized operations that each user gets."""
    definitions = Definitions(TESTS / ".deps" / "kafka")

    def send(connection, api, fields):
        connection.send_frame(definitions.request(api, 1, fields))
        return definitions.response(api, 1, connection.receive_frame())

    decided = {}
    with messages.Connection(address) as root:
        upsertions = [{"name": user, **decisions.credential()} for user in USERS]
        root.ask("AlterUserScramCredentials", 0, deletions=[], upsertions=upsertions)
        entries = [decisions.entry(right) | {"principal": f"User:{user}"} for user, rights in USERS.items() for right in rights]
        root.ask("CreateAcls", 3, creations=entries)
        root.ask("CreateTopics", 4, topics=[{"name": TOPIC, "num_partitions": 1, "replication_factor": 1}], timeout_ms=30_000)
        until(lambda: not any(errors(root.ask("FindCoordinator", 4, coordinator_keys=[SHARED]))), "groups have a coordinator")

        def has_partition():
            return (send(root, HEARTBEAT, joining(SHARED, "root", TOPIC))["assignment"] or {}).get("topic_partitions")

        until(has_partition, "the group has a member with a partition", 60)
    for user in USERS:
        requests = [
            (HEARTBEAT, joining(f"stock-{user}", "member", TOPIC)),
            (
                HEARTBEAT,
                joining(f"stock-{user}-pattern", "member", TOPIC, subscribed_topic_names=[], subscribed_topic_regex=".*"),
            ),
            (HEARTBEAT, joining("other", "member", TOPIC)),
            (DESCRIBE, {"group_ids": [SHARED], "include_authorized_operations": True}),
            (DESCRIBE, {"group_ids": ["stock-absent"]}),
            ("DescribeConfigs", {"resources": [{"resource_type": GROUP, "resource_name": SHARED, "configuration_keys": None}]}),
            ("IncrementalAlterConfigs", configure(SHARED, "consumer.session.timeout.ms", "50000") | {"validate_only": True}),
        ]
        with messages.Connection(login) as client:
            client.log_in(user, decisions.PASSWORD)
            for number, (api, fields) in enumerate(requests):
                until(lambda api=api, fields=fields: 14 not in errors(send(client, api, fields)), "the coordinator has loaded")
                response = send(client, api, fields)
                operations = [group["authorized_operations"] for group in response.get("groups", []) if not group["error_code"]]
                decided[user, number, api] = list(errors(response)), operations
    return decided


def test_the_consumer_protocol_answers_each_user_as_kafka_does(tmp_path):
    with ApacheKafka(tmp_path) as kafka, clusters.Cluster(1, node_class=security.LoginNode, settings=SETTINGS) as cluster:
        (node,) = cluster.nodes
        theirs, ours = decide(kafka.address, kafka.login), decide(node.address, node.at(security.LOGIN))
    assert {code for codes, _ in theirs.values() for code in codes} >= {29, 30, 69}
    assert ours == theirs
