//! The members of a group, and the steps from one set of voters to another.
//!
//! A change takes several steps. New replicas first become learners and catch up. A leader that is to leave hands over the
//! leadership. Then the voters change jointly (section 6 of the Raft paper), and learners that are no longer wanted are dropped.
//! Each step is decided from the present state of the group, so that another leader can continue where the last one stopped.
//!
//! Must never: do I/O, or give up a voter while too few of the remaining voters have the log.

use std::collections::BTreeSet;

use crate::types::RaftNodeId;

/// The members of a group, by the newest membership entry in its log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Members {
    /// The voter sets: one, or two while a change is joint. A decision needs a majority of each.
    pub voter_sets: Vec<BTreeSet<RaftNodeId>>,
    /// The replicas that receive the log and do not vote.
    pub learners: BTreeSet<RaftNodeId>,
    /// Whether the membership entry is committed.
    pub committed: bool,
}

impl Members {
    /// All replicas that vote in any of the sets.
    pub fn voters(&self) -> BTreeSet<RaftNodeId> {
        self.voter_sets.iter().flatten().copied().collect()
    }

    /// Whether the voters are exactly these, by a committed change that is not joint any more.
    fn is_settled_on(&self, voters: &BTreeSet<RaftNodeId>) -> bool {
        self.committed && self.voter_sets.len() == 1 && self.voter_sets.first() == Some(voters)
    }
}

/// The leader's next step towards a [`Goal`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Add these replicas as learners.
    AddLearners(BTreeSet<RaftNodeId>),
    /// Wait until these replicas have caught up.
    Await(BTreeSet<RaftNodeId>),
    /// Hand the leadership over to the first of these voters that takes it, because the leader is to leave.
    HandOver(Vec<RaftNodeId>),
    /// Make these replicas the voters.
    ChangeVoters(BTreeSet<RaftNodeId>),
    /// Remove these learners.
    DropLearners(BTreeSet<RaftNodeId>),
    /// Nothing is left to do: the group has reached its goal.
    Done,
}

/// The members that a group is to have.
#[derive(Debug, Clone)]
pub struct Goal<'a> {
    /// The voters that the group is to have, the preferred leader first.
    pub voters: &'a [RaftNodeId],
    /// The learners that the group is to have. They need not have caught up.
    pub learners: &'a BTreeSet<RaftNodeId>,
    /// How many of these voters must have caught up before the old voters are replaced. It takes at least a majority of
    /// them in any case.
    pub min_in_sync: usize,
}

/// Returns the next step of the leader `me` towards the goal. `caught_up` says whether a replica is alive and at the
/// end of the leader's log; it is not asked about the leader itself.
pub fn next_step(
    me: RaftNodeId,
    members: &Members,
    goal: &Goal<'_>,
    caught_up: impl Fn(RaftNodeId) -> bool,
) -> Step {
    let wanted: BTreeSet<RaftNodeId> = goal.voters.iter().copied().collect();
    let voters = members.voters();
    let all = &voters | &members.learners;
    let missing: BTreeSet<_> = wanted.union(goal.learners).filter(|id| !all.contains(id)).copied().collect();
    if !missing.is_empty() {
        return Step::AddLearners(missing);
    }
    if members.is_settled_on(&wanted) {
        let superfluous: BTreeSet<_> = members.learners.difference(goal.learners).copied().collect();
        return if superfluous.is_empty() { Step::Done } else { Step::DropLearners(superfluous) };
    }
    let is_in_sync = |id: &RaftNodeId| *id == me || caught_up(*id);
    let behind: BTreeSet<_> = wanted.iter().filter(|id| !is_in_sync(id)).copied().collect();
    let enough = goal.min_in_sync.min(wanted.len()).max(wanted.len() / 2 + 1);
    let newcomers_lag = behind.iter().any(|id| !voters.contains(id));
    if newcomers_lag || wanted.len() - behind.len() < enough {
        return Step::Await(behind);
    }
    if wanted.contains(&me) {
        return Step::ChangeVoters(wanted);
    }
    let targets: Vec<_> =
        goal.voters.iter().filter(|id| voters.contains(id) && !behind.contains(id)).copied().collect();
    if targets.is_empty() {
        // None of the remaining voters can lead yet, so the new replicas first become voters beside the old ones.
        return Step::ChangeVoters(&voters | &wanted);
    }
    Step::HandOver(targets)
}

#[cfg(test)]
mod tests;
