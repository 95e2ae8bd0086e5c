//! Compacts the log of a topic: keeps the last record of each key, and preserves all offsets.
//!
//! First, [`LastOffsets`] reads the records written since the last cleaning and notes the last offset of each
//! key. Then a [`RecordFilter`] goes through the log from its start and drops the records that these replace.
//!
//! A batch keeps its offsets however many records remain. Batches without remaining records are replaced by
//! empty ones, as in Kafka. Batches that an idempotent producer may resend are kept, because a replica built
//! from the cleaned log must know them.
//!
//! Only records below the last stable offset are cleaned. Records of aborted transactions are dropped and
//! replace nothing. Markers are kept: a replica may have received the records of a transaction before they
//! were cleaned, and must learn its outcome. Markers and empty batches are dropped when the
//! [prefix](super::prefix) is rewritten.
//!
//! Must never: drop the last record of a key, unless it is an expired tombstone, or drop anything that it
//! cannot read.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{BuildHasherDefault, Hasher};
use std::ops::Range;

use bytes::{Bytes, BytesMut};
use sha2::{Digest, Sha256};

use super::batch::{BatchHeader, CRC_START, HEADER_LEN, LENGTH_OVERHEAD, TRANSACTIONAL, batches};
use super::builder::gap;
use super::compressing::{Compression, compress};
use super::compression::Codec;
use super::records::{Record, RecordSet};
use super::transactions::Transactions;
use super::wire::{DecodeError, Reader, put_i64};

/// The cleaning that the leader has requested from the replicas of a compacted topic.
///
/// A replica that still has a record must not lose the tombstone that deletes it. So tombstones are removed
/// in two steps: first all replicas are asked to remove what the tombstones before an offset delete; when all
/// have done so, and consumers have had time to see the tombstones, a later cleaning removes these.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Cleaning {
    /// Of the records before this offset, only the last one of each key stays.
    pub below: i64,
    /// The tombstones before this offset are removed.
    pub tombstones: i64,
    /// The tombstones before this offset are removed next.
    pub next_tombstones: i64,
    /// When the removal of the records that they delete was requested, in ms since the epoch.
    pub since_ms: i64,
}

impl Cleaning {
    /// Adds a new request.
    pub(super) fn extend(self, below: i64, tombstones: i64, at_ms: i64) -> Self {
        let below = self.below.max(below);
        let tombstones = self.tombstones.max(tombstones.min(self.next_tombstones));
        let is_next = tombstones == self.next_tombstones;
        let (next_tombstones, since_ms) =
            if is_next { (below, at_ms) } else { (self.next_tombstones, self.since_ms) };
        Self { below, tombstones, next_tombstones, since_ms }
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        for value in [self.below, self.tombstones, self.next_tombstones, self.since_ms] {
            put_i64(out, value);
        }
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (below, tombstones) = (reader.i64()?, reader.i64()?);
        let (next_tombstones, since_ms) = (reader.i64()?, reader.i64()?);
        reader.ensure(0 <= tombstones && tombstones <= next_tombstones && next_tombstones <= below)?;
        Ok(Self { below, tombstones, next_tombstones, since_ms })
    }
}

/// The maximum number of bytes that the records of a batch are expanded to. A batch that is larger stays as
/// it is.
pub(super) const MAX_EXPANDED: usize = 64 << 20;

/// A key's digest: half of its SHA-256, so that a client cannot construct a collision.
type Key = u128;

/// Which records of transactions are aborted, or may yet be.
#[derive(Debug, Default)]
pub struct AbortedRecords {
    /// The first offset of each aborted transaction, by its producer id and the offset of its marker.
    first: BTreeMap<(i64, i64), i64>,
    /// The outcome of the batches that end before this offset is not known.
    start: i64,
    /// Nothing is known of the records from this offset on.
    stable: i64,
}

impl AbortedRecords {
    /// Those below `stable`, which must not be beyond the last stable offset.
    pub fn new(transactions: &Transactions, stable: i64) -> Self {
        Self::within(transactions, 0..stable)
    }

    /// Those among these offsets, which must not end beyond the last stable offset.
    pub fn within(transactions: &Transactions, offsets: Range<i64>) -> Self {
        let (start, stable, aborted) = (offsets.start, offsets.end, transactions.aborted(offsets));
        Self { first: aborted.map(|one| ((one.producer_id, one.marker), one.first)).collect(), start, stable }
    }

    /// Whether the batch at the offset `base` belongs to a transaction whose outcome may have been forgotten.
    fn is_forgotten(&self, header: &BatchHeader, base: i64) -> bool {
        header.is_transactional() && base + i64::from(header.last_offset_delta) < self.start
    }

    /// Whether the batch at the offset `base` is among them.
    pub fn contains(&self, header: &BatchHeader, base: i64) -> bool {
        let mut later = self.first.range((header.producer_id, base)..=(header.producer_id, i64::MAX));
        header.is_transactional()
            && (base >= self.stable || later.next().is_some_and(|(_, first)| *first <= base))
    }
}

/// Where the last record of each key is, in a part of the log.
#[derive(Debug, Default)]
pub struct LastOffsets {
    by_key: HashMap<Key, i64, BuildHasherDefault<Folded>>,
    aborted: AbortedRecords,
}

/// Digests are random already.
#[derive(Debug, Default)]
pub struct Folded(u64);

impl Hasher for Folded {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.iter().fold(self.0, |sum, byte| sum.rotate_left(8) ^ u64::from(*byte));
    }

    fn write_u128(&mut self, key: u128) {
        self.0 = key as u64;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

impl LastOffsets {
    /// Begins without any key, and will skip these records.
    pub fn without(aborted: AbortedRecords) -> Self {
        Self { aborted, ..Self::default() }
    }

    /// Notes the keys in an entry of the log whose first record has the offset `base`.
    pub fn note(&mut self, body: &[u8], mut base: i64) {
        for (header, range) in batches(body).flatten() {
            if !self.aborted.contains(&header, base)
                && !self.aborted.is_forgotten(&header, base)
                && let Some(records) = readable(&header, &body[range])
            {
                for record in records.iter().flatten() {
                    if let Some(key) = record.key {
                        self.by_key.insert(digest(key), base + i64::from(record.offset_delta));
                    }
                }
            }
            base += header.offsets().map_or(0, i64::from);
        }
    }

    /// The number of keys. Each takes about 50 bytes.
    pub fn len(&self) -> usize {
        self.by_key.len()
    }

    /// Whether there is no key.
    pub fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }
}

fn digest(key: &[u8]) -> Key {
    let digest = Sha256::digest(key);
    digest.iter().take(size_of::<Key>()).fold(0, |key, byte| key << 8 | Key::from(*byte))
}

/// Calls `visit` with the offset, the timestamp and the bytes of each record in batches that begin at `base`, except the
/// tombstones before the offset `tombstones`. A batch that cannot be cleaned counts as one record. Replicas that have
/// completed the same cleaning have the same records, although their batches may differ.
pub fn visit_cleaned(body: &[u8], mut base: i64, tombstones: i64, mut visit: impl FnMut(i64, i64, &[u8])) {
    for (header, range) in batches(body).flatten() {
        let batch = &body[range];
        if let Some(records) = readable(&header, batch) {
            for (record, bytes) in records.with_bytes().flatten() {
                let offset = base + i64::from(record.offset_delta);
                if record.value.is_some() || offset >= tombstones {
                    visit(offset, record.timestamp, bytes);
                }
            }
        } else {
            visit(base, header.max_timestamp, &batch[HEADER_LEN..]);
        }
        base += header.offsets().map_or(0, i64::from);
    }
}

/// The records of a batch that can be cleaned. Control batches and unreadable batches are left unchanged.
fn readable<'a>(header: &BatchHeader, batch: &'a [u8]) -> Option<RecordSet<'a>> {
    let records = RecordSet::open(batch, MAX_EXPANDED).ok().filter(|_| !header.is_control())?;
    records.iter().all(|record| record.is_ok()).then_some(records)
}

/// Drops the records that later ones replace.
#[derive(Debug)]
pub struct RecordFilter<'a> {
    /// Where the last record of each key is, as far as that is new.
    pub last: &'a LastOffsets,
    /// Records before this offset are deleted, and cannot come back.
    pub first: i64,
    /// Records from this offset on stay.
    pub below: i64,
    /// Tombstones before this offset are removed.
    pub tombstones: i64,
    /// The base offsets of the batches that idempotent producers may send again.
    pub remembered: &'a HashSet<i64>,
}

/// The result of cleaning an entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cleaned {
    /// The new body; `None` if all of the old one stays.
    pub body: Option<Bytes>,
    /// The tombstones that are left before [`RecordFilter::below`].
    pub tombstones: u64,
    /// The batches before that which cannot be read, and stay as they are: there may be records in them that tombstones delete.
    pub unreadable: u64,
}

/// What is left of a batch.
enum Left {
    All,
    /// The batch, with fewer records.
    Some(Bytes),
    None,
}

impl RecordFilter<'_> {
    /// Cleans an entry of the log whose first record has the offset `base`.
    pub fn clean(&self, body: &[u8], base: i64) -> Cleaned {
        let (mut out, mut is_changed, mut tombstones, mut unreadable) = (BytesMut::new(), false, 0, 0);
        let (mut next, mut empty) = (base, 0);
        for (header, range) in batches(body).flatten() {
            let (batch, offsets) = (&body[range], header.offsets().unwrap_or_default());
            let is_unreadable =
                next < self.below && !header.is_control() && readable(&header, batch).is_none();
            unreadable += u64::from(is_unreadable);
            let left = if next < self.below {
                self.clean_batch(&header, batch, next, &mut tombstones)
            } else {
                Left::All
            };
            if matches!(left, Left::None) {
                // One batch replaces each run of consecutive empty batches.
                is_changed |= header.count > 0 || header.has_producer() || empty > 0;
                empty += offsets;
            } else {
                close_gap(&mut out, &mut empty);
            }
            match left {
                Left::All => out.extend_from_slice(batch),
                Left::Some(batch) => {
                    is_changed = true;
                    out.extend_from_slice(&batch);
                }
                Left::None => {}
            }
            next += i64::from(offsets);
        }
        close_gap(&mut out, &mut empty);
        Cleaned { body: is_changed.then(|| out.freeze()), tombstones, unreadable }
    }

    fn clean_batch(&self, header: &BatchHeader, batch: &[u8], base: i64, tombstones: &mut u64) -> Left {
        let Some(records) = readable(header, batch) else { return Left::All };
        // A batch whose outcome is forgotten stays in its transaction, for a replica that is built from this log.
        let is_remembered = (header.has_producer() && self.remembered.contains(&base))
            || self.last.aborted.is_forgotten(header, base);
        let is_aborted = self.last.aborted.contains(header, base);
        let (mut kept, mut count, mut newest) = (Vec::new(), 0, -1);
        for (record, bytes) in records.with_bytes().flatten() {
            if !is_aborted && self.keeps(&record, base) {
                let is_tombstone =
                    record.value.is_none() && base + i64::from(record.offset_delta) < self.below;
                *tombstones += u64::from(is_tombstone);
                kept.extend_from_slice(bytes);
                (count, newest) = (count + 1, newest.max(record.timestamp));
            }
        }
        let has_no_more_to_say = is_remembered || !header.has_producer();
        if count == header.count && has_no_more_to_say && count > 0 {
            return Left::All;
        }
        if count == 0 && !is_remembered {
            return Left::None;
        }
        if count == 0 && header.count == 0 {
            return Left::All;
        }
        let codec = header.codec().unwrap_or(Codec::None);
        let payload = match count {
            0 => Cow::Borrowed(&[][..]),
            all if all == header.count => Cow::Borrowed(&batch[HEADER_LEN..]),
            _ => match compress(&kept, Compression::usual(codec)) {
                Ok(payload) => Cow::Owned(payload),
                Err(_) => return Left::All,
            },
        };
        Left::Some(rebuilt(header, batch, &payload, count, newest, is_remembered))
    }

    fn keeps(&self, record: &Record<'_>, base: i64) -> bool {
        let offset = base + i64::from(record.offset_delta);
        if !(self.first..self.below).contains(&offset) {
            return offset >= self.below;
        }
        // Records without a key are from before the topic was compacted. Kafka removes them, too.
        let Some(key) = record.key else { return false };
        let is_last = self.last.by_key.get(&digest(key)).is_none_or(|last| *last <= offset);
        is_last && (record.value.is_some() || offset >= self.tombstones)
    }
}

fn close_gap(out: &mut BytesMut, offsets: &mut u32) {
    while *offsets > 0 {
        // An entry can span twice as many offsets as a batch.
        let width = (*offsets).min(1 << 31);
        out.extend_from_slice(&gap(width));
        *offsets -= width;
    }
}

/// The batch with other records. Its producer id is cleared if it cannot be resent, so that a new replica
/// sees no gap in the sequence numbers.
pub(super) fn rebuilt(
    header: &BatchHeader,
    batch: &[u8],
    payload: &[u8],
    count: i32,
    newest: i64,
    is_remembered: bool,
) -> Bytes {
    let mut out = BytesMut::with_capacity(HEADER_LEN + payload.len());
    out.extend_from_slice(&batch[..HEADER_LEN]);
    out.extend_from_slice(payload);
    let length = (out.len() - LENGTH_OVERHEAD) as u32;
    out[8..12].copy_from_slice(&length.to_be_bytes());
    if count == 0 {
        // There is nothing to expand.
        out[22] &= !0x07;
    } else if !header.is_log_append_time() {
        out[35..43].copy_from_slice(&newest.to_be_bytes());
    }
    if !is_remembered {
        out[43..57].fill(0xff);
        // What is left of a transaction is committed.
        out[22] &= !(TRANSACTIONAL as u8);
    }
    out[57..61].copy_from_slice(&count.to_be_bytes());
    let crc = crc32c::crc32c(&out[CRC_START..]);
    out[CRC_START - 4..CRC_START].copy_from_slice(&crc.to_be_bytes());
    out.freeze()
}

#[cfg(test)]
mod tests;
