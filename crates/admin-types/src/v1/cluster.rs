//! The endpoints for the cluster's members and operations, whose types are older than `/admin/v1`.

use chronik_acl::Operation;

use super::{Access, AclRule, Endpoint, HttpMethod, Resource, Scope};
use crate::{
    AddNodeAnswer, AddNodeRequest, CancelRequest, Members, OperationView, Operations, RebalanceRequest,
    RemoveNodeRequest, Status, StorageReport,
};

/// Invites a node that has not started yet to join.
pub const ADD_NODE: Endpoint<AddNodeRequest, AddNodeAnswer, 0> = Endpoint::new(
    HttpMethod::Post,
    "/admin/add-node",
    Access::Operator,
    &[Resource::Node(Scope::Body("node_id"))],
);
/// Decommissions a node.
pub const REMOVE_NODE: Endpoint<RemoveNodeRequest, OperationView, 0> = Endpoint::new(
    HttpMethod::Post,
    "/admin/remove-node",
    Access::Operator,
    &[Resource::Node(Scope::Body("node_id")), Resource::Topic(Scope::Any)],
);
/// Lists operations.
pub const LIST_OPERATIONS: Endpoint<(), Operations, 0> = Endpoint::new(
    HttpMethod::Get,
    "/admin/v1/operations",
    Access::Read,
    &[Resource::Operation(Scope::Any), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Cluster(Operation::Describe));
/// Describes an operation.
pub const DESCRIBE_OPERATION: Endpoint<(), OperationView> = Endpoint::new(
    HttpMethod::Get,
    "/admin/v1/operations/{id}",
    Access::Read,
    &[Resource::Operation(Scope::Path("id")), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Cluster(Operation::Describe));
/// Cancels an operation.
pub const CANCEL_OPERATION: Endpoint<CancelRequest, OperationView> = Endpoint::new(
    HttpMethod::Post,
    "/admin/v1/operations/{id}/cancel",
    Access::Operator,
    &[Resource::Operation(Scope::Path("id")), Resource::Topic(Scope::Any)],
);
/// Spreads replicas and leaders evenly.
pub const REBALANCE: Endpoint<RebalanceRequest, OperationView, 0> = Endpoint::new(
    HttpMethod::Post,
    "/admin/rebalance",
    Access::Operator,
    &[Resource::Cluster, Resource::Topic(Scope::Body("topics"))],
);
/// Lists the nodes and partitions, as this node sees them.
pub const STATUS: Endpoint<(), Status, 0> = Endpoint::new(
    HttpMethod::Get,
    "/admin/status",
    Access::Read,
    &[Resource::Cluster, Resource::Topic(Scope::Any)],
)
.acl(AclRule::Handler);
/// Lists the members of the metadata group. It needs no key, so it has only ids, addresses and states.
pub const MEMBERS: Endpoint<(), Members, 0> =
    Endpoint::new(HttpMethod::Get, "/admin/cluster/members", Access::Open, &[Resource::Cluster]);
/// Describes the content of this node's WAL.
pub const STORAGE: Endpoint<(), StorageReport, 0> = Endpoint::new(
    HttpMethod::Get,
    "/admin/v1/storage",
    Access::Read,
    &[Resource::Cluster, Resource::Topic(Scope::Any)],
);
