//! Fills a page with records from slices of a log. Pure.
//!
//! Only records that enter the page are copied. A search does not parse the records of a batch whose bytes cannot
//! contain a match. Timestamps need not rise with the offsets, and a batch's header has only the greatest one. So a
//! batch before the requested period is not decompressed, but one that seems to lie after it must be.

use std::collections::BTreeMap;

use chronik_admin_types::v1::{
    ReadRecordsRequest, RecordBytes, RecordHeader, RecordPage, RecordView, SkippedOffsets,
};

use chronik_log::records::headers;
use chronik_log::search::Filter;
use chronik_log::{Author, BatchError, BatchHeader, Record, RecordSet};
use chronik_partition::Slice;
use serde::{Deserialize, Serialize};

/// A page is full at this size. Its first record may be larger.
const PAGE_BYTES: usize = 2 << 20;
/// What a record and a header count in addition to their bytes, for their JSON and their memory.
const RECORD_OVERHEAD: usize = 128;
const HEADER_OVERHEAD: usize = 64;
/// The most bytes of a batch after decompression, and of one record with its overhead. A batch is stored with at
/// most 64 MiB, and a page must fit into a message between nodes.
const MAX_EXPANDED: usize = 65 << 20;
/// The decompressed bytes after which the rest of a slice is left for the next turn.
const TURN_BYTES: usize = 16 << 20;
/// The most skipped ranges in a page.
const MAX_SKIPPED: usize = 100;

/// A page, and the authors of its records. Its JSON can be read as that of the page.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct AuthoredPage {
    #[serde(flatten)]
    pub(crate) page: RecordPage,
    /// The ascending offsets of the records whose author is known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    authors: Vec<(i64, Author)>,
}

impl AuthoredPage {
    pub(crate) fn author(&self, offset: i64) -> Author {
        let found = self.authors.binary_search_by_key(&offset, |(offset, _)| *offset);
        found.map_or(Author::Unknown, |at| self.authors[at].1)
    }
}

impl From<AuthoredPage> for RecordPage {
    fn from(authored: AuthoredPage) -> Self {
        authored.page
    }
}

pub(super) struct Scanner {
    request: ReadRecordsRequest,
    end_offset: i64,
    max_records: usize,
    filter: Option<Filter>,
    page: RecordPage,
    authors: Vec<(i64, Author)>,
    page_bytes: usize,
    is_full: bool,
}

impl Scanner {
    pub(super) fn new(request: &ReadRecordsRequest) -> Self {
        Self {
            request: request.clone(),
            end_offset: request.end_offset.unwrap_or(i64::MAX),
            max_records: request.max_records.map_or(usize::MAX, |most| most as usize),
            filter: request.filter.as_ref().map(|filter| Filter::new(filter, request.include_uncompared)),
            page: RecordPage { next_offset: request.offset, ..RecordPage::default() },
            authors: Vec::new(),
            page_bytes: 0,
            is_full: false,
        }
    }

    pub(super) fn page(&self) -> &RecordPage {
        &self.page
    }

    pub(super) fn finish(self) -> AuthoredPage {
        AuthoredPage { page: self.page, authors: self.authors }
    }

    pub(super) fn is_done(&self) -> bool {
        self.is_full
            || self.page.next_offset >= self.end_offset
            || self.page.records.len() >= self.max_records
            || self.page.skipped.len() >= MAX_SKIPPED
    }

    /// Continues at the log start offset.
    pub(super) fn skip_deleted(&mut self, log_start_offset: i64) {
        self.skip(log_start_offset, SkippedOffsets::DELETED, "they were deleted".into());
    }

    /// Continues at `offset`, because the records before it are older than the period.
    pub(super) fn skip_older(&mut self, offset: i64) {
        self.advance(offset);
    }

    /// Examines the batches of a slice from the page's next offset on.
    pub(super) fn scan(&mut self, slice: &Slice) {
        let aborted: BTreeMap<(i64, i64), i64> =
            slice.aborted.iter().map(|one| ((one.producer_id, one.marker), one.first)).collect();
        let is_aborted = |header: &BatchHeader| {
            let (producer, base) = (header.producer_id, header.base_offset);
            let next_marker = aborted.range((producer, base)..=(producer, i64::MAX)).next();
            header.is_transactional() && next_marker.is_some_and(|(_, first)| *first <= base)
        };
        let mut expanded = 0;
        for batch in slice.batches() {
            if self.is_done() || expanded >= TURN_BYTES {
                return;
            }
            let (header, rest) = match batch {
                Ok(batch) => (batch.header, batch.rest()),
                Err(error) => {
                    return self.skip(slice.offsets.end, SkippedOffsets::UNDECODABLE, error.to_string());
                }
            };
            let end = header.base_offset + i64::from(header.last_offset_delta) + 1;
            self.advance(header.base_offset);
            self.page.scanned_bytes += header.size as u64;
            if header.is_control() || is_aborted(&header) || self.is_outside_period(&header) {
                self.advance(end);
                continue;
            }
            let scanned = RecordSet::open_split(header, rest, MAX_EXPANDED).and_then(|records| {
                expanded += records.payload().len();
                self.scan_batch(&records, end)
            });
            if let Err(error) = scanned {
                expanded = TURN_BYTES;
                let reason = match error {
                    BatchError::Expanded { max, .. } => {
                        format!("their batch expands to more than {} MiB; use a Kafka client", max >> 20)
                    }
                    error => error.to_string(),
                };
                self.skip(end, SkippedOffsets::UNDECODABLE, reason);
            }
        }
    }

    /// Whether a header proves that no record of its batch is in the period.
    fn is_outside_period(&self, header: &BatchHeader) -> bool {
        if header.is_log_append_time() {
            return !self.request.is_in_period(header.max_timestamp);
        }
        self.request.since_ms.is_some_and(|since_ms| (0..since_ms).contains(&header.max_timestamp))
    }

    /// Examines the records of a batch that ends before the offset `end`.
    fn scan_batch(&mut self, records: &RecordSet<'_>, end: i64) -> Result<(), BatchError> {
        let BatchHeader { base_offset, count, .. } = *records.header();
        let is_whole = self.page.next_offset <= base_offset && end <= self.end_offset;
        if is_whole && self.filter.as_ref().is_some_and(|filter| !filter.may_match(records.payload())) {
            self.page.scanned_records += count as u64;
            self.advance(end);
            return Ok(());
        }
        for record in records.with_bytes() {
            let (record, bytes) = record?;
            let offset = base_offset + i64::from(record.offset_delta);
            if offset < self.page.next_offset {
                continue;
            }
            self.advance(offset);
            if self.is_done() {
                return Ok(());
            }
            if self.request.is_in_period(record.timestamp)
                && self.filter.as_ref().is_none_or(|filter| filter.matches(&record, bytes))
            {
                self.add(offset, &record, bytes, Author::of(records.header()));
                if self.is_full {
                    return Ok(());
                }
            }
            self.page.scanned_records += 1;
            self.advance(offset + 1);
        }
        self.advance(end);
        Ok(())
    }

    /// Adds a record to the page, unless the page is full.
    fn add(&mut self, offset: i64, record: &Record<'_>, bytes: &[u8], author: Author) {
        let size = bytes.len() + RECORD_OVERHEAD + headers(bytes).count() * HEADER_OVERHEAD;
        if size > MAX_EXPANDED {
            let reason = "the record has too many headers; use a Kafka client".into();
            return self.skip(offset + 1, SkippedOffsets::UNDECODABLE, reason);
        }
        self.is_full = !self.page.records.is_empty() && self.page_bytes + size > PAGE_BYTES;
        if self.is_full {
            return;
        }
        self.page_bytes += size;
        self.authors.extend((author != Author::Unknown).then_some((offset, author)));
        let header = |(key, value): (&[u8], Option<&[u8]>)| RecordHeader {
            key: key.into(),
            value: value.map(RecordBytes::from),
        };
        self.page.records.push(RecordView {
            partition: self.request.partition,
            offset,
            timestamp_ms: record.timestamp,
            key: record.key.map(RecordBytes::from),
            value: record.value.map(RecordBytes::from),
            headers: headers(bytes).map(header).collect(),
        });
    }

    fn advance(&mut self, offset: i64) {
        self.page.next_offset = self.page.next_offset.max(offset.min(self.end_offset));
    }

    /// Continues at `offset`, and reports the offsets before it.
    fn skip(&mut self, offset: i64, code: &str, reason: String) {
        let from = self.page.next_offset;
        self.advance(offset);
        let end_offset = self.page.next_offset;
        if from < end_offset {
            self.page.skipped.push(SkippedOffsets { offset: from, end_offset, code: code.into(), reason });
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chronik_admin_types::v1::{JsonField, SearchFilter};

    use super::*;
    use chronik_log::batch::PREFIX_LEN;
    use chronik_log::{BatchBuilder, patched_prefix};

    fn batch(values: &[&[u8]]) -> Vec<u8> {
        let mut builder = BatchBuilder::new();
        for value in values {
            builder.push(1, None, Some(value));
        }
        builder.finish().unwrap().to_vec()
    }

    fn scan(batches: &[Vec<u8>], request: ReadRecordsRequest) -> RecordPage {
        let mut slice = Slice::default();
        for batch in batches {
            let prefix = patched_prefix(batch, slice.offsets.end, 0).unwrap();
            slice.pieces.extend([&prefix, &batch[PREFIX_LEN..]].map(Bytes::copy_from_slice));
            slice.offsets.end += i64::from(BatchHeader::parse(batch).unwrap().count);
        }
        let mut scanner = Scanner::new(&request);
        scanner.scan(&slice);
        scanner.finish().page
    }

    fn offsets(page: &RecordPage) -> (Vec<i64>, i64) {
        (page.records.iter().map(|record| record.offset).collect(), page.next_offset)
    }

    #[test]
    fn a_page_begins_and_ends_inside_batches() {
        let batches = [batch(&[b"a", b"b", b"c"]), batch(&[b"d", b"b"])];
        let from_one = ReadRecordsRequest { offset: 1, ..ReadRecordsRequest::default() };
        let page = scan(&batches, ReadRecordsRequest { end_offset: Some(4), ..from_one.clone() });
        assert_eq!(offsets(&page), (vec![1, 2, 3], 4));
        let page = scan(&batches, ReadRecordsRequest { max_records: Some(1), ..from_one.clone() });
        assert_eq!(offsets(&page), (vec![1], 2));
        let filter = Some(SearchFilter { text: vec!["c".into()], ..SearchFilter::default() });
        let page = scan(&batches, ReadRecordsRequest { filter, ..from_one });
        assert_eq!((offsets(&page), page.scanned_records), ((vec![2], 5), 4));
    }

    #[test]
    fn a_period_is_found_among_unordered_timestamps() {
        let timed = |timestamps: &[i64]| {
            let mut builder = BatchBuilder::new();
            for timestamp in timestamps {
                builder.push(*timestamp, None, None);
            }
            builder.finish().unwrap().to_vec()
        };
        let batches = [timed(&[1, 9]), timed(&[10, 99, 3]), timed(&[20, 19]), timed(&[50])];
        let request = ReadRecordsRequest { since_ms: Some(10), until_ms: Some(20), ..Default::default() };
        let page = scan(&batches, request);
        assert_eq!(offsets(&page), (vec![2, 6], 8));
        assert_eq!(page.scanned_records, 6, "the header of the first batch suffices");
    }

    #[test]
    fn values_that_cannot_be_compared_are_returned_on_request() {
        let batches = [batch(&[b"text"]), batch(&[br#"{"a":"y"}"#, br#"{"a":"x"}"#, b"{"])];
        let fields = vec![JsonField { path: vec!["a".into()], value: "x".into(), ..JsonField::default() }];
        let filter = Some(SearchFilter { fields, ..SearchFilter::default() });
        for (include_uncompared, expected) in [(false, vec![2]), (true, vec![0, 2, 3])] {
            let request =
                ReadRecordsRequest { filter: filter.clone(), include_uncompared, ..Default::default() };
            assert_eq!(offsets(&scan(&batches, request)), (expected, 4));
        }
    }

    #[test]
    fn a_record_larger_than_a_page_gets_a_page_of_its_own() {
        let batches = [batch(&[b"a", &vec![0; 2 * PAGE_BYTES], b"c"])];
        for offset in 0..3 {
            let page = scan(&batches, ReadRecordsRequest { offset, ..ReadRecordsRequest::default() });
            assert_eq!(offsets(&page), (vec![offset], offset + 1));
        }
    }

    #[test]
    fn a_batch_that_cannot_be_decompressed_is_reported() {
        let mut not_gzip = batch(&[b"b", b"c"]);
        not_gzip[22] |= 1;
        let page = scan(&[batch(&[b"a"]), not_gzip], ReadRecordsRequest::default());
        assert_eq!(offsets(&page), (vec![0], 3));
        let [skipped] = &page.skipped[..] else { panic!("{page:?}") };
        assert_eq!((skipped.offset, skipped.end_offset, &*skipped.code), (1, 3, "undecodable"));
    }
}
