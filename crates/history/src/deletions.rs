//! Events about records that retention deletes. The first deletion in a topic is reported at once, later ones only
//! once an hour, because most topics lose records all day.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::{Event, EventKind, Object, ranges};

use super::recorder::Ids;

/// How long deletions of a topic are gathered after its last event, in milliseconds.
const HOUR_MS: i64 = 3_600_000;
/// Topics in one event; an event must fit into a record.
const TOPICS_AT_ONCE: usize = 5000;

/// Deletions that are not reported yet, and the time of each topic's last event.
#[derive(Debug, Default)]
pub struct Deletions {
    topics: BTreeMap<String, Deleted>,
}

#[derive(Debug, Default)]
struct Deleted {
    reported_ms: Option<i64>,
    partitions: BTreeSet<i32>,
    records: u64,
}

impl Deletions {
    /// Adds `records` deleted records of a partition.
    pub fn note(&mut self, topic: &str, partition: i32, records: u64) {
        let deleted = self.topics.entry(topic.to_owned()).or_default();
        deleted.partitions.insert(partition);
        deleted.records += records;
    }

    /// Returns the events that are due at `now_ms`, in milliseconds since 1970. Topics without deletions for an hour
    /// are forgotten.
    pub fn due(&mut self, now_ms: i64, ids: &Ids) -> Vec<Event> {
        let is_due =
            |deleted: &Deleted| deleted.reported_ms.is_none_or(|reported| now_ms - reported >= HOUR_MS);
        self.topics.retain(|_, deleted| deleted.records > 0 || !is_due(deleted));
        let mut due = Vec::new();
        for (topic, deleted) in self.topics.iter_mut().filter(|(_, deleted)| is_due(deleted)) {
            deleted.reported_ms = Some(now_ms);
            let (records, partitions) =
                (std::mem::take(&mut deleted.records), std::mem::take(&mut deleted.partitions));
            due.push((topic.clone(), ranges(&partitions), records));
        }
        due.chunks(TOPICS_AT_ONCE).map(|topics| event(topics, now_ms, ids)).collect()
    }
}

fn event(topics: &[(String, String, u64)], at_ms: i64, ids: &Ids) -> Event {
    let total: u64 = topics.iter().map(|(_, _, records)| records).sum();
    let object = match topics {
        [(topic, _, _)] => Object::Topic(topic.clone()),
        _ => Object::Other(format!("{} topics", topics.len())),
    };
    let plural = if total == 1 { "" } else { "s" };
    Event {
        id: ids.next(),
        at_ms,
        kind: EventKind::RecordsDeleted,
        message: format!("{object}: retention deleted {total} record{plural}"),
        object,
        partitions: topics.iter().map(|(topic, ranges, _)| (topic.clone(), ranges.clone())).collect(),
        records: topics.iter().map(|(topic, _, records)| (topic.clone(), *records)).collect(),
        ..Event::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_deletion_is_reported_at_once_and_later_ones_once_an_hour() {
        let (ids, mut deletions) = (Ids::new(1, 7), Deletions::default());
        deletions.note("orders", 0, 600_000);
        deletions.note("orders", 2, 6_005);
        let reported = deletions.due(0, &ids);
        assert_eq!(reported[0].message, "topic orders: retention deleted 606005 records");
        assert!(reported[0].touches("orders", Some(2)) && !reported[0].touches("orders", Some(1)));
        deletions.note("orders", 0, 1);
        deletions.note("logs", 0, 5);
        assert_eq!(deletions.due(HOUR_MS - 1, &ids)[0].object, "topic logs");
        deletions.note("orders", 1, 2);
        assert_eq!(deletions.due(HOUR_MS, &ids)[0].records["orders"], 3);
        assert!(deletions.due(HOUR_MS, &ids).is_empty());
        deletions.due(3 * HOUR_MS, &ids);
        assert!(deletions.topics.is_empty());
    }
}
