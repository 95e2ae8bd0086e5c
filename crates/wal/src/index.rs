//! The index of a group's log: where its entries lie on disk. Pure.
//!
//! The index is a list of extents, each of which has consecutive entries in one file. When a file is sealed,
//! its extents are written to the footer and the positions of single entries leave memory. Adding an entry
//! discards everything at its index and after: **the live entry at an index is the last one written there**.
//! That one rule makes footers of different files mergeable.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use super::digest::Digest;
use super::extent::{Extent, Located, Size};
use super::extent_list::ExtentList;

/// Where a group's entries lie.
#[derive(Clone, Debug, Default)]
pub struct LogIndex {
    extents: ExtentList,
}

impl LogIndex {
    /// Adds an entry; it discards what was at its index and after.
    pub fn push(&mut self, entry: &Located) {
        self.truncate(entry.header.id.index);
        if let Some(last) = self.extents.last_mut()
            && last.takes(entry)
        {
            return last.push(entry);
        }
        let (id, base) = (entry.header.id, entry.header.base);
        let mut extent = Extent::empty(entry.file, id.index, base);
        extent.push(entry);
        self.extents.push(extent);
    }

    /// Adds an extent written later than all others.
    pub fn extend(&mut self, extent: Extent) {
        self.truncate(extent.first);
        self.extents.push(extent);
    }

    /// Discards entries from `index` on.
    pub fn truncate(&mut self, index: u64) {
        if self.range().is_none_or(|range| range.end <= index) {
            return;
        }
        self.extents.edit(&(index..u64::MAX), |extents| {
            while extents.pop_back_if(|extent| extent.first >= index).is_some() {}
            if let Some(last) = extents.back_mut() {
                last.truncate(index);
            }
        });
    }

    /// Forgets the extents that end before `first`.
    pub fn purge(&mut self, first: u64) {
        self.extents.edit(&(0..first), |extents| {
            while extents.pop_front_if(|extent| extent.next() <= first).is_some() {}
        });
    }

    /// The extent with the entry at `index`.
    pub fn at(&self, index: u64) -> Option<Cow<'_, Extent>> {
        self.extents.last_where(|first, _| first <= index).filter(|extent| index < extent.next())
    }

    /// The extent with the last entry whose base is at most `offset`.
    pub fn with_offset(&self, offset: u64) -> Option<Cow<'_, Extent>> {
        self.extents.last_where(|_, base| base <= offset)
    }

    /// Changes the extent in `file` that begins at `first`, if there is one.
    fn update(&mut self, file: u64, first: u64, change: impl FnOnce(&mut Extent)) {
        self.extents.edit(&(first..first.saturating_add(1)), |extents| {
            extents.iter_mut().rfind(|extent| (extent.file, extent.first) == (file, first)).map(change)
        });
    }

    /// Must be called when the slots of the extent that begins at `first` are durable in the footer of
    /// `file`: only their digest stays in memory.
    pub fn move_slots_to_footer(&mut self, file: u64, first: u64, digest: Digest) {
        self.update(file, first, |extent| extent.move_slots_to_footer(digest));
    }

    /// Replaces an extent by `filed`, which has the same entries and was read from a footer.
    pub fn replace(&mut self, filed: Extent) {
        self.update(filed.file, filed.first, |extent| {
            if extent.is_like(&filed) {
                *extent = filed;
            }
        });
    }

    /// Sets the size of the live entries of `counted`, which are those in `range`.
    pub fn count(&mut self, counted: &Extent, range: Range<u64>, size: Size) {
        self.update(counted.file, counted.first, |extent| {
            if extent.next() == counted.next() {
                extent.count(range, size);
            }
        });
    }

    /// The range from the first to the last entry of the index; `None` if it has no entries.
    pub fn range(&self) -> Option<Range<u64>> {
        self.extents.range()
    }

    /// The extents, in order.
    pub fn extents(&self) -> impl Iterator<Item = Cow<'_, Extent>> {
        self.extents.iter()
    }

    /// The list of the extents.
    pub fn list(&self) -> &ExtentList {
        &self.extents
    }

    /// The extents, the last one first.
    pub fn newest_first(&self) -> impl Iterator<Item = Cow<'_, Extent>> {
        self.extents.newest_first()
    }

    /// The extents, in order.
    pub fn into_extents(self) -> Vec<Extent> {
        self.extents().map(Cow::into_owned).collect()
    }

    /// Points the index to `copies`, for the entries that still lie in the files `from`: others may have been
    /// discarded, replaced or purged since they were copied. Returns false if no entry still lies there.
    pub fn relocate(&mut self, from: &BTreeSet<u64>, mut copies: Self) -> bool {
        let Some(range) = copies.range() else { return false };
        let copied = |extent: &Extent| {
            from.contains(&extent.file) && extent.first < range.end && range.start < extent.next()
        };
        self.extents.edit(&range, |extents| {
            let Some(start) = extents.iter().position(copied) else { return false };
            let mut rest = extents.split_off(start);
            let mut end = range.start;
            while let Some(extent) = rest.pop_front_if(|extent| copied(extent)) {
                end = extent.next();
            }
            copies.truncate(end);
            extents.extend(copies.into_extents());
            extents.append(&mut rest);
            true
        })
    }

    /// Uses the entries of `segment` in place of the same ones in the WAL file `origin` and in older ones, from which they were copied:
    /// they may have smaller bodies there. Entries before `first` are purged.
    ///
    /// Extents count as a whole, as they did when the segment was written, except for what was truncated
    /// since. An extent has the same entries if its last one has the same id: Raft's Log Matching Property
    /// guarantees that.
    pub fn prefer(&mut self, mut segment: Self, origin: u64, first: u64) {
        let (Some(range), Some(file)) =
            (segment.range(), segment.newest_first().next().map(|last| last.file))
        else {
            return;
        };
        self.extents.edit(&range, |extents| {
            let Some(start) = extents.iter().position(|one| one.next() > range.start) else { return };
            let mut next = extents[start].first;
            if next != range.start && range.start > first {
                return;
            }
            let is_same = |one: &&Extent| {
                let last = one.next() - 1;
                let follows = one.first == std::mem::replace(&mut next, one.next());
                let is_older = one.file == file || one.file <= origin;
                follows && is_older && segment.at(last).is_some_and(|same| same.id(last) == one.id(last))
            };
            let same: Vec<&Extent> = extents.range(start..).take_while(is_same).collect();
            let Some(next) = same.last().map(|last| last.next()) else { return };
            if same.iter().any(|one| one.file != file) {
                let rest = extents.split_off(start + same.len());
                extents.truncate(start);
                segment.truncate(next);
                extents.extend(segment.into_extents());
                extents.extend(rest);
            }
        });
    }

    /// Whether all entries of `range` are there.
    pub fn covers(&self, range: Range<u64>) -> bool {
        let mut next = range.start;
        for extent in self.extents() {
            if extent.first <= next {
                next = next.max(extent.next());
            }
        }
        next >= range.end
    }

    /// Returns the size of the entries with an index in `range`, and the extents that it leaves out, because
    /// only the disk knows how much of them is in the range.
    pub fn size_of(&self, range: &Range<u64>) -> (Size, Vec<Extent>) {
        self.extents.size_of(range)
    }

    /// The extents in `file`, which is not sealed.
    pub fn in_file(&self, file: u64) -> impl Iterator<Item = &Extent> {
        self.extents.unpacked().filter(move |extent| extent.file == file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{EntryHeader, LogId};

    fn entry(file: u64, index: u64, term: u64, base: u64, count: u32) -> Located {
        Located {
            file,
            offset: 4096 + index * 72,
            is_short: false,
            header: EntryHeader {
                id: LogId { term, leader: term, index },
                kind: 1,
                base,
                count,
                body_len: 8,
            },
        }
    }

    fn index_of(entries: &[Located]) -> LogIndex {
        let mut index = LogIndex::default();
        for entry in entries {
            index.push(entry);
        }
        index
    }

    fn get(index: &LogIndex, entry: u64) -> Option<Located> {
        index.at(entry)?.get(entry)
    }

    #[test]
    fn entries_are_found_with_their_terms_and_bases() {
        let entries =
            [entry(1, 5, 1, 50, 2), entry(1, 6, 2, 52, 0), entry(2, 7, 2, 52, 9), entry(2, 8, 3, 61, 1)];
        let index = index_of(&entries);
        for entry in entries {
            assert_eq!(get(&index, entry.header.id.index), Some(entry));
        }
        assert_eq!(get(&index, 4), None);
        assert_eq!(get(&index, 9), None);
        assert!(index.covers(5..9));
        assert!(!index.covers(4..9));
        assert!(!index.covers(5..10));
    }

    #[test]
    fn a_later_entry_voids_what_was_at_its_index_and_after() {
        let mut index = index_of(&[entry(1, 0, 1, 0, 1), entry(1, 1, 1, 1, 1), entry(1, 2, 1, 2, 1)]);
        index.push(&entry(2, 1, 4, 1, 7));
        assert_eq!(get(&index, 0), Some(entry(1, 0, 1, 0, 1)));
        assert_eq!(get(&index, 1), Some(entry(2, 1, 4, 1, 7)));
        assert_eq!(get(&index, 2), None);
        assert!(index.covers(0..2));
    }

    #[test]
    fn an_offset_is_found_in_the_last_extent_that_begins_with_it() {
        let index = index_of(&[
            entry(1, 0, 1, 0, 0),
            entry(1, 1, 1, 0, 5),
            entry(1, 2, 1, 5, 0),
            entry(2, 3, 1, 5, 5),
        ]);
        let file_with = |offset| index.with_offset(offset).unwrap().file;
        assert_eq!([0, 4, 5, 9].map(file_with), [1, 1, 2, 2]);
    }

    #[test]
    fn bases_beyond_32_bits_open_a_new_extent() {
        let big = u32::MAX;
        let entries = [
            entry(1, 0, 1, 0, big),
            entry(1, 1, 1, u64::from(big), big),
            entry(1, 2, 1, 2 * u64::from(big), 1),
        ];
        let index = index_of(&entries);
        assert_eq!(get(&index, 2), Some(entries[2]));
        assert_eq!(get(&index, 1), Some(entries[1]));
        assert_eq!(index.in_file(1).count(), 2);
    }

    #[test]
    fn sizes_follow_what_is_added_and_voided() {
        let mut index = index_of(&[entry(1, 0, 1, 0, 1), entry(1, 1, 1, 1, 1), entry(2, 2, 1, 2, 1)]);
        let sizes = |index: &LogIndex| {
            let all = [0..3, 0..2, 1..3, 2..9, 3..9, 1..1];
            all.map(|range| index.size_of(&range).0.bodies / 8)
        };
        assert_eq!(sizes(&index), [3, 2, 2, 1, 0, 0]);
        assert_eq!(index.size_of(&(0..3)).0.frames, 3 * 72);
        index.truncate(1);
        assert_eq!(sizes(&index), [1, 1, 0, 0, 0, 0]);
    }

    /// The files that hold the entries, in order.
    fn files(index: &LogIndex) -> Vec<u64> {
        index.extents().map(|extent| extent.file).collect()
    }

    #[test]
    fn purging_forgets_whole_extents_only() {
        let mut index = index_of(&[entry(1, 0, 1, 0, 1), entry(1, 1, 1, 1, 1), entry(2, 2, 1, 2, 1)]);
        index.purge(1);
        assert_eq!(files(&index), [1, 2]);
        index.purge(2);
        assert_eq!(files(&index), [2]);
        index.purge(3);
        assert_eq!(files(&index), [0; 0]);
    }

    /// Entries with these indexes in this file.
    fn in_file(file: u64, indexes: Range<u64>) -> Vec<Located> {
        indexes.map(|index| entry(file, index, 1, index, 1)).collect()
    }

    #[test]
    fn copied_entries_are_found_where_they_were_copied_to() {
        let mut index = index_of(&[in_file(1, 0..3), in_file(2, 3..5), in_file(3, 5..9)].concat());
        assert!(index.relocate(&BTreeSet::from([1, 2]), index_of(&in_file(50, 0..5))));
        assert_eq!(files(&index), [50, 3]);
        assert!(index.covers(0..9));
        assert!(!index.relocate(&BTreeSet::from([1, 2]), index_of(&in_file(51, 0..5))));
    }

    #[test]
    fn what_was_purged_voided_or_replaced_while_it_was_copied_stays_so() {
        let copies = || index_of(&in_file(50, 0..6));
        let original = || index_of(&[in_file(1, 0..2), in_file(2, 2..6)].concat());
        let from = BTreeSet::from([1, 2]);

        let mut truncated = original();
        truncated.truncate(4);
        assert!(truncated.relocate(&from, copies()));
        assert_eq!((files(&truncated), truncated.range()), (vec![50], Some(0..4)));

        let mut replaced = original();
        for entry in in_file(9, 1..3) {
            replaced.push(&entry);
        }
        assert!(replaced.relocate(&from, copies()));
        assert_eq!((files(&replaced), replaced.range()), (vec![50, 9], Some(0..3)));
        assert_eq!(get(&replaced, 1), Some(entry(9, 1, 1, 1, 1)));

        let mut purged = original();
        purged.purge(2);
        assert!(purged.relocate(&from, copies()));
        assert_eq!(get(&purged, 3), Some(entry(50, 3, 1, 3, 1)));

        let mut recreated = index_of(&in_file(9, 0..3));
        assert!(!recreated.relocate(&from, copies()));
        assert_eq!(files(&recreated), [9]);
    }
}
