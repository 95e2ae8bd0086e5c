//! Keeps a planned change of leader from giving held records to a second member.
//!
//! 1. The leader suspends deliveries, and waits until the members have acknowledged their records or the group's
//!    timeout has passed. This works with every client, and for a node that stops. Each group
//!    [pauses](super::pauses) for at most its own timeout.
//! 2. It commits these acknowledgements, and sends the remaining locks to the candidates, which keep them in memory.
//! 3. The next leader adopts the locks. The old one forwards their acknowledgements.
//!
//! Must never: let a transfer depend on the locks' arrival, or leave deliveries suspended after a transfer has failed.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_log::share::{ShareLeader, SharePartition, TransferredLock};
use chronik_util::retry::Backoff;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use super::leader::{Inner, Leader, now};
use super::pauses::{GroupState, Pauses};
use crate::LivePartition;

/// How often a suspended leader checks for locks.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// How long a transfer waits for the commit of the last acknowledgements.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(1);

/// Sends locks to these brokers, and resolves when they have them or have timed out.
pub type LockSender = Box<dyn Fn(Vec<i32>, LockTransfer) -> BoxFuture<'static, ()> + Send + Sync>;

/// The locks of all share groups in a partition.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LockTransfer {
    /// The partition's Raft group.
    pub partition: chronik_raft::GroupId,
    /// The sender's term.
    term: u64,
    groups: Vec<(String, Vec<TransferredLock>)>,
}

/// The locks that a candidate for the leadership has received.
pub(crate) struct InheritedLocks {
    transfer: LockTransfer,
    received: Instant,
    expires: Instant,
}

impl InheritedLocks {
    pub(super) fn has_expired(&self) -> bool {
        self.expires <= Instant::now()
    }
}

/// The suspensions of a leader's deliveries.
pub(super) struct Suspensions {
    count: usize,
    began: Instant,
    max_wait: Duration,
    pauses: Pauses,
}

impl Suspensions {
    /// Whether the group may acquire no records.
    pub(super) fn covers(&self, group: &str) -> bool {
        self.pauses.is_paused(group)
    }
}

impl Inner {
    /// See [`Suspensions::covers`].
    pub(super) fn is_suspended(&self, group: &str) -> bool {
        self.suspensions.as_ref().is_some_and(|all| all.covers(group))
    }

    /// Pauses the groups that are due. Returns whether the transfer has to wait for a group.
    fn advance_pauses(&mut self, partition: &LivePartition) -> bool {
        let Some(all) = &mut self.suspensions else { return false };
        let max_wait = all.max_wait;
        let groups = self.core.groups().map(|(id, share)| {
            let timeout = partition.share_policy(id).unwrap_or(share.policy).transfer_timeout.min(max_wait);
            GroupState { id, timeout, has_locks: share.has_locks() }
        });
        !all.pauses.advance(groups.collect(), all.began.elapsed()).is_zero()
    }
}

/// Once [`Self::wait_for_members`] has returned, no record of the partition is acquired while this exists.
pub struct Suspension {
    partition: Arc<LivePartition>,
    leader: Arc<Leader>,
}

impl Drop for Suspension {
    fn drop(&mut self) {
        self.leader.update(&self.partition, |inner| {
            inner.suspensions.take_if(|all| {
                all.count -= 1;
                all.count == 0
            });
        });
    }
}

impl Suspension {
    /// Waits until each group holds no records, or has been paused for its timeout. Groups with shorter timeouts are
    /// paused only while this is polled.
    pub async fn wait_for_members(&self) {
        Backoff::fixed(CHECK_INTERVAL)
            .until(|| self.partition.ready_term() != Some(self.leader.term) || !self.has_reason_to_wait())
            .await;
    }

    fn has_reason_to_wait(&self) -> bool {
        self.leader.inner.lock().advance_pauses(&self.partition)
    }

    async fn send_locks(&self, brokers: Vec<i32>) {
        let Self { partition, leader } = self;
        if let Some(round) = leader.update(partition, |inner| inner.needs_round().then(|| inner.commit())) {
            drop(timeout(COMMIT_TIMEOUT, round.wait()).await);
        }
        let export = |(group, share): (&String, &SharePartition)| {
            share.has_locks().then(|| (group.clone(), share.export_locks(now())))
        };
        let groups: Vec<_> = leader.inner.lock().core.groups().filter_map(export).collect();
        if let Some(send) = partition.node.lock_sender.get().filter(|_| !groups.is_empty()) {
            partition.has_sent_locks.store(true, Ordering::Relaxed);
            send(brokers, LockTransfer { partition: partition.id, term: leader.term, groups }).await;
        }
    }
}

impl LivePartition {
    /// Suspends deliveries, with a limit on all waits for members. Returns `None` if this node has made none as the leader.
    pub fn suspend_deliveries(self: &Arc<Self>, max_wait: Duration) -> Option<Suspension> {
        let leader = self.share_leader_in_use()?;
        let mut inner = leader.inner.lock();
        let pauses = Pauses::new(inner.core.groups().map(|(group, _)| group.clone()));
        let all = inner.suspensions.get_or_insert(Suspensions {
            count: 0,
            began: Instant::now(),
            max_wait,
            pauses,
        });
        (all.count, all.max_wait) = (all.count + 1, all.max_wait.min(max_wait));
        inner.advance_pauses(self);
        drop(inner);
        Some(Suspension { partition: self.clone(), leader })
    }

    /// See [`chronik_raft::StateMachine::prepare_transfer`].
    pub(crate) fn prepare_share_transfer(
        self: &Arc<Self>,
        brokers: Vec<i32>,
    ) -> Option<BoxFuture<'static, Box<dyn Send>>> {
        if self.state.lock().shares().sequence() == 0 {
            return None;
        }
        let partition = self.clone();
        Some(Box::pin(async move {
            // A first fetch may arrive during the transfer.
            drop(partition.lead_shares());
            let suspension = partition.suspend_deliveries(Duration::MAX);
            if let Some(suspension) = &suspension {
                suspension.wait_for_members().await;
                suspension.send_locks(brokers).await;
            }
            Box::new(suspension) as Box<dyn Send>
        }))
    }

    /// Keeps a leader's locks until they expire, in case this node succeeds it.
    pub fn receive_locks(&self, transfer: LockTransfer) {
        let (received, mut kept) = (Instant::now(), self.inherited_locks.lock());
        let longest = transfer.groups.iter().flat_map(|(_, locks)| locks).map(|lock| lock.left).max();
        if kept.as_ref().is_none_or(|kept| kept.transfer.term <= transfer.term) {
            let expires = received + longest.unwrap_or_default();
            *kept = Some(Box::new(InheritedLocks { transfer, received, expires }));
        }
    }

    /// Whether members may hold records that this node has delivered in its last term, and whose locks it has passed on.
    pub fn has_sent_locks(&self) -> bool {
        self.has_sent_locks.load(Ordering::Relaxed)
    }

    /// Gives a new leader's share partitions the locks of an earlier term.
    pub(super) fn adopt_locks(&self, term: u64, core: &mut ShareLeader) {
        self.has_sent_locks.store(false, Ordering::Relaxed);
        let Some(kept) = self.inherited_locks.lock().take().filter(|kept| kept.transfer.term < term) else {
            return;
        };
        for (group, locks) in kept.transfer.groups {
            if let Ok(share) = core.group(&group) {
                share.inherit_locks(locks, kept.received.into_std(), now());
            }
        }
    }
}

#[cfg(test)]
impl LivePartition {
    /// The locks of a group as a successor would receive them, with `left` until each expires.
    pub(crate) fn transfer_of_locks(&self, group: &str, left: Duration) -> LockTransfer {
        let leader = self.lead_shares().unwrap();
        let mut locks = leader.inner.lock().core.group(group).unwrap().export_locks(now());
        for lock in &mut locks {
            lock.left = left;
        }
        LockTransfer { partition: self.id, term: 0, groups: vec![(group.to_owned(), locks)] }
    }
}
