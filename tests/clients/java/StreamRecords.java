import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** StreamRecords BOOTSTRAP TOPIC PROPERTIES: the command "stream" of driver.py, in the API that Kafka 0.11 to 4 have in common. */
public class StreamRecords {
    public static void main(String[] arguments) throws Exception {
        Properties settings = new Properties();
        try (var file = new FileReader(arguments[2])) {
            settings.load(file);
        }
        settings.put("bootstrap.servers", arguments[0]);
        var lines = new BufferedReader(new InputStreamReader(System.in));
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (String line; (line = lines.readLine()) != null; ) {
                producer.send(new ProducerRecord<>(arguments[1], line), (metadata, error) -> {
                    if (error != null) System.out.println("{\"error\": \"" + error.getClass().getSimpleName() + "\"}");
                });
            }
        }
    }
}
