//! Superseded types for events, the audit log, undo and last uses.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::{
    AuditEntry, ChangedValue, Effect, Event, Hazard, Moment, ObjectUsage, Truncation, UndoOutcome,
    UndoneRecords,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `GET /admin/v1/journal`.
///
/// Superseded by `EventPage`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EventsExcerpt {
    /// The events.
    #[serde(flatten)]
    pub journal: Events,
    /// Whether older events are omitted.
    #[serde(flatten)]
    pub truncation: Truncation,
}

/// `GET /admin/v1/journal`: what happened in the cluster, oldest first. As a stream: `GET /admin/v1/events`.
///
/// Superseded by `EventPage`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Events {
    /// Oldest first.
    pub events: Vec<Event>,
    /// The position after the last event; pass it as `Last-Event-ID` to continue the stream. Absent if the
    /// cluster's history is unavailable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<String>,
}

/// `GET /admin/v1/audit`.
///
/// Superseded by `AuditPage`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditExcerpt {
    /// The entries.
    #[serde(flatten)]
    pub log: AuditLogWithHazards,
    /// Whether older entries are omitted.
    #[serde(flatten)]
    pub truncation: Truncation,
}

/// `GET /admin/v1/audit`: change requests and denied requests from the whole cluster, newest first.
///
/// Superseded by `AuditPage`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditLog {
    /// Newest first.
    pub entries: Vec<AuditEntry>,
    /// Nodes that did not respond while the cluster's history is unavailable; the requests that they received
    /// are missing.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// `GET /admin/v1/audit`.
///
/// Superseded by `AuditPage`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditLogWithHazards {
    /// Newest first.
    pub entries: Vec<AuditEntryWithHazards>,
    /// Nodes that did not respond while the cluster's history is unavailable; the requests that they received
    /// are missing.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
}

/// An entry of the audit log, and whether its change was destructive.
///
/// Superseded by `AuditRecord`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditEntryWithHazards {
    /// The entry.
    #[serde(flatten)]
    pub entry: AuditEntry,
    /// How the change can remove records or committed offsets; absent if it cannot, or if an older version recorded it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub destructive: BTreeSet<Hazard>,
}

/// `GET /admin/v1/why/{object}`.
///
/// Superseded by `TimelinePage`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TimelineExcerpt {
    /// The timeline.
    #[serde(flatten)]
    pub timeline: Timeline,
    /// Whether older entries are omitted.
    #[serde(flatten)]
    pub truncation: Truncation,
}

/// `GET /admin/v1/why/{object}`: the history of an object, oldest first, with each entry after its cause.
///
/// Superseded by `TimelinePage`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Timeline {
    /// The requested object.
    pub object: String,
    /// Oldest first; what has a cause comes after it.
    pub moments: Vec<Moment>,
    /// Whether the cluster's history cannot be read. Only this node's unrecorded entries are then listed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unavailable: bool,
}

/// The response to an [`UndoRequest`], with what the undo restores and what it cannot.
///
/// Superseded by `UndoResult`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UndoReport {
    /// The restored values.
    #[serde(flatten)]
    pub answer: UndoAnswer,
    /// Whether everything is as before the change; for a dry run, whether it would be.
    #[serde(default)]
    pub outcome: UndoOutcome,
    /// The topics that have lost records since the change, or may have.
    #[serde(default)]
    pub records: Vec<UndoneRecords>,
}

/// The response to an [`UndoRequest`].
///
/// Superseded by `UndoResult`.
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

/// The last uses of topics, users or API keys on all nodes.
///
/// Superseded by `UsageList`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UsageReport {
    /// The cluster's time, in milliseconds since 1970.
    pub now_ms: i64,
    /// By topic name, user name or key id. Internal topics are omitted.
    pub objects: BTreeMap<String, ObjectUsage>,
    /// Nodes that did not respond, or whose version records no use.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
    /// When a node last restarted after a crash. Uses from just before that crash, or an earlier one, may be missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unclean_restart_ms: Option<i64>,
}
