//! A leader in the steady state. It appends a proposal and sends it to the followers in one step, and commits it
//! when a majority of the voters has it on disk.
//!
//! A follower whose stream is congested gets its entries later, from the WAL. One whose stream has failed is
//! paused until it responds to a heartbeat. A rejection ends the steady state.
//!
//! Must never: send a follower an entry out of order, or count an entry before it is on that replica's disk.

use chronik_util::invariant;

use super::tracker::{Flow, Tracker};
use super::{Action, Actions, Backlog, EntryId, Outcome, Replication, Request, View};
use crate::types::RaftNodeId;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Leader {
    /// The last entry of the log. It and all entries from `committed` on are of this leader's term.
    last: EntryId,
    committed: u64,
    tracker: Tracker,
    /// Whether the followers may lack the commit index.
    pub(super) owes_notification: bool,
    /// Whether something has happened that only openraft can resolve.
    must_leave: bool,
}

impl Leader {
    /// Begins with a log that is committed up to its `last` entry.
    pub(super) fn new(last: EntryId, tracker: Tracker) -> Self {
        Self { last, committed: last.index, tracker, owes_notification: false, must_leave: false }
    }

    pub(super) fn term(&self) -> u64 {
        self.last.term
    }

    pub(super) fn replication(&self) -> Replication {
        let (followers, committed) = (self.tracker.progress(), Some(self.committed));
        Replication { last: Some(self.last.index), committed, applied: committed, followers }
    }

    pub(super) fn paused(&self) -> impl Iterator<Item = RaftNodeId> {
        self.tracker.with_flow(Flow::Paused)
    }

    pub(super) fn needs_openraft(&self) -> bool {
        self.must_leave || !self.tracker.can_commit()
    }

    fn request(&self, to: RaftNodeId, prev: EntryId, last: u64) -> Request {
        Request { to, term: self.term(), prev, last, commit: self.committed }
    }

    pub(super) fn propose(&mut self, out: &mut Actions) {
        let prev = self.last;
        self.last.index += 1;
        out.push(Action::AppendProposal(self.last));
        self.replicate_after(prev, out);
    }

    /// Sends the commit index, unless an entry has carried it.
    pub(super) fn notify(&mut self, out: &mut Actions) {
        if self.owes_notification {
            self.replicate_after(self.last, out);
        }
    }

    /// Sends the rest of the log and the commit index to the followers that have been sent everything up to `prev`.
    fn replicate_after(&mut self, prev: EntryId, out: &mut Actions) {
        self.owes_notification = false;
        for to in self.tracker.with_flow(Flow::Replicate) {
            out.push(Action::Replicate(self.request(to, prev, self.last.index)));
        }
        self.leave_unless_quorum(out);
    }

    pub(super) fn on_flushed(&mut self, index: u64, out: &mut Actions) {
        invariant!(
            index <= self.last.index,
            "entry {index} is flushed, but the log ends at {}",
            self.last.index
        );
        self.tracker.flushed(index);
        self.commit_if_on_quorum(out);
    }

    pub(super) fn on_response(&mut self, request: Request, outcome: Outcome, out: &mut Actions) {
        let Some(follower) = self.tracker.follower(request.to) else { return };
        match outcome {
            Outcome::Accepted { sent } => {
                follower.progress.advance(Some(request.last), sent);
                if follower.flow == Flow::Paused {
                    self.resume(|node| node == request.to, out);
                }
                self.commit_if_on_quorum(out);
            }
            Outcome::Rejected => self.leave(out),
            Outcome::Lost => {
                follower.flow = Flow::Paused;
                self.leave_unless_quorum(out);
            }
            Outcome::Congested => {
                follower.flow = Flow::Backlog(request.prev.index);
                out.push(Action::ReadBacklog(Backlog { to: request.to, after: request.prev.index }));
            }
        }
    }

    fn commit_if_on_quorum(&mut self, out: &mut Actions) {
        if let Some(index) = self.tracker.quorum_index().filter(|index| *index > self.committed) {
            invariant!(
                index <= self.last.index,
                "a leader commits entry {index}, but its log ends at {}",
                self.last.index
            );
            self.committed = index;
            out.push(Action::Commit(index));
            self.notify_later(out);
        }
    }

    /// Makes sure that the followers get the commit index soon, with the next entry or without one.
    fn notify_later(&mut self, out: &mut Actions) {
        if !self.owes_notification && !self.tracker.followers.is_empty() {
            self.owes_notification = true;
            out.push(Action::ScheduleNotification);
        }
    }

    /// Sends the selected followers everything after the last entry that they have acknowledged.
    pub(super) fn resume(&mut self, is_selected: impl Fn(RaftNodeId) -> bool, out: &mut Actions) {
        for follower in self.tracker.followers.iter_mut().filter(|f| is_selected(f.progress.node)) {
            follower.resume(self.last.index);
            if let Flow::Backlog(after) = follower.flow {
                out.push(Action::ReadBacklog(Backlog { to: follower.progress.node, after }));
            }
        }
        self.notify_later(out);
    }

    /// Sends the first `entries` of a backlog.
    pub(super) fn send_backlog(
        &mut self,
        backlog: Backlog,
        entries: u64,
        view: &impl View,
        out: &mut Actions,
    ) {
        let Backlog { to, after } = backlog;
        // The follower may have been paused meanwhile, and may have another backlog by now.
        let Some(follower) = self.tracker.follower(to).filter(|f| f.flow == Flow::Backlog(after)) else {
            return;
        };
        let Some(prev) = view.id_at(after).filter(|_| entries > 0) else {
            // They are purged or unreadable. openraft sends a snapshot, or waits.
            return self.leave(out);
        };
        let last = after + entries;
        invariant!(
            last <= self.last.index,
            "a backlog reaches entry {last}, but the log ends at {}",
            self.last.index
        );
        follower.flow = if last < self.last.index { Flow::Backlog(last) } else { Flow::Replicate };
        out.push(Action::Replicate(self.request(to, prev, last)));
        if last < self.last.index {
            out.push(Action::ReadBacklog(Backlog { to, after: last }));
        }
    }

    /// Asks followers whether they still have what they have acknowledged. Only openraft can continue with one
    /// whose position is unknown or purged, or with a learner whose catch-up must be throttled.
    pub(super) fn heartbeat(
        &self,
        is_selected: impl Fn(RaftNodeId) -> bool,
        view: &impl View,
        out: &mut Actions,
    ) {
        for follower in self.tracker.followers.iter().filter(|f| is_selected(f.progress.node)) {
            let matched = follower.progress.matched.and_then(|index| view.id_at(index));
            let Some(prev) = matched.filter(|_| follower.progress.votes || follower.flow != Flow::Paused)
            else {
                return out.push(Action::Delegate);
            };
            out.push(Action::Heartbeat(self.request(follower.progress.node, prev, prev.index)));
        }
    }

    /// Forgets a proposal that the WAL has rejected. openraft meets the error too, and ends the replica.
    pub(super) fn on_storage_failed(&mut self, view: &impl View, out: &mut Actions) {
        self.last = view.last().unwrap_or(self.last);
        self.leave(out);
    }

    fn leave(&mut self, out: &mut Actions) {
        self.must_leave = true;
        out.push(Action::ScheduleWake);
    }

    /// Asks for openraft if so many voters are paused that the others cannot commit.
    fn leave_unless_quorum(&self, out: &mut Actions) {
        if !self.tracker.can_commit() {
            out.push(Action::ScheduleWake);
        }
    }
}
