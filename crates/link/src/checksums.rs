//! Computes a checksum for each record of a page that was read with `read_committed`.
//!
//! Records are hashed after decompression, because compaction rewrites batches.

use std::collections::{BTreeSet, VecDeque};

use chronik_log::records::headers;
use chronik_log::{BatchError, BatchHeader, Record, RecordSet};
use twox_hash::XxHash3_64;

/// The most records of one page, and the most bytes that one batch is decompressed to.
const MAX_RECORDS: usize = 100_000;
const MAX_EXPANDED: usize = 256 << 20;
/// The key of an abort marker: version 0, type 0.
const ABORT: &[u8] = &[0; 4];

/// What a record is to a consumer with `read_committed`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// It has a value.
    Value,
    /// Its value is null.
    Tombstone,
    /// It is skipped: a marker, or a record of an aborted transaction.
    Hidden,
}

/// One record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Checksum {
    /// Its offset.
    pub offset: i64,
    /// Its timestamp, in ms since the epoch.
    pub timestamp: i64,
    /// What it is.
    pub kind: Kind,
    /// The hash of its key, if it has one.
    pub key: Option<u64>,
    /// The hash of its offset, timestamp, kind, key, value and headers.
    pub hash: u64,
}

/// The records of consecutive offsets.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Page {
    /// In the order of their offsets.
    pub records: VecDeque<Checksum>,
    /// The offset after those that the page covers.
    pub end: i64,
}

/// Reads the records from the offset `from` on. Each batch is its header and its bytes after the first 16. `aborted` has
/// the first offset and the producer id of each aborted transaction that reaches into the batches.
pub fn page<'b>(
    from: i64,
    batches: impl Iterator<Item = (BatchHeader, &'b [u8])>,
    mut aborted: Vec<(i64, i64)>,
) -> Result<Page, BatchError> {
    aborted.sort_unstable();
    let (mut aborted, mut aborting) = (aborted.into_iter().peekable(), BTreeSet::new());
    let mut page = Page { records: VecDeque::new(), end: from };
    for (header, rest) in batches {
        let end = header.base_offset.saturating_add(header.offsets()?.into());
        while let Some((_, producer_id)) = aborted.next_if(|(first, _)| *first < end) {
            aborting.insert(producer_id);
        }
        let is_hidden =
            header.is_control() || (header.is_transactional() && aborting.contains(&header.producer_id));
        // An empty batch may name a codec, and has nothing to decompress.
        let records =
            (header.count > 0).then(|| RecordSet::open_split(header, rest, MAX_EXPANDED)).transpose()?;
        for record in records.iter().flat_map(RecordSet::with_bytes) {
            let (record, bytes) = record?;
            if header.is_control() && record.key == Some(ABORT) {
                aborting.remove(&header.producer_id);
            }
            let offset = header.base_offset.saturating_add(record.offset_delta.into());
            if page.records.len() == MAX_RECORDS {
                return Ok(page);
            }
            if offset >= page.end {
                page.records.push_back(checksum(offset, &record, bytes, is_hidden));
                page.end = offset.saturating_add(1);
            }
        }
        page.end = page.end.max(end);
    }
    Ok(page)
}

fn checksum(offset: i64, record: &Record<'_>, bytes: &[u8], is_hidden: bool) -> Checksum {
    let kind = match record.value {
        _ if is_hidden => Kind::Hidden,
        Some(_) => Kind::Value,
        None => Kind::Tombstone,
    };
    let add = |hash: u64, part: Option<&[u8]>| match part {
        Some(part) => XxHash3_64::oneshot_with_seed(hash, part),
        None => !hash.rotate_left(1),
    };
    let place = [offset, record.timestamp, kind as i64].map(i64::to_be_bytes);
    let hash = [record.key, record.value].into_iter().fold(XxHash3_64::oneshot(place.as_flattened()), add);
    let hash = headers(bytes).fold(hash, |hash, (key, value)| add(add(hash, Some(key)), value));
    Checksum { offset, timestamp: record.timestamp, kind, key: record.key.map(XxHash3_64::oneshot), hash }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chronik_log::batch::PREFIX_LEN;
    use chronik_log::{BatchBuilder, Marker, Outcome, ProducerEpoch};

    use super::*;
    use crate::samples::served;

    fn read(from: i64, batches: &[Bytes], aborted: &[(i64, i64)]) -> Page {
        let batches = batches.iter().map(|batch| (BatchHeader::parse(batch).unwrap(), &batch[PREFIX_LEN..]));
        page(from, batches, aborted.to_vec()).unwrap()
    }

    #[test]
    fn every_part_of_a_record_changes_its_hash() {
        let hash = |offset, timestamp, key: Option<&str>, value: Option<&str>, header: &str| {
            let mut builder = BatchBuilder::new();
            let headers = [(&b"h"[..], Some(header.as_bytes()))].into_iter();
            builder.push_with_headers(timestamp, key.map(str::as_bytes), value.map(str::as_bytes), headers);
            read(0, &[served(&builder.finish().unwrap(), offset, 0)], &[]).records[0].hash
        };
        let hashes = BTreeSet::from([
            hash(0, 0, Some("k"), Some("v"), "1"),
            hash(1, 0, Some("k"), Some("v"), "1"),
            hash(0, 1, Some("k"), Some("v"), "1"),
            hash(0, 0, Some(""), Some("kv"), "1"),
            hash(0, 0, None, Some("kv"), "1"),
            hash(0, 0, Some("k"), None, "1"),
            hash(0, 0, Some("k"), Some("v"), "2"),
        ]);
        assert_eq!(hashes.len(), 7);
    }

    #[test]
    fn records_are_hidden_from_the_start_of_an_aborted_transaction_to_its_marker() {
        let producer = ProducerEpoch { id: 7, epoch: 0 };
        let mut builder = BatchBuilder::transactional(producer, 0);
        builder.push(0, None, Some(b"v"));
        let record = builder.finish().unwrap();
        let abort = Marker { producer, outcome: Outcome::Abort, coordinator_epoch: 0, serial: 0 }.encode(0);
        let page = read(4, &[served(&record, 4, 0), served(&abort, 5, 0), served(&record, 8, 0)], &[(2, 7)]);
        let kinds: Vec<_> = page.records.iter().map(|record| (record.offset, record.kind)).collect();
        assert_eq!((kinds, page.end), (vec![(4, Kind::Hidden), (5, Kind::Hidden), (8, Kind::Value)], 9));
    }
}
