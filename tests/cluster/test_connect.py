"""Kafka Connect copies a file through Chronik into another one: all of it and in order, whoever dies, and goes on where it was.

The source writes each line exactly once. The sink cannot: its file is no part of a transaction."""

import connect
import hosts
import pytest
import transactional
from connect import SECONDS
from waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.kills, pytest.mark.timeout(400)]
TOPIC = "lines"


class Lines:
    """A file that grows by numbered lines, and the one into which Connect copies it."""

    def __init__(self, directory):
        self.original, self.copy = directory / "original.txt", directory / "copy.txt"
        self.original.touch()
        self.copy.touch()
        self.last = 0

    def write(self):
        numbers = range(self.last + 1, self.last + 11)
        with self.original.open("a") as file:
            file.writelines(f"{number}\n" for number in numbers)
        self.last = numbers[-1]

    def copied(self):
        """The numbers of the lines that have arrived, as often as they have."""
        return [int(line) for line in self.copy.read_text().splitlines(keepends=True) if line.endswith("\n")]

    def write_until_they_arrive(self):
        """Writes all the time, until a line arrives that was not yet written at the beginning."""
        begin = self.last
        until(lambda: self.write() or max(self.copied(), default=0) > begin, f"lines after {begin} arrive", SECONDS)

    def all_copied(self):
        """What copied() says once the last line has arrived."""
        until(lambda: self.copied()[-1:] == [self.last], f"line {self.last} arrives", SECONDS)
        return self.copied()


@pytest.fixture(scope="module")
def cluster():
    with hosts.cluster() as running:
        yield running


@pytest.fixture(scope="module")
def workers(cluster):
    with connect.Workers(cluster.bootstrap) as running:
        yield running


@pytest.fixture(scope="module")
def lines(workers, tmp_path_factory):
    lines = Lines(tmp_path_factory.mktemp("lines"))
    workers.create("from-file", "FileStreamSource", file=str(lines.original), topic=TOPIC, **{"exactly.once.support": "required"})
    workers.create("to-file", "FileStreamSink", file=str(lines.copy), topics=TOPIC)
    lines.write_until_they_arrive()
    return lines


def test_every_line_is_written_once_and_arrives_in_order_whoever_dies(cluster, workers, lines):
    for topic in connect.TOPICS:
        cluster.leader(topic).kill()
        lines.write_until_they_arrive()
        cluster.start()
        cluster.wait_in_sync(topic)
    with hosts.cut_off(cluster, cluster.leader(TOPIC)):
        lines.write_until_they_arrive()
    cluster.wait_in_sync(TOPIC)
    workers.running("from-file").kill()
    lines.write_until_they_arrive()
    workers.start()

    copied = lines.all_copied()
    assert transactional.values(cluster, TOPIC) == lines.original.read_text().split()
    assert copied[0] == 1
    leaps = [(line, after) for line, after in zip(copied, copied[1:]) if after > line + 1]
    assert not leaps, "after a line comes the next one, or some are repeated"


def test_connectors_and_their_places_outlive_the_workers(cluster, workers, lines):
    """What they know is in Chronik alone."""
    copied = lines.all_copied()
    with transactional.Reader(cluster, TOPIC) as reader:
        last = reader.read_all()[-1]
    ends = {
        "from-file": {"position": lines.original.stat().st_size},
        "to-file": {"kafka_offset": last.offset + 1},
    }
    until(lambda: workers.offsets() == ends, lambda: f"the offsets {workers.offsets()} are {ends}", SECONDS)
    connectors = workers.connectors()
    workers.stop()
    workers.start()
    assert workers.connectors() == connectors
    assert workers.offsets() == ends
    lines.write_until_they_arrive()
    assert lines.all_copied()[len(copied) :] == list(range(copied[-1] + 1, lines.last + 1))
