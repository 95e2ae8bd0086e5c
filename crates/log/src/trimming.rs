//! Removes the first offsets of a batch. A log start can lie within a batch, and a copy of the log that has already
//! advanced to that start can append only the rest.
//!
//! Must never: change the offset, timestamp, sequence number or content of a record that stays.

use bytes::{BufMut, Bytes, BytesMut};

use super::batch::{CRC_START, LENGTH_OVERHEAD, MAGIC, advance_sequence};
use super::builder::put_varint;
use super::cleaning::MAX_EXPANDED;
use super::compressing::compress;
use super::records::{read_varint, read_varlong, take_byte};
use super::{BatchError, BatchHeader, Compression, RecordSet};

/// Returns the part of a batch from the offset `first` on. `None` unless the batch has `first` and an earlier offset.
pub fn trim_start(batch: &[u8], first: i64) -> Result<Option<Bytes>, BatchError> {
    let header = BatchHeader::parse(batch)?;
    let removed = i32::try_from(first.saturating_sub(header.base_offset)).unwrap_or(0);
    if !(1..=header.last_offset_delta).contains(&removed) {
        return Ok(None);
    }
    // The new checksum must not hide corruption.
    header.check_crc(batch)?;
    let (mut records, mut count, mut newest) = (BytesMut::new(), 0, None);
    for (index, record) in (0..).zip(RecordSet::open(batch, MAX_EXPANDED)?.with_bytes()) {
        let (record, bytes) = record?;
        if record.offset_delta >= removed {
            put_record(&mut records, bytes, record.offset_delta - removed)
                .map_err(|what| BatchError::Record { index, what })?;
            (count, newest) = (count + 1, newest.max(Some(record.timestamp)));
        }
    }
    let mut checked = BytesMut::new();
    checked.put_i16(header.attributes);
    checked.put_i32(header.last_offset_delta - removed);
    checked.put_i64(header.base_timestamp);
    checked.put_i64(newest.unwrap_or(header.max_timestamp));
    checked.put_i64(header.producer_id);
    checked.put_i16(header.producer_epoch);
    checked
        .put_i32(header.sequenced().map_or(header.base_sequence, |it| advance_sequence(it.first, removed)));
    checked.put_i32(count);
    checked.put_slice(&compress(&records, Compression::usual(header.codec()?))?);

    let mut trimmed = BytesMut::with_capacity(CRC_START + checked.len());
    trimmed.put_i64(first);
    trimmed.put_i32((CRC_START + checked.len() - LENGTH_OVERHEAD) as i32);
    trimmed.put_i32(header.leader_epoch);
    trimmed.put_u8(MAGIC);
    trimmed.put_u32(crc32c::crc32c(&checked));
    trimmed.put(checked);
    Ok(Some(trimmed.freeze()))
}

/// Writes an encoded record with another offset delta.
fn put_record(out: &mut BytesMut, mut record: &[u8], offset_delta: i32) -> Result<(), &'static str> {
    let mut head = BytesMut::new();
    read_varint(&mut record)?; // length
    head.put_u8(take_byte(&mut record)?); // attributes
    put_varint(&mut head, read_varlong(&mut record)?); // timestamp delta
    read_varint(&mut record)?;
    put_varint(&mut head, offset_delta.into());
    put_varint(out, (head.len() + record.len()) as i64);
    out.put(head);
    out.put_slice(record);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BatchBuilder, ProducerEpoch};

    /// A batch with the records from `first` to 99, whose sequence numbers equal their offsets.
    fn batch(first: u8) -> Vec<u8> {
        let mut builder = BatchBuilder::transactional(ProducerEpoch { id: 7, epoch: 1 }, first.into());
        for number in first..100 {
            let (timestamp, headers) = (i64::from(number % 10), [(&b"name"[..], None)]);
            builder.push_with_headers(timestamp, Some(&[number]), None, headers.into_iter());
        }
        [&i64::from(first).to_be_bytes()[..], &builder.finish().unwrap()[8..]].concat()
    }

    #[test]
    fn the_rest_equals_a_batch_of_the_remaining_records() {
        for first in [20, 90] {
            assert_eq!(trim_start(&batch(10), first.into()).unwrap().unwrap(), batch(first));
        }
        for outside in [i64::MIN, 10, 100, i64::MAX] {
            assert_eq!(trim_start(&batch(10), outside).unwrap(), None);
        }
    }

    #[test]
    fn a_corrupt_batch_gets_no_new_checksum() {
        let mut corrupt = batch(0);
        let in_last_header = corrupt.len() - 2;
        corrupt[in_last_header] ^= 1;
        assert!(trim_start(&corrupt, 1).is_err());
    }
}
