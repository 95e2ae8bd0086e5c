"""Restores, promotions and recoveries keep transactions whole, although the archive has some partitions further than others.

One node archives all its partitions together, so the tests edit the footers of its last objects."""

import contextlib
import datetime
import json
import os
import shutil
import struct
import subprocess
import time
import types

import checker
import cluster as clusters
import pytest
import transactional
from confluent_kafka import TopicPartition
from linking import begin_transaction, ctl, producer_of, send
from transactional import SECONDS
from waiting import until

pytestmark = pytest.mark.timeout(300)


def single_node(store):
    settings = {"broker": {"offsets_topic_num_partitions": 1}, "object_store": {"backend": "local", "bucket": str(store)}}
    return clusters.Cluster(1, settings=clusters.merged(clusters.UNHURRIED, settings))


def archived_tails(cluster, store):
    """Waits until everything is archived, and returns the names of the shared objects."""
    partitions = [("input", 1), ("output", 2), ("__consumer_offsets", 1), ("__transaction_state", 1)]
    ends = {
        (name, index): end for name, count in partitions for index, end in enumerate(transactional.ends(cluster, name, count))
    }

    def complete():
        tails, ids = finished(store, "tail"), topic_ids(store)
        runs = [run for path in tails for run in split(path)[1]["runs"]]
        return all(
            any((run["topic"], run["partition"]) == (ids.get(name), index) and run["end"] >= end for run in runs)
            for (name, index), end in ends.items()
        ) and {path.relative_to(store) for path in tails}

    return until(complete, "everything is archived", 90)


def finished(store, folder):
    return sorted(path for path in store.glob(f"*/{folder}/*") if "#" not in path.name)


def topic_ids(store):
    return {
        topic["name"]: topic["id"] for path in finished(store, "settings") for topic in json.loads(path.read_bytes())["topics"]
    }


def split(path):
    """The records and the footer of an object."""
    content = path.read_bytes()
    start = -16 - struct.unpack("<I", content[-16:-12])[0]
    return content[:start], json.loads(content[start:-16])


@contextlib.contextmanager
def edited_footer(path):
    records, footer = split(path)
    yield footer
    encoded, crc = json.dumps(footer).encode(), 0xFFFFFFFF
    for byte in encoded:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 * (crc & 1))
    path.write_bytes(records + encoded + struct.pack("<II", len(encoded), crc ^ 0xFFFFFFFF) + b"CHRONIK1")


@pytest.fixture(scope="module")
def lost(tmp_path_factory):
    """The archive of an application that has copied six inputs to two partitions in turn. The last four are `late`."""
    store = tmp_path_factory.mktemp("archive")
    with (
        single_node(store) as primary,
        contextlib.closing(transactional.consumer_of(primary, "app", "read_committed")) as consumer,
    ):
        checker.create(primary, "input", 1, 1)
        checker.create(primary, "output", 2, 1)
        send(producer_of(primary), "input", range(6))
        producer = begin_transaction(primary, "copier")

        def copy(numbers):
            for number in numbers:
                send(producer, "output", [number], number % 2)
                producer.send_offsets_to_transaction(
                    [TopicPartition("input", 0, number + 1)], consumer.consumer_group_metadata(), SECONDS
                )
                producer.commit_transaction(SECONDS)
                producer.begin_transaction()
            assert progress(primary) == (list(range(numbers.stop)), numbers.stop)
            return archived_tails(primary, store)

        early = copy(range(2))
        copy(range(2, 6))
    return types.SimpleNamespace(store=store, late={path.relative_to(store) for path in finished(store, "tail")} - early)


def late_runs(lost, store, topic, partition):
    """Copies the archive, and yields each late run of a partition with its footer, to be edited."""
    shutil.copytree(lost.store, store, dirs_exist_ok=True)
    key = (topic_ids(store)[topic], partition)
    for name in lost.late:
        with edited_footer(store / name) as footer:
            yield from [(run, footer) for run in footer["runs"] if (run["topic"], run["partition"]) == key]


def progress(cluster):
    """The committed outputs, and the group's offset."""
    with transactional.Reader(cluster, "output", 2) as reader:
        return sorted(int(record.value) for record in reader.read_all()), transactional.offsets(cluster, "app", "input")[0]


def wait_served(cluster, topic):
    """librdkafka remembers for minutes that a partition had no leader."""
    until(lambda: {partition.leader for partition in cluster.partitions(topic).values()} == {1}, f"{topic} is served", 60)


def check(cluster, warnings, kept):
    wait_served(cluster, "output")
    assert progress(cluster) == (list(range(kept)), kept)
    assert ["'copier' are aborted" in warning for warning in warnings] == [True], warnings


@pytest.mark.parametrize(
    ("topic", "partition", "kept", "has_summaries"),
    [
        ("output", 1, 3, False),
        ("__transaction_state", 0, 2, True),
        pytest.param("__consumer_offsets", 0, 2, True, marks=pytest.mark.slow),
    ],
)
def test_a_restore_aborts_what_one_partition_lacks(lost, tmp_path, topic, partition, kept, has_summaries):
    for run, footer in late_runs(lost, tmp_path, topic, partition):
        footer["runs"].remove(run)
    for path in [] if has_summaries else finished(tmp_path, "tail"):
        with edited_footer(path) as footer:
            footer.pop("commits", None)
    with single_node(tmp_path) as restored:
        check(restored, ctl(restored, "restore", "--all", "--yes", codes=[10]).get("warnings", []), kept)


def test_a_restore_to_a_time_splits_no_transaction(lost, tmp_path):
    at = int(time.time()) + 1
    for run, _ in late_runs(lost, tmp_path, "output", 1):
        run["moments"] = [[1000 * at + 500, run["end"]]]
    with single_node(tmp_path) as restored:
        until(lambda: time.time() > at, "the time has passed")
        when = datetime.datetime.fromtimestamp(at, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        check(restored, ctl(restored, "restore", "--all", "--at", when, "--yes", codes=[10]).get("warnings", []), 3)


def test_a_standby_commits_only_what_its_promotion_keeps(lost, tmp_path):
    for run, footer in late_runs(lost, tmp_path, "output", 1):
        footer["runs"].remove(run)
    with single_node(tmp_path) as standby:
        ctl(standby, "restore", "--all", "--follow", "--yes")
        wait_served(standby, "output")
        until(lambda: transactional.ends(standby, "output", 2) == [5, 2], "the standby waits before the marker of output 4", 90)
        for claim in finished(tmp_path, "claims"):
            os.utime(claim, (1, 1))  # The promotion need not wait for the primary.
        check(standby, ctl(standby, "promote", "--yes", codes=[10])["obstacles"], 3)


@pytest.mark.slow
def test_a_restore_names_the_transactions_that_are_open_at_a_gap(tmp_path):
    def archive(value):
        send(producer_of(primary), "payments", [value])
        return until(
            lambda: [path for path in finished(tmp_path, "tail") if value.encode() in path.read_bytes()], "it is archived", 90
        )

    with single_node(tmp_path) as primary:
        checker.create(primary, "payments", 1, 1)
        producers = [begin_transaction(primary, name) for name in ("first", "second")]
        for producer in producers:
            send(producer, "payments", ["payment"])
        archive("before the gap")
        (gap,) = archive("in the gap")
        for producer in producers:
            producer.commit_transaction(SECONDS)
        assert transactional.values(primary, "payments").count("payment") == 2
        archive("after the gap")
    gap.unlink()
    with single_node(tmp_path) as restored:
        warnings = ctl(restored, "restore", "--all", "--yes", codes=[10])["warnings"]
        assert "payments" not in restored.nodes[0].ctl("topic", "list", "-o", "name").stdout
        assert ctl(restored, "restore", "--all", "--accept-loss", "--yes", codes=[10])["warnings"] == warnings
        assert any("payments-0" in warning and "'first', 'second' are open at the gap" in warning for warning in warnings), (
            warnings
        )
        wait_served(restored, "payments")
        assert transactional.values(restored, "payments") == ["before the gap", "after the gap"]


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.parametrize("survivor_is_current", [False, True])
def test_a_recovery_aborts_only_what_survives_in_part(tmp_path, survivor_is_current):
    def copy(numbers):
        with contextlib.closing(transactional.consumer_of(cluster, "app", "read_committed")) as consumer:
            producer = begin_transaction(cluster, "copier")
            for number in numbers:
                send(producer, "output", [number], number % 2)
                offsets = [TopicPartition("input", 0, number + 1)]
                producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), SECONDS)
                producer.commit_transaction(SECONDS)
                producer.begin_transaction()
        assert progress(cluster) == (list(range(numbers.stop)), numbers.stop)
        return archived_tails(cluster, tmp_path)

    def findings():
        found = {finding["code"]: finding["objects"] for finding in survivor.admin("/admin/v1/health")["findings"]}
        return "transactions_unchecked" not in found and found

    settings = {"broker": {"offsets_topic_num_partitions": 1}, "object_store": {"backend": "local", "bucket": str(tmp_path)}}
    with clusters.Cluster(3, settings=settings) as cluster:
        survivor, *others = cluster.nodes
        checker.create(cluster, "input", 1, 3)
        checker.create(cluster, "output", 2, 3)
        send(producer_of(cluster), "input", range(6))
        early = copy(range(2))
        if not survivor_is_current:
            survivor.stop()
        copy(range(2, 6))
        if survivor_is_current:
            # The recovery still takes records from the archive.
            survivor.stop()
            send(producer_of(cluster), "input", [6])
            archived_tails(cluster, tmp_path)
        for node in others:
            node.kill()
        cluster.nodes, cluster.removed = [survivor], others
        key = (topic_ids(tmp_path)["output"], 1)
        for path in set(finished(tmp_path, "tail")) - {tmp_path / name for name in early}:
            with edited_footer(path) as footer:
                footer["runs"] = [run for run in footer["runs"] if (run["topic"], run["partition"]) != key]
        command = [survivor.program, "recover-metadata", "--lost", "2,3", "--accept-loss", "--config", survivor.config]
        subprocess.run(command, check=True, timeout=120, env=survivor.environment())
        survivor.start()
        until(lambda: survivor.ctl("recover").returncode == 0, "all partitions can be recovered", 90)
        warnings = ctl(cluster, "recover", "--accept-loss", "--yes", codes=[10])["warnings"]
        for topic in ("output", "__consumer_offsets"):
            wait_served(cluster, topic)
        kept = 6 if survivor_is_current else 3
        assert progress(cluster) == (list(range(kept)), kept)
        assert any("'copier' are aborted" in warning for warning in warnings) != survivor_is_current, warnings
        assert "incomplete_transactions" not in until(findings, "the transactions are checked", 60)
        until(lambda: survivor.ctl("backup", "verify").returncode == 0, "the archive agrees with the logs", 90)


@pytest.mark.slow
@pytest.mark.kills
def test_a_recovery_names_the_partitions_that_its_metadata_lacks_and_their_transactions(tmp_path):
    def findings():
        found = {finding["code"]: finding["objects"] for finding in survivor.admin("/admin/v1/health")["findings"]}
        return "transactions_unchecked" not in found and found

    settings = {"broker": {"offsets_topic_num_partitions": 1}, "object_store": {"backend": "local", "bucket": str(tmp_path)}}
    with clusters.Cluster(3, settings=settings) as cluster:
        survivor, *others = cluster.nodes
        checker.create(cluster, "input", 1, 3)
        checker.create(cluster, "output", 1, 3)
        send(producer_of(cluster), "input", range(2))
        with contextlib.closing(transactional.consumer_of(cluster, "app", "read_committed")) as consumer:
            producer = begin_transaction(cluster, "copier")
            for number in range(2):
                send(producer, "output", [number], number)
                offsets = [TopicPartition("input", 0, number + 1)]
                producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), SECONDS)
                producer.commit_transaction(SECONDS)
                if number == 0:
                    checker.wait_for_equal_bounds(cluster, "__consumer_offsets", 0)
                    survivor.stop()
                    assert others[0].ctl("topic", "alter", "output", "--partitions", "2", "--yes").returncode == 0
                    until(lambda: all(len(cluster.partitions("output", node)) == 2 for node in others), "the topic has grown")
                    producer = begin_transaction(cluster, "copier")
        archived_tails(cluster, tmp_path)
        for node in others:
            node.kill()
        cluster.nodes, cluster.removed = [survivor], others
        command = [survivor.program, "recover-metadata", "--lost", "2,3", "--accept-loss", "--config", survivor.config]
        subprocess.run(command, check=True, timeout=120, env=survivor.environment())
        survivor.start()
        until(lambda: survivor.ctl("recover").returncode == 0, "all partitions can be recovered", 90)
        warnings = ctl(cluster, "recover", "--accept-loss", "--yes", codes=[10])["warnings"]
        assert any("the recovered metadata lacks output-1," in warning for warning in warnings), warnings
        found = until(findings, "the transactions are checked", 60)
        ((transactions,), (rewind,)) = found["incomplete_transactions"], found["offsets_ahead_of_output"]
        assert "'copier'" in transactions and "output-1" in transactions and "app" in rewind
