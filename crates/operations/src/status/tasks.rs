//! The background tasks, the panics and the violated invariants of a node, in its report and its metrics.

use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::units::duration;
use chronik_node::base::metrics::TaskMetrics;
use chronik_util::{invariants, panics};

use super::{StatusService, finding_events, health_history, measurements, write_rates};
use chronik_node::base::tasks::TaskStatus;
use chronik_node::data::history::History;

/// How long a panic or a violated invariant is a health finding.
const BUG_MAX_AGE: Duration = Duration::from_hours(1);

impl StatusService {
    /// Starts the tasks that record the measurements, the rates of partitions and the events of findings.
    pub fn start_tasks(self: &Arc<Self>, history: &Arc<History>) {
        self.context.tasks.spawn("load history", self, measurements::record);
        if self.measurements.has_files {
            self.context.tasks.spawn("history copies", self, measurements::copy_from_peers);
        }
        self.context.tasks.spawn("health history", self, health_history::judge);
        self.context.tasks.spawn("finding events", &(self.clone(), history.clone()), finding_events::record);
        self.context.tasks.spawn("write rates", self, write_rates::sample);
    }

    /// The name and the last error of each task that keeps failing.
    pub(super) fn failing_tasks(&self) -> Vec<String> {
        let failing = self.context.tasks.statuses().into_iter().filter(|task| task.keeps_failing);
        failing.map(|task| format!("{}: {}", task.name, task.last_error.unwrap_or_default())).collect()
    }

    /// The name of each task that hangs, and for how long it has.
    pub(super) fn hung_tasks(&self) -> Vec<String> {
        let hung =
            |task: TaskStatus| Some(format!("{} for {}", task.name, duration(task.hangs_for()?.as_secs())));
        self.context.tasks.statuses().into_iter().filter_map(hung).collect()
    }

    pub(super) fn task_metrics(&self) -> Vec<TaskMetrics> {
        let metrics = |TaskStatus { name, last_success, failures, .. }| TaskMetrics {
            name,
            success_age: last_success.map(|at| at.elapsed()),
            failures,
        };
        self.context.tasks.statuses().into_iter().map(metrics).collect()
    }
}

/// The place in the source code of the last panic, if that was recent.
pub(super) fn recent_panic() -> Option<String> {
    panics::so_far().filter(|all| all.last_at.elapsed() < BUG_MAX_AGE).map(|all| all.last_location)
}

/// The places in the source code of the invariants that were violated recently.
pub(super) fn violated_invariants() -> Vec<String> {
    invariants::recently_violated(BUG_MAX_AGE)
}
