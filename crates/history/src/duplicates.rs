//! Finds the events that one node has seen and another has recorded.

use std::collections::HashMap;

use chronik_admin_types::v1::{Event, EventKind, numbers};

/// The most milliseconds between the times at which two nodes see the same event.
pub const TOGETHER_MS: i64 = 15_000;

/// Maps the id of each `seen` event that is `recorded` to the id of its record. Both lists are in the order of time.
///
/// The events of one subject are matched in order, so the record of a node's outage does not stand for its next one too.
pub fn recorded_ids(seen: &[Event], recorded: &[Event]) -> HashMap<String, String> {
    let mut matches: Vec<(&Event, usize)> = Vec::new();
    for event in seen {
        let previous = matches.iter().rev().find(|(earlier, _)| has_same_subject(earlier, event));
        let mut candidates = previous.map_or(0, |(_, position)| position + 1)..recorded.len();
        if let Some(position) = candidates.find(|position| is_same(&recorded[*position], event)) {
            matches.push((event, position));
        }
    }
    matches.into_iter().map(|(event, position)| (event.id.clone(), recorded[position].id.clone())).collect()
}

fn is_same(one: &Event, other: &Event) -> bool {
    one.kind == other.kind && (one.at_ms - other.at_ms).abs() <= TOGETHER_MS && has_same_subject(one, other)
}

/// When something happens to many partitions, each node may have grouped them differently, so one common partition is enough.
fn has_same_subject(one: &Event, other: &Event) -> bool {
    let is_passage = |event: &Event| matches!(event.kind, EventKind::NodeUp | EventKind::NodeDown);
    let shares =
        |(topic, ranges): (&String, &String)| numbers(ranges).any(|index| other.touches(topic, Some(index)));
    if is_passage(one) && is_passage(other) {
        // The messages differ if only one of the nodes has received the announcement of a stop.
        one.object == other.object
    } else if one.partitions.is_empty() {
        one.message == other.message
    } else {
        one.kind == other.kind && one.partitions.iter().any(shares)
    }
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::EventKind::{LeaderLost, NodeDown, NodeUp};
    use chronik_admin_types::v1::Object;

    use super::*;

    fn of_node(kind: EventKind, second: i64) -> Event {
        Event {
            id: second.to_string(),
            at_ms: second * 1000,
            kind,
            object: Object::Node(3),
            ..Event::default()
        }
    }

    fn lost(partitions: &str, second: i64) -> Event {
        Event {
            partitions: [("orders".to_owned(), partitions.to_owned())].into(),
            ..of_node(LeaderLost, second)
        }
    }

    fn unrecorded(seen: &[Event], recorded: &[Event]) -> Vec<i64> {
        let ids = recorded_ids(seen, recorded);
        seen.iter().filter(|event| !ids.contains_key(&event.id)).map(|event| event.at_ms / 1000).collect()
    }

    #[test]
    fn a_second_outage_soon_after_the_first_is_not_recorded_yet() {
        let recorded = [of_node(NodeDown, 0), of_node(NodeUp, 4)];
        let seen = [of_node(NodeDown, 1), of_node(NodeUp, 5), of_node(NodeDown, 9), of_node(NodeUp, 13)];
        assert_eq!(unrecorded(&seen, &recorded), [9, 13]);
        assert_eq!(
            unrecorded(&seen[1..], &recorded),
            [9, 13],
            "the node has started during the first outage"
        );
    }

    #[test]
    fn a_record_stands_for_several_events_only_if_their_partitions_differ() {
        assert_eq!(unrecorded(&[lost("0-1", 1), lost("2-3", 2), lost("1", 9)], &[lost("0-3", 0)]), [9]);
    }

    #[test]
    fn an_older_record_is_of_another_event() {
        assert_eq!(unrecorded(&[of_node(NodeDown, 16)], &[of_node(NodeDown, 0)]), [16]);
    }
}
