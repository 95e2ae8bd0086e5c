//! Decides when this node becomes a candidate in its groups without a live leader.
//!
//! The live voters become candidates half an election timeout apart, in the order of the group's voters, so that only one of them
//! runs at a time. A voter that has just voted for another candidate first waits an election timeout for the news that this
//! candidate leads. On a busy machine the news comes late, and a voter that ran in the meantime would depose the new leader.
//!
//! Candidates do not wait for the lease of a lost leader. The first one takes over when a majority of the voters does not hear
//! the leader, or when the leader is alive but has not claimed the group for half an election timeout. If the take-over fails,
//! because this replica's log lacks entries that another one has, ordinary elections follow, with growing pauses.
//!
//! With slow disks or links, a further candidacy would interrupt the election in progress. The pauses therefore grow
//! with the observed latency, and with each term that has ended without a leader.
//!
//! When a node that led thousands of groups dies, all of them lose their leader. If all elections ran at
//! once, they would delay each other and the gossip until the next node was considered dead. So each [`Kind`]
//! of group has its own limit on concurrent elections. Among busy groups, those that have waited longest come
//! first. The others wait in an [`ElectionQueue`].
//!
//! In a long queue, most groups wait much longer than the stagger between voters. While other nodes keep
//! winning elections in it, this node therefore campaigns only where it is the first candidate. A group whose
//! first candidate cannot win may have to wait until the queue is short.
//!
//! Must never: do I/O, read a clock, or decide who leads. It proposes candidates, and Raft's votes decide.

mod queue;

use std::collections::BTreeSet;
use std::collections::hash_map::{Entry, HashMap};
use std::time::Duration;

use tokio::time::Instant;

use self::queue::ElectionQueue;
use crate::timing::{LATENCIES_PER_ELECTION, Timing};
use crate::types::{GroupId, RaftNodeId};

/// The most elections of this node that may be in flight at a time in busy groups.
const BATCH_LIMIT: usize = 256;
/// How many terms may end without a leader before the candidates back off.
const TERMS_WITHOUT_BACKOFF: u32 = 2;
/// How often the backoff doubles, from one election timeout.
const MAX_DOUBLINGS: u32 = 4;

/// The state of a group when it lost its leader. A quiesced group keeps its kind although an election wakes
/// it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// It was awake, so it is in use.
    Busy,
    /// It is quiesced and has never had a leader. A client is waiting for the topic.
    New,
    Quiesced,
}

/// How this node becomes a candidate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Candidacy {
    /// It takes over from the old leader, whose lease may not have expired yet.
    TakeOver,
    /// It holds an ordinary election, which does not begin while a quorum still hears a leader (pre-vote).
    Elect,
}

/// The groups of this node without a live leader, and the elections in them.
pub(crate) struct Elections {
    timing: Timing,
    leaderless: HashMap<GroupId, Leaderless>,
    /// The leaderless groups by their [`Kind`].
    busy: BTreeSet<GroupId>,
    new: ElectionQueue,
    quiesced: ElectionQueue,
    /// The groups in which an election of this node may be in flight.
    running: BTreeSet<GroupId>,
    last_candidacy: Option<Instant>,
}

/// A group without a live leader.
struct Leaderless {
    since: Instant,
    last_try: Option<Instant>,
    next_try: Instant,
    /// The pause before the next election, without its random part.
    pause: Duration,
    took_over: bool,
    /// The newest term, and when it was first seen.
    term: Option<(u64, Instant)>,
    /// How often the term has changed.
    new_terms: u32,
    kind: Kind,
}

impl Leaderless {
    fn new(kind: Kind, now: Instant, timing: &Timing) -> Self {
        Self {
            since: now,
            last_try: None,
            next_try: now,
            pause: timing.heartbeat,
            took_over: false,
            term: None,
            new_terms: 0,
            kind,
        }
    }

    /// Whether this node's last election in the group may still be won. In a busy group it no longer counts after half an election timeout,
    /// so that it does not keep other groups waiting. In any other it counts for as long as openraft waits for votes.
    fn has_election(&self, now: Instant, timing: &Timing) -> bool {
        self.last_try.is_some_and(|begun| match self.kind {
            Kind::Busy => now < self.next_try && now < begun + timing.election / 2,
            Kind::New | Kind::Quiesced => now < begun + timing.election,
        })
    }
}

impl Elections {
    /// Creates the record, with no group that lacks a leader.
    pub(crate) fn new(timing: Timing) -> Self {
        Self {
            timing,
            leaderless: HashMap::new(),
            busy: BTreeSet::new(),
            new: ElectionQueue::new(),
            quiesced: ElectionQueue::new(),
            running: BTreeSet::new(),
            last_candidacy: None,
        }
    }

    /// The queue for groups of that kind; `None` for busy ones.
    fn queue(&mut self, kind: Kind) -> Option<&mut ElectionQueue> {
        match kind {
            Kind::Busy => None,
            Kind::New => Some(&mut self.new),
            Kind::Quiesced => Some(&mut self.quiesced),
        }
    }

    fn queue_of(&mut self, group: GroupId) -> Option<&mut ElectionQueue> {
        self.queue(self.leaderless.get(&group)?.kind)
    }

    /// Notes that the group lacks a leader, unless that is known already.
    pub(crate) fn note_leaderless(&mut self, group: GroupId, kind: Kind, now: Instant) {
        if let Entry::Vacant(unknown) = self.leaderless.entry(group) {
            unknown.insert(Leaderless::new(kind, now, &self.timing));
            match self.queue(kind) {
                Some(queue) => queue.groups.insert(group),
                None => self.busy.insert(group),
            };
        }
    }

    /// Notes that this node leads the group.
    pub(crate) fn note_win(&mut self, group: GroupId, now: Instant) {
        let begun = self.running.get(&group).and_then(|group| self.leaderless[group].last_try);
        let was_quick = begun.map(|begun| now < begun + self.timing.election / 4);
        if let Some((queue, was_quick)) = self.queue_of(group).zip(was_quick) {
            queue.note_election(was_quick);
        }
        self.forget(group);
    }

    /// Notes that another node leads the group.
    pub(crate) fn note_win_of_another(&mut self, group: GroupId, now: Instant) {
        if let Some(queue) = self.queue_of(group) {
            queue.note_win_of_another(now);
        }
        self.forget(group);
    }

    /// Forgets a group: it has a leader, or has left this node.
    pub(crate) fn forget(&mut self, group: GroupId) {
        if let Some(queue) = self.queue_of(group) {
            queue.remove(group);
        }
        self.busy.remove(&group);
        self.running.remove(&group);
        if self.leaderless.remove(&group).is_some() && self.leaderless.is_empty() {
            self.leaderless.shrink_to_fit();
        }
    }

    /// All groups that lack a leader.
    pub(crate) fn leaderless(&self) -> Vec<GroupId> {
        self.busy.iter().chain(&self.new.groups).chain(&self.quiesced.groups).copied().collect()
    }

    /// The busy groups that lack a leader, those first whose election is due first.
    pub(crate) fn busy(&self) -> Vec<GroupId> {
        let mut busy: Vec<GroupId> = self.busy.iter().copied().collect();
        busy.sort_by_cached_key(|group| self.leaderless[group].next_try);
        busy
    }

    /// How many groups wait in the queue of that kind.
    pub(crate) fn queue_len(&mut self, kind: Kind) -> usize {
        self.queue(kind).map_or(0, |queue| queue.groups.len())
    }

    /// The next group in that queue.
    pub(crate) fn take_turn(&mut self, kind: Kind) -> Option<GroupId> {
        self.queue(kind)?.take_turn()
    }

    /// How many more elections this node may begin now in groups of that kind.
    pub(crate) fn free(&mut self, kind: Kind, now: Instant) -> usize {
        let is_over = |group: &GroupId| !self.leaderless[group].has_election(now, &self.timing);
        for group in self.running.extract_if(.., is_over).collect::<Vec<_>>() {
            if let Some(queue) = self.queue_of(group) {
                queue.note_election(false);
            }
        }
        let running = self.running.iter().filter(|group| self.leaderless[group].kind == kind).count();
        self.queue(kind).map_or(BATCH_LIMIT, |queue| queue.window).saturating_sub(running)
    }

    /// Limits `free` elections that wake their groups to the instances of openraft for which there is memory. One
    /// election per heartbeat interval is always allowed, because other groups may stay awake.
    pub(crate) fn limit_wakes(&self, free: usize, spare_instances: usize, now: Instant) -> usize {
        let is_due = self.last_candidacy.is_none_or(|last| now >= last + self.timing.heartbeat);
        free.min(spare_instances.saturating_sub(self.running.len()).max(is_due.into()))
    }

    /// Since when the group has lacked a leader, if it does.
    pub(crate) fn leaderless_since(&self, group: GroupId) -> Option<Instant> {
        self.leaderless.get(&group).map(|group| group.since)
    }

    /// Whether the group has lacked a leader for half an election timeout.
    pub(crate) fn is_overdue(&self, group: GroupId, now: Instant) -> bool {
        self.leaderless.get(&group).is_some_and(|group| now >= group.since + self.timing.election / 2)
    }

    /// Whether this node must wait because an election in the group may still succeed. `term` is that of its
    /// replica, and `latency` that of the quickest majority.
    pub(crate) fn must_wait(
        &mut self,
        id: GroupId,
        rank: u32,
        term: u64,
        latency: Duration,
        now: Instant,
    ) -> bool {
        let Some(group) = self.leaderless.get_mut(&id) else { return false };
        let (known, since) = group.term.get_or_insert((term, group.since));
        if *known != term {
            (*known, *since, group.new_terms) = (term, now, group.new_terms + 1);
        }
        let doublings = group.new_terms.checked_sub(TERMS_WITHOUT_BACKOFF + 1);
        let backoff =
            doublings.map_or(Duration::ZERO, |n| self.timing.election * (1 << n.min(MAX_DOUBLINGS)));
        let election = backoff.max(latency * LATENCIES_PER_ELECTION);
        now < *since + election * group.new_terms.min(1) + election / 2 * rank
    }

    /// Decides whether this node becomes a candidate now, in a group that [lacks a leader](Self::note_leaderless). The node has the given
    /// [`rank`] in the group. `voted_at` is when this replica voted for another live replica, if it did. `jitter` (0
    /// to 1) varies the pause between ordinary elections, so that two candidates do not collide again and again.
    pub(crate) fn candidacy(
        &mut self,
        id: GroupId,
        rank: Option<u32>,
        leader_is_lost: bool,
        voted_at: Option<Instant>,
        now: Instant,
        jitter: f64,
    ) -> Option<Candidacy> {
        let Timing { heartbeat, election, .. } = self.timing;
        let others_won_at = self.queue_of(id).and_then(|queue| queue.others_won_at);
        let (group, rank) = (self.leaderless.get_mut(&id)?, rank?);
        let waits_since = [voted_at.map(|voted| voted + election), others_won_at];
        if now < waits_since.into_iter().flatten().fold(group.since, Instant::max) + election / 2 * rank {
            return None;
        }
        let candidacy = if !group.took_over && leader_is_lost {
            group.took_over = true;
            group.next_try = now + heartbeat;
            Candidacy::TakeOver
        } else if now >= group.next_try {
            group.next_try = now + group.pause + group.pause.mul_f64(jitter);
            group.pause = (group.pause * 2).min(election);
            Candidacy::Elect
        } else {
            return None;
        };
        group.last_try = Some(now);
        if group.kind != Kind::Busy {
            self.last_candidacy = Some(now);
        }
        self.running.insert(id);
        Some(candidacy)
    }
}

/// The replica's place among the group's live voters, from 0; `None` if it is not one of them.
pub(crate) fn rank(voters: &[RaftNodeId], me: RaftNodeId, is_alive: impl Fn(i32) -> bool) -> Option<u32> {
    let alive = voters.iter().filter(|v| is_alive(v.broker()));
    alive.enumerate().find(|(_, v)| **v == me).map(|(rank, _)| rank as u32)
}

#[cfg(test)]
mod tests;
