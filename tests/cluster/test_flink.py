"""Apache Flink reads from Chronik and writes to it, exactly once, when nodes are killed and cut off and when it is killed itself."""

import os

import checker
import clients
import hosts
import pytest
import server
import transactional
from apache_kafka import RUN
from confluent_kafka import Producer
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.kills, pytest.mark.timeout(400)]

SECONDS = 120


class Copy(server.Server):
    """tests/clients/java/FlinkCopy.java, which recovers from its newest checkpoint if there is one."""

    services = ()

    def __init__(self, directory, *arguments):
        super().__init__(1, directory)
        self.arguments = arguments

    def command(self):
        checkpoints = sorted(self.data.glob("*/chk-*/_metadata"), key=lambda path: int(path.parent.name.removeprefix("chk-")))
        places = [path.as_uri() for path in (self.data, *checkpoints[-1:])]
        return [RUN, clients.TESTS / "clients" / "java" / "FlinkCopy.java", *self.arguments, *places]

    def environment(self):
        return os.environ | {"PACKAGES": "flink"}


@pytest.fixture
def cluster():
    with hosts.cluster() as running:
        yield running


@pytest.fixture
def topics(cluster, topic):
    return [checker.create(cluster, f"{topic}-{name}", 1, 3) for name in ("from", "to")]


@pytest.fixture
def copy(cluster, topic, topics, tmp_path):
    copy = Copy(tmp_path, cluster.bootstrap, topic, *topics)
    yield copy
    if copy.is_running():
        copy.kill()


def test_flink_copies_each_record_once_whoever_dies(cluster, topics, copy):
    source, sink = topics
    producer = Producer(transactional.LIBRDKAFKA | {"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    written = []

    def write():
        written.append(str(len(written)))
        producer.produce(source, written[-1])

    def arrives(number):
        copy.must_run()
        reader.poll()
        return any(int(record.value) >= number for record in reader.records)

    def goes_on():
        """Writes all the time, so that a transaction is open whenever somebody dies."""
        first = len(written)
        until(lambda: write() or arrives(first), lambda: f"record {first} is copied\n{copy.log_tail()}", SECONDS, 0)

    with transactional.Reader(cluster, sink) as reader:
        copy.start()
        goes_on()
        transactional.fail_each_node(cluster, sink, goes_on)
        copy.kill()
        copy.start()
        goes_on()
        until(lambda: arrives(len(written) - 1), lambda: f"the last record is copied\n{copy.log_tail()}", SECONDS)
        assert [record.value for record in reader.read_all()] == written
