//! The views of a [`ClusterSnapshot`](super::ClusterSnapshot) that the admin API returns.

mod access;
mod automation;
mod backup;
mod clients;
mod clocks;
mod differences;
mod groups;
mod health;
mod leader_racks;
mod limits;
mod links;
mod membership;
mod nodes;
mod partitions;
mod policy;
mod progress;
mod raft;
mod read_replicas;
pub mod starting;
mod stopping;
mod tasks;
#[cfg(test)]
mod tests;
mod tolerance;
mod topics;
mod transactions;
mod visible;
mod volumes;

pub use backup::{backup, incomplete_archives};
pub use clients::{OVERDUE, UNSUPPORTED_REPORTED};
pub use health::health;
pub(super) use health::verdict;
pub use nodes::{node_infos, nodes};
pub use partitions::{each, forget_ages, partitions, partitions_of, replication_state, view};
pub use raft::{METADATA_NAME, is_group, metadata_raft, raft_group, raft_groups, unreported_groups};
pub use stopping::{can_stop, can_stop_nodes};
pub use tolerance::{fault_tolerance, projected_tolerance};
pub use topics::{topic_config, topics};
pub use transactions::{LONG_TRANSACTION, rewind_command};
pub(crate) use visible::past_finding;
pub use visible::visible_health;
