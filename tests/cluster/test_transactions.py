"""Transactions as clients see them, in both of Kafka's protocols: all or nothing, whatever happens to nodes and producers.

CHRONIK_TRANSACTIONS=10000 lets the load and its faults go on until there were so many."""

import contextlib
import functools
import itertools
import os
import random
import subprocess

import checker
import clients
import cluster as clusters
import hosts
import messages
import pytest
import transactional
import wire
from confluent_kafka import KafkaException
from transaction_load import PARTITIONS, Load
from transactional import SECONDS, Reader, ends, offsets, values
from waiting import until

TRANSACTIONS = int(os.environ.get("CHRONIK_TRANSACTIONS", 100))


@pytest.fixture(scope="module")
def cluster():
    with clusters.Cluster(3, settings=clusters.UNHURRIED | {"retention_check_interval_ms": 500}) as running:
        yield running


@pytest.fixture(scope="module")
def java(tmp_path_factory):
    with transactional.Java(tmp_path_factory.mktemp("java")) as running:
        yield running


@pytest.fixture(params=["java", "librdkafka"])
def producer_of(request, java, cluster):
    """Makes producers of one client, by their transactional ids."""
    make = functools.partial(transactional.JavaProducer, java) if request.param == "java" else transactional.OlderProducer
    with contextlib.ExitStack() as made:
        yield lambda name, **settings: made.enter_context(contextlib.closing(make(cluster, name, **settings)))


def opened(producer, topic, value, offset=None, key="key"):
    """The producer, in a transaction that has this value in the log, and this offset for the group named as the topic."""
    producer.begin()
    producer.send(topic, 0, key, value)
    producer.flush()
    if offset is not None:
        producer.offset(topic, topic, 0, offset)
    return producer


def ask(node, api, version, **fields):
    with messages.Connection(node.address) as connection:
        return connection.ask(api, version, **fields)


def test_the_java_client_has_an_epoch_for_each_transaction_and_librdkafka_one_for_all(cluster, topic, producer_of):
    """So the tests here are about both protocols."""
    checker.create(cluster, topic)
    producer = producer_of(topic)
    for value in range(3):
        opened(producer, topic, value).commit()
    assert values(cluster, topic) == ["0", "1", "2"]
    epochs = {wire.producer_of(batch)[1] for _, _, batch in wire.whole_batches(wire.read_log(cluster.leader(topic).address, topic, 0, 6))}
    # In version 2 a marker has the epoch of the next transaction.
    assert len(epochs) == (4 if isinstance(producer, transactional.JavaProducer) else 1)


def test_a_new_producer_fences_the_old_one_and_aborts_what_that_left_open(cluster, topic, producer_of):
    checker.create(cluster, topic)
    old = opened(producer_of(topic), topic, "old", offset=7)
    new = opened(producer_of(topic), topic, "new")
    with pytest.raises(KafkaException, match="(?i)fenced"):
        old.commit()
    new.commit()
    assert values(cluster, topic) == ["new"]
    assert offsets(cluster, topic, topic) == [None]


def test_a_transaction_that_takes_too_long_is_aborted(cluster, topic, producer_of):
    checker.create(cluster, topic)

    def too_slow():
        # On a busy machine the time can be over before the record is written.
        with contextlib.suppress(KafkaException):
            return opened(producer_of(topic, timeout_ms=2000), topic, "late", offset=7)

    slow = until(too_slow, "a transaction is open", SECONDS)
    assert values(cluster, topic) == []
    assert offsets(cluster, topic, topic) == [None]
    with pytest.raises(KafkaException):
        slow.commit()
    opened(producer_of(topic), topic, "next").commit()
    assert values(cluster, topic) == ["next"]


def test_an_open_transaction_holds_back_its_offsets_and_all_records_behind_it(cluster, topic, producer_of):
    checker.create(cluster, topic)
    quick = producer_of(f"{topic}-quick")
    opened(quick, topic, "before", offset=1).commit()
    with Reader(cluster, topic) as reader:
        reader.read_all()
        assert offsets(cluster, topic, topic) == [1]
        slow = opened(producer_of(topic), topic, "open", offset=2)
        opened(quick, topic, "behind").commit()
        assert values(cluster, topic, "read_uncommitted") == ["before", "open", "behind"]
        assert offsets(cluster, topic, topic, isolation="read_uncommitted") == [1]
        assert ends(cluster, topic, isolation="read_committed") == [2], "a record and its marker are stable"
        with Reader(cluster, topic) as another:
            assert [record.value for record in another.read_to([2])] == ["before"]
        slow.commit()
        assert [record.value for record in reader.read_all()] == ["before", "open", "behind"]
    assert offsets(cluster, topic, topic) == [2]


@pytest.mark.parametrize("client", [clients.KAFKA_PYTHON, clients.AIOKAFKA, clients.KAFKAJS], ids=str)
def test_other_clients_commit_and_abort(cluster, topic, client):
    checker.create(cluster, topic)
    made = [{"value": str(number), "offset": number, "commit": number % 2 == 1} for number in range(1, 5)]
    client.run(cluster, "transact", topic=topic, transactions=made)
    assert values(cluster, topic) == ["1", "3"]
    assert values(cluster, topic, "read_uncommitted") == ["1", "2", "3", "4"]
    assert offsets(cluster, topic, topic) == [3]


def test_kafka_s_tool_shows_an_open_transaction_and_does_not_take_it_for_a_hanging_one(cluster, topic):
    def rows(*arguments):
        command = [clients.BIN / "kafka-transactions", "--bootstrap-server", cluster.bootstrap, *arguments]
        done = subprocess.run(command, capture_output=True, text=True, timeout=2 * SECONDS)
        assert done.returncode == 0, done.stdout + done.stderr
        head, *lines = (line.split() for line in done.stdout.splitlines())
        return [dict(zip(head, line)) for line in lines]

    checker.create(cluster, topic)
    producer = opened(transactional.OlderProducer(cluster, topic), topic, "open")
    (listed,) = [row for row in rows("list") if row["TransactionalId"] == topic]
    (described,) = rows("describe", "--transactional-id", topic)
    (writing,) = rows("describe-producers", "--topic", topic, "--partition", "0")
    assert listed["TransactionState"] == described["TransactionState"] == "Ongoing"
    assert listed["ProducerId"] == described["ProducerId"] == writing["ProducerId"]
    assert (described["TopicPartitions"], writing["CurrentTransactionStartOffset"]) == (f"{topic}-0", "0")
    assert rows("find-hanging", "--topic", topic, "--max-transaction-timeout", "0") == []
    producer.commit()
    producer.close()


def test_followers_describe_the_same_producers_as_their_leader(cluster, topic):
    def producers(node):
        with messages.Connection(node.address) as connection:
            response = connection.ask("DescribeProducers", 0, topics=[{"name": topic, "partition_indexes": [0]}])
        return response["topics"][0]["partitions"][0]["active_producers"]

    checker.create(cluster, topic)
    with contextlib.closing(opened(transactional.OlderProducer(cluster, topic), topic, "open")) as producer:
        (active,) = producers(cluster.leader(topic))
        for node in cluster.nodes:
            until(lambda node=node: producers(node) == [active], f"node {node.id} describes {active}", SECONDS)
        producer.commit()


def test_a_compacted_topic_keeps_the_committed_value_and_not_a_later_one_that_was_aborted(cluster, java, topic):
    checker.create(cluster, topic, config={"cleanup.policy": "compact", "segment.ms": 1000, "min.cleanable.dirty.ratio": 0.01})
    with contextlib.closing(transactional.JavaProducer(java, cluster, topic)) as producer:
        opened(producer, topic, "replaced").commit()
        opened(producer, topic, "kept").commit()
        opened(producer, topic, "aborted").abort()
        opened(producer, topic, "witness", key="other").commit()
        opened(producer, topic, "last", key="other").commit()
    is_cleaned = lambda: not {"replaced", "aborted", "witness"} & {*values(cluster, topic, "read_uncommitted")}
    until(is_cleaned, "the log is cleaned beyond the aborted record", SECONDS, 0.3)
    assert values(cluster, topic) == ["kept", "last"]


@pytest.mark.root
@pytest.mark.kills
@pytest.mark.timeout(400 + TRANSACTIONS // 2)
@pytest.mark.slow
def test_transactions_are_whole_through_kills_cuts_and_pauses(java, topic):
    def kill(node):
        node.kill()
        load.goes_on()

    def cut(node):
        with hosts.cut_off(cluster, node):
            load.goes_on()

    def pause(node):
        # Clients would wait a minute for its answers. It wakes with their requests before it, and leads no more.
        node.pause()
        is_deposed = lambda: all(seen.leader not in (node.id, -1) for seen in cluster.partitions(topic).values())
        until(is_deposed, f"others lead what {node} led", SECONDS)
        node.resume()

    def kill_all(_):
        for node in cluster.nodes:
            node.kill()

    faults = [kill, cut, pause, kill_all]
    with hosts.cluster() as cluster:
        checker.create(cluster, topic, PARTITIONS)
        with Load(cluster, java, topic) as load:
            for count in itertools.count():
                load.goes_on()
                if count >= len(faults) and sum(load.made) >= TRANSACTIONS:
                    break
                # Each fault hits the coordinator of a producer, which mostly leads some of the partitions too.
                asked = {"key_type": 1, "key": f"{topic}-{random.randrange(len(load.made))}"}
                found = until(lambda: max(ask(cluster.any_node(), "FindCoordinator", 3, **asked)["node_id"], 0), "a coordinator is named")
                faults[count % len(faults)](cluster.node(found))
                cluster.start()
                cluster.wait_in_sync(topic)
        print(f"After {count} faults:\n{load.judge()}")


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_no_producer_waits_for_a_timeout_while_nodes_are_killed_in_turn(java, topic):
    """The timeouts of the clients' requests and sessions are 30 s or more."""
    with clusters.Cluster(3) as cluster:
        checker.create(cluster, topic, PARTITIONS)
        with Load(cluster, java, topic) as load:
            for node in itertools.islice(itertools.cycle(cluster.nodes), int(os.environ.get("CHRONIK_KILL_ROUNDS", 15))):
                load.goes_on()
                node.kill()
                # In half of the rounds, the node is back before the clients have noticed.
                if random.random() < 0.5:
                    load.goes_on()
                cluster.start()
                cluster.wait_in_sync(topic)
            load.goes_on()
        print(f"Longest pauses of Java and librdkafka in turn: {[round(it, 1) for it in load.longest_pauses]} s\n{load.judge()}")
        assert max(load.longest_pauses) < 30
