//! Tests with random keys.

use proptest::prelude::*;
use strum::VariantArray;

use super::fixture::{dashboard, snapshot};
use crate::act::Act;
use crate::draw::Theme;
use crate::event::{Event, Key};
use crate::screen;
use crate::state::Action;
use crate::views::View;

fn keys() -> impl Strategy<Value = Vec<Event>> {
    let named = [
        Key::Up,
        Key::Down,
        Key::Left,
        Key::Right,
        Key::PageUp,
        Key::PageDown,
        Key::Home,
        Key::End,
        Key::Enter,
        Key::Esc,
        Key::Tab,
        Key::BackTab,
        Key::Backspace,
    ];
    let key = prop_oneof![
        prop::char::range(' ', '~').prop_map(|letter| Event::Key(Key::Char(letter))),
        prop::sample::select(named.to_vec()).prop_map(Event::Key),
        (0_i32..20).prop_map(|partitions| Event::Snapshot(Box::new(snapshot(partitions)))),
        (30_u16..200, 5_u16..70).prop_map(|(columns, rows)| Event::Resize(columns, rows)),
        (0_i64..100_000).prop_map(|ms| Event::Tick(super::fixture::NOW + ms)),
        (0_u64..4).prop_map(|request| super::records::response(request, Some(7))),
        (0_usize..9).prop_map(|count| super::clients::response(super::streams::clients(count))),
        prop::sample::select(vec![super::users::report(), super::users::denied()])
            .prop_map(super::users::response),
        Just(Event::Planned(Act::Undrain(2), Ok(vec!["plan".into()]))),
        Just(Event::Planned(Act::Undrain(2), Err("refused".into()))),
    ];
    prop::collection::vec(key, 0..60)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn no_keys_panic_or_act_without_rw(events in keys(), view in prop::sample::select(View::VARIANTS)) {
        let mut state = dashboard(view, false);
        let mut terminal = ratatui::Terminal::new(ratatui::backend::TestBackend::new(80, 24)).unwrap();
        let theme = Theme { colour: true, ascii: false };
        for event in events {
            if let Event::Resize(columns, rows) = event {
                terminal.backend_mut().resize(columns, rows);
            }
            let actions = state.on(event);
            let only_looks = |action: &Action| matches!(action, Action::Quit | Action::Query(_) | Action::Copy(_) | Action::Read(..));
            prop_assert!(actions.iter().all(only_looks));
            terminal.draw(|frame| screen::draw(&state, theme, frame)).unwrap();
        }
    }

    #[test]
    fn armed_keys_act_only_after_a_plan_and_a_moved_focus(events in keys(), view in prop::sample::select(View::VARIANTS)) {
        let mut state = dashboard(view, true);
        for event in events {
            let ready = match &state.mode {
                crate::state::Mode::Dialog(dialog) => dialog.on_confirm && matches!(dialog.plan, Some(Ok(_))),
                _ => false,
            };
            let enter = event == Event::Key(Key::Enter);
            let acts = state.on(event).iter().any(|action| matches!(action, Action::Perform(_)));
            prop_assert_eq!(acts, ready && enter);
        }
    }
}
