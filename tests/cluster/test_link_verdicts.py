"""`link promote` and `link verify` claim only what they have proven, also if the source is faulty, slow or large."""

import concurrent.futures
import itertools
import os
import time

import checker
import cluster as clusters
import linking
import messages
import pytest
import transactional
import wire
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AclBinding, NewPartitions, ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion
from kafka_cluster import running_kafka
from linking import DIFFERS, NOT_READY, SECONDS, Link, append, commit, done, producer_of, records, send
from members import Member
from slow_line import DistantNode, slow_line
from waiting import until

UNKNOWN = 1

slow = pytest.mark.slow
pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module", params=["chronik", pytest.param("kafka3", marks=slow), pytest.param("kafka", marks=slow)])
def source(request, tmp_path_factory):
    with linking.running_source(request.param, tmp_path_factory.mktemp("source")) as running:
        running.is_kafka = request.param != "chronik"
        yield running


def wait_ready(link):
    def blockers():
        return link.promote("--dry-run", codes=(0, NOT_READY))["blockers"]

    until(lambda: not blockers(), lambda: f"these blockers pass: {blockers()}", SECONDS, 0.5)


def wait_in_top(cluster, text):
    def screen():
        return " ".join(cluster.nodes[0].ctl("top", "--once").stdout.split())

    until(lambda: text in screen(), lambda: f"top shows {text}: {screen()}", SECONDS, 1)


def test_a_verification_continues_while_leadership_moves(cluster, source, topic):
    source.create([topic])
    send(producer_of(source), topic, range(10))

    def transfer():
        for node in itertools.islice(itertools.cycle(cluster.nodes), 30):
            linking.ctl(cluster, "partition", "transfer-leader", f"{topic}-0", "--to", node.id, "--yes")

    with Link(cluster, source, topic) as link, concurrent.futures.ThreadPoolExecutor() as pool:
        link.wait_copied(topic)
        transfers = pool.submit(transfer)
        while not transfers.done():
            assert link("verify")["equal"]
        transfers.result()


def test_both_verdicts_name_everything_that_the_copy_lacks(cluster, source, topic):
    source.create([topic])
    producer = producer_of(source)
    send(producer, topic, range(10))
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        link("pause")
        until(lambda: all(node.admin(f"/admin/v1/links/{link.name}")["link"]["paused"] for node in cluster.nodes), "all pause")
        send(producer, topic, range(90))
        verified = link("verify", codes=(UNKNOWN,))
        assert not verified["equal"] and f"{topic}-0: offsets 10 to 99 are not copied" in verified["errors"][0]

        source.create([f"{topic}-new"])
        done(source.admin.create_partitions([NewPartitions(topic, 2)]))
        source.wait_led(topic, 2)
        done(source.admin.delete_records([TopicPartition(topic, 0, 4)]))
        commit(source, topic, topic, 7)
        differences = link("verify", codes=(DIFFERS,))["differences"]
        assert differences == [
            f"topic {topic}-new: it is missing here; wait for the link to create it",
            f"topic {topic}: the source has 2 partitions, and the copy has 1",
            f"{topic}-0: the log starts at offset 0 here, and at 4 at the source",
            f"group {topic}: its offset in {topic}-0 is 7 at the source, and missing here",
        ]
        blockers = link.blockers("--idle", "1ms").splitlines()
        assert set(differences[:2]) < set(blockers) and any("90 records behind" in blocker for blocker in blockers)
        assert set(differences[:2]) < set(link.promote("--force", "--idle", "1ms")["blockers"])


@slow
def test_a_group_with_members_at_the_source_blocks_the_promotion(cluster, source, topic):
    source.create([topic])
    send(producer_of(source), topic, range(10))
    commit(source, topic, topic, 10)
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        with Member(source.bootstrap, topic, [topic], "range") as member:
            until(lambda: member.holds, "the member has joined", SECONDS)
            assert f"group {topic}: it still has members at the source" in link.blockers()
        wait_ready(link)
        assert link.promote()["groups"] == 1


def test_an_acl_that_the_source_revokes_before_the_promotion_ends_here(topic):
    def change(side, verb, user):
        linking.ctl(side, "acl", verb, "--principal", f"User:{user}", "--operation", "read", "--topic", topic, "--yes")

    def users():
        return {acl["principal"].removeprefix("User:") for acl in linking.ctl(here, "acl", "list")["acls"]}

    settings = clusters.UNHURRIED | linking.WITH_ACLS
    with clusters.Cluster(1, settings=settings) as there, clusters.Cluster(1, settings=settings) as here:
        checker.create(there, topic, 1, 1)
        for user in ("early", "late", "moved", "own"):
            change(there, "create", user)
        with Link(here, there, topic) as link:
            until(lambda: len(users()) == 4, "the ACLs are copied", SECONDS)
            change(here, "delete", "own")
            change(here, "create", "own")
            change(there, "delete", "own")
            change(there, "delete", "early")
            until(lambda: users() == {"late", "moved", "own"}, lambda: f"a round revokes the ACL: {users()}", SECONDS)
            wait_ready(link)
            change(there, "delete", "late")
            assert link.promote()["promoted"] and users() == {"moved", "own"}
            change(there, "delete", "moved")
            assert "promoted topics" in link.wait_not_copied("ACL") and users() == {"moved", "own"}


def test_the_copy_of_an_acl_can_be_undone(topic):
    def copies():
        return [it["id"] for it in linking.ctl(here, "audit")["entries"] if it["action"] == "acl.create"]

    settings = clusters.UNHURRIED | linking.WITH_ACLS
    with clusters.Cluster(1, settings=settings) as there, clusters.Cluster(1, settings=settings) as here:
        checker.create(there, topic, 1, 1)
        linking.ctl(there, "acl", "create", "--principal", "User:reader", "--operation", "read", "--topic", topic, "--yes")
        with Link(here, there, topic) as link:
            (copy,) = until(copies, "the ACL is copied", SECONDS)
            wait_ready(link)
            assert link.promote()["promoted"]
        assert len(linking.ctl(here, "acl", "list")["acls"]) == 1
        linking.ctl(here, "undo", copy, "--yes")
        assert linking.ctl(here, "acl", "list")["acls"] == []


def test_a_first_offset_in_an_open_transaction_blocks_the_promotion_and_top_shows_that(cluster, source, topic):
    source.create([topic])
    send(producer_of(source), topic, range(10))
    consumer = transactional.consumer_of(source, topic, "read_committed")
    transaction = linking.begin_transaction(source, topic)
    transaction.send_offsets_to_transaction([TopicPartition(topic, 0, 6)], consumer.consumer_group_metadata(), SECONDS)
    consumer.close()
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        assert "a transaction is open" in link.blockers()
        wait_in_top(cluster, "ago: group offsets: a transaction is open")
        transaction.commit_transaction(SECONDS)
        wait_in_top(cluster, "ready to promote")
        assert link.promote()["groups"] == 1 and transactional.offsets(cluster, topic, topic) == [6]


@slow
def test_what_the_source_hides_from_the_links_user_is_unknown(cluster, source, topic, tmp_path):
    def acl(kind, name, pattern, operation, permission="allow"):
        done(source.admin.create_acls([AclBinding(kind, name, pattern, "User:limited", "*", operation, permission)]))

    def expect(*causes):
        def is_reported():
            lists = link.blockers("--dry-run").splitlines(), link("verify", codes=(UNKNOWN,))["errors"]
            return all(len(found) == len(causes) and all(map(str.startswith, found, causes, strict=True)) for found in lists)

        until(is_reported, lambda: f"{causes} are the blockers: {link.blockers('--dry-run')}", SECONDS, 0.5)

    if not source.is_kafka:
        pytest.skip("this needs the listeners of Apache Kafka")
    secret, credential = f"{topic}-secret", ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096)
    (tmp_path / "password").write_text("password")
    done(source.admin.alter_user_scram_credentials([UserScramCredentialUpsertion("limited", credential, b"password")]))
    acl("topic", topic, "literal", "read")
    acl("topic", secret, "literal", "all", "deny")
    source.create([topic, secret])
    send(producer_of(source), topic, range(10))
    commit(source, topic, topic, 3)
    options = "--no-acls", "--user", "limited", "--password-file", tmp_path / "password"
    with Link(cluster, source, topic, *options, bootstrap=source.server.login) as link:
        link.wait_copied(topic)
        expect("topics: the source may hide some", "groups: the source may hide some", "groups: a coordinator")
        acl("topic", "__consumer_offsets", "literal", "describe")
        link("alter", "--topics", f"{topic},{secret}", "--groups", topic)
        expect(f"topic {secret}: the link's user may not", f"group {topic}: the link's user may not")
        link("alter", "--topics", f"{topic}*", "--groups", f"{topic}*")
        acl("broker", "kafka-cluster", "literal", "describe")
        expect(f"topic {topic}*:", f"topic {secret}:", f"group {topic}: the source responds with GroupAuthorizationFailed")
        acl("topic", topic, "prefixed", "read")
        acl("group", topic, "prefixed", "describe")
        expect(f"topic {secret}:")
        link("alter", "--exclude", secret)
        wait_ready(link)
        assert link("verify")["equal"] and link.promote()["groups"] == 1


@slow
def test_a_topic_moves_under_a_quota_of_the_source(cluster, source, topic):
    def set_quota(remove):
        entity = {"entity_type": "client-id", "entity_name": "chronik-link"}
        entry = {"entity": [entity], "ops": [{"key": "consumer_byte_rate", "value": 50_000.0, "remove": remove}]}
        with messages.Connection(source.bootstrap) as connection:
            assert connection.ask("AlterClientQuotas", 0, entries=[entry])["entries"][0]["error_code"] == 0

    set_quota(remove=False)
    source.create([topic])
    for _ in range(75):
        append(source.bootstrap, topic, wire.record_batch([os.urandom(20_000)]))
    began = time.monotonic()
    with Link(cluster, source, topic, "--no-quotas") as link:
        link.wait_copied(topic)
        assert link("verify")["equal"] and link.promote()["promoted"]
    assert time.monotonic() - began > 20, "the quota has had an effect"
    set_quota(remove=True)


@slow
def test_10000_groups_move_over_a_slow_line_with_progress_and_a_write_during_the_checks_is_noticed(topic):
    groups = {f"g{number}": number % 20 for number in range(10_000)}

    def commit_some(names):
        with messages.Connection(source.bootstrap) as connection:
            for name in names:
                topics = [{"name": topic, "partitions": [{"partition_index": 0, "committed_offset": groups[name]}]}]

                def is_stored(name=name, topics=topics):
                    response = connection.ask("OffsetCommit", 8, group_id=name, topics=topics)
                    return response["topics"][0]["partitions"][0]["error_code"] == 0

                until(is_stored, f"{name} commits", SECONDS)

    def run(*arguments):
        began = time.monotonic()
        finished = node.ctl("link", *arguments, seconds=400)
        print(f"{arguments[0]}: {time.monotonic() - began:.0f} s")
        assert finished.returncode == 0, finished.stdout + finished.stderr
        return finished

    with (
        clusters.Cluster(1, node_class=DistantNode, settings=clusters.UNHURRIED, threads=2) as source,
        clusters.Cluster(1, settings=clusters.UNHURRIED, threads=2) as cluster,
        slow_line(source.nodes[0]) as address,
    ):
        node = cluster.nodes[0]
        checker.create(source, topic, 1, 1)
        for size in [20_000] * 20 + [1_000_000]:
            append(source.bootstrap, topic, wire.record_batch([os.urandom(size)]))
        commit(source, "g0", topic, 0)
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(commit_some, [list(groups)[first::8] for first in range(8)]))
        with Link(cluster, source, "", bootstrap=address) as link:
            link.prefix = topic
            link.wait_copied(topic)
            verified = run("verify", link.name)
            assert "the offsets of 10,000 groups" in verified.stdout and "Comparing records" in verified.stderr

            response, is_written = {"progress": {"run": "", "step": ""}}, False
            while progress := response.get("progress"):
                if "of 10,000 groups" in progress["step"] and not is_written:
                    is_written = append(source.bootstrap, topic, wire.record_batch([b"late"])) > 0
                response = node.post(f"/admin/v1/link-promotions?run={progress['run']}", link=link.name)
            assert not response["promoted"] and "still written to" in response["blockers"][0]

            link.wait_copied(topic)
            groups["g1"] = 22
            commit_some(["g1"])
            promoted = run("promote", "--link", link.name, "--yes")
            assert "the offsets of 10,000 groups" in promoted.stdout and "of 10,000 groups" in promoted.stderr
            with messages.Connection(node.address) as connection:
                found = {name: connection.ask("OffsetFetch", 5, group_id=name, topics=None)["topics"] for name in groups}
            assert {name: topics[0]["partitions"][0]["committed_offset"] for name, topics in found.items()} == groups
            assert records(cluster, [topic]) == records(source, [topic])


@slow
def test_a_migration_from_three_kafka_brokers_whose_leaders_change_loses_nothing(cluster, topic, tmp_path):
    def copied():
        return [partition.get("end_offset", 0) for partition in link.partitions(topic)] or [0] * 3

    def follow():
        goals = list(load.sent)
        until(
            lambda: all(map(int.__gt__, copied(), goals, strict=False)),
            lambda: f"the copy passes {goals}: {copied()}",
            2 * SECONDS,
            0.5,
        )

    strict, groups = f"{topic}-strict", [f"{topic}-{number}" for number in range(3)]
    with running_kafka(tmp_path) as kafka:
        checker.create(kafka, topic, 3, config={"min.insync.replicas": 2})
        checker.create(kafka, strict, config={"min.insync.replicas": 3})
        commit(kafka, groups[0], topic, 0)
        with Link(cluster, kafka, topic) as link:
            with checker.Load(kafka, topic, 3, 30) as load:
                follow()
                for node in kafka.nodes:
                    (node.kill if node.id == 2 else node.stop)()
                    kafka.wait_in_sync(topic, 2)
                    assert node.id not in [partition.leader for partition in kafka.partitions(topic)]
                    follow()
                    position = copied()[0]
                    for group in groups:
                        commit(kafka, group, topic, position)
                    if node is not kafka.nodes[-1]:
                        node.start()
                        for name in (topic, strict, "__consumer_offsets"):
                            kafka.wait_in_sync(name)

            # Below min.insync.replicas the high watermark stands still, and acks=1 is still acknowledged.
            kafka.wait_in_sync(strict, 2)
            send(producer_of(kafka, **{"enable.idempotence": False, "acks": 1}), strict, range(100))
            link.wait_copied(topic, 3)
            assert f"{strict}-0: the source has 100 records above its high watermark 0" in link.blockers()
            assert f"{strict}-0: offsets 0 to 99" in str(link("verify", codes=(UNKNOWN,))["errors"])

            kafka.nodes[-1].start()
            kafka.wait_in_sync(strict)
            wait_ready(link)
            assert link("verify")["equal"] and link.promote()["groups"] == len(groups)
            moved = records(cluster, [topic], 3)
            assert moved == records(kafka, [topic], 3) and [len(log) for log in moved.values()] == load.sent
            assert linking.values(cluster, strict) == [(offset, str(offset)) for offset in range(100)]
            assert [transactional.offsets(cluster, group, topic) for group in groups] == [[position]] * len(groups)
