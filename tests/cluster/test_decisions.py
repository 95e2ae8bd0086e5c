"""Chronik beside Apache Kafka with its StandardAuthorizer: users with the same rights send the same requests to both."""

import concurrent.futures
import itertools

import cluster as clusters
import decisions
import messages
import pytest
import security
import wire
from apache_kafka import ApacheKafka
from decisions import ALL, ANY, CLUSTER, DENY, GROUP, LITERAL, MATCH, PREFIXED, READ, TOPIC, WRITE

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

# Who comes by the plain port is a super user, on both sides. The others log in.
SETTINGS = {"acl": {"enabled": True, "super_users": ["User:ANONYMOUS", "User:root"]}}


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    with ApacheKafka(tmp_path_factory.mktemp("kafka")) as running:
        yield running


@pytest.fixture(scope="module")
def chronik():
    with clusters.Cluster(1, node_class=security.LoginNode, settings=SETTINGS) as running:
        yield running.nodes[0]


def test_each_api_answers_each_user_as_kafka_does(kafka, chronik):
    with wire.Connection(chronik.address) as connection:
        newest = {key: high for key, (_, high) in connection.api_versions().items()}
    # These requests name topics by name, and kafka-python lacks the newest versions of the others.
    older = {"OffsetCommit": 9, "OffsetFetch": 9, "TxnOffsetCommit": 5, "ApiVersions": 4, "DeleteGroups": 2}
    newest |= {messages.REQUESTS[api].API_KEY: version for api, version in older.items()}
    # It lacks AddRaftVoter and RemoveRaftVoter too, which crates/kafka/src/tests/acls.rs covers.
    del newest[80], newest[81]
    with concurrent.futures.ThreadPoolExecutor() as both:
        theirs = both.submit(decisions.decide, kafka.address, kafka.login, newest)
        ours = both.submit(decisions.decide, chronik.address, chronik.at(security.LOGIN), newest)
        theirs, ours = theirs.result(), ours.result()
    asked = {messages.REQUESTS[title.split()[0]].API_KEY for title, _ in ours}
    # kafka-python lacks the delegation tokens and UnregisterBroker. crates/kafka/src/tests/acls.rs covers them.
    # It also lacks the consumer protocol, which test_consumer_rights.py compares with Kafka.
    # Client metrics need no permission; acls.rs and tests/differential cover them.
    # test_share_rights.py compares the APIs of share groups and Streams groups with Kafka.
    elsewhere = {38, 39, 40, 41, 64, 68, 69, 71, 72, 76, 77, 78, 79, 88, 89, 90, 91, 92}
    assert asked == newest.keys() - elsewhere, "each API that is served has a request in decisions.py"

    found = {}
    for (title, version), answers in theirs.items():
        for user, answer in answers.items():
            for pair in decisions.differences(answer, ours[title, version][user]):
                found.setdefault((title, *pair), f"{title} v{version} for {user!r}: Kafka says %s, Chronik %s" % pair)
    meant = {(title, *pair) for title, (_, pairs) in decisions.DIFFERENCES.items() for pair in pairs}
    assert found.keys() <= meant, "\n".join(found[new] for new in found.keys() - meant)
    assert found.keys() == meant, f"no differences any more: {meant - found.keys()}"


SOUND = decisions.entry("READ TOPIC ledger") | {"principal": "User:alice"}
# Numbers that mean nothing are left out, here and in the filters: Kafka hangs up on some, and others are unknown errors to it.
CREATIONS = [
    SOUND,
    SOUND | {"resource_pattern_type": PREFIXED},
    SOUND | {"resource_name": "*", "permission_type": DENY},
    SOUND | {"resource_name": "led", "resource_pattern_type": PREFIXED, "operation": WRITE},
    SOUND | {"resource_type": GROUP, "host": "not an address"},
    SOUND | {"resource_type": CLUSTER, "resource_name": "kafka-cluster"},
    *(SOUND | {"resource_name": name} for name in ("", "not a topic", "x" * 300)),
    *(SOUND | {"resource_type": CLUSTER, "resource_name": name} for name in ("", "ledger", "*")),
    *(SOUND | {"principal": name} for name in ("", "alice", ":alice", "User:", "User:a:b", "User:*", "Team:billing")),
    *(SOUND | {"host": "", "principal": name} for name in ("User:alice", "alice")),
]
FILTER = {
    "resource_type_filter": ANY,
    "resource_name_filter": None,
    "pattern_type_filter": ANY,
    "principal_filter": None,
    "host_filter": None,
    "operation": ANY,
    "permission_type": ANY,
}
PATTERN = ("resource_type_filter", "pattern_type_filter", "resource_name_filter")
PATTERNS = ((ANY, TOPIC, CLUSTER), (ANY, MATCH, LITERAL, PREFIXED), (None, "", "*", "led", "ledger"))
FILTERS = [
    *(FILTER | dict(zip(PATTERN, pattern)) for pattern in itertools.product(*PATTERNS)),
    *(FILTER | {"principal_filter": name} for name in ("", "alice", "User:alice", "User:*", "Team:billing")),
    *(FILTER | {"host_filter": host} for host in ("", "*", "127.0.0.1", "not an address")),
    *(FILTER | {"operation": operation} for operation in (ALL, READ, WRITE)),
    FILTER | {"permission_type": DENY},
]


def ordered(answer):
    """The same, whatever the order of entries."""
    if isinstance(answer, dict):
        return {field: ordered(value) for field, value in answer.items()}
    return sorted(map(ordered, answer), key=repr) if isinstance(answer, list) else answer


def test_access_control_lists_are_created_selected_and_deleted_as_kafka_does_it(kafka, chronik):
    new = []
    with messages.Connection(kafka.address) as theirs, messages.Connection(chronik.address) as ours:

        def ask(api, **fields):
            kafka_says, chronik_says = (ordered(root.ask(api, 3, **fields)) for root in (theirs, ours))
            if kafka_says != chronik_says:
                new.append(f"{api} {fields}: Kafka says {kafka_says}, Chronik {chronik_says}")

        for creation in CREATIONS:
            ask("CreateAcls", creations=[creation])
        ask("CreateAcls", creations=CREATIONS)
        for selected in FILTERS:
            ask("DescribeAcls", **selected)
        for selected in FILTERS:
            # Other tests need the others.
            ask("DeleteAcls", filters=[selected | {"principal_filter": "User:alice"}] * 2)
        ask("DescribeAcls", **FILTER)
    assert not new, "\n".join(new[:10])
