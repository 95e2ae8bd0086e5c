//! Draws the line above a panel, with the panel's name and, on the right, a note. A heavy line means that the panel has
//! the focus.

use chronik_common::admin::names::shorten_one;
use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::text::{width, write};
use super::theme::{ACCENT, BOLD, DIM};

/// Draws the line into the first row of the area. A note for which there is no room is left out.
pub fn rule(buffer: &mut Buffer, area: Rect, title: &str, note: &str, has_focus: bool) {
    let (line, style) = if has_focus { ("━", ACCENT) } else { ("─", DIM) };
    write(buffer, area.x, area.y, area.width, &line.repeat(area.width as usize), style);
    if title.is_empty() {
        return;
    }
    let inner = area.width.saturating_sub(2);
    // A long name gives way to the note, but keeps half of the line.
    let beside_note = usize::from(inner).saturating_sub(width(note) + 6);
    let has_note = !note.is_empty() && beside_note >= usize::from(inner / 2);
    let max_width = if has_note { beside_note } else { inner.saturating_sub(2).into() };
    let title = format!(" {} ", shorten_one(&visible(title), max_width));
    write(buffer, area.x + 2, area.y, inner, &title, BOLD);
    let (taken, note) = (width(&title) as u16, format!(" {note} "));
    let needed = width(&note) as u16;
    if needed > 2 && taken + needed + 2 <= inner {
        write(buffer, area.right() - 2 - needed, area.y, needed, &note, DIM);
    }
}
