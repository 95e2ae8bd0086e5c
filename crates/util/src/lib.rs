//! Small types and functions that most other crates use. This crate depends on none of them.

pub mod blocking;
pub mod buffers;
mod changed_value;
pub mod clock;
mod command_line;
mod concurrency;
mod config_source;
mod config_view;
mod host_port;
pub mod input;
pub mod invariants;
mod latency;
pub mod limits;
mod local_host;
pub mod login_queue;
pub mod offload;
pub mod panics;
pub mod pool;
mod record_bytes;
pub mod retry;
mod role;
pub mod screen;
mod search_filter;
mod suggest;
pub mod text_file;
pub mod time;
mod tolerance;
mod topic_name;
pub mod unauthenticated;
pub mod units;
mod versions;

/// The name of the Kafka listener that every node has, at `bind.kafka`.
pub const DEFAULT_LISTENER: &str = "default";

pub use changed_value::ChangedValue;
pub use clock::{expiry_ms, now_ms};
pub use command_line::CommandLine;
pub use concurrency::{concurrently, concurrently_by};
pub use config_source::ConfigSource;
pub use config_view::{ConfigEntry, ConfigView};
pub use host_port::{HostPort, HostPortError};
pub use latency::{Latency, LatencyHistogram};
pub use local_host::{is_local_host, may_use_proxy};
pub use record_bytes::RecordBytes;
pub use role::{Right, Role};
pub use search_filter::{JsonField, RecordHeader, SearchFilter};
pub use suggest::nearest;
pub use tolerance::{Tolerance, majority};
pub use topic_name::{MAX_TOPIC_NAME, validate_topic_name};
pub use versions::VersionRange;
