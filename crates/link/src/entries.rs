//! Turns fetched batches into log entries, without copying them. Offsets that have no batch get an empty one.
//!
//! Must never: give a record another offset than it has at the source, or pass on a batch whose CRC is wrong.

use bytes::Bytes;
use chronik_log::{BatchError, BatchHeader, batches, gap};
use chronik_metadata::MAX_MESSAGE_BYTES_LIMIT;

/// The size from which on batches make an entry.
const ENTRY_BYTES: usize = 1 << 20;
/// The most offsets in one empty batch, and in one entry before its last batch.
const MAX_OFFSETS: u32 = 1 << 30;
/// The greatest offset that is copied. Each [`MAX_OFFSETS`] before the first record take an entry.
const MAX_OFFSET: i64 = 1 << 46;

/// Why fetched batches are not appended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Rejected {
    /// The source's log is not the one that was copied.
    Diverged,
    /// The batch at this offset cannot be stored.
    Unsupported(i64),
    /// Another attempt may succeed.
    Invalid(String),
}

/// What is appended for one response.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Entries {
    /// The offset at which the first entry begins.
    pub first: i64,
    /// The offset after the last entry.
    pub end: i64,
    /// The number of offsets and the batches of each entry.
    pub list: Vec<(u32, Vec<Bytes>)>,
    /// The header of the last batch, unless that is empty.
    pub last: Option<BatchHeader>,
    /// The last offset that has no record, because the source has compacted it.
    pub compacted: Option<i64>,
    /// The size of the last entry.
    bytes: usize,
}

impl Entries {
    /// No entries, after a log that ends at `end`.
    pub fn after(end: i64) -> Self {
        Self { first: end, end, ..Self::default() }
    }

    /// Adds the batches of a fetch at the offset `from`. The last one may be incomplete.
    pub fn extend(&mut self, from: i64, records: &Bytes) -> Result<(), Rejected> {
        for batch in batches(records) {
            let (header, range) = match batch {
                Ok(batch) => batch,
                Err(BatchError::Truncated { .. }) => break,
                // What came before is appended first, so that the error names the right offset.
                Err(_) if !self.list.is_empty() => break,
                Err(BatchError::Magic(0 | 1)) => return Err(Rejected::Unsupported(from)),
                Err(error) => return Err(invalid(from, &error)),
            };
            let (base, batch) = (header.base_offset, records.slice(range));
            let offsets =
                header.check_crc(&batch).and(header.offsets()).map_err(|error| invalid(base, &error))?;
            if !(0..=MAX_OFFSET).contains(&base) || header.size > MAX_MESSAGE_BYTES_LIMIT as usize {
                return Err(Rejected::Unsupported(base));
            }
            let end = base + i64::from(offsets);
            if end <= self.end {
                continue;
            }
            if header.count == 0 {
                // It may have a producer, whose transaction it would open.
                self.skip_to(end)?;
                self.compacted = Some(end - 1);
                continue;
            }
            if base < self.end {
                return Err(Rejected::Diverged);
            }
            if i64::from(header.count) < i64::from(offsets) {
                self.compacted = Some(end - 1);
            } else if base > self.end.max(from) {
                self.compacted = Some(base - 1);
            }
            self.skip_to(base)?;
            self.push(offsets, batch);
            self.last = Some(header);
        }
        Ok(())
    }

    /// Adds offsets without records, up to `offset`.
    pub fn skip_to(&mut self, offset: i64) -> Result<(), Rejected> {
        if offset > MAX_OFFSET {
            return Err(Rejected::Unsupported(offset));
        }
        while self.end < offset {
            let offsets = (offset - self.end).min(MAX_OFFSETS.into()) as u32;
            self.push(offsets, gap(offsets));
            self.last = None;
        }
        Ok(())
    }

    fn push(&mut self, offsets: u32, batch: Bytes) {
        self.end += i64::from(offsets);
        match self.list.last_mut() {
            Some((count, batches)) if self.bytes < ENTRY_BYTES && *count < MAX_OFFSETS => {
                (*count, self.bytes) = (*count + offsets, self.bytes + batch.len());
                batches.push(batch);
            }
            _ => {
                self.bytes = batch.len();
                self.list.push((offsets, vec![batch]));
            }
        }
    }
}

fn invalid(offset: i64, error: &BatchError) -> Rejected {
    Rejected::Invalid(format!("the source's batch at offset {offset} is corrupt: {error}"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::samples::{batch, served};

    fn after(end: i64, records: &[&[u8]]) -> Result<Entries, Rejected> {
        let mut entries = Entries::after(end);
        entries.extend(end, &records.concat().into()).map(|()| entries)
    }

    /// The offset that each batch with records gets in the log, and the one that it has at the source.
    fn offsets(entries: &Entries) -> Vec<(i64, i64)> {
        let (mut next, mut found) = (entries.first, Vec::new());
        for (count, list) in &entries.list {
            let first = next;
            for header in list.iter().map(|batch| BatchHeader::parse(batch).unwrap()) {
                found.extend((header.count > 0).then_some((next, header.base_offset)));
                next += i64::from(header.offsets().unwrap());
            }
            assert_eq!(next - first, i64::from(*count));
        }
        assert_eq!(next, entries.end);
        found
    }

    #[test]
    fn batches_keep_their_offsets_across_gaps_of_any_size() {
        let cut = batch(9_000_000_001, "z");
        let entries = after(
            2,
            &[&batch(0, "ab"), &batch(2, "c"), &batch(7, "de"), &batch(9_000_000_000, "f"), &cut[..30]],
        );
        let entries = entries.unwrap();
        assert_eq!(offsets(&entries), [(2, 2), (7, 7), (9_000_000_000, 9_000_000_000)]);
        assert_eq!((entries.end, entries.compacted), (9_000_000_001, Some(8_999_999_999)));
    }

    #[test]
    fn an_empty_batch_may_begin_within_the_log_and_no_other() {
        assert_eq!(after(5, &[&served(&gap(8), 2, 3)]).map(|it| (it.end, it.last)), Ok((10, None)));
        assert_eq!(after(5, &[&batch(4, "ab")]), Err(Rejected::Diverged));
    }

    #[test]
    fn corrupt_and_old_batches_are_rejected() {
        let mut bytes = batch(0, "ab").to_vec();
        *bytes.last_mut().unwrap() ^= 1;
        assert!(matches!(after(0, &[&bytes]), Err(Rejected::Invalid(_))));
        bytes[16] = 1;
        assert_eq!(after(0, &[&bytes]), Err(Rejected::Unsupported(0)));
        assert_eq!(after(0, &[&batch(i64::MAX, "a")]), Err(Rejected::Unsupported(i64::MAX)));
    }

    proptest! {
        #[test]
        fn whatever_the_source_sends_no_record_gets_another_offset(
            bases in proptest::collection::vec(prop_oneof![9 => 0..40_i64, 1 => any::<i64>()], 0..8),
            noise in proptest::collection::vec(any::<u8>(), 0..80),
        ) {
            let records: Vec<u8> = bases.into_iter().flat_map(|base| batch(base, "abc")).chain(noise).collect();
            if let Ok(entries) = after(4, &[&records]) {
                prop_assert!(offsets(&entries).iter().all(|(here, there)| here == there));
            }
        }
    }
}
