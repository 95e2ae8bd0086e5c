//! The transaction coordinator: for each transactional id, the leader of its partition of `__transaction_state`.
//!
//! What is on whose disk at each step of a transaction:
//!
//! 1. A partition is *added*, by the producer or by the partition's leader. When that returns, a quorum of the coordinator's
//!    partition has it: every later coordinator owes that partition a marker.
//! 2. Only then does the partition take the transaction's records, onto the disks of its own quorum.
//! 3. `EndTxn` returns when a quorum of the coordinator's partition has the decision. From that moment the transaction is committed or
//!    aborted, whichever node fails.
//! 4. The markers go to the disks of each partition's quorum. Until it is stored that all are there, a new coordinator sends them again.
//!
//! Step 1 of the next transaction gets its response after step 4, instead of being rejected with
//! `CONCURRENT_TRANSACTIONS` as by Kafka; with `transaction.version` 2 it is stored meanwhile. No request
//! waits for a record which says that step 4 is done.
//!
//! - `transaction`: one id, as a pure state machine; `records`: how it is stored;
//! - `ledger`: the ids of one partition; `shard`: the task around them.

mod ledger;
pub mod lookup;
mod records;
mod shard;
mod transaction;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_limits::{self as limits, Usage};
use chronik_log::{NewMarker, Outcome, ProducerEpoch};
use chronik_util::now_ms;
use kafka_protocol::ResponseError;
use parking_lot::Mutex;
use uuid::Uuid;

use self::ledger::{LEADERSHIP_PROBE_ID, Ledger};
pub use self::records::{State, decode_key};
use self::shard::Shard;
pub use self::transaction::{Ending, Partitions, Phase, Protocol, Rejection, Transaction};
use crate::StateLog;
use crate::memory_budget::MemoryBudget;
use crate::service::partition_for;

/// How long a request waits here before its client gets a retriable error.
pub const PATIENCE: Duration = Duration::from_secs(5);

/// What the coordinator needs of the rest of the cluster.
pub trait Cluster: Send + Sync + 'static {
    /// Returns a producer id that has never been used.
    fn unused_producer_id(&self) -> impl Future<Output = Result<i64, ResponseError>> + Send;

    /// Returns when each of the partitions that still exists has the marker on the disks of a quorum, however long that takes.
    fn write_markers(&self, marker: NewMarker, partitions: Partitions) -> impl Future<Output = ()> + Send;

    /// The id of the topic that gets the markers for this name, if there is one.
    fn topic_id(&self, name: &str) -> Option<Uuid>;

    /// Whether the transactional id must begin no transaction, because a recovery may have split one of its earlier ones.
    fn is_held(&self, id: &str) -> bool;
}

/// The transaction coordinator of this node. Errors are those that Kafka's clients expect. After one that they retry, and if a future is
/// dropped, the request may take effect all the same.
pub struct TransactionCoordinator<L, C> {
    log: Arc<L>,
    cluster: Arc<C>,
    max_timeout_ms: i32,
    id_expiration: Duration,
    budget: Arc<MemoryBudget>,
    shards: Mutex<HashMap<u32, Arc<Shard<C>>>>,
}

impl<L: StateLog, C: Cluster> TransactionCoordinator<L, C> {
    /// Creates a coordinator. `max_timeout_ms` is Kafka's `transaction.max.timeout.ms`, and `id_expiration` its
    /// `transactional.id.expiration.ms`. All transactional ids of the node may take `max_bytes` together.
    pub fn new(
        log: Arc<L>,
        cluster: Arc<C>,
        max_timeout_ms: i32,
        id_expiration: Duration,
        max_bytes: usize,
    ) -> Self {
        Self {
            log,
            cluster,
            max_timeout_ms,
            id_expiration,
            budget: MemoryBudget::new(max_bytes),
            shards: Mutex::default(),
        }
    }

    /// Takes over the partitions that this node has come to lead, and lets go of the others. Returns those that it leads.
    pub fn follow_leadership(&self) -> Vec<u32> {
        (0..self.log.partitions()).filter(|partition| self.shard(*partition).is_ok()).collect()
    }

    /// `InitProducerId`: see [`Transaction::init`]. On return, all earlier transactions of the id have ended in all their partitions.
    pub async fn init(
        &self,
        id: &str,
        known: Option<ProducerEpoch>,
        timeout_ms: i32,
    ) -> Result<ProducerEpoch, ResponseError> {
        if !(1..=self.max_timeout_ms).contains(&timeout_ms) {
            return Err(ResponseError::InvalidTransactionTimeout);
        }
        self.check_hold(id)?;
        let init = |ledger: &mut Ledger, unused: Option<i64>| {
            if let Some(transaction) = ledger.get_mut(id) {
                return transaction.init(known, timeout_ms, unused);
            }
            // Counted as a large allocation: ids may take three quarters of the budget, and the rest is left
            // for the transactions of existing ids.
            self.check_budget(usize::from(u16::MAX))?;
            let first = Transaction::new(unused.ok_or(Rejection::NeedsProducerId)?, known, timeout_ms);
            let producer = first.producer;
            ledger.insert(id.to_owned(), first);
            Ok(producer)
        };
        let shard = self.shard_of(id)?;
        let producer = in_time(shard.change(id, init)).await?;
        in_time(shard.ended(id, i64::MAX)).await.map(|()| producer)
    }

    /// Adds partitions to the producer's transaction, and returns its serial once they may take its records.
    pub async fn add(
        &self,
        id: &str,
        producer: ProducerEpoch,
        partitions: &Partitions,
    ) -> Result<i64, ResponseError> {
        let shard = self.shard_of(id)?;
        self.check_budget(1)?;
        let add = |ledger: &mut Ledger, _| {
            let transaction = known(ledger, id)?;
            if transaction.phase != Phase::Ongoing {
                self.check_hold(id)?;
            }
            transaction.add(producer, partitions, now_ms())
        };
        let serial = in_time(shard.change(id, add)).await?;
        in_time(shard.ended(id, serial)).await.map(|()| serial)
    }

    /// Responds to a partition leader that has received the first batches of a transaction: returns the
    /// transaction's serial once they may be appended. In the older protocol, the producer must have added
    /// the partitions.
    pub async fn register(
        &self,
        id: &str,
        producer: ProducerEpoch,
        partitions: &Partitions,
        protocol: Protocol,
    ) -> Result<i64, ResponseError> {
        let shard = self.shard_of(id)?;
        let added = |ledger: &Ledger| {
            let (transaction, ticket) = ledger.get(id)?;
            Some((transaction.verify(producer, partitions).ok()?, ticket))
        };
        let verify = |ledger: &mut Ledger, _| Ok(known(ledger, id)?.verify(producer, partitions)?);
        let serial = match in_time(shard.until(|ledger| Some(added(ledger)))).await? {
            // Nothing need be written. If this is out of date, the partitions detect it by the serial.
            Some((serial, ticket)) => in_time(shard.stored(ticket)).await.map(|()| serial)?,
            None if protocol == Protocol::Version2 => return self.add(id, producer, partitions).await,
            None => in_time(shard.change(id, verify)).await?,
        };
        in_time(shard.ended(id, serial)).await.map(|()| serial)
    }

    /// `EndTxn`: returns what the producer is from now on, once the decision is stored.
    pub async fn end(
        &self,
        id: &str,
        producer: ProducerEpoch,
        outcome: Outcome,
        protocol: Protocol,
    ) -> Result<ProducerEpoch, ResponseError> {
        let end = |ledger: &mut Ledger, unused| known(ledger, id)?.end(producer, outcome, protocol, unused);
        in_time(self.shard_of(id)?.change(id, end)).await
    }

    /// Aborts a transaction for an operator. `INVALID_TXN_STATE`: the one with this serial is not open any more.
    pub async fn abort(&self, id: &str, serial: i64) -> Result<(), ResponseError> {
        in_time(self.shard_of(id)?.abort(id, serial)).await
    }

    /// Returns what is stored of an id.
    pub async fn describe(&self, id: &str) -> Result<Transaction, ResponseError> {
        let partition = self.partition_of(id)?;
        self.confirm_leadership(partition).await?;
        let shard = self.shard(partition)?;
        let find = |ledger: &mut Ledger| Some(ledger.get(id).map(|(found, ticket)| (found.clone(), ticket)));
        let (found, ticket) =
            in_time(shard.until(find)).await?.ok_or(ResponseError::TransactionalIdNotFound)?;
        in_time(shard.stored(ticket)).await.map(|()| found)
    }

    /// Returns when a majority has confirmed that this node leads the partition. What is read afterwards is current.
    pub async fn confirm_leadership(&self, partition: u32) -> Result<(), ResponseError> {
        self.log.confirm_leadership(partition).await.map(drop).ok_or(ResponseError::NotCoordinator)
    }

    /// Returns what `select` makes of the stored ids of a partition. If the list is to be `confirmed`, a write proves that this node
    /// still led the partition when it was made.
    pub async fn list<T>(
        &self,
        partition: u32,
        confirmed: bool,
        select: impl Fn(&str, &Transaction) -> Option<T>,
    ) -> Result<Vec<T>, ResponseError> {
        let shard = self.shard(partition)?;
        let list = |ledger: &mut Ledger| {
            let ticket = if confirmed {
                ledger.note_change(LEADERSHIP_PROBE_ID, now_ms())
            } else {
                ledger.last_ticket()
            };
            Some((ledger.iter().filter_map(|(id, transaction)| select(id, transaction)).collect(), ticket))
        };
        let (listed, ticket) = in_time(shard.until(list)).await?;
        in_time(shard.stored(ticket)).await.map(|()| listed)
    }

    /// Producers retry after this error, so they continue when the hold ends.
    fn check_hold(&self, id: &str) -> Result<(), ResponseError> {
        if self.cluster.is_held(id) { Err(ResponseError::CoordinatorNotAvailable) } else { Ok(()) }
    }

    fn check_budget(&self, bytes: usize) -> Result<(), ResponseError> {
        if self.budget.admits(bytes) { Ok(()) } else { Err(ResponseError::CoordinatorNotAvailable) }
    }

    /// The usage of the memory for transactional ids.
    pub fn limit_usage(&self) -> Usage {
        self.budget.usage(limits::TRANSACTION_BYTES)
    }

    fn shard_of(&self, id: &str) -> Result<Arc<Shard<C>>, ResponseError> {
        self.shard(self.partition_of(id)?)
    }

    fn partition_of(&self, id: &str) -> Result<u32, ResponseError> {
        // Ids are stored with a 16-bit length.
        if id == LEADERSHIP_PROBE_ID || id.len() > i16::MAX as usize {
            return Err(ResponseError::InvalidRequest);
        }
        partition_for(id, self.log.partitions()).ok_or(ResponseError::NotCoordinator)
    }

    /// Returns the shard of the current term, and starts it if need be.
    ///
    /// Within a term, a shard is only replaced after its task has ended. Otherwise a flush of it might be stored after the next one
    /// has read the log.
    fn shard(&self, partition: u32) -> Result<Arc<Shard<C>>, ResponseError> {
        let mut shards = self.shards.lock();
        let term = self.log.leads(partition);
        match shards.get(&partition) {
            Some(shard) if Some(shard.term) == term && !shard.has_ended() => return Ok(shard.clone()),
            Some(shard) => shard.close(),
            None => {}
        }
        let term = term.ok_or(ResponseError::NotCoordinator)?;
        let shard = Shard::start(
            self.log.clone(),
            self.cluster.clone(),
            self.budget.clone(),
            self.id_expiration,
            partition,
            term,
        );
        shards.insert(partition, shard.clone());
        Ok(shard)
    }
}

fn known<'a>(ledger: &'a mut Ledger, id: &str) -> Result<&'a mut Transaction, ResponseError> {
    ledger.get_mut(id).ok_or(ResponseError::InvalidProducerIdMapping)
}

async fn in_time<T>(work: impl Future<Output = Result<T, ResponseError>>) -> Result<T, ResponseError> {
    tokio::time::timeout(PATIENCE, work).await.unwrap_or(Err(ResponseError::CoordinatorNotAvailable))
}
