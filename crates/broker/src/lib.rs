//! Chronik's broker: a node, put together from the other crates.
//!
//! Dependencies between the crates run one way. This crate uses all that a node consists of; `cluster` uses `metadata`,
//! `planner` and `raft`; `partition` uses `log` and `raft`; and `raft` uses `wal`. `kafka`, `admin` and `coordinator` know a node
//! only by the traits that it implements here. ARCHITECTURE.md is the map.
//!
//! From the top down; a module imports only those below it (`tests/modules` checks that there is no cycle):
//!
//! - [`startup`]: starts and stops a node. No service imports it.
//! - [`api`]: the adapters for Kafka clients, the admin API and other nodes. [`node`]: connects the services.
//! - The services: [`status`], [`maintenance`], [`erasure`], [`placement`], [`link`], [`archive`], [`transactions`],
//!   [`undo`], [`topic_changes`], [`record_access`], [`groups`], [`topics`], [`history`], [`records`],
//!   [`share_partitions`], [`share_copy`], [`node_settings`] and [`access`]. Each owns a few fields and is given the services
//!   that it needs.
//! - What services share: [`errors`] (their error type), [`audit`], [`tracking`] (the values that a change replaces),
//!   [`log_marks`] (the logs before a destructive change), [`transaction_registrar`], [`state_topic`] (where coordinators store
//!   their state), [`ports`], [`context`], [`partitions`] (the local replicas) and [`failures`] (when failed
//!   replicas restart).
//!
//! Must never: hold protocol details; those stay in the crates `kafka` and `admin`.

mod access;
mod api;
mod archive;
mod audit;
mod clocks;
mod context;
mod dead_letters;
mod erasure;
mod errors;
mod expiry;
mod failures;
mod group_config;
mod groups;
mod history;
pub mod last_lines;
mod link;
mod log_marks;
mod lost_logs;
mod machine;
mod maintenance;
mod node;
mod node_settings;
mod partitions;
mod placement;
mod ports;
mod record_access;
mod records;
mod resources;
mod share_copy;
mod share_partitions;
mod startup;
mod state_topic;
mod status;
#[cfg(test)]
mod test_node;
mod topic_changes;
mod topics;
mod tracking;
mod transaction_registrar;
mod transactions;
mod undo;

pub use context::NewId;
pub use node::Node;
pub use partitions::Partitions;
pub use resources::Resources;
pub use startup::{Host, RecoveryError, Running, StartError, recover_metadata, start};
