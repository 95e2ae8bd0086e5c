//! Routes under `/admin/v1` that show the whole cluster, from any node.
//!
//! Without a metadata leader, a node's knowledge may be out of date. Plain requests are then rejected (503),
//! unless they contain `?consistency=stale`. Health, journal and streams always answer.
//!
//! The trait [`Observe`] is what these routes need of the node. Must never: change anything.

mod bound_dashboard;
mod dashboard;
mod events;
mod handlers;
pub(super) mod query;
mod stream;

use std::sync::Arc;

use chronik_admin_types::v1::HealthReport;
use chronik_history::{Page, Recalled, Wanted};
use chronik_status::ClusterSnapshot;
use futures::future::BoxFuture;

pub(crate) use self::dashboard::Dashboards;
pub(super) use self::events::may_see;
pub(crate) use self::stream::Endless;
use crate::ResponseFuture;
use crate::route::Route;

/// What the routes that show the cluster need of the node.
pub trait Observe {
    /// The whole cluster, as it was at most a second ago. Concurrent callers share one look at the cluster.
    fn cluster_snapshot(&self) -> ResponseFuture<Arc<ClusterSnapshot>>;
    /// Remembers the findings of a report, and returns the report with the times since when they have existed, as far
    /// as the node knows.
    fn remember(&self, report: HealthReport, snapshot: &ClusterSnapshot) -> HealthReport;
    /// The last day, as each node remembers its own. Nodes that do not answer in time are left out.
    fn past(&self) -> BoxFuture<'static, chronik_status::hour::DashboardHistory>;
    /// The newest entries of the cluster's history that are `wanted`, including those that this node has not recorded
    /// yet.
    fn recall(&self, wanted: Wanted) -> BoxFuture<'static, Recalled>;
    /// The entries recorded from this offset on; waits a moment if there are none yet. `None`: only entries from now
    /// on.
    fn follow(&self, from: Option<i64>) -> BoxFuture<'static, Page>;
}

pub(super) fn routes() -> Vec<Route> {
    [handlers::routes(), events::routes(), dashboard::routes()].into_iter().flatten().collect()
}
