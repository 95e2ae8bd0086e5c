//! Consumer groups, share groups and transactions.

pub mod dead_letters;
pub mod groups;
pub mod share_copy;
pub mod share_partitions;
pub mod state_topic;
pub mod transactions;
