//! What happened in the cluster, newest first, and which objects flap.

use std::collections::{HashMap, HashSet, VecDeque};

use chronik_admin_types::v1::{Event, EventKind, Object};

/// How many events are kept.
const KEPT: usize = 10_000;
/// An object flaps if it changed this many times within [`WINDOW_MS`].
const FLAPS: usize = 4;
const WINDOW_MS: i64 = 600_000;

/// The events that are known.
#[derive(Debug, Clone, Default)]
pub struct Journal {
    /// Newest first.
    pub events: VecDeque<Event>,
    /// Their ids.
    known: HashSet<String>,
    /// When objects that come and go have changed, oldest first; at most [`FLAPS`] moments for each.
    changes: HashMap<Object, VecDeque<i64>>,
}

impl Journal {
    /// Takes an event. One that is known already is ignored, because a stream that is resumed may send it again.
    pub fn add(&mut self, event: Event) {
        if !self.known.insert(event.id.clone()) {
            return;
        }
        // An event that another one explains does not count: a node that is restarted once moves each partition four
        // times.
        if comes_and_goes(event.kind) && event.cause.is_none() {
            let moments = self.changes.entry(event.object.clone()).or_default();
            moments.insert(moments.partition_point(|at| *at <= event.at_ms), event.at_ms);
            if moments.len() > FLAPS {
                moments.pop_front();
            }
        }
        // Events arrive in the order in which they were recorded, and a node can record one late.
        self.events.insert(self.events.partition_point(|other| other.at_ms > event.at_ms), event);
        if self.events.len() > KEPT {
            if let Some(oldest) = self.events.pop_back() {
                self.known.remove(&oldest.id);
            }
            let oldest = self.events.back().map_or(0, |event| event.at_ms);
            self.changes.retain(|_, moments| moments.back().is_some_and(|last| *last >= oldest));
        }
    }

    /// Returns the events that had happened by a moment.
    #[must_use]
    pub fn until(&self, moment: i64) -> Self {
        let events = self.events.iter().filter(|event| event.at_ms <= moment).cloned().collect();
        Self { events, known: HashSet::new(), changes: self.changes.clone() }
    }

    /// Whether the event's object flaps: it came and went repeatedly within ten minutes.
    pub fn flaps(&self, event: &Event) -> bool {
        comes_and_goes(event.kind)
            && self.changes.get(&event.object).is_some_and(|moments| {
                let span = moments.back().zip(moments.front()).map(|(last, first)| last - first);
                moments.len() >= FLAPS && span.is_some_and(|span| span <= WINDOW_MS)
            })
    }
}

fn comes_and_goes(kind: EventKind) -> bool {
    use EventKind::{ControllerChanged, IsrExpanded, IsrShrank, LeaderChanged, LeaderLost, NodeDown, NodeUp};
    matches!(
        kind,
        LeaderChanged | LeaderLost | IsrShrank | IsrExpanded | ControllerChanged | NodeUp | NodeDown
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_does_not_flap_because_a_node_is_started_again_once() {
        use EventKind::{IsrExpanded, IsrShrank, LeaderChanged};
        let flaps = |cause: Option<&str>| {
            let mut journal = Journal::default();
            let happened = |(at_ms, kind)| Event {
                id: format!("{at_ms}"),
                at_ms,
                kind,
                object: "orders-3".into(),
                cause: cause.map(str::to_owned),
                ..Event::default()
            };
            let events = [LeaderChanged, IsrShrank, IsrExpanded, LeaderChanged];
            (0..).zip(events).map(happened).for_each(|event| journal.add(event));
            journal.flaps(&journal.events[0])
        };
        assert!(flaps(None) && !flaps(Some("the node's coming and going")));
    }
}
