//! Tests of moving replicas: the user names the nodes, the server plans, and the user confirms.

use chronik_admin_types::NodeState;
use chronik_admin_types::v1::Delta;

use super::fixture::{dashboard, partition, snapshot, types};
use super::reducer::delta;
use super::screens::screen;
use crate::act::Act;
use crate::event::{Event, Key};
use crate::state::{Action, Mode, State};
use crate::views::View;

fn enter(state: &mut State) -> Vec<Action> {
    state.on(Event::Key(Key::Enter))
}

/// A dashboard of five nodes: 4 is invited, 5 is being removed.
fn after_typing(typed: &str) -> State {
    let mut state = dashboard(View::Partitions, true);
    let mut nodes = snapshot(0).nodes;
    for (id, is) in [(4, NodeState::Invited), (5, NodeState::Draining)] {
        let mut node = nodes[0].clone();
        (node.node_id, node.state) = (id, is);
        nodes.push(node);
    }
    state.on(Event::Delta(Box::new(Delta { nodes: Some(nodes), ..delta() })));
    types(&mut state, "jm");
    types(&mut state, typed);
    state
}

fn to(replicas: &[i32]) -> Act {
    Act::MoveReplicas { topic: "orders".into(), partition: 5, replicas: replicas.to_vec() }
}

fn wrong(state: &State) -> Option<&str> {
    match &state.mode {
        Mode::Move(prompt) => prompt.wrong.as_deref(),
        _ => None,
    }
}

#[test]
fn the_nodes_are_named_then_planned_then_confirmed() {
    let mut state = after_typing("3,1, 2");
    assert_eq!(enter(&mut state), [Action::Plan(to(&[3, 1, 2]))]);
    assert_eq!(enter(&mut state), [], "Cancel has the focus");
    assert_eq!(state.mode, Mode::Rows);

    let mut state = after_typing("2,3");
    enter(&mut state);
    state.on(Event::Planned(to(&[2, 3]), Ok(vec!["the plan".into()])));
    state.on(Event::Key(Key::Tab));
    assert_eq!(enter(&mut state), [Action::Perform(to(&[2, 3]))]);
}

#[test]
fn the_command_is_what_does_the_same() {
    assert_eq!(to(&[3, 1, 2]).command(), "chronikctl partition move orders-5 --replicas 3,1,2");
    assert_eq!(to(&[3, 1, 2]).title(), "Move orders-5 to the nodes 3,1,2");
}

#[test]
fn input_that_the_server_would_reject_can_be_corrected() {
    for (typed, why) in [
        ("", "enter node ids, such as 1,2,3"),
        (" , ", "enter node ids, such as 1,2,3"),
        ("1,two", "\"two\" is not a node id"),
        ("1,2,1", "node 1 is listed twice"),
        ("1,9", "there is no node 9; there are 1,2,3,4,5"),
        ("1,4", "node 4 has not joined yet"),
        ("1,5", "node 5 is being removed"),
        ("1,2,3", "these are the current replicas"),
    ] {
        let mut state = after_typing(typed);
        assert_eq!(enter(&mut state), [], "{typed}");
        assert_eq!(wrong(&state), Some(why), "{typed}");
    }
    let mut state = after_typing("1,9");
    enter(&mut state);
    state.on(Event::Key(Key::Backspace));
    assert_eq!(wrong(&state), None);
    types(&mut state, "3");
    assert_eq!(enter(&mut state), [Action::Plan(to(&[1, 3]))]);
}

/// What is typed is text, so no key of it is a command.
#[test]
fn it_is_left_with_escape_alone() {
    let mut state = after_typing("q1?");
    assert!(matches!(state.mode, Mode::Move(_)));
    state.on(Event::Key(Key::Esc));
    assert_eq!(state.mode, Mode::Rows);
}

#[test]
fn it_is_about_the_partition_that_was_selected_whatever_changes_meanwhile() {
    let mut state = after_typing("2,3");
    let gone_partitions = vec![("orders".into(), 3), ("clicks".into(), 0)];
    state.on(Event::Delta(Box::new(Delta { gone_partitions, ..delta() })));
    assert_eq!(enter(&mut state), [Action::Plan(to(&[2, 3]))]);
}

#[test]
fn a_partition_that_moved_or_went_meanwhile_is_seen() {
    let mut state = after_typing("2,3");
    let mut moved = partition(5);
    moved.replicas = vec![2, 3];
    state.on(Event::Delta(Box::new(Delta { partitions: vec![moved.into()], ..delta() })));
    assert!(screen(&state, 80, 24).to_string().contains("now on 2,3"));
    enter(&mut state);
    assert_eq!(wrong(&state), Some("these are the current replicas"));
    let gone_partitions = vec![("orders".into(), 5)];
    state.on(Event::Delta(Box::new(Delta { gone_partitions, ..delta() })));
    enter(&mut state);
    assert_eq!(wrong(&state), Some("the partition has been deleted"));
}

#[test]
fn only_an_armed_dashboard_prompts_and_only_about_a_partition() {
    let mut state = dashboard(View::Partitions, false);
    types(&mut state, "m");
    assert_eq!(state.mode, Mode::Rows);
    assert!(state.notice.contains("--rw"), "{}", state.notice);
    let mut state = dashboard(View::Nodes, true);
    types(&mut state, "m");
    assert_eq!(state.notice, "! select a partition in view 3");
}

#[test]
fn it_looks_like_this() {
    for (width, height) in [(120, 36), (80, 24), (40, 12)] {
        let mut state = after_typing("1,2");
        insta::assert_snapshot!(format!("move_{width}x{height}"), screen(&state, width, height));
        types(&mut state, ",9");
        enter(&mut state);
        insta::assert_snapshot!(format!("move_wrong_{width}x{height}"), screen(&state, width, height));
        let mut state = after_typing("2,3");
        enter(&mut state);
        let plan = [
            "Dry run, nothing is changed: move replicas of orders-5",
            "",
            "PARTITION  FROM       TO      BYTES  REASON",
            "orders-5   [1, 2, 3]  [2, 3]  0 B    asked for",
            "",
            "1 partition changes, 0 B to copy.",
            "In the way: node 3: it is down",
        ];
        state.on(Event::Planned(to(&[2, 3]), Ok(plan.map(str::to_owned).to_vec())));
        insta::assert_snapshot!(format!("move_plan_{width}x{height}"), screen(&state, width, height));
        types(&mut state, "jjjjjjjj");
        insta::assert_snapshot!(
            format!("move_plan_scrolled_{width}x{height}"),
            screen(&state, width, height)
        );
    }
}
