//! The decisions of a replica, as one pure state machine: [`Core::step`] takes an [`Event`] and returns
//! [`Action`]s. `replica` executes them in production, and `model` in every order for three replicas.
//!
//! ```text
//!    ┌────────────────── wake ──────────────────┐
//!    │     entries          wake                ▼
//! Quiesced ◄─────► Steady ───────► Flushing ─► Starting ─► Awake
//!    ▲      idle     ▲                          ▲            │ unneeded
//!    └───────────────┴───────── Stopping ───────┘            │
//!                                  ▲─────────────────────────┘
//! ```
//!
//! [`phases`] has these transitions. [`leader`] and [`follower`] replicate without openraft. [`liveness`] and
//! [`membership`] have the decisions that a node makes for all its groups.
//!
//! Must never: do I/O, read a clock, or change a vote, a membership or an existing entry.

mod follower;
mod lag;
mod leader;
pub(crate) mod liveness;
pub mod membership;
#[cfg(test)]
mod model;
mod phases;
mod progress;
mod protocol;
mod tracker;

use self::follower::Follower;
pub use self::lag::Lag;
use self::leader::Leader;
pub(crate) use self::phases::is_settled;
pub use self::progress::{Progress, Replication};
pub(crate) use self::protocol::{
    Action, Actions, Append, Backlog, Change, Completion, EntryId, Event, LogEntry, Outcome, Period, Request,
    Successor, View, Vote,
};
use crate::types::RaftNodeId;

/// The state machine of one replica.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Core {
    me: RaftNodeId,
    state: State,
    period: Period,
    /// The term in which this replica led when its last instance or steady state ended, and its followers'
    /// progress. A restart forgets it.
    led: Option<(u64, Replication)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum State {
    Quiesced,
    Leader(Leader),
    Follower(Follower),
    /// The steady state has ended, and its last entries are on their way to the disk.
    Flushing,
    Starting,
    Awake,
    /// The instance ends. The decision was made with this vote and this end of the log.
    Stopping {
        successor: Successor,
        vote: Option<Vote>,
        last: Option<EntryId>,
    },
    Ended,
}

/// What drives a replica's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Nothing does. The whole log is durable and applied.
    Quiesced,
    /// The core does.
    Steady,
    /// An instance of openraft does.
    Awake,
    /// An instance is starting or ending.
    Changing,
    Ended,
}

impl Core {
    /// Creates a quiesced replica. Its log must be durable. Unless it is also applied, the first event must be
    /// [`Event::Wake`].
    pub(crate) fn new(me: RaftNodeId) -> Self {
        Self { me, state: State::Quiesced, period: Period::default(), led: None }
    }

    /// Handles an event, and adds the resulting actions to `out`.
    pub(crate) fn step(&mut self, event: Event<'_, impl LogEntry>, view: &impl View, out: &mut Actions) {
        match event {
            Event::Propose { term } => self.propose(term, view, out),
            Event::Append(append) => self.append(&append, view, out),
            Event::Completed(period, completion) if period == self.period => {
                self.complete(completion, view, out);
            }
            Event::Completed(..) => {}
            Event::Heartbeat(is_selected) => match &self.state {
                State::Leader(leader) => leader.heartbeat(is_selected, view, out),
                _ => out.push(Action::Delegate),
            },
            Event::Probe => self.probe(view, out),
            Event::Probed(request, outcome) => self.on_probed(request, outcome, out),
            Event::Wake => self.wake(out),
            Event::Stop(successor, replication) => self.stop(successor, replication, view, out),
            Event::LogFlushed => self.on_log_flushed(view, out),
            Event::InstanceRuns => self.on_instance_runs(),
            Event::InstanceStopped => self.on_instance_stopped(out),
            Event::Loaded { entries, has_membership } => self.on_loaded(entries, has_membership, view, out),
            Event::End => (self.state, self.led) = (State::Ended, None),
        }
    }

    fn propose(&mut self, term: u64, view: &impl View, out: &mut Actions) {
        if !view.leads(term) {
            return out.push(Action::Delegate);
        }
        self.unquiesce(view, out);
        match &mut self.state {
            State::Leader(leader) if leader.term() == term => leader.propose(out),
            _ => out.push(Action::Delegate),
        }
    }

    fn append(&mut self, append: &Append<'_, impl LogEntry>, view: &impl View, out: &mut Actions) {
        if !append.entries.is_empty() {
            self.unquiesce(view, out);
        }
        match &mut self.state {
            State::Follower(follower) => follower.append(append, view, out),
            State::Quiesced if follower::changes_nothing(self.me, append, view) => {
                out.push(Action::Acknowledge);
            }
            _ => out.push(Action::Delegate),
        }
    }

    fn complete(&mut self, completion: Completion, view: &impl View, out: &mut Actions) {
        match (&mut self.state, completion) {
            (State::Leader(_) | State::Follower(_), Completion::Idle) => self.quiesce_if_done(view, out),
            (State::Leader(leader), Completion::Flushed(index)) => leader.on_flushed(index, out),
            (State::Leader(leader), Completion::Response(request, outcome)) => {
                leader.on_response(request, outcome, out);
            }
            (State::Leader(leader), Completion::BacklogRead(backlog, entries)) => {
                leader.send_backlog(backlog, entries, view, out);
            }
            (State::Leader(leader), Completion::NotificationDue) => leader.notify(out),
            (State::Leader(leader), Completion::StorageFailed) => leader.on_storage_failed(view, out),
            (State::Follower(follower), Completion::StorageFailed) => follower.on_storage_failed(out),
            _ => {}
        }
    }

    /// Asks the followers of a quiesced leader whether they have its whole log.
    fn probe(&self, view: &impl View, out: &mut Actions) {
        let (State::Quiesced, Some((term, replication)), Some(prev)) =
            (&self.state, self.led(view), view.last())
        else {
            return;
        };
        // An unavailable follower can take the commit index. If it lacks entries, its rejection would wake both in vain.
        let is_due = |f: &&Progress| {
            if f.matched == Some(prev.index) { view.is_reachable(f.node) } else { view.is_available(f.node) }
        };
        let followers = replication.followers.iter().filter(is_due).map(|follower| follower.node);
        let request = |to| Request { to, term: *term, prev, last: prev.index, commit: prev.index };
        out.extend(followers.map(request).map(Action::Probe));
    }

    fn on_probed(&mut self, request: Request, outcome: Outcome, out: &mut Actions) {
        match (outcome, &mut self.led) {
            (Outcome::Accepted { sent }, Some((term, replication))) if *term == request.term => {
                replication.advance(request.to, Some(request.last), sent);
            }
            (Outcome::Rejected, _) => out.push(Action::Delegate),
            _ => {}
        }
    }

    fn led(&self, view: &impl View) -> Option<&(u64, Replication)> {
        self.led.as_ref().filter(|(term, _)| view.elected() == Some(*term))
    }

    pub(crate) fn phase(&self) -> Phase {
        match self.state {
            State::Quiesced => Phase::Quiesced,
            State::Leader(_) | State::Follower(_) => Phase::Steady,
            State::Flushing | State::Starting | State::Stopping { .. } => Phase::Changing,
            State::Awake => Phase::Awake,
            State::Ended => Phase::Ended,
        }
    }

    /// The present period of the steady state, or else the last one.
    pub(crate) fn period(&self) -> Period {
        self.period
    }

    /// Whether the replica is steady and cannot continue that way.
    pub(crate) fn needs_openraft(&self) -> bool {
        match &self.state {
            State::Leader(leader) => leader.needs_openraft(),
            State::Follower(follower) => follower.has_failed,
            _ => false,
        }
    }

    /// Whether a selected follower is sent nothing until it responds to a heartbeat or a probe.
    pub(crate) fn needs_heartbeat(&self, is_selected: impl Fn(RaftNodeId) -> bool) -> bool {
        match &self.state {
            State::Leader(leader) => leader.paused().any(is_selected),
            State::Quiesced => {
                self.led.as_ref().is_some_and(|(_, led)| led.lagging(led.last).any(is_selected))
            }
            _ => false,
        }
    }

    /// Whether the followers of a steady leader may lack the commit index.
    pub(crate) fn owes_notification(&self) -> bool {
        matches!(&self.state, State::Leader(leader) if leader.owes_notification)
    }

    /// The followers' progress, if this replica leads. `reported` is what its instance knows, if it has one.
    pub(crate) fn replication(&self, reported: Option<Replication>, view: &impl View) -> Option<Replication> {
        if let State::Leader(leader) = &self.state {
            return Some(leader.replication());
        }
        let Some((_, before)) = self.led(view) else { return reported };
        // A leader that has just woken has no responses yet, but its followers are still in sync.
        let Some(mut reported) = reported else { return Some(before.clone()) };
        reported.committed = reported.committed.max(before.committed);
        for known in &before.followers {
            reported.advance(known.node, known.matched, known.acked);
        }
        Some(reported)
    }
}
