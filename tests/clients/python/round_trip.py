"""round_trip.py BOOTSTRAP TOPIC: creates a topic, commits two transactions and aborts one, and reads with two successive members.

Prints the library's version, the records and any errors. Each member stays until it has sent statistics three times, which
is time for several pushes of client metrics.
"""

import sys

import confluent_kafka as kafka
from confluent_kafka.admin import AdminClient, NewTopic

bootstrap, topic = sys.argv[1:]
settings = {"bootstrap.servers": bootstrap, "error_cb": print}
print(kafka.libversion()[0])
admin = AdminClient(settings)
admin.create_topics([NewTopic(topic, 1, 3)])[topic].result()
producer = kafka.Producer(settings | {"transactional.id": topic, "compression.type": "gzip"})
producer.init_transactions()
for value in ("first", "aborted", "second"):
    producer.begin_transaction()
    producer.produce(topic, value)
    producer.flush()
    (producer.abort_transaction if value == "aborted" else producer.commit_transaction)()
for _ in range(2):
    reports: list[str] = []
    own = {"group.id": topic, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = kafka.Consumer(settings | own | {"statistics.interval.ms": 1000, "stats_cb": reports.append})
    consumer.subscribe([topic])
    while (message := consumer.poll(0.2)) is None:
        pass
    print((message.value() or b"").decode())
    consumer.commit(message=message, asynchronous=False)
    while len(reports) < 3:
        consumer.poll(0.2)
    consumer.close()
