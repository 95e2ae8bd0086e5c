// Kafka's Java client on strings: each connection to this program is a transactional producer or a consumer, or both.
//
// java Puppets.java PORT
// A line is one call of the client, and is answered by a line: "ok" and what was read, or the exception. When the connection ends
// its producer is dropped, and leaves open what is open.

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Puppets {
    KafkaProducer<String, String> producer;
    KafkaConsumer<String, String> consumer;
    final List<Future<?>> sent = new ArrayList<>();

    public static void main(String[] arguments) throws IOException {
        var listener = new ServerSocket(Integer.parseInt(arguments[0]), 50, InetAddress.getLoopbackAddress());
        while (true) {
            var connection = listener.accept();
            new Thread(() -> new Puppets().serve(connection)).start();
        }
    }

    void serve(Socket connection) {
        try (connection) {
            var answers = new PrintWriter(connection.getOutputStream(), true);
            var calls = new BufferedReader(new InputStreamReader(connection.getInputStream()));
            for (String line; (line = calls.readLine()) != null; ) {
                try {
                    answers.println("ok" + call(line.split(" ")));
                } catch (Exception failure) {
                    answers.println((failure + ", caused by " + failure.getCause()).replace('\n', ' '));
                }
            }
        } catch (IOException failure) {
            failure.printStackTrace();
        }
        if (producer != null) producer.close(Duration.ZERO);
        if (consumer != null) consumer.close();
    }

    static Map<TopicPartition, OffsetAndMetadata> firstPartitionAt(String topic, String offset) {
        return Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(Long.parseLong(offset)));
    }

    @SuppressWarnings("removal") // Without a consumer, there is no other way to name a group.
    String call(String[] words) throws Exception {
        var read = new StringBuilder();
        switch (words[0]) {
            case "init" -> {
                Map<String, Object> settings =
                        Map.of("bootstrap.servers", words[1], "transactional.id", words[2], "transaction.timeout.ms", words[3]);
                producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                producer.initTransactions();
            }
            case "begin" -> {
                sent.clear();
                producer.beginTransaction();
            }
            case "send" -> sent.add(producer.send(new ProducerRecord<>(words[1], Integer.valueOf(words[2]), words[3], words[4])));
            case "flush" -> {
                producer.flush();
                for (var record : sent) record.get();
            }
            case "offset" -> producer.sendOffsetsToTransaction(
                    Map.of(new TopicPartition(words[2], Integer.parseInt(words[3])), new OffsetAndMetadata(Long.parseLong(words[4]))),
                    new ConsumerGroupMetadata(words[1]));
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "assign" -> {
                Map<String, Object> settings =
                        Map.of("bootstrap.servers", words[1], "isolation.level", "read_committed", "auto.offset.reset", "none");
                consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
                consumer.assign(IntStream.range(0, Integer.parseInt(words[3])).mapToObj(n -> new TopicPartition(words[2], n)).toList());
                consumer.assignment().forEach(partition -> consumer.seek(partition, 0));
            }
            case "subscribe" -> {
                var settings = new HashMap<String, Object>();
                for (var setting : List.of(words).subList(2, words.length)) settings.put(setting.split("=")[0], setting.split("=")[1]);
                consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
                consumer.subscribe(List.of(words[1]));
            }
            case "commitSync" -> consumer.commitSync(firstPartitionAt(words[1], words[2]));
            case "memberOffset" -> producer.sendOffsetsToTransaction(firstPartitionAt(words[1], words[2]), consumer.groupMetadata());
            case "poll" -> consumer.poll(Duration.ofMillis(100)).forEach(
                    record -> read.append(" " + record.partition() + ":" + record.offset() + ":" + record.key() + ":" + record.value()));
            default -> throw new IllegalArgumentException(words[0]);
        }
        return read.toString();
    }
}
