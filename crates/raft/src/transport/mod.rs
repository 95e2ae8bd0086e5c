//! Communication between nodes: one long-lived gRPC stream per peer pair, direction and port, shared by all groups.
//!
//! - [`wires`]: what a simulation has in place of TCP. [`dial`]: opening a connection; [`listener`]: accepting those of others
//!   over TLS.
//! - [`handshake`]: what the two sides of a stream tell each other when it opens.
//! - [`hello`]: the questions of a new node: whether there is a cluster, and whether it may join.
//! - [`link`]: the requesting side of a stream: many requests under way, answers matched by id, a byte budget.
//! - [`meter`]: latency and errors of Raft's calls to a peer, for the metrics.
//! - [`peers`]: the two links to every peer (control on the `raft` port, bulk on the `wal` port).
//! - [`server`]: the answering side, and who may open a stream; [`session`]: one stream that is open.
//! - [`network`]: openraft's network traits over the links; [`notices`]: notices of what is committed, sent along with entries.
//!
//! Must never: let bulk data delay control messages, queue without a bound in bytes, or talk to a node of another
//! cluster, with a build that speaks no common protocol, or with a data directory that the cluster has retired (every
//! stream opens with what both sides need to know of each other).

mod dial;
pub(crate) mod handshake;
pub mod hello;
pub mod link;
mod listener;
mod meter;
pub(super) mod network;
mod notices;
pub mod peers;
pub mod server;
mod session;
mod wires;

/// Messages and service generated from `proto/peer.proto`.
pub mod wire {
    #![allow(missing_docs, clippy::pedantic)]
    tonic::include_proto!("chronik.peer.v1");
}

use chronik_common::VersionRange;

pub use dial::Dialer;
pub use link::{Link, LinkError};
pub use meter::RpcMeter;
pub use peers::{Class, PeerAddress, Peers};
pub use server::{Admission, CallHandler, PeerEvents, Standing, serve};
pub use wires::{Wire, Wires};

/// The protocols that this build speaks. Two nodes use the newest protocol that both of them speak; if there is none,
/// they do not talk to each other at all.
///
/// A new protocol is added at the end. An old one stays until no cluster can have a node that speaks nothing newer.
pub const PROTOCOLS: VersionRange = VersionRange::only(3);

/// The largest frame accepted from a peer. Frames are filled up to about [`link::FRAME_BYTES`]. Only a single large
/// entry makes a larger one, and an entry is at most as large as a produce request.
pub const MAX_FRAME_BYTES: usize = 128 * 1024 * 1024;

#[cfg(test)]
mod tests;
