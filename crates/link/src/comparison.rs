//! Compares the checksums of a partition with those of its source, in the order of their offsets.
//!
//! Retention moves the start of the comparison. In a compacted topic, a record that only one side has is accepted if
//! compaction may have removed it: a later record has its key, or it is a marker, aborted, or an expired tombstone.
//!
//! Must never: accept a missing record because its topic is compacted, if it is the last one of its key.

use std::collections::HashMap;
use std::ops::Range;

use chronik_admin_types::v1::{DifferingRange, LinkVerification};

use crate::checksums::{Checksum, Kind, Page};

/// The most records that wait for a later one of their key, about 70 MB.
const MAX_WAITING: usize = 7 << 17;
/// The most ranges that are named.
const MAX_RANGES: usize = 100;
const CHANGED: &str = "changed";

/// One of the two clusters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// This cluster.
    Here,
    /// The source.
    Source,
}

impl Side {
    /// The kind of difference if only this side has a record.
    fn alone(self) -> &'static str {
        match self {
            Self::Here => "extra",
            Self::Source => "missing",
        }
    }
}

/// A comparison in progress.
#[derive(Debug)]
pub struct Comparison {
    offsets: Range<i64>,
    /// For a compacted topic: tombstones before this time may have expired, in ms since the epoch.
    tombstones_before_ms: Option<i64>,
    /// What has been read of each side, and not compared yet.
    pages: [Page; 2],
    /// By key: records that only one side has, with their hashes.
    waiting: HashMap<u64, (i64, u64, Side)>,
    sums: [u64; 2],
    result: LinkVerification,
}

impl Comparison {
    /// Begins to compare these offsets.
    pub fn new(offsets: Range<i64>, tombstones_before_ms: Option<i64>) -> Self {
        let page = Page { end: offsets.start, ..Page::default() };
        let (waiting, sums, result) = Default::default();
        Self { offsets, tombstones_before_ms, pages: [page.clone(), page], waiting, sums, result }
    }

    /// The side and the offset to read next; `None` at the end. While records wait for a later one of their key, reading
    /// goes on after the compared offsets.
    pub fn next_read(&self) -> Option<(Side, i64)> {
        let [here, source] = self.pages.each_ref().map(|page| page.end);
        let (side, offset) = if here <= source { (Side::Here, here) } else { (Side::Source, source) };
        (offset < self.offsets.end || (offset < i64::MAX && !self.waiting.is_empty()))
            .then_some((side, offset))
    }

    /// Notes that a side has no more records.
    pub fn exhaust(&mut self, side: Side) {
        self.add(side, Page { end: i64::MAX, ..Page::default() });
    }

    /// Notes that one of the sides has deleted the records before this offset.
    pub fn skip_to(&mut self, start: i64) {
        if start > self.offsets.start {
            self.offsets = start..self.offsets.end.max(start);
            self.waiting.retain(|_, (offset, ..)| *offset >= start);
            for page in &mut self.pages {
                page.records.retain(|record| record.offset >= start);
                page.end = page.end.max(start);
            }
        }
    }

    /// Takes the page that [`Comparison::next_read`] asked for.
    pub fn add(&mut self, side: Side, page: Page) {
        self.pages[side as usize] = page;
        let below = self.pages[0].end.min(self.pages[1].end);
        loop {
            let next = self.pages.iter().filter_map(|page| page.records.front()).map(|it| it.offset).min();
            let Some(offset) = next.filter(|offset| *offset < below) else { return };
            let [here, source] =
                self.pages.each_mut().map(|page| page.records.pop_front_if(|it| it.offset == offset));
            self.compare(offset, here, source);
        }
    }

    fn compare(&mut self, offset: i64, here: Option<Checksum>, source: Option<Checksum>) {
        let visible = here.iter().chain(&source).find(|record| record.kind != Kind::Hidden).copied();
        let key = visible.and_then(|record| record.key).filter(|_| !self.waiting.is_empty());
        let replaced = key.and_then(|key| self.waiting.remove(&key));
        self.result.compacted_records += u64::from(replaced.is_some());
        match (here, source) {
            _ if offset >= self.offsets.end => {}
            (Some(here), Some(source)) => {
                self.sums = [self.sums[0].wrapping_add(here.hash), self.sums[1].wrapping_add(source.hash)];
                if here.hash == source.hash {
                    self.result.records += 1;
                } else {
                    self.differ(offset, CHANGED);
                }
            }
            (Some(record), None) => self.compare_alone(record, Side::Here, false),
            (None, Some(record)) => {
                // Compaction removes a tombstone only after the record that it deletes.
                let deletes_one = replaced.is_some_and(|(.., side)| side == Side::Here);
                self.compare_alone(record, Side::Source, deletes_one);
            }
            (None, None) => {}
        }
    }

    fn compare_alone(&mut self, record: Checksum, side: Side, is_needed: bool) {
        let Some(expired_ms) = self.tombstones_before_ms else {
            return self.differ_alone(record.offset, record.hash, side);
        };
        let is_expired = record.kind == Kind::Tombstone && record.timestamp <= expired_ms && !is_needed;
        match record.key {
            Some(_) if record.kind == Kind::Hidden || is_expired => self.result.compacted_records += 1,
            Some(_) if self.waiting.len() >= MAX_WAITING => self.result.unchecked_records += 1,
            Some(key) => drop(self.waiting.insert(key, (record.offset, record.hash, side))),
            None => self.result.compacted_records += 1,
        }
    }

    fn differ_alone(&mut self, offset: i64, hash: u64, side: Side) {
        self.sums[side as usize] = self.sums[side as usize].wrapping_add(hash);
        self.differ(offset, side.alone());
    }

    fn differ(&mut self, offset: i64, kind: &str) {
        self.result.differing_records += 1;
        let ranges = &mut self.result.differences;
        if let Some(last) =
            ranges.last_mut().filter(|last| last.kind == kind && last.last_offset + 1 == offset)
        {
            last.last_offset = offset;
        } else if ranges.len() < MAX_RANGES {
            ranges.push(DifferingRange { first_offset: offset, last_offset: offset, kind: kind.to_owned() });
        }
    }

    /// The result so far. Once nothing is left to read, it includes the records that no later one has replaced.
    pub fn result(&mut self) -> LinkVerification {
        let done = self.next_read().is_none();
        if done {
            let mut last: Vec<_> = std::mem::take(&mut self.waiting).into_values().collect();
            last.sort_unstable_by_key(|(offset, ..)| *offset);
            for (offset, hash, side) in last {
                self.differ_alone(offset, hash, side);
            }
            self.result.differences.sort_by_key(|range| range.first_offset);
        }
        let [checksum, source_checksum] = self.sums.map(|sum| format!("{sum:016x}"));
        let to_offset = self.offsets.end.min(self.pages[0].end).min(self.pages[1].end);
        let from_offset = self.offsets.start;
        LinkVerification { done, from_offset, to_offset, checksum, source_checksum, ..self.result.clone() }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A character for each offset: a small letter is a record with that key, a capital one its tombstone, `.` a gap,
    /// `-` a marker, and `?` a record of the key `a` with another value.
    fn log(text: &str) -> Vec<Checksum> {
        let record = |(offset, letter): (i64, u8)| {
            let (kind, key) = match letter {
                b'.' => return None,
                b'-' => (Kind::Hidden, letter),
                b'?' => (Kind::Value, b'a'),
                b'A'..=b'Z' => (Kind::Tombstone, letter.to_ascii_lowercase()),
                _ => (Kind::Value, letter),
            };
            Some(Checksum { offset, timestamp: 10, kind, key: Some(key.into()), hash: letter.into() })
        };
        (0..).zip(text.bytes()).filter_map(record).collect()
    }

    /// Compares the offsets that `here` has, in pages of two offsets.
    fn compared(here: &str, source: &str, tombstones_before_ms: Option<i64>) -> LinkVerification {
        let mut comparison = Comparison::new(0..here.len() as i64, tombstones_before_ms);
        while let Some((side, from)) = comparison.next_read() {
            let text = [here, source][side as usize];
            if from >= text.len() as i64 {
                comparison.exhaust(side);
                continue;
            }
            let records = log(text).into_iter().filter(|it| (from..from + 2).contains(&it.offset)).collect();
            comparison.add(side, Page { records, end: from + 2 });
        }
        comparison.result()
    }

    fn differences(here: &str, source: &str, tombstones_before_ms: Option<i64>) -> Vec<String> {
        let result = compared(here, source, tombstones_before_ms);
        assert_eq!(result.differences.is_empty(), result.checksum == result.source_checksum);
        result
            .differences
            .iter()
            .map(|it| format!("{} {}-{}", it.kind, it.first_offset, it.last_offset))
            .collect()
    }

    #[test]
    fn a_single_changed_missing_or_extra_record_is_named() {
        assert_eq!(compared("abc-d", "abc-de", None).records, 5);
        assert_eq!(differences("bc?de", "bcade", None), ["changed 2-2"]);
        assert_eq!(differences("a.ad", "aaad", None), ["missing 1-1"]);
        assert_eq!(differences("abcde", "abc", None), ["extra 3-4"]);
    }

    #[test]
    fn compaction_excuses_only_what_a_later_record_replaces() {
        let none: [&str; 0] = [];
        assert_eq!(differences(".b-ab", "a..ab", Some(0)), none);
        assert_eq!(differences("ab", ".bca", Some(0)), none, "the later record is not copied yet");
        assert_eq!(differences("a.a", "aba", Some(0)), ["missing 1-1"]);
        assert_eq!(differences("ab.c", "..ac", Some(0)), ["extra 1-1", "missing 2-2"]);
    }

    #[test]
    fn a_tombstone_may_be_gone_once_it_has_expired_and_so_has_its_record() {
        assert_eq!(differences("..b", "aAb", Some(10)), [""; 0]);
        assert_eq!(differences("a.b", "aAb", Some(9)), ["missing 1-1"]);
        assert_eq!(differences("a.b", ".Ab", Some(10)), ["missing 1-1"]);
        assert_eq!(differences("a.b", "..b", Some(10)), ["extra 0-0"], "the tombstone was never copied");
    }

    #[test]
    fn deleted_records_are_not_compared() {
        let mut comparison = Comparison::new(0..4, None);
        comparison.add(Side::Here, Page { records: log("abcd").into(), end: 4 });
        comparison.skip_to(2);
        assert_eq!(comparison.next_read(), Some((Side::Source, 2)));
        comparison.add(Side::Source, Page { records: log("..cd").into(), end: 4 });
        let result = comparison.result();
        assert_eq!(
            (result.done, result.from_offset, result.records, result.differing_records),
            (true, 2, 2, 0)
        );
    }

    proptest! {
        #[test]
        fn logs_that_are_cleaned_to_different_offsets_are_equal(text in "[a-dA-D]{1,20}", one in 0..20_usize, other in 0..20_usize) {
            let cleaned = |below: usize| -> String {
                let last = |letter: char| text[..below.min(text.len())].to_lowercase().rfind(letter.to_ascii_lowercase());
                text.char_indices().map(|(at, letter)| if last(letter).is_some_and(|last| last > at) { '.' } else { letter }).collect()
            };
            prop_assert_eq!(compared(&cleaned(one), &cleaned(other), Some(0)).differing_records, 0);
        }
    }
}
