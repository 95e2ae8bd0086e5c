//! The encodings of the bodies that carry records.
//!
//! MessagePack has the fields of the JSON, but keys, values and headers are plain bytes. Escaping them for JSON and
//! reading them back takes more CPU time than the rest of a read or a write.

use rmp_serde::decode::Error as DecodeError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// How deeply the arrays and maps of MessagePack may nest.
const MAX_DEPTH: usize = 16;

/// The encoding of a page of records, or of a request that writes records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Encoding {
    /// JSON, like all other bodies.
    #[default]
    Json,
    /// MessagePack. A node of 2.6 lacks it.
    MessagePack,
}

/// Why a body cannot be encoded or decoded. The text may quote the body.
#[derive(Debug, thiserror::Error)]
pub enum EncodingError {
    /// An error of JSON.
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    /// An error of writing MessagePack.
    #[error(transparent)]
    Encode(#[from] rmp_serde::encode::Error),
    /// An error of reading MessagePack.
    #[error("{}", in_words(.0))]
    Decode(#[from] DecodeError),
    /// The body has more than one value.
    #[error("further bytes follow the first value")]
    TrailingBytes,
}

fn in_words(error: &DecodeError) -> String {
    match error {
        DecodeError::InvalidMarkerRead(_) | DecodeError::InvalidDataRead(_) => "it ends too early".into(),
        DecodeError::TypeMismatch(_) => "a value has the wrong type".into(),
        other => other.to_string(),
    }
}

impl Encoding {
    /// The value of `Content-Type`.
    pub const fn media_type(self) -> &'static str {
        match self {
            Self::Json => "application/json",
            Self::MessagePack => "application/vnd.msgpack",
        }
    }

    /// Returns MessagePack if a `Content-Type` or an `Accept` header names it first, and otherwise JSON.
    pub fn of_header(value: Option<&[u8]>) -> Self {
        let first = value.and_then(|value| value.split(|byte| b",;".contains(byte)).next());
        let names = [Self::MessagePack.media_type(), "application/msgpack", "application/x-msgpack"];
        let is_named =
            |name: &[u8]| names.iter().any(|it| name.trim_ascii().eq_ignore_ascii_case(it.as_bytes()));
        if first.is_some_and(is_named) { Self::MessagePack } else { Self::Json }
    }

    /// Appends a value to `body`.
    pub fn encode(self, value: &impl Serialize, body: &mut Vec<u8>) -> Result<(), EncodingError> {
        match self {
            Self::Json => Ok(serde_json::to_writer(body, value)?),
            Self::MessagePack => Ok(rmp_serde::encode::write_named(body, value)?),
        }
    }

    /// Reads a body, which must have exactly one value.
    pub fn decode<T: DeserializeOwned>(self, body: &[u8]) -> Result<T, EncodingError> {
        if self == Self::Json {
            return Ok(serde_json::from_slice(body)?);
        }
        let mut reader = rmp_serde::Deserializer::from_read_ref(body);
        reader.set_max_depth(MAX_DEPTH);
        let value = T::deserialize(&mut reader)?;
        // The reader does not report its position. It fails to read the marker of a next value only at the end.
        match <()>::deserialize(&mut reader) {
            Err(DecodeError::InvalidMarkerRead(_)) => Ok(value),
            _ => Err(EncodingError::TrailingBytes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::v1::{NewRecord, RecordBytes, RecordHeader, WriteRecordsRequest};

    fn request(value: &[u8]) -> WriteRecordsRequest {
        let headers = vec![RecordHeader { key: "h".into(), value: None }];
        let record = NewRecord { value: Some(RecordBytes::from(value)), headers, ..NewRecord::default() };
        WriteRecordsRequest { records: vec![record], ..WriteRecordsRequest::default() }
    }

    fn encoded(encoding: Encoding, value: &impl Serialize) -> Vec<u8> {
        let mut body = Vec::new();
        encoding.encode(value, &mut body).unwrap();
        body
    }

    #[test]
    fn any_bytes_survive_both_encodings_and_message_pack_escapes_none() {
        for value in [&b""[..], br#"{"a":"\n"}"#, b"\0\xff"] {
            for encoding in [Encoding::Json, Encoding::MessagePack] {
                let body = encoded(encoding, &request(value));
                assert_eq!(encoding.decode::<WriteRecordsRequest>(&body).unwrap(), request(value));
            }
            let size = |value| encoded(Encoding::MessagePack, &request(value)).len();
            assert_eq!(size(value), size(b"") + value.len());
        }
    }

    #[test]
    fn a_body_that_is_cut_short_or_continues_is_rejected() {
        let body = encoded(Encoding::MessagePack, &request(b"value"));
        let decode = |body: &[u8]| Encoding::MessagePack.decode::<WriteRecordsRequest>(body);
        assert!((0..body.len()).all(|length| decode(&body[..length]).is_err()));
        for byte in 0..=u8::MAX {
            assert!(
                matches!(decode(&[&body[..], &[byte]].concat()), Err(EncodingError::TrailingBytes)),
                "{byte}"
            );
        }
    }

    #[test]
    fn only_a_header_that_names_message_pack_first_selects_it() {
        for (header, expected) in [
            ("application/vnd.msgpack", Encoding::MessagePack),
            (" Application/VND.msgpack ; v=1, application/json", Encoding::MessagePack),
            ("application/json, application/vnd.msgpack;q=0.5", Encoding::Json),
            ("application/x-msgpack", Encoding::MessagePack),
            ("*/*", Encoding::Json),
        ] {
            assert_eq!(Encoding::of_header(Some(header.as_bytes())), expected, "{header}");
        }
        assert_eq!(Encoding::of_header(None), Encoding::Json);
    }
}
