//! Searches the fields of JSON, Avro and Protobuf values.
//!
//! `syntax` reads a [`Condition`], `document` follows its path, and `operand` compares numbers, times and strings.
//! A [`Query`] has all conditions of a search, and can also select the records that do not decode.
//!
//! Must never: report "no match" for a value that could not be decoded or compared; round a number.

mod document;
mod operand;
mod query;
mod syntax;

use std::fmt;

use anyhow::anyhow;
use chronik_log::{JsonField, RecordHeader};
use serde_json::value::RawValue;

use self::operand::Operand;
pub use self::query::Query;
pub use self::syntax::foreign_syntax;
use crate::json::Purpose;
use crate::{Decoder, Field, Format, wire};

/// A condition on a field, such as `items[0].price>=9.50`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    /// The condition as it was written.
    text: String,
    /// In an array, a number selects one element; otherwise any element may match.
    path: Vec<String>,
    operator: Operator,
    operand: Operand,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Operator {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    /// Any value meets it. It has no syntax.
    Present,
}

impl Condition {
    /// Returns the condition that a record has any value at this one's path. It is displayed like this one.
    #[must_use]
    pub fn presence(&self) -> Self {
        Self { operator: Operator::Present, ..self.clone() }
    }

    /// Returns the condition in the form that nodes understand, which they do only for `=`.
    pub fn for_nodes(&self) -> Option<JsonField> {
        let field = || JsonField { path: self.path.clone(), value: self.operand.text.clone() };
        (self.operator == Operator::Equal).then(field)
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
    decoder: Option<&Decoder>,
    topic: &str,
    value: Option<&[u8]>,
    headers: &[RecordHeader],
) -> Result<bool, NotCompared> {
    let Some(value) = value else { return Ok(false) };
    let json = json_in(value);
    // JSON needs no schema. A short binary value can look like a JSON number, but hardly like an object or array.
    if let Some(json) = json.filter(|json| json.get().starts_with(['{', '['])) {
        return meets_all(conditions, json, Format::Json);
    }
    if let Some(decoder) = decoder
        && let Some(decoded) = decoder.decode_for(Purpose::Search, topic, Field::Value, value, headers).await
    {
        let decoded = decoded.map_err(|undecoded| NotCompared::Failed(undecoded.error))?;
        return match (meets_all(conditions, &decoded.data, decoded.format)?, decoded.warning) {
            // With the writer's schema, the value might match.
            (false, Some(warning)) => Err(NotCompared::Failed(warning)),
            (is_match, _) => Ok(is_match),
        };
    }
    if !decoder.is_some_and(Decoder::has_registry) {
        require_no_schema(value, headers)?;
    }
    meets_all(conditions, json.ok_or(NotCompared::NotJson)?, Format::Json)
}

/// Fails if a value, which no decoder has read, names a schema.
fn require_no_schema(value: &[u8], headers: &[RecordHeader]) -> Result<(), NotCompared> {
    let mut places = [Field::Value.header(headers), Some(value)].into_iter().flatten();
    if places.any(|place| wire::split_id(place).is_some()) {
        let reason = "the value names a schema; pass --schema-registry or --proto, without --no-decode";
        return Err(NotCompared::Failed(reason.into()));
    }
    Ok(())
}

/// Returns the JSON of a value, with or without the prefix of a schema registry.
fn json_in(value: &[u8]) -> Option<&RawValue> {
    let json = match value {
        [0, _, _, _, _, rest @ ..] => rest,
        _ => value,
    };
    serde_json::from_slice(json).ok()
}

/// One condition that is not met decides, even if another cannot be evaluated.
fn meets_all(conditions: &[Condition], json: &RawValue, format: Format) -> Result<bool, NotCompared> {
    let mut outcome = Ok(true);
    for condition in conditions {
        match document::meets(condition, json, format) {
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
