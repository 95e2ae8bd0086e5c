//! Finds offsets by timestamp.
//!
//! A compressed batch has to be decompressed to look at its timestamps, and a few kilobytes may grow to a thousand
//! times their size. A node therefore decompresses two batches at a time, on threads that serve no requests. When the
//! caller stops waiting for the offset, the search ends.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;

use super::LivePartition;
use super::reader::ReadError;
use chronik_log::{RecordSet, batches};
use chronik_util::blocking;

/// An offset and the record there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimestampOffset {
    /// Offset of the record.
    pub offset: i64,
    /// Its timestamp, in ms since the epoch.
    pub timestamp: i64,
    /// Its leader epoch.
    pub leader_epoch: i32,
}

/// The maximum number of bytes that a batch is decompressed to. A larger one is treated as unreadable.
pub(crate) const MAX_EXPANDED: usize = 64 * 1024 * 1024;
/// The number of batches that a node decompresses at a time.
pub(super) const EXPANDED_AT_ONCE: usize = 2;
/// The bytes of the log that a search reads in one step.
const STEP: usize = 1024 * 1024;

/// What a search looks for in an interval of the log.
#[derive(Clone, Copy)]
enum Want {
    NotBefore(i64),
    Newest,
}

impl LivePartition {
    /// Returns the first record whose timestamp is at least `target`.
    pub async fn first_not_before(
        self: &Arc<Self>,
        target: i64,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        let mut from = 0;
        loop {
            let interval = {
                let state = self.state.lock();
                state.times().find_from(from, target, state.high_watermark())
            };
            let Some(interval) = interval else { return Ok(None) };
            from = interval.end;
            match self.search(interval, Want::NotBefore(target)).await {
                // The interval may only lack such a record if records were deleted from it.
                Ok(None) => {}
                // The records were deleted during the search. The time index is up to date by now.
                Err(ReadError::OutOfRange { .. }) => from = 0,
                found => return found,
            }
        }
    }

    /// Returns an offset such that all records from `from` up to it are older than `target`. Reads only the time index.
    pub fn end_of_older(&self, from: i64, target: i64) -> i64 {
        let state = self.state.lock();
        if from < state.log_start_offset() {
            return from;
        }
        let spans = state.all_times().spans(state.high_watermark()).skip_while(|span| span.end <= from);
        let older = spans.take_while(|span| span.newest.is_some_and(|newest| newest < target));
        older.last().map_or(from, |span| span.end)
    }

    /// Returns the first record with the greatest timestamp (KIP-734).
    pub async fn newest(self: &Arc<Self>) -> Result<Option<TimestampOffset>, ReadError> {
        loop {
            match self.try_newest().await {
                // The records were deleted during the search. The time index is up to date by now.
                Err(ReadError::OutOfRange { .. }) => {}
                found => return found,
            }
        }
    }

    /// When the record at `offset` was written, at the latest, in ms since the epoch: the greatest timestamp
    /// of its batch, which needs no decompression. `None` if the batch has no usable timestamp. Of records that
    /// are only in the archive, the time index knows it well enough.
    pub async fn written_ms(&self, offset: i64) -> Result<Option<i64>, ReadError> {
        {
            let state = self.state.lock();
            if offset < state.local_log_start_offset() {
                let mut spans = state.all_times().spans(state.high_watermark());
                return Ok(spans.find(|span| span.end > offset).and_then(|span| span.write_time()));
            }
        }
        for piece in self.pieces(offset..offset + 1, 1).await? {
            let mut next = piece.first;
            for chunk in piece.body.chunks() {
                for (header, _) in batches(chunk).flatten() {
                    next += header.offsets().map_or(0, i64::from);
                    if next > offset {
                        return Ok(header.write_time());
                    }
                }
            }
        }
        Ok(None)
    }

    async fn try_newest(&self) -> Result<Option<TimestampOffset>, ReadError> {
        let (newest, unsure) = {
            let state = self.state.lock();
            let end = state.high_watermark();
            (state.times().newest(), state.times().unsure(end))
        };
        let mut sure = match newest {
            Some((_, batch)) => self.search(batch..batch + 1, Want::Newest).await?,
            None => None,
        };
        if let Some((timestamp, _)) = newest
            && sure.is_none_or(|found| found.timestamp < timestamp)
        {
            // That record is gone: the topic is compacted.
            sure = self.newest_left().await?;
        }
        let unsure = match unsure {
            Some(interval) => self.search(interval, Want::Newest).await?,
            None => None,
        };
        Ok([unsure, sure].into_iter().flatten().reduce(|a, b| if b.timestamp > a.timestamp { b } else { a }))
    }

    /// The first record with the greatest timestamp, where the time index may have newer ones that are gone.
    async fn newest_left(&self) -> Result<Option<TimestampOffset>, ReadError> {
        let mut spans = {
            let state = self.state.lock();
            let mut start = state.log_start_offset();
            let times = state.times();
            let spans = times.spans(state.high_watermark());
            spans
                .map(|span| (span.newest, std::mem::replace(&mut start, span.end)..span.end))
                .collect::<Vec<_>>()
        };
        // The newest first, and of equal ones the first.
        spans.sort_by_key(|(newest, offsets)| (std::cmp::Reverse(*newest), offsets.start));
        let mut best: Option<TimestampOffset> = None;
        for (newest, offsets) in spans {
            if best.is_some_and(|best| Some(best.timestamp) > newest) {
                break;
            }
            let found = self.search(offsets, Want::Newest).await?;
            let is_better = |found: &TimestampOffset| {
                best.is_none_or(|best| (found.timestamp, -found.offset) > (best.timestamp, -best.offset))
            };
            best = found.filter(is_better).or(best);
        }
        Ok(best)
    }

    /// Searches the batches that have a record in the interval, leaving out records before its start.
    async fn search(&self, interval: Range<i64>, want: Want) -> Result<Option<TimestampOffset>, ReadError> {
        let mut best: Option<TimestampOffset> = None;
        let mut at = interval.start;
        while at < interval.end {
            let pieces = self.pieces(at..interval.end, STEP).await?;
            let Some(next) = pieces.last().map(|last| last.end) else { break };
            for piece in &pieces {
                let mut base = piece.first;
                for chunk in piece.body.chunks() {
                    for (header, range) in batches(chunk).flatten() {
                        let next = base + header.offsets().map_or(0, i64::from);
                        let may_have_it = match want {
                            Want::NotBefore(target) => header.count > 0 && header.max_timestamp >= target,
                            Want::Newest => best.is_none_or(|b| header.max_timestamp > b.timestamp),
                        };
                        let inside = base < interval.end && next > interval.start;
                        let found = if inside && may_have_it {
                            let batch =
                                Batch { bytes: chunk.slice(range), base, leader_epoch: piece.leader_epoch };
                            self.look(batch, interval.start, want).await
                        } else {
                            None
                        };
                        match (want, found) {
                            (Want::NotBefore(_), Some(found)) => return Ok(Some(found)),
                            (Want::Newest, Some(found))
                                if best.is_none_or(|b| found.timestamp > b.timestamp) =>
                            {
                                best = Some(found);
                            }
                            _ => {}
                        }
                        base = next;
                    }
                }
            }
            if next <= at {
                break;
            }
            at = next;
        }
        Ok(best)
    }

    /// Runs a function that decompresses batches. `None` also if the node is stopping.
    pub(crate) async fn expand<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> Option<T> + Send + 'static,
    ) -> Option<T> {
        let permit = Arc::clone(&self.node.expanding).acquire_owned().await.ok()?;
        let read = move || {
            // The permit is held until the decompressed records are dropped, even if the caller has stopped waiting.
            let _permit = permit;
            read()
        };
        blocking::compute(read).await?.0
    }

    /// Searches the records of one batch from the offset `from` on. A batch that cannot be read may have a record that
    /// is not before the target, so that search ends at its start.
    async fn look(&self, batch: Batch, from: i64, want: Want) -> Option<TimestampOffset> {
        let Batch { bytes, base, leader_epoch } = batch;
        let from = i32::try_from(from.saturating_sub(base)).unwrap_or(i32::MAX);
        let search = move || {
            let records = RecordSet::open(&bytes, MAX_EXPANDED);
            match want {
                Want::NotBefore(target) => records
                    .and_then(|records| records.first_not_before(target, from))
                    .unwrap_or(Some((from.max(0), target))),
                Want::Newest => records.ok()?.newest(from).ok()?,
            }
        };
        let (delta, timestamp) = self.expand(search).await?;
        Some(TimestampOffset { offset: base + i64::from(delta), timestamp, leader_epoch })
    }
}

/// A batch and its place in the log.
struct Batch {
    bytes: Bytes,
    base: i64,
    leader_epoch: i32,
}
