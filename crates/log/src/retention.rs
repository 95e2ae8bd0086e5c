//! Retention: decides which of a partition's oldest records are deleted, by age and by size (Kafka's `retention.ms` and
//! `retention.bytes`).
//!
//! Kafka deletes whole segment files. This module judges whole intervals of the time index, of at least 64 KiB
//! and at least about a thousandth of the partition. The leader refines the result by
//! reading batch headers, and by the [write times](super::write_times). The rules are Kafka's:
//!
//! - By age, an interval is deleted when its newest record is older than `retention.ms` and all intervals
//!   before it are deleted. So a record with a timestamp in the future keeps all later records until that
//!   time has passed; how far timestamps may lie in the future is limited when they are written (KIP-937). If
//!   all intervals are old enough, every committed record is deleted, including those in the interval that is
//!   being written.
//! - By size, the oldest interval is deleted as long as at least `retention.bytes` remain without it. The
//!   remaining intervals are then judged by age.
//! - Records without a timestamp are deleted with the next interval that has one, since they were written
//!   before it. (Kafka uses the file's modification time.) If no later record has a timestamp, only retention
//!   by size deletes them. Unlike in Kafka, a timestamp in seconds counts as none.
//!
//! One leader decides this at one moment, and sends the result to the other replicas through the log. So a clock and
//! estimates may be used here. The result must never be an offset beyond the high watermark.

use std::ops::Range;

use super::times::TimeIndex;

/// The retention settings of a partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Retention {
    /// The age at which records are deleted, in ms; `None`: never.
    pub ms: Option<u64>,
    /// The number of bytes that must remain when older records are deleted; `None`: no deletion by size.
    pub bytes: Option<u64>,
}

impl Retention {
    /// Returns the offset at which the log should start, or `None` if its start need not change. `log` is the range
    /// from the log start offset to the high watermark; `now_ms` is the time in ms since the epoch.
    pub fn log_start(&self, times: &TimeIndex, log: Range<i64>, now_ms: i64) -> Option<i64> {
        let mut remaining = times.bytes();
        let mut start = None;
        for span in times.spans(log.end) {
            remaining = remaining.saturating_sub(span.bytes);
            let surplus = self.bytes.is_some_and(|keep| remaining >= keep);
            match span.write_time() {
                _ if surplus => start = Some(span.end),
                Some(newest) if self.is_old(now_ms.saturating_sub(newest)) => start = Some(span.end),
                Some(_) => break,
                // The next interval with a timestamp decides.
                None => {}
            }
        }
        start.filter(|offset| *offset > log.start)
    }

    /// Returns when the record at `offset` is deleted because of its age, in ms since the epoch. `None` if never, or if
    /// no timestamp says how old the record is. It may be deleted sooner because of the partition's size.
    pub fn expires(&self, times: &TimeIndex, high_watermark: i64, offset: i64) -> Option<i64> {
        let ms = i64::try_from(self.ms?).unwrap_or(i64::MAX);
        let mut newest = None;
        for span in times.spans(high_watermark) {
            newest = newest.max(span.write_time());
            // An interval without a timestamp is deleted with the next one that has one.
            if span.end > offset && span.write_time().is_some() {
                return Some(newest?.saturating_add(ms).saturating_add(1));
            }
        }
        None
    }

    /// The timestamp of the oldest record that is not deleted for its age at the time `now_ms`; `None` if age deletes nothing.
    pub fn oldest_kept(&self, now_ms: i64) -> Option<i64> {
        self.ms.map(|ms| now_ms.saturating_sub_unsigned(ms))
    }

    /// Whether this deletes records that `other` would keep.
    pub fn is_shorter_than(&self, other: &Self) -> bool {
        let is_less =
            |this: Option<u64>, other: Option<u64>| this.unwrap_or(u64::MAX) < other.unwrap_or(u64::MAX);
        is_less(self.ms, other.ms) || is_less(self.bytes, other.bytes)
    }

    /// The retention with the higher of each limit.
    #[must_use]
    pub fn longest(self, other: Self) -> Self {
        let higher = |this: Option<u64>, other: Option<u64>| Some(this?.max(other?));
        Self { ms: higher(self.ms, other.ms), bytes: higher(self.bytes, other.bytes) }
    }

    /// The limits as they are stored: −1 stands for none.
    pub(super) fn to_stored(self) -> [i64; 2] {
        [self.ms, self.bytes].map(|limit| limit.and_then(|limit| limit.try_into().ok()).unwrap_or(-1))
    }

    pub(super) fn from_stored(ms: i64, bytes: i64) -> Self {
        Self { ms: ms.try_into().ok(), bytes: bytes.try_into().ok() }
    }

    fn is_old(&self, age_ms: i64) -> bool {
        self.ms.is_some_and(|ms| age_ms > i64::try_from(ms).unwrap_or(i64::MAX))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::times::INTERVAL_BYTES;

    const AGE: Retention = Retention { ms: Some(100), bytes: None };
    const NOW: i64 = 1_000;

    /// A log of one record to an interval.
    fn log_of(timestamps: &[i64]) -> TimeIndex {
        let mut times = TimeIndex::default();
        for (offset, timestamp) in (0..).zip(timestamps) {
            times.append(offset, *timestamp, INTERVAL_BYTES);
        }
        times
    }

    fn due(retention: Retention, timestamps: &[i64]) -> Option<i64> {
        retention.log_start(&log_of(timestamps), 0..timestamps.len() as i64, NOW)
    }

    #[test]
    fn records_go_when_they_are_older_than_allowed_and_not_a_moment_before() {
        assert_eq!(due(AGE, &[899, 899, 900, 950]), Some(2));
        assert_eq!(due(AGE, &[900, 950]), None);
    }

    #[test]
    fn when_all_is_old_the_log_starts_at_the_high_watermark() {
        assert_eq!(due(AGE, &[1, 2, 3]), Some(3));
    }

    #[test]
    fn an_empty_log_and_a_log_that_is_kept_for_ever_stay() {
        assert_eq!(due(AGE, &[]), None);
        assert_eq!(due(Retention::default(), &[0, 0, 0]), None);
        assert_eq!(due(Retention { ms: Some(u64::MAX), bytes: Some(u64::MAX) }, &[0]), None);
    }

    #[test]
    fn what_follows_a_record_of_the_future_waits_for_it() {
        assert_eq!(due(AGE, &[1, 5_000, 1]), Some(1));
    }

    #[test]
    fn records_without_timestamp_go_with_the_next_that_has_one() {
        assert_eq!(due(AGE, &[-1, -1, 1, -1]), Some(3));
        assert_eq!(due(AGE, &[-1, -1, 950]), None);
        assert_eq!(due(AGE, &[-1]), None, "nothing says how old it is");
    }

    #[test]
    fn records_with_timestamps_in_seconds_are_not_old() {
        let (times, now_ms) = (log_of(&[1_800_000_000]), 1_800_000_000_000);
        assert_eq!((AGE.log_start(&times, 0..1, now_ms), AGE.expires(&times, 1, 0)), (None, None));
    }

    #[test]
    fn no_less_than_the_configured_bytes_remain() {
        let keep = |bytes| due(Retention { ms: None, bytes: Some(bytes) }, &[1, 2, 3, 4]);
        assert_eq!(keep(2 * INTERVAL_BYTES), Some(2));
        assert_eq!(keep(2 * INTERVAL_BYTES + 1), Some(1));
        assert_eq!(keep(4 * INTERVAL_BYTES), None);
        assert_eq!(keep(0), Some(4));
    }

    #[test]
    fn the_stricter_of_the_two_rules_decides() {
        let both = |ms, intervals| Retention { ms: Some(ms), bytes: Some(intervals * INTERVAL_BYTES) };
        assert_eq!(due(both(100, 1), &[1, 950, 950]), Some(2), "size");
        assert_eq!(due(both(10, 2), &[1, 950, 950]), Some(3), "age");
    }

    #[derive(Debug, Clone, Copy)]
    struct Batch {
        records: i64,
        timestamp: i64,
        bytes: u64,
    }

    fn any_log() -> impl Strategy<Value = Vec<Batch>> {
        let batch = (1i64..5, -1i64..1_200, 100u64..200_000);
        let batch = batch.prop_map(|(records, timestamp, bytes)| Batch { records, timestamp, bytes });
        proptest::collection::vec(batch, 0..120)
    }

    fn any_retention() -> impl Strategy<Value = Retention> {
        let (ms, bytes) = (proptest::option::of(0u64..1_200), proptest::option::of(0u64..12_000_000));
        (ms, bytes).prop_map(|(ms, bytes)| Retention { ms, bytes })
    }

    fn index_of(batches: &[Batch]) -> (TimeIndex, i64) {
        let (mut times, mut end) = (TimeIndex::default(), 0);
        for batch in batches {
            times.append(end, batch.timestamp, batch.bytes);
            end += batch.records;
        }
        (times, end)
    }

    /// Batches that begin at `offset` or later.
    fn from(batches: &[Batch], offset: i64) -> &[Batch] {
        let mut base = 0;
        let before = batches.iter().take_while(|batch| {
            let before = base < offset;
            base += batch.records;
            before
        });
        &batches[before.count()..]
    }

    proptest! {
        #[test]
        fn the_log_start_advances_but_not_beyond_the_end(
            batches in any_log(),
            retention in any_retention(),
            start in any::<prop::sample::Index>(),
        ) {
            let (mut times, end) = index_of(&batches);
            let start = start.index(end as usize + 1) as i64;
            times.truncate_prefix(start, end);
            if let Some(offset) = retention.log_start(&times, start..end, NOW) {
                prop_assert!((start + 1..=end).contains(&offset));
            }
        }

        #[test]
        fn what_has_been_done_need_not_be_done_again(batches in any_log(), retention in any_retention()) {
            let (mut times, end) = index_of(&batches);
            if let Some(offset) = retention.log_start(&times, 0..end, NOW) {
                times.truncate_prefix(offset, end);
                prop_assert_eq!(retention.log_start(&times, offset..end, NOW), None);
            }
        }

        #[test]
        fn by_size_the_configured_bytes_remain_and_no_interval_more(
            batches in any_log(),
            keep in 0u64..12_000_000,
        ) {
            let (mut times, end) = index_of(&batches);
            let retention = Retention { ms: None, bytes: Some(keep) };
            let size = |batches: &[Batch]| batches.iter().map(|batch| batch.bytes).sum::<u64>();
            let start = retention.log_start(&times, 0..end, NOW).unwrap_or(0);
            prop_assert!(start == 0 || size(from(&batches, start)) >= keep);
            times.truncate_prefix(start, end);
            prop_assert_eq!(times.bytes(), size(from(&batches, start)), "sizes are exact");
            let first = times.spans(end).next();
            prop_assert!(first.is_none_or(|first| times.bytes() - first.bytes < keep));
        }

        #[test]
        fn by_age_nothing_young_goes(batches in any_log(), ms in 0u64..1_200) {
            let (times, end) = index_of(&batches);
            let start = Retention { ms: Some(ms), bytes: None }.log_start(&times, 0..end, NOW).unwrap_or(0);
            let gone = &batches[..batches.len() - from(&batches, start).len()];
            prop_assert!(gone.iter().all(|batch| batch.timestamp < 0 || NOW - batch.timestamp > ms as i64));
        }

        #[test]
        fn a_record_goes_when_it_is_said_to_and_not_a_moment_before(
            batches in any_log(),
            ms in 0u64..1_200,
            at in any::<prop::sample::Index>(),
        ) {
            let (times, end) = index_of(&batches);
            let offset = at.index(end as usize + 1) as i64;
            let retention = Retention { ms: Some(ms), bytes: None };
            let start = |now_ms| retention.log_start(&times, 0..end, now_ms).unwrap_or(0);
            match retention.expires(&times, end, offset) {
                Some(at) => prop_assert!(start(at) > offset && start(at - 1) <= offset),
                None => prop_assert!(start(i64::MAX) <= offset),
            }
        }

        #[test]
        fn what_has_a_timestamp_goes_in_the_end(batches in any_log(), ms in 0u64..1_200) {
            let (times, end) = index_of(&batches);
            let retention = Retention { ms: Some(ms), bytes: None };
            let dated = times.spans(end).filter(|span| span.newest.is_some()).last();
            let late = 1_201 + ms as i64;
            prop_assert_eq!(retention.log_start(&times, 0..end, late), dated.map(|span| span.end));
        }
    }
}
