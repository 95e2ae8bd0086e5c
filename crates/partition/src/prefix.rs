//! Rewrites the cleaned part of a log as a [compacted prefix](chronik_log::prefix), and purges the entries that it replaces.
//!
//! 1. The leader reads the live records from its own cleaned log, and proposes them in chunks. Each chunk is on the disks of a quorum
//!    before the next one is read. Until the last one is applied, all reads go to the old entries.
//! 2. Each replica that has applied the last chunk has all chunks on its disk. It saves the state before the first entry that is still
//!    needed as its Raft snapshot, and then purges the log up to there.
//!
//! Must never: purge a chunk that is still read. If the prefix ended at the end of the log, its chunks precede the next record.

use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use chronik_util::blocking;
use chronik_util::retry::Backoff;
use tokio::sync::MutexGuard;

use super::cleaning::run_blocking;
use super::reader::Piece;
use super::{AppendError, LivePartition, PartitionMachine, ReadError};
use chronik_log::{AbortedRecords, BatchHeader, Chunk, Condenser, Control, batches};
use chronik_raft::Group;
use chronik_wal::{Body, GroupLog, Wal};

/// The size from which batches make a chunk, in bytes.
const CHUNK_BYTES: usize = 1 << 20;
/// What an entry without live records takes on the disk, in bytes: its frame and an empty batch.
const DEAD_ENTRY_BYTES: u64 = 139;
/// Fewer entries than this are not worth a rewrite.
const MIN_ENTRIES: u64 = 128;
/// A log of up to this many bytes is rewritten even for a single old transaction marker.
const SMALL_BYTES: u64 = 16 << 20;
/// How long a purge may take to reach the WAL.
const PURGED_WITHIN: Duration = Duration::from_secs(5);
const PURGE_BACKOFF: Backoff = Backoff::fixed(Duration::from_millis(10));

/// Why the prefix was not rewritten or the log not purged.
#[derive(Debug, thiserror::Error)]
pub enum PrefixError {
    /// The log cannot be read or purged.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A chunk was not committed.
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl LivePartition {
    /// Keeps other tasks from cleaning or rewriting this replica's log until the guard is dropped; `None` if one is doing so.
    pub fn try_lock_log(&self) -> Option<MutexGuard<'_, ()>> {
        self.log_lock.try_lock().ok()
    }

    /// Like [`Self::try_lock_log`], and waits.
    pub async fn lock_log(&self) -> MutexGuard<'_, ()> {
        self.log_lock.lock().await
    }

    /// Reads about `enough` bytes of these offsets through a [`Condenser`]. Returns the batches and their offsets.
    pub async fn read_condensed(
        &self,
        offsets: Range<i64>,
        enough: usize,
        keeps_markers: bool,
    ) -> Result<(Range<i64>, Bytes), ReadError> {
        let mut copy = {
            let state = self.state.lock();
            let below = state.cleaning().map_or(0, |order| order.below);
            Condenser::new(
                offsets.clone(),
                below,
                AbortedRecords::new(state.transactions(), below),
                keeps_markers,
            )
        };
        while copy.next() < offsets.end && copy.bytes() < enough {
            let from = copy.next();
            let slice = self.read_kept(from..offsets.end, CHUNK_BYTES).await?;
            let condense = move || {
                let bytes = slice.pieces.concat();
                batches(&bytes).flatten().for_each(|(header, range)| copy.push(&header, &bytes[range]));
                copy
            };
            let condensed = blocking::run(condense).await.filter(|copy| copy.next() > from);
            copy =
                condensed.ok_or_else(|| ReadError::Unavailable(format!("offset {from} cannot be read")))?;
        }
        Ok(copy.finish())
    }

    /// Rewrites the prefix up to `below` if the entries that it replaces are at least half as large as its
    /// batches, or if the log is small and has a transaction marker before `old_markers`.
    ///
    /// This node must lead in `term`, and must have cleaned its log up to that offset.
    /// `has_capacity` says whether another chunk may be appended.
    pub async fn rewrite_prefix(
        &self,
        term: u64,
        below: i64,
        old_markers: i64,
        has_capacity: impl Fn() -> bool,
    ) -> Result<(), PrefixError> {
        let (mut next, prefix_end) = (self.first_kept(), self.state.lock().prefix().end());
        let from = next.max(prefix_end);
        if below <= from || *self.prefix_considered.lock() == (below, old_markers) {
            return Ok(());
        }
        let group = self.group().ok_or(AppendError::NotLeader)?;
        let count = move |log: &GroupLog| Ok(log.locate(from as u64)?.zip(log.locate(below as u64 - 1)?));
        let entries = run_blocking(group.log(), count).await?.map_or(0, |(first, last)| last - first + 1);
        let bytes = self.bytes_from(next) - self.bytes_from(below).min(self.bytes_from(next));
        let marker = |header: &BatchHeader, _| {
            if header.is_control() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let is_due = (entries >= MIN_ENTRIES && 2 * entries * DEAD_ENTRY_BYTES >= bytes)
            || (bytes <= SMALL_BYTES && self.visit_batches(from..old_markers, marker).await?.is_some());
        if !is_due {
            *self.prefix_considered.lock() = (below, old_markers);
            return Ok(());
        }
        while next < below && has_capacity() && self.cleaning().is_some_and(|order| order.below == below) {
            let began = tokio::time::Instant::now();
            let (offsets, records) = self.read_condensed(next..below, CHUNK_BYTES, false).await?;
            // The last batch may reach beyond the prefix. Its later offsets are read from its own entry.
            let header =
                Control::Chunk(Chunk { first: offsets.start, end: offsets.end.min(below), below }).encode();
            self.propose_body(term, Body::Many([header, records].into())).await?;
            next = offsets.end;
            if next < below {
                tokio::time::sleep(began.elapsed()).await;
            }
        }
        Ok(())
    }

    /// The Raft index of the first chunk that is still read, and the offset at which the prefix ends.
    fn needed_prefix(&self) -> Option<(u64, i64)> {
        let state = self.state.lock();
        Some((state.prefix().find(state.local_log_start_offset())?, state.prefix().end()))
    }

    /// The offset at which the prefix ends, if its chunks are purged. Versions 2.4 and 2.5 could do that. A replica
    /// that has just received a snapshot lacks them too, until it has applied the chunks of the next prefix.
    pub fn lost_prefix_end(&self) -> Option<i64> {
        // Read first: a purge follows the change of the state that allows it.
        let first_entry = self.group()?.log().state().first_index();
        self.needed_prefix().filter(|(chunk, _)| *chunk < first_entry).map(|(_, end)| end)
    }

    /// Purges the entries that the prefix replaces, and frees their space.
    pub async fn purge_before_prefix(&self, wal: &Wal) -> Result<(), PrefixError> {
        let (first_chunk, end) = self.needed_prefix().unwrap_or_default();
        let Some(group) = self.group().filter(|_| self.prefix_purged.load(Ordering::Relaxed) < end) else {
            return Ok(());
        };
        let log = group.log();
        let first_needed = end.min(self.bounds().1 - 1);
        let first = run_blocking(log, move |log| log.locate(first_needed as u64)).await?;
        // The entries must not be purged before the chunks are on this disk: a leader applies what others have stored.
        let last_chunk = self.state.lock().prefix().next_index().saturating_sub(1);
        if run_blocking(log, move |log| log.examine(last_chunk..last_chunk + 1, 1)).await?.is_empty() {
            return Ok(());
        }
        let first = first.map(|first| first.min(first_chunk));
        if let Some(first) = first.filter(|first| *first > log.state().first_index()) {
            self.purge_before(&group, first).await?;
            // A segment is deleted only when all its entries are purged, so the live ones move to a new segment.
            let (wal, id) = (wal.clone(), self.id);
            run_blocking(log, move |_| wal.rewrite(id, first..first + 1, &mut |_, _| None)).await?;
        }
        self.prefix_purged.store(end, Ordering::Relaxed);
        Ok(())
    }

    /// Purges all entries before the one with the local log start offset. This reads those entries.
    pub async fn purge_deleted(&self) -> Result<(), ReadError> {
        let (start, end, after_applied) = {
            let state = self.state.lock();
            (state.local_log_start_offset(), state.high_watermark(), state.applied().index)
        };
        let has_deleted = |group: &Arc<Group>| start as u64 > group.log().state().purged_base;
        let Some(group) = self.group().filter(has_deleted) else { return Ok(()) };
        let log = group.log();
        let first = if start == end {
            Some(after_applied)
        } else {
            run_blocking(log, move |log| log.locate(start as u64)).await?
        };
        let Some(first) = first.filter(|first| *first > log.state().first_index()) else { return Ok(()) };
        // A leader applies what others have stored. The deletion must be on this disk before the purge.
        let (deadline, mut backoff) = (tokio::time::Instant::now() + PURGED_WITHIN, PURGE_BACKOFF);
        while !log.is_durable(after_applied - 1) {
            if !backoff.pause_before(deadline).await {
                return Err(ReadError::Unavailable("its disk is behind".to_owned()));
            }
        }
        self.purge_before(&group, first).await
    }

    /// Purges the entries before the Raft index `first`, and waits a while for that to reach the WAL.
    async fn purge_before(&self, group: &Arc<Group>, first: u64) -> Result<(), ReadError> {
        let scratch = Self::new(self.id, self.topic, self.index, Arc::default());
        let purged = group.purge_through(first - 1, Arc::new(PartitionMachine(scratch))).await;
        purged.map_err(|e| ReadError::Unavailable(e.to_string()))?;
        let (deadline, mut backoff) = (tokio::time::Instant::now() + PURGED_WITHIN, PURGE_BACKOFF);
        while group.log().state().first_index() < first && backoff.pause_before(deadline).await {}
        Ok(())
    }

    /// Reads the batches from `offset` on of the chunk at a Raft index.
    pub(super) async fn chunk(&self, index: u64, offset: i64) -> Result<Vec<Piece>, ReadError> {
        let missing = || ReadError::Unavailable(format!("entry {index} with compacted records is missing"));
        let group = self.group().ok_or_else(missing)?;
        let entry = run_blocking(group.log(), move |log| log.read(index..index + 1, 1)).await?.pop();
        let body = entry.ok_or_else(missing)?.body.to_bytes();
        let (mut next, records) =
            (Chunk::decode(&body).ok_or_else(missing)?.first, body.slice(Chunk::HEADER_LEN..));
        let epochs = self.state.lock().epochs().clone();
        let pieces = batches(&records).flatten().map(|(header, range)| {
            let first = next;
            next += header.offsets().map_or(0, i64::from);
            let leader_epoch = epochs.epoch_of(first).unwrap_or(header.leader_epoch);
            Piece { first, end: next, leader_epoch, body: Body::One(records.slice(range)) }
        });
        Ok(pieces.filter(|piece| piece.end > offset).collect())
    }
}
