//! One node of the model: the production [`Core`], a log whose end may not be durable, and pending work.

use std::collections::BTreeSet;

use super::network::Callback;
use super::raft::Role;
use crate::core::membership::Members;
use crate::core::{Backlog, Change, Core, EntryId, LogEntry, Period, View, Vote};
use crate::types::RaftNodeId;

pub(super) const NODES: [usize; 3] = [0, 1, 2];

pub(super) fn replica(node: usize) -> RaftNodeId {
    RaftNodeId::new(node as i32, 1)
}

pub(super) fn others(node: usize) -> [usize; 2] {
    [(node + 1) % 3, (node + 2) % 3]
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Entry {
    pub(super) id: EntryId,
    /// Unique to each proposal; `None` in a leader's first entry.
    pub(super) command: Option<u8>,
}

impl LogEntry for Entry {
    fn id(&self) -> EntryId {
        self.id
    }

    fn is_command(&self) -> bool {
        self.command.is_some()
    }
}

/// What waits for the disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Waiter {
    /// A steady leader's own append.
    Proposal(Period),
    /// The acknowledgement of that leader's message.
    Response(usize, Callback),
    /// openraft's own append.
    Instance,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Node {
    pub(super) core: Core,
    pub(super) store: Store,
    pub(super) restarts: u8,
    /// The instance of openraft, if one runs.
    pub(super) instance: Option<Role>,
    /// The WAL's queue: each waiter with the index that it waits for.
    pub(super) flushes: Vec<(u64, Waiter)>,
    pub(super) change: Option<Change>,
    pub(super) backlogs: Vec<(Period, Backlog)>,
    pub(super) scheduled: Scheduled,
    /// Whether a peer has returned since the last heartbeat.
    pub(super) has_peer_returned: bool,
}

/// The tasks and timers that a node has started.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Scheduled {
    pub(super) notification: bool,
    pub(super) wake: bool,
    /// A wake that a caller waits for.
    pub(super) delegation: bool,
    /// The term in which the node campaigns once it is awake.
    pub(super) campaign: Option<u64>,
}

impl Node {
    pub(super) fn new(node: usize, store: Store, restarts: u8) -> Self {
        Self {
            core: Core::new(replica(node)),
            store,
            restarts,
            instance: None,
            flushes: Vec::new(),
            change: None,
            backlogs: Vec::new(),
            scheduled: Scheduled::default(),
            has_peer_returned: false,
        }
    }

    /// Queues a waiter for the whole log.
    pub(super) fn await_flush(&mut self, waiter: Waiter) {
        self.flushes.push((self.store.end().index, waiter));
    }
}

/// The state that the core and openraft share.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Store {
    /// Always durable.
    pub(super) vote: Vote,
    /// Begins with the index 0, and is never empty.
    pub(super) log: Vec<Entry>,
    pub(super) durable: u64,
    pub(super) applied: u64,
    pub(super) is_elected: bool,
    /// The peer that the liveness driver takes for dead.
    pub(super) unreachable: Option<usize>,
    /// The peer whose disk or bulk stream the liveness driver takes for faulty.
    pub(super) obstructed: Option<usize>,
}

impl Store {
    pub(super) fn end(&self) -> EntryId {
        self.log[self.log.len() - 1].id
    }

    pub(super) fn up_to(&self, index: u64) -> &[Entry] {
        &self.log[..self.log.len().min(index as usize + 1)]
    }
}

impl View for Store {
    fn vote(&self) -> Option<Vote> {
        Some(self.vote)
    }

    fn last(&self) -> Option<EntryId> {
        Some(self.end())
    }

    fn id_at(&self, index: u64) -> Option<EntryId> {
        self.log.get(index as usize).map(Entry::id)
    }

    fn is_durable(&self, index: u64) -> bool {
        index <= self.durable
    }

    fn applied(&self) -> Option<EntryId> {
        self.id_at(self.applied)
    }

    fn members(&self) -> Members {
        Members { voter_sets: vec![NODES.map(replica).into()], learners: BTreeSet::new(), committed: true }
    }

    fn elected(&self) -> Option<u64> {
        self.is_elected.then_some(self.vote.term)
    }

    fn leads(&self, term: u64) -> bool {
        self.elected() == Some(term)
    }

    fn is_available(&self, peer: RaftNodeId) -> bool {
        self.is_reachable(peer) && self.obstructed.map(replica) != Some(peer)
    }

    fn is_reachable(&self, peer: RaftNodeId) -> bool {
        self.unreachable.map(replica) != Some(peer)
    }
}
