import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * Runs applications with default client ids; tests/cluster/application_runner.py describes the commands and parameters.
 * With the argument "settings", it prints the names of the clients' settings instead.
 */
public class Applications {
    static final String POISON = "5";

    public static void main(String[] arguments) throws Exception {
        if (arguments.length > 0) {
            var names = new TreeSet<>(ProducerConfig.configNames());
            names.addAll(ConsumerConfig.configNames());
            names.addAll(StreamsConfig.configDef().names());
            names.forEach(System.out::println);
            return;
        }
        var running = new HashMap<String, CountDownLatch>();
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            var parameters = new HashMap<String, String>();
            for (String word : line.split(" ")) {
                parameters.put(word.split("=", 2)[0], word.split("=", 2)[1]);
            }
            if (parameters.containsKey("stop")) {
                running.remove(parameters.get("stop")).countDown();
            } else {
                var stopped = running.computeIfAbsent(parameters.get("name"), name -> new CountDownLatch(1));
                new Thread(new Application(parameters, stopped)).start();
            }
        }
        Runtime.getRuntime().halt(0);
    }

    record Application(Map<String, String> parameters, CountDownLatch stopped) implements Runnable {
        String text(String name) {
            return parameters.getOrDefault(name, "");
        }

        int number(String name) {
            return Integer.parseInt(parameters.get(name));
        }

        /** Returns false if the application is stopped within this time. */
        boolean rest(long millis) throws InterruptedException {
            return !stopped.await(millis, TimeUnit.MILLISECONDS);
        }

        void report(String event) {
            System.out.println(text("name") + " " + event);
        }

        @Override
        public void run() {
            try {
                for (long pause = 0; rest(pause); ) {
                    try {
                        switch (text("role")) {
                            case "producer" -> produce();
                            case "consumer" -> consume();
                            default -> stream();
                        }
                        pause = number("restart_ms");
                    } catch (Exception error) {
                        System.err.println(text("name") + ": " + error);
                        pause = 3000;
                    }
                }
            } catch (InterruptedException error) {
                throw new IllegalStateException(error);
            }
            report("stopped");
        }

        Properties settings() {
            var settings = new Properties();
            settings.put("bootstrap.servers", text("bootstrap"));
            settings.put("security.protocol", "SASL_PLAINTEXT");
            settings.put("sasl.mechanism", "SCRAM-SHA-256");
            settings.put("sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";"
                .formatted(text("user"), text("password")));
            return settings;
        }

        void produce() throws Exception {
            var settings = settings();
            settings.put("max.block.ms", 10_000);
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                do {
                    String key = text("key").isEmpty() ? null : text("key");
                    producer.send(new ProducerRecord<>(text("topic"), key, "x".repeat(number("size")))).get();
                    report("works");
                } while (number("run_ms") != 0 && rest(number("pause_ms")));
            }
        }

        Properties groupSettings() {
            var settings = settings();
            settings.put("auto.offset.reset", "earliest");
            settings.put("group.protocol", text("protocol"));
            if (number("deadline_ms") > 0) {
                settings.put("max.poll.interval.ms", number("deadline_ms"));
            }
            return settings;
        }

        /** Returns false if the application is stopped meanwhile. */
        boolean process(String value) throws InterruptedException {
            if (value.equals(POISON) && text("fault").equals("crash")) {
                throw new IllegalArgumentException("cannot process the record");
            }
            boolean isDone = rest(value.equals(POISON) ? number("poison_ms") : number("work_ms"));
            if (isDone && Integer.parseInt(value) > Integer.parseInt(POISON)) {
                report("works");
            }
            return isDone;
        }

        void consume() throws Exception {
            var settings = groupSettings();
            settings.put("group.id", text("group"));
            settings.put("enable.auto.commit", false);
            long end = number("run_ms") < 0 ? Long.MAX_VALUE : System.currentTimeMillis() + number("run_ms");
            try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                if (number("assigns") > 0) {
                    consumer.assign(List.of(new TopicPartition(text("topic"), 0)));
                } else {
                    consumer.subscribe(List.of(text("topic")));
                }
                for (long committed = 0; System.currentTimeMillis() < end && rest(0); ) {
                    var records = consumer.poll(Duration.ofMillis(500));
                    try {
                        for (var record : records) {
                            if (!process(record.value())) {
                                return;
                            }
                            if (number("commit_ms") >= 0 && System.currentTimeMillis() >= committed + number("commit_ms")) {
                                var partition = new TopicPartition(record.topic(), record.partition());
                                consumer.commitSync(Map.of(partition, new OffsetAndMetadata(record.offset() + 1)));
                                committed = System.currentTimeMillis();
                            }
                        }
                    } catch (CommitFailedException error) {
                        continue;
                    }
                    rest(records.isEmpty() ? 0 : number("pause_ms"));
                }
            }
        }

        void stream() throws Exception {
            var settings = groupSettings();
            settings.put("application.id", text("group"));
            settings.put("state.dir", Files.createTempDirectory(java.nio.file.Path.of(text("directory")), "state").toString());
            settings.put("default.key.serde", Serdes.StringSerde.class);
            settings.put("default.value.serde", Serdes.StringSerde.class);
            settings.put("commit.interval.ms", 1000);
            if (text("protocol").equals("classic")) {
                settings.put("session.timeout.ms", 15_000);
            }
            var builder = new StreamsBuilder();
            builder.<String, String>stream(text("topic")).peek((key, value) -> {
                try {
                    process(value);
                } catch (InterruptedException error) {
                    throw new IllegalStateException(error);
                }
            }).groupByKey().count(Materialized.as(Stores.inMemoryKeyValueStore(text("store"))));
            try (var streams = new KafkaStreams(builder.build(), settings)) {
                if (text("fault").equals("crash")) {
                    streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
                }
                streams.start();
                while (rest(500)) {
                    if (streams.state() == KafkaStreams.State.ERROR) {
                        rest(10_000);
                        return;
                    }
                }
            }
        }
    }
}
