//! The events, newest first. Everything that followed from one cause is one event.

use std::borrow::Cow;

use chronik_admin_types::v1::{Event, EventKind, Object};
use chronik_util::CommandLine;
use jiff::Timestamp;
use ratatui::text::Line;

use super::{Column, Order, Rows, column, ink, marked, styled, wide};
use crate::draw::lines::clock;
use crate::draw::theme::{DIM, WARNING};
use crate::state::Data;
use crate::state::past::DAY_MS;

pub(super) struct Events;

const COLUMNS: [Column; 4] =
    [column("time", 8, 0), wide("what happened", 50, 0), column("", 11, 2), column("by", 16, 1)];

/// Whether the event means that something was lost, such as a leader or a node.
pub(crate) fn is_fault(event: &Event) -> bool {
    use EventKind::{IsrShrank, LeaderLost, NodeDown, ReplicaDamaged, ReplicasDiffer};
    matches!(event.kind, LeaderLost | IsrShrank | NodeDown | ReplicaDamaged | ReplicasDiffer)
}

/// Renders the time of an event, or its date if it is so old that the time would be mistaken for a recent one.
pub(crate) fn time(event: &Event, now_ms: i64) -> String {
    match Timestamp::from_millisecond(event.at_ms) {
        Ok(time) if event.at_ms <= now_ms - DAY_MS => time.strftime("%b %d").to_string(),
        _ => clock(event.at_ms),
    }
}

impl Rows for Events {
    fn columns(&self) -> &'static [Column] {
        &COLUMNS
    }

    fn len(&self, data: Data<'_>) -> usize {
        data.journal.events.len()
    }

    fn name<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        let event = &data.journal.events[index];
        format!("{} {}", event.object, event.message).into()
    }

    fn key<'a>(&self, data: Data<'a>, index: usize) -> Cow<'a, str> {
        data.journal.events[index].id.as_str().into()
    }

    /// The newest events come first, whatever they are about.
    fn badness(&self, _data: Data<'_>, index: usize) -> f64 {
        -(index as f64)
    }

    fn faulty(&self, data: Data<'_>, index: usize) -> bool {
        let event = &data.journal.events[index];
        is_fault(event) || data.journal.flaps(event)
    }

    fn order(&self, data: Data<'_>, index: usize, column: usize) -> Order {
        let event = &data.journal.events[index];
        match column {
            1 => Order::Text(event.message.clone()),
            2 => Order::Number(f64::from(u8::from(data.journal.flaps(event)))),
            3 => Order::Text(event.by.clone().unwrap_or_default()),
            _ => Order::Number(event.at_ms as f64),
        }
    }

    fn cell(&self, data: Data<'_>, index: usize, column: usize) -> Line<'static> {
        let event = &data.journal.events[index];
        match column {
            1 if is_fault(event) => marked("!", WARNING, &event.message),
            1 => ink(format!("  {}", event.message)),
            2 if data.journal.flaps(event) => styled("flapping", WARNING),
            2 => ink(""),
            3 => ink(event.by.as_deref().unwrap_or_default()),
            _ => styled(time(event, data.now_ms), DIM),
        }
    }

    fn command(&self, data: Data<'_>, index: usize) -> Option<String> {
        let event = data.journal.events.get(index)?;
        let why = CommandLine::new("chronikctl why");
        Some(match (&event.object, event.object.name()) {
            (Object::Node(_), id) => why.words("node").operand(id).to_string(),
            (Object::Topic(_), name) => why.words("topic").operand(name).to_string(),
            (Object::Group(_), name) => why.words("group").operand(name).to_string(),
            (Object::Cluster | Object::Other(_), name) if !name.contains(' ') => {
                why.operand(name).to_string()
            }
            _ => "chronikctl events".into(),
        })
    }
}
