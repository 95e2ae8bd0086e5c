//! The settings in a node's configuration, under the names that a Kafka broker has for them.

use std::time::Duration;

use crate::data::group_config;
use chronik_config::{KafkaListener, Key, NodeConfig, settings};
use chronik_kafka::backend::ConfigKind::{Boolean, Int, List, Long};
use chronik_kafka::backend::{ConfigEntry, ConfigKind, ConfigSource};
use chronik_metadata::{BrokerId, CONSUMER_OFFSETS, MetadataImage, TRANSACTION_STATE};
use chronik_util::HostPort;

/// Returns the settings that Kafka clients cannot change. `retention_ms` is the default of topics; `None`: unlimited.
pub(super) fn static_configs(
    id: BrokerId,
    config: &NodeConfig,
    image: &MetadataImage,
    retention_ms: Option<u64>,
) -> Vec<ConfigEntry> {
    let listeners = config.kafka_listeners();
    let list = |item: fn(&KafkaListener) -> String| listeners.iter().map(item).collect::<Vec<_>>().join(",");
    let replicas =
        |name| image.topic(name).map_or(config.replication_factor, |topic| topic.replication_factor());
    // Rounded up, so that no tool reports that records are not kept at all.
    let hours = retention_ms.map_or(-1, |ms| i32::try_from(ms.div_ceil(3_600_000)).unwrap_or(i32::MAX));
    let upkeep = &config.upkeep;
    let millis = |key: &Key<Duration>| config.get(key).as_millis().to_string();
    let entries = [
        ("advertised.listeners", list(|listener| url(listener, &listener.advertise)), List),
        ("auto.create.topics.enable", config.get(&settings::AUTO_CREATE_TOPICS).to_string(), Boolean),
        ("auto.leader.rebalance.enable", upkeep.auto_leader_rebalance.to_string(), Boolean),
        ("broker.id", id.to_string(), Int),
        (
            "connections.max.reauth.ms",
            config.get(&settings::CONNECTIONS_MAX_REAUTH).unwrap_or_default().as_millis().to_string(),
            Long,
        ),
        ("default.replication.factor", config.replication_factor.to_string(), Int),
        (
            "errors.deadletterqueue.auto.create.topics.enable",
            config.get(&settings::AUTO_CREATE_DEAD_LETTER_TOPICS).to_string(),
            Boolean,
        ),
        (
            "errors.deadletterqueue.topic.name.prefix",
            group_config::dead_letter_prefix(config),
            ConfigKind::String,
        ),
        ("group.consumer.max.size", config.get(&settings::GROUP_CONSUMER_MAX_SIZE).to_string(), Int),
        ("group.initial.rebalance.delay.ms", millis(&settings::GROUP_INITIAL_REBALANCE_DELAY), Int),
        ("group.max.session.timeout.ms", millis(&settings::GROUP_MAX_SESSION_TIMEOUT), Int),
        ("group.max.size", config.get(&settings::GROUP_MAX_SIZE).to_string(), Int),
        ("group.min.session.timeout.ms", millis(&settings::GROUP_MIN_SESSION_TIMEOUT), Int),
        (
            "group.share.max.share.sessions",
            config.get(&settings::GROUP_SHARE_MAX_SHARE_SESSIONS).to_string(),
            Int,
        ),
        ("group.share.max.size", config.get(&settings::GROUP_SHARE_MAX_SIZE).to_string(), Int),
        (
            "listener.security.protocol.map",
            list(|listener| format!("{}:{}", listener.name.to_uppercase(), protocol(listener))),
            ConfigKind::String,
        ),
        ("listeners", list(|listener| url(listener, &listener.bind)), List),
        ("log.dirs", config.data_dir.display().to_string(), ConfigKind::String),
        ("log.retention.check.interval.ms", upkeep.retention_check_interval.as_millis().to_string(), Long),
        ("log.retention.hours", hours.to_string(), Int),
        ("max.connections", config.get(&settings::MAX_CONNECTIONS).to_string(), Int),
        ("node.id", id.to_string(), Int),
        ("num.partitions", config.get(&settings::NUM_PARTITIONS).to_string(), Int),
        ("offset.metadata.max.bytes", config.get(&settings::OFFSET_METADATA_MAX_BYTES).to_string(), Int),
        ("offsets.retention.minutes", (config.offsets_retention.as_secs() / 60).to_string(), Int),
        ("offsets.topic.num.partitions", config.offsets_topic_partitions.to_string(), Int),
        ("offsets.topic.replication.factor", replicas(CONSUMER_OFFSETS).to_string(), Int),
        // Every node serves clients and has a replica of the metadata.
        ("process.roles", "broker,controller".to_owned(), List),
        ("producer.id.expiration.ms", millis(&settings::PRODUCER_ID_EXPIRATION), Int),
        ("replica.lag.time.max.ms", millis(&settings::REPLICA_LAG_TIME_MAX), Long),
        ("transaction.max.timeout.ms", config.get(&settings::TRANSACTION_MAX_TIMEOUT_MS).to_string(), Int),
        ("transaction.state.log.replication.factor", replicas(TRANSACTION_STATE).to_string(), Int),
        ("transactional.id.expiration.ms", millis(&settings::TRANSACTIONAL_ID_EXPIRATION), Int),
    ];
    let rack_source = if config.rack.is_some() { ConfigSource::StaticBroker } else { ConfigSource::Default };
    let others = [
        read_only("broker.rack", config.rack.clone(), ConfigKind::String, rack_source),
        // Tools offer to delete topics only where this is shown. Nothing switches it off; ACLs control
        // access.
        read_only("delete.topic.enable", Some(true.to_string()), Boolean, ConfigSource::Default),
    ];
    let entry = |name: &str, value, kind| read_only(name, Some(value), kind, ConfigSource::StaticBroker);
    let mut all = Vec::from(entries.map(|(name, value, kind)| entry(name, value, kind)));
    all.extend(group_config::node_defaults(config).map(|(name, it)| entry(&name, it.to_string(), Int)));
    all.sort_by(|one, other| one.name.cmp(&other.name));
    all.extend(others);
    all
}

fn url(listener: &KafkaListener, address: &HostPort) -> String {
    format!("{}://{address}", listener.name.to_uppercase())
}

fn protocol(listener: &KafkaListener) -> &'static str {
    match (listener.sasl.is_empty(), listener.tls.is_some()) {
        (true, false) => "PLAINTEXT",
        (true, true) => "SSL",
        (false, false) => "SASL_PLAINTEXT",
        (false, true) => "SASL_SSL",
    }
}

fn read_only(name: &str, value: Option<String>, kind: ConfigKind, source: ConfigSource) -> ConfigEntry {
    let synonyms = value.iter().map(|value| (name.to_owned(), Some(value.clone()), source)).collect();
    let (name, documentation) = (name.to_owned(), None);
    ConfigEntry { name, value, read_only: true, sensitive: false, source, kind, documentation, synonyms }
}
