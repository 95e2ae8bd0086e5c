// Writes and reads Avro records with Confluent's registry client and Kafka's client: PACKAGES=registry run RegistryRecords.java
// tests/cluster/test_registry_clients.py describes the commands. Maven Central lacks Confluent's serializers, so this program
// frames the values itself: a zero byte, the schema's id, and the Avro data.

import java.io.*;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.*;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.*;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import org.apache.flink.avro.shaded.com.fasterxml.jackson.databind.*;
import org.apache.flink.avro.shaded.org.apache.avro.generic.*;
import org.apache.flink.avro.shaded.org.apache.avro.io.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class RegistryRecords {
    static final ObjectMapper JSON = new ObjectMapper();
    static final int PREFIX_BYTES = 5;

    public static void main(String[] arguments) throws Exception {
        var request = JSON.readTree(System.in);
        var registry = new CachedSchemaRegistryClient(List.of(JSON.treeToValue(request.get("registries"), String[].class)), 100);
        Map<String, Object> config = Map.of("bootstrap.servers", request.get("bootstrap").asText());
        if (request.get("command").asText().equals("write")) {
            try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
                for (var topic : request.get("topics")) {
                    producer.send(new ProducerRecord<>(topic.get("name").asText(), serialize(registry, topic))).get();
                }
            }
            return;
        }
        var records = JSON.createObjectNode();
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            for (var topic : request.get("topics")) {
                var partitions = List.of(new TopicPartition(topic.get("name").asText(), 0));
                consumer.assign(partitions);
                consumer.seekToBeginning(partitions);
                var found = records.putArray(topic.get("name").asText());
                while (found.size() < topic.get("count").asInt()) {
                    for (var record : consumer.poll(Duration.ofSeconds(1))) found.add(deserialize(registry, record.value()));
                }
            }
        }
        System.out.println(records);
    }

    static byte[] serialize(SchemaRegistryClient registry, JsonNode topic) throws Exception {
        var references = List.of(JSON.treeToValue(topic.at("/schema/references"), SchemaReference[].class));
        var schema = (AvroSchema) registry.parseSchema("AVRO", topic.at("/schema/schema").asText(), references).orElseThrow();
        int id = registry.register(topic.get("name").asText() + "-value", schema);
        var value = new ByteArrayOutputStream();
        value.write(ByteBuffer.allocate(PREFIX_BYTES).putInt(1, id).array());
        var encoder = EncoderFactory.get().directBinaryEncoder(value, null);
        new GenericDatumWriter<>(schema.rawSchema()).write(AvroSchemaUtils.toObject(topic.get("record").toString(), schema), encoder);
        return value.toByteArray();
    }

    static JsonNode deserialize(SchemaRegistryClient registry, byte[] value) throws Exception {
        var schema = (AvroSchema) registry.getSchemaById(ByteBuffer.wrap(value).getInt(1));
        var decoder = DecoderFactory.get().binaryDecoder(value, PREFIX_BYTES, value.length - PREFIX_BYTES, null);
        return JSON.readTree(new GenericDatumReader<>(schema.rawSchema()).read(null, decoder).toString());
    }
}
