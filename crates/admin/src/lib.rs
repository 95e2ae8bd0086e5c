//! The admin HTTP API. `docs/openapi.json` describes it.
//!
//! Each module declares its routes in a function `routes`, beside their handlers. New routes are under `/admin/v1`.
//!
//! A node that does not know the cluster's key yet rejects every route that needs one: a missing key never opens the
//! API. The role of a key decides what it allows: reading needs `read`, changes need `operator`, and the management
//! of access needs `admin`. Records need a right of their own. A caller that is bound to a Kafka principal also
//! needs that principal's ACLs ([`AclView`]).
//! Errors are problem details (RFC 9457). Every change leaves a line in the log, whatever
//! its result.
//!
//! This crate knows HTTP but not the broker, which it reaches through the trait [`AdminBackend`].

mod access;
mod acl_check;
mod acls;
pub mod ambient;
mod api;
mod api_error;
mod audit;
mod auth;
mod binding;
mod body;
mod bound;
mod bundle;
mod caller;
mod change_headers;
mod changes;
mod clients;
mod config;
mod connections;
mod dry_run;
mod filter;
mod forward;
mod idempotency;
mod keys;
mod limiter;
mod metrics;
mod name;
mod openapi;
mod probes;
mod problem;
mod quotas;
mod records;
mod rejected_requests;
mod route;
mod router;
mod server;
mod settings;
mod stale_metadata;
mod starting;
mod status;
#[cfg(test)]
mod tests;
mod tokens;
mod traffic;
mod users;
mod v1;

use chronik_admin_types::v1::{ClientActivity, ClientFilter, ConfigView, RackTraffic, TrafficFilter};
use chronik_admin_types::{
    AddNodeAnswer, AddNodeRequest, Health, Members, OperationView, Operations, Problem, RebalanceRequest,
    RemoveNodeRequest, Status, StorageReport,
};
use chronik_node::base::caller::Caller;
use chronik_node::base::metrics::MetricsSnapshot;
use chronik_node::base::readiness::Readiness;
use futures::future::BoxFuture;

pub use acls::AclStore;
pub use api::{AdminPort, Api};
pub use binding::BindingObstacle;
pub use chronik_admin_types::v1::Probe;
pub use dry_run::{DryRun, Proposal};
pub use forward::Neighbours;
pub use keys::{FirstKey, KeyStore, StoredKey, is_issued, key_with_secret};
pub use metrics::{FAMILIES, Family, Kind, Total, render_metrics};
pub use probes::serve_probes;
pub use problem::problem;
pub use quotas::QuotaStore;
pub use records::{RecordClient, RecordStore};
pub use settings::SettingsStore;
pub use starting::StartingNode;
pub use tokens::{TokenChecker, TokenError};
pub use users::UserStore;
pub use v1::DependantLookup;
pub use v1::{
    BackupAdmin, GroupAdmin, Linking, NodeAdmin, Observe, PartitionAdmin, Steering, TopicAdmin,
    TransactionAdmin, UndoAdmin, UsageStore,
};

/// A response that takes time, because the node may have to call a leader first. The [`Problem`] is returned to the
/// caller, with its HTTP status and code.
pub type ResponseFuture<T> = BoxFuture<'static, Result<T, Problem>>;

/// What the API needs of the node. Every node can serve every request.
///
/// Plain return values are computed from memory at once. A [`ResponseFuture`] is dropped if the caller disconnects;
/// a change that the node has proposed by then is still executed. Every change must therefore be safe to
/// repeat.
pub trait AdminBackend:
    TopicAdmin
    + PartitionAdmin
    + BackupAdmin
    + NodeAdmin
    + GroupAdmin
    + UndoAdmin
    + TransactionAdmin
    + Observe
    + DryRun
    + DependantLookup
    + Steering
    + Linking
    + RecordStore
    + KeyStore
    + TokenChecker
    + UserStore
    + UsageStore
    + QuotaStore
    + AclStore
    + SettingsStore
    + Neighbours
    + Send
    + Sync
    + 'static
{
    /// Whether clients can use this node, and the reasons if they cannot.
    fn health(&self) -> Health;
    /// Whether this node can store records, has caught up, and is not stopping.
    fn readiness(&self) -> Probe;
    /// Waits until this node knows all metadata that was committed before the call. Resolves with `false` if
    /// that cannot be confirmed now.
    fn confirm_metadata(&self) -> BoxFuture<'static, bool>;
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
    fn add_node(&self, request: AddNodeRequest) -> ResponseFuture<AddNodeAnswer>;
    /// Starts the removal of a node, or plans it. Problems: `unknown_node`
    /// (404), `operation_running`, `too_few_nodes`, `quorum_at_risk` (409),
    /// `no_leader` (503).
    fn remove_node(&self, request: RemoveNodeRequest) -> ResponseFuture<OperationView>;
    /// Starts a rebalance, or plans it. Problems: `operation_running`,
    /// `too_few_nodes` (409), `no_leader` (503).
    fn rebalance(&self, request: RebalanceRequest) -> ResponseFuture<OperationView>;
    /// The running operation, then the newest finished ones.
    fn operations(&self) -> ResponseFuture<Operations>;
    /// One operation. Problem: `unknown_operation` (404).
    fn operation(&self, id: u64) -> ResponseFuture<OperationView>;
    /// Cancels an operation. One that has ended stays as it is.
    /// Problems: `unknown_operation` (404), `no_leader` (503).
    fn cancel_operation(&self, id: u64) -> ResponseFuture<OperationView>;
    /// This node's configuration in force, without secrets.
    fn config(&self) -> ConfigView;
    /// The open connections of Kafka clients to this node.
    fn connections(&self) -> Vec<std::sync::Arc<chronik_kafka::ConnectionStats>>;
    /// The recent Kafka clients of all nodes. Problems: `unknown_node`, `unknown_topic` (404).
    fn clients(&self, filter: ClientFilter) -> ResponseFuture<ClientActivity>;
    /// The traffic within and between racks. Problems: `unknown_node`, `unknown_topic` (404).
    fn traffic(&self, filter: TrafficFilter) -> ResponseFuture<RackTraffic>;
    /// The last lines of this node's log, oldest first, without secrets.
    fn last_lines(&self) -> Vec<String>;
    /// What the files of this node's WAL hold.
    fn storage(&self) -> ResponseFuture<StorageReport>;
}
