//! Determines which parts of which objects make up the log of a partition.
//!
//! Leaders archive only committed records, so the archive may hold several identical copies of a record. The
//! one exception is a partition that lost a majority of its disks, continued from an older log and reused the
//! later offsets for other records. A part written in a later term therefore takes precedence from its first
//! offset on.
//!
//! Must never: assume an order that the names do not give, or leave a gap unreported.

use std::ops::Range;

/// The range of a partition's log that an object holds, and the term in which the leader wrote it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Part {
    /// The term.
    pub term: u64,
    /// The first offset.
    pub first: i64,
    /// The offset after the last record.
    pub end: i64,
}

/// The parts that make up the log, in log order. Each has the number of its object and the offsets to read
/// from it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Coverage(pub Vec<(usize, Range<i64>)>);

impl Coverage {
    /// Chooses among parts, which are numbered in the order in which they are given.
    pub fn of(parts: impl IntoIterator<Item = Part>) -> Self {
        Self::of_numbered(parts.into_iter().enumerate())
    }

    /// Chooses among parts that have their numbers.
    pub fn of_numbered(parts: impl IntoIterator<Item = (usize, Part)>) -> Self {
        let mut order: Vec<(usize, Part)> = parts.into_iter().collect();
        order.sort_by_key(|(_, part)| (part.term, part.first, std::cmp::Reverse(part.end)));
        let mut chosen: Vec<(usize, Range<i64>, u64)> = Vec::new();
        for (number, part) in order {
            while let Some((_, last, term)) = chosen.last_mut()
                && *term < part.term
                && last.end > part.first
            {
                last.end = part.first;
                if !last.is_empty() {
                    break;
                }
                chosen.pop();
            }
            let from = chosen.last().map_or(part.first, |(_, last, _)| last.end.max(part.first));
            if from < part.end {
                chosen.push((number, from..part.end, part.term));
            }
        }
        Self(chosen.into_iter().map(|(number, offsets, _)| (number, offsets)).collect())
    }

    /// The first available offset and the end offset.
    pub fn bounds(&self) -> Option<Range<i64>> {
        Some(self.0.first()?.1.start..self.0.last()?.1.end)
    }

    /// The start of the first gap after `offset`; `offset` itself if no part contains it.
    pub fn reaches(&self, offset: i64) -> i64 {
        let follows = |at: i64, (_, offsets): &(usize, Range<i64>)| {
            if offsets.start <= at { at.max(offsets.end) } else { at }
        };
        self.0.iter().fold(offset, follows)
    }

    /// The number of these offsets that no part contains.
    pub fn lacks(&self, offsets: &Range<i64>) -> i64 {
        let has = |(_, part): &(usize, Range<i64>)| {
            (part.end.min(offsets.end) - part.start.max(offsets.start)).max(0)
        };
        offsets.end - offsets.start - self.0.iter().map(has).sum::<i64>()
    }

    /// The part that has this offset, or the first one after it.
    pub fn from(&self, offset: i64) -> Option<&(usize, Range<i64>)> {
        self.0.iter().find(|(_, offsets)| offsets.end > offset)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn part(term: u64, first: i64, end: i64) -> Part {
        Part { term, first, end }
    }

    #[test]
    fn parts_that_say_the_same_are_read_once() {
        let parts = [part(1, 0, 100), part(1, 80, 120), part(1, 90, 110), part(2, 120, 150)];
        let coverage = Coverage::of(parts);
        assert_eq!(coverage.0, [(0, 0..100), (1, 100..120), (3, 120..150)]);
        assert_eq!((coverage.bounds(), coverage.lacks(&(0..150))), (Some(0..150), 0));
        assert_eq!(coverage.from(119), Some(&(1, 100..120)));
        assert_eq!(coverage.from(150), None);
    }

    #[test]
    fn after_a_recovery_with_losses_the_later_records_count() {
        let coverage = Coverage::of([part(3, 0, 100), part(3, 100, 200), part(9, 90, 95), part(9, 95, 130)]);
        assert_eq!(coverage.0, [(0, 0..90), (2, 90..95), (3, 95..130)]);
    }

    #[test]
    fn what_is_missing_is_counted() {
        let coverage = Coverage::of([part(1, 10, 20), part(1, 25, 30), part(1, 31, 40)]);
        assert_eq!(
            (coverage.bounds(), coverage.lacks(&(10..40)), coverage.lacks(&(0..22))),
            (Some(10..40), 6, 12)
        );
        assert_eq!([5, 10, 19, 20, 27, 40].map(|at| coverage.reaches(at)), [5, 20, 20, 20, 30, 40]);
        assert_eq!(coverage.from(20), Some(&(1, 25..30)));
        assert_eq!((Coverage::of([]).bounds(), Coverage::default().reaches(7)), (None, 7));
    }

    proptest! {
        #[test]
        fn every_offset_is_read_at_most_once_from_a_part_that_has_it(
            parts in proptest::collection::vec((1u64..4, 0i64..50, 1i64..20), 0..12),
        ) {
            let parts: Vec<Part> = parts.into_iter().map(|(term, first, count)| part(term, first, first + count)).collect();
            let coverage = Coverage::of(parts.iter().copied());
            let mut end = 0;
            for (number, offsets) in &coverage.0 {
                prop_assert!(end <= offsets.start && !offsets.is_empty());
                prop_assert!(parts[*number].first <= offsets.start && offsets.end <= parts[*number].end);
                end = offsets.end;
            }
            let newest = parts.iter().map(|part| part.term).max();
            for part in parts.iter().filter(|part| Some(part.term) == newest) {
                prop_assert!((part.first..part.end).all(|at| coverage.0.iter().any(|(_, offsets)| offsets.contains(&at))));
            }
        }
    }
}
