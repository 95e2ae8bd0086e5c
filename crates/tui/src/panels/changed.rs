//! Shows what happened, newest first, with one line for each cause.

use chronik_admin_types::v1::Event;
use chronik_common::admin::names::shorten_one;
use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Look, Want};
use crate::draw::rule::rule;
use crate::draw::table::{page, select};
use crate::draw::text::{broken, write};
use crate::draw::theme::{DIM, INK, WARNING};
use crate::views::{Panel, events};

/// Columns before a sentence: for the cursor, the time and the mark.
const BEFORE: u16 = 13;

pub(crate) fn want(look: Look<'_>) -> Want {
    let events = look.data.journal.events.len().min(60) as u16;
    (1 + events.clamp(1, 2), 1 + events.max(1) * 2)
}

pub(crate) fn draw(look: Look<'_>, buffer: &mut Buffer, area: Rect) {
    let selected = look.selected(Panel::Changed);
    rule(buffer, area, "recent events", "", selected.is_some());
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    let events = &look.data.journal.events;
    if events.is_empty() {
        write(buffer, inner.x + 1, inner.y, inner.width, "no recent events", DIM);
    } else if let Some(selected) = selected {
        let first = page(selected, usize::from(inner.height).max(2) / 2);
        let shown = look.state.listed.iter().skip(first).filter_map(|index| events.get(*index));
        list(buffer, inner, shown, Some(selected - first), look.data.now_ms);
    } else {
        list(buffer, inner, events.iter(), None, look.data.now_ms);
    }
}

/// Returns the event that is drawn in row `y` of the screen.
pub(crate) fn row_at(look: Look<'_>, area: Rect, y: u16) -> Option<usize> {
    let rows = usize::from(area.height - 1).max(2) / 2;
    let first = look.selected(Panel::Changed).map_or(0, |selected| page(selected, rows));
    let listed = look.listed(Panel::Changed);
    let mut until = area.y + 1;
    (first..listed.len()).find(|row| {
        let event = &look.data.journal.events[listed[*row]];
        until += broken(&visible(&event.message), area.width.saturating_sub(BEFORE).into()).len() as u16;
        (area.y + 1..until).contains(&y)
    })
}

/// Draws events with their times, as many whole ones as there is room for.
pub(crate) fn list<'a>(
    buffer: &mut Buffer,
    area: Rect,
    events: impl Iterator<Item = &'a Event>,
    selected: Option<usize>,
    now_ms: i64,
) {
    let mut y = area.y;
    for (index, event) in events.enumerate() {
        let (message, max_width) = (visible(&event.message), area.width.saturating_sub(BEFORE).into());
        let mut lines = broken(&message, max_width);
        if index == 0 && lines.len() > area.height.into() {
            lines = vec![shorten_one(&message, max_width)];
        }
        if y + lines.len() as u16 > area.bottom() {
            break;
        }
        write(buffer, area.x + 1, y, 8, &events::time(event, now_ms), DIM);
        if events::is_fault(event) {
            write(buffer, area.x + 10, y, 1, "!", WARNING);
        }
        for line in lines {
            write(buffer, area.x + 12, y, area.width - 12, &line, INK);
            if selected == Some(index) {
                select(buffer, Rect { y, height: 1, ..area });
            }
            y += 1;
        }
    }
}
