//! Configuration: the settings that a node starts with.
//!
//! A value comes from the first of these sources that sets it: flag, environment variable, file, default. The
//! result is one [`NodeConfig`] in which every value is resolved, or one [`ConfigError`] that names the
//! place, the mistake and the remedy. A key that would have no effect is rejected, never silently accepted.
//! A variable that would have no effect is one of the [`NodeConfig::start_errors`] or [`NodeConfig::warnings`].
//! Some settings can be overridden while the node runs: see [`live`]. Some belong to the cluster: see [`policy`].
//!
//! Only [`load`] reads files, and only [`Environment::of_process`] reads the environment; everything else
//! is pure.

mod acl;
mod addresses;
mod api_key;
mod changed_value;
mod client_racks;
mod config_source;
mod config_view;
mod data_dir;
mod declaration;
mod development;
mod discovery;
mod error;
mod exposure;
mod file;
mod health;
mod ignored_variables;
pub mod kafka_settings;
mod layer;
mod listener;
pub mod live;
mod log_format;
mod log_level;
mod maintenance;
mod node_tls;
mod oauthbearer;
mod object_store;
mod oidc;
mod outside;
mod placeholders;
pub mod policy;
mod principal_mapping;
mod resolve;
mod schema_registry;
mod secrets;
mod section;
pub mod settings;
mod shown;
#[cfg(test)]
mod tests;
mod tls;
mod topic_name;
mod trusted_proxies;

use std::fmt;
use std::num::NonZeroUsize;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

pub use acl::AclConfig;
pub use api_key::{ApiKey, ApiKeyError};
pub use changed_value::ChangedValue;
pub use client_racks::ClientRacks;
pub use config_source::{ConfigKind, ConfigSource};
pub use config_view::{ConfigEntry, ConfigView, ListenerView};
pub use declaration::{FromValue, Key};
pub use development::{DevelopmentPorts, load_development};
pub use discovery::DnsName;
pub use error::{ConfigError, ConfigErrorKind};
pub use exposure::OpenPort;
pub use health::HealthLimits;
pub use layer::Origin;
pub use listener::{KafkaListener, Protection};
pub use log_format::LogFormat;
pub use log_level::{LogLevel, LogLevels};
pub use maintenance::Upkeep;
pub use node_tls::NodeTlsConfig;
pub use oauthbearer::OAuthBearerConfig;
pub use object_store::{ObjectStoreConfig, Secret, StoreKind};
pub use oidc::{Denial, Issuer, OidcConfig, Person, check_bindable};
pub use outside::{Environment, Flags};
pub use principal_mapping::{PrincipalMapping, PrincipalMappingError};
pub use shown::Origins;
pub use tls::TlsFiles;
pub use topic_name::{MAX_TOPIC_NAME, validate_topic_name};
pub use trusted_proxies::TrustedProxies;

use chronik_util::HostPort;

/// The file that `chronik-server cluster` reads if none is named. The commands use it to find the node of this machine.
pub const CLUSTER_CONFIG_FILE: &str = "/etc/chronik/chronik.toml";
/// The file from which the systemd service reads its environment variables.
pub const SERVICE_VARIABLES_FILE: &str = "/etc/chronik/chronik.env";
/// The name of the Kafka listener that every node has, at `bind.kafka`.
pub const DEFAULT_LISTENER: &str = "default";
/// The ids that a node can have.
pub const NODE_IDS: RangeInclusive<i64> = 1..=255;
/// The largest `message_max_bytes`, in bytes. One record batch is one WAL
/// frame and one message between nodes, so it has to stay bounded.
pub const MAX_MESSAGE_BYTES_LIMIT: i32 = 64 * 1024 * 1024;
/// As the host of a listen address: all interfaces, with IPv6 where the machine has it.
pub const ALL_INTERFACES: &str = "*";
/// By convention a node's admin API listens on this port plus the node's id.
pub const ADMIN_PORT_BASE: u16 = 10_000;
/// The port on which nodes of the `[cluster]` form serve the admin API as well.
pub const LEGACY_ADMIN_PORT: u16 = 8080;

/// The configuration of a node, with every value resolved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeConfig {
    /// This node's id, unique in the cluster.
    pub node_id: i32,
    /// The failure domain of this node, if replicas are to be spread over failure domains.
    pub rack: Option<String>,
    /// The data directory.
    pub data_dir: PathBuf,
    /// The directory of the write-ahead log (WAL); `data_dir/wal` unless set.
    pub wal_dir: PathBuf,
    /// The size to which WAL files are preallocated, in bytes.
    pub wal_file_size: u64,
    /// Replication factor of topics that are created without one.
    pub replication_factor: i16,
    /// `min.insync.replicas` of topics without an override.
    pub min_insync_replicas: i32,
    /// The addresses on which this node listens.
    pub bind: Listeners,
    /// The addresses under which clients and other nodes are told to reach this node.
    pub advertise: Advertised,
    /// TLS and authentication of the listener at `bind.kafka`.
    pub kafka_protection: Protection,
    /// Listeners for Kafka clients beside the one at `bind.kafka`.
    pub further_listeners: Vec<KafkaListener>,
    /// How the node finds its cluster.
    pub formation: Formation,
    /// A follower that has not heard from its leader for this long starts an election.
    pub election_timeout: Duration,
    /// How often a leader sends heartbeats.
    pub heartbeat_interval: Duration,
    /// How long a partition may be idle before its Raft group is quiesced.
    pub sleep_after: Duration,
    /// The largest record batch, in bytes, of topics without an override.
    pub message_max_bytes: i32,
    /// Number of partitions with which `__consumer_offsets` and `__transaction_state` are created.
    pub offsets_topic_partitions: i32,
    /// How long committed offsets are kept after their group has stopped using them.
    pub offsets_retention: Duration,
    /// How long an empty group waits for more members before its first rebalance.
    pub group_initial_rebalance_delay: Duration,
    /// Retention, moves of replicas, and the spreading of leadership.
    pub upkeep: Upkeep,
    /// The configured number of threads; `None`: one for each core. See [`NodeConfig::thread_count`].
    pub threads: Option<NonZeroUsize>,
    /// Whether the node writes its log for people or for programs.
    pub log_format: LogFormat,
    /// The object store in which the cluster is archived, if any.
    pub object_store: Option<ObjectStoreConfig>,
    /// The limits beyond which the cluster is not reported as healthy.
    pub health: HealthLimits,
    /// How the OAUTHBEARER tokens of Kafka clients are checked; `None`: no token is accepted.
    pub oauthbearer: Option<OAuthBearerConfig>,
    /// Whether access control lists decide what Kafka clients may do.
    pub acl: AclConfig,
    /// The admin API key, if one is configured; otherwise the cluster generates one.
    pub admin_api_key: Option<ApiKey>,
    /// The certificate files of the admin API; `None`: it speaks plain HTTP.
    pub admin_tls: Option<TlsFiles>,
    /// How nodes use TLS to each other; `None`: they do not.
    pub node_tls: Option<NodeTlsConfig>,
    /// Not a setting, but for tests of upgrades: the node behaves like a build that knows no newer feature level of the
    /// metadata.
    pub newest_feature_level: Option<u32>,
    /// Where each value was set, for [`NodeConfig::view`], and the values for [`NodeConfig::get`].
    pub origins: Origins,
}

/// The addresses on which a node listens. In the `[cluster]` form `wal` and `raft` are the same address: one port
/// serves both.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listeners {
    /// For Kafka clients.
    pub kafka: HostPort,
    /// For bulk traffic of other nodes.
    pub wal: HostPort,
    /// For control traffic of other nodes.
    pub raft: HostPort,
    /// For the admin API: one address, or two in the `[cluster]` form.
    pub admin: Vec<HostPort>,
}

/// The addresses under which a node tells others to reach it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Advertised {
    /// By Kafka clients.
    pub kafka: HostPort,
    /// By other nodes, for bulk traffic.
    pub wal: HostPort,
    /// By other nodes, for control traffic.
    pub raft: HostPort,
    /// By `chronikctl` and other nodes.
    pub admin: HostPort,
}

/// How a node finds the other nodes of its cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Formation {
    /// The node is the whole cluster.
    Standalone,
    /// Every node is configured with all nodes, itself among them, in the order of their ids.
    Peers(Vec<Peer>),
    /// The node joins the cluster through any of these nodes. A node without seeds bootstraps the cluster.
    Seeds(Vec<Seed>),
}

/// A node of the flat form, which lists all nodes under `[[peers]]`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    /// Its id.
    pub id: i32,
    /// The address for Kafka clients.
    pub kafka: HostPort,
    /// The address for replication traffic.
    pub wal: HostPort,
    /// The address for Raft control traffic.
    pub raft: HostPort,
}

/// A node of the `[cluster]` form, written `id@host:port`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Seed {
    /// Its id.
    pub id: i32,
    /// Where nodes reach it, for all traffic.
    pub address: HostPort,
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.id, self.address)
    }
}

impl FromStr for Seed {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (id, address) = text.split_once('@').ok_or_else(|| format!("\"{text}\" has no node id"))?;
        let id = id.parse().ok().filter(|id| NODE_IDS.contains(&i64::from(*id)));
        let id = id.ok_or_else(|| format!("\"{text}\" has no node id from 1 to 255"))?;
        let address = address.parse().map_err(|error: chronik_util::HostPortError| error.to_string())?;
        Ok(Self { id, address })
    }
}

impl NodeConfig {
    /// Returns the value of one of the [`settings`].
    pub fn get<T: FromValue>(&self, key: &Key<T>) -> T {
        self.origins.declared.get(key)
    }

    /// Whether one of the [`settings`] was set at the start or since, even to its default.
    pub fn is_explicit<T>(&self, key: &Key<T>) -> bool {
        self.origins.declared.origin(key).is_some()
    }

    /// Returns every reason why a node must not start with this configuration, so that one edit can correct them all.
    /// Other commands read the same file without these checks, because they serve no clients.
    pub fn start_errors(&self) -> Vec<ConfigError> {
        let mut errors = self.origins.variable_errors.clone();
        errors.extend(self.origins.exposed_secret.clone());
        errors.extend(self.exposure_errors());
        errors
    }

    /// Returns the port of a node's admin API, unless that node has an admin address of its own.
    pub fn admin_port_of(&self, node_id: i32) -> u16 {
        addresses::admin_port_of(&self.origins.declared, node_id)
    }

    /// Returns the number of threads that the node serves with: `threads`, or else the number of cores available to
    /// this process.
    pub fn thread_count(&self) -> NonZeroUsize {
        self.threads.or_else(|| std::thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN)
    }

    /// Returns the admin API addresses that the known nodes have by convention, this node's first. With `--config`,
    /// `chronikctl` asks them in this order.
    pub fn admin_addresses(&self) -> Vec<HostPort> {
        let conventional = |id: i32, host: &HostPort| host.with_port(self.admin_port_of(id));
        let others: Vec<_> = match &self.formation {
            Formation::Standalone => Vec::new(),
            Formation::Peers(peers) => {
                let others = peers.iter().filter(|peer| peer.id != self.node_id);
                others.map(|peer| conventional(peer.id, &peer.raft)).collect()
            }
            Formation::Seeds(seeds) => {
                seeds.iter().map(|seed| conventional(seed.id, &seed.address)).collect()
            }
        };
        std::iter::once(self.advertise.admin.clone()).chain(others).collect()
    }
}

/// Returns the port that a node's admin API has by convention.
pub fn admin_port(node_id: i32) -> u16 {
    ADMIN_PORT_BASE.saturating_add(u16::try_from(node_id).unwrap_or(0))
}

/// Reads the configuration file that the flags or the environment name, if any, and resolves every value.
///
/// # Errors The first mistake found.
pub fn load(flags: &Flags, environment: &Environment) -> Result<NodeConfig, ConfigError> {
    let environment = &environment.clone().without_service_links().with_files()?;
    let below = match source_file(flags, environment)? {
        Some(source) => file::parse_on_host(&source, environment.get("HOSTNAME"))?,
        None => layer::Layer::default(),
    };
    let in_file = below.data_dir.clone();
    let exposed_secret = flags.config_file(environment).and_then(|path| secrets::exposed_in(&path, &below));
    let below = data_dir::with_defaults(below, environment);
    let layer = outside::from_flags(flags)?.over(outside::from_environment(environment)?).over(below);
    let warning =
        in_file.zip(layer.data_dir.as_ref()).and_then(|(named, used)| data_dir::warning(&named, used));
    let mut config = resolve::resolve(layer)?;
    config.origins.data_dir_warning = warning;
    config.origins.exposed_secret = exposed_secret;
    (config.origins.variable_errors, config.origins.variable_warnings) =
        ignored_variables::check(environment, &config);
    Ok(config)
}

/// Returns the text of the configuration: of a file, or of `CHRONIK_CONFIG_TOML`.
fn source_file(flags: &Flags, environment: &Environment) -> Result<Option<section::SourceFile>, ConfigError> {
    match environment.setting("CHRONIK_CONFIG_TOML").filter(|_| flags.config.is_none()) {
        None => flags.config_file(environment).map(|path| file::read(&path)).transpose(),
        Some(text) if environment.get("CHRONIK_CONFIG").is_some() => Err(ConfigError::new(
            ConfigErrorKind::Contradiction,
            &text.origin,
            "CHRONIK_CONFIG is also set",
            "keep one of the two",
        )),
        Some(text) => Ok(Some(section::SourceFile { name: text.origin.to_string(), text: text.value })),
    }
}
