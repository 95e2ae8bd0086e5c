//! Reads batches for share fetches, which usually need only a small part of a log entry.
//!
//! The WAL reads and verifies whole entries. A node therefore caches a few large ones that are partly delivered.
//!
//! Must never: pass over an offset that has no batch, or use an entry whose aborted transactions are forgotten.

use std::collections::VecDeque;
use std::ops::Range;

use chronik_log::share::LogBatch;
use chronik_log::{AbortedRecords, RecordSet};
use chronik_raft::GroupId;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use crate::offsets::MAX_EXPANDED;
use crate::reader::{Piece, Reader, Selection};
use crate::{LivePartition, ReadError, Slice};

/// The most bytes of entries that a node caches.
const CACHE_BYTES: usize = 16 << 20;
/// A read of this many bytes is cheap enough to repeat.
const SMALL_READ: usize = 128 << 10;

/// How much a fetch may read.
#[derive(Debug, Clone, Copy)]
pub(super) struct ReadLimits {
    pub(super) max_bytes: usize,
    pub(super) at_least_one_batch: bool,
    pub(super) remote_deadline: Instant,
}

impl ReadLimits {
    fn select(self, offsets: Range<i64>) -> Selection {
        Selection { offsets, max_bytes: self.max_bytes, at_least_one: self.at_least_one_batch }
    }
}

/// A log as long as its cached entries are valid.
#[derive(Clone, Copy, PartialEq)]
struct LogVersion {
    id: GroupId,
    term: u64,
    prefix_end: i64,
}

/// The entries that share fetches have read in part, the least recently used first.
#[derive(Default)]
pub(crate) struct EntryCache(Mutex<VecDeque<(LogVersion, Piece)>>);

impl EntryCache {
    fn take(&self, log: LogVersion, offset: i64) -> Option<Piece> {
        let mut entries = self.0.lock();
        let index = entries
            .iter()
            .position(|(of, entry)| *of == log && (entry.first..entry.end).contains(&offset))?;
        entries.remove(index).map(|(_, entry)| entry)
    }

    fn put(&self, log: LogVersion, entry: Piece) {
        let mut entries = self.0.lock();
        entries.push_back((log, entry));
        while entries.iter().map(|(_, entry)| entry.body.len()).sum::<usize>() > CACHE_BYTES {
            entries.pop_front();
        }
    }
}

impl LivePartition {
    /// Reads as many batches of these offsets as the limits allow, and returns their descriptions with them.
    /// Returns `None` if the log has changed meanwhile.
    pub(super) async fn read_shared(
        &self,
        offsets: Range<i64>,
        read_committed: bool,
        limits: ReadLimits,
    ) -> Result<Option<(Vec<LogBatch>, Slice)>, ReadError> {
        let (first, term) = (offsets.start, self.applied_term());
        let log = LogVersion { id: self.id, term, prefix_end: self.state.lock().prefix().end() };
        let read = if first < self.local_log_start_offset() {
            self.read_shared_remote(offsets, limits).await
        } else {
            self.read_shared_local(log, offsets, limits).await
        };
        self.describe_batches(first, log.prefix_end, read, read_committed).await
    }

    /// Describes the result of a read from the offset `first`, which began when the prefix ended at `prefix_end`.
    pub(super) async fn describe_batches(
        &self,
        first: i64,
        prefix_end: i64,
        read: Result<Slice, ReadError>,
        read_committed: bool,
    ) -> Result<Option<(Vec<LogBatch>, Slice)>, ReadError> {
        let (slice, aborted) = {
            let state = self.state.lock();
            // The state may have forgotten which of the deleted or rewritten records were aborted.
            if first < state.log_start_offset() || state.prefix().end() != prefix_end {
                return Ok(None);
            }
            let slice = read?;
            let aborted =
                read_committed.then(|| AbortedRecords::within(state.transactions(), slice.offsets.clone()));
            (slice, aborted)
        };
        let mut batches = classify(&slice, first, aborted.as_ref())?;
        let each = batches.iter().zip(slice.batches().flatten()).enumerate();
        let compacted = each.filter_map(|(index, (described, batch))| {
            (!described.is_gap && batch.header.count <= batch.header.last_offset_delta)
                .then(|| (index, batch.header, batch.shared_rest()))
        });
        let compacted: Vec<_> = compacted.collect();
        if compacted.is_empty() {
            return Ok(Some((batches, slice)));
        }
        let find_removed = move || {
            for (index, header, rest) in compacted {
                // If the records cannot be read here, the client acknowledges the gaps.
                let removed =
                    RecordSet::open_split(header, &rest, MAX_EXPANDED).and_then(|it| it.removed_offsets());
                batches[index].removed = removed.unwrap_or_default();
            }
            Some((batches, slice))
        };
        Ok(self.expand(find_removed).await)
    }

    async fn read_shared_remote(&self, offsets: Range<i64>, limits: ReadLimits) -> Result<Slice, ReadError> {
        // The archive is read by size, not by offsets.
        let estimate = self.bytes_from(offsets.start).saturating_sub(self.bytes_from(offsets.end)) as usize;
        let read = self.pieces(offsets.clone(), limits.max_bytes.min(estimate.saturating_add(SMALL_READ)));
        let pieces = timeout_at(limits.remote_deadline, read).await.unwrap_or(Ok(Vec::new()))?;
        Ok(Slice::default().with_batches(&pieces, &limits.select(offsets)))
    }

    async fn read_shared_local(
        &self,
        log: LogVersion,
        offsets: Range<i64>,
        limits: ReadLimits,
    ) -> Result<Slice, ReadError> {
        let mut entries = Vec::from_iter(self.node.share_entries.take(log, offsets.start));
        let next = entries.last().map_or(offsets.start, |entry| entry.end);
        if next < offsets.end {
            let reader = Reader::Consumer {
                deadline: limits.remote_deadline,
                at_least_one: limits.at_least_one_batch,
            };
            entries.extend(self.pieces_for(reader, next..offsets.end, limits.max_bytes).await?);
        }
        let read = Slice::default().with_batches(&entries, &limits.select(offsets.clone()));
        let next = read.offsets.end.clamp(offsets.start, offsets.end);
        let mut large = entries.into_iter().filter(|entry| entry.body.len() > SMALL_READ);
        if let Some(entry) = large.find(|entry| (entry.first..entry.end).contains(&next)) {
            self.node.share_entries.put(log, entry);
        }
        Ok(read)
    }
}

/// Describes the batches of a slice, of which the first must contain the offset `next`.
fn classify(
    slice: &Slice,
    mut next: i64,
    aborted: Option<&AbortedRecords>,
) -> Result<Vec<LogBatch>, ReadError> {
    let batches = slice.batches().map(|batch| {
        let header = batch.ok().map(|batch| batch.header).filter(|header| header.base_offset <= next);
        let header = header.ok_or_else(|| ReadError::Unavailable(format!("offset {next} cannot be read")))?;
        let base = header.base_offset;
        next = base + header.offsets().map_or(0, i64::from);
        let is_aborted = !header.is_control() && aborted.is_some_and(|all| all.contains(&header, base));
        // Kafka delivers markers, which can then reach the delivery limit like records.
        let is_gap = header.is_control() || is_aborted || header.count == 0;
        Ok(LogBatch { offsets: base..next, is_gap, removed: Vec::new() })
    });
    batches.collect()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    #[test]
    fn the_cache_is_bounded_and_does_not_outlast_a_rewrite_of_the_log() {
        let (cache, log) = (EntryCache::default(), LogVersion { id: 1, term: 1, prefix_end: 0 });
        let body = Bytes::from(vec![0; CACHE_BYTES / 2]);
        for first in [0, 10, 20] {
            cache.put(log, Piece { first, end: first + 10, leader_epoch: 1, body: body.clone().into() });
        }
        assert!(cache.take(LogVersion { prefix_end: 30, ..log }, 15).is_none());
        assert_eq!(
            [5, 15, 25].map(|offset| cache.take(log, offset).map(|entry| entry.first)),
            [None, Some(10), Some(20)]
        );
    }
}
