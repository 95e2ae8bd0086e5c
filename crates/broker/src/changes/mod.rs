//! An operator's changes of topics and settings: their previews, and how they are undone.

pub(crate) mod dependants;
pub(crate) mod node_settings;
pub(crate) mod policy;
pub(crate) mod topic_changes;
pub(crate) mod topic_query;
pub(crate) mod undo;
