//! One replica of a Raft group. Its [`executor`] passes events to the [core](crate::core) and executes the
//! actions: in [`steady`], [`probes`] and [`phases`]. Whatever the core delegates goes to an [`instance`] of openraft.
//!
//! Must never: know the node's other groups. It reaches the node only through the traits in [`node`].

pub(crate) mod change;
mod confirmation;
mod executor;
mod full_disk;
pub(crate) mod group;
mod instance;
pub(crate) mod network;
pub(crate) mod node;
mod phases;
mod probes;
pub(crate) mod proposals;
pub(crate) mod replication;
mod rpc;
mod sent_bytes;
pub(crate) mod starts;
pub(crate) mod steady;
mod view;
