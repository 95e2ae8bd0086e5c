//! Deleting the oldest records of a topic.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AclRule, AuditAction, Effect, Endpoint, Hazard, HttpMethod, Resource, Scope};

/// Deletes the oldest records of a topic.
pub const TRIM_TOPIC: Endpoint<TrimTopicRequest, TrimTopicAnswer> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/topics/{topic}/trim",
    Access::Operator,
    &[Resource::Topic(Scope::Path("topic")), Resource::Group(Scope::Any), Resource::Client(Scope::Any)],
    AuditAction::new("records.delete")
        .phrase("records deleted")
        .hazard(Hazard::RecordDeletion)
        .undo_alternative("use chronikctl topic undelete --records"),
    r#"{"partitions": [0], "before_offset": 1200, "dry_run": true}"#,
)
.slow()
.acl(AclRule::Topic(Operation::Delete))
.describe("topics", "Delete the records before an offset or a time. Check each partition for an error.");

pub(super) const ACTIONS: &[AuditAction] = &[TRIM_TOPIC.action()];

change_requests!(TrimTopicRequest);

/// `POST /admin/v1/topics/{topic}/trim`. Exactly one of `before_offset` and `before_timestamp_ms` is required.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TrimTopicRequest {
    /// Only these partitions; absent: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<i32>>,
    /// The first offset to keep in each partition. It must not exceed the high watermark.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before_offset: Option<i64>,
    /// Keep each partition from its first record at or after this time, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before_timestamp_ms: Option<i64>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`TrimTopicRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrimTopicAnswer {
    /// The topic.
    pub topic: String,
    /// Whether this was a dry run.
    pub dry_run: bool,
    /// The number of deleted offsets, including those of transaction markers and compacted records.
    pub records: i64,
    /// The selected partitions.
    pub partitions: Vec<TrimmedPartition>,
    /// Whether the records stay on disk for a while, so that they can be undeleted.
    pub can_undelete: bool,
    /// For a dry run: the size of the records, the groups that have not read them, and the topic's clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
}

/// A partition whose log start offset moves.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrimmedPartition {
    /// The partition's number.
    pub partition: i32,
    /// The log start offset before.
    pub from: i64,
    /// The log start offset afterwards; with an error, the one that was requested.
    pub to: i64,
    /// Why the deletion in this partition failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}
