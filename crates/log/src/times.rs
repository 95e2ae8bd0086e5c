//! The sparse time index: finds the interval of the log in which to look for a timestamp.
//!
//! Timestamps come from producers and need not rise with the offsets. So the index has the greatest timestamp
//! of each interval of the log: the first record that is not older than T lies in the first interval whose
//! greatest timestamp is at least T. The caller reads that interval. The index must never point past such a
//! record. Its size is bounded: when it is full, neighbouring intervals are merged, and new ones become twice
//! as long.
//!
//! Retention deletes whole intervals (see [`super::retention`]), so each interval also has its size.

use std::ops::Range;

use bytes::BytesMut;

use super::wire::{DecodeError, Reader, put_i64, put_u64};
use super::write_times::write_time;

/// Bytes of log that an interval covers at first.
pub const INTERVAL_BYTES: u64 = 64 << 10;
/// The maximum number of intervals: 32 KiB of memory for a partition at worst.
pub const MAX_INTERVALS: usize = 1024;

/// The intervals of a partition's log: see the module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimeIndex {
    intervals: Vec<Interval>,
    /// An interval that has reached this size takes no more batches.
    interval_bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Interval {
    /// Offset of its first record, where a batch begins (but for the first interval, which the log start may
    /// cut).
    start: i64,
    /// Greatest timestamp in it.
    newest: i64,
    /// Base offset of the first batch with that timestamp.
    newest_batch: i64,
    /// Bytes of its batches. This is an estimate if the log start cuts the first interval, or if the state
    /// was written in version 1. Estimates may only be used where replicas need not agree.
    bytes: u64,
}

/// An interval of the log as retention sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    /// Offset after its last record.
    pub end: i64,
    /// Greatest timestamp in it, in ms since the epoch; `None` if no record has one. If the log start cuts
    /// the interval, the record with this timestamp may be deleted.
    pub newest: Option<i64>,
    /// Bytes of its batches.
    pub bytes: u64,
}

impl Span {
    /// The [`write_time`] of its greatest timestamp.
    pub fn write_time(&self) -> Option<i64> {
        self.newest.and_then(write_time)
    }
}

impl Interval {
    fn lost_its_newest(&self) -> bool {
        self.newest_batch < self.start
    }
}

impl Default for TimeIndex {
    fn default() -> Self {
        Self { intervals: Vec::new(), interval_bytes: INTERVAL_BYTES }
    }
}

impl TimeIndex {
    /// Adds a batch with its greatest timestamp (in ms since the epoch; negative: none) and its size in bytes.
    pub fn append(&mut self, base_offset: i64, max_timestamp: i64, bytes: u64) {
        if self.intervals.last().is_none_or(|last| last.bytes >= self.interval_bytes) {
            self.merge_if_full();
            self.intervals.push(Interval {
                start: base_offset,
                newest: max_timestamp,
                newest_batch: base_offset,
                bytes: 0,
            });
        }
        if let Some(last) = self.intervals.last_mut() {
            last.bytes = last.bytes.saturating_add(bytes);
            if max_timestamp > last.newest {
                (last.newest, last.newest_batch) = (max_timestamp, base_offset);
            }
        }
    }

    /// The offsets at which the first interval and the last one begin.
    pub(super) fn starts(&self) -> Option<(i64, i64)> {
        Some((self.intervals.first()?.start, self.intervals.last()?.start))
    }

    /// Bytes of the batches from the log start on.
    pub fn bytes(&self) -> u64 {
        self.intervals.iter().fold(0, |sum, interval| sum.saturating_add(interval.bytes))
    }

    /// Bytes of the batches from `offset` on: an estimate if that lies within an interval. `end_offset` is
    /// the end of the log.
    pub fn bytes_from(&self, offset: i64, end_offset: i64) -> u64 {
        let sizes = (0..self.intervals.len()).filter_map(|at| {
            let (range, bytes) = (self.range(at, end_offset)?, self.intervals.get(at)?.bytes);
            let rest = range.end.saturating_sub(offset.max(range.start)).max(0);
            Some(share(bytes, rest.unsigned_abs(), range.end.abs_diff(range.start)))
        });
        sizes.fold(0, u64::saturating_add)
    }

    /// Records that the batches before `offset` have only this many bytes left. `end_offset` is the end of
    /// the log.
    pub fn shrink(&mut self, offset: i64, end_offset: i64, bytes: u64) {
        let is_before =
            |at: &usize| self.range(*at, end_offset).is_some_and(|interval| interval.end <= offset);
        let before = (0..self.intervals.len()).take_while(is_before).count();
        let intervals = &mut self.intervals[..before];
        let all = intervals.iter().fold(0, |sum: u64, interval| sum.saturating_add(interval.bytes));
        for interval in intervals {
            interval.bytes = share(bytes.min(all), interval.bytes, all);
        }
    }

    /// The intervals in order, where `end_offset` is the end of the log.
    pub fn spans(&self, end_offset: i64) -> impl Iterator<Item = Span> {
        let ends = self.intervals.iter().skip(1).map(|next| next.start).chain([end_offset]);
        self.intervals.iter().zip(ends).map(|(interval, end)| Span {
            end,
            newest: (interval.newest >= 0).then_some(interval.newest),
            bytes: interval.bytes,
        })
    }

    /// Returns a range of offsets in which the first record with a timestamp of at least `target` lies, or `None` if
    /// there is no such record.
    ///
    /// If records of the interval were deleted, the range may have no such record. Then search again from its
    /// end, with [`TimeIndex::find_from`].
    pub fn find(&self, target: i64, end_offset: i64) -> Option<Range<i64>> {
        self.find_from(0, target, end_offset)
    }

    /// Like [`TimeIndex::find`], for the intervals that begin at `from` or later.
    pub fn find_from(&self, from: i64, target: i64, end_offset: i64) -> Option<Range<i64>> {
        let skipped = self.intervals.partition_point(|interval| interval.start < from);
        let found = self.intervals.iter().skip(skipped).position(|interval| interval.newest >= target)?;
        self.range(skipped + found, end_offset)
    }

    /// Returns the greatest timestamp, and the base offset of the first batch that has it (`ListOffsets` −3, KIP-734).
    ///
    /// `None` if there is no record with a timestamp. The interval named by [`TimeIndex::unsure`] is left
    /// out.
    pub fn newest(&self) -> Option<(i64, i64)> {
        let known = self.intervals.iter().filter(|interval| !interval.lost_its_newest());
        // `max_by_key` would take the last of several.
        let newest =
            known.reduce(|best, interval| if interval.newest > best.newest { interval } else { best })?;
        (newest.newest >= 0).then_some((newest.newest, newest.newest_batch))
    }

    /// Returns the offsets of the first interval if its batch with the greatest timestamp was deleted. The
    /// greatest timestamp of its other records is then unknown: the caller must read them.
    pub fn unsure(&self, end_offset: i64) -> Option<Range<i64>> {
        self.intervals.first().filter(|first| first.lost_its_newest())?;
        self.range(0, end_offset)
    }

    /// Drops the intervals before `log_start` and cuts the one that contains it. `end_offset` is the end of
    /// the log.
    pub fn truncate_prefix(&mut self, log_start: i64, end_offset: i64) {
        if log_start >= end_offset {
            *self = Self::default();
            return;
        }
        let begun = self.intervals.partition_point(|interval| interval.start <= log_start);
        self.intervals.drain(..begun.saturating_sub(1));
        let end = self.range(0, end_offset).map_or(end_offset, |first| first.end);
        if let Some(first) = self.intervals.first_mut()
            && first.start < log_start
        {
            first.bytes = share(first.bytes, end.abs_diff(log_start), end.abs_diff(first.start));
            first.start = log_start;
        }
    }

    fn range(&self, at: usize, end_offset: i64) -> Option<Range<i64>> {
        let start = self.intervals.get(at)?.start;
        let end = self.intervals.get(at + 1).map_or(end_offset, |next| next.start);
        Some(start..end)
    }

    fn merge_if_full(&mut self) {
        if self.intervals.len() < MAX_INTERVALS {
            return;
        }
        let merge = |pair: &[Interval]| {
            let first = pair.first()?;
            let newer = pair.get(1).filter(|second| second.newest > first.newest).unwrap_or(first);
            let bytes = pair.iter().fold(0, |sum: u64, interval| sum.saturating_add(interval.bytes));
            Some(Interval { start: first.start, bytes, ..*newer })
        };
        self.intervals = self.intervals.chunks(2).filter_map(merge).collect();
        self.interval_bytes = self.interval_bytes.saturating_mul(2);
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        put_u64(out, self.interval_bytes);
        put_u64(out, self.intervals.len() as u64);
        let mut before = (0, 0);
        for interval in &self.intervals {
            put_i64(out, interval.start.wrapping_sub(before.0));
            put_i64(out, interval.newest.wrapping_sub(before.1));
            put_i64(out, interval.newest_batch.wrapping_sub(interval.start));
            put_u64(out, interval.bytes);
            before = (interval.start, interval.newest);
        }
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.part("the time index");
        let mut index = Self { intervals: Vec::new(), interval_bytes: reader.u64()? };
        for _ in 0..reader.count(MAX_INTERVALS)? {
            index.decode_interval(reader, Reader::u64)?;
        }
        Ok(index)
    }

    /// Reads the index as version 1 of the partition state has it, which is with the size of the last
    /// interval only. The others are taken to have the least size of a full interval.
    pub(super) fn decode_v1(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.part("the time index");
        let (interval_bytes, filled) = (reader.u64()?, reader.u64()?);
        let mut index = Self { intervals: Vec::new(), interval_bytes };
        for _ in 0..reader.count(MAX_INTERVALS)? {
            index.decode_interval(reader, |_| Ok(interval_bytes))?;
        }
        if let Some(last) = index.intervals.last_mut() {
            last.bytes = filled;
        }
        Ok(index)
    }

    fn decode_interval<'a>(
        &mut self,
        reader: &mut Reader<'a>,
        bytes: impl FnOnce(&mut Reader<'a>) -> Result<u64, DecodeError>,
    ) -> Result<(), DecodeError> {
        let before = self.intervals.last().map(|interval| (interval.start, interval.newest));
        let start = before.map_or(0, |before| before.0).wrapping_add(reader.i64()?);
        let newest = before.map_or(0, |before| before.1).wrapping_add(reader.i64()?);
        let newest_batch = start.wrapping_add(reader.i64()?);
        reader.ensure(start >= 0 && before.is_none_or(|before| start > before.0))?;
        self.intervals.push(Interval { start, newest, newest_batch, bytes: bytes(reader)? });
        Ok(())
    }
}

/// Returns the share of `bytes` that `part` of `whole` has.
fn share(bytes: u64, part: u64, whole: u64) -> u64 {
    let share = u128::from(bytes) * u128::from(part) / u128::from(whole.max(1));
    u64::try_from(share).unwrap_or(bytes)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn an_empty_log_has_no_timestamps() {
        assert_eq!(TimeIndex::default().find(0, 0), None);
        assert_eq!(TimeIndex::default().newest(), None);
    }

    #[test]
    fn records_without_timestamp_do_not_count_as_newest() {
        let mut index = TimeIndex::default();
        index.append(0, -1, 100);
        assert_eq!(index.newest(), None);
    }

    #[test]
    fn the_first_of_equal_timestamps_is_the_newest() {
        let mut index = TimeIndex::default();
        for (offset, timestamp) in [(0, 5), (1, 9), (2, 9), (3, 7)] {
            index.append(offset, timestamp, INTERVAL_BYTES);
        }
        assert_eq!(index.newest(), Some((9, 1)));
        assert_eq!(index.find(6, 4), Some(1..2));
        assert_eq!(index.find(10, 4), None);
    }

    #[test]
    fn a_full_index_becomes_coarser_and_keeps_its_bound() {
        let mut index = TimeIndex::default();
        for offset in 0..10 * MAX_INTERVALS as i64 {
            index.append(offset, offset, INTERVAL_BYTES);
            assert!(index.intervals.len() <= MAX_INTERVALS);
        }
        assert!(index.intervals.len() > MAX_INTERVALS / 4);
        assert!(index.find(5_000, 10_240).unwrap().contains(&5_000));
    }

    #[test]
    fn sizes_are_kept_exactly_also_when_intervals_are_merged() {
        let mut index = TimeIndex::default();
        for offset in 0..3 * MAX_INTERVALS as i64 {
            index.append(offset, offset, INTERVAL_BYTES + 1);
            assert_eq!(index.bytes(), (offset as u64 + 1) * (INTERVAL_BYTES + 1));
        }
        assert_eq!(index.spans(99_999).map(|span| span.bytes).sum::<u64>(), index.bytes());
    }

    #[test]
    fn an_interval_that_the_log_start_cuts_keeps_its_share_of_the_bytes() {
        let mut index = TimeIndex::default();
        index.append(0, 7, 1_000);
        index.truncate_prefix(25, 100);
        let rest = Span { end: 100, newest: Some(7), bytes: 750 };
        assert_eq!(index.spans(100).collect::<Vec<_>>(), [rest]);
    }

    /// A log of batches, each with the timestamps of its records.
    fn any_log() -> impl Strategy<Value = Vec<Vec<i64>>> {
        proptest::collection::vec(proptest::collection::vec(0i64..50, 1..5), 1..60)
    }

    proptest! {
        #[test]
        fn a_lookup_never_points_beyond_the_first_match(
            batches in any_log(),
            batch_bytes in 1u64..100_000,
            cut in any::<prop::sample::Index>(),
            target in 0i64..55,
        ) {
            let (mut index, mut timestamps, mut bases) = (TimeIndex::default(), Vec::new(), Vec::new());
            for batch in &batches {
                let base = timestamps.len();
                index.append(base as i64, *batch.iter().max().unwrap(), batch_bytes);
                timestamps.extend_from_slice(batch);
                bases.resize(timestamps.len(), base as i64);
            }
            let end = timestamps.len() as i64;
            // Anywhere: also in the middle of a batch.
            let log_start = cut.index(timestamps.len());
            index.truncate_prefix(log_start as i64, end);

            let expected = (log_start..timestamps.len()).find(|at| timestamps[*at] >= target);
            let mut from = 0;
            let mut found = None;
            while let Some(range) = index.find_from(from, target, end) {
                found = range.clone().find(|at| timestamps[*at as usize] >= target);
                if found.is_some() {
                    break;
                }
                prop_assert!(range.start == log_start as i64, "only a truncated interval may lack its newest");
                from = range.end;
            }
            prop_assert_eq!(found, expected.map(|at| at as i64));

            let first_of_newest = |(timestamp, at): &(i64, i64)| (*timestamp, -at);
            let unsure = index.unsure(end).into_iter().flatten().map(|at| (timestamps[at as usize], bases[at as usize]));
            let newest = index.newest().into_iter().chain(unsure).max_by_key(first_of_newest);
            let live = (log_start..timestamps.len()).map(|at| (timestamps[at], bases[at]));
            prop_assert_eq!(newest, live.max_by_key(first_of_newest));
        }
    }
}
