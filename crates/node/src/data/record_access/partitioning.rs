//! Finds out how a topic's producers place keys, from a sample of its records. For tombstones, it then examines all keys.
//!
//! The node does this, and not the client, so that a caller who may write but not read places keys correctly too.
//!
//! Must never: return anything of a record's contents, or take a partition that it could not read for an empty one.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{
    IsolationLevel, Partitioning, PartitioningRequest, ReadRecordsRequest, RecordOffsetsRequest, RecordPage,
    RecordView, SkippedOffsets,
};
use chronik_metadata::incoming;
use chronik_partitioner::{Evidence, Sample};
use chronik_util::blocking;
use futures::future::join_all;
use tokio::time::{Instant, timeout_at};

use super::{RecordAccess, partition_unavailable};
use crate::base::caller::Caller;
use crate::base::errors::ServiceError;

/// The most offsets that are read at an end of a partition.
const END_OFFSETS: usize = 100;
/// The most partitions that are sampled. In a compacted topic, tombstones depend on every earlier partition count, which
/// only the oldest records of the partitions that it has added reveal.
const MAX_PARTITIONS: usize = 20;
const MAX_COMPACTED_PARTITIONS: usize = 128;
/// The most pages that are read if the ends are not conclusive.
const MAX_FURTHER_PAGES: usize = 32;
/// No further page is read when the sample has this many keys, or has some and has taken this many bytes.
const ENOUGH_KEYS: usize = 2_000;
const ENOUGH_BYTES: u64 = 64 << 20;
const PARALLEL_READS: usize = 4;
/// How long all reads may take.
const TIMEOUT: Duration = Duration::from_secs(15);

/// Offsets of a partition.
type Span = (i32, Range<i64>);

impl RecordAccess {
    /// Samples the keys of a topic that `caller` may write, and returns the partitioners that explain them.
    pub async fn partitioning(
        self: Arc<Self>,
        name: &str,
        PartitioningRequest { topic_id, all_keys }: PartitioningRequest,
        caller: &Caller,
    ) -> Result<Partitioning, ServiceError> {
        let image = self.context.metadata.image();
        let topic = self.writable_topic(&image, name, topic_id.as_deref(), caller)?;
        let is_compacted = incoming(topic, &self.context.topic_defaults()).requires_keys;
        drop(image);
        // Aborted and undecided records were placed by the same producers.
        let isolation = IsolationLevel::ReadUncommitted;
        let request = RecordOffsetsRequest { isolation, topic_id, ..RecordOffsetsRequest::default() };
        let offsets = self.clone().offsets(name, request, caller).await?;
        let mut sampler = Sampler {
            access: &self,
            name,
            caller,
            request: ReadRecordsRequest { isolation, topic_id: Some(offsets.topic_id), ..Default::default() },
            count: offsets.partition_count,
            deadline: Instant::now() + TIMEOUT,
            sample: Sample::default(),
            scanned_bytes: 0,
            error: offsets
                .unavailable
                .first()
                .map(|it| partition_unavailable(name, it.partition, &it.reason)),
        };
        let filled = offsets.partitions.iter().filter(|it| it.log_start_offset < it.end_offset);
        let all_logs: Vec<Span> =
            filled.map(|it| (it.partition, it.log_start_offset..it.end_offset)).collect();
        let mut logs =
            spread(&all_logs, if is_compacted { MAX_COMPACTED_PARTITIONS } else { MAX_PARTITIONS });
        let ends_per_log = if is_compacted { 2 } else { 1 };
        let length = END_OFFSETS.min(ENOUGH_KEYS / (ends_per_log * logs.len()).max(1));
        let ends: Vec<Span> =
            logs.iter().flat_map(|log| ends(log, length as i64).take(ends_per_log)).collect();

        for spans in ends.chunks(PARALLEL_READS) {
            if !sampler.is_full() {
                sampler.read(spans, Some(length as u32)).await?;
            }
        }
        let mut found = sampler.recognise().await?;
        for _ in 0..MAX_FURTHER_PAGES / PARALLEL_READS {
            if logs.is_empty() || found.is_conclusive() || sampler.is_full() {
                break;
            }
            let spans: Vec<_> = logs.drain(..PARALLEL_READS.min(logs.len())).collect();
            logs.extend(sampler.read(&spans, None).await?);
            found = sampler.recognise().await?;
        }
        match &sampler.error {
            Some(error) if found.evidence == Evidence::NoKeys => Err(error.clone()),
            _ if all_keys => sampler.examine_all(all_logs, found).await,
            _ => Ok(found),
        }
    }
}

/// Selects at most `most` logs at even distances.
fn spread(logs: &[Span], most: usize) -> Vec<Span> {
    let selected = most.min(logs.len());
    (0..selected).map(|index| logs[index * logs.len() / selected].clone()).collect()
}

/// Returns the newest and the oldest offsets of a log.
fn ends((partition, log): &Span, length: i64) -> impl Iterator<Item = Span> {
    let tail = log.start.max(log.end - length);
    // Compaction leaves gaps, so only the number of records limits the oldest ones.
    let ends = [tail..log.end, log.start..tail];
    ends.into_iter().filter(|offsets| !offsets.is_empty()).map(|offsets| (*partition, offsets))
}

struct Sampler<'a> {
    access: &'a RecordAccess,
    name: &'a str,
    caller: &'a Caller,
    /// The fields that all reads share.
    request: ReadRecordsRequest,
    count: i32,
    deadline: Instant,
    sample: Sample,
    scanned_bytes: u64,
    /// Why the first partition that could not be read is missing from the sample.
    error: Option<ServiceError>,
}

impl Sampler<'_> {
    fn is_full(&self) -> bool {
        self.sample.size() >= ENOUGH_KEYS || (self.sample.size() > 0 && self.scanned_bytes >= ENOUGH_BYTES)
    }

    /// Adds one page of each span to the sample, and returns the remainders of the spans.
    async fn read(&mut self, spans: &[Span], max_records: Option<u32>) -> Result<Vec<Span>, ServiceError> {
        let (records, remainders) = self.pages(spans, max_records).await;
        self.with_sample(move |sample| {
            for record in records {
                match (record.key.filter(|_| sample.size() < ENOUGH_KEYS), record.value) {
                    (Some(key), Some(_)) => sample.add(&key, record.partition),
                    (Some(key), None) => sample.add_tombstone(&key, record.partition),
                    (None, _) => {}
                }
            }
        })
        .await?;
        Ok(remainders)
    }

    /// Reads the whole logs, to find the keys that the sample's partitioning does not explain.
    async fn examine_all(
        mut self,
        mut logs: Vec<Span>,
        found: Partitioning,
    ) -> Result<Partitioning, ServiceError> {
        let mut strays = self.sample.strays(found, self.count);
        while !logs.is_empty() && !strays.are_unexplained() && self.error.is_none() {
            let spans = logs.split_off(logs.len().saturating_sub(PARALLEL_READS));
            let (records, remainders) = self.pages(&spans, None).await;
            logs.extend(remainders);
            let examine = move || {
                for record in records {
                    if let (Some(key), Some(_)) = (record.key, record.value) {
                        strays.add(&key, record.partition);
                    }
                }
                strays
            };
            strays = self.compute(examine).await?;
        }
        Ok(Partitioning { is_incomplete: self.error.is_some(), ..strays.explain() })
    }

    /// Returns the records of one page of each span, and the remainders of the spans.
    async fn pages(&mut self, spans: &[Span], max_records: Option<u32>) -> (Vec<RecordView>, Vec<Span>) {
        let results = join_all(spans.iter().map(|span| self.page(span, max_records))).await;
        let (mut records, mut remainders) = (Vec::new(), Vec::new());
        for ((partition, offsets), result) in spans.iter().zip(results) {
            let error = match result {
                Ok(page) => {
                    self.scanned_bytes += page.scanned_bytes;
                    records.extend(page.records);
                    remainders.push((*partition, page.next_offset..offsets.end));
                    let unreadable = page.skipped.iter().find(|it| it.code != SkippedOffsets::DELETED);
                    unreadable.map(|it| partition_unavailable(self.name, *partition, &it.reason))
                }
                Err(error) => Some(error),
            };
            self.error = self.error.take().or(error);
        }
        remainders.retain(|(_, offsets)| !offsets.is_empty());
        (records, remainders)
    }

    async fn page(&self, span: &Span, max_records: Option<u32>) -> Result<RecordPage, ServiceError> {
        let (partition, Range { start: offset, end }) = span.clone();
        let request = ReadRecordsRequest {
            partition,
            offset,
            end_offset: Some(end),
            max_records,
            ..self.request.clone()
        };
        let page = timeout_at(self.deadline, self.access.read(self.name, request, self.caller)).await;
        page.unwrap_or_else(|_| Err(partition_unavailable(self.name, partition, "it was not read in time")))
    }

    async fn recognise(&mut self) -> Result<Partitioning, ServiceError> {
        let count = self.count;
        self.with_sample(move |sample| sample.recognise(count)).await
    }

    async fn with_sample<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut Sample) -> T + Send + 'static,
    ) -> Result<T, ServiceError> {
        let mut sample = std::mem::take(&mut self.sample);
        let (result, sample) = self.compute(move || (work(&mut sample), sample)).await?;
        self.sample = sample;
        Ok(result)
    }

    /// Runs `work` on a thread that serves no requests.
    async fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ServiceError> {
        blocking::run(work).await.ok_or_else(|| partition_unavailable(self.name, 0, "the node is stopping"))
    }
}
