//! How a replica enters the steady state, from quiescence or from openraft, and how it quiesces from there.
//!
//! Must never: let a leader begin with an entry that is uncommitted or not on its disk, or let any replica begin with
//! an uncommitted membership entry.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use openraft::RaftLogReader;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::leader::Leading;
use super::tracker::Tracker;
use super::{State, Steady};
use crate::codec::id_from_wal;
use crate::replica::group::Group;
use crate::replica::instance::Instance;
use crate::replica::node::Node;
use crate::replica::quiesce::{Phase, QuiesceState};
use crate::storage::reader::LogReader;
use crate::timing::Timing;
use crate::types::{Entry, EntryPayload, RaftNodeId, term_of};

/// A follower with more unapplied entries than this is left to openraft, because they would be held in memory.
const MAX_UNAPPLIED: u64 = 64;
const DRAIN_CHECK_INTERVAL: Duration = Duration::from_millis(1);

impl Group {
    /// Whether the replica appends and commits without openraft.
    pub fn is_steady(&self) -> bool {
        self.steady().is_some()
    }

    pub(crate) fn steady(&self) -> Option<Arc<Steady>> {
        self.quiesce_state.lock().steady()
    }

    /// Starts openraft, without waiting for it.
    pub(super) fn leave_steady_state(self: &Arc<Self>) {
        let group = self.clone();
        self.runtime.spawn(async move { drop(group.awake().await) });
    }

    /// Returns the steady state. A quiesced replica enters it, if it can.
    pub(super) fn steady_or_begin(self: &Arc<Self>) -> Option<Arc<Steady>> {
        let mut quiesce_state = self.quiesce_state.lock();
        if !matches!(quiesce_state.phase, Phase::Quiesced) {
            return quiesce_state.steady();
        }
        let steady = self.begin_steady_state(&mut quiesce_state, Vec::new())?;
        drop(quiesce_state);
        self.groups.upgrade()?.note_awake(self.id());
        Some(steady)
    }

    /// No instance may run, and the whole log must be on this node's disk. `unapplied` are its last entries.
    fn begin_steady_state(
        self: &Arc<Self>,
        quiesce_state: &mut QuiesceState,
        unapplied: Vec<Entry>,
    ) -> Option<Arc<Steady>> {
        let (log, groups) = (self.log().state(), self.groups.upgrade()?);
        let (vote, last) = (log.vote.filter(|vote| vote.committed)?, id_from_wal(log.last?));
        let is_membership = |entry: &Entry| matches!(entry.payload, EntryPayload::Membership(_));
        if self.why_ended.get().is_some()
            || self.machine.applied()? + unapplied.len() as u64 != last.index
            || unapplied.iter().any(is_membership)
        {
            return None;
        }
        let mut leading = None;
        if vote.leader == self.me().raw() {
            // `led` is empty after a restart, which may have cost this leader entries that its followers have.
            let (_, replication) = quiesce_state.led.as_ref().filter(|(term, _)| *term == vote.term)?;
            if !unapplied.is_empty() || term_of(&last) != vote.term {
                return None;
            }
            let voter_sets = quiesce_state.membership.membership().get_joint_config();
            let tracker = Tracker::new(self.me(), voter_sets, &replication.followers, last.index)?;
            leading = Some(Leading::new(tracker));
        }
        let (uncommitted, appended_at) = (VecDeque::from(unapplied), Instant::now());
        let steady = Arc::new(Steady {
            group: Arc::downgrade(self),
            term: vote.term,
            leader: RaftNodeId::from_raw(vote.leader),
            state: Mutex::new(State {
                has_ended: false,
                last,
                end: log.end,
                uncommitted,
                appended_at,
                leading,
            }),
        });
        quiesce_state.phase = Phase::Steady(steady.clone());
        self.runtime.spawn(quiesce_when_idle(Arc::downgrade(&steady), groups.common().timing, log.end));
        Some(steady)
    }

    /// Replaces the instance by the steady state, if the leader and the members are settled and every reachable follower
    /// has the log up to the index `earlier`. Returns whether the instance has ended.
    ///
    /// New proposals and messages wait until those that openraft has taken are done, usually for one commit.
    pub(crate) async fn hand_back(self: &Arc<Self>, instance: &Arc<Instance>, earlier: u64) -> bool {
        let Some(groups) = self.groups.upgrade().filter(|groups| self.is_settled(&**groups, earlier)) else {
            return false;
        };
        let _in_order = self.appends_in_order.lock().await;
        let is_drained = || self.elected().is_none() || self.has_applied_all();
        let deadline = Instant::now() + self.election_timeout * 2;
        while instance.is_held() || !is_drained() {
            if Instant::now() >= deadline {
                return false;
            }
            tokio::time::sleep(DRAIN_CHECK_INTERVAL).await;
        }
        let may_stop = |_: Option<&_>| is_drained() && self.is_settled(&*groups, earlier);
        let continue_steadily = async || {
            let unapplied = self.machine.applied()? + 1..self.log().state().next_index();
            let mut reader = LogReader::new(self.log().clone(), Arc::default());
            let unapplied = reader.try_get_log_entries(unapplied).await.ok()?;
            let steady = self.begin_steady_state(&mut self.quiesce_state.lock(), unapplied)?;
            let mut state = steady.lock()?;
            // openraft may have had entries or the commit index in flight.
            for follower in state.replication().unwrap_or_default().followers {
                if groups.common().liveness.is_reachable(follower.node.broker()) {
                    steady.resume(self, &mut state, follower.node);
                }
            }
            Some(())
        };
        self.stop_instance(instance, may_stop, continue_steadily()).await
    }

    fn is_settled(&self, groups: &dyn Node, earlier: u64) -> bool {
        let members = self.members();
        if !members.committed || members.voter_sets.len() != 1 {
            return false;
        }
        let Some(term) = self.elected() else {
            let next = self.log().state().next_index();
            return self.vote_followed().is_some()
                && self.machine.applied().is_some_and(|applied| next <= applied + 1 + MAX_UNAPPLIED);
        };
        let is_reachable = |node: RaftNodeId| groups.common().liveness.is_reachable(node.broker());
        self.leads() == Some(term)
            && !self.is_abandoned(term)
            && self.is_majority(is_reachable)
            && self.replication().is_some_and(|replication| {
                replication.followers.iter().all(|f| f.matched >= Some(earlier) || !is_reachable(f.node))
            })
    }
}

/// Runs until the steady state ends. `records` is the number of records that the log had at its beginning.
async fn quiesce_when_idle(steady: Weak<Steady>, timing: Timing, records: u64) {
    let mut wait = timing.election.min(timing.sleep_after);
    loop {
        tokio::time::sleep(wait).await;
        let Some(further) = steady.upgrade().and_then(|steady| steady.try_quiesce(timing, records)) else {
            return;
        };
        wait = further;
    }
}

impl Steady {
    /// Quiesces the replica if it has been idle for long enough and has nothing left to do. Otherwise returns when to try again.
    fn try_quiesce(&self, timing: Timing, records: u64) -> Option<Duration> {
        let group = self.group.upgrade()?;
        let groups = group.groups.upgrade()?;
        let mut quiesce_state = group.quiesce_state.lock();
        let mut state = self.lock()?;
        let retry = timing.election.min(timing.sleep_after);
        // As with an instance, entries without records are no sign of more to come.
        let enough = if state.end == records { retry } else { timing.sleep_after };
        let remaining = enough.saturating_sub(state.appended_at.elapsed());
        if !remaining.is_zero() {
            return Some(remaining);
        }
        let led = state.replication().map(|replication| (self.term, replication));
        if !group.has_applied_all()
            || !group.log().is_durable(state.last.index)
            || !group.followers_are_caught_up(led.as_ref(), &*groups)
        {
            return Some(retry);
        }
        state.has_ended = true;
        (quiesce_state.phase, quiesce_state.led) = (Phase::Quiesced, led);
        // The last commit notification may not have been sent.
        group.runtime.spawn(group.clone().heartbeat_while_quiesced(groups));
        None
    }
}
