//! Shows what there is to do: a sentence and a command for each thing, never cut.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::{Look, Want};
use crate::draw::rule::rule;
use crate::draw::text::{broken, width, write};
use crate::draw::theme::{ACCENT, BOLD, INK};
use crate::views::{Panel, findings::Item};

/// Columns before a sentence: for the cursor, the mark, and a space.
const BEFORE: usize = 3;

/// The width of a usual command, in columns.
const USUAL: u16 = 51;

/// A thing to do as it is drawn.
struct Entry {
    mark: (&'static str, Style),
    sentence: Vec<String>,
    command: Vec<String>,
    /// Whether there is room for the command after the sentence.
    is_beside: bool,
}

impl Entry {
    fn of(item: Item<'_>, look: Look<'_>, columns: u16) -> Self {
        let max_width = usize::from(columns).saturating_sub(BEFORE + 1);
        let sentence =
            chronik_util::screen::visible(&look.state.suggestions.text(&item.sentence())).into_owned();
        // Below 60 columns the name of the program is not shown. It is copied all the same.
        let command =
            item.command().map(|command| look.state.addressed(&command)).map(|command| match columns {
                ..60 => command.trim_start_matches("chronikctl ").to_owned(),
                _ => command,
            });
        let is_beside =
            command.as_ref().is_some_and(|command| width(&sentence) + width(command) + 3 <= max_width);
        Self {
            mark: item.mark(),
            sentence: broken(&sentence, max_width),
            command: command.map_or_default(|command| broken(&command, max_width.saturating_sub(2))),
            is_beside,
        }
    }

    fn height(&self) -> usize {
        self.sentence.len() + if self.is_beside { 0 } else { self.command.len() }
    }
}

fn entries(look: Look<'_>, columns: u16) -> Vec<Entry> {
    let (data, listed) = (look.data, look.listed(Panel::ToDo));
    listed.iter().filter_map(|index| Some(Entry::of(Item::get(data, *index)?, look, columns))).collect()
}

/// Returns how many rows the panel wants: at most about a third of them, with two things to do if they fit there. The
/// first thing is always shown.
pub(crate) fn want(look: Look<'_>, columns: u16, rows: u16) -> Option<Want> {
    let entries = entries(look, columns);
    let first = 1 + entries.first()?.height() as u16;
    let most = ((rows + 4) / 3).max(first);
    let best = whole(&entries, most);
    let least = if columns < 60 { 1 } else { 2 };
    Some((whole(&entries[..entries.len().min(least)], most).min(rows), best.min(rows)))
}

/// Returns how many rows of an area the panel has a use for.
pub(crate) fn used(look: Look<'_>, area: Rect) -> u16 {
    whole(&entries(look, area.width), area.height)
}

/// Returns how many rows the rule takes together with as many whole entries as fit.
fn whole(entries: &[Entry], rows: u16) -> u16 {
    let until = entries.iter().scan(1, |until, entry| {
        *until += entry.height() as u16;
        Some(*until)
    });
    until.take_while(|until| *until <= rows).last().unwrap_or(rows)
}

/// Returns the first entry that is shown. As few entries as possible are left out above, so that the one under the
/// cursor is whole.
fn first(entries: &[Entry], at: usize, max_lines: usize) -> usize {
    let height = |first: usize| entries[first..=at].iter().map(Entry::height).sum::<usize>();
    (0..=at).find(|first| entries.is_empty() || height(*first) <= max_lines).unwrap_or(at)
}

/// Returns the entry that is drawn in row `y` of the screen.
pub(crate) fn row_at(look: Look<'_>, area: Rect, y: u16) -> Option<usize> {
    let entries = entries(look, area.width);
    let at = look.selected(Panel::ToDo).unwrap_or(0).min(entries.len().saturating_sub(1));
    let mut until = area.y + 1;
    (first(&entries, at, usize::from(area.height) - 1)..entries.len()).find(|index| {
        until += entries[*index].height() as u16;
        (area.y + 1..until).contains(&y)
    })
}

/// Draws the panel. If not all entries fit, it scrolls to the one under the cursor.
pub(crate) fn draw(look: Look<'_>, buffer: &mut Buffer, area: Rect) {
    let entries = entries(look, area.width);
    let max_lines = usize::from(area.height) - 1;
    let selected = look.selected(Panel::ToDo);
    let at = selected.unwrap_or(0).min(entries.len().saturating_sub(1));
    let first = first(&entries, at, max_lines);
    let is_whole = first == 0 && entries.iter().map(Entry::height).sum::<usize>() <= max_lines;
    let note = if is_whole {
        "Enter shows it, y copies the command".into()
    } else {
        format!("{} of {}", at + 1, entries.len())
    };
    rule(buffer, area, "to do", &note, selected.is_some());
    let mut y = area.y + 1;
    for (index, entry) in entries.iter().enumerate().skip(first) {
        // Half a sentence is worse than none, unless there is nothing else.
        if usize::from(area.bottom() - y) < entry.height() && index > first {
            break;
        }
        let is_selected = selected == Some(index);
        y = draw_entry(entry, is_selected, buffer, Rect { y, height: area.bottom() - y, ..area });
    }
}

fn draw_entry(entry: &Entry, is_selected: bool, buffer: &mut Buffer, area: Rect) -> u16 {
    let (mark, style) = entry.mark;
    write(buffer, area.x + 1, area.y, 1, mark, style);
    let (x, max_width) = (area.x + BEFORE as u16, area.width.saturating_sub(BEFORE as u16));
    let mut y = area.y;
    for line in &entry.sentence {
        if y < area.bottom() {
            write(buffer, x, y, max_width, line, if is_selected { BOLD } else { INK });
            y += 1;
        }
    }
    if let (true, Some(command)) = (entry.is_beside, entry.command.first()) {
        // All commands begin in the same column, unless one is longer than usual.
        let beside = area.right() - (width(command) as u16).max(USUAL) - 1;
        let x = beside.max(x + width(&entry.sentence[0]) as u16 + 2);
        write(buffer, x, area.y, area.right() - x, command, ACCENT);
    } else {
        for line in &entry.command {
            if y < area.bottom() {
                write(buffer, x + 2, y, max_width.saturating_sub(2), line, ACCENT);
                y += 1;
            }
        }
    }
    if is_selected {
        (area.y..y).for_each(|y| {
            write(buffer, area.x, y, 1, "▌", ACCENT);
        });
    }
    y
}
