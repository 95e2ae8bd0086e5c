//! Chronik's broker: starts and stops a node, and passes the requests of Kafka clients and of other nodes to its services.
//!
//! The crates `node`, `backup`, `links`, `maintenance` and `operations` have the services. ARCHITECTURE.md is the map.
//!
//! Must never: hold protocol details; those stay in the crates `kafka` and `admin`.

mod api;
mod node;
mod startup;
#[cfg(test)]
mod tests;

pub use chronik_cluster::snapshots::SnapshotUse;
pub use chronik_node::base::context::NewId;
pub use chronik_node::base::host_name::HostName;
pub use chronik_node::base::last_lines;
pub use chronik_node::base::partitions::Partitions;
pub use chronik_node::base::resources::{IS_OPTIMISED, Resources};
pub use node::Node;
pub use startup::{
    Host, MarkAction, Mistake, RecoveryError, Running, StartError, check_files, check_first_start,
    mark_snapshot, recover_metadata, start,
};
