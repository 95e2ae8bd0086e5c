//! Collects batches in front of Raft: everything that arrives for a partition while a round is under way becomes one entry of the
//! next round. A Raft round costs about the same whatever it carries, so fewer rounds mean more throughput.
//!
//! A partition has one round under way at a time. One task runs the rounds, and ends when nothing is queued. The
//! sequence numbers of idempotent producers are checked when the entry is made, against the applied state and the
//! earlier batches of the same entry. No other batches of this term can be uncommitted at that moment.
//!
//! The queues of all partitions together are bounded in bytes. In a healthy cluster they are nearly empty. They fill when a
//! quorum is lost, while producers time out and try again. Batches whose producer has given up are then dropped (the producer was
//! told that they may or may not be written), and new batches that still exceed the limit are refused.
//!
//! A leader that no longer hears a majority answers all producers with an error, also those whose batches are in the round under
//! way. The producers turn to the next leader, which recognises batches of idempotent producers that it already has. The round
//! may still be committed, by either leader, so no other round follows here until its outcome is known.
//!
//! Must never: answer before the entry is committed and applied, or reorder the batches of a producer.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::LivePartition;
use super::round::Round;
use chronik_log::{BatchSummary, NewMarker};
use chronik_raft::{Command, Group, ProposeError, Reply};
use chronik_wal::{Body, Room};

/// The size up to which an entry takes in batches. A single larger batch still makes an entry.
const ENTRY_BYTES: usize = 1024 * 1024;
/// The most bytes that may wait for a round, over all partitions of the node.
const MAX_QUEUED: usize = 512 * 1024 * 1024;
/// How often a congested WAL is checked for room.
const DISK_LOOK: Duration = Duration::from_millis(5);
/// How long a new leader may take to apply the first entry of its term, before waiting producers get an error.
const READY_WITHIN: Duration = Duration::from_secs(5);

/// A validated batch to append.
#[derive(Debug, Clone)]
pub struct NewBatch {
    /// The batch as the producer sent it.
    pub bytes: Bytes,
    /// The summary that the validation has made of the batch.
    pub summary: BatchSummary,
    /// If set, append the batch in this term or not at all.
    pub only_in_term: Option<u64>,
    /// Accept the batch from an unknown producer whatever its sequence number, because no earlier batch is on its way.
    pub insists: bool,
}

/// Where a batch was appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AppendedAt {
    /// Offset of its first record.
    pub base_offset: i64,
    /// The partition's log start offset.
    pub log_start_offset: i64,
}

/// Why a batch was not appended, as far as this node knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum AppendError {
    /// This node does not lead the partition (any more). The batch may have been committed by the next leader.
    #[error("this node does not lead the partition")]
    NotLeader,
    /// Too much waits for this node's disk or quorum. Nothing was appended.
    #[error("too many batches wait for a quorum: try again later")]
    Overloaded,
    /// This node's disk is full. Nothing was appended.
    #[error("this node's disk is full: nothing was appended")]
    NoRoom,
    /// This replica is damaged.
    #[error("this node's replica of the partition is damaged and serves nothing")]
    Unavailable,
    /// Batches of the producer are missing before this one.
    #[error("the producer's batches before this one are missing: expected sequence number {expected}")]
    OutOfOrderSequence {
        /// The sequence number that would be next.
        expected: i32,
    },
    /// A newer instance of the producer has taken over.
    #[error("a producer with the newer epoch {epoch} has taken over")]
    Fenced {
        /// The newer epoch.
        epoch: i16,
    },
    /// The batch would open a transaction for which no marker is promised. The coordinator knows whether there can be one.
    #[error("the partition is not a part of the producer's transaction now: nothing was appended")]
    NotRegistered,
    /// The batch is not transactional, and its producer is in a transaction.
    #[error(
        "the producer has an open transaction, and the batch is not a part of it: end the transaction first"
    )]
    InTransaction,
    /// The transaction of a marker has ended here already, on the disks of a quorum.
    #[error("the transaction has ended already")]
    Ended,
}

/// Gets the answer once what was queued is committed and applied, or has failed.
pub type Appending = oneshot::Receiver<Result<AppendedAt, AppendError>>;

pub(super) type Responder = oneshot::Sender<Result<AppendedAt, AppendError>>;

/// What waits to be appended.
pub(super) enum Item {
    /// A batch, and the serial of the transaction for which the partition was registered, if the coordinator was asked.
    Batch(NewBatch, Option<i64>),
    /// A marker, and the only term in which it may be appended, if there is one.
    Marker(NewMarker, Option<u64>),
}

impl Item {
    fn bytes(&self) -> usize {
        match self {
            Self::Batch(batch, _) => batch.bytes.len(),
            Self::Marker(..) => size_of::<Self>(),
        }
    }
}

struct Queued {
    item: Item,
    answer: Responder,
}

#[derive(Default)]
pub(super) struct Queue {
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    waiting: VecDeque<Queued>,
    running: bool,
}

impl LivePartition {
    /// Queues a batch. The receiver gets the answer once the batch is committed and applied, or has failed. Batches
    /// keep the order of the calls.
    pub fn append(self: &Arc<Self>, batch: NewBatch) -> Appending {
        self.append_registered(batch, None)
    }

    pub(super) fn enqueue(self: &Arc<Self>, item: Item) -> Appending {
        let (answer, receiver) = oneshot::channel();
        let size = item.bytes();
        let start = {
            let mut inner = self.queue.inner.lock();
            // Checked under the lock, so that every batch that is queued before the leader steps aside is answered by
            // `send_away_queued`.
            let leads =
                |group: &Arc<Group>| group.leads().is_some() && !self.unsettled.load(Ordering::Acquire);
            if self.group.load().as_ref().is_some_and(|group| !leads(group)) {
                reply(answer, Err(AppendError::NotLeader));
                return receiver;
            }
            if self.node.queued.load(Ordering::Relaxed) + size > MAX_QUEUED {
                self.let_go_of_abandoned(&mut inner);
                if self.node.queued.load(Ordering::Relaxed) + size > MAX_QUEUED {
                    reply(answer, Err(AppendError::Overloaded));
                    return receiver;
                }
            }
            self.node.queued.fetch_add(size, Ordering::Relaxed);
            inner.waiting.push_back(Queued { item, answer });
            !std::mem::replace(&mut inner.running, true)
        };
        if start {
            tokio::spawn(run(self.clone()));
        }
        receiver
    }

    fn let_go_of_abandoned(&self, inner: &mut Inner) {
        inner.waiting.retain(|queued| {
            let wanted = !queued.answer.is_closed();
            if !wanted {
                self.node.queued.fetch_sub(queued.item.bytes(), Ordering::Relaxed);
            }
            wanted
        });
    }

    /// Takes the next batches that fit into one entry. If there are none, the task has to end.
    fn take_queued(&self) -> Vec<Queued> {
        let mut inner = self.queue.inner.lock();
        let mut bytes = 0;
        let mut taken = Vec::new();
        while let Some(next) = inner.waiting.front() {
            let size = next.item.bytes();
            if !taken.is_empty() && bytes + size > ENTRY_BYTES {
                break;
            }
            bytes += size;
            taken.extend(inner.waiting.pop_front());
        }
        inner.running = !taken.is_empty();
        self.node.queued.fetch_sub(bytes, Ordering::Relaxed);
        taken
    }

    /// Answers all queued batches with [`AppendError::NotLeader`].
    fn send_away_queued(&self) {
        let waiting = std::mem::take(&mut self.queue.inner.lock().waiting);
        let bytes = waiting.iter().map(|queued| queued.item.bytes()).sum();
        self.node.queued.fetch_sub(bytes, Ordering::Relaxed);
        for queued in waiting {
            reply(queued.answer, Err(AppendError::NotLeader));
        }
    }

    /// Waits until this node leads the partition and is ready to serve. Returns the group and the term.
    pub(super) async fn ready(&self) -> Result<(Arc<Group>, u64), AppendError> {
        let group = self.group().ok_or(AppendError::NotLeader)?;
        let wait = async {
            loop {
                let applied = self.applied.notified();
                if self.broken().is_some() {
                    return Err(AppendError::Unavailable);
                }
                if let Some(term) = self.ready_term() {
                    return Ok((group.clone(), term));
                }
                let Some(term) = group.leads() else { return Err(AppendError::NotLeader) };
                tokio::select! { () = applied => {}, () = group.steps_aside(term) => {} }
            }
        };
        tokio::time::timeout(READY_WITHIN, wait).await.unwrap_or(Err(AppendError::NotLeader))
    }
}

/// Answers a producer. It may have stopped waiting, which is no error.
pub(super) fn reply(answer: Responder, result: Result<AppendedAt, AppendError>) {
    let _ = answer.send(result);
}

/// Waits until this node's WAL is no longer congested. Other replicas may have faster disks and commit without this
/// one. Their entries would then pile up here without a limit.
pub(super) async fn wait_for_disk(partition: &LivePartition) {
    while partition.group.load().as_ref().is_some_and(|group| group.log().is_congested()) {
        tokio::time::sleep(DISK_LOOK).await;
    }
}

async fn run(partition: Arc<LivePartition>) {
    loop {
        // Batches count against the limit until they are taken: behind a slow disk the queues fill, and producers get an error.
        wait_for_disk(&partition).await;
        let batches = partition.take_queued();
        if batches.is_empty() {
            return;
        }
        let ready = partition.ready().await;
        match ready.and_then(|(group, term)| match group.log().room() {
            Room::Full => Err(AppendError::NoRoom),
            Room::Ample | Room::Low => Ok((group, term)),
        }) {
            Ok((group, term)) => one_round(&partition, &group, term, batches).await,
            Err(e) => {
                for queued in batches {
                    reply(queued.answer, Err(e));
                }
            }
        }
    }
}

async fn one_round(partition: &Arc<LivePartition>, group: &Arc<Group>, term: u64, batches: Vec<Queued>) {
    let mut round = Round::default();
    for Queued { item, answer } in batches {
        round.admit(&partition.state.lock(), term, item, answer);
    }
    if round.chunks.is_empty() {
        return;
    }
    let body = if round.chunks.len() == 1 {
        Body::One(round.chunks.swap_remove(0))
    } else {
        Body::Many(round.chunks.into())
    };
    let proposed = Instant::now();
    let mut proposal = pin!(group.propose(term, Command { count: round.count, base: 0, body }));
    let result = tokio::select! {
        result = &mut proposal => result,
        () = group.steps_aside(term) => {
            // The producers of these records are told to find another leader, but the records may still be committed.
            // Even if this node leads again, it must not serve the partition before the outcome is known.
            partition.unsettled.store(true, Ordering::Release);
            for (_, answer) in round.answers {
                reply(answer, Err(AppendError::NotLeader));
            }
            partition.send_away_queued();
            drop(proposal.await);
            partition.unsettled.store(false, Ordering::Release);
            return;
        }
    };
    let result = match result {
        Ok(Reply::BaseOffset(base)) => {
            partition.node.commits.record(proposed.elapsed());
            partition.node.appended.fetch_add(round.bytes as u64, Ordering::Relaxed);
            partition.count_traffic(round.bytes);
            Ok(base as i64)
        }
        Ok(_) => Err(AppendError::Unavailable),
        // A group also stops when its replica has moved away. Then another node leads it.
        Err(ProposeError::Stopped { .. }) if partition.broken().is_some() => Err(AppendError::Unavailable),
        Err(ProposeError::NotLeader { .. } | ProposeError::Stopped { .. }) => Err(AppendError::NotLeader),
    };
    let log_start_offset = partition.bounds().0;
    for (into, answer) in round.answers {
        let at =
            result.and_then(|base| Ok(AppendedAt { base_offset: base + i64::from(into?), log_start_offset }));
        reply(answer, at);
    }
}
