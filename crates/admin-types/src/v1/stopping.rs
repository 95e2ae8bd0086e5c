//! Whether nodes may be stopped.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::endpoint::STALE;
use super::health::Finding;
use super::{Access, Endpoint, Resource, Scope};

/// Checks whether several nodes can be stopped together.
pub const CAN_STOP_NODES: Endpoint<(), CanStopNodes, 0> = Endpoint::read(
    "/admin/v1/can-stop",
    Access::Read,
    &[Resource::Node(Scope::Any), Resource::Topic(Scope::Any)],
)
.describe(
    "nodes",
    "Whether several nodes, or a rack, can be stopped together, and what would stop otherwise.",
)
.query(&[STALE, ("nodes", "node ids; comma-separated"), ("rack", "all nodes of this rack; may be repeated")]);
/// Reports whether a node can be stopped without interrupting clients.
pub const CAN_STOP_NODE: Endpoint<(), CanStop> = Endpoint::read(
    "/admin/v1/nodes/{id}/can-stop",
    Access::Read,
    &[Resource::Node(Scope::Path("id")), Resource::Topic(Scope::Any)],
)
.describe("nodes", "Whether this node can be stopped now without interrupting clients, and if not, why.")
.query(&[STALE]);

/// `GET /admin/v1/nodes/{id}/can-stop`: whether the node can be stopped now without interrupting clients, and
/// if not, why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CanStop {
    /// The node.
    pub node_id: i32,
    /// Whether it can be stopped; `false` if unknown.
    pub can_stop: bool,
    /// Whether the blockers persist until an operator acts; the reasons name the commands to run.
    #[serde(default)]
    pub is_for_good: bool,
    /// Whether the responding node is in contact with it. A node that is down can always be stopped.
    pub alive: bool,
    /// What would happen, or what is not known; worst first, and empty if it may be stopped. The codes are
    /// `no_metadata_leader`, `leaderless_partitions`, `under_min_isr_partitions`, `records_refused`, `moving_partitions`,
    /// `coordinators_unavailable`, `operation_running`, `node_down`, `node_impaired`, `volume_impaired` and `node_silent`.
    pub reasons: Vec<Finding>,
    /// The other nodes that must stay up while it is stopped: without any one of them, the metadata or a
    /// partition would have no leader. Any one node outside this list may also fail.
    pub must_stay_up: Vec<i32>,
    /// The command to run next, without the name of the program in front: `node drain 2`. Absent if it can be stopped as it is;
    /// each reason names its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// `GET /admin/v1/can-stop`: whether the nodes can be stopped together without interrupting clients, and if not, why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CanStopNodes {
    /// The nodes, in ascending order.
    pub node_ids: Vec<i32>,
    /// Whether they can be stopped; `false` if unknown.
    pub can_stop: bool,
    /// Whether the blockers persist until an operator acts.
    pub is_for_good: bool,
    /// Whether the responding node is in contact with any of them.
    pub alive: bool,
    /// As in [`CanStop`].
    pub reasons: Vec<Finding>,
    /// The other nodes that must stay up while these are stopped.
    pub must_stay_up: Vec<i32>,
    /// The command to run next, without the name of the program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

impl CanStopNodes {
    /// Returns the response about a single node in its own form; `None` if there are several.
    pub fn single(&self) -> Option<CanStop> {
        let Self { node_ids, can_stop, is_for_good, alive, reasons, must_stay_up, next } = self.clone();
        let [node_id] = *node_ids else { return None };
        Some(CanStop { node_id, can_stop, is_for_good, alive, reasons, must_stay_up, next })
    }
}
