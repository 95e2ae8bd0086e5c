//! A client of the admin API that fails over between nodes, and the commands built on it, which `chronikctl` and
//! `chronik-server cluster` share. The requests and responses are in `chronik-admin-types`.

mod client;
pub mod command;
mod render;
#[cfg(test)]
mod tests;

pub use client::{
    AdminClient, AdminError, AdminUrl, Attempt, ClientTls, EventItem, Query, StreamEvent, Subscription,
    WatchItem,
};
pub use render::{
    blockers, explain_share, explain_stuck, holder, ids, in_flight, lag_notes, names, problems, render_plan,
    stuck_partition, table,
};
