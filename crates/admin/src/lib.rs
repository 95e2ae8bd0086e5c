//! The admin HTTP API. New routes are in [`v1`]. The others are older and keep their paths:
//!
//! | Route | Key | Answer |
//! |---|---|---|
//! | `GET /admin/health` | no | 200 or 503, with reasons |
//! | `GET /admin/status` | yes | the whole cluster |
//! | `GET /admin/cluster/members` | yes | the members of the metadata group |
//! | `POST /admin/add-node` | yes | 200: the node may join |
//! | `POST /admin/remove-node` | yes | 202: the operation; 200 for a dry run: its plan |
//! | `POST /admin/rebalance` | yes | the same |
//! | `GET /admin/v1/operations` | yes | the running operation and the latest ones |
//! | `GET /admin/v1/operations/{id}` | yes | one operation, with what is under way |
//! | `POST /admin/v1/operations/{id}/cancel` | yes | 200: the operation |
//! | `GET /admin/v1/storage` | yes | what this node's WAL holds, and why |
//! | under `/admin/v1` | yes | changes of topics, partitions, nodes and consumer groups: see [`v1`] |
//! | `GET /admin/v1/nodes/{id}/config` | read | the node's configuration, and where each value comes from |
//! | `GET /admin/v1/keys` | admin | the API keys without their secrets |
//! | `POST /admin/v1/keys` | admin | 201: a new key; its secret is shown this once |
//! | `DELETE /admin/v1/keys/{id}` | admin | 200: the key that is refused from now on |
//! | `GET /admin/v1/quotas` | read | the quotas of Kafka clients |
//! | `PATCH`, `DELETE /admin/v1/quotas` | operator | 200: the quota |
//! | `/admin/v1/acls` | admin | the access control lists of Kafka clients: list, create, delete |
//! | `GET /admin/v1/audit` | admin | the latest changes, made on any node |
//! | `GET /admin/v1/debug/bundle` | admin | the debug bundle of this node, without secrets |
//! | `GET /admin/v1/debug/bundle/{id}` | admin | the debug bundle of any node |
//! | `GET /admin/v1/openapi.json` | read | the description of this API for programs |
//! | `GET /admin/docs` | no | the description of this API for people |
//! | `GET /metrics` | no | Prometheus text; open because scrapers cannot easily send the key's header |
//!
//! A node that does not know the cluster's key yet refuses every route that needs one: a missing key never opens the
//! API. The role of a key decides what it allows: reading needs `read`, changes need `operator`, and the management
//! of access needs `admin`. Errors are problem details (RFC 9457). Every change leaves a line in the log, whatever
//! its result.
//!
//! This crate knows HTTP but not the broker, which it reaches through the trait [`AdminBackend`].

mod acls;
mod api;
mod audit;
mod auth;
mod body;
mod bundle;
mod caller;
mod changes;
mod config;
mod forward;
mod idempotency;
mod keys;
mod limiter;
mod metrics;
mod name;
mod openapi;
mod quotas;
mod refusal;
mod refused;
mod routes;
mod server;
mod strangers;
#[cfg(test)]
mod tests;
mod users;
mod v1;

use chronik_common::admin::v1::ConfigView;
use chronik_common::admin::{
    AddNodeAnswer, AddNodeRequest, Health, Members, OperationView, Operations, Problem, RebalanceRequest,
    RemoveNodeRequest, Status, StorageReport,
};
use futures::future::BoxFuture;

pub use acls::AclStore;
pub use api::Api;
pub use caller::Requester;
pub use forward::Neighbours;
pub use keys::{FirstKey, KeyStore, StoredKey, key_with_secret};
pub use metrics::{
    ArchiveMetrics, FAMILIES, Family, FollowerLag, FsyncTimes, GroupLag, GroupMetrics, Kind, MetricsSnapshot,
    PartitionCounts, PartitionMetrics, PeerRpc, ProcessMetrics, WalMetrics, render_metrics,
};
pub use quotas::QuotaStore;
pub use users::UserStore;
pub use v1::{Act, Observe};

/// An answer that takes time, because the node may have to ask a leader first. The [`Problem`] is returned to the
/// caller, with its HTTP status and code.
pub type Answer<T> = BoxFuture<'static, Result<T, Problem>>;

/// What the API needs of the node. Every node can answer every request.
///
/// Plain return values are computed from memory at once. An [`Answer`] is dropped if the caller disconnects; a change
/// that the node has proposed by then is still carried out. Every change must therefore be safe to repeat.
pub trait AdminBackend:
    Act + Observe + KeyStore + UserStore + QuotaStore + AclStore + Neighbours + Send + Sync + 'static
{
    /// Whether clients can use this node, and the reasons if they cannot.
    fn health(&self) -> Health;
    /// The whole cluster as this node knows it.
    fn status(&self) -> Status;
    /// The members of the metadata group.
    fn members(&self) -> Members;
    /// The cluster's first API key.
    fn first_key(&self) -> FirstKey;
    /// All measurements of this node.
    fn metrics(&self) -> BoxFuture<'static, MetricsSnapshot>;
    /// Invites a node. Problems: `node_exists`, `address_taken` (409),
    /// `no_leader` (503).
    fn add_node(&self, request: AddNodeRequest) -> Answer<AddNodeAnswer>;
    /// Starts the removal of a node, or plans it. Problems: `unknown_node`
    /// (404), `operation_running`, `too_few_nodes`, `quorum_at_risk` (409),
    /// `no_leader` (503).
    fn remove_node(&self, request: RemoveNodeRequest) -> Answer<OperationView>;
    /// Starts a rebalance, or plans it. Problems: `operation_running`,
    /// `too_few_nodes` (409), `no_leader` (503).
    fn rebalance(&self, request: RebalanceRequest) -> Answer<OperationView>;
    /// The running operation, then the newest finished ones.
    fn operations(&self) -> Answer<Operations>;
    /// One operation. Problem: `unknown_operation` (404).
    fn operation(&self, id: u64) -> Answer<OperationView>;
    /// Cancels an operation. One that has ended stays as it is.
    /// Problems: `unknown_operation` (404), `no_leader` (503).
    fn cancel_operation(&self, id: u64) -> Answer<OperationView>;
    /// The configuration that this node was started with, without secrets.
    fn config(&self) -> ConfigView;
    /// The last lines of this node's log, oldest first, without secrets.
    fn last_lines(&self) -> Vec<String>;
    /// What the files of this node's WAL hold.
    fn storage(&self) -> Answer<StorageReport>;
}
