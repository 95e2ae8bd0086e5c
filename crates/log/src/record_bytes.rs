//! The bytes of a key, a value or a header in JSON, without loss: a string for text, `{"base64": "..."}` otherwise.
//! A binary encoding has the bytes themselves.

use std::fmt;
use std::ops::Deref;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

/// Longer text is written as a string only if that is no longer than base64, which bounds the size of a record's JSON.
const LONG_TEXT: usize = 1 << 20;

/// Any bytes. `Debug` shows only their length, so that they cannot reach a log.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct RecordBytes(pub Vec<u8>);

/// Bytes: UTF-8 text as a string, or any bytes in base64.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
enum Encoded<'a> {
    Text(&'a str),
    Binary { base64: String },
}

impl RecordBytes {
    /// Returns the bytes as text, if they are UTF-8 without ASCII control characters other than tabs and line ends.
    pub fn as_text(&self) -> Option<&str> {
        let is_binary = |byte: &u8| byte.is_ascii_control() && !matches!(byte, b'\t' | b'\n' | b'\r');
        // Without an early exit, the loop is vectorized.
        let has_binary = || self.0.iter().fold(false, |found, byte| found | is_binary(byte));
        std::str::from_utf8(&self.0).ok().filter(|_| !has_binary())
    }
}

impl Deref for RecordBytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl From<&[u8]> for RecordBytes {
    fn from(bytes: &[u8]) -> Self {
        Self(bytes.to_vec())
    }
}

impl From<&str> for RecordBytes {
    fn from(text: &str) -> Self {
        text.as_bytes().into()
    }
}

impl fmt::Debug for RecordBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{} bytes]", self.0.len())
    }
}

impl Serialize for RecordBytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return serializer.serialize_bytes(&self.0);
        }
        let escapes = |text: &str| text.bytes().filter(|byte| b"\"\\\t\n\r".contains(byte)).count();
        match self.as_text().filter(|text| text.len() <= LONG_TEXT || escapes(text) <= text.len() / 3) {
            Some(text) => Encoded::Text(text),
            None => Encoded::Binary { base64: STANDARD.encode(&self.0) },
        }
        .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for RecordBytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(BytesVisitor)
    }
}

struct BytesVisitor;

impl<'de> Visitor<'de> for BytesVisitor {
    type Value = RecordBytes;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(r#"a string or {"base64": "..."}"#)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<RecordBytes, E> {
        Ok(text.into())
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<RecordBytes, E> {
        Ok(bytes.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<RecordBytes, A::Error> {
        let other =
            || A::Error::custom(r#"bytes are a string or {"base64": "..."}; write a JSON value as a string"#);
        if map.next_key::<String>()?.as_deref() != Some("base64") {
            return Err(other());
        }
        let encoded: String = map.next_value()?;
        if map.next_key::<String>()?.is_some() {
            return Err(other());
        }
        STANDARD.decode(encoded).map(RecordBytes).map_err(|_| A::Error::custom("the base64 is not valid"))
    }
}

impl PartialSchema for RecordBytes {
    fn schema() -> RefOr<Schema> {
        Encoded::schema()
    }
}

impl ToSchema for RecordBytes {}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn json(bytes: &[u8]) -> String {
        serde_json::to_string(&RecordBytes::from(bytes)).unwrap()
    }

    #[test]
    fn text_is_a_string_and_other_bytes_are_base64() {
        assert_eq!(json("é\n".as_bytes()), r#""é\n""#);
        assert_eq!(json(b""), r#""""#);
        assert_eq!(json(b"\0a"), r#"{"base64":"AGE="}"#);
        assert_eq!(json(b"\xff"), r#"{"base64":"/w=="}"#);
        assert!(json(&vec![b'"'; 3 * LONG_TEXT]).len() < 4 * LONG_TEXT + 20);
    }

    #[test]
    fn other_json_is_rejected() {
        for text in [r#"{"id": 1}"#, "{}", r#"{"base64": "!"}"#, r#"{"base64": "", "x": 1}"#, "7", "[1]"] {
            assert!(serde_json::from_str::<RecordBytes>(text).is_err(), "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_bytes_come_back(bytes in prop_oneof![any::<Vec<u8>>(), any::<String>().prop_map(String::into_bytes)]) {
            prop_assert_eq!(serde_json::from_str::<RecordBytes>(&json(&bytes)).unwrap().0, bytes);
        }
    }
}
