//! The *gaps* of a log: offsets that have no record for a share group. They are markers, offsets that compaction has
//! removed and, with `read_committed`, aborted records.
//!
//! Must never: take an offset for a gap before it was read. A count of records is therefore never too low.

use std::ops::Range;

use super::acquisition::LogBatch;
use super::range_map::{RangeMap, length};

/// The gaps in those parts of a log that were read.
#[derive(Debug, Default)]
pub struct GapIndex {
    scanned: RangeMap<()>,
    gaps: RangeMap<()>,
}

impl GapIndex {
    /// The number of stored ranges.
    pub fn size(&self) -> usize {
        self.scanned.iter().len() + self.gaps.iter().len()
    }

    /// The first of these offsets that were not read.
    pub fn unscanned(&self, offsets: Range<i64>) -> Option<Range<i64>> {
        self.scanned.missing(offsets).next()
    }

    /// Notes batches that were read.
    pub fn note(&mut self, batches: &[LogBatch]) {
        for LogBatch { offsets, is_gap, removed } in batches {
            self.scanned.insert(offsets.clone(), ());
            for gap in removed.iter().chain(is_gap.then_some(offsets)) {
                self.gaps.insert(gap.clone(), ());
            }
        }
    }

    /// Has the log read again, because compaction has added gaps.
    pub fn invalidate(&mut self) {
        self.scanned = RangeMap::default();
    }

    /// Forgets the offsets before this one.
    pub fn forget_before(&mut self, offset: i64) {
        self.scanned.remove(0..offset);
        self.gaps.remove(0..offset);
    }

    /// The known gaps among these offsets.
    pub fn gaps(&self, offsets: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        self.gaps.within(offsets).map(|(gap, ())| gap)
    }

    /// How many of these offsets are not known as gaps.
    pub fn records(&self, ranges: &[Range<i64>]) -> i64 {
        ranges.iter().map(|offsets| length(offsets) - self.gaps.count(offsets.clone())).sum()
    }
}
