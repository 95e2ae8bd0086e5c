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
//! When a node that led thousands of groups dies, all of them are without a leader. If all elections ran at once, they would delay each other
//! and the gossip, until the next node would be taken for dead. So each [`Kind`] of group has a limited number of elections at a time, and no
//! kind keeps another waiting. Of the busy groups, those come first that have waited longest. The others stand in a [`Line`].
//!
//! In a long line most groups wait for much longer than the voters are apart. As long as other nodes keep winning elections in it, this node
//! therefore runs only where it is the first candidate. A group whose first candidate cannot win may have to wait until the line is short.
//!
//! Must never: do I/O, read a clock, or decide who leads. It proposes candidates, and Raft's votes decide.

mod line;

use std::collections::BTreeSet;
use std::collections::hash_map::{Entry, HashMap};
use std::time::Duration;

use tokio::time::Instant;

use self::line::Line;
use crate::timing::Timing;
use crate::types::{GroupId, RaftNodeId};

/// The most elections of this node that may be under way at a time in busy groups.
const AT_A_TIME: usize = 256;

/// What a group was doing when it lost its leader. A sleeper stays one although an election wakes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// It was awake, so somebody uses it.
    Busy,
    /// It sleeps, and has never had a leader. Somebody waits for the topic.
    New,
    Sleeper,
}

/// How this node becomes a candidate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Candidacy {
    /// It takes over from the old leader, whose lease may not have run out yet.
    TakeOver,
    /// It holds an ordinary election, which does not begin while a quorum still hears a leader (pre-vote).
    Elect,
}

/// The groups of this node without a live leader, and the elections in them.
pub(super) struct Elections {
    timing: Timing,
    leaderless: HashMap<GroupId, Leaderless>,
    /// The leaderless groups by their [`Kind`].
    busy: BTreeSet<GroupId>,
    new: Line,
    sleepers: Line,
    /// The groups in which an election of this node may be under way.
    running: BTreeSet<GroupId>,
}

/// A group without a live leader.
struct Leaderless {
    since: Instant,
    last_try: Option<Instant>,
    next_try: Instant,
    /// The pause before the next election, without its random part.
    pause: Duration,
    took_over: bool,
    kind: Kind,
}

impl Leaderless {
    fn new(kind: Kind, now: Instant, timing: &Timing) -> Self {
        Self { since: now, last_try: None, next_try: now, pause: timing.heartbeat, took_over: false, kind }
    }

    /// Whether this node's last election in the group may still be won. In a busy group it no longer counts after half an election timeout,
    /// so that it does not keep other groups waiting. In any other it counts for as long as openraft waits for votes.
    fn has_election(&self, now: Instant, timing: &Timing) -> bool {
        self.last_try.is_some_and(|begun| match self.kind {
            Kind::Busy => now < self.next_try && now < begun + timing.election / 2,
            Kind::New | Kind::Sleeper => now < begun + timing.election,
        })
    }
}

impl Elections {
    /// Creates the record, with no group that lacks a leader.
    pub(super) fn new(timing: Timing) -> Self {
        Self {
            timing,
            leaderless: HashMap::new(),
            busy: BTreeSet::new(),
            new: Line::new(),
            sleepers: Line::new(),
            running: BTreeSet::new(),
        }
    }

    /// The line in which groups of that kind stand; `None` for busy ones.
    fn line(&mut self, kind: Kind) -> Option<&mut Line> {
        match kind {
            Kind::Busy => None,
            Kind::New => Some(&mut self.new),
            Kind::Sleeper => Some(&mut self.sleepers),
        }
    }

    fn line_of(&mut self, group: GroupId) -> Option<&mut Line> {
        self.line(self.leaderless.get(&group)?.kind)
    }

    /// Notes that the group lacks a leader, unless that is known already.
    pub(super) fn note_leaderless(&mut self, group: GroupId, kind: Kind, now: Instant) {
        if let Entry::Vacant(unknown) = self.leaderless.entry(group) {
            unknown.insert(Leaderless::new(kind, now, &self.timing));
            match self.line(kind) {
                Some(line) => line.groups.insert(group),
                None => self.busy.insert(group),
            };
        }
    }

    /// Notes that this node leads the group.
    pub(super) fn note_win(&mut self, group: GroupId, now: Instant) {
        let begun = self.running.get(&group).and_then(|group| self.leaderless[group].last_try);
        let was_quick = begun.map(|begun| now < begun + self.timing.election / 4);
        if let Some((line, was_quick)) = self.line_of(group).zip(was_quick) {
            line.note_election(was_quick);
        }
        self.forget(group);
    }

    /// Notes that another node leads the group.
    pub(super) fn note_win_of_another(&mut self, group: GroupId, now: Instant) {
        if let Some(line) = self.line_of(group) {
            line.note_win_of_another(now);
        }
        self.forget(group);
    }

    /// Forgets a group: it has a leader, or has left this node.
    pub(super) fn forget(&mut self, group: GroupId) {
        if let Some(line) = self.line_of(group) {
            line.remove(group);
        }
        self.busy.remove(&group);
        self.running.remove(&group);
        if self.leaderless.remove(&group).is_some() && self.leaderless.is_empty() {
            self.leaderless.shrink_to_fit();
        }
    }

    /// All groups that lack a leader.
    pub(super) fn leaderless(&self) -> Vec<GroupId> {
        self.busy.iter().chain(&self.new.groups).chain(&self.sleepers.groups).copied().collect()
    }

    /// The busy groups that lack a leader, those first whose election is due first.
    pub(super) fn busy(&self) -> Vec<GroupId> {
        let mut busy: Vec<GroupId> = self.busy.iter().copied().collect();
        busy.sort_by_cached_key(|group| self.leaderless[group].next_try);
        busy
    }

    /// How many groups stand in the line of that kind.
    pub(super) fn in_line(&mut self, kind: Kind) -> usize {
        self.line(kind).map_or(0, |line| line.groups.len())
    }

    /// The group in that line whose turn it is.
    pub(super) fn take_turn(&mut self, kind: Kind) -> Option<GroupId> {
        self.line(kind)?.take_turn()
    }

    /// How many more elections this node may begin now in groups of that kind.
    pub(super) fn free(&mut self, kind: Kind, now: Instant) -> usize {
        let is_over = |group: &GroupId| !self.leaderless[group].has_election(now, &self.timing);
        for group in self.running.extract_if(.., is_over).collect::<Vec<_>>() {
            if let Some(line) = self.line_of(group) {
                line.note_election(false);
            }
        }
        let running = self.running.iter().filter(|group| self.leaderless[group].kind == kind).count();
        self.line(kind).map_or(AT_A_TIME, |line| line.window).saturating_sub(running)
    }

    /// Since when the group has lacked a leader, if it does.
    pub(super) fn leaderless_since(&self, group: GroupId) -> Option<Instant> {
        self.leaderless.get(&group).map(|group| group.since)
    }

    /// Whether the group has lacked a leader for half an election timeout.
    pub(super) fn is_overdue(&self, group: GroupId, now: Instant) -> bool {
        self.leaderless.get(&group).is_some_and(|group| now >= group.since + self.timing.election / 2)
    }

    /// Decides whether this node becomes a candidate now, in a group that [lacks a leader](Self::note_leaderless). The node has the given
    /// [`rank`] in the group. `heir_since` is when this replica voted for another live replica, if it did. `jitter` (0
    /// to 1) varies the pause between ordinary elections, so that two candidates do not collide again and again.
    pub(super) fn candidacy(
        &mut self,
        id: GroupId,
        rank: Option<u32>,
        leader_is_lost: bool,
        heir_since: Option<Instant>,
        now: Instant,
        jitter: f64,
    ) -> Option<Candidacy> {
        let Timing { heartbeat, election, .. } = self.timing;
        let others_won_at = self.line_of(id).and_then(|line| line.others_won_at);
        let (group, rank) = (self.leaderless.get_mut(&id)?, rank?);
        let waits_since = [heir_since.map(|voted| voted + election), others_won_at];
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
        self.running.insert(id);
        Some(candidacy)
    }
}

/// The replica's place among the group's live voters, from 0; `None` if it is not one of them.
pub(super) fn rank(voters: &[RaftNodeId], me: RaftNodeId, is_alive: impl Fn(i32) -> bool) -> Option<u32> {
    let alive = voters.iter().filter(|v| is_alive(v.broker()));
    alive.enumerate().find(|(_, v)| **v == me).map(|(rank, _)| rank as u32)
}

#[cfg(test)]
mod tests;
