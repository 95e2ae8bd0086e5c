//! Changes to a running consumer group.

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{NAME, change_requests};
use super::{
    Access, AclRule, AuditAction, Endpoint, Hazard, HttpMethod, OffsetsReport, ResetOffsetsRequest, Resource,
    Scope,
};
use crate::decimal;

/// Returns what is paused of a group.
pub const GROUP_PAUSE: Endpoint<(), GroupPause> = Endpoint::read(
    "/admin/v1/groups/{group}/pause",
    Access::Read,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Group(Operation::Describe))
.describe("consumer groups", "Show which partitions of a consumer group are paused.")
.query(&[NAME]);
/// Pauses a group or some of its partitions.
pub const PAUSE_GROUP: Endpoint<PauseGroupRequest, GroupPause> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/pause",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any)],
    AuditAction::new("group.pause").phrase("paused").undo_alternative("use chronikctl group resume"),
    r#"{"topics": ["orders"], "partitions": [3], "reason": "the database is down"}"#,
)
.slow()
.acl(AclRule::Group(Operation::Read))
.describe(
    "consumer groups",
    "Take partitions away from the members of a group that uses the consumer protocol.",
)
.query(&[NAME]);
/// Resumes a group or some of its partitions.
pub const RESUME_GROUP: Endpoint<PauseGroupRequest, GroupPause> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/resume",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any)],
    AuditAction::new("group.resume").phrase("resumed").undo_alternative("use chronikctl group pause"),
    r#"{"topics": ["orders"], "partitions": [3], "reason": "the database is down"}"#,
)
.slow()
.acl(AclRule::Group(Operation::Read))
.describe("consumer groups", "Assign paused partitions to the members of their group again.")
.query(&[NAME]);
/// Moves a group past a record.
pub const SKIP_RECORDS: Endpoint<SkipRecordsRequest, OffsetsReport> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/skip",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Body("topic"))],
    AuditAction::new("group.skip")
        .phrase("records skipped")
        .hazard(Hazard::OffsetReset)
        .undo_alternative(RESET_AGAIN),
    r#"{"topic": "orders", "partition": 3, "through": 1200, "dry_run": true}"#,
)
.slow()
.acl(AclRule::Group(Operation::Read))
.describe(
    "consumer groups",
    "Move a group past a record. It may have members if it uses the consumer protocol.",
)
.query(&[NAME])
// A backlog of delayed and redelivered records can have many ranges.
.max_body(1 << 20);
/// Sets the offsets of a group that may have members.
pub const RESET_LIVE_OFFSETS: Endpoint<ResetOffsetsRequest, OffsetsReport> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/groups/{group}/reset-live-offsets",
    Access::Operator,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Body("topics"))],
    AuditAction::new("group.reset_live_offsets")
        .phrase("offsets changed")
        .hazard(Hazard::OffsetReset)
        .undo_alternative(RESET_AGAIN),
    r#"{"topics": ["orders"], "to": "earliest", "dry_run": true}"#,
)
.slow()
.acl(AclRule::Group(Operation::Read))
.describe(
    "consumer groups",
    "Set the committed offsets of a group. It may have members if it uses the consumer protocol.",
)
.query(&[NAME]);

pub(super) const ACTIONS: &[AuditAction] =
    &[PAUSE_GROUP.action(), RESUME_GROUP.action(), SKIP_RECORDS.action(), RESET_LIVE_OFFSETS.action()];

change_requests!(PauseGroupRequest, SkipRecordsRequest);

const RESET_AGAIN: &str = "use chronikctl group reset-offsets --live with the earlier offsets; \
     after a skip in a share group, use chronikctl group redeliver";

/// The state of a group that an operator has paused as a whole.
pub const PAUSED: &str = "Paused";
/// The state of a group of which an operator has paused some partitions.
pub const PARTLY_PAUSED: &str = "PartlyPaused";

/// `POST /admin/v1/groups/{group}/pause` and `/resume`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PauseGroupRequest {
    /// Only the partitions that these topics have now; absent: the whole group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<Vec<String>>,
    /// Only these partitions; `topics` must name exactly one topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<i32>>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// What is paused of a group: the response to `GET /admin/v1/groups/{group}/pause`, and to a [`PauseGroupRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupPause {
    /// The group.
    pub group: String,
    /// Whether the whole group is paused.
    pub all: bool,
    /// The partitions that are paused individually, such as `orders-3`.
    pub partitions: Vec<String>,
    /// The paused partitions that a member has not given up yet.
    pub still_held: Vec<String>,
}

/// `POST /admin/v1/groups/{group}/skip`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SkipRecordsRequest {
    /// The topic; absent, together with `partition`: the partition that the group is stuck on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// The partition of the topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<i32>,
    /// The offset of the first record to skip, in a share group; earlier records stay. Absent: the first unfinished
    /// record or, without `through`, the record that holds up the window.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<i64>,
    /// The offset of the last record to skip; absent: only the record that the group receives next. If that
    /// depends on an isolation level that is unknown, the request fails with `isolation_unknown`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub through: Option<i64>,
    /// The `ranges` of a dry run. A share group skips no record outside them, and another group fails with
    /// `offset_moved` if it has gone back since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ranges: Option<Vec<[i64; 2]>>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}
