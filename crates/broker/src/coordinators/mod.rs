//! Consumer groups, share groups and transactions.

pub(crate) mod dead_letters;
pub(crate) mod groups;
pub(crate) mod share_copy;
pub(crate) mod share_partitions;
pub(crate) mod state_topic;
pub(crate) mod transactions;
