//! Small types and functions that most other crates use. This crate depends on none of them.

pub mod blocking;
pub mod buffers;
pub mod clock;
mod command_line;
mod concurrency;
mod host_port;
pub mod input;
pub mod invariants;
mod latency;
mod local_host;
pub mod login_queue;
pub mod offload;
pub mod panics;
pub mod pool;
pub mod retry;
pub mod screen;
mod suggest;
pub mod text_file;
pub mod time;
pub mod unauthenticated;
pub mod units;
mod versions;
pub mod worker;

pub use clock::{expiry_ms, now_ms};
pub use command_line::CommandLine;
pub use concurrency::{concurrently, concurrently_by};
pub use host_port::{HostPort, HostPortError};
pub use latency::{Latency, LatencyHistogram};
pub use local_host::{is_local_host, may_use_proxy};
pub use suggest::nearest;
pub use versions::{UPGRADE_REMEDY, VersionRange};

/// The smallest majority of this many voters.
pub fn majority(voters: usize) -> usize {
    voters / 2 + 1
}
