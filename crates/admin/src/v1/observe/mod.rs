//! Routes under `/admin/v1` that show the whole cluster, from any node.
//!
//! Without a metadata leader, a node's knowledge may be out of date. Plain requests are then rejected (503),
//! unless they contain `?consistency=stale`. Health, names, journal and streams always answer.
//!
//!  Must never: change anything.

mod bound_dashboard;
mod dashboard;
mod events;
mod handlers;
mod names;
pub(super) mod query;
mod stream;

pub(crate) use self::dashboard::Dashboards;
pub(super) use self::events::may_see;
pub(crate) use self::stream::Endless;

use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    [handlers::routes(), names::routes(), events::routes(), dashboard::routes()]
        .into_iter()
        .flatten()
        .collect()
}
