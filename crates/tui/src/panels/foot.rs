//! The last two rows of the screen: the last hour, and the keys that work now.

use chronik_util::screen::visible;
use chronik_util::units::{duration, seconds_between};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use super::head;
use crate::cmd::Scene;
use crate::draw::hour::{Condition, hour as bar};
use crate::draw::lines::{clock, day_and_time};
use crate::draw::text::{broken, put, write};
use crate::draw::theme::{ACCENT, BAD_CHIP, DIM, INK, WARNING};
use crate::screen::details_fit;
use crate::state::listing::{Choice, Within};
use crate::state::past::{DAY_MS, HOUR_MS};
use crate::state::{Mode, Replay, State};
use crate::views::View;

/// Draws the condition of the cluster over the known part of the timeline, or over a recording. The clock is here if
/// the first row has no room for it.
pub(crate) fn hour(state: &State, buffer: &mut Buffer, row: Rect) {
    let end = match head::displaced_clock(state, row.width) {
        Some(clock) => clock,
        None if state.replay().is_some() => Line::raw(""),
        None => Line::raw("now "),
    };
    let end_width = end.width() as u16;
    put(buffer, row.right() - end_width, row.y, end_width, &end);
    let row = Rect { width: row.width - end_width, ..row };
    if let Some(replay) = state.replay() {
        return recording(replay, buffer, row);
    }
    let (start, to) = state.timeline();
    let conditions = state.data().past.conditions();
    let Some((first, _)) = conditions.iter().find(|(_, condition)| *condition != Condition::Unknown) else {
        return;
    };
    let from = start.max(*first);
    let name = match () {
        () if row.width < 56 => " ",
        () if from > start => " health since ",
        () if to - start > DAY_MS => " last week ",
        () if to - start > HOUR_MS => " last day ",
        () => " last hour ",
    };
    // HH:MM is enough here.
    let begin = if to - from > DAY_MS { day_and_time(from) } else { clock(from).chars().take(5).collect() };
    let x = write(buffer, row.x, row.y, row.width, name, DIM);
    let x = write(buffer, x, row.y, row.width, &begin, INK) + 1;
    let columns = usize::from(row.right().saturating_sub(x + 1));
    let shown = state.past().map(|_| state.shown_ms());
    let line: Line<'_> = bar(conditions, (from, to), shown, columns).into();
    put(buffer, x, row.y, columns as u16, &line);
}

/// Draws whether a recording is playing, the position in it, and the condition of the cluster over its length.
fn recording(replay: &Replay, buffer: &mut Buffer, row: Rect) {
    let does = match (replay.ended(), replay.paused()) {
        (true, _) => "ENDED",
        (false, true) => "PAUSED",
        (false, false) => "REPLAY",
    };
    let (position, length) = replay.progress();
    let text = format!(" {does:<6} {:<5}{} of {}  ", replay.speed(), minutes(position), minutes(length));
    let x = write(buffer, row.x, row.y, row.width, &text, INK);
    let columns = row.right().saturating_sub(x + 1);
    let line: Line<'_> = bar(replay.conditions(), (0, length), Some(position), columns.into()).into();
    put(buffer, x, row.y, columns, &line);
}

/// `1:02`, or `1:00:02`.
fn minutes(ms: i64) -> String {
    let (hours, minutes, seconds) = (ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60);
    if hours > 0 { format!("{hours}:{minutes:02}:{seconds:02}") } else { format!("{minutes}:{seconds:02}") }
}

/// Draws the text that is being typed, the message about the last key, or the keys that work now.
pub(crate) fn keys(state: &State, buffer: &mut Buffer, row: Rect) {
    match &state.mode {
        Mode::Filter => {
            write(buffer, row.x, row.y, row.width, &format!("/{}_", state.choice.filter), INK);
            return;
        }
        Mode::Condition(text) => {
            let x = write(buffer, row.x, row.y, row.width, &format!("/{}_", visible(text)), INK);
            if text.is_empty() {
                write(
                    buffer,
                    x + 1,
                    row.y,
                    row.right().saturating_sub(x + 1),
                    "such as items.price>=9.50, or undecodable",
                    DIM,
                );
            }
            // The reason why the text is not a condition stays above it.
            let lines = broken(&visible(&state.notice), row.width.saturating_sub(2).into());
            for (above, line) in (1..row.y).zip(lines.iter().rev().filter(|line| !line.is_empty())) {
                let text = format!(" {line:<width$}", width = usize::from(row.width) - 1);
                write(buffer, row.x, row.y - above, row.width, &text, WARNING);
            }
            return;
        }
        Mode::Palette(text) => {
            write(buffer, row.x, row.y, row.width, &format!(":{text}_"), INK);
            return;
        }
        _ => {}
    }
    if state.view == View::Overview && !state.choice.filter.is_empty() && state.notice.is_empty() {
        let text = format!("only rows with \"{}\"; Esc shows all", visible(&state.choice.filter));
        write(buffer, row.x + 1, row.y, row.width - 1, &text, INK);
        return;
    }
    if !state.notice.is_empty() {
        // The end of an error says what to do next, so an error may take the rows above as well.
        let notice = state.suggestions.text(&state.notice);
        let lines = broken(&visible(&notice), row.width.saturating_sub(2).into());
        let style = if state.notice.starts_with('!') { WARNING } else { INK };
        for (above, line) in (0..row.y).zip(lines.iter().rev()) {
            let text = format!("{line:<width$}", width = usize::from(row.width) - 1);
            write(buffer, row.x + 1, row.y - above, row.width - 1, &text, style);
        }
        return;
    }
    let mut x = row.x + 1;
    let lead = mode(state);
    x = put(buffer, x, row.y, row.width - 1, &lead) + 2;
    // Help and the way out are always shown.
    let (always, others) = (&[("?", "keys"), ("q", "quit")][..], others(state));
    let needed = |(key, what): &(&str, &str)| (key.len() + what.len() + 3) as u16;
    let reserved: u16 = always.iter().map(needed).sum();
    let mut shown = Vec::new();
    let mut left = row.right().saturating_sub(x + reserved);
    for entry in &others {
        if needed(entry) > left {
            break;
        }
        left -= needed(entry);
        shown.push(*entry);
    }
    for (key, what) in shown.iter().chain(always) {
        x = write(buffer, x, row.y, row.right().saturating_sub(x), key, ACCENT) + 1;
        x = write(buffer, x, row.y, row.right().saturating_sub(x), what, DIM) + 2;
    }
}

/// Says whether changes can be made or, if the past is shown, how long ago that was.
fn mode(state: &State) -> Line<'static> {
    if state.past().is_some() {
        let ago = duration(seconds_between(state.shown_ms(), state.timeline().1));
        let is_estimated = state.data().past.is_before_start(state.shown_ms());
        let caveat = if is_estimated { ", leaders estimated" } else { "" };
        return Span::styled(format!("{ago} ago{caveat}"), INK).into();
    }
    match (state.scene(), state.armed()) {
        (Scene::Recording, _) => Span::styled("recording", DIM),
        (_, true) => Span::styled("ARMED", BAD_CHIP),
        (_, false) => Span::styled("read only", DIM),
    }
    .into()
}

fn others(state: &State) -> Vec<(&'static str, &'static str)> {
    if state.record().is_some() {
        return vec![
            ("Esc", "back"),
            ("h l", "prev/next"),
            ("/", "find"),
            ("j k", "scroll"),
            ("b", "hex"),
            ("y", "copy"),
            ("Tab", "partition"),
            ("0 $", "oldest/newest"),
        ];
    }
    if let Some(plays) = state.past() {
        let space = if plays { "pause" } else { "play" };
        return vec![
            (", .", "changes"),
            ("$", "now"),
            ("[ ]", "10 s"),
            ("{ }", "5 min"),
            ("< >", "1 h"),
            ("Space", space),
            ("( )", "1 d"),
            ("0", "oldest"),
        ];
    }
    let mut keys = Vec::new();
    if state.scene() == Scene::Demo {
        keys.push(("K", "kill a node"));
    }
    if state.armed() {
        keys.extend(match state.view {
            View::Nodes => &[("d", "drain"), ("x", "remove")][..],
            View::Partitions => &[("t", "transfer leader"), ("m", "move")][..],
            View::Operations => &[("c", "cancel")][..],
            View::Groups => &[("X", "skip"), ("o", "reset"), ("p", "pause")][..],
            View::Topics => &[("R", "retention"), ("P", "partitions")][..],
            View::Clients | View::Users | View::Traffic => &[("Q", "quota")][..],
            _ => &[],
        });
        keys.extend(state.can_undo().then_some(("U", "undo")));
    }
    if state.scene() != Scene::Recording && state.selected_record().is_some() {
        keys.push(("r", "record"));
    }
    if state.view == View::Overview {
        keys.extend([("Enter", "open"), ("w", "next panel"), ("b", "busiest")]);
    } else {
        let leads_on = !matches!(
            state.view,
            View::Partitions | View::Events | View::Operations | View::Clients | View::Users | View::Traffic
        );
        let opens = if details_fit(state) { leads_on } else { !state.is_open || leads_on };
        keys.extend(opens.then_some(("Enter", "open")));
        keys.extend((state.is_inside() || state.is_open).then_some(("Esc", "back")));
        keys.extend(state.rows().rate_column().map(|_| ("b", "busiest")));
        keys.extend(
            matches!(state.view, View::Topics | View::Groups | View::Traffic).then_some(("z", "period")),
        );
        keys.push(("s", "sort"));
    }
    keys.extend([("y", "copy"), ("/", "find"), ("!", "faults only"), (", .", "time")]);
    keys
}

/// Says what is listed, such as `partitions of orders`.
pub(crate) fn crumbs(state: &State) -> String {
    match &state.choice.within {
        Some(Within::Topic(topic)) => format!("partitions of {topic}"),
        Some(Within::Node(node)) => format!("partitions on node {node}"),
        Some(Within::Group(group)) => format!("partitions that {group} reads"),
        Some(Within::State(state)) => format!("partitions: {}", state.in_words()),
        None => match state.view {
            View::Groups => "consumer groups".into(),
            View::Raft => "raft groups".into(),
            view => view.name().into(),
        },
    }
}

/// Says which rows are left out.
pub(crate) fn chosen(choice: &Choice) -> String {
    let faults = if choice.faults { ", faults only" } else { "" };
    let filter =
        if choice.filter.is_empty() { String::new() } else { format!(", with \"{}\"", choice.filter) };
    format!("{faults}{filter}")
}

/// Says why there are no rows.
pub(crate) fn nothing(state: &State) -> &'static str {
    match state.view {
        View::Clients if state.client_list().is_none() => match () {
            () if !state.gaps().is_empty() => "not available",
            () if state.is_present() => "querying the cluster",
            () => "not available for past times",
        },
        View::Users if state.user_list().is_none() && state.is_present() => "querying the cluster",
        View::Users if state.user_list().is_none() => "not available for past times",
        View::Traffic if state.usage().is_none() && state.replay().is_none() => "querying the cluster",
        View::Traffic if state.data().usage.is_none_or(|usage| usage.recorded_ms == 0) => "not available",
        _ if !state.choice.filter.is_empty() => "no name matches; Esc shows all",
        _ if state.choice.faults => "no faults; ! shows all",
        View::Topics | View::Partitions => "no topic yet: chronikctl topic create NAME",
        View::Groups => "no consumer group yet",
        View::Operations => "no operation yet",
        View::Clients => "no recent client",
        View::Users if state.user_list().is_some_and(|list| list.listed.passwords) => {
            "no user yet: chronikctl user create NAME"
        }
        View::Users => "not available",
        _ => "nothing yet",
    }
}
