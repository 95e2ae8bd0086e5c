//! Selects the objects to read for each offset of a partition: the original segments, or a compacted copy and
//! the segments after it.
//!
//! A copy replaces all originals below its end. Two copies are never mixed, because the newer one may lack the tombstone of a record
//! that the older one has.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::coverage::{Coverage, Part};

/// A compacted copy of the first records of a partition. It consists of one or more objects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct CompactedCopy {
    /// The term of the leader that wrote it.
    pub term: u64,
    /// When the leader began it, in milliseconds since 1970.
    pub ms: i64,
    /// The first offset.
    pub start: i64,
    /// The offset after its last record.
    pub end: i64,
    /// The offset below which the log was cleaned.
    pub cleaned: i64,
    /// The offset below which tombstones were removed.
    pub tombstones: i64,
}

/// The objects of a partition, in any order: what each has, and the copy that it belongs to.
#[derive(Debug, Clone, Default)]
pub struct Layout(pub Vec<(Part, Option<CompactedCopy>)>);

impl Layout {
    /// The objects that are read if `copy` is used, by their place in this layout.
    pub fn coverage(&self, copy: Option<CompactedCopy>) -> Coverage {
        let of = |wanted| {
            let parts = self.0.iter().enumerate().filter(move |(_, (_, copy))| *copy == wanted);
            Coverage::of_numbered(parts.map(|(number, (part, _))| (number, *part)))
        };
        let Some(copy) = copy else { return of(None) };
        let later = of(None).0.into_iter().filter(|(_, offsets)| offsets.end > copy.end);
        let later = later.map(|(number, offsets)| (number, offsets.start.max(copy.end)..offsets.end));
        Coverage(of(Some(copy)).0.into_iter().chain(later).collect())
    }

    /// The copies that were begun by `at_ms`, newest first. One whose offsets a later leader has archived again is left out: the
    /// partition may have been recovered with losses.
    pub fn copies(&self, at_ms: Option<i64>) -> Vec<CompactedCopy> {
        let all: BTreeSet<CompactedCopy> = self.0.iter().filter_map(|(_, copy)| *copy).collect();
        let is_replaced = |copy: &CompactedCopy| {
            self.0.iter().any(|(part, of)| of.is_none() && part.term > copy.term && part.first < copy.end)
        };
        all.into_iter()
            .rev()
            .filter(|copy| at_ms.is_none_or(|at| copy.ms <= at) && !is_replaced(copy))
            .collect()
    }

    /// Whether all objects of a copy exist.
    pub fn is_whole(&self, copy: CompactedCopy) -> bool {
        self.coverage(Some(copy)).reaches(copy.start) >= copy.end
    }

    /// The newest copy of `at_ms` with which the fewest records from `start` on are missing; `None` if the originals lack fewer.
    pub fn choose(&self, at_ms: Option<i64>, start: i64) -> Option<CompactedCopy> {
        let copies = self.copies(at_ms);
        let wanted: Range<i64> = start..copies.iter().map(|copy| copy.end).max()?.max(start);
        let candidates = copies.into_iter().map(Some).chain([None]);
        candidates.min_by_key(|copy| self.coverage(*copy).lacks(&wanted)).flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn copy(ms: i64, end: i64) -> CompactedCopy {
        CompactedCopy { term: 1, ms, start: 0, end, cleaned: end, tombstones: 0 }
    }

    fn part(first: i64, end: i64) -> Part {
        Part { term: 1, first, end }
    }

    #[test]
    fn the_newest_whole_copy_of_its_time_replaces_the_originals_below_its_end() {
        let (old, new, begun) = (copy(100, 10), copy(200, 20), copy(300, 30));
        let originals = [(part(0, 10), None), (part(10, 25), None), (part(25, 30), None)];
        let copies = [(part(0, 10), Some(old)), (part(0, 20), Some(new)), (part(0, 5), Some(begun))];
        let mut layout = Layout([originals, copies].concat());
        assert_eq!([Some(99), Some(199), None].map(|at| layout.choose(at, 0)), [None, Some(old), Some(new)]);
        assert_eq!(layout.coverage(Some(new)).0, [(4, 0..20), (1, 20..25), (2, 25..30)]);
        assert!(layout.is_whole(new) && !layout.is_whole(begun));

        layout.0.push((Part { term: 2, first: 15, end: 18 }, None));
        assert_eq!(layout.copies(None), [old], "the partition went on at offset 15");
    }
}
