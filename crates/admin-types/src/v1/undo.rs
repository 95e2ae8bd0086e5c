//! Undoing an audited change.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{ChangedValue, Effect};

/// The response header that lists, separated by commas, the audit entries of a change that can be undone.
pub const UNDO_HEADER: &str = "x-chronik-undo";

/// `POST /admin/v1/audit-entries/{id}/undo`. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UndoRequest {
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Reason to record in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The response to an [`UndoRequest`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UndoAnswer {
    /// The id of the audit entry that is undone.
    pub audit_id: String,
    /// When its change was made, in milliseconds since 1970.
    pub at_ms: i64,
    /// Its action, such as `topic.alter`.
    pub action: String,
    /// Its object, such as `topic orders`.
    pub object: String,
    /// Whether this was a dry run.
    pub dry_run: bool,
    /// The values before and after the undo.
    pub changes: Vec<ChangedValue>,
    /// Whether the undo may delete records, removes an ACL or a quota, or changes offsets.
    pub destructive: bool,
    /// For a dry run on topic settings, or on the brokers' default retention: the records that would be deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
    /// Further consequences, and parts of the change that stay.
    #[serde(default)]
    pub warnings: Vec<String>,
}
