package chronik.adapter;

import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kafka.server.KafkaBroker;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.test.TestUtils;

/** A cluster of Chronik nodes in a temporary directory. */
public final class Nodes {
    private final Path directory = TestUtils.tempDirectory().toPath();
    private final List<AlterConfigOp> topicDefaults;
    final List<Node> all;

    public Nodes(int size, boolean usesSasl, Map<String, String> common, IntFunction<Map<String, String>> overrides) {
        topicDefaults = Settings.DYNAMIC.stream().filter(common::containsKey)
            .map(name -> new AlterConfigOp(new ConfigEntry(name, common.get(name)), AlterConfigOp.OpType.SET)).toList();
        boolean usesTls = common.containsKey("ssl.keystore.location");
        var service = usesSasl ? Node.Service.SASL : usesTls ? Node.Service.TLS : Node.Service.KAFKA;
        all = IntStream.range(0, size).mapToObj(id -> new Node(id, service, directory)).toList();
        for (Node node : all) {
            var properties = new HashMap<>(common);
            properties.putAll(overrides.apply(node.brokerId));
            node.configure(all, properties);
        }
    }

    public void start() {
        all.forEach(Node::launch);
        awaitReady();
        if (!topicDefaults.isEmpty()) {
            var allBrokers = new ConfigResource(ConfigResource.Type.BROKER, "");
            administer(admin -> admin.incrementalAlterConfigs(Map.of(allBrokers, topicDefaults)).all());
        }
    }

    void administer(Function<Admin, KafkaFuture<Void>> change) {
        String address = "127.0.0.1:" + all.get(0).port(Node.Service.KAFKA);
        try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", address))) {
            change.apply(admin).toCompletionStage().toCompletableFuture().join();
        }
    }

    /** A node cannot become ready without a majority, so starting one of a minority returns at once. */
    void start(Node node) {
        node.launch();
        if (hasMajority()) {
            awaitReady();
        }
    }

    /** Kafka fences a broker before its shutdown returns. Chronik's nodes notice afterwards that it has stopped. */
    void shutdown(Node node) {
        node.shutdown();
        if (hasMajority()) {
            awaitAll("omit the stopped node", other -> !other.metadata().brokersById().containsKey(node.brokerId));
        }
    }

    private boolean hasMajority() {
        return started().size() > all.size() / 2;
    }

    public void awaitReady() {
        awaitAll("are ready", Node::isReady);
        awaitAll("list each other", node -> {
            var listed = node.metadata().brokersById();
            return started().stream().allMatch(other -> listed.containsKey(other.brokerId));
        });
    }

    List<Node> started() {
        return all.stream().filter(Node::isStarted).toList();
    }

    public String bootstrapServers() {
        return all.stream().map(node -> "localhost:" + node.clientPort()).collect(Collectors.joining(","));
    }

    public Map<Integer, KafkaBroker> brokers() {
        var brokers = new TreeMap<Integer, KafkaBroker>();
        all.forEach(node -> brokers.put(node.brokerId, BrokerProxy.of(this, node)));
        return brokers;
    }

    /** Kills the nodes and deletes their data. Fails if a node exited by itself. */
    public void close() {
        boolean hasCrashed = all.stream().anyMatch(Node::hasCrashed);
        all.forEach(Node::kill);
        Utils.closeQuietly(() -> Utils.delete(directory.toFile()), "the nodes' directory");
        if (hasCrashed) {
            throw new AssertionError("a node exited by itself; see the log");
        }
    }

    void awaitAll(String description, Predicate<Node> condition) {
        started().forEach(node -> await("the nodes " + description, () -> condition.test(node)));
    }

    static void await(String description, BooleanSupplier condition) {
        Instant deadline = Instant.now().plusSeconds(60);
        while (!condition.getAsBoolean()) {
            if (Instant.now().isAfter(deadline) || Thread.currentThread().isInterrupted()) {
                throw new AssertionError("timed out waiting until " + description);
            }
            Utils.sleep(50);
        }
    }
}
