"""Where topic produce puts keys, compared with the partitioners of real clients, and what a copy keeps."""

import base64
import http.server
import json
import random
import signal
import threading
import zlib

import clients
import cluster as clusters
import pytest
from cluster import until
from teams import Caller, acl
from test_chronikctl import ctl
from test_records import DENIED, USAGE, create, new_key, records, run, running, send

pytestmark = pytest.mark.timeout(180)

KEYS = [f"user-{number}" for number in range(40)]
TOMBSTONES = "".join(f"{key}:\n" for key in KEYS).encode()
COMPACT = "cleanup.policy=compact"


def write(cluster, topic, partitioner, keys=KEYS):
    send(cluster, topic, [{"key": key, "value": "v"} for key in keys], partitioner=partitioner)


def delete(cluster, topic, *flags, **named):
    return run(cluster, "produce", topic, "-K", ":", "-Z", *flags, stdin=TOMBSTONES, **named)


def add_partitions(cluster, topic, count):
    ctl(cluster.nodes[0], f"topic alter {topic} --partitions {count} --yes")
    until(lambda: all(len(cluster.partitions(topic, node)) == count for node in cluster.nodes), "the partitions are added")
    cluster.wait_in_sync(topic)


def dump(cluster, topic):
    return run(cluster, "consume", topic, "-o", "json")


def places(cluster, topic):
    """The last value of each key in each partition."""
    return {(record["key"], record["partition"]): record["value"] for record in records(dump(cluster, topic))}


def copy(cluster, source, target, *flags, **named):
    return run(cluster, "produce", target, "--format", "json", *flags, stdin=dump(cluster, source).stdout, **named)


@pytest.mark.parametrize("partitioner", ["murmur2_random", pytest.param("consistent_random", marks=pytest.mark.smoke), "fnv1a"])
def test_tombstones_reach_their_keys_without_the_right_to_read(cluster, topic, partitioner):
    create(cluster, topic, 6, COMPACT)
    write(cluster, topic, partitioner)
    before = places(cluster, topic)
    _, secret = new_key(cluster, "--role", "read", "--allow", "records:write")
    assert delete(cluster, topic, key=secret).stderr == b""
    assert places(cluster, topic) == dict.fromkeys(before)


@pytest.mark.slow
@pytest.mark.parametrize("client", clients.ALL, ids=str)
def test_tombstones_reach_the_keys_of_every_client(cluster, topic, client):
    keys = [f"{'é' * (number % 3)}{'k' * (number % 7)}{number}" for number in range(60)]
    create(cluster, topic, 7, COMPACT)
    client.produce(cluster, topic, [(key, "v") for key in keys])
    before = places(cluster, topic)
    assert run(cluster, "produce", topic, "-K", ":", "-Z", stdin="".join(f"{key}:\n" for key in keys).encode()).stderr == b""
    assert places(cluster, topic) == dict.fromkeys(before) and len(before) == len(keys)


def test_a_team_that_may_only_write_places_keys_and_learns_nothing_about_them():
    with clusters.Cluster(1, settings={"acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]}}) as cluster:
        admin, principal = Caller(cluster.nodes[0]), "User:shop"
        for topic in ("shop.old", "shop.new", "bank.old"):
            create(cluster, topic, 2, COMPACT)
        write(cluster, "shop.old", "consistent_random")
        before = places(cluster, "shop.old")
        admin.must("POST", "acls", {"acls": [acl(principal, "write", "topic", "shop.")]})
        team = admin.bound(principal, "read")
        run(cluster, "consume", "shop.old", key=team.key, code=DENIED)
        assert delete(cluster, "shop.old", key=team.key).stderr == b""
        assert places(cluster, "shop.old") == dict.fromkeys(before)
        found = team.must("POST", "topics/shop.old/records/partitioning", {})
        assert found == {"evidence": "conclusive", "candidates": ["crc32"], "earlier_counts": []}
        assert {team.send("POST", f"topics/bank.{name}/records/partitioning", {}).status for name in ("old", "none")} == {403}
        for key in KEYS[:8]:
            run(cluster, "produce", "shop.new", "--key", key, stdin=b"v", key=team.key)


def test_few_keys_stop_the_command_only_if_a_kafka_client_has_written_them(cluster, topic):
    own, foreign = f"{topic}-own", f"{topic}-foreign"
    for name in (topic, own, foreign):
        create(cluster, name, 2)
    write(cluster, topic, "murmur2")
    java = dict(places(cluster, topic).keys())
    same, other = (next(key for key in KEYS if (java[key] == zlib.crc32(key.encode()) % 2) == agree) for agree in (True, False))
    write(cluster, foreign, "consistent", [same])
    for name, code in [(own, 0), (foreign, USAGE)]:
        run(cluster, "produce", name, "--key", same, stdin=b"v")
        assert b"--partitioner" in run(cluster, "produce", name, "--key", other, stdin=b"v", code=code).stderr
    assert places(cluster, own).keys() == {(key, java[key]) for key in (same, other)}


def test_through_a_node_that_recognises_no_partitioner_keys_are_placed_as_by_java_with_a_warning(cluster, topic):
    class OlderNode(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.forward(self.path.replace("/schemas/status", "/unknown"), None)

        def do_POST(self):
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            self.forward(self.path.replace("/partitioning", "/unknown"), body)

        def forward(self, path, body):
            response = Caller(cluster.nodes[0]).send(self.command, path, body)
            self.send_response(response.status)
            self.send_header("Content-Type", response.headers["Content-Type"])
            self.end_headers()
            self.wfile.write(response.text.encode())

    create(cluster, topic, 6, COMPACT)
    write(cluster, topic, "murmur2")
    before = places(cluster, topic)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), OlderNode) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        older = f"--admin=http://127.0.0.1:{server.server_port}"
        done = Caller(cluster.nodes[0]).ctl("topic", "produce", topic, "-K", ":", "-Z", older, stdin=TOMBSTONES.decode())
        server.shutdown()
    assert done.returncode == 0 and "older version. Keys are placed with murmur2" in done.stderr, done
    assert places(cluster, topic) == dict.fromkeys(before)


@pytest.mark.slow
def test_tombstones_follow_every_earlier_count_of_a_topic_with_many_partitions(cluster, topic):
    keys = [f"user-{number}" for number in range(6000)]
    create(cluster, topic, 24, COMPACT)
    for count in (36, 50):
        write(cluster, topic, "consistent_random", keys)
        add_partitions(cluster, topic, count)
    write(cluster, topic, "consistent_random", keys)
    before = places(cluster, topic)
    run(cluster, "produce", topic, "-K", ":", "-Z", stdin="".join(f"{key}:\n" for key in keys).encode())
    assert places(cluster, topic) == dict.fromkeys(before)


def test_keys_are_found_between_records_without_keys(cluster, topic):
    create(cluster, topic, 3)
    unkeyed = [{"value": "v", "partition": number % 3} for number in range(600)]
    send(cluster, topic, [*unkeyed, *({"key": key, "value": "v"} for key in KEYS), *unkeyed])
    before = places(cluster, topic)
    delete(cluster, topic)
    assert places(cluster, topic).keys() == before.keys()


def test_after_partitions_are_added_values_follow_the_producers_and_tombstones_follow_the_values(cluster, topic):
    create(cluster, topic, 2, COMPACT)
    write(cluster, topic, "consistent_random")
    add_partitions(cluster, topic, 5)
    run(cluster, "produce", topic, "-K", ":", stdin="".join(f"{key}:new\n" for key in KEYS).encode())
    before = places(cluster, topic)
    assert {place for place, value in before.items() if value == "new"} == {(key, zlib.crc32(key.encode()) % 5) for key in KEYS}
    assert b"tombstones also go to" in delete(cluster, topic).stderr
    assert places(cluster, topic) == dict.fromkeys(before)


def test_tombstones_follow_an_earlier_producer_and_stop_if_a_few_keys_are_unexplained(cluster, topic):
    create(cluster, topic, 6, COMPACT)
    write(cluster, topic, "consistent_random", KEYS[:10])
    write(cluster, topic, "murmur2_random", [f"other-{number}" for number in range(900)])
    for _ in range(2):
        delete(cluster, topic)
    assert {value for (key, _), value in places(cluster, topic).items() if key in KEYS} == {None}
    send(cluster, topic, [{"key": "stray", "value": "v", "partition": partition} for partition in range(3)])
    assert b"skips this check, and such keys remain" in delete(cluster, topic, code=USAGE).stderr
    assert b"may miss its key" in delete(cluster, topic, "--partitioner", "murmur2").stderr


def test_tombstones_reach_the_keys_of_a_producer_that_wrote_only_in_the_middle_of_the_log(cluster, topic):
    create(cluster, topic, 4, COMPACT)
    write(cluster, topic, "murmur2_random", [f"old-{number}" for number in range(1000)])
    write(cluster, topic, "consistent_random")
    write(cluster, topic, "murmur2_random", [f"new-{number}" for number in range(1000)])
    # The first portion of the input has no tombstone.
    values = "".join(f"newer-{number}:v\n" for number in range(2000)).encode()
    run(cluster, "produce", topic, "-K", ":", "-Z", stdin=values + TOMBSTONES)
    assert {value for (key, _), value in places(cluster, topic).items() if key in KEYS} == {None}


def test_nothing_is_written_if_the_partition_of_a_key_is_uncertain(cluster, topic):
    mixed, custom = f"{topic}-mixed", f"{topic}-custom"
    for name in (mixed, custom):
        create(cluster, name, 4)
    write(cluster, mixed, "murmur2", KEYS[:20])
    write(cluster, mixed, "consistent", KEYS[20:])
    send(cluster, custom, [{"key": key, "value": "v", "partition": number % 4} for number, key in enumerate(KEYS)])
    for name, cause in [(mixed, "crc32 (librdkafka"), (custom, "no known partitioner")]:
        result = json.loads(delete(cluster, name, "-o", "json", "--yes", code=USAGE).stdout)
        failure = result["failure"]
        assert (result["records"], failure["code"], failure["next_line"]) == (0, "partition_uncertain", 1)
        assert cause in failure["message"] and "--partitioner" in failure["message"]

    create(cluster, topic, 4)
    copy(cluster, custom, topic)
    assert places(cluster, topic) == places(cluster, custom)
    delete(cluster, custom, "--partitioner", "crc32")
    deleted = {place for place, value in places(cluster, custom).items() if value is None}
    assert deleted == {(key, zlib.crc32(key.encode()) % 4) for key in KEYS}


def test_a_copy_does_not_split_keys(cluster, topic):
    larger, smaller, equal = (f"{topic}-{name}" for name in ("larger", "smaller", "equal"))
    for name, partitions in [(topic, 3), (larger, 5), (smaller, 2), (equal, 3)]:
        create(cluster, name, partitions)
    write(cluster, topic, "consistent_random")
    for name in (smaller, equal):
        write(cluster, name, "murmur2_random")

    assert b"repartitioned with crc32" in copy(cluster, topic, larger).stderr
    write(cluster, larger, "consistent_random")
    assert b"repartitioned with murmur2" in copy(cluster, topic, smaller).stderr
    assert b"--keep-partitions" in copy(cluster, topic, equal, code=USAGE).stderr
    copy(cluster, topic, equal, "--repartition")
    for name in (larger, smaller, equal):
        assert len(places(cluster, name)) == len(records(dump(cluster, name))) / 2 == len(KEYS), name
    copy(cluster, topic, equal, "--keep-partitions")
    assert places(cluster, equal).keys() > places(cluster, topic).keys()


@pytest.mark.parametrize("partitions", [1, 3])
def test_a_copy_lets_no_outdated_record_win_in_a_compacted_topic(cluster, topic, partitions):
    create(cluster, topic, partitions, COMPACT)
    new, old = (
        json.dumps({"key": "k", "value": value, "partition": partition, "partition_count": 2, "timestamp_ms": ms}) + "\n"
        for value, partition, ms in [("new", 0, 2000), ("old", 1, 1000)]
    )
    produce = ("produce", topic, "--format", "json")
    swapped = "".join(json.dumps(json.loads(line) | {"partition": 1, "offset": at}) + "\n" for line, at in [(old, 1), (new, 0)])
    for lines in (new + old, swapped):
        assert (
            b"line 2 from partition 1 would replace" in run(cluster, *produce, "--yes", stdin=lines.encode(), code=USAGE).stderr
        )
        run(cluster, *produce, "--any-order", "--dry-run", stdin=lines.encode())
    kept = swapped.replace('"partition": 1', '"partition": 0').replace('"partition_count": 2', f'"partition_count": {partitions}')
    assert b"in the order of their offsets" in run(cluster, *produce, stdin=kept.encode(), code=USAGE).stderr
    run(cluster, *produce, stdin=(old + new).encode())
    assert list(places(cluster, topic).values()) == ["new"]


def test_a_copy_states_its_records_after_sigterm(cluster, topic):
    target = f"{topic}-copy"
    for name, partitions in [(topic, 2), (target, 3)]:
        create(cluster, name, partitions)
    write(cluster, topic, "consistent_random")
    with running(cluster, "produce", target, "--format", "json", "-o", "json") as process:
        process.stdin.write(dump(cluster, topic).stdout)
        process.stdin.flush()
        until(lambda: len(places(cluster, target)) == len(KEYS), "the records are copied")
        process.terminate()
        result = json.load(process.stdout)
        assert process.wait() == 128 + signal.SIGTERM
    assert (result["records"], result["failure"]["code"], result["failure"]["next_line"]) == (40, "interrupted", 41)


def test_a_record_that_only_zstd_makes_small_enough_is_copied(cluster, topic):
    value = base64.b64encode(random.Random(1).randbytes(300_000)) * 5
    for name in (topic, f"{topic}-copy"):
        create(cluster, name)
    send(cluster, topic, [{"value": value}], **{"compression.type": "zstd", "message.max.bytes": 10_000_000})
    copy(cluster, topic, f"{topic}-copy")
    assert places(cluster, f"{topic}-copy") == {(None, 0): value.decode()}
