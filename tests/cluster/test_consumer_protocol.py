"""Groups of the consumer protocol (KIP-848) with real clients: librdkafka, Java and Kafka's tools."""

import contextlib
import json
import subprocess

import checker
import clients
import cluster as clusters
import pytest
import queues
import s3
import security
from cluster import until
from confluent_kafka import (
    OFFSET_INVALID,
    Consumer,
    ConsumerGroupState,
    ConsumerGroupType,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    ResourcePatternType,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)
from members import QUICK, Feed, JavaMember, Member

SECONDS = 60


@pytest.fixture(scope="module")
def nodes():
    settings = clusters.UNHURRIED | {"broker": QUICK, "acl": {"enabled": True, "super_users": ["User:ANONYMOUS"]}}
    with clusters.Cluster(3, node_class=security.LoginNode, settings=settings) as running:
        yield running


@pytest.fixture
def admin(nodes):
    return AdminClient({"bootstrap.servers": nodes.bootstrap})


def wait_divided(members, topic, partitions):
    """Waits until each partition has exactly one reader, and each member some partition."""
    wanted = [(topic, partition) for partition in range(partitions)]

    def divided():
        return all(m.holds for m in members) and sorted(held for m in members for held in m.holds) == wanted

    until(divided, lambda: f"the members divide {topic}: {[(m.holds, m.errors) for m in members]}", SECONDS)


def wait_all_read(feed, members):
    feed.close()

    def missing():
        return feed.written - {record for member in members for record in member.read}

    until(lambda: not missing(), lambda: f"all records are read, not {sorted(missing())[:10]}", SECONDS)
    assert feed.written


def described(admin, group):
    return admin.describe_consumer_groups([group])[group].result(SECONDS)


def wait_stable(admin, group, kind):
    def state():
        return (lambda found: (found.type, found.state))(described(admin, group))

    until(lambda: state() == (kind, ConsumerGroupState.STABLE), lambda: f"{group} is stable and {kind}: {state()}", SECONDS)


@pytest.mark.parametrize("classic", ["range", "cooperative-sticky"])
def test_a_group_under_load_switches_to_the_new_protocol_and_back_member_by_member(nodes, admin, topic, classic):
    checker.create(nodes, topic, 6)
    with Feed(nodes.bootstrap, topic, 6) as feed, contextlib.ExitStack() as stack:

        def start(protocol):
            return stack.enter_context(Member(nodes.bootstrap, topic, [topic], protocol))

        members = [start(classic) for _ in range(3)]
        wait_divided(members, topic, 6)
        for protocol, kind in (("consumer", ConsumerGroupType.CONSUMER), (classic, ConsumerGroupType.CLASSIC)):
            for _ in range(3):
                members[-3].close()
                members.append(start(protocol))
                wait_divided(members[-3:], topic, 6)
            wait_stable(admin, topic, kind)
        wait_all_read(feed, members)
    assert [error for member in members for error in member.errors] == []


@pytest.mark.slow
def test_java_shares_a_group_with_classic_members_and_kafka_reads_its_records(nodes, admin, topic):
    checker.create(nodes, topic, 3)
    with Feed(nodes.bootstrap, topic, 3) as feed, Member(nodes.bootstrap, topic, [topic], "cooperative-sticky") as old:
        wait_divided([old], topic, 3)
        with JavaMember(nodes.bootstrap, topic, topic) as java, Member(nodes.bootstrap, topic, [f"^{topic}"]) as matching:
            wait_divided([old, java, matching], topic, 3)
            wait_all_read(feed, [old, java, matching])
            command = [clients.BIN / "kafka-consumer-groups", "--bootstrap-server", nodes.bootstrap, "--group", topic]
            shown = subprocess.run([*command, "--describe", "--members", "--verbose"], capture_output=True, text=True, check=True)
            assert "UPGRADED" in shown.stdout and all(f"{topic}:{partition}" in shown.stdout for partition in range(3)), (
                shown.stdout
            )
            group = json.loads(nodes.any_node().ctl("group", "describe", topic, "-o", "json").stdout)
            assert (group["state"], group["members"], len(group["partitions"])) == ("Stable", 3, 3)
        wait_stable(admin, topic, ConsumerGroupType.CLASSIC)

    java = clients.TESTS / "clients" / "java"
    lines = subprocess.run(
        [java / "run", java / "GroupRecords.java", nodes.bootstrap], capture_output=True, text=True, check=True
    )
    records = [line.split("\t") for line in lines.stdout.splitlines() if line.count("\t") == 2 and "\tConsumerGroup" in line]
    records = [record for record in records if f"groupId='{topic}'" in record[1]]
    assert [record for record in records if record[0] != "true"] == []
    kinds = {value.partition("(")[0].removeprefix("ConsumerGroup").removesuffix("Value") for _, _, value in records}
    assert kinds == {
        "Metadata",
        "MemberMetadata",
        "TargetAssignmentMetadata",
        "TargetAssignmentMember",
        "CurrentMemberAssignment",
        "RegularExpression",
        "null",
    }
    assert any("name='cooperative-sticky'" in value for _, _, value in records)
    assert set({key: value for _, key, value in records}.values()) == {"null"}, "the classic group leaves none of them"


@pytest.mark.slow
@pytest.mark.parametrize(("commit", "expected"), [("automatic", OFFSET_INVALID), ("explicit", 1)])
def test_a_java_consumer_that_closes_after_a_change_of_leader_needs_an_explicit_commit(nodes, topic, commit, expected):
    """The manual recommends the explicit commit. That advice can go when the client's automatic one is complete."""
    checker.create(nodes, topic, 1)
    client, java = {"bootstrap.servers": nodes.bootstrap}, clients.TESTS / "clients" / "java"
    queues.produce(client, topic, ["x"], 0)
    command = [java / "run", java / "LastCommit.java", nodes.bootstrap, topic, commit]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as consumer, contextlib.ExitStack() as cleanup:
        cleanup.callback(consumer.kill)
        assert "read\n" in consumer.stdout
        nodes.wait_in_sync(topic)
        leader = nodes.leader(topic)
        leader.post(f"/admin/v1/partitions/{topic}/0/leader", to=nodes.others(leader)[0].id)
        assert consumer.wait(SECONDS) == 0
    with contextlib.closing(Consumer(client | {"group.id": topic})) as successor:
        assert successor.committed([TopicPartition(topic, 0)], SECONDS)[0].offset == expected


def test_a_pattern_matches_only_topics_that_the_member_may_describe_and_follows_their_growth(nodes, admin, topic):
    seen, hidden = (checker.create(nodes, f"{topic}-{name}") for name in ("seen", "hidden"))
    password = UserScramCredentialUpsertion("bob", ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), b"secret")
    admin.alter_user_scram_credentials([password])["bob"].result(SECONDS)

    def allow(kind, name):
        return AclBinding(kind, name, ResourcePatternType.LITERAL, "User:bob", "*", AclOperation.READ, AclPermissionType.ALLOW)

    for created in admin.create_acls([allow(ResourceType.GROUP, topic), allow(ResourceType.TOPIC, seen)]).values():
        created.result(SECONDS)
    until(lambda: all("User:bob" in node.ctl("acl", "list").stdout for node in nodes.nodes), "every node has the ACLs")
    login = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "SCRAM-SHA-256",
        "sasl.username": "bob",
        "sasl.password": "secret",
    }
    with Member(",".join(node.at(security.LOGIN) for node in nodes.nodes), topic, [f"^{topic}-.*"], settings=login) as member:
        wait_divided([member], seen, 1)
        admin.create_partitions([NewPartitions(seen, 3)])[seen].result(SECONDS)
        wait_divided([member], seen, 3)
        (only,) = described(admin, topic).members
        assert hidden not in {each.topic for each in only.target_assignment.topic_partitions}


def test_a_static_member_restarts_without_a_rebalance_until_the_groups_own_session_timeout_expires(nodes, admin, topic):
    checker.create(nodes, topic, 2)

    def static():
        return Member(nodes.bootstrap, topic, [topic], settings={"group.instance.id": "pod-0"})

    def configure(value):
        entry = ConfigEntry("consumer.session.timeout.ms", value, incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource(ResourceType.GROUP, topic, incremental_configs=[entry])
        admin.incremental_alter_configs([resource])[resource].result(SECONDS)

    with Member(nodes.bootstrap, topic, [topic]) as other:
        with static() as first:
            wait_divided([other, first], topic, 2)
            held, revocations = first.holds, other.revocations
        with static() as second:
            wait_divided([other, second], topic, 2)
            assert (second.holds, other.revocations) == (held, revocations)
            with pytest.raises(KafkaException, match="from 1000 to"):
                configure("5")
            configure("3000")
            resource = ConfigResource(ResourceType.GROUP, topic)

            def setting():
                return admin.describe_configs([resource])[resource].result(SECONDS)["consumer.session.timeout.ms"]

            until(lambda: (setting().value, setting().source) == ("3000", 8), "the group has the setting")
        with static() as third:
            wait_divided([other, third], topic, 2)
        until(lambda: len(other.holds) == 2, "the session of the static member expires", 30)


@pytest.mark.smoke
def test_offsets_in_a_transaction_are_fenced_by_membership(nodes, topic):
    checker.create(nodes, topic)
    producer = Producer({"bootstrap.servers": nodes.bootstrap, "transactional.id": topic})
    producer.init_transactions(SECONDS)
    member = Consumer({"bootstrap.servers": nodes.bootstrap, "group.id": topic, "group.protocol": "consumer"})
    member.subscribe([topic])
    until(lambda: member.poll(0.05) or member.assignment(), "the member has the partition", SECONDS)
    metadata = member.consumer_group_metadata()
    producer.begin_transaction()
    producer.send_offsets_to_transaction([TopicPartition(topic, 0, 7)], metadata, SECONDS)
    producer.commit_transaction(SECONDS)
    member.close()
    producer.begin_transaction()
    with pytest.raises(KafkaException) as rejected:
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, 9)], metadata, SECONDS)
    assert rejected.value.args[0].code() == KafkaError.UNKNOWN_MEMBER_ID
    producer.abort_transaction(SECONDS)
    reader = Consumer({"bootstrap.servers": nodes.bootstrap, "group.id": topic})
    assert reader.committed([TopicPartition(topic, 0)], SECONDS)[0].offset == 7
    reader.close()


@pytest.mark.kills
@pytest.mark.slow
def test_members_keep_their_partitions_when_the_coordinator_dies(topic):
    with clusters.Cluster(3, settings={"broker": QUICK}) as cluster, contextlib.ExitStack() as stack:
        checker.create(cluster, topic, 6)
        feed = stack.enter_context(Feed(cluster.bootstrap, topic, 6))
        members = [stack.enter_context(Member(cluster.bootstrap, topic, [topic])) for _ in range(2)]
        wait_divided(members, topic, 6)
        before = [member.holds for member in members]
        cluster.wait_in_sync("__consumer_offsets")
        cluster.leader("__consumer_offsets").kill()
        members.append(stack.enter_context(Member(cluster.bootstrap, topic, [topic])))
        wait_divided(members, topic, 6)
        assert all(member.holds <= held for member, held in zip(members, before, strict=False))
        wait_all_read(feed, members)
        assert [error for member in members for error in member.errors if "member lost" in error] == []


@pytest.mark.kills
def test_a_standby_continues_at_the_groups_offsets(topic):
    with s3.Store() as store:
        settings = clusters.merged(clusters.UNHURRIED, store.settings, {"broker": QUICK})
        with clusters.Cluster(1, settings=settings) as primary, clusters.Cluster(1, settings=settings) as standby:
            (node,), (other,) = primary.nodes, standby.nodes
            checker.create(primary, topic, replication=1)
            with Feed(primary.bootstrap, topic, 1) as feed:
                until(lambda: feed.written, "records are written", SECONDS)
            member = Consumer({"bootstrap.servers": primary.bootstrap, "group.id": topic, "group.protocol": "consumer"})
            with contextlib.closing(member):
                member.subscribe([topic])
                until(lambda: member.poll(0.05) or member.assignment(), "the member has the partition", SECONDS)
                member.commit(offsets=[TopicPartition(topic, 0, len(feed.written))], asynchronous=False)

                def archived():
                    plan = json.loads(node.ctl("restore", topic, "--as", "other", "--dry-run", "-o", "json").stdout or "{}")
                    return [(each["records"], plan["groups"]) for each in plan.get("topics", [])]

                def copied():
                    group = json.loads(other.ctl("group", "describe", topic, "-o", "json").stdout or "{}")
                    return [int(partition["committed"]) for partition in group.get("partitions", [])]

                # A standby copies offsets when it starts to follow, and then only every five minutes.
                until(lambda: archived() == [(len(feed.written), 1)], lambda: f"all is archived: {archived()}", SECONDS)
                assert other.ctl("restore", "--all", "--follow", "--yes").returncode == 0
                until(lambda: copied() == [len(feed.written)], lambda: f"the standby has the offset: {copied()}", SECONDS)
                node.kill()
                store.age_claims()
                until(lambda: other.ctl("promote", "--yes").returncode == 0, "the standby is promoted", SECONDS)
                assert copied() == [len(feed.written)]
                primary.start()
