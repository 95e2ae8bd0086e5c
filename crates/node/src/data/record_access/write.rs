//! Writes the records for one partition as one batch, with `acks=all`.
//!
//! Must never: report that nothing was written if the batch may still be committed.

use std::time::Duration;

use bytes::Bytes;
use chronik_admin_types::ErrorCode::{
    InternalTopic, InvalidRecords, InvalidSequence, NoLeader, TimedOut, TopicReadOnly,
};
use chronik_admin_types::v1::{
    MAX_WRITE_BODY, NewRecord, ProducerInfo, ProducerRequest, ProducerSequence, WriteRecordsRequest,
    WrittenRecords,
};
use chronik_util::{blocking, now_ms};
use futures::future::join_all;
use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use uuid::Uuid;

use super::{RecordAccess, has_extended_access, partition_unavailable, same_topic, topic_id};
use crate::base::caller::Caller;
use crate::base::errors::{ErrorKind, ServiceError, conflict, invalid, partition_named, unavailable};
use crate::data::topics::internal::check_registry;
use chronik_kafka::backend::Failure;
use chronik_log::{BatchBuilder, Codec, Compression, Limits, ProducerEpoch, Rules, prepare};
use chronik_metadata::{MetadataImage, Partition, Topic, incoming, max_message_bytes};
use chronik_raft::GroupId;

/// How long a batch may take to be committed.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// The codecs and levels for a batch that is too large, each with the largest batch that it compresses within seconds.
/// Every consumer reads gzip, so it comes first. The others find repetitions beyond its window of 32 KiB, and each of
/// the higher levels of zstd has a larger window.
const COMPRESSIONS: [(Codec, i32, usize); 7] = [
    (Codec::Gzip, 6, usize::MAX),
    (Codec::Lz4, 0, usize::MAX),
    (Codec::Zstd, 3, usize::MAX),
    (Codec::Zstd, 12, usize::MAX),
    (Codec::Gzip, 9, 16 << 20),
    (Codec::Zstd, 19, 16 << 20),
    (Codec::Zstd, 22, 4 << 20),
];
/// The highest levels need up to 100 MiB each, so one batch at a time may use them.
static HIGH_LEVELS: Mutex<()> = Mutex::new(());

/// A request whose partition accepts writes.
struct Write {
    topic: Uuid,
    group: GroupId,
    max_bytes: usize,
    now_ms: i64,
    /// Set for a dry run: the rules that the leader would apply.
    dry_run: Option<Rules>,
    request: WriteRecordsRequest,
}

/// The batch of a [`Write`].
struct Batch {
    topic: Uuid,
    group: GroupId,
    partition: i32,
    count: i64,
    /// Absent for a dry run.
    bytes: Option<Bytes>,
}

impl Write {
    fn build(self) -> Result<Batch, ServiceError> {
        let WriteRecordsRequest { partition, records, producer, .. } = self.request;
        let bytes = build(&records, producer, self.max_bytes, self.now_ms)?;
        let bytes = match self.dry_run {
            Some(rules) => {
                prepare(bytes, &rules).map(|_| None).map_err(|it| invalid_records(it.to_string()))?
            }
            None => Some(bytes),
        };
        Ok(Batch { topic: self.topic, group: self.group, partition, count: records.len() as i64, bytes })
    }
}

impl RecordAccess {
    /// Returns a topic's limits for writes and, unless this is a dry run, a new producer id.
    pub async fn new_producer(
        &self,
        name: &str,
        request: ProducerRequest,
        caller: &Caller,
    ) -> Result<ProducerInfo, ServiceError> {
        let (image, defaults) = (self.context.metadata.image(), self.context.topic_defaults());
        let topic = self.writable_topic(&image, name, None, caller)?;
        if topic.partitions.iter().all(|partition| partition.restoring.is_some()) {
            topic.partitions.iter().try_for_each(|partition| check_writable(&image, name, partition))?;
        }
        let mut producer = ProducerInfo {
            topic_id: topic_id(topic),
            partition_count: topic.partitions.len() as i32,
            max_message_bytes: max_message_bytes(topic, &defaults) as u64,
            requires_keys: incoming(topic, &defaults).requires_keys,
            has_extended_writes: has_extended_access(&image),
            producer_id: None,
        };
        if !request.dry_run {
            let allocated = self.topics.next_producer_id().await.map_err(|_| {
                let message = "a producer id cannot be allocated without a metadata leader";
                unavailable(NoLeader, message, "see chronikctl health")
            })?;
            producer.producer_id = Some(allocated.id);
        }
        Ok(producer)
    }

    /// Appends the request's records to a topic on behalf of `caller`.
    pub async fn write(
        &self,
        name: &str,
        request: WriteRecordsRequest,
        caller: &Caller,
    ) -> Result<WrittenRecords, ServiceError> {
        self.append(name, request, false, caller).await
    }

    /// Writes this broker's dead letters, which the leader marks as such.
    pub(crate) async fn write_letters(
        &self,
        name: &str,
        request: WriteRecordsRequest,
    ) -> Result<WrittenRecords, ServiceError> {
        self.append(name, request, true, &Caller::node()).await
    }

    /// Like [`Self::write`], for several partitions. The batches share round trips and flushes.
    pub async fn write_all(
        &self,
        name: &str,
        requests: Vec<WriteRecordsRequest>,
        caller: &Caller,
    ) -> Vec<Result<WrittenRecords, ServiceError>> {
        let partitions: Vec<_> = requests.iter().map(|request| request.partition).collect();
        let checked: Vec<_> = requests.into_iter().map(|request| self.check(name, request, caller)).collect();
        let build_all = move || checked.into_iter().map(|write| write?.build()).collect::<Vec<_>>();
        let Some(batches) = blocking::run(build_all).await else {
            return partitions.into_iter().map(|partition| Err(stopping(name, partition))).collect();
        };
        join_all(batches.into_iter().map(async |batch| self.submit(name, batch?, false).await)).await
    }

    async fn append(
        &self,
        name: &str,
        request: WriteRecordsRequest,
        has_letters: bool,
        caller: &Caller,
    ) -> Result<WrittenRecords, ServiceError> {
        let (partition, write) = (request.partition, self.check(name, request, caller)?);
        let batch = blocking::run(move || write.build()).await.ok_or_else(|| stopping(name, partition))??;
        self.submit(name, batch, has_letters).await
    }

    fn check(
        &self,
        name: &str,
        request: WriteRecordsRequest,
        caller: &Caller,
    ) -> Result<Write, ServiceError> {
        let image = self.context.metadata.image();
        let topic = self.writable_topic(&image, name, request.topic_id.as_deref(), caller)?;
        let partition = partition_named(&image, name, request.partition, caller)?;
        check_writable(&image, name, partition)?;
        let max_bytes = max_message_bytes(topic, &self.context.topic_defaults()) as usize;
        let dry_run = request.dry_run.then(|| self.records.rules(topic));
        Ok(Write { topic: topic.id, group: partition.group, max_bytes, now_ms: now_ms(), dry_run, request })
    }

    async fn submit(
        &self,
        name: &str,
        batch: Batch,
        has_letters: bool,
    ) -> Result<WrittenRecords, ServiceError> {
        let Batch { topic, group, partition, count, bytes } = batch;
        let Some(bytes) = bytes else {
            return Ok(WrittenRecords { partition, offset: -1, end_offset: -1, batch_bytes: 0 });
        };
        let batch_bytes = bytes.len() as u64;
        self.leader(group).map_err(|reason| partition_unavailable(name, partition, &reason))?;
        match self.records.append_for_operator(group, bytes, has_letters, WRITE_TIMEOUT).await {
            Ok(at) => {
                // Dead letters have no client that would record their write.
                self.uses.note_topic(topic, chronik_kafka::Use::Write);
                Ok(WrittenRecords {
                    partition,
                    offset: at.base_offset,
                    end_offset: at.base_offset + count,
                    batch_bytes,
                })
            }
            Err(failure) => Err(write_error(name, partition, failure)),
        }
    }

    pub(super) fn writable_topic<'a>(
        &self,
        image: &'a MetadataImage,
        name: &str,
        id: Option<&str>,
        caller: &Caller,
    ) -> Result<&'a Topic, ServiceError> {
        if self.is_internal(name) {
            let message = format!("{name} is an internal topic: only the brokers write to it");
            return Err(conflict(InternalTopic, message, "choose another topic"));
        }
        check_registry(image, name, "written by clients")?;
        let topic = same_topic(image, name, id, caller)?;
        if self.context.is_fenced() {
            let message = format!("topic '{name}' is read-only because this cluster's standby was promoted");
            let hint = "write to that cluster, or see chronikctl backup unfence --help";
            return Err(conflict(TopicReadOnly, message, hint));
        }
        if image.linked(&topic.id).is_some() {
            let message = format!("topic '{name}' is read-only because it is a linked copy");
            return Err(conflict(
                TopicReadOnly,
                message,
                "write to the source, or see chronikctl link promote --help",
            ));
        }
        Ok(topic)
    }
}

/// The leader checks this too, but Kafka's error codes do not say whether anything was appended.
fn check_writable(image: &MetadataImage, topic: &str, partition: &Partition) -> Result<(), ServiceError> {
    let Some(source) = &partition.restoring else { return Ok(()) };
    Err(if source.follows && image.following().is_some() {
        let message = format!("topic '{topic}' is read-only because this cluster is a standby");
        conflict(TopicReadOnly, message, "write to the primary cluster, or see chronikctl promote --help")
    } else {
        let message = format!("topic '{topic}' is read-only until it is restored");
        conflict(TopicReadOnly, message, "see chronikctl backup status for the progress")
    })
}

/// Builds the batch. It is compressed only if it would be too large otherwise, so that records which a producer has
/// compressed can be written again.
fn build(
    records: &[NewRecord],
    producer: Option<ProducerSequence>,
    max_bytes: usize,
    now_ms: i64,
) -> Result<Bytes, ServiceError> {
    let mut builder = match producer {
        Some(ProducerSequence { id, sequence }) if id < 0 || sequence < 0 => {
            return Err(invalid_records("a producer id and a sequence cannot be negative".into()));
        }
        Some(ProducerSequence { id, sequence }) => {
            BatchBuilder::idempotent(ProducerEpoch { id, epoch: 0 }, sequence)
        }
        None => BatchBuilder::new(),
    };
    for NewRecord { timestamp_ms, key, value, headers } in records {
        if timestamp_ms.is_some_and(|ms| ms < -1) {
            return Err(invalid_records("a timestamp cannot be negative, except -1 for none".into()));
        }
        let headers = headers.iter().map(|header| (&*header.key, header.value.as_deref()));
        builder.push_with_headers(timestamp_ms.unwrap_or(now_ms), key.as_deref(), value.as_deref(), headers);
    }
    let batch = builder.finish().ok_or_else(|| invalid_records("there are no records".into()))?;
    let size = batch.len();
    if size <= max_bytes {
        return Ok(batch);
    }
    compress_to_fit(&batch, max_bytes, now_ms).ok_or_else(|| {
        let message = format!(
            "the batch has {size} bytes, and exceeds max.message.bytes = {max_bytes} even when compressed"
        );
        invalid(InvalidRecords, message, "write smaller records, or raise it with chronikctl topic alter")
    })
}

/// Returns the batch in the first of [`COMPRESSIONS`] that makes it small enough.
fn compress_to_fit(batch: &Bytes, max_bytes: usize, now_ms: i64) -> Option<Bytes> {
    let limits =
        Limits { max_message_bytes: usize::MAX, max_expanded_bytes: MAX_WRITE_BODY, ..Limits::default() };
    let affordable = COMPRESSIONS.iter().filter(|(.., largest)| batch.len() <= *largest);
    affordable.copied().find_map(|(codec, level, largest)| {
        let _turn = (largest < usize::MAX).then(|| HIGH_LEVELS.lock());
        let compression = Some(Compression { codec, level });
        let rules = Rules { limits: limits.clone(), compression, now_ms, ..Rules::default() };
        prepare(batch.clone(), &rules).ok().map(|(batch, _)| batch).filter(|batch| batch.len() <= max_bytes)
    })
}

fn stopping(topic: &str, partition: i32) -> ServiceError {
    partition_unavailable(topic, partition, "the node is stopping")
}

fn invalid_records(message: String) -> ServiceError {
    invalid(
        InvalidRecords,
        message,
        "correct the records; chronikctl topic describe shows the topic's limits",
    )
}

fn write_error(topic: &str, partition: i32, failure: Failure) -> ServiceError {
    let message = failure.message.unwrap_or_else(|| failure.error.to_string());
    match failure.error {
        ResponseError::MessageTooLarge
        | ResponseError::RecordListTooLarge
        | ResponseError::InvalidRecord
        | ResponseError::InvalidTimestamp
        | ResponseError::CorruptMessage => invalid_records(message),
        ResponseError::OutOfOrderSequenceNumber
        | ResponseError::InvalidProducerEpoch
        | ResponseError::InvalidTxnState => conflict(InvalidSequence, message, "allocate a new producer id"),
        ResponseError::PolicyViolation => conflict(TopicReadOnly, message, "see chronikctl health"),
        ResponseError::NotEnoughReplicas | ResponseError::UnknownTopicOrPartition => {
            partition_unavailable(topic, partition, &message)
        }
        // A leader that fails or is replaced may have replicated the batch.
        _ => ServiceError::new(
            ErrorKind::TimedOut,
            TimedOut,
            format!("partition {topic}-{partition} did not confirm the write: {message}"),
            "it may have been written; see chronikctl health",
        ),
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::RecordBytes;
    use chronik_log::BatchHeader;
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn a_batch_gets_the_first_codec_that_makes_it_fit() {
        let noise = |blocks: u32| -> Vec<u8> {
            (0..blocks).flat_map(|it| Sha256::digest(it.to_le_bytes())).collect()
        };
        let codec = |value: Vec<u8>| {
            let record = NewRecord { value: Some(RecordBytes(value)), ..NewRecord::default() };
            let batch = build(&[record], None, 100_000, 0).ok()?;
            BatchHeader::parse(&batch).unwrap().codec().ok()
        };
        assert_eq!(codec(vec![0; 90_000]), Some(Codec::None));
        assert_eq!(codec(vec![0; 200_000]), Some(Codec::Gzip));
        assert_eq!(codec(noise(1_500).repeat(3)), Some(Codec::Lz4));
        assert_eq!(codec(noise(3_000).repeat(3)), Some(Codec::Zstd));
        assert_eq!(codec(noise(3_200)), None);
    }
}
