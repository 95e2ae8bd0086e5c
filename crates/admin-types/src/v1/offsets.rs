//! Setting the offsets of a group that may not exist yet.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{NAME, change_requests};
use super::{
    Access, AclRule, AuditAction, Endpoint, Hazard, HttpMethod, OffsetChange, ResetOffsetsRequest, Resource,
    Scope,
};

/// Sets the committed offsets of a group without members.
pub const RESET_OFFSETS: Endpoint<ResetOffsetsRequest, OffsetsReport> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/reset-offsets",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Body("topics"))],
    AuditAction::new("group.reset_offsets").phrase("offsets changed").hazard(Hazard::OffsetReset).undoable(),
    r#"{"topics": ["orders"], "to": "earliest", "dry_run": true}"#,
)
.slow()
.acl(AclRule::Group(Operation::Read))
.describe(
    "consumer groups",
    "Set the committed offsets of a consumer group that has no members. With topics, a missing group is \
     created.",
)
.query(&[NAME]);
/// Copies the committed offsets of another group to this one.
pub const COPY_OFFSETS: Endpoint<CopyOffsetsRequest, OffsetsReport> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/copy-offsets",
    Access::Operator,
    &[
        Resource::Group(Scope::Path("group")),
        Resource::Group(Scope::Body("source")),
        Resource::Topic(Scope::Body("topics")),
    ],
    AuditAction::new("group.copy_offsets").phrase("offsets copied").hazard(Hazard::OffsetReset).undoable(),
    r#"{"source": "billing-v1", "topics": ["orders"], "dry_run": true}"#,
)
.slow()
.acl(AclRule::Group(Operation::Read))
.describe(
    "consumer groups",
    "Copy the committed offsets of another group to this one, which is created if it is missing.",
)
.query(&[NAME]);

pub(super) const ACTIONS: &[AuditAction] = &[RESET_OFFSETS.action(), COPY_OFFSETS.action()];

change_requests!(ResetOffsetsRequest, CopyOffsetsRequest);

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
pub struct OffsetsReport {
    /// The group.
    pub group: String,
    /// What changed; for a dry run, what would.
    pub changes: Vec<OffsetChange>,
    /// Whether the group did not exist, and is created.
    #[serde(default)]
    pub creates_group: bool,
    /// The records after these offsets that the source, a share group, has finished. The target gets them again.
    /// Only the response to a copy has this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub repeated: Option<u64>,
    /// Whether unfinished records before the skipped ones stay. Only a skip in a share group has this field.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_earlier: bool,
    /// The first and the last offset of each range that would be skipped. Only the dry run of a skip has this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub ranges: Option<Vec<[i64; 2]>>,
}
