import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;

/**
 * Decodes __consumer_offsets with the classes of Kafka's own coordinator. Usage: GroupRecords BOOTSTRAP
 *
 * Prints a line for each record: whether Kafka encodes it to the same bytes, its key and its value, separated by tabs.
 */
public class GroupRecords {
    public static void main(String[] arguments) {
        var bytes = new ByteArrayDeserializer();
        var serde = new GroupCoordinatorRecordSerde();
        try (var consumer = new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", arguments[0]), bytes, bytes)) {
            var partitions = consumer.partitionsFor("__consumer_offsets").stream()
                .map(info -> new TopicPartition(info.topic(), info.partition()))
                .toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            var ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
                for (var stored : consumer.poll(Duration.ofMillis(100))) {
                    var value = stored.value() == null ? null : ByteBuffer.wrap(stored.value());
                    var record = serde.deserialize(ByteBuffer.wrap(stored.key()), value);
                    var same = Arrays.equals(serde.serializeKey(record), stored.key())
                        && Arrays.equals(serde.serializeValue(record), stored.value());
                    System.out.println(same + "\t" + record.key() + "\t" + (value == null ? null : record.value().message()));
                }
            }
        }
    }
}
