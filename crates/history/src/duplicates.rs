//! Compares the events that one node has seen with those that other nodes have recorded.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use chronik_admin_types::v1::{Event, EventKind, Object, numbers};

/// The usual bound, in milliseconds, for the difference between the times at which two nodes see the same event.
pub const USUAL_GAP_MS: i64 = 2_000;
/// The largest such difference.
pub const MAX_GAP_MS: i64 = 15_000;

/// Maps the id of each `seen` event that is `recorded` to the id of its record. `seen` is complete from `seen_since_ms` on,
/// so an older record is of another event, unless it is close.
///
/// The events of one subject are matched in the order of time, so the record of a node's outage does not stand for its next
/// one too. Close pairs are matched first, so an event that only one node has seen does not take the record of a later one.
pub fn recorded_ids(seen: &[Event], recorded: &[Event], seen_since_ms: i64) -> BTreeMap<String, String> {
    let (seen, recorded) = (by_time(seen), by_time(recorded));
    // For each seen event, the position of its record.
    let mut positions: Vec<Option<usize>> = vec![None; seen.len()];
    for (gap_ms, since_ms) in [(USUAL_GAP_MS, i64::MIN), (MAX_GAP_MS, seen_since_ms)] {
        for (index, event) in seen.iter().enumerate() {
            if positions[index].is_some() {
                continue;
            }
            let related = |other: usize| positions[other].filter(|_| has_same_subject(seen[other], event));
            let first = (0..index).rev().find_map(related).map_or(0, |position| position + 1);
            let end = (index + 1..seen.len()).find_map(related).unwrap_or(recorded.len());
            // If a node's failure has no record, an earlier record is not of its return.
            let earlier = 0..if is_passage(event) { index } else { 0 };
            let previous = earlier.rev().find(|other| has_same_subject(seen[*other], event));
            let unrecorded = previous.filter(|other| positions[*other].is_none());
            let since_ms =
                unrecorded.map_or(since_ms, |other| since_ms.max(seen[other].at_ms - USUAL_GAP_MS));
            let fits = |record: &Event| record.at_ms >= since_ms && is_same(record, event, gap_ms);
            positions[index] = (first..end).find(|position| fits(recorded[*position]));
        }
    }
    let ids =
        |(event, position): (&Event, Option<usize>)| Some((event.id.clone(), recorded[position?].id.clone()));
    seen.into_iter().zip(positions).filter_map(ids).collect()
}

/// Compares the events that a node has seen up to a time with the records that it has read then. The changes of partitions
/// are gathered for some seconds, so their events can be complete only later.
#[derive(Default)]
pub struct Comparison {
    period: Range<i64>,
    seen: Vec<Event>,
    recorded: Vec<Event>,
}

impl Comparison {
    /// Begins the comparison for the period in which the node has seen all events.
    pub fn new(period: Range<i64>, recorded: Vec<Event>) -> Self {
        Self { period, seen: Vec::new(), recorded }
    }

    /// Returns [`recorded_ids`] for the events so far. Dates each new failure before the record of the node's return.
    pub fn add(&mut self, events: &mut [Event]) -> BTreeMap<String, String> {
        let count = self.seen.len();
        self.seen.extend(events.iter().filter(|event| event.at_ms < self.period.end).cloned());
        if self.seen.len() == count {
            return BTreeMap::new();
        }
        let recorded_as = recorded_ids(&self.seen, &self.recorded, self.period.start);
        date_before_returns(events, &self.recorded, &recorded_as);
        recorded_as
    }
}

/// Dates each failure before the record of the node's return, which a node that restarts at once can have made first.
fn date_before_returns(seen: &mut [Event], recorded: &[Event], recorded_as: &BTreeMap<String, String>) {
    let mut returns: BTreeMap<Object, i64> = BTreeMap::new();
    for event in seen.iter_mut().rev().filter(|event| is_passage(event)) {
        if let Some(return_ms) = returns.remove(&event.object) {
            event.at_ms = event.at_ms.min(return_ms - 1);
        }
        let id = recorded_as.get(&event.id).filter(|_| event.kind == EventKind::NodeUp);
        if let Some(record) = id.and_then(|id| recorded.iter().find(|record| record.id == *id)) {
            returns.insert(event.object.clone(), record.at_ms);
        }
    }
}

/// Removes what `node` has seen in a period while, according to the records, another node had lost contact with it. It
/// was cut off then, and the others have not failed. It keeps the returns of nodes whose outages are recorded.
///
/// An outage that ended with the node's start, at `started_ms`, does not count.
pub fn omit_own_outage(
    seen: &mut Vec<Event>,
    recorded: &[Event],
    node: i32,
    started_ms: i64,
    period: &RangeInclusive<i64>,
) {
    let own = Object::Node(node);
    let is_of_start = |it: &Event| it.object == own && it.at_ms <= started_ms + USUAL_GAP_MS;
    let recorded: Vec<&Event> = recorded.iter().filter(|it| is_passage(it) && !is_of_start(it)).collect();
    let is_down_at = |object: &Object, at_ms: i64| {
        let passages = recorded.iter().filter(|it| it.object == *object && it.at_ms <= at_ms);
        passages.max_by_key(|it| it.at_ms).is_some_and(|last| last.kind == EventKind::NodeDown)
    };
    let was_cut_off = |at_ms: i64| {
        let is_close = |it: &&Event| it.object == own && (it.at_ms - at_ms).abs() <= USUAL_GAP_MS;
        is_down_at(&own, at_ms) || recorded.iter().any(is_close)
    };
    let ends_outage = |it: &Event| it.kind == EventKind::NodeUp && is_down_at(&it.object, it.at_ms);
    seen.retain(|it| !period.contains(&it.at_ms) || !was_cut_off(it.at_ms) || ends_outage(it));
}

fn by_time(events: &[Event]) -> Vec<&Event> {
    let mut sorted: Vec<&Event> = events.iter().collect();
    sorted.sort_by_key(|event| event.at_ms);
    sorted
}

/// Whether the event is the failure or the return of a node.
pub fn is_passage(event: &Event) -> bool {
    matches!(event.kind, EventKind::NodeUp | EventKind::NodeDown)
}

fn is_same(one: &Event, other: &Event, gap_ms: i64) -> bool {
    one.kind == other.kind && (one.at_ms - other.at_ms).abs() <= gap_ms && has_same_subject(one, other)
}

/// When something happens to many partitions, each node may have grouped them differently, so one common partition is enough.
fn has_same_subject(one: &Event, other: &Event) -> bool {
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
        let ids = recorded_ids(seen, recorded, 0);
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
    fn an_event_that_only_this_node_has_seen_does_not_take_the_record_of_a_later_one() {
        let seen = [lost("0", 18), lost("0", 19), lost("0-1", 26)];
        assert_eq!(unrecorded(&seen, &[lost("0-1", 26), lost("0", 18)]), [19]);
        assert_eq!(unrecorded(&seen[2..], &[lost("0-1", 16)]), [0; 0], "this node has noticed it late");
    }

    #[test]
    fn an_unrecorded_failure_is_followed_by_a_return() {
        let mut seen = [of_node(NodeDown, 10), of_node(NodeUp, 11)];
        assert_eq!(unrecorded(&seen, &[of_node(NodeUp, 2)]), [10, 11]);

        let recorded = [of_node(NodeUp, 9)];
        let recorded_as = recorded_ids(&seen, &recorded, 0);
        date_before_returns(&mut seen, &recorded, &recorded_as);
        assert_eq!((seen[0].at_ms, recorded_as.len()), (8999, 1));
    }

    #[test]
    fn a_node_that_was_cut_off_keeps_only_the_end_of_a_recorded_outage() {
        let kept_since = |started_ms, recorded: &[Event]| {
            let mut seen = vec![lost("0", 1), of_node(NodeDown, 11), lost("0", 12), of_node(NodeUp, 19)];
            omit_own_outage(&mut seen, recorded, 1, started_ms, &(10_000..=20_000));
            seen.iter().map(|event| event.at_ms / 1000).collect::<Vec<_>>()
        };
        let kept = |recorded: &[Event]| kept_since(-5000, recorded);
        let own = |kind, second| Event { object: Object::Node(1), ..of_node(kind, second) };
        assert_eq!(kept(&[own(NodeDown, 11), own(NodeUp, 19)]), [1]);
        assert_eq!(kept(&[own(NodeDown, 9)]), [1]);
        assert_eq!(
            kept_since(10_000, &[own(NodeDown, 9), own(NodeUp, 10)]),
            [1, 11, 12, 19],
            "it has restarted"
        );
        assert_eq!(kept(&[own(NodeDown, 11), of_node(NodeDown, 11)]), [1, 19]);
        assert_eq!(kept(&[own(NodeDown, 17)]), [1, 11, 12], "it ran during the first part of the period");
        assert_eq!(kept(&[own(NodeDown, 2), own(NodeUp, 8)]), [1, 11, 12, 19], "its own outage had ended");
    }

    #[test]
    fn an_event_that_is_complete_after_a_takeover_is_compared_too() {
        let mut comparison = Comparison::new(0..13_000, vec![lost("0", 10), lost("1", 11)]);
        let mut is_recorded = |event: Event| comparison.add(&mut [event.clone()]).contains_key(&event.id);
        assert!(is_recorded(lost("0", 10)));
        assert!(is_recorded(lost("1", 11)), "it was still being gathered");
        assert!(!is_recorded(lost("0", 12)), "the record stands for the first loss");
        assert!(!is_recorded(lost("1", 13)), "it began after the takeover");
    }

    #[test]
    fn an_older_record_is_of_another_event() {
        assert_eq!(unrecorded(&[of_node(NodeDown, 16)], &[of_node(NodeDown, 0)]), [16]);
        let matches = |seen_since_ms| {
            recorded_ids(&[of_node(NodeDown, 6)], &[of_node(NodeDown, 1)], seen_since_ms).len()
        };
        assert_eq!([matches(0), matches(3000)], [1, 0], "the node has started after that record");
    }
}
