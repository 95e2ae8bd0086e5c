//! Cleans this replica's log of a compacted topic, as its leader has requested ([`Cleaning`]).
//!
//! Each replica cleans its own disk independently. A log entry keeps its index, term and offsets and gets a
//! smaller body, so Raft is unaffected. Only entries in sealed WAL files are rewritten, and they are committed.
//! After a crash, start-up may apply them again with their new bodies. The old body stays on disk until the new one is durable.
//!
//! Must never: hold more keys in memory than [`MAX_KEYS`] and those of one piece of the log, or starve
//! clients of disk or CPU time: after each step it pauses for as long as the step took.

use std::collections::HashSet;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::time::Duration;

use chronik_util::blocking;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{AppendError, LivePartition, ReadError};
use chronik_log::{BatchHeader, Chunk, Cleaning, Control, LastOffsets, RecordFilter, Retention, batches};
use chronik_wal::{Activity, GroupLog, Wal, WalError};

/// The maximum number of keys in memory, about 100 MB. With more keys, cleaning takes several passes.
const MAX_KEYS: usize = 7 << 18;
/// How many bytes of the log are read at once.
const PIECE: usize = 4 << 20;
/// How long the leader reads to find the first record that is too young to be cleaned.
const READ_TIME: Duration = Duration::from_secs(30);

/// How far a replica's log is clean.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CleanedLog {
    /// Of the records before this offset, only the last one of each key is there.
    pub below: i64,
    /// There are no tombstones before this offset.
    pub no_tombstones: i64,
    /// The number of tombstones after that.
    pub tombstones: u64,
    /// The number of batches that could not be read, and may have records that tombstones delete.
    #[serde(default)]
    pub unreadable: u64,
}

impl CleanedLog {
    /// Whether this completes the requested cleaning.
    pub fn fulfils(&self, order: &Cleaning) -> bool {
        self.below >= order.below && self.no_tombstones >= order.tombstones
    }
}

/// A part of a log in which all replicas that have completed a cleaning have the same records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CleanRange {
    /// Its first offset. The records before it are deleted, or only in the archive.
    pub first: i64,
    /// The records before this offset are read from the `chunks`.
    pub prefix_end: i64,
    /// The Raft indexes of the chunks of the prefix, in order.
    pub chunks: Vec<u64>,
    /// See [`Cleaning::below`].
    pub below: i64,
    /// See [`Cleaning::tombstones`].
    pub tombstones: i64,
}

/// How much of a log could be cleaned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cleanable {
    /// Offset after the last record of that part.
    pub until: i64,
    /// Its size in bytes.
    pub bytes: u64,
    /// How much of it was never cleaned, in bytes.
    pub dirty_bytes: u64,
    /// When the oldest of these records were written, in ms since the epoch; `None` if that is unknown.
    pub since_ms: Option<i64>,
}

/// The settings that decide which records may be cleaned.
#[derive(Debug, Clone, Copy)]
pub struct CleaningLimits {
    /// Records from this offset on stay.
    pub at_most: i64,
    /// The newest records stay until the first dirty one is this old, as in Kafka's active segment,
    pub segment_ms: i64,
    /// or until this many bytes follow them.
    pub segment_bytes: u64,
    /// Records stay until they are this old.
    pub min_lag_ms: i64,
    /// Once the first dirty record is this old, even the last record of the log replaces earlier ones.
    pub max_lag_ms: i64,
}

/// What a replica needs to know to clean a part of its log.
struct Work {
    last: LastOffsets,
    first: i64,
    /// Consumers read the batches before this offset from the archive. They stay as they are, so that a replica that is made of this log
    /// knows which of them were aborted.
    archived_below: i64,
    below: i64,
    tombstones: i64,
    remembered: HashSet<i64>,
}

/// What is left of a log.
#[derive(Default)]
struct Left {
    tombstones: u64,
    unreadable: u64,
}

impl LivePartition {
    /// What the replicas are to clean; `None` if nothing ever was.
    pub fn cleaning(&self) -> Option<Cleaning> {
        self.state.lock().cleaning()
    }

    /// How much of the log could be cleaned at `now_ms`; `None` if nothing of that is new, or if `is_due` rejects it.
    pub async fn cleanable(
        &self,
        limits: CleaningLimits,
        now_ms: i64,
        is_due: impl Fn(&Cleanable) -> bool,
    ) -> Result<Option<Cleanable>, ReadError> {
        let (first, from, end, mut until) = {
            let state = self.state.lock();
            let (first, end) =
                (state.log_start_offset().max(state.local_log_start_offset()), state.high_watermark());
            let first_open = state.transactions().open().next().map_or(end, |(first, _)| first);
            (
                first,
                state.cleaning().map_or(0, |order| order.below).max(first),
                end,
                first_open.min(limits.at_most),
            )
        };
        if until <= from {
            return Ok(None);
        }
        let since_ms = self.first_written_ms(from, now_ms).await?;
        let waited_ms = since_ms.map_or(0, |since_ms| now_ms.saturating_sub(since_ms));
        let is_overdue = waited_ms >= limits.max_lag_ms;
        if !is_overdue && waited_ms < limits.segment_ms {
            let closed =
                Retention { ms: Some(limits.segment_ms.unsigned_abs()), bytes: Some(limits.segment_bytes) };
            until = until.min(self.expired_from(first, closed, now_ms));
        }
        // Consumers wait for the last offset, so it must keep its record or its marker.
        let stays = |header: &BatchHeader, _| ControlFlow::Break(!header.is_control());
        if until == end && !(is_overdue && self.visit_batches(end - 1..end, stays).await? == Some(true)) {
            until -= 1;
        }
        let due = |until| {
            let state = self.state.lock();
            let [all, dirty, rest] =
                [first, from, until].map(|at| state.all_times().bytes_from(at, state.high_watermark()));
            let (bytes, dirty_bytes) = (all.saturating_sub(rest), dirty.saturating_sub(rest));
            Some(Cleanable { until, bytes, dirty_bytes, since_ms }).filter(|it| until > from && is_due(it))
        };
        if limits.min_lag_ms > 0 && due(until).is_some() {
            let lag = Retention { ms: Some(limits.min_lag_ms.unsigned_abs()), bytes: None };
            let delay_ms =
                if is_overdue { 0 } else { limits.segment_ms.min(limits.min_lag_ms).unsigned_abs() };
            until =
                self.find_expired(from..until, lag, delay_ms, now_ms, Instant::now() + READ_TIME).await.below;
        }
        Ok(due(until))
    }

    /// Whether the record at `offset`, or a chunk of the prefix, is in the file that the WAL is writing, so that it cannot be cleaned yet.
    pub fn is_being_written(&self, wal: &Wal, offset: i64) -> bool {
        let after_chunks = self.after_chunks();
        self.group().is_some_and(|group| {
            group.log().file_with(offset as u64) == Some(wal.tail_file())
                || after_chunks > group.log().sealed_next()
        })
    }

    /// The Raft index after the last chunk of the prefix; 0 if there is none.
    fn after_chunks(&self) -> u64 {
        self.state.lock().prefix().next_index()
    }

    /// How far this replica is known to be clean.
    pub fn cleaned(&self) -> CleanedLog {
        *self.cleaned.lock()
    }

    /// Returns the range that this replica has cleaned; `None` while it is cleaning.
    pub fn clean_range(&self) -> Option<CleanRange> {
        let (cleaned, state) = (self.cleaned(), self.state.lock());
        let Cleaning { below, tombstones, .. } = state.cleaning().filter(|order| cleaned.fulfils(order))?;
        let first = state.first_kept().max(state.local_log_start_offset());
        let (prefix_end, chunks) = (state.prefix().end(), state.prefix().indexes().collect());
        Some(CleanRange { first, prefix_end, chunks, below, tombstones })
    }

    /// Whether these entries, which begin at the offset `base`, have records that each replica cleans in its own time.
    pub fn has_cleaned_records(&self, entries: &Range<u64>, base: i64) -> bool {
        let state = self.state.lock();
        state.cleaning().is_some_and(|order| base.max(state.first_kept()) < order.below)
            || state.prefix().indexes().any(|index| entries.contains(&index))
    }

    /// The size in bytes of the records that this replica has not cleaned yet, whether or not cleaning was
    /// requested.
    pub fn uncompacted_bytes(&self) -> u64 {
        self.bytes_from(self.cleaned().below.max(self.bounds().0))
    }

    /// Notes how far this replica is clean, for [`Self::uncompacted_bytes`]. The replica does not know this
    /// after a restart.
    pub fn note_clean(&self, log: &CleanedLog) {
        *self.cleaned.lock() = *log;
    }

    /// Asks all replicas to clean the log below an offset, and to remove the tombstones below another one. On
    /// return, the request is committed.
    pub async fn propose_cleaning(
        &self,
        below: i64,
        tombstones: i64,
        now_ms: i64,
    ) -> Result<(), AppendError> {
        let (_, term) = self.ready().await?;
        self.propose(term, Control::Clean { below, tombstones, at_ms: now_ms }).await
    }

    /// Cleans the log as far as the leader has requested. `before` says how far it is clean already. What is
    /// not in a sealed file of the WAL yet is left for another time: then the result does not
    /// [fulfil](CleanedLog::fulfils) the request.
    pub async fn clean(&self, wal: &Wal, before: CleanedLog) -> Result<CleanedLog, ReadError> {
        let unavailable = || ReadError::Unavailable("it is starting".to_owned());
        let group = self.group().filter(|_| self.broken().is_none()).ok_or_else(unavailable)?;
        let (log, mut done, first) = (group.log(), before, self.first_kept());
        // No records exist before that offset, and none can be undeleted.
        (done.below, done.no_tombstones) = (done.below.max(first), done.no_tombstones.max(first));
        while let Some(order) = self.cleaning().filter(|order| !done.fulfils(order)) {
            let (prefix, local_start) = {
                let state = self.state.lock();
                (state.prefix().clone(), state.local_log_start_offset())
            };
            let after_chunks = prefix.next_index();
            if after_chunks > log.sealed_next() {
                break;
            }
            // The prefix has one record of each key already.
            let from = done.below.max(prefix.end()).max(local_start);
            let (last, below, end) = self.last_offsets(log, from, order.below).await?;
            let tombstones = order.tombstones.min(below);
            if (below, tombstones) <= (done.below, done.no_tombstones) {
                break;
            }
            let remembered = self.state.lock().producers().remembered().collect();
            let archived_below = if local_start > first { local_start } else { 0 };
            let work = Arc::new(Work { last, first, archived_below, below, tombstones, remembered });
            let Left { tombstones: left, unreadable } =
                filter_entries(wal, log, end.max(after_chunks), &work).await?;
            done = CleanedLog { below, no_tombstones: tombstones, tombstones: left, unreadable };
            let later_chunks = prefix.indexes().filter(|index| *index >= end);
            let bytes =
                log.bytes(0..end) + later_chunks.map(|index| log.bytes(index..index + 1)).sum::<u64>();
            self.state.lock().note_cleaned(below, bytes);
            self.note_clean(&done);
        }
        Ok(done)
    }

    /// Reads the keys of the records in `from..below`, or as many as fit into memory. Returns them with the
    /// offset where that ended, and the index of the next entry.
    async fn last_offsets(
        &self,
        log: &GroupLog,
        from: i64,
        below: i64,
    ) -> Result<(LastOffsets, i64, u64), ReadError> {
        let aborted = self.state.lock().aborted_for_cleaning(below);
        let (mut last, mut reached) = (LastOffsets::without(aborted), from);
        let find = move |log: &GroupLog| log.locate(from as u64);
        let mut next = run_blocking(log, find).await?.unwrap_or(u64::MAX).min(log.sealed_next());
        while reached < below && last.len() < MAX_KEYS && is_sealed(log, next) {
            let began = Instant::now();
            let read = move |log: &GroupLog| -> Result<_, WalError> {
                for entry in log.examine(next..u64::MAX, PIECE)? {
                    let end = entry.base + u64::from(entry.count);
                    if entry.count > 0 {
                        last.note(&entry.body.to_bytes(), entry.base as i64);
                    }
                    (next, reached) = (entry.id.index + 1, reached.max(end as i64));
                    if reached >= below || !is_sealed(log, next) {
                        break;
                    }
                }
                Ok((last, next, reached))
            };
            let (read, cost) = run_blocking(log, |log| Ok(log.metered(Activity::Compaction, read))).await?;
            (last, next, reached) = read?;
            tokio::time::sleep(began.elapsed().max(cost.pause)).await;
        }
        Ok((last, reached.min(below), next))
    }
}

/// Whether the entry at `index` is in a file that is not written any more.
fn is_sealed(log: &GroupLog, index: u64) -> bool {
    index < log.sealed_next()
}

/// Drops the replaced records from all entries before `end`.
async fn filter_entries(wal: &Wal, log: &GroupLog, end: u64, work: &Arc<Work>) -> Result<Left, ReadError> {
    let (mut next, mut all) = (log.state().first_index(), Left::default());
    while next < end {
        let (began, wal, work, id) = (Instant::now(), wal.clone(), work.clone(), log.id());
        let step = move |_: &GroupLog| work.step(&wal, id, next..end);
        let (reached, left) = run_blocking(log, step).await?;
        (all.tombstones, all.unreadable) =
            (all.tombstones + left.tombstones, all.unreadable + left.unreadable);
        let purged = log.state().first_index();
        let cannot = || ReadError::Unavailable(format!("entry {next} cannot be rewritten"));
        next = reached.or_else(|| (purged > next).then_some(purged)).ok_or_else(cannot)?;
        tokio::time::sleep(began.elapsed()).await;
    }
    Ok(all)
}

impl Work {
    fn step(&self, wal: &Wal, group: u64, entries: Range<u64>) -> Result<(Option<u64>, Left), WalError> {
        let Self { last, first, archived_below, below, tombstones, remembered } = self;
        let record_filter =
            RecordFilter { last, first: *first, below: *below, tombstones: *tombstones, remembered };
        let mut left = Left::default();
        let reached = wal.rewrite(group, entries, &mut |entry, body| {
            let (untouched, base) = match entry.count {
                0 => (Chunk::HEADER_LEN, Chunk::decode(body)?.first),
                _ => first_batch_from(body, entry.base as i64, *archived_below),
            };
            let (head, records) = body.split_at(untouched);
            let cleaned = record_filter.clean(records, base);
            left.tombstones += cleaned.tombstones;
            left.unreadable += cleaned.unreadable;
            cleaned
                .body
                .map(|records| if head.is_empty() { records } else { [head, &records].concat().into() })
        })?;
        Ok((reached, left))
    }
}

/// The position and the offset of the first batch at or after `offset`, in an entry that begins at `base`.
fn first_batch_from(body: &[u8], mut base: i64, offset: i64) -> (usize, i64) {
    for (header, range) in batches(body).flatten() {
        if base >= offset {
            return (range.start, base);
        }
        base += header.offsets().map_or(0, i64::from);
    }
    (body.len(), base)
}

/// Runs blocking disk work on another thread.
pub(super) async fn run_blocking<T: Send + 'static>(
    log: &GroupLog,
    work: impl FnOnce(&GroupLog) -> Result<T, WalError> + Send + 'static,
) -> Result<T, ReadError> {
    let log = log.clone();
    Ok(blocking::run(move || work(&log)).await.unwrap_or(Err(WalError::Closed))?)
}
