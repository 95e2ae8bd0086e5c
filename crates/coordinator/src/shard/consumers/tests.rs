//! Random histories of one group whose members use either protocol, with lost responses, failed appends, changes of
//! coordinator and an operator who pauses the group and sets its offsets.
//!
//! No partition may have two readers at any time. When the faults end, every partition must get a reader, and it must
//! read from the offset that the operator set last.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, Bytes};
use parking_lot::Mutex;
use proptest::prelude::*;
use tokio::sync::oneshot::{self, Receiver, error::TryRecvError};

use super::super::load::Loaded;
use super::super::{Commit, LiveOffset};
use super::*;
use crate::consumer::tests::{A, Topics, text};
use crate::group::{Joined, Protocol, Ticket};
use crate::memory_budget::GroupMemory;
use crate::records::{CommittedOffset, assigned_partitions};
use crate::{CoordinatorConfig, Logged, StateRecord};

const CLIENTS: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Consumer,
    Eager,
    Cooperative,
}

#[derive(Debug, Clone)]
enum Action {
    /// A client handles its response, or sends its next request.
    Step(usize),
    LoseResponse(usize),
    /// A client leaves, and joins as a new member.
    Restart(usize, Kind),
    Commit(usize),
    Store,
    Fail,
    /// The append in flight is stored, and another node takes over before any response is sent.
    TakeOver,
    Wait,
    AddPartition,
    Pause(bool),
    SetOffset(i32),
}

fn kinds() -> impl Strategy<Value = Kind> {
    prop_oneof![2 => Just(Kind::Consumer), 1 => Just(Kind::Eager), 2 => Just(Kind::Cooperative)]
}

fn actions() -> impl Strategy<Value = Action> {
    prop_oneof![
        120 => (0..CLIENTS).prop_map(Action::Step),
        50 => Just(Action::Store),
        15 => (0..CLIENTS).prop_map(Action::Commit),
        4 => (0..CLIENTS).prop_map(Action::LoseResponse),
        4 => (0..CLIENTS, kinds()).prop_map(|(client, kind)| Action::Restart(client, kind)),
        3 => Just(Action::Fail),
        2 => Just(Action::TakeOver),
        15 => Just(Action::Wait),
        1 => Just(Action::AddPartition),
        2 => any::<bool>().prop_map(Action::Pause),
        3 => (0..4).prop_map(Action::SetOffset),
    ]
}

fn orderly_actions() -> impl Strategy<Value = Action> {
    prop_oneof![
        120 => (0..CLIENTS).prop_map(Action::Step),
        50 => Just(Action::Store),
        15 => (0..CLIENTS).prop_map(Action::Commit),
        8 => (0..CLIENTS, kinds()).prop_map(|(client, kind)| Action::Restart(client, kind)),
        10 => Just(Action::Wait),
    ]
}

type Response<T> = Receiver<Result<T, ResponseError>>;

enum Next {
    Heartbeat,
    Join,
    Sync(Joined),
    AwaitHeartbeat(Response<HeartbeatOutcome>),
    AwaitJoin(Response<JoinReply>),
    AwaitSync(Response<Synced>),
}

struct Client {
    kind: Kind,
    id: StrBytes,
    epoch: i32,
    /// The partitions that it reads, each with the offset that it fetched.
    reading: BTreeMap<i32, i64>,
    sends_all_fields: bool,
    next: Next,
}

impl Client {
    fn new(kind: Kind, number: u64) -> Self {
        let (id, next) = if kind == Kind::Consumer {
            (text(&format!("c{number}")), Next::Heartbeat)
        } else {
            (text(""), Next::Join)
        };
        Self { kind, id, epoch: 0, reading: BTreeMap::new(), sends_all_fields: true, next }
    }
}

/// Encodes a subscription of version 1 if `subscribes`, else an assignment.
fn embedded(subscribes: bool, partitions: impl ExactSizeIterator<Item = i32>) -> Bytes {
    let mut bytes = vec![0, 1];
    if subscribes {
        bytes.put_slice(b"\0\0\0\x01\0\x01a\xff\xff\xff\xff");
    }
    bytes.put_slice(b"\0\0\0\x01\0\x01a");
    bytes.put_i32(partitions.len() as i32);
    partitions.for_each(|partition| bytes.put_i32(partition));
    // The assignments of librdkafka's cooperative-sticky assignor have user data.
    bytes.put_slice(if subscribes { b"\xff\xff\xff\xff" } else { b"\0\0\0\x01x" });
    bytes.into()
}

/// The partitions that a subscription from [`embedded`] reports.
fn owned_in(subscription: &Bytes) -> Vec<i32> {
    let numbers = subscription[24..subscription.len() - 4].chunks(4);
    numbers.map(|number| i32::from_be_bytes(number.try_into().unwrap())).collect()
}

struct Run {
    shard: Shard,
    topics: Arc<Topics>,
    log: Vec<StateRecord>,
    in_flight: Option<Vec<StateRecord>>,
    clients: Vec<Client>,
    counter: u64,
    /// The operator's last offset of each partition, and its result.
    set: BTreeMap<i32, (i64, Response<()>)>,
    /// The errors that an application would notice: it loses partitions, or its client reports a failed join.
    noticed: Vec<ResponseError>,
}

fn load(log: &[StateRecord], topics: &Arc<Topics>) -> Shard {
    let config = CoordinatorConfig {
        initial_rebalance_delay: Duration::ZERO,
        superseded_records: 40,
        ..CoordinatorConfig::default()
    };
    let mut loaded = Loaded::default();
    for record in log {
        loaded.record(Logged::Record(record.clone()));
    }
    assert!(
        loaded.groups.is_empty() || loaded.consumers.is_empty(),
        "the log has the group in both protocols"
    );
    loaded.shard(&config, &GroupMemory::new(&config), topics.clone())
}

/// Describes the consumer group, if all its changes have been taken for an append.
fn stored_state(shard: &Shard) -> Option<String> {
    let group = shard.group(&text("g"))?.consumer.as_ref().filter(|group| !group.has_changes())?;
    let members: Vec<_> = group
        .members()
        .map(|m| (&m.id, &m.profile, m.epoch, m.state, &m.assigned, &m.revoking, &m.target))
        .collect();
    Some(format!("{} {} {:?} {members:?}", group.epoch(), group.assignment_epoch(), group.paused()))
}

impl Run {
    fn new(kinds: Vec<Kind>) -> Self {
        let topics = Arc::new(Topics(Mutex::new(vec![4])));
        let clients = kinds.into_iter().zip(0..).map(|(kind, number)| Client::new(kind, number)).collect();
        Self {
            shard: load(&[], &topics),
            topics,
            log: Vec::new(),
            in_flight: None,
            clients,
            counter: 10,
            set: BTreeMap::new(),
            noticed: Vec::new(),
        }
    }

    fn committed(&self, partition: i32) -> i64 {
        let entry = self.shard.group(&text("g"));
        entry
            .and_then(|entry| entry.offsets.get(&text("a"), partition))
            .map_or(0, |committed| committed.offset)
    }

    fn act(&mut self, action: Action) {
        let group = text("g");
        let may_have_stored = matches!(action, Action::Store) && self.in_flight.is_some();
        self.counter += 1;
        match action {
            Action::Step(client) => self.step(client, false),
            Action::LoseResponse(client) => self.step(client, true),
            Action::Restart(index, kind) => {
                let old = std::mem::replace(&mut self.clients[index], Client::new(kind, self.counter));
                let _ = self.shard.leave(&group, &[Leave { member_id: old.id, instance_id: None }]);
            }
            Action::Commit(client) => self.commit(client),
            Action::Store | Action::TakeOver => {
                let (at, records) = (self.log.len() as i64, self.in_flight.take());
                self.log.extend(records.iter().flatten().cloned());
                if matches!(action, Action::TakeOver) {
                    self.shard = load(&self.log, &self.topics);
                } else if records.is_some() {
                    self.shard.append_ended(Ok(at));
                    self.log.drain(..self.shard.rewriting.take_start().unwrap_or(0) as usize);
                }
            }
            Action::Fail if self.in_flight.take().is_some() => {
                self.shard.append_ended(Err(ResponseError::NotEnoughReplicas));
            }
            Action::Fail => {}
            // Too short for any timeout but that between two assignments.
            Action::Wait => self.wait(Duration::from_secs(1)),
            Action::AddPartition => self.topics.0.lock()[0] += 1,
            Action::Pause(pauses) => drop(self.shard.pause(&group, None, pauses, oneshot::channel().0)),
            Action::SetOffset(partition) => {
                let (offset, (stored, result)) = (self.counter as i64, oneshot::channel());
                let offsets = vec![LiveOffset { topic: "a".into(), partition, offset, expected: None }];
                if self.shard.set_live_offsets(&group, offsets, stored).is_ok() {
                    self.set.insert(partition, (offset, result));
                }
            }
        }
        if self.in_flight.is_none() {
            if let Some(stored) = stored_state(&self.shard).filter(|_| may_have_stored) {
                assert_eq!(stored_state(&load(&self.log, &self.topics)), Some(stored));
            }
            self.in_flight = self.shard.next_batch();
        }
        let mut read = BTreeSet::new();
        assert!(self.clients.iter().flat_map(|c| c.reading.keys()).all(|p| read.insert(*p)), "two readers");
    }

    fn wait(&mut self, time: Duration) {
        self.shard.started -= time;
        self.shard.tick();
    }

    fn commit(&mut self, client: usize) {
        let client = &self.clients[client];
        let offset = |(partition, offset): (&i32, &i64)| {
            let committed = CommittedOffset {
                offset: *offset,
                leader_epoch: -1,
                metadata: text(""),
                commit_timestamp_ms: 0,
                expire_timestamp_ms: None,
                topic_id: A,
            };
            ((text("a"), *partition), committed)
        };
        let commit = Commit {
            member_id: client.id.clone(),
            instance_id: None,
            generation: client.epoch,
            knows_group_id_not_found: true,
            offsets: client.reading.iter().map(offset).collect(),
            retention_ms: -1,
            is_limited: true,
        };
        self.shard.commit(&text("g"), commit, oneshot::channel().0);
    }

    /// Makes the client read exactly these partitions. Returns whether it gave up any.
    fn assign(&mut self, index: usize, partitions: &[i32]) -> bool {
        let before = self.clients[index].reading.clone();
        let position = |p: &i32| (*p, before.get(p).copied().unwrap_or_else(|| self.committed(*p)));
        self.clients[index].reading = partitions.iter().map(position).collect();
        before.keys().any(|partition| !partitions.contains(partition))
    }

    fn step(&mut self, index: usize, loses: bool) {
        fn received<T>(response: &mut Response<T>, loses: bool) -> Option<Result<T, ResponseError>> {
            match response.try_recv() {
                Ok(result) if !loses => Some(result),
                Err(TryRecvError::Empty) if !loses => None,
                _ => Some(Err(ResponseError::NotCoordinator)),
            }
        }
        let client = &mut self.clients[index];
        let result = match &mut client.next {
            Next::AwaitHeartbeat(response) => match received(response, loses) {
                Some(Ok(HeartbeatOutcome::Reply(Ok(reply)))) => {
                    (client.epoch, client.next) = (reply.epoch, Next::Heartbeat);
                    client.sends_all_fields = false;
                    if let Some(assignment) = reply.assignment {
                        let partitions: Vec<_> =
                            assignment.into_iter().map(|(_, partition)| partition).collect();
                        client.sends_all_fields = !client.reading.keys().eq(&partitions);
                        self.assign(index, &partitions);
                    }
                    Ok(())
                }
                Some(Ok(HeartbeatOutcome::Reply(Err(Rejection { error, .. }))) | Err(error)) => Err(error),
                _ => Ok(()),
            },
            Next::AwaitJoin(response) => match received(response, loses) {
                Some(Ok(Ok(joined))) => {
                    (client.id, client.epoch) = (joined.member_id.clone(), joined.generation);
                    client.next = Next::Sync(joined);
                    Ok(())
                }
                Some(Ok(Err(JoinRejected { error: ResponseError::MemberIdRequired, member_id }))) => {
                    (client.id, client.next) = (member_id, Next::Join);
                    Ok(())
                }
                Some(Ok(Err(JoinRejected { error, .. })) | Err(error)) => {
                    self.noticed.extend((error == ResponseError::RebalanceInProgress).then_some(error));
                    Err(error)
                }
                None => Ok(()),
            },
            Next::AwaitSync(response) => received(response, loses).transpose().map(|synced| {
                let Some(synced) = synced else { return };
                let partitions = assigned_partitions(&synced.assignment).unwrap_or_default();
                let gave_up = self.assign(index, &partitions.into_iter().map(|(_, p)| p).collect::<Vec<_>>());
                self.clients[index].next = if gave_up { Next::Join } else { Next::Heartbeat };
            }),
            _ => self.send(index),
        };
        let (Err(error), client) = (result, &mut self.clients[index]) else { return };
        client.sends_all_fields = true;
        client.next = if client.kind == Kind::Consumer { Next::Heartbeat } else { Next::Join };
        match error {
            ResponseError::UnknownMemberId
            | ResponseError::GroupIdNotFound
            | ResponseError::FencedMemberEpoch
            | ResponseError::IllegalGeneration => {
                self.noticed.extend((!client.reading.is_empty()).then_some(error));
                client.reading.clear();
                client.epoch = 0;
                if client.kind != Kind::Consumer && error == ResponseError::UnknownMemberId {
                    client.id = text("");
                }
            }
            ResponseError::NotCoordinator
            | ResponseError::CoordinatorNotAvailable
            | ResponseError::RebalanceInProgress => {}
            other => panic!("a client cannot recover from {other}"),
        }
    }

    fn send(&mut self, index: usize) -> Result<(), ResponseError> {
        let (group, ticket, client) = (text("g"), Ticket(self.counter), &mut self.clients[index]);
        match (&client.next, client.kind) {
            (Next::Heartbeat, Kind::Consumer) => {
                let (all, (responder, response)) = (client.sends_all_fields, oneshot::channel());
                let heartbeat = Heartbeat {
                    member_id: client.id.clone(),
                    epoch: client.epoch,
                    rebalance_timeout_ms: all.then_some(600_000),
                    topics: all.then(|| vec![text("a")]),
                    owned: all.then(|| client.reading.keys().map(|partition| (A, *partition)).collect()),
                    ..Heartbeat::default()
                };
                client.next = Next::AwaitHeartbeat(response);
                self.shard.consumer_heartbeat(&group, heartbeat, responder);
            }
            (Next::Heartbeat, _) => return self.shard.heartbeat(&group, &client.id, None, client.epoch),
            (Next::Sync(joined), _) => {
                // The leader deals the partitions out in turn, but withholds those that another member still has.
                let (members, count) = (&joined.members, self.topics.0.lock()[0]);
                let share = |(rank, member): (usize, &crate::group::JoinedMember)| {
                    let is_free =
                        |p: &i32| members.iter().all(|m| m == member || !owned_in(&m.metadata).contains(p));
                    let partitions: Vec<_> =
                        (0..count).filter(|p| *p as usize % members.len() == rank).filter(is_free).collect();
                    (member.member_id.clone(), embedded(false, partitions.into_iter()))
                };
                let sync = Sync {
                    ticket,
                    generation: client.epoch,
                    member_id: client.id.clone(),
                    instance_id: None,
                    protocol_type: None,
                    protocol_name: None,
                    assignments: members.iter().enumerate().map(share).collect(),
                };
                let (responder, response) = oneshot::channel();
                client.next = Next::AwaitSync(response);
                self.shard.sync(&group, sync, responder);
            }
            _ => {
                if client.kind == Kind::Eager {
                    client.reading.clear();
                }
                let join = Join {
                    ticket,
                    member_id: client.id.clone(),
                    new_member_id: text(&format!("m{}", self.counter)),
                    instance_id: None,
                    client_id: text(""),
                    client_host: text(""),
                    rebalance_timeout_ms: 600_000,
                    session_timeout_ms: 45_000,
                    protocol_type: text("consumer"),
                    protocols: vec![Protocol {
                        name: text("cooperative-sticky"),
                        metadata: embedded(true, client.reading.keys().copied()),
                    }],
                    requires_known_id: true,
                    can_skip_assignment: true,
                };
                let (responder, response) = oneshot::channel();
                client.next = Next::AwaitJoin(response);
                self.shard.join(&group, join, responder);
            }
        }
        Ok(())
    }

    /// Runs without faults for a minute, which is longer than the session of a member that has gone.
    fn settle(&mut self) {
        for _ in 0..60 {
            self.wait(Duration::from_secs(1));
            for client in 0..CLIENTS {
                for action in [Action::Step(client), Action::Store, Action::Store, Action::Step(client)] {
                    self.act(action);
                }
            }
        }
    }
}

#[test]
fn a_partition_that_a_cooperative_member_has_yet_to_give_up_stays_held_across_the_conversion() {
    let mut run = Run::new(vec![Kind::Cooperative, Kind::Cooperative, Kind::Consumer]);
    let steps = |run: &mut Run, clients: &[usize]| {
        for &client in clients {
            for action in [Action::Step(client), Action::Wait, Action::Store] {
                run.act(action);
            }
        }
    };
    steps(&mut run, &[0; 8]);
    assert_eq!(run.clients[0].reading.len(), 4);
    steps(&mut run, &[1; 3]);
    // The leader withdraws two partitions from itself, and has not seen the response.
    while !matches!(run.clients[0].next, Next::AwaitSync(_)) {
        steps(&mut run, &[0]);
    }
    steps(&mut run, &[2; 6]);
    assert_eq!((run.clients[0].reading.len(), run.clients[2].reading.len()), (4, 0));
    run.settle();
    assert_eq!(run.clients[2].reading.len(), 1);
}

proptest! {
    #[test]
    fn without_faults_members_come_and_go_unnoticed_by_the_others(
        kinds in proptest::collection::vec(kinds(), CLIENTS),
        history in proptest::collection::vec(orderly_actions(), 0..400),
    ) {
        let mut run = Run::new(kinds);
        for action in history {
            run.act(action);
        }
        prop_assert_eq!(run.noticed, []);
    }

    #[test]
    fn partitions_have_one_reader_and_the_group_converges(
        kinds in proptest::collection::vec(kinds(), CLIENTS),
        history in proptest::collection::vec(actions(), 0..300),
    ) {
        let mut run = Run::new(kinds);
        for action in history {
            run.act(action);
        }
        run.settle();
        let report = run.shard.group(&text("g")).and_then(|entry| entry.consumer.as_ref());
        if report.is_some_and(|consumer| !consumer.paused().is_empty()) {
            prop_assert!(run.clients.iter().all(|client| client.reading.is_empty()));
            run.act(Action::Pause(false));
        }
        // A classic leader notices new partitions by itself.
        run.act(Action::Restart(0, run.clients[0].kind));
        run.settle();
        run.act(Action::TakeOver);
        run.settle();

        let reading: BTreeMap<_, _> = run.clients.iter().flat_map(|client| client.reading.clone()).collect();
        prop_assert_eq!(reading.len() as i32, run.topics.0.lock()[0]);
        prop_assert!(run.clients.iter().all(|client| client.reading.len() >= reading.len() / CLIENTS));
        let has_consumers = run.clients.iter().any(|client| client.kind == Kind::Consumer);
        prop_assert_eq!(run.shard.group(&text("g")).unwrap().consumer.is_some(), has_consumers);
        for (partition, (offset, mut result)) in std::mem::take(&mut run.set) {
            if result.try_recv() == Ok(Ok(())) {
                prop_assert_eq!((run.committed(partition), reading[&partition]), (offset, offset));
            }
        }
    }
}
