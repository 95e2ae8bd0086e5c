//! Collects the offsets at which each schema id occurs in a partition. Pure.
//!
//! Must never: count offsets as scanned whose records were not examined, without marking the scan as damaged.

use std::collections::BTreeMap;
use std::ops::Range;

use chronik_formats::wire::{Field, SchemaId, split_id};
use chronik_log::records::headers;
use chronik_log::{BatchError, RecordSet};
use chronik_partition::Slice;
use serde::{Deserialize, Serialize};

/// Up to this number of entries, ids that the registry lacks are listed too. Binary keys can look like any id.
const MAX_UNKNOWN: usize = 32;
/// The most entries of a partition.
const MAX_ENTRIES: usize = 2048;
/// The most bytes of a batch after decompression.
const MAX_EXPANDED: usize = 65 << 20;
/// The decompressed bytes after which the rest of a slice is left for the next turn.
const TURN_BYTES: usize = 16 << 20;

/// What a key or a value says about its schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Marker {
    Id(SchemaId),
    /// One of the ids that the registry lacked, and that are not listed.
    OtherId,
    NoId,
}

/// The records with one marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Span {
    pub first: i64,
    pub last: i64,
    pub newest_ms: i64,
}

/// The markers in a range of offsets.
#[derive(Debug, Clone, Default)]
pub(crate) struct Scan {
    pub offsets: Range<i64>,
    pub spans: BTreeMap<(Field, Marker), Span>,
    /// The last offset whose record could not be decoded or listed.
    pub damaged: Option<i64>,
}

impl Scan {
    pub(crate) fn from_offset(start: i64) -> Self {
        Self { offsets: start..start, ..Self::default() }
    }

    /// Forgets the records before the log start offset.
    pub(crate) fn trim(&mut self, start: i64) {
        self.offsets = start..self.offsets.end.max(start);
        self.spans.retain(|_, span| span.last >= start);
        self.damaged.take_if(|offset| *offset < start);
    }

    /// Examines the next batches, up to the offset `end`. Aborted records count, because consumers can read them.
    pub(crate) fn extend(&mut self, slice: &Slice, end: i64, is_known: &dyn Fn(SchemaId) -> bool) {
        let mut expanded = 0;
        for batch in slice.batches() {
            let Ok(batch) = batch else {
                (self.damaged, self.offsets.end) = (Some(slice.offsets.end - 1), slice.offsets.end.min(end));
                return;
            };
            if expanded >= TURN_BYTES || self.offsets.end >= end {
                return;
            }
            let header = batch.header;
            let next = end.min(header.base_offset + i64::from(header.last_offset_delta) + 1);
            if !header.is_control() {
                let scanned = RecordSet::open_split(header, batch.rest(), MAX_EXPANDED).and_then(|records| {
                    expanded += records.payload().len();
                    self.add_records(&records, next, is_known)
                });
                if scanned.is_err() {
                    (self.damaged, expanded) = (Some(next - 1), TURN_BYTES);
                }
            }
            self.offsets.end = self.offsets.end.max(next);
        }
        self.offsets.end = self.offsets.end.max(slice.offsets.end.min(end));
    }

    fn add_records(
        &mut self,
        records: &RecordSet<'_>,
        end: i64,
        is_known: &dyn Fn(SchemaId) -> bool,
    ) -> Result<(), BatchError> {
        for record in records.with_bytes() {
            let (record, bytes) = record?;
            let offset = records.header().base_offset + i64::from(record.offset_delta);
            if !(self.offsets.end..end).contains(&offset) {
                continue;
            }
            for (field, content) in [(Field::Key, record.key), (Field::Value, record.value)] {
                let Some(content) = content else { continue };
                let header =
                    headers(bytes).filter(|(name, _)| *name == field.header_name().as_bytes()).last();
                let id = header.and_then(|(_, value)| split_id(value?)).or_else(|| split_id(content));
                self.add(
                    field,
                    id.map_or(Marker::NoId, |(id, _)| Marker::Id(id)),
                    offset,
                    record.timestamp,
                    is_known,
                );
            }
        }
        Ok(())
    }

    fn add(
        &mut self,
        field: Field,
        marker: Marker,
        offset: i64,
        time_ms: i64,
        is_known: &dyn Fn(SchemaId) -> bool,
    ) {
        if let Some(span) = self.spans.get_mut(&(field, marker)) {
            (span.last, span.newest_ms) = (offset, span.newest_ms.max(time_ms));
            return;
        }
        match marker {
            Marker::Id(id) if self.spans.len() >= MAX_UNKNOWN && !is_known(id) => {
                self.add(field, Marker::OtherId, offset, time_ms, is_known);
            }
            Marker::Id(_) if self.spans.len() >= MAX_ENTRIES => self.damaged = Some(offset),
            _ => drop(
                self.spans.insert((field, marker), Span { first: offset, last: offset, newest_ms: time_ms }),
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_ids_are_bounded_and_never_displace_known_ones() {
        let (mut scan, is_known) = (Scan::from_offset(0), |id| id == SchemaId::Number(9_999));
        for number in 1..10_000 {
            scan.add(Field::Key, Marker::Id(SchemaId::Number(number)), number.into(), 0, &is_known);
        }
        assert_eq!((scan.spans.len(), scan.damaged), (MAX_UNKNOWN + 2, None));
        scan.trim(9_999);
        assert_eq!(
            scan.spans.into_keys().collect::<Vec<_>>(),
            [(Field::Key, Marker::Id(SchemaId::Number(9_999)))]
        );
    }

    #[test]
    fn too_many_known_ids_leave_the_scan_incomplete() {
        let mut scan = Scan::from_offset(0);
        for number in 0..=MAX_ENTRIES as i32 {
            assert_eq!(scan.damaged, None);
            scan.add(Field::Value, Marker::Id(SchemaId::Number(number)), number.into(), 0, &|_| true);
        }
        assert_eq!(scan.damaged, Some(MAX_ENTRIES as i64));
    }
}
