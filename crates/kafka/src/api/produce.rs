//! Produce: passes the record batches of a request to the node together, in the order of the requests, as
//! slices of the frame that they came in.
//!
//! The log checks the batches that it stores. This handler rejects only what depends on the protocol: unknown
//! and internal topics, unknown acks, and formats or compression that the request's version does not have.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use chronik_acl::{Operation, ResourceType};
use chronik_vitals::{Activity, CommitWait};
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        ApiKey, BrokerId, ProduceRequest, ProduceResponse, TopicName,
        produce_request::{PartitionProduceData, TopicProduceData},
        produce_response::{
            BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse,
            TopicProduceResponse,
        },
    },
};
use uuid::Uuid;

use super::{
    super::{
        backend::{
            Backend, ClusterInfo, Failure, InTransaction, ProduceBatch, ProduceOptions, ProduceOutcome,
            TopicInfo,
        },
        clients::UsageRecorder,
        record_bytes::RecordApi,
        request::Envelope,
        response::Response,
        rights::Rights,
        session::Session,
        throttle::Quota,
        vitals::errors::ErrorCollector,
    },
    Pending, failed, text,
    topic_lookup::{Named, usable_topic},
    unknown_topics, write_timeout,
};

/// Leader hints (KIP-951) are understood from this version on.
const LEADER_HINTS: i16 = 10;
/// A transactional producer speaks `transaction.version` 2 from this version on (KIP-890).
const TRANSACTIONS_2: i16 = 12;
/// Topics are named by id from this version on (KIP-516).
const TOPIC_IDS: i16 = 13;
/// Only record batches (magic 2) may be sent from this version on (KIP-98).
const BATCHES_ONLY: i16 = 3;
/// Zstandard may be used from this version on (KIP-110).
const ZSTD: i16 = 7;
/// Position of the magic byte in all formats.
const MAGIC: usize = 16;

pub(super) fn start<B: Backend>(
    session: &Session<B>,
    rights: &Rights,
    envelope: Envelope,
    quota: Quota,
    mut noting: UsageRecorder<'_>,
    request: ProduceRequest,
) -> Pending {
    let arrived = noting.now;
    let ProduceRequest { acks, timeout_ms, topic_data, transactional_id, .. } = request;
    let may_write = |id| rights.may(Operation::Write, ResourceType::TransactionalId, id);
    let is_denied = transactional_id.as_ref().is_some_and(|id| !may_write(id));
    let rejection = reject(acks);
    let is_version_2 = envelope.version >= TRANSACTIONS_2;
    let transaction =
        transactional_id.map(|id| Arc::new(InTransaction { id: id.as_str().into(), is_version_2 }));
    let options = ProduceOptions { acks, timeout: write_timeout(timeout_ms), transaction };
    let mut batches = Vec::with_capacity(topic_data.iter().map(|topic| topic.partition_data.len()).sum());
    let topics: Vec<_> = topic_data
        .into_iter()
        .map(|TopicProduceData { name, topic_id, partition_data, .. }| {
            let topic = if is_denied {
                Err(ResponseError::TransactionalIdAuthorizationFailed.into())
            } else {
                find(&*session.node, rights, envelope.version, &name, topic_id)
                    .and_then(|topic| rejection.clone().map_or(Ok(topic), Err))
            };
            let write = topic.as_ref().map_or_default(|topic| noting.begin_write(topic.id));
            if let Ok(topic) = &topic {
                let bytes = partition_data.iter().filter_map(|it| it.records.as_ref()).map(Bytes::len).sum();
                session.stats.count_records(topic.id, RecordApi::Produce, bytes);
            }
            let check = |PartitionProduceData { index, records, .. }| {
                let size = records.as_deref().map_or_default(BatchSize::of);
                let batch = topic.clone().and_then(|topic| {
                    Ok(ProduceBatch {
                        topic,
                        partition: index,
                        records: check_records(envelope.version, records)?,
                    })
                });
                (index, size, batch.map(|batch| batches.push(batch)).err())
            };
            let partitions: Vec<_> = partition_data.into_iter().map(check).collect();
            (name, topic_id, topic.ok(), write, partitions)
        })
        .collect();
    let outcomes = session.node.produce(&session.conn, batches, options);

    let (node, listener) = (Arc::clone(&session.node), Arc::clone(&session.listener));
    let stats = Arc::clone(&session.stats);
    async move {
        let mut outcomes = outcomes.await.into_iter();
        let failing = |failure| ProduceOutcome { result: Err(failure), leader: None };
        let mut complete = |(index, size, rejection): (_, _, Option<Failure>)| {
            let outcome = rejection.map(failing).or_else(|| outcomes.next());
            let outcome = outcome.unwrap_or_else(|| failing(ResponseError::UnknownServerError.into()));
            PartitionOutcome { index, size, outcome }
        };
        let topics = topics.into_iter().map(|(name, topic_id, found, write, partitions)| {
            let partitions: Vec<_> = partitions.into_iter().map(&mut complete).collect();
            write.finish(partitions.iter().map(|it| &it.outcome));
            if let Some(topic) = &found {
                let accepted = partitions.iter().filter(|it| it.outcome.result.is_ok());
                stats.count_records(
                    topic.id,
                    RecordApi::Accepted,
                    accepted.map(|it| it.size.bytes as usize).sum(),
                );
            }
            TopicOutcome { name, topic_id, found, partitions }
        });
        let topics: Vec<_> = topics.collect();
        count_outcomes(&mut stats.activity(), &topics, arrived.elapsed());
        if acks == 0 {
            let failed =
                topics.iter().flat_map(|topic| &topic.partitions).any(|it| it.outcome.result.is_err());
            // No response can carry the error. A closed connection makes the client refresh its metadata.
            return if failed { Response::Close } else { Response::Nothing };
        }
        let mut response = respond(envelope.version, &node.cluster(&listener), topics);
        unknown_topics::confirm(&*node, &mut response).await;
        Response::encode(envelope, &response.with_throttle_time_ms(quota.throttle_time_ms()))
    }
    .boxed()
}

/// Returns the error that applies to the request as a whole, if there is one.
fn reject(acks: i16) -> Option<Failure> {
    let what = || format!("acks={acks} is invalid: use all (-1), 1 or 0");
    (!matches!(acks, -1..=1)).then(|| Failure::new(ResponseError::InvalidRequiredAcks, what()))
}

fn find<B: Backend>(
    node: &B,
    rights: &Rights,
    version: i16,
    name: &TopicName,
    topic_id: Uuid,
) -> Result<Arc<TopicInfo>, Failure> {
    let named = if version >= TOPIC_IDS { Named::Id(topic_id) } else { Named::Name(name) };
    let topic = usable_topic(node, named, |name| rights.may_topic(Operation::Write, name))?;
    if topic.internal {
        // Coordinators trust what they read from internal topics.
        let what = format!("{} is an internal topic: clients cannot produce to it", topic.name);
        return Err(Failure::new(ResponseError::InvalidTopicException, what));
    }
    Ok(topic)
}

/// Kafka's `ProduceRequest.validateRecords`, as far as it depends on the version.
fn check_records(version: i16, records: Option<Bytes>) -> Result<Bytes, Failure> {
    /// Position of the low byte of a batch's attributes (magic 2). Its lowest bits are the codec.
    const ATTRIBUTES_LOW: usize = 22;
    const CODEC: u8 = 0x07;
    const CODEC_ZSTD: u8 = 4;
    let records = records.filter(|records| !records.is_empty()).ok_or_else(|| {
        Failure::new(ResponseError::InvalidRecord, "a partition needs at least one record batch")
    })?;
    let is_old_format = matches!(records.get(MAGIC), Some(0 | 1));
    if is_old_format && version >= BATCHES_ONLY {
        let what = format!("Produce version {version} may only carry record batches of format 2");
        return Err(Failure::new(ResponseError::InvalidRecord, what));
    }
    let is_zstd = !is_old_format && records.get(ATTRIBUTES_LOW).is_some_and(|low| low & CODEC == CODEC_ZSTD);
    if version < ZSTD && is_zstd {
        return Err(Failure::new(
            ResponseError::UnsupportedCompressionType,
            format!("Produce version {version} may not carry zstd: it needs version {ZSTD}"),
        ));
    }
    Ok(records)
}

struct TopicOutcome {
    name: TopicName,
    topic_id: Uuid,
    found: Option<Arc<TopicInfo>>,
    partitions: Vec<PartitionOutcome>,
}

struct PartitionOutcome {
    index: i32,
    size: BatchSize,
    outcome: ProduceOutcome,
}

#[derive(Default)]
struct BatchSize {
    bytes: u32,
    /// As the header claims, which is verified once the batch is accepted. The old formats count as one.
    records: u32,
    /// The largest timestamp that the header claims; 0 in the old formats.
    timestamp: i64,
}

impl BatchSize {
    fn of(batch: &[u8]) -> Self {
        const RECORD_COUNT: usize = 57;
        const MAX_TIMESTAMP: usize = 35;
        let field = |at: usize| batch.get(at..).filter(|_| batch[MAGIC] == 2);
        Self {
            bytes: batch.len() as u32,
            records: field(RECORD_COUNT)
                .and_then(<[u8]>::first_chunk)
                .map_or(1, |it| u32::from_be_bytes(*it)),
            timestamp: field(MAX_TIMESTAMP)
                .and_then(<[u8]>::first_chunk)
                .map_or(0, |it| i64::from_be_bytes(*it)),
        }
    }
}

fn count_outcomes(activity: &mut Activity, topics: &[TopicOutcome], took: Duration) {
    let (mut longest, mut collector) = (None::<CommitWait>, ErrorCollector::new(ApiKey::Produce));
    for TopicOutcome { name, topic_id, found, partitions } in topics {
        let (id, name) = found.as_ref().map_or((*topic_id, name.as_str()), |it| (it.id, &*it.name));
        for PartitionOutcome { index, size, outcome } in partitions {
            match &outcome.result {
                Ok(appended) => {
                    activity.count_batch((id, *index), size.bytes.into(), size.records.into());
                    if appended.log_append_time < 0 {
                        activity.note_timestamp(id, size.timestamp);
                    }
                    if longest.is_none_or(|wait| wait.total() < appended.wait.total()) {
                        longest = Some(appended.wait);
                    }
                }
                Err(failure) => {
                    collector.failure(failure, name);
                    if failure.error == ResponseError::InvalidTimestamp {
                        activity.note_timestamp(id, size.timestamp);
                    }
                    if failure.error == ResponseError::MessageTooLarge {
                        activity.oversized_bytes = activity.oversized_bytes.max(size.bytes.into());
                    }
                }
            }
        }
    }
    if let Some(wait) = longest {
        activity.count_produce(took, wait);
    }
    activity.count_errors(&collector.errors);
}

fn respond(version: i16, cluster: &ClusterInfo, topics: Vec<TopicOutcome>) -> ProduceResponse {
    let mut leaders = Vec::new();
    let responses = topics
        .into_iter()
        .map(|TopicOutcome { name, topic_id, partitions, .. }| {
            let partitions = partitions.into_iter().map(|PartitionOutcome { index, outcome, .. }| {
                let hint = outcome.leader.filter(|_| version >= LEADER_HINTS && outcome.result.is_err());
                let mut partition = respond_partition(version, index, outcome);
                if let Some(hint) = hint {
                    leaders.push(hint.leader);
                    partition.current_leader = LeaderIdAndEpoch::default()
                        .with_leader_id(BrokerId(hint.leader))
                        .with_leader_epoch(hint.leader_epoch);
                }
                partition
            });
            let partition_responses = partitions.collect();
            TopicProduceResponse::default()
                .with_name(name)
                .with_topic_id(topic_id)
                .with_partition_responses(partition_responses)
        })
        .collect();
    leaders.sort_unstable();
    leaders.dedup();
    let endpoint = |id: &i32| {
        let broker = cluster.broker(*id)?;
        Some(
            NodeEndpoint::default()
                .with_node_id(BrokerId(broker.id))
                .with_host(text(&*broker.host))
                .with_port(i32::from(broker.port))
                .with_rack(broker.rack.as_deref().map(text)),
        )
    };
    ProduceResponse::default()
        .with_responses(responses)
        .with_node_endpoints(leaders.iter().filter_map(endpoint).collect())
}

fn respond_partition(version: i16, index: i32, outcome: ProduceOutcome) -> PartitionProduceResponse {
    /// Errors have a message from this version on (KIP-467).
    const ERROR_MESSAGES: i16 = 8;
    const STORAGE_ERRORS: i16 = 4;
    /// In this version, a write to a partition outside the transaction only aborts the transaction (KIP-890). In later
    /// versions, the write adds the partition.
    const ABORTABLE_ERRORS: i16 = 11;
    let partition = PartitionProduceResponse::default().with_index(index);
    match outcome.result {
        Ok(appended) => partition
            .with_base_offset(appended.base_offset)
            .with_log_append_time_ms(appended.log_append_time)
            .with_log_start_offset(appended.log_start_offset),
        Err(mut failure) => {
            let records =
                std::mem::take(&mut failure.records).into_iter().filter(|_| version >= ERROR_MESSAGES);
            let (code, message) = failed(failure);
            // The message is not repeated thousands of times.
            let mut once = message.clone();
            let records = records.map(|index| {
                BatchIndexAndErrorMessage::default()
                    .with_batch_index(index)
                    .with_batch_index_error_message(once.take())
            });
            // As in Kafka: older clients do not know that a storage error can be retried.
            let is_unknown = version < STORAGE_ERRORS && code == ResponseError::KafkaStorageError.code();
            let code = if is_unknown { ResponseError::NotLeaderOrFollower.code() } else { code };
            let can_abort = version == ABORTABLE_ERRORS && code == ResponseError::InvalidTxnState.code();
            let code = if can_abort { ResponseError::TransactionAbortable.code() } else { code };
            partition
                .with_error_code(code)
                .with_base_offset(-1)
                .with_log_append_time_ms(-1)
                .with_log_start_offset(-1)
                .with_record_errors(records.collect())
                .with_error_message(message.filter(|_| version >= ERROR_MESSAGES))
        }
    }
}
