//! The model's state, its properties, and the counterpart of `replica`: it executes the core's actions.

use super::network::{ACCEPTED, Callback, Message, Response};
use super::node::{Entry, NODES, Node, Store, Waiter, others, replica};
use super::raft::Role;
use super::shared::Shared;
use super::{Defect, Input};
use crate::core::{
    Action, Actions, Change, Completion, EntryId, Event, Outcome, Phase, Successor, View, Vote,
};

#[derive(Debug, Clone, PartialEq, Hash)]
pub(super) struct Cluster {
    pub(super) nodes: [Shared<Node>; 3],
    /// Sorted by stream, and then in the order of sending.
    pub(super) requests: Shared<Vec<Message>>,
    /// Sorted.
    pub(super) responses: Shared<Vec<Response>>,
    /// The inputs that may still occur.
    pub(super) inputs: Shared<Vec<Input>>,
    pub(super) defect: Option<Defect>,
    history: Shared<History>,
}

/// What the properties need to know of the past.
#[derive(Debug, Clone, Default, PartialEq, Hash)]
struct History {
    /// The first entry that any node applied at each index.
    committed: Vec<Entry>,
    /// Every process that has acted as a leader: its term, its node, and that node's restarts. Sorted.
    leaders: Vec<(u64, usize, u8)>,
}

impl Cluster {
    /// Three quiesced replicas with one committed entry. Node 0 leads.
    pub(super) fn new(inputs: &[Input], defect: Option<Defect>) -> Self {
        let store = |node| Store {
            vote: Vote { term: 1, leader: replica(0), committed: true },
            log: vec![Entry { id: EntryId { term: 1, index: 0 }, command: None }],
            durable: 0,
            applied: 0,
            is_elected: node == 0,
            unreachable: None,
            obstructed: None,
        };
        let mut cluster = Self {
            nodes: NODES.map(|node| Shared::new(Node::new(node, store(node), 0))),
            requests: Shared::default(),
            responses: Shared::default(),
            inputs: Shared::new(inputs.to_vec()),
            defect,
            history: Shared::default(),
        };
        cluster.step(0, Event::Wake);
        cluster.nodes[0].instance = Some(Role::Leader([Some(0); 3]));
        cluster.step(0, Event::Stop(Successor::Quiesced, cluster.raft_replication(0)));
        cluster.stop_instance(0);
        cluster.requests.clear();
        assert_eq!(cluster.nodes[0].core.phase(), Phase::Quiesced);
        cluster
    }

    /// Runs the production code.
    pub(super) fn decide(&mut self, at: usize, event: Event<'_, Entry>) -> Actions {
        let (node, mut actions) = (&mut *self.nodes[at], Actions::new());
        node.core.step(event, &node.store, &mut actions);
        // Production's tasks make these checks when they run.
        node.scheduled.notification &= node.core.owes_notification();
        node.scheduled.wake &= node.core.needs_openraft();
        actions
    }

    pub(super) fn step(&mut self, at: usize, event: Event<'_, Entry>) {
        for action in self.decide(at, event) {
            self.execute(at, action);
        }
    }

    pub(super) fn execute(&mut self, at: usize, action: Action) {
        let period = self.nodes[at].core.period();
        match (action, self.defect) {
            (Action::BeginPeriod, _)
            | (Action::ReadBacklog(_), Some(Defect::AbandonsBacklog))
            | (Action::ScheduleNotification, Some(Defect::OmitsNotification)) => {}
            (Action::Change(Change::FlushLog), Some(Defect::WakesBeforeFlush)) => {
                self.step(at, Event::LogFlushed);
            }
            (Action::Change(change), _) => self.change(at, change),
            (Action::Commit(index), _) => self.apply(at, index),
            (Action::Replicate(request), _) => self.send(at, request, Callback::Replicate(period, request)),
            (Action::Heartbeat(request), _) => self.send(at, request, Callback::Heartbeat(period, request)),
            (Action::Probe(request), _) => self.send(at, request, Callback::Probe(request)),
            (Action::ReadBacklog(backlog), _) => self.nodes[at].backlogs.push((period, backlog)),
            (Action::ScheduleNotification, _) => self.nodes[at].scheduled.notification = true,
            (Action::ScheduleWake, _) => self.nodes[at].scheduled.wake = true,
            (Action::Delegate, _) => {
                self.nodes[at].scheduled.delegation = self.nodes[at].core.phase() != Phase::Awake;
            }
            (Action::AppendProposal(_) | Action::AppendReceived { .. } | Action::Acknowledge, _) => {
                unreachable!("{action:?} without a proposal or a message")
            }
        }
    }

    /// A step during which the node does nothing else completes at once.
    fn change(&mut self, at: usize, change: Change) {
        let node = &mut self.nodes[at];
        match change {
            Change::FlushLog if node.flushes.is_empty() => self.step(at, Event::LogFlushed),
            Change::FlushLog | Change::StopInstance => node.change = Some(change),
            Change::StartInstance => {
                assert_eq!(node.instance, None, "a second instance");
                (node.scheduled.delegation, node.has_peer_returned) = (false, false);
                self.raft_start(at);
                self.step(at, Event::InstanceRuns);
            }
            Change::LoadUnapplied => {
                let entries = node.store.end().index - node.store.applied;
                self.step(at, Event::Loaded { entries, has_membership: false });
            }
        }
    }

    pub(super) fn stop_instance(&mut self, at: usize) {
        (self.nodes[at].instance, self.nodes[at].change) = (None, None);
        self.forget(at, |callback| matches!(callback, Callback::Instance(_)));
        self.step(at, Event::InstanceStopped);
    }

    /// Proposes a command while the stream to the node `congested` has no capacity.
    pub(super) fn propose(&mut self, at: usize, command: u8, congested: Option<usize>) {
        for action in self.decide(at, Event::Propose { term: self.nodes[at].store.vote.term }) {
            let period = self.nodes[at].core.period();
            match action {
                Action::AppendProposal(id) => {
                    self.nodes[at].store.log.push(Entry { id, command: Some(command) });
                    self.nodes[at].await_flush(Waiter::Proposal(period));
                    self.note_leader(at, id.term);
                }
                Action::Replicate(request) if congested.map(replica) == Some(request.to) => {
                    self.step(
                        at,
                        Event::Completed(period, Completion::Response(request, Outcome::Congested)),
                    );
                }
                Action::Delegate => {
                    self.step(at, Event::Wake);
                    if self.nodes[at].core.phase() == Phase::Awake {
                        self.raft_propose(at, Some(command));
                    }
                }
                action => self.execute(at, action),
            }
        }
    }

    /// Makes the oldest append in the WAL's queue durable.
    pub(super) fn flush(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        let index = node.flushes[0].0;
        node.store.durable = index.min(node.store.end().index);
        let done: Vec<_> = node.flushes.extract_if(.., |(awaited, _)| *awaited <= index).collect();
        for (index, waiter) in done {
            match waiter {
                Waiter::Proposal(period) => {
                    self.step(at, Event::Completed(period, Completion::Flushed(index)));
                }
                Waiter::Response(leader, callback) => self.respond(leader, callback, ACCEPTED),
                Waiter::Instance => self.raft_flushed(at, at, index),
            }
        }
        if let Some(change) = self.nodes[at].change.take() {
            self.change(at, change);
        }
    }

    /// Restarts a node with what its disk has.
    pub(super) fn crash(&mut self, at: usize) {
        let old = self.nodes[at].clone();
        let store = Store {
            log: old.store.up_to(old.store.durable).to_vec(),
            applied: old.store.applied.min(old.store.durable),
            is_elected: old.store.is_elected && self.defect == Some(Defect::ResumesAfterRestart),
            unreachable: None,
            obstructed: None,
            ..old.store
        };
        self.nodes[at] = Shared::new(Node::new(at, store, old.restarts + 1));
        self.forget(at, |_| true);
        let unread: Vec<_> = self.requests.extract_if(.., |message| message.stream.to == at).collect();
        for message in unread {
            self.respond(message.stream.from, message.callback, Outcome::Lost);
        }
        for (_, waiter) in &old.flushes {
            if let Waiter::Response(leader, callback) = *waiter {
                self.respond(leader, callback, Outcome::Lost);
            }
        }
        for peer in others(at) {
            self.note_return(peer);
        }
        if !self.nodes[at].store.has_applied_all() {
            self.step(at, Event::Wake);
        }
    }

    /// Notes that a peer of this node has returned. An instance retries by itself.
    pub(super) fn note_return(&mut self, at: usize) {
        if self.nodes[at].store.is_elected && self.nodes[at].core.phase() != Phase::Awake {
            self.nodes[at].has_peer_returned = true;
        }
    }

    pub(super) fn apply(&mut self, at: usize, index: u64) {
        if index > self.nodes[at].store.applied {
            self.nodes[at].store.applied = index;
            let known = self.history.committed.len();
            self.history.committed.extend(self.nodes[at].store.up_to(index).iter().skip(known));
        }
    }

    pub(super) fn note_leader(&mut self, at: usize, term: u64) {
        let leader = (term, at, self.nodes[at].restarts);
        if let Err(position) = self.history.leaders.binary_search(&leader) {
            self.history.leaders.insert(position, leader);
        }
    }

    /// The node that leads in the newest term.
    pub(super) fn leader(&self) -> Option<&Node> {
        let term = self.newest_term();
        self.nodes.iter().find(|node| node.store.leads(term)).map(|node| &**node)
    }

    pub(super) fn newest_term(&self) -> u64 {
        self.nodes.iter().fold(0, |newest, node| newest.max(node.store.vote.term))
    }

    /// Whatever a node has applied is on two disks and in the newest leader's log, and no node applies
    /// anything else.
    pub(super) fn keeps_committed_entries(&self) -> bool {
        let (committed, stores) = (&self.history.committed, || self.nodes.iter().map(|node| &node.store));
        stores().filter(|store| store.up_to(store.durable).starts_with(committed)).count() >= 2
            && stores()
                .all(|s| s.applied == 0 || committed.get(..=s.applied as usize) == Some(s.up_to(s.applied)))
            && self.leader().is_none_or(|leader| leader.store.log.starts_with(committed))
    }

    /// A restarted leader counts as another one, because it may have lost entries that it has sent.
    pub(super) fn has_one_leader_per_term(&self) -> bool {
        self.history.leaders.windows(2).all(|pair| pair[0].0 != pair[1].0)
    }

    /// No instance runs beside the core, and a quiesced replica has nothing left to flush or apply.
    pub(super) fn has_consistent_phases(&self) -> bool {
        self.nodes.iter().all(|node| match node.core.phase() {
            Phase::Quiesced => {
                node.instance.is_none() && node.flushes.is_empty() && node.store.has_applied_all()
            }
            Phase::Steady => node.instance.is_none(),
            Phase::Awake => node.instance.is_some(),
            Phase::Changing => node.change.is_some(),
            Phase::Ended => false,
        })
    }

    /// There is a leader, and every node has applied its whole log.
    pub(super) fn has_converged(&self) -> bool {
        self.leader().is_some_and(|leader| {
            let last = leader.store.last();
            self.nodes.iter().all(|node| node.store.applied() == last && node.change.is_none())
        })
    }
}
