//! The probes and metrics of one node, which need no key.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Access, AclRule, Document, Endpoint, Resource, Scope};
use crate::Health;

/// Reports whether the process responds.
pub const LIVENESS: Endpoint<(), Probe, 0> =
    Endpoint::read("/admin/live", Access::Open, &[Resource::Cluster])
        .describe("nodes", "Whether this process responds.");
/// Reports whether this node can store records, has caught up, and is not stopping.
pub const READINESS: Endpoint<(), Probe, 0> = Endpoint::read(
    "/admin/ready",
    Access::Open,
    &[Resource::Cluster],
)
.describe(
    "nodes",
    "Whether this node can store records, has caught up, and is not stopping. 503 with the same body if \
     not. Failures of other nodes do not change it.",
)
.statuses(&[200, 503]);
/// Reports whether this node can serve all partitions.
pub const NODE_HEALTH: Endpoint<(), Health, 0> =
    Endpoint::read("/admin/health", Access::Open, &[Resource::Cluster])
        .describe(
            "cluster",
            "Whether this node can serve all partitions. 503 with the same body if not; for probes, use \
     /admin/ready.",
        )
        .statuses(&[200, 503]);
/// Returns the metrics of this node. With the setting `metrics_require_key`, it needs the role `read`.
pub const METRICS: Endpoint<(), Document, 0> = Endpoint::read(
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
.acl(AclRule::Handler)
.describe(
    "cluster",
    "Metrics of this node. With ACLs, a request without a key gets totals in place of names. With the \
     setting metrics_require_key, it is rejected.",
);

/// The result of a probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Probe {
    /// Whether the probe succeeded.
    pub ok: bool,
    /// The state of the node, for people.
    pub detail: String,
}
