//! The commit notifications of all leaders in the steady state, on one timer.
//!
//! Entries carry the commit index, so a notification is sent only if no entry follows a commit in time. Notifications that
//! are due together share a frame.
//!
//! Must never: leave a listed group without a task that checks it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::Instant;

use super::{PeriodHandle, Steady};
use crate::core::Completion;
use crate::replica::group::Group;
use crate::replica::network::MAX_NOTIFICATION_DELAY;

const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// The groups whose followers may lack the commit index.
#[derive(Default)]
pub(crate) struct Notifications {
    /// The groups that were listed since the last check; `None` while no task runs.
    added: Mutex<Option<Vec<Arc<PeriodHandle>>>>,
}

impl Notifications {
    fn add(self: &Arc<Self>, period: Arc<PeriodHandle>, runtime: &Handle) {
        let start = || {
            runtime.spawn(self.clone().run());
            Vec::new()
        };
        self.added.lock().get_or_insert_with(start).push(period);
    }

    async fn run(self: Arc<Self>) {
        let _essential = chronik_util::panics::Essential("commit notifications");
        let mut listed: Vec<Arc<PeriodHandle>> = Vec::new();
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            {
                let mut added = self.added.lock();
                listed.extend(added.iter_mut().flat_map(std::mem::take));
                if listed.is_empty() {
                    *added = None;
                    return;
                }
            }
            let next_check = Instant::now() + CHECK_INTERVAL;
            listed.retain(|period| period.may_wait_until(next_check));
        }
    }
}

impl Steady {
    pub(crate) fn schedule_notification(&mut self, group: &Group) {
        if self.notify_at.replace(Instant::now() + MAX_NOTIFICATION_DELAY).is_none()
            && let Some(node) = group.node.upgrade()
        {
            node.common().notifications.add(self.handle(), &group.runtime);
        }
    }
}

impl PeriodHandle {
    /// Returns whether a notification is outstanding and may wait that long. One that may not is sent.
    fn may_wait_until(&self, next_check: Instant) -> bool {
        let may_wait = self.locked(|group, executor| {
            let steady = executor.steady.as_mut()?;
            let may_wait = executor.core.owes_notification() && steady.notify_at >= Some(next_check);
            if !may_wait {
                steady.notify_at = None;
                executor.complete(group, Completion::NotificationDue);
            }
            Some(may_wait)
        });
        may_wait == Some(true)
    }
}
