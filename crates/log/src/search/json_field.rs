//! Compares one field of a JSON value without building the document.

use std::fmt;

use crate::JsonField;
use memchr::memmem::Finder;
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Number;

/// A schema registry's serializer puts a zero and a schema id before the JSON.
const SCHEMA_PREFIX_LEN: usize = 5;

pub(super) struct FieldMatcher {
    path: Vec<String>,
    text: String,
    number: Option<Number>,
    /// Bytes that matching JSON contains, unless it has escapes.
    required: Finder<'static>,
}

impl FieldMatcher {
    pub(super) fn new(field: &JsonField) -> Self {
        let number: Option<Number> = field.value.parse().ok();
        // A number has many spellings, such as 100 and 1.0E2, so the field's name is looked for instead.
        let required = if number.is_some() {
            field.path.iter().rfind(|name| name.parse::<usize>().is_err()).map_or("", String::as_str)
        } else {
            &field.value
        };
        let required = Finder::new(required).into_owned();
        Self { path: field.path.clone(), text: field.value.clone(), number, required }
    }

    /// Returns false if no JSON in `bytes` can match.
    pub(super) fn may_match(&self, bytes: &[u8]) -> bool {
        self.required.find(bytes).is_some() || memchr::memchr(b'\\', bytes).is_some()
    }

    /// Whether `value` is JSON with this field.
    pub(super) fn matches(&self, value: &[u8]) -> bool {
        self.may_match(value) && without_prefix(value).and_then(|json| self.find(json)) == Some(true)
    }

    /// Like [`Self::matches`], but returns `None` unless `value` is a valid JSON object or array. A short binary
    /// value can look like a JSON number or string.
    pub(super) fn compare(&self, value: &[u8]) -> Option<bool> {
        self.find(without_prefix(value).filter(|json| str::from_utf8(json).is_ok())?)
    }

    /// Validates only those strings that it compares.
    fn find(&self, json: &[u8]) -> Option<bool> {
        if !self.path.is_empty() && !matches!(json.trim_ascii_start().first()?, b'{' | b'[') {
            return None;
        }
        let mut parser = serde_json::Deserializer::from_slice(json);
        let found = Descent { field: self, path: &self.path }.deserialize(&mut parser).ok()?;
        parser.end().ok().map(|()| found)
    }
}

fn without_prefix(value: &[u8]) -> Option<&[u8]> {
    if *value.first()? == 0 { value.get(SCHEMA_PREFIX_LEN..) } else { Some(value) }
}

/// Looks for the rest of the field's path in a JSON value.
#[derive(Clone, Copy)]
struct Descent<'a> {
    field: &'a FieldMatcher,
    path: &'a [String],
}

impl Descent<'_> {
    fn is_text(self, text: &str) -> bool {
        self.path.is_empty() && self.field.text == text
    }

    /// Integers are compared exactly, because ids exceed the precision of floating point.
    fn is_number(self, found: Option<Number>) -> bool {
        let equal = |(wanted, found): (&Number, Number)| {
            *wanted == found || ((wanted.is_f64() || found.is_f64()) && wanted.as_f64() == found.as_f64())
        };
        self.path.is_empty() && self.field.number.as_ref().zip(found).is_some_and(equal)
    }
}

impl<'de> DeserializeSeed<'de> for Descent<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<bool, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Descent<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E: Error>(self) -> Result<bool, E> {
        Ok(self.is_text("null"))
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<bool, E> {
        Ok(self.is_text(if value { "true" } else { "false" }))
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<bool, E> {
        Ok(self.is_text(value))
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<bool, E> {
        Ok(self.is_number(Some(value.into())))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<bool, E> {
        Ok(self.is_number(Some(value.into())))
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<bool, E> {
        Ok(self.is_number(Number::from_f64(value)))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<bool, A::Error> {
        let selected = self.path.first().and_then(|name| name.parse::<usize>().ok());
        let inner = if selected.is_some() { Self { path: &self.path[1..], ..self } } else { self };
        let (mut found, mut index) = (false, 0);
        while let Some(matches) = elements.next_element_seed(inner)? {
            found |= matches && selected.is_none_or(|selected| selected == index);
            index += 1;
        }
        Ok(found)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<bool, A::Error> {
        let mut found = false;
        while let Some(is_on_path) = members.next_key_seed(NameIs(self.path.first()))? {
            if is_on_path {
                found |= members.next_value_seed(Self { path: &self.path[1..], ..self })?;
            } else {
                members.next_value::<IgnoredAny>()?;
            }
        }
        Ok(found)
    }
}

/// Compares the name of an object's member without copying it.
struct NameIs<'a>(Option<&'a String>);

impl<'de> DeserializeSeed<'de> for NameIs<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<bool, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for NameIs<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<bool, E> {
        Ok(self.0.is_some_and(|wanted| wanted == name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_utf8_in_another_field_hides_no_match() {
        let matcher = FieldMatcher::new(&JsonField { path: vec!["id".into()], value: "42".into() });
        let value = b"{\"id\": 42, \"name\": \"M\xfcller\"}";
        assert_eq!((matcher.matches(value), matcher.compare(value)), (true, None));
    }

    #[test]
    fn fields_are_compared_by_value() {
        let deep = format!("{}1{}", "[".repeat(100_000), "]".repeat(100_000));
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
            (&deep, "a", "1", false),
        ] {
            let field = JsonField { path: path.split('.').map(Into::into).collect(), value: value.into() };
            assert_eq!(FieldMatcher::new(&field).matches(json.as_bytes()), expected, "{path}={value}");
        }
    }

    #[test]
    fn only_a_valid_object_or_array_is_a_mismatch() {
        let matcher = FieldMatcher::new(&JsonField { path: vec!["a".into()], value: "x".into() });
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
