"""A cluster link copies topics at the same offsets from Chronik, Kafka 3.9 and Kafka 4.4, and never diverges silently."""

import contextlib
import functools
import itertools
import os
import re
import tarfile
import time
import urllib.error

import checker
import clients
import cluster as clusters
import linking
import messages
import pytest
import s3
import transactional
import wire
from apache_kafka import PASSWORD, USER
from confluent_kafka import TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)
from linking import DIFFERS, SECONDS, Link, append, begin_transaction, commit, ctl, done, producer_of, records, send, values
from members import QUICK, Member
from test_read_replicas import RACKS, TwoRackNode
from waiting import until

POLICY_VIOLATION = 44
SARAMA = clients.Client("sarama", (str(clients.TESTS / ".deps" / "sarama"),))
CONSUMERS = (clients.JAVA, clients.CONFLUENT, clients.FRANZ_GO, SARAMA)
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0.01"}

slow = pytest.mark.slow
pytestmark = pytest.mark.timeout(600)


@pytest.fixture(scope="module", params=["chronik", pytest.param("kafka3", marks=slow), pytest.param("kafka", marks=slow)])
def source(request, tmp_path_factory):
    with linking.running_source(request.param, tmp_path_factory.mktemp("source")) as running:
        running.is_kafka = request.param != "chronik"
        yield running


@pytest.fixture
def kafka(source):
    if not source.is_kafka:
        pytest.skip("this needs the listeners of Apache Kafka")
    return source.server


@functools.cache
def admin_of(cluster):
    """It is kept, because its requests fail once it is gone."""
    return AdminClient(transactional.LIBRDKAFKA | {"bootstrap.servers": cluster.bootstrap})


def batches(address, topic, end):
    return [batch for _, _, batch in wire.whole_batches(wire.read_log(address, topic, 0, end))]


def without_epochs(log):
    return [batch[:12] + batch[16:] for batch in log]


def wait_offset(cluster, group, topic, offset):

    def known():
        return transactional.offsets(cluster, group, topic)

    until(lambda: known() == [offset], lambda: f"{group} is at {offset}, and not at {known()}", SECONDS, 0.2)


def differences(verified):
    return [(found["first_offset"], found["last_offset"], found["kind"]) for found in verified["differences"]]


def metric(cluster, name, link):
    text = "".join(node.admin("/metrics") for node in cluster.answering)
    return [float(value) for value in re.findall(rf'^{name}{{link="{link.name}"}} (\S+)$', text, re.M)]


@pytest.mark.smoke
def test_a_topic_moves_with_its_batches_and_its_group(cluster, source, topic):
    source.create([topic], config={"retention.ms": "123456789"})
    for codec in clients.ALL_CODECS:
        producer = producer_of(source, **{"compression.type": codec, "linger.ms": 50})
        send(producer, topic, [codec * 50] * 20, key=b"key", headers=[("twice", b"\0"), ("twice", None)])
    commit(source, topic, topic, 40)

    with Link(cluster, source, topic) as link:
        assert link.created["topics"] == [topic]
        link.wait_copied(topic)
        original = without_epochs(batches(source.bootstrap, topic, 100))
        for node in cluster.nodes:
            with wire.Connection(node.address) as connection:
                until(lambda: connection.bounds(topic, 0) == (0, 100), f"{node} has the copy")
            assert without_epochs(batches(node.address, topic, 100)) == original
        with wire.Connection(cluster.leader(topic).address) as connection:
            assert connection.produce(topic, 0, wire.record_batch([b"early"])).error == POLICY_VIOLATION
        verified = link("verify")
        assert verified["equal"] and [partition["records"] for partition in verified["partitions"]] == [100]

        commit(source, topic, topic, 70)
        assert not link.promote("--dry-run")["promoted"]
        assert link.promote()["groups"] == 1
        assert transactional.offsets(cluster, topic, topic) == [70]
        assert append(cluster.leader(topic).address, topic, wire.record_batch([b"new"])) == 100
        assert link.promote()["promoted"], "a repeated promotion succeeds"
        (settings,) = done(admin_of(cluster).describe_configs([ConfigResource("topic", topic)]))
        assert settings["retention.ms"].value == "123456789"


@slow
def test_a_producer_that_survives_the_switch_loses_nothing_and_shares_its_id_with_nobody(cluster, source, topic):
    def new_id(address):
        with messages.Connection(address) as connection:

            def ask():
                return connection.ask("InitProducerId", 4, transactional_id=None, transaction_timeout_ms=1000)

            return until(lambda: [answer["producer_id"] for answer in [ask()] if not answer["error_code"]], "an id is issued")[0]

    def write(address, value, producer, sequence):
        return append(address, topic, wire.record_batch([value.encode()], producer=(producer, 0, sequence)))

    source.create([topic])
    old = [new_id(source.bootstrap) for _ in range(5)]
    for producer in old:
        write(source.bootstrap, "old", producer, 0)
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        link.promote()
        leader = cluster.leader(topic).address
        new = [new_id(node.address) for node in cluster.nodes for _ in range(5)]
        assert not set(new) & set(old)
        assert [write(leader, "new", producer, 0) for producer in new] == list(range(5, 20))
        assert [write(leader, "survivor", old[0], 1) for _ in range(2)] == [20, 20], "its retry is a duplicate"
        # This sequence number has been copied. It would be taken for a duplicate if the producer were remembered.
        assert write(leader, "again", old[1], 0) == 21
        assert [value for _, value in values(cluster, topic)] == ["old"] * 5 + ["new"] * 15 + ["survivor", "again"]


@slow
def test_a_gap_that_compaction_left_in_a_transaction_does_not_abort_it(cluster, source, topic):
    source.create([topic], config=COMPACTED)
    transaction, plain = begin_transaction(source, topic), producer_of(source)
    send(transaction, topic, ["committed"], key="kept")
    send(plain, topic, range(10), key="replaced")
    transaction.commit_transaction(SECONDS)
    transaction.begin_transaction()
    send(transaction, topic, ["aborted"], key="kept")
    transaction.abort_transaction(SECONDS)

    def has_gap():
        send(plain, topic, ["later"], key="replaced")
        return not any(1 <= offset <= 10 for offset, _ in values(source, topic))

    until(has_gap, "the source has compacted", 2 * SECONDS, 0.5)
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        copied = values(cluster, topic)
        assert copied[0] == (0, "committed") and {value for _, value in copied[1:]} == {"later"}
        assert link("verify")["equal"]
        assert link.promote()["promoted"]
        assert values(cluster, topic)[0] == (0, "committed")


@slow
def test_group_offsets_have_no_leader_epoch_and_never_replace_those_of_a_group_that_has_begun_here(cluster, source, topic):
    waiting, begun = f"{topic}-waiting", f"{topic}-begun"
    source.create([topic])
    send(producer_of(source), topic, range(10))
    for group in (waiting, begun):
        commit(source, group, topic, 2, leader_epoch=1000, metadata="note")
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        for group in (waiting, begun):
            wait_offset(cluster, group, topic, 2)
        with contextlib.closing(transactional.consumer_of(cluster, waiting, "read_committed")) as consumer:
            (copied,) = consumer.committed([TopicPartition(topic, 0)], SECONDS)
        assert (copied.leader_epoch, copied.metadata) == (None, "note")

        commit(cluster, begun, topic, 3)
        for group in (begun, waiting):
            commit(source, group, topic, 8)
        wait_offset(cluster, waiting, topic, 8)
        assert "never replaces" in link.wait_not_copied(f"group {begun}")
        assert f"group {begun}: its offset in {topic}-0 is 8 at the source, and 3 here" in link.blockers("--dry-run")
        assert "it has begun here" in link.blockers()
        commit(source, waiting, topic, 5)
        wait_offset(cluster, waiting, topic, 5)
        commit(cluster, begun, topic, 9)
        assert any(begun in warning for warning in link.promote()["warnings"])
        assert transactional.offsets(cluster, begun, topic) == [9]


@slow
@pytest.mark.parametrize("rewritten", [1, 5], ids=["shorter", "longer"])
def test_a_truncated_source_stops_the_partition(cluster, source, topic, rewritten, tmp_path):
    source.create([topic])
    append(source.bootstrap, topic, wire.record_batch([b"kept"]))
    go_back = source.remember(tmp_path)
    for _ in range(3):
        append(source.bootstrap, topic, wire.record_batch([b"lost"]))
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        link("pause")
        go_back()
        for _ in range(rewritten):
            append(source.bootstrap, topic, wire.record_batch([b"other"]))
        link("resume")
        linking.wait_finding(cluster, "link_stopped", f"{topic}-0")
        assert "truncated" in link.partitions(topic)[0]["problem"] and "truncated" in link.blockers()
        assert values(cluster, topic) == list(enumerate(["kept", "lost", "lost", "lost"]))
        assert sum(metric(cluster, "chronik_link_failing_partitions", link)) == 1


@slow
def test_a_topic_that_is_created_again_stops_and_is_copied_again_once_it_is_deleted_here(cluster, source, topic):
    source.create([topic])
    send(producer_of(source), topic, ["first"])
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        done(source.admin.delete_topics([topic]))
        until(lambda: topic not in source.admin.list_topics(timeout=SECONDS).topics, "the topic is gone")
        source.create([topic])
        send(producer_of(source), topic, ["second"] * 3)
        linking.wait_finding(cluster, "link_stopped", f"{topic}-0")
        assert "created again" in link.blockers()
        assert values(cluster, topic) == [(0, "first")]

        done(admin_of(cluster).delete_topics([topic]))
        link.wait_copied(topic)
        assert values(cluster, topic) == list(enumerate(["second"] * 3))


@slow
def test_verify_names_a_single_changed_record_and_a_transaction_that_ended_differently(cluster, source, topic, tmp_path):
    now = int(time.time() * 1000)

    def history(value, commits):
        source.wait_led(topic)
        append(source.bootstrap, topic, wire.record_batch([b"same"] * 7 + [value] + [b"same"] * 2, now))
        transaction = begin_transaction(source, topic)
        send(transaction, topic, ["in a transaction"], timestamp=now)
        (transaction.commit_transaction if commits else transaction.abort_transaction)(SECONDS)
        until(lambda: transactional.ends(source, topic) == [12], "the marker is written")
        append(source.bootstrap, topic, wire.record_batch([b"same"] * 10, now))

    source.create([topic])
    go_back = source.remember(tmp_path)
    history(b"one", commits=False)
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        assert link("verify")["equal"]
        link("pause")
        go_back()
        history(b"another", commits=True)
        (partition,) = link("verify", codes=(DIFFERS,))["partitions"]
        assert differences(partition) == [(7, 7, "changed"), (10, 11, "changed")]
        assert partition["checksum"] != partition["source_checksum"]


@slow
def test_verify_names_a_single_missing_record_that_compaction_cannot_explain(cluster, source, topic, tmp_path):
    start, offsets = int(time.time() * 1000) - 3_000_000, itertools.count()

    def write(producer, offset, key="replaced"):
        send(producer, topic, [offset], key=key, timestamp=start + 2000 * offset)

    source.create([topic], config=COMPACTED)
    go_back = source.remember(tmp_path)
    source.wait_led(topic)
    producer = producer_of(source)
    until(lambda: write(producer, next(offsets)) or values(source, topic)[0][0] > 0, "the source has compacted", SECONDS, 0.5)
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        assert link("verify")["equal"]
        link("pause")
        go_back()
        source.wait_led(topic)
        producer = producer_of(source)
        for offset in range(next(offsets)):
            write(producer, offset, "replaced" if offset else "only")
        (partition,) = link("verify", codes=(DIFFERS,))["partitions"]
        assert differences(partition) == [(0, 0, "missing")]


@slow
def test_the_log_start_follows_the_source_and_records_that_it_deleted_too_early_are_reported(cluster, source, topic):
    def delete_before(offset):
        done(source.admin.delete_records([TopicPartition(topic, 0, offset)]))

    source.create([topic])
    producer = producer_of(source)
    send(producer, topic, range(10))
    delete_before(3)
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        until(lambda: values(cluster, topic) == values(source, topic), "the copy begins where the source does")
        assert "link_overtaken" not in linking.findings(cluster)

        link("pause")
        send(producer, topic, range(10, 20))
        send(producer, topic, range(20, 30))
        delete_before(25)
        link("resume")
        linking.wait_finding(cluster, "link_overtaken", f"{topic}-0")
        link.wait_copied(topic)
        until(lambda: values(cluster, topic) == [(offset, str(offset)) for offset in range(25, 30)], "the copy goes on")
        assert link("verify")["equal"]
        link("resume")
        until(lambda: "link_overtaken" not in linking.findings(cluster), "the finding is cleared")


@slow
def test_a_promotion_waits_for_producers_and_transactions_and_later_writes_to_the_source_are_reported(cluster, source, topic):
    source.create([topic])
    with Link(cluster, source, topic) as link:
        with checker.Load(source, topic, 1, 200):
            until(lambda: link.partitions(topic), "the topic is linked", SECONDS)
            assert "still written to" in link.blockers("--idle", "3s")
        transaction = begin_transaction(source, topic)
        send(transaction, topic, ["open"])
        link.wait_copied(topic)
        assert "a transaction is open" in link.blockers()
        assert "open" not in dict(values(cluster, topic)).values()

        link("pause")
        transaction.commit_transaction(SECONDS)
        until(lambda: "1 record behind" in link.blockers(), "the marker is missed")
        link("resume")
        link.wait_copied(topic)
        link.promote()
        assert records(cluster, [topic]) == records(source, [topic])

        send(producer_of(source), topic, ["forgotten"])
        assert linking.wait_finding(cluster, "link_source_written", f"{topic}-0")["severity"] == "critical"
        assert sum(metric(cluster, "chronik_link_source_written_partitions", link)) == 1


@slow
def test_a_source_that_is_gone_needs_force_which_aborts_what_is_open(cluster, source, topic):
    source.create([topic])
    send(producer_of(source), topic, ["plain"])
    transaction = begin_transaction(source, topic)
    send(transaction, topic, ["open"])
    with Link(cluster, source, topic) as link:
        link.wait_copied(topic)
        with source.down():
            linking.wait_finding(cluster, "link_failing", f"{topic}-0")
            assert "from offset 2 on may be missing" in link.blockers()
            forced = link.promote("--force")
        assert forced["promoted"] and any("from offset 2 on may be missing" in blocker for blocker in forced["blockers"])
        send(producer_of(cluster), topic, ["new"])
        assert values(cluster, topic) == [(0, "plain"), (3, "new")]


@slow
def test_new_topics_partitions_and_settings_follow_and_a_local_topic_is_left_alone(cluster, source, topic):
    first, later, own, excluded = (f"{topic}-{name}" for name in ("first", "later", "own", "excluded"))
    source.create([first, own, excluded])
    send(producer_of(source), own, ["theirs"])
    checker.create(cluster, own)
    with Link(cluster, source, topic, "--exclude", "*-excluded") as link:
        assert "already has a topic" in link.wait_not_copied(f"topic {own}")
        source.create([later])
        done(source.admin.create_partitions([NewPartitions(first, 2)]))
        entry = ConfigEntry("max.message.bytes", "2000000", incremental_operation=AlterConfigOpType.SET)
        done(source.admin.incremental_alter_configs([ConfigResource("topic", first, incremental_configs=[entry])]))
        source.wait_led(first, 2)
        send(producer_of(source, **{"message.max.bytes": 2_000_000}), first, ["x" * 1_500_000], partition=1)
        link.wait_copied(first, 2)
        link.wait_copied(later)
        assert records(cluster, [first], 2) == records(source, [first], 2)
        admin = admin_of(cluster)

        def limit():
            return done(admin.describe_configs([ConfigResource("topic", first)]))[0]["max.message.bytes"].value

        until(lambda: limit() == "2000000", "the setting follows")
        assert [known["topic"] for known in link.describe()["topics"]] == [first, later]
        send(producer_of(cluster), own, ["ours"])
        assert values(cluster, own) == [(0, "ours")]

        link("delete", "--yes")
        assert ctl(cluster, "link", "list")["unlinked_topics"] == [first, later]
        with wire.Connection(cluster.leader(later).address) as connection:
            assert connection.produce(later, 0, wire.record_batch([b"early"])).error == POLICY_VIOLATION
        assert "link was deleted" in ctl(cluster, "link", "promote", later, "--yes", codes=(linking.NOT_READY,))["blockers"][0]
        assert ctl(cluster, "link", "promote", later, "--yes", "--force")["promoted"]
        assert append(cluster.leader(later).address, later, wire.record_batch([b"new"])) == 0


@slow
def test_the_rate_is_limited_and_the_lag_is_reported(cluster, source, topic):
    source.create([topic])
    for _ in range(60):
        append(source.bootstrap, topic, wire.record_batch([os.urandom(20_000)]))
    began = time.monotonic()
    with Link(cluster, source, topic, "--rate", "20000") as link:
        until(lambda: 0 < link.describe()["link"].get("lag_records", 0) < 60, "the lag is known", SECONDS)
        until(lambda: sum(metric(cluster, "chronik_link_lag_records", link)) > 0, "the lag is a metric")
        until(lambda: max(metric(cluster, "chronik_link_lag_seconds", link), default=0) > 3, "the lag in time is a metric")
        assert re.search(
            r"copies 1 topic; lag \d+ records", linking.wait_finding(cluster, "link", f"link {link.name}")["message"]
        )
        fetched = sum(metric(cluster, "chronik_link_fetched_bytes_total", link))
        assert 0 < fetched < 20_000 * (time.monotonic() - began + 5)
        link("alter", "--rate", "0")
        link.wait_copied(topic)
        assert link.describe()["link"]["lag_records"] == 0


@slow
def test_acls_and_quotas_follow_without_fences_and_without_covering_local_topics(source, topic):
    def acl(name, pattern, principal, operation, permission="allow"):
        return AclBinding("topic", name, pattern, principal, "*", operation, permission)

    def acls(admin):
        found = admin.describe_acls(AclBindingFilter("any", None, "any", None, None, "any", "any")).result(SECONDS)
        return {binding for binding in found if binding.name.startswith(topic)}

    linked, own = f"{topic}-linked", f"{topic}-own"
    source.create([linked])
    reads, local = acl(linked, "literal", "User:alice", "read"), acl(own, "literal", "User:carol", "read")
    done(source.admin.create_acls([reads, acl(topic, "prefixed", "User:bob", "write")]))
    quota = {"entity": [{"entity_type": "user", "entity_name": "alice"}], "ops": [{"key": "producer_byte_rate", "value": 4096.0}]}
    with messages.Connection(source.bootstrap) as connection:
        assert connection.ask("AlterClientQuotas", 0, entries=[quota])["entries"][0]["error_code"] == 0
    with clusters.Cluster(1, settings=clusters.UNHURRIED | linking.WITH_ACLS, threads=2) as cluster:
        admin = admin_of(cluster)
        checker.create(cluster, own, replication=1)
        done(admin.create_acls([local]))
        with Link(cluster, source, topic) as link:
            expected = {reads, local, acl(linked, "literal", "User:bob", "write")}
            until(lambda: acls(admin) == expected, lambda: f"the ACLs are copied: {acls(admin)}", SECONDS)
            until(lambda: "4096" in str(ctl(cluster, "quota", "list")), "the quota is copied", SECONDS)

            done(source.admin.create_acls([acl(linked, "literal", "User:bob", "write", "deny")]))
            done(source.admin.delete_acls([AclBindingFilter("topic", linked, "literal", "User:alice", "*", "read", "allow")]))

            def reasons():
                return " ".join(entry["reason"] for entry in link.describe()["not_copied"])

            until(lambda: "to fence" in reasons(), reasons, SECONDS)
            assert any("to fence" in warning for warning in link.promote()["warnings"])
            assert acls(admin) == expected - {reads}


@slow
def test_only_an_admin_creates_a_link_and_wrong_requests_say_why(cluster, source):
    node = cluster.nodes[0]
    request = {"name": "wrong", "connection": {"bootstrap": [source.bootstrap]}, "dry_run": True}
    operator = node.post("/admin/v1/keys", name=f"link-{next(linking.numbers)}", role="operator")["secret"]
    with pytest.raises(urllib.error.HTTPError) as refusal:
        node.admin("/admin/v1/links", key=operator, body=request)
    assert refusal.value.code == 403
    for change, cause in [
        ({"name": "a b"}, "not a valid name"),
        ({"topics": ["orders.+"]}, "not a pattern"),
        ({"replication_factor": 4}, "between 1 and"),
        ({"connection": {"bootstrap": [source.bootstrap] * 65}}, "at most 64"),
        ({"connection": {"bootstrap": [node.address]}}, "is this cluster"),
        ({"connection": {"bootstrap": [node.at("admin")]}}, "cannot read the source"),
        ({"connection": {"bootstrap": [source.bootstrap], "tls": {"ca": "text"}}}, "certificate"),
    ]:
        with pytest.raises(clusters.Refused, match=cause):
            node.post("/admin/v1/links", **request | change)
    assert node.post("/admin/v1/links", **request, accept_exposure=True)["dry_run"]
    assert not ctl(cluster, "link", "list")["links"]


@slow
def test_credentials_expire_are_replaced_and_appear_nowhere(source, kafka, topic, tmp_path):
    def login(user, password):
        (tmp_path / user).write_text(password)
        return ["--source-ca-file", kafka.certificate, "--user", user, "--password-file", tmp_path / user]

    def set_password(password):
        credential = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096)
        done(source.admin.alter_user_scram_credentials([UserScramCredentialUpsertion("reader", credential, password.encode())]))

    secret = "the-first-secret-of-the-reader"
    source.create([topic])
    set_password(secret)
    allowed = [AclBinding("topic", topic, "literal", "User:reader", "*", it, "allow") for it in ("read", "describe_configs")]
    done(source.admin.create_acls(allowed))
    send(producer_of(source), topic, ["before"])
    with (
        s3.Store() as store,
        clusters.Cluster(1, settings=clusters.merged(clusters.UNHURRIED, store.settings), threads=2) as cluster,
    ):
        node = cluster.nodes[0]
        with Link(cluster, source, topic, *login("reader", secret), bootstrap=kafka.secured) as link:
            link.wait_copied(topic)
            assert link.wait_not_copied("ACLs")
            set_password("another")
            with source.down():  # which ends the sessions
                pass
            send(producer_of(source), topic, ["after"])
            until(lambda: "password" in str(link.describe()["errors"]), lambda: f"{link.describe()} names the cause", SECONDS)
            linking.wait_finding(cluster, "link_failing", f"{topic}-0")

            link("alter", "--bootstrap", kafka.secured, *login(USER, PASSWORD), "--sasl", "PLAIN")
            link.wait_copied(topic)
            assert "create the user here" in link.wait_not_copied("user reader")
            until(lambda: any(b"after" in body for body, _ in list(store.objects.values())), "the copy is archived", SECONDS)
            assert node.ctl("debug", "bundle", "--file", tmp_path / "bundle.tar.gz").returncode == 0
            with tarfile.open(tmp_path / "bundle.tar.gz") as bundle:
                shown = [bundle.extractfile(member).read() for member in bundle if member.isfile()]
            pages = [node.admin(f"/admin/v1/{page}", timeout=30) for page in ("links", f"links/{link.name}", "health", "audit")]
            shown += [str(pages).encode(), node.log_text().encode(), *(body for body, _ in list(store.objects.values()))]
            assert not [text for text in shown if secret.encode() in text or PASSWORD.encode() in text]


@slow
def test_a_link_follows_the_leaders_of_a_source_whose_nodes_are_killed(cluster, topic):
    with clusters.Cluster(3, threads=2) as source:
        checker.create(source, topic, 3)
        with Link(cluster, source, topic) as link:

            def copied():
                return sum(partition.get("end_offset", 0) for partition in link.partitions(topic))

            with checker.Load(source, topic, 3, 300) as load:
                for node in source.nodes:
                    node.kill()
                    goal = sum(load.sent) + 300
                    until(lambda goal=goal: copied() > goal, f"copying goes on without {node}", SECONDS, 0.2)
                    source.start()
                    source.wait_in_sync(topic)
            link.wait_copied(topic, 3)
            assert link.promote()["promoted"]
            assert records(cluster, [topic], 3) == records(source, [topic], 3)


@slow
@pytest.mark.kills
@pytest.mark.timeout(1200)
def test_200_topics_move_under_load_while_nodes_are_killed_and_four_clients_continue(source, topic):

    def names(kind, count):
        return [f"{topic}-{kind}-{number}" for number in range(count)]

    plain, compacted, transacted = names("plain", 140), names("compacted", 30), names("transactional", 30)
    source.create(plain + transacted)
    source.create(compacted, config=COMPACTED)
    producer, rounds = producer_of(source, **{"compression.type": "lz4", "linger.ms": 20}), itertools.count()

    def write():
        number = next(rounds)
        transaction = begin_transaction(source, topic)
        for name in transacted:
            transaction.produce(name, f"round {number}", partition=0)
        for name, key in itertools.product(plain + compacted, range(10)):
            producer.produce(name, f"round {number}", str(key), partition=0)
        assert producer.flush(SECONDS) == 0 and transaction.flush(SECONDS) == 0
        (transaction.abort_transaction if number % 3 == 1 else transaction.commit_transaction)(SECONDS)

    def follow():
        """Writes until the link has copied more than the source had before."""
        (goal,) = transactional.ends(source, plain[0])

        def is_beyond():
            write()
            return any(partition.get("end_offset", 0) > goal for partition in link.partitions(plain[0]))

        until(is_beyond, "copying goes on", 3 * SECONDS, 0.5)

    def latest(found):
        return {at: {key: (offset, value) for offset, _, key, value, _ in read} for at, read in found.items()}

    for _ in range(3):
        write()
    groups = {client: f"{topic}-{client}" for client in CONSUMERS}
    with clusters.Cluster(3, settings=linking.SETTINGS, threads=2) as cluster, Link(cluster, source, topic) as link:
        with checker.Load(source, plain[-1], 1, 200):
            follow()
            for node in cluster.nodes:
                node.kill()
                follow()
                cluster.start()
            with source.down():
                pass
            follow()
        for client, group in groups.items():
            assert [record["offset"] for record in client.consume(source, plain[0], 12, group)] == list(range(12))
        until(lambda: link.describe()["link"]["topics"] == 200, "all topics are linked", SECONDS)
        until(lambda: link.describe()["link"].get("lag_records") == 0, "the link has caught up", SECONDS)
        assert link("verify")["equal"]
        either = (0, linking.NOT_READY)
        until(lambda: not link.promote("--dry-run", codes=either)["blockers"], "the consumers have left their groups", SECONDS)
        promotion = link.promote()
        assert (len(promotion["topics"]), promotion["groups"]) == (200, len(groups))

        for isolation in ("read_committed", "read_uncommitted"):
            assert records(cluster, plain + transacted, 1, isolation) == records(source, plain + transacted, 1, isolation)
        assert latest(records(cluster, compacted)) == latest(records(source, compacted))
        (end,) = transactional.ends(source, plain[0])
        send(producer_of(cluster), plain[0], ["new"] * 3, key="key")
        for client, group in groups.items():
            assert [record["offset"] for record in client.consume(cluster, plain[0], end - 9, group)] == list(range(12, end + 3))


@slow
def test_a_linked_topic_gets_a_read_replica_and_a_group_of_the_consumer_protocol_continues_there(source, topic):
    source.create([topic])
    send(producer_of(source), topic, range(10))
    # Kafka 3.9 has the consumer protocol only as a preview.
    with Member(source.bootstrap, topic, [topic], "range") as member:
        until(lambda: len(member.read) == 10, "the group reads at the source", SECONDS)
    send(producer_of(source), topic, range(10, 20))
    with (
        clusters.Cluster(4, node_class=TwoRackNode, settings=clusters.UNHURRIED | {"broker": QUICK}) as cluster,
        Link(cluster, source, topic, "--replication-factor", 1) as link,
    ):
        link.wait_copied(topic)
        (leader,) = cluster.replicas(topic, 0)
        rack = "far" if leader.id <= 3 else "near"
        assert leader.ctl("topic", "alter", topic, "--set", f"{RACKS}={rack}", "--yes").returncode == 0
        until(lambda: len(cluster.wait_in_sync(topic)[0].isr) == 2, "the read replica is in sync", SECONDS)
        assert link.promote()["promoted"]
        send(producer_of(cluster), topic, range(20, 30))
        with Member(cluster.bootstrap, topic, [topic], settings={"client.rack": rack}) as member:
            until(lambda: len(member.read) >= 20, "the group reads the rest here", SECONDS)
        assert (member.read, member.errors) == ([(0, offset) for offset in range(10, 30)], [])
        original, copy = (batches(node.address, topic, 30) for node in cluster.replicas(topic, 0))
        assert original == copy


@slow
def test_copying_continues_while_a_linked_partition_moves_to_other_nodes(four, source, topic):
    source.create([topic])
    with Link(four, source, topic, "--replication-factor", 2) as link:
        with checker.Load(source, topic, 1, 200) as load:
            load.wait_for_more(100)
            until(lambda: any(partition.get("end_offset") for partition in link.partitions(topic)), "copying begins", SECONDS)
            four.wait_in_sync(topic)
            others = [node.id for node in four.nodes if node not in four.replicas(topic, 0)]
            moved = four.nodes[0].ctl("partition", "move", f"{topic}-0", "--replicas", ",".join(map(str, others)), "--yes")
            assert moved.returncode == 0, moved.stderr
            until(lambda: four.partitions(topic)[0].replicas == others, "the partition has moved", SECONDS)
            load.wait_for_more(100)
        link.wait_copied(topic)
        assert link("verify")["equal"] and link.promote()["promoted"]
        assert records(four, [topic]) == records(source, [topic])
