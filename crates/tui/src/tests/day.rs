//! Tests of going back further than an hour. It is 08:00.

use chronik_admin_types::v1::{EventKind, NodePast, Past, Snapshot, Verdict, VerdictFrom};

use super::fixture::{NOW, dashboard, happened, snapshot, types};
use super::screens::screen;
use crate::event::{Event, Key};
use crate::state::State;
use crate::state::past::{HOUR_MS, WEEK_MS};
use crate::views::View;

const THREE: i64 = NOW - 5 * HOUR_MS;

fn go_to(state: &mut State, time: &str) {
    types(state, &format!(":{time}"));
    state.on(Event::Key(Key::Enter));
}

#[test]
fn the_night_before_the_dashboard_started_can_be_shown() {
    let mut state = dashboard(View::Overview, false);
    let bytes_in_per_second =
        (0..288).map(|step| Some(if step == 228 { 9 << 20 } else { 1 << 20 })).collect();
    let node =
        NodePast { node_id: 1, until_ms: NOW, step_ms: 300_000, bytes_in_per_second, ..NodePast::default() };
    let verdicts = [(0, Verdict::Healthy), (THREE, Verdict::Degraded), (THREE + 600_000, Verdict::Healthy)];
    let verdicts = verdicts.map(|(at_ms, verdict)| VerdictFrom { at_ms, verdict, until_ms: None }).into();
    state.on(Event::Past(Box::new(Past { nodes: vec![node], verdicts })));
    state.on(happened(-18_000, EventKind::NodeDown, "node 2"));
    state.on(happened(-17_400, EventKind::NodeUp, "node 2"));
    go_to(&mut state, "3:02");
    let nodes = state.data().nodes();
    assert_eq!((nodes[0].bytes_in_per_second, nodes[1].alive), (Some(f64::from(9 << 20)), false));
    insta::assert_snapshot!("night_120x36", screen(&state, 120, 36));
    for (keys, moment) in [("$,,", THREE), ("<}", THREE - 3_300_000), ("0", NOW - WEEK_MS)] {
        types(&mut state, keys);
        assert_eq!(state.shown_ms(), moment, "{keys}");
    }
    go_to(&mut state, "23:00:00");
    assert_eq!(state.shown_ms(), NOW - 9 * HOUR_MS);
}

#[test]
fn a_dashboard_keeps_its_own_observations_for_a_day() {
    let mut state = dashboard(View::Partitions, false);
    // The findings change more often than all of their states can be kept.
    for step in 1..=4_320 {
        let mut cluster =
            Snapshot { taken_at_ms: NOW + step * 10_000, ..snapshot(if step < 720 { 2 } else { 1 }) };
        cluster.health.findings[0].count = step as u64;
        state.on(Event::Snapshot(Box::new(cluster)));
    }
    go_to(&mut state, "09:02");
    let data = state.data();
    assert!(data.model.partition("orders", 1).unwrap().bytes_per_second.is_some());
    assert!((360..=390).contains(&data.findings()[0].count));
    assert_eq!(data.groups()[0].lag, Some(1200));
}

#[test]
fn a_time_that_cannot_be_shown_is_explained() {
    for (time, notice) in [
        ("25:00", "such as 08:00"),
        ("2d", "the history begins after 2d"),
        ("03:00", "the history begins after 03:00"),
    ] {
        let mut state = dashboard(View::Overview, false);
        go_to(&mut state, time);
        assert!(state.notice.contains(notice), "{}", state.notice);
    }
}
