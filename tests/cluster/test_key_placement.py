"""Where topic produce puts keys, compared with librdkafka's partitioners, and what a copy keeps."""

import base64
import json
import random
import zlib

import pytest
from cluster import until
from test_chronikctl import ctl
from test_records import USAGE, create, new_key, records, run, send

pytestmark = pytest.mark.timeout(180)

KEYS = [f"user-{number}" for number in range(40)]
TOMBSTONES = "".join(f"{key}:\n" for key in KEYS).encode()
COMPACT = "cleanup.policy=compact"


def write(cluster, topic, partitioner, keys=KEYS):
    send(cluster, topic, [{"key": key, "value": "v"} for key in keys], partitioner=partitioner)


def delete(cluster, topic, *flags, **named):
    return run(cluster, "produce", topic, "-K", ":", "-Z", *flags, stdin=TOMBSTONES, **named)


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
    ctl(cluster.nodes[0], f"topic alter {topic} --partitions 5 --yes")
    until(lambda: all(len(cluster.partitions(topic, node)) == 5 for node in cluster.nodes), "the partitions are added")
    cluster.wait_in_sync(topic)
    run(cluster, "produce", topic, "-K", ":", stdin="".join(f"{key}:new\n" for key in KEYS).encode())
    before = places(cluster, topic)
    assert {place for place, value in before.items() if value == "new"} == {(key, zlib.crc32(key.encode()) % 5) for key in KEYS}
    assert b"tombstones also go to" in delete(cluster, topic).stderr
    assert places(cluster, topic) == dict.fromkeys(before)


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


def test_a_record_that_only_zstd_makes_small_enough_is_copied(cluster, topic):
    value = base64.b64encode(random.Random(1).randbytes(300_000)) * 5
    for name in (topic, f"{topic}-copy"):
        create(cluster, name)
    send(cluster, topic, [{"value": value}], **{"compression.type": "zstd", "message.max.bytes": 10_000_000})
    copy(cluster, topic, f"{topic}-copy")
    assert places(cluster, f"{topic}-copy") == {(None, 0): value.decode()}
