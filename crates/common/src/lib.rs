//! What `chronik-server` and `chronikctl` share: the client of the admin API, the commands that both programs have, and
//! their output.
//!
//! The items of `chronik-util`, `chronik-config` and `chronik-admin-types` are re-exported at their released paths.

pub mod admin;
mod download;
pub mod record_text;

pub use chronik_config as config;
pub use chronik_config::{PrincipalMapping, PrincipalMappingError};
pub use chronik_tls::pem;
pub use chronik_util::{
    CommandLine, DEFAULT_LISTENER, HostPort, HostPortError, Latency, LatencyHistogram, VersionRange,
    blocking, clock, nearest, now_ms, screen,
};
pub use download::download;
