//! Deleting the committed offsets of a group in one topic.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{NAME, change_requests};
use super::{Access, AclRule, AuditAction, Endpoint, Hazard, HttpMethod, Resource, Scope};

/// Deletes the committed offsets of a group in a topic to which it is not subscribed, as Kafka's `OffsetDelete` does.
pub const DELETE_OFFSETS: Endpoint<DeleteOffsetsRequest, DeletedOffsets> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/delete-offsets",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Body("topic"))],
    AuditAction::new("group.delete_offsets")
        .phrase("some offsets deleted")
        .hazard(Hazard::OffsetDeletion)
        .undoable(),
    r#"{"topic": "orders", "dry_run": true}"#,
)
.slow()
.acl(AclRule::Group(Operation::Delete))
.describe(
    "consumer groups",
    "Delete the committed offsets of a consumer group in a topic to which it is not subscribed.",
)
.query(&[NAME]);

pub(super) const ACTIONS: &[AuditAction] = &[DELETE_OFFSETS.action()];

change_requests!(DeleteOffsetsRequest);

/// `POST /admin/v1/groups/{group}/delete-offsets`. The group may have members that read other topics.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteOffsetsRequest {
    /// The topic.
    pub topic: String,
    /// Only report what would be deleted.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`DeleteOffsetsRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeletedOffsets {
    /// The group.
    pub group: String,
    /// The topic.
    pub topic: String,
    /// Whether this was a dry run.
    pub dry_run: bool,
    /// The offsets that were deleted, by partition; for a dry run, those that would be.
    pub offsets: Vec<DeletedOffset>,
}

/// The committed offset of one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeletedOffset {
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub committed: i64,
    /// The records that the group has not read; absent if the partition's leader did not respond.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<i64>,
    /// Whether `lag` includes offsets that may have no record, because a leader has not read them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_upper_bound: bool,
    /// The aborted records that `lag` omits, because the group's isolation level is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aborted: Option<i64>,
}
