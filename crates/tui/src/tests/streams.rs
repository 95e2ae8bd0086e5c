//! A cluster of 12 nodes and 2,000 topics with the names that Kafka Streams generates. Node 3 is down.

use std::sync::Arc;

use chronik_admin_types::v1::{
    ClientActivity, ClientError, ClientVitals, Diagnosis, EventKind, GroupSummary, NodeView, PartitionState,
    PartitionView, ProduceLatency, Severity, Snapshot, TopicConfigEntry, Verdict,
};

use super::fixture::{NOW, group, happened, node, partition, snapshot};
use crate::event::{Event, QueryResult, TopicReport};
use crate::state::{Context, State};
use crate::views::View;

fn application(index: usize) -> String {
    let job = ["fraud-detection", "fraud-reporting", "order-enrichment", "session-analytics", "stock-levels"];
    let region = ["eu-central", "eu-west", "us-east", "us-west"];
    format!("{}-pipeline-prod-{}", job[index / 4 % 5], region[index % 4])
}

fn topic(index: usize) -> String {
    let (store, kind) = (index % 100 / 2, ["changelog", "repartition"][index % 2]);
    format!("{}-KSTREAM-AGGREGATE-STATE-STORE-{store:010}-{kind}", application(index / 100))
}

fn partition_view(index: usize) -> PartitionView {
    let replicas: Vec<i32> = (index..index + 3).map(|at| (at % 12 + 1) as i32).collect();
    let isr: Vec<i32> = replicas.iter().copied().filter(|id| *id != 3).collect();
    let (topic, number, leader) = (topic(index / 3), (index % 3) as i32, isr[0]);
    let mut raft = partition(0).raft.unwrap();
    (raft.name, raft.leader) = (format!("{topic}-{number}"), leader);
    for (follower, id) in raft.followers.iter_mut().zip(replicas.iter().filter(|id| **id != leader)) {
        follower.node_id = *id;
    }
    PartitionView {
        topic,
        partition: number,
        state: if isr.len() < 3 { PartitionState::UnderReplicated } else { PartitionState::Healthy },
        leader: Some(leader),
        replicas,
        isr,
        bytes: Some((index as u64 * 613 % 997 + 1) << 20),
        bytes_per_second: Some((index * 7_919 % 30_011 + 1) as f64),
        raft: Some(raft),
        ..partition(0)
    }
}

/// Returns clients of which the second is throttled and the third sends records that are too large.
pub(super) fn clients(count: usize) -> ClientActivity {
    let latency = ProduceLatency {
        total_ms: 3.4,
        quota_ms: 0.0,
        queue_ms: 0.6,
        flush_ms: 1.7,
        follower_ms: 1.1,
        follower: Some(7),
    };
    let client = |index: usize| {
        let (application, thread) = (application(index / 3), index % 3 + 1);
        let share = 1.0 / (index + 1) as f64;
        ClientVitals {
            client_id: format!(
                "{application}-5f0c1e9a-77b2-4c1d-9e3a-b6d2f08a41ce-StreamThread-{thread}-producer"
            ),
            principal: Some("User:streams".into()),
            hosts: vec!["10.0.4.16".into()],
            software: Some("apache-kafka-java 4.1.0".into()),
            nodes: vec![1, 2, 7],
            requests_per_sec: 250.0 * share,
            produced_bytes_per_sec: 4e6 * share,
            produced_records_per_sec: 9e3 * share,
            batch_bytes: Some(16_000),
            latency: Some(latency.clone()),
            ..ClientVitals::default()
        }
    };
    let mut clients: Vec<_> = (0..count).map(client).collect();
    if let [_, throttled, rejected, ..] = &mut *clients {
        throttled.throttled_ms = 41_000;
        throttled.latency = Some(ProduceLatency { total_ms: 213.4, quota_ms: 210.0, ..latency });
        throttled.diagnoses = vec![Diagnosis { code: "throttled".into(), ..Diagnosis::default() }];
        rejected.error_count = 70;
        rejected.errors = vec![ClientError {
            api: "Produce".into(),
            code: 10,
            name: "MESSAGE_TOO_LARGE".into(),
            resource: "fraud-scores".into(),
            count: 70,
            age_ms: 2_000,
            message: "the batch has 1500072 bytes, and max.message.bytes is 1048588".into(),
        }];
        rejected.diagnoses = vec![Diagnosis {
            code: "record_too_large".into(),
            is_cluster_fault: false,
            cause: "Topic fraud-scores rejected 70 batches that exceed its max.message.bytes.".into(),
            remedy: "Send smaller records, or raise the limit.".into(),
            command: Some("topic alter fraud-scores --set max.message.bytes=2097152".into()),
        }];
    }
    ClientActivity {
        clients,
        total: count as u64,
        window_ms: 60_000,
        missing_nodes: vec![3],
        ..ClientActivity::default()
    }
}

fn cluster() -> Snapshot {
    let partitions: Vec<_> = (0..6_000).map(partition_view).map(Arc::new).collect();
    let node = |id| {
        let leaders = partitions.iter().filter(|view| view.leader == Some(id)).count() as u64;
        let out_of_sync = if id == 3 { 1_500 } else { 0 };
        NodeView { drained: false, leaders, replicas: 1_500, preferred: 500, out_of_sync, ..node(id) }
    };
    let group = |index: usize| GroupSummary {
        topics: vec![topic(index * 100)],
        first_unread_ms: Some(NOW - 2_000),
        ..group(&application(index), 900 - index as i64 * 40, 3)
    };
    let (nodes, groups) = ((1..=12).map(node).collect(), (0..20).map(group).collect());
    let mut cluster = Snapshot { nodes, partitions, groups, operations: vec![], ..snapshot(0) };
    cluster.health.verdict = Verdict::Degraded;
    let finding = &mut cluster.health.findings[0];
    (finding.code, finding.severity) = ("node_down".into(), Severity::Warning);
    (finding.message, finding.next) = ("lost contact with node 3".into(), Some("node describe 3".into()));
    cluster
}

/// Returns a dashboard that has received the clients, and the report of the first topic.
pub(super) fn dashboard(view: View) -> State {
    let mut state = State::new(view, false);
    state.context = Some(Context { name: "prod-eu".into(), colour: None });
    state.on(Event::Resize(160, 48));
    state.on(Event::Tick(NOW));
    for index in 0..50 {
        state.on(happened(index as i64 - 50, EventKind::TopicCreated, &format!("topic {}", topic(index))));
    }
    state.on(Event::Snapshot(Box::new(cluster())));
    state.on(super::clients::response(clients(60)));
    state.on(super::users::response(super::users::report()));
    let settings = [
        ("cleanup.policy", "compact", "topic"),
        ("min.insync.replicas", "2", "default"),
        ("retention.ms", "604800000", "default"),
    ];
    let settings = settings.map(|(name, value, origin)| TopicConfigEntry {
        name: name.into(),
        value: value.into(),
        origin: origin.into(),
    });
    let report = TopicReport {
        topic: topic(0),
        settings: Ok(settings.into()),
        clients: Ok(clients(3)),
        schemas: None,
    };
    state.on(Event::QueryFinished(QueryResult::Topic(Box::new(report))));
    state
}
