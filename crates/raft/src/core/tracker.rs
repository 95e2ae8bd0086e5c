//! What a leader in the steady state knows of its replicas' logs, and which entries are therefore committed.
//!
//! Must never: do I/O or read a clock.

use std::collections::BTreeSet;

use super::Progress;
use crate::types::RaftNodeId;

/// How entries get to a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Flow {
    /// It has been sent the whole log, and is sent each new entry at once.
    Replicate,
    /// It has been sent the log up to this index. The rest is read from the WAL.
    Backlog(u64),
    /// A message has failed. It is sent no entries until it responds to a heartbeat.
    Paused,
}

/// A follower, as its leader sees it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Target {
    pub(super) progress: Progress,
    pub(super) flow: Flow,
}

impl Target {
    /// Continues after the last entry that the follower has acknowledged, in a log that ends at `last`.
    pub(super) fn resume(&mut self, last: u64) {
        self.flow = match self.progress.matched {
            Some(matched) if matched >= last => Flow::Replicate,
            Some(matched) => Flow::Backlog(matched),
            None => Flow::Paused,
        };
    }
}

/// The progress of all replicas of a group.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Tracker {
    /// The last index on the leader's own disk.
    durable: u64,
    pub(super) followers: Vec<Target>,
}

impl Tracker {
    /// Begins with a log that is on the leader's disk up to `last`. Followers that lack entries are paused. Returns
    /// `None` unless the leader and the voting `followers` are exactly the one set in `voter_sets`.
    pub(super) fn new(
        leader: RaftNodeId,
        voter_sets: &[BTreeSet<RaftNodeId>],
        followers: &[Progress],
        last: u64,
    ) -> Option<Self> {
        let voters = followers.iter().filter(|f| f.votes).map(|f| f.node).chain([leader]);
        if voter_sets != [voters.collect()] {
            return None;
        }
        let follower = |progress: &Progress| Target {
            progress: *progress,
            flow: if progress.matched == Some(last) { Flow::Replicate } else { Flow::Paused },
        };
        Some(Self { durable: last, followers: followers.iter().map(follower).collect() })
    }

    pub(super) fn progress(&self) -> Vec<Progress> {
        self.followers.iter().map(|follower| follower.progress).collect()
    }

    pub(super) fn follower(&mut self, node: RaftNodeId) -> Option<&mut Target> {
        self.followers.iter_mut().find(|follower| follower.progress.node == node)
    }

    pub(super) fn with_flow(&self, flow: Flow) -> impl Iterator<Item = RaftNodeId> {
        self.followers.iter().filter(move |follower| follower.flow == flow).map(|f| f.progress.node)
    }

    /// Notes that the leader's disk has the log up to `index`.
    pub(super) fn flushed(&mut self, index: u64) {
        self.durable = self.durable.max(index);
    }

    /// The highest index that is on the disks of a majority of the voters.
    pub(super) fn quorum_index(&self) -> Option<u64> {
        let on_disks = || self.voters().map(|f| f.progress.matched).chain([Some(self.durable)]).flatten();
        on_disks().filter(|index| self.is_majority(on_disks().filter(|other| other >= index).count())).max()
    }

    /// Whether the voters that are sent entries are a majority together with the leader.
    pub(super) fn can_commit(&self) -> bool {
        self.is_majority(1 + self.voters().filter(|follower| follower.flow != Flow::Paused).count())
    }

    fn voters(&self) -> impl Iterator<Item = &Target> {
        self.followers.iter().filter(|follower| follower.progress.votes)
    }

    fn is_majority(&self, count: usize) -> bool {
        2 * count > 1 + self.voters().count()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn node(broker: i32) -> RaftNodeId {
        RaftNodeId::new(broker, 1)
    }

    fn set(brokers: impl IntoIterator<Item = i32>) -> BTreeSet<RaftNodeId> {
        brokers.into_iter().map(node).collect()
    }

    /// Followers from broker 2 on, each with its matched index and whether it votes.
    fn followers(all: &[(Option<u64>, bool)]) -> Vec<Progress> {
        let progress =
            |(broker, &(matched, votes))| Progress { node: node(broker), matched, acked: None, votes };
        (2..).zip(all).map(progress).collect()
    }

    fn tracker(last: u64, all: &[(Option<u64>, bool)]) -> Tracker {
        let followers = followers(all);
        let voters = followers.iter().filter(|f| f.votes).map(|f| f.node.broker()).chain([1]);
        Tracker::new(node(1), &[set(voters)], &followers, last).unwrap()
    }

    #[test]
    fn only_one_voter_set_with_the_leader_in_it_is_tracked() {
        let followers = followers(&[(Some(5), true), (Some(5), true), (Some(5), false)]);
        let is_tracked = |sets: &[BTreeSet<RaftNodeId>]| Tracker::new(node(1), sets, &followers, 5).is_some();
        assert!(is_tracked(&[set([1, 2, 3])]));
        assert!(!is_tracked(&[set([1, 2, 3]), set([1, 2, 3])]), "joint consensus");
        assert!(!is_tracked(&[set([2, 3])]), "the leader is leaving");
        assert!(!is_tracked(&[set([1, 2, 3, 4])]), "the progress is from an earlier membership");
    }

    #[test]
    fn learners_and_paused_voters_do_not_help_to_commit() {
        assert!(tracker(5, &[]).can_commit());
        assert!(tracker(5, &[(Some(5), true), (None, true)]).can_commit());
        assert!(!tracker(5, &[(Some(4), true), (None, true), (Some(5), false)]).can_commit());
    }

    #[test]
    fn a_follower_resumes_after_what_it_has_acknowledged() {
        let mut tracker = tracker(5, &[(Some(9), true), (Some(4), true), (None, true)]);
        tracker.followers.iter_mut().for_each(|follower| follower.resume(9));
        let flows: Vec<_> = tracker.followers.iter().map(|follower| follower.flow).collect();
        assert_eq!(flows, [Flow::Replicate, Flow::Backlog(4), Flow::Paused]);
    }

    proptest! {
        #[test]
        fn the_quorum_index_is_the_median_of_the_voters_disks(
            own in 0u64..6,
            others in prop::collection::vec((prop::option::of(0u64..6), any::<bool>()), 0..7),
        ) {
            let mut disks: Vec<_> = others.iter().filter(|(_, votes)| *votes).map(|(at, _)| *at).collect();
            disks.push(Some(own));
            disks.sort_unstable();
            prop_assert_eq!(tracker(own, &others).quorum_index(), disks[(disks.len() - 1) / 2]);
        }
    }
}
