//! Attaching promoted topics to their link again, which ends a rehearsal.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::change_requests;
use super::{Access, AuditAction, Effect, Endpoint, Hazard, HttpMethod, Resource, Scope};

/// Deletes promoted topics, so that the link copies them again.
pub const REATTACH: Endpoint<ReattachRequest, Reattachment> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/links/{link}/reattach",
    Access::Operator,
    &[
        Resource::Link(Scope::Path("link")),
        Resource::Topic(Scope::Body("topics")),
        Resource::Group(Scope::Any),
        Resource::Client(Scope::Any),
    ],
    AuditAction::new("link.reattach").hazard(Hazard::TopicDeletion),
    r#"{"topics": ["orders"], "dry_run": true}"#,
)
.slow()
.describe("links", "Delete promoted topics with what was written to them, and let the link copy them again.");

pub(super) const ACTIONS: &[AuditAction] = &[REATTACH.action()];

change_requests!(ReattachRequest);

/// `POST /admin/v1/links/{link}/reattach`: deletes promoted topics here, so that the link copies them again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ReattachRequest {
    /// The topics.
    #[serde(default)]
    pub topics: Vec<String>,
    /// All topics that the link has promoted.
    #[serde(default)]
    pub all: bool,
    /// Only report what would be discarded.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to a [`ReattachRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Reattachment {
    /// In the order of their names.
    pub topics: Vec<ReattachedTopic>,
    /// Whether this was a dry run.
    pub dry_run: bool,
}

/// What is discarded of one topic. The counts are of offsets, so they include markers and compacted records.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReattachedTopic {
    /// Its name.
    pub topic: String,
    /// The records that were written here since the promotion.
    pub written_here: i64,
    /// The copied records that the source no longer has.
    pub deleted_at_source: i64,
    /// The effect of deleting the topic. Reported only for a dry run, and if the topic exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
}
