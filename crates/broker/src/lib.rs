//! Chronik's broker: a node, put together from the other crates.
//!
//! Dependencies between the crates run one way. This crate uses all that a node consists of; `cluster` uses `metadata`,
//! `planner` and `raft`; `partition` uses `log` and `raft`; and `raft` uses `wal`. `kafka`, `admin` and `coordinator` know a node
//! only by the traits that it implements here. ARCHITECTURE.md is the map.
//!
//! The modules are layers. Each imports only those below it, which `tests/modules` checks:
//!
//! | Layer | Purpose |
//! |---|---|
//! | [`startup`], [`api`], [`node`] | Starts and stops a node; adapts Kafka's and the admin API's requests; connects the services |
//! | [`status`] | Reports, health and metrics |
//! | [`maintenance`], [`placement`], [`link`] | Background work on local replicas; replica and leader moves; cluster links |
//! | [`archive`] | Uploads to the object store, and restores from it |
//! | [`changes`] | Previews of changes, and their undoing |
//! | [`coordinators`] | Groups and transactions |
//! | [`data`] | Topics, records and access to them |
//! | [`base`] | The node's context, its replicas and the error type |
//!
//! Each service owns a few fields, and is given the services that it needs.
//!
//! Must never: hold protocol details; those stay in the crates `kafka` and `admin`.

mod api;
mod archive;
mod base;
mod changes;
mod coordinators;
mod data;
mod link;
mod maintenance;
mod node;
mod placement;
mod startup;
mod status;
#[cfg(test)]
mod test_node;

pub use base::context::NewId;
pub use base::host_name::HostName;
pub use base::last_lines;
pub use base::partitions::Partitions;
pub use base::resources::{IS_OPTIMISED, Resources};
pub use chronik_cluster::snapshots::SnapshotUse;
pub use node::Node;
pub use startup::{
    Host, MarkAction, RecoveryError, Running, StartError, mark_snapshot, recover_metadata, start,
};
