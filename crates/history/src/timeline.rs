//! The timeline of an object: everything that concerns it, each event beneath the one that explains it.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use chronik_admin_types::v1::{Event, EventKind, Moment, Object, TimelinePage, numbers, partition_named};

use super::entry::{Entry, is_made, is_record_access, sentence};

/// Whether an entry can belong to the timeline of an object: it is about the object, or may explain another event, or
/// has a cause.
pub fn may_concern(object: &str, entry: &Entry) -> bool {
    let explains = |event: &Event| {
        use EventKind::{NodeDown, NodeUp, OperationStarted};
        event.cause.is_some() || matches!(event.kind, NodeDown | NodeUp | OperationStarted)
    };
    is_about(object, entry) || matches!(entry, Entry::Event(event) if explains(event))
}

/// Returns the timeline of an object, such as `orders`, `topic orders`, `orders-3` or `node 2`. `entries` are those
/// that may concern it, oldest first.
pub fn timeline(object: &str, entries: &[Entry]) -> TimelinePage {
    let cause = |entry: &Entry| match entry {
        Entry::Event(event) => event.cause.clone(),
        Entry::Change(_) => None,
    };
    let about: HashSet<&str> =
        entries.iter().filter(|entry| is_about(object, entry)).map(Entry::id).collect();
    // For a partition, the timeline includes the causes of its events, such as a lost node. For a node, it includes
    // what the node has caused.
    let causes: HashSet<String> =
        entries.iter().filter(|entry| about.contains(entry.id())).filter_map(cause).collect();
    let is_shown = |entry: &&Entry| {
        let is_explained = !matches!(Object::from(object), Object::Topic(_))
            && cause(entry).is_some_and(|cause| about.contains(cause.as_str()));
        about.contains(entry.id()) || causes.contains(entry.id()) || is_explained
    };
    let explained = explained(entries);
    let mut moments: Vec<Moment> = entries
        .iter()
        .filter(is_shown)
        .map(|entry| moment(entry, explained.get(entry.id()).copied().unwrap_or(0)))
        .collect();
    arrange(&mut moments);
    TimelinePage { object: object.to_owned(), moments, unavailable: false, ..TimelinePage::default() }
}

fn moment(entry: &Entry, explains: u64) -> Moment {
    let (id, at_ms) = (entry.id().to_owned(), entry.at_ms());
    match entry {
        Entry::Event(event) => {
            let Event { message, cause, by, .. } = event.clone();
            Moment { id, at_ms, message, by, reason: None, cause, explains }
        }
        Entry::Change(change) => Moment {
            id,
            at_ms,
            message: sentence(change),
            by: change.by().map(str::to_owned),
            reason: Some(change.reason.clone()).filter(|reason| !reason.is_empty()),
            cause: None,
            explains,
        },
    }
}

/// Whether the kind of an object may be omitted in a request.
fn has_short_name(object: &Object) -> bool {
    use Object::{Group, Key, Node, Partition, Topic, User};
    matches!(object, Topic(_) | Partition(..) | Node(_) | Group(_) | User(_) | Key(_))
}

/// `wanted` is the text of a request. Without a kind, it stands for every object of that name.
fn is_about(wanted: &str, entry: &Entry) -> bool {
    let object = Object::from(wanted);
    let (topic, partition) = match &object {
        Object::Topic(topic) => (Some(topic.as_str()), None),
        Object::Partition(topic, index) => (None, Some((topic.as_str(), *index))),
        named if has_short_name(named) => (None, None),
        _ => (Some(wanted), partition_named(wanted)),
    };
    let is_called = |candidate: &Object| {
        *candidate == object
            || !has_short_name(&object) && has_short_name(candidate) && candidate.name() == wanted
    };
    match entry {
        Entry::Event(event) => {
            is_called(&event.object)
                || topic.is_some_and(|topic| event.touches(topic, None))
                || partition.is_some_and(|(topic, index)| event.touches(topic, Some(index)))
        }
        // A change that was rejected or only planned explains nothing. A change of a topic concerns its
        // partitions too.
        Entry::Change(change) if is_made(change) && !is_record_access(change) => match &change.object {
            Object::Topic(changed) if partition.is_some_and(|(topic, _)| topic == changed) => true,
            Object::Partition(changed, _) if topic == Some(changed.as_str()) => true,
            changed => is_called(changed),
        },
        Entry::Change(_) => false,
    }
}

/// Returns, for each event id, the number of partitions in events that it explains.
fn explained(entries: &[Entry]) -> HashMap<String, u64> {
    let mut touched: BTreeMap<&str, BTreeSet<(&str, &str)>> = BTreeMap::new();
    for entry in entries {
        if let Entry::Event(Event { cause: Some(cause), partitions, .. }) = entry {
            let partitions = partitions.iter().map(|(topic, ranges)| (topic.as_str(), ranges.as_str()));
            touched.entry(cause).or_default().extend(partitions);
        }
    }
    let count = |touched: BTreeSet<(&str, &str)>| {
        let mut by_topic: BTreeMap<&str, BTreeSet<i32>> = BTreeMap::new();
        for (topic, ranges) in touched {
            by_topic.entry(topic).or_default().extend(numbers(ranges));
        }
        by_topic.values().map(|indexes| indexes.len() as u64).sum()
    };
    touched.into_iter().map(|(cause, touched)| (cause.to_owned(), count(touched))).collect()
}

/// Sorts by time, but places events right after the event that explains them.
fn arrange(moments: &mut [Moment]) {
    let times: HashMap<String, i64> = moments.iter().map(|m| (m.id.clone(), m.at_ms)).collect();
    moments.sort_by_cached_key(|moment| {
        let cause = moment.cause.as_ref().and_then(|cause| Some((cause, *times.get(cause)?)));
        let (root, root_ms) = cause.unwrap_or((&moment.id, moment.at_ms));
        (root_ms, root.clone(), cause.is_some(), moment.at_ms)
    });
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::AuditEntry;

    use super::*;

    fn event(
        id: &str,
        at_ms: i64,
        kind: EventKind,
        object: &str,
        touched: &str,
        cause: Option<&str>,
    ) -> Entry {
        let partitions = match touched {
            "" => BTreeMap::new(),
            ranges => BTreeMap::from([("orders".to_owned(), ranges.to_owned())]),
        };
        let (id, object, cause) = (id.to_owned(), object.into(), cause.map(str::to_owned));
        Entry::Event(Event {
            message: id.clone(),
            id,
            at_ms,
            kind,
            object,
            partitions,
            cause,
            ..Event::default()
        })
    }

    fn change(id: &str, at_ms: i64, action: &str, object: &str, result: &str) -> Entry {
        let ([id, action, result], object) = ([id, action, result].map(str::to_owned), object.into());
        Entry::Change(AuditEntry { id, at_ms, action, object, result, ..AuditEntry::default() }.into())
    }

    /// A node is lost while a topic is altered.
    fn night() -> Vec<Entry> {
        use EventKind::{IsrShrank, LeaderChanged, NodeDown, NodeUp};
        let entries = vec![
            event("down", 10, NodeDown, "node 2", "", None),
            change("alter", 11, "topic.alter", "topic orders", "ok"),
            change("denied", 11, "topic.delete", "topic orders", "denied"),
            event("leaders", 12, LeaderChanged, "4 partitions", "0-3", Some("down")),
            event("isr", 13, IsrShrank, "8 partitions", "0-7", Some("down")),
            event("other", 14, NodeDown, "node 3", "", None),
            event("up", 20, NodeUp, "node 2", "", None),
            change("move", 21, "replicas.move", "partition orders-3", "ok"),
        ];
        entries
    }

    fn timeline_of(object: &str) -> Vec<String> {
        let may = night().into_iter().filter(|entry| may_concern(object, entry)).collect::<Vec<_>>();
        let moments = timeline(object, &may).moments;
        let text = |m: Moment| format!("{}{}", if m.cause.is_some() { "└ " } else { "" }, m.id);
        moments.into_iter().map(text).collect()
    }

    #[test]
    fn a_partition_is_explained_by_the_node_that_was_lost() {
        let expected = ["down", "└ leaders", "└ isr", "alter", "move"];
        assert_eq!(timeline_of("orders-3"), expected);
        assert_eq!(timeline_of("partition orders-3"), expected);
        assert_eq!(timeline_of("orders-5"), ["down", "└ isr", "alter"]);
        assert_eq!(timeline_of("orders"), expected);
    }

    #[test]
    fn a_node_explains_what_followed_and_says_how_much() {
        assert_eq!(timeline_of("node 2"), ["down", "└ leaders", "└ isr", "up"]);
        assert_eq!(timeline("node 2", &night()).moments[0].explains, 8);
        assert_eq!(timeline_of("node 3"), ["other"]);
        assert_eq!(timeline_of("group orders"), [""; 0]);
    }
}
