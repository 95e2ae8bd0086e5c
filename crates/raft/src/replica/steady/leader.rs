//! A leader in the steady state. It appends a proposal and sends it to the followers in one step, and commits it when
//! a majority of the voters has it on disk.
//!
//! A follower whose stream is congested gets its entries later, from the WAL. One whose stream has failed is paused until
//! it responds to a heartbeat. Any response other than success ends the steady state.
//!
//! Must never: send a follower an entry out of order, or hold more unsent bytes than the link's budget.

use std::io;
use std::sync::Arc;

use prost::Message;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::Instant;

use super::tracker::{Flow, Follower, Tracker};
use super::{State, Steady, commit};
use crate::codec::{entry_to_wire, id_from_wal, id_to_wire, leader_vote};
use crate::replica::group::Group;
use crate::replica::node::Node;
use crate::storage::flushes::{FlushListener, Flushed};
use crate::storage::reader::{LogReader, REPLICATION_READ_BYTES};
use crate::transport::{Class, Link, LinkError};
use crate::types::{Command, Entry, EntryPayload, RaftNodeId, Reply, log_id};
use crate::wire::{self, append_reply::Status, envelope::Body};

/// The part of the state that only a leader has.
pub(super) struct Leading {
    pub(super) tracker: Tracker,
    /// Since when the followers lack the commit index.
    pub(super) unannounced_since: Option<Instant>,
    /// Whether the node's [`Notifications`](super::Notifications) list this group.
    pub(super) is_listed: bool,
}

impl Leading {
    pub(super) fn new(tracker: Tracker) -> Self {
        Self { tracker, unannounced_since: None, is_listed: false }
    }
}

impl Group {
    /// Appends the command and sends it to the followers without openraft; `None` if that is not possible, and nothing has
    /// changed. The receiver gets the response once the entry is applied, even if the steady state has ended by then. It is
    /// closed if the entry is replaced, or if the group ends.
    pub(crate) fn propose_in_steady_state(
        self: &Arc<Self>,
        term: u64,
        command: &Command,
    ) -> Option<oneshot::Receiver<Reply>> {
        if self.leads() != Some(term) || self.is_abandoned(term) {
            return None;
        }
        let (steady, groups) = (self.steady_or_begin()?, self.groups.upgrade()?);
        let mut state = steady.lock().filter(|state| steady.term == term && state.leading.is_some())?;
        let prev = state.last;
        let id = log_id(term, prev.index + 1);
        let entry = Entry { log_id: id, payload: EntryPayload::Normal(command.clone()) };
        let flushed = Flushed::Leader(Arc::<Steady>::downgrade(&steady), id.index);
        steady.append(self, &mut state, std::slice::from_ref(&entry), flushed).ok()?;
        let response = self.machine.response_to(id);

        let mut message = steady.message(&state, id_to_wire(&prev), vec![entry_to_wire(entry)]);
        let (size, leading) = (message.encoded_len(), state.leading.as_mut()?);
        leading.unannounced_since = None;
        let mut streaming =
            leading.tracker.followers.iter_mut().filter(|f| f.flow == Flow::Replicate).peekable();
        while let Some(follower) = streaming.next() {
            let node = follower.progress.node;
            let link = groups.common().peers.link(node.broker(), Class::Bulk);
            let budget = link.as_ref().and_then(|link| link.try_reserve(size));
            let is_last = streaming.peek().is_none();
            let message = if is_last { std::mem::take(&mut message) } else { message.clone() };
            if link.is_some() && budget.is_none() {
                follower.flow = Flow::Backlog(prev.index);
                self.runtime.spawn(steady.clone().send_backlog(node, prev.index));
            } else {
                steady.send_or_pause(self, link, follower, message, budget);
            }
        }
        self.leave_unless_quorum(&leading.tracker);
        Some(response)
    }

    /// Starts openraft if so many voters are paused that the others cannot commit.
    fn leave_unless_quorum(self: &Arc<Self>, tracker: &Tracker) {
        if !tracker.can_commit() {
            self.leave_steady_state();
        }
    }
}

impl Steady {
    fn message(&self, state: &State, prev: wire::LogId, entries: Vec<wire::Entry>) -> wire::Append {
        wire::Append {
            vote: Some(leader_vote(self.term, self.leader.raw())),
            prev: Some(prev),
            commit: Some(wire::LogId { term: self.term, index: state.committed() }),
            entries,
        }
    }

    /// Returns whether the link has taken the message.
    fn send(
        self: &Arc<Self>,
        group: &Group,
        link: &Link,
        to: RaftNodeId,
        message: wire::Append,
        budget: Option<OwnedSemaphorePermit>,
    ) -> bool {
        let last = message.entries.last().map(|entry| entry.index).or(message.prev.map(|prev| prev.index));
        let (steady, sent) = (Arc::downgrade(self), Instant::now());
        link.request_with(group.id(), to.raw(), Body::Append(message), budget, move |response| {
            if let Some(steady) = steady.upgrade() {
                steady.on_response(to, last, sent, response);
            }
        })
    }

    /// Pauses the follower unless its link takes the message. Returns whether the link has.
    fn send_or_pause(
        self: &Arc<Self>,
        group: &Group,
        link: Option<Link>,
        follower: &mut Follower,
        message: wire::Append,
        budget: Option<OwnedSemaphorePermit>,
    ) -> bool {
        let is_sent =
            link.is_some_and(|link| self.send(group, &link, follower.progress.node, message, budget));
        if !is_sent {
            follower.flow = Flow::Paused;
        }
        is_sent
    }

    /// Handles the response to a message that was `sent` with the log up to `last`.
    fn on_response(
        self: &Arc<Self>,
        from: RaftNodeId,
        last: Option<u64>,
        sent: Instant,
        response: Result<Body, LinkError>,
    ) {
        let (Some(group), Some(mut state)) = (self.group.upgrade(), self.lock()) else { return };
        let Some(tracker) = state.leading.as_mut().map(|leading| &mut leading.tracker) else { return };
        let Some(follower) = tracker.followers.iter_mut().find(|f| f.progress.node == from) else { return };
        match response {
            Ok(Body::AppendReply(reply)) if reply.status == Status::Success as i32 => {
                follower.progress.advance(last, Some(sent));
                if follower.flow == Flow::Paused {
                    self.resume(&group, &mut state, from);
                }
                self.commit_if_on_quorum(&group, &mut state);
            }
            Ok(_) => group.leave_steady_state(),
            Err(_) => {
                follower.flow = Flow::Paused;
                group.leave_unless_quorum(tracker);
            }
        }
    }

    fn commit_if_on_quorum(self: &Arc<Self>, group: &Arc<Group>, state: &mut State) {
        let index = state.leading.as_ref().and_then(|leading| leading.tracker.quorum_index());
        if index.is_some_and(|index| commit(group, state, index)) {
            self.announce_later(group, state);
        }
    }

    /// Makes sure that the followers get the commit index soon, with the next entry or without one.
    pub(super) fn announce_later(self: &Arc<Self>, group: &Group, state: &mut State) {
        let Some(leading) = state.leading.as_mut().filter(|l| !l.tracker.followers.is_empty()) else {
            return;
        };
        leading.unannounced_since.get_or_insert_with(Instant::now);
        if !std::mem::replace(&mut leading.is_listed, true)
            && let Some(groups) = group.groups.upgrade()
        {
            groups.common().notifications.add(self, &group.runtime);
        }
    }

    /// Sends the commit index to the followers that have been sent the whole log.
    pub(super) fn announce(self: &Arc<Self>, state: &mut State) {
        let Some(group) = self.group.upgrade() else { return };
        let message = self.message(state, id_to_wire(&state.last), Vec::new());
        let (Some(groups), Some(leading)) = (group.groups.upgrade(), &mut state.leading) else { return };
        leading.unannounced_since = None;
        for follower in leading.tracker.followers.iter_mut().filter(|f| f.flow == Flow::Replicate) {
            let link = groups.common().peers.link(follower.progress.node.broker(), Class::Bulk);
            self.send_or_pause(&group, link, follower, message.clone(), None);
        }
        group.leave_unless_quorum(&leading.tracker);
    }

    /// Sends the follower everything after the last entry that it has acknowledged.
    pub(super) fn resume(self: &Arc<Self>, group: &Group, state: &mut State, node: RaftNodeId) {
        let last = state.last.index;
        let followers = state.leading.iter_mut().flat_map(|leading| &mut leading.tracker.followers);
        for follower in followers.filter(|follower| follower.progress.node == node) {
            follower.resume(last);
            if let Flow::Backlog(sent) = follower.flow {
                group.runtime.spawn(self.clone().send_backlog(node, sent));
            }
        }
        self.announce_later(group, state);
    }

    /// Sends the follower the entries after `sent`, at the pace of its link, until it has been sent the whole log.
    async fn send_backlog(self: Arc<Self>, to: RaftNodeId, mut sent: u64) {
        while let Some(further) = self.send_from_wal(to, sent).await {
            sent = further;
        }
    }

    /// Sends one message of the backlog. Returns the index of its last entry if the log has further ones.
    async fn send_from_wal(self: &Arc<Self>, to: RaftNodeId, sent: u64) -> Option<u64> {
        let link = self.group.upgrade()?.groups.upgrade()?.common().peers.link(to.broker(), Class::Bulk);
        // Reserved before the read, so that the backlogs of many groups do not wait in memory.
        let mut budget = futures::future::OptionFuture::from(
            link.as_ref().map(|link| link.reserve(REPLICATION_READ_BYTES)),
        )
        .await
        .flatten();
        let (group, end) = (self.group.upgrade()?, self.lock()?.last.index + 1);
        let read = LogReader::new(group.log().clone(), Arc::default()).for_follower(sent + 1..end).await;
        let prev = group.log().id_at(sent).ok().flatten();
        let entries = read.ok().filter(|entries| !entries.is_empty());

        let mut state = self.lock()?;
        let (Some(prev), Some(entries)) = (prev, entries) else {
            // They are purged or unreadable. openraft sends a snapshot, or waits.
            group.leave_steady_state();
            return None;
        };
        let (further, last) = (sent + entries.len() as u64, state.last.index);
        let entries = entries.into_iter().map(entry_to_wire).collect();
        let message = self.message(&state, id_to_wire(&id_from_wal(prev)), entries);
        let tracker = &mut state.leading.as_mut()?.tracker;
        // The follower may have been paused meanwhile, and may have another task by now.
        let is_expected = |node, flow| node == to && flow == Flow::Backlog(sent);
        let follower = tracker.followers.iter_mut().find(|f| is_expected(f.progress.node, f.flow))?;
        let budget = budget.as_mut().and_then(|all| all.split(message.encoded_len().min(all.num_permits())));
        if !self.send_or_pause(&group, link, follower, message, budget) {
            group.leave_unless_quorum(tracker);
            return None;
        }
        follower.flow = if further == last { Flow::Replicate } else { Flow::Backlog(further) };
        (further < last).then_some(further)
    }

    /// The followers that are sent nothing until they respond to a heartbeat.
    pub(crate) fn paused(&self) -> Vec<RaftNodeId> {
        let state = self.state.lock();
        let followers = state.leading.iter().flat_map(|leading| &leading.tracker.followers);
        followers.filter(|follower| follower.flow == Flow::Paused).map(|f| f.progress.node).collect()
    }

    /// Asks the followers on these brokers whether they still have what they have acknowledged. Returns false if only
    /// openraft can continue with one of them: its position is unknown or purged, or its catch-up must be throttled.
    pub(crate) fn heartbeat(self: &Arc<Self>, groups: &dyn Node, to: impl Fn(i32) -> bool) -> bool {
        let (Some(group), Some(state)) = (self.group.upgrade(), self.lock()) else { return false };
        let Some(leading) = &state.leading else { return false };
        leading.tracker.followers.iter().filter(|f| to(f.progress.node.broker())).all(|follower| {
            let node = follower.progress.node;
            let matched = follower.progress.matched.and_then(|index| group.log().id_at(index).ok()?);
            let Some(prev) = matched.filter(|_| follower.progress.votes || follower.flow != Flow::Paused)
            else {
                return false;
            };
            if let Some(link) = groups.common().peers.link(node.broker(), Class::Control) {
                let message = self.message(&state, id_to_wire(&id_from_wal(prev)), Vec::new());
                // If it is lost, the liveness driver asks again.
                self.send(&group, &link, node, message, None);
            }
            true
        })
    }
}

impl FlushListener for Steady {
    fn on_flush(self: Arc<Self>, index: u64, result: &io::Result<()>) {
        let (Some(group), Some(mut state)) = (self.group.upgrade(), self.lock()) else { return };
        let (Some(leading), Ok(())) = (&mut state.leading, result) else { return group.leave_steady_state() };
        leading.tracker.flushed(index);
        self.commit_if_on_quorum(&group, &mut state);
    }
}
