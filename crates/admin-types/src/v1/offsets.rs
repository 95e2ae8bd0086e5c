//! Setting the offsets of a group that may not exist yet.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::OffsetChange;

/// `POST /admin/v1/groups/{group}/copy-offsets`. The group in the path receives the offsets, and must have no
/// members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CopyOffsetsRequest {
    /// The group whose committed offsets are copied. It may have members.
    pub source: String,
    /// Only these topics; absent: all in which the source has offsets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<Vec<String>>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a request that resets or copies offsets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OffsetsAnswer {
    /// The group.
    pub group: String,
    /// What changed; for a dry run, what would.
    pub changes: Vec<OffsetChange>,
    /// Whether the group did not exist, and is created.
    #[serde(default)]
    pub creates_group: bool,
}
