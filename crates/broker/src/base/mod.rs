//! The lowest layer: the state and the mechanisms that all services share.

pub(crate) mod audit;
pub(crate) mod context;
pub(crate) mod deleted_ranges;
pub(crate) mod errors;
pub(crate) mod expiry;
mod failures;
pub(crate) mod host_name;
pub(crate) mod key_roles;
pub mod last_lines;
pub(crate) mod log_marks;
mod lost_logs;
pub(crate) mod machine;
pub(crate) mod partitions;
pub(crate) mod ports;
pub(crate) mod report_call;
pub(crate) mod resources;
pub(crate) mod tasks;
pub(crate) mod tracking;
