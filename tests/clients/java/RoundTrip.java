import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.admin.AdminClient;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.AppInfoParser;

/** RoundTrip BOOTSTRAP TOPIC: the counterpart of round_trip.py, in the API that Kafka 0.11 to 3.9 have in common. */
public class RoundTrip {
    public static void main(String[] arguments) throws Exception {
        String topic = arguments[1];
        Properties settings = new Properties();
        settings.putAll(Map.of("bootstrap.servers", arguments[0], "transactional.id", topic, "group.id", topic,
            "isolation.level", "read_committed", "auto.offset.reset", "earliest", "enable.auto.commit", "false",
            "max.poll.records", "1", "compression.type", "gzip"));
        System.out.println(AppInfoParser.getVersion());
        try (var admin = AdminClient.create(settings)) {
            admin.createTopics(List.of(new NewTopic(topic, 1, (short) 3))).all().get();
        }
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            for (String value : List.of("first", "aborted", "second")) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(topic, value)).get();
                if (value.equals("aborted")) producer.abortTransaction();
                else producer.commitTransaction();
            }
        }
        for (int member = 0; member < 2; member++) {
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of(topic));
                var records = consumer.poll(200);
                while (records.isEmpty()) records = consumer.poll(200);
                System.out.println(records.iterator().next().value());
                consumer.commitSync();
            }
        }
    }
}
