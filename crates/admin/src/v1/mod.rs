//! Routes under `/admin/v1` for topics, partitions, nodes, consumer groups, transactions and backups.
//!
//! Each module has the routes of one subject, their handlers, and the trait that they need of the node. Every
//! node accepts every change, and each is safe to repeat. Each can fail with `no_leader` (503) while the
//! metadata cannot be written. Unknown names lead to `unknown_topic`, `unknown_partition`, `unknown_node` and
//! `unknown_group` (404).
//!
//! Must never: know anything of the broker.

mod backup;
mod dependants;
mod discarded;
mod group;
mod link;
mod node;
mod observe;
mod partition;
mod steering;
mod topic;
mod transaction;
mod undo;
mod usage;

use axum::http::StatusCode;

pub use backup::BackupAdmin;
pub use dependants::DependantLookup;
pub use group::GroupAdmin;
pub use link::Linking;
pub use node::NodeAdmin;
pub use observe::Observe;
pub(super) use observe::{Dashboards, Endless};
pub use partition::PartitionAdmin;
pub use steering::Steering;
pub use topic::TopicAdmin;
pub use transaction::TransactionAdmin;
pub use undo::UndoAdmin;
pub use usage::UsageStore;

use super::api_error::ApiError;
use super::route::Route;

pub(super) fn routes() -> Vec<Route> {
    let modules = [
        observe::routes,
        topic::routes,
        partition::routes,
        backup::routes,
        link::routes,
        node::routes,
        group::routes,
        steering::routes,
        discarded::routes,
        dependants::routes,
        undo::routes,
        usage::routes,
        transaction::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}

/// Parses an integer in a path.
fn number(text: &str, what: &str) -> Result<i32, ApiError> {
    text.parse().ok().filter(|number| *number >= 0).ok_or_else(|| {
        let detail = format!("{what} must be a non-negative integer");
        ApiError::invalid_request(StatusCode::BAD_REQUEST, detail, "see chronikctl status")
    })
}
