//! The records that this node has deleted as a leader, until the groups that had not read them are known.
//!
//! Many consumers commit the offset of a transaction marker when they have read everything. Once the marker is deleted,
//! nothing shows that the offset held no record. The leader therefore finds the last record before it deletes.
//!
//! Must never: fail a deletion, or delay it for long.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_log::batches;
use chronik_metadata::CONSUMER_OFFSETS;
use chronik_partition::{DeleteError, LivePartition};
use chronik_raft::GroupId;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::timeout;

use super::context::Context;

/// How long a deletion waits for the search of its last record, and the most batches that the search reads.
const SEARCH_TIMEOUT: Duration = Duration::from_millis(500);
const MAX_BATCHES: usize = 100;

/// Deleted offsets of one partition.
#[derive(Debug)]
pub(crate) struct DeletedRange {
    /// From the former log start offset to the end of the last deleted record.
    pub(crate) offsets: Range<i64>,
    /// The end of the last record of earlier deletions.
    pub(crate) earlier_end: i64,
}

/// The deletions of this node.
#[derive(Default)]
pub struct DeletedRanges {
    waiting: Mutex<BTreeMap<GroupId, DeletedRange>>,
    /// By partition, the offsets without records that end at the log start offset.
    empty_tails: Mutex<BTreeMap<GroupId, Range<i64>>>,
    added: Notify,
}

impl DeletedRanges {
    /// The end of the last record before `log_start`. If another node has deleted it, one offset is allowed for a marker.
    pub(crate) fn records_end(&self, group: GroupId, log_start: i64) -> i64 {
        let tails = self.empty_tails.lock();
        tails.get(&group).filter(|tail| tail.end == log_start).map_or(log_start - 1, |tail| tail.start)
    }

    fn note(&self, group: GroupId, offsets: Range<i64>, log_start: i64) {
        let earlier_end = self.records_end(group, offsets.start);
        let records_end = if offsets.is_empty() { earlier_end } else { offsets.end };
        self.empty_tails.lock().insert(group, records_end..log_start);
        if !offsets.is_empty() {
            let mut waiting = self.waiting.lock();
            waiting.entry(group).or_insert(DeletedRange { offsets, earlier_end }).offsets.end = records_end;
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
        let records_end =
            timeout(SEARCH_TIMEOUT, records_end(partition, start..until)).await.unwrap_or(until);
        let log_start = deletion.await?;
        if until > start {
            self.deleted_ranges.note(partition.id(), start..records_end.min(log_start), log_start);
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

/// Returns the end of these offsets without the markers and emptied batches that they end with. A batch that cannot be
/// read from the disk counts as records.
async fn records_end(partition: &Arc<LivePartition>, offsets: Range<i64>) -> i64 {
    let mut end = offsets.end;
    for _ in 0..MAX_BATCHES {
        if end <= offsets.start.max(partition.local_log_start_offset()) {
            break;
        }
        let Ok(slice) = partition.read(end - 1, 1, true).await else { break };
        match batches(&slice.pieces.concat()).flatten().next() {
            Some((header, _)) if header.is_control() || header.count == 0 => {
                end = header.base_offset.min(end - 1);
            }
            _ => break,
        }
    }
    end.max(offsets.start)
}
