//! The probes and metrics of one node, which need no key.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Access, AclRule, Document, Endpoint, HttpMethod, Resource, Scope};
use crate::Health;

/// Reports whether the process responds.
pub const LIVENESS: Endpoint<(), Probe, 0> =
    Endpoint::new(HttpMethod::Get, "/admin/live", Access::Open, &[Resource::Cluster]);
/// Reports whether this node can store records, has caught up, and is not stopping.
pub const READINESS: Endpoint<(), Probe, 0> =
    Endpoint::new(HttpMethod::Get, "/admin/ready", Access::Open, &[Resource::Cluster]);
/// Reports whether this node can serve all partitions.
pub const NODE_HEALTH: Endpoint<(), Health, 0> =
    Endpoint::new(HttpMethod::Get, "/admin/health", Access::Open, &[Resource::Cluster]);
/// Returns the metrics of this node. With the setting `metrics_require_key`, it needs the role `read`.
pub const METRICS: Endpoint<(), Document, 0> = Endpoint::new(
    HttpMethod::Get,
    "/metrics",
    Access::Open,
    &[
        Resource::Cluster,
        Resource::Topic(Scope::Any),
        Resource::Group(Scope::Any),
        Resource::Link(Scope::Any),
        Resource::Client(Scope::Any),
    ],
)
.acl(AclRule::Handler);

/// The result of a probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Probe {
    /// Whether the probe succeeded.
    pub ok: bool,
    /// The state of the node, for people.
    pub detail: String,
}
