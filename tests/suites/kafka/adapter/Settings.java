package chronik.adapter;

import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Translates Kafka's server properties into Chronik's settings, as dotted TOML keys and their values. */
final class Settings {
    private static final Set<String> BROKER_TABLE = Set.of(
        "auto.create.topics.enable",
        "group.consumer.assignment.interval.ms",
        "group.consumer.heartbeat.interval.ms",
        "group.consumer.max.size",
        "group.consumer.session.timeout.ms",
        "group.initial.rebalance.delay.ms",
        "group.max.session.timeout.ms",
        "group.max.size",
        "group.min.session.timeout.ms",
        "group.share.assignment.interval.ms",
        "group.share.delivery.count.limit",
        "group.share.heartbeat.interval.ms",
        "group.share.max.share.sessions",
        "group.share.max.size",
        "group.share.partition.max.record.locks",
        "group.share.record.lock.duration.ms",
        "group.share.session.timeout.ms",
        "group.streams.assignment.interval.ms",
        "group.streams.heartbeat.interval.ms",
        "group.streams.initial.rebalance.delay.ms",
        "group.streams.num.standby.replicas",
        "group.streams.session.timeout.ms",
        "message.max.bytes",
        "num.partitions",
        "offset.metadata.max.bytes",
        "offsets.topic.num.partitions",
        "producer.id.expiration.ms",
        "replica.lag.time.max.ms",
        "transaction.max.timeout.ms",
        "transactional.id.expiration.ms");

    private static final Map<String, String> RENAMED = Map.of(
        "allow.everyone.if.no.acl.found", "acl.allow_everyone_if_no_acl_found",
        "auto.leader.rebalance.enable", "auto_leader_rebalance",
        "default.replication.factor", "replication_factor",
        "log.retention.ms", "log_retention_ms",
        "min.insync.replicas", "min_insync_replicas",
        "share.coordinator.state.topic.num.partitions", "broker.offsets_topic_num_partitions");

    /** Topic defaults, which Chronik accepts only through Kafka's API. */
    static final Set<String> DYNAMIC = Set.of("log.cleanup.policy", "log.message.timestamp.after.max.ms");

    /** A node always transfers its leaderships when it stops, so the adapter kills it if this property is false. */
    static final String CONTROLLED_SHUTDOWN = "controlled.shutdown.enable";

    private static final Map<String, String> DEFAULTS = Map.of(
        // As in Kafka.
        "min_insync_replicas", "1",
        "auto_rebalance", "false",
        // Streams' tests write timestamps near 0, and assume that no retention check happens while they run.
        "log_retention_ms", "-1",
        // Many clusters share the machine's CPU and memory.
        "cluster.raft.election_timeout_ms", "1500",
        "cluster.storage.wal_segment_size", "4194304",
        "insecure", "true");

    static Map<String, String> translate(Map<String, String> properties, int clusterSize) {
        var settings = new TreeMap<>(DEFAULTS);
        // Chronik has one default for internal and other topics. A test that configures the offsets topic gets that topic's
        // factor, 3 by default, unless it sets `default.replication.factor`.
        String usual = properties.containsKey("offsets.topic.num.partitions") ? "3" : "1";
        int replicas = Integer.parseInt(properties.getOrDefault("offsets.topic.replication.factor", usual));
        // Raft needs three replicas to survive the failure that Kafka survives with two.
        settings.put("replication_factor", String.valueOf(Math.min(replicas == 2 ? 3 : replicas, clusterSize)));
        properties.forEach((name, value) -> {
            if (BROKER_TABLE.contains(name)) {
                settings.put("broker." + name.replace('.', '_'), value);
            } else if (RENAMED.containsKey(name)) {
                settings.put(RENAMED.get(name), value);
            } else if (name.equals("broker.rack")) {
                settings.put(name, quote(value));
            } else if (name.equals("authorizer.class.name")) {
                settings.put("acl.enabled", "true");
                settings.put("acl.super_users", superUsers(properties.getOrDefault("super.users", "")));
            } else if (!Set.of("super.users", CONTROLLED_SHUTDOWN).contains(name) && !DYNAMIC.contains(name)) {
                System.err.println("No setting corresponds to: " + name + "=" + value);
            }
        });
        return settings;
    }

    /** The adapter's own requests are anonymous. */
    private static String superUsers(String names) {
        return Arrays.stream(("User:ANONYMOUS;" + names).split(";")).distinct()
            .map(Settings::quote).collect(Collectors.joining(", ", "[", "]"));
    }

    static String quote(Object value) {
        return "'" + value + "'";
    }
}
