"""A transactional producer of librdkafka on strings: it takes the lines of ../java/Puppets.java on stdin, and answers on stdout."""

import functools
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from driver import SECONDS

QUIET = {"log_level": 0}  # that nodes come and go is no news here


@functools.cache
def no_member_of(group):
    return Consumer(QUIET | {"group.id": group})


class Puppet:
    def init(self, bootstrap, name, timeout_ms):
        own = {"bootstrap.servers": bootstrap, "transactional.id": name, "transaction.timeout.ms": timeout_ms}
        self.producer, self.failures = Producer(QUIET | own), []
        # With a connection that is up, it need not wait for its own timer before it looks for its coordinator.
        self.producer.list_topics(timeout=SECONDS)
        self.producer.init_transactions(SECONDS)

    def begin(self):
        self.producer.begin_transaction()

    def send(self, topic, partition, key, value):
        self.producer.produce(topic, value, key, int(partition), on_delivery=lambda error, _: error and self.failures.append(error))

    def flush(self):
        if self.producer.flush(SECONDS) or self.failures:
            raise KafkaException(f"not all records were acknowledged: {self.failures}")

    def offset(self, group, topic, partition, offset):
        offsets = [TopicPartition(topic, int(partition), int(offset))]
        self.producer.send_offsets_to_transaction(offsets, no_member_of(group).consumer_group_metadata(), SECONDS)

    def commit(self):
        self.producer.commit_transaction(SECONDS)

    def abort(self):
        # In the older protocol, a batch that is still on its way may come to be part of the next transaction.
        self.flush()
        self.producer.abort_transaction(SECONDS)


puppet = Puppet()
for call, *words in map(str.split, sys.stdin):
    try:
        getattr(puppet, call)(*words)
        print("ok", flush=True)
    except KafkaException as failure:
        print(failure, flush=True)
