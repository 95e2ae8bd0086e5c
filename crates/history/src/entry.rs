//! An entry of the cluster's history and its form as a record: the key is the object that the entry is about, the
//! value is JSON.

use std::ops::{ControlFlow, Deref};
use std::sync::Arc;

use bytes::Bytes;
use chronik_admin_types::v1::{ABORT_TRANSACTION, AuditEntry, Event, Hazards, Object, audit_action};
use chronik_log::{BatchBuilder, RecordSet, batches};
use serde::{Deserialize, Serialize};

use super::exact::{ExactChange, lenient};

/// Largest size to which a compressed batch may expand, in bytes. The brokers themselves write uncompressed batches.
const MAX_EXPANDED: usize = 16 << 20;
/// The most entries that are written together.
pub const MOST_AT_ONCE: usize = 500;
/// A batch of this size gets no further entries, in bytes.
const BATCH_BYTES: usize = 1 << 20;

/// An entry of the cluster's history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Entry {
    /// Something that happened to the cluster.
    Event(#[serde(with = "stored_event")] Event),
    /// A requested change, and its result.
    Change(Change),
}

/// An event as the history stores it: with its detail, which older versions ignore.
mod stored_event {
    use chronik_admin_types::v1::Event;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    struct Stored<E, D> {
        #[serde(flatten)]
        event: E,
        #[serde(skip_serializing_if = "Option::is_none")]
        detail: Option<D>,
    }

    pub(super) fn serialize<S: Serializer>(event: &Event, to: S) -> Result<S::Ok, S::Error> {
        Stored { event, detail: event.detail.as_ref() }.serialize(to)
    }

    /// Without a stored detail that this version knows, the event keeps that of its message.
    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Event, D::Error> {
        let Stored::<Event, serde_json::Value> { event, detail } = Stored::deserialize(from)?;
        let detail = detail.and_then(|json| serde_json::from_value(json).ok()).or(event.detail);
        Ok(Event { detail, ..event })
    }
}

/// A requested change as the history stores it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The entry that the audit log shows.
    #[serde(flatten)]
    pub entry: AuditEntry,
    /// The values from which the change can be undone. Older versions ignore this field.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "lenient")]
    pub exact: Option<Arc<ExactChange>>,
    /// How the change can remove records or offsets. Older versions ignore this field.
    #[serde(default, skip_serializing_if = "Hazards::is_empty")]
    pub destructive: Hazards,
}

impl From<AuditEntry> for Change {
    fn from(entry: AuditEntry) -> Self {
        Self { entry, exact: None, destructive: Hazards::new() }
    }
}

impl Deref for Change {
    type Target = AuditEntry;

    fn deref(&self) -> &AuditEntry {
        &self.entry
    }
}

impl Entry {
    /// The id, which is unique in the cluster.
    pub fn id(&self) -> &str {
        match self {
            Self::Event(event) => &event.id,
            Self::Change(change) => &change.id,
        }
    }

    /// When it happened, in milliseconds since 1970.
    pub fn at_ms(&self) -> i64 {
        match self {
            Self::Event(event) => event.at_ms,
            Self::Change(change) => change.at_ms,
        }
    }

    /// The object that the entry is about, which is also the record's key.
    pub fn object(&self) -> &Object {
        match self {
            Self::Event(event) => &event.object,
            Self::Change(change) => &change.object,
        }
    }

    /// Returns the change, if the entry is one.
    pub fn into_change(self) -> Option<AuditEntry> {
        match self {
            Self::Event(_) => None,
            Self::Change(change) => Some(change.entry),
        }
    }

    /// Returns the entry as an event. `None` for a change that was rejected or only planned, or whose effects
    /// have events of their own.
    pub fn into_event(self) -> Option<Event> {
        match self {
            Self::Event(event) => Some(event),
            Self::Change(change) => happened(&change),
        }
    }
}

/// Whether a change was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The change was made.
    Made,
    /// The result was not awaited: the change may have been made, or may still be.
    Unknown,
    /// The change was not made.
    Rejected,
}

/// Returns the outcome that the result of a change stands for.
pub fn outcome(result: &str) -> Outcome {
    match result {
        "ok" => Outcome::Made,
        "abandoned" | "timed_out" | "request_timed_out" => Outcome::Unknown,
        _ => Outcome::Rejected,
    }
}

/// Whether a change was made, as far as is known. If its result was not awaited, it counts as made if values
/// have changed since.
pub fn is_made(change: &AuditEntry) -> bool {
    !change.dry_run
        && match outcome(&change.result) {
            Outcome::Made => true,
            Outcome::Unknown => !change.values.is_empty(),
            Outcome::Rejected => false,
        }
}

/// The action of a read of records through the admin API.
pub const READ_RECORDS: &str = "records.read";
/// The action of a search of records.
pub const SEARCH_RECORDS: &str = "records.search";
/// The action of a write of records through the admin API.
pub const WRITE_RECORDS: &str = "records.write";

/// Whether an entry is about an access to records. Only the audit log shows these.
pub(crate) fn is_record_access(change: &AuditEntry) -> bool {
    [READ_RECORDS, SEARCH_RECORDS, WRITE_RECORDS].contains(&change.action.as_str())
}

fn happened(change: &AuditEntry) -> Option<Event> {
    if !is_made(change) || change.times.is_some() {
        return None;
    }
    Some(Event {
        id: change.id.clone(),
        at_ms: change.at_ms,
        kind: change.event_kind()?,
        object: change.object.clone(),
        message: sentence(change),
        by: change.by().map(str::to_owned),
        ..Event::default()
    })
}

/// Describes a change for people: `topic orders updated: partitions 12 → 24`.
pub fn sentence(change: &AuditEntry) -> String {
    // Kafka's clients name a partition, and not the transaction.
    let done = if change.has_action(&[ABORT_TRANSACTION.action()])
        && matches!(change.object, Object::Partition(..))
    {
        "had a transaction aborted"
    } else {
        audit_action(&change.action).map_or(change.action.as_str(), |action| action.phrase)
    };
    let values = change.values_text();
    let colon = if values.is_empty() { "" } else { ": " };
    format!("{} {done}{colon}{values}", change.object)
}

/// Returns a batch of the first of these entries, as many as fit, and their number; `None` if there are no entries.
/// `now_ms` is the time of writing, in milliseconds since 1970.
pub fn batch(entries: &[Arc<Entry>], now_ms: i64) -> Option<(Bytes, usize)> {
    let (mut builder, mut value) = (BatchBuilder::new(), Vec::new());
    for entry in entries {
        if builder.size() >= BATCH_BYTES {
            break;
        }
        value.clear();
        // Strings and numbers can always be written as JSON.
        let _ = serde_json::to_writer(&mut value, entry);
        builder.push(now_ms, Some(entry.object().to_string().as_bytes()), Some(&value));
    }
    let count = builder.len();
    Some((builder.finish()?, count))
}

/// An entry read from the topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stored {
    /// Its offset.
    pub offset: i64,
    /// When the entry was written, in milliseconds since 1970. This is later than the event if there was no quorum at
    /// that time.
    pub written_ms: i64,
    /// The length of the entry's JSON.
    pub bytes: usize,
    /// The entry.
    pub entry: Entry,
}

/// Passes the entries of stored batches to `visit` until it breaks, and returns the offset after the last batch read.
/// Entries that this version cannot read are skipped.
pub fn read(stored: &[u8], mut visit: impl FnMut(Stored) -> ControlFlow<()>) -> Option<i64> {
    let mut next = None;
    for (header, range) in batches(stored).flatten() {
        next = Some(header.base_offset + header.offsets().map_or(0, i64::from));
        let Ok(records) = RecordSet::open(&stored[range], MAX_EXPANDED) else { continue };
        for record in records.iter().flatten() {
            let value = record.value.unwrap_or_default();
            let Ok(entry) = serde_json::from_slice(value) else { continue };
            let offset = header.base_offset + i64::from(record.offset_delta);
            if visit(Stored { offset, written_ms: record.timestamp, bytes: value.len(), entry }).is_break() {
                return next;
            }
        }
    }
    next
}

#[cfg(test)]
mod tests {
    use chronik_admin_types::v1::{ChangedValue, EventKind};

    use super::*;

    fn change(action: &str, result: &str) -> AuditEntry {
        let values =
            vec![ChangedValue { name: "partitions".into(), old: Some("12".into()), new: Some("24".into()) }];
        let (object, principal) = (Object::Topic("orders".into()), "User:alice".to_owned());
        let (action, result) = (action.to_owned(), result.to_owned());
        AuditEntry { id: "1-a-7".into(), action, result, object, principal, values, ..AuditEntry::default() }
    }

    #[test]
    fn entries_come_back_from_their_records() {
        let event = Event { id: "1-a-8".into(), kind: EventKind::NodeDown, ..Event::default() };
        let entries = [Entry::Change(change("topic.alter", "ok").into()), Entry::Event(event)];
        let mut found = Vec::new();
        let (batch_of_both, count) = batch(&entries.clone().map(Arc::new), 5).unwrap();
        assert_eq!(count, 2);
        let next = read(&batch_of_both, |stored| {
            assert_eq!(stored.written_ms, 5);
            found.push((stored.offset, stored.entry));
            ControlFlow::Continue(())
        });
        assert_eq!(next, Some(2));
        assert_eq!(found, [(0, entries[0].clone()), (1, entries[1].clone())]);
        assert_eq!(batch(&[], 5), None);
    }

    #[test]
    fn a_change_that_was_made_has_happened_and_one_that_was_not_has_not() {
        let event = Entry::Change(change("topic.alter", "ok").into()).into_event().unwrap();
        assert_eq!((event.kind, event.by.as_deref()), (EventKind::TopicAltered, Some("User:alice")));
        assert_eq!(event.message, "topic orders updated: partitions 12 → 24");
        let planned = AuditEntry { dry_run: true, ..change("topic.alter", "ok") };
        for nothing in [change("topic.alter", "denied"), planned, change("leader.transfer", "ok")] {
            assert_eq!(Entry::Change(nothing.into()).into_event(), None);
        }
    }
}
