//! Consumer groups.

use std::collections::BTreeMap;

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use super::endpoint::{NAME, change_requests};
use super::{
    Access, AclRule, AuditAction, Diagnosis, Endpoint, Hazard, HttpMethod, IsolationLevel, Resource, Scope,
    ShareDetail, StreamsDetail,
};
use crate::decimal;

/// Lists consumer groups, share groups and Streams groups.
pub const LIST_GROUPS: Endpoint<(), GroupList, 0> = Endpoint::read(
    "/admin/v1/groups",
    Access::Read,
    &[Resource::Group(Scope::Any), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Handler)
.describe("consumer groups", "List consumer groups, share groups and Streams groups with their lag.");
/// Describes a consumer group, a share group or a Streams group.
pub const DESCRIBE_GROUP: Endpoint<(), GroupInfo> = Endpoint::read(
    "/admin/v1/groups/{group}",
    Access::Read,
    &[Resource::Group(Scope::Path("group")), Resource::Topic(Scope::Any), Resource::Client(Scope::Any)],
)
.acl(AclRule::Group(Operation::Describe))
.describe("consumer groups", "Describe a consumer group, a share group or a Streams group.")
.query(&[NAME]);
/// Deletes a group without members, and its offsets.
pub const DELETE_GROUP: Endpoint<DeleteGroupRequest, GroupAnswer> = Endpoint::change(
    HttpMethod::Delete,
    "/admin/v1/groups/{group}",
    Access::Operator,
    &[Resource::Group(Scope::Path("group"))],
    AuditAction::new("group.delete").phrase("deleted").hazard(Hazard::OffsetDeletion).undoable(),
    r#"{"dry_run": true, "reason": "not needed any more"}"#,
)
.acl(AclRule::Group(Operation::Delete))
.describe("consumer groups", "Delete a consumer group that has no members.")
.query(&[NAME]);

pub(super) const ACTIONS: &[AuditAction] = &[DELETE_GROUP.action()];

change_requests!(DeleteGroupRequest);

/// `GET /admin/v1/groups`: the groups of all coordinators.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupList {
    /// Sorted by name.
    pub groups: Vec<GroupSummary>,
    /// Nodes that did not respond in time: the groups that they coordinate are missing.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
    /// The names of those that are share groups, sorted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub share_groups: Vec<String>,
    /// The names of the Streams groups, sorted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub streams_groups: Vec<String>,
}

/// A consumer group in a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupSummary {
    /// Its name.
    pub group: String,
    /// Kafka's name of its state, such as `Stable`.
    pub state: String,
    /// Its coordinator.
    pub coordinator: i32,
    /// The number of members.
    pub members: u64,
    /// Topics of which it has committed offsets, by name.
    #[serde(default)]
    pub topics: Vec<String>,
    /// Total lag in records, over all partitions with a committed offset; absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub lag: Option<i64>,
    /// The largest lag of a single partition.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub max_lag: Option<i64>,
    /// The timestamp of the oldest unread record, in milliseconds since 1970; absent if there is no lag or it
    /// was not reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_unread_ms: Option<i64>,
    /// A partition, such as `orders-3`, that has unread records and whose committed offset has not advanced
    /// for a minute, unless its consumer keeps fetching. If there are several, the one with the oldest unread
    /// records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stuck_on: Option<String>,
}

/// `GET /admin/v1/groups/{group}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupInfo {
    /// The same as in the list.
    #[serde(flatten)]
    pub summary: GroupSummary,
    /// The assignment protocol that the members agreed on.
    #[serde(default)]
    pub protocol: String,
    /// Its members.
    pub members_detail: Vec<GroupMember>,
    /// Its partitions, by topic and number: those with a committed offset.
    pub partitions: Vec<GroupPartition>,
    /// Present for a share group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share: Option<ShareDetail>,
    /// Present for a Streams group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub streams: Option<StreamsDetail>,
    /// The first record of each window of a share group that has passed waiting records, by partition, such as `jobs-3`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub window_starts: BTreeMap<String, i64>,
    /// The problems of its consumers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diagnoses: Vec<Diagnosis>,
    /// Behaviour of its consumers that is normal for some applications and a fault in others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub observations: Vec<Diagnosis>,
    /// The number of further partitions with offsets, whose topics a bound caller may not describe.
    #[serde(default)]
    pub hidden_partitions: u64,
    /// Its isolation level; present only if that is known and makes a difference to the lag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub isolation_level: Option<IsolationLevel>,
}

impl GroupInfo {
    /// Describes a group without its members and partitions.
    pub fn new(summary: GroupSummary) -> Self {
        Self {
            summary,
            protocol: String::new(),
            members_detail: Vec::new(),
            partitions: Vec::new(),
            share: None,
            streams: None,
            window_starts: BTreeMap::new(),
            diagnoses: Vec::new(),
            observations: Vec::new(),
            hidden_partitions: 0,
            isolation_level: None,
        }
    }

    /// Returns the first record of a share group's window in a partition, if that is not at the start offset.
    pub fn window_start(&self, topic: &str, partition: i32) -> Option<i64> {
        self.window_starts.get(&format!("{topic}-{partition}")).copied()
    }
}

/// A member of a consumer group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupMember {
    /// Generated by the coordinator.
    pub member_id: String,
    /// `group.instance.id`, if it is static.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance_id: Option<String>,
    /// `client.id`.
    pub client_id: String,
    /// Where it connects from.
    pub host: String,
    /// Its assigned partitions, as `topic-partition`.
    #[serde(default)]
    pub assignment: Vec<String>,
}

/// A group's position in one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupPartition {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// The committed offset.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub committed: i64,
    /// The offset up to which the group may read; absent while the partition has no responding leader.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub high_watermark: Option<i64>,
    /// The records that the group receives from `committed` on. Transaction markers and compacted offsets do not count.
    /// Aborted records count only if the group is known to use `read_uncommitted`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub lag: Option<i64>,
    /// Whether `lag` includes offsets that may have no record, because a leader has not read them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_upper_bound: bool,
    /// The aborted records after `committed` that `lag` omits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aborted: Option<i64>,
    /// The records that wait for an open transaction with `read_committed`. `lag` omits them if a consumer group is known to
    /// use that level.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held: Option<i64>,
    /// The timestamp of the first unread record, in milliseconds since 1970; absent if there is no lag or the
    /// leader did not report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_unread_ms: Option<i64>,
    /// Since when it has been at the committed offset, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub committed_since_ms: Option<i64>,
    /// Unread records that retention will delete soon.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expiring: Option<ExpiringRecords>,
    /// The member that reads it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member_id: Option<String>,
}

/// Unread records that time-based retention will delete within a quarter of `retention.ms`, or a day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ExpiringRecords {
    /// The number of records.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub records: i64,
    /// When the first of them will be deleted, in milliseconds since 1970.
    pub at_ms: i64,
}

/// `POST /admin/v1/groups/{group}/reset-offsets`. The group must have no members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ResetOffsetsRequest {
    /// Only these topics; absent: all of which it has offsets. Required to create a group that does not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<Vec<String>>,
    /// Only these partitions of the one topic named.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Vec<i32>>,
    /// The target position.
    pub to: ResetTo,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Where offsets are reset to. Results are clamped to what the log holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResetTo {
    /// The log start offset.
    Earliest,
    /// The high watermark.
    Latest,
    /// This offset.
    Offset(#[serde(deserialize_with = "decimal::deserialize", serialize_with = "decimal::as_text")] i64),
    /// This many records forward (or back, if negative).
    ShiftBy(#[serde(deserialize_with = "decimal::deserialize", serialize_with = "decimal::as_text")] i64),
    /// The first record at or after this time, in milliseconds since 1970; the high watermark if there is none.
    TimestampMs(#[serde(deserialize_with = "decimal::deserialize", serialize_with = "decimal::as_text")] i64),
}

// Written by hand, because the derive cannot give the values of the variants a type of their own.
impl PartialSchema for ResetTo {
    fn schema() -> RefOr<Schema> {
        let named = ObjectBuilder::new().schema_type(Type::String).enum_values(Some(["earliest", "latest"]));
        let counted = ["offset", "shift_by", "timestamp_ms"].map(|name| {
            let number = ObjectBuilder::new().schema_type(Type::Integer);
            ObjectBuilder::new().schema_type(Type::Object).property(name, number).required(name)
        });
        let all = OneOfBuilder::new().description(Some(
            "Where offsets are reset to; results are clamped to what the log holds. timestamp_ms is in milliseconds \
             since 1970.",
        ));
        counted.into_iter().fold(all.item(named), OneOfBuilder::item).into()
    }
}

impl ToSchema for ResetTo {}

/// `DELETE /admin/v1/groups/{group}`. The group must have no members. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteGroupRequest {
    /// Validate the request without applying it.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A committed offset that changes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OffsetChange {
    /// The topic.
    pub topic: String,
    /// The partition's number.
    pub partition: i32,
    /// What was committed, if anything was.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub from: Option<i64>,
    /// What is committed now.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub to: i64,
    /// Unread records that the group skips; 0 if it moves backwards or had no committed offset.
    #[serde(default, deserialize_with = "decimal::deserialize")]
    pub skipped: i64,
    /// Whether `skipped` includes offsets that may have no record, because a leader has not read them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_upper_bound: bool,
    /// The aborted records that `skipped` omits, because the group's isolation level is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub aborted: Option<i64>,
    /// The requested offset, if it is out of range; `to` is then the log's start or end.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "decimal::deserialize")]
    pub out_of_range: Option<i64>,
}

/// The response to `DELETE /admin/v1/groups/{group}`, whose body is a
/// [`DeleteTopicRequest`](super::DeleteTopicRequest).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupAnswer {
    /// The group.
    pub group: String,
    /// A human-readable message.
    pub message: String,
}
