"""MirrorMaker 2 copies records, settings and group offsets from Apache Kafka to Chronik, and topics back to Kafka."""

import os
import re

import clients
import pytest
import server
from apache_kafka import RUN, ApacheKafka
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic, ResourceType
from node import REPOSITORY
from waiting import until

SECONDS = 120
PARTITIONS = 2
SETTINGS = {"cleanup.policy": "compact", "max.message.bytes": "200000", "retention.ms": "86400000"}

pytestmark = [pytest.mark.slow, pytest.mark.timeout(400)]

# Topics keep their names; and what MirrorMaker does each minute by default, it does each second.
PROPERTIES = """\
clusters=old,new
old.bootstrap.servers={old}
new.bootstrap.servers={new}
old->new.enabled=true
old->new.topics={topic}
old->new.groups={topic}
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
offset-syncs.topic.replication.factor=1
emit.heartbeats.enabled=false
emit.checkpoints.interval.seconds=1
sync.group.offsets.enabled=true
sync.group.offsets.interval.seconds=1
offset.lag.max=0
offset.flush.interval.ms=1000
"""
# For a target with one broker.
ONE_REPLICA = "".join(
    f"{prefix}replication.factor=1\n"
    for prefix in ("", "config.storage.", "offset.storage.", "status.storage.", "checkpoints.topic.", "heartbeats.topic.")
)


class MirrorMaker(server.Server):
    """Use as a context manager: it copies until the end."""

    services = ()

    def __init__(self, directory, old, new, topic, properties=""):
        super().__init__(1, directory)
        self.config = directory / "mirror.properties"
        self.config.write_text(PROPERTIES.format(old=old.bootstrap, new=new.bootstrap, topic=topic) + properties)

    def command(self):
        return [RUN, "org.apache.kafka.connect.mirror.MirrorMaker", self.config]

    def environment(self):
        return os.environ | {"PACKAGES": "connect"}

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    with ApacheKafka(tmp_path_factory.mktemp("kafka")) as running:
        yield running


def write(old, topic, begin, count):
    clients.CONFLUENT.produce(old, topic, [(f"key {number}", f"value {number}") for number in range(begin, begin + count)])


def ends(cluster, topic):
    """{partition: where the next record goes}"""
    return {partition: clients.CONFLUENT.offset(cluster, topic, "latest", partition) for partition in range(PARTITIONS)}


def settings(cluster, topic):
    """What the cluster says of the settings that the topic was created with."""
    admin, resource = AdminClient({"bootstrap.servers": cluster.bootstrap}), ConfigResource(ResourceType.TOPIC, topic)
    told = admin.describe_configs([resource])[resource].result(SECONDS)
    return {name: told[name].value for name in SETTINGS}


def places(cluster, group, topic):
    """{partition: how far the group is}"""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    committed = consumer.committed([TopicPartition(topic, partition) for partition in range(PARTITIONS)], 30)
    return {place.partition: place.offset for place in committed}


def test_what_is_in_kafka_comes_into_chronik(cluster, old, topic, tmp_path):
    admin = AdminClient({"bootstrap.servers": old.bootstrap})
    admin.create_topics([NewTopic(topic, PARTITIONS, 1, config=SETTINGS)])[topic].result(SECONDS)
    write(old, topic, 0, 500)
    read = ends(old, topic)  # by a group that has the topic's name
    group = Consumer({"bootstrap.servers": old.bootstrap, "group.id": topic})
    group.commit(offsets=[TopicPartition(topic, *place) for place in read.items()], asynchronous=False)
    group.close()

    with MirrorMaker(tmp_path, old, cluster, topic) as mirror:
        reached = lambda: places(cluster, topic, topic)
        # MirrorMaker does not note where every record went. The group may read some again, but misses none.
        arrived = lambda: all(0 < place <= read[partition] for partition, place in reached().items())
        until(arrived, lambda: f"the group is at {read}, not at {reached()}\n{mirror.log_tail()}", SECONDS, 0.2)
        write(old, topic, 500, 500)
        until(lambda: ends(cluster, topic) == ends(old, topic), lambda: f"all records arrive\n{mirror.log_tail()}", SECONDS)
        assert settings(cluster, topic) == SETTINGS
    in_order = lambda records: sorted(records, key=lambda record: (record["partition"], record["offset"]))
    assert in_order(clients.CONFLUENT.consume(cluster, topic, 1000)) == in_order(clients.CONFLUENT.consume(old, topic, 1000))


def test_the_exclusions_of_the_manual_bring_a_topic_with_our_own_settings_back_to_kafka(cluster, old, topic, tmp_path):
    manual = (REPOSITORY / "docs/applications/programs.md").read_text()
    (exclusions,) = re.findall(r"^source->target\.(config\.properties\.exclude=.*)", manual, re.M)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.create_topics([NewTopic(topic, PARTITIONS, 3, config=SETTINGS | {"leader.preferred.racks": "a"})])[topic].result(SECONDS)
    write(cluster, topic, 0, 100)
    kafka = AdminClient({"bootstrap.servers": old.bootstrap})
    with MirrorMaker(tmp_path, cluster, old, topic, f"{ONE_REPLICA}old->new.{exclusions}\n") as mirror:
        until(lambda: topic in kafka.list_topics(timeout=SECONDS).topics, lambda: f"Kafka has the topic\n{mirror.log_tail()}", SECONDS, 0.2)
        until(lambda: ends(old, topic) == ends(cluster, topic), lambda: f"all records arrive\n{mirror.log_tail()}", SECONDS)
        assert settings(old, topic) == SETTINGS
