//! Sends letters back in a cluster below feature level 19, whose nodes cannot do that, and whose letters have no identity.
//! This module can be removed once `chronikctl` no longer supports version 2.5.
//!
//! Must never: remove a deleted record from the list of discarded records before its copy is written.

use std::collections::BTreeMap;
use std::str::FromStr;

use chronik_admin_types::ErrorCode::{NotSubscribed, UnknownPartition, UnknownTopic};
use chronik_admin_types::v1::{
    DiscardCause, DiscardFilter, LetterCounts, LettersRedelivered, NEW_PRODUCER, NewRecord, ProducerRequest,
    REDELIVER_OFFSETS, ReadRecordsRequest, RecordHeader, RecordView, RedeliverLettersRequest,
    RedeliverOffsetsRequest, SearchFilter, SkippedOffsets, WriteRecordsRequest,
};
use chronik_common::admin::{AdminClient, AdminError};

const HEADER_PREFIX: &str = "__dlq.errors.";
/// The most letters in a page. Their offsets fit into one request.
const PAGE_LETTERS: u32 = 1_000;
/// Copies share a batch up to this size.
const BATCH_BYTES: usize = 64 << 10;

/// The letters of a page, by the topic, the partition and the offset of their records.
type Letters = BTreeMap<(String, i32), BTreeMap<i64, RecordView>>;

/// One page of a group's dead-letter topic.
pub(super) struct Page<'a> {
    pub client: &'a AdminClient,
    pub group: &'a str,
    pub topic: &'a str,
    pub request: &'a RedeliverLettersRequest,
}

impl Page<'_> {
    /// Does what a newer node does for the request, as far as possible. Every unlisted record counts as unknown.
    pub(super) async fn send_back(&self) -> Result<LettersRedelivered, AdminError> {
        let of_group = RecordHeader { key: "__dlq.errors.group".into(), value: Some(self.group.into()) };
        let read = ReadRecordsRequest {
            partition: self.request.partition,
            offset: self.request.offset,
            end_offset: self.request.end_offset,
            max_records: Some(PAGE_LETTERS),
            filter: Some(SearchFilter { headers: vec![of_group], ..SearchFilter::default() }),
            topic_id: self.request.topic_id.clone(),
            ..ReadRecordsRequest::default()
        };
        let page = self.client.read_records(self.topic, &read).await?;
        let has_unreadable = page.skipped.iter().any(|it| it.code != SkippedOffsets::DELETED);
        let mut response = LettersRedelivered {
            next_offset: page.next_offset,
            has_unreadable,
            ..LettersRedelivered::default()
        };
        for ((topic, partition), letters) in select(page.records, &self.request.filter) {
            self.send_back_to(topic, partition, letters, &mut response.letters).await?;
        }
        Ok(response)
    }

    async fn send_back_to(
        &self,
        topic: String,
        partition: i32,
        mut letters: BTreeMap<i64, RecordView>,
        counts: &mut LetterCounts,
    ) -> Result<(), AdminError> {
        let mut request = RedeliverOffsetsRequest {
            topic,
            partition,
            offsets: letters.keys().copied().collect(),
            include_unlisted: self.request.include_unlisted,
            forget_deleted: false,
            dry_run: self.request.dry_run,
            reason: self.request.reason.clone(),
        };
        let response = match self.client.send(&REDELIVER_OFFSETS, [self.group], &request).await {
            Err(AdminError::Refused { problem, .. })
                if matches!(problem.code, UnknownTopic | UnknownPartition | NotSubscribed) =>
            {
                counts.orphaned += letters.len() as u64;
                return Ok(());
            }
            response => response?,
        };
        counts.redelivered += response.records;
        counts.unfinished += response.unfinished;
        counts.unknown += response.unlisted;
        counts.deferred += response.deferred;
        let copies =
            response.deleted.iter().filter_map(|offset| Some((*offset, copy(letters.remove(offset)?)?)));
        let mut copies: Vec<_> = copies.filter(|_| self.request.republish).collect();
        counts.deleted += (response.deleted.len() - copies.len()) as u64;
        let check = ProducerRequest { dry_run: true };
        if !copies.is_empty()
            && self.client.send(&NEW_PRODUCER, [&request.topic], &check).await?.requires_keys
        {
            counts.compacted += copies.len() as u64;
            return Ok(());
        }
        if !self.request.include_unverified {
            counts.unverified += copies.len() as u64;
            return Ok(());
        }
        counts.republished += copies.len() as u64;
        while !request.dry_run && !copies.is_empty() {
            let mut bytes = 0;
            let fitting = copies.iter().take_while(|(_, record)| {
                bytes += size(record);
                bytes <= BATCH_BYTES
            });
            let len = fitting.count().max(1);
            let (offsets, records) = copies.drain(..len).unzip();
            let batch = WriteRecordsRequest {
                partition,
                records,
                reason: request.reason.clone(),
                ..Default::default()
            };
            self.client.write_records(&request.topic, &batch).await?;
            (request.offsets, request.forget_deleted) = (offsets, true);
            self.client.send(&REDELIVER_OFFSETS, [self.group], &request).await?;
        }
        Ok(())
    }
}

fn header<T: FromStr>(letter: &RecordView, name: &str) -> Option<T> {
    let is_named =
        |it: &&RecordHeader| it.key.strip_prefix(HEADER_PREFIX.as_bytes()) == Some(name.as_bytes());
    letter.headers.iter().rfind(is_named)?.value.as_ref()?.as_text()?.parse().ok()
}

/// Groups the letters that the filter selects. The first letter of an offset counts, and other records are ignored.
fn select(records: Vec<RecordView>, filter: &DiscardFilter) -> Letters {
    let mut letters = Letters::new();
    for letter in records {
        let origin = || {
            Some((
                header::<String>(&letter, "topic")?,
                header(&letter, "partition")?,
                header(&letter, "offset")?,
            ))
        };
        let Some((topic, partition, offset)) = origin() else { continue };
        let is_over_limit =
            header::<String>(&letter, "message").is_some_and(|text| text.contains("delivery count"));
        let cause = if is_over_limit { DiscardCause::DeliveryLimit } else { DiscardCause::Rejected };
        if filter.topic.as_ref().is_none_or(|only| *only == topic)
            && filter.partition.is_none_or(|only| only == partition)
            && (filter.first_offset.unwrap_or(0)..=filter.last_offset.unwrap_or(i64::MAX - 1))
                .contains(&offset)
            && filter.cause.is_none_or(|only| only == cause)
        {
            letters.entry((topic, partition)).or_default().entry(offset).or_insert(letter);
        }
    }
    letters
}

/// The record that a letter is a copy of, if it is one.
fn copy(RecordView { key, value, mut headers, .. }: RecordView) -> Option<NewRecord> {
    headers.retain(|header| !header.key.starts_with(HEADER_PREFIX.as_bytes()));
    (key.is_some() || value.is_some()).then_some(NewRecord { timestamp_ms: None, key, value, headers })
}

fn size(record: &NewRecord) -> usize {
    let headers = record.headers.iter().flat_map(|header| header.value.iter().chain([&header.key]));
    record.key.iter().chain(&record.value).chain(headers).map(|bytes| bytes.len() + 16).sum()
}
