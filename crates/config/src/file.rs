//! Reads both forms of the configuration file into one [`Layer`].
//!
//! The flat form lists every node under `[[peers]]`. The older `[cluster]` form has the addresses of this node and of a
//! few seed nodes. The tables `[cluster.raft]`, `[cluster.storage]`, `[bind]`, `[advertise]`, `[[listeners]]`,
//! `[admin_tls]`, `[node_tls]`, `[oauthbearer]`, `[oidc]`, `[object_store]`, `[acl]`, `[health]` and `[broker]` may
//! accompany either.

use std::path::Path;

use super::acl::AclSettings;
use super::declaration::{DeclaredValues, either};
use super::error::{ConfigError, ConfigErrorKind as Kind};
use super::health::HealthSettings;
use super::layer::{Addresses, Layer, Located, Origin, Setting};
use super::listener::ListenerSettings;
use super::log_format::log_format;
use super::node_tls::NodeTlsSettings;
use super::oauthbearer::OAuthBearerSettings;
use super::object_store::ObjectStoreSettings;
use super::oidc::OidcSettings;
use super::outside::whole_number;
use super::section::{Section, SourceFile, parse};
use super::tls::TlsSettings;
use super::tls::path;
use super::{NODE_IDS, Peer, Seed};

const REMOVE: &str = "remove it";

/// Reads a configuration file.
pub(super) fn read(path: &Path) -> Result<SourceFile, ConfigError> {
    let name = path.display().to_string();
    let text = chronik_util::text_file::read(path).map_err(|error| {
        let origin = Origin::File { file: name.clone(), line: 0, key: String::new() };
        let explained = chronik_util::text_file::explain(&error);
        let (cause, remedy) = explained.rsplit_once("; ").unwrap_or_default();
        ConfigError::new(Kind::Unreadable, &origin, format!("cannot read the file: {cause}"), remedy)
    })?;
    Ok(SourceFile { name, text })
}

#[cfg(test)]
pub(super) fn parse_file(file: &SourceFile) -> Result<Layer, ConfigError> {
    parse_on_host(file, None)
}

/// Parses a file. `hostname` is the name of this machine, for placeholders.
pub(super) fn parse_on_host(file: &SourceFile, hostname: Option<&str>) -> Result<Layer, ConfigError> {
    let mut root = file.parse(hostname)?;
    let mut layer = Layer {
        enabled: root.boolean("enabled")?,
        node_id: node_id(&mut root)?,
        data_dir: path(root.text("data_dir")?),
        replication_factor: root.number("replication_factor", 1..=255)?,
        min_insync_replicas: root.number("min_insync_replicas", 1..=255)?,
        log_format: log_format(root.text("log_format")?)?,
        ..Layer::default()
    };
    if let Some(section) = root.table("bind")? {
        layer.bind = addresses(section, &mut layer.declared)?;
    }
    if let Some(section) = root.table("advertise")? {
        layer.advertise = addresses(section, &mut layer.declared)?;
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
    layer.oidc = OidcSettings::from_sections(root.table_or_tables("oidc")?)?;
    if let Some(section) = root.table("object_store")? {
        layer.object_store = ObjectStoreSettings::from_section(section)?;
    }
    if let Some(section) = root.table("acl")? {
        layer.acl = AclSettings::from_section(section)?;
    }
    if let Some(section) = root.table("health")? {
        layer.health = HealthSettings::from_section(section)?;
    }
    layer.declared.finish(root)?;
    Ok(layer)
}

fn node_id(section: &mut Section<'_>) -> Result<Setting<i32>, ConfigError> {
    if section.has_placeholder("node_id") {
        return whole_number(section.expanded("node_id")?, NODE_IDS);
    }
    section.number("node_id", NODE_IDS)
}

fn addresses(mut section: Section<'_>, declared: &mut DeclaredValues) -> Result<Addresses, ConfigError> {
    let addresses = Addresses {
        host: None,
        kafka: section.address("kafka")?,
        wal: section.address("wal")?,
        raft: section.address("raft")?,
        admin: section.address("admin")?,
    };
    declared.finish(section)?;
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
        let message = || format!("peer {} has no {key} address", id.value);
        setting.map(|address| address.value).ok_or_else(|| {
            ConfigError::new(Kind::Missing, &id.origin, message(), format!("add {key} = \"host:port\""))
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
    layer.declared.read_top_level(&mut section)?;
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
        return Err(ConfigError::new(
            Kind::BadValue,
            &mode.origin,
            problem,
            "use \"static\" or remove it; for DNS, set discovery.dns",
        ));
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
    layer.declared.finish(section)
}

fn raft(mut section: Section<'_>, layer: &mut Layer) -> Result<(), ConfigError> {
    let later = ["snapshot_log_size_threshold", "max_entries_per_batch", "snapshot_interval_secs"];
    section.without_effect(&later, REMOVE)?;
    layer.declared.finish(section)
}

fn storage(mut section: Section<'_>, layer: &mut Layer) -> Result<(), ConfigError> {
    layer.wal_dir = path(section.text("wal_dir")?);
    section.without_effect(&["snapshot_dir"], "remove it: this version takes no snapshots")?;
    layer.declared.finish(section)
}

fn network(mut section: Section<'_>, layer: &mut Layer) -> Result<(), ConfigError> {
    layer.node_tls = std::mem::take(&mut layer.node_tls).or_network(&mut section)?;
    section.without_effect(&["connect_timeout_ms", "request_timeout_ms"], REMOVE)?;
    section.finish()
}
