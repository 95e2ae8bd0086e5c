//! Tests of a demonstration's dashboard: its key, and its caption.

use super::fixture::{connected, dashboard, snapshot, types};
use super::screens::screen;
use crate::event::Event;
use crate::state::{Action, State};
use crate::views::View;

fn demo(view: View) -> State {
    let mut state = connected(State::of_demo(view));
    state.on(Event::Caption(" 437,250 records acknowledged; writes back after 17 ms ".into()));
    state
}

#[test]
fn the_node_that_is_selected_is_struck() {
    let mut state = demo(View::Nodes);
    let first = state.data().nodes()[state.selected_index().unwrap()].node_id;
    assert_eq!(types(&mut state, "K"), [Action::Strike(Some(first))]);
    assert_ne!(types(&mut state, "jK"), [Action::Strike(Some(first))]);
}

#[test]
fn the_cursor_stays_on_a_struck_node_when_another_one_looks_worse() {
    let mut state = demo(View::Nodes);
    assert_eq!(types(&mut state, "K"), [Action::Strike(Some(3))]);
    let mut later = snapshot(8);
    (later.nodes[0].alive, later.nodes[0].out_of_sync) = (false, 12);
    state.on(Event::Tick(state.now_ms + 3_000));
    state.on(Event::Snapshot(Box::new(later)));
    assert_eq!(state.listed, [0, 2, 1]);
    assert_eq!(types(&mut state, "K"), [Action::Strike(Some(3))]);
}

#[test]
fn no_node_is_struck_before_the_nodes_view_has_rows() {
    let mut state = State::of_demo(View::Nodes);
    assert_eq!(types(&mut state, "K"), []);
    assert_eq!(state.notice, "! no node is selected");
}

#[test]
fn where_no_nodes_are_listed_none_is_named() {
    assert_eq!(types(&mut demo(View::Topics), "K"), [Action::Strike(None)]);
}

#[test]
fn no_other_cluster_is_hurt() {
    let mut state = dashboard(View::Nodes, true);
    assert_eq!(types(&mut state, "K"), []);
    assert_eq!(state.notice, "! this key kills nodes: see chronikctl demo");
}

#[test]
fn it_looks_like_this() {
    let mut state = demo(View::Nodes);
    for (width, height) in [(120, 36), (40, 12)] {
        insta::assert_snapshot!(format!("demo_{width}x{height}"), screen(&state, width, height));
    }
    types(&mut state, "?");
    insta::assert_snapshot!("demo_help", screen(&state, 80, 36));
}
