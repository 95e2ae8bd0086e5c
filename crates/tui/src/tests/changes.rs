//! Tests of the keys that run commands.

use super::fixture::{dashboard, types};
use super::screens::screen;
use crate::act::{Act, CommandOutput};
use crate::event::{Event, Key};
use crate::state::{Action, Mode, State};
use crate::views::View;

/// Types keys, of which a line feed is Enter, and returns the change whose preview they request.
fn planned(state: &mut State, keys: &str) -> Act {
    let key = |letter| Event::Key(if letter == '\n' { Key::Enter } else { Key::Char(letter) });
    match &keys.chars().flat_map(|letter| state.on(key(letter))).collect::<Vec<_>>()[..] {
        [Action::Plan(act)] => act.clone(),
        other => panic!("{keys}: {other:?} {}", state.notice),
    }
}

#[test]
fn each_key_stands_for_a_command() {
    for (keys, command) in [
        ("5X", "group skip billing"),
        ("5p", "group pause billing"),
        ("5oLatest\n", "group reset-offsets billing --live --to-latest"),
        ("5o-5\n", "group reset-offsets billing --live --shift-by=-5"),
        ("5o2h\n", "group reset-offsets billing --live --to-time 2h"),
        ("4/orders\nR\n3d 10GB\n", "topic alter orders --set retention.ms=3d --set retention.bytes=10GB"),
        ("4/orders\nP12\n", "topic alter orders --partitions 12"),
    ] {
        assert_eq!(
            planned(&mut dashboard(View::Overview, true), keys).command(),
            format!("chronikctl {command}")
        );
    }
}

#[test]
fn a_quota_is_set_for_the_principal_under_the_cursor() {
    let mut state = super::measurements::with_usage(dashboard(View::Traffic, true));
    let act = planned(&mut state, "Qin=1MB\n");
    assert_eq!(act.command(), "chronikctl quota set --user payments producer_byte_rate=1MB");
}

#[test]
fn the_output_of_a_command_offers_its_undo() {
    let mut state = dashboard(View::Groups, true);
    assert_eq!(types(&mut state, "U"), []);
    let act = planned(&mut state, "olatest\n");
    state.on(Event::Planned(act.clone(), Ok(vec!["This will set the offsets.".into()])));
    state.on(Event::Key(Key::Tab));
    assert_eq!(state.on(Event::Key(Key::Enter)), [Action::Perform(act.clone())]);
    let output = CommandOutput { text: "orders-0  5  9\n".into(), undo_ids: vec!["1-a-7".into()] };
    state.on(Event::CommandFinished(act, Ok(output)));
    assert!(screen(&state, 80, 24).to_string().contains("U undoes it"));
    let undo = planned(&mut state, "U");
    assert_eq!(undo.command(), "chronikctl undo 1-a-7");
    state.on(Event::CommandFinished(undo, Err("the offsets have changed".into())));
    assert!(
        matches!(&state.mode, Mode::Dialog(dialog) if dialog.plan == Some(Err("the offsets have changed".into())))
    );
}
