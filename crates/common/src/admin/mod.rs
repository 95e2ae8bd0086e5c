//! The admin API as both sides see it: the types on the wire, a client that fails over between nodes, and the
//! commands built on that client, which `chronikctl` and `chronik-server cluster` share.
//!
//! JSON is the contract: fields of a released response may be added, never renamed or removed. Text output
//! may change.

mod client;
pub mod command;
mod compat;
mod render;
#[cfg(test)]
mod tests;
pub mod v1;

pub use chronik_admin_types::{
    ADMIN_KEY_FILE, API_KEY_HEADER, AddNodeAnswer, AddNodeRequest, BlockedOn, CancelRequest, Envelope,
    Health, Member, Members, Membership, NodeState, NodeStatus, OperationKind, OperationState, OperationView,
    Operations, PROBLEM_JSON, PartitionStatus, PinnedBy, PlannedMove, Problem, Reason, RebalanceRequest,
    RemoveNodeRequest, Role, Status, StorageFile, StorageFileKind, StorageReport, units,
};
pub(crate) use client::innermost;
pub use client::{
    AdminClient, AdminError, AdminUrl, Attempt, ClientTls, DashboardItem, EventItem, NodeBundle, Proposal,
    Query, REQUEST_TIMEOUT, StreamEvent, Subscription, WatchItem,
};
#[allow(deprecated, reason = "released paths stay")]
pub use compat::{explain_share, explain_stuck, holder, stuck_partition};
pub use render::{
    human_bytes, human_duration, ids, in_flight, names, offset_range, problems, progress_line, render_added,
    render_operation, render_operations, render_plan, render_status, table,
};

/// The successors of the deprecated endpoints and client methods, for [`AdminClient::fetch`] and
/// [`AdminClient::send`].
pub mod endpoints {
    pub use chronik_admin_types::v1::{
        ALTER_LINK, ALTER_SETTINGS, COPY_OFFSETS, CREATE_KEY, CREATE_LINK, DESCRIBE_GROUP, DESCRIBE_LINK,
        KEY_USAGE, LIST_AUDIT, LIST_CLIENTS, LIST_CONNECTIONS, LIST_EVENTS, LIST_GROUPS, LIST_KEYS,
        LIST_NODES, LIST_TRANSACTIONS, PROMOTE_LINKED, RECOVER_PARTITIONS, REDELIVER, RESET_LIVE_OFFSETS,
        RESET_OFFSETS, RESTORE, SKIP_RECORDS, TIMELINE, TOPIC_USAGE, UNDO, USER_USAGE, VERIFY_BACKUP,
    };
}

/// Explains why a group makes no progress.
pub mod explain {
    pub use super::render::{explain_share, explain_stuck, holder, stuck_partition};
}
