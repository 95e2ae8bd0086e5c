//! Changing a group: its members, its leader, and where its log begins.
//!
//! Must never: leave a group without a leader that takes proposals because a change has failed.

#![allow(clippy::zero_sized_map_values, reason = "openraft asks for maps to `EmptyNode`")]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_util::retry::Backoff;
use openraft::errors::{ClientWriteError, ForwardReason, RaftError};
use openraft::{ChangeMembers, EmptyNode};
use tokio::time::Instant;

use super::group::Group;
use crate::core::{Lag, View};
use crate::storage::log::purge;
use crate::storage::machine::StateMachine;
use crate::timing::LATENCIES_PER_ELECTION;
use crate::types::{GroupId, LogId, RaftNodeId};

/// Why a change of a group has failed. The change may have begun, and another leader may still complete it.
#[derive(Debug, Clone, thiserror::Error)]
#[error("group {group} could not be changed: {why}")]
pub struct ChangeError {
    /// The group that was to be changed.
    pub group: GroupId,
    /// What went wrong.
    pub why: String,
}

const TRANSFER_CHECK_INTERVAL: Duration = Duration::from_millis(5);

type Change = ChangeMembers<u64, EmptyNode>;

impl Group {
    /// Adds these replicas as learners: they receive the log and do not vote. Returns once the change is committed.
    pub async fn add_learners(self: &Arc<Self>, ids: &BTreeSet<RaftNodeId>) -> Result<(), ChangeError> {
        let nodes: BTreeMap<u64, EmptyNode> = ids.iter().map(|id| (id.raw(), EmptyNode {})).collect();
        self.change(ChangeMembers::AddNodes(nodes)).await
    }

    /// Makes exactly these replicas the voters, through joint consensus. A voter that is not among them leaves the
    /// group. All of them must be members already. Returns once the change is committed.
    pub async fn change_voters(self: &Arc<Self>, ids: &BTreeSet<RaftNodeId>) -> Result<(), ChangeError> {
        self.change(ChangeMembers::ReplaceAllVoters(ids.iter().map(|id| id.raw()).collect())).await
    }

    /// Removes these learners from the group. Returns once the change is committed.
    pub async fn drop_learners(self: &Arc<Self>, ids: &BTreeSet<RaftNodeId>) -> Result<(), ChangeError> {
        self.change(ChangeMembers::RemoveNodes(ids.iter().map(|id| id.raw()).collect())).await
    }

    async fn change(self: &Arc<Self>, change: Change) -> Result<(), ChangeError> {
        let failed = |why: String| ChangeError { group: self.id(), why };
        let instance = self.awake().await.map_err(|e| failed(e.to_string()))?;
        let mut backoff = Backoff::doubling(Duration::from_millis(1), Duration::from_millis(50));
        loop {
            match instance.raft.change_membership(change.clone(), false).await {
                Ok(_) => return Ok(()),
                Err(RaftError::APIError(ClientWriteError::ForwardToLeader(forward)))
                    if matches!(forward.reason, ForwardReason::LeaseExpired) && self.leads().is_some() =>
                {
                    // The lease of an idle leader has expired. One heartbeat renews it, as in
                    // `Group::propose`.
                    instance.raft.trigger().heartbeat().await.map_err(|e| failed(e.to_string()))?;
                    backoff.pause().await;
                }
                Err(e) => return Err(failed(e.to_string())),
            }
        }
    }

    /// Transfers leadership to the first voter in `targets` that keeps up with the log and accepts it. Returns
    /// whether this node no longer leads. If no target keeps up, this node continues to accept proposals.
    ///
    /// From the first attempt on, openraft's leader rejects proposals for the rest of its term. If no target
    /// takes over, the transfer is therefore retried, finally with every other voter. The attempts continue
    /// even if the caller stops waiting, because the requesting node may be gone. If all fail, this node does
    /// not lead again in this term, and the other voters elect a leader when they return.
    pub async fn hand_over(self: &Arc<Self>, targets: &[RaftNodeId]) -> bool {
        let (group, targets) = (self.clone(), targets.to_vec());
        self.runtime.spawn(async move { group.offer(&targets).await }).await.unwrap_or(true)
    }

    /// Makes the offers of [`Group::hand_over`]. A leader that has merely stepped down has not handed over,
    /// because it may lead again in the same term.
    async fn offer(self: &Arc<Self>, targets: &[RaftNodeId]) -> bool {
        let Some(term) = self.elected() else { return true };
        let Some(liveness) = self.node.upgrade().map(|node| node.common().liveness.clone()) else {
            return true;
        };
        let can_take_over = |voter: &&RaftNodeId| liveness.can_take_over(self, voter.broker());
        if !targets.is_empty() && !targets.iter().any(|target| can_take_over(&target)) {
            return false;
        }
        let others: Vec<RaftNodeId> = self.voters().into_iter().filter(|v| *v != self.me()).collect();
        let (candidates, mut prepared) = (if targets.is_empty() { &others } else { targets }, None);
        // The application prepares only for a target that keeps up. That takes time, so the checks are repeated.
        let (instance, targets) = loop {
            // With a stalled disk the group does not wake. It steps down instead.
            let woken = tokio::select! { biased; woken = self.awake() => woken, () = self.steps_down(term) => return false };
            let Ok(instance) = woken else { return true };
            let targets = self.keeping_up(candidates.iter().filter(can_take_over).copied().collect()).await;
            if targets.is_empty() || self.elected() != Some(term) {
                return self.elected() != Some(term);
            }
            match prepared.is_none().then(|| self.machine.app.prepare_transfer(&targets)).flatten() {
                Some(preparation) => {
                    drop(instance);
                    prepared = Some(preparation.await);
                }
                None => break (instance, targets),
            }
        };
        let offers = targets.iter().chain(&targets).chain(others.iter().cycle().take(others.len() * 2));
        let mut was_offered = false;
        let mut backoff = Backoff::fixed(TRANSFER_CHECK_INTERVAL);
        for target in offers.filter(can_take_over) {
            was_offered = true;
            if instance.raft.trigger().transfer_leader(target.raw()).await.is_err() {
                return true;
            }
            let offered = Instant::now();
            while offered.elapsed()
                < self.election_timeout + self.transfer_latency(*target) * LATENCIES_PER_ELECTION
            {
                if self.elected() != Some(term) {
                    return true;
                }
                backoff.pause().await;
            }
        }
        if was_offered {
            self.abandon_term(term);
        }
        self.elected() != Some(term)
    }

    /// The latency that a transfer tolerates. Proposals do not wait long for a target that is slower than the others.
    fn transfer_latency(&self, target: RaftNodeId) -> Duration {
        let others =
            self.voters().into_iter().filter(|voter| *voter != self.me() && self.is_reachable(*voter));
        let quickest = others.map(|voter| self.latency(voter)).min().unwrap_or_default();
        self.latency(target).min(quickest.max(self.election_timeout / 4))
    }

    /// Returns those of the voters that would have the whole log soon after the last proposal. Waits a little for
    /// the first of them, and longer for any.
    async fn keeping_up(&self, voters: Vec<RaftNodeId>) -> Vec<RaftNodeId> {
        let max_lag = |voter| self.election_timeout / 2 + self.transfer_latency(voter) * 2;
        let (began, mut lags, mut ready) = (Instant::now(), vec![Lag::default(); voters.len()], Vec::new());
        let mut backoff = Backoff::fixed(TRANSFER_CHECK_INTERVAL);
        while let Some((first, replication)) = voters.first().zip(self.replication()) {
            for (voter, lag) in voters.iter().zip(&mut lags) {
                let lag = lag.observe(replication.matched(*voter), replication.last, Instant::now());
                ready.extend(lag.filter(|lag| *lag <= max_lag(*voter)).map(|_| *voter));
            }
            let timeout = max_lag(*first) * if ready.is_empty() { 8 } else { 1 };
            if ready.contains(first) || began.elapsed() > timeout {
                break;
            }
            backoff.pause().await;
        }
        voters.into_iter().filter(|voter| ready.contains(voter)).collect()
    }

    /// Purges the log up to the entry at which the state in `checkpoint` was taken, if the index of that entry is at most
    /// `limit`. `checkpoint` is this group's state from a WAL checkpoint. It becomes the snapshot for followers that lack purged
    /// entries. Returns the index up to which the log was purged, or `None` if there was nothing to purge.
    ///
    /// The state is made durable before the log is purged.
    pub async fn purge_up_to(
        self: &Arc<Self>,
        checkpoint: &[u8],
        limit: u64,
    ) -> Result<Option<u64>, ChangeError> {
        let failed = |why: String| ChangeError { group: self.id(), why };
        self.machine.rebase(checkpoint, limit).await.map_err(|e| failed(e.to_string()))?;
        // The base may be an earlier call's, if a crash or an error has prevented its purge.
        let is_unpurged = |base: &LogId| self.log().state().first_index() <= base.index;
        let Some(base) = self.machine.base().filter(is_unpurged) else { return Ok(None) };
        let transition = self.transition.lock().await;
        let Some(instance) = self.instance() else {
            if let Some(why) = self.why_ended.get() {
                return Err(failed(why.clone()));
            }
            // An instance that starts later reads the base and the purge point from storage.
            purge(self.log(), &self.machine, base).await.map_err(|e| failed(e.to_string()))?;
            return Ok(Some(base.index));
        };
        drop(transition);
        instance.raft.trigger().snapshot().await.map_err(|e| failed(e.to_string()))?;
        let wait = instance.raft.wait(Some(self.election_timeout * 10));
        let reached = |m: &openraft::RaftMetrics<_>| m.snapshot.is_some_and(|id| id.index >= base.index);
        wait.metrics(reached, "the new base is known").await.map_err(|e| failed(e.to_string()))?;
        instance.purges_before.fetch_max(base.index + 1, Ordering::Relaxed);
        instance.raft.trigger().purge_log(base.index).await.map_err(|e| failed(e.to_string()))?;
        Ok(Some(base.index))
    }

    /// Purges the log up to and including the applied entry at `index`, wherever in a file it is. This reads all entries up to
    /// there, and applies them to `scratch`, an empty state machine.
    pub async fn purge_through(
        self: &Arc<Self>,
        index: u64,
        scratch: Arc<dyn StateMachine>,
    ) -> Result<Option<u64>, ChangeError> {
        let checkpoint = self.machine.checkpoint_at(index, scratch).await;
        let checkpoint = checkpoint.map_err(|e| ChangeError { group: self.id(), why: e.to_string() })?;
        self.purge_up_to(&checkpoint, index).await
    }
}
