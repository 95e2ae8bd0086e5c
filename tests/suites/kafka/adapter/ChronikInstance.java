package chronik.adapter;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import kafka.server.ControllerServer;
import kafka.server.KafkaBroker;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.consumer.GroupProtocol;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.message.DescribeUserScramCredentialsRequestData;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.DescribeAclsRequest;
import org.apache.kafka.common.requests.DescribeAclsResponse;
import org.apache.kafka.common.requests.DescribeUserScramCredentialsRequest;
import org.apache.kafka.common.requests.DescribeUserScramCredentialsResponse;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.test.ClusterInstance;
import org.apache.kafka.common.test.JaasUtils;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.apache.kafka.common.test.api.Type;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.fault.FaultHandlerException;

/** The cluster that a test with one of Kafka's cluster annotations receives. */
public final class ChronikInstance implements ClusterInstance {
    private final ClusterConfig config;
    private final Type type;
    private final Nodes nodes;
    private boolean started;
    private boolean stopped;

    public ChronikInstance(ClusterConfig config, Type type) {
        this.config = config;
        this.type = type;
        var properties = new HashMap<>(config.serverProperties());
        if (usesSasl()) {
            properties.putIfAbsent("authorizer.class.name", StandardAuthorizer.class.getName());
            properties.putIfAbsent("super.users", "User:" + JaasUtils.KAFKA_PLAIN_ADMIN);
        }
        var overrides = config.perServerOverrideProperties();
        nodes = new Nodes(config.numBrokers(), usesSasl(), properties, id -> overrides.getOrDefault(id, Map.of()));
    }

    private boolean usesSasl() {
        return config.brokerSecurityProtocol() == SecurityProtocol.SASL_PLAINTEXT;
    }

    /** Chronik checks PLAIN passwords against SCRAM credentials. */
    private void createUsers() {
        var scram = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096);
        nodes.administer(admin -> admin.alterUserScramCredentials(List.of(
            new UserScramCredentialUpsertion(JaasUtils.KAFKA_PLAIN_ADMIN, scram, JaasUtils.KAFKA_PLAIN_ADMIN_PASSWORD),
            new UserScramCredentialUpsertion(JaasUtils.KAFKA_PLAIN_USER1, scram, JaasUtils.KAFKA_PLAIN_USER1_PASSWORD)
        )).all());
        var request = new DescribeUserScramCredentialsRequest.Builder(new DescribeUserScramCredentialsRequestData()).build();
        nodes.awaitAll("list both users",
            node -> node.<DescribeUserScramCredentialsResponse>send(request).data().results().size() == 2);
    }

    @Override
    public void start() {
        if (!started) {
            started = true;
            nodes.start();
            if (usesSasl()) {
                createUsers();
            }
        }
    }

    @Override
    public void stop() {
        stopped = true;
        nodes.close();
    }

    @Override
    public boolean started() {
        return started;
    }

    @Override
    public boolean stopped() {
        return stopped;
    }

    @Override
    public void startBroker(int id) {
        nodes.start(nodes.all.get(id));
    }

    @Override
    public void shutdownBroker(int id) {
        nodes.shutdown(nodes.all.get(id));
    }

    @Override
    public void waitForReadyBrokers() {
        nodes.awaitReady();
    }

    @Override
    public void waitTopicCreation(String name, int partitions) {
        nodes.awaitAll("list " + name,
            node -> node.topic(name).filter(topic -> topic.partitions().size() == partitions).isPresent());
    }

    @Override
    public void waitTopicDeletion(String name) {
        nodes.awaitAll("no longer list " + name, node -> node.topic(name).isEmpty());
    }

    @Override
    public void waitAcls(AclBindingFilter filter, Collection<AccessControlEntry> entries) {
        nodes.awaitAll("list " + entries, node -> {
            DescribeAclsResponse response = node.send(new DescribeAclsRequest.Builder(filter).build());
            var listed = DescribeAclsResponse.aclBindings(response.acls()).stream().map(AclBinding::entry);
            return listed.collect(Collectors.toSet()).equals(Set.copyOf(entries));
        });
    }

    @Override
    public void ensureConsistentMetadata() {
        Node first = nodes.started().get(0);
        nodes.awaitAll("list the same topics", node -> node.metadata().data().topics().equals(first.metadata().data().topics()));
    }

    @Override
    public Type type() {
        return type;
    }

    @Override
    public ClusterConfig config() {
        return config;
    }

    @Override
    public String clusterId() {
        return nodes.started().get(0).metadata().clusterId();
    }

    @Override
    public String bootstrapServers() {
        return nodes.bootstrapServers();
    }

    @Override
    public ListenerName clientListener() {
        return config.brokerListenerName();
    }

    @Override
    public Map<Integer, KafkaBroker> brokers() {
        return nodes.brokers();
    }

    @Override
    public List<Integer> brokerBoundPorts() {
        return nodes.all.stream().map(Node::clientPort).toList();
    }

    @Override
    public Set<GroupProtocol> supportedGroupProtocols() {
        return Set.of(GroupProtocol.CLASSIC, GroupProtocol.CONSUMER);
    }

    @Override
    public Set<Integer> controllerIds() {
        return brokerIds();
    }

    @Override
    public Map<Integer, ControllerServer> controllers() {
        throw BrokerProxy.internal("controllers");
    }

    @Override
    public ListenerName controllerListenerName() {
        throw BrokerProxy.internal("controller listener");
    }

    @Override
    public String bootstrapControllers() {
        throw BrokerProxy.internal("controller listener");
    }

    @Override
    public Optional<FaultHandlerException> firstFatalException() {
        throw BrokerProxy.internal("fault handler");
    }

    @Override
    public Optional<FaultHandlerException> firstNonFatalException() {
        throw BrokerProxy.internal("fault handler");
    }
}
