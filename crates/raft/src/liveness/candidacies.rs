//! The part of the driver that looks for groups without a leader, and makes this node a candidate when [`elections`](super::elections) says
//! so.
//!
//! Must never: wait for an election, or look closely at more than a few sleepers at a time.

use std::collections::HashSet;
use std::sync::Arc;

use rand::RngExt;
use rand::seq::IteratorRandom;
use tokio::time::Instant;

use super::Liveness;
use super::elections::{Candidacy, rank};
use super::sweeps::Sweeps;
use crate::group::Group;
use crate::groups::Groups;
use crate::transport::Peers;
use crate::types::{GroupId, RaftNodeId};

/// How many sleepers without a leader are looked at in one search. This is several times as many as may be woken, so that this node finds
/// enough in which it is the first candidate.
const SLEEPERS_AT_HAND: usize = 1024;

impl Liveness {
    /// This broker, and those that it reaches.
    fn reachable_brokers(&self, peers: &Peers) -> Vec<i32> {
        peers.ids().into_iter().filter(|peer| self.is_reachable(*peer)).chain([self.inner.me]).collect()
    }

    /// Starts elections in the groups of this node that have no live leader.
    pub(super) fn hold_elections(&self, sweeps: &mut Sweeps) {
        let Some(groups) = self.groups() else { return };
        // Read before the groups are checked, so that a change in the meantime leads to another check.
        let seen = (self.generation(), groups.generation());
        let some_lack_a_leader = self.inner.elections.lock().any_leaderless();
        if !sweeps.is_due(seen, some_lack_a_leader) {
            return;
        }
        let now = Instant::now();
        let lacks_leader = |id: &GroupId| groups.get(*id).is_some_and(|group| group.elected().is_none());
        let ids: HashSet<GroupId> = self.unclaimed(groups.ids()).into_iter().filter(lacks_leader).collect();
        let leaderless = self.at_hand(&groups, &ids);
        let alive = self.reachable_brokers(groups.peers());
        let is_alive = |broker| alive.contains(&broker);
        // A sleeper is not woken for an election that it cannot win.
        let may_win =
            |group: &Group| !group.is_asleep() || group.is_majority(|voter| is_alive(voter.broker()));
        let ranked =
            |group: Arc<Group>| (group.is_asleep(), rank(&group.voters(), group.me(), is_alive), group);
        let mut leaderless: Vec<_> =
            leaderless.into_iter().filter(|group| may_win(group)).map(ranked).collect();
        // A newly elected leader takes this lock too, so it is not held during the search through all groups.
        let mut elections = self.inner.elections.lock();
        elections.set_leaderless(&ids, now);
        let mut free = elections.free(now);
        leaderless
            .sort_by_cached_key(|(is_asleep, rank, group)| elections.place(group.id(), *is_asleep, *rank));
        for (is_asleep, rank, group) in leaderless {
            if !free.allows(is_asleep) {
                continue;
            }
            let voters = group.voters();
            let leader_is_lost = self.leader_is_lost(&group, &voters, now)
                || (elections.is_overdue(group.id(), now) && self.leader_is_back(&group));
            let heir = group.voted_for().filter(|(heir, _)| self.is_reachable(heir.broker()));
            let heir_since = heir.map(|(_, since)| since);
            let jitter = self.inner.random.lock().random();
            let candidacy = elections.candidacy(group.id(), rank, leader_is_lost, heir_since, now, jitter);
            if candidacy.is_some() {
                elections.count(group.id(), is_asleep, &mut free);
            }
            match candidacy {
                Some(Candidacy::TakeOver) => group.take_over(),
                Some(Candidacy::Elect) => group.elect(),
                None => {}
            }
        }
    }

    /// Those of the `leaderless` groups in which an election may begin now: all that are awake, and some sleepers, drawn by lot.
    fn at_hand(&self, groups: &Groups, leaderless: &HashSet<GroupId>) -> Vec<Arc<Group>> {
        if leaderless.is_empty() {
            return Vec::new();
        }
        let mut at_hand = groups.awake();
        at_hand.retain(|group| leaderless.contains(&group.id()) && !group.is_asleep());
        let drawn = leaderless.iter().sample(&mut *self.inner.random.lock(), SLEEPERS_AT_HAND);
        at_hand.extend(drawn.into_iter().filter_map(|id| groups.get(*id)).filter(|group| group.is_asleep()));
        at_hand
    }

    /// Whether the leader that this replica last followed is reachable, although no node claims the group. That leader
    /// has restarted, or has stepped down or aside without a successor. This is false while this node does not hear a
    /// majority: no candidate could win then, and the leader continues once it hears a majority again.
    fn leader_is_back(&self, group: &Group) -> bool {
        group.last_leader().is_some_and(|leader| self.is_reachable(leader.broker()))
            && self.hears_a_majority(group)
    }

    /// Whether a majority of the voters does not hear the leader that this replica last followed. What this node finds
    /// alone, for example a refused connection, is not enough: it may only be a cut link.
    fn leader_is_lost(&self, group: &Group, voters: &[RaftNodeId], now: Instant) -> bool {
        let Some(leader) = group.last_leader().map(RaftNodeId::broker) else { return false };
        let voters: Vec<i32> = voters.iter().map(|v| v.broker()).collect();
        self.inner.contacts.lock().is_lost(leader, &voters, self.inner.me, now)
    }
}
