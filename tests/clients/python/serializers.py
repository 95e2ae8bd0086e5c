"""Writes and reads records with confluent-kafka's serializers. tests/cluster/test_registry_clients.py describes the commands."""

import base64
import json
import sys
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

SECONDS = 60
type Topic = dict[str, Any]


def order_class(topic: Topic) -> Any:
    files = descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(topic["descriptors"]))
    return message_factory.GetMessages(files.file)["shop.Order"]


def serialize(registry: Any, topic: Topic) -> Any:
    context = SerializationContext(topic["name"], MessageField.VALUE)
    if topic["format"] == "PROTOBUF":
        order = order_class(topic)
        return ProtobufSerializer(order, registry)(json_format.ParseDict(topic["record"], order()), context)
    schema = Schema.from_dict(topic["schema"])
    serializer = AvroSerializer(registry, schema) if topic["format"] == "AVRO" else JSONSerializer(schema, registry)
    return serializer(topic["record"], context)


def deserialize(registry: Any, topic: Topic, value: bytes) -> Any:
    context = SerializationContext(topic["name"], MessageField.VALUE)
    if topic["format"] == "PROTOBUF":
        return json_format.MessageToDict(ProtobufDeserializer(order_class(topic), None, registry)(value, context))
    deserializer = AvroDeserializer(registry) if topic["format"] == "AVRO" else JSONDeserializer(None, None, registry)
    return deserializer(value, context)


def write(bootstrap: str, registry: Any, topics: list[Topic]) -> None:
    errors = []
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    for topic in topics:
        producer.produce(topic["name"], serialize(registry, topic), on_delivery=lambda error, _: errors.append(error))
    producer.flush(SECONDS)
    assert errors == [None] * len(topics), errors


def read(bootstrap: str, registry: Any, topics: list[Topic]) -> None:
    settings = {"group.id": "python", "enable.auto.commit": False, "fetch.wait.max.ms": 100}
    consumer = Consumer({"bootstrap.servers": bootstrap, **settings})
    by_name = {topic["name"]: topic for topic in topics}
    consumer.assign([TopicPartition(name, 0, OFFSET_BEGINNING) for name in by_name])
    records: dict[str, list[Any]] = {name: [] for name in by_name}
    for message in consumer.consume(sum(topic["count"] for topic in topics), SECONDS):
        assert message.error() is None, message.error()
        records[message.topic()].append(deserialize(registry, by_name[message.topic()], message.value()))
    consumer.close()
    print(json.dumps(records))


if __name__ == "__main__":
    request = json.load(sys.stdin)
    client = SchemaRegistryClient({"url": ",".join(request["registries"]), "retries.wait.ms": request["retryWaitMs"]})
    {"write": write, "read": read}[request["command"]](request["bootstrap"], client, request["topics"])
