//! Draws the records view: where the record is, remarks about it, and its key, headers and value.

use chronik_util::screen::visible;
use chronik_util::units::{duration, seconds_between};
use jiff::Timestamp;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::text::{put, write};
use crate::draw::theme::{ACCENT, BOLD, DIM, WARNING};
use crate::records::Seek;
use crate::records::content::{Content, Row};
use crate::records::pane::Pane;

/// Returns the notes about the record, or why it could not be read.
fn remarks(pane: &Pane) -> Vec<Paragraph> {
    match (&pane.error, &pane.found) {
        (Some(error), _) => vec![Paragraph::new("!", WARNING, &format!("Cannot read the record: {error}"))],
        (None, Some(found)) => found.notes.iter().map(|note| Paragraph::new("i", ACCENT, note)).collect(),
        (None, None) => Vec::new(),
    }
}

fn content(pane: &Pane) -> Option<&Content> {
    pane.found.as_ref()?.record.as_ref()
}

/// Returns the part of the area in which the rows of the record scroll.
pub(crate) fn rows_area(pane: &Pane, area: Rect) -> Rect {
    let above = height(&remarks(pane), area.width).saturating_add(1 + u16::from(content(pane).is_some()));
    let above = above.min(area.height);
    Rect { y: area.y + above, height: area.height - above, ..area }
}

pub(crate) fn draw(pane: &Pane, now_ms: i64, buffer: &mut Buffer, area: Rect) {
    if area.is_empty() {
        return;
    }
    let title = match (pane.partition(), &pane.origin) {
        (Some(name), _) | (None, Seek::Partition(name, _) | Seek::Matching(name, ..)) => {
            format!("records of {name}")
        }
        (None, Seek::Topic(topic)) => format!("records of {topic}"),
        (None, Seek::Group(group, _)) => format!("records of group {group}"),
    };
    let conditions = &pane.conditions;
    let title = if conditions.is_empty() { title } else { format!("{title} with {conditions}") };
    let note = match &pane.found {
        _ if pane.is_loading() && !conditions.is_empty() => "searching".to_owned(),
        _ if pane.is_loading() => "reading".to_owned(),
        Some(found) => format!("log start {} · log end {}", found.offsets.start, found.offsets.end),
        None => String::new(),
    };
    rule(buffer, area, &visible(&title), &note, true);
    let rows = rows_area(pane, area);
    let mut y = area.y + 1;
    if let Some(record) = content(pane).filter(|_| y < rows.y) {
        put(buffer, area.x + 1, y, area.width - 1, &position(record, now_ms));
        y += 1;
    }
    paragraphs(buffer, Rect { y, height: rows.y - y, ..area }, &remarks(pane));
    let first = pane.scrolled.min(pane.rows.len().saturating_sub(rows.height.into()));
    for (y, row) in (rows.y..rows.bottom()).zip(&pane.rows[first..]) {
        match row {
            Row::Title(title, note) => rule(buffer, Rect { y, height: 1, ..area }, title, note, false),
            Row::Remark(text) => {
                write(buffer, area.x + 1, y, area.width - 2, text, DIM);
            }
            Row::Text(name, text) => {
                let line = Line::from(vec![Span::styled(name, ACCENT), Span::raw(text)]);
                put(buffer, area.x + 1, y, area.width - 2, &line);
            }
        }
    }
    // The last column is free for the scroll marks.
    if !rows.is_empty() {
        for (is_there, y, mark) in [
            (first > 0, rows.y, "▲"),
            (first + usize::from(rows.height) < pane.rows.len(), rows.bottom() - 1, "▼"),
        ] {
            if is_there {
                write(buffer, area.right() - 1, y, 1, mark, ACCENT);
            }
        }
    }
}

/// Returns the offset, the timestamp and the age of a record.
fn position(record: &Content, now_ms: i64) -> Line<'static> {
    let at_ms = record.timestamp_ms;
    let time = match Timestamp::from_millisecond(at_ms) {
        _ if at_ms < 0 => "none".to_owned(),
        Ok(time) => time.strftime("%Y-%m-%d %H:%M:%S%.3f UTC").to_string(),
        Err(_) => at_ms.to_string(),
    };
    let age = if (0..=now_ms).contains(&at_ms) {
        format!("  {} ago", duration(seconds_between(at_ms, now_ms)))
    } else {
        String::new()
    };
    Line::from(vec![
        Span::styled("offset ", DIM),
        Span::styled(record.offset.to_string(), BOLD),
        Span::styled("  time ", DIM),
        Span::raw(time),
        Span::styled(age, DIM),
    ])
}
