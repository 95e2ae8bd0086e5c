//! The admin API as both sides see it: the types on the wire, a client that fails over between nodes, and the
//! commands built on that client, which `chronikctl` and `chronik-server cluster` share.
//!
//! JSON is the contract: fields of a released response may be added, never renamed or removed. Text output
//! may change.

mod client;
pub mod command;
mod render;
#[cfg(test)]
mod tests;

pub use chronik_admin_types::*;
pub(crate) use client::innermost;
pub use client::{
    AdminClient, AdminError, AdminUrl, Attempt, ClientTls, DashboardItem, EventItem, NodeBundle, Proposal,
    Query, REQUEST_TIMEOUT, StreamEvent, Subscription, WatchItem,
};
pub use render::{
    explain_share, explain_stuck, holder, human_bytes, human_duration, ids, in_flight, names, offset_range,
    problems, progress_line, render_added, render_operation, render_operations, render_plan, render_status,
    stuck_partition, table,
};
