//! No transaction hangs for ever: the leader of a partition asks the coordinators about those that stay open, and aborts what none knows.
//!
//! Normally there are none, because a partition is added to the transaction before its first batch. They come
//! of disasters: a partition of `__transaction_state` was recovered with a loss, or a topic was deleted
//! during a transaction and brought back.
//!
//! The partition is looked at *before* the coordinators are asked. If a transaction was open then and is unknown afterwards, either it is
//! abandoned or its marker has come meanwhile; and the partition takes the abort only if nothing of that producer has come meanwhile.
//!
//! The same check records since when each transaction has been open, so that health can report long ones.
//!
//! Must never: abort before every coordinator has answered, and has proved that it is not deposed.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::Transactions;
use super::unfinished::{Inquiry, Unfinished};
use crate::base::tasks::Task;
use chronik_log::{Outcome, ProducerEpoch};
use chronik_metadata::TRANSACTION_STATE;
use chronik_partition::OpenTransaction;
use chronik_raft::GroupId;
use chronik_status::views::LONG_TRANSACTION;

/// How often the open transactions are looked at. The coordinators are asked about those that are seen twice.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// How soon a node that has come to lead continues with unfinished transactions, if no client asks it before.
const TAKE_OVER: Duration = Duration::from_millis(500);

/// A transaction that is open in a partition which this node leads.
#[derive(Debug, Clone)]
struct Open {
    group: GroupId,
    partition: (String, i32),
    transaction: OpenTransaction,
}

/// When each transaction that was open at the last look was first seen, by partition and first offset.
pub(super) type FirstSeenTimes = Mutex<HashMap<(GroupId, i64), Instant>>;

/// Starts the tasks that see to it that all transactions end.
pub fn start_tasks(service: &Arc<Transactions>) {
    let tasks = &service.context.tasks;
    tasks.every("transaction coordinator", TAKE_OVER, service, async |it| {
        it.coordinator.follow_leadership();
    });
    tasks.spawn("abandoned transactions", service, watch);
    tasks.spawn("recovered transactions", service, super::recovered::run);
    tasks.spawn("incomplete transactions", service, super::incomplete::run);
}

async fn watch(service: Arc<Transactions>, task: Task) {
    let worklist = service.context.partitions.worklist();
    loop {
        sleep(CHECK_INTERVAL).await;
        let mut partitions = worklist.due(|partition| !partition.open_transactions().is_empty());
        partitions.retain(|partition| !partition.open_transactions().is_empty());
        let mut open: Vec<Open> =
            partitions.iter().filter_map(|it| service.open_in(it.id())).flatten().collect();
        service.keep_those_seen_before(&mut open);
        task.pass(service.abort_abandoned(open)).await;
        task.succeed();
    }
}

impl Transactions {
    /// Remembers all of these transactions, and forgets the others.
    fn keep_those_seen_before(&self, open: &mut Vec<Open>) {
        let mut seen = self.seen.lock();
        let before = std::mem::take(&mut *seen);
        open.retain(|open| {
            let place = (open.group, open.transaction.first);
            let since = before.get(&place).copied();
            seen.insert(place, since.unwrap_or_else(Instant::now));
            since.is_some()
        });
    }

    /// The partitions that this node leads in which a transaction is open now that was first seen more than [`LONG_TRANSACTION`] ago.
    pub fn held_back(&self) -> Vec<GroupId> {
        let if_long = |(place, since): (&(GroupId, i64), &Instant)| {
            (since.elapsed() > LONG_TRANSACTION).then_some(*place)
        };
        let long: BTreeSet<_> = self.seen.lock().iter().filter_map(if_long).collect();
        let groups: BTreeSet<GroupId> = long.iter().map(|(group, _)| *group).collect();
        let is_long = |open: &Open| long.contains(&(open.group, open.transaction.first));
        let is_held = |group: &GroupId| self.open_in(*group).is_some_and(|open| open.iter().any(is_long));
        groups.into_iter().filter(is_held).collect()
    }

    /// The open transactions of a partition, if this node leads it. Those that come from an archive or a link have their coordinators elsewhere.
    fn open_in(&self, group: GroupId) -> Option<Vec<Open>> {
        let image = self.context.metadata.image();
        let (topic, index, _) = image.partition(group).filter(|_| image.is_written_here(group))?;
        let partition = self.context.partitions.ready_leader(group)?;
        let open = |transaction| Open { group, partition: (topic.name.clone(), index), transaction };
        Some(partition.open_transactions().into_iter().map(open).collect())
    }

    async fn abort_abandoned(&self, mut open: Vec<Open>) -> Option<()> {
        // The proof costs each coordinator a write, and is hardly ever needed.
        for confirmed in [false, true] {
            let mut known = self.look_up(&open, confirmed).await?.into_iter();
            open.retain(|_| known.next().flatten().is_none());
        }
        for one in &open {
            self.abandon(one).await;
        }
        Some(())
    }

    async fn abandon(&self, Open { group, partition: (topic, partition), transaction }: &Open) -> bool {
        if self
            .context
            .partitions
            .get(*group)
            .is_some_and(|live| live.open_transactions().contains(transaction))
        {
            let (producer_id, offset) = (transaction.producer.id, transaction.first);
            warn!(
                topic,
                partition, producer_id, offset, "aborting a transaction that is unknown to all coordinators"
            );
        }
        self.markers.append(*group, transaction.abandon()).await
    }

    /// What its coordinator knows of each transaction; `None` unless all coordinators answer.
    async fn look_up(&self, open: &[Open], confirmed: bool) -> Option<Vec<Option<Arc<Unfinished>>>> {
        if open.is_empty() {
            return Some(Vec::new());
        }
        // A node that is behind must not conclude that there are no coordinators.
        self.markers.topics.ensure_state_topic(TRANSACTION_STATE).await.ok()?;
        let producers = Some(open.iter().map(|open| open.transaction.producer.id).collect());
        let inquiry_result = self.unfinished(&Inquiry { producers, confirmed }).await;
        // A producer has at most one unfinished transaction in an epoch.
        let known: HashMap<_, _> =
            inquiry_result.transactions.into_iter().map(|one| (one.producer, Arc::new(one))).collect();
        let find = |open: &Open| {
            known
                .get(&open.transaction.producer)
                .filter(|one| one.partitions.contains(&open.partition))
                .cloned()
        };
        inquiry_result.silent.is_empty().then(|| open.iter().map(find).collect())
    }

    /// Aborts what a producer has open in a partition, for an operator. If a coordinator knows the transaction, that aborts it as a
    /// whole: Kafka would abort it in this partition alone, and let the rest commit. Returns whether there was anything to abort.
    pub async fn abort_in(&self, group: GroupId, producer: ProducerEpoch) -> Result<bool, ResponseError> {
        let mut open = self.open_in(group).ok_or(ResponseError::NotLeaderOrFollower)?;
        open.retain(|open| open.transaction.producer.id == producer.id);
        let Some(one) = open.first() else { return Ok(false) };
        if one.transaction.producer != producer {
            return Err(ResponseError::InvalidProducerEpoch);
        }
        match self.look_up(&open, true).await.ok_or(ResponseError::CoordinatorNotAvailable)?.pop().flatten() {
            Some(known) if known.decided == Some(Outcome::Abort) => Ok(false),
            Some(known) => self.abort(&known).await.map(|()| true),
            None => self.abandon(one).await.then_some(true).ok_or(ResponseError::NotLeaderOrFollower),
        }
    }
}
