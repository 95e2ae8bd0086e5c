//! Builds the record batches that the broker itself writes, such as those of `__consumer_offsets`.
//!
//! These batches are uncompressed.

use bytes::{BufMut, Bytes, BytesMut};

use super::batch::{CRC_START, HEADER_LEN, LENGTH_OVERHEAD, MAGIC, TRANSACTIONAL};
use super::marker::ProducerEpoch;

/// Collects records and closes them into one batch.
#[derive(Debug, Default, Clone)]
pub struct BatchBuilder {
    records: BytesMut,
    count: i32,
    base_timestamp: i64,
    max_timestamp: i64,
    attributes: i16,
    /// The producer, and the sequence number of the first record.
    producer: Option<(ProducerEpoch, i32)>,
}

impl BatchBuilder {
    /// An empty batch.
    pub fn new() -> Self {
        Self::default()
    }

    /// An empty batch of a transaction. `sequence` is that of its first record; −1 if the broker writes it for the producer.
    pub fn transactional(producer: ProducerEpoch, sequence: i32) -> Self {
        Self::of(producer, sequence, TRANSACTIONAL)
    }

    /// An empty batch of an idempotent producer. `sequence` is that of its first record.
    pub fn idempotent(producer: ProducerEpoch, sequence: i32) -> Self {
        Self::of(producer, sequence, 0)
    }

    pub(super) fn of(producer: ProducerEpoch, sequence: i32, attributes: i16) -> Self {
        Self { attributes, producer: Some((producer, sequence)), ..Self::default() }
    }

    /// Adds a record. `timestamp` is in ms since the epoch; a key or value of `None` is Kafka's null.
    pub fn push(&mut self, timestamp: i64, key: Option<&[u8]>, value: Option<&[u8]>) {
        self.push_with_headers(timestamp, key, value, std::iter::empty());
    }

    /// Like [`Self::push`], with the keys and values of headers.
    pub fn push_with_headers<'h>(
        &mut self,
        timestamp: i64,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: impl ExactSizeIterator<Item = (&'h [u8], Option<&'h [u8]>)> + Clone,
    ) {
        if self.count == 0 {
            (self.base_timestamp, self.max_timestamp) = (timestamp, timestamp);
        }
        self.max_timestamp = self.max_timestamp.max(timestamp);

        let timestamp_delta = timestamp.wrapping_sub(self.base_timestamp);
        let length = 1 // attributes
            + varint_len(timestamp_delta)
            + varint_len(self.count.into())
            + nullable_len(key)
            + nullable_len(value)
            + varint_len(headers.len() as i64)
            + headers.clone().map(|(key, value)| nullable_len(Some(key)) + nullable_len(value)).sum::<usize>();
        put_varint(&mut self.records, length as i64);
        self.records.put_u8(0);
        put_varint(&mut self.records, timestamp_delta);
        put_varint(&mut self.records, self.count.into());
        put_nullable(&mut self.records, key);
        put_nullable(&mut self.records, value);
        put_varint(&mut self.records, headers.len() as i64);
        for (key, value) in headers {
            put_nullable(&mut self.records, Some(key));
            put_nullable(&mut self.records, value);
        }
        self.count += 1;
    }

    /// Number of records so far.
    pub fn len(&self) -> usize {
        self.count as usize
    }

    /// Whether there is no record yet.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The size in bytes that the batch would have if it were finished now.
    pub fn size(&self) -> usize {
        HEADER_LEN + self.records.len()
    }

    /// Returns the batch, with base offset 0 and without a leader epoch; `None` if it has no record, since Kafka takes no
    /// empty batches from producers.
    pub fn finish(self) -> Option<Bytes> {
        let last_offset_delta = self.count - 1;
        (!self.is_empty()).then(|| self.close(last_offset_delta))
    }

    pub(super) fn close(self, last_offset_delta: i32) -> Bytes {
        let (producer, sequence) = self.producer.unwrap_or((ProducerEpoch { id: -1, epoch: -1 }, -1));
        let mut batch = BytesMut::with_capacity(self.size());
        batch.put_i64(0); // base offset
        batch.put_i32((self.size() - LENGTH_OVERHEAD) as i32);
        batch.put_i32(-1); // partition leader epoch
        batch.put_u8(MAGIC);
        batch.put_u32(0); // CRC, below
        batch.put_i16(self.attributes);
        batch.put_i32(last_offset_delta);
        batch.put_i64(self.base_timestamp);
        batch.put_i64(self.max_timestamp);
        batch.put_i64(producer.id);
        batch.put_i16(producer.epoch);
        batch.put_i32(sequence);
        batch.put_i32(self.count);
        batch.put(self.records);
        let crc = crc32c::crc32c(&batch[CRC_START..]);
        batch[CRC_START - 4..CRC_START].copy_from_slice(&crc.to_be_bytes());
        batch.freeze()
    }
}

/// Returns a batch that spans this many offsets, at least one, and has no records, like those that Kafka's
/// compaction leaves. It stands for missing records, so that later records keep their offsets.
pub fn gap(offsets: u32) -> Bytes {
    let none = BatchBuilder { base_timestamp: -1, max_timestamp: -1, ..BatchBuilder::default() };
    none.close(i32::try_from(offsets.saturating_sub(1)).unwrap_or(i32::MAX))
}

fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)) as u64
}

fn varint_len(value: i64) -> usize {
    let bits = (zigzag(value) | 1).bit_width();
    bits.div_ceil(7) as usize
}

pub(super) fn put_varint(out: &mut BytesMut, value: i64) {
    let mut rest = zigzag(value);
    while rest >= 0x80 {
        out.put_u8(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.put_u8(rest as u8);
}

fn nullable_len(bytes: Option<&[u8]>) -> usize {
    bytes.map_or(1, |bytes| varint_len(bytes.len() as i64) + bytes.len())
}

fn put_nullable(out: &mut BytesMut, bytes: Option<&[u8]>) {
    put_varint(out, bytes.map_or(-1, |bytes| bytes.len() as i64));
    out.extend_from_slice(bytes.unwrap_or_default());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Limits, validate_produce};

    #[test]
    fn nothing_makes_no_batch() {
        assert_eq!(BatchBuilder::new().finish(), None);
    }

    #[test]
    fn a_built_batch_passes_the_checks_for_clients() {
        let mut builder = BatchBuilder::new();
        builder.push(1_700_000_000_000, Some(b"group"), Some(b"offset"));
        builder.push(1_600_000_000_000, Some(b"group"), None);
        let size = builder.size();
        let batch = builder.finish().unwrap();
        assert_eq!(batch.len(), size);
        let summary = validate_produce(&batch, &Limits::default()).unwrap();
        assert_eq!((summary.count, summary.max_timestamp), (2, 1_700_000_000_000));
    }

    #[test]
    fn the_bytes_are_those_that_kafka_writes() {
        let mut builder = BatchBuilder::new();
        builder.push(0, Some(b"k"), Some(b"v"));
        let batch = builder.finish().unwrap();
        // length 8, attributes, timestamp delta, offset delta, key (1) 'k', value (1) 'v', no headers
        assert_eq!(&batch[HEADER_LEN..], &[16, 0, 0, 0, 2, b'k', 2, b'v', 0]);
    }
}
