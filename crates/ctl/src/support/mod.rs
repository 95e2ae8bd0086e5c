//! What several commands share.
//!
//! Must never: import a command.

pub(crate) mod acl_effects;
pub(crate) mod acl_pages;
pub(crate) mod bulk;
pub(crate) mod call;
pub(crate) mod client_metrics;
pub(crate) mod completion;
pub(crate) mod confirm;
pub(crate) mod contexts;
pub(crate) mod dependants;
pub(crate) mod effect;
pub(crate) mod enforcement;
pub(crate) mod files;
pub(crate) mod help;
pub(crate) mod input;
pub(crate) mod kafka;
pub(crate) mod own_access;
pub(crate) mod pattern;
pub(crate) mod period;
pub(crate) mod preview;
pub(crate) mod proto_files;
pub(crate) mod records;
pub(crate) mod rule_warnings;
pub(crate) mod schema_registry;
pub(crate) mod schemas;
pub(crate) mod share_group;
pub(crate) mod table;
pub(crate) mod target;
pub(crate) mod time;
pub(crate) mod truncation;
pub(crate) mod undo;
pub(crate) mod usage;
pub(crate) mod user_rules;
pub(crate) mod vitals;
pub(crate) mod waiting;

/// The exit code of a command whose result is incomplete, or may be.
pub(crate) const INCOMPLETE: u8 = 10;
