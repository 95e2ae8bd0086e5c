"""Producers, members and settings of share groups, with librdkafka."""

from typing import Any

from confluent_kafka import AcknowledgeType, KafkaError, Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from waiting import until

Client = dict[str, Any]  # librdkafka's configuration

SECONDS = 60
QUICK = {"offsets_topic_num_partitions": 1, "group_share_assignment_interval_ms": 0, "group_share_heartbeat_interval_ms": 100}


def configure(client: Client, group: str, settings: dict[str, str]) -> None:
    admin = AdminClient(client)
    entries = [ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET) for name, value in settings.items()]
    resource = ConfigResource(ResourceType.GROUP, group, incremental_configs=entries)
    admin.incremental_alter_configs([resource])[resource].result(SECONDS)


def produce(client: Client, topic: str, values: list[str], partition: int = 0) -> None:
    errors: list[KafkaError | None] = []
    producer = Producer(client | {"enable.idempotence": True})
    for value in values:
        producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(SECONDS) == 0 and not any(errors), errors


def member(client: Client, group: str, topics: list[str]) -> Any:
    consumer = ShareConsumer(client | {"group.id": group, "share.acknowledgement.mode": "explicit", "fetch.wait.max.ms": 50})
    consumer.subscribe(topics)
    return consumer


def poll(consumer: Any, outcome: AcknowledgeType = AcknowledgeType.ACCEPT) -> list[str]:
    """Acknowledges the records of one poll, and returns their values."""
    values = []
    for message in consumer.poll(0.1):
        values.append(message.value().decode())
        consumer.acknowledge(message, outcome)
    assert not any(consumer.commit_sync(SECONDS).values())
    return values


def work(consumer: Any, count: int, outcome: AcknowledgeType = AcknowledgeType.ACCEPT) -> list[str]:
    """Polls until there are `count` values."""
    values: list[str] = []

    def has_all() -> bool:
        values.extend(poll(consumer, outcome))
        return len(values) >= count

    until(has_all, lambda: f"{count} records: {values}", SECONDS, pause=0)
    return values
