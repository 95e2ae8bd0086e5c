//! The Kafka protocol layer: everything between the TCP socket and the node.
//!
//! A [`listener`] accepts connections. A [`connection`] reads request frames and writes the responses in the
//! order of the requests. [`shape`] checks every length in a request before `kafka-protocol` decodes it. Then
//! the handler in [`api`], one file per API, calls the [`backend`] and encodes the response. Record batches
//! pass through unchanged: as slices of the request frame on the way in, as slices shared with the log on the
//! way out.
//!
//! This crate knows nothing of Raft, the WAL or the metadata log. It trusts no byte from a socket before
//! checking it: an announced length allocates nothing, and [`budget`] bounds what one node holds for all its
//! clients together.

pub(crate) mod answer;
pub(crate) mod api;
pub mod backend;
pub mod budget;
mod clients;
pub(crate) mod connection;
pub(crate) mod frame;
pub mod listener;
pub(crate) mod login;
pub(crate) mod names;
mod offload;
pub(crate) mod outbox;
mod processing;
mod quiet;
pub(crate) mod request;
pub(crate) mod rights;
pub(crate) mod session;
pub mod shape;
pub(crate) mod socket;
mod tally;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod throttle;
pub mod traffic;
mod unsupported;
pub(crate) mod versions;

#[cfg(test)]
mod tests;

pub use backend::Backend;
pub use clients::{Clients, RecentClient, RecentClients};
pub use listener::{Limits, Listener, Server};
pub use quiet::Quiet;
pub use tally::{Counted, Deed, Tally};
pub use traffic::{Traffic, TrafficReport};
pub use unsupported::{Unsupported, UnsupportedCount};
pub use versions::served_versions;
