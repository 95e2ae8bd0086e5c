//! Cluster links, which copy topics from another Kafka-compatible cluster.
//!
//! Must never: return the credentials of a source, or show them with `Debug`.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AuditAction, Endpoint, HttpMethod, LinkProgress, Resource, Scope};

/// Lists cluster links with their lag.
pub const LIST_LINKS: Endpoint<(), Links, 0> = Endpoint::read(
    "/admin/v1/links",
    Access::Read,
    &[Resource::Link(Scope::Any), Resource::Topic(Scope::Any)],
)
.describe("links", "List cluster links with their lag.");
/// Creates a link that copies topics from another cluster.
pub const CREATE_LINK: Endpoint<NewLinkRequest, LinkAnswer, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/links",
    Access::AuditedAdmin,
    &[Resource::Link(Scope::Body("name")), Resource::Everything],
    AuditAction::new("link.create").phrase("created"),
    r#"{"name": "old", "connection": {"bootstrap": ["old-kafka:9092"]}, "topics": ["orders*"]}"#,
)
.slow()
.describe("links", "Create a link that copies topics from another cluster. Requires the role admin.");
/// Describes a link.
pub const DESCRIBE_LINK: Endpoint<(), LinkInfo> = Endpoint::read(
    "/admin/v1/links/{link}",
    Access::Read,
    &[Resource::Link(Scope::Path("link")), Resource::Everything],
)
.describe(
    "links",
    "Describe a link: its topics, their lag, and what is not copied. Only the role admin sees ACLs and \
     users.",
);
/// Changes a link's connection, patterns or rate.
pub const ALTER_LINK: Endpoint<UpdateLinkRequest, LinkAnswer> = Endpoint::change(
    HttpMethod::Patch,
    "/admin/v1/links/{link}",
    Access::AuditedAdmin,
    &[Resource::Link(Scope::Path("link")), Resource::Everything],
    AuditAction::new("link.alter").phrase("updated"),
    r#"{"rate": 52428800}"#,
)
.slow()
.describe("links", "Change a link's connection, patterns or rate. Requires the role admin.");
/// Deletes a link.
pub const DELETE_LINK: Endpoint<ChangeLinkRequest, LinkAnswer> = Endpoint::change(
    HttpMethod::Delete,
    "/admin/v1/links/{link}",
    Access::Operator,
    &[Resource::Link(Scope::Path("link")), Resource::Topic(Scope::Any)],
    AuditAction::new("link.delete").phrase("deleted"),
    r#"{"reason": "maintenance at the source"}"#,
)
.slow()
.describe("links", "Delete a link. Its topics stay read-only until they are promoted or deleted.");
/// Stops reading from a link's source.
pub const PAUSE_LINK: Endpoint<ChangeLinkRequest, LinkAnswer> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/links/{link}/pause",
    Access::Operator,
    &[Resource::Link(Scope::Path("link")), Resource::Topic(Scope::Any)],
    AuditAction::new("link.pause"),
    r#"{"reason": "maintenance at the source"}"#,
)
.slow()
.describe("links", "Stop reading from a link's source.");
/// Resumes a link.
pub const RESUME_LINK: Endpoint<ChangeLinkRequest, LinkAnswer> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/links/{link}/resume",
    Access::Operator,
    &[Resource::Link(Scope::Path("link")), Resource::Topic(Scope::Any)],
    AuditAction::new("link.resume"),
    r#"{"reason": "maintenance at the source"}"#,
)
.slow()
.describe("links", "Resume a link, and try its stopped partitions again.");

pub(super) const ACTIONS: &[AuditAction] = &[
    CREATE_LINK.action(),
    ALTER_LINK.action(),
    DELETE_LINK.action(),
    PAUSE_LINK.action(),
    RESUME_LINK.action(),
];

change_requests!(NewLinkRequest, UpdateLinkRequest, ChangeLinkRequest);

/// How the nodes connect to the source.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkConnection {
    /// Brokers of the source, as `host:port`.
    pub bootstrap: Vec<String>,
    /// Absent: without encryption.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<LinkTls>,
    /// Absent: without SASL.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sasl: Option<LinkSasl>,
}

impl fmt::Debug for LinkConnection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LinkConnection").field("bootstrap", &self.bootstrap).finish_non_exhaustive()
    }
}

/// TLS to the source. Certificates and the key are in PEM format.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkTls {
    /// The CAs to trust; absent: those of the nodes' systems.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The client certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
    /// Its private key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

/// SASL credentials for the source.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkSasl {
    /// `SCRAM-SHA-512`, `SCRAM-SHA-256` or `PLAIN`.
    pub mechanism: String,
    /// The user.
    pub user: String,
    /// The password.
    pub password: String,
}

/// `POST /admin/v1/links`. In patterns, `*` stands for any text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent flags")]
pub struct NewLinkRequest {
    /// The link's name.
    pub name: String,
    /// How to connect to the source.
    pub connection: LinkConnection,
    /// Patterns of the topics to copy; absent: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<Vec<String>>,
    /// Patterns of topics to leave out.
    #[serde(default)]
    pub exclude: Vec<String>,
    /// Patterns of the consumer groups whose offsets are copied; absent: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<String>>,
    /// Copy no ACLs.
    #[serde(default)]
    pub without_acls: bool,
    /// Copy no quotas.
    #[serde(default)]
    pub without_quotas: bool,
    /// The replication factor of the copies; absent: the cluster's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replication_factor: Option<i16>,
    /// The most bytes per second that the cluster fetches; absent or 0: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<u64>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The entry of the nodes' `link_credentials_file` that secures `connection`, instead of `tls` and `sasl`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credentials: Option<String>,
    /// For principals of the source, those that get their ACLs and quotas here. Replaces the whole mapping.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principals: Option<BTreeMap<String, String>>,
    /// Tiers the copies that are not compacted, and keeps this many bytes of each partition on the disks. 0 ends
    /// their tiering.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local_retention_bytes: Option<u64>,
    /// Copy topics although anonymous clients, or all users, can read them here but not at their source.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_exposure: bool,
}

/// `PATCH /admin/v1/links/{link}`. What is absent stays as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UpdateLinkRequest {
    /// Replaces the addresses and all credentials.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<LinkConnection>,
    /// Patterns of the topics to copy. Topics that are linked already stay linked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<Vec<String>>,
    /// Patterns of topics to leave out. Those that are linked already are no longer copied, and stay read-only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exclude: Option<Vec<String>>,
    /// Patterns of the consumer groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<String>>,
    /// The most bytes per second that the cluster fetches; 0: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<u64>,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The entry of the nodes' `link_credentials_file` that secures `connection`, instead of `tls` and `sasl`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credentials: Option<String>,
    /// For principals of the source, those that get their ACLs and quotas here. Replaces the whole mapping.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principals: Option<BTreeMap<String, String>>,
    /// Tiers the copies that are not compacted, and keeps this many bytes of each partition on the disks. 0 ends
    /// their tiering.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local_retention_bytes: Option<u64>,
    /// Copy topics although anonymous clients, or all users, can read them here but not at their source.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_exposure: bool,
}

/// Pauses, resumes or deletes a link.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeLinkRequest {
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a change of a link.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkAnswer {
    /// The link after the change; after a deletion, as it was.
    pub link: LinkView,
    /// The topics that it copies, or is about to.
    pub topics: Vec<String>,
    /// Selected topics that it cannot copy.
    pub not_copied: Vec<NotCopied>,
    /// Whether this was a dry run.
    pub dry_run: bool,
}

/// `GET /admin/v1/links`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Links {
    /// In the order of their names.
    pub links: Vec<LinkView>,
    /// Topics that are still read-only although their link was deleted.
    pub unlinked_topics: Vec<String>,
    /// Nodes that did not respond.
    pub missing_nodes: Vec<i32>,
}

/// A link.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkView {
    /// Its name.
    pub name: String,
    /// Brokers of the source.
    pub bootstrap: Vec<String>,
    /// `PLAINTEXT`, `SSL`, `SASL_PLAINTEXT` or `SASL_SSL`.
    pub security_protocol: String,
    /// The id of the source cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_cluster_id: Option<String>,
    /// Whether it is paused.
    pub paused: bool,
    /// Patterns of the topics to copy.
    pub topic_patterns: Vec<String>,
    /// Patterns of topics to leave out.
    pub exclude_patterns: Vec<String>,
    /// Patterns of the consumer groups.
    pub group_patterns: Vec<String>,
    /// The most bytes per second that the cluster fetches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<u64>,
    /// How many topics it copies.
    pub topics: u64,
    /// How many of its topics have been promoted.
    pub promoted_topics: u64,
    /// Offsets that the source has and this cluster lacks; absent if a partition's lag is unknown. While a partition is
    /// not being copied, its lag is a lower bound, and unknown instead of 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_records: Option<i64>,
    /// Everything that the source had this many milliseconds ago is here; absent if that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_ms: Option<i64>,
    /// The number of partitions with a problem, plus the link's own errors.
    pub problems: u64,
}

/// `GET /admin/v1/links/{link}`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkInfo {
    /// The link.
    pub link: LinkView,
    /// Its topics, in the order of their names.
    pub topics: Vec<LinkedTopicView>,
    /// How many consumer groups got their offsets in the last round.
    pub groups: u64,
    /// Whether `groups` is 0 only because no round has been reported, or the last one could not count them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unknown_groups: bool,
    /// What went wrong in the last round of copying topics, offsets, ACLs and quotas.
    pub errors: Vec<String>,
    /// What the source has and the link does not copy; at most 1,000 entries.
    pub not_copied: Vec<NotCopied>,
    /// Nodes that did not respond.
    pub missing_nodes: Vec<i32>,
    /// For principals of the source, those that get their ACLs and quotas here. Only the role admin sees them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub principals: BTreeMap<String, String>,
}

/// How far a topic has come.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum LinkedTopicState {
    /// It is read-only, and gets the source's records.
    #[default]
    Copying,
    /// It is read-only, and at least one partition is no longer copied.
    Stopped,
    /// It accepts writes once all its partitions have a leader.
    Promoting,
    /// It accepts writes.
    Promoted,
}

/// A topic of a link.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkedTopicView {
    /// Its name.
    pub topic: String,
    /// How far it has come.
    pub state: LinkedTopicState,
    /// The sum over its partitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_records: Option<i64>,
    /// The greatest of its partitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_ms: Option<i64>,
    /// Its partitions.
    pub partitions: Vec<LinkedPartition>,
}

/// A partition of a linked topic.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkedPartition {
    /// Its number.
    pub partition: i32,
    /// The offset up to which it is copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end_offset: Option<i64>,
    /// The source's high watermark when it was last seen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_end_offset: Option<i64>,
    /// Everything that the source had this many milliseconds ago is here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag_ms: Option<i64>,
    /// What is wrong with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// Something of the source that a link does not copy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NotCopied {
    /// What it is, such as `topic orders` or `user alice`.
    pub object: String,
    /// Why it is not copied.
    pub reason: String,
}

/// `POST /admin/v1/link-promotions`. All topics are promoted, or none. A repeated request waits for the first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PromoteLinkedRequest {
    /// The topics.
    #[serde(default)]
    pub topics: Vec<String>,
    /// Also all topics of this link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link: Option<String>,
    /// For how long the source must have had no writes, in milliseconds; default 500, at most 10,000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle_ms: Option<u64>,
    /// Promote in spite of blockers, as after the loss of the source.
    #[serde(default)]
    pub force: bool,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`PromoteLinkedRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PromotionReport {
    /// The topics.
    pub topics: Vec<String>,
    /// Whether the promotion was made. It is not after a dry run, or with blockers unless it was forced.
    pub promoted: bool,
    /// What prevents the promotion; with `force`, what may be missing.
    pub blockers: Vec<String>,
    /// What the operator should know besides.
    pub warnings: Vec<String>,
    /// How many consumer groups got their offsets.
    pub groups: u64,
    /// Promoted topics that accept writes only once all their partitions have a leader.
    pub waiting: Vec<String>,
    /// Present while there is no outcome yet, and only if the request has the parameter `run`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<LinkProgress>,
}

/// `POST /admin/v1/topics/{topic}/verify-link`. It compares for a few seconds; repeat it until `done` is true.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct VerifyLinkRequest {
    /// The partition.
    pub partition: i32,
    /// `run` of the previous response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
}

/// The comparison of a partition with its source, so far.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkVerification {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// Names this comparison in the next request.
    pub run: String,
    /// Whether the comparison is complete.
    pub done: bool,
    /// The first offset that both sides have.
    pub from_offset: i64,
    /// The offset up to which they have been compared.
    pub to_offset: i64,
    /// The number of records that are the same on both sides.
    pub records: u64,
    /// The number of records that compaction has removed on one side.
    pub compacted_records: u64,
    /// Records that only one side has, and that were too many to search for their successors.
    pub unchecked_records: u64,
    /// Offsets after `to_offset` that the source's log had at the beginning: not copied, or after an open transaction.
    pub not_yet_copied: i64,
    /// The checksum of this cluster's records, without those that the source has compacted.
    pub checksum: String,
    /// The checksum of the source's records, without those that this cluster has compacted.
    pub source_checksum: String,
    /// The first 100 ranges that differ.
    pub differences: Vec<DifferingRange>,
    /// The number of records in all ranges that differ.
    pub differing_records: u64,
}

/// Offsets at which a partition differs from its source.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DifferingRange {
    /// The first of them.
    pub first_offset: i64,
    /// The last of them.
    pub last_offset: i64,
    /// `changed`, `missing` (only the source has the records) or `extra` (only this cluster has them).
    pub kind: String,
}
