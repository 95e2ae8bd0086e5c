//! The lowest layer: the state and the mechanisms that all services share.

pub mod acl_view;
pub mod audit;
pub mod caller;
pub mod context;
pub mod deleted_ranges;
pub mod denial;
pub mod errors;
pub mod expiry;
mod failures;
pub mod host_name;
pub mod key_roles;
pub mod last_lines;
pub mod log_marks;
mod lost_logs;
pub mod machine;
pub mod metrics;
pub mod partitions;
pub mod ports;
pub mod readiness;
pub mod report_call;
pub mod resources;
pub mod tasks;
pub(crate) mod tracking;
