//! The records that this node has deleted as a leader, until the groups that had not read them are known.
//!
//! Many consumers commit the offset of a transaction marker when they have read everything, and aborted records may
//! follow it. Once they are deleted, nothing shows that these offsets held no record for the consumer. The leader
//! therefore finds the last record before it deletes.
//!
//! Must never: fail a deletion, or delay it for long.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_metadata::CONSUMER_OFFSETS;
use chronik_partition::{DeleteError, LivePartition};
use chronik_raft::GroupId;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use super::context::Context;

/// How long a deletion waits for the search of its last record.
const SEARCH_TIMEOUT: Duration = Duration::from_millis(500);

/// Deleted offsets of one partition.
#[derive(Debug)]
pub(crate) struct DeletedRange {
    /// From the former log start offset to the end of the last deleted record.
    pub(crate) offsets: Range<i64>,
    /// The end of the last deleted record that was not aborted; at most the start of `offsets` if there is none.
    pub(crate) committed_end: i64,
    /// The end of the last such record of earlier deletions.
    pub(crate) earlier_end: i64,
}

/// The deletions of this node.
#[derive(Default)]
pub struct DeletedRanges {
    waiting: Mutex<BTreeMap<GroupId, DeletedRange>>,
    /// By partition, the offsets without records, or with aborted ones, that end at the log start offset.
    empty_tails: Mutex<BTreeMap<GroupId, Range<i64>>>,
    added: Notify,
}

impl DeletedRanges {
    /// The end of the last record before `log_start` that was not aborted. If another node has deleted it,
    /// one offset is allowed for a marker.
    pub(crate) fn records_end(&self, group: GroupId, log_start: i64) -> i64 {
        let tails = self.empty_tails.lock();
        tails.get(&group).filter(|tail| tail.end == log_start).map_or(log_start - 1, |tail| tail.start)
    }

    /// `committed_end` is the end of the last record among `offsets` that was not aborted.
    fn note(&self, group: GroupId, offsets: Range<i64>, committed_end: i64, log_start: i64) {
        let earlier_end = self.records_end(group, offsets.start);
        let committed_end = if committed_end > offsets.start { committed_end } else { earlier_end };
        self.empty_tails.lock().insert(group, committed_end..log_start);
        if !offsets.is_empty() {
            let (mut waiting, end) = (self.waiting.lock(), offsets.end);
            let range = waiting.entry(group).or_insert(DeletedRange { offsets, committed_end, earlier_end });
            (range.offsets.end, range.committed_end) = (end, committed_end);
            self.added.notify_one();
        }
    }
}

impl Context {
    /// Runs a deletion of the records below `until` (-1: the high watermark), and notes them if it succeeds.
    pub async fn note_deleted(
        &self,
        partition: &Arc<LivePartition>,
        until: i64,
        deletion: impl Future<Output = Result<i64, DeleteError>>,
    ) -> Result<i64, DeleteError> {
        if self.metadata.image().topic(CONSUMER_OFFSETS).is_none() {
            return deletion.await;
        }
        let (start, end) = partition.bounds();
        let until = if until < 0 { end } else { until.min(end) };
        let deadline = Instant::now() + SEARCH_TIMEOUT;
        let search = |end: i64, read_committed| async move {
            timeout_at(deadline, partition.records_end(start..end, read_committed, deadline))
                .await
                .unwrap_or(end)
        };
        let records_end = search(until, false).await;
        let committed_end = search(records_end, true).await;
        let log_start = deletion.await?;
        if until > start {
            let offsets = start..records_end.min(log_start);
            self.deleted_ranges.note(partition.id(), offsets, committed_end.min(log_start), log_start);
        }
        Ok(log_start)
    }

    /// Waits for deletions, and returns them by partition.
    pub(crate) async fn next_deleted(&self) -> BTreeMap<GroupId, DeletedRange> {
        let DeletedRanges { waiting, empty_tails, added } = &self.deleted_ranges;
        added.notified().await;
        let image = self.metadata.image();
        empty_tails.lock().retain(|group, _| image.partition(*group).is_some());
        std::mem::take(&mut waiting.lock())
    }
}
