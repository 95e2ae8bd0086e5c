//! The compacted prefix: the live records of a cleaned log, stored again in a few entries at its end.
//!
//! Cleaning shrinks an entry but cannot remove it, so each replaced record leaves a frame and an empty batch. The leader therefore
//! writes the records below the cleaned offset into control entries, the *chunks*. When the last chunk is applied, reads of these
//! offsets go to the chunks, and the old entries can be purged. Records keep their offsets. Markers and aborted records are left out.
//!
//! Chunks count only if no cleaning to another offset was ordered while they were written. Otherwise a replica could finish that
//! cleaning before it gets a chunk with a record that a tombstone deletes.

use std::ops::Range;

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::batch::{BatchHeader, HEADER_LEN, PREFIX_LEN, patched_prefix};
use super::builder::gap;
use super::cleaning::{AbortedRecords, rebuilt};
use super::wire::{DecodeError, Reader, put_i64, put_u64};

/// The tag of a control entry that is a chunk.
pub(super) const CHUNK: u8 = 9;
/// The most offsets in one batch without records.
const MAX_GAP: i64 = 1 << 30;

/// The header of a chunk. Its batches follow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Chunk {
    /// The first offset of its batches.
    pub first: i64,
    /// The offset up to which they are read.
    pub end: i64,
    /// The offset at which the whole prefix ends.
    pub below: i64,
}

impl Chunk {
    /// The size of the header in bytes.
    pub const HEADER_LEN: usize = 25;

    pub(super) fn encode(self, out: &mut BytesMut) {
        out.put_u8(CHUNK);
        for value in [self.first, self.end, self.below] {
            out.put_i64(value);
        }
    }

    /// Reads the header of an entry's body; `None` if the entry is not a chunk.
    pub fn decode(body: &[u8]) -> Option<Self> {
        let mut fields = body.get(..Self::HEADER_LEN)?.strip_prefix(&[CHUNK])?;
        let (first, end, below) = (fields.get_i64(), fields.get_i64(), fields.get_i64());
        (0 <= first && first < end && end <= below).then_some(Self { first, end, below })
    }
}

/// The chunks of a prefix, or of the part of it that has been written.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Prefix {
    /// The end offset and the Raft index of each chunk, in order.
    chunks: Vec<(i64, u64)>,
}

impl Prefix {
    /// The offset after the last chunk; 0 if there is none.
    pub fn end(&self) -> i64 {
        self.chunks.last().map_or(0, |(end, _)| *end)
    }

    /// The Raft index of the chunk that has `offset`.
    pub fn find(&self, offset: i64) -> Option<u64> {
        self.chunks.get(self.chunks.partition_point(|(end, _)| *end <= offset)).map(|(_, index)| *index)
    }

    /// The Raft indexes of all chunks, in order.
    pub fn indexes(&self) -> impl DoubleEndedIterator<Item = u64> {
        self.chunks.iter().map(|(_, index)| *index)
    }

    /// The Raft index after the last chunk; 0 if there is none.
    pub fn next_index(&self) -> u64 {
        self.chunks.last().map_or(0, |(_, index)| index + 1)
    }

    /// Adds a chunk to an incomplete prefix of a log that begins at `first_kept`. Returns whether the prefix is complete.
    pub(super) fn add(&mut self, chunk: Chunk, index: u64, first_kept: i64) -> bool {
        if chunk.first <= first_kept {
            self.chunks.clear();
        } else if chunk.first != self.end() {
            return false;
        }
        self.chunks.push((chunk.end, index));
        chunk.end == chunk.below
    }

    pub(super) fn encode(&self, out: &mut BytesMut) {
        put_u64(out, self.chunks.len() as u64);
        for (end, index) in &self.chunks {
            put_i64(out, *end);
            put_u64(out, *index);
        }
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut prefix = Self::default();
        for _ in 0..reader.u64()? {
            let (end, index) = (reader.i64()?, reader.u64()?);
            reader.ensure(end > prefix.end())?;
            prefix.chunks.push((end, index));
        }
        Ok(prefix)
    }
}

/// Copies consecutive batches of a cleaned log, and replaces each run of batches without live records by one empty batch.
#[derive(Debug)]
pub struct Condenser {
    wanted: Range<i64>,
    /// Batches from this offset on are copied as they are.
    cleaned_below: i64,
    aborted: AbortedRecords,
    keeps_markers: bool,
    out: BytesMut,
    /// The offsets of the batches in `out`.
    written: Range<i64>,
    /// The offset after the last batch that was added.
    next: i64,
}

impl Condenser {
    /// Begins a copy of these offsets. No transaction may be open below `cleaned_below`.
    pub fn new(wanted: Range<i64>, cleaned_below: i64, aborted: AbortedRecords, keeps_markers: bool) -> Self {
        let (next, out) = (wanted.start, BytesMut::new());
        Self { wanted, cleaned_below, aborted, keeps_markers, out, written: next..next, next }
    }

    /// The offset of the next batch to add.
    pub fn next(&self) -> i64 {
        self.next
    }

    /// The size of the copy so far, in bytes.
    pub fn bytes(&self) -> usize {
        self.out.len()
    }

    /// Adds a batch whose header has its true base offset.
    pub fn push(&mut self, header: &BatchHeader, batch: &[u8]) {
        let base = header.base_offset;
        let end = base + header.offsets().map_or(0, i64::from);
        let is_cleaned = base < self.cleaned_below;
        let is_dead = header.count == 0
            || if header.is_control() { !self.keeps_markers } else { self.aborted.contains(header, base) };
        if is_cleaned && is_dead {
            self.next = end.min(self.wanted.end);
            return;
        }
        self.close_gap();
        if is_cleaned && header.has_producer() && !header.is_control() {
            let payload = &batch[HEADER_LEN..];
            self.out.extend_from_slice(&rebuilt(
                header,
                batch,
                payload,
                header.count,
                header.max_timestamp,
                false,
            ));
        } else {
            self.out.extend_from_slice(batch);
        }
        (self.written, self.next) = (self.written.start.min(base)..end, end);
    }

    fn close_gap(&mut self) {
        while self.written.end < self.next {
            let width = (self.next - self.written.end).min(MAX_GAP);
            let batch = gap(width as u32);
            self.out.extend(patched_prefix(&batch, self.written.end, -1).into_iter().flatten());
            self.out.extend_from_slice(&batch[PREFIX_LEN..]);
            self.written.end += width;
        }
    }

    /// Returns the batches and their offsets. The first batch may begin before the wanted offsets.
    pub fn finish(mut self) -> (Range<i64>, Bytes) {
        self.close_gap();
        (self.written, self.out.freeze())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_is_complete_only_with_consecutive_chunks_from_the_log_start() {
        let chunk = |first, end| Chunk { first, end, below: 30 };
        let mut prefix = Prefix::default();
        assert!(!prefix.add(chunk(10, 30), 1, 5), "offsets 5 to 9 are missing");
        assert!(!prefix.add(chunk(5, 10), 2, 5));
        assert!(!prefix.add(chunk(20, 30), 3, 5), "offsets 10 to 19 are missing");
        assert!(!prefix.add(chunk(4, 20), 4, 5), "another leader begins again");
        assert!(prefix.add(chunk(20, 30), 5, 5));
        assert_eq!([19, 20, 30].map(|offset| prefix.find(offset)), [Some(4), Some(5), None]);

        let mut encoded = BytesMut::new();
        prefix.encode(&mut encoded);
        assert_eq!(Prefix::decode(&mut Reader::new(&encoded)), Ok(prefix));
    }
}
