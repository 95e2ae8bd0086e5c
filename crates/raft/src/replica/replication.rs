//! The replication progress of a group's members, as the leader sees it.
//!
//! Must never: decide what is committed. It only shows what openraft or the steady state knows, or knew before it
//! ended.

use std::time::Duration;

use chronik_util::retry::Backoff;
use openraft::RaftMetrics;
use openraft::alias::InstantOf;
use openraft::type_config::TypeConfigExt;
use tokio::time::Instant;

use super::group::Group;
use crate::core::{Progress, Replication};
use crate::storage::log::durable;
use crate::types::{LogId, RaftNodeId, TypeConfig};

/// Progress beyond a commit is polled, because a notification would burden the responses of all groups.
const PROGRESS_POLL: Backoff = Backoff::doubling(Duration::from_millis(1), Duration::from_millis(8));

/// Why committed entries have not reached the requested number of replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplicationError {
    /// This replica no longer leads.
    NotLeader,
    /// The caller has stopped waiting.
    TooFewReplicas {
        /// How many voters have the entries.
        reached: usize,
    },
}

/// One moment in both openraft's and tokio's terms. openraft uses tokio's clock, but does not expose tokio's instants.
/// The time since this shared moment converts an instant of openraft's into tokio's, always with the same result.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SharedMoment {
    openraft: InstantOf<TypeConfig>,
    tokio: Instant,
}

impl SharedMoment {
    /// The present moment.
    pub(crate) fn now() -> Self {
        Self { openraft: TypeConfig::now(), tokio: Instant::now() }
    }

    /// Converts `later`, which must not be before this moment, to tokio's instant.
    fn to_tokio(self, later: InstantOf<TypeConfig>) -> Instant {
        self.tokio + (later - self.openraft)
    }
}

impl Group {
    /// Returns the progress of all other members; `None` if this node does not lead.
    pub fn replication(&self) -> Option<Replication> {
        let reported = self.reported_replication();
        self.executor.lock().core.replication(reported, self)
    }

    /// Waits until `replicas` voters, including this leader, have on their disks all entries that are applied here now.
    /// Gives up when `keeps_waiting` returns false.
    pub async fn wait_for_replicas(
        &self,
        replicas: usize,
        keeps_waiting: impl Fn() -> bool,
    ) -> Result<(), ReplicationError> {
        let (term, index) = (self.leads().ok_or(ReplicationError::NotLeader)?, self.machine.applied());
        // The followers may have committed the entries before this replica's own flush has ended.
        durable(|done| self.log().settle(done)).await.map_err(|_| ReplicationError::NotLeader)?;
        let mut backoff = PROGRESS_POLL;
        loop {
            let followers = self.replication().unwrap_or_default().followers;
            let reached = 1 + followers.iter().filter(|it| it.votes && it.matched >= index).count();
            if reached >= replicas {
                return Ok(());
            }
            if self.leads() != Some(term) || self.has_ended() {
                return Err(ReplicationError::NotLeader);
            }
            if !keeps_waiting() {
                return Err(ReplicationError::TooFewReplicas { reached });
            }
            backoff.pause().await;
        }
    }

    /// The progress that the instance knows, if there is one and it leads.
    pub(super) fn reported_replication(&self) -> Option<Replication> {
        self.instance()?.metrics(|metrics| self.replication_by(metrics))
    }

    fn replication_by(&self, metrics: &RaftMetrics<TypeConfig>) -> Option<Replication> {
        let followers = metrics.replication.as_ref()?;
        let acked =
            |id: u64| metrics.heartbeat.as_ref()?.get(&id)?.map(|at| self.started.to_tokio(at.into_inner()));
        let membership = metrics.membership_config.membership();
        let votes = |id: u64| membership.get_joint_config().iter().any(|set| set.contains(&id));
        let followers = followers
            .iter()
            .filter(|(id, _)| **id != self.me().raw())
            .map(|(id, matched)| Progress {
                node: RaftNodeId::from_raw(*id),
                matched: matched.as_ref().map(|m| m.index),
                acked: acked(*id),
                votes: votes(*id),
            })
            .collect();
        let index = |id: &Option<LogId>| id.as_ref().map(|id| id.index);
        Some(Replication {
            last: metrics.last_log_index,
            committed: index(&metrics.cluster_committed),
            applied: index(&metrics.last_applied),
            followers,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_moment_of_openraft_is_the_same_one_of_tokio() {
        let started = SharedMoment::now();
        tokio::time::advance(Duration::from_secs(5)).await;
        let (theirs, ours) = (TypeConfig::now(), Instant::now());
        tokio::time::advance(Duration::from_secs(5)).await;
        assert_eq!(started.to_tokio(theirs), ours);
    }
}
