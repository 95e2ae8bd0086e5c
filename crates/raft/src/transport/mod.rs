//! Communication between nodes: one long-lived stream per peer pair, direction and port, shared by all groups.
//!
//! - [`peer_network`]: a simulation's replacement for TCP. [`dial`]: outgoing connections; [`listener`]:
//!   incoming ones, with TLS.
//! - [`handshake`]: the handshake that opens a stream.
//! - [`direct`]: the framing of bulk streams, which copies no records. Everything else is gRPC.
//! - [`hello`]: a new node's requests: whether there is a cluster, and whether it may join.
//! - [`announce`]: a member's statement of where it listens.
//! - [`link`]: the requesting side of a stream: many requests in flight, answers matched by id, a byte
//!   budget. [`target`] opens its stream, and [`lanes`] gives its messages their priorities.
//! - [`meter`]: latency and errors of Raft's calls to a peer, for the metrics.
//! - [`peers`]: the two links to every peer (control on the `raft` port, bulk on the `wal` port).
//! - [`positions`]: what nodes remember of each other's WALs.
//! - [`server`]: the responding side and its admission checks; [`session`]: one open stream.
//!
//! Must never: let bulk data delay control messages, queue without a bound in bytes, or talk to a node of another
//! cluster, with a build that speaks no common protocol, or with a data directory that the cluster has retired (every
//! stream opens with what both sides need to know of each other).

pub mod announce;
mod dial;
mod direct;
pub(crate) mod handshake;
pub mod hello;
mod lanes;
pub mod link;
mod listener;
mod meter;
mod peer_network;
pub mod peers;
pub mod positions;
pub mod server;
mod session;
mod target;

use chronik_util::VersionRange;

pub use crate::wire;
pub use dial::Dialer;
pub use lanes::Lane;
pub use link::{Link, LinkError};
pub use meter::RpcMeter;
pub use peer_network::{PeerNetwork, PeerStream};
pub use peers::{Class, PeerAddress, Peers};
pub use positions::Positions;
pub use server::{Admission, CallHandler, PeerEvents, Replicas, Standing, serve};

/// The protocols that this build speaks. Two nodes use the newest protocol that both of them speak; if there is none,
/// they do not talk to each other at all.
///
/// A new protocol is added at the end. An old one stays until no cluster can have a node that speaks nothing newer.
pub const PROTOCOLS: VersionRange = VersionRange::only(3);

/// The largest frame accepted from a peer. Frames are filled up to about [`lanes::FRAME_BYTES`]. Only a single large
/// entry makes a larger one, and an entry is at most as large as a produce request.
pub const MAX_FRAME_BYTES: usize = 128 * 1024 * 1024;

#[cfg(test)]
mod tests;
