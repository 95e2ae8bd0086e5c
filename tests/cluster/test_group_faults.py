"""Groups of Java and librdkafka consumers that meet late commits, stalls and unusual timeouts."""

import contextlib
import time

import checker
import cluster as clusters
import faults
import messages
import pytest
import transactional
from cluster import until
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from members import QUICK, JavaMember, Member
from test_steering import committed, group, produce, rejection

SECONDS = 60
SETTINGS = {"group.protocol": "consumer", "auto.offset.reset": "earliest", "enable.auto.commit": "false"}


class Librdkafka:
    """A consumer of a topic's only partition, in the group of the same name. It polls only when it is called."""

    def __init__(self, settings):
        self.topic, self.bootstrap, self.producer = settings["group.id"], settings["bootstrap.servers"], None
        self.consumer = Consumer(settings | {"log_level": 2, "fetch.wait.max.ms": 50})
        self.consumer.subscribe([self.topic])

    def poll(self):
        return [message.offset() for message in self.consumer.consume(100, 0.05)]

    def commit(self, offset):
        self.consumer.commit(offsets=[TopicPartition(self.topic, 0, offset)], asynchronous=False)

    def transact(self, offset):
        if self.producer is None:
            self.producer = Producer({"bootstrap.servers": self.bootstrap, "transactional.id": self.topic, "log_level": 2})
            self.producer.init_transactions(SECONDS)
        self.producer.begin_transaction()
        try:
            offsets = [TopicPartition(self.topic, 0, offset)]
            self.producer.send_offsets_to_transaction(offsets, self.consumer.consumer_group_metadata(), SECONDS)
        except KafkaException:
            self.producer.abort_transaction(SECONDS)
            raise
        self.producer.commit_transaction(SECONDS)

    def close(self):
        self.consumer.close()


class Java(transactional.Puppet):
    """The same with the Java client."""

    def __init__(self, java, settings):
        super().__init__(java.connect())
        self.topic = settings["group.id"]
        self.call("init", settings["bootstrap.servers"], self.topic, transactional.NEVER_MS)
        self.call("subscribe", self.topic, *(f"{name}={value}" for name, value in settings.items()))

    def poll(self):
        return [int(record.split(":")[1]) for record in self.call("poll")]

    def commit(self, offset):
        self.call("commitSync", self.topic, offset)

    def transact(self, offset):
        self.call("begin")
        try:
            self.call("memberOffset", self.topic, offset)
        except KafkaException:
            self.call("abort")
            raise
        self.call("commit")


@pytest.fixture(scope="module")
def nodes():
    with clusters.Cluster(1, settings=clusters.UNHURRIED | {"broker": QUICK}) as running:
        yield running


@pytest.fixture(scope="module")
def java(tmp_path_factory):
    with transactional.Java(tmp_path_factory.mktemp("java")) as running:
        yield running


@pytest.fixture
def settings(nodes, topic):
    """The settings for the consumers of a new topic with 20 records."""
    checker.create(nodes, topic, replication=1)
    produce(nodes, topic, (0,), 20)
    return SETTINGS | {"bootstrap.servers": nodes.bootstrap, "group.id": topic}


@pytest.fixture(params=["librdkafka", pytest.param("java", marks=pytest.mark.slow)])
def start(request):
    java = request.getfixturevalue("java") if request.param == "java" else None
    return lambda settings: contextlib.closing(Java(java, settings) if java else Librdkafka(settings))


def read_to_end(consumer, seconds=SECONDS):
    read = []
    until(lambda: read.extend(consumer.poll()) or 19 in read, lambda: f"the last record is read: {read}", seconds)
    return read


@pytest.mark.parametrize("way", ["commit", "transact"])
def test_a_commit_from_before_a_reset_fails_and_the_consumer_continues_at_the_new_offset(nodes, topic, settings, start, way):
    with start(settings) as consumer:
        read_to_end(consumer)
        group(nodes, "reset-offsets", topic, "--topic", topic, "--to-offset", "15", "--live", "--yes")
        with pytest.raises(KafkaException, match=r"CommitFailedException|UNKNOWN_MEMBER_ID|ILLEGAL_GENERATION"):
            getattr(consumer, way)(20)
        assert committed(nodes, topic) == {0: 15}
        assert read_to_end(consumer) == [15, 16, 17, 18, 19]
        getattr(consumer, way)(20)
        until(lambda: committed(nodes, topic) == {0: 20}, "the next commit is stored", SECONDS)


def test_a_rejected_automatic_commit_does_not_delay_a_reset(nodes, topic, settings, start):
    with start(settings | {"enable.auto.commit": "true", "auto.commit.interval.ms": 600_000}) as consumer:
        read_to_end(consumer)
        group(nodes, "reset-offsets", topic, "--topic", topic, "--to-offset", "18", "--live", "--yes")
        # A client that retried its commit would keep the partition for 45 s or more.
        assert read_to_end(consumer, 40) == [18, 19]


def test_skip_needs_a_committed_offset_in_the_log_or_the_offset_of_the_record(nodes, topic, settings, start):
    with start(settings) as consumer:
        read_to_end(consumer)
        assert rejection(nodes, "skip", topic, f"{topic}-0") == "nothing_committed"
        group(nodes, "skip", topic, f"{topic}-0", "--through", "16", "--yes")
        assert read_to_end(consumer) == [17, 18, 19]
        with messages.Connection(nodes.any_node().address) as connection:
            trimmed = [{"name": topic, "partitions": [{"partition_index": 0, "offset": 18}]}]
            connection.ask("DeleteRecords", 2, topics=trimmed, timeout_ms=10_000)
        assert rejection(nodes, "skip", topic, f"{topic}-0") == "nothing_committed"


def test_a_consumer_with_positions_of_its_own_is_not_reset(nodes, topic, settings):
    with contextlib.closing(Librdkafka(settings)) as member:
        member.consumer.subscribe([topic], on_assign=lambda it, _: it.incremental_assign([TopicPartition(topic, 0, 19)]))
        assert read_to_end(member) == [19]
        member.commit(20)
        assert rejection(nodes, "reset-offsets", topic, "--to-earliest", "--live") == "unsteerable_client"
        assert committed(nodes, topic) == {0: 20}


@pytest.mark.slow
def test_a_group_whose_transactions_name_no_member_is_not_reset(nodes, topic, settings, java):
    with contextlib.closing(Java(java, settings)) as member:
        read_to_end(member)
        for call in (["begin"], ["offset", topic, topic, 0, 20], ["commit"]):
            member.call(*call)
        assert rejection(nodes, "reset-offsets", topic, "--to-earliest", "--live") == "unsteerable_client"


@pytest.mark.slow
def test_classic_members_whose_rebalance_timeout_is_below_their_heartbeat_interval_settle(nodes, topic, settings, java):
    hasty = settings | {"group.protocol": "classic", "max.poll.interval.ms": 1_000, "heartbeat.interval.ms": 3_000}
    with contextlib.closing(Java(java, hasty)) as first, contextlib.closing(Java(java, hasty)) as second:
        read_to_end(first)

        def has_settled():
            first.poll()
            second.poll()
            found = nodes.any_node().admin(f"/admin/v1/groups/{topic}")
            return (found["state"], found["members"]) == ("Stable", 2)

        until(has_settled, "both members are in one generation", SECONDS)


@pytest.mark.slow
@pytest.mark.kills
@pytest.mark.parametrize("client", ["librdkafka", "java"])
def test_a_member_gets_its_partition_although_the_coordinator_stalls(topic, client):
    broker = QUICK | {"group_consumer_heartbeat_interval_ms": 1_000}
    with clusters.Cluster(1, settings=clusters.UNHURRIED | {"broker": broker}) as single:
        checker.create(single, topic, 2, replication=1)
        node, address = single.nodes[0], single.bootstrap
        with JavaMember(address, topic, topic) if client == "java" else Member(address, topic, [topic]) as member:
            until(lambda: len(member.holds) == 2, "the member has both partitions", SECONDS)
            group(single, "pause", topic, "--topic", topic, "--partition", "0", "--yes")
            produce(single, topic, (0,), 1)
            group(single, "resume", topic)
            # The next heartbeat times out. Its response has the partition and a new epoch.
            node.pause()
            time.sleep(3.5)
            node.resume()
            until(lambda: member.read == [(0, 0)], lambda: f"partition 0 is read: {member.holds}", SECONDS)
            assert member.errors == []


@pytest.mark.slow
@pytest.mark.root
def test_the_first_coordinator_that_a_new_cluster_names_accepts_a_commit(topic):
    with faults.cluster(clusters.UNHURRIED | {"broker": QUICK}) as new:
        checker.create(new, topic)
        # A leader needs a flush between its election and its first request.
        with faults.slow_disks(*new.nodes, millis=100), messages.Connection(new.nodes[0].address, SECONDS) as connection:

            def coordinator():
                found = connection.ask("FindCoordinator", 3, key=topic)
                return found["error_code"] == 0 and f"{found['host']}:{found['port']}"

            with messages.Connection(until(coordinator, "a coordinator is named", SECONDS, pause=0.005)) as named:
                offsets = [{"name": topic, "partitions": [{"partition_index": 0, "committed_offset": 1}]}]
                response = named.ask("OffsetCommit", 8, group_id=topic, generation_id_or_member_epoch=-1, topics=offsets)
        assert response["topics"][0]["partitions"][0]["error_code"] == 0
