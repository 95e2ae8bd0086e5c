"""The requests and records that topic produce and topic search need, and their results with large batches."""

import collections
import json
import re
import signal
import time
import urllib.error
import urllib.request

import cluster as clusters
import msgpack
import pytest
from node import ADMIN_KEY, Refused
from test_records import INCOMPLETE, SECONDS, USAGE, create, run, running, search, send, values
from test_signals import Proxy

MESSAGE_PACK = "application/vnd.msgpack"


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
        if not re.match(r"POST \S+/records/(write|batches) ", request):
            return False
        self.writes.append(request)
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
    partitions, count = 200, 20_000
    create(single, topic, partitions)
    via, file = Via(single.nodes[0]), tmp_path / "lines"
    file.write_bytes(keyed(count) + b"no separator\n")
    with via.proxy:
        done = run(single, "produce", topic, "--file", file, "-K", ":", "-o", "json", nodes=[via], code=USAGE)
    # Two requests suffice, unless a busy machine delays the reading of the file.
    assert len(via.writes) <= 24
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


def test_commands_transfer_records_without_escaping_them(cluster, topic):
    create(cluster, topic)
    lines = (b'"\\' * 2000 + b"\n" + b"\xff" * 4000 + b"\n") * 100
    for number, node in enumerate(cluster.nodes):
        via = Via(node)
        with via.proxy:
            run(cluster, "produce", topic, stdin=lines, nodes=[via])
            read = run(cluster, "consume", topic, "--offset", 200 * number, "--format", "value", "--raw", nodes=[via])
        assert read.stdout == lines
        assert via.proxy.transferred < 1.05 * 2 * len(lines)


def post_message_pack(node, path, body):
    headers = {"X-API-Key": ADMIN_KEY, "Content-Type": MESSAGE_PACK}
    return urllib.request.urlopen(urllib.request.Request(f"http://{node.at('admin')}{path}", body, headers), timeout=SECONDS)


def test_message_pack_has_the_fields_of_json(cluster, topic):
    create(cluster, topic)
    path = f"/admin/v1/topics/{topic}/records"
    record = {"timestamp_ms": 5, "key": None, "value": b"\0\xff", "headers": [{"key": b"h", "value": b""}]}
    with post_message_pack(cluster.nodes[0], f"{path}/write", msgpack.packb({"partition": 0, "records": [record]})) as written:
        assert json.load(written) == {"partition": 0, "offset": 0, "end_offset": 1}
    for node in cluster.nodes:
        headers = {"X-API-Key": ADMIN_KEY, "Accept": MESSAGE_PACK}
        request = urllib.request.Request(f"http://{node.at('admin')}{path}/read", b'{"partition": 0, "offset": 0}', headers)
        with urllib.request.urlopen(request, timeout=SECONDS) as response:
            assert response.headers["Content-Type"] == MESSAGE_PACK
            page = msgpack.unpackb(response.read())
        expected = node.post(f"{path}/read", partition=0, offset=0)
        assert page == expected | {"records": [record | {"partition": 0, "offset": 0}]}


def test_malformed_message_pack_writes_nothing(single, topic):
    create(single, topic)
    request = {"partition": 0, "records": [{"value": b"v"}]}
    valid, claims_billions = msgpack.packb(request), b"\x81\xa7records\xdd\xff\xff\xff\xff"
    for body in [b"", valid[:-1], valid * 2, msgpack.packb(request | {"other": 1}), claims_billions, b"\x91" * 100_000]:
        with pytest.raises(urllib.error.HTTPError) as rejected:
            post_message_pack(single.nodes[0], f"/admin/v1/topics/{topic}/records/write", body)
        assert (rejected.value.code, json.load(rejected.value)["code"]) == (400, "invalid_request")
    with pytest.raises(urllib.error.HTTPError) as rejected:
        post_message_pack(single.nodes[0], f"/admin/v1/topics/{topic}/records/write", msgpack.packb(request | {"partition": "x"}))
    assert "request body: partition: " in json.load(rejected.value)["detail"]
    assert values(single, "consume", topic) == []


def test_each_batch_of_a_request_has_its_own_result_and_is_stored_once(cluster, topic):
    create(cluster, topic, 6)
    path = f"/admin/v1/topics/{topic}/records"
    producer = {"id": cluster.nodes[0].post(f"{path}/producer")["producer_id"], "sequence": 0}
    batches = [{"partition": index, "records": [{"value": str(index)}], "producer": producer} for index in range(7)]
    batches[2]["records"][0]["timestamp_ms"] = -2
    for node in cluster.nodes:
        result = node.post(f"{path}/batches", batches=batches)
        assert [(one["partition"], one["offset"]) for one in result["written"]] == [(index, 0) for index in (0, 1, 3, 4, 5)]
        assert [(one["partition"], one["problem"]["status"]) for one in result["failed"]] == [(2, 422), (6, 404)]
    too_many = [{"partition": index, "records": [{"value": "v"}]} for index in range(129)]
    for rejected in ([], too_many[:1] * 2, too_many):
        with pytest.raises(Refused, match="1 to 128 batches"):
            cluster.nodes[0].post(f"{path}/batches", batches=rejected)
    assert written(cluster, topic) == [0, 1, 3, 4, 5]


def test_batches_whose_shared_response_is_lost_are_repeated_and_stored_once(single, topic):
    create(single, topic, 20)
    via = Via(single.nodes[0])
    ended = collections.defaultdict(list)

    def loses(path):
        ended[path.rpartition("/")[2]].append(time.monotonic())
        return path.endswith("/records/batches")

    via.proxy.loses = loses
    with via.proxy:
        run(single, "produce", topic, "-K", ":", stdin=keyed(1000), nodes=[via])
    # The pause lets an election end. Without it, the repetition would try every node, including one that hangs.
    assert ended["write"][0] - ended["batches"][0] >= 0.2
    assert written(single, topic) == list(range(1, 1001))
