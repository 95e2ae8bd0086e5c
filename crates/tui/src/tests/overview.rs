//! Tests of moving in the overview, and back in time.

use super::fixture::types;
use super::story;
use crate::event::{Event, Key};
use crate::state::listing::Within;
use crate::state::{Action, State};
use crate::views::{Panel, View};

fn on(state: &State) -> String {
    let index = state.selected_index().unwrap();
    state.rows().name(state.data(), index).into_owned()
}

fn enter(state: &mut State) {
    state.on(Event::Key(Key::Enter));
}

#[test]
fn what_is_to_do_leads_to_the_objects_of_it_and_back() {
    let mut state = story::at(View::Overview, story::DEAD);
    assert_eq!(state.panel(), Panel::ToDo);
    enter(&mut state);
    assert_eq!((state.view, on(&state)), (View::Nodes, "node 5".into()));
    state.on(Event::Key(Key::Esc));
    types(&mut state, "jj");
    enter(&mut state);
    let within = Some(Within::State(chronik_admin_types::v1::PartitionState::UnderReplicated));
    assert_eq!((state.view, &state.choice.within, state.listed.len()), (View::Partitions, &within, 621));
    state.on(Event::Key(Key::Esc));
    assert_eq!((state.view, state.selected()), (View::Overview, 2));
}

#[test]
fn the_cursor_goes_from_cell_to_cell_in_the_map() {
    let mut state = story::at(View::Overview, story::HEALTHY);
    assert_eq!((state.panel(), state.is_put()), (Panel::Map, false));
    types(&mut state, "l");
    let second = on(&state);
    types(&mut state, "jk");
    assert_eq!(on(&state), second, "a row down and up again");
    types(&mut state, "jj");
    let view = &state.data().model.partitions()[state.selected_index().unwrap()];
    assert_eq!(view.leader, Some(2), "a lane has two rows");
    enter(&mut state);
    assert_eq!(state.view, View::Partitions);
}

#[test]
fn the_panels_are_gone_through_in_a_circle() {
    let mut state = story::at(View::Overview, story::DEAD);
    let panels = (0..4).map(|_| {
        types(&mut state, "w");
        state.panel()
    });
    assert_eq!(panels.collect::<Vec<_>>(), [Panel::Map, Panel::Behind, Panel::Changed, Panel::ToDo]);
    types(&mut state, "ww");
    enter(&mut state);
    assert_eq!((state.view, on(&state)), (View::Nodes, "node 5".into()));
}

#[test]
fn a_command_is_copied_whole_and_shown() {
    let mut state = story::at(View::Overview, story::DEAD);
    let command = "chronikctl node describe 5";
    assert_eq!(types(&mut state, "y"), [Action::Copy(command.into())]);
    assert_eq!(state.notice, format!("copied: {command}"));
}

#[test]
fn a_click_puts_the_cursor_there_and_a_second_one_opens() {
    let mut state = story::at(View::Overview, story::DEAD);
    let text = super::screens::screen(&state, 160, 45).to_string();
    let row = |text: &str, part: &str| text.lines().position(|line| line.contains(part)).unwrap() as u16;
    let finding = Event::Click(20, row(&text, "621 partitions with"));
    state.on(finding.clone());
    assert_eq!((state.panel(), state.selected()), (Panel::ToDo, 2));
    state.on(finding);
    assert_eq!(state.view, View::Partitions);
    state.on(Event::Click(60, 0));
    assert_eq!(state.view, View::Groups);
    let text = super::screens::screen(&state, 160, 45).to_string();
    state.on(Event::Click(3, row(&text, "billing")));
    assert_eq!(on(&state), "billing");
    types(&mut state, "1");
    state.on(Event::Click(17, row(&super::screens::screen(&state, 160, 45).to_string(), "node 5    DOWN")));
    assert_eq!((state.panel(), on(&state)), (Panel::Map, "lab-events-4".into()));
}

#[test]
fn the_past_is_shown_as_it_was_and_cannot_be_changed() {
    let mut state = story::at(View::Overview, story::DEAD);
    types(&mut state, "[[[[[[[[[[[[[[[");
    let then = story::DEAD - 150_000;
    assert_eq!((state.shown_ms(), state.past()), (then, Some(false)));
    let model = state.data().model;
    assert_eq!(model.partitions().iter().filter(|view| view.isr.len() < view.replicas.len()).count(), 0);
    assert_eq!(state.data().nodes()[4].leaders, 208);
    insta::assert_snapshot!("past_160x45", super::screens::screen(&state, 160, 45));
    assert_eq!(types(&mut state, "2d"), []);
    assert_eq!(state.notice, "! the past is read only: press $ to return to now");
    types(&mut state, "1$");
    assert_eq!((state.shown_ms(), state.past()), (story::DEAD, None));
}

#[test]
fn changes_are_steps_and_the_past_can_be_played() {
    let mut state = story::at(View::Overview, story::DEAD);
    types(&mut state, ",,");
    assert!((story::DIED - 1_000..story::DIED + 5_000).contains(&state.shown_ms()), "{}", state.shown_ms());
    let from = state.shown_ms();
    types(&mut state, " ");
    state.on(Event::Tick(story::DEAD + 2_000));
    assert_eq!((state.shown_ms(), state.past()), (from + 2_000, Some(true)));
    // For the time before the dashboard was opened, the verdicts and the measurements are known.
    types(&mut state, "0]");
    assert!(state.shown_ms() < story::DEAD - 50 * 60_000);
    assert!(state.data().nodes()[0].cpu_percent.is_some());
}
