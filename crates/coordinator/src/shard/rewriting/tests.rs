//! Whatever clients do, and wherever a rewriting is interrupted: the log from its start on yields the same
//! state as the whole log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kafka_protocol::ResponseError;
use proptest::prelude::*;
use tokio::sync::oneshot;
use uuid::Uuid;

use super::super::load::Loaded;
use super::super::{Commit, Join, Leave, Sync};
use super::*;
use crate::group::{Protocol, State, Ticket};
use crate::memory_budget::GroupMemory;
use crate::records::CommittedOffset;
use crate::{CoordinatorConfig, Logged as Line, TransactionStep};
use chronik_log::{Marker, NewMarker, Outcome, ProducerEpoch};

/// A shard, and its log, which keeps the records before the log start as well.
struct Logged {
    shard: Shard,
    log: Vec<Line>,
    start: usize,
    tickets: u64,
}

#[derive(Debug, Clone)]
enum Action {
    Commit {
        group: u8,
        partition: i32,
        offset: i64,
    },
    /// A member joins the empty group, or all members leave it.
    ComeOrGo {
        group: u8,
    },
    Delete {
        group: u8,
    },
    /// A transaction commits an offset.
    Pend {
        producer: i64,
        group: u8,
        offset: i64,
    },
    /// A transaction ends.
    End {
        producer: i64,
        commits: bool,
    },
    /// The next append succeeds.
    Store,
    /// The next append fails.
    Fail,
    /// Another node takes the partition over.
    TakeOver,
}

fn actions() -> impl Strategy<Value = Vec<Action>> {
    let action = prop_oneof![
        8 => (0..5u8, 0..4i32, 0..1_000i64)
            .prop_map(|(group, partition, offset)| Action::Commit { group, partition, offset }),
        3 => (0..5u8).prop_map(|group| Action::ComeOrGo { group }),
        1 => (0..5u8).prop_map(|group| Action::Delete { group }),
        3 => (0..2i64, 0..5u8, 0..1_000i64).prop_map(|(producer, group, offset)| Action::Pend { producer, group, offset }),
        2 => (0..2i64, any::<bool>()).prop_map(|(producer, commits)| Action::End { producer, commits }),
        12 => Just(Action::Store),
        1 => Just(Action::Fail),
        1 => Just(Action::TakeOver),
    ];
    prop::collection::vec(action, 0..200)
}

fn name(group: u8) -> StrBytes {
    StrBytes::from_string(format!("group-{group}"))
}

type Said = (BTreeMap<String, Bytes>, BTreeSet<(String, String, i32, i64)>);

/// The groups and offsets that the records add up to.
fn said(log: &[Line]) -> Said {
    let loaded = replayed(log);
    let offsets = loaded.offsets.iter().flat_map(|(group, offsets)| {
        offsets.iter().map(move |(topic, p, o)| (group.to_string(), topic.to_string(), p, o.offset))
    });
    (
        loaded.groups.iter().map(|(id, (_, stored))| (id.to_string(), stored.clone())).collect(),
        offsets.collect(),
    )
}

fn topics() -> Arc<crate::consumer::tests::Topics> {
    Arc::default()
}

fn replayed(log: &[Line]) -> Loaded {
    let mut loaded = Loaded::default();
    for record in log {
        loaded.record(record.clone());
    }
    assert_eq!(loaded.skipped, 0);
    loaded
}

impl Logged {
    fn new() -> Self {
        let shard = replayed(&[]).shard(&config(), &memory(), topics());
        Self { shard, log: Vec::new(), start: 0, tickets: 0 }
    }

    fn store(&mut self) -> bool {
        let Some(records) = self.shard.next_batch() else { return self.store_steps() };
        let at = self.log.len() as i64;
        self.log.extend(records.into_iter().map(Line::Record));
        self.shard.append_ended(Ok(at));
        if let Some(start) = self.shard.rewriting.take_start() {
            self.start = usize::try_from(start).unwrap();
        }
        true
    }

    fn store_steps(&mut self) -> bool {
        let Some(steps) = self.shard.next_steps() else { return false };
        let mut results = Vec::new();
        for step in steps {
            results.push(Ok(Some(self.log.len() as i64)));
            match step {
                TransactionStep::Offsets { producer, records, .. } => {
                    self.log.extend(records.into_iter().map(|record| Line::Pending(producer.id, record)));
                }
                TransactionStep::Marker(marker) => {
                    self.log.push(Line::Marker(marker.producer_id(), marker.outcome()));
                }
            }
        }
        self.shard.steps_ended(results);
        true
    }

    fn act(&mut self, action: &Action) {
        let no_receiver = oneshot::channel().0;
        match *action {
            Action::Commit { group, partition, offset } => {
                self.shard.commit(&name(group), commit(partition, offset), no_receiver);
            }
            Action::Pend { producer: id, group, offset } => {
                self.shard.commit_pending(
                    &name(group),
                    commit(0, offset),
                    ProducerEpoch { id, epoch: 0 },
                    1,
                    no_receiver,
                );
            }
            Action::End { producer: id, commits } => {
                let outcome = if commits { Outcome::Commit } else { Outcome::Abort };
                let marker = Marker {
                    producer: ProducerEpoch { id, epoch: 0 },
                    outcome,
                    coordinator_epoch: 0,
                    serial: 1,
                };
                self.shard.append_marker(NewMarker::Decided { marker, epoch: 0 }, no_receiver);
            }
            Action::ComeOrGo { group } => self.come_or_go(&name(group)),
            Action::Delete { group } => self.shard.delete_group(&name(group), no_receiver),
            Action::Store => drop(self.store()),
            Action::Fail => {
                if self.shard.next_batch().is_some() {
                    self.shard.append_ended(Err(ResponseError::NotEnoughReplicas));
                }
            }
            Action::TakeOver => {
                self.shard = replayed(&self.log[self.start..]).shard(&config(), &memory(), topics());
            }
        }
    }

    fn come_or_go(&mut self, group: &StrBytes) {
        let members = self.shard.group(group).map_or_default(|entry| entry.group.members().ids());
        if !members.is_empty() {
            let leaving = members.into_iter().map(|member_id| Leave { member_id, instance_id: None });
            let _ = self.shard.leave(group, &leaving.collect::<Vec<_>>());
            return;
        }
        self.tickets += 2;
        let member = StrBytes::from_string(format!("member-{}", self.tickets));
        let protocol = Protocol { name: StrBytes::from_static_str("range"), metadata: Bytes::new() };
        let join = Join {
            ticket: Ticket(self.tickets),
            member_id: StrBytes::new(),
            new_member_id: member.clone(),
            instance_id: None,
            client_id: StrBytes::new(),
            client_host: StrBytes::new(),
            rebalance_timeout_ms: 1_000_000,
            session_timeout_ms: 1_000_000,
            protocol_type: StrBytes::from_static_str("consumer"),
            protocols: vec![protocol],
            requires_known_id: false,
            can_skip_assignment: false,
        };
        self.shard.join(group, join, oneshot::channel().0);
        self.shard.tick();
        let Some(entry) = self.shard.group(group).filter(|e| e.group.state() == State::CompletingRebalance)
        else {
            return;
        };
        let sync = Sync {
            ticket: Ticket(self.tickets + 1),
            generation: entry.group.generation(),
            member_id: member,
            instance_id: None,
            protocol_type: None,
            protocol_name: None,
            assignments: BTreeMap::new(),
        };
        self.shard.sync(group, sync, oneshot::channel().0);
    }
}

fn commit(partition: i32, offset: i64) -> Commit {
    let offset = CommittedOffset {
        offset,
        leader_epoch: -1,
        metadata: StrBytes::new(),
        commit_timestamp_ms: 0,
        expire_timestamp_ms: None,
        topic_id: Uuid::from_u128(1),
    };
    Commit {
        member_id: StrBytes::new(),
        instance_id: None,
        generation: -1,
        knows_group_id_not_found: true,
        offsets: vec![((StrBytes::from_static_str("t"), partition), offset)],
        retention_ms: -1,
        is_limited: true,
    }
}

fn memory() -> Arc<GroupMemory> {
    GroupMemory::new(&config())
}

fn config() -> CoordinatorConfig {
    CoordinatorConfig {
        initial_rebalance_delay: std::time::Duration::ZERO,
        superseded_records: 3,
        ..CoordinatorConfig::default()
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn the_log_from_its_start_on_says_what_the_whole_log_says(actions in actions()) {
        let mut logged = Logged::new();
        for action in &actions {
            logged.act(action);
            prop_assert_eq!(said(&logged.log[logged.start..]), said(&logged.log), "after {:?}", action);
        }
        while logged.store() {}
        prop_assert_eq!(said(&logged.log[logged.start..]), said(&logged.log));
    }
}

#[test]
fn ten_thousand_commits_leave_a_short_log() {
    let mut logged = Logged::new();
    for offset in 0..10_000 {
        logged.act(&Action::Commit { group: 0, partition: 0, offset });
        logged.store();
    }
    while logged.store() {}
    assert!(logged.log.len() - logged.start < 20, "{} of {}", logged.start, logged.log.len());
}

#[test]
fn a_group_larger_than_a_part_is_written_in_several_while_clients_go_on() {
    let mut logged = Logged::new();
    logged.act(&Action::ComeOrGo { group: 0 });
    logged.store();
    logged.act(&Action::ComeOrGo { group: 0 });
    for partition in 0..20_000 {
        logged.act(&Action::Commit { group: 0, partition, offset: 1 });
    }
    while logged.store() {}
    let before = logged.start;
    for offset in 2.. {
        // After what is written, and before it.
        logged.act(&Action::Commit { group: 0, partition: 5, offset });
        logged.act(&Action::Commit { group: 0, partition: 19_999, offset });
        logged.store();
        if logged.start > before {
            break;
        }
    }
    assert_eq!(said(&logged.log[logged.start..]), said(&logged.log));
}

#[test]
fn when_nothing_is_left_the_log_is_short_too() {
    let mut logged = Logged::new();
    for group in 0..5 {
        logged.act(&Action::Commit { group, partition: 0, offset: 1 });
        logged.store();
        logged.act(&Action::Delete { group });
        while logged.store() {}
    }
    assert!(logged.log.len() - logged.start <= 5, "{} of {}", logged.start, logged.log.len());
    assert_eq!(said(&logged.log[logged.start..]), Said::default());
}

#[test]
fn what_cannot_be_read_is_never_let_go_of() {
    let mut logged = Logged::new();
    logged.act(&Action::Commit { group: 0, partition: 0, offset: 1 });
    logged.store();
    let mut loaded = replayed(&logged.log);
    loaded.record(Line::Record((Bytes::from_static(b"\0\x63newer"), None)));
    logged.shard = loaded.shard(&config(), &memory(), topics());
    for offset in 0..100 {
        logged.act(&Action::Commit { group: 0, partition: 0, offset });
        logged.store();
    }
    assert_eq!(logged.start, 0);
}

#[test]
fn an_offset_in_a_transaction_is_unstable_until_its_marker_under_any_leader() {
    for (commits, after) in [(true, 9), (false, 1)] {
        let mut logged = Logged::new();
        let mut then = |action: Action, stable: bool| {
            logged.act(&action);
            while logged.store() {}
            let fetched = logged.shard.fetch(&name(0), None, stable, &|_| Some(Uuid::from_u128(1)));
            fetched[0].1[0].1.clone().map(|found| found.unwrap().offset)
        };
        assert_eq!(then(Action::Commit { group: 0, partition: 0, offset: 1 }, true), Ok(1));
        assert_eq!(then(Action::Pend { producer: 7, group: 0, offset: 9 }, false), Ok(1));
        // The log is rewritten meanwhile, several times.
        for offset in 0..50 {
            assert_eq!(then(Action::Commit { group: 1, partition: 0, offset }, false), Ok(1));
        }
        assert_eq!(then(Action::TakeOver, true), Err(ResponseError::UnstableOffsetCommit));
        assert_eq!(then(Action::End { producer: 7, commits }, true), Ok(after));
        assert_eq!(then(Action::TakeOver, true), Ok(after));
    }
}
