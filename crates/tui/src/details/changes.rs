//! What happened to the selected object, newest first.

use chronik_admin_types::v1::{Event, EventKind, Object, PartitionView};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::layout::{Band, whole};
use crate::draw::rule::rule;
use crate::draw::text::write;
use crate::draw::theme::DIM;
use crate::panels::{Look, changed};
use crate::views::partitions::title;

/// How many events are searched. `chronikctl why` finds the older ones.
const LOOKED_THROUGH: usize = 2_000;
/// How many events are shown.
const MOST: usize = 20;

fn of(look: Look<'_>, concerns: impl Fn(&Event) -> bool) -> Vec<&Event> {
    let events = look.data.journal.events.iter().take(LOOKED_THROUGH);
    events.filter(|event| concerns(event)).take(MOST).collect()
}

/// Returns what happened to a partition, and when the nodes that hold it came or went.
pub(super) fn of_partition<'a>(look: Look<'a>, view: &PartitionView) -> Vec<&'a Event> {
    let name = Object::Other(title(view));
    let is_of_node = |event: &Event| {
        let came_or_went = matches!(event.kind, EventKind::NodeUp | EventKind::NodeDown);
        came_or_went && view.replicas.iter().any(|id| event.object == Object::Node(*id))
    };
    of(look, |event| {
        event.object == name || event.touches(&view.topic, Some(view.partition)) || is_of_node(event)
    })
}

/// Returns what happened to a topic.
pub(super) fn of_topic<'a>(look: Look<'a>, topic: &str) -> Vec<&'a Event> {
    let name = Object::Topic(topic.to_owned());
    of(look, |event| event.object == name || event.touches(topic, None))
}

/// Returns what happened to the object of this name.
pub(super) fn of_object<'a>(look: Look<'a>, object: &str) -> Vec<&'a Event> {
    of(look, |event| event.object == object)
}

/// Returns how many rows the events can use.
pub(super) fn band<P>(panel: P, events: &[&Event]) -> Band<P> {
    let rows = events.len() as u16;
    whole(panel, 1 + rows.clamp(1, 3), 1 + rows.max(1) * 2)
}

pub(super) fn draw(look: Look<'_>, events: &[&Event], note: &str, buffer: &mut Buffer, area: Rect) {
    rule(buffer, area, "recent events", note, false);
    let inner = Rect { y: area.y + 1, height: area.height - 1, ..area };
    if events.is_empty() {
        write(buffer, inner.x + 1, inner.y, inner.width, "No recent events", DIM);
    }
    changed::list(buffer, inner, events.iter().copied(), None, look.data.now_ms);
}
