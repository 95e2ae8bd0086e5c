//! What the broker, `chronikctl` and the dashboard share: addresses, configuration, the types of the admin API and
//! its client.
//!
//! Nothing here knows how a node works inside: this crate must stay small
//! enough that a tool which only asks a node questions can depend on it.

pub mod admin;
pub mod blocking;
pub mod clock;
mod command_line;
pub mod config;
mod download;

mod host_port;
mod latency;
pub mod pem;
mod principal_mapping;
pub mod screen;
mod suggest;
mod versions;

/// The name of the Kafka listener that every node has, at `bind.kafka`.
pub const DEFAULT_LISTENER: &str = "default";

pub use clock::now_ms;
pub use command_line::CommandLine;
pub use download::download;
pub use host_port::{HostPort, HostPortError};
pub use latency::{Latency, LatencyHistogram};
pub use principal_mapping::{PrincipalMapping, PrincipalMappingError};
pub use suggest::nearest;
pub use versions::VersionRange;
