//! The open connections of Kafka clients.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::LIMIT;
use super::{Access, AclRule, AuditAction, Endpoint, Resource, Scope};

/// Lists the open connections of Kafka clients on all nodes.
pub const LIST_CONNECTIONS: Endpoint<(), ConnectionList, 0> = Endpoint::read(
    "/admin/v1/connections",
    Access::Read,
    &[Resource::Client(Scope::Any), Resource::Group(Scope::Any)],
)
.acl(AclRule::Handler)
.describe("nodes", "List the open connections of Kafka clients on all nodes.")
.query(&[
    ("node", "only connections to this node"),
    ("listener", "only connections to the listener of this name"),
    ("host", "only connections from this IP address"),
    ("principal", "a substring of the principal"),
    ("client_id", "a substring of the client id"),
    ("software", "a substring of the software's name and version, separated by a blank"),
    ("group", "only connections over which a consumer of this group pushes its metrics"),
    (
        "sort",
        "traffic (default), in, out, requests, age, idle, latency or busy, descending; client or \
         node, ascending",
    ),
    LIMIT,
]);

/// The action of a Kafka client that changes a subscription to client metrics.
pub const ALTER_SUBSCRIPTION: AuditAction =
    AuditAction::new("subscription.alter").phrase("updated").undo_alternative("use kafka-client-metrics");

pub(super) const ACTIONS: &[AuditAction] = &[ALTER_SUBSCRIPTION];

/// `GET /admin/v1/connections`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ConnectionList {
    /// The first connections in the requested order.
    pub connections: Vec<ConnectionInfo>,
    /// How many connections match, including those beyond the limit.
    pub total: u64,
    /// Nodes that did not respond, or whose version cannot serve the query. Their connections are missing.
    pub missing_nodes: Vec<i32>,
}

/// An open connection. The client chooses its id and the software's name and version; long ones are cut.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ConnectionInfo {
    /// The node that it is connected to.
    pub node_id: i32,
    /// The name of the listener.
    pub listener: String,
    /// The client's IP address and port.
    pub address: String,
    /// Such as `User:alice`; absent until the client has authenticated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// The first `client.id` that it sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// The client library, from `ApiVersions` version 3 or later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub software_name: Option<String>,
    /// The version of that library.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub software_version: Option<String>,
    /// How long it has been open, in milliseconds.
    pub age_ms: u64,
    /// The time since its last request arrived, in milliseconds.
    pub idle_ms: u64,
    /// Requests since it was opened.
    pub requests: u64,
    /// Bytes from the client since it was opened, including those of TLS.
    pub bytes_in: u64,
    /// Bytes to the client since it was opened, including those of TLS.
    pub bytes_out: u64,
    /// A client pushes over one of its connections, and only if a subscription matches it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<ClientMetrics>,
}

impl ConnectionInfo {
    /// Returns the software's name and version, separated by a blank.
    pub fn software(&self) -> Option<String> {
        Some(format!("{} {}", self.software_name.as_ref()?, self.software_version.as_ref()?))
    }
}

/// What a client last reported about itself (KIP-714). It covers all connections of the client.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClientMetrics {
    /// The time since the report, in milliseconds.
    pub age_ms: u64,
    /// The consumer group that the client names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The figures by name, such as `produce_latency_ms`. See clients.md.
    pub values: BTreeMap<String, f64>,
}
