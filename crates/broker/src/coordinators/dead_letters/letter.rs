//! Builds dead letters in Kafka's format (KIP-1191).

use chronik_admin_types::v1::{NewRecord, RecordBytes, RecordHeader, RecordView};
use chronik_log::share::{Archiving, Cause};

/// Upper bounds of the bytes that a batch, a record and a header need besides their contents.
const BATCH_OVERHEAD: usize = 61;
const RECORD_OVERHEAD: usize = 36;
const HEADER_OVERHEAD: usize = 10;

/// The share partition that has discarded records.
pub(super) struct Origin<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    pub partition: i32,
}

impl Origin<'_> {
    /// Returns the dead letter for an offset of `range`, with the contents of `original` if that is given.
    pub(super) fn letter(&self, offset: i64, range: &Archiving, original: Option<RecordView>) -> NewRecord {
        // Applications match these texts, so they are Kafka's.
        let message = match range.cause {
            Cause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
            _ => "Offset rejected by client.",
        };
        let context = [
            ("__dlq.errors.topic", self.topic),
            ("__dlq.errors.partition", &self.partition.to_string()),
            ("__dlq.errors.offset", &offset.to_string()),
            ("__dlq.errors.group", self.group),
            ("__dlq.errors.delivery.count", &range.delivery_count.to_string()),
            ("__dlq.errors.message", message),
        ]
        .map(|(key, value)| RecordHeader { key: key.into(), value: Some(value.into()) });
        let RecordView { key, value, mut headers, .. } = original.unwrap_or_default();
        headers.retain(|header| context.iter().all(|own| own.key != header.key));
        headers.extend(context);
        NewRecord { timestamp_ms: None, key, value, headers }
    }
}

/// An upper bound of the bytes of a letter in its batch.
pub(super) fn letter_bytes(letter: &NewRecord) -> usize {
    let len = |bytes: &Option<RecordBytes>| bytes.as_ref().map_or(0, |bytes| bytes.len());
    let headers = letter.headers.iter().map(|it| HEADER_OVERHEAD + it.key.len() + len(&it.value));
    RECORD_OVERHEAD + len(&letter.key) + len(&letter.value) + headers.sum::<usize>()
}

/// Returns how many of the first letters fit into a batch of `max_bytes`; at least one.
pub(super) fn batch_len(letters: &[NewRecord], max_bytes: usize) -> usize {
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
        let range = Archiving { offsets: 5..9, cause: Cause::Rejected, delivery_count: 2 };
        Origin { group: "workers", topic: "jobs", partition: 3 }.letter(7, &range, original)
    }

    #[test]
    fn a_copy_keeps_its_headers_except_those_of_an_earlier_dead_letter() {
        let header = |key: &str| RecordHeader { key: key.into(), value: Some("old".into()) };
        let headers = vec![header("__dlq.errors.offset"), header("trace")];
        let copy = letter(Some(RecordView { headers, ..RecordView::default() }));
        let values: Vec<_> =
            copy.headers.iter().filter_map(|header| header.value.as_ref()?.as_text()).collect();
        assert_eq!(values, ["old", "jobs", "3", "7", "workers", "2", "Offset rejected by client."]);
        assert_eq!(copy.headers[0], header("trace"));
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
