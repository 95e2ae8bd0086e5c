"""Sends the same requests to Apache Kafka and to Chronik, and compares the responses field by field.

Kafka 4.4 is the reference for the versions that it serves, and Kafka 3.9 for the older ones.
"""

import collections
import concurrent.futures
import dataclasses
import re

import admin_cases
import cluster as clusters
import consumer_cases
import edge_cases
import group_cases
import pytest
import random_cases
import record_cases
import share_cases
import streams_cases
import telemetry_cases
import wire
from apache_kafka import ApacheKafka
from clients import TESTS
from definitions import Definitions
from known_differences import KNOWN
from transcript import Client, differences

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

CASES = [*group_cases.CASES, *consumer_cases.CASES, *record_cases.CASES, *admin_cases.CASES, *random_cases.CASES]
CASES += [*edge_cases.CASES, telemetry_cases.client_metrics, *share_cases.CASES, *streams_cases.CASES]
PAGE = TESTS.parent / "docs" / "applications" / "compatibility.md"
# The settings that the Kafka of the tests has.
SETTINGS = {
    "acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]},
    "broker": {"num_partitions": 1, "offsets_topic_num_partitions": 1, "group_initial_rebalance_delay_ms": 0},
    "log_retention_ms": 72 * 3_600_000,
}


@dataclasses.dataclass
class Comparison:
    requests: int = 0
    lines: list = dataclasses.field(default_factory=list)
    sent: set = dataclasses.field(default_factory=set)
    chronik: dict = dataclasses.field(default_factory=dict)  # versions by API
    kafka: dict = dataclasses.field(default_factory=dict)  # the same, by Kafka's packages


def served(address, definitions):
    with wire.Connection(address) as connection:
        keys = connection.api_versions()
    apis = {definitions.names[key]: range(low, high + 1) for key, (low, high) in keys.items() if key in definitions.names}
    apis.pop("ListClientMetricsResources", None)  # Kafka 3.9's name of ListConfigResources, which Kafka 4 serves in full
    return apis


def record(client):
    client.succeed("FindCoordinator", coordinator_keys=["any"])
    for case in CASES:
        client.prefix = case.__name__
        case(client)
    return client.responses


def compare(result, packages, directory):
    """Compares the versions that this Kafka serves and that have not been compared yet."""
    definitions = Definitions(TESTS / ".deps" / packages)
    with ApacheKafka(directory, packages) as kafka, clusters.Cluster(1, settings=SETTINGS) as chronik:
        addresses = (kafka.address, chronik.nodes[0].address)
        theirs, ours = (served(address, definitions) for address in addresses)
        if packages == "kafka":
            theirs["Produce"] = theirs["Produce"][3:]  # Kafka 4 lists 0 to 2 and rejects them
            theirs |= telemetry_cases.UNLISTED
        result.kafka[packages], result.chronik = theirs, ours | result.chronik
        common = {api: [version for version in ours[api] if version in theirs.get(api, [])] for api in ours}
        compared = {api: [version for version in common[api] if (api, version) not in result.sent] for api in common}
        clients = [Client(address, definitions, common, compared) for address in addresses]
        with concurrent.futures.ThreadPoolExecutor() as both:
            expected, found = both.map(record, clients)
    assert expected.keys() == found.keys()
    result.requests += len(expected)
    result.sent |= clients[0].sent
    result.lines += [line for title in expected for line in differences(f"{title} ", expected[title], found[title])]


@pytest.fixture(scope="module")
def comparison(tmp_path_factory):
    result = Comparison()
    for packages in ("kafka", "kafka3"):
        compare(result, packages, tmp_path_factory.mktemp(packages))
    return result


def name_of(line):
    return next((name for name, patterns in KNOWN.items() if any(re.search(pattern, line) for pattern in patterns)), None)


def test_every_difference_is_listed_and_every_listed_one_exists(comparison, tmp_path):
    counts = collections.Counter(map(name_of, comparison.lines))
    unlisted = [line for line in comparison.lines if name_of(line) is None]
    (tmp_path / "unlisted.txt").write_text("\n".join(unlisted))
    print(f"{comparison.requests} requests compared; fields that differ: {dict(counts)}")
    assert not unlisted, f"{len(unlisted)} differences, all in {tmp_path}:\n" + "\n".join(line[:300] for line in unlisted[:30])
    patterns = [pattern for patterns in KNOWN.values() for pattern in patterns]
    assert [pattern for pattern in patterns if not any(re.search(pattern, line) for line in comparison.lines)] == []
    text = PAGE.read_text() + (TESTS / "differential" / "README.md").read_text()
    assert set(re.findall(r"(?m)^\| `([a-z-]+)` \|", text)) == KNOWN.keys()


def test_every_served_version_is_compared(comparison):
    assert comparison.sent == {(api, version) for api, versions in comparison.chronik.items() for version in versions}
    assert comparison.requests > 2000


def test_the_versions_of_kafka_3_9_that_are_not_served_are_the_documented_ones(comparison):
    missing = {api: set(versions) - set(comparison.chronik.get(api, [])) for api, versions in comparison.kafka["kafka3"].items()}
    missing = {api: versions for api, versions in missing.items() if versions}
    assert missing.pop("Fetch") == {0, 1, 2, 3}
    assert missing.pop("AddPartitionsToTxn") == {4, 5}, "only brokers send these"
    assert [api for api in missing if api in comparison.chronik or api not in PAGE.read_text()] == []


def test_the_versions_of_kafka_4_that_are_not_served_are_the_documented_ones(comparison):
    missing = {api for api, versions in comparison.kafka["kafka"].items() if versions[-1] not in comparison.chronik.get(api, [])}
    missing = {api for api in missing if "ShareGroupState" not in api}
    assert missing == {"AddPartitionsToTxn", "StreamsGroupTopologyDescriptionUpdate", "UnregisterController"}
