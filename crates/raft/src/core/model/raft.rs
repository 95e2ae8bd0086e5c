//! Abstract Raft, in place of openraft, which is assumed to be correct.
//!
//! Its own requests and responses take no time, though a response still waits for the follower's disk. A leader
//! finds the end of a follower's log without a search. Like openraft, an instance assumes that the log with
//! which it starts is durable.

use super::cluster::Cluster;
use super::network::{ACCEPTED, Callback, Message};
use super::node::{Entry, NODES, Waiter, others, replica};
use crate::core::{EntryId, Event, Outcome, Phase, Progress, Replication, Request, View, Vote};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Role {
    Follower,
    Candidate,
    /// With the last index on each node's disk.
    Leader([Option<u64>; 3]),
}

impl Cluster {
    pub(super) fn raft_start(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        let matched = NODES.map(|other| (other == at).then_some(node.store.end().index));
        node.instance = Some(if node.store.is_elected { Role::Leader(matched) } else { Role::Follower });
    }

    /// Returns false if the vote has to wait for earlier requests in the WAL's queue.
    fn save_vote(&mut self, at: usize, vote: Vote, role: Role) -> bool {
        if !self.nodes[at].flushes.is_empty() {
            return false;
        }
        let node = &mut self.nodes[at];
        (node.store.vote, node.store.is_elected) = (vote, matches!(role, Role::Leader(_)));
        node.instance = Some(role);
        true
    }

    /// Begins the scheduled campaign, if that is possible now.
    pub(super) fn raft_campaign(&mut self, at: usize) {
        let Some(term) = self.nodes[at].scheduled.campaign else { return };
        self.step(at, Event::Wake);
        let vote = Vote { term, leader: replica(at), committed: false };
        if self.nodes[at].core.phase() == Phase::Awake
            && (term <= self.nodes[at].store.vote.term || self.save_vote(at, vote, Role::Candidate))
        {
            self.nodes[at].scheduled.campaign = None;
        }
    }

    pub(super) fn would_grant(&self, voter: usize, candidate: usize) -> bool {
        let (voter, candidate) = (&self.nodes[voter].store, &self.nodes[candidate]);
        candidate.instance == Some(Role::Candidate)
            && voter.vote.term < candidate.store.vote.term
            && voter.end() <= candidate.store.end()
    }

    /// The voter must be willing to grant its vote. With the candidate's own, that is a majority.
    pub(super) fn raft_vote(&mut self, voter: usize, candidate: usize) {
        self.step(voter, Event::Wake);
        let vote = self.nodes[candidate].store.vote;
        if self.nodes[voter].core.phase() == Phase::Awake
            && self.save_vote(voter, vote, Role::Follower)
            && self.save_vote(candidate, Vote { committed: true, ..vote }, Role::Leader([None; 3]))
        {
            self.raft_propose(candidate, None);
        }
    }

    pub(super) fn raft_propose(&mut self, at: usize, command: Option<u8>) {
        let node = &mut self.nodes[at];
        let id = EntryId { term: node.store.vote.term, index: node.store.end().index + 1 };
        node.store.log.push(Entry { id, command });
        node.await_flush(Waiter::Instance);
        self.note_leader(at, id.term);
    }

    /// Whether the leader has something to send to the follower, and nothing in flight to it.
    pub(super) fn raft_has_news(&self, leader: usize, follower: usize) -> bool {
        let Some(Role::Leader(matched)) = self.nodes[leader].instance else { return false };
        let (ours, theirs) = (&self.nodes[leader].store, &self.nodes[follower].store);
        (matched[follower] < Some(ours.end().index) || theirs.applied < ours.applied)
            && !self.awaits(leader, |c| matches!(c, Callback::Instance(r) if r.to == replica(follower)))
    }

    pub(super) fn raft_replicate(&mut self, leader: usize, follower: usize) {
        let (ours, theirs) = (&self.nodes[leader].store, &self.nodes[follower].store);
        if theirs.vote.term > ours.vote.term {
            self.save_vote(leader, Vote { committed: false, ..theirs.vote }, Role::Follower);
            return;
        }
        let common = ours.log.iter().zip(&theirs.log).take_while(|(a, b)| a.id == b.id).count();
        let (term, prev) = (ours.vote.term, ours.log[common - 1].id);
        let request =
            Request { to: replica(follower), term, prev, last: ours.end().index, commit: ours.applied };
        self.receive(&self.message(leader, request, Callback::Instance(request)));
    }

    /// Returns false if the message has to wait for the disk.
    pub(super) fn raft_append(&mut self, message: &Message) -> bool {
        let (from, at, request) = (message.stream.from, message.stream.to, message.request);
        let vote = self.nodes[at].store.vote;
        let is_stale = request.term < vote.term;
        if !is_stale && vote != message.vote() && !self.save_vote(at, message.vote(), Role::Follower) {
            return false;
        }
        if is_stale || self.nodes[at].store.id_at(request.prev.index) != Some(request.prev) {
            self.respond(from, message.callback, Outcome::Rejected);
            return true;
        }
        let store = &mut self.nodes[at].store;
        if let Some(first) = message.entries.iter().position(|e| store.id_at(e.id.index) != Some(e.id)) {
            store.log.truncate(message.entries[first].id.index as usize);
            store.durable = store.durable.min(store.end().index);
            store.log.extend(&message.entries[first..]);
        }
        if store.is_durable(request.last) {
            self.respond(from, message.callback, ACCEPTED);
        } else {
            self.nodes[at].await_flush(Waiter::Response(from, message.callback));
        }
        self.apply(at, request.commit.min(request.last));
        true
    }

    pub(super) fn raft_matched(&mut self, leader: usize, request: Request) {
        if self.nodes[leader].store.vote.term == request.term {
            self.raft_flushed(leader, request.to.broker() as usize, request.last);
        }
    }

    /// Counts that the disk of `node` has the leader's log up to `index`.
    pub(super) fn raft_flushed(&mut self, leader: usize, node: usize, index: u64) {
        let Some(Role::Leader(matched)) = &mut self.nodes[leader].instance else { return };
        matched[node] = matched[node].max(Some(index));
        let mut sorted = *matched;
        sorted.sort_unstable();
        let store = &self.nodes[leader].store;
        if let Some(id) =
            sorted[1].and_then(|index| store.id_at(index)).filter(|id| id.term == store.vote.term)
        {
            self.apply(leader, id.index);
        }
    }

    /// What openraft's metrics would report.
    pub(super) fn raft_replication(&self, at: usize) -> Option<Replication> {
        let Some(Role::Leader(matched)) = self.nodes[at].instance else { return None };
        let progress =
            |node| Progress { node: replica(node), matched: matched[node], acked: None, votes: true };
        let (last, applied) = (Some(self.nodes[at].store.end().index), Some(self.nodes[at].store.applied));
        Some(Replication { last, committed: applied, applied, followers: others(at).map(progress).into() })
    }
}
