"""Apache Flink reads from Chronik and writes to it, at least once."""

import os

import checker
import clients
import pytest
import server
from apache_kafka import RUN
from waiting import until

pytestmark = pytest.mark.timeout(400)

SECONDS = 120


class Copy(server.Server):
    """tests/clients/java/FlinkCopy.java"""

    services = ()

    def __init__(self, directory, *arguments):
        super().__init__(1, directory)
        self.arguments = arguments

    def command(self):
        return [RUN, clients.TESTS / "clients" / "java" / "FlinkCopy.java", *self.arguments]

    def environment(self):
        return os.environ | {"PACKAGES": "flink"}


@pytest.fixture
def topics(cluster, topic):
    return [checker.create(cluster, f"{topic}-{name}", 1, 3) for name in ("from", "to")]


@pytest.fixture
def copy(cluster, topic, topics, tmp_path):
    copy = Copy(tmp_path, cluster.bootstrap, topic, *topics)
    yield copy
    if copy.is_running():
        copy.kill()


def test_what_flink_copies_is_not_lost_when_it_is_killed(cluster, topics, copy):
    source, sink = topics

    def copied():
        end = clients.CONFLUENT.offset(cluster, sink, "latest")
        return [int(value) for _, value in checker.read_all(cluster, sink, 0, end)]

    def write(numbers):
        clients.CONFLUENT.produce(cluster, source, [(None, str(number)) for number in numbers])

    write(range(500))
    copy.start()
    until(copied, lambda: f"something is copied\n{copy.log_tail()}", SECONDS)
    copy.kill()
    write(range(500, 1000))
    copy.start()
    until(lambda: copied()[-1] == 999, lambda: f"the last record is copied\n{copy.log_tail()}", SECONDS)
    assert [*dict.fromkeys(copied())] == [*range(1000)], "each arrives once or more, and in order"
