//! The model's streams. Each keeps its requests in order, while responses and different streams overtake each
//! other freely.

use super::Defect;
use super::cluster::Cluster;
use super::node::{Entry, Waiter, replica};
use crate::core::{Action, Append, Completion, Event, Outcome, Period, Phase, Request, Vote};

pub(super) const ACCEPTED: Outcome = Outcome::Accepted { sent: None };

/// Where a leader expects the outcome of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Callback {
    Replicate(Period, Request),
    Heartbeat(Period, Request),
    Probe(Request),
    Instance(Request),
    /// The sender has crashed, or its instance has ended.
    Gone,
}

impl Callback {
    pub(super) fn is_control(self) -> bool {
        matches!(self, Self::Heartbeat(..) | Self::Probe(_))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Stream {
    pub(super) from: usize,
    pub(super) to: usize,
    is_control: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Message {
    pub(super) stream: Stream,
    pub(super) request: Request,
    pub(super) entries: Vec<Entry>,
    pub(super) callback: Callback,
}

impl Message {
    pub(super) fn vote(&self) -> Vote {
        Vote { term: self.request.term, leader: replica(self.stream.from), committed: true }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Response {
    pub(super) leader: usize,
    pub(super) callback: Callback,
    pub(super) outcome: Outcome,
}

impl Cluster {
    pub(super) fn message(&self, from: usize, request: Request, callback: Callback) -> Message {
        let stream = Stream { from, to: request.to.broker() as usize, is_control: callback.is_control() };
        let entries = self.nodes[from].store.up_to(request.last)[request.prev.index as usize + 1..].to_vec();
        Message { stream, request, entries, callback }
    }

    pub(super) fn send(&mut self, from: usize, request: Request, callback: Callback) {
        self.note_leader(from, request.term);
        let message = self.message(from, request, callback);
        let at = self.requests.partition_point(|other| other.stream <= message.stream);
        self.requests.insert(at, message);
    }

    /// Hands a message to its follower. Returns false if it has to wait for a change of phase or for the disk.
    pub(super) fn receive(&mut self, message: &Message) -> bool {
        let Message { stream: Stream { from, to, .. }, request, ref entries, callback } = *message;
        let append =
            Append { vote: message.vote(), prev: Some(request.prev), entries, commit: Some(request.commit) };
        for action in self.decide(to, Event::Append(append)) {
            match action {
                Action::Acknowledge => self.respond(from, callback, ACCEPTED),
                Action::AppendReceived { skip } => {
                    self.nodes[to].store.log.extend(&entries[skip..]);
                    if self.defect == Some(Defect::AcknowledgesBeforeFlush) {
                        self.respond(from, callback, ACCEPTED);
                    }
                    self.nodes[to].await_flush(Waiter::Response(from, callback));
                }
                Action::Delegate => {
                    self.step(to, Event::Wake);
                    return self.nodes[to].core.phase() == Phase::Awake && self.raft_append(message);
                }
                action => self.execute(to, action),
            }
        }
        true
    }

    pub(super) fn respond(&mut self, leader: usize, callback: Callback, outcome: Outcome) {
        let response = Response { leader, callback, outcome };
        match callback {
            Callback::Instance(_) | Callback::Gone => self.complete(response),
            _ => {
                let at = self.responses.partition_point(|other| *other < response);
                self.responses.insert(at, response);
            }
        }
    }

    /// Hands a response to its leader.
    pub(super) fn complete(&mut self, Response { leader, callback, mut outcome }: Response) {
        if outcome == Outcome::Rejected && self.defect == Some(Defect::CountsRejections) {
            outcome = ACCEPTED;
        }
        if outcome == Outcome::Lost && callback.is_control() {
            // The liveness driver sees a broken control stream as a peer that leaves and returns.
            self.note_return(leader);
        }
        match callback {
            Callback::Replicate(period, request) | Callback::Heartbeat(period, request) => {
                self.step(leader, Event::Completed(period, Completion::Response(request, outcome)));
            }
            Callback::Probe(request) => self.step(leader, Event::Probed(request, outcome)),
            Callback::Instance(request) if outcome == ACCEPTED => self.raft_matched(leader, request),
            Callback::Instance(_) | Callback::Gone => {}
        }
    }

    /// Whether the leader waits for the outcome of a selected request.
    pub(super) fn awaits(&self, leader: usize, is_selected: impl Fn(Callback) -> bool) -> bool {
        let waits = |(_, waiter): &(u64, Waiter)| matches!(*waiter, Waiter::Response(to, callback) if to == leader && is_selected(callback));
        self.requests.iter().any(|m| m.stream.from == leader && is_selected(m.callback))
            || self.responses.iter().any(|r| r.leader == leader && is_selected(r.callback))
            || self.nodes.iter().any(|node| node.flushes.iter().any(waits))
    }

    /// Drops the selected callbacks of a leader. Its requests may still arrive.
    pub(super) fn forget(&mut self, leader: usize, is_selected: impl Fn(Callback) -> bool) {
        self.responses.retain(|r| r.leader != leader || !is_selected(r.callback));
        let sent = self.requests.iter_mut().map(|m| (m.stream.from, &mut m.callback));
        let waiters = self.nodes.iter_mut().flat_map(|node| &mut node.flushes);
        let received = waiters.filter_map(|(_, waiter)| match waiter {
            Waiter::Response(to, callback) => Some((*to, callback)),
            _ => None,
        });
        for (sender, callback) in sent.chain(received) {
            if sender == leader && is_selected(*callback) {
                *callback = Callback::Gone;
            }
        }
    }
}
