"""Users with the same rights send the requests of share groups and Streams groups to Apache Kafka and to Chronik."""

import itertools

import cluster as clusters
import decisions
import messages
import pytest
import security
import streams_cases as streams
from apache_kafka import ApacheKafka
from clients import TESTS
from consumer_cases import joining
from definitions import Definitions
from share_cases import ACKNOWLEDGE, ALTER, DELETE, DESCRIBE, FETCH, HEARTBEAT, OFFSETS, join, new_group, offsets_fields
from test_decisions import SETTINGS
from test_differential import served
from transcript import Client, errors

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

USERS = {
    f"{group}-{topic}": [f"{group} GROUP stock-*", f"{topic} TOPIC stock-*"]
    for group, topic in itertools.product(["READ", "DESCRIBE", "DELETE", "ALTER_CONFIGS"], ["READ", "DESCRIBE", "ALTER_CONFIGS"])
}


def decide(address, login):
    """The errors that each user gets."""
    definitions = Definitions(TESTS / ".deps" / "kafka")
    root, client = (Client(address, definitions, served(address, definitions), {}) for _ in range(2))
    root.prefix = "stock"
    root.succeed("AlterUserScramCredentials", upsertions=[{"name": user, **decisions.credential()} for user in USERS])
    entries = [decisions.entry(right) | {"principal": f"User:{user}"} for user, rights in USERS.items() for right in rights]
    root.succeed("CreateAcls", creations=entries)
    root.succeed("FindCoordinator", coordinator_keys=["any"])
    topic, group, decided = root.topic(), new_group(root), {}
    join(root, group, topic)
    application, topology = streams.new_group(root), [streams.reading(topic)]
    streams.wait_ready(root, streams.joining(application, "first", topology))
    client.connection.close()
    for user in USERS:
        offsets = offsets_fields(root.name(), topic)
        root.succeed(ALTER, **offsets)
        session = {"group_id": group, "member_id": user, "topics": [root.named(topic) | {"partitions": [{"partition_index": 0}]}]}
        requests = {
            HEARTBEAT: joining(group, user, topic),
            DESCRIBE: {"group_ids": [group]},
            FETCH: session | {"max_records": 1, "batch_size": 1},
            ACKNOWLEDGE: session | {"share_session_epoch": -1},
            OFFSETS: {"groups": [{"group_id": group, "topics": [{"topic_name": topic, "partitions": [0]}]}]},
            ALTER: offsets,
            DELETE: offsets,
            streams.HEARTBEAT: streams.joining(application, user, topology),
            streams.DESCRIBE: {"group_ids": [application]},
        }
        with messages.Connection(login) as client.connection:
            client.connection.log_in(user, decisions.PASSWORD)
            decided |= {(user, api): set(errors(client.send(api, **fields))) - {0} for api, fields in requests.items()}
    root.connection.close()
    return decided


def test_share_and_streams_groups_need_the_permissions_that_kafka_needs(tmp_path):
    with ApacheKafka(tmp_path) as kafka, clusters.Cluster(1, node_class=security.LoginNode, settings=SETTINGS) as cluster:
        (node,) = cluster.nodes
        theirs, ours = decide(kafka.address, kafka.login), decide(node.address, node.at(security.LOGIN))
    assert set().union(*theirs.values()) == {29, 30}
    assert ours == theirs
