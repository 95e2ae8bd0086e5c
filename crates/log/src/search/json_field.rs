//! Applies a comparison to the bytes of a stored value, which may be anything.

use memchr::memmem::Finder;
use serde_json::value::RawValue;

use super::comparison::{Comparison, Dialect, without_prefix};
use super::document;
use crate::{FieldOperator, JsonField};

const JSON_WHITESPACE: [char; 4] = [' ', '\t', '\n', '\r'];

pub(super) struct FieldMatcher {
    comparison: Comparison,
    /// Bytes that matching JSON contains, unless it has escapes.
    required: Finder<'static>,
}

impl FieldMatcher {
    pub(super) fn new(field: &JsonField) -> Self {
        let comparison = Comparison::new(field);
        // A number has many spellings, such as 100 and 1.0E2, so the field's name is looked for instead.
        let required = if field.operator == FieldOperator::Equal && !comparison.operand.is_number() {
            &field.value
        } else {
            field.path.iter().rfind(|name| name.parse::<usize>().is_err()).map_or("", String::as_str)
        };
        Self { comparison, required: Finder::new(required).into_owned() }
    }

    /// Returns false if no JSON in `bytes` can match.
    pub(super) fn may_match(&self, bytes: &[u8]) -> bool {
        self.required.find(bytes).is_some() || memchr::memchr(b'\\', bytes).is_some()
    }

    /// Whether `value` is JSON with this field. Its other strings need not be UTF-8.
    pub(super) fn matches(&self, value: &[u8]) -> bool {
        self.may_match(value) && self.find(&String::from_utf8_lossy(without_prefix(value))) == Some(true)
    }

    /// Like [`Self::matches`], but returns `None` unless `value` is a valid JSON object or array whose field can be
    /// compared. A short binary value can look like a JSON number or string.
    pub(super) fn compare(&self, value: &[u8]) -> Option<bool> {
        self.find(str::from_utf8(without_prefix(value)).ok().filter(|json| from_bracket(json).is_some())?)
    }

    fn find(&self, json: &str) -> Option<bool> {
        // Following a path validates the text in the same pass.
        let json = if self.comparison.path.is_empty() {
            serde_json::from_str::<&RawValue>(json).ok()?.get()
        } else {
            from_bracket(json)?
        };
        document::meets(&self.comparison, json, Dialect::Json).ok()
    }
}

/// Returns the text from its opening bracket on, if it begins like an object or an array.
fn from_bracket(json: &str) -> Option<&str> {
    Some(json.trim_start_matches(JSON_WHITESPACE)).filter(|json| json.starts_with(['{', '[']))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matcher(path: &str, operator: FieldOperator, value: &str) -> FieldMatcher {
        let path = path.split_terminator('.').map(Into::into).collect();
        FieldMatcher::new(&JsonField { path, operator, value: value.into(), is_literal: false })
    }

    #[test]
    fn invalid_utf8_in_another_field_hides_no_match() {
        let matcher = matcher("id", FieldOperator::Equal, "42");
        let value = b"{\"id\": 42, \"name\": \"M\xfcller\"}";
        assert_eq!((matcher.matches(value), matcher.compare(value)), (true, None));
    }

    #[test]
    fn fields_are_compared_by_value() {
        let deep = format!("{}1{}", "[".repeat(5_000), "]".repeat(5_000));
        for (json, path, value, expected) in [
            (r#"{"a": {"b": "x"}}"#, "a.b", "x", true),
            (r#"{"a": {"b": "xy"}, "b": "x"}"#, "a.b", "x", false),
            (r#"{"\u0061": "\u00e9"}"#, "a", "é", true),
            (r#"{"a": 42}"#, "a", "42", true),
            (r#"{"a": "42"}"#, "a", "42", true),
            (r#"{"a": 42.0}"#, "a", "42", true),
            (r#"{"a": 1.0E7}"#, "a", "10000000", true),
            (r#"{"a": 1.5}"#, "a", "1.50", true),
            (r#"{"a": 9007199254740992, "b": 9007199254740993}"#, "a", "9007199254740993", false),
            (r#"{"a": null, "b": true}"#, "b", "true", true),
            (r#"{"a": [{"b": 1}, {"b": 2}]}"#, "a.b", "2", true),
            (r#"{"a": [{"b": 1}, {"b": 2}]}"#, "a.0.b", "2", false),
            (r#"{"a": ["x", "y"]}"#, "a.1", "y", true),
            ("\0\0\0\0\x07{\"a\": 1}", "a", "1", true),
            (r#"{"a": 1"#, "a", "1", false),
            (r#"{"a": 1} x"#, "a", "1", false),
            ("7", "", "7", true),
            (&deep, "a", "1", false),
        ] {
            assert_eq!(
                matcher(path, FieldOperator::Equal, value).matches(json.as_bytes()),
                expected,
                "{path}={value}"
            );
        }
    }

    #[test]
    fn a_field_of_another_type_is_neither_a_match_nor_a_mismatch() {
        let matcher = matcher("a", FieldOperator::Greater, "1");
        for (json, expected) in [
            (r#"{"a": 2}"#, Some(true)),
            (r#"{"a": ["x", 2]}"#, Some(true)),
            (r#"{"a": 1.0}"#, Some(false)),
            (r#"{"b": 2}"#, Some(false)),
            (r#"{"a": ["x", 0]}"#, None),
        ] {
            assert_eq!(matcher.compare(json.as_bytes()), expected, "{json}");
            assert_eq!(matcher.matches(json.as_bytes()), expected == Some(true), "{json}");
        }
    }

    #[test]
    fn only_a_valid_object_or_array_is_a_mismatch() {
        let matcher = matcher("a", FieldOperator::Equal, "x");
        for value in [&b" {}"[..], b"[1]", b"\0\0\0\0\x07{\"a\": 1}"] {
            assert_eq!(matcher.compare(value), Some(false), "{value:?}");
        }
        for value in
            [&b""[..], b"text", b"7", b"{b: 1}", b"{} {}", b"{\"b\": \"\xff\"}", b"\0\0\0\0\x07\x02x"]
        {
            assert_eq!(matcher.compare(value), None, "{value:?}");
        }
    }
}
