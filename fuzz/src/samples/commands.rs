//! A command of every kind, in an order in which most of them succeed.

use std::collections::{BTreeMap, BTreeSet};

use chronik_metadata::{
    AccessKey, AdminKey, Assignment, BrokerId, Command, Endpoints, HidingKey, LEVELS, MoveRequest,
    OperationKind, OperationResult, Progress, RecoverRequest, Replica, Standing,
};
use chronik_sasl::{MIN_ITERATIONS, ScramCredential, ScramMechanism};
use chronik_util::HostPort;
use serde_json::{Value, from_value, json};
use uuid::Uuid;

const NOW_MS: i64 = 1_800_000_000_000;

fn endpoints(id: BrokerId) -> Endpoints {
    let at = |port| HostPort::new(format!("host{id}"), port);
    Endpoints { kafka: at(9092), wal: at(9291), raft: at(5001), admin: at(10_000) }
}

fn register(id: BrokerId, directory: u128, standing: Standing) -> Command {
    Command::RegisterBroker {
        id,
        directory_id: Uuid::from_u128(directory),
        endpoints: endpoints(id),
        rack: (id > 2).then(|| "rack".to_owned()),
        version: "3.0.0".into(),
        levels: LEVELS,
        standing,
    }
}

fn create(name: &str, id: u128, assignment: Assignment) -> Command {
    Command::CreateTopic {
        name: name.into(),
        id: Uuid::from_u128(id),
        assignment,
        config: BTreeMap::from([("retention.ms".into(), "3600000".into())]),
        unavailable: BTreeSet::from([3]),
    }
}

/// A cluster is founded, and gets topics.
pub fn founding() -> Vec<Command> {
    let found = |id| register(id, id as u128, Standing::InitialVoter);
    let explicit = Assignment::Explicit(vec![vec![1, 2, 3], vec![2, 3, 1]]);
    vec![
        Command::SetClusterId { cluster_id: "cluster".into(), level: 1 },
        found(1),
        found(2),
        found(3),
        Command::RaiseLevel { level: LEVELS.newest },
        create("orders", 100, explicit),
        create("a.b", 101, Assignment::Automatic { partitions: 3, replication_factor: 2 }),
    ]
}

/// Everything else that can happen to it.
pub fn changes() -> Vec<Command> {
    let topic = Uuid::from_u128(100);
    let settings = || BTreeMap::from([("min.insync.replicas".to_owned(), Some("2".to_owned()))]);
    let start = |kind| Command::StartOperation { kind, now_ms: NOW_MS, partitions: 2, by_operator: true };
    let replica = |broker| Replica { broker, incarnation: 1 };
    let progress =
        Progress { percent: 50, partitions_total: 2, partitions_done: 1, bytes_total: 10, bytes_done: 5 };
    let recover = RecoverRequest {
        group: 1,
        copy: replica(1),
        end_offset: 5,
        replicas: vec![1, 4],
        damaged: vec![],
        reused: vec![],
        restoring: None,
    };
    let rebalance = OperationKind::Rebalance {
        topics: Some(vec!["orders".into()]),
        replication_factor: Some(2),
        leaders_only: false,
        reason: "asked for".into(),
    };
    vec![
        Command::SetListeners {
            id: 1,
            listeners: BTreeMap::from([("outside".into(), HostPort::new("out", 1))]),
        },
        Command::InviteBroker { id: 4, endpoints: endpoints(4) },
        register(4, 4, Standing::Member),
        Command::InviteBroker { id: 5, endpoints: endpoints(5) },
        Command::CancelInvitation { id: 5 },
        Command::SetDrained { id: 2, drained: true },
        Command::SetRepairPhase { id: 2, phase: Some(chronik_metadata::RepairPhase::Rebuilding) },
        Command::MoveReplicas { moves: vec![MoveRequest::by_operator(1, vec![1, 2, 4])] },
        Command::FinishMove {
            read_replicas: Vec::new(),
            group: 1,
            target: vec![replica(1), replica(2), Replica { broker: 4, incarnation: 3 }],
        },
        Command::MoveReplicas { moves: vec![MoveRequest::by_operator(2, vec![4])] },
        Command::CancelMoves { groups: vec![2], by_operator: true },
        start(rebalance),
        Command::FinishOperation { id: 1, result: OperationResult::Cancelled, now_ms: NOW_MS },
        Command::NoteProgress { id: 1, progress },
        start(OperationKind::MoveReplicas { group: 1, partition: "orders-0".into(), replicas: vec![1, 2] }),
        Command::FinishOperation {
            id: 2,
            result: OperationResult::Failed { reason: "no".to_owned().into() },
            now_ms: NOW_MS,
        },
        Command::CreatePartitions { topic, total: 4, replicas: None, unavailable: BTreeSet::new() },
        Command::AlterTopicConfig { topic, changes: settings() },
        Command::AlterTopic { topic, total: 5, changes: settings(), unavailable: BTreeSet::new() },
        Command::AlterBrokerConfig { broker: None, changes: settings() },
        Command::AlterClientMetrics { name: "all".into(), changes: settings() },
        Command::AlterGroupConfig { group: "group".into(), changes: settings() },
        Command::AlterNodeSettings { node: Some(1), changes: settings() },
        Command::AllocateProducerIds { count: 1000 },
        Command::SetAdminKey { key: AdminKey::new("secret") },
        Command::CreateKey { key: key() },
        Command::RevokeKey { id: "k1".into() },
        user(),
        parsed(json!({"type": "create_acls", "bindings": [binding()]})),
        parsed(json!({"type": "delete_acls", "bindings": [binding()]})),
        quota(),
        Command::Tracked { command: Box::new(quota()) },
        parsed(json!({"type": "revert", "revision": {"subject": {"type": "acl", "binding": binding()},
            "values": [{"name": "ACL", "old": "present"}]}})),
        Command::SetTopicAside { id: Uuid::from_u128(101), now_ms: NOW_MS },
        Command::UndeleteTopic { id: Uuid::from_u128(101), name: "back".into() },
        Command::SetTopicAside { id: Uuid::from_u128(101), now_ms: NOW_MS + 1 },
        Command::ForgetTopics { topics: BTreeMap::from([(Uuid::from_u128(101), NOW_MS)]) },
        Command::InviteBroker { id: 6, endpoints: endpoints(6) },
        register(6, 6, Standing::Member),
        start(OperationKind::RemoveNode { node: 6, force: false }),
        Command::RemoveBroker { id: 6 },
        Command::RemoveInitialVoter { id: 77, directory_id: Uuid::from_u128(77) },
        Command::FinishOperation { id: 3, result: OperationResult::Done, now_ms: NOW_MS },
        start(OperationKind::RemoveNode { node: 3, force: true }),
        register(3, 33, Standing::SelfInvited),
        Command::Recover {
            lost: BTreeSet::from([Uuid::from_u128(2), Uuid::from_u128(3)]),
            partitions: vec![recover],
            metadata_from: Some(1),
            now_ms: NOW_MS,
        },
        Command::DeleteTopic { id: Uuid::from_u128(100) },
    ]
}

fn key() -> AccessKey {
    let key = json!({"id": "k1", "name": "key", "role": "operator", "hash": "0".repeat(64), "created_at_ms": NOW_MS,
        "created_by": "alice"});
    from_value(key).expect("a key")
}

fn user() -> Command {
    let salt = b"1omfro7zwmumr3umxudzyj6scf".to_vec();
    let credential =
        ScramCredential::from_salted_password(ScramMechanism::Sha256, &[7; 32], salt, MIN_ITERATIONS);
    let set =
        chronik_sasl::UserChange::Set { user: "alice".into(), credential: credential.expect("a credential") };
    Command::AlterUsers { changes: vec![set], hiding_key: HidingKey::new([1; 32]) }
}

fn binding() -> Value {
    json!({"resource": {"kind": "topic", "name": "orders", "pattern": "literal"}, "principal": "User:alice",
        "host": "*", "operation": "read", "permission": "allow"})
}

fn quota() -> Command {
    parsed(json!({"type": "alter_quotas", "changes": [{"entity": {"user": "alice", "client-id": null},
        "key": "producer_byte_rate", "limit": "1000"}]}))
}

fn parsed(command: Value) -> Command {
    from_value(command).expect("a command")
}
