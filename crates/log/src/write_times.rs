//! When records without a [usable timestamp](write_time) were written, so that they have an age.
//!
//! Kafka uses the modification time of the segment file. Here the leader appends a [`Stamp`] with its clock's
//! time at the first retention check after the write. The first stamp of a partition also dates all records
//! that were stored before it.
//!
//! Must never: date a record earlier than the stamp that followed it.

use std::ops::Range;

use bytes::BytesMut;

use super::times::TimeIndex;
use super::wire::{DecodeError, Reader, put_i64, put_u64};

/// The maximum number of stamps: 24 KiB of memory. Merging two of them makes records younger by at most
/// 1/500 of the time that all stamps span.
const MAX_STAMPS: usize = 1024;

/// The Unix times in seconds of the years 2001 to 2106. Read as milliseconds, they lie in the first 50 days of 1970.
const IN_SECONDS: Range<i64> = 1_000_000_000..1 << 32;

/// The time from which a record with this timestamp ages, in ms since the epoch. `None` if it has no timestamp, or one in
/// seconds: it then ages from its arrival.
pub fn write_time(timestamp: i64) -> Option<i64> {
    (timestamp >= 0 && !IN_SECONDS.contains(&timestamp)).then_some(timestamp)
}

/// States that the records below `end` had been written by `at_ms`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stamp {
    /// The offset from which records may lack a timestamp.
    pub from: i64,
    /// The offset after the last such record.
    pub end: i64,
    /// The leader's time, in ms since the epoch.
    pub at_ms: i64,
}

/// The stamps of a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WriteTimes {
    stamps: Vec<Stamp>,
    /// The offsets that need a stamp; `0..0` if none do.
    unstamped: Range<i64>,
}

impl WriteTimes {
    /// Records that these offsets, the last of the log, need a stamp.
    pub(super) fn note_unstamped(&mut self, offsets: Range<i64>) {
        self.unstamped = self.unstamped().map_or(offsets.start, |earlier| earlier.start)..offsets.end;
    }

    /// The offsets that need a stamp, in a log with this index that ends at `end`. The index also shows records with
    /// timestamps in seconds that a release up to 2.6 has applied without noting them.
    pub(super) fn due(&self, index: &TimeIndex, end: i64) -> Option<Range<i64>> {
        let (mut due, stamped) = (self.unstamped(), self.stamps.last().map_or(0, |last| last.end));
        let mut start = stamped;
        for span in index.spans(end).filter(|span| span.end > stamped) {
            if span.newest.is_some() && span.write_time().is_none() {
                due = Some(due.map_or(start..span.end, |due| due.start.min(start)..due.end.max(span.end)));
            }
            start = span.end;
        }
        due
    }

    fn unstamped(&self) -> Option<Range<i64>> {
        Some(self.unstamped.clone()).filter(|offsets| !offsets.is_empty())
    }

    /// Adds a stamp, unless earlier ones cover its offsets.
    pub fn add(&mut self, stamp: Stamp) {
        self.forget_unstamped(stamp.end);
        if stamp.end <= self.stamps.last().map_or(0, |last| last.end) {
            return;
        }
        if self.stamps.len() >= MAX_STAMPS {
            let span = |at: &usize| self.stamps[at + 1].at_ms.abs_diff(self.stamps[at - 1].at_ms);
            let at = (1..self.stamps.len() - 1).min_by_key(span).unwrap_or(0);
            let merged = self.stamps.remove(at);
            let next = &mut self.stamps[at];
            (next.from, next.at_ms) = (next.from.min(merged.from), next.at_ms.max(merged.at_ms));
        }
        self.stamps.push(stamp);
    }

    /// The time by which the record at `offset` had been written; `None` if no stamp follows it.
    pub fn written_by(&self, offset: i64) -> Option<i64> {
        self.after(offset).first().map(|stamp| stamp.at_ms)
    }

    /// The latest time at which one of these offsets may have been written without a timestamp.
    pub fn newest_in(&self, offsets: &Range<i64>) -> Option<i64> {
        let overlapping = self.after(offsets.start).iter().take_while(|stamp| stamp.from < offsets.end);
        overlapping.map(|stamp| stamp.at_ms).max()
    }

    fn after(&self, offset: i64) -> &[Stamp] {
        &self.stamps[self.stamps.partition_point(|stamp| stamp.end <= offset)..]
    }

    pub(super) fn truncate_prefix(&mut self, log_start: i64) {
        self.stamps.retain(|stamp| stamp.end > log_start);
        self.forget_unstamped(log_start);
    }

    fn forget_unstamped(&mut self, below: i64) {
        self.unstamped.start = self.unstamped.start.max(below);
        self.unstamped = self.unstamped().unwrap_or_default();
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        put_i64(out, self.unstamped.start);
        put_i64(out, self.unstamped.end);
        put_u64(out, self.stamps.len() as u64);
        for value in self.stamps.iter().flat_map(|stamp| [stamp.from, stamp.end, stamp.at_ms]) {
            put_i64(out, value);
        }
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.part("the write times");
        let mut times = Self { stamps: Vec::new(), unstamped: reader.i64()?..reader.i64()? };
        reader.ensure(times.unstamped.start >= 0)?;
        for _ in 0..reader.count(MAX_STAMPS)? {
            let stamp = Stamp { from: reader.i64()?, end: reader.i64()?, at_ms: reader.i64()? };
            reader.ensure(stamp.end > times.stamps.last().map_or(0, |last| last.end))?;
            times.stamps.push(stamp);
        }
        Ok(times)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_timestamps_in_seconds_and_negative_ones_give_no_age() {
        for timestamp in [0, 999_999_999, 1 << 32, 1_800_000_000_000] {
            assert_eq!(write_time(timestamp), Some(timestamp));
        }
        assert_eq!([-1, 1_000_000_000, 1_800_000_000, (1 << 32) - 1].map(write_time), [None; 4]);
    }

    #[test]
    fn records_in_seconds_that_were_not_noted_get_one_stamp() {
        let (mut index, mut times) = (TimeIndex::default(), WriteTimes::default());
        for (offset, timestamp) in (0..).zip([1_800_000_000_000, 1_800_000_000, 1_800_000_000_000]) {
            index.append(offset, timestamp, crate::times::INTERVAL_BYTES);
        }
        assert_eq!(times.due(&index, 3), Some(1..2));
        times.add(Stamp { from: 1, end: 2, at_ms: 5 });
        assert_eq!(times.due(&index, 3), None);
    }

    #[test]
    fn merged_stamps_make_no_record_older_and_none_much_younger() {
        const STAMPS: i64 = 5_000;
        let mut times = WriteTimes::default();
        (0..STAMPS).for_each(|offset| times.add(Stamp { from: offset, end: offset + 1, at_ms: offset }));
        assert_eq!(times.stamps.len(), MAX_STAMPS);
        for offset in 0..STAMPS {
            let written = times.written_by(offset);
            assert!((offset..=offset + STAMPS / 500).contains(&written.unwrap()), "{offset}: {written:?}");
            assert_eq!(times.newest_in(&(offset..offset + 1)), written);
        }
    }
}
