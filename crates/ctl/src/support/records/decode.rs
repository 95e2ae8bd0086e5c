//! Decodes the key and the value of a record with the schema registry or local schemas, if there are any.

use std::collections::BTreeSet;

use chronik_admin_types::v1::RecordView;
use chronik_schema::{Decoded, Decoder, Decoding, Page, RawRecord, Undecoded};
use serde::Serialize;

/// How many different reasons are reported on standard error.
const MAX_REPORTED: usize = 10;

/// The outcome for a key or value that has a schema.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Part {
    Decoded(Decoded),
    Undecoded(Undecoded),
}

/// The outcomes for the key and the value of a record.
#[derive(Default)]
pub(super) struct Parts {
    pub key: Option<Part>,
    pub value: Option<Part>,
}

impl Parts {
    pub(super) async fn decode(page: &mut Page<'_>, index: usize) -> Self {
        let (key, value) = page.decode(index).await;
        let part = |decoding: Decoding| Some(decoding?.map_or_else(Part::Undecoded, Part::Decoded));
        Self { key: part(key), value: part(value) }
    }
}

/// Prepares records for decoding and searching.
pub(super) fn page<'a>(decoder: Option<&'a Decoder>, topic: &'a str, records: &'a [RecordView]) -> Page<'a> {
    let raw = |record: &'a RecordView| RawRecord {
        key: record.key.as_deref(),
        value: record.value.as_deref(),
        headers: &record.headers,
    };
    Page::new(decoder, topic, records.iter().map(raw))
}

/// The failures of decoding that the user has been informed of.
#[derive(Default)]
pub(super) struct Failures {
    reported: BTreeSet<String>,
    has_decoded_value: bool,
    /// The partition and the offset of the first value without a schema.
    first_plain: Option<(i32, i64)>,
}

impl Failures {
    /// Returns a message for each reason that has not been reported yet, for formats that have no place for reasons.
    /// These also print plain values like decoded ones, so the first plain value is reported once there are both.
    pub(super) fn new_messages(&mut self, record: &RecordView, parts: &Parts) -> Vec<String> {
        let mut messages = Vec::new();
        for (name, part) in [("key", &parts.key), ("value", &parts.value)] {
            let (state, reason) = match part {
                Some(Part::Undecoded(Undecoded { error, .. })) => ("is not decoded", error),
                Some(Part::Decoded(Decoded { warning: Some(warning), .. })) => {
                    ("may be decoded wrongly", warning)
                }
                _ => continue,
            };
            if self.reported.len() < MAX_REPORTED && self.reported.insert(reason.clone()) {
                messages
                    .push(format!("The {name} at {}:{} {state}: {reason}.", record.partition, record.offset));
            }
        }
        let was_mixed = self.has_decoded_value && self.first_plain.is_some();
        self.has_decoded_value |= matches!(parts.value, Some(Part::Decoded(_)));
        if record.value.is_some() && parts.value.is_none() {
            self.first_plain.get_or_insert((record.partition, record.offset));
        }
        if let Some((partition, offset)) = self.first_plain.filter(|_| self.has_decoded_value && !was_mixed) {
            messages.push(format!(
                "The value at {partition}:{offset} has no schema, and is printed as it is; topic search --undecodable finds all such values."
            ));
        }
        messages
    }
}
