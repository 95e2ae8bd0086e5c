//! The model's transitions: the work that a healthy cluster does by itself, and the inputs from outside.

use super::Input;
use super::cluster::Cluster;
use super::network::{Callback, Response};
use super::node::{NODES, others};
use crate::core::{Change, Completion, Event, Outcome, Phase, Successor, View};

/// A transition. Numbers are nodes, or positions among the requests and responses in flight.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Step {
    Deliver(usize),
    Respond(usize),
    Flush(usize),
    ReadBacklog(usize),
    Notify(usize),
    Heartbeat(usize),
    RunScheduledWake(usize),
    StopInstance(usize),
    Reconnect(usize),
    EndObstruction(usize),
    /// The liveness driver finds no leader.
    Elect(usize),
    Campaign(usize),
    Vote {
        voter: usize,
        candidate: usize,
    },
    Replicate {
        leader: usize,
        follower: usize,
    },
    /// An input occurs at a node, or hits a message. Some inputs concern a peer too.
    Input {
        input: Input,
        at: usize,
        peer: Option<usize>,
    },
}

impl Cluster {
    fn is_first_of_stream(&self, at: usize) -> bool {
        at == 0 || self.requests[at - 1].stream != self.requests[at].stream
    }

    /// Lists what the cluster can do next without any input.
    pub(super) fn work(&self, steps: &mut Vec<Step>) {
        steps.extend((0..self.requests.len()).filter(|at| self.is_first_of_stream(*at)).map(Step::Deliver));
        steps.extend((0..self.responses.len()).map(Step::Respond));
        let mut add = |is_enabled: bool, step| {
            if is_enabled {
                steps.push(step);
            }
        };
        let lacks_leader = self.lacks_leader();
        for at in NODES {
            let node = &*self.nodes[at];
            let (scheduled, is_changing) = (&node.scheduled, node.change.is_some());
            add(!node.flushes.is_empty(), Step::Flush(at));
            add(!node.backlogs.is_empty(), Step::ReadBacklog(at));
            add(scheduled.notification, Step::Notify(at));
            add((scheduled.wake || scheduled.delegation) && !is_changing, Step::RunScheduledWake(at));
            add(node.change == Some(Change::StopInstance), Step::StopInstance(at));
            add(node.store.unreachable.is_some(), Step::Reconnect(at));
            add(node.store.obstructed.is_some(), Step::EndObstruction(at));
            add(scheduled.campaign.is_some(), Step::Campaign(at));
            add(
                lacks_leader && self.nodes.iter().all(|n| n.store.end() <= node.store.end()),
                Step::Elect(at),
            );
            let needs_heartbeat =
                node.has_peer_returned || node.core.needs_heartbeat(|peer| node.store.is_available(peer));
            add(
                needs_heartbeat && !is_changing && !self.awaits(at, Callback::is_control),
                Step::Heartbeat(at),
            );
            if node.instance.is_some() {
                for peer in others(at) {
                    add(self.would_grant(peer, at), Step::Vote { voter: peer, candidate: at });
                    add(self.raft_has_news(at, peer), Step::Replicate { leader: at, follower: peer });
                }
            }
        }
    }

    /// Whether the newest term has no leader, and no campaign can still be won.
    fn lacks_leader(&self) -> bool {
        let may_win = |at: usize| {
            self.nodes[at].scheduled.campaign.is_some() || others(at).iter().any(|v| self.would_grant(*v, at))
        };
        self.leader().is_none() && !NODES.into_iter().any(may_win)
    }

    /// Lists every way in which an input can occur now.
    pub(super) fn occurrences(&self, input: Input, steps: &mut Vec<Step>) {
        if input == Input::Loss {
            let requests = (0..self.requests.len()).filter(|at| self.is_first_of_stream(*at));
            let responses = (0..self.responses.len()).map(|at| self.requests.len() + at);
            return steps.extend(requests.chain(responses).map(|at| Step::Input { input, at, peer: None }));
        }
        for at in NODES {
            let (phase, is_elected) = (self.nodes[at].core.phase(), self.nodes[at].store.is_elected);
            let is_possible = match input {
                Input::Proposal | Input::CongestedProposal => is_elected && phase != Phase::Changing,
                Input::Suspicion | Input::Obstruction => is_elected,
                Input::Election => !is_elected,
                Input::Wake => matches!(phase, Phase::Quiesced | Phase::Steady),
                Input::Idleness => matches!(phase, Phase::Awake | Phase::Steady),
                Input::HandBack => phase == Phase::Awake,
                Input::ReadError => !self.nodes[at].backlogs.is_empty(),
                Input::Crash | Input::Loss => true,
            };
            match input {
                _ if !is_possible => {}
                Input::CongestedProposal | Input::Suspicion | Input::Obstruction => {
                    steps.extend(others(at).map(|peer| Step::Input { input, at, peer: Some(peer) }));
                }
                _ => steps.push(Step::Input { input, at, peer: None }),
            }
        }
    }

    pub(super) fn take(&mut self, step: Step) {
        match step {
            Step::Deliver(at) => {
                let message = self.requests[at].clone();
                if self.receive(&message) {
                    self.requests.remove(at);
                }
            }
            Step::Respond(at) => {
                let response = self.responses.remove(at);
                self.complete(response);
            }
            Step::Flush(at) => self.flush(at),
            Step::ReadBacklog(at) => self.read_backlog(at, 1),
            Step::Notify(at) => self.time_out(at, Completion::NotificationDue),
            Step::Heartbeat(at) => {
                self.nodes[at].has_peer_returned = false;
                let node = self.nodes[at].clone();
                let is_available = |peer| node.store.is_available(peer);
                let is_quiesced = self.nodes[at].core.phase() == Phase::Quiesced;
                self.step(at, if is_quiesced { Event::Probe } else { Event::Heartbeat(&is_available) });
            }
            Step::RunScheduledWake(at) => self.step(at, Event::Wake),
            Step::StopInstance(at) => self.stop_instance(at),
            Step::Reconnect(at) => {
                self.nodes[at].store.unreachable = None;
                self.note_return(at);
            }
            Step::EndObstruction(at) => self.nodes[at].store.obstructed = None,
            Step::Elect(at) => self.campaign(at, self.newest_term() + 1),
            Step::Campaign(at) => self.raft_campaign(at),
            Step::Vote { voter, candidate } => self.raft_vote(voter, candidate),
            Step::Replicate { leader, follower } => self.raft_replicate(leader, follower),
            Step::Input { input, at, peer } => self.inject(input, at, peer),
        }
    }

    fn inject(&mut self, input: Input, at: usize, peer: Option<usize>) {
        let phase = self.nodes.get(at).map(|node| node.core.phase());
        match input {
            Input::Proposal | Input::CongestedProposal => {
                let left =
                    self.inputs.iter().filter(|i| matches!(i, Input::Proposal | Input::CongestedProposal));
                self.propose(at, left.count() as u8, peer);
            }
            Input::Loss => self.lose(at),
            Input::Crash => self.crash(at),
            Input::Election => self.campaign(at, self.nodes[at].store.vote.term + 1),
            Input::Wake => self.step(at, Event::Wake),
            Input::Idleness if phase == Some(Phase::Steady) => self.time_out(at, Completion::Idle),
            Input::Idleness => self.step(at, Event::Stop(Successor::Quiesced, self.raft_replication(at))),
            Input::HandBack => {
                self.step(at, Event::Stop(Successor::Steady { matched: 0 }, self.raft_replication(at)));
            }
            Input::Suspicion => self.nodes[at].store.unreachable = peer,
            Input::Obstruction => self.nodes[at].store.obstructed = peer,
            Input::ReadError => self.read_backlog(at, 0),
        }
        // A timer fires again if the core has declined.
        let is_declined =
            matches!(input, Input::Idleness | Input::HandBack) && phase == Some(self.nodes[at].core.phase());
        if !is_declined {
            let used = self.inputs.iter().position(|left| *left == input).unwrap();
            self.inputs.remove(used);
        }
    }

    fn lose(&mut self, at: usize) {
        let (leader, callback) = if let Some(at) = at.checked_sub(self.requests.len()) {
            let Response { leader, callback, .. } = self.responses.remove(at);
            (leader, callback)
        } else {
            let message = self.requests.remove(at);
            (message.stream.from, message.callback)
        };
        self.respond(leader, callback, Outcome::Lost);
    }

    fn campaign(&mut self, at: usize, term: u64) {
        self.nodes[at].scheduled.campaign = Some(term);
        self.raft_campaign(at);
    }

    fn read_backlog(&mut self, at: usize, entries: u64) {
        let (period, backlog) = self.nodes[at].backlogs.remove(0);
        self.step(at, Event::Completed(period, Completion::BacklogRead(backlog, entries)));
    }

    fn time_out(&mut self, at: usize, timer: Completion) {
        self.step(at, Event::Completed(self.nodes[at].core.period(), timer));
    }
}
