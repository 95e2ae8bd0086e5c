import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A share consumer that does with each record what its value says; see tests/cluster/test_share.py.
 * The value "work N" takes 20 ms, and is reported as N. "unless PATH" is released while that file exists.
 * Arguments: BOOTSTRAP GROUP TOPIC MAX_RECORDS
 */
public class ShareWorker {
    public static void main(String[] arguments) throws InterruptedException {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0], "group.id", arguments[1], "max.poll.records", arguments[3],
            "share.acknowledgement.mode", "explicit", "share.acquire.mode", "record_limit", "fetch.max.wait.ms", 100);
        var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(arguments[2]));
        while (true) {
            var accepted = new ArrayList<String>();
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                int count = record.deliveryCount().orElseThrow();
                String[] words = record.value().split(" ", 2);
                boolean isWork = words[0].equals("work");
                String delivery = (isWork ? words[1] : record.offset()) + " " + count;
                System.out.println("delivered " + delivery);
                if (isWork) {
                    Thread.sleep(20);
                }
                if (record.value().equals("hang") && count == 1) {
                    Thread.sleep(Long.MAX_VALUE);
                }
                var type = switch (words[0]) {
                    case "unless" -> Files.exists(Path.of(words[1])) ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
                    case "poison" -> AcknowledgeType.RELEASE;
                    case "retry" -> count == 1 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
                    case "reject" -> AcknowledgeType.REJECT;
                    default -> AcknowledgeType.ACCEPT;
                };
                consumer.acknowledge(record, type);
                if (type == AcknowledgeType.ACCEPT) {
                    accepted.add(delivery);
                }
            }
            var errors = consumer.commitSync().values();
            if (!errors.isEmpty() && errors.stream().allMatch(Optional::isEmpty)) {
                accepted.forEach(delivery -> System.out.println("confirmed " + delivery));
            }
        }
    }
}
