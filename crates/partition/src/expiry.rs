//! Finds the expired records of a partition, at any write rate.
//!
//! The time index decides about whole intervals, which costs no I/O and suffices for a busy partition. An
//! interval of a slow partition can span months. So the leader looks at the first batch that the index would
//! keep. If that is overdue, it reads on to the first batch that has not expired.
//!
//! Must never: report a batch as expired if it, or a batch before it, is too young.

use std::ops::{ControlFlow, Range};
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use super::{AppendError, LivePartition, ReadError};
use chronik_log::times::Span;
use chronik_log::{BatchHeader, Control, Retention, WriteTimes, batches, write_time};

/// The most bytes of the log that are read in one step.
const STEP: usize = 1 << 20;
/// How long a search for an operator may take.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(2);
/// Retention, local retention, compaction and undeletion each look at one position of the log.
const CACHED_HEADS: usize = 4;

/// The result of [`LivePartition::find_expired`].
#[derive(Debug)]
pub struct Expired {
    /// The records below this offset have expired.
    pub below: i64,
    /// Why the search ended early, if it did.
    pub error: Option<ReadError>,
    /// The offset that a complete search would reach at most.
    pub at_most: i64,
}

/// The first batch with records at or after the offset `from`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Head {
    from: i64,
    offset: i64,
    timestamp: Option<i64>,
}

impl Head {
    fn written_ms(self, write_times: &WriteTimes) -> Option<i64> {
        self.timestamp.or_else(|| write_times.written_by(self.offset))
    }
}

/// The ages that a search compares, in ms since the epoch.
struct Ages {
    write_times: WriteTimes,
    oldest_kept: i64,
    overdue_before: i64,
}

impl Ages {
    fn has_expired(&self, written_ms: i64) -> bool {
        written_ms < self.oldest_kept
    }
}

impl LivePartition {
    /// Dates the records without a timestamp that have no date yet. Every node must know stamps.
    pub async fn stamp(&self, clock: impl FnOnce() -> i64) -> Result<(), AppendError> {
        // The clock is read under the lock, so that no record is newer than its stamp.
        let stamp = self.state.lock().due_stamp(clock());
        let Some(stamp) = stamp else { return Ok(()) };
        let (_, term) = self.ready().await?;
        self.propose(term, Control::Stamp(stamp)).await
    }

    /// Finds the records in `offsets` that `retention` deletes at `now_ms`. A part of an index interval counts
    /// only if its first record expired more than `delay_ms` ago.
    pub async fn find_expired(
        &self,
        offsets: Range<i64>,
        retention: Retention,
        delay_ms: u64,
        now_ms: i64,
        deadline: Instant,
    ) -> Expired {
        let (mut below, spans, write_times) = {
            let state = self.state.lock();
            let (mut times, end) = (state.all_times().clone(), state.high_watermark());
            times.truncate_prefix(offsets.start, end);
            let surplus = Retention { ms: None, ..retention }.log_start(&times, offsets.start..end, now_ms);
            let below = surplus.unwrap_or(0).min(offsets.end).max(offsets.start);
            let spans = times.spans(end).map(|span| Span { end: span.end.min(offsets.end), ..span });
            (below, spans.filter(|span| span.end > below).collect::<Vec<_>>(), state.write_times(now_ms))
        };
        let Some(oldest_kept) = retention.oldest_kept(now_ms) else {
            return Expired { below, error: None, at_most: below };
        };
        let overdue_before = oldest_kept.saturating_sub_unsigned(delay_ms);
        let ages = Ages { write_times, oldest_kept, overdue_before };
        let searched = timeout_at(deadline, self.pass_expired(&mut below, &spans, &ages)).await;
        let error =
            searched.unwrap_or_else(|_| Err(ReadError::Unavailable("the read timed out".into()))).err();
        let is_young =
            |span: &&Span| span.end > below && span.write_time().is_some_and(|ms| !ages.has_expired(ms));
        let last = spans.iter().find(is_young).or(spans.last()).filter(|_| error.is_some());
        Expired { below, error, at_most: last.map_or(below, |span| span.end) }
    }

    /// The first offset that is not older than `since_ms`, if its batch has no usable timestamp. A search by timestamp passes it.
    pub async fn first_undated_since(&self, since_ms: i64, now_ms: i64) -> Result<Option<i64>, ReadError> {
        let ((start, end), now_ms) = (self.bounds(), now_ms.max(since_ms));
        let retention = Retention { ms: Some(now_ms.abs_diff(since_ms)), bytes: None };
        let Expired { below, error, .. } =
            self.find_expired(start..end, retention, 0, now_ms, Instant::now() + SEARCH_TIMEOUT).await;
        if let Some(error) = error {
            return Err(error);
        }
        let head = if below < end { self.head(below).await? } else { None };
        Ok(head.filter(|head| head.timestamp.is_none()).map(|_| below))
    }

    /// Advances `below` past the expired batches of these intervals.
    async fn pass_expired(&self, below: &mut i64, spans: &[Span], ages: &Ages) -> Result<(), ReadError> {
        let mut next = *below;
        for span in spans {
            let offsets = std::mem::replace(&mut next, span.end)..span.end;
            if offsets.is_empty() {
                break;
            }
            let newest = span.write_time().or_else(|| ages.write_times.written_by(span.end - 1));
            let looks_expired = newest.is_some_and(|ms| ages.has_expired(ms));
            if looks_expired && ages.write_times.newest_in(&offsets).is_none_or(|ms| ages.has_expired(ms)) {
                *below = span.end;
                continue;
            }
            if !looks_expired {
                let head = self.head(offsets.start).await?;
                if head
                    .and_then(|head| head.written_ms(&ages.write_times))
                    .is_none_or(|ms| ms >= ages.overdue_before)
                {
                    break;
                }
            }
            let pass = |header: &BatchHeader, batch: Range<i64>| {
                let head = Head { from: *below, offset: batch.start, timestamp: header.write_time() };
                if !head.written_ms(&ages.write_times).is_some_and(|ms| ages.has_expired(ms)) {
                    return ControlFlow::Break(head);
                }
                *below = batch.end.min(span.end);
                ControlFlow::Continue(())
            };
            if let Some(head) = self.visit_batches(offsets, pass).await? {
                self.cache_head(head);
                break;
            }
            *below = span.end;
        }
        Ok(())
    }

    /// When the first record at or after `offset` was written, in ms since the epoch.
    pub(super) async fn first_written_ms(&self, offset: i64, now_ms: i64) -> Result<Option<i64>, ReadError> {
        let head = self.head(offset).await?;
        Ok(head.and_then(|head| head.written_ms(&self.state.lock().write_times(now_ms))))
    }

    /// For a tiered record, the timestamp may be that of an earlier batch in the same remote segment.
    async fn head(&self, from: i64) -> Result<Option<Head>, ReadError> {
        let mut head = self.heads.lock().iter().find(|head| head.from == from).copied();
        if head.is_none()
            && from < self.local_log_start_offset()
            && let Some(remote_log) = self.node.remote_log.get()
        {
            let timestamp = remote_log.segment_timestamp(self.topic, self.index, from).await;
            head = timestamp.map(|ms| Head { from, offset: from, timestamp: write_time(ms) });
        }
        if head.is_none() {
            let first = |header: &BatchHeader, batch: Range<i64>| {
                ControlFlow::Break(Head { from, offset: batch.start, timestamp: header.write_time() })
            };
            head = self.visit_batches(from..self.bounds().1, first).await?;
        }
        Ok(head.inspect(|head| self.cache_head(*head)))
    }

    fn cache_head(&self, head: Head) {
        let mut heads = self.heads.lock();
        heads.retain(|cached| cached.from != head.from);
        heads.truncate(CACHED_HEADS - 1);
        heads.insert(0, head);
    }

    /// Calls `visit` with the header and the offsets of each batch that overlaps `offsets` and is not empty,
    /// until it breaks with a value.
    pub(super) async fn visit_batches<T>(
        &self,
        offsets: Range<i64>,
        mut visit: impl FnMut(&BatchHeader, Range<i64>) -> ControlFlow<T>,
    ) -> Result<Option<T>, ReadError> {
        // The first batch usually decides.
        let (mut at, mut step) = (offsets.start, 1);
        while at < offsets.end {
            let pieces = self.pieces(at..offsets.end, step).await?;
            for piece in &pieces {
                let mut end = piece.first;
                for (header, _) in piece.body.chunks().iter().flat_map(|chunk| batches(chunk).flatten()) {
                    let base = end;
                    end += header.offsets().map_or(0, i64::from);
                    if header.count > 0
                        && end > at
                        && base < offsets.end
                        && let ControlFlow::Break(value) = visit(&header, base.max(at)..end)
                    {
                        return Ok(Some(value));
                    }
                }
            }
            let next = pieces.last().map(|last| last.end).filter(|next| *next > at);
            at = next.ok_or_else(|| ReadError::Unavailable(format!("offset {at} cannot be read")))?;
            step = STEP;
        }
        Ok(None)
    }
}
