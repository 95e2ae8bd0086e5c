//! One source of settings, and the rules by which sources are merged.
//!
//! Every value remembers where it was set, so that a contradiction found only after merging can still be traced to a
//! line or a variable.

use std::fmt;
use std::path::PathBuf;

use super::acl::AclSettings;
use super::declaration::DeclaredValues;
use super::health::HealthSettings;
use super::listener::ListenerSettings;
use super::log_format::LogFormat;
use super::node_tls::NodeTlsSettings;
use super::oauthbearer::OAuthBearerSettings;
use super::object_store::ObjectStoreSettings;
use super::oidc::OidcSettings;
use super::tls::TlsSettings;
use super::{ApiKey, Peer, Seed};
use chronik_util::HostPort;

/// Where a value was set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    /// In a file.
    File {
        /// The file as it was named.
        file: String,
        /// Counted from 1; 0 for the file as a whole.
        line: usize,
        /// The full key, `cluster.raft.election_timeout_ms`; empty if none.
        key: String,
    },
    /// In an environment variable.
    Variable(&'static str),
    /// In a flag of the command line.
    Flag(&'static str),
    /// Nowhere: the value was not set.
    Nowhere,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File { file, line: 0, .. } => f.write_str(file),
            Self::File { file, line, key } if key.is_empty() => write!(f, "{file}, line {line}"),
            Self::File { file, line, key } => write!(f, "{file}, line {line}, {key}"),
            Self::Variable(name) | Self::Flag(name) => f.write_str(name),
            Self::Nowhere => f.write_str("configuration"),
        }
    }
}

/// A value with its origin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Located<T> {
    pub value: T,
    pub origin: Origin,
}

impl<T> Located<T> {
    pub fn new(value: T, origin: Origin) -> Self {
        Self { value, origin }
    }
}

/// A setting, if the source makes it.
pub(super) type Setting<T> = Option<Located<T>>;

/// The addresses that one source sets.
#[derive(Debug, Clone, Default)]
pub(super) struct Addresses {
    /// From `CHRONIK_BIND` and the like: the host for every address that has none of its own.
    pub host: Setting<String>,
    pub kafka: Setting<HostPort>,
    pub wal: Setting<HostPort>,
    pub raft: Setting<HostPort>,
    pub admin: Setting<HostPort>,
}

impl Addresses {
    /// Merges these addresses over `lower`. A host that is set here replaces every address of `lower`.
    fn over(self, lower: Self) -> Self {
        if self.host.is_some() {
            return self;
        }
        Self {
            host: lower.host,
            kafka: self.kafka.or(lower.kafka),
            wal: self.wal.or(lower.wal),
            raft: self.raft.or(lower.raft),
            admin: self.admin.or(lower.admin),
        }
    }
}

/// All settings of one source.
#[derive(Debug, Clone, Default)]
pub(super) struct Layer {
    pub enabled: Setting<bool>,
    pub node_id: Setting<i32>,
    pub data_dir: Setting<PathBuf>,
    pub wal_dir: Setting<PathBuf>,
    pub replication_factor: Setting<i16>,
    pub min_insync_replicas: Setting<i32>,
    pub bind: Addresses,
    pub advertise: Addresses,
    pub listeners: Vec<ListenerSettings>,
    pub peers: Setting<Vec<Located<Peer>>>,
    /// The first key that makes the file one of the `[cluster]` form.
    pub seed_form: Option<Origin>,
    pub node_addr: Setting<HostPort>,
    pub advertised_node_addr: Setting<HostPort>,
    pub seed_nodes: Vec<Located<Seed>>,
    pub admin_api_key: Setting<ApiKey>,
    pub admin_tls: TlsSettings,
    pub node_tls: NodeTlsSettings,
    pub declared: DeclaredValues,
    /// The name of this machine.
    pub hostname: Option<String>,
    pub log_format: Setting<LogFormat>,
    pub object_store: ObjectStoreSettings,
    pub oauthbearer: OAuthBearerSettings,
    pub oidc: Option<OidcSettings>,
    pub acl: AclSettings,
    pub health: HealthSettings,
    pub newest_feature_level: Setting<u32>,
}

impl Layer {
    /// Merges this layer over `lower`, which supplies whatever this layer does not set.
    pub fn over(self, lower: Self) -> Self {
        Self {
            enabled: self.enabled.or(lower.enabled),
            node_id: self.node_id.or(lower.node_id),
            data_dir: self.data_dir.or(lower.data_dir),
            wal_dir: self.wal_dir.or(lower.wal_dir),
            replication_factor: self.replication_factor.or(lower.replication_factor),
            min_insync_replicas: self.min_insync_replicas.or(lower.min_insync_replicas),
            bind: self.bind.over(lower.bind),
            advertise: self.advertise.over(lower.advertise),
            peers: self.peers.or(lower.peers),
            seed_form: self.seed_form.or(lower.seed_form),
            node_addr: self.node_addr.or(lower.node_addr),
            advertised_node_addr: self.advertised_node_addr.or(lower.advertised_node_addr),
            seed_nodes: if self.seed_nodes.is_empty() { lower.seed_nodes } else { self.seed_nodes },
            admin_api_key: self.admin_api_key.or(lower.admin_api_key),
            admin_tls: self.admin_tls.over(lower.admin_tls),
            declared: self.declared.over(lower.declared),
            hostname: self.hostname.or(lower.hostname),
            log_format: self.log_format.or(lower.log_format),
            object_store: self.object_store.over(lower.object_store),
            // Only files can have these tables.
            listeners: lower.listeners,
            oauthbearer: lower.oauthbearer,
            oidc: lower.oidc,
            acl: lower.acl,
            node_tls: lower.node_tls,
            health: lower.health,
            newest_feature_level: self.newest_feature_level.or(lower.newest_feature_level),
        }
    }
}
