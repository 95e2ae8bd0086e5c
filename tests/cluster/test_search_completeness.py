"""topic search and topic consume find every requested record, or exit with 10 and say what they have not read."""

import json
import random

import cluster as clusters
from cluster import until
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from test_records import INCOMPLETE, NOON, SECONDS, create, run, running, search, send, values
from test_upgrade import Upgradable


def not_read(summary):
    return [(one["code"], one["offset"], one["end_offset"]) for one in summary["not_read"]]


def test_a_period_is_found_among_records_from_fast_and_slow_clocks(cluster, topic):
    create(cluster, topic, 1, "retention.ms=-1")
    times = [NOON + n for n in range(8000)]
    times[5], times[2500], times[7000] = NOON + 9000, NOON, NOON + 2100
    messages = [{"value": b"%d %s" % (n, random.randbytes(20).hex().encode()), "timestamp": at} for n, at in enumerate(times)]
    send(cluster, topic, messages, **{"compression.type": "lz4", "batch.num.messages": 100})

    def numbers(command, *arguments):
        return [int(value.split()[0]) for value in values(cluster, command, topic, *arguments)]

    for since, end in [(0, 10), (2000, 3000), (7990, 9001), (9001, 9002)]:
        expected = [n for n, at in enumerate(times) if since <= at - NOON < end]
        period = ["--since", NOON + since, "--until", NOON + end]
        assert numbers("consume", *period) == numbers("search", "--text", " ", *period) == expected
        assert numbers("consume", *period, "--limit", 3) == expected[:3]
    # The ranges in which the last records are counted grow until one has far too many.
    for end in (3, 2050, 3900):
        assert numbers("consume", "--until", NOON + end, "--last", 3) == [n for n, at in enumerate(times) if at < NOON + end][-3:]

    assert numbers("consume", "--since", NOON + 7999, "--limit", 2) == [5, 6]
    found, summary = search(cluster, topic, "--text", " ", "--since", NOON + 7999, "--until", NOON + 9001)
    assert [one["offset"] for one in found] == [5, 7999]
    assert summary["scanned_records"] <= 200, "batches before the period are not decompressed"

    found, summary = search(cluster, topic, "--text", " ", "--until", NOON + 10, "--quick", code=INCOMPLETE)
    assert (len(found), not_read(summary)) == (5, [("unlikely", 5, 8000)])
    assert numbers("consume", "--until", NOON + 10, "--quick", "--limit", 2) == [0, 1]
    assert numbers("consume", "--since", NOON + 7999, "--until", NOON + 9001, "--quick") == [5, 7999]


def test_a_key_is_found_in_any_partition(cluster, topic):
    create(cluster, topic, 6)
    send(cluster, topic, [{"key": "p-17", "value": "found", "partition": partition} for partition in range(6)])
    found, summary = search(cluster, topic, "--key", "p-17")
    partitions = [one["partition"] for one in found]
    assert (sorted(partitions), summary["not_read"]) == (list(range(6)), [])
    assert partitions.index(4) < partitions.index(1), "Java's partition is read before one that no partitioner chooses"
    found, summary = search(cluster, topic, "--key", "p-17", "--quick", code=INCOMPLETE)
    assert [one["partition"] for one in found] == summary["partitions"] == partitions[: len(found)]
    assert [(one["code"], one["partition"]) for one in summary["not_read"]] == [("unlikely", n) for n in partitions[len(found) :]]


def test_an_open_transaction_matters_only_if_it_holds_back_a_match(cluster, topic):
    create(cluster, topic)
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": topic, "transaction.timeout.ms": 600_000})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    producer.produce(topic, '{"n": 1}')
    assert producer.flush(SECONDS) == 0
    send(cluster, topic, [{"value": '{"n": 2}'}])
    for condition in ("n=2", "n>1"):
        found, summary = search(cluster, topic, "--field", condition, code=INCOMPLETE)
        assert (found, not_read(summary)) == ([], [("open_transaction", 0, 2)])
    for condition in ("n=3", "n>2"):
        assert not_read(search(cluster, topic, "--field", condition)[1]) == []
    assert b"a transaction is open" in run(cluster, "consume", topic).stderr
    run(cluster, "consume", topic, "--until-offset", 2, code=INCOMPLETE)
    run(cluster, "consume", topic, "--until", NOON)
    producer.abort_transaction(SECONDS)
    until(lambda: values(cluster, "consume", topic) == ['{"n": 2}'], "the abort is visible")
    assert values(cluster, "search", topic, "--field", "n>0") == ['{"n": 2}']


def test_records_that_are_deleted_during_a_read_make_it_incomplete(cluster, topic):
    create(cluster, topic)
    send(cluster, topic, [{"value": b"x" * 100_000}] * 30)
    with running(cluster, "consume", topic, "-o", "json") as reader:
        # The first page does not fit into the pipe, so the second has not been requested.
        reader.stdout.readline()
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
        (deletion,) = admin.delete_records([TopicPartition(topic, 0, 30)]).values()
        deletion.result(SECONDS)
        printed = 1 + reader.stdout.read().count(b"\n")
        assert not_read(json.loads(reader.stderr.read())) == [("deleted", printed, 30)]
        assert reader.wait(SECONDS) == INCOMPLETE


def test_values_that_the_leaders_cannot_compare_are_counted_and_can_be_found(cluster, topic):
    create(cluster, topic)
    given = [b'{"n": 1.0E2}', b"plain", b'{"n": 7}', None, b'{"n": 100', b"\0\0\0\0\x01\x02"]
    send(cluster, topic, [{"value": value} for value in given])
    for condition in ("n=100", "n>=100"):
        found, summary = search(cluster, topic, "--field", condition, code=INCOMPLETE)
        assert [one["offset"] for one in found] == [0]
        assert [(one["records"], one["offset"]) for one in summary["not_compared"]] == [(2, 1), (1, 5)]
    assert [one["offset"] for one in search(cluster, topic, "--undecodable", "--until-offset", 5)[0]] == [1, 4]


def test_a_follower_shows_late_records_and_reports_at_once_what_it_cannot_compare(cluster, topic):
    create(cluster, topic, 1, "retention.ms=-1")
    with running(
        cluster, "search", topic, "--field", "n=1", "--since", NOON, "--follow", "--limit", 1, "--format", "%o"
    ) as follower:
        send(cluster, topic, [{"value": "plain", "timestamp": NOON}])
        assert follower.stderr.readline().startswith(b"Not compared: 1 record, first at 0:0")
        send(cluster, topic, [{"value": '{"n": 1}', "timestamp": NOON - 1}])
        assert (follower.wait(SECONDS), follower.stdout.read()) == (INCOMPLETE, b"1")


def test_a_search_is_complete_before_an_upgrade_is(topic):
    with clusters.Cluster(1, Upgradable) as cluster:
        create(cluster, topic, 1, "retention.ms=-1")
        given = [(1, '{"n": 1}'), (9, '{"n": 1}'), (0, '{"n": 1}'), (2, "plain"), (3, '{"n": 2}'), (4, '{"n": 1}')]
        send(cluster, topic, [{"value": value, "timestamp": NOON + at} for at, value in given])
        found, summary = search(cluster, topic, "--field", "n=1", "--since", NOON + 1, "--until", NOON + 5, code=INCOMPLETE)
        assert [one["offset"] for one in found] == [0, 5]
        assert [(one["records"], one["offset"]) for one in summary["not_compared"]] == [(1, 3)]
        assert values(cluster, "search", topic, "--field", "n>1", code=INCOMPLETE) == ['{"n": 2}']
        assert values(cluster, "consume", topic, "--until", NOON + 3, "--last", 2) == ['{"n": 1}', "plain"]
