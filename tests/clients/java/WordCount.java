// The example with which introductions to Kafka Streams begin: it counts words, exactly once.
//
// java WordCount.java BROKERS APPLICATION STATE_DIRECTORY LINES COUNTS [SETTING=VALUE...]
// It reads lines from one topic and writes each word's count to another one, until it is told to end.

import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Materialized;

public class WordCount {
    public static void main(String[] arguments) {
        var settings = new Properties();
        settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, arguments[0]);
        settings.put(StreamsConfig.APPLICATION_ID_CONFIG, arguments[1]);
        settings.put(StreamsConfig.STATE_DIR_CONFIG, arguments[2]);
        settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        settings.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        // The default of ten seconds is little on a busy machine.
        settings.put("transaction.timeout.ms", 60_000);
        settings.put("auto.offset.reset", "earliest");
        Arrays.stream(arguments).skip(5).map(setting -> setting.split("=", 2)).forEach(pair -> settings.put(pair[0], pair[1]));

        var builder = new StreamsBuilder();
        builder.<String, String>stream(arguments[3])
                .flatMapValues(line -> Arrays.asList(line.split(" ")))
                .groupBy((key, word) -> word)
                .count(Materialized.as("counts"))
                .toStream()
                .mapValues(String::valueOf)
                .to(arguments[4]);

        var streams = new KafkaStreams(builder.build(), settings);
        // Who leaves its group need not be waited for when the application comes again.
        var leaving = CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(leaving)));
        streams.start();
    }
}
