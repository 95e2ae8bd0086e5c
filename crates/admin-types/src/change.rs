//! Requests that change the cluster's membership or replica placement, and the operations that carry them
//! out.
//!
//! Requests reject unknown fields: a misspelt `dry_run` must not become a real run.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::decimal;
use super::v1::Object;
use chronik_util::HostPort;

/// `POST /admin/add-node`: invites a node that has not started yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AddNodeRequest {
    /// The new node's id, 1–255.
    pub node_id: i32,
    /// The address for Kafka clients.
    pub kafka_addr: HostPort,
    /// The address for replication traffic.
    pub wal_addr: HostPort,
    /// The address for Raft control traffic.
    pub raft_addr: HostPort,
    /// The address of its admin API; defaults to port `10000 + node_id` on the host of `raft_addr`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin_addr: Option<HostPort>,
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to an [`AddNodeRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AddNodeAnswer {
    /// The node.
    pub node_id: i32,
    /// Its membership state.
    pub state: Membership,
    /// A human-readable message.
    pub message: String,
    /// What to do next, such as the node to start and how; may be empty.
    #[serde(default)]
    pub next: String,
}

/// A node's membership state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Membership {
    /// It may join, and has not started yet.
    Invited,
    /// It has joined.
    Member,
}

/// `POST /admin/remove-node`: moves everything off a node and removes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveNodeRequest {
    /// The node to remove.
    pub node_id: i32,
    /// Remove the node first, then rebuild its replicas from the others; for a permanently failed node.
    #[serde(default)]
    pub force: bool,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `POST /admin/rebalance`: spreads replicas and leaders evenly. All fields
/// may be left out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RebalanceRequest {
    /// Only these topics; absent: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<Vec<String>>,
    /// The new replication factor of these topics; unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replication_factor: Option<i16>,
    /// Move leaderships only, no data.
    #[serde(default)]
    pub leaders_only: bool,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `POST /admin/v1/operations/{id}/cancel`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CancelRequest {
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `GET /admin/v1/operations`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Operations {
    /// The running one, then the newest finished ones, newest first. Their
    /// plans are left out.
    pub operations: Vec<OperationView>,
}

/// An operation with its progress and blockers. For a dry run, the planned operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OperationView {
    /// Its id; absent for a dry run, which starts nothing.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub operation_id: Option<u64>,
    /// The kind of operation.
    pub kind: OperationKind,
    /// The node that is removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_id: Option<i32>,
    /// Whether the node is removed by force.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub force: Option<bool>,
    /// The current state; always `planning` for a dry run.
    pub state: OperationState,
    /// How much is done, 0–100; 100 only once `state` is `done`.
    pub percent: u8,
    /// Partitions that have to change.
    pub partitions_total: u64,
    /// Partitions that have been changed.
    pub partitions_done: u64,
    /// Bytes that have to be copied.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub bytes_total: u64,
    /// Bytes that have been copied.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub bytes_done: u64,
    /// Whether this node has not measured the operation from its start. While it runs, the bytes then count from the node's
    /// first report. Afterwards they are unknown, and so are `percent` and `partitions_done` unless it is `done`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unmeasured: bool,
    /// Estimated seconds remaining at the current rate; absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub eta_seconds: Option<u64>,
    /// What it waits for; for a dry run, what it would wait for.
    #[serde(default)]
    pub blocked_on: Vec<BlockedOn>,
    /// When it started, in milliseconds since 1970.
    pub started_at_ms: i64,
    /// When it ended, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finished_at_ms: Option<i64>,
    /// A human-readable description of the current step or the result.
    #[serde(default)]
    pub message: String,
    /// What is in progress; for a dry run, what would be done.
    #[serde(default)]
    pub plan: Vec<PlannedMove>,
    /// For a dry run: nodes that are down or did not respond in time. The plan lacks the sizes and loads that
    /// only they know; for a rebalance, `message` describes the consequence.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// What an operation does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OperationKind {
    /// Moves all replicas off a node and removes it.
    RemoveNode,
    /// Spreads replicas and leaders evenly.
    Rebalance,
    /// Moves partitions to the requested replicas.
    MoveReplicas,
}

/// The state of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OperationState {
    /// The moves are being planned.
    Planning,
    /// Replicas are being moved.
    Moving,
    /// Nothing is left on the node; it is being taken out of the cluster.
    Removing,
    /// The operation succeeded.
    Done,
    /// The operation failed; the message gives the cause.
    Failed,
    /// The operation was cancelled.
    Cancelled,
}

impl OperationState {
    /// Whether the operation has finished, successfully or not.
    pub fn is_finished(self) -> bool {
        matches!(self, Self::Done | Self::Failed | Self::Cancelled)
    }
}

/// Something that an operation waits for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BlockedOn {
    /// The blocked object, such as a partition.
    #[schema(value_type = String)]
    pub object: Object,
    /// Why it is blocked.
    pub reason: String,
}

/// A partition that changes its replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PlannedMove {
    /// The topic name.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The brokers that hold it, the preferred leader first.
    pub from: Vec<i32>,
    /// The brokers that will hold it, the preferred leader first.
    pub to: Vec<i32>,
    /// The bytes to copy.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub bytes: u64,
    /// Why it moves.
    pub reason: String,
}
