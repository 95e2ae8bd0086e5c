//! Tests of a large cluster with long, similar names.

use std::collections::BTreeSet;

use strum::IntoEnumIterator;

use super::fixture::types;
use super::screens::screen;
use super::streams::dashboard;
use crate::event::{Event, Key};
use crate::state::State;
use crate::views::View;

const SIZES: [(u16, u16); 2] = [(80, 24), (160, 48)];

#[test]
fn the_screens_of_a_large_cluster() {
    for view in View::iter().filter(|view| *view != View::Operations) {
        let mut state = dashboard(view);
        for (width, height) in SIZES {
            insta::assert_snapshot!(
                format!("{}_{width}x{height}", view.name()),
                screen(&state, width, height)
            );
        }
        if matches!(view, View::Topics | View::Clients) {
            state.on(Event::Resize(80, 24));
            state.on(Event::Key(Key::Enter));
            insta::assert_snapshot!(format!("{}_details_80x24", view.name()), screen(&state, 80, 24));
        }
    }
}

/// Checks the first page of a sorted table.
fn check_page(state: &State, (width, height): (u16, u16)) {
    let text = screen(state, width, height).to_string().replace(['"', '▌'], " ");
    let heading = format!("▲{}", state.rows().columns()[state.choice.column.unwrap()].title);
    let rows = text.lines().take(usize::from(height) - 2).skip_while(|line| !line.contains(&heading)).skip(1);
    let labels: Vec<&str> = rows.map_while(|line| line.split_whitespace().next()).collect();
    assert!(labels.len() >= 5, "{heading}\n{text}");
    assert_eq!(labels.iter().collect::<BTreeSet<_>>().len(), labels.len(), "{text}");
    if matches!(state.view, View::Partitions | View::Raft) {
        for (label, index) in labels.iter().zip(&state.listed) {
            let name = state.rows().name(state.data(), *index);
            assert_eq!(label.rsplit('-').next(), name.rsplit('-').next(), "{text}");
        }
    }
}

#[test]
fn rows_are_distinct_and_keep_their_partition_numbers_and_the_sorted_column() {
    for view in [View::Partitions, View::Topics, View::Groups, View::Raft, View::Clients] {
        let mut state = dashboard(view);
        for _ in view.rows().columns() {
            types(&mut state, "s");
            for size in SIZES {
                check_page(&state, size);
            }
        }
    }
}
