//! Appends records for producers: here if this node leads the partition, else at the leader.
//!
//! Any node accepts produce requests for any partition. After a few requests to the wrong node, a connection gets an error that
//! names the leader, so that the client refreshes its metadata and stops paying for the extra hop.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, OptionFuture, join_all};
use kafka_protocol::error::ResponseError;
use tokio::time::Instant;
use uuid::Uuid;

use super::forwarding::{ForwardedBatch, ForwardedOutcome};
use super::min_isr::{MinIsr, exceeds_majority};
use super::submission::{Submission, Submitted};
use super::{Pipeline, Records};
use crate::base::errors::{call_failure, from_code};
use crate::data::group_config::dead_letter_topic::accepts_letters;
use crate::data::topics::internal::check_registry;
use crate::data::transaction_registrar::Writer;
use chronik_cluster::calls::PeerError;
use chronik_cluster::now_ms;
use chronik_kafka::backend::{
    Appended, Failure, InTransaction, LeaderHint, ProduceBatch, ProduceOptions, ProduceOutcome,
};
use chronik_log::{Author, BatchHeader, Codec, Compression, Limits, Rules, Sequenced};
use chronik_metadata::{Topic, incoming, max_message_bytes, min_insync_replicas};
use chronik_partition::{AppendError, LivePartition};
use chronik_raft::GroupId;
use chronik_util::clock::system_ms;
use chronik_vitals::CommitWait;

/// How long the rejection of a batch waits for the next leader. A transfer takes a few milliseconds.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_millis(250);

/// What a producer asks to append.
pub(super) struct Offered {
    pub(super) records: Bytes,
    pub(super) acks: i16,
    /// See [`chronik_partition::NewBatch`].
    pub(super) insists: bool,
    /// The producer, if the batch is transactional.
    pub(super) writer: Option<Writer>,
    /// Whether a broker has built the batch from dead letters.
    pub(super) has_letters: bool,
}

/// A batch of a client's request, on its way to the leader's log.
struct Routed {
    group: GroupId,
    sequenced: Option<Sequenced>,
    route: Route,
}

enum Route {
    Here(Submitted),
    /// It is forwarded, or its client is redirected.
    Elsewhere(BoxFuture<'static, ProduceOutcome>),
}

/// A batch that has passed the checks which do not depend on its content.
pub(super) struct Admitted {
    pub(super) partition: Arc<LivePartition>,
    pub(super) rules: Rules,
    /// Present if its acknowledgement waits for more than its commit.
    pub(super) min_isr: Option<Box<MinIsr>>,
}

/// The state of a batch in the response.
enum Slot {
    Pending(GroupId),
    Done(ProduceOutcome),
}

fn failed(error: ResponseError, message: impl Into<String>) -> Failure {
    Failure::new(error, message)
}

impl Records {
    /// See [`chronik_kafka::Backend::produce`].
    pub fn produce(
        self: &Arc<Self>,
        conn: &Arc<Pipeline>,
        batches: Vec<ProduceBatch>,
        options: ProduceOptions,
    ) -> BoxFuture<'static, Vec<ProduceOutcome>> {
        let mut submission = Submission::new(self, Some(conn));
        let start = |batch| match self.route(conn, &mut submission, batch, &options) {
            Ok(routed) => (Slot::Pending(routed.group), Some(routed)),
            Err(e) => (Slot::Done(ProduceOutcome { result: Err(e), leader: None }), None),
        };
        let (mut slots, routed): (Vec<_>, Vec<_>) = batches.into_iter().map(start).unzip();
        submission.finish();
        let (records, conn, timeout) = (self.clone(), conn.clone(), options.timeout);
        async move {
            let filling = slots.iter_mut().zip(routed).map(|(slot, routed)| {
                OptionFuture::from(routed.map(|routed| records.complete(&conn, routed, slot)))
            });
            drop(tokio::time::timeout(timeout, conn.overlap.track(join_all(filling))).await);
            let outcome = |slot| match slot {
                Slot::Done(outcome) => outcome,
                Slot::Pending(group) => {
                    conn.moves_on(group);
                    ProduceOutcome { result: Err(timed_out(timeout)), leader: None }
                }
            };
            slots.into_iter().map(outcome).collect()
        }
        .boxed()
    }

    fn route(
        &self,
        conn: &Pipeline,
        submission: &mut Submission<'_>,
        ProduceBatch { topic, partition, records }: ProduceBatch,
        options: &ProduceOptions,
    ) -> Result<Routed, Failure> {
        let group = self.context.group_of(&topic.id, partition).ok_or_else(|| {
            failed(
                ResponseError::UnknownTopicOrPartition,
                format!("{}-{partition} does not exist", topic.name),
            )
        })?;
        let header = BatchHeader::parse(&records).ok();
        let writer = writer_of(header, options.transaction.as_deref())?;
        let sequenced = header.and_then(|header| header.sequenced());
        let insists = sequenced.is_some_and(|batch| conn.arrives(group, &batch));
        let offered = Offered { records, acks: options.acks, insists, writer, has_letters: false };
        let route = if self.context.leads(group) {
            Route::Here(submission.add(group, offered))
        } else {
            Route::Elsewhere(self.forward_or_redirect(conn, group, offered, options.timeout))
        };
        Ok(Routed { group, sequenced, route })
    }

    /// Waits for the outcome of a batch, notes it for the connection, and puts it into `slot`.
    async fn complete(&self, conn: &Pipeline, routed: Routed, slot: &mut Slot) {
        let outcome = match routed.route {
            Route::Here(submitted) => ProduceOutcome { result: submitted.result().await, leader: None },
            Route::Elsewhere(outcome) => outcome.await,
        };
        let is_rejected =
            matches!(&outcome.result, Err(Failure { error: ResponseError::NotLeaderOrFollower, .. }));
        *slot = Slot::Done(match routed.sequenced.filter(|_| is_out_of_order(&outcome)) {
            Some(batch) if conn.reports_out_of_order(routed.group, batch) => outcome,
            Some(_) => self.send_again(routed.group),
            None => {
                conn.moves_on(routed.group);
                outcome
            }
        });
        if is_rejected && let Slot::Done(outcome) = slot {
            outcome.leader = self.next_leader(routed.group).await;
        }
    }

    /// The leader for a rejected batch. While this node transfers the leadership, that is its successor. A client that gets no
    /// other leader must request metadata, which franz-go does only every five seconds.
    async fn next_leader(&self, group: GroupId) -> Option<LeaderHint> {
        let me = self.context.id();
        if self.context.liveness.advertised_leadership(group).is_some_and(|led| led.leader == me) {
            self.context
                .wait_for_leadership(group, Instant::now() + SUCCESSOR_TIMEOUT, |led| led.leader != me)
                .await;
        }
        self.hint(group)
    }

    fn forward_or_redirect(
        &self,
        conn: &Pipeline,
        group: GroupId,
        offered: Offered,
        timeout: Duration,
    ) -> BoxFuture<'static, ProduceOutcome> {
        let outcome = |result, leader| ProduceOutcome { result, leader };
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
        let mut submission = Submission::new(self, None);
        let submitted = submission.add(group, offered);
        submission.finish();
        async move {
            tokio::time::timeout(timeout, submitted.result())
                .await
                .unwrap_or_else(|_| Err(timed_out(timeout)))
        }
        .boxed()
    }

    /// Appends records that the brokers write to one of their own topics, here or at its leader.
    pub async fn append_own(
        &self,
        group: GroupId,
        records: Bytes,
        timeout: Duration,
    ) -> Result<Appended, Failure> {
        let offered = Offered { records, acks: 1, insists: false, writer: None, has_letters: false };
        self.append_at_leader(group, offered, timeout).await
    }

    /// Appends a batch from the admin API, or one of dead letters, here or at its leader. Its producer has no earlier
    /// batch in flight, so a partition that has forgotten the producer accepts any sequence number.
    pub(crate) async fn append_for_operator(
        &self,
        group: GroupId,
        records: Bytes,
        has_letters: bool,
        timeout: Duration,
    ) -> Result<Appended, Failure> {
        let offered = Offered { records, acks: -1, insists: true, writer: None, has_letters };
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

    /// Makes all checks that can reject a batch whatever is in it. `last_rules` holds its topic's rules for
    /// the next batch of the request.
    pub(super) fn admit(
        &self,
        group: GroupId,
        acks: i16,
        last_rules: &mut Option<(Uuid, Rules)>,
    ) -> Result<Admitted, Failure> {
        let image = self.context.metadata.image();
        let found = image.partition_of_group(group).and_then(|p| image.topic_by_id(&p.topic));
        let topic =
            found.ok_or_else(|| failed(ResponseError::UnknownTopicOrPartition, "the topic was deleted"))?;
        check_registry(&image, &topic.name, "written by clients")
            .map_err(|error| failed(ResponseError::InvalidTopicException, error.to_string()))?;
        if !topic.internal && self.context.is_fenced() {
            let what = "this cluster is fenced, because its standby was promoted: write to that cluster";
            return Err(failed(ResponseError::PolicyViolation, what));
        }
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
        let mut min_isr = None;
        if acks == -1 {
            let assigned = assigned.ok_or_else(|| append_failure(AppendError::NotLeader))?;
            let wanted = min_insync_replicas(topic, assigned, &self.context.topic_defaults());
            let isr = self.context.liveness.isr_size(group);
            if (isr as i32) < wanted {
                return Err(failed(
                    ResponseError::NotEnoughReplicas,
                    format!(
                        "{isr} replicas are in sync, min.insync.replicas is {wanted}: nothing was appended"
                    ),
                ));
            }
            let replicas = wanted.unsigned_abs() as usize;
            min_isr = exceeds_majority(replicas, assigned).then(|| {
                Box::new(MinIsr {
                    replicas,
                    partition: partition.clone(),
                    liveness: self.context.liveness.clone(),
                })
            });
        }
        last_rules.take_if(|(id, _)| *id != topic.id);
        let rules = last_rules.get_or_insert_with(|| (topic.id, self.rules(topic))).1.clone();
        Ok(Admitted { partition, rules, min_isr })
    }

    /// What the topic asks of a batch that arrives now.
    pub(crate) fn rules(&self, topic: &Topic) -> Rules {
        let defaults = self.context.topic_defaults();
        let (incoming, now_ms) = (incoming(topic, &defaults), now_ms());
        let author = if accepts_letters(topic) { Author::Client } else { Author::Unknown };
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
        Rules { limits, compression, stamp: incoming.stamps.then_some(now_ms), now_ms, author }
    }

    fn forward(
        &self,
        leader: i32,
        group: GroupId,
        offered: Offered,
        timeout: Duration,
    ) -> impl Future<Output = Result<Appended, Failure>> + Send + 'static {
        let Offered { records, acks, insists, writer, has_letters } = offered;
        let timeout_ms = timeout.as_millis() as u64;
        *self.forwarded_bytes.lock().entry((group, leader)).or_default() += records.len() as u64;
        let batch = ForwardedBatch { group, acks, timeout_ms, insists, writer, has_letters, records };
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
    pub fn append_forwarded(
        self: Arc<Self>,
        batch: ForwardedBatch,
    ) -> BoxFuture<'static, Result<ForwardedOutcome, PeerError>> {
        let ForwardedBatch { group, acks, timeout_ms, insists, writer, has_letters, records } = batch;
        let result = if self.context.leads(group) {
            let offered = Offered { records, acks, insists, writer, has_letters };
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

fn timed_out(timeout: Duration) -> Failure {
    let what = format!(
        "not on the disks of enough replicas within {} ms; it may still be committed",
        timeout.as_millis()
    );
    failed(ResponseError::RequestTimedOut, what)
}

fn is_out_of_order(outcome: &ProduceOutcome) -> bool {
    matches!(&outcome.result, Err(Failure { error: ResponseError::OutOfOrderSequenceNumber, .. }))
}

pub(super) fn append_failure(e: AppendError) -> Failure {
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
