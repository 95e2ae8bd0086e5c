"""`why` explains the problems of applications whose requests all succeed."""

import contextlib
import itertools
import time
import uuid

import applications
import cluster as clusters
import pytest
from confluent_kafka import Consumer, Producer
from waiting import until

pytestmark = pytest.mark.timeout(400)
SETTINGS = {"broker": {"group_initial_rebalance_delay_ms": 0}}
TOPICS = ("clicks", "orders", "mixed", "uniform", "seconds")


def keyed_producer(config, topic, milliseconds=1, partitioner="consistent_random"):
    """Writes a hundred keys in turn. Its timestamps count units of this many milliseconds."""
    client = Producer(config | {"partitioner": partitioner})
    for number in itertools.count():
        client.produce(topic, b"x", f"customer-{number % 100}", timestamp=int(time.time() * 1000 / milliseconds))
        client.flush(applications.TIMEOUT)
        time.sleep(0.05)
        yield 1


def forgetful_consumer(config, topic):
    with contextlib.closing(Consumer(config | {"group.id": f"report-{uuid.uuid4()}"})) as client:
        client.subscribe([topic])
        while True:
            yield client.poll(0.2) is not None


def crashing_consumer(config, topic):
    with contextlib.closing(Consumer(config | {"enable.auto.commit": False, "auto.offset.reset": "earliest"})) as client:
        client.subscribe([topic])
        while True:
            yield client.poll(0.2) is not None


def test_each_problem_gets_its_cause():
    with clusters.Cluster(1, settings=SETTINGS) as cluster, contextlib.ExitStack() as stack:
        (node,), running = cluster.nodes, []
        stack.callback(applications.stop, running)

        def start(steps, name, topic, config=None, **arguments):
            common = {"bootstrap.servers": cluster.bootstrap, "client.id": name, "topic": topic}
            running.append(applications.Application(steps, common | (config or {}) | arguments))
            return running[-1]

        def why(subject):
            return " ".join(node.ctl("why", *subject.split()).stdout.split())

        for name in TOPICS:
            node.post("/admin/v1/topics", topic=name, partitions=4)
        shop = start(keyed_producer, "shop", "orders")
        # Records from two minutes ago spare the test the wait for a backlog of that age.
        start(applications.producer, "collector", "clicks", key="default-tenant", pause=0.02, shift_ms=-120_000)
        for number in range(3):
            start(applications.consumer, f"indexer-{number}", "clicks", {"group.id": "indexer"}, pause=0.2)
        start(keyed_producer, "java", "mixed", partitioner="murmur2_random")
        start(keyed_producer, "python", "mixed")
        start(keyed_producer, "python", "uniform")
        start(keyed_producer, "sensor", "seconds", milliseconds=1000)
        until(lambda: shop.successes > 50, "every partition has records")
        start(applications.consumer, "latecomer", "orders", {"auto.offset.reset": "latest"})
        start(applications.consumer, "billing", "orders", {"group.id": "default"})
        start(applications.consumer, "shipping", "orders", {"group.id": "default"})
        start(applications.consumer, "healthy", "orders")
        start(forgetful_consumer, "report", "orders", once=True)
        start(crashing_consumer, "fresh", "orders", {"group.id": "fresh"}, once=True)

        expected = {
            "group indexer": ("gets 100% of the records", "default-tenant", "Further consumers would stay idle"),
            "group latecomer": ("so it has not read the", "auto.offset.reset"),
            "group default": ("several applications share the group",),
            "client report": ("makes up its group.id at each start",),
            "topic mixed": ("two partitioners", "murmur2"),
            "topic seconds": ("Client sensor", "are in seconds"),
            "group fresh": ("Cause: Group fresh has never committed",),
        }

        def are_explained():
            for subject, texts in list(expected.items()):
                shown = why(subject)
                assert "Add consumers" not in shown, shown
                if all(text in shown for text in texts):
                    del expected[subject]
            return not expected

        until(are_explained, lambda: f"they are explained: {[why(subject) for subject in expected]}", 180, pause=2)
        for subject in ("group healthy", "client healthy", "topic uniform"):
            shown = why(subject)
            assert shown and "Cause:" not in shown and "Note:" not in shown, shown
