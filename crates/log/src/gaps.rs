//! The *gaps* of a log: offsets at which a consumer receives no record. They are markers, offsets that compaction has
//! removed and, with `read_committed`, aborted records.
//!
//! Must never: take an offset for a gap before it was read. A count of records is therefore never too low.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::range_map::{RangeMap, length, overlap};

/// A batch that was read to find its gaps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScannedBatch {
    /// Its offsets.
    pub offsets: Range<i64>,
    /// Those without a record at either isolation level, in ascending order.
    pub gaps: Vec<Range<i64>>,
    /// Whether its transaction was aborted.
    pub is_aborted: bool,
    /// Its greatest timestamp in ms since the epoch, if that is usable.
    pub written_ms: Option<i64>,
}

impl ScannedBatch {
    /// The offset of its first record at or after `from`.
    pub fn first_record(&self, from: i64, read_committed: bool) -> Option<i64> {
        let pass = |offset, gap: &Range<i64>| if gap.contains(&offset) { gap.end } else { offset };
        let first = self.gaps.iter().fold(from.max(self.offsets.start), pass);
        (first < self.offsets.end && !(read_committed && self.is_aborted)).then_some(first)
    }
}

/// The known gaps of a log at one isolation level.
#[derive(Debug, Default)]
pub struct Gaps(RangeMap<()>);

impl Gaps {
    /// The gaps among these offsets.
    pub fn within(&self, offsets: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        self.0.within(offsets).map(|(gap, ())| gap)
    }

    /// How many of these offsets are not known as gaps.
    pub fn records(&self, ranges: &[Range<i64>]) -> i64 {
        ranges.iter().map(|offsets| length(offsets) - self.0.count(offsets.clone())).sum()
    }

    /// The first offset at or after `from` that is not known as a gap.
    pub fn first_record(&self, from: i64) -> i64 {
        self.within(from..i64::MAX).next().filter(|gap| gap.start == from).map_or(from, |gap| gap.end)
    }

    /// The end of these offsets without the known gap that they end with.
    pub fn records_end(&self, offsets: Range<i64>) -> i64 {
        self.0.missing(offsets.clone()).last().map_or(offsets.start, |records| records.end)
    }
}

/// The gaps in those parts of a log that were read, and the timestamps of single records.
///
/// It keeps the offsets that callers have needed in the current period or in the previous one.
#[derive(Debug, Default)]
pub struct GapIndex {
    scanned: RangeMap<()>,
    uncommitted: Gaps,
    /// A superset of `uncommitted`.
    committed: Gaps,
    current: Period,
    previous: Period,
}

#[derive(Debug, Default)]
struct Period {
    first_needed: Option<i64>,
    /// The timestamps of records, by offset.
    records: BTreeMap<i64, Option<i64>>,
}

impl GapIndex {
    /// The number of stored ranges.
    pub fn size(&self) -> usize {
        [&self.scanned, &self.uncommitted.0, &self.committed.0].iter().map(|all| all.iter().len()).sum()
    }

    /// The gaps at an isolation level.
    pub fn gaps(&self, read_committed: bool) -> &Gaps {
        if read_committed { &self.committed } else { &self.uncommitted }
    }

    /// The first of these offsets that were not read.
    pub fn unscanned(&self, offsets: Range<i64>) -> Option<Range<i64>> {
        self.scanned.missing(offsets).next()
    }

    /// Notes a batch that was read.
    pub fn note(&mut self, batch: &ScannedBatch) {
        self.scanned.insert(batch.offsets.clone(), ());
        for gap in &batch.gaps {
            self.uncommitted.0.insert(gap.clone(), ());
            self.committed.0.insert(gap.clone(), ());
        }
        if batch.is_aborted {
            self.committed.0.insert(batch.offsets.clone(), ());
        }
    }

    /// Notes that there is a record at this offset. If it is aborted, its batch must be noted too.
    pub fn note_record(&mut self, offset: i64, written_ms: Option<i64>) {
        self.current.records.insert(offset, written_ms);
    }

    /// Returns the offset and the timestamp of the record that was noted at this offset, and keeps it for another period.
    pub fn record(&mut self, offset: i64) -> Option<(i64, Option<i64>)> {
        self.current.records.extend(self.previous.records.remove_entry(&offset));
        self.current.records.get(&offset).map(|written_ms| (offset, *written_ms))
    }

    /// Has these offsets read again, because compaction or an abort has added gaps.
    pub fn invalidate(&mut self, offsets: Range<i64>) {
        for period in [&mut self.current, &mut self.previous] {
            period.records.retain(|offset, _| !offsets.contains(offset));
        }
        self.scanned.remove(offsets);
    }

    /// Keeps the gaps from this offset on for another period.
    pub fn keep_from(&mut self, offset: i64) {
        self.current.first_needed = Some(self.current.first_needed.map_or(offset, |first| first.min(offset)));
    }

    /// Begins a period, and forgets the offsets that were not needed in the one that ends.
    pub fn begin_period(&mut self) {
        self.previous = std::mem::take(&mut self.current);
        let unneeded = 0..self.previous.first_needed.unwrap_or(i64::MAX);
        for ranges in [&mut self.scanned, &mut self.uncommitted.0, &mut self.committed.0] {
            ranges.remove(unneeded.clone());
        }
    }

    /// Prepares counts among these offsets, of which those from `gaps_end` on have no gaps.
    pub fn counter(&self, offsets: Range<i64>, gaps_end: i64) -> RecordCounter {
        RecordCounter {
            uncommitted: Sums::of(self.uncommitted.within(offsets.clone())),
            committed: Sums::of(self.committed.within(offsets.clone())),
            unscanned: Sums::of(self.scanned.missing(overlap(&offsets, &(0..gaps_end)))),
        }
    }
}

/// Counts the records in ranges of offsets, each in logarithmic time.
#[derive(Debug, Default)]
pub struct RecordCounter {
    uncommitted: Sums,
    committed: Sums,
    unscanned: Sums,
}

impl RecordCounter {
    /// How many of these offsets are not known as gaps.
    pub fn records(&self, offsets: Range<i64>, read_committed: bool) -> i64 {
        let gaps = if read_committed { &self.committed } else { &self.uncommitted };
        length(&offsets) - gaps.count(offsets)
    }

    /// How many of these offsets count as records although they may be gaps.
    pub fn unscanned(&self, offsets: Range<i64>) -> i64 {
        self.unscanned.count(offsets)
    }
}

/// Ascending, disjoint ranges, each with the number of offsets in those before it.
#[derive(Debug, Default)]
struct Sums(Vec<(Range<i64>, i64)>);

impl Sums {
    fn of(ranges: impl Iterator<Item = Range<i64>>) -> Self {
        let summed = ranges.scan(0, |sum, range| {
            let before = *sum;
            *sum += length(&range);
            Some((range, before))
        });
        Self(summed.collect())
    }

    fn count(&self, offsets: Range<i64>) -> i64 {
        let below = |offset: i64| {
            let last = self.0[..self.0.partition_point(|(range, _)| range.start < offset)].last();
            last.map_or(0, |(range, before)| before + range.end.min(offset) - range.start)
        };
        (below(offsets.end) - below(offsets.start)).max(0)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::single_range_in_vec_init, reason = "these are lists of ranges")]

    use proptest::prelude::*;

    use super::*;

    fn batch(offsets: Range<i64>, gaps: Vec<Range<i64>>, is_aborted: bool) -> ScannedBatch {
        ScannedBatch { offsets, gaps, is_aborted, written_ms: None }
    }

    #[test]
    fn only_offsets_that_were_read_count_as_gaps() {
        let (mut index, compacted) = (GapIndex::default(), batch(10..20, vec![12..15, 19..20], false));
        assert_eq!([0, 12, 19].map(|from| compacted.first_record(from, true)), [Some(10), Some(15), None]);
        for read in [compacted, batch(20..23, vec![], true), batch(23..24, vec![23..24], false)] {
            index.note(&read);
        }
        let levels = [false, true].map(|read_committed| index.gaps(read_committed));
        assert_eq!(levels.map(|gaps| gaps.records(&[0..13, 14..30])), [25, 22]);
        assert_eq!(levels.map(|gaps| gaps.first_record(19)), [20, 24]);
        assert_eq!(levels.map(|gaps| gaps.records_end(0..24)), [23, 19]);
        assert_eq!(index.unscanned(10..30), Some(24..30));
        index.invalidate(0..15);
        assert_eq!((index.gaps(false).records(&[10..15]), index.unscanned(10..30)), (2, Some(10..15)));
    }

    #[test]
    fn offsets_stay_as_long_as_each_period_needs_them() {
        let mut index = GapIndex::default();
        index.note(&batch(0..10, vec![2..3, 8..9], false));
        index.note_record(1, Some(100));
        index.note_record(6, Some(600));
        index.keep_from(1);
        for _ in 0..3 {
            index.begin_period();
            index.keep_from(6);
            assert_eq!(index.record(6), Some((6, Some(600))));
        }
        assert_eq!((index.record(1), index.unscanned(0..10)), (None, Some(0..6)));
        assert!(index.gaps(true).within(0..10).eq([8..9]));
    }

    proptest! {
        /// Each offset is not read, a record, an aborted record or a marker.
        #[test]
        fn the_counter_equals_a_count_of_single_offsets(
            kinds in proptest::collection::vec(0..4_u8, 30),
            (start, end, gaps_end) in (0..=30_i64, 0..=30_i64, 0..=30_i64),
        ) {
            let mut index = GapIndex::default();
            for (offset, kind) in (0..).zip(&kinds).filter(|(_, kind)| **kind > 0) {
                let gaps = Vec::from_iter((*kind == 3).then_some(offset..offset + 1));
                index.note(&batch(offset..offset + 1, gaps, *kind == 2));
            }
            let counter = index.counter(0..30, gaps_end);
            let count = |end, most| (start..end).filter(|at| kinds[*at as usize] <= most).count() as i64;
            prop_assert_eq!(counter.records(start..end, false), count(end, 2));
            prop_assert_eq!(counter.records(start..end, true), count(end, 1));
            prop_assert_eq!(counter.unscanned(start..end), count(end.min(gaps_end), 0));
        }
    }
}
