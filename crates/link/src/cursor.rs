//! Where the next fetch of a partition begins, and whether the source's log is still the one that was copied.
//!
//! A cursor is opened again after every error and every change of leader on either side. Its first fetch reads the last copied
//! batch again, which detects another log on any broker. Later fetches carry the leader epoch of the last batch, so
//! that the source reports a truncation itself (KIP-595).
//!
//! Must never: accept records that follow other records at the source than here.

use std::cmp::Ordering;
use std::ops::Range;

use chronik_log::{BatchHeader, batches};

use crate::entries::{Entries, Rejected};
use crate::source::{Fetched, Position};

/// The most bytes of one partition in a fetch.
const PARTITION_BYTES: usize = 8 << 20;
/// The attribute that Kafka's cleaner sets in a batch whose tombstones or marker it keeps for now.
const DELETE_HORIZON: i16 = 0x40;

/// The position of a partition's copy in the source's log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cursor {
    /// The end of the log here, once all entries so far are appended.
    end: i64,
    /// The next offset to fetch. It is greater than `end` if the source's log begins later.
    from: i64,
    /// The source's leader epoch of the last batch; −1 if it is unknown.
    epoch: i32,
    /// The last batch, until it has been compared with the source's.
    unchecked: Option<BatchHeader>,
}

impl Cursor {
    /// Begins after a log that ends at `end` with the batch `last`. `source` are the offsets that the source has.
    pub fn open(end: i64, last: Option<BatchHeader>, source: Range<i64>) -> Result<Self, Rejected> {
        if source.end < end {
            return Err(Rejected::Diverged);
        }
        let last = last.filter(|last| last.count > 0 && source.start < end);
        let epoch = last.map_or(-1, |last| last.leader_epoch);
        Ok(Self { end, from: end.max(source.start), epoch, unchecked: last })
    }

    /// The end of the log here, once all entries so far are appended.
    pub fn end(&self) -> i64 {
        self.end
    }

    /// Whether the source has deleted records that follow the copied ones.
    pub fn skips(&self) -> bool {
        self.from > self.end
    }

    /// Whether the last copied batch has been found at the source.
    pub fn is_checked(&self) -> bool {
        self.unchecked.is_none()
    }

    /// Whether a leader of this epoch is older than the last copied batch.
    pub fn is_ahead_of(&self, leader_epoch: i32) -> bool {
        (0..self.epoch).contains(&leader_epoch)
    }

    /// What to fetch.
    pub fn position(&self) -> Position {
        match self.unchecked {
            Some(last) => {
                Position { offset: self.end - 1, last_epoch: -1, max_bytes: last.size * 2 + (16 << 10) }
            }
            None => Position { offset: self.from, last_epoch: self.epoch, max_bytes: PARTITION_BYTES },
        }
    }

    /// Takes the response to a fetch at [`Cursor::position`], and returns what to append.
    pub fn advance(&mut self, fetched: &Fetched, is_compacted: bool) -> Result<Entries, Rejected> {
        let mut entries = Entries::after(self.end);
        if fetched.diverges {
            return Err(Rejected::Diverged);
        }
        if let Some(last) = self.unchecked {
            match batches(&fetched.records).flatten().next() {
                Some((found, _)) if is_same(&last, &found, is_compacted) => {
                    self.unchecked = None;
                    if self.epoch < 0 && found.count > 0 && found.base_offset == last.base_offset {
                        self.epoch = found.leader_epoch;
                    }
                }
                Some(_) => return Err(Rejected::Diverged),
                None => {}
            }
            return Ok(entries);
        }
        entries.extend(self.from, &fetched.records)?;
        if fetched.high_watermark == self.from {
            entries.skip_to(self.from)?;
        }
        if entries.end > self.end {
            (self.end, self.from) = (entries.end, entries.end.max(self.from));
            self.epoch = entries.last.map_or(-1, |last| last.leader_epoch);
        }
        Ok(entries)
    }
}

/// Whether the batch that the source has at the offsets of `last` is that batch, or what compaction has left of it.
///
/// The cleanup policy may have changed since a compaction, so its traces count too. Truncation leaves none: it
/// causes neither gaps nor batches with fewer records than offsets.
fn is_same(last: &BatchHeader, found: &BatchHeader, is_compacted: bool) -> bool {
    if found.count == 0 || found.base_offset > last.base_offset + i64::from(last.last_offset_delta) {
        return true;
    }
    let has_traces =
        |it: &BatchHeader| it.count <= it.last_offset_delta || it.attributes & DELETE_HORIZON != 0;
    let is_compacted = is_compacted || has_traces(last) || has_traces(found);
    // Replicas are cleaned independently, so either batch may have fewer records.
    let timestamps = found.max_timestamp.cmp(&last.max_timestamp);
    let is_cleaned = timestamps == Ordering::Equal || timestamps == found.count.cmp(&last.count);
    (found.base_offset, found.last_offset_delta) == (last.base_offset, last.last_offset_delta)
        && (found.crc == last.crc || (is_compacted && is_cleaned))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::samples::batch;

    fn fetched(high_watermark: i64, records: &[Bytes]) -> Fetched {
        Fetched { high_watermark, records: records.concat().into(), ..Fetched::default() }
    }

    /// After the records a and b at the offsets 8 and 9.
    fn reopened(source: Range<i64>) -> Result<Cursor, Rejected> {
        Cursor::open(10, BatchHeader::parse(&batch(8, "ab")).ok(), source)
    }

    #[test]
    fn copying_goes_on_once_the_last_batch_is_found_at_the_source() {
        let mut cursor = reopened(0..11).unwrap();
        assert_eq!(cursor.position().offset, 9);
        assert_eq!(cursor.advance(&fetched(11, &[batch(8, "ab"), batch(10, "c")]), false).unwrap().list, []);
        assert_eq!((cursor.position().offset, cursor.position().last_epoch), (10, 3));
        assert_eq!(cursor.advance(&fetched(11, &[batch(10, "c")]), false).unwrap().end, 11);
        assert!(cursor.is_ahead_of(2) && !cursor.is_ahead_of(3) && !cursor.is_ahead_of(-1));
    }

    #[test]
    fn a_truncated_source_is_detected_even_after_it_has_grown_again() {
        assert_eq!(reopened(0..9), Err(Rejected::Diverged));
        for other in [batch(8, "aX"), batch(9, "b"), batch(7, "abcd")] {
            assert_eq!(
                reopened(0..20).unwrap().advance(&fetched(20, &[other]), false),
                Err(Rejected::Diverged)
            );
        }
        let diverging = Fetched { diverges: true, ..fetched(20, &[]) };
        assert_eq!(reopened(10..20).unwrap().advance(&diverging, true), Err(Rejected::Diverged));
    }

    #[test]
    fn compaction_may_have_removed_the_last_batch() {
        for is_compacted in [true, false] {
            let mut cursor = reopened(0..20).unwrap();
            cursor.advance(&fetched(20, &[batch(12, "c")]), is_compacted).unwrap();
            assert!(cursor.is_checked());
            assert_eq!(cursor.position().last_epoch, 3, "the source can still report a truncation");
        }
    }

    #[test]
    fn a_cleaned_batch_is_recognised_after_the_policy_has_changed() {
        let whole = BatchHeader::parse(&batch(8, "ab")).unwrap();
        let other = BatchHeader { crc: !whole.crc, ..whole };
        for cleaned in
            [BatchHeader { count: 1, ..other }, BatchHeader { attributes: DELETE_HORIZON, ..other }]
        {
            assert!(is_same(&whole, &cleaned, false) && is_same(&cleaned, &whole, false));
            assert!(!is_same(&whole, &BatchHeader { max_timestamp: 2_000, ..cleaned }, false));
        }
        assert!(is_same(&whole, &BatchHeader { count: 0, ..other }, false));
        assert!(!is_same(&whole, &other, false));
    }

    #[test]
    fn a_log_that_begins_later_is_copied_from_the_batch_that_holds_its_start() {
        let mut cursor = Cursor::open(0, None, 101..103).unwrap();
        assert!(cursor.skips() && cursor.position().offset == 101);
        let entries = cursor.advance(&fetched(103, &[batch(100, "abc")]), false).unwrap();
        assert_eq!((entries.first, entries.end, entries.compacted, cursor.skips()), (0, 103, None, false));
        let mut cursor = Cursor::open(0, None, 50..50).unwrap();
        assert_eq!(cursor.advance(&fetched(50, &[]), false).unwrap().end, 50, "an empty log has an end too");
    }

    #[test]
    fn a_last_batch_from_the_archive_gets_its_epoch_from_the_source() {
        let last = BatchHeader { leader_epoch: -1, ..BatchHeader::parse(&batch(8, "ab")).unwrap() };
        let mut cursor = Cursor::open(10, Some(last), 0..10).unwrap();
        cursor.advance(&fetched(10, &[batch(8, "ab")]), false).unwrap();
        assert_eq!(cursor.position().last_epoch, 3);
    }
}
