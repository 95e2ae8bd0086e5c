//! The archive in an object store, and what is restored from it.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{STALE, change_requests};
use super::{Access, AuditAction, Endpoint, HttpMethod, Resource, Scope};

/// The clusters in the object store.
pub const ARCHIVED_CLUSTERS: Endpoint<(), ArchivedClusters, 0> =
    Endpoint::read("/admin/v1/backup/clusters", Access::Read, &[Resource::Archive])
        .describe("partitions", "List the clusters in the object store.");
/// Reads back what the archive has of a partition, from an offset on, for a few seconds.
pub const VERIFY_BACKUP: Endpoint<(), LogVerification, 3> = Endpoint::read(
    "/admin/v1/backup/verify/{topic}/{partition}/{offset}",
    Access::Read,
    &[Resource::Topic(Scope::Path("topic")), Resource::Archive],
)
.describe(
    "partitions",
    "Verify a partition's archive by reading it back for a few seconds, starting at an offset.",
)
.query(&[STALE, ("partitions", "how many partitions may be verified, from this one on; default 1")]);
/// Reads back the cluster's archived settings and indexes, and the footers of its shared objects, for a few seconds.
pub const VERIFY_BACKUP_METADATA: Endpoint<(), MetadataVerification, 0> = Endpoint::read(
    "/admin/v1/backup/verify-metadata",
    Access::Read,
    &[Resource::Archive],
)
.describe(
    "partitions",
    "Verify the archived settings, indexes and footers of shared objects by reading them back for a few \
     seconds.",
)
.query(&[("after", "the field last of the previous response")]);
/// Resumes paused archiving.
pub const RESUME_ARCHIVING: Endpoint<TimelineRequest, ChangedTimeline, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/backup/resume",
    Access::Operator,
    &[Resource::Archive],
    AuditAction::new("backup.resume").phrase("resumed"),
    r#"{"dry_run": true}"#,
)
.slow()
.describe("partitions", "Resume paused archiving, after a move or in a clone.");
/// Lets retention and purges delete from a timeline that no cluster uses.
pub const ABANDON_TIMELINE: Endpoint<TimelineRequest, ChangedTimeline> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/backup/timelines/{timeline}/abandon",
    Access::Operator,
    &[Resource::Archive],
    AuditAction::new("backup.abandon").phrase("abandoned"),
    r#"{"dry_run": true}"#,
)
.slow()
.describe("partitions", "Let retention and purges delete from a timeline that no cluster uses.");
/// Lifts the fences that promoted standbys have left, so that the cluster accepts records again.
pub const LIFT_FENCE: Endpoint<TimelineRequest, ChangedTimeline, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/backup/unfence",
    Access::Operator,
    &[Resource::Everything],
    AuditAction::new("backup.unfence").phrase("lifted"),
    r#"{"dry_run": true}"#,
)
.slow()
.describe(
    "partitions",
    "Lift the fence that a promoted standby has left, so that the cluster accepts records again.",
);
/// Restores topics from the archive.
pub const RESTORE: Endpoint<RestoreRequest, RestoreResult, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/restore",
    Access::Operator,
    &[Resource::Everything],
    AuditAction::new("topic.restore"),
    r#"{"topic": "orders", "new_name": "orders-at-noon", "at_ms": 1800000000000, "dry_run": true}"#,
)
.slow()
.describe(
    "partitions",
    "Restore topics from the archive. Users and ACLs are restored only with the role admin, which follow \
     requires.",
);
/// Promotes a standby, so that it accepts records.
pub const PROMOTE: Endpoint<PromoteRequest, Promoted, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/promote",
    Access::Operator,
    &[Resource::Everything],
    AuditAction::new("cluster.promote"),
    r#"{"reason": "the other region is lost"}"#,
)
.slow()
.describe("partitions", "Promote a standby, so that it accepts records.")
.without_plan();
/// Reports how far the archive lags.
pub const BACKUP_STATUS: Endpoint<(), BackupStatus, 0> =
    Endpoint::read("/admin/v1/backup", Access::Read, &[Resource::Archive, Resource::Topic(Scope::Any)])
        .describe("partitions", "Backup status of the cluster.")
        .query(&[STALE]);

pub(super) const ACTIONS: &[AuditAction] = &[
    RESUME_ARCHIVING.action(),
    ABANDON_TIMELINE.action(),
    LIFT_FENCE.action(),
    RESTORE.action(),
    PROMOTE.action(),
];

change_requests!(TimelineRequest, RestoreRequest, PromoteRequest);

/// `GET /admin/v1/backup`: the cluster's backup status.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BackupStatus {
    /// Backup lag: the age of the oldest record that is not archived yet, in ms; 0 if all are. Absent if a
    /// node does not archive or does not respond, or while a new leader lists the archive.
    pub behind_ms: Option<i64>,
    /// Each node archives the partitions that it leads.
    pub nodes: Vec<NodeBackup>,
    /// What is being restored now; absent if nothing is.
    #[serde(default)]
    pub restoring: Option<RestoreProgress>,
    /// The cluster that this standby follows; absent if this is not a standby.
    #[serde(default)]
    pub following: Option<Following>,
    /// The topics with partitions that are being restored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restoring_topics: Vec<String>,
    /// The partitions whose restore has stopped at a gap in the archive.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stopped: Vec<StoppedRestore>,
    /// The partitions with tiered records that are missing from the store, such as `orders-3`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub incomplete: Vec<String>,
}

/// A partition that waits at a gap until the archive is repaired, or the operator accepts the loss.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StoppedRestore {
    /// The topic name.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The records that are missing or corrupt.
    pub cause: String,
    /// Their number. Later gaps are not known yet.
    pub missing: i64,
}

/// A standby and the cluster that it follows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Following {
    /// The id of the other cluster.
    pub cluster: String,
    /// Standby lag, in ms: everything that the other cluster had archived this long ago is here. Absent if a
    /// node does not know yet or does not respond.
    pub behind_ms: Option<i64>,
    /// Errors that prevent following, by node.
    pub trouble: Vec<String>,
}

/// The progress of partitions that are being restored from the archive.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoreProgress {
    /// How many partitions wait for records.
    pub partitions: u64,
    /// How many records they will have.
    pub records: i64,
    /// Records restored so far, in partitions with a known leader.
    pub restored: i64,
}

/// The archive as one node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeBackup {
    /// The node.
    pub node_id: i32,
    /// Where it archives, such as `s3 backups`; absent if it does not, or if it does not respond.
    pub store: Option<String>,
    /// The node's backup lag: the age of its oldest record that is not archived yet, in ms; 0 if all are.
    pub behind_ms: Option<i64>,
    /// The most recent error.
    pub trouble: Option<String>,
}

/// `GET /admin/v1/backup/clusters`: the clusters in the object store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ArchivedClusters {
    /// Sorted by id.
    pub clusters: Vec<ArchivedCluster>,
}

/// A cluster in the object store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ArchivedCluster {
    /// Its id, with a suffix in a later timeline.
    pub cluster: String,
    /// Whether it is the responding cluster.
    pub own: bool,
    /// Its latest number of topics.
    pub topics: u64,
    /// When archiving began, in ms since 1970; absent if unknown.
    pub first_ms: Option<i64>,
    /// When something was archived last, in ms since 1970.
    pub last_ms: Option<i64>,
}

/// `GET /admin/v1/backup/verify/{topic}/{partition}/{offset}`: what was read back of a partition from an offset on, and
/// how it compares with the live log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LogVerification {
    /// The number of intact records.
    pub records: i64,
    /// The size of their batches in bytes.
    pub bytes: u64,
    /// How many records are missing, although they had not been deleted. Those in differing objects count too.
    pub missing: i64,
    /// The corrupt objects.
    pub damaged: Vec<String>,
    /// The offset to continue from in the last partition that was read; absent at its end.
    pub next_offset: Option<i64>,
    /// The last partition that was read, unless that is the requested one. All missing records belong to the requested one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_partition: Option<i32>,
    /// How many of the intact records were found equal to the live log. Tiered and compacted ones cannot be compared.
    #[serde(default)]
    pub compared: i64,
    /// The objects that have other records than the live log.
    #[serde(default)]
    pub differing: Vec<String>,
    /// Why the live log could not be read; absent if it could.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comparison_error: Option<String>,
}

impl LogVerification {
    /// This result, for a verification that continues at `offset`.
    #[must_use]
    pub fn continued_at(self, offset: i64) -> Self {
        Self { next_offset: Some(offset), ..self }
    }

    /// Adds the findings of another step, but not its position.
    pub fn include(&mut self, step: Self) {
        self.records += step.records;
        self.bytes += step.bytes;
        self.missing += step.missing;
        self.compared += step.compared;
        self.damaged.extend(step.damaged);
        self.differing.extend(step.differing);
        self.comparison_error = self.comparison_error.take().or(step.comparison_error);
    }
}

/// `GET /admin/v1/backup/verify-metadata`: the result of reading back the archived settings, indexes and footers of shared objects.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MetadataVerification {
    /// Whether the archive has no settings, so that nothing can be restored.
    pub lacks_settings: bool,
    /// The corrupt objects.
    pub damaged: Vec<String>,
    /// The number of settings objects without a checksum, which versions up to 2.5 wrote. A flipped bit can go unnoticed there.
    #[serde(default)]
    pub without_checksum: u64,
    /// The value of `after` with which to continue; absent at the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<String>,
}

/// What a cluster is that runs on other hosts or directories than before, or has found another history in its archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum CopyRole {
    /// It has taken the place of the original, which never starts again.
    Moved,
    /// It is a second cluster, and the archive so far stays with the original.
    Clone,
}

/// The request to resume archiving, to abandon a timeline, or to lift its fences.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TimelineRequest {
    /// Only for resuming: what the cluster is. Required if it runs on other hosts or directories than before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<CopyRole>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`TimelineRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChangedTimeline {
    /// The timeline in which archiving continues, or the one that is abandoned.
    pub timeline: String,
    /// `false` if that was already so.
    pub changed: bool,
}

impl ChangedTimeline {
    /// A response with these fields.
    pub fn new(timeline: &str, changed: bool) -> Self {
        Self { timeline: timeline.to_owned(), changed }
    }
}

/// `POST /admin/v1/restore`: creates topics, which then get their records from the archive.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub struct RestoreRequest {
    /// The id of the cluster that archived them; absent: this one for a single topic, else the only other one in the store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// The topic; absent: all topics, and users, access control lists and quotas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// The name of the restored topic; defaults to the original name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_name: Option<String>,
    /// The point in time to restore to, in ms since 1970; defaults to the latest state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_ms: Option<i64>,
    /// Keep following the other cluster's archive as a standby, until promoted. Only for a restore of all
    /// topics to the latest state.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follow: bool,
    /// Restore although records are missing or corrupt in the archive. With `follow`, a standby skips its gaps.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_loss: bool,
    /// Restore topics although anonymous clients, or all users, can read them here but not at their source.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_exposure: bool,
    /// Only report what would be restored.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// What is being restored. Records arrive in the background; clients of a partition wait until it is
/// complete. A partition stops at corrupt records, which `GET /admin/v1/backup` then reports.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoreResult {
    /// The id of the cluster that archived it.
    pub cluster: String,
    /// The topics.
    pub topics: Vec<RestoredTopic>,
    /// The number of consumer groups whose committed offsets are restored.
    pub groups: u64,
    /// The number of restored users. This field, `acls` and `quotas` are 0 when a single topic is restored.
    pub users: u64,
    /// The number of restored ACL entries.
    pub acls: u64,
    /// The number of clients whose quotas are restored.
    pub quotas: u64,
    /// The gaps in the archive, the groups that do not get their offsets, and the transactions that are aborted or may be
    /// incomplete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// How the restored topics differ from the archived ones because this cluster is smaller.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Whether the restore waits for a request with `accept_loss`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_acceptance: bool,
}

impl RestoreResult {
    /// Whether nothing is left out, as far as the response shows.
    pub fn is_complete(&self) -> bool {
        self.warnings.is_empty() && self.topics.iter().all(|it| it.obstacle.is_none() && it.missing == 0)
    }
}

/// A topic that is restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoredTopic {
    /// The name of the restored topic.
    pub topic: String,
    /// The number of partitions.
    pub partitions: u64,
    /// The number of records to restore.
    pub records: i64,
    /// The number of records in gaps of the archive. Corrupt ones count in a dry run, and with `accept_loss`.
    pub missing: i64,
    /// Why it is not restored; absent if it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
}

/// `POST /admin/v1/promote`: promotes a standby so that it accepts writes. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub struct PromoteRequest {
    /// Skip the final read of the archive; use when the object store is also lost.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_archive: bool,
    /// Promote at once, even if the primary has written to the archive in the last 45 s.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub force: bool,
    /// Skip the records that are missing or corrupt in the archive. Otherwise they cause the problem `archive_incomplete`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_loss: bool,
    /// Validate the request without applying it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A standby that was promoted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Promoted {
    /// The id of the cluster that it followed.
    pub cluster: String,
    /// How many consumer groups have offsets from there.
    pub groups: u64,
    /// The number of partitions that do not accept writes yet.
    pub waiting: u64,
    /// What could not catch up completely, and why.
    pub obstacles: Vec<String>,
    /// Whether a fence is in the store that the primary reads. The primary rejects records once it has read it.
    #[serde(default)]
    pub fenced: bool,
    /// Why no fence may reach the primary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fence_error: Option<String>,
    /// Whether the primary may have been running. It may then have acknowledged records that this cluster lacks.
    #[serde(default)]
    pub primary_was_active: bool,
}
