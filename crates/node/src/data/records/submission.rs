//! Queues the batches of one request at the partitions that this node leads, so that they share a batching tick
//! and a flush.
//!
//! Batches that are quick to validate are handed over when the submission is finished. The others are
//! [prepared](super::preparing) by one task, and handed over together after that. Nothing is on any disk yet.
//!
//! Must never: let a batch pass an earlier one of its producer, or report one as appended before it is committed.

use std::collections::VecDeque;
use std::sync::Arc;

use futures::StreamExt;
use futures::future::{BoxFuture, OptionFuture};
use futures::stream::FuturesUnordered;
use kafka_protocol::error::ResponseError;
use tokio::sync::oneshot;
use tokio::time::Instant;
use uuid::Uuid;

use super::min_isr::MinIsr;
use super::preparing::{Content, Prepared, Preparing, Turn};
use super::produce::{Admitted, Offered, append_failure};
use super::waiting::Waiting;
use super::{Pipeline, Records};
use chronik_kafka::backend::{Appended, Failure};
use chronik_log::{Author, BatchHeader, Rules, prepare_if_cheap};
use chronik_partition::{AppendError, AppendedAt, Appending, Handover, LivePartition, NewBatch, Urgency};
use chronik_raft::GroupId;
use chronik_vitals::CommitWait;

/// The most prepared batches that are handed over at a time.
const MAX_HANDOVER: usize = 1024;

/// The batches of one request that are appended at this node.
pub(super) struct Submission<'a> {
    records: &'a Records,
    /// The connection that sent the request, if a client sent it to this node.
    conn: Option<&'a Arc<Pipeline>>,
    arrived: Instant,
    urgency: Urgency,
    /// The rules of the last batch's topic.
    rules: Option<(Uuid, Rules)>,
    handover: Handover,
    /// The batches that the task takes, each with its content at the same position in `contents`.
    deferred: Vec<Deferred>,
    contents: VecDeque<Content>,
}

/// A batch of a [`Submission`].
pub(super) struct Submitted {
    stage: Stage,
    /// The term and the replica that the batch arrived at.
    leader: Option<(u64, Arc<LivePartition>)>,
    /// See [`Rules::stamp`].
    stamp: Option<i64>,
    min_isr: Option<Box<MinIsr>>,
    waiting: Waiting,
}

enum Stage {
    /// In its partition's queue, or rejected.
    Queued(Result<Appending, Failure>),
    Deferred(oneshot::Receiver<Result<Appending, Failure>>),
}

/// Where and how a batch is queued.
struct Destination {
    partition: Arc<LivePartition>,
    /// See [`NewBatch`].
    insists: bool,
    urgency: Urgency,
}

/// A batch that waits for its preparation, for earlier batches, or for the coordinator of its transaction.
struct Deferred {
    destination: Destination,
    turn: Turn,
    registering: Option<BoxFuture<'static, Result<i64, ResponseError>>>,
    responder: oneshot::Sender<Result<Appending, Failure>>,
}

impl<'a> Submission<'a> {
    pub(super) fn new(records: &'a Records, conn: Option<&'a Arc<Pipeline>>) -> Self {
        let arrived = Instant::now();
        let is_pipelined = conn.is_some_and(|conn| conn.overlap.arrive(arrived));
        let urgency = if is_pipelined { Urgency::Pipelined } else { Urgency::Urgent };
        let (rules, handover, deferred, contents) = Default::default();
        Self { records, conn, arrived, urgency, rules, handover, deferred, contents }
    }

    /// Gives the batch its place, so batches are appended in the order of the calls.
    pub(super) fn add(&mut self, group: GroupId, offered: Offered) -> Submitted {
        let partition = self.records.context.partitions.get(group);
        let leader = partition.and_then(|led| Some((led.group()?.leads()?, led)));
        let (stage, stamp, min_isr) = match self.records.admit(group, offered.acks, &mut self.rules) {
            Ok(Admitted { partition, mut rules, min_isr }) => {
                if offered.has_letters && rules.author == Author::Client {
                    rules.author = Author::Broker;
                }
                let stamp = rules.stamp;
                (self.queue(partition, offered, rules), stamp, min_isr)
            }
            Err(rejected) => (Stage::Queued(Err(rejected)), None, None),
        };
        Submitted { stage, leader, stamp, min_isr, waiting: self.records.waiting.add(self.arrived) }
    }

    fn queue(&mut self, partition: Arc<LivePartition>, offered: Offered, rules: Rules) -> Stage {
        let (Offered { records, insists, writer, .. }, group) = (offered, partition.id());
        let Records { preparing, registrar, .. } = self.records;
        let source = (group, BatchHeader::parse(&records).map_or(-1, |header| header.producer_id));
        // The commit of a transaction waits for its batches.
        let urgency = if writer.is_some() { Urgency::Urgent } else { self.urgency };
        let newcomer = writer.filter(|writer| {
            registrar.is_in_doubt(group, writer.producer.id) || !partition.is_in_transaction(writer.producer)
        });
        let (destination, bytes) = (Destination { partition, insists, urgency }, records.len());
        let content = match prepare_if_cheap(&records, &rules) {
            Some(batch) if newcomer.is_none() && !preparing.is_busy(source) => {
                return Stage::Queued(destination.append(&mut self.handover, batch, None));
            }
            Some(batch) => Content::Prepared(batch),
            None => Content::Raw(records, rules),
        };
        let Some(turn) = preparing.queue(source, bytes) else {
            return Stage::Queued(Err(append_failure(AppendError::Overloaded)));
        };
        let registering = newcomer.map(|writer| Box::pin(registrar.register(writer, group)) as _);
        let (responder, queued) = oneshot::channel();
        self.deferred.push(Deferred { destination, turn, registering, responder });
        self.contents.push_back(content);
        Stage::Deferred(queued)
    }

    /// Starts the batches on their way. They continue even if their producer does not wait for a response.
    pub(super) fn finish(self) {
        drop(self.handover);
        if !self.deferred.is_empty() {
            let preparing = self.records.preparing.clone();
            tokio::spawn(append_deferred(preparing, self.conn.cloned(), self.deferred, self.contents));
        }
    }
}

async fn append_deferred(
    preparing: Arc<Preparing>,
    conn: Option<Arc<Pipeline>>,
    deferred: Vec<Deferred>,
    mut contents: VecDeque<Content>,
) {
    let mut deferred = deferred.into_iter();
    while !contents.is_empty() {
        let prepared = preparing.prepare(conn.as_deref(), &mut contents).await;
        let count = prepared.len().min(MAX_HANDOVER);
        let waiting = prepared.into_iter().zip(&mut deferred).map(|(batch, mut deferred)| async move {
            deferred.turn.wait().await;
            let registered = OptionFuture::from(deferred.registering.take()).await.transpose();
            (deferred, batch, registered)
        });
        let mut due = waiting.collect::<FuturesUnordered<_>>().ready_chunks(count);
        while let Some(batches) = due.next().await {
            let mut handover = Handover::default();
            for (Deferred { destination, turn, responder, .. }, batch, registered) in batches {
                let lost =
                    || Failure::new(ResponseError::UnknownServerError, "the batch could not be prepared");
                let queued = registered.map_err(not_registered).and_then(|registered| {
                    destination.append(&mut handover, batch.ok_or_else(lost)?, registered)
                });
                drop((turn, responder.send(queued)));
            }
            drop(handover);
            tokio::task::consume_budget().await;
        }
    }
}

impl Destination {
    fn append(
        self,
        handover: &mut Handover,
        batch: Prepared,
        registered: Option<i64>,
    ) -> Result<Appending, Failure> {
        let (bytes, summary) = batch.map_err(|e| {
            let error = ResponseError::try_from_code(e.kafka_code()).unwrap_or(ResponseError::CorruptMessage);
            Failure { records: e.records(), ..Failure::new(error, e.to_string()) }
        })?;
        let batch = NewBatch { bytes, summary, only_in_term: None, insists: self.insists };
        Ok(handover.append(self.partition, batch, registered, self.urgency))
    }
}

impl Submitted {
    /// Waits until the batch can be acknowledged or has failed.
    pub(super) async fn result(self) -> Result<Appended, Failure> {
        let committed = self.stage.committed().await;
        drop(self.waiting);
        if let Some(min_isr) = self.min_isr.filter(|_| committed.is_ok()) {
            Box::pin(min_isr.wait()).await?;
        }
        match committed {
            Ok(at) => Ok(Appended {
                base_offset: at.base_offset,
                log_append_time: self.stamp.map_or(-1, |now| at.original_timestamp.unwrap_or(now)),
                log_start_offset: at.log_start_offset,
                wait: CommitWait { flush: at.commit_time.flush, follower: at.commit_time.follower },
            }),
            // Boxed to keep the future of every batch small.
            Err(rejected) => Err(Box::pin(confirm_rejection(self.leader, rejected)).await),
        }
    }
}

impl Stage {
    async fn committed(self) -> Result<AppendedAt, Failure> {
        let appending = match self {
            Self::Queued(queued) => queued?,
            Self::Deferred(queued) => queued.await.map_err(|_| append_failure(AppendError::NotLeader))??,
        };
        appending.await.unwrap_or(Err(AppendError::NotLeader)).map_err(append_failure)
    }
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

fn not_registered(error: ResponseError) -> Failure {
    match error {
        // As in Kafka: every producer knows that it may send the batch again after this one.
        ResponseError::CoordinatorNotAvailable => Failure::new(
            ResponseError::NotEnoughReplicas,
            "the transaction coordinator is not available: nothing was appended",
        ),
        other => Failure::new(
            other,
            "the coordinator has no such transaction for this partition: nothing was appended",
        ),
    }
}
