//! The details of an event: everything that it touched, what explains it, and what it explains.

use chronik_admin_types::v1::Event;
use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Detail;
use crate::draw::layout::{Band, whole};
use crate::draw::lines::clock;
use crate::draw::paragraphs::{Paragraph, height, paragraphs};
use crate::draw::rule::rule;
use crate::draw::theme::{ACCENT, DIM, WARNING};
use crate::panels::Look;
use crate::views::events::is_fault;

/// How many topics are named, and how many of the events that it explains.
const MOST: usize = 12;

pub(super) fn bands(look: Look<'_>, index: usize, width: u16) -> Vec<Band<Detail>> {
    let rows = look.data.journal.events.get(index).map(|event| 1 + height(&description(look, event), width));
    rows.map(|rows| whole(Detail::Event, rows.min(3), rows)).into_iter().collect()
}

pub(super) fn draw(look: Look<'_>, index: usize, buffer: &mut Buffer, area: Rect) {
    let Some(event) = look.data.journal.events.get(index) else { return };
    rule(buffer, area, &visible(&event.object.to_string()), &clock(event.at_ms), false);
    paragraphs(buffer, Rect { y: area.y + 1, height: area.height - 1, ..area }, &description(look, event));
}

fn description(look: Look<'_>, event: &Event) -> Vec<Paragraph> {
    let events = &look.data.journal.events;
    let line = |other: &Event| format!("{}  {}", clock(other.at_ms), other.message);
    let said = |mark, marked, text: String| Paragraph::new(mark, marked, &text);
    let mark = if is_fault(event) { "!" } else { "" };
    let mut all = vec![said(mark, WARNING, event.message.clone())];
    if let Some(by) = &event.by {
        all.push(said("", DIM, format!("Requested by {by}.")));
    }
    let cause = event.cause.as_ref().and_then(|cause| events.iter().find(|other| other.id == *cause));
    all.extend(cause.map(|cause| said("<", ACCENT, format!("caused by  {}", line(cause)))));
    let explained = events.iter().filter(|other| other.cause.as_ref() == Some(&event.id));
    all.extend(explained.take(MOST).map(|other| said(">", ACCENT, format!("affects  {}", line(other)))));
    let touched = event.partitions.iter();
    all.extend(
        touched.take(MOST).map(|(topic, ranges)| said("", DIM, format!("{topic}: partitions {ranges}"))),
    );
    let left_out = event.partitions.len().saturating_sub(MOST);
    if left_out > 0 {
        let command = look.state.addressed("chronikctl events -o json");
        all.push(said("", DIM, format!("and {left_out} more topics: {command}")));
    }
    all
}
