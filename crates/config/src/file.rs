//! Reads both forms of the configuration file into one [`Layer`].
//!
//! The flat form lists every node under `[[peers]]`. The older `[cluster]` form has the addresses of this node and of a
//! few seed nodes. The tables `[cluster.raft]`, `[cluster.storage]`, `[bind]`, `[advertise]`, `[[listeners]]`,
//! `[admin_tls]`, `[node_tls]`, `[oauthbearer]`, `[object_store]`, `[acl]`, `[health]` and `[broker]` may accompany
//! either.

use std::path::{Path, PathBuf};

use super::acl::AclSettings;
use super::declaration::{DeclaredValues, either};
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::health::HealthSettings;
use super::layer::{Addresses, BrokerSettings, Layer, Located, Origin, Setting};
use super::listener::ListenerSettings;
use super::log_format::log_format;
use super::node_tls::NodeTlsSettings;
use super::oauthbearer::OAuthBearerSettings;
use super::object_store::ObjectStoreSettings;
use super::section::{Section, SourceFile, parse};
use super::tls::TlsSettings;
use super::{MAX_MESSAGE_BYTES_LIMIT, MAX_REAUTH_MS, MAX_RETENTION_MINUTES, NODE_IDS, Peer, Seed, THREADS};

const DAY_MS: i64 = 24 * 60 * 60 * 1000;
const REMOVE: &str = "remove it";

/// Reads a configuration file.
pub(super) fn read(path: &Path) -> Result<Layer, ConfigError> {
    let name = path.display().to_string();
    let text = std::fs::read_to_string(path).map_err(|error| {
        let origin = Origin::File { file: name.clone(), line: 0, key: String::new() };
        let problem = format!("cannot read the file: {error}");
        ConfigError::new(Kind::Unreadable, &origin, problem, "check the path and its permissions")
    })?;
    parse_file(&SourceFile { name, text })
}

pub(super) fn parse_file(file: &SourceFile) -> Result<Layer, ConfigError> {
    let mut root = file.parse()?;
    let mut layer = Layer {
        enabled: root.boolean("enabled")?,
        node_id: node_id(&mut root)?,
        data_dir: path(&mut root, "data_dir")?,
        replication_factor: root.number("replication_factor", 1..=255)?,
        min_insync_replicas: root.number("min_insync_replicas", 1..=255)?,
        threads: root.number("threads", THREADS)?,
        log_format: log_format(root.text("log_format")?)?,
        insecure: root.boolean("insecure")?,
        maintenance: DeclaredValues::from_section(super::maintenance::SETTINGS, &mut root)?,
        ..Layer::default()
    };
    if let Some(section) = root.table("bind")? {
        layer.bind = addresses(section)?;
    }
    if let Some(section) = root.table("advertise")? {
        layer.advertise = addresses(section)?;
    }
    if let Some(sections) = root.tables("listeners")? {
        listeners(sections.value, &mut layer)?;
    }
    if let Some(sections) = root.tables("peers")? {
        let peers = sections.value.into_iter().map(peer).collect::<Result<_, _>>()?;
        layer.peers = Some(Located::new(peers, sections.origin));
    }
    let node_tls = root.origin_of("node_tls").unwrap_or(Origin::Nowhere);
    if let Some(section) = root.table("node_tls")? {
        layer.node_tls = NodeTlsSettings::from_section(section, &node_tls)?;
    }
    if let Some(section) = root.table("cluster")? {
        cluster(section, &mut layer)?;
    }
    let admin_tls = root.origin_of("admin_tls");
    if let Some(section) = root.table("admin_tls")? {
        layer.admin_tls = TlsSettings::from_section(section, admin_tls)?;
    }
    if let Some(section) = root.table("oauthbearer")? {
        layer.oauthbearer = OAuthBearerSettings::from_section(section)?;
    }
    if let Some(section) = root.table("object_store")? {
        layer.object_store = ObjectStoreSettings::from_section(section)?;
    }
    if let Some(section) = root.table("acl")? {
        layer.acl = AclSettings::from_section(section)?;
    }
    if let Some(section) = root.table("health")? {
        layer.health = HealthSettings::from_section(section)?;
    }
    if let Some(section) = root.table("broker")? {
        layer.broker = broker(section)?;
    }
    root.finish()?;
    Ok(layer)
}

fn node_id(section: &mut Section<'_>) -> Result<Setting<i32>, ConfigError> {
    section.number("node_id", NODE_IDS)
}

fn path(section: &mut Section<'_>, key: &'static str) -> Result<Setting<PathBuf>, ConfigError> {
    Ok(section.text(key)?.map(|text| Located::new(PathBuf::from(text.value), text.origin)))
}

fn addresses(mut section: Section<'_>) -> Result<Addresses, ConfigError> {
    let addresses = Addresses {
        host: None,
        kafka: section.address("kafka")?,
        wal: section.address("wal")?,
        raft: section.address("raft")?,
        admin: section.address("admin")?,
    };
    section.finish()?;
    Ok(addresses)
}

/// Reads `[[listeners]]`. The addresses of the default listener may stand there or under `[bind]` and `[advertise]`,
/// but not in both.
fn listeners(sections: Vec<Section<'_>>, layer: &mut Layer) -> Result<(), ConfigError> {
    for section in sections {
        let mut listener = ListenerSettings::from_section(section)?;
        if listener.is_default() {
            let Layer { bind, advertise, .. } = layer;
            bind.kafka = either("bind.kafka", bind.kafka.take(), listener.bind.take())?;
            advertise.kafka = either("advertise.kafka", advertise.kafka.take(), listener.advertise.take())?;
        }
        layer.listeners.push(listener);
    }
    Ok(())
}

fn peer(mut section: Section<'_>) -> Result<Located<Peer>, ConfigError> {
    let id = section.number("id", NODE_IDS)?;
    let id: Located<i32> = section.required("id", id)?;
    let mut address = |key| {
        let setting = section.address(key)?;
        let told = || format!("peer {} has no {key} address", id.value);
        setting.map(|address| address.value).ok_or_else(|| {
            ConfigError::new(Kind::Missing, &id.origin, told(), format!("add {key} = \"host:port\""))
        })
    };
    let peer = Peer { id: id.value, kafka: address("kafka")?, wal: address("wal")?, raft: address("raft")? };
    section.finish()?;
    Ok(Located::new(peer, id.origin))
}

/// Reads the `[cluster]` table. Its sub-tables, and the keys that may also stand at the top of the file, apply to
/// either form; its own keys make the file one of the seed form.
fn cluster(mut section: Section<'_>, layer: &mut Layer) -> Result<(), ConfigError> {
    let own = ["node_id", "node_addr", "advertised_node_addr", "seed_nodes"];
    layer.seed_form = own.iter().find_map(|key| section.origin_of(key));
    layer.enabled = either("enabled", layer.enabled.take(), section.boolean("enabled")?)?;
    layer.node_id = either("node_id", layer.node_id.take(), node_id(&mut section)?)?;
    let maintenance = DeclaredValues::from_section(super::maintenance::SETTINGS, &mut section)?;
    layer.maintenance = std::mem::take(&mut layer.maintenance).with_cluster_table(maintenance)?;
    layer.node_addr = section.address("node_addr")?;
    layer.advertised_node_addr = section.address("advertised_node_addr")?;
    let form = "write it as \"id@host:port\"";
    layer.seed_nodes = section
        .texts("seed_nodes")?
        .into_iter()
        .map(|text| parse::<Seed>(text, form))
        .collect::<Result<_, _>>()?;
    if let Some(mode) = section.text("discovery_mode")?
        && mode.value != "static"
    {
        let problem = format!("discovery mode \"{}\" is not supported yet", mode.value);
        return Err(ConfigError::new(Kind::BadValue, &mode.origin, problem, "use \"static\" or remove it"));
    }
    if let Some(section) = section.table("raft")? {
        raft(section, layer)?;
    }
    if let Some(section) = section.table("storage")? {
        storage(section, layer)?;
    }
    if let Some(section) = section.table("network")? {
        network(section, layer)?;
    }
    section.finish()
}

fn raft(mut section: Section<'_>, layer: &mut Layer) -> Result<(), ConfigError> {
    layer.election_timeout_ms = section.number("election_timeout_ms", 50..=60_000)?;
    layer.heartbeat_interval_ms = section.number("heartbeat_interval_ms", 10..=10_000)?;
    layer.sleep_after_ms = section.number("sleep_after_ms", 10..=86_400_000)?;
    let later = ["snapshot_log_size_threshold", "max_entries_per_batch", "snapshot_interval_secs"];
    section.without_effect(&later, REMOVE)?;
    section.finish()
}

fn storage(mut section: Section<'_>, layer: &mut Layer) -> Result<(), ConfigError> {
    layer.wal_dir = path(&mut section, "wal_dir")?;
    layer.wal_file_size = section.number("wal_segment_size", 1 << 20..=4 << 30)?;
    section.without_effect(&["snapshot_dir"], "remove it: this version takes no snapshots")?;
    section.finish()
}

fn network(mut section: Section<'_>, layer: &mut Layer) -> Result<(), ConfigError> {
    layer.node_tls = std::mem::take(&mut layer.node_tls).or_network(&mut section)?;
    section.without_effect(&["connect_timeout_ms", "request_timeout_ms"], REMOVE)?;
    section.finish()
}

fn broker(mut section: Section<'_>) -> Result<BrokerSettings, ConfigError> {
    let settings = BrokerSettings {
        rack: section.text("rack")?,
        num_partitions: section.number("num_partitions", 1..=10_000)?,
        auto_create_topics: section.boolean("auto_create_topics_enable")?,
        message_max_bytes: section.number("message_max_bytes", 1..=i64::from(MAX_MESSAGE_BYTES_LIMIT))?,
        replica_lag_time_max_ms: section.number("replica_lag_time_max_ms", 100..=DAY_MS)?,
        offsets_retention_minutes: section.number("offsets_retention_minutes", 1..=MAX_RETENTION_MINUTES)?,
        transaction_max_timeout_ms: section.number("transaction_max_timeout_ms", 1..=2_147_483_647)?,
        offsets_topic_partitions: section.number("offsets_topic_num_partitions", 1..=1_000)?,
        group_initial_rebalance_delay_ms: section.number("group_initial_rebalance_delay_ms", 0..=600_000)?,
        connections_max_reauth_ms: section.number("connections_max_reauth_ms", 0..=MAX_REAUTH_MS)?,
    };
    section.finish()?;
    Ok(settings)
}
