//! The part of the driver that looks for groups without a leader, and makes this node a candidate when [`elections`](crate::core::liveness::elections) says
//! so.
//!
//! Must never: wait for an election, or inspect more than a few queued groups at a time.

use std::sync::Arc;
use std::time::Duration;

use rand::RngExt;
use tokio::time::Instant;

use super::Liveness;
use crate::core::Phase;
use crate::core::liveness::elections::{Candidacy, Kind, rank};
use crate::core::liveness::sweeps::Sweep;
use crate::groups::Groups;
use crate::replica::group::Group;
use crate::transport::Peers;
use crate::types::{GroupId, RaftNodeId};

/// The most groups of an election queue that are checked in one pass.
const MAX_CHECKED: usize = 1024;

impl Liveness {
    /// This broker, and those that it reaches.
    fn reachable_brokers(&self, peers: &Peers) -> Vec<i32> {
        peers.ids().into_iter().filter(|peer| self.is_reachable(*peer)).chain([self.inner.me]).collect()
    }

    /// Starts elections in the groups of this node that have no live leader.
    pub(super) fn hold_elections(&self) {
        let Some(groups) = self.groups() else { return };
        let now = Instant::now();
        self.find_leaderless(&groups, now);
        let reachable = self.reachable_brokers(groups.peers());
        let run_for = |id| groups.get(id).is_some_and(|group| self.run_if_due(&group, &reachable, now));
        // A newly elected leader takes the lock of the elections too, so it is not held while groups are
        // checked.
        let elections = || self.inner.elections.lock();

        let free = elections().free(Kind::Busy, now);
        let wakes = elections().limit_wakes(free, groups.spare_instances(), now);
        let is_awake = |id| groups.get(id).is_some_and(|group| group.phase() == Phase::Awake);
        let (busy, mut begun) = (elections().busy(), 0);
        for id in busy {
            if begun == free {
                break;
            }
            begun += usize::from((begun < wakes || is_awake(id)) && run_for(id));
        }

        for kind in [Kind::New, Kind::Quiesced] {
            let free = elections().free(kind, now);
            let free = elections().limit_wakes(free, groups.spare_instances(), now);
            let candidates = elections().queue_len(kind).min(MAX_CHECKED);
            let in_turn = std::iter::from_fn(|| elections().take_turn(kind)).take(candidates);
            in_turn.filter(|id| run_for(*id)).take(free).for_each(drop);
        }
    }

    /// Records which groups have gained or lost their leader.
    fn find_leaderless(&self, groups: &Groups, now: Instant) {
        let alive = self.alive();
        let sweep = self.inner.sweeps.lock().take(&alive);
        let suspects = match sweep {
            Sweep::Only(named) => named,
            Sweep::All => {
                let mut suspects = self.inner.elections.lock().leaderless();
                suspects.extend(self.unclaimed(groups.ids(), &alive));
                suspects
            }
        };
        for id in suspects {
            let leader = self.inner.claims.read().leadership(id).map(|claim| claim.leader);
            let leader = leader.filter(|leader| alive.contains(leader));
            let group = groups.get(id).map(|group| (group.elected().is_some(), group));
            let elections = || self.inner.elections.lock();
            match (group, leader) {
                (Some((true, _)), _) => elections().note_win(id, now),
                (Some((false, group)), None) => {
                    let kind = kind_of(&group);
                    elections().note_leaderless(id, kind, now);
                }
                (Some(_), Some(leader)) if leader != self.inner.me => {
                    elections().note_win_of_another(id, now);
                }
                _ => elections().forget(id),
            }
        }
    }

    /// Those of the groups that none of the brokers in `alive` claims.
    fn unclaimed(&self, mut groups: Vec<GroupId>, alive: &[i32]) -> Vec<GroupId> {
        let claims = self.inner.claims.read();
        groups.retain(|group| claims.leadership(*group).is_none_or(|l| !alive.contains(&l.leader)));
        groups
    }

    /// Makes this node a candidate in a group without a leader, if it is its turn. Returns whether it did.
    fn run_if_due(&self, group: &Arc<Group>, reachable: &[i32], now: Instant) -> bool {
        let is_reachable = |broker| reachable.contains(&broker);
        // Across a one-way cut this node could still collect votes. The voters would not learn of its leadership,
        // nor it of theirs, and they would depose each other in turn.
        if !group.is_majority(|voter| is_reachable(voter.broker())) {
            return false;
        }
        let (id, mut voters) = (group.id(), group.voters());
        voters.sort_by_key(|voter| (!self.is_fit(voter.broker()), self.is_demoted(voter.broker())));
        let may_campaign = |broker| is_reachable(broker) && !self.must_yield(group, broker);
        let is_overdue = self.inner.elections.lock().is_overdue(id, now);
        let leader_is_lost = self.leader_is_lost(group, &voters, now)
            || (is_overdue && self.leader_is_back(group))
            || group.last_leader().is_some_and(|leader| self.must_yield(group, leader.broker()));
        let voted_at =
            group.voted_for().filter(|(target, _)| is_reachable(target.broker())).map(|(_, at)| at);
        let (rank, jitter) = (rank(&voters, group.me(), may_campaign), self.inner.random.lock().random());
        let mut latencies: Vec<Duration> = voters
            .iter()
            .filter(|voter| is_reachable(voter.broker()))
            .map(|voter| self.latency(voter.broker()))
            .collect();
        latencies.sort_unstable();
        let latency =
            latencies.into_iter().take(chronik_util::majority(voters.len())).next_back().unwrap_or_default();
        let term = group.log().state().vote.map_or(0, |vote| vote.term);
        if self.inner.elections.lock().must_wait(id, rank.unwrap_or(0), term, latency, now) {
            return false;
        }
        let candidacy =
            self.inner.elections.lock().candidacy(id, rank, leader_is_lost, voted_at, now, jitter);
        match candidacy {
            Some(Candidacy::TakeOver) => group.take_over(),
            Some(Candidacy::Elect) => group.elect(),
            None => {}
        }
        candidacy.is_some()
    }

    /// Whether the leader that this replica last followed is reachable, although no node claims the group.
    /// That leader has restarted, or has stepped down without a successor. This is false while this node does
    /// not hear a majority: no candidate could win then, and the leader continues once it hears a majority
    /// again.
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

fn kind_of(group: &Group) -> Kind {
    if !group.is_quiesced() {
        Kind::Busy
    } else if group.log().state().vote.is_none() {
        Kind::New
    } else {
        Kind::Quiesced
    }
}
