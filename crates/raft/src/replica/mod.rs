//! One replica of a Raft group, and its instance of openraft.
//!
//! Must never: know the node's other groups. It reaches the node only through the traits in [`node`].

pub(crate) mod change;
mod confirmation;
mod full_disk;
pub(crate) mod group;
mod instance;
pub(crate) mod network;
pub(crate) mod node;
pub(crate) mod proposals;
mod quiesce;
mod replication;
mod rpc;
mod steady;
