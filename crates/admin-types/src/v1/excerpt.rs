//! Excerpts of the cluster's history, which report whether they omit older entries.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::{LIMIT, STALE, UNTIL};
use super::{Access, AclRule, AuditRecord, Endpoint, Event, Moment, Resource};

/// Lists the newest events of a period.
pub const LIST_EVENTS: Endpoint<(), EventPage, 0> = Endpoint::read(
    "/admin/v1/journal",
    Access::Read,
    &[Resource::Everything],
)
.acl(AclRule::Handler)
.describe("cluster", "List cluster events, oldest first.")
.query(&[
    STALE,
    LIMIT,
    ("since_ms", "earliest time, in milliseconds since the Unix epoch"),
    UNTIL,
    (
        "kind",
        "only events of this EventKind, or of finding, member_evicted, offsets_expired, unread_deleted \
         or records_skipped",
    ),
    ("object", "a substring of the object's name"),
]);
/// Lists the newest audit entries of a period.
pub const LIST_AUDIT: Endpoint<(), AuditPage, 0> =
    Endpoint::read("/admin/v1/audit", Access::Admin, &[Resource::Everything])
        .acl(AclRule::Handler)
        .describe("keys", "Audit log: who requested each change, and its outcome.")
        .query(&[
            ("limit", "at most 10,000; default 100"),
            ("since_ms", "earliest time, in milliseconds since the Unix epoch"),
            ("until_ms", "latest time; next_until_ms continues a truncated response"),
            ("object", "a substring of the object's description"),
        ]);
/// Returns the timeline of an object.
pub const TIMELINE: Endpoint<(), TimelinePage> = Endpoint::read(
    "/admin/v1/why/{object}",
    Access::Read,
    &[Resource::Everything],
)
.acl(AclRule::Handler)
.describe(
    "cluster",
    "Timeline of an object (orders, orders-3, node 2, group billing), with each entry under its cause.",
)
.query(&[
    STALE,
    ("since_ms", "earliest time, in milliseconds since the Unix epoch; default: a week before until_ms"),
    UNTIL,
]);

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

/// `GET /admin/v1/journal`: what happened in the cluster, oldest first. As a stream: `GET /admin/v1/events`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EventPage {
    /// Oldest first.
    pub events: Vec<Event>,
    /// The position after the last event; pass it as `Last-Event-ID` to continue the stream. Absent if the
    /// cluster's history cannot be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<String>,
    /// Whether the cluster's history has no leader or cannot be read, so that entries may be missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unavailable: bool,
    /// Whether older events are omitted.
    #[serde(flatten)]
    pub truncation: Truncation,
}

/// `GET /admin/v1/audit`: change requests and denied requests from the whole cluster, newest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditPage {
    /// Newest first.
    pub entries: Vec<AuditRecord>,
    /// Nodes that did not respond while the cluster's history is unavailable; the requests that they received
    /// are missing.
    #[serde(default)]
    pub missing_nodes: Vec<i32>,
    /// Whether the cluster's history has no leader or cannot be read, so that entries may be missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unavailable: bool,
    /// Whether older entries are omitted.
    #[serde(flatten)]
    pub truncation: Truncation,
}

/// `GET /admin/v1/why/{object}`: the history of an object, oldest first, with each entry after its cause.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TimelinePage {
    /// The requested object.
    pub object: String,
    /// Oldest first; what has a cause comes after it.
    pub moments: Vec<Moment>,
    /// Whether the cluster's history has no leader or cannot be read, so that entries may be missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unavailable: bool,
    /// Whether older entries are omitted.
    #[serde(flatten)]
    pub truncation: Truncation,
}
