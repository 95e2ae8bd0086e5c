//! Reports changes of partitions, so that no background task has to poll idle partitions.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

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

    /// Takes the partitions that are marked now.
    pub fn take_now(&self) -> BTreeSet<GroupId> {
        std::mem::take(&mut *self.ids.lock())
    }

    /// Waits until a partition is marked, and takes all that are.
    pub async fn take(&self) -> BTreeSet<GroupId> {
        loop {
            let ids = self.take_now();
            if !ids.is_empty() {
                return ids;
            }
            self.marked.notified().await;
        }
    }
}

impl LivePartition {
    /// Called after the state has changed. A busy partition takes the node's lock only once for each reader.
    pub(crate) fn report_change(&self) {
        if !self.is_reported.load(Ordering::Relaxed) {
            self.is_reported.store(true, Ordering::Relaxed);
            self.node.changes.mark(self.id);
        }
    }

    /// Has the next change reported in [`NodeWide::changes`](crate::NodeWide::changes) again. The caller reads the
    /// state afterwards, and the state's lock orders that with a change that was not reported.
    pub fn acknowledge_change(&self) {
        self.is_reported.store(false, Ordering::Relaxed);
    }

    /// Called after an entry without records, which may have changed the share state or begun a term.
    pub(crate) fn report_share_changes(&self, term: u64) {
        self.share_leader.lock().take_if(|leader| leader.term < term);
        self.inherited_locks.lock().take_if(|locks| locks.has_expired());
        let state = self.state.lock();
        if state.shares().sequence() > 0 {
            self.node.share_changes.mark(self.id);
        }
        if state.shares().all().any(|(_, group)| group.archiving().next().is_some()) {
            self.node.dead_letters.mark(self.id);
        }
    }
}
