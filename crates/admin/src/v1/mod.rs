//! Routes under `/admin/v1` for topics, partitions, nodes, consumer groups, transactions and backups.
//!
//! Each module has the routes of one subject, and the functions that call its service. Every
//! node accepts every change, and each is safe to repeat. Each can fail with `no_leader` (503) while the
//! metadata cannot be written. Unknown names lead to `unknown_topic`, `unknown_partition`, `unknown_node` and
//! `unknown_group` (404).

mod backup;
mod dependants;
mod discarded;
mod group;
mod link;
mod measurements;
mod node;
mod observe;
mod partition;
mod schema;
mod steering;
mod topic;
mod transaction;
mod undo;
mod usage;

pub(super) use observe::{Dashboards, Endless};
pub(super) use schema::subject_object;

pub(crate) use self::observe::query::Query;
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
        measurements::routes,
        transaction::routes,
        schema::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}
