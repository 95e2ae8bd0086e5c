//! Writes chunks of input as an idempotent producer: the partitions of a chunk side by side, and the batches of
//! a partition in order.
//!
//! A batch keeps its producer id and sequence number when it is sent again, so the partition recognizes a duplicate.
//! The next chunk waits until every batch of this one is confirmed.
//!
//! Must never: report a line as not written if one attempt to write it had an unknown outcome.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chronik_admin_types::v1::{
    NewRecord, ProducerInfo, ProducerSequence, RecordBytes, WriteRecordsRequest, WrittenRecords,
};
use chronik_common::admin::{AdminClient, AdminError};
use futures::{StreamExt, stream};
use serde::Serialize;

use super::{PARALLEL_REQUESTS, PAUSE};

/// The most bytes of a batch. A larger record is a batch of its own.
const BATCH_BYTES: usize = 1 << 20;
/// Upper bounds on what a batch, a record and a header need in addition to keys and values.
const BATCH_OVERHEAD: usize = 61;
const RECORD_OVERHEAD: usize = 36;
const HEADER_OVERHEAD: usize = 10;

/// The records of consecutive lines with their line numbers, by partition.
pub(crate) type Chunk = BTreeMap<i32, (Vec<u64>, Vec<NewRecord>)>;

/// What was written to one partition.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(crate) struct PartitionSummary {
    pub partition: i32,
    pub records: u64,
    /// The offsets of the first and the last record; absent in a dry run. Other producers' records may lie between.
    pub first_offset: Option<i64>,
    pub last_offset: Option<i64>,
}

/// The outcome of a chunk that was not written completely.
#[derive(Debug, Default)]
pub(crate) struct Incomplete {
    pub not_written: Vec<u64>,
    /// The lines that may have been written.
    pub unknown: Vec<u64>,
    pub error: Option<AdminError>,
}

enum Outcome {
    Written(WrittenRecords),
    NotWritten(Option<AdminError>),
    Unknown(AdminError),
}

pub(crate) struct Writer<'a> {
    pub client: &'a AdminClient,
    pub topic: &'a str,
    /// Without a producer id, nothing is sent.
    pub producer: &'a ProducerInfo,
    pub reason: Option<String>,
    pub timeout: Duration,
    /// Once set, no batch is sent or retried.
    pub stop: &'a Cell<bool>,
    pub written: BTreeMap<i32, PartitionSummary>,
}

impl Writer<'_> {
    pub(crate) async fn write(&mut self, chunk: Chunk) -> Result<(), Incomplete> {
        let writer = &*self;
        let partitions = chunk
            .into_iter()
            .map(|(partition, (lines, records))| writer.write_partition(partition, lines, records));
        let outcomes: Vec<_> = stream::iter(partitions).buffer_unordered(PARALLEL_REQUESTS).collect().await;
        let mut incomplete = Incomplete::default();
        for (partition, lines, outcome) in outcomes.into_iter().flatten() {
            let error = match outcome {
                Outcome::Written(batch) => {
                    let written = self
                        .written
                        .entry(partition)
                        .or_insert(PartitionSummary { partition, ..PartitionSummary::default() });
                    written.records += lines.len() as u64;
                    if self.producer.producer_id.is_some() {
                        written.first_offset.get_or_insert(batch.offset);
                        written.last_offset = Some(batch.end_offset - 1);
                    }
                    continue;
                }
                Outcome::NotWritten(error) => {
                    incomplete.not_written.extend(lines);
                    error
                }
                Outcome::Unknown(error) => {
                    incomplete.unknown.extend(lines);
                    Some(error)
                }
            };
            incomplete.error = incomplete.error.or(error);
        }
        if incomplete.not_written.is_empty() && incomplete.unknown.is_empty() {
            Ok(())
        } else {
            Err(incomplete)
        }
    }

    /// Returns the partition, the lines and the outcome of each batch. A failure sets `stop`, so no later batch is sent.
    async fn write_partition(
        &self,
        partition: i32,
        lines: Vec<u64>,
        records: Vec<NewRecord>,
    ) -> Vec<(i32, Vec<u64>, Outcome)> {
        let mut before = self.written.get(&partition).map_or(0, |written| written.records);
        let (mut lines, mut records, mut outcomes) = (lines.into_iter(), records.into_iter(), Vec::new());
        while records.len() > 0 {
            let count = batch_length(records.as_slice(), batch_capacity(self.producer));
            let outcome = self.write_batch(partition, before, records.by_ref().take(count).collect()).await;
            outcomes.push((partition, lines.by_ref().take(count).collect(), outcome));
            before += count as u64;
        }
        outcomes
    }

    /// `before` is the number of records that the partition has got from this producer.
    async fn write_batch(&self, partition: i32, before: u64, records: Vec<NewRecord>) -> Outcome {
        let Some(id) = self.producer.producer_id else { return Outcome::Written(WrittenRecords::default()) };
        if self.stop.get() {
            return Outcome::NotWritten(None);
        }
        let request = WriteRecordsRequest {
            partition,
            records,
            producer: Some(ProducerSequence { id, sequence: (before % (1 << 31)) as i32 }),
            topic_id: Some(self.producer.topic_id.clone()),
            reason: self.reason.clone(),
        };
        let (began, mut is_unknown) = (Instant::now(), false);
        loop {
            let error = match self.client.write_records(self.topic, &request).await {
                Ok(written) => return Outcome::Written(written),
                Err(error) => error,
            };
            let is_lost =
                matches!(error, AdminError::ResponseLost { .. } | AdminError::InvalidResponse { .. });
            is_unknown |=
                is_lost || matches!(&error, AdminError::Refused { problem, .. } if problem.status == 504);
            if !(is_lost || error.is_passing()) || began.elapsed() >= self.timeout || self.stop.get() {
                self.stop.set(true);
                return if is_unknown { Outcome::Unknown(error) } else { Outcome::NotWritten(Some(error)) };
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// Returns the [`encoded_size`] of all records that fit into one batch.
pub(crate) fn batch_capacity(producer: &ProducerInfo) -> usize {
    BATCH_BYTES.min(producer.max_message_bytes as usize).saturating_sub(BATCH_OVERHEAD)
}

/// Returns an upper bound on the bytes of a record in a batch.
pub(crate) fn encoded_size(record: &NewRecord) -> usize {
    let length = |part: &Option<RecordBytes>| part.as_deref().map_or(0, <[u8]>::len);
    let headers =
        record.headers.iter().map(|header| HEADER_OVERHEAD + header.key.len() + length(&header.value));
    RECORD_OVERHEAD + length(&record.key) + length(&record.value) + headers.sum::<usize>()
}

/// Returns how many of the first records make up a batch: at least one.
fn batch_length(records: &[NewRecord], capacity: usize) -> usize {
    let mut bytes = 0;
    let fitting = records.iter().take_while(|record| {
        bytes += encoded_size(record);
        bytes <= capacity
    });
    fitting.count().max(1)
}
