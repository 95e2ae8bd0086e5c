//! Small JSON files that end with a checksum, so that a flipped bit cannot turn into another valid number.

use std::borrow::Cow;

use anyhow::Context as _;
use crc32c::crc32c;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Encodes a value, which must be a JSON object with at least one field.
pub fn encode(value: &impl Serialize) -> Result<Vec<u8>, serde_json::Error> {
    serde_json::to_string_pretty(value).map(|text| with_checksum(&text).into_bytes())
}

/// Decodes a value. The error says what is wrong with the text.
pub fn decode<T: DeserializeOwned>(text: &[u8]) -> anyhow::Result<T> {
    let text = checked(text).context("its checksum is wrong")?;
    Ok(serde_json::from_slice(&text)?)
}

/// How a JSON object ends, and how its last field begins if that is the checksum of all the text before it.
const END: &str = "\n}";
const CHECKSUM: &str = ",\n  \"crc32c\": ";

/// Adds the checksum to a JSON object.
fn with_checksum(object: &str) -> String {
    let fields = object.strip_suffix(END).unwrap_or(object);
    format!("{fields}{CHECKSUM}{}{END}", crc32c(fields.as_bytes()))
}

/// Returns the object without its checksum; `None` if that is wrong. A text without one is returned as it is.
fn checked(text: &[u8]) -> Option<Cow<'_, [u8]>> {
    let Some(at) = text.windows(CHECKSUM.len()).rposition(|bytes| bytes == CHECKSUM.as_bytes()) else {
        return Some(text.into());
    };
    let (fields, checksum) = text.split_at(at);
    let expected = format!("{CHECKSUM}{}{END}", crc32c(fields));
    (checksum == expected.as_bytes()).then(|| [fields, END.as_bytes()].concat().into())
}
