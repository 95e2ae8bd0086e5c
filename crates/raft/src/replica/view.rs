//! Shows the log, the vote and the members to the core, in its own types.

use openraft::raft::AppendEntriesRequest;

use super::group::Group;
use crate::core::membership::Members;
use crate::core::{Append, EntryId, LogEntry, View, Vote};
use crate::types::{Entry, EntryPayload, LogId, RaftNodeId, TypeConfig, term_of};

impl View for Group {
    fn vote(&self) -> Option<Vote> {
        let vote = self.log().state().vote?;
        Some(Vote { term: vote.term, leader: RaftNodeId::from_raw(vote.leader), committed: vote.committed })
    }

    fn last(&self) -> Option<EntryId> {
        self.log().state().last.map(stored_id)
    }

    fn id_at(&self, index: u64) -> Option<EntryId> {
        self.log().id_at(index).ok()?.map(stored_id)
    }

    fn is_durable(&self, index: u64) -> bool {
        self.log().is_durable(index)
    }

    fn applied(&self) -> Option<EntryId> {
        self.machine.applied_id().map(entry_id)
    }

    fn members(&self) -> Members {
        self.members()
    }

    fn elected(&self) -> Option<u64> {
        self.elected()
    }

    fn leads(&self, term: u64) -> bool {
        self.leads() == Some(term) && !self.is_abandoned(term)
    }

    fn is_available(&self, replica: RaftNodeId) -> bool {
        let (from, to) = (self.me().broker(), replica.broker());
        self.node.upgrade().is_some_and(|node| node.common().liveness.can_replicate(from, to))
    }

    fn is_reachable(&self, replica: RaftNodeId) -> bool {
        self.node.upgrade().is_some_and(|node| node.common().liveness.is_reachable(replica.broker()))
    }
}

impl LogEntry for Entry {
    fn id(&self) -> EntryId {
        entry_id(self.log_id)
    }

    fn is_command(&self) -> bool {
        matches!(self.payload, EntryPayload::Normal(_))
    }
}

pub(super) fn append_of(rpc: &AppendEntriesRequest<TypeConfig>) -> Append<'_, Entry> {
    let (term, leader) = (rpc.vote.leader_id.term, RaftNodeId::from_raw(rpc.vote.leader_id.voted_for));
    Append {
        vote: Vote { term, leader, committed: rpc.vote.committed },
        prev: rpc.prev_log_id.map(entry_id),
        entries: &rpc.entries,
        commit: rpc.leader_commit.map(|id| id.index),
    }
}

fn entry_id(id: LogId) -> EntryId {
    EntryId { term: term_of(&id), index: id.index }
}

fn stored_id(id: chronik_wal::LogId) -> EntryId {
    EntryId { term: id.term, index: id.index }
}
