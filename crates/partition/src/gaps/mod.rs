//! Finds the [gaps](GapIndex) of a log, so that lags, previews and skips count records instead of offsets.
//!
//! Only transactions and compaction leave gaps, so other logs are not scanned. A node scans one partition at a time,
//! until the caller's deadline, and the next call continues there. [`first_records`] reads only as far as the next record.
//!
//! Must never: scan the object store, or continue a scan while the node stores more than [`MAX_RANGES`].

mod first_records;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use chronik_log::gaps::{GapIndex, Gaps, RecordCounter, ScannedBatch};
use chronik_log::share::LogBatch;
use chronik_raft::GroupId;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

pub use self::first_records::{FirstRecord, FirstRecords};
use crate::reader::Selection;
use crate::{CleanedLog, LivePartition, Slice, SliceBatch};

/// The most ranges in all indexes of a node. Each takes about 40 bytes.
const MAX_RANGES: usize = 800_000;
/// The part of them that the lags of consumer groups may fill. The rest is for share groups and deletions.
const MAX_LAG_RANGES: usize = MAX_RANGES / 2;
const READ_BYTES: usize = 1 << 20;
/// How long after the caller's deadline a read that has begun may end.
const READ_TIMEOUT: Duration = Duration::from_millis(500);
/// The shortest period of an index. Nodes request the lags once a minute.
const MIN_PERIOD: Duration = Duration::from_secs(90);
/// An index that is unused for this long is dropped.
const MAX_IDLE_TIME: Duration = Duration::from_mins(10);

/// The indexes of a node.
#[derive(Default)]
pub(crate) struct GapIndexes {
    all: Mutex<BTreeMap<GroupId, Entry>>,
    /// The number of their ranges. It changes only under the lock of `all`.
    ranges: AtomicUsize,
    /// When idle indexes were last dropped.
    pruned: Mutex<Option<Instant>>,
    reading: tokio::sync::Mutex<()>,
}

struct Entry {
    version: ScanVersion,
    /// Whether a batch of a transaction was read. The state of a restored or promoted log has no producers that show this.
    has_transactions: bool,
    used: Instant,
    period_start: Instant,
    index: GapIndex,
}

/// The facts whose change can add gaps among offsets that were read.
#[derive(Clone, Copy, Default)]
struct ScanVersion {
    term: u64,
    /// The end of the prefix, and the progress of compaction.
    compacted: (i64, CleanedLog),
    /// The markers before this offset are known.
    high_watermark: i64,
}

/// Consecutive batches, and the version of the log from before their read.
#[derive(Default)]
struct Scan {
    version: ScanVersion,
    batches: Vec<ScannedBatch>,
}

impl GapIndexes {
    fn drop_idle(&self, now: Instant) {
        let mut pruned = self.pruned.lock();
        if pruned.is_none_or(|at| now.duration_since(at) >= MIN_PERIOD) {
            *pruned = Some(now);
            let mut all = self.all.lock();
            all.retain(|_, entry| now.duration_since(entry.used) < MAX_IDLE_TIME);
            self.ranges.store(all.values().map(|entry| entry.index.size()).sum(), Relaxed);
        }
    }
}

impl LivePartition {
    /// Scans these offsets as far as that is necessary and possible by the deadline, and passes the gaps to `query`.
    pub async fn with_gaps<T>(
        &self,
        ranges: &[Range<i64>],
        read_committed: bool,
        deadline: Instant,
        query: impl FnOnce(&Gaps) -> T,
    ) -> T {
        for offsets in ranges {
            self.scan(offsets.clone(), MAX_RANGES, deadline).await;
        }
        self.update_gaps(|entry| query(entry.index.gaps(read_committed)))
    }

    /// Scans these offsets for [`Self::record_counter`], as far as that is necessary and possible by the deadline.
    pub async fn scan_for_lags(&self, offsets: Range<i64>, deadline: Instant) {
        self.scan(offsets, MAX_LAG_RANGES, deadline).await;
    }

    /// Returns a counter of the records among these offsets. It reads nothing.
    pub fn record_counter(&self, offsets: Range<i64>) -> RecordCounter {
        let gaps_end = self.gaps_end();
        self.update_gaps(|entry| entry.index.counter(offsets, gaps_end))
    }

    /// Returns the end of these offsets without the gap that they end with. Offsets that are not scanned by the deadline
    /// count as records.
    pub async fn records_end(&self, offsets: Range<i64>, read_committed: bool, deadline: Instant) -> i64 {
        let (mut end, mut step) = (offsets.end, 1_i64);
        while end > offsets.start {
            let window = end.saturating_sub(step).max(offsets.start)..end;
            self.scan(window.clone(), MAX_RANGES, deadline).await;
            end = self.update_gaps(|entry| entry.index.gaps(read_committed).records_end(window.clone()));
            if end > window.start {
                break;
            }
            step = step.saturating_mul(8);
        }
        end.max(offsets.start)
    }

    /// Whether some offsets may have no record for consumers: those of markers, and of aborted or compacted records.
    pub fn has_unused_offsets(&self) -> bool {
        let gaps_end = self.gaps_end();
        self.state.lock().first_kept() < gaps_end
    }

    /// The offset from which the log has no gaps.
    fn gaps_end(&self) -> i64 {
        let all = self.node.gaps.all.lock();
        let state = self.state.lock();
        let is_current = |entry: &&Entry| entry.version.term == state.applied().term;
        let has_read_transactions =
            all.get(&self.id).filter(is_current).is_some_and(|it| it.has_transactions);
        if has_read_transactions || !state.transactions().is_empty() {
            return state.high_watermark();
        }
        state.cleaning().map_or(0, |cleaning| cleaning.below)
    }

    async fn scan(&self, offsets: Range<i64>, max_ranges: usize, deadline: Instant) -> Option<()> {
        let (indexes, local_start) = (&self.node.gaps, self.local_log_start_offset().max(self.bounds().0));
        let local = offsets.start.max(local_start)..offsets.end.min(self.gaps_end());
        let unscanned = |entry: &mut Entry| {
            entry.index.keep_from(offsets.start);
            entry.index.unscanned(local.clone())
        };
        while let Some(next) = self.update_gaps(unscanned) {
            let _turn = timeout_at(deadline, indexes.reading.lock()).await.ok()?;
            (Instant::now() < deadline && indexes.ranges.load(Relaxed) < max_ranges).then_some(())?;
            let read = self.read_for_gaps(next, READ_BYTES);
            let scan = timeout_at(deadline + READ_TIMEOUT, read).await.ok()??;
            self.note_scan(&scan, |index| scan.batches.iter().for_each(|batch| index.note(batch)));
        }
        Some(())
    }

    /// Reads about `max_bytes` of these offsets. The disk returns whole entries, so the result has the later batches of the
    /// last entry too.
    async fn read_for_gaps(&self, offsets: Range<i64>, max_bytes: usize) -> Option<Scan> {
        let (first, version) = (offsets.start, self.scan_version());
        let prefix_end = version.compacted.0;
        let end = if first < prefix_end { prefix_end } else { version.high_watermark };
        let selection = Selection { offsets: first..end, max_bytes: usize::MAX, at_least_one: true };
        self.broken().is_none().then_some(())?;
        let pieces = self.pieces(offsets, max_bytes).await;
        let read = pieces.map(|pieces| Slice::default().with_batches(&pieces, &selection));
        let (described, slice) = self.describe_batches(first, prefix_end, read, true).await.ok()??;
        if slice.batches().flatten().any(|batch| batch.header.is_transactional()) {
            self.update_gaps(|entry| entry.has_transactions = true);
        }
        let batches: Vec<_> = described.into_iter().zip(slice.batches().flatten()).map(scanned).collect();
        (!batches.is_empty()).then_some(Scan { version, batches })
    }

    /// Lets `note` store the results of a scan, unless compaction has changed the log since.
    fn note_scan(&self, scan: &Scan, note: impl FnOnce(&mut GapIndex)) {
        self.update_gaps(|Entry { version, index, .. }| {
            if (version.term, version.compacted) == (scan.version.term, scan.version.compacted) {
                note(index);
                // The next update finds the transactions that were aborted during the read.
                version.high_watermark = version.high_watermark.min(scan.version.high_watermark);
            }
        });
    }

    fn scan_version(&self) -> ScanVersion {
        let (cleaned, state) = (self.cleaned(), self.state.lock());
        ScanVersion {
            term: state.applied().term,
            compacted: (state.prefix().end(), cleaned),
            high_watermark: state.high_watermark(),
        }
    }

    /// Brings the partition's index up to date with its log, and passes it to `update`.
    fn update_gaps<T>(&self, update: impl FnOnce(&mut Entry) -> T) -> T {
        let now = Instant::now();
        self.node.gaps.drop_idle(now);
        let mut all = self.node.gaps.all.lock();
        let version = self.scan_version();
        let new = || Entry {
            version,
            has_transactions: false,
            used: now,
            period_start: now,
            index: GapIndex::default(),
        };
        let entry = all.entry(self.id).or_insert_with(new);
        let ranges_of_others = self.node.gaps.ranges.load(Relaxed) - entry.index.size();
        // After a recovery, offsets may belong to other records.
        if entry.version.term != version.term {
            *entry = new();
        }
        if entry.version.compacted != version.compacted {
            entry.index.invalidate(0..self.cleaning().map_or(i64::MAX, |cleaning| cleaning.below));
        }
        if let Some(first) = self.first_aborted_since(entry.version.high_watermark) {
            entry.index.invalidate(first..i64::MAX);
        }
        if now.duration_since(entry.period_start) >= MIN_PERIOD {
            entry.period_start = now;
            entry.index.begin_period();
        }
        (entry.version, entry.used) = (version, now);
        let result = update(entry);
        self.node.gaps.ranges.store(ranges_of_others + entry.index.size(), Relaxed);
        result
    }

    /// The first offset of the transactions whose abort marker is at or after `offset`.
    fn first_aborted_since(&self, offset: i64) -> Option<i64> {
        self.state.lock().transactions().aborted(offset..i64::MAX).map(|aborted| aborted.first).min()
    }
}

/// Converts a batch that was described for `read_committed`.
fn scanned((described, batch): (LogBatch, SliceBatch<'_>)) -> ScannedBatch {
    let LogBatch { offsets, is_gap, removed } = described;
    let has_records = !batch.header.is_control() && batch.header.count > 0;
    ScannedBatch {
        gaps: if has_records { removed } else { vec![offsets.clone()] },
        offsets,
        is_aborted: is_gap && has_records,
        written_ms: batch.header.write_time(),
    }
}
