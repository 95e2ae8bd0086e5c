//! The debug bundle: everything that helps to find out what is wrong with a node.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Access, AclRule, AuditEntry, ConfigView, Document, Endpoint, Event, Resource, Scope};
use crate::{Health, Members, Operations, Problem, Status, StorageReport};

/// Returns the debug bundle of this node.
pub const DEBUG_BUNDLE: Endpoint<(), DebugBundle, 0> =
    Endpoint::read("/admin/v1/debug/bundle", Access::Admin, &[Resource::Everything])
        .describe("nodes", "Debug bundle of this node, without secrets.");
/// Returns the debug bundle of any node.
pub const NODE_DEBUG_BUNDLE: Endpoint<(), DebugBundle> = Endpoint::read(
    "/admin/v1/debug/bundle/{id}",
    Access::Admin,
    &[Resource::Node(Scope::Path("id")), Resource::Everything],
)
.describe("nodes", "Debug bundle of any node, without secrets; the request is forwarded to it.");
/// Returns the `OpenAPI` description of this API.
pub const OPENAPI: Endpoint<(), Document, 0> = Endpoint::read("/admin/v1/openapi.json", Access::Read, &[])
    .acl(AclRule::Nodes)
    .describe("description", "The OpenAPI description of this API.");
/// Returns the HTML reference of this API.
pub const API_REFERENCE: Endpoint<(), Document, 0> = Endpoint::read("/admin/docs", Access::Open, &[])
    .describe("description", "The HTML reference of this API.");

/// `GET /admin/v1/debug/bundle`: one node, at one moment, without secrets.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DebugBundle {
    /// The node.
    pub node_id: i32,
    /// The software version.
    pub version: String,
    /// When, by its clock, in milliseconds since 1970.
    pub at_ms: i64,
    /// Whether the node is ready, and if not, why.
    pub health: Health,
    /// The cluster as this node knows it: who is alive, who leads what.
    pub status: Status,
    /// The members of the metadata group.
    pub members: Members,
    /// Its configuration, with secret values omitted.
    pub config: ConfigView,
    /// The operations; absent if unavailable (see `problems`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operations: Option<Operations>,
    /// The contents of its WAL; absent if unavailable (see `problems`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<StorageReport>,
    /// The most recent audit entries, newest first.
    pub audit: Vec<AuditEntry>,
    /// The most recent events, oldest first.
    #[serde(default)]
    pub events: Vec<Event>,
    /// The response of `/metrics`.
    pub metrics: String,
    /// The last lines of its log, oldest first, without the line that contains the admin API key.
    #[serde(default)]
    pub log: Vec<String>,
    /// Why something is missing.
    #[serde(default)]
    pub problems: Vec<Problem>,
}
