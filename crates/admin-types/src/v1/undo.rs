//! Undoing an audited change.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{
    Access, AclRule, AuditAction, ChangedValue, DependantList, Effect, Endpoint, HttpMethod, Object,
    Resource, Scope,
};

/// Undoes the change of an audit entry.
pub const UNDO: Endpoint<UndoRequest, UndoResult> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/audit-entries/{id}/undo",
    Access::Operator,
    &[
        Resource::Cluster,
        Resource::Topic(Scope::Any),
        Resource::Group(Scope::Any),
        Resource::Acl(Scope::Any),
        Resource::Quota(Scope::Any),
        Resource::Subject(Scope::Any),
    ],
    AuditAction::new("undo"),
    r#"{"dry_run": true, "reason": "wrong topic"}"#,
)
.slow()
.acl(AclRule::Handler)
.describe(
    "cluster",
    "Undo an audited change of settings, ACLs, quotas, schemas or group offsets, unless a value has changed \
     since. Records that a shorter retention deleted are restored if possible: see outcome. ACLs need the \
     role admin. The response to such a change names its ids in the header X-Chronik-Undo.",
);

pub(super) const ACTIONS: &[AuditAction] = &[UNDO.action()];

change_requests!(UndoRequest);

/// The response header that lists, separated by commas, the audit entries of a change that can be undone.
pub const UNDO_HEADER: &str = "x-chronik-undo";

/// `POST /admin/v1/audit-entries/{id}/undo`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UndoRequest {
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to an [`UndoRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UndoResult {
    /// The id of the audit entry that is undone.
    pub audit_id: String,
    /// When its change was made, in milliseconds since 1970.
    pub at_ms: i64,
    /// Its action, such as `topic.alter`.
    pub action: String,
    /// Its object, such as `topic orders`.
    #[schema(value_type = String)]
    pub object: Object,
    /// Whether this was a dry run.
    pub dry_run: bool,
    /// The values before and after the undo.
    pub changes: Vec<ChangedValue>,
    /// Whether the undo may delete records, removes an ACL or a quota, or changes offsets.
    pub destructive: bool,
    /// For a dry run on topic settings, or on the brokers' default retention: the records that would be deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
    /// For topic settings and ACLs: the dependants that the undo affects. Absent if there are none.
    #[serde(default, skip_serializing_if = "DependantList::affects_none")]
    pub dependants: DependantList,
    /// Further consequences, and parts of the change that stay.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// Whether everything is as before the change; for a dry run, whether it would be.
    #[serde(default)]
    pub outcome: UndoOutcome,
    /// The topics that have lost records since the change, or may have.
    #[serde(default)]
    pub records: Vec<UndoneRecords>,
}

/// How much of a change is undone. The values are restored in every case.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum UndoOutcome {
    /// No record or offset is missing because of the change.
    Undone,
    /// Records may be missing.
    #[default]
    Unknown,
    /// Records are missing, or added partitions stay.
    Partial,
}

/// The records that a topic has lost since a change. The numbers count offsets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UndoneRecords {
    /// The topic.
    pub topic: String,
    /// Records that can be read again.
    pub restored: u64,
    /// Records that stay deleted, because the restored retention deletes them too.
    pub expired: u64,
    /// Records that stay deleted, because a separate request deleted them.
    pub trimmed: u64,
    /// Records that are deleted permanently.
    pub lost: u64,
    /// Partitions in which compaction may have removed records.
    pub compacted_partitions: Vec<i32>,
    /// Partitions that lack records, and whose log start offset before the change was not recorded.
    pub unrecorded_partitions: Vec<i32>,
    /// Partitions whose leader did not respond. The undo can be repeated for them.
    pub unavailable_partitions: Vec<i32>,
}
