//! What `chronik-server` and `chronikctl` share: the client of the admin API, the commands that both programs have, and
//! their output.
//!
//! It re-exports single items and a few modules of other crates, but no whole crate, because a release freezes every
//! public path.

pub mod admin;
mod download;
pub mod record_text;

pub use chronik_config::{PrincipalMapping, PrincipalMappingError};
pub use chronik_tls::pem;
pub use chronik_util::{
    CommandLine, DEFAULT_LISTENER, HostPort, HostPortError, Latency, LatencyHistogram, VersionRange,
    blocking, clock, nearest, now_ms, screen,
};
pub use download::download;

/// A node's configuration.
pub mod config {
    pub use chronik_config::{
        ADMIN_PORT_BASE, ALL_INTERFACES, AclConfig, Advertised, ApiKey, ApiKeyError, CLUSTER_CONFIG_FILE,
        ClientRacks, ConfigError, ConfigErrorKind, DnsName, Environment, Flags, Formation, FromValue,
        HealthLimits, KafkaListener, Key, LEGACY_ADMIN_PORT, Listeners, LogFormat, LogLevel, LogLevels,
        MAX_MESSAGE_BYTES_LIMIT, NODE_IDS, NodeConfig, NodeTlsConfig, OAuthBearerConfig, ObjectStoreConfig,
        OpenPort, Origin, Origins, Peer, PrincipalMapping, PrincipalMappingError, Protection, Secret, Seed,
        StoreKind, TlsFiles, Upkeep, admin_port, live, load, settings,
    };
}
