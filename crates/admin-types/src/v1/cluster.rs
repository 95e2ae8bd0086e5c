//! The endpoints for the cluster's members and operations, whose types are older than `/admin/v1`.

use chronik_acl::Operation;

use super::endpoint::change_requests;
use super::{Access, AclRule, AuditAction, Endpoint, HttpMethod, Resource, Scope};
use crate::{
    AddNodeAnswer, AddNodeRequest, CancelRequest, Members, OperationView, Operations, RebalanceRequest,
    RemoveNodeRequest, Status, StorageReport,
};

/// Invites a node that has not started yet to join.
pub const ADD_NODE: Endpoint<AddNodeRequest, AddNodeAnswer, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/add-node",
    Access::Operator,
    &[Resource::Node(Scope::Body("node_id"))],
    AuditAction::new("add-node").phrase("invited").undo_alternative("use chronikctl node remove"),
    r#"{"node_id": 4, "kafka_addr": "host4:9092", "wal_addr": "host4:9291", "raft_addr": "host4:5001"}"#,
)
.describe("nodes", "Invite a node that has not started yet to join.")
.without_plan();
/// Decommissions a node.
pub const REMOVE_NODE: Endpoint<RemoveNodeRequest, OperationView, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/remove-node",
    Access::Operator,
    &[Resource::Node(Scope::Body("node_id")), Resource::Topic(Scope::Any)],
    AuditAction::new("remove-node")
        .phrase("to be removed")
        .undo_alternative("while it runs, use chronikctl operation cancel"),
    r#"{"node_id": 4, "force": false, "dry_run": true}"#,
)
.describe("nodes", "Decommission a node: move all its replicas away and remove it. 200 for a dry run.")
.statuses(&[200, 202]);
/// Lists operations.
pub const LIST_OPERATIONS: Endpoint<(), Operations, 0> = Endpoint::read(
    "/admin/v1/operations",
    Access::Read,
    &[Resource::Operation(Scope::Any), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Cluster(Operation::Describe))
.describe("operations", "List operations: the running one, then finished ones.");
/// Describes an operation.
pub const DESCRIBE_OPERATION: Endpoint<(), OperationView> = Endpoint::read(
    "/admin/v1/operations/{id}",
    Access::Read,
    &[Resource::Operation(Scope::Path("id")), Resource::Topic(Scope::Any)],
)
.acl(AclRule::Cluster(Operation::Describe))
.describe("operations", "Describe an operation.");
/// Cancels an operation.
pub const CANCEL_OPERATION: Endpoint<CancelRequest, OperationView> = Endpoint::change(
    HttpMethod::Post,
    "/admin/v1/operations/{id}/cancel",
    Access::Operator,
    &[Resource::Operation(Scope::Path("id")), Resource::Topic(Scope::Any)],
    AuditAction::new("cancel").phrase("cancelled"),
    r#"{"reason": "too slow"}"#,
)
.describe("operations", "Cancel an operation; completed steps are not undone.")
.without_plan();
/// Spreads replicas and leaders evenly.
pub const REBALANCE: Endpoint<RebalanceRequest, OperationView, 0> = Endpoint::change(
    HttpMethod::Post,
    "/admin/rebalance",
    Access::Operator,
    &[Resource::Cluster, Resource::Topic(Scope::Body("topics"))],
    AuditAction::new("rebalance")
        .phrase("rebalanced")
        .undo_alternative("while it runs, use chronikctl operation cancel"),
    r#"{"topics": ["orders"], "replication_factor": 3, "dry_run": true}"#,
)
.describe("operations", "Spread replicas and leaders evenly. 200 for a dry run.")
.statuses(&[200, 202]);
/// Lists the nodes and partitions, as this node sees them.
pub const STATUS: Endpoint<(), Status, 0> =
    Endpoint::read("/admin/status", Access::Read, &[Resource::Cluster, Resource::Topic(Scope::Any)])
        .acl(AclRule::Handler)
        .describe("cluster", "Nodes and partitions as seen by this node.");
/// Lists the members of the metadata group. It needs no key, so it has only ids, addresses and states.
pub const MEMBERS: Endpoint<(), Members, 0> =
    Endpoint::read("/admin/cluster/members", Access::Open, &[Resource::Cluster])
        .describe("cluster", "Members of the metadata group.");
/// Describes the content of this node's WAL.
pub const STORAGE: Endpoint<(), StorageReport, 0> =
    Endpoint::read("/admin/v1/storage", Access::Read, &[Resource::Cluster, Resource::Topic(Scope::Any)])
        .describe("nodes", "What this node's WAL holds, and why.");

pub(super) const ACTIONS: &[AuditAction] =
    &[ADD_NODE.action(), REMOVE_NODE.action(), CANCEL_OPERATION.action(), REBALANCE.action()];

change_requests!(AddNodeRequest, RemoveNodeRequest, CancelRequest, RebalanceRequest);
