//! The state machine of a partition: its state is computed from the committed Raft entries alone.
//!
//! Applying an entry copies no records. It advances the end of the log (which, since only committed entries
//! are applied, is the high watermark), the producers, the leader epochs and the time index. Two replicas
//! that applied the same entries must have the same state, so nothing here may depend on a clock, on
//! randomness or on the order of a hash map.

mod codec;

use std::borrow::Cow;

use chronik_util::invariant;
use thiserror::Error;

use super::batch::batches;
use super::cleaning::{AbortedRecords, Cleaning};
use super::control::{Control, ControlError};
use super::epochs::{EpochTable, leader_epoch};
use super::error::BatchError;
use super::marker::Marker;
use super::prefix::{Chunk, Prefix};
use super::producers::Producers;
use super::retention::Retention;
use super::share::{SHARE, ShareEntry, ShareGroups};
use super::times::TimeIndex;
use super::transactions::Transactions;
use super::write_times::{Stamp, WriteTimes};

/// The first stamp of a partition treats this many bytes at the end of the log as possibly without timestamps,
/// so they are read once before they are deleted. Before them, only whole index intervals can lack timestamps.
const FIRST_STAMP_BYTES: u64 = 64 << 20;

/// The position of an entry in the Raft log. Only the term has a meaning here: it is the leader epoch.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Position {
    /// Raft term.
    pub term: u64,
    /// The leader that proposed it.
    pub leader: u64,
    /// Index in the Raft log.
    pub index: u64,
}

/// A committed entry with records.
#[derive(Debug, Clone, Copy)]
pub struct AppliedEntry<'a, B> {
    /// Its position in the Raft log.
    pub position: Position,
    /// Kafka offset of its first record.
    pub base: i64,
    /// Number of its records.
    pub count: u64,
    /// Its batches, one after the other. Each piece has whole batches.
    pub body: &'a [B],
}

/// Why an entry cannot be applied. None of these errors happens with an intact log: stop serving the partition on this
/// node and rebuild the replica from a peer. The state is as it was before.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ApplyError {
    /// The entry does not follow the applied ones.
    #[error("entry {index} does not follow the applied entry {applied}; rebuild this replica from a peer")]
    NotNext {
        /// Index of the entry.
        index: u64,
        /// Index of the newest applied entry.
        applied: u64,
    },
    /// The entry does not begin where the log ends.
    #[error(
        "entry {index} begins at offset {base} but the log ends at {end}; rebuild this replica from a peer"
    )]
    Offset {
        /// Index of the entry.
        index: u64,
        /// Its base offset.
        base: i64,
        /// The end of the log.
        end: i64,
    },
    /// The entry does not hold as many records as it says.
    #[error("entry {index} holds {found} records and claims {claimed}; rebuild this replica from a peer")]
    Count {
        /// Index of the entry.
        index: u64,
        /// Records that it claims.
        claimed: u64,
        /// Records in its batches.
        found: u64,
    },
    /// A batch of the entry cannot be read.
    #[error("entry {index} holds a bad batch; rebuild this replica from a peer: {source}")]
    Batch {
        /// Index of the entry.
        index: u64,
        /// What is wrong with the batch.
        source: BatchError,
    },
    /// The control entry is not understood. If this replica skipped it, its state would differ from that of the others.
    #[error("entry {index} cannot be applied: {source}")]
    Control {
        /// Index of the entry.
        index: u64,
        /// What is wrong with it.
        source: ControlError,
    },
}

/// Records that were deleted and can be undeleted for a while.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Deleted {
    /// Offset of the first of them.
    pub from: i64,
    /// Where the log began afterwards. Retention may have deleted more since: that comes back too.
    pub until: i64,
    /// When they were deleted, in ms since the epoch.
    pub at_ms: i64,
    /// Whether retention deleted them, rather than a client.
    pub by_retention: bool,
}

/// The state of one partition on one replica.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartitionState {
    applied: Position,
    log_start: i64,
    deleted: Option<Deleted>,
    /// Never before the first record that exists or can be undeleted.
    local_log_start: i64,
    end: i64,
    /// The number of batches in the log that no leader should have accepted; see [`PartitionState::apply`].
    out_of_sequence: u64,
    cleaning: Option<Cleaning>,
    validated_from: Option<i64>,
    prefix: Prefix,
    /// The chunks of the prefix that the leader is writing.
    next_prefix: Prefix,
    epochs: EpochTable,
    producers: Producers,
    transactions: Transactions,
    /// Begins with the first record that exists or can be undeleted.
    times: TimeIndex,
    /// `None` until the first stamp.
    write_times: Option<WriteTimes>,
    baseline: Option<Retention>,
    /// Where the log ended when its linked topic was promoted.
    copied_end: Option<i64>,
    shares: ShareGroups,
}

impl PartitionState {
    /// The state of a partition without entries.
    pub fn new() -> Self {
        Self::default()
    }

    /// The newest applied entry; all zero before the first.
    pub fn applied(&self) -> Position {
        self.applied
    }

    /// Offset of the first record that has not been deleted.
    pub fn log_start_offset(&self) -> i64 {
        self.log_start
    }

    /// The records that can be undeleted.
    pub fn deleted(&self) -> Option<Deleted> {
        self.deleted
    }

    /// Offset of the first record that the replicas keep on their disks. If it is after the log start offset,
    /// the records before it are only in the archive (KIP-405); if it is before that, deleted records are
    /// kept for a while.
    pub fn local_log_start_offset(&self) -> i64 {
        self.local_log_start
    }

    /// Offset after the newest committed record: consumers read up to here.
    pub fn high_watermark(&self) -> i64 {
        self.end
    }

    /// Offset of the first record whose transaction is open, else the high watermark: consumers with `read_committed` read up to here.
    pub fn last_stable_offset(&self) -> i64 {
        self.transactions.open().next().map_or(self.end, |(first, _)| first.max(self.log_start))
    }

    /// The open and the aborted transactions.
    pub fn transactions(&self) -> &Transactions {
        &self.transactions
    }

    /// The aborted records for a cleaning up to `below`. Those before the end of the prefix are forgotten, although the
    /// entry in which the prefix ends may still have some.
    pub fn aborted_for_cleaning(&self, below: i64) -> AbortedRecords {
        AbortedRecords::within(&self.transactions, self.prefix.end()..below)
    }

    /// What is to be cleaned; `None` if nothing ever was.
    pub fn cleaning(&self) -> Option<Cleaning> {
        self.cleaning
    }

    /// The offset from which the timestamps in batch headers, and so the time index, are reliable; `None` if there is none yet.
    /// Earlier batches may have a record that is newer than their header says.
    pub fn validated_from(&self) -> Option<i64> {
        self.validated_from
    }

    /// The chunks from which the first records are read.
    pub fn prefix(&self) -> &Prefix {
        &self.prefix
    }

    /// Records that the records before `below` have only this many bytes left on this replica. This is the
    /// one part of the state that is not the same on all replicas.
    pub fn note_cleaned(&mut self, below: i64, bytes: u64) {
        self.times.shrink(below, self.end, bytes);
    }

    /// The leader epochs.
    pub fn epochs(&self) -> &EpochTable {
        &self.epochs
    }

    /// The offset after the records that a link copied, once the partition is sealed.
    pub fn copied_end(&self) -> Option<i64> {
        self.copied_end
    }

    /// The share groups.
    pub fn shares(&self) -> &ShareGroups {
        &self.shares
    }

    /// The idempotent producers.
    pub fn producers(&self) -> &Producers {
        &self.producers
    }

    /// The time index.
    pub fn times(&self) -> Cow<'_, TimeIndex> {
        let mut times = Cow::Borrowed(&self.times);
        if self.deleted.is_some() {
            times.to_mut().truncate_prefix(self.log_start, self.end);
        }
        times
    }

    /// The time index with the records that can be undeleted.
    pub fn all_times(&self) -> &TimeIndex {
        &self.times
    }

    /// The longest retention that the partition has had since retention last deleted from it, if a leader has
    /// stored it. Records that a shorter one deletes are set aside.
    pub fn baseline(&self) -> Option<Retention> {
        self.baseline
    }

    /// The stamp that the leader should append at `now_ms`, if any.
    pub fn due_stamp(&self, now_ms: i64) -> Option<Stamp> {
        let offsets = if let Some(times) = &self.write_times {
            times.due(&self.times, self.end)?
        } else {
            let log = Some(self.first_kept()..self.end).filter(|log| !log.is_empty())?;
            let last = Retention { ms: None, bytes: Some(FIRST_STAMP_BYTES) };
            last.log_start(&self.times, log.clone(), now_ms).unwrap_or(log.start)..log.end
        };
        Some(Stamp { from: offsets.start, end: offsets.end, at_ms: now_ms })
    }

    /// The write times, in which records that have no stamp yet count as written at `now_ms`.
    pub fn write_times(&self, now_ms: i64) -> WriteTimes {
        let mut times = self.write_times.clone().unwrap_or_default();
        if let Some(stamp) = self.due_stamp(now_ms) {
            times.add(stamp);
        }
        times
    }

    /// Offset of the first record that exists or can be undeleted.
    pub fn first_kept(&self) -> i64 {
        self.deleted.map_or(self.log_start, |deleted| deleted.from)
    }

    /// Applies an entry without records: a leader's first entry of its term, or a change of membership.
    ///
    /// # Errors
    /// [`ApplyError::NotNext`].
    pub fn advance(&mut self, position: Position) -> Result<(), ApplyError> {
        self.check_next(position)?;
        self.applied = position;
        self.epochs.assign(leader_epoch(position.term), self.end);
        Ok(())
    }

    /// Applies a control entry.
    ///
    /// # Errors
    /// [`ApplyError::NotNext`] and [`ApplyError::Control`]; the state has not changed then.
    pub fn control(&mut self, position: Position, body: &[u8]) -> Result<(), ApplyError> {
        let index = position.index;
        if let Some((&kind @ SHARE, value)) = body.split_first() {
            let source = ControlError::Malformed { kind, length: body.len() };
            let entry = ShareEntry::decode(value).map_err(|_| ApplyError::Control { index, source })?;
            return self.advance(position).map(|()| self.shares.apply(entry));
        }
        let control = Control::decode(body).map_err(|source| ApplyError::Control { index, source })?;
        self.advance(position)?;
        let log_start = self.log_start;
        let undeletes = matches!(control, Control::Undelete | Control::UndeleteFrom(_));
        match control {
            Control::LogStart(offset) => drop(self.advance_log_start(offset)),
            Control::LocalLogStart(offset) => {
                self.local_log_start = self.local_log_start.max(offset.min(self.end));
                self.drop_unused_prefix();
            }
            Control::Chunk(chunk) => self.add_chunk(chunk, index),
            Control::SetAside { below, at_ms } => self.set_aside(below, at_ms, false),
            Control::Retain { baseline, below, set_aside_ms } => {
                self.baseline = Some(baseline);
                match set_aside_ms {
                    Some(at_ms) => self.set_aside(below, at_ms, true),
                    None => drop(self.advance_log_start(below)),
                }
            }
            Control::Stamp(stamp) => self.stamp(stamp),
            Control::Undelete => self.undelete(0),
            Control::UndeleteFrom(offset) => self.undelete(offset),
            Control::ForgetDeleted => self.forget_deleted(),
            Control::ForgetProducers => self.forget_producers(),
            Control::ForgetCopied(end) | Control::Seal(end) if end == self.end => {
                if matches!(control, Control::Seal(_)) {
                    self.copied_end = Some(end);
                }
                self.transactions.forget_open(self.first_kept());
                self.forget_producers();
            }
            Control::ForgetCopied(_) | Control::Seal(_) => {}
            Control::ExpireProducers(below) => {
                self.producers.expire(below, &self.transactions);
                self.transactions.expire(below);
            }
            Control::StopProducerClock => self.producers.stop_clock(),
            Control::Validated => self.validated_from = self.validated_from.or(Some(self.end)),
            Control::Clean { below, tombstones, at_ms } => {
                let before = self.cleaning.unwrap_or_default();
                self.cleaning = Some(before.extend(below.min(self.end), tombstones, at_ms));
                if below > before.below {
                    self.next_prefix = Prefix::default();
                }
            }
        }
        invariant!(
            undeletes || log_start <= self.log_start,
            "entry {index} moved the log start offset back from {log_start} to {}",
            self.log_start
        );
        self.check_offsets();
        Ok(())
    }

    /// [`PartitionState::decode`] rejects a state that fails these checks.
    fn check_offsets(&self) {
        let (first, start, local, end) = (self.first_kept(), self.log_start, self.local_log_start, self.end);
        invariant!((first..=end).contains(&start), "the log start offset {start} is not in {first}..={end}");
        invariant!(
            (first..=end).contains(&local),
            "the local log start offset {local} is not in {first}..={end}"
        );
    }

    fn set_aside(&mut self, below: i64, at_ms: i64, by_retention: bool) {
        let (from, until) = (self.log_start, below.min(self.end));
        if until > from {
            // A retention that is shortened in steps can be restored as a whole.
            let earlier = self.deleted.filter(|earlier| earlier.by_retention && by_retention);
            let from = earlier.map_or(from, |earlier| earlier.from);
            self.deleted = Some(Deleted { from, until, at_ms, by_retention });
            self.advance_log_start(until);
        }
    }

    fn undelete(&mut self, offset: i64) {
        let Some(deleted) = self.deleted.filter(|_| offset < self.log_start) else { return };
        self.log_start = offset.max(deleted.from);
        self.deleted =
            (offset > deleted.from).then(|| Deleted { until: deleted.until.min(offset), ..deleted });
        if deleted.by_retention {
            // The baseline may be the retention that deleted these records. It must not delete them permanently.
            self.baseline = None;
        }
    }

    fn stamp(&mut self, stamp: Stamp) {
        let times = self.write_times.get_or_insert_with(|| {
            // Records may have arrived since the leader proposed the stamp.
            let mut times = WriteTimes::default();
            times.note_unstamped(0..self.end);
            times
        });
        times.add(Stamp { end: stamp.end.min(self.end), ..stamp });
    }

    fn forget_producers(&mut self) {
        self.producers = Producers::default();
        self.transactions.forget_participants(self.end);
        // The batches of the other log were appended without validation.
        self.validated_from = None;
    }

    /// Applies a chunk. Its `position` is its Raft index plus one.
    fn add_chunk(&mut self, chunk: Chunk, position: u64) {
        let (is_current, first) =
            (self.cleaning.is_some_and(|order| order.below == chunk.below), self.first_kept());
        if is_current && self.next_prefix.add(chunk, position - 1, first) {
            self.prefix = std::mem::take(&mut self.next_prefix);
            self.transactions.forget_aborted(chunk.below);
            self.drop_unused_prefix();
        }
    }

    /// Applies an entry with records, and returns how many of its batches were out of sequence.
    ///
    /// On the leader that has accepted the batches from their producers, that number is 0 unless there is a bug. It
    /// checks producers against the applied state and its in-flight batches. It serves only after it has applied the
    /// first entry of its own term, so it knows everything that earlier leaders committed, and a proposal of an
    /// earlier term that is not in the log by then never will be.
    ///
    /// Compaction leaves gaps in the sequences, so the number can be positive for a replica that applies a compacted
    /// log, and for batches that are copied from one. In every case the replica keeps the records, since their
    /// offsets are given, and leaves the producer in a defined state (see [`Producers::record`]).
    ///
    /// # Errors
    /// [`ApplyError`]; the state has not changed then.
    pub fn apply<B: AsRef<[u8]>>(&mut self, entry: &AppliedEntry<'_, B>) -> Result<u32, ApplyError> {
        let end = self.check(entry)?;
        let stable_before = self.last_stable_offset();
        self.applied = entry.position;
        self.epochs.assign(leader_epoch(entry.position.term), entry.base);

        let mut out_of_sequence = 0;
        let mut base = entry.base;
        let parts = entry.body.iter().map(AsRef::as_ref);
        for (header, bytes) in
            parts.flat_map(|part| batches(part).flatten().map(|(header, at)| (header, &part[at])))
        {
            if header.is_control() {
                Marker::decode(bytes).inspect(|marker| self.transactions.record_marker(marker, base));
            } else if header.is_transactional() {
                self.transactions.record_batch(header.producer(), base);
            }
            self.times.append(base, header.max_timestamp, header.size as u64);
            if let Some(batch) = header.sequenced()
                && !self.producers.record(&batch, base, header.max_timestamp, &self.transactions)
            {
                out_of_sequence += 1;
            }
            let next = base + header.offsets().map_or(0, i64::from);
            if header.write_time().is_none()
                && header.count > 0
                && let Some(times) = &mut self.write_times
            {
                times.note_unstamped(base..next);
            }
            base = next;
        }
        self.end = end;
        invariant!(base == end, "the applied batches end at offset {base}, but their entry ends at {end}");
        let stable = self.last_stable_offset();
        invariant!(stable_before <= stable, "the last stable offset fell from {stable_before} to {stable}");
        invariant!(stable <= end, "the last stable offset {stable} is after the high watermark {end}");
        self.out_of_sequence = self.out_of_sequence.saturating_add(out_of_sequence.into());
        Ok(out_of_sequence)
    }

    /// Checks everything that can be wrong with an entry. Returns the end of the log after the entry.
    fn check<B: AsRef<[u8]>>(&self, entry: &AppliedEntry<'_, B>) -> Result<i64, ApplyError> {
        let index = entry.position.index;
        self.check_next(entry.position)?;
        let begins_elsewhere = ApplyError::Offset { index, base: entry.base, end: self.end };
        if entry.base != self.end {
            return Err(begins_elsewhere);
        }
        let mut found = 0;
        for batch in entry.body.iter().flat_map(|part| batches(part.as_ref())) {
            let offsets = batch.and_then(|(header, _)| header.offsets());
            found += u64::from(offsets.map_err(|source| ApplyError::Batch { index, source })?);
        }
        if found != entry.count {
            return Err(ApplyError::Count { index, claimed: entry.count, found });
        }
        entry.base.checked_add_unsigned(found).ok_or(begins_elsewhere)
    }

    fn check_next(&self, position: Position) -> Result<(), ApplyError> {
        if position.index > self.applied.index {
            return Ok(());
        }
        Err(ApplyError::NotNext { index: position.index, applied: self.applied.index })
    }

    /// Deletes the records below `offset` (retention, `DeleteRecords`) and returns the new log start offset,
    /// which never exceeds the high watermark and never goes back. Producers are kept, as in Kafka. If
    /// records before them can be undeleted, so can these.
    pub fn advance_log_start(&mut self, offset: i64) -> i64 {
        let offset = offset.min(self.end);
        if offset > self.log_start {
            self.log_start = offset;
            // Dropped epochs are not needed if the records are undeleted: see `EpochTable`.
            self.epochs.truncate_prefix(offset);
            self.drop_deleted();
        }
        self.log_start
    }

    fn forget_deleted(&mut self) {
        self.deleted = None;
        self.drop_deleted();
    }

    /// Forgets the records that can neither be read nor be undeleted.
    fn drop_deleted(&mut self) {
        let first = self.first_kept();
        self.local_log_start = self.local_log_start.max(first);
        self.times.truncate_prefix(first, self.end);
        if let Some(times) = &mut self.write_times {
            times.truncate_prefix(first);
        }
        self.transactions.forget_aborted(first);
        self.drop_unused_prefix();
    }

    fn drop_unused_prefix(&mut self) {
        if self.prefix.end() <= self.local_log_start {
            self.prefix = Prefix::default();
        }
    }
}

#[cfg(test)]
mod tests;
