//! Replacing a node that has lost its disk.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AuditAction, Endpoint, HttpMethod, Resource, Scope};

/// Checks that a node can be replaced, and records the replacement in the audit log.
pub const REPLACE_NODE: Endpoint<ReplaceNodeRequest, NodeReplacement> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/nodes/{id}/replacement",
    Access::Operator,
    &[Resource::Node(Scope::Path("id")), Resource::Topic(Scope::Any)],
    AuditAction::new("node.replace"),
    r#"{"successor": 5, "reason": "its disk has failed"}"#,
)
.describe("nodes", "Check that a node that has lost its disk can be replaced, and audit the replacement.");
/// How far the replicas of a node are rebuilt.
pub const NODE_REPLACEMENT: Endpoint<(), NodeReplacement> = Endpoint::read(
    "/admin/v1/nodes/{id}/replacement",
    Access::Read,
    &[Resource::Node(Scope::Path("id")), Resource::Topic(Scope::Any)],
)
.describe("nodes", "How far the replicas of a node that has lost its disk are rebuilt.");

pub(super) const ACTIONS: &[AuditAction] = &[REPLACE_NODE.action()];

change_requests!(ReplaceNodeRequest);

/// `POST /admin/v1/nodes/{id}/replacement`: checks a replacement, and records it in the audit log. The replicas are
/// rebuilt once the node starts with an empty data directory, or is removed by force.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ReplaceNodeRequest {
    /// The id of the node that takes its place; absent if it keeps its id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub successor: Option<i32>,
    /// Only check.
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`ReplaceNodeRequest`], and to `GET` on its path.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeReplacement {
    /// The node that is replaced.
    pub node_id: i32,
    /// The progress.
    pub state: ReplacementState,
    /// False once the node has been removed.
    pub is_member: bool,
    /// How many of its replicas are lost or not in sync.
    pub pending_replicas: u64,
    /// Up to ten partitions that have no majority without its disk, and need a recovery.
    pub without_majority: Vec<String>,
    /// The number of all such partitions.
    pub without_majority_total: u64,
}

/// The progress of a replacement.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReplacementState {
    /// The node is down.
    #[default]
    Waiting,
    /// Its replicas are being copied from the other nodes.
    Rebuilding,
    /// None of its replicas is lost or lags.
    Done,
}
