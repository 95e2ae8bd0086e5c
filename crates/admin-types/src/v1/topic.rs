//! Topics.

use std::collections::BTreeMap;

use chronik_acl::Operation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::effect::Effect;
use super::endpoint::{STALE, change_requests};
use super::partition::{PartitionState, PartitionView};
use super::{
    Access, AclRule, AuditAction, ChangedValue, Endpoint, EventKind, Hazard, HttpMethod, Resource, Scope,
};
use crate::decimal;

/// Creates a topic.
pub const CREATE_TOPIC: Endpoint<CreateTopicRequest, TopicAnswer, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/topics",
    Access::Operator,
    &[Resource::Topic(Scope::Body("topic"))],
    AuditAction::new("topic.create")
        .phrase("created")
        .event(EventKind::TopicCreated)
        .undo_alternative("use chronikctl topic delete"),
    r#"{"topic": "orders", "partitions": 6, "replication_factor": 3, "config": {"retention.ms": "3600000"}}"#,
)
.acl(AclRule::Handler)
.describe("topics", "Create a topic. 200 for a dry run.")
.statuses(&[200, 201]);
/// Changes a topic's partitions or settings.
pub const ALTER_TOPIC: Endpoint<AlterTopicRequest, TopicAnswer> = Endpoint::change(
    HttpMethod::Patch,
    "/admin/v1/topics/{topic}",
    Access::Operator,
    &[Resource::Topic(Scope::Path("topic")), Resource::Group(Scope::Any), Resource::Client(Scope::Any)],
    AuditAction::new("topic.alter").phrase("updated").event(EventKind::TopicAltered).undoable(),
    r#"{"partitions": 12, "config": {"retention.ms": "3600000", "retention.bytes": null}}"#,
)
.acl(AclRule::Handler)
.describe("topics", "Add partitions to a topic and change its settings, atomically.");
/// Deletes a topic.
pub const DELETE_TOPIC: Endpoint<DeleteTopicRequest, TopicAnswer> = Endpoint::change(
    HttpMethod::Delete,
    "/admin/v1/topics/{topic}",
    Access::Operator,
    &[Resource::Topic(Scope::Path("topic")), Resource::Group(Scope::Any), Resource::Client(Scope::Any)],
    AuditAction::new("topic.delete")
        .phrase("deleted")
        .event(EventKind::TopicDeleted)
        .hazard(Hazard::TopicDeletion)
        .undo_alternative("use chronikctl topic undelete"),
    r#"{"dry_run": true, "reason": "not needed any more"}"#,
)
.acl(AclRule::Handler)
.describe("topics", "Delete a topic.");
/// The deleted topics that can be restored.
pub const DELETED_TOPICS: Endpoint<(), DeletedTopics, 0> =
    Endpoint::read("/admin/v1/deleted-topics", Access::Read, &[Resource::Topic(Scope::Any)])
        .acl(AclRule::Handler)
        .describe("topics", "List deleted topics that can be restored.");
/// Brings a deleted topic back.
pub const UNDELETE_TOPIC: Endpoint<UndeleteTopicRequest, TopicAnswer> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/topics/{topic}/undelete",
    Access::Operator,
    &[Resource::Topic(Scope::Path("topic")), Resource::Topic(Scope::Body("new_name"))],
    AuditAction::new("topic.undelete")
        .phrase("undeleted")
        .event(EventKind::TopicCreated)
        .undo_alternative("use chronikctl topic delete, or chronikctl topic trim for records"),
    r#"{"new_name": "orders-as-they-were"}"#,
)
.acl(AclRule::Handler)
.describe("topics", "Restore a deleted topic.");
/// Lists topics.
pub const LIST_TOPICS: Endpoint<(), Topics, 0> =
    Endpoint::read("/admin/v1/topics", Access::Read, &[Resource::Topic(Scope::Any)])
        .acl(AclRule::Handler)
        .describe("topics", "List topics.")
        .query(&[STALE, ("internal", "true: include internal topics")]);
/// Lists the partition count, replication factor and overridden settings of all topics.
pub const TOPIC_CONFIGS: Endpoint<(), TopicConfigs, 0> =
    Endpoint::read("/admin/v1/topic-configs", Access::Read, &[Resource::Topic(Scope::Any)])
        .acl(AclRule::Handler)
        .describe(
            "topics",
            "List the partition count, replication factor and overridden settings of all topics.",
        )
        .query(&[STALE]);
/// Describes a topic.
pub const DESCRIBE_TOPIC: Endpoint<(), TopicDetail> =
    Endpoint::read("/admin/v1/topics/{topic}", Access::Read, &[Resource::Topic(Scope::Path("topic"))])
        .acl(AclRule::Topic(Operation::Describe))
        .describe("topics", "Describe a topic.")
        .query(&[STALE]);

pub(super) const ACTIONS: &[AuditAction] =
    &[CREATE_TOPIC.action(), ALTER_TOPIC.action(), DELETE_TOPIC.action(), UNDELETE_TOPIC.action()];

change_requests!(CreateTopicRequest, AlterTopicRequest, DeleteTopicRequest, UndeleteTopicRequest);

/// `GET /admin/v1/topics`. Query: `internal=true` shows internal topics too.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Topics {
    /// Sorted by name.
    pub topics: Vec<TopicView>,
    /// Nodes that did not respond in time; totals exclude the partitions that they lead.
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
    /// Whether it is an internal topic.
    #[serde(default)]
    pub internal: bool,
    /// The number of partitions.
    pub partitions: u64,
    /// Replicas of its first partition.
    pub replication_factor: u64,
    /// The worst state of its partitions.
    pub state: PartitionState,
    /// Partitions that are not `healthy` or `moving`.
    pub unhealthy_partitions: u64,
    /// Records in it: high watermarks minus log start offsets.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub records: i64,
    /// Whether `records` includes offsets that may have no record, because of compaction or transactions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_upper_bound: bool,
    /// Bytes of its record batches, each counted once.
    #[serde(deserialize_with = "decimal::deserialize")]
    pub bytes: u64,
    /// Records appended per second.
    pub records_per_second: f64,
    /// Bytes appended per second.
    pub bytes_per_second: f64,
    /// Partitions that no leader has reported; they are excluded from all totals.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_partitions: Vec<i32>,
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

/// `GET /admin/v1/topic-configs`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicConfigs {
    /// All topics except the internal ones, by name.
    pub topics: BTreeMap<String, TopicDefinition>,
    /// Whether this is a development node, which accepts any replication factor and keeps one replica.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_development: bool,
}

/// What is needed to create a topic again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicDefinition {
    /// The number of partitions.
    pub partitions: u64,
    /// The number of replicas that its first partition has, or will have after a move.
    pub replication_factor: u64,
    /// The settings that override a default.
    pub config: BTreeMap<String, String>,
}

/// A setting of a topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicConfigEntry {
    /// Its Kafka name.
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
    /// Validate the request without applying it.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `PATCH /admin/v1/topics/{topic}`. What is absent stays as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterTopicRequest {
    /// The new number of partitions; it cannot decrease.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,
    /// Settings to set; `null` resets one to its default.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub config: BTreeMap<String, Option<String>>,
    /// Validate the request and report its effect without applying it.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `DELETE /admin/v1/topics/{topic}`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteTopicRequest {
    /// Only report what would be deleted.
    #[serde(default)]
    pub dry_run: bool,
    /// Delete the topic permanently and free its disk space immediately; it cannot be undeleted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_good: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `POST /admin/v1/topics/{topic}/undelete`, where `{topic}` is the name that the topic had, or its id. With `records`, it is the name of
/// a topic that exists. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UndeleteTopicRequest {
    /// The name of the restored topic; defaults to the original name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_name: Option<String>,
    /// Restore the most recently deleted records of an existing topic.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub records: bool,
    /// Validate the request without applying it.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// `GET /admin/v1/deleted-topics`: the deleted topics that can be undeleted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeletedTopics {
    /// Most recently deleted first.
    pub topics: Vec<DeletedTopicView>,
}

/// A deleted topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeletedTopicView {
    /// The name that it had.
    pub topic: String,
    /// Its id.
    pub topic_id: String,
    /// The number of partitions.
    pub partitions: u64,
    /// When it was deleted, in ms since 1970.
    pub deleted_at_ms: i64,
    /// When it is permanently deleted, in ms since 1970; earlier if a disk runs low.
    pub kept_until_ms: i64,
}

/// The response to a change of a topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicAnswer {
    /// The topic.
    pub topic: String,
    /// How many partitions it has (or would have, or had).
    pub partitions: u64,
    /// A human-readable message.
    pub message: String,
    /// What has changed, or would; of a topic that was deleted, how many records it had.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<ChangedValue>,
    /// The effect of altering or deleting the topic. Reported only for a dry run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
}
