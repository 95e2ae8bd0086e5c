//! Finds the [gaps](GapIndex) among offsets that no fetch has reached, so that backlogs and changes count records.
//!
//! Only transactions and compaction leave gaps, so other logs are not read. A node reads one partition at a time,
//! until the caller's deadline, and the next call continues there.
//!
//! Must never: read from the object store, or store more than [`MAX_RANGES`] and the gaps of one read.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use chronik_log::share::{GapIndex, LogBatch};
use chronik_raft::GroupId;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use crate::{CleanedLog, LivePartition};

/// The most ranges in all indexes of a node. Each takes about 50 bytes.
const MAX_RANGES: usize = 400_000;
const READ_BYTES: usize = 1 << 20;
/// How long after the caller's deadline a read that has begun may end.
const READ_TIMEOUT: Duration = Duration::from_millis(500);
/// An index that is unused for this long is dropped.
const MAX_IDLE_TIME: Duration = Duration::from_mins(10);

/// The indexes of a node.
#[derive(Default)]
pub(crate) struct GapIndexes {
    /// By partition, and by whether aborted records are gaps.
    all: Mutex<BTreeMap<(GroupId, bool), Entry>>,
    reading: tokio::sync::Mutex<()>,
}

struct Entry {
    term: u64,
    /// The end of the prefix, and the progress of compaction.
    compacted: (i64, CleanedLog),
    used: Instant,
    index: GapIndex,
}

impl GapIndexes {
    fn has_space(&self) -> bool {
        let mut all = self.all.lock();
        all.retain(|_, entry| entry.used.elapsed() < MAX_IDLE_TIME);
        all.values().map(|entry| entry.index.size()).sum::<usize>() < MAX_RANGES
    }
}

impl LivePartition {
    /// Reads these offsets as far as that is necessary and possible by the deadline, and passes the index to `query`.
    pub async fn with_gaps<T>(
        &self,
        ranges: &[Range<i64>],
        read_committed: bool,
        deadline: Instant,
        query: impl FnOnce(&GapIndex) -> T,
    ) -> T {
        let (local_start, end, first_needed) = {
            let state = self.state.lock();
            let cleaned_end = state.cleaning().map_or(0, |cleaning| cleaning.below);
            let end = if state.transactions().is_empty() { cleaned_end } else { i64::MAX };
            let starts = state.shares().all().filter_map(|(_, group)| group.start_offset());
            (
                state.local_log_start_offset().max(state.log_start_offset()),
                end.min(state.last_stable_offset()),
                starts.chain(ranges.iter().map(|offsets| offsets.start)).min().unwrap_or(0),
            )
        };
        let local = ranges.iter().map(|offsets| offsets.start.max(local_start)..offsets.end.min(end));
        let local: Vec<_> = local.filter(|offsets| !offsets.is_empty()).collect();
        if local.is_empty() {
            return query(&GapIndex::default());
        }
        self.update_gaps(read_committed, |index| index.forget_before(first_needed));
        drop(timeout_at(deadline + READ_TIMEOUT, self.scan(local, read_committed, deadline)).await);
        self.update_gaps(read_committed, |index| query(index))
    }

    async fn scan(&self, ranges: Vec<Range<i64>>, read_committed: bool, deadline: Instant) -> Option<()> {
        for offsets in ranges {
            while let Some(next) = self.update_gaps(read_committed, |index| index.unscanned(offsets.clone()))
            {
                let _turn = timeout_at(deadline, self.node.share_gaps.reading.lock()).await.ok()?;
                (Instant::now() < deadline && self.node.share_gaps.has_space()).then_some(())?;
                let before = self.compacted();
                let batches = self.read_for_gaps(next, read_committed).await?;
                let is_outdated = self.compacted() != before;
                self.update_gaps(read_committed, |index| {
                    index.note(if is_outdated { &[] } else { &batches });
                });
            }
        }
        Some(())
    }

    async fn read_for_gaps(&self, offsets: Range<i64>, read_committed: bool) -> Option<Vec<LogBatch>> {
        let (first, prefix_end) = (offsets.start, self.state.lock().prefix().end());
        let read = self.read_kept(offsets, READ_BYTES).await;
        let (batches, _) = self.describe_batches(first, prefix_end, read, read_committed).await.ok()??;
        Some(batches).filter(|batches| !batches.is_empty())
    }

    fn compacted(&self) -> (i64, CleanedLog) {
        let prefix_end = self.state.lock().prefix().end();
        (prefix_end, self.cleaned())
    }

    fn update_gaps<T>(&self, read_committed: bool, update: impl FnOnce(&mut GapIndex) -> T) -> T {
        let (term, compacted, used) = (self.applied_term(), self.compacted(), Instant::now());
        let new = || Entry { term, compacted, used, index: GapIndex::default() };
        let mut all = self.node.share_gaps.all.lock();
        let entry = all.entry((self.id, read_committed)).or_insert_with(new);
        // After a recovery, offsets may belong to other records.
        if entry.term != term {
            *entry = new();
        } else if entry.compacted != compacted {
            entry.index.invalidate();
        }
        (entry.compacted, entry.used) = (compacted, used);
        update(&mut entry.index)
    }
}
