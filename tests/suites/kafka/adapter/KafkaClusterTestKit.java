package org.apache.kafka.common.test;

import chronik.adapter.Nodes;
import java.util.HashMap;
import java.util.Map;
import kafka.server.KafkaBroker;
import org.apache.kafka.common.config.types.Password;

/** Replaces Kafka's class of this name, so that no test starts a Kafka broker. It has the methods that Streams' tests call. */
public record KafkaClusterTestKit(Nodes cluster) implements AutoCloseable {
    public static final class Builder {
        private final Map<Integer, TestKitNode> brokers;
        private final Map<String, String> properties = new HashMap<>();

        public Builder(TestKitNodes layout) {
            brokers = layout.brokerNodes();
        }

        public Builder setConfigProp(String name, Object value) {
            properties.put(name, value instanceof Password password ? password.value() : value.toString());
            return this;
        }

        public KafkaClusterTestKit build() {
            var cluster = new Nodes(brokers.size(), false, properties, id -> brokers.get(id).propertyOverrides());
            return new KafkaClusterTestKit(cluster);
        }
    }

    /** Chronik's nodes format their directories when they start. */
    public void format() {}

    public void startup() {
        cluster.start();
    }

    public void waitForReadyBrokers() {
        cluster.awaitReady();
    }

    public String bootstrapServers() {
        return cluster.bootstrapServers();
    }

    public Map<Integer, KafkaBroker> brokers() {
        return cluster.brokers();
    }

    public MockFaultHandler nonFatalFaultHandler() {
        return new MockFaultHandler("unused");
    }

    @Override
    public void close() {
        cluster.close();
    }
}
