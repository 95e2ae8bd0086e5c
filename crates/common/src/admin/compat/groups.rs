//! Superseded types for groups and their offsets.

use std::ops::Deref;

use chronik_admin_types::v1::{
    GroupMember, GroupPartition, GroupSummary, OffsetChange, PartitionRedelivery, ShareDetail,
    SkipRecordsRequest, StreamsDetail,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `GET /admin/v1/groups`: groups of all types.
///
/// Superseded by `GroupList`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TypedGroupListing {
    /// All groups, and the names of the share groups.
    #[serde(flatten)]
    pub listing: GroupListing,
    /// The names of the Streams groups, sorted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub streams_groups: Vec<String>,
}

/// `GET /admin/v1/groups`: the groups of all coordinators.
///
/// Superseded by `GroupList`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Groups {
    /// Sorted by name.
    pub groups: Vec<GroupSummary>,
    /// Nodes that did not respond in time: the groups that they coordinate are missing.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// `GET /admin/v1/groups`: consumer groups and share groups.
///
/// Superseded by `GroupList`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupListing {
    /// All groups.
    #[serde(flatten)]
    pub all: Groups,
    /// The names of those that are share groups, sorted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub share_groups: Vec<String>,
}

/// `GET /admin/v1/groups/{group}`: a group of any type. A member of a Streams group is assigned the input partitions of
/// its active tasks.
///
/// Superseded by `GroupInfo`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupWithTasks {
    /// Its members and partitions.
    #[serde(flatten)]
    pub description: GroupDescription,
    /// Present for a Streams group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub streams: Option<StreamsDetail>,
}

impl Deref for GroupWithTasks {
    type Target = GroupDescription;

    fn deref(&self) -> &GroupDescription {
        &self.description
    }
}

/// `GET /admin/v1/groups/{group}`.
///
/// Superseded by `GroupInfo`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupDetail {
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
}

/// `GET /admin/v1/groups/{group}`. In the partitions of a share group, `committed` is the start offset (-1 if the
/// leader did not respond), `lag` counts the unfinished records, and `member_id` holds the oldest of them.
///
/// Superseded by `GroupInfo`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupDescription {
    /// What all groups have.
    #[serde(flatten)]
    pub detail: GroupDetail,
    /// Present for a share group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share: Option<ShareDetail>,
}

impl Deref for GroupDescription {
    type Target = GroupDetail;

    fn deref(&self) -> &GroupDetail {
        &self.detail
    }
}

/// The response to a [`CopyOffsetsRequest`].
///
/// Superseded by `OffsetsReport`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CopiedOffsets {
    /// The new offsets.
    #[serde(flatten)]
    pub result: OffsetsAnswer,
    /// The records after these offsets that the source, a share group, has finished. The target gets them again.
    #[serde(default)]
    pub repeated: u64,
}

/// The response to a request that resets or copies offsets.
///
/// Superseded by `OffsetsReport`.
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

/// The response to a [`ResetOffsetsRequest`].
///
/// Superseded by `OffsetsReport`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ResetOffsetsAnswer {
    /// The group.
    pub group: String,
    /// What changed; for a dry run, what would.
    pub changes: Vec<OffsetChange>,
}

/// `POST /admin/v1/groups/{group}/skip`.
///
/// Superseded by `SkipRecordsRequest`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(from = "SkipRecordsRequest")]
pub struct SkipRequest {
    /// The topic; absent, together with `partition`: the partition that the group is stuck on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// The partition of the topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<i32>,
    /// The offset of the last record to skip; absent: only one record is skipped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub through: Option<i64>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl From<SkipRecordsRequest> for SkipRequest {
    fn from(request: SkipRecordsRequest) -> Self {
        let SkipRecordsRequest { topic, partition, through, dry_run, reason, .. } = request;
        Self { topic, partition, through, dry_run, reason }
    }
}

/// A [`Redelivery`] with the number of records that it may lack.
///
/// Superseded by `RedeliveryResult`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RedeliveryReport {
    /// The result for the listed records.
    #[serde(flatten)]
    pub redelivery: Redelivery,
    /// The discarded records that newer ones have displaced from the lists, and that the filter may select.
    #[serde(default)]
    pub unlisted: u64,
}

/// The response to a [`RedeliverRequest`].
///
/// Superseded by `RedeliveryResult`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Redelivery {
    /// The group.
    pub group: String,
    /// The partitions that have selected records.
    pub partitions: Vec<PartitionRedelivery>,
    /// The partitions whose leader did not confirm the request, such as `jobs-3`. It may have taken effect.
    pub unconfirmed: Vec<String>,
}
