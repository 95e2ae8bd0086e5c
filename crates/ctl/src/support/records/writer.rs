//! Writes chunks of input as an idempotent producer: one batch for each partition of a chunk.
//!
//! A batch keeps its producer id and sequence number when it is sent again, so the partition recognizes a duplicate.
//! The next chunk waits until every batch of this one is confirmed.
//!
//! Must never: report a line as not written if one attempt to write it had an unknown outcome.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chronik_admin_types::v1::{
    NewRecord, ProducerInfo, ProducerSequence, WriteRecordsRequest, WrittenRecords,
};
use chronik_common::admin::{AdminClient, AdminError};
use futures::{StreamExt, stream};
use serde::Serialize;

use super::{PARALLEL_REQUESTS, PAUSE};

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
        let batches = chunk.into_iter().map(|(partition, (lines, records))| async move {
            (partition, lines, writer.write_batch(partition, records).await)
        });
        let outcomes: Vec<_> = stream::iter(batches).buffer_unordered(PARALLEL_REQUESTS).collect().await;
        let mut incomplete = Incomplete::default();
        for (partition, lines, outcome) in outcomes {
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

    async fn write_batch(&self, partition: i32, records: Vec<NewRecord>) -> Outcome {
        let Some(id) = self.producer.producer_id else { return Outcome::Written(WrittenRecords::default()) };
        if self.stop.get() {
            return Outcome::NotWritten(None);
        }
        let before = self.written.get(&partition).map_or(0, |written| written.records);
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
