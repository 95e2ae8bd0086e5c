//! The commit notifications of all leaders in the steady state, on one timer.
//!
//! Entries carry the commit index, so a notification is sent only if no entry follows a commit in time. Notifications that
//! are due together share a frame.
//!
//! Must never: leave a listed group without a task that checks it.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::Instant;

use super::Steady;
use crate::replica::network::MAX_NOTIFICATION_DELAY;

const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// The groups whose followers may lack the commit index.
#[derive(Default)]
pub(crate) struct Notifications {
    /// The groups that were listed since the last check; `None` while no task runs.
    added: Mutex<Option<Vec<Weak<Steady>>>>,
}

impl Notifications {
    pub(super) fn add(self: &Arc<Self>, steady: &Arc<Steady>, runtime: &Handle) {
        let start = || {
            runtime.spawn(self.clone().run());
            Vec::new()
        };
        self.added.lock().get_or_insert_with(start).push(Arc::downgrade(steady));
    }

    async fn run(self: Arc<Self>) {
        let mut listed: Vec<Weak<Steady>> = Vec::new();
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
            listed.retain(|steady| steady.upgrade().is_some_and(|steady| steady.may_wait_until(next_check)));
        }
    }
}

impl Steady {
    /// Returns whether a notification is outstanding and may wait that long. One that may not is sent.
    fn may_wait_until(self: &Arc<Self>, next_check: Instant) -> bool {
        let Some(mut state) = self.lock() else { return false };
        let Some(leading) = &mut state.leading else { return false };
        let due = leading.unannounced_since.map(|since| since + MAX_NOTIFICATION_DELAY);
        if due.is_some_and(|due| due >= next_check) {
            return true;
        }
        leading.is_listed = false;
        if due.is_some() {
            self.announce(&mut state);
        }
        false
    }
}
