//! A node verifies its own replica of a group, because the replica of another node is corrupt: it reads the
//! entries that the other has lost.
//!
//! Before a corrupt log is given up, another replica must have everything that is in it. Old entries are
//! seldom read, so corruption of them can go unnoticed for long: only reading them shows that they are whole.
//!
//! A node gives up its log only if the leader's replica passes verification. A majority must follow that
//! leader, in a term no older than any that the log knows of. Any other replica may lack entries that were
//! committed without it.
//!
//! Must never: confirm a replica that is known to be corrupt, or starve clients of disk time.

use std::ops::Range;
use std::sync::Arc;

use chronik_util::blocking;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::Maintenance;
use chronik_cluster::calls::{Method, PeerError, json_call};
use chronik_cluster::view::{raft_id, replica};
use chronik_metadata::{BrokerId, Replica};
use chronik_raft::{GroupId, RaftNodeId};
use chronik_wal::{Activity, GroupLog, WalError};

/// How many bytes are read at once.
const PIECE: usize = 4 << 20;

/// Asks a node to verify its replica of a group.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct VerifyRequest {
    group: GroupId,
    /// The replica that is corrupt, on the node that asks.
    damaged: Replica,
    /// The indexes of the entries that the other node must have. Entries that it has purged are not needed.
    entries: Range<u64>,
    /// The newest term that the corrupt log knows of, if it is to be given up: then only the leader can
    /// confirm.
    given_up_in: Option<u64>,
}

// The reply says whether the replica passed.
json_call!(Method::Vouch, VerifyRequest => bool);

impl VerifyRequest {
    /// The request to a replica that is to take over the leadership: whether it has these entries. The
    /// corrupt log is kept.
    pub(crate) fn to_transferee(group: GroupId, damaged: RaftNodeId, entries: Range<u64>) -> Self {
        Self { group, damaged: replica(damaged), entries, given_up_in: None }
    }

    /// The request to the leader: whether it has everything, so that the corrupt log can be given up.
    pub(crate) fn to_leader(damaged: RaftNodeId, log: &GroupLog) -> Self {
        let state = log.state();
        let term = state.vote.map_or(0, |vote| vote.term).max(state.last.map_or(0, |id| id.term));
        Self { given_up_in: Some(term), ..Self::to_transferee(log.id(), damaged, 0..u64::MAX) }
    }
}

/// Whether a node can confirm its replica. `leads` is the term in which it leads a majority, if it does.
fn can_confirm(leads: Option<u64>, given_up_in: Option<u64>) -> bool {
    given_up_in.is_none_or(|newest| leads.is_some_and(|term| term >= newest))
}

impl Maintenance {
    /// Whether that node serves the group, has these entries, and knows of no corruption in its log. Reading
    /// a long log takes its time.
    pub(crate) async fn confirms(&self, node: BrokerId, question: &VerifyRequest) -> bool {
        self.context.caller.call(node, question.clone()).await == Ok(true)
    }

    /// Answers another node whose log is corrupt.
    pub async fn verify_replica(self: Arc<Self>, question: VerifyRequest) -> Result<bool, PeerError> {
        let VerifyRequest { group, damaged, entries, given_up_in } = question;
        let group = self.context.groups.get(group).ok_or("the group does not run on this node")?;
        group.note_damaged(raft_id(damaged));
        let serves = self.context.partitions.get(group.id()).is_none_or(|p| p.broken().is_none());
        let is_corrupt = group.log().damaged_entry().is_some();
        let sound = serves && !is_corrupt && is_sound(group.log(), entries).await?;
        // Leadership is checked last, because reading takes time and another node may lead by now.
        Ok(sound && (given_up_in.is_none() || can_confirm(group.leads_a_majority().await, given_up_in)))
    }
}

/// Reads the entries from the disk to find corruption. Pauses after each piece for as long as reading it
/// took, to leave the disk to clients.
async fn is_sound(log: &GroupLog, entries: Range<u64>) -> Result<bool, PeerError> {
    let end = entries.end.min(log.state().next_index());
    let mut next = entries.start;
    if next >= end && !entries.is_empty() {
        return Ok(false);
    }
    while next < end {
        let (log, began) = (log.clone(), Instant::now());
        let read =
            blocking::run(move || log.metered(Activity::Replication, |log| log.examine(next..end, PIECE)));
        let (read, cost) = read.await.ok_or_else(|| PeerError::other(WalError::Closed))?;
        match read {
            // The rest has not reached the disk yet.
            Ok(entries) if entries.is_empty() => break,
            Ok(entries) => next += entries.len() as u64,
            Err(WalError::Purged { first, .. }) => next = first,
            Err(WalError::Corrupt { .. }) => return Ok(false),
            Err(e) => return Err(PeerError::other(e)),
        }
        tokio::time::sleep(began.elapsed().max(cost.pause)).await;
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::can_confirm;

    #[test]
    fn a_log_is_given_up_only_for_a_leader_of_its_newest_term_or_a_later_one() {
        assert!(can_confirm(Some(7), Some(7)));
        assert!(can_confirm(Some(8), Some(7)));
        assert!(!can_confirm(Some(6), Some(7)), "it was cut off, and is back");
        assert!(!can_confirm(None, Some(0)), "who does not lead may lack something");
        assert!(can_confirm(None, None), "a transfer target need not lead");
    }
}
