//! A map from ranges of offsets to values. Its size depends on the number of ranges, not on their length.

use std::collections::BTreeMap;
use std::ops::Range;

/// Every offset that a record can have.
pub(crate) const ALL: Range<i64> = 0..i64::MAX;

/// The offsets in both ranges.
pub(crate) fn overlap(a: &Range<i64>, b: &Range<i64>) -> Range<i64> {
    a.start.max(b.start)..a.end.min(b.end)
}

/// The number of offsets in a range.
pub(crate) fn length(offsets: &Range<i64>) -> i64 {
    offsets.end.saturating_sub(offsets.start).max(0)
}

/// Disjoint ranges. Adjacent ones with equal values are merged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RangeMap<V> {
    /// The start and the value of each range, by its end.
    by_end: BTreeMap<i64, (i64, V)>,
}

impl<V> Default for RangeMap<V> {
    fn default() -> Self {
        Self { by_end: BTreeMap::new() }
    }
}

impl FromIterator<Range<i64>> for RangeMap<()> {
    fn from_iter<I: IntoIterator<Item = Range<i64>>>(ranges: I) -> Self {
        let mut all = Self::default();
        for offsets in ranges {
            all.insert(offsets, ());
        }
        all
    }
}

impl<V: Clone + PartialEq> RangeMap<V> {
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = (Range<i64>, &V)> + ExactSizeIterator {
        self.by_end.iter().map(|(end, (start, value))| (*start..*end, value))
    }

    /// The parts of the ranges that lie within `offsets`, in ascending order.
    pub(crate) fn within(&self, offsets: Range<i64>) -> impl Iterator<Item = (Range<i64>, &V)> {
        self.by_end
            .range(offsets.start.saturating_add(1)..)
            .map(move |(end, (start, value))| (overlap(&(*start..*end), &offsets), value))
            .take_while(|(part, _)| !part.is_empty())
    }

    /// Like [`Self::within`], for a caller that changes the map meanwhile.
    pub(crate) fn cloned_within(&self, offsets: Range<i64>) -> Vec<(Range<i64>, V)> {
        self.within(offsets).map(|(part, value)| (part, value.clone())).collect()
    }

    /// The parts of `offsets` that have no value, in ascending order.
    pub(crate) fn missing(&self, offsets: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        let Range { mut start, end } = offsets;
        let present = self.within(offsets).map(|(part, _)| part).chain(std::iter::once(end..end));
        present
            .map(move |part| std::mem::replace(&mut start, part.end)..part.start)
            .filter(|it| !it.is_empty())
    }

    pub(crate) fn contains(&self, offset: i64) -> bool {
        self.first_from(offset) == Some(offset)
    }

    /// The first offset from `offset` on that has a value.
    pub(crate) fn first_from(&self, offset: i64) -> Option<i64> {
        self.within(offset..i64::MAX).next().map(|(part, _)| part.start)
    }

    /// How many of these offsets have a value.
    pub(crate) fn count(&self, offsets: Range<i64>) -> i64 {
        self.within(offsets).map(|(part, _)| length(&part)).sum()
    }

    pub(crate) fn remove(&mut self, offsets: Range<i64>) {
        while !offsets.is_empty()
            && let Some((&end, &(start, _))) = self.by_end.range(offsets.start + 1..).next()
            && start < offsets.end
            && let Some((_, value)) = self.by_end.remove(&end)
        {
            if start < offsets.start {
                self.by_end.insert(offsets.start, (start, value.clone()));
            }
            if offsets.end < end {
                self.by_end.insert(end, (offsets.end, value));
            }
        }
    }

    pub(crate) fn insert(&mut self, offsets: Range<i64>, value: V) {
        if offsets.is_empty() {
            return;
        }
        let Range { mut start, mut end } = offsets;
        self.remove(offsets);
        if let Some(&(earlier, _)) = self.by_end.get(&start).filter(|(_, other)| *other == value) {
            self.by_end.remove(&start);
            start = earlier;
        }
        if let Some((later, (next, other))) = self.by_end.range(end..).next()
            && *next == end
            && *other == value
        {
            end = *later;
        }
        self.by_end.insert(end, (start, value));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_equals_a_map_of_single_offsets(
            steps in proptest::collection::vec((0..20i64, 0..20i64, any::<Option<bool>>()), 0..20),
        ) {
            let (mut map, mut model) = (RangeMap::default(), BTreeMap::new());
            for (start, end, value) in steps {
                let expected = (start..end).filter(|offset| model.contains_key(offset)).count();
                prop_assert_eq!(map.count(start..end), expected as i64);
                let missing = (start..end).filter(|offset| !model.contains_key(offset));
                prop_assert!(map.missing(start..end).flatten().eq(missing));
                if let Some(value) = value {
                    map.insert(start..end, value);
                    model.extend((start..end).map(|offset| (offset, value)));
                } else {
                    map.remove(start..end);
                    model.retain(|offset, _| !(start..end).contains(offset));
                }
                let singles = map.iter().flat_map(|(offsets, value)| offsets.map(|offset| (offset, *value)));
                prop_assert!(singles.eq(model.clone()));
                let runs = model.iter().filter(|(offset, value)| model.get(&(*offset + 1)) != Some(value));
                prop_assert_eq!(map.iter().len(), runs.count());
            }
        }
    }
}
