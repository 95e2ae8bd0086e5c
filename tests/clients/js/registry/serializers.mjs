// Writes and reads records with Confluent's serializers and kafkajs. tests/cluster/test_registry_clients.py describes the commands.

import { json } from "node:stream/consumers";

import { createFileRegistry, createMutableRegistry, fromBinary, fromJson, toJson } from "@bufbuild/protobuf";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import confluent from "@confluentinc/schemaregistry";
// From the parent directory's packages.
import kafkajs from "kafkajs";

const { VALUE } = confluent.SerdeType;
const { command, bootstrap, registries, retryWaitMs, topics } = await json(process.stdin);
const registry = new confluent.SchemaRegistryClient({ baseURLs: registries, retriesWaitMs: retryWaitMs });
const kafka = new kafkajs.Kafka({ brokers: bootstrap.split(","), logLevel: kafkajs.logLevel.ERROR, logCreator: () => console.error });

// The serializers of Avro and JSON derive no schema with references from a value, so it is registered first.
const registeredFormat = (Serializer, Deserializer, config) => ({
  async serialize({ name, schema, record }) {
    const useSchemaId = await registry.register(`${name}-value`, schema);
    return new Serializer(registry, VALUE, { ...config, useSchemaId }).serialize(name, record);
  },
  deserialize: ({ name }, value) => new Deserializer(registry, VALUE, config).deserialize(name, value),
});

const formats = {
  AVRO: registeredFormat(confluent.AvroSerializer, confluent.AvroDeserializer, {}),
  JSON: registeredFormat(confluent.JsonSerializer, confluent.JsonDeserializer, { validate: true }),
  PROTOBUF: {
    serialize({ name, descriptors, record }) {
      const files = createFileRegistry(fromBinary(FileDescriptorSetSchema, Uint8Array.fromBase64(descriptors)));
      const config = { autoRegisterSchemas: true, registry: createMutableRegistry(files) };
      return new confluent.ProtobufSerializer(registry, VALUE, config).serialize(name, fromJson(files.getMessage("shop.Order"), record));
    },
    // Uses only the registry's descriptors.
    async deserialize({ name }, value) {
      const deserializer = new confluent.ProtobufDeserializer(registry, VALUE, {});
      const message = await deserializer.deserialize(name, value);
      return toJson(deserializer.fileRegistry.getMessage(message.$typeName), message);
    },
  },
};

async function write() {
  const producer = kafka.producer({ idempotent: true });
  await producer.connect();
  for (const topic of topics) {
    await producer.send({ topic: topic.name, messages: [{ value: await formats[topic.format].serialize(topic) }] });
  }
  await producer.disconnect();
}

async function read() {
  const values = Object.fromEntries(topics.map(({ name }) => [name, []]));
  const { promise: allArrived, resolve, reject } = Promise.withResolvers();
  const consumer = kafka.consumer({ groupId: crypto.randomUUID(), maxWaitTimeInMs: 100 });
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
  await consumer.connect();
  await consumer.subscribe({ topics: Object.keys(values), fromBeginning: true });
  await consumer.run({
    autoCommit: false,
    async eachMessage({ topic, message }) {
      values[topic].push(message.value);
      if (topics.every(({ name, count }) => values[name].length >= count)) resolve();
    },
  });
  await allArrived;
  await consumer.disconnect();
  const records = {};
  for (const topic of topics) {
    records[topic.name] = await Array.fromAsync(values[topic.name], (value) => formats[topic.format].deserialize(topic, value));
  }
  console.log(JSON.stringify(records));
}

await { write, read }[command]();
