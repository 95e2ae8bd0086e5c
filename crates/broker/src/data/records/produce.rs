//! Appends records for producers: here if this node leads the partition, else at the leader.
//!
//! Any node accepts produce requests for any partition. After a few requests to the wrong node, a connection gets an error that
//! names the leader, so that the client refreshes its metadata and stops paying for the extra hop.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, Either, OptionFuture};
use kafka_protocol::error::ResponseError;

use super::forwarding::{ForwardedBatch, ForwardedOutcome};
use super::preparing::Prepared;
use super::{Pipeline, Records};
use crate::base::errors::{call_failure, from_code};
use crate::data::transaction_registrar::Writer;
use chronik_cluster::now_ms;
use chronik_common::clock::system_ms;
use chronik_kafka::backend::{Appended, Failure, InTransaction, ProduceOptions, ProduceOutcome, TopicInfo};
use chronik_log::{BatchHeader, Codec, Compression, Limits, Rules, prepare_if_cheap};
use chronik_metadata::{Topic, incoming, max_message_bytes, min_insync_replicas};
use chronik_partition::{AppendError, AppendedAt, Appending, LivePartition, NewBatch};
use chronik_raft::GroupId;
use chronik_vitals::CommitWait;

/// What a producer asks to append.
struct Offered {
    records: Bytes,
    acks: i16,
    /// See [`NewBatch`].
    insists: bool,
    /// The producer, if the batch is transactional.
    writer: Option<Writer>,
    /// The connection that sent the batch, if a client sent it to this node.
    conn: Option<Arc<Pipeline>>,
}

/// A batch that is to be appended here.
struct Arrival {
    partition: Arc<LivePartition>,
    records: Bytes,
    /// What its topic asks for.
    rules: Rules,
    /// See [`NewBatch`].
    insists: bool,
    /// The producer, if the batch is transactional.
    writer: Option<Writer>,
    /// The connection that sent the batch, if a client sent it to this node.
    conn: Option<Arc<Pipeline>>,
}

/// Queues a batch at its partition.
fn append(
    partition: &Arc<LivePartition>,
    batch: Prepared,
    insists: bool,
    registered: Option<i64>,
    is_pipelined: bool,
) -> Result<Appending, Failure> {
    let (bytes, summary) = batch.map_err(|e| {
        let error = ResponseError::try_from_code(e.kafka_code()).unwrap_or(ResponseError::CorruptMessage);
        Failure { records: e.records(), ..failed(error, e.to_string()) }
    })?;
    let batch = NewBatch { bytes, summary, only_in_term: None, insists };
    Ok(if is_pipelined {
        partition.append_pipelined(batch)
    } else {
        partition.append_registered(batch, registered)
    })
}

/// Waits until a queued batch is committed.
async fn wait_for_commit(queued: Result<Appending, Failure>) -> Result<AppendedAt, Failure> {
    queued?.await.unwrap_or(Err(AppendError::NotLeader)).map_err(append_failure)
}

/// Confirms a rejection that the producer does not retry, and that a later leader might not repeat. `leader` is
/// the term and the replica that the batch arrived at.
async fn confirm_rejection(leader: Option<(u64, Arc<LivePartition>)>, rejection: Failure) -> Failure {
    let depends_on_state = matches!(
        rejection.error,
        ResponseError::OutOfOrderSequenceNumber
            | ResponseError::InvalidProducerEpoch
            | ResponseError::InvalidTxnState
            | ResponseError::PolicyViolation
    );
    match leader {
        _ if !depends_on_state => rejection,
        Some((term, partition)) if partition.confirm_leadership().await == Some(term) => rejection,
        _ => append_failure(AppendError::NotLeader),
    }
}

fn failed(error: ResponseError, message: impl Into<String>) -> Failure {
    Failure::new(error, message)
}

impl Records {
    /// See [`chronik_kafka::Backend::produce`].
    pub(crate) fn produce(
        self: &Arc<Self>,
        conn: &Arc<Pipeline>,
        topic: &Arc<TopicInfo>,
        partition: i32,
        records: Bytes,
        ProduceOptions { acks, timeout, transaction }: ProduceOptions,
    ) -> BoxFuture<'static, ProduceOutcome> {
        let Some(group) = self.context.group_of(&topic.id, partition) else {
            let error = ResponseError::UnknownTopicOrPartition;
            let e = failed(error, format!("{}-{partition} does not exist", topic.name));
            return std::future::ready(ProduceOutcome { result: Err(e), leader: None }).boxed();
        };
        let header = BatchHeader::parse(&records).ok();
        let writer = match writer_of(header, transaction.as_deref()) {
            Ok(writer) => writer,
            Err(e) => return std::future::ready(ProduceOutcome { result: Err(e), leader: None }).boxed(),
        };
        let sequenced = header.and_then(|header| header.sequenced());
        let insists = sequenced.is_some_and(|batch| conn.arrives(group, &batch));
        let offered = Offered { records, acks, insists, writer, conn: Some(conn.clone()) };
        let outcome = self.append_anywhere(conn, group, offered, timeout);
        let (records, conn) = (self.clone(), conn.clone());
        async move {
            let outcome = conn.overlap.track(outcome).await;
            match sequenced.filter(|_| is_out_of_order(&outcome)) {
                Some(batch) if conn.reports_out_of_order(group, batch) => outcome,
                Some(_) => records.send_again(group),
                None => {
                    conn.moves_on(group);
                    outcome
                }
            }
        }
        .boxed()
    }

    fn append_anywhere(
        &self,
        conn: &Pipeline,
        group: GroupId,
        offered: Offered,
        timeout: Duration,
    ) -> BoxFuture<'static, ProduceOutcome> {
        let outcome = |result, leader| ProduceOutcome { result, leader };
        if self.context.leads(group) {
            return self.append_here(group, offered, timeout).map(move |r| outcome(r, None)).boxed();
        }
        let hint = self.hint(group);
        match &hint {
            Some(leader) if self.reaches(leader.leader) && conn.may_forward(group) => {
                let leader = leader.leader;
                let forwarded = self.forward(leader, group, offered, timeout);
                forwarded.map(move |r| outcome(r, None)).boxed()
            }
            _ => {
                let e = failed(
                    ResponseError::NotLeaderOrFollower,
                    format!("node {} does not lead this partition", self.context.id()),
                );
                std::future::ready(outcome(Err(e), hint)).boxed()
            }
        }
    }

    /// The answer to a batch that may be out of sequence through no fault of its producer, which sends it
    /// again: see [`super::pipeline`].
    fn send_again(&self, group: GroupId) -> ProduceOutcome {
        let e = failed(
            ResponseError::NotLeaderOrFollower,
            "earlier batches have not reached the leader: resend them in order",
        );
        ProduceOutcome { result: Err(e), leader: self.hint(group) }
    }

    /// Whether a request can be passed on to that node.
    pub(super) fn reaches(&self, node: i32) -> bool {
        node != self.context.id() && self.context.liveness.is_reachable(node)
    }

    /// Appends at this node. The batch has its place when this function returns, so batches are appended in the order of the
    /// calls.
    fn append_here(
        &self,
        group: GroupId,
        offered: Offered,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Appended, Failure>> {
        let leader = self.context.partitions.get(group).and_then(|led| Some((led.group()?.leads()?, led)));
        let arrival = match self.admit(group, offered) {
            Ok(arrival) => arrival,
            Err(rejected) => return confirm_rejection(leader, rejected).map(Err).boxed(),
        };
        let stamp = arrival.rules.stamp;
        let appended = self.append_prepared(group, arrival);
        let waiting = self.waiting.add(tokio::time::Instant::now());
        async move {
            let appended = tokio::time::timeout(timeout, appended).await;
            drop(waiting);
            match appended {
                Ok(Err(rejected)) => Err(confirm_rejection(leader, rejected).await),
                Ok(Ok(at)) => Ok(Appended {
                    base_offset: at.base_offset,
                    log_append_time: stamp.map_or(-1, |now| at.original_timestamp.unwrap_or(now)),
                    log_start_offset: at.log_start_offset,
                    wait: CommitWait { flush: at.commit_time.flush, follower: at.commit_time.follower },
                }),
                Err(_) => Err(failed(
                    ResponseError::RequestTimedOut,
                    format!(
                        "not on the disks of a quorum within {} ms; it may still be committed",
                        timeout.as_millis()
                    ),
                )),
            }
        }
        .boxed()
    }

    /// Makes of the batch what its topic asks for, and appends it.
    fn append_prepared(
        &self,
        group: GroupId,
        arrival: Arrival,
    ) -> impl Future<Output = Result<AppendedAt, Failure>> + Send + 'static {
        let Arrival { partition, records, rules, insists, writer, conn } = arrival;
        let source = (group, BatchHeader::parse(&records).map_or(-1, |header| header.producer_id));
        // The commit of a transaction waits for its batches.
        let is_pipelined = writer.is_none()
            && conn.as_ref().is_some_and(|conn| conn.overlap.arrive(tokio::time::Instant::now()));
        let newcomer = writer.filter(|writer| {
            self.registrar.is_in_doubt(group, writer.producer.id)
                || !partition.is_in_transaction(writer.producer)
        });
        let ready = match prepare_if_cheap(&records, &rules) {
            Some(batch) if newcomer.is_none() && !self.preparing.is_busy(source) => {
                return Either::Left(wait_for_commit(append(&partition, batch, insists, None, is_pipelined)));
            }
            ready => ready,
        };
        let Some(mut turn) = self.preparing.queue(source, records.len()) else {
            return Either::Left(wait_for_commit(Err(append_failure(AppendError::Overloaded))));
        };
        let registering = newcomer.map(|writer| self.registrar.register(writer, group));
        // A task of its own: the batch has its place in the partition, also if the producer does not wait for an answer.
        let queued = tokio::spawn(async move {
            let prepared = match ready {
                None => turn.prepare(conn.as_deref(), records, rules).await,
                ready => ready,
            };
            turn.wait().await;
            let registered = OptionFuture::from(registering).await.transpose().map_err(not_registered)?;
            let lost = || failed(ResponseError::UnknownServerError, "the batch could not be prepared");
            prepared
                .ok_or_else(lost)
                .and_then(|batch| append(&partition, batch, insists, registered, is_pipelined))
        });
        Either::Right(queued.then(|queued| {
            wait_for_commit(queued.unwrap_or_else(|_| Err(append_failure(AppendError::NotLeader))))
        }))
    }

    /// Appends records that the brokers write to one of their own topics, here or at its leader.
    pub(crate) async fn append_own(
        &self,
        group: GroupId,
        records: Bytes,
        timeout: Duration,
    ) -> Result<Appended, Failure> {
        let offered = Offered { records, acks: 1, insists: false, writer: None, conn: None };
        self.append_at_leader(group, offered, timeout).await
    }

    /// Appends a batch from the admin API, here or at its leader. Its producer has no earlier batch in flight, so
    /// a partition that has forgotten the producer accepts any sequence number.
    pub(crate) async fn append_for_operator(
        &self,
        group: GroupId,
        records: Bytes,
        timeout: Duration,
    ) -> Result<Appended, Failure> {
        let offered = Offered { records, acks: -1, insists: true, writer: None, conn: None };
        self.append_at_leader(group, offered, timeout).await
    }

    async fn append_at_leader(
        &self,
        group: GroupId,
        offered: Offered,
        timeout: Duration,
    ) -> Result<Appended, Failure> {
        if self.context.leads(group) {
            return self.append_here(group, offered, timeout).await;
        }
        match self.context.leadership(group).filter(|led| self.reaches(led.leader)) {
            Some(led) => self.forward(led.leader, group, offered, timeout).await,
            None => Err(append_failure(AppendError::NotLeader)),
        }
    }

    /// Makes all checks that can reject a batch whatever is in it, and finds out what its topic asks for.
    fn admit(&self, group: GroupId, offered: Offered) -> Result<Arrival, Failure> {
        let Offered { records, acks, insists, writer, conn } = offered;
        let image = self.context.metadata.image();
        let found = image.partition_of_group(group).and_then(|p| image.topic_by_id(&p.topic));
        let topic =
            found.ok_or_else(|| failed(ResponseError::UnknownTopicOrPartition, "the topic was deleted"))?;
        if let Some(linked) = image.linked(&topic.id) {
            return Err(if linked.unsealed.is_some() {
                failed(
                    ResponseError::KafkaStorageError,
                    "the topic is being promoted, and accepts records afterwards",
                )
            } else {
                failed(
                    ResponseError::PolicyViolation,
                    "the topic is a linked copy: it accepts records once it is promoted",
                )
            });
        }
        let assigned = image.partition(group).map(|(_, _, partition)| partition);
        let restoring = assigned.and_then(|partition| partition.restoring.as_ref());
        if let Some(followed) = image.following().filter(|_| restoring.is_some_and(|from| from.follows)) {
            let what =
                format!("this cluster is the standby of {followed}: it accepts records once it is promoted");
            return Err(failed(ResponseError::PolicyViolation, what));
        }
        if restoring.is_some() {
            let what = "the partition is being restored from the archive, and accepts records afterwards";
            return Err(failed(ResponseError::KafkaStorageError, what));
        }
        let partition =
            self.context.partitions.get(group).ok_or_else(|| append_failure(AppendError::NotLeader))?;
        self.check_disk_space(group)?;
        if acks == -1 {
            let assigned = assigned.ok_or_else(|| append_failure(AppendError::NotLeader))?;
            let wanted = min_insync_replicas(topic, assigned, &self.context.topic_defaults());
            let isr = self.context.leadership(group).map_or(0, |l| l.isr.len());
            if (isr as i32) < wanted {
                return Err(failed(
                    ResponseError::NotEnoughReplicas,
                    format!(
                        "{isr} replicas are in sync, min.insync.replicas is {wanted}: nothing was appended"
                    ),
                ));
            }
        }
        Ok(Arrival { partition, records, rules: self.rules(topic), insists, writer, conn })
    }

    /// What the topic asks of a batch that arrives now.
    fn rules(&self, topic: &Topic) -> Rules {
        let defaults = self.context.topic_defaults();
        let (incoming, now_ms) = (incoming(topic, &defaults), now_ms());
        let compression = incoming.compression.and_then(|(name, level)| {
            let codec = Codec::from_name(&name)?;
            Some(Compression { codec, level })
        });
        let allowed_at =
            |ms: i64| ms.saturating_sub(incoming.max_behind_ms)..=ms.saturating_add(incoming.max_ahead_ms);
        let timestamps = if incoming.stamps { i64::MIN..=i64::MAX } else { allowed_at(now_ms) };
        let limits = Limits {
            max_message_bytes: usize::try_from(max_message_bytes(topic, &defaults)).unwrap_or(0),
            timestamps,
            // After a suspend, the agreed time lags until the clocks are read again.
            local_timestamps: Some(system_ms()).filter(|ms| *ms != now_ms).map(allowed_at),
            require_keys: incoming.requires_keys,
            max_record_bytes: incoming.max_record_bytes,
            ..Limits::default()
        };
        Rules { limits, compression, stamp: incoming.stamps.then_some(now_ms), now_ms }
    }

    fn forward(
        &self,
        leader: i32,
        group: GroupId,
        offered: Offered,
        timeout: Duration,
    ) -> impl Future<Output = Result<Appended, Failure>> + Send + 'static {
        let Offered { records, acks, insists, writer, .. } = offered;
        let timeout_ms = timeout.as_millis() as u64;
        *self.forwarded_bytes.lock().entry((group, leader)).or_default() += records.len() as u64;
        let batch = ForwardedBatch { group, acks, timeout_ms, insists, writer, records };
        let response = self.context.caller.call_node(leader, batch, timeout + Duration::from_secs(1));
        async move {
            match response.await.map_err(call_failure)? {
                ForwardedOutcome::Appended { base_offset, log_start_offset, log_append_time } => {
                    Ok(Appended {
                        base_offset,
                        log_append_time,
                        log_start_offset,
                        wait: CommitWait::default(),
                    })
                }
                ForwardedOutcome::Failed { code, message, records } => {
                    Err(Failure { error: from_code(code), message, records })
                }
            }
        }
    }

    /// Appends a batch that another node has passed on. The batch is in the queue when this function returns.
    pub(crate) fn append_forwarded(
        self: Arc<Self>,
        batch: ForwardedBatch,
    ) -> BoxFuture<'static, Result<ForwardedOutcome, String>> {
        let ForwardedBatch { group, acks, timeout_ms, insists, writer, records } = batch;
        let result = if self.context.leads(group) {
            let offered = Offered { records, acks, insists, writer, conn: None };
            self.append_here(group, offered, Duration::from_millis(timeout_ms))
        } else {
            std::future::ready(Err(append_failure(AppendError::NotLeader))).boxed()
        };
        async move {
            Ok(match result.await {
                Ok(Appended { base_offset, log_append_time, log_start_offset, .. }) => {
                    ForwardedOutcome::Appended { base_offset, log_start_offset, log_append_time }
                }
                Err(Failure { error, message, records }) => {
                    ForwardedOutcome::Failed { code: error.code(), message, records }
                }
            })
        }
        .boxed()
    }
}

/// The batch's producer, if it is transactional.
fn writer_of(
    header: Option<BatchHeader>,
    transaction: Option<&InTransaction>,
) -> Result<Option<Writer>, Failure> {
    let Some(header) = header.filter(BatchHeader::is_transactional) else { return Ok(None) };
    match transaction.filter(|transaction| i16::try_from(transaction.id.len()).is_ok()) {
        Some(transaction) => Ok(Some(Writer::new(transaction, header.producer()))),
        // Kafka's code for it.
        None => Err(failed(
            ResponseError::TransactionalIdAuthorizationFailed,
            "a transactional batch needs a request with a valid transactional id",
        )),
    }
}

fn not_registered(error: ResponseError) -> Failure {
    match error {
        // As in Kafka: every producer knows that it may send the batch again after this one.
        ResponseError::CoordinatorNotAvailable => failed(
            ResponseError::NotEnoughReplicas,
            "the transaction coordinator is not available: nothing was appended",
        ),
        other => {
            failed(other, "the coordinator has no such transaction for this partition: nothing was appended")
        }
    }
}

fn is_out_of_order(outcome: &ProduceOutcome) -> bool {
    matches!(&outcome.result, Err(Failure { error: ResponseError::OutOfOrderSequenceNumber, .. }))
}

fn append_failure(e: AppendError) -> Failure {
    let error = match e {
        AppendError::NotLeader => ResponseError::NotLeaderOrFollower,
        AppendError::Overloaded | AppendError::TooManyProducers => ResponseError::RequestTimedOut,
        // After this error clients look for another leader, and send the batch again.
        AppendError::Unavailable | AppendError::DiskFull => ResponseError::KafkaStorageError,
        AppendError::OutOfOrderSequence { .. } => ResponseError::OutOfOrderSequenceNumber,
        AppendError::NotRegistered => ResponseError::NotEnoughReplicas,
        AppendError::InTransaction | AppendError::Ended => ResponseError::InvalidTxnState,
        AppendError::Fenced { .. } => ResponseError::InvalidProducerEpoch,
    };
    failed(error, e.to_string())
}
