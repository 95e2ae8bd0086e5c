//! Tests of the charts, the usage and the past that the nodes have measured.

use chronik_admin_types::v1::{
    Measurements, Past, PastGroup, PastState, PastTopic, TrafficUsage, UsageGrouping, UsageRow, Verdict,
    VerdictFrom,
};

use super::fixture::{NOW, dashboard, snapshot, types};
use super::screens::screen;
use super::story;
use crate::draw::hour::Condition;
use crate::event::{Event, QueryResult, Question, SeriesReport, Subject};
use crate::state::marks::Mark;
use crate::state::past::{DAY_MS, HOUR_MS};
use crate::state::{Action, State};
use crate::views::View;

fn usage(now_ms: i64, by: UsageGrouping, rows: &[(&str, u64)]) -> TrafficUsage {
    let row = |(name, mib): &(&str, u64)| UsageRow {
        name: (*name).to_owned(),
        bytes_in: mib << 20,
        bytes_out: (mib * 2 + 70) << 20,
        stored_bytes: Some((mib * 9) << 20),
    };
    let (total, rows) = (rows.len() as u64, rows.iter().map(row).collect());
    TrafficUsage {
        since_ms: now_ms - HOUR_MS,
        until_ms: now_ms,
        recorded_ms: 3_600_000,
        by,
        rows,
        total,
        missing_nodes: vec![],
    }
}

pub(super) fn with_usage(mut state: State) -> State {
    let rows =
        [("User:payments", 41_000), ("User:search", 9_300), ("User:billing", 2_100), ("User:audit", 180)];
    let usage = usage(state.shown_ms(), UsageGrouping::Principal, &rows);
    state.on(Event::QueryFinished(QueryResult::Usage(state.period(), Ok(usage))));
    state
}

fn respond(state: &mut State, subject: Subject, measurements: Measurements, usage: TrafficUsage) {
    let measurements = Measurements { since_ms: state.shown_ms() - HOUR_MS, step_ms: 10_000, ..measurements };
    let report = SeriesReport { subject, period: state.period(), measurements, usage: Some(usage) };
    state.on(Event::QueryFinished(QueryResult::Series(Box::new(report))));
}

/// The view of the traffic, 20 minutes after a team has begun to write much more.
pub(super) fn traffic() -> State {
    let mut state = with_usage(story::at(View::Traffic, story::HEALTHY));
    let rate = |factor: u64| {
        (0..360)
            .map(|step: u64| {
                Some((factor * (if step < 240 { 4000 } else { 26_000 } + step * 37 % 900)) << 10)
            })
            .collect()
    };
    let measurements = Measurements {
        bytes_in_per_second: rate(1),
        bytes_out_per_second: rate(2),
        ..Measurements::default()
    };
    let topics = usage(
        state.shown_ms(),
        UsageGrouping::Topic,
        &[("payments.events", 38_500), ("payments.refunds", 2_500)],
    );
    respond(&mut state, Subject::Principal("User:payments".into()), measurements, topics);
    state
}

#[test]
fn a_lag_shows_when_it_began_to_grow_and_who_has_written_since() {
    let mut state = dashboard(View::Groups, false);
    state.on(Event::Resize(80, 24));
    let subject = Subject::Group("billing".into(), Some("orders".into()));
    let question = Action::Query(Question::Series(subject.clone(), state.period()));
    assert!(
        state.on(Event::Tick(NOW)).contains(&question)
            && !state.on(Event::Tick(NOW + 1000)).contains(&question)
    );
    let lag = (0..360_u64)
        .map(|step| (!(320..330).contains(&step)).then(|| step.saturating_sub(299) * 20))
        .collect();
    let principals = usage(NOW, UsageGrouping::Principal, &[("User:payments", 900), ("User:billing", 0)]);
    respond(&mut state, subject, Measurements { lag, ..Measurements::default() }, principals);
    insta::assert_snapshot!("growing_lag_80x24", screen(&state, 80, 24));
}

#[test]
fn the_past_is_unknown_until_the_nodes_have_reported_it() {
    let mut state = dashboard(View::Topics, false);
    let verdict = |at_ms, until_ms| VerdictFrom { at_ms, verdict: Verdict::Degraded, until_ms };
    let verdicts = vec![verdict(NOW - 3 * DAY_MS, Some(NOW - DAY_MS)), verdict(NOW - HOUR_MS, None)];
    state.on(Event::Past(Box::new(Past { nodes: Vec::new(), verdicts })));
    types(&mut state, "((");
    let orders = |state: &State| {
        let topic = state.data().model.topics.iter().find(|topic| topic.name == "orders").unwrap();
        (topic.bytes, topic.bytes_per_second, state.data().groups()[0].lag, state.data().findings().len())
    };
    assert_eq!(orders(&state), (None, None, None, 0));
    let shows = |state: &State, text: &str| screen(state, 160, 40).to_string().contains(text);
    assert!(shows(&state, "leaderless -") && shows(&state, "leaders estimated"));
    let at_ms = NOW - 2 * DAY_MS;
    assert!(state.on(Event::Tick(NOW)).contains(&Action::Query(Question::PastState(at_ms))));
    let mut health = snapshot(1).health;
    health.verdict = Verdict::Degraded;
    (health.findings[0].code, health.findings[0].objects) = ("node_down".into(), vec!["node 2".into()]);
    state.on(Event::QueryFinished(QueryResult::PastState(Box::new(PastState {
        at_ms,
        step_ms: 300_000,
        health: Some(health),
        topics: vec![PastTopic {
            topic: "orders".into(),
            bytes_in_per_second: Some(5),
            bytes_out_per_second: None,
            stored_bytes: Some(9),
        }],
        groups: vec![PastGroup { group: "billing".into(), lag: 7 }],
    }))));
    assert_eq!(orders(&state), (Some(9), Some(5.0), Some(7), 1));
    let alive: Vec<_> = state.data().nodes().iter().map(|node| node.alive).collect();
    assert_eq!((alive, state.data().groups().len()), (vec![true, false, true], 1));
    assert!(state.data().model.partitions().iter().all(|view| !view.isr.contains(&2)));
    assert!(shows(&state, "under-replicated 0"), "the counts are those of the recorded findings");
    assert_eq!(state.data().past.condition(NOW - 2 * HOUR_MS), Condition::Unknown);
    types(&mut state, ":2h");
    state.on(Event::Key(crate::event::Key::Enter));
    assert!(screen(&state, 80, 24).to_string().contains("nodes -"));
}

#[test]
fn the_busiest_partition_is_dark_in_the_map_and_two_keys_away() {
    let (mut state, mut cluster) = (dashboard(View::Overview, false), snapshot(6));
    for view in cluster.partitions.iter_mut().map(std::sync::Arc::make_mut) {
        (view.state, view.max_lag_bytes) = (chronik_admin_types::v1::PartitionState::Healthy, Some(0));
        view.bytes_per_second =
            Some(if (&*view.topic, view.partition) == ("orders", 5) { 900.0 } else { 10.0 });
    }
    state.on(Event::Snapshot(Box::new(cluster)));
    state.on(Event::Resize(80, 24));
    assert_eq!(state.data().model.map.marks.iter().filter(|mark| **mark == Mark::Load(3)).count(), 1);
    for (keys, name) in [("3b", "orders-5"), ("1b", "orders")] {
        types(&mut state, keys);
        assert_eq!(state.rows().name(state.data(), state.selected_index().unwrap()), name);
        assert!(screen(&state, 80, 24).to_string().contains(" B/s"));
    }
}
