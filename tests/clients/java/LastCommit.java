import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A consumer that closes after a change of leader, without another poll. Usage: LastCommit BOOTSTRAP TOPIC automatic|explicit
 *
 * The topic has one partition, and the group has the topic's name. The program prints "read" when it has records.
 */
public class LastCommit {
    public static void main(String[] arguments) throws InterruptedException {
        var topic = arguments[1];
        var bytes = new ByteArrayDeserializer();
        var settings = Map.<String, Object>of(
            "bootstrap.servers", arguments[0],
            "group.id", topic,
            "group.protocol", "consumer",
            "auto.offset.reset", "earliest",
            "auto.commit.interval.ms", 600_000,
            // The client validates its position only if the response to a waiting fetch names the new leader.
            "fetch.max.wait.ms", 25_000);
        try (var consumer = new KafkaConsumer<>(settings, bytes, bytes)) {
            consumer.subscribe(List.of(topic));
            var processed = new HashMap<TopicPartition, OffsetAndMetadata>();
            while (processed.isEmpty()) {
                processed.putAll(consumer.poll(Duration.ofMillis(100)).nextOffsets());
            }
            var leader = consumer.partitionsFor(topic).get(0).leader();
            System.out.println("read");
            while (leader.equals(consumer.partitionsFor(topic).get(0).leader())) {
                Thread.sleep(50);
            }
            if (arguments[2].equals("explicit")) {
                consumer.commitSync(processed);
            }
        }
    }
}
