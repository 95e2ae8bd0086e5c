//! Searches the fields of JSON, Avro and Protobuf values.
//!
//! `syntax` reads a [`Condition`]. Its [`Comparison`] is the one that the leaders apply to JSON.
//! A [`Query`] has all conditions of a search, and can also select the records that do not decode.
//!
//! Must never: report "no match" for a value that could not be decoded or compared; round a number.

mod query;
mod syntax;

use std::fmt;

use anyhow::anyhow;
use chronik_log::search::{Comparison, Dialect, without_prefix};
use chronik_log::{JsonField, RecordHeader};
use serde_json::value::RawValue;

pub use self::query::Query;
pub use self::syntax::foreign_syntax;
use crate::{Decoder, Field, Format, Page, RawRecord, wire};

/// A condition on a field, such as `items[0].price>=9.50`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    /// The condition as it was written.
    text: String,
    field: JsonField,
    comparison: Comparison,
}

impl Condition {
    /// Returns the condition that a record has any value at this one's path. It is displayed like this one, and is not
    /// for nodes.
    #[must_use]
    pub fn presence(&self) -> Self {
        Self { comparison: self.comparison.presence(), ..self.clone() }
    }

    /// Returns the condition in the form that nodes understand.
    pub fn for_nodes(&self) -> &JsonField {
        &self.field
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Why it is unknown whether a value matches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NotCompared {
    /// The value is not JSON, and has no schema.
    NotJson,
    /// It cannot be decoded, or a field cannot be compared. The reason is one line without control characters.
    Failed(String),
}

impl fmt::Display for NotCompared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotJson => "the value is not JSON, and has no schema; for Protobuf, pass --proto",
            Self::Failed(reason) => reason,
        })
    }
}

/// Whether a record's value meets all conditions. A tombstone meets none.
pub async fn matches(
    conditions: &[Condition],
    page: &mut Page<'_>,
    index: usize,
) -> Result<bool, NotCompared> {
    let RawRecord { value, headers, .. } = page.record(index);
    let Some(value) = value else { return Ok(false) };
    let json = json_in(value);
    // JSON needs no schema. A short binary value can look like a JSON number, but hardly like an object or array.
    if let Some(json) = json.filter(|json| json.get().starts_with(['{', '['])) {
        return meets_all(conditions, json, Format::Json);
    }
    if let Some(decoded) = page.decode_for_search(index).await {
        let decoded = decoded.map_err(|undecoded| NotCompared::Failed(undecoded.error))?;
        let json = decoded.data.parse().map_err(|error| NotCompared::Failed(error.to_string()))?;
        return match (meets_all(conditions, json, decoded.format)?, decoded.warning) {
            // With the writer's schema, the value might match.
            (false, Some(warning)) => Err(NotCompared::Failed(warning)),
            (is_match, _) => Ok(is_match),
        };
    }
    if !page.decoder.is_some_and(Decoder::has_registry) {
        require_no_schema(value, headers)?;
    }
    meets_all(conditions, json.ok_or(NotCompared::NotJson)?, Format::Json)
}

/// Fails if a value, which no decoder has read, names a schema.
fn require_no_schema(value: &[u8], headers: &[RecordHeader]) -> Result<(), NotCompared> {
    let mut places = [wire::header(Field::Value, headers), Some(value)].into_iter().flatten();
    if places.any(|place| wire::split_id(place).is_some()) {
        let reason = "the value names a schema; pass --schema-registry or --proto, without --no-decode";
        return Err(NotCompared::Failed(reason.into()));
    }
    Ok(())
}

/// Returns the JSON of a value, with or without the prefix of a schema registry.
fn json_in(value: &[u8]) -> Option<&RawValue> {
    serde_json::from_slice(without_prefix(value)).ok()
}

/// One condition that is not met decides, even if another cannot be evaluated.
fn meets_all(conditions: &[Condition], json: &RawValue, format: Format) -> Result<bool, NotCompared> {
    let dialect = match format {
        Format::Json => Dialect::Json,
        Format::Avro => Dialect::Avro,
        Format::Protobuf => Dialect::Protobuf,
    };
    let mut outcome = Ok(true);
    for condition in conditions {
        match condition.comparison.is_met(json, dialect) {
            Ok(true) => {}
            Ok(false) => return Ok(false),
            Err(why) => {
                outcome =
                    outcome.and(Err(NotCompared::Failed(crate::reason(&anyhow!("{condition}: {why}")))));
            }
        }
    }
    outcome
}
