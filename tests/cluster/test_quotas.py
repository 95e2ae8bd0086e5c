"""Quotas that Kafka's own tool sets hold the clients that they are for, and nobody else."""

import subprocess
import threading
import time

import clients
import confluent_kafka
import pytest
from waiting import until

pytestmark = pytest.mark.timeout(120)

RATE = 100_000  # bytes a second
MESSAGE = b"x" * 10_000
# What eleven seconds allow may be sent at once; the rest takes four more.
MESSAGES = 15 * RATE // len(MESSAGE)


def configs(cluster, *options):
    command = [clients.BIN / "kafka-configs", "--bootstrap-server", cluster.bootstrap, *options]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=90)
    assert done.returncode == 0, f"{options}\n{done.stdout}{done.stderr}"
    return done.stdout


def chronikctl(cluster, *arguments):
    done = cluster.node(1).ctl("quota", *arguments)
    assert done.returncode == 0, done.stderr
    return done.stdout


class Load:
    """So many messages of one producer, sent as fast as it can."""

    def __init__(self, cluster, topic, client_id, messages):
        self.throttled, self.failures, self.seconds = [], [], None
        self.producer = confluent_kafka.Producer(
            {
                "bootstrap.servers": cluster.bootstrap,
                "client.id": client_id,
                "batch.size": 2 * len(MESSAGE),
                "throttle_cb": lambda event: self.throttled.append(event.throttle_time),
            }
        )
        self.thread = threading.Thread(target=self.run, args=(topic, messages))
        self.thread.start()

    def run(self, topic, messages):
        begun = time.monotonic()
        for _ in range(messages):
            self.producer.produce(topic, MESSAGE, partition=0, on_delivery=lambda error, _: error and self.failures.append(error))
        assert self.producer.flush(60) == 0
        self.seconds = time.monotonic() - begun

    def result(self):
        self.thread.join()
        assert self.seconds is not None and not self.failures, self.failures
        return self.seconds, bool(self.throttled)


@pytest.mark.slow
def test_clients_are_held_to_their_rate_alone_or_together_and_others_are_not(cluster, topic):
    clients.CONFLUENT.run(cluster, "create", topic=topic, partitions=1, replication=3)
    cluster.wait_in_sync(topic)
    alone = ("--entity-type", "clients", "--entity-name", "alone")
    configs(cluster, "--alter", *alone, "--add-config", f"producer_byte_rate={RATE}")
    chronikctl(cluster, "set", "--client-id", "together", f"producer_byte_rate={RATE}")
    told = configs(cluster, "--describe", "--entity-type", "clients")
    for name in ("alone", "together"):
        assert f"Quota configs for client-id '{name}' are producer_byte_rate={float(RATE)}" in told, told

    one = Load(cluster, topic, "alone", MESSAGES)
    together = [Load(cluster, topic, "together", MESSAGES // 3) for _ in range(3)]
    free = Load(cluster, topic, "free", MESSAGES)
    for seconds, throttled in (one.result(), max(load.result() for load in together)):
        assert throttled and seconds > 3
    assert free.result()[1] is False

    configs(cluster, "--alter", *alone, "--delete-config", "producer_byte_rate")
    assert Load(cluster, topic, "alone", MESSAGES).result()[1] is False


@pytest.mark.parametrize(
    ("entity", "same", "limit", "told"),
    [
        (("users", "--entity-default"), ("--user-defaults",), "controller_mutation_rate=5", "the default user-principal"),
        (("ips", "--entity-name", "10.1.2.3"), ("--ip", "10.1.2.3"), "connection_creation_rate=7", "ip '10.1.2.3'"),
    ],
)
def test_kafka_s_tool_and_ours_speak_of_the_same_quotas(cluster, entity, same, limit, told):
    configs(cluster, "--alter", "--entity-type", *entity, "--add-config", limit)
    assert f"Quota configs for {told} are {limit}.0" in configs(cluster, "--describe", "--entity-type", *entity)
    assert limit in chronikctl(cluster, "delete", *same, "--yes")


@pytest.mark.smoke
def test_a_producer_above_its_quota_is_throttled(cluster, topic):
    clients.CONFLUENT.run(cluster, "create", topic=topic, partitions=1, replication=3)
    chronikctl(cluster, "set", "--client-id", topic, f"producer_byte_rate={RATE}")
    until(lambda: Load(cluster, topic, topic, MESSAGES).result()[1], "a response has a throttle time", 90)
    chronikctl(cluster, "delete", "--client-id", topic, "--yes")
