package org.apache.kafka.common.test.junit;

import chronik.adapter.ChronikInstance;
import java.util.List;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.apache.kafka.common.test.api.Type;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.Extension;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.TestTemplateInvocationContext;

/** Replaces Kafka's class of this name, which provides the clusters of the clients' and tools' tests. */
public record RaftClusterInvocationContext(String test, ClusterConfig config, boolean isCombined)
        implements TestTemplateInvocationContext {
    @Override
    public String getDisplayName(int index) {
        return test + (isCombined ? " Type=Raft-Combined" : " Type=Raft-Isolated");
    }

    @Override
    public List<Extension> getAdditionalExtensions() {
        var cluster = new ChronikInstance(config, isCombined ? Type.CO_KRAFT : Type.KRAFT);
        BeforeEachCallback start = context -> cluster.start();
        AfterEachCallback stop = context -> {
            // Disables Kafka's check for leaked threads, which relies on a slow shutdown to let the test's executors exit.
            context.getStore(Namespace.create(context.getUniqueId())).remove("detectThreadLeak");
            cluster.stop();
        };
        var resolver = new ClusterInstanceParameterResolver(cluster);
        return config.isAutoStart() ? List.of(resolver, start, stop) : List.of(resolver, stop);
    }
}
