//! A cluster of three nodes for tests: the topic `orders` with three partitions on all of them, led by nodes 1, 2 and 3.

#![allow(
    clippy::unwrap_used,
    clippy::missing_panics_doc,
    reason = "a test fails by panicking, in its helpers too"
)]

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_config::HealthLimits;

use chronik_util::HostPort;
use uuid::Uuid;

use super::{ClusterSnapshot, FollowerReport, MergedReport, NodeReport, RaftGroupReport, Rates};
use chronik_metadata::{
    Assignment, BrokerId, Command, Endpoints, GroupId, LEVELS, METADATA_GROUP, MetadataImage, Standing,
    TopicDefaults,
};
use chronik_raft::liveness::Leadership;

/// The nodes.
pub const NODES: [BrokerId; 3] = [1, 2, 3];
/// Last index of every group.
pub const LAST: u64 = 99;

pub(crate) fn endpoints(id: BrokerId) -> Endpoints {
    let at = |port| HostPort::new(format!("host{id}"), port);
    Endpoints { kafka: at(9092), wal: at(9291), raft: at(5001), admin: at(10_000 + id as u16) }
}

/// The metadata.
pub fn image() -> MetadataImage {
    let mut image = MetadataImage::new();
    let register = |id: BrokerId| Command::RegisterBroker {
        id,
        directory_id: Uuid::from_u128(id as u128),
        endpoints: endpoints(id),
        rack: None,
        version: "3.0.0".into(),
        levels: LEVELS,
        standing: Standing::InitialVoter,
    };
    let orders = Command::CreateTopic {
        name: "orders".into(),
        id: Uuid::from_u128(100),
        assignment: Assignment::Explicit(vec![vec![1, 2, 3], vec![2, 3, 1], vec![3, 1, 2]]),
        config: BTreeMap::from([("retention.ms".to_owned(), "3600000".to_owned())]),
        unavailable: BTreeSet::new(),
    };
    for command in NODES.map(register).into_iter().chain([orders]) {
        image.apply(command).unwrap();
    }
    image
}

/// The groups of the topic's partitions.
pub fn groups(image: &MetadataImage) -> Vec<GroupId> {
    image.topic("orders").unwrap().partitions.iter().map(|p| p.group).collect()
}

fn known(node: BrokerId, leads: &[GroupId]) -> MergedReport {
    let follower = |id: BrokerId| FollowerReport {
        node: id,
        votes: true,
        matched: Some(LAST),
        lacks_bytes: 0,
        acked_at_ms: Some(59_990),
        caught_up_at_ms: Some(59_995),
    };
    let group = |group: &GroupId| RaftGroupReport {
        group: *group,
        term: 3,
        first: 10,
        last: LAST,
        committed: Some(LAST),
        applied: LAST,
        high_watermark: 1_000,
        log_start: 100,
        bytes: 90_000,
        snapshot_at_ms: Some(940_000),
        followers: NODES.into_iter().filter(|id| *id != node).map(follower).collect(),
        scrubbed_at_ms: Some(400_000),
        difference: None,
        uncompacted_bytes: None,
        has_unused_offsets: false,
    };
    let report = NodeReport {
        node,
        now_ms: 1_000_000,
        uptime_ms: 60_000,
        memory: Some(50 << 20),
        cpu_us: Some(1_000_000),
        wal_bytes: 1 << 30,
        disk_free: Some(80 << 30),
        disk_total: Some(100 << 30),
        produce_p50_us: Some(1_100),
        produce_p99_us: Some(4_000),
        commit_p99_us: Some(3_000),
        fsync_p99_us: Some(2_000),
        cores: Some(4),
        memory_total: Some(8 << 30),
        damaged: 0,
        certificate_expires_ms: None,
        log_bytes: 270_000,
        life: 1,
        groups: leads.iter().map(group).collect(),
        ..NodeReport::default()
    };
    MergedReport::after(None, report, 1_000_000).unwrap()
}

/// Changes what is known of a node.
pub fn change_known(snapshot: &mut ClusterSnapshot, node: BrokerId, change: impl FnOnce(&mut MergedReport)) {
    change(Arc::make_mut(snapshot.reports.get_mut(&node).unwrap()));
}

/// All is well.
pub fn cluster_snapshot() -> ClusterSnapshot {
    let image = image();
    let groups = groups(&image);
    let mut leaderships = HashMap::from([(METADATA_GROUP, leadership(1))]);
    let mut reports = BTreeMap::new();
    for (node, group) in NODES.into_iter().zip(&groups) {
        leaderships.insert(*group, leadership(node));
        let mut leads = vec![*group];
        leads.extend((node == 1).then_some(METADATA_GROUP));
        reports.insert(node, Arc::new(known(node, &leads)));
    }
    ClusterSnapshot {
        taken_at_ms: 1_000_000,
        me: 1,
        leader: Some(1),
        metadata_voters: NODES.into(),
        image: Arc::new(image),
        defaults: TopicDefaults {
            min_insync_replicas: 2,
            max_message_bytes: 1 << 20,
            retention_ms: None,
            retention_bytes: None,
            at_run_time: chronik_metadata::DynamicDefaults::NOTHING,
        },
        limits: HealthLimits::default(),
        alive: NODES.into(),
        stopped: BTreeSet::new(),
        full_disks: BTreeSet::new(),
        conditions: BTreeMap::new(),
        wal_faults: BTreeMap::new(),
        wrong_responses: BTreeMap::new(),
        leaderships,
        electing: HashSet::new(),
        reports,
        missing: vec![],
        rates: Arc::new(Rates::default()),
        processor_time: Duration::ZERO,
    }
}

fn leadership(leader: BrokerId) -> Leadership {
    Leadership { leader, term: 3, isr: NODES.to_vec(), read_isr: Vec::new() }
}

/// Node 3 has died: what it led has no leader, and it is in sync nowhere.
pub fn without_node_3() -> ClusterSnapshot {
    let mut snapshot = cluster_snapshot();
    snapshot.alive.remove(&3);
    snapshot.reports.remove(&3);
    snapshot.missing = vec![3];
    snapshot.leaderships.retain(|_, l| l.leader != 3);
    for leadership in snapshot.leaderships.values_mut() {
        leadership.isr = vec![1, 2];
    }
    snapshot
}
