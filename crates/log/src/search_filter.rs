//! The conditions of a search for records.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::RecordBytes;

/// The conditions of a search. A record must meet all of them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SearchFilter {
    /// The key is exactly this.
    pub key: Option<RecordBytes>,
    /// The key, the value or the value of a header contains each of these.
    pub text: Vec<RecordBytes>,
    /// The record has each of these headers; one without a value matches any value.
    pub headers: Vec<RecordHeader>,
    /// The value is JSON and has each of these fields.
    pub fields: Vec<JsonField>,
}

/// A header of a record.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordHeader {
    /// Its key.
    pub key: RecordBytes,
    /// Its value, which may be null.
    pub value: Option<RecordBytes>,
}

/// A field of a JSON value.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct JsonField {
    /// The names that lead to it. In an array, a number selects one element; otherwise any element may match.
    pub path: Vec<String>,
    /// Its value: a string without its quotes, a number, `true`, `false` or `null`.
    pub value: String,
    /// How the field is compared with `value`. Any other operator than `equal` needs feature level 20.
    #[serde(default, skip_serializing_if = "is_equal")]
    pub operator: FieldOperator,
    /// Whether `value` is a string even if it looks like a number or a time. Needs feature level 20.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_literal: bool,
}

/// How a field is compared with a value. Numbers are ordered exactly, ISO 8601 times as instants, and other strings by
/// code point.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum FieldOperator {
    /// `=`
    #[default]
    Equal,
    /// `!=`
    NotEqual,
    /// `<`
    Less,
    /// `<=`
    LessOrEqual,
    /// `>`
    Greater,
    /// `>=`
    GreaterOrEqual,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_equal(operator: &FieldOperator) -> bool {
    *operator == FieldOperator::Equal
}
