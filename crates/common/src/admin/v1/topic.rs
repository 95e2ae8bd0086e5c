//! Topics.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::ChangedValue;
use super::effect::Effect;
use super::partition::{PartitionState, PartitionView};
use crate::admin::decimal;

/// `GET /admin/v1/topics`. Query: `internal=true` shows internal topics too.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Topics {
    /// By name.
    pub topics: Vec<TopicView>,
    /// Nodes that did not answer in time: sizes and rates of what they lead are missing in the sums.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// A topic in a list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct TopicView {
    /// Its name.
    pub topic: String,
    /// Its id.
    pub topic_id: String,
    /// Whether it is one of the cluster's own.
    #[serde(default)]
    pub internal: bool,
    /// How many partitions it has.
    pub partitions: u64,
    /// Replicas of its first partition.
    pub replication_factor: u64,
    /// The worst of its partitions.
    pub state: PartitionState,
    /// Partitions that are not `healthy` or `moving`.
    pub unhealthy_partitions: u64,
    /// Records in it: high watermarks minus log start offsets.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub records: i64,
    /// Bytes of its record batches, each counted once.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub bytes: u64,
    /// Records appended per second.
    pub records_per_second: f64,
    /// Bytes appended per second.
    pub bytes_per_second: f64,
}

/// `GET /admin/v1/topics/{topic}`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct TopicDetail {
    /// The same as in the list.
    #[serde(flatten)]
    pub summary: TopicView,
    /// Its settings, by name.
    pub config: Vec<TopicConfigEntry>,
    /// Its partitions, by number.
    pub partition_views: Vec<PartitionView>,
}

/// A setting of a topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicConfigEntry {
    /// Kafka's name of it.
    pub name: String,
    /// Its value.
    pub value: String,
    /// `topic` if it is set on the topic, else `default`.
    pub origin: String,
}

/// `POST /admin/v1/topics`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateTopicRequest {
    /// Its name.
    pub topic: String,
    /// How many partitions; absent: the node's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,
    /// How many replicas of each; absent: the node's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replication_factor: Option<i16>,
    /// Settings that differ from the defaults.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub config: BTreeMap<String, String>,
    /// Only tell whether it could be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Why, for the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `PATCH /admin/v1/topics/{topic}`. What is absent stays as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterTopicRequest {
    /// How many partitions it shall have; never fewer than it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,
    /// Settings to set; `null` resets one to its default.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub config: BTreeMap<String, Option<String>>,
    /// Only tell whether it could be done, and what it would do.
    #[serde(default)]
    pub dry_run: bool,
    /// Why, for the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `DELETE /admin/v1/topics/{topic}`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteTopicRequest {
    /// Only tell what would be deleted.
    #[serde(default)]
    pub dry_run: bool,
    /// Delete it so that it cannot be brought back, and free its disk space at once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_good: bool,
    /// Why, for the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `POST /admin/v1/topics/{topic}/undelete`, where `{topic}` is the name that the topic had, or its id. With `records`, it is the name of
/// a topic that exists. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UndeleteTopicRequest {
    /// The name that it gets; absent: the one that it had.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_name: Option<String>,
    /// Bring back the records that were deleted last from a topic that exists.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub records: bool,
    /// Only tell whether it could be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Why, for the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `GET /admin/v1/deleted-topics`: the deleted topics that can be brought back.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeletedTopics {
    /// The last one first.
    pub topics: Vec<DeletedTopicView>,
}

/// A deleted topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeletedTopicView {
    /// The name that it had.
    pub topic: String,
    /// Its id.
    pub topic_id: String,
    /// How many partitions it has.
    pub partitions: u64,
    /// When it was deleted, in ms since 1970.
    pub deleted_at_ms: i64,
    /// When it is deleted for good, in ms since 1970; earlier if a disk runs low.
    pub kept_until_ms: i64,
}

/// What came of a change of a topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicAnswer {
    /// The topic.
    pub topic: String,
    /// How many partitions it has (or would have, or had).
    pub partitions: u64,
    /// For people.
    pub message: String,
    /// What has changed, or would; of a topic that was deleted, how many records it had.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<ChangedValue>,
    /// What altering or deleting the topic would do. Only a dry run tells.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
}
