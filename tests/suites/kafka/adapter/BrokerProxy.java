package chronik.adapter;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import kafka.server.KafkaBroker;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.metadata.MetadataCache;

/** The methods of Kafka's broker object that a signal or a Metadata request can implement. The others fail the test. */
final class BrokerProxy {
    static KafkaBroker of(Nodes nodes, Node node) {
        return proxy(KafkaBroker.class, (self, method, arguments) -> switch (method.getName()) {
            case "startup" -> {
                nodes.start(node);
                yield null;
            }
            case "shutdown", "awaitShutdown" -> {
                nodes.shutdown(node);
                yield null;
            }
            case "isShutdown" -> !node.isStarted();
            case "boundPort" -> node.clientPort();
            case "metadataCache" -> metadataCache(node);
            case "toString" -> "broker " + node.brokerId;
            default -> throw internal(method.getName());
        });
    }

    private static MetadataCache metadataCache(Node node) {
        return proxy(MetadataCache.class, (self, method, arguments) -> switch (method.getName()) {
            case "getAliveBrokerNodes" -> List.copyOf(node.metadata().brokers());
            case "numPartitions" -> node.topic((String) arguments[0]).map(topic -> topic.partitions().size());
            case "getLeaderAndIsr" -> node.topic((String) arguments[0]).stream()
                .flatMap(topic -> topic.partitions().stream())
                .filter(partition -> arguments[1].equals(partition.partitionIndex()))
                .map(partition -> new LeaderAndIsr(partition.leaderId(), partition.isrNodes()))
                .findFirst();
            default -> throw internal("metadataCache." + method.getName());
        });
    }

    /** An Error, because the tests retry after exceptions. */
    static Error internal(String name) {
        return new Error("the test uses Kafka's internal " + name);
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }
}
