//! Reports changes of share state, so that no background task has to poll idle partitions.

use std::collections::BTreeSet;

use chronik_raft::GroupId;
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::LivePartition;

/// The partitions that one background task has yet to examine.
#[derive(Default)]
pub struct ChangedPartitions {
    ids: Mutex<BTreeSet<GroupId>>,
    marked: Notify,
}

impl ChangedPartitions {
    /// Adds a partition.
    pub fn mark(&self, id: GroupId) {
        if self.ids.lock().insert(id) {
            self.marked.notify_one();
        }
    }

    /// Waits until a partition is marked, and takes all that are.
    pub async fn take(&self) -> BTreeSet<GroupId> {
        loop {
            let ids = std::mem::take(&mut *self.ids.lock());
            if !ids.is_empty() {
                return ids;
            }
            self.marked.notified().await;
        }
    }
}

impl LivePartition {
    /// Called after an entry without records, which may have changed the share state or begun a term.
    pub(crate) fn report_share_changes(&self, term: u64) {
        self.share_leader.lock().take_if(|leader| leader.term < term);
        let state = self.state.lock();
        if state.shares().sequence() > 0 {
            self.node.share_changes.mark(self.id);
        }
        if state.shares().all().any(|(_, group)| group.archiving().next().is_some()) {
            self.node.dead_letters.mark(self.id);
        }
    }
}
