"""The requests and records that topic produce and topic search need, and their results with large batches."""

import json
import signal

import cluster as clusters
import pytest
from test_records import INCOMPLETE, SECONDS, USAGE, create, run, running, search, send, values
from test_signals import Proxy


@pytest.fixture(scope="module")
def single():
    with clusters.Cluster(1, settings=clusters.UNHURRIED) as cluster:
        yield cluster


class Via:
    """Stands for a node in a command, and keeps the requests that write records."""

    def __init__(self, node, holds=False):
        self.writes, self.holds = [], holds
        self.proxy = Proxy(node, self.record)

    def record(self, request):
        if "/records/write" not in request:
            return False
        self.writes.append(json.loads(request.split(" ", 2)[2]))
        return self.holds

    def at(self, _):
        return self.proxy.url.removeprefix("http://")


def keyed(count):
    """Lines in which each value is the number of its line."""
    return b"".join(b"key-%d:%d\n" % (number, number) for number in range(1, count + 1))


def written(cluster, topic):
    """The numbers in a topic, which must ascend in each partition."""
    found = {}
    for line in run(cluster, "consume", topic, "--format", r"%p %s\n").stdout.splitlines():
        partition, number = map(int, line.split())
        found.setdefault(partition, []).append(number)
    assert all(numbers == sorted(numbers) for numbers in found.values())
    return sorted(number for numbers in found.values() for number in numbers)


def reported_as_written(failure):
    assert failure["unknown_lines"] == []
    return sorted(set(range(1, failure["next_line"])) - set(failure["not_written_lines"]))


def test_keyed_lines_are_written_in_large_batches_up_to_an_invalid_one(single, topic, tmp_path):
    partitions, count = 20, 20_000
    create(single, topic, partitions)
    via, file = Via(single.nodes[0]), tmp_path / "lines"
    file.write_bytes(keyed(count) + b"no separator\n")
    with via.proxy:
        done = run(single, "produce", topic, "--file", file, "-K", ":", "-o", "json", nodes=[via], code=USAGE)
    # One request for each partition suffices, unless a busy machine delays the reading of the file.
    assert len(via.writes) <= 3 * partitions
    assert written(single, topic) == reported_as_written(json.loads(done.stdout)["failure"]) == list(range(1, count + 1))


def test_no_batch_of_a_frequent_key_follows_a_rejected_one(single, topic):
    create(single, topic, 8, "max.message.bytes=2000")
    given = [{"partition": number % 8 if number % 3 == 0 else 0, "value": str(number)} for number in range(1, 301)]
    given[99]["timestamp_ms"] = 2**50
    stdin = "".join(json.dumps(record) + "\n" for record in given).encode()
    result = json.loads(run(single, "produce", topic, "--format", "json", "-o", "json", stdin=stdin, code=1).stdout)
    found = written(single, topic)
    assert found == reported_as_written(result["failure"]) and len(found) == result["records"]
    assert 1 in found and not [number for number in found if number >= 100 and given[number - 1]["partition"] == 0]


def test_after_a_signal_the_report_has_every_collected_line_that_was_not_sent(single, topic):
    create(single, topic, 20)
    via = Via(single.nodes[0], holds=True)
    with via.proxy, running(single, "produce", topic, "-K", ":", "-o", "json", nodes=[via]) as producer:
        producer.stdin.write(keyed(5000))
        producer.stdin.flush()
        assert via.proxy.held.wait(SECONDS)
        producer.terminate()
        via.proxy.released.set()
        failure = json.load(producer.stdout)["failure"]
        assert producer.wait(SECONDS) == 128 + signal.SIGTERM
    assert written(single, topic) == reported_as_written(failure)


def test_leaders_send_only_matches_and_values_that_they_cannot_compare(cluster, topic):
    create(cluster, topic)
    given = [json.dumps({"n": number}) for number in range(1000)] + ['{"n": "many"}', "plain", '{"m": 1}']
    send(cluster, topic, [{"value": value} for value in given])
    fields = [{"path": ["n"], "operator": "greater", "value": "997"}]
    pages = [
        node.post(
            f"/admin/v1/topics/{topic}/records/read", partition=0, offset=0, filter={"fields": fields}, include_uncompared=True
        )
        for node in cluster.nodes
    ]
    assert [[one["offset"] for one in page["records"]] for page in pages] == [[998, 999, 1000, 1001]] * len(pages)
    assert all(page.keys() == pages[0].keys() for page in pages)

    requests = []
    via = Via(cluster.nodes[0])
    via.proxy.holds = requests.append
    with via.proxy:
        found, summary = search(cluster, topic, "--field", "n>997", nodes=[via], code=INCOMPLETE)
    reads = [json.loads(request.split(" ", 2)[2]) for request in requests if "/records/read" in request]
    assert reads and all(read["filter"]["fields"] == fields for read in reads)
    assert [one["offset"] for one in found] == [998, 999]
    assert [(one["records"], one["offset"]) for one in summary["not_compared"]] == [(1, 1000), (1, 1001)]
    assert values(cluster, "search", topic, "--field", r"n>\a", "--offset", 1000, "--until-offset", 1001) == ['{"n": "many"}']
