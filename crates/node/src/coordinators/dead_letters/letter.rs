//! Builds and reads dead letters in Kafka's format (KIP-1191).
//!
//! From feature level 19 on, a letter has an *identity*: its batch has the [mark of a broker](Author), and two further
//! headers name its list of discarded records and its record's timestamp. It has no checksum of the record, which would
//! reveal contents that its readers may not see.

use chronik_admin_types::v1::{
    DiscardCause, DiscardFilter, NewRecord, RecordBytes, RecordHeader, RecordView,
};
use chronik_log::Author;
use chronik_log::share::{Archiving, Cause};

const PREFIX: &str = "__dlq.errors.";
const TOPIC: &str = "__dlq.errors.topic";
const PARTITION: &str = "__dlq.errors.partition";
const OFFSET: &str = "__dlq.errors.offset";
pub(crate) const GROUP: &str = "__dlq.errors.group";
const DELIVERY_COUNT: &str = "__dlq.errors.delivery.count";
const MESSAGE: &str = "__dlq.errors.message";
const LIST_ID: &str = "__dlq.errors.list.id";
const TIMESTAMP: &str = "__dlq.errors.record.timestamp";
/// Applications match these messages, so they are Kafka's.
const OVER_LIMIT: &str = "Offset delivery count exceeded the threshold.";
const REJECTED: &str = "Offset rejected by client.";

/// Upper bounds of the bytes that a batch, a record and a header need besides their contents.
const BATCH_OVERHEAD: usize = 61;
const RECORD_OVERHEAD: usize = 36;
const HEADER_OVERHEAD: usize = 10;

/// The share partition that has discarded records.
pub(super) struct Origin<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    pub partition: i32,
    /// The id of its list of discarded records.
    pub list_id: Option<i64>,
}

impl Origin<'_> {
    /// Returns the dead letter for an offset of `range`, with the contents of `original` if that is given.
    pub(super) fn letter(&self, offset: i64, range: &Archiving, original: Option<RecordView>) -> NewRecord {
        let message = if range.cause == Cause::DeliveryLimit { OVER_LIMIT } else { REJECTED };
        let timestamp_ms = self.list_id.and(original.as_ref()).map(|record| record.timestamp_ms);
        let context = [
            (TOPIC, Some(self.topic.to_owned())),
            (PARTITION, Some(self.partition.to_string())),
            (OFFSET, Some(offset.to_string())),
            (GROUP, Some(self.group.to_owned())),
            (DELIVERY_COUNT, Some(range.delivery_count.to_string())),
            (MESSAGE, Some(message.to_owned())),
            (LIST_ID, self.list_id.map(|id| id.to_string())),
            (TIMESTAMP, timestamp_ms.map(|ms| ms.to_string())),
        ];
        let RecordView { key, value, mut headers, .. } = original.unwrap_or_default();
        // A producer must not supply a header that this letter lacks either.
        headers.retain(|header| context.iter().all(|(name, _)| *header.key != *name.as_bytes()));
        let header = |(name, text): (&str, Option<String>)| {
            Some(RecordHeader { key: name.into(), value: Some(text?.as_str().into()) })
        };
        headers.extend(context.into_iter().filter_map(header));
        NewRecord { timestamp_ms: None, key, value, headers }
    }
}

/// A record of a dead-letter topic that has the headers of a letter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Letter {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
    pub cause: DiscardCause,
    pub author: Author,
    /// The id of the list that has got its record. Only a broker's letter has one.
    pub list_id: Option<i64>,
    /// The timestamp of its record; likewise.
    pub timestamp_ms: Option<i64>,
    pub copy: Option<NewRecord>,
}

impl Letter {
    /// Reads a letter of this group.
    pub(crate) fn parse(record: RecordView, author: Author, group: &str) -> Option<Self> {
        let RecordView { key, value, mut headers, .. } = record;
        let text = |name: &str| {
            let value = headers.iter().rfind(|header| *header.key == *name.as_bytes())?.value.as_ref()?;
            std::str::from_utf8(value).ok()
        };
        let number = |name| text(name)?.parse::<i64>().ok();
        let identity = |name| number(name).filter(|_| author == Author::Broker);
        let is_over_limit = text(MESSAGE).is_some_and(|message| message.contains("delivery count"));
        let letter = Self {
            topic: text(TOPIC).filter(|_| text(GROUP) == Some(group))?.to_owned(),
            partition: number(PARTITION)?.try_into().ok()?,
            offset: number(OFFSET).filter(|offset| (0..i64::MAX).contains(offset))?,
            cause: if is_over_limit { DiscardCause::DeliveryLimit } else { DiscardCause::Rejected },
            author,
            list_id: identity(LIST_ID),
            timestamp_ms: identity(TIMESTAMP),
            copy: None,
        };
        headers.retain(|header| !header.key.starts_with(PREFIX.as_bytes()));
        let copy = (key.is_some() || value.is_some()).then_some(NewRecord {
            timestamp_ms: None,
            key,
            value,
            headers,
        });
        Some(Self { copy, ..letter })
    }

    /// Whether the filter selects its record. The filter's time is not considered.
    pub(crate) fn is_selected(&self, filter: &DiscardFilter) -> bool {
        filter.topic.as_ref().is_none_or(|only| *only == self.topic)
            && filter.partition.is_none_or(|only| only == self.partition)
            && (filter.first_offset.unwrap_or(0)..=filter.last_offset.unwrap_or(i64::MAX))
                .contains(&self.offset)
            && filter.cause.is_none_or(|only| only == self.cause)
    }

    /// Whether the record at its offset can be the one that it was written for. A client's letter need not be a copy.
    pub(crate) fn matches(&self, record: &RecordView) -> bool {
        let copy = self.copy.as_ref().filter(|_| self.author != Author::Client);
        self.timestamp_ms.is_none_or(|ms| ms == record.timestamp_ms)
            && copy.is_none_or(|copy| copy.key == record.key && copy.value == record.value)
    }
}

/// An upper bound of the bytes of a letter in its batch.
pub(super) fn letter_bytes(letter: &NewRecord) -> usize {
    let len = |bytes: &Option<RecordBytes>| bytes.as_ref().map_or(0, |bytes| bytes.len());
    let headers = letter.headers.iter().map(|it| HEADER_OVERHEAD + it.key.len() + len(&it.value));
    RECORD_OVERHEAD + len(&letter.key) + len(&letter.value) + headers.sum::<usize>()
}

/// Returns how many of the first letters fit into a batch of `max_bytes`; at least one.
pub(crate) fn batch_len(letters: &[NewRecord], max_bytes: usize) -> usize {
    let mut size = BATCH_OVERHEAD;
    let fitting = letters.iter().take_while(|letter| {
        size += letter_bytes(letter);
        size <= max_bytes
    });
    fitting.count().max(1)
}

#[cfg(test)]
mod tests {
    use chronik_log::BatchBuilder;

    use super::*;

    fn letter(original: Option<RecordView>) -> NewRecord {
        letter_of(None, original)
    }

    fn letter_of(list_id: Option<i64>, original: Option<RecordView>) -> NewRecord {
        let range = Archiving { offsets: 5..9, cause: Cause::Rejected, delivery_count: 2 };
        Origin { group: "workers", topic: "jobs", partition: 3, list_id }.letter(7, &range, original)
    }

    #[test]
    fn a_copy_keeps_its_headers_except_those_of_an_earlier_dead_letter() {
        let header = |key: &str| RecordHeader { key: key.into(), value: Some("old".into()) };
        let headers = vec![header(OFFSET), header(LIST_ID), header("trace")];
        let copy = letter(Some(RecordView { headers, ..RecordView::default() }));
        let values: Vec<_> =
            copy.headers.iter().filter_map(|header| header.value.as_ref()?.as_text()).collect();
        assert_eq!(values, ["old", "jobs", "3", "7", "workers", "2", "Offset rejected by client."]);
        assert_eq!(copy.headers[0], header("trace"));
    }

    #[test]
    fn only_the_letter_of_a_broker_has_an_identity() {
        let original = RecordView { timestamp_ms: 99, value: Some("job".into()), ..RecordView::default() };
        let NewRecord { key, value, headers, .. } = letter_of(Some(42), Some(original.clone()));
        let stored = RecordView { key, value, headers, ..RecordView::default() };
        let parse = |author| Letter::parse(stored.clone(), author, "workers").unwrap();
        let (own, unknown, foreign) = (parse(Author::Broker), parse(Author::Unknown), parse(Author::Client));
        assert_eq!((&*own.topic, own.partition, own.offset, own.list_id), ("jobs", 3, 7, Some(42)));
        assert_eq!((unknown.list_id, foreign.list_id, foreign.timestamp_ms), (None, None, None));
        assert_eq!(own.copy.as_ref().unwrap().headers, []);
        let later = RecordView { timestamp_ms: 100, ..original.clone() };
        let other = RecordView { value: Some("other".into()), ..original.clone() };
        let matches = |letter: &Letter| [&original, &later, &other].map(|record| letter.matches(record));
        assert_eq!(
            [&own, &unknown, &foreign].map(matches),
            [[true, false, false], [true, true, false], [true; 3]]
        );
        assert_eq!(Letter::parse(stored, Author::Broker, "others"), None);
    }

    #[test]
    fn a_batch_of_several_letters_fits_the_limit() {
        let letters = vec![letter(None); 100];
        assert_eq!((batch_len(&letters, 1), batch_len(&letters, 1 << 20)), (1, 100));
        let mut batch = BatchBuilder::new();
        for letter in &letters[..batch_len(&letters, 5_000)] {
            batch.push_with_headers(
                0,
                None,
                None,
                letter.headers.iter().map(|it| (&*it.key, it.value.as_deref())),
            );
        }
        assert!((2_500..=5_000).contains(&batch.finish().unwrap().len()));
    }
}
