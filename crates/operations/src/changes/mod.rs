//! An operator's changes of topics and settings: their previews, and how they are undone.

pub mod dependants;
pub mod node_settings;
pub(crate) mod policy;
pub mod topic_changes;
pub(crate) mod topic_query;
pub mod undo;
pub mod visible;
