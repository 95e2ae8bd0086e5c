"""Every client library that tests/install.sh installs, as a producer with TLS, SCRAM and otherwise its default settings."""

import collections
import contextlib
import dataclasses
import itertools
import json
import pathlib
import subprocess
import threading
from collections.abc import Iterator, Sequence
from typing import Any

import clients
from clients import PYTHON, TESTS
from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from server import TIED
from waiting import until

DEPS = TESTS / ".deps"
TOPIC, PARTITIONS = "orders", 6
MECHANISM, USER, PASSWORD = "SCRAM-SHA-512", "alice", "the-password-of-alice"
RECORDS_PER_SECOND = 10
# kcat reads its input in blocks, which shorter records would take long to fill.
RECORD_BYTES = 100
# Their default is retries=0.
JAVA_WITHOUT_RETRIES = ("0.11.0.3", "1.1.1", "2.0.1")


@dataclasses.dataclass(frozen=True)
class Library:
    name: str
    command: Sequence[object]
    retries: bool = True
    # Without acknowledgements, a library cannot report every lost record.
    is_acknowledged: bool = True


def java_properties(directory: pathlib.Path, authority: str) -> pathlib.Path:
    """Releases before 2.7 cannot read a CA from a PEM file."""
    store, file = directory / "trust.jks", directory / "login.properties"
    options = ["-noprompt", "-file", authority, "-keystore", str(store), "-storetype", "JKS", "-storepass", PASSWORD]
    subprocess.run(["keytool", "-importcert", *options], check=True, capture_output=True, timeout=60)
    module = "org.apache.kafka.common.security.scram.ScramLoginModule"
    file.write_text(
        f"security.protocol=SASL_SSL\nssl.truststore.location={store}\nssl.truststore.password={PASSWORD}\n"
        f'sasl.mechanism={MECHANISM}\nsasl.jaas.config={module} required username="{USER}" password="{PASSWORD}";\n'
    )
    return file


def all_libraries(bootstrap: str, authority: str, directory: pathlib.Path) -> Iterator[Library]:
    login = {"authority": authority, "mechanism": MECHANISM, "user": USER, "password": PASSWORD}

    def stream(*driver: object, **arguments: str) -> list[object]:
        return [*driver, bootstrap, "stream", json.dumps({"topic": TOPIC, "login": login, **arguments})]

    for client in clients.ALL:
        if client is not clients.JAVA:
            yield Library(client.name, stream(*client.command))
    yield Library("aiokafka-of-faust", stream(DEPS / "faust/bin/python", PYTHON / "aio_kafka.py"))
    for name in ("sarama", "sarama-1.38"):
        yield Library(name, stream(DEPS / name))
    yield Library("kafka-go", stream(DEPS / "kafka-go"), is_acknowledged=False)
    yield Library("kafka-go-with-acks", stream(DEPS / "kafka-go", acks="all"))

    program = [TESTS / "clients/java/StreamRecords.java", bootstrap, TOPIC, java_properties(directory, authority)]
    for packages in ("kafka", "kafka3"):
        yield Library(f"java-of-{packages}", ["env", f"PACKAGES={packages}", TESTS / "clients/java/run", *program])
    # The SCRAM of Kafka 0.11 needs JAXB, which is no longer part of Java.
    jars = ":".join(str(jar) for name in ("slf4j-api", "jaxb-api") for jar in (DEPS / "kafka").glob(f"{name}-*.jar"))
    releases = [line.split() for line in (TESTS / "clients/old-versions.txt").read_text().splitlines() if line[:1] != "#"]
    for name, version in releases:
        folder = DEPS / "old-clients" / f"{name}-{version}"
        assert folder.is_dir(), f"{folder} is missing; run tests/install.sh maintenance"
        if name == "kafka-clients":
            java = ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{folder}/*:{jars}"]
            yield Library(folder.name, [*java, *program], retries=version not in JAVA_WITHOUT_RETRIES)
        else:
            python = folder.parent / "python/bin/python"
            yield Library(folder.name, stream("env", f"PYTHONPATH={folder}", python, PYTHON / "confluent.py"))


class Application:
    """A running producer. Its records begin with the library's name, and are all different."""

    def __init__(self, library: Library, directory: pathlib.Path) -> None:
        self.library, self.sent = library, 0
        self.output, self.log = directory / f"{library.name}.out", directory / f"{library.name}.log"
        with self.output.open("w") as output, self.log.open("w") as log:
            command = [*TIED, *map(str, library.command)]
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=log, bufsize=0)

    def send_until(self, stop: threading.Event) -> None:
        assert self.process.stdin
        # `must_run` and `finish` report a producer that has exited.
        with contextlib.suppress(BrokenPipeError), self.process.stdin as lines:
            while not stop.wait(1 / RECORDS_PER_SECOND):
                lines.write(f"{self.library.name} {self.sent} ".ljust(RECORD_BYTES, "x").encode() + b"\n")
                self.sent += 1

    def describe(self) -> str:
        return f"{self.library.name} (exit code {self.process.poll()}): {self.failures()}\n{self.log.read_text()[-3000:]}"

    def must_run(self) -> None:
        assert self.process.poll() is None, self.describe()

    def finish(self) -> None:
        until(lambda: self.process.poll() is not None, self.describe, 150)
        assert self.process.returncode == 0, self.describe()

    def failures(self) -> collections.Counter[str]:
        """The number of failed records by error."""
        return collections.Counter(json.loads(line)["error"] for line in self.output.read_text().splitlines())


class Workload:
    """The producers, and a consumer on the plain listener that sees which records are stored."""

    def __init__(self, stack: contextlib.ExitStack, bootstrap: str, directory: pathlib.Path) -> None:
        self.stack, self.directory, self.stop = stack, directory, threading.Event()
        self.applications: list[Application] = []
        self.stored: dict[str, set[int]] = collections.defaultdict(set)
        self.consumer: Any = Consumer({"bootstrap.servers": bootstrap, "group.id": "none", "enable.auto.commit": False})
        stack.callback(self.consumer.close)
        stack.callback(self.stop.set)
        self.consumer.assign([TopicPartition(TOPIC, index, OFFSET_BEGINNING) for index in range(PARTITIONS)])

    def start(self, library: Library) -> None:
        """Returns when a record is stored. If all started at once, they would time out on a small machine."""
        application = Application(library, self.directory)
        self.stack.callback(application.process.wait)
        self.stack.callback(application.process.kill)
        self.applications.append(application)
        threading.Thread(target=application.send_until, args=(self.stop,), daemon=True).start()
        self.wait_stored(application, 0)

    def read(self) -> None:
        for message in itertools.filterfalse(lambda message: message.error(), self.consumer.consume(100_000, 0.1)):
            name, number, _ = message.value().decode().split()
            self.stored[name].add(int(number))

    def wait_stored(self, application: Application, number: int) -> None:
        """Waits for this record or a later one."""

        def is_stored() -> bool:
            application.must_run()
            if max(self.stored[application.library.name], default=-1) >= number:
                return True
            self.read()
            return False

        until(is_stored, lambda: f"record {number} of {application.describe()}", 150, 0)

    def advance(self, seconds: int) -> None:
        """Waits until every library has stored the records of that many more seconds."""
        for application, sent in [(application, application.sent) for application in self.applications]:
            self.wait_stored(application, sent + seconds * RECORDS_PER_SECOND)

    def finish(self) -> dict[str, collections.Counter[str]]:
        """Ends the producers, and returns the failures of those that have any."""
        self.stop.set()
        for application in self.applications:
            application.finish()
        return {one.library.name: failures for one in self.applications if (failures := one.failures())}

    def lost(self) -> dict[str, int]:
        """How many records of each library are neither stored nor reported as failed."""
        self.read()
        acknowledged = [one for one in self.applications if one.library.is_acknowledged]
        missing = {
            one.library.name: one.sent - one.failures().total() - len(self.stored[one.library.name]) for one in acknowledged
        }
        return {name: count for name, count in missing.items() if count > 0}
