//! Excerpts of the cluster's history, which report whether they omit older entries.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{AuditLogWithHazards, Endpoint, Events, HttpMethod, Timeline};

/// Lists the newest events of a period.
pub const LIST_EVENTS: Endpoint<(), EventsExcerpt, 0> = Endpoint::new(HttpMethod::Get, "/admin/v1/journal");
/// Lists the newest audit entries of a period.
pub const LIST_AUDIT: Endpoint<(), AuditExcerpt, 0> = Endpoint::new(HttpMethod::Get, "/admin/v1/audit");
/// Returns the timeline of an object.
pub const TIMELINE: Endpoint<(), TimelineExcerpt> = Endpoint::new(HttpMethod::Get, "/admin/v1/why/{object}");

/// Whether a limit has cut off the older part of the requested period.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Truncation {
    /// Whether older entries were omitted or not searched. Nodes of older versions do not report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub truncated: Option<bool>,
    /// The `until_ms` that continues the list. Entries of that millisecond may be repeated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_until_ms: Option<i64>,
}

/// `GET /admin/v1/journal`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EventsExcerpt {
    /// The events.
    #[serde(flatten)]
    pub journal: Events,
    /// Whether older events are omitted.
    #[serde(flatten)]
    pub truncation: Truncation,
}

/// `GET /admin/v1/audit`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditExcerpt {
    /// The entries.
    #[serde(flatten)]
    pub log: AuditLogWithHazards,
    /// Whether older entries are omitted.
    #[serde(flatten)]
    pub truncation: Truncation,
}

/// `GET /admin/v1/why/{object}`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TimelineExcerpt {
    /// The timeline.
    #[serde(flatten)]
    pub timeline: Timeline,
    /// Whether older entries are omitted.
    #[serde(flatten)]
    pub truncation: Truncation,
}
