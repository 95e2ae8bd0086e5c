package chronik.adapter;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.apache.kafka.server.IntegrationTestUtils;

/** One chronik-server process. */
final class Node {
    enum Service { KAFKA, SASL, TLS, WAL, RAFT, ADMIN }

    // The JVM has its own network namespace. Ports rotate, so that a leaked client does not reach the next cluster.
    private static final AtomicInteger CREATED = new AtomicInteger();
    private final int firstPort = 10_000 + CREATED.getAndIncrement() % 3_000 * Service.values().length;

    final int brokerId;
    private final Service clientService;
    private final Path directory;
    private boolean shutsDownGracefully;
    private volatile Process process;

    Node(int brokerId, Service clientService, Path parent) {
        this.brokerId = brokerId;
        this.clientService = clientService;
        this.directory = parent.resolve("node" + nodeId());
    }

    private int nodeId() {
        return brokerId + 1;
    }

    int port(Service service) {
        return firstPort + service.ordinal();
    }

    int clientPort() {
        return port(clientService);
    }

    private String address(Service service) {
        return Settings.quote((service == clientService ? "localhost:" : "127.0.0.1:") + port(service));
    }

    private String asPeer() {
        return "{ id = %d, kafka = %s, wal = %s, raft = %s }"
            .formatted(nodeId(), address(Service.KAFKA), address(Service.WAL), address(Service.RAFT));
    }

    void configure(List<Node> peers, Map<String, String> properties) {
        shutsDownGracefully = Boolean.parseBoolean(properties.getOrDefault(Settings.CONTROLLED_SHUTDOWN, "true"));
        var settings = Settings.translate(properties, peers.size());
        settings.put("enabled", "true");
        settings.put("node_id", String.valueOf(nodeId()));
        settings.put("peers", peers.stream().map(Node::asPeer).toList().toString());
        settings.put("bind.admin", address(Service.ADMIN));
        try {
            Files.createDirectories(directory);
            if (clientService != Service.KAFKA) {
                String security = clientService == Service.SASL ? "sasl = ['PLAIN']" : Certificates.export(properties, directory);
                settings.putIfAbsent("acl.enabled", "false");
                settings.put("listeners", "[{ name = 'secure', bind = '127.0.0.1:%d', advertise = %s, %s }]"
                    .formatted(clientPort(), address(clientService), security));
            }
            Files.write(directory.resolve("node.toml"), settings.entrySet().stream().map(Object::toString).toList());
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    void launch() {
        if (isStarted()) {
            return;
        }
        try {
            process = new ProcessBuilder(System.getProperty("chronik.server"), "start", "--config", "node.toml")
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(new File("/dev/stderr")))
                .start();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    boolean isStarted() {
        return process != null;
    }

    boolean hasCrashed() {
        return isStarted() && !process.isAlive();
    }

    boolean isReady() {
        if (hasCrashed()) {
            throw new IllegalStateException("node " + nodeId() + " exited with " + process.exitValue());
        }
        try {
            var url = URI.create("http://127.0.0.1:" + port(Service.ADMIN) + "/admin/ready").toURL();
            var connection = (HttpURLConnection) url.openConnection();
            try {
                return connection.getResponseCode() == HttpURLConnection.HTTP_OK;
            } finally {
                connection.disconnect();
            }
        } catch (IOException notListening) {
            return false;
        }
    }

    /** A crashed node stays crashed, so that the cluster reports it. */
    void shutdown() {
        if (isStarted() && !hasCrashed()) {
            if (shutsDownGracefully) {
                process.destroy();
            } else {
                process.destroyForcibly();
            }
            Nodes.await("node " + nodeId() + " stops", () -> !process.isAlive());
            process = null;
        }
    }

    void kill() {
        if (isStarted()) {
            process.destroyForcibly();
            Nodes.await("node " + nodeId() + " is killed", () -> !process.isAlive());
            process = null;
        }
    }

    <T extends AbstractResponse> T send(AbstractRequest request) {
        try {
            return IntegrationTestUtils.connectAndReceive(request, port(Service.KAFKA));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    MetadataResponse metadata() {
        return send(MetadataRequest.Builder.allTopics().build());
    }

    Optional<MetadataResponseTopic> topic(String name) {
        return Optional.ofNullable(metadata().data().topics().find(name));
    }
}
