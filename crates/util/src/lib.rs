//! Small types and functions that most other crates use. This crate depends on none of them.

pub mod blocking;
pub mod clock;
mod command_line;
mod concurrency;
mod config_source;
mod host_port;
pub mod input;
mod latency;
pub mod limits;
pub mod panics;
pub mod retry;
pub mod screen;
mod suggest;
pub mod text_file;
mod tolerance;
mod topic_name;
mod versions;

/// The name of the Kafka listener that every node has, at `bind.kafka`.
pub const DEFAULT_LISTENER: &str = "default";

pub use clock::{expiry_ms, now_ms};
pub use command_line::CommandLine;
pub use concurrency::{concurrently, concurrently_by};
pub use config_source::ConfigSource;
pub use host_port::{HostPort, HostPortError};
pub use latency::{Latency, LatencyHistogram};
pub use suggest::nearest;
pub use tolerance::{Tolerance, majority};
pub use topic_name::{MAX_TOPIC_NAME, validate_topic_name};
pub use versions::VersionRange;
