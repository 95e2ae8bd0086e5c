//! The Kafka protocol layer: everything between the TCP socket and the node.
//!
//! A [`listener`] accepts connections. A [`connection`] reads request frames and writes the responses in the
//! order of the requests. [`schema`] checks every length in a request before `kafka-protocol` decodes it. Then
//! the handler in [`api`], one file per API, calls the [`backend`] and encodes the response. Record batches
//! pass through unchanged: as slices of the request frame on the way in, as slices shared with the log on the
//! way out.
//!
//! This crate knows nothing of Raft, the WAL or the metadata log. It trusts no byte from a socket before
//! checking it: an announced length allocates nothing, and [`budget`] bounds what one node holds for all its
//! clients together.

pub(crate) mod api;
mod audit_counter;
pub mod backend;
pub mod budget;
mod clients;
pub(crate) mod connection;
mod connection_stats;
mod cpu_time;
pub(crate) mod frame;
mod key_rights;
pub mod listener;
mod log_rate_limiter;
pub(crate) mod login;
mod offload;
mod offset_resets;
pub(crate) mod outbox;
pub mod proxy_protocol;
pub(crate) mod recent_uses;
mod record_bytes;
mod request;
pub(crate) mod response;
pub(crate) mod rights;
pub mod schema;
pub(crate) mod session;
pub mod share_messages;
mod share_sessions;
pub(crate) mod socket;
pub mod telemetry;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod throttle;
pub mod traffic;
mod unsupported;
pub(crate) mod versions;
mod vitals;

#[cfg(test)]
mod tests;

pub use api::MAX_CHANGES;
pub use audit_counter::{AuditCounter, AuditEvent, Counted};
pub use backend::Backend;
pub use clients::{Clients, RecentClient, RecentClients, Use};
pub use connection_stats::ConnectionStats;
pub use key_rights::KeyRights;
pub use listener::{Limits, Listener, Server};
pub use log_rate_limiter::LogRateLimiter;
pub use offset_resets::{OffsetReset, OffsetResets};
pub use recent_uses::{ClientLogin, LoginSecret, OpenLogin, RecentUses};
pub use record_bytes::{ClientBytes, RecordApi};
pub use share_sessions::ShareSessions;
pub use traffic::{Traffic, TrafficReport};
pub use unsupported::{Unsupported, UnsupportedCount};
pub use versions::{newest_sent_version, served_versions};
pub use vitals::Vitals;
