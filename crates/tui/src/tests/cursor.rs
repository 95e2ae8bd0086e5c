//! Tests that the cursor stays with the object that it was put on.

use std::sync::Arc;

use proptest::prelude::*;

use chronik_admin_types::v1::{Delta, PartitionState};

use super::fixture::{NOW, apply_delta, dashboard, group, partition, snapshot, types};
use super::reducer::delta;
use crate::act::Act;
use crate::event::{Event, Key};
use crate::state::{Action, State};
use crate::views::View;

/// Returns the name of the object under the cursor.
fn on(state: &State) -> Option<String> {
    let rows = state.rows();
    state.selected_index().map(|index| rows.name(state.data(), index).into_owned())
}

#[test]
fn it_follows_a_partition_that_others_overtake() {
    let mut state = dashboard(View::Partitions, false);
    types(&mut state, "jj");
    assert_eq!(on(&state).as_deref(), Some("clicks-0"));
    let mut worse = partition(6);
    worse.state = PartitionState::UnderMinIsr;
    apply_delta(&mut state, Delta { partitions: vec![worse.into()], ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("clicks-0"), 3));
}

#[test]
fn it_follows_a_partition_when_others_come_and_go() {
    let mut state = dashboard(View::Partitions, false);
    types(&mut state, "G");
    assert_eq!(on(&state).as_deref(), Some("orders-7"));
    apply_delta(&mut state, Delta { partitions: vec![partition(9).into(), partition(8).into()], ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("orders-7"), 8));
    apply_delta(&mut state, Delta { gone_partitions: vec![("orders".into(), 3)], ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("orders-7"), 7));
}

#[test]
fn it_stays_in_its_row_when_what_it_was_on_is_gone_and_follows_what_is_there_now() {
    let mut state = dashboard(View::Partitions, false);
    types(&mut state, "jj");
    apply_delta(&mut state, Delta { gone_partitions: vec![("clicks".into(), 0)], ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("clicks-2"), 2));
    apply_delta(&mut state, Delta { gone_partitions: vec![("orders".into(), 3)], ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("clicks-2"), 1));
}

/// Until the cursor is moved, the user has not chosen the first row: an object that recovers must not take
/// the screen away from what is bad.
#[test]
fn it_stays_at_the_top_until_it_is_moved_and_after_it_was_sent_there() {
    let mut state = dashboard(View::Partitions, false);
    let mut healed = partition(1);
    healed.partition = 3;
    apply_delta(&mut state, Delta { partitions: vec![healed.into()], ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("orders-5"), 0));
    types(&mut state, "Ggg");
    apply_delta(&mut state, Delta { partitions: vec![partition(3).into()], ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("orders-3"), 0));
}

#[test]
fn it_follows_a_node_and_a_group() {
    let mut state = dashboard(View::Nodes, false);
    types(&mut state, "j");
    assert_eq!(on(&state).as_deref(), Some("node 1"));
    let mut nodes = snapshot(0).nodes;
    nodes[1].alive = false;
    apply_delta(&mut state, Delta { nodes: Some(nodes), ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("node 1"), 2));

    let mut state = dashboard(View::Groups, false);
    types(&mut state, "j");
    let groups = Some(vec![group("billing", 10, 3), group("search", 5000, 1)]);
    apply_delta(&mut state, Delta { groups, ..delta() });
    types(&mut state, "k");
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("search"), 0));
}

/// The message of the finding counts partitions, and so it changes with each of them.
#[test]
fn it_follows_a_finding_whose_message_changes() {
    let mut state = dashboard(View::Overview, false);
    let mut health = snapshot(0).health;
    let mut down = health.findings[0].clone();
    (down.code, down.message) = ("node_down".into(), "1 node is down".into());
    health.findings.push(down.clone());
    apply_delta(&mut state, Delta { health: Some(health.clone()), ..delta() });
    types(&mut state, "j");
    down.message = "2 nodes are down".into();
    health.findings = vec![down, health.findings[0].clone()];
    apply_delta(&mut state, Delta { health: Some(health), ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("2 nodes are down"), 0));
}

#[test]
fn it_follows_through_sorting_faults_and_filters() {
    let mut state = dashboard(View::Partitions, false);
    types(&mut state, "j");
    for keys in ["s", "S", "s", "S", "!", "!", "/orders-", "5"] {
        types(&mut state, keys);
        assert_eq!(on(&state).as_deref(), Some("orders-5"), "after {keys}");
    }
    state.on(Event::Key(Key::Esc));
    assert_eq!(on(&state).as_deref(), Some("orders-5"));
}

#[test]
fn a_filter_that_nothing_passes_forgets_nothing() {
    let mut state = dashboard(View::Partitions, false);
    types(&mut state, "jj/nothing is called so");
    assert_eq!(on(&state), None);
    state.on(Event::Key(Key::Enter));
    types(&mut state, "jG");
    state.on(Event::Key(Key::Esc));
    assert_eq!(on(&state).as_deref(), Some("clicks-0"));
}

#[test]
fn it_follows_when_the_display_is_unfrozen() {
    let mut state = dashboard(View::Partitions, false);
    types(&mut state, "Gf");
    apply_delta(&mut state, Delta { gone_partitions: vec![("clicks".into(), 0)], ..delta() });
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("orders-7"), 7));
    types(&mut state, "f");
    assert_eq!((on(&state).as_deref(), state.selected()), (Some("orders-7"), 6));
}

#[test]
fn one_comes_back_to_the_topic_that_was_gone_into_as_it_was_sorted() {
    let mut state = dashboard(View::Topics, false);
    types(&mut state, "sSj");
    let topic = on(&state);
    assert_eq!(topic.as_deref(), Some("clicks"));
    state.on(Event::Key(Key::Enter));
    types(&mut state, "G");
    let mut first = partition(0);
    first.topic = "zebra".into();
    apply_delta(&mut state, Delta { partitions: vec![first.into()], ..delta() });
    state.on(Event::Key(Key::Esc));
    assert_eq!((state.view, on(&state), state.selected()), (View::Topics, topic, 2));
    assert_eq!((state.choice.column, state.choice.turned), (Some(0), true));
}

/// The rows may change between the look and the key. The change must be about what the user looked at.
#[test]
fn a_change_is_about_what_the_cursor_was_put_on() {
    let mut state = dashboard(View::Partitions, true);
    types(&mut state, "j");
    apply_delta(&mut state, Delta { gone_partitions: vec![("orders".into(), 3)], ..delta() });
    let act = Act::TransferLeader { topic: "orders".into(), partition: 5, to: 2 };
    assert_eq!(types(&mut state, "t"), [Action::Plan(act)]);
}

fn change() -> impl Strategy<Value = Delta> {
    let states = [PartitionState::Healthy, PartitionState::UnderReplicated, PartitionState::Leaderless];
    let changed = prop::collection::vec((0_i32..12, prop::sample::select(states.to_vec())), 0..6);
    let gone = prop::collection::vec(0_i32..12, 0..4);
    (changed, gone).prop_map(|(changed, gone)| {
        let changed = changed.into_iter().map(|(index, state)| {
            let mut view = partition(index);
            view.state = state;
            Arc::new(view)
        });
        let gone = gone.into_iter().map(partition).map(|view| (view.topic, view.partition));
        Delta { partitions: changed.collect(), gone_partitions: gone.collect(), taken_at_ms: NOW, ..delta() }
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn whatever_changes_it_is_on_the_same_or_in_the_same_row(
        place in 0_usize..8,
        changes in prop::collection::vec(change(), 1..12),
        sorted in 0_usize..8,
    ) {
        let mut state = dashboard(View::Partitions, false);
        types(&mut state, &"s".repeat(sorted));
        types(&mut state, &"j".repeat(place));
        types(&mut state, if place == 0 { "jk" } else { "" });
        for change in changes {
            let before = (on(&state), state.selected());
            apply_delta(&mut state, change);
            let rows = state.view.rows();
            let listed = |name: &String| {
                state.listed.iter().any(|&index| rows.name(state.data(), index) == *name)
            };
            match &before.0 {
                Some(name) if listed(name) => prop_assert_eq!(on(&state), before.0),
                _ => prop_assert_eq!(state.selected(), before.1.min(state.listed.len().saturating_sub(1))),
            }
        }
    }
}

/// If rows changed places while the user presses a key, the key would hit the wrong one.
#[test]
fn rows_keep_their_places_for_two_seconds_after_a_key() {
    let mut state = dashboard(View::Partitions, false);
    types(&mut state, "jj");
    let listed = state.listed.clone();
    let mut worse = partition(6);
    worse.state = PartitionState::Leaderless;
    let news = || Event::Delta(Box::new(Delta { partitions: vec![worse.clone().into()], ..delta() }));
    state.on(Event::Tick(NOW + 1_000));
    state.on(news());
    assert_eq!(state.listed, listed);
    state.on(Event::Tick(NOW + 2_000));
    state.on(news());
    assert_ne!(state.listed, listed);
}
