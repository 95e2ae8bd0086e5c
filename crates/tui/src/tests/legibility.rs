//! Tests that the overview states the facts, at all usual sizes.

use std::sync::Arc;

use chronik_admin_types::v1::{
    EventKind, Finding, GroupSummary, PartitionState, PartitionView, Severity, Snapshot,
};

use super::fixture::{NOW, dashboard, group, happened, snapshot, types};
use super::screens::{SIZES, screen};
use crate::draw::lines::clock;
use crate::event::Event;
use crate::state::State;
use crate::views::View;

fn showing(snapshot: Snapshot) -> State {
    let mut state = dashboard(View::Overview, false);
    state.on(Event::Snapshot(Box::new(snapshot)));
    state
}

/// A cluster with small topics, and 50 partitions of `__consumer_offsets` in this state.
fn with_internal(state: PartitionState) -> Snapshot {
    let mut cluster = snapshot(8);
    (cluster.health.findings, cluster.operations) = (vec![], vec![]);
    let model = PartitionView { state: PartitionState::Healthy, ..(*cluster.partitions[0]).clone() };
    let view = |topic: &str, partition, state| {
        Arc::new(PartitionView { topic: topic.into(), partition, state, ..model.clone() })
    };
    cluster.partitions.push(view("invoices", 0, PartitionState::Healthy));
    cluster.partitions.extend((0..50).map(|index| view("__consumer_offsets", index, state)));
    cluster
}

fn row(text: &str, part: &str) -> String {
    text.lines().find(|line| line.contains(part)).unwrap_or_else(|| panic!("no {part} in\n{text}")).to_owned()
}

#[test]
fn only_a_group_that_the_nodes_report_is_stuck() {
    let mut state = dashboard(View::Overview, false);
    for second in 1..=40 {
        let now = NOW + second * 1000;
        let mut cluster = with_internal(PartitionState::Healthy);
        cluster.taken_at_ms = now;
        cluster.health.findings = vec![Finding {
            code: "stuck_groups".into(),
            severity: Severity::Warning,
            message: "a group is stuck".into(),
            objects: vec!["group analytics: orders-1".into()],
            count: 1,
            since_ms: None,
            next: None,
        }];
        cluster.groups = vec![
            GroupSummary { stuck_on: Some("orders-1".into()), ..group("analytics", second * 10, 1) },
            GroupSummary { first_unread_ms: Some(now - 3000), ..group("shipping", 30 + second, 1) },
            GroupSummary { first_unread_ms: Some(now - 600_000), ..group("warehouse", 9000, 1) },
        ];
        state.on(Event::Tick(now));
        state.on(Event::Snapshot(Box::new(cluster)));
    }
    for keys in ["1", "5"] {
        types(&mut state, keys);
        for (width, height) in &SIZES[..4] {
            let text = screen(&state, *width, *height).to_string();
            assert!(row(&text, "analytics").contains("stuck on orders-1"), "{text}");
            assert!(row(&text, "warehouse").contains("lag steady"), "{text}");
            assert!(row(&text, "shipping").contains("keeping up"), "{text}");
            assert!(text.contains("stuck groups 1"), "{text}");
        }
    }
}

#[test]
fn internal_topics_are_in_the_map_only_while_they_are_unhealthy() {
    let [healthy, unhealthy] =
        [PartitionState::Healthy, PartitionState::UnderReplicated].map(|state| showing(with_internal(state)));
    for (width, height) in &SIZES[..4] {
        let [before, after] = [&healthy, &unhealthy].map(|state| screen(state, *width, *height).to_string());
        assert!(before.contains("50 internal hidden") && !before.contains("__consumer"), "{before}");
        assert!(row(&after, "invoices").contains("internal") && !after.contains("hidden"), "{after}");
        assert_eq!(row(&before, "invoices"), row(&after, "invoices").replace("internal", "        "));
    }
}

#[test]
fn all_views_and_the_time_are_named_from_80_columns_on() {
    let mut state = showing(snapshot(8));
    for width in 80..=160 {
        for key in 1..=9 {
            types(&mut state, &key.to_string());
            let text = screen(&state, width, 24).to_string();
            let tabs = row(&text, "overview").replace(' ', "");
            assert!(["3part", "5groups", "8op", "9clients"].iter().all(|name| tabs.contains(name)), "{tabs}");
            assert!(text.contains("live  08:00:00 UTC"), "{text}");
        }
    }
}

#[test]
fn a_new_cluster_shows_small_rates_and_no_unknown_hour() {
    let mut cluster = with_internal(PartitionState::Healthy);
    for node in &mut cluster.nodes {
        node.bytes_in_per_second = Some(23_040.0);
    }
    let state = showing(cluster);
    for (width, height) in &SIZES[..4] {
        let text = screen(&state, *width, *height).to_string();
        assert!(text.contains("in 45 KiB/s") && row(&text, "leaders").contains("replicas"), "{text}");
        assert!(!row(&text, "health since 08:00").contains('?'), "{text}");
    }
}

#[test]
fn a_group_that_health_does_not_call_stuck_is_not_counted() {
    let mut cluster = with_internal(PartitionState::Healthy);
    cluster.groups = vec![GroupSummary { stuck_on: Some("orders-1".into()), ..group("nightly", 10, 0) }];
    let text = screen(&showing(cluster), 160, 45).to_string();
    assert!(text.contains("stuck groups 0") && row(&text, "nightly").contains("no members"), "{text}");
}

#[test]
fn charts_begin_where_the_history_begins() {
    for view in [View::Overview, View::Nodes, View::Groups] {
        let mut state = dashboard(view, false);
        for now in (0..=30).map(|second| NOW + second * 1000) {
            let mut cluster = Snapshot { taken_at_ms: now, ..snapshot(8) };
            for node in &mut cluster.nodes {
                node.bytes_in_per_second = Some(1000.0);
            }
            state.on(Event::Tick(now));
            state.on(Event::Snapshot(Box::new(cluster)));
        }
        let text = screen(&state, 160, 45).to_string();
        let is_axis = |line: &str| line.contains(&clock(NOW)) && line.contains(&clock(NOW + 30_000));
        assert!(text.lines().any(is_axis), "{view:?}\n{text}");
    }
}

#[test]
fn a_dead_replica_of_an_idle_partition_has_not_caught_up() {
    let mut state = showing(Snapshot { groups: vec![], ..snapshot(1) });
    for (key, expected, wrong) in [
        ("1", "some replicas are down", "have caught up"),
        ("3", "node is down", "caught up  "),
        ("6", "2 caught up  3 down", "3 caught up"),
    ] {
        types(&mut state, key);
        let text = screen(&state, 160, 45).to_string();
        assert!(text.contains(expected) && !text.contains(wrong), "{text}");
    }
}

#[test]
fn events_that_arrive_late_are_listed_by_their_time() {
    let mut state = dashboard(View::Events, false);
    for second in [9, -86_000, 7, -170_000, 8] {
        state.on(happened(second, EventKind::TopicCreated, "topic late"));
    }
    let text = screen(&state, 80, 18).to_string();
    let times: Vec<_> = text
        .lines()
        .filter(|line| line.contains("topic late"))
        .map(|line| line.chars().skip(2).take(8).collect::<String>())
        .collect();
    assert_eq!(times, ["08:00:09", "08:00:08", "08:00:07", "08:06:40", "Nov 26  "]);
}
