//! Decodes the key and the value of a record with the schema registry or local schemas, if there are any.

use std::collections::BTreeSet;
use std::sync::Arc;

use chronik_admin_types::v1::RecordView;
use chronik_schema::{Decoded, Decoder, Decoding, Undecoded};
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

pub(super) struct RecordDecoder {
    decoder: Arc<Decoder>,
    topic: String,
    reported: BTreeSet<String>,
    has_decoded_value: bool,
    /// The partition and the offset of the first value without a schema.
    first_plain: Option<(i32, i64)>,
}

impl RecordDecoder {
    pub(super) fn new(decoder: Arc<Decoder>, topic: &str) -> Self {
        Self {
            decoder,
            topic: topic.to_owned(),
            reported: BTreeSet::new(),
            has_decoded_value: false,
            first_plain: None,
        }
    }

    pub(super) async fn decode(&self, record: &RecordView) -> Parts {
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        let (key, value) = self.decoder.decode_record(&self.topic, key, value, &record.headers).await;
        let part = |decoding: Decoding| Some(decoding?.map_or_else(Part::Undecoded, Part::Decoded));
        Parts { key: part(key), value: part(value) }
    }

    /// Returns a message for each reason that has not been reported yet, for formats that have no place for reasons.
    /// These also print plain values like decoded ones, so the first plain value is reported once there are both.
    pub(super) fn new_failures(&mut self, record: &RecordView, parts: &Parts) -> Vec<String> {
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
