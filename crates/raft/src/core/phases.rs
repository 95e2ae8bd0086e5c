//! The changes between quiescence, the steady state and openraft. Each replica decides on its own, and its
//! peers do not notice: it forgets no vote or entry, and a leader keeps its term.
//!
//! Must never:
//! - let the steady state and an instance run together, or begin either before the whole log is durable;
//! - begin the steady state with an uncommitted membership entry, or on a leader with any uncommitted entry;
//! - quiesce while an entry is not applied or not durable, or while an available follower lacks one.

use super::follower::Follower;
use super::leader::Leader;
use super::tracker::Tracker;
use super::{Action, Actions, Change, Core, Replication, State, Successor, View};
use crate::types::RaftNodeId;

/// A follower with more unapplied entries than this is left to openraft, because they would be held in memory.
const MAX_UNAPPLIED: u64 = 64;

impl Core {
    /// Takes a quiesced replica to the steady state, if that is possible.
    pub(super) fn unquiesce(&mut self, view: &impl View, out: &mut Actions) {
        if matches!(self.state, State::Quiesced)
            && let Some(steady) = self.steady_state(0, view)
        {
            self.begin_period(steady, out);
        }
    }

    /// The steady state for a durable log that ends with this many unapplied entries.
    fn steady_state(&self, unapplied: u64, view: &impl View) -> Option<State> {
        let (vote, last) = (view.vote().filter(|vote| vote.committed)?, view.last()?);
        let committed = view.applied()?.index;
        if committed + unapplied != last.index {
            return None;
        }
        if vote.leader != self.me {
            return Some(State::Follower(Follower { vote, last, committed, has_failed: false }));
        }
        // `led` is empty after a restart, which may have cost this leader entries that its followers have.
        let (_, replication) = self.led.as_ref().filter(|(term, _)| *term == vote.term)?;
        if unapplied > 0 || last.term != vote.term {
            return None;
        }
        let tracker = Tracker::new(self.me, &view.members().voter_sets, &replication.followers, last.index)?;
        Some(State::Leader(Leader::new(last, tracker)))
    }

    fn begin_period(&mut self, steady: State, out: &mut Actions) {
        (self.state, self.led) = (steady, None);
        self.period.0 += 1;
        out.push(Action::BeginPeriod);
    }

    /// The term and the followers' progress of a steady leader.
    fn leadership(&self) -> Option<(u64, Replication)> {
        let State::Leader(leader) = &self.state else { return None };
        Some((leader.term(), leader.replication()))
    }

    /// Quiesces a steady replica that has nothing left to do.
    pub(super) fn quiesce_if_done(&mut self, view: &impl View, out: &mut Actions) {
        let led = self.leadership();
        let is_durable = view.last().is_some_and(|last| view.is_durable(last.index));
        if is_durable && is_done(led.as_ref().map(|(_, replication)| replication), view) {
            self.led = led;
            self.quiesce(view, out);
        }
    }

    fn quiesce(&mut self, view: &impl View, out: &mut Actions) {
        self.state = State::Quiesced;
        // The last commit notification may not have been sent.
        self.probe(view, out);
    }

    pub(super) fn wake(&mut self, out: &mut Actions) {
        match self.state {
            State::Quiesced => self.start_instance(out),
            State::Leader(_) | State::Follower(_) => {
                self.led = self.leadership();
                // openraft counts the whole log as being on this node's disk.
                self.state = State::Flushing;
                out.push(Action::Change(Change::FlushLog));
            }
            _ => {}
        }
    }

    fn start_instance(&mut self, out: &mut Actions) {
        self.state = State::Starting;
        out.push(Action::Change(Change::StartInstance));
    }

    pub(super) fn on_instance_runs(&mut self) {
        if matches!(self.state, State::Starting | State::Stopping { .. }) {
            self.state = State::Awake;
        }
    }

    /// Begins to end the instance, if `successor` can take its place.
    pub(super) fn stop(
        &mut self,
        successor: Successor,
        reported: Option<Replication>,
        view: &impl View,
        out: &mut Actions,
    ) {
        // Read first, because the instance still runs: whatever changes from here on cancels the decision.
        let (vote, last) = (view.vote(), view.last());
        let led = view.elected().zip(self.replication(reported, view));
        let replication = led.as_ref().map(|(_, replication)| replication);
        let may_stop = match successor {
            Successor::Quiesced => is_done(replication, view),
            Successor::Steady { matched } => {
                (led.is_none() || view.has_applied_all()) && is_settled(self.me, matched, replication, view)
            }
        };
        if may_stop && self.state == State::Awake {
            (self.state, self.led) = (State::Stopping { successor, vote, last }, led);
            out.push(Action::Change(Change::StopInstance));
        }
    }

    pub(super) fn on_instance_stopped(&self, out: &mut Actions) {
        if matches!(self.state, State::Stopping { .. }) {
            out.push(Action::Change(Change::FlushLog));
        }
    }

    pub(super) fn on_log_flushed(&mut self, view: &impl View, out: &mut Actions) {
        match self.state {
            State::Flushing => self.start_instance(out),
            // A response has come at the last moment, for example the vote that has won an election.
            State::Stopping { vote, last, .. } if (vote, last) != (view.vote(), view.last()) => {
                self.start_instance(out);
            }
            State::Stopping { successor: Successor::Quiesced, .. } => self.quiesce(view, out),
            State::Stopping { .. } => out.push(Action::Change(Change::LoadUnapplied)),
            _ => {}
        }
    }

    pub(super) fn on_loaded(
        &mut self,
        entries: u64,
        has_membership: bool,
        view: &impl View,
        out: &mut Actions,
    ) {
        if !matches!(self.state, State::Stopping { .. }) {
            return;
        }
        let Some(steady) = self.steady_state(entries, view).filter(|_| !has_membership) else {
            return self.start_instance(out);
        };
        self.begin_period(steady, out);
        if let State::Leader(leader) = &mut self.state {
            // openraft may have had entries or the commit index in flight.
            leader.resume(|node| view.is_available(node), out);
        }
    }
}

/// Whether everything is applied and, on a leader, every available follower has the whole log. The others are
/// probed when they return.
fn is_done(replication: Option<&Replication>, view: &impl View) -> bool {
    let last = view.last().map(|id| id.index);
    view.has_applied_all()
        && match replication {
            Some(led) => (led.last, led.applied) == (last, last) && led.has_reached(last, view),
            None => view.elected().is_none(),
        }
}

/// Whether the leader and the members are settled and, on a leader, every available follower has the log up to
/// the index `matched`. The steady state can then replace the instance, once its proposals are committed.
pub(crate) fn is_settled(
    me: RaftNodeId,
    matched: u64,
    replication: Option<&Replication>,
    view: &impl View,
) -> bool {
    let members = view.members();
    let ([voters], true) = (members.voter_sets.as_slice(), members.committed) else { return false };
    let Some(term) = view.elected() else {
        let ends = view.last().zip(view.applied());
        return view.vote().is_some_and(|vote| vote.committed && vote.leader != me)
            && ends.is_some_and(|(last, applied)| last.index <= applied.index + MAX_UNAPPLIED);
    };
    view.leads(term)
        && 2 * voters.iter().filter(|voter| view.is_available(**voter)).count() > voters.len()
        && replication.is_some_and(|replication| replication.has_reached(Some(matched), view))
}
