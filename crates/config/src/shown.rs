//! The configuration as operators may see it: every setting under its name in the file, with its value and where it was
//! set.
//!
//! Must never: show a secret.

use std::collections::BTreeMap;

use super::declaration::{DeclaredValues, Values};
use super::layer::{Layer, Setting};
use super::listener::ListenerSettings;
use super::oidc::{OidcConfig, OidcSettings};
use super::policy::{self, Logins};
use super::{
    Formation, NodeConfig, NodeTlsConfig, OAuthBearerConfig, ObjectStoreConfig, Origin, Protection, TlsFiles,
    TrustedProxies, listener, settings,
};
use crate::{ConfigEntry, ConfigView, KafkaListener, ListenerView};

/// Where each setting was made, and the values of the [declared settings](super::settings).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Origins {
    /// By the name in the file. A setting that is missing here has its default.
    by_name: BTreeMap<&'static str, Origin>,
    pub(super) declared: DeclaredValues,
    /// The origins of the values that were [set at run time](super::live), as the API shows them.
    pub(super) live: BTreeMap<&'static str, String>,
    pub(super) data_dir_warning: Option<String>,
    pub(super) variable_errors: Vec<super::ConfigError>,
    pub(super) variable_warnings: Vec<String>,
    /// By the name of the listener.
    pub(super) proxies: BTreeMap<String, TrustedProxies>,
    pub(super) oidc: Option<OidcConfig>,
    /// The replication factor that the node has if none is set.
    pub(super) usual_replication_factor: i16,
    /// They supply the address and the credentials of an inherited store.
    pub(super) store_settings: Box<super::object_store::ObjectStoreSettings>,
    pub(super) required_logins: Logins,
    pub(super) exposed_secret: Option<super::ConfigError>,
    pub(super) is_development: bool,
}

impl Origins {
    pub(super) fn of(layer: &Layer) -> Self {
        let Layer { bind, advertise, declared, .. } = layer;
        let host = at(&bind.host).or(declared.origin(&settings::BIND_HOST));
        let node = at(&layer.node_addr);
        let public = at(&layer.advertised_node_addr).or(node).or(declared.origin(&settings::ADVERTISE_HOST));
        let seeds = layer.seed_nodes.first().map(|seed| &seed.origin);
        let settings = [
            ("node_id", at(&layer.node_id)),
            ("data_dir", at(&layer.data_dir)),
            ("cluster.storage.wal_dir", at(&layer.wal_dir)),
            ("replication_factor", at(&layer.replication_factor)),
            ("min_insync_replicas", at(&layer.min_insync_replicas)),
            ("bind.kafka", at(&bind.kafka).or(host).or(node)),
            ("bind.wal", at(&bind.wal).or(host).or(node)),
            ("bind.raft", at(&bind.raft).or(host).or(node)),
            ("bind.admin", at(&bind.admin).or(host).or(node)),
            ("advertise.kafka", at(&advertise.kafka).or(at(&advertise.host)).or(public)),
            ("advertise.wal", at(&advertise.wal).or(public)),
            ("advertise.raft", at(&advertise.raft).or(public)),
            ("advertise.admin", at(&advertise.admin).or(public)),
            ("listeners", layer.listeners.first().map(ListenerSettings::origin)),
            ("peers", at(&layer.peers)),
            ("cluster.seed_nodes", seeds),
            ("admin_api_key", at(&layer.admin_api_key)),
            ("log_format", at(&layer.log_format)),
        ];
        let settings = settings
            .into_iter()
            .chain(declared.origins())
            .chain(layer.health.origins())
            .chain(layer.acl.origins())
            .chain(layer.oauthbearer.origins())
            .chain(layer.oidc.iter().flat_map(OidcSettings::origins))
            .chain(layer.object_store.origins())
            .chain(layer.admin_tls.origins_of_admin())
            .chain(layer.node_tls.origins());
        let by_name = settings.filter_map(|(name, origin)| Some((name, origin?.clone()))).collect();
        Self { by_name, declared: declared.clone(), proxies: listener::proxies(layer), ..Self::default() }
    }
}

/// Returns where a setting was made, if it was made at all.
#[expect(clippy::ref_option, reason = "it is called with fields of a layer that is still needed")]
pub(super) fn at<T>(setting: &Setting<T>) -> Option<&Origin> {
    setting.as_ref().map(|set| &set.origin)
}

impl NodeConfig {
    /// Returns a warning for each variable or setting that the node ignores. None has the value of a secret.
    pub fn warnings(&self) -> impl Iterator<Item = &str> {
        self.origins.data_dir_warning.iter().chain(&self.origins.variable_warnings).map(String::as_str)
    }

    /// Returns every setting; secrets come without their value.
    pub fn view(&self) -> ConfigView {
        let mut entries: Vec<ConfigEntry> =
            self.values().into_iter().map(|(name, value)| self.entry(name, value)).collect();
        entries.extend(settings::ALL.iter().map(|setting| ConfigEntry {
            secret: matches!(setting.values, Values::Secret) && self.is_set(setting.name),
            ..self.entry(setting.name, self.origins.declared.format(setting))
        }));
        entries.push(ConfigEntry { secret: true, ..self.entry("admin_api_key", None) });
        if self.object_store.is_some() {
            entries.push(ConfigEntry { secret: true, ..self.entry("object_store.secret_key", None) });
        }
        if self.required_logins() != Logins::None {
            let value = policy::Value::Logins(self.required_logins()).to_string();
            let entry = self.entry(policy::Setting::RequiredLogins.name(), Some(value));
            entries.push(ConfigEntry { origin: policy::INHERITED.to_owned(), ..entry });
        }
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        let listeners = self.kafka_listeners().into_iter().map(|it| self.listener_view(it)).collect();
        ConfigView { node_id: self.node_id, entries, listeners }
    }

    fn listener_view(&self, listener: KafkaListener) -> ListenerView {
        let tls = listener.tls.as_ref();
        ListenerView {
            tls: tls.is_some(),
            has_admin_certificate: tls
                .zip(self.admin_tls.as_ref())
                .is_some_and(|(own, admin)| own.cert_file == admin.cert_file),
            requires_client_certificate: tls
                .is_some_and(|it| it.client_ca_file.is_some() && !it.client_cert_optional),
            sasl: listener.sasl.iter().map(|it| it.name().to_owned()).collect(),
            schema_registry_port: self
                .registry_listener()
                .filter(|it| it.name == listener.name)
                .map(|it| it.advertise.port),
            name: listener.name,
        }
    }

    /// Whether a setting was made, by its name in the file.
    pub fn is_set(&self, name: &str) -> bool {
        self.origins.by_name.contains_key(name)
    }

    /// Where the node's own configuration makes a setting, in words.
    pub(crate) fn own_origin(&self, name: &str) -> String {
        self.origins.by_name.get(name).map_or_else(|| "default".to_owned(), describe_origin)
    }

    fn entry(&self, name: &str, value: Option<String>) -> ConfigEntry {
        let origin = self.origins.live.get(name).cloned().unwrap_or_else(|| self.own_origin(name));
        ConfigEntry { name: name.to_owned(), value, origin, secret: false }
    }

    fn values(&self) -> Vec<(&'static str, Option<String>)> {
        let Self { bind, advertise, .. } = self;
        let set = |value: &dyn ToString| Some(value.to_string());
        let mut values = vec![
            ("node_id", set(&self.node_id)),
            ("data_dir", set(&self.data_dir.display())),
            ("cluster.storage.wal_dir", set(&self.wal_dir.display())),
            ("replication_factor", set(&self.replication_factor)),
            ("min_insync_replicas", set(&self.min_insync_replicas)),
            ("bind.kafka", set(&bind.kafka)),
            ("bind.wal", set(&bind.wal)),
            ("bind.raft", set(&bind.raft)),
            ("bind.admin", Some(listed(&bind.admin))),
            ("advertise.kafka", set(&advertise.kafka)),
            ("advertise.wal", set(&advertise.wal)),
            ("advertise.raft", set(&advertise.raft)),
            ("advertise.admin", set(&advertise.admin)),
            ("log_format", set(&self.log_format)),
            ("acl.enabled", set(&self.acl.enabled)),
            ("acl.super_users", (!self.acl.super_users.is_empty()).then(|| listed(&self.acl.super_users))),
            ("acl.allow_everyone_if_no_acl_found", set(&self.acl.allow_everyone_if_no_acl_found)),
            ("health.disk_low_percent", set(&self.health.disk_low_percent)),
            ("health.disk_full_percent", set(&self.health.disk_full_percent)),
        ];
        if let Some(TlsFiles { cert_file, key_file, client_ca_file, .. }) = &self.admin_tls {
            values.push(("admin_tls.cert_file", set(&cert_file.display())));
            values.push(("admin_tls.key_file", set(&key_file.display())));
            values
                .extend(client_ca_file.iter().map(|file| ("admin_tls.client_ca_file", set(&file.display()))));
        }
        values.extend(self.node_tls.iter().flat_map(NodeTlsConfig::values));
        values.extend(self.oauthbearer.iter().flat_map(OAuthBearerConfig::values));
        values.extend(self.origins.oidc.iter().flat_map(OidcConfig::values));
        values.extend(self.object_store.iter().flat_map(ObjectStoreConfig::values));
        let has_listeners = !self.further_listeners.is_empty() || !self.origins.proxies.is_empty();
        if has_listeners || self.kafka_protection != Protection::default() {
            values.push(("listeners", Some(listed(&self.describe_listeners()))));
        }
        match &self.formation {
            Formation::Standalone => {}
            Formation::Peers(_) if self.discovery().is_some() => {}
            Formation::Peers(peers) => {
                let peer = |peer: &super::Peer| format!("{}@{}", peer.id, peer.raft);
                values.push(("peers", Some(peers.iter().map(peer).collect::<Vec<_>>().join(", "))));
            }
            Formation::Seeds(seeds) => values.push(("cluster.seed_nodes", Some(listed(seeds)))),
        }
        values
    }
}

fn listed<T: ToString>(items: &[T]) -> String {
    items.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Returns an origin as the API shows it.
fn describe_origin(origin: &Origin) -> String {
    match origin {
        Origin::File { file, line, .. } => format!("file {file}, line {line}"),
        Origin::Variable(name) => (*name).to_owned(),
        Origin::Flag(name) => format!("flag {name}"),
        Origin::Nowhere => "default".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::section::SourceFile;
    use super::super::{Environment, Flags, file, outside, resolve};
    use super::*;

    const FILE: &str =
        "node_id = 1\ndata_dir = \"/var/lib/chronik\"\nauto_rebalance = false\n[broker]\nrack = \"a\"\n";

    fn view(variables: &[(&str, &str)], flags: &Flags) -> ConfigView {
        let file = file::parse_file(&SourceFile { name: "node.toml".into(), text: FILE.into() }).unwrap();
        let environment: Environment = variables.iter().copied().collect();
        let outside = outside::from_environment(&environment).unwrap();
        let layer = outside::from_flags(flags).unwrap().over(outside).over(file);
        resolve::resolve(layer).unwrap().view()
    }

    fn find<'a>(view: &'a ConfigView, name: &str) -> (Option<&'a str>, &'a str) {
        let entry = view.entries.iter().find(|entry| entry.name == name).unwrap();
        (entry.value.as_deref(), entry.origin.as_str())
    }

    #[test]
    fn every_value_is_reported_with_its_origin() {
        let flags = Flags { node_id: Some(3), bind: Some("10.0.0.3".into()), ..Flags::default() };
        let view = view(&[("CHRONIK_DATA_DIR", "/data"), ("CHRONIK_REPLICA_MOVE_RATE", "0")], &flags);
        assert_eq!(view.node_id, 3);
        assert_eq!(find(&view, "node_id"), (Some("3"), "flag --node-id"));
        assert_eq!(find(&view, "data_dir"), (Some("/data"), "CHRONIK_DATA_DIR"));
        assert_eq!(find(&view, "auto_rebalance"), (Some("false"), "file node.toml, line 3"));
        assert_eq!(find(&view, "broker.rack"), (Some("a"), "file node.toml, line 5"));
        assert_eq!(find(&view, "bind.kafka"), (Some("10.0.0.3:9092"), "flag --bind"));
        assert_eq!(find(&view, "replica_move_rate"), (Some("0"), "CHRONIK_REPLICA_MOVE_RATE"));
        assert_eq!(find(&view, "log_retention_bytes"), (Some("-1"), "default"));
        assert_eq!(find(&view, "advertise.kafka").1, "default");
    }

    #[test]
    fn the_key_is_not_shown_but_that_it_is_set() {
        let view = view(&[("CHRONIK_ADMIN_API_KEY", "correct-horse")], &Flags::default());
        assert_eq!(find(&view, "admin_api_key"), (None, "CHRONIK_ADMIN_API_KEY"));
        assert!(!serde_json::to_string(&view).unwrap().contains("correct-horse"));
        assert!(view.entries.iter().find(|entry| entry.name == "admin_api_key").unwrap().secret);
        assert!(
            !view.entries.iter().find(|entry| entry.name == "join_secret").unwrap().secret,
            "it is not set"
        );
    }
}
