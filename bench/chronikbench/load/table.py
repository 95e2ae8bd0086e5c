"""Fills a compacted topic, or reads what is left of it.

A program of its own, started by scenarios/compaction.py with its parameters as JSON and ending with its result as JSON. Each key is
written again and again, in turn.
"""

import json
import sys
import time

import confluent_kafka

WAIT = 0.01  # seconds until a full queue is tried again
SILENCE = 30  # seconds without a record after which a reader gives up


def fill(told):
    """Writes so many records, and says how long that took."""
    config = {
        "bootstrap.servers": told["bootstrap"],
        "enable.idempotence": True,
        "linger.ms": 5,
        "queue.buffering.max.messages": 100_000,
        "delivery.report.only.error": True,
    }
    failed = []
    producer = confluent_kafka.Producer(config)
    value, began = b"x" * told["size"], time.monotonic()
    for sent in range(told["records"]):
        key = b"%016d" % (sent % told["keys"])
        while True:
            try:
                producer.produce(told["topic"], value, key, on_delivery=lambda error, _: failed.append(str(error)))
                break
            except BufferError:
                producer.poll(WAIT)
    left = producer.flush(120)
    return {"seconds": time.monotonic() - began, "failed": len(failed) + left, "error": failed[0] if failed else None}


def read(told):
    """Reads everything, and says how many records there are, and how long it took."""
    config = {"bootstrap.servers": told["bootstrap"], "group.id": "not-used", "enable.auto.commit": False, "enable.partition.eof": True}
    consumer = confluent_kafka.Consumer(config)
    beginning = confluent_kafka.OFFSET_BEGINNING
    consumer.assign([confluent_kafka.TopicPartition(told["topic"], at, beginning) for at in range(told["partitions"])])
    records, ended, keys, began = 0, set(), set(), time.monotonic()
    heard = began
    while len(ended) < told["partitions"]:
        messages = consumer.consume(1000, 0.05)
        if messages:
            heard = time.monotonic()
        elif time.monotonic() - heard > SILENCE:
            raise SystemExit(f"no record for {SILENCE} s")
        for message in messages:
            if not message.error():
                records += 1
                keys.add(message.key())
            elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                ended.add(message.partition())
    seconds = time.monotonic() - began
    consumer.close()
    return {"seconds": seconds, "records": records, "keys": len(keys)}


if __name__ == "__main__":
    parameters = json.loads(sys.argv[1])
    print(json.dumps({"fill": fill, "read": read}[parameters["do"]](parameters)))
