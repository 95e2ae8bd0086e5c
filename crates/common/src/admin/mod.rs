//! A client of the admin API that fails over between nodes, and the commands built on it, which `chronikctl` and
//! `chronik-server cluster` share. The requests and responses are in `chronik-admin-types`.

mod client;
pub mod command;
mod render;
#[cfg(test)]
mod tests;

pub(crate) use client::innermost;
pub use client::{
    AdminClient, AdminError, AdminUrl, Attempt, ClientTls, DashboardItem, EventItem, Query, REQUEST_TIMEOUT,
    StreamEvent, Subscription, WatchItem,
};
pub use render::{
    explain_share, explain_stuck, holder, ids, in_flight, names, problems, progress_line, render_added,
    render_operation, render_operations, render_plan, render_status, stuck_partition, table,
};
