//! Shows the users' topics, the one with the highest write rate first.

use chronik_common::admin::names::shorten;
use chronik_util::screen::visible;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use super::{Look, Want};
use crate::draw::meter::meter;
use crate::draw::rule::rule;
use crate::draw::table::cell;
use crate::draw::text::{put, width, write};
use crate::draw::theme::{ACCENT, DIM, INK};
use crate::draw::unit::Unit;
use crate::state::model::{Topic, is_internal};
use crate::views::{known, short_rate};

/// The widths of the size and of the write rate, with the space before each.
const SIZE: u16 = 9;
const RATE: u16 = 11;
/// The least width of the meter, with the space before it.
const METER: u16 = 7;

fn topics(look: Look<'_>) -> impl Iterator<Item = &Topic> {
    look.data.model.topics.iter().filter(|topic| !is_internal(&topic.name))
}

pub(crate) fn want(look: Look<'_>) -> Option<Want> {
    let topics = topics(look).take(16).count() as u16;
    (topics > 0).then_some((2 + topics.min(2), 2 + topics))
}

pub(crate) fn draw(look: Look<'_>, buffer: &mut Buffer, area: Rect) {
    let mut topics: Vec<&Topic> = topics(look).collect();
    topics.sort_by(|a, b| b.bytes_per_second.unwrap_or(-1.0).total_cmp(&a.bytes_per_second.unwrap_or(-1.0)));
    let total: f64 = topics.iter().filter_map(|topic| topic.bytes_per_second).sum();
    let shown = &topics[..topics.len().min(usize::from(area.height).saturating_sub(2))];
    let note = if shown.len() < topics.len() {
        format!("{} of {}", shown.len(), topics.len())
    } else {
        String::new()
    };
    rule(buffer, area, "busiest topics", &note, false);
    let longest = shown.iter().map(|topic| width(&topic.name)).fold("topic".len(), usize::max) as u16;
    // Long names displace the meter.
    let available = area.width.saturating_sub(1 + SIZE + RATE);
    let name = if longest + METER <= available { longest } else { available };
    let x = area.x + 1 + name;
    let (meter_x, header) = (x + SIZE + RATE + 2, area.y + 1);
    let meter_width = area.right().saturating_sub(meter_x);
    write(buffer, area.x + 1, header, name, "topic", DIM);
    cell(buffer, (x, header), SIZE, true, &Line::styled("size", DIM));
    cell(buffer, (x + SIZE, header), RATE, true, &Line::styled("in", DIM));
    write(buffer, meter_x, header, meter_width, "share", DIM);
    let names: Vec<_> = shown.iter().map(|topic| visible(&topic.name)).collect();
    for ((y, topic), label) in (header + 1..).zip(shown).zip(shorten(&names, name.into())) {
        write(buffer, area.x + 1, y, name, &label, INK);
        cell(buffer, (x, y), SIZE, true, &known(topic.bytes.map(|bytes| Unit::Bytes.render(bytes as f64))));
        cell(buffer, (x + SIZE, y), RATE, true, &short_rate(topic.bytes_per_second));
        let share = meter(topic.bytes_per_second.unwrap_or(0.0) / total, meter_width.into(), ACCENT);
        put(buffer, meter_x, y, meter_width, &share.to_vec().into());
    }
}
