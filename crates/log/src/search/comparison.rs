//! The comparison of one field, for the leaders and for `chronikctl`, which must agree.
//!
//! Must never: report "no match" for a value that could not be compared; round a number.

use serde_json::value::RawValue;

use super::document::{self, MAX_DEPTH};
use super::operand::Operand;
use crate::{FieldOperator, JsonField};

/// A schema registry's serializer puts a zero and a schema id before the JSON.
const SCHEMA_PREFIX_LEN: usize = 5;

/// The origin of JSON text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    /// A producer wrote it.
    Json,
    /// It was decoded from Avro, so it has times and [symbols](super::Symbol).
    Avro,
    /// It was decoded from Protobuf, so it can also have an `Any`.
    Protobuf,
}

/// Why it is unknown whether a value meets a comparison.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Incomparable {
    /// The field has another type than the comparison needs.
    #[error("{0}")]
    Mismatch(&'static str),
    /// The path leads through too many arrays and objects.
    #[error("the value is nested more than {} levels deep", MAX_DEPTH)]
    TooDeep,
    /// A name or a string cannot be read.
    #[error("the value has an invalid escape sequence")]
    Invalid,
    /// The path enters a Protobuf `Any` that was not decoded, for this reason.
    #[error("the field is in an Any that is not decoded: {0}")]
    UndecodedAny(String),
}

/// A [`JsonField`], prepared for many values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Comparison {
    pub(super) path: Vec<String>,
    /// Without one, any value at the path meets the comparison.
    pub(super) operator: Option<FieldOperator>,
    pub(super) operand: Operand,
}

impl Comparison {
    /// Prepares a condition.
    pub fn new(field: &JsonField) -> Self {
        let operand =
            if field.is_literal { Operand::literal(&field.value) } else { Operand::new(&field.value) };
        Self { path: field.path.clone(), operator: Some(field.operator), operand }
    }

    /// Returns the comparison that any value at this one's path meets.
    #[must_use]
    pub fn presence(&self) -> Self {
        Self { operator: None, ..self.clone() }
    }

    /// Whether any value at the path meets it.
    pub fn is_met(&self, json: &RawValue, dialect: Dialect) -> Result<bool, Incomparable> {
        document::meets(self, json.get(), dialect)
    }
}

/// Returns a record's value without the prefix of a schema registry, if it has one.
pub fn without_prefix(value: &[u8]) -> &[u8] {
    value.get(SCHEMA_PREFIX_LEN..).filter(|_| value.starts_with(&[0])).unwrap_or(value)
}
