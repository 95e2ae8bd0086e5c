//! The health of the cluster, and since when it has been as it is, so that a dashboard
//! opened after an alert shows when the problem began. The node judges the health every few seconds by what
//! it knows without polling others, if that has changed, and once a minute by the reports of the other nodes.
//!
//! Must never: take more than half a percent of a core to judge by what it knows itself, however many partitions there are.

use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::HealthReport;
use chronik_util::blocking;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::StatusService;
use super::term_changes::TermChanges;
use super::traffic::TrafficState;
use chronik_node::base::context::Context;
use chronik_node::base::tasks::Task;
use chronik_status::bursts::Bursts;
use chronik_status::{ClusterSnapshot, Elections, ForecastReport, Load, Since, views};

/// The shortest time between two judgements.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// How often the other nodes are polled for reports. Only they know of their full disks and wrong clocks.
const POLL_INTERVAL: Duration = Duration::from_mins(1);
/// The same while a node is starting or has not reported.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Judging takes at most one part in this many of one core's CPU time.
const SHARE: u32 = 200;

/// What this node remembers.
#[derive(Default)]
pub(crate) struct Memory {
    /// This node's readings of the last minute.
    pub(super) load: Mutex<Load>,
    /// How its disk fills.
    pub(super) forecast: Mutex<Option<ForecastReport>>,
    /// Since when the cluster has been as it is.
    pub(super) since: Mutex<Since>,
    /// The groups that are unavailable.
    pub(super) elections: Mutex<Elections>,
    pub(super) bursts: Mutex<Bursts>,
    pub(super) traffic: Mutex<TrafficState>,
    pub(super) term_changes: Mutex<TermChanges>,
}

/// Judges the cluster whenever it may have changed.
pub(super) async fn judge(status: Arc<StatusService>, task: Task) {
    let (mut judged, mut polled_at, mut pause) = (None, None::<Instant>, CHECK_INTERVAL);
    loop {
        sleep(pause).await;
        let Context { metadata, liveness, .. } = &*status.context;
        let known = (metadata.generation(), liveness.generation(), metadata.leader());
        let interval = if status.past.since.lock().awaits_reports() { RETRY_INTERVAL } else { POLL_INTERVAL };
        let polls_peers = polled_at.is_none_or(|at| at.elapsed() >= interval);
        pause = CHECK_INTERVAL;
        if polls_peers || judged != Some(known) || status.past.elections.lock().is_pending() {
            judged = Some(known);
            polled_at = if polls_peers { Some(Instant::now()) } else { polled_at };
            pause = CHECK_INTERVAL.max(task.pass(status.judge_now(polls_peers)).await * SHARE);
        }
        task.succeed();
    }
}

impl StatusService {
    /// Judges the health of the cluster, by new reports if `polls_peers` is set. Returns the CPU time that judging
    /// took.
    async fn judge_now(self: &Arc<Self>, polls_peers: bool) -> Duration {
        let (reports, operations) = if polls_peers {
            let (reports, all) = tokio::join!(self.poll_nodes(), self.placement.operations());
            (reports, all.operations)
        } else {
            Default::default()
        };
        let status = self.clone();
        let judged = blocking::compute(move || {
            let cluster_snapshot = status.cluster_snapshot_from(reports);
            let (nodes, partitions) = (views::nodes(&cluster_snapshot), views::partitions(&cluster_snapshot));
            let running = operations.iter().find(|operation| !operation.state.is_finished());
            let report = views::health(&cluster_snapshot, &nodes, &partitions, running);
            status.past.since.lock().note(&report, &cluster_snapshot);
        });
        judged.await.map_or(Duration::ZERO, |((), took)| took)
    }

    /// Notes a health report that a caller is about to get, and adds since when things have been so.
    pub fn remember_health(&self, report: HealthReport, cluster_snapshot: &ClusterSnapshot) -> HealthReport {
        let mut since = self.past.since.lock();
        since.note(&report, cluster_snapshot);
        since.date(report)
    }
}
