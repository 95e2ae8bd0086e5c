//! Superseded types for cluster links.

use std::borrow::Cow;
use std::collections::BTreeMap;

use chronik_admin_types::v1::{LinkConnection, LinkProgress, LinkView, LinkedTopicView, NotCopied};
use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

/// A [`LinkDetail`] with its further fields.
///
/// Superseded by `LinkInfo`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LinkDescription {
    /// The link and its topics.
    #[serde(flatten)]
    pub detail: LinkDetail,
    /// For principals of the source, those that get their ACLs and quotas here. Only the role admin sees them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub principals: BTreeMap<String, String>,
}

/// `GET /admin/v1/links/{link}`.
///
/// Superseded by `LinkInfo`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkDetail {
    /// The link.
    pub link: LinkView,
    /// Its topics, in the order of their names.
    pub topics: Vec<LinkedTopicView>,
    /// How many consumer groups got their offsets in the last round.
    pub groups: u64,
    /// What went wrong in the last round of copying topics, offsets, ACLs and quotas.
    pub errors: Vec<String>,
    /// What the source has and the link does not copy; at most 1,000 entries.
    pub not_copied: Vec<NotCopied>,
    /// Nodes that did not respond.
    pub missing_nodes: Vec<i32>,
}

/// A [`LinkPromotion`], or the progress of its checks.
///
/// Superseded by `PromotionReport`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkPromotionWithProgress {
    /// The outcome.
    #[serde(flatten)]
    pub promotion: LinkPromotion,
    /// Present while there is no outcome yet, and only if the request has the parameter `run`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<LinkProgress>,
}

/// The response to a [`PromoteLinkedRequest`].
///
/// Superseded by `PromotionReport`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkPromotion {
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
}

/// `POST /admin/v1/links`. In patterns, `*` stands for any text.
///
/// Superseded by `NewLinkRequest`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateLinkRequest {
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
}

/// `PATCH /admin/v1/links/{link}`. What is absent stays as it is.
///
/// Superseded by `UpdateLinkRequest`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterLinkRequest {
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
}

/// The further fields. What is absent has its default, or stays as it is.
///
/// Superseded by `NewLinkRequest`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LinkExtras {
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
}

impl LinkExtras {
    /// The names of the fields.
    pub const FIELDS: &[&str] = &["credentials", "principals", "local_retention_bytes"];
}

/// A request and the further fields, as one JSON object.
///
/// Superseded by `NewLinkRequest`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WithLinkExtras<R> {
    /// The request.
    #[serde(flatten)]
    pub request: R,
    /// The further fields.
    #[serde(flatten)]
    pub extras: LinkExtras,
}

impl<R: ToSchema> PartialSchema for WithLinkExtras<R> {
    fn schema() -> RefOr<Schema> {
        let mut schema = R::schema();
        if let (RefOr::T(Schema::Object(request)), RefOr::T(Schema::Object(extras))) =
            (&mut schema, LinkExtras::schema())
        {
            request.properties.extend(extras.properties);
        }
        schema
    }
}

impl<R: ToSchema> ToSchema for WithLinkExtras<R> {
    fn name() -> Cow<'static, str> {
        R::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        R::schemas(schemas);
    }
}
