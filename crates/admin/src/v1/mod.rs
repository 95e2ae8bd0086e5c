//! Routes under `/admin/v1` for topics, partitions, nodes, consumer groups, transactions and backups.
//!
//! The trait [`Act`] is what these routes need of the node. Must never: know anything of the broker.

mod act;
mod consumer;
mod discarded;
mod drain;
mod erasure;
mod link;
mod observe;
mod partition;
mod recovery;
mod replacement;
mod restore;
mod steering;
mod topic;
mod transaction;
mod trim;
mod undo;

use axum::http::StatusCode;

pub use act::Act;
pub use link::Linking;
pub use observe::Observe;
pub(super) use observe::{Dashboards, Endless};
pub use steering::Steering;

use super::api_error::ApiError;
use super::route::Route;

pub(super) fn routes() -> Vec<Route> {
    let modules = [
        observe::routes,
        topic::routes,
        trim::routes,
        erasure::routes,
        partition::routes,
        recovery::routes,
        restore::routes,
        link::routes,
        drain::routes,
        replacement::routes,
        consumer::routes,
        steering::routes,
        discarded::routes,
        undo::routes,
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
