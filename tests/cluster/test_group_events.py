"""Evictions, expired offsets and unread records that a group loses are events, and nothing else is reported as such."""

import concurrent.futures
import contextlib
import json

import checker
import cluster as clusters
import consumer_cases
import linking
import pytest
import streams_cases
import wire
from confluent_kafka import Consumer, KafkaError, TopicPartition
from defined_client import connected
from group_cases import commit_fields, join_fields
from members import QUICK
from waiting import until

TIMEOUTS = {
    "group_min_session_timeout_ms": 100,
    "group_consumer_session_timeout_ms": 4000,
    "group_streams_session_timeout_ms": 1000,
    "group_streams_heartbeat_interval_ms": 200,
}
SETTINGS = clusters.merged(clusters.UNHURRIED, {"broker": QUICK | TIMEOUTS, "retention_check_interval_ms": 300})
SECONDS = 90


@pytest.fixture(scope="module")
def one():
    with clusters.Cluster(1, settings=SETTINGS) as running:
        yield running


def run(cluster, *arguments):
    done = cluster.nodes[0].ctl(*arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def events(cluster, kind, group):
    listed = json.loads(run(cluster, "events", "--kind", kind, "-o", "json"))["events"]
    return [event for event in listed if event["object"] == f"group {group}"]


def wait_event(cluster, kind, group):
    (event,) = until(lambda: events(cluster, kind, group), f"{group} has an event {kind}", SECONDS, 0.5)
    return event


def fill(cluster, topic, records=100):
    checker.create(cluster, topic, 1, 1)
    linking.append(cluster.nodes[0].address, topic, wire.record_batch([b"x"] * records))


def trim(cluster, topic, offset):
    run(cluster, "topic", "trim", topic, "--before-offset", offset, "--yes")


def wait_end(consumer, at_least=0):
    def ends():
        errors = (it for it in consumer.consume(1000, 0.2) if it.error())
        return [it.offset() for it in errors if it.error().code() == KafkaError._PARTITION_EOF and it.offset() >= at_least]

    return until(ends, "it reaches the end", SECONDS)[-1]


@contextlib.contextmanager
def consuming(cluster, group, topic, reset, subscribes=True, protocol="classic"):
    """A consumer with the default client id, which has reached the end of the topic and committed."""
    settings = {"group.id": group, "auto.offset.reset": reset, "enable.partition.eof": True, "enable.auto.commit": False}
    settings |= {"bootstrap.servers": cluster.bootstrap, "log_level": 0, "group.protocol": protocol}
    with contextlib.closing(Consumer(settings)) as consumer:
        if subscribes:
            consumer.subscribe([topic])
        else:
            consumer.assign([TopicPartition(topic, 0)])
        consumer.commit(offsets=[TopicPartition(topic, 0, wait_end(consumer))], asynchronous=False)
        yield consumer


def test_members_that_time_out_are_events_with_every_protocol_and_one_that_leaves_is_not(one, topic):
    with connected(one.nodes[0].address, topic) as c:
        source, (classic, modern, slow, closed) = c.topic(1), (c.name() for _ in range(4))
        for group, reason in ((closed, "the consumer is being closed"), (slow, "consumer poll timeout has expired.")):
            member = c.succeed("JoinGroup", 3, **join_fields(group, source))["member_id"]
            c.succeed("LeaveGroup", 5, group_id=group, members=[{"member_id": member, "reason": reason}])
        c.succeed("JoinGroup", 3, **join_fields(classic, source, session_timeout_ms=300, rebalance_timeout_ms=60_000))
        c.succeed("ConsumerGroupHeartbeat", **consumer_cases.joining(modern, "a", source))
        streams = streams_cases.new_group(c)
        c.succeed(streams_cases.HEARTBEAT, **streams_cases.joining(streams, "a", [streams_cases.reading(source)]))
        for group in (classic, modern, streams):
            message = wait_event(one, "member_evicted", group)["message"]
            assert "1 sent no heartbeat within the session timeout" in message and "on 127.0.0.1" in message
        assert "1 exceeded max.poll.interval.ms" in wait_event(one, "member_evicted", slow)["message"]
        assert events(one, "member_evicted", closed) == []
        assert "member_evicted" in run(one, "why", "group", slow)


def test_after_an_outage_the_events_have_the_start_and_blame_no_heartbeats(topic):
    with clusters.Cluster(1, settings=SETTINGS) as cluster:
        (node,) = cluster.nodes
        with connected(node.address, topic) as c:
            group = c.name()
            joined = c.succeed("JoinGroup", 3, **join_fields(group, c.topic(1), session_timeout_ms=5000))
            member = {"member_id": joined["member_id"]}
            c.succeed("SyncGroup", 2, group_id=group, generation_id=joined["generation_id"], **member, assignments=[])
        until(lambda: "created" in run(cluster, "events"), "the history is recorded", SECONDS)
        node.stop()
        cluster.start()
        assert "1 did not return after a restart" in wait_event(cluster, "member_evicted", group)["message"]
        until(lambda: "node 1 is up" in run(cluster, "events", "--kind", "node_up"), "the start is an event", SECONDS)


def test_a_jump_names_its_group_and_the_skipped_offsets_and_a_reset_is_none(one, topic):
    fill(one, topic)
    latest, earliest, reset = (f"{topic}-{name}" for name in ("latest", "earliest", "reset"))
    for group in (latest, earliest, reset):
        linking.commit(one, group, topic, 10)
    trim(one, topic, 50)
    deleted = wait_event(one, "unread_deleted", latest)
    assert deleted["message"].endswith(f"{topic}-0 from 10 to 49")
    assert (deleted["kind"], deleted["partitions"], deleted["records"]) == ("other", {topic: "0"}, {topic: 40})

    run(one, "group", "reset-offsets", reset, "--topic", topic, "--to-latest", "--yes")
    for group, policy, subscribes in ((reset, "latest", True), (latest, "latest", True), (earliest, "earliest", False)):
        with consuming(one, group, topic, policy, subscribes):
            pass
    assert wait_event(one, "records_skipped", latest)["message"].endswith("from 10 to 99 (50 to 99 still in the log)")
    assert wait_event(one, "records_skipped", earliest)["message"].endswith(f"{topic}-0 from 10 to 49")
    assert events(one, "records_skipped", reset) == []


@pytest.mark.parametrize("policy", ["latest", "error"])
def test_a_running_consumer_that_a_trim_overtakes_jumps_unless_an_operator_moves_it(one, topic, policy):
    fill(one, topic, 10)
    linking.commit(one, topic, topic, 0)
    with consuming(one, topic, topic, policy, protocol="consumer") as consumer:
        partitions = [TopicPartition(topic, 0)]
        consumer.pause(partitions)
        linking.append(one.nodes[0].address, topic, wire.record_batch([b"x"] * 90))
        trim(one, topic, 50)
        consumer.resume(partitions)
        if policy == "error":
            until(lambda: (it := consumer.poll(0.2)) and "out of range" in str(it.error()), "it fails", SECONDS)
            arguments = ("group", "reset-offsets", topic, "--topic", topic, "--to-latest", "--live", "--yes")
            with concurrent.futures.ThreadPoolExecutor() as pool:
                reset = pool.submit(run, one, *arguments)
                wait_end(consumer, 100)
                reset.result(SECONDS)
        else:
            wait_end(consumer, 100)
    if policy == "latest":
        assert wait_event(one, "records_skipped", topic)["message"].endswith("from 10 to 99 (50 to 99 still in the log)")
    else:
        # The node records jumps in their order, so a later one shows that there is none.
        later = f"{topic}-later"
        linking.commit(one, later, topic, 0)
        with consuming(one, later, topic, "latest"):
            wait_event(one, "records_skipped", later)
        assert events(one, "records_skipped", topic) == []


def test_retention_reports_the_unread_records_but_no_transaction_markers(one, topic):
    checker.create(one, topic, 1, 1)
    producers = [linking.begin_transaction(one, f"{topic}-{name}") for name in "ab"]
    for producer in producers:
        linking.send(producer, topic, ["x"])
    for producer in producers:
        producer.commit_transaction(SECONDS)
    behind, done = f"{topic}-behind", f"{topic}-done"
    with wire.Connection(one.nodes[0].address) as connection:
        until(lambda: connection.bounds(topic, 0) == (0, 4), "both markers are written")
        linking.commit(one, behind, topic, 1)
        linking.commit(one, done, topic, 2)
        run(one, "topic", "alter", topic, "--set", "retention.ms=1", "--yes")
        until(lambda: connection.bounds(topic, 0) == (4, 4), "retention deletes everything", SECONDS)
    assert wait_event(one, "unread_deleted", behind)["message"].endswith(f"{topic}-0 from 1")
    for group in (done, behind):
        with consuming(one, group, topic, "earliest"):
            pass
    wait_event(one, "records_skipped", behind)
    assert events(one, "unread_deleted", done) + events(one, "records_skipped", done) == []


def test_the_node_that_serves_a_partition_finds_its_groups_at_other_coordinators(cluster, topic):
    fill(cluster, topic)
    groups = [f"{topic}-{number}" for number in range(6)]
    for group in groups:
        linking.commit(cluster, group, topic, 10)
    coordinators = {it["group"]: it["coordinator"] for it in linking.ctl(cluster, "group", "list")["groups"]}
    remote = [group for group in groups if coordinators[group] != cluster.leader(topic).id]
    group = (remote or groups)[0]
    trim(cluster, topic, 50)
    wait_event(cluster, "unread_deleted", group)
    with consuming(cluster, group, topic, "latest", subscribes=False):
        assert "from 10 to 99" in wait_event(cluster, "records_skipped", group)["message"]


@pytest.mark.slow
def test_expired_offsets_are_an_event_with_the_unread_range(topic):
    with clusters.Cluster(1, settings={"broker": QUICK | {"offsets_retention_minutes": 1}}) as alone:
        fill(alone, topic)
        with connected(alone.nodes[0].address, topic) as c:
            c.succeed("OffsetCommit", 2, **commit_fields("forgotten", topic, 5, retention_time_ms=1))
        event = wait_event(alone, "offsets_expired", "forgotten")
        assert event["message"].endswith(f"{topic}-0 at 5 (5 to 99 unread)") and event["partitions"] == {topic: "0"}
