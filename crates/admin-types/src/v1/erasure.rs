//! Erasing deleted topics from the nodes' disks and the archive.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AuditAction, Endpoint, Hazard, HttpMethod, Resource, Scope};

/// Starts to erase all deleted topics that had this name, or the one with this id.
pub const ERASE_TOPIC: Endpoint<EraseTopicRequest, TopicErasures> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/erasures/{topic}",
    Access::Admin,
    &[Resource::Topic(Scope::Path("topic")), Resource::Archive],
    AuditAction::new("topic.purge")
        .hazard(Hazard::TopicDeletion)
        .undo_alternative("erased records cannot be brought back"),
    r#"{"dry_run": true, "reason": "personal data"}"#,
)
.slow()
.describe("topics", "Start to erase a deleted topic from all disks and the archive.");
/// The progress of [`ERASE_TOPIC`].
pub const TOPIC_ERASURES: Endpoint<(), TopicErasures> = Endpoint::read(
    "/admin/v1/erasures/{topic}",
    Access::Admin,
    &[Resource::Topic(Scope::Path("topic")), Resource::Archive],
)
.describe("topics", "The progress of a deleted topic's erasure.");

pub(super) const ACTIONS: &[AuditAction] = &[ERASE_TOPIC.action()];

change_requests!(EraseTopicRequest);

/// `POST /admin/v1/erasures/{topic}`: erases all deleted topics that had this name, or the one with this id.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct EraseTopicRequest {
    /// Only report what would be erased.
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to an [`EraseTopicRequest`], and to `GET` on its path.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicErasures {
    /// The deleted topics.
    pub topics: Vec<TopicErasure>,
    /// Whether it was a dry run.
    pub dry_run: bool,
    /// Whether the cluster has an object store.
    pub has_archive: bool,
    /// Whether an existing topic has the same name. It is not erased.
    pub name_in_use: bool,
    /// The nodes that are down. They erase their disks when they return.
    pub down_nodes: Vec<i32>,
    /// The nodes whose disks are full. An erasure needs free space for up to two WAL files.
    pub full_nodes: Vec<i32>,
    /// Why `topics` may be incomplete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

/// The erasure of one deleted topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TopicErasure {
    /// The name that it had.
    pub topic: String,
    /// Its id.
    pub topic_id: String,
    /// The progress.
    pub state: ErasureState,
    /// The nodes that have not confirmed the erasure yet. The archive is confirmed after them.
    pub pending_nodes: Vec<i32>,
    /// The places that may still have its records, in words.
    pub unverified: Vec<String>,
}

/// The progress of an erasure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ErasureState {
    /// A node or the archive has not confirmed it yet.
    Erasing,
    /// It has ended, but some places could not be erased.
    Unverified,
    /// All nodes and the archive have confirmed it.
    Erased,
}
