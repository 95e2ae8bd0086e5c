//! The replication progress of a group's members, as the leader sees it.

use tokio::time::Instant;

use super::View;
use crate::types::RaftNodeId;

/// The replication progress of one member, as the leader sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Progress {
    /// The replica.
    pub node: RaftNodeId,
    /// The last index that is known to be on this replica's disk.
    pub matched: Option<u64>,
    /// When the leader sent the newest message that this replica has acknowledged.
    pub acked: Option<Instant>,
    /// Whether it votes; a learner does not.
    pub votes: bool,
}

impl Progress {
    /// Adds what else is known of the replica in the same term.
    pub(super) fn advance(&mut self, matched: Option<u64>, acked: Option<Instant>) {
        (self.matched, self.acked) = (self.matched.max(matched), self.acked.max(acked));
    }
}

/// A leader's view of its group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Replication {
    /// The last index of the leader's own log.
    pub last: Option<u64>,
    /// The last index that a quorum has.
    pub committed: Option<u64>,
    /// The last index that is applied here.
    pub applied: Option<u64>,
    /// All other members.
    pub followers: Vec<Progress>,
}

impl Replication {
    /// The last index that is known to be on a follower's disk.
    pub fn matched(&self, node: RaftNodeId) -> Option<u64> {
        self.followers.iter().find(|follower| follower.node == node)?.matched
    }

    /// Adds what else is known of a follower in the same term.
    pub(super) fn advance(&mut self, node: RaftNodeId, matched: Option<u64>, acked: Option<Instant>) {
        if let Some(follower) = self.followers.iter_mut().find(|follower| follower.node == node) {
            follower.advance(matched, acked);
        }
    }

    /// Whether every available follower has the log up to `index`.
    pub(super) fn has_reached(&self, index: Option<u64>, view: &impl View) -> bool {
        !self.lagging(index).any(|node| view.is_available(node))
    }

    /// The followers that are not known to have the log up to `index`.
    pub(super) fn lagging(&self, index: Option<u64>) -> impl Iterator<Item = RaftNodeId> {
        self.followers.iter().filter(move |follower| follower.matched < index).map(|follower| follower.node)
    }
}
