//! One partition of `__transaction_state` in one leader term: its ledger, the requests that wait for it, and
//! the task that stores its changes, sends its markers and aborts transactions that time out.
//!
//! Must never: respond to a request, or send a marker, before the change behind it is on the disks of a
//! quorum.

use std::convert::Infallible;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chronik_log::epochs::leader_epoch;
use chronik_util::{expiry_ms, now_ms};
use futures::FutureExt;
use futures::future::join_all;
use kafka_protocol::ResponseError;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::Cluster;
use super::ledger::{LEADERSHIP_PROBE_ID, Ledger, Ticket};
use super::transaction::Rejection;
use crate::memory_budget::MemoryBudget;
use crate::records::RecordError;
use crate::shard::coordinator_error;
use crate::{Logged, StateLog};

/// How often open transactions are looked at.
const TICK: Duration = Duration::from_secs(1);
/// The longest interval between checks for expired ids.
const EXPIRY_CHECK: Duration = Duration::from_hours(1);
/// The first check of a leader comes sooner, so that ids also expire while leaders change often.
const FIRST_EXPIRY_CHECK: Duration = Duration::from_mins(5);

/// The coordinator of one partition.
pub struct Shard<C> {
    pub(super) term: u64,
    cluster: Arc<C>,
    id_expiration: Duration,
    /// The ledger, or why there is none yet or any more.
    ledger: Mutex<Result<Ledger, ResponseError>>,
    /// Wakes the task when there is something to store.
    changed: Notify,
    /// Wakes all who wait for the ledger.
    progressed: Notify,
    has_ended: AtomicBool,
}

impl<C: Cluster> Shard<C> {
    /// Starts the coordinator of a partition that this node leads in `term`.
    pub fn start(
        log: Arc<impl StateLog>,
        cluster: Arc<C>,
        budget: Arc<MemoryBudget>,
        id_expiration: Duration,
        partition: u32,
        term: u64,
    ) -> Arc<Self> {
        let ledger = Mutex::new(Err(ResponseError::CoordinatorLoadInProgress));
        let (changed, progressed, has_ended) = Default::default();
        let shard = Arc::new(Self { term, cluster, id_expiration, ledger, changed, progressed, has_ended });
        let running = shard.clone();
        tokio::spawn(async move {
            // After a panic, the next shard loads the state from the log again.
            let ended = AssertUnwindSafe(running.run(&*log, budget, partition)).catch_unwind().await;
            let Err(error) = ended.unwrap_or(Err(ResponseError::CoordinatorNotAvailable));
            tracing::debug!(partition, term, %error, "no longer coordinator of these transactions");
            running.close();
            if error != ResponseError::NotCoordinator {
                // On a full disk, the log would be read again for every request.
                sleep(TICK).await;
            }
            running.has_ended.store(true, Ordering::Release);
        });
        shard
    }

    /// Fails all waiting requests, and ends the task.
    pub fn close(&self) {
        *self.ledger.lock() = Err(ResponseError::NotCoordinator);
        self.changed.notify_one();
        self.progressed.notify_waiters();
    }

    /// Whether the task has ended, and with it its last append.
    pub fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire)
    }

    /// Polls the ledger after each change, until the closure returns a result.
    pub async fn until<T>(
        &self,
        mut access: impl FnMut(&mut Ledger) -> Option<T>,
    ) -> Result<T, ResponseError> {
        loop {
            let progressed = self.progressed.notified();
            match self.with(&mut access) {
                Ok(Some(value)) => return Ok(value),
                Ok(None) | Err(ResponseError::CoordinatorLoadInProgress) => {}
                Err(error) => return Err(error),
            }
            progressed.await;
        }
    }

    fn with<T>(&self, access: impl FnOnce(&mut Ledger) -> T) -> Result<T, ResponseError> {
        self.ledger.lock().as_mut().map(access).map_err(|error| *error)
    }

    /// Waits until a change is stored.
    pub async fn stored(&self, ticket: Ticket) -> Result<(), ResponseError> {
        self.changed.notify_one();
        self.until(|ledger| ledger.has_stored(ticket).then_some(())).await
    }

    /// Changes an id, and returns once that is stored. `change` gets an unused producer id after it has
    /// requested one.
    ///
    /// Something is stored even if nothing changes. A coordinator that was deposed without knowing it would otherwise tell a producer that
    /// it is fenced, or that its transaction is committed, because of an earlier one.
    pub async fn change<T>(
        &self,
        id: &str,
        change: impl Fn(&mut Ledger, Option<i64>) -> Result<T, Rejection>,
    ) -> Result<T, ResponseError> {
        let mut unused = None;
        loop {
            let attempt = |ledger: &mut Ledger| match change(ledger, unused) {
                Err(Rejection::Ending) => None,
                Err(Rejection::NeedsProducerId) => Some(None),
                Err(Rejection::Error(error)) => {
                    Some(Some((Err(error), ledger.note_change(LEADERSHIP_PROBE_ID, now_ms()))))
                }
                Ok(value) => {
                    if let Some(ending) = ledger.get_mut(id).and_then(|it| it.ending.as_mut()) {
                        ending.identify_topics(|name| self.cluster.topic_id(name));
                    }
                    Some(Some((Ok(value), ledger.note_change(id, now_ms()))))
                }
            };
            if let Some((value, ticket)) = self.until(attempt).await? {
                self.stored(ticket).await?;
                return value;
            }
            unused = Some(self.cluster.unused_producer_id().await?);
        }
    }

    /// Waits until all markers are written of the id's transactions whose serial is below this one.
    pub async fn ended(&self, id: &str, below: i64) -> Result<(), ResponseError> {
        let missing = |ledger: &Ledger| ledger.get(id)?.0.ending.as_ref().map(|ending| ending.serial);
        self.until(|ledger| missing(ledger).is_none_or(|serial| serial >= below).then_some(())).await
    }

    /// See [`Transaction::abort`](super::Transaction::abort).
    pub async fn abort(&self, id: &str, serial: i64) -> Result<(), ResponseError> {
        let unknown = ResponseError::TransactionalIdNotFound;
        self.change(id, |ledger, unused| ledger.get_mut(id).ok_or(unknown)?.abort(serial, unused)).await
    }

    async fn run(
        self: &Arc<Self>,
        log: &impl StateLog,
        budget: Arc<MemoryBudget>,
        partition: u32,
    ) -> Result<Infallible, ResponseError> {
        let loaded = load(log, budget, partition).await?;
        if let ledger @ Err(ResponseError::CoordinatorLoadInProgress) = &mut *self.ledger.lock() {
            *ledger = Ok(loaded);
        }
        self.progressed.notify_waiters();
        let timers = async {
            let _ = tokio::join!(self.keep_time(), self.forget_expired());
            std::future::pending().await
        };
        tokio::select! {
            ended = self.store(log, partition) => ended,
            never = timers => never,
        }
    }

    /// Stores one flush after the other, and sends the markers of the decisions in each.
    async fn store(
        self: &Arc<Self>,
        log: &impl StateLog,
        partition: u32,
    ) -> Result<Infallible, ResponseError> {
        // They end with the shard: the next coordinator sends the markers again.
        let mut writing = JoinSet::new();
        loop {
            while writing.try_join_next().is_some() {}
            let mut flush = self.with(Ledger::next_flush)?.map_err(|error| unusable(partition, error))?;
            if flush.records.is_empty() {
                self.changed.notified().await;
                continue;
            }
            let records = std::mem::take(&mut flush.records);
            let at = log.append(partition, self.term, records).await.map_err(coordinator_error)?;
            let start = self.with(|ledger| ledger.flush_is_stored(&flush, at))?;
            self.progressed.notify_waiters();
            for (id, ending) in flush.endings {
                let shard = self.clone();
                writing.spawn(async move {
                    shard
                        .cluster
                        .write_markers(ending.marker(leader_epoch(shard.term)), ending.partitions)
                        .await;
                    let _ = shard.with(|ledger| ledger.complete(id));
                    shard.progressed.notify_waiters();
                });
            }
            if let Some(start) = start {
                // After an error the log stays longer than it need be, until the next time.
                let _ = log.let_begin(partition, start).await;
            }
        }
    }

    /// Aborts the transactions whose time is over. It does not wake up while none is open.
    async fn keep_time(&self) -> Result<Infallible, ResponseError> {
        let abort = async |(id, serial): (String, i64)| {
            // One that has to wait for earlier markers is tried again, and does not hold up the others.
            if timeout(TICK, self.abort(&id, serial)).await == Ok(Ok(())) {
                tracing::info!(transactional_id = id, "aborted a transaction that has exceeded its timeout");
            }
        };
        loop {
            self.until(|ledger| (!ledger.is_idle()).then_some(())).await?;
            sleep(TICK).await;
            let over = self.with(|ledger| ledger.tick(now_ms()))?;
            self.changed.notify_one();
            join_all(over.into_iter().map(abort)).await;
        }
    }

    async fn forget_expired(&self) -> Result<Infallible, ResponseError> {
        let interval = (self.id_expiration / 10).clamp(TICK, EXPIRY_CHECK);
        let mut pause = interval.min(FIRST_EXPIRY_CHECK);
        loop {
            sleep(std::mem::replace(&mut pause, interval)).await;
            let last_use = expiry_ms().saturating_sub(self.id_expiration.as_millis() as i64);
            self.with(|ledger| ledger.forget_expired(last_use, now_ms()))?;
            self.changed.notify_one();
        }
    }
}

/// Loads the ledger. An unreadable record may be a decision, so loading fails rather than skip it.
async fn load(
    log: &impl StateLog,
    budget: Arc<MemoryBudget>,
    partition: u32,
) -> Result<Ledger, ResponseError> {
    let (mut ledger, mut read) = (Ledger::new(budget), Ok(()));
    let mut visit = |logged| {
        if let Logged::Record(record) = logged {
            read = read.and_then(|()| ledger.replay(record));
        }
    };
    log.replay(partition, &mut visit).await.map_err(coordinator_error)?;
    read.map_err(|error| unusable(partition, error))?;
    if ledger.take_over(now_ms()) {
        // A topic that this node does not know gets no marker, so it has to know all that the last coordinator knew.
        log.know_all_topics().await.map_err(coordinator_error)?;
    }
    Ok(ledger)
}

fn unusable(partition: u32, error: RecordError) -> ResponseError {
    tracing::error!(partition, %error, "this node cannot coordinate a partition of __transaction_state");
    ResponseError::CoordinatorNotAvailable
}
