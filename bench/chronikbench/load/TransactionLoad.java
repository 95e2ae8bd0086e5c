// The load of the benchmark `transactions`: producers that each send some records, end that somehow, and begin again.
//
// java TransactionLoad.java BROKERS TOPIC RUN...
// A RUN is END,PRODUCERS,PARTITIONS,RECORDS,WARMUP_SECONDS,SECONDS. END is commit for transactions; for idempotent producers it is
// flush, or none if they never wait. Each run prints a line of JSON. Any failure ends the program.

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public record TransactionLoad(String brokers, String topic, String end, int producers, int partitions, int records) {
    static final byte[] VALUE = new byte[1000];
    static final ExecutorService THREADS = Executors.newCachedThreadPool();
    // Producers are kept from run to run, by their number and by whether they make transactions.
    static final Map<String, KafkaProducer<byte[], byte[]>> KEPT = new ConcurrentHashMap<>();

    public static void main(String[] arguments) {
        try {
            for (var run : List.of(arguments).subList(2, arguments.length)) {
                var words = run.split(",");
                var load = new TransactionLoad(arguments[0], arguments[1], words[0],
                        Integer.parseInt(words[1]), Integer.parseInt(words[2]), Integer.parseInt(words[3]));
                load.all(Double.parseDouble(words[4]));
                long began = System.nanoTime();
                var took = load.all(Double.parseDouble(words[5]));
                double seconds = (System.nanoTime() - began) / 1e9;
                took.sort(null);
                double p99 = took.get((int) Math.ceil(took.size() * 0.99) - 1) / 1e6;
                System.out.println("{\"count\": " + took.size() + ", \"rate\": " + took.size() / seconds + ", \"p99\": " + p99 + "}");
            }
        } catch (Exception failure) {
            fail(failure);
        }
        System.exit(0);
    }

    static void fail(Exception failure) {
        System.err.println(failure);
        Runtime.getRuntime().halt(1);
    }

    // Returns the nanoseconds of each round of each producer, once all that they sent is acknowledged.
    List<Long> all(double seconds) throws Exception {
        long deadline = System.nanoTime() + (long) (seconds * 1e9);
        var work = IntStream.range(0, producers).<Callable<List<Long>>>mapToObj(number -> () -> one(number, deadline));
        var took = new ArrayList<Long>();
        for (var done : THREADS.invokeAll(work.toList())) took.addAll(done.get());
        return took;
    }

    List<Long> one(int number, long deadline) {
        var producer = producer(number);
        int all = producer.partitionsFor(topic).size();
        var took = new ArrayList<Long>();
        do {
            long began = System.nanoTime();
            if (commits()) producer.beginTransaction();
            for (int record = 0; record < records; record++) {
                producer.send(new ProducerRecord<>(topic, (number + record % partitions) % all, null, VALUE), (where, failure) -> {
                    if (failure != null) fail(failure);
                });
            }
            if (commits()) producer.commitTransaction();
            if (end.equals("flush")) producer.flush();
            took.add(System.nanoTime() - began);
        } while (System.nanoTime() < deadline);
        producer.flush();
        return took;
    }

    boolean commits() {
        return end.equals("commit");
    }

    KafkaProducer<byte[], byte[]> producer(int number) {
        var name = (commits() ? "transactional-" : "idempotent-") + number;
        if (!KEPT.containsKey(name)) {
            // With the default of 32 MiB each, the buffers of so many producers would not fit into the heap.
            var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", brokers, "buffer.memory", 2L << 20));
            if (commits()) settings.put("transactional.id", name);
            KEPT.put(name, new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
            if (commits()) KEPT.get(name).initTransactions();
        }
        return KEPT.get(name);
    }
}
