//! Ten minutes of a cluster of six nodes and 1,248 partitions: at 14:05:12 node 5 dies, at 14:09:31 it is back.
//!
//! The dashboard has been open since 14:02:00, and has received the hour before. All pictures and most
//! snapshots show this story.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_admin_types::v1::{
    CanStop, Delta, Event as JournalEvent, EventKind, Finding, Follower, GroupInfo, GroupMember,
    GroupPartition, GroupSummary, HealthReport, NodePast, NodeView, PartitionState, PartitionView, Past,
    RaftView, Severity, Snapshot, Verdict, VerdictFrom,
};
use chronik_admin_types::{BlockedOn, NodeState, OperationKind, OperationState, OperationView};

use crate::event::{Event, Link, QueryResult};
use crate::state::{Context, State};
use crate::views::View;

/// 14:00:00 of that day, in milliseconds since 1970.
const TWO: i64 = 1_764_338_400_000;
/// When the dashboard was opened.
const OPENED: i64 = TWO + 120_000;
pub(super) const DIED: i64 = TWO + 312_000;
const BACK: i64 = TWO + 571_000;
/// When the group `billing` counts as stuck.
const STUCK: i64 = BACK + 10_000;
/// How often such a large cluster sends news, in milliseconds.
const STEP: i64 = 5_000;
const NODES: i32 = 6;

/// Moments before node 5 dies, while it is dead, and while it catches up.
pub(super) const HEALTHY: i64 = TWO + 271_000;
pub(super) const DEAD: i64 = DIED + 140_000;
pub(super) const CATCHING_UP: i64 = BACK + 34_000;

/// The name, the number of partitions, and the bytes per second for each of them.
const TOPICS: [(&str, i32, f64); 14] = [
    ("archive.events", 300, 2e4),
    ("cdc.carts", 24, 1.2e5),
    ("clicks", 120, 4.6e5),
    ("emails", 12, 3e3),
    ("fraud-scores", 48, 2.1e5),
    ("inventory.snapshots", 240, 4e3),
    ("lab-events", 6, 9e3),
    ("metrics-raw", 96, 6.8e5),
    ("orders", 48, 1.3e5),
    ("payments", 36, 9e4),
    ("prices", 48, 8.2e5),
    ("search.updates", 150, 8e4),
    ("sessions", 60, 3e5),
    ("web.logs", 60, 5e5),
];

/// Returns the dashboard as it is at a moment.
pub(super) fn at(view: View, moment: i64) -> State {
    let mut state = State::new(view, false);
    state.context = Some(Context { name: "prod-eu".into(), colour: None });
    state.on(Event::Resize(160, 45));
    state.on(Event::Tick(OPENED));
    state.on(Event::Link(Link::Connected("http://host1:10001".into())));
    state.on(Event::Snapshot(Box::new(snapshot(OPENED))));
    state.on(Event::Past(Box::new(past())));
    let mut events = events();
    let mut now = OPENED;
    while now <= moment {
        while events.first().is_some_and(|event| event.at_ms <= now) {
            state.on(Event::Journal(events.remove(0)));
        }
        if now > OPENED {
            state.on(Event::Tick(now));
            state.on(Event::Delta(Box::new(delta(now))));
        }
        now += if now + STEP > moment && now < moment { moment - now } else { STEP };
    }
    state
}

/// A group whose partition 17 has not been read for three minutes, and its members.
pub(super) fn stuck(state: &mut State, moment: i64) {
    let members = ["a", "b", "c", "d"];
    let partition = |index: i32| {
        let lag = if index == 17 { 52_400 } else { 60 + i64::from(index) * 3 };
        GroupPartition {
            topic: "orders".into(),
            partition: index,
            committed: 1_000_000,
            high_watermark: Some(1_000_000 + lag),
            lag: Some(lag),
            first_unread_ms: Some(moment - if index == 17 { 176_000 } else { 1_000 }),
            committed_since_ms: Some(moment - if index == 17 { 176_000 } else { 1_000 }),
            member_id: Some(members[index as usize / 12].into()),
            ..GroupPartition::default()
        }
    };
    let member = |(number, id): (usize, &str)| GroupMember {
        member_id: id.into(),
        instance_id: None,
        client_id: format!("billing-{}", number + 1),
        host: format!("10.0.4.{}", 16 + number),
        assignment: (0..12).map(|index| format!("orders-{}", number * 12 + index)).collect(),
    };
    let group = GroupInfo {
        protocol: "range".into(),
        members_detail: members.into_iter().enumerate().map(member).collect(),
        partitions: (0..48).map(partition).collect(),
        ..GroupInfo::new(groups(moment)[0].clone())
    };
    state.on(Event::QueryFinished(QueryResult::Group(Box::new(group))));
}

/// Adds what the cluster says about stopping node 1.
pub(super) fn can_stop(state: &mut State) {
    let response = CanStop {
        node_id: 1,
        can_stop: true,
        is_for_good: false,
        alive: true,
        reasons: vec![],
        must_stay_up: vec![2, 3],
        next: Some("node drain 1".into()),
    };
    state.on(Event::QueryFinished(QueryResult::CanStop(response)));
}

/// Noise between 0 and 1 that is the same every time.
fn noise(of: i64, at_ms: i64) -> f64 {
    let mixed = (of as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15)
        ^ (at_ms as u64 / 10_000).wrapping_mul(0xD1B5_4A32_D192_ED03);
    let mixed = (mixed ^ (mixed >> 29)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    (mixed >> 40) as f64 / f64::from(1 << 24)
}

fn is_down(at_ms: i64) -> bool {
    (DIED..BACK).contains(&at_ms)
}

fn partitions(at_ms: i64) -> Vec<Arc<PartitionView>> {
    let named =
        TOPICS.into_iter().flat_map(|(topic, count, rate)| (0..count).map(move |index| (topic, index, rate)));
    let view = |(number, (topic, index, rate))| Arc::new(partition(number, topic, index, rate, at_ms));
    (0..).zip(named).map(view).collect()
}

fn partition(number: i32, topic: &str, index: i32, rate: f64, at_ms: i64) -> PartitionView {
    let first = number % NODES;
    let mut replicas = vec![first + 1, (first + 1 + number / NODES % 5) % NODES + 1];
    let third = (replicas[1] + 1..=NODES).chain(1..=NODES).find(|id| !replicas.contains(id));
    replicas.extend(third);
    if topic == "lab-events" {
        replicas = vec![if index == 4 { 5 } else { first + 1 }];
    }
    let rate =
        rate * (0.6 + 0.8 * noise(i64::from(number), 0)) * (0.9 + 0.2 * noise(i64::from(number), at_ms));
    // Node 5 has to catch up with what was written while it was away, and does so faster than new records come.
    let away = (at_ms.min(BACK) - DIED).max(0) as f64 / 1000.0;
    let since = (at_ms - BACK).max(0) as f64 / 1000.0;
    let lacks = if replicas.contains(&5) { (rate * away - rate * 3.0 * since).max(0.0) as u64 } else { 0 };
    let lacks = if is_down(at_ms) || (lacks >= 64 << 10 && topic != "lab-events") { lacks } else { 0 };
    let is_behind = replicas.contains(&5) && (is_down(at_ms) || lacks > 0);
    let isr: Vec<i32> = replicas.iter().copied().filter(|id| !(is_behind && *id == 5)).collect();
    let leader = isr.first().copied();
    let state = match () {
        () if leader.is_none() => PartitionState::Leaderless,
        () if isr.len() < replicas.len() => PartitionState::UnderReplicated,
        () => PartitionState::Healthy,
    };
    let end = 1_000_000 + i64::from(number) * 977 + (at_ms - TWO) / 100;
    let follower = |id: &i32| Follower {
        node_id: *id,
        votes: true,
        match_index: Some(end as u64 - if *id == 5 { lacks / 60_000 } else { 0 }),
        trails_by: if *id == 5 { lacks / 60_000 } else { 0 },
        trails_by_bytes: if *id == 5 { lacks } else { 0 },
        acked_ms: Some(3),
    };
    let raft = |leader: i32| RaftView {
        name: format!("{topic}-{index}"),
        group: number as u64 + 1,
        leader,
        term: if at_ms >= DIED && replicas[0] == 5 { 9 } else { 8 },
        first_index: end as u64 - 300_000,
        last_index: end as u64,
        committed_index: Some(end as u64),
        applied_index: end as u64,
        snapshot_age_ms: None,
        snapshot_at_ms: Some(TWO - 1_800_000),
        followers: replicas.iter().filter(|id| **id != leader).map(follower).collect(),
    };
    PartitionView {
        topic: topic.into(),
        partition: index,
        state,
        leader,
        leader_epoch: Some(8),
        min_isr: 2.min(replicas.len() as i32),
        high_watermark: leader.map(|_| end * 40),
        log_start_offset: leader.map(|_| 0),
        bytes: leader.map(|_| (rate * 70_000.0) as u64),
        records_per_second: leader.map(|_| rate / 900.0),
        bytes_per_second: leader.map(|_| rate),
        max_lag_bytes: leader.map(|_| lacks),
        max_lag_ms: leader.map(|_| 0),
        recovered: None,
        scrubbed_at_ms: leader.map(|_| TWO - 400_000 * number as i64),
        difference: None,
        uncompacted_bytes: None,
        raft: leader.map(raft),
        adding: vec![],
        removing: vec![],
        replicas,
        isr,
    }
}

fn node(id: i32, partitions: &[Arc<PartitionView>], at_ms: i64) -> NodeView {
    let is_up = id != 5 || !is_down(at_ms);
    let at = |port: u16| format!("host{id}.eu:{port}").parse().unwrap();
    let held = || partitions.iter().filter(|view| view.replicas.contains(&id));
    let count = |is: &dyn Fn(&PartitionView) -> bool| held().filter(|view| is(view)).count() as u64;
    let wave = |of: i64| noise(i64::from(id) * 31 + of, at_ms);
    let written: f64 = held().filter_map(|view| view.bytes_per_second).sum();
    NodeView {
        node_id: id,
        state: NodeState::Active,
        drained: false,
        alive: is_up,
        role: None,
        kafka: at(9092),
        wal: at(9291),
        raft: at(5001),
        admin: is_up.then(|| at(10001)),
        rack: Some(["a", "b", "c"][id as usize % 3].into()),
        version: "0.1.0".into(),
        leaders: count(&|view| view.leader == Some(id)),
        replicas: held().count() as u64,
        preferred: count(&|view| view.replicas[0] == id),
        out_of_sync: count(&|view| !view.isr.contains(&id)),
        log_bytes: is_up.then_some(900 << 30),
        wal_bytes: is_up.then_some(2 << 30),
        disk_free_bytes: is_up
            .then(|| ((460 + id as u64 * 9) << 30) - (at_ms - OPENED) as u64 / 1000 * (2 << 20)),
        disk_total_bytes: is_up.then_some(1536 << 30),
        memory_bytes: is_up.then_some((2900 + id as u64 * 40) << 20),
        cpu_percent: is_up.then(|| 300.0 + 80.0 * wave(1)),
        cores: is_up.then_some(8),
        memory_total_bytes: is_up.then_some(16 << 30),
        uptime_seconds: is_up.then_some(41 * 86_400),
        clock_offset_ms: is_up.then_some(0),
        certificate_expires_ms: None,
        bytes_in_per_second: is_up.then_some(written / 3.0),
        records_in_per_second: is_up.then_some(written / 2700.0),
        bytes_out_per_second: is_up.then_some(written * (0.7 + 0.1 * wave(2))),
        produce_p50_us: is_up.then(|| 850 + (100.0 * wave(3)) as u64),
        produce_p99_us: is_up.then(|| {
            if (DIED..DIED + 12_000).contains(&at_ms) { 190_000 } else { 2_600 + (900.0 * wave(4)) as u64 }
        }),
        commit_p99_us: is_up.then(|| 1_900 + (400.0 * wave(5)) as u64),
        fsync_p99_us: is_up.then(|| 600 + (300.0 * wave(6)) as u64),
        disk_full_in_seconds: is_up.then_some(40 * 86_400),
    }
}

fn groups(at_ms: i64) -> Vec<GroupSummary> {
    let seconds = (at_ms - TWO) / 1000;
    let group = |name: &str, members: u64, topics: &[&str], lag: i64| GroupSummary {
        group: name.into(),
        state: if members == 0 { "Empty" } else { "Stable" }.into(),
        coordinator: 2,
        members,
        topics: topics.iter().map(|topic| (*topic).to_owned()).collect(),
        lag: Some(lag),
        max_lag: Some(lag * 9 / 10),
        first_unread_ms: (lag > 0)
            .then(|| at_ms - if name == "billing" { 176_000 } else { 20_000 + lag * 2 }),
        stuck_on: (name == "billing" && at_ms >= STUCK).then(|| "orders-17".into()),
    };
    vec![
        group("billing", 4, &["orders"], 33_976 + 90 * seconds),
        group("etl-nightly", 0, &["clicks", "orders"], 1_204_511),
        group("fraud-model", 8, &["payments"], 1_377 - 2 * seconds),
        group("mailer", 2, &["emails"], 0),
        group("pricing", 16, &["prices"], 0),
        group("search-indexer", 12, &["cdc.carts", "search.updates"], (1_300_000 - 2_030 * seconds).max(0)),
    ]
}

fn health(partitions: &[Arc<PartitionView>], at_ms: i64) -> HealthReport {
    let in_state = |state| {
        let some = partitions.iter().filter(|view| view.state == state);
        some.map(|view| format!("{}-{}", view.topic, view.partition)).collect::<Vec<_>>()
    };
    let mut findings = Vec::new();
    let mut add = |code: &str, severity, objects: Vec<String>, message: String, next: &str| {
        let (count, objects) = (objects.len() as u64, objects.into_iter().map(Into::into).collect());
        let (since_ms, next) = (Some(DIED), Some(next.to_owned()));
        if count > 0 {
            findings.push(Finding { code: code.into(), severity, message, objects, count, since_ms, next });
        }
    };
    let lost = if is_down(at_ms) { vec!["node 5".to_owned()] } else { vec![] };
    let behind = in_state(PartitionState::UnderReplicated);
    let count = chronik_util::units::grouped(behind.len() as u64);
    add(
        "node_down",
        Severity::Critical,
        lost,
        format!(
            "lost contact with node 5: restart, or remove if permanently lost ({count} partitions affected)"
        ),
        "node describe 5",
    );
    add(
        "leaderless_partitions",
        Severity::Critical,
        in_state(PartitionState::Leaderless),
        "lab-events-4 without a leader: unavailable until a majority of the replicas is up".into(),
        "partition describe lab-events-4",
    );
    let message = format!("{count} partitions with an out-of-sync replica");
    add(
        "under_replicated_partitions",
        Severity::Warning,
        behind,
        message,
        "partition list --state under_replicated",
    );
    add(
        "stuck_groups",
        Severity::Warning,
        Vec::from_iter((at_ms >= STUCK).then(|| "group billing: orders-17".to_owned())),
        "group billing stuck: the committed offset is not advancing".into(),
        "group describe billing",
    );
    let verdict = match findings.first().map(|finding| finding.severity) {
        Some(Severity::Critical) => Verdict::Critical,
        Some(_) => Verdict::Degraded,
        None => Verdict::Healthy,
    };
    let since = match verdict {
        Verdict::Healthy if at_ms < DIED => TWO - 29 * 60_000,
        Verdict::Degraded => BACK,
        _ => DIED,
    };
    HealthReport { verdict, since_ms: Some(since), node_id: 1, findings, scrubbed: None }
}

fn operations(at_ms: i64) -> Vec<OperationView> {
    let done = ((at_ms - DIED) / 2_500).clamp(0, 99) as u8;
    let operation = OperationView {
        operation_id: Some(118),
        kind: OperationKind::Rebalance,
        node_id: None,
        force: None,
        state: OperationState::Moving,
        percent: done,
        partitions_total: 14,
        partitions_done: u64::from(done) / 8,
        bytes_total: 31 << 27,
        bytes_done: u64::from(done) * ((31 << 27) / 100),
        is_unmeasured: false,
        eta_seconds: Some(41),
        blocked_on: vec![BlockedOn { object: "cdc.carts-7".into(), reason: "node 5 is down".into() }],
        started_at_ms: DIED + 88_000,
        finished_at_ms: None,
        message: "moving replicas".into(),
        plan: vec![],
        missing_nodes: vec![],
    };
    if at_ms >= operation.started_at_ms { vec![operation] } else { vec![] }
}

fn snapshot(at_ms: i64) -> Snapshot {
    let partitions = partitions(at_ms);
    Snapshot {
        taken_at_ms: at_ms,
        node_id: 1,
        cluster_id: Some("prod-eu".into()),
        leader_id: Some(2),
        health: health(&partitions, at_ms),
        nodes: (1..=NODES).map(|id| node(id, &partitions, at_ms)).collect(),
        partitions,
        metadata_raft: None,
        groups: groups(at_ms),
        operations: operations(at_ms),
        missing_nodes: vec![],
    }
}

fn delta(at_ms: i64) -> Delta {
    let Snapshot { health, nodes, partitions, groups, operations, leader_id, .. } = snapshot(at_ms);
    Delta {
        taken_at_ms: at_ms,
        leader_id,
        health: Some(health),
        nodes: Some(nodes),
        partitions,
        gone_partitions: vec![],
        metadata_raft: None,
        groups: Some(groups),
        operations: Some(operations),
        missing_nodes: vec![],
    }
}

/// What the nodes remember of the hour before the dashboard was opened. There was a short fault 22 minutes before that.
fn past() -> Past {
    let step_ms = 10_000;
    let hour = |id: i32| {
        let at = |step: i64| OPENED - (359 - step) * step_ms;
        let values = |base: f64, of: i64| {
            (0..360)
                .map(|step| Some((base * (0.9 + 0.2 * noise(i64::from(id) * 31 + of, at(step)))) as u64))
                .collect()
        };
        NodePast {
            node_id: id,
            until_ms: OPENED,
            step_ms,
            cpu_percent: values(340.0, 1),
            memory_bytes: values(3.1e9, 9),
            disk_free_bytes: (0..360)
                .map(|step| Some(((460 + id as u64 * 9) << 30) + (360 - step) * (20 << 20)))
                .collect(),
            bytes_in_per_second: values(3.7e7, 11),
            bytes_out_per_second: values(8.3e7, 2),
            produce_p50_us: values(900.0, 3),
            produce_p99_us: values(3_000.0, 4),
            commit_p99_us: values(2_100.0, 5),
            fsync_p99_us: values(750.0, 6),
        }
    };
    let from =
        |minutes: i64, verdict| VerdictFrom { at_ms: OPENED - minutes * 60_000, verdict, until_ms: None };
    let verdicts = vec![from(60, Verdict::Healthy), from(32, Verdict::Degraded), from(31, Verdict::Healthy)];
    Past { nodes: (1..=NODES).map(hour).collect(), verdicts }
}

/// What happened, in the words of the cluster's history, oldest first.
fn events() -> Vec<JournalEvent> {
    let held = |is: &dyn Fn(&PartitionView) -> bool| {
        let mut touched: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for view in partitions(DEAD).iter().filter(|view| is(view)) {
            touched.entry(view.topic.clone()).or_default().push(view.partition.to_string());
        }
        touched.into_iter().map(|(topic, indexes)| (topic, indexes.join(","))).collect::<BTreeMap<_, _>>()
    };
    let event = |at_ms, kind, object: &str, message: &str, cause: Option<&str>| JournalEvent {
        id: format!("{at_ms}-{object}"),
        at_ms,
        kind,
        object: object.into(),
        message: message.into(),
        cause: cause.map(str::to_owned),
        ..JournalEvent::default()
    };
    let lost = format!("{DIED}-node 5");
    let (led, followed) = (
        held(&|view| view.replicas[0] == 5 && view.leader.is_some()),
        held(&|view| !view.isr.contains(&5) && view.replicas.contains(&5)),
    );
    let count = |touched: &BTreeMap<String, String>| {
        touched.values().map(|list| list.split(',').count()).sum::<usize>()
    };
    let led_text = format!("{} partitions: leader node 5 → nodes 1, 2, 3, 4, 6", count(&led));
    let followed_text = format!("{} partitions: node 5 out of sync", count(&followed));
    vec![
        event(
            TWO - 2_100_000,
            EventKind::TopicCreated,
            "topic reviews",
            "topic reviews created with 24 partitions",
            None,
        ),
        event(
            TWO - 1_800_000,
            EventKind::IsrShrank,
            "3 partitions",
            "3 partitions: node 2 out of sync",
            None,
        ),
        event(
            TWO - 1_740_000,
            EventKind::IsrExpanded,
            "3 partitions",
            "3 partitions: node 2 back in sync",
            None,
        ),
        event(DIED, EventKind::NodeDown, "node 5", "lost contact with node 5", None),
        event(
            DIED + 1_000,
            EventKind::LeaderLost,
            "lab-events-4",
            "lab-events-4: no leader after losing node 5",
            Some(&lost),
        ),
        JournalEvent {
            partitions: led,
            ..event(DIED + 2_000, EventKind::LeaderChanged, "207 partitions", &led_text, Some(&lost))
        },
        JournalEvent {
            partitions: followed,
            ..event(DIED + 2_000, EventKind::IsrShrank, "621 partitions", &followed_text, Some(&lost))
        },
        event(DIED + 88_000, EventKind::OperationStarted, "operation 118", "rebalance has started", None),
        event(BACK, EventKind::NodeUp, "node 5", "node 5 is up", None),
    ]
}
