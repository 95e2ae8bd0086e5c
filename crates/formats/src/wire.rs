//! Confluent's wire format: a version byte and a schema id, either before the payload or in a header.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A part of a record that can have a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Field {
    /// The key.
    Key,
    /// The value.
    Value,
}

impl Field {
    /// The name of the header that may hold its schema id.
    pub fn header_name(self) -> &'static str {
        match self {
            Self::Key => "__key_schema_id",
            Self::Value => "__value_schema_id",
        }
    }

    /// Its subject under the serializers' default naming strategy.
    pub fn subject(self, topic: &str) -> String {
        [topic, self.suffix()].concat()
    }

    /// The inverse of [`Self::subject`].
    pub fn topic_of(self, subject: &str) -> Option<&str> {
        subject.strip_suffix(self.suffix())
    }

    /// The other part of the record.
    #[must_use]
    pub fn other(self) -> Self {
        match self {
            Self::Key => Self::Value,
            Self::Value => Self::Key,
        }
    }

    fn suffix(self) -> &'static str {
        match self {
            Self::Key => "-key",
            Self::Value => "-value",
        }
    }
}

/// Identifies a schema in a registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(untagged)]
pub enum SchemaId {
    /// Version 0 of the wire format.
    Number(i32),
    /// Version 1 of the wire format.
    Guid(Uuid),
}

impl SchemaId {
    /// The inverse of [`split_id`].
    pub fn prefix(self) -> Vec<u8> {
        match self {
            Self::Number(number) => [&[0][..], &number.to_be_bytes()].concat(),
            Self::Guid(guid) => [&[1][..], guid.as_bytes()].concat(),
        }
    }
}

impl FromStr for SchemaId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let number = text.parse().ok().filter(|number| *number > 0).map(Self::Number);
        number.or_else(|| text.parse().ok().map(Self::Guid)).ok_or("use a number above 0, or a GUID")
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Guid(guid) => guid.fmt(f),
        }
    }
}

/// Returns the id at the start of a key, a value or a header, and the bytes after it.
pub fn split_id(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
    match bytes.split_first()? {
        (0, rest) => {
            let (id, rest) = rest.split_first_chunk()?;
            // Ids start at 1. Small 64-bit integers, which are common as keys, start with five zeros.
            Some(i32::from_be_bytes(*id)).filter(|id| *id > 0).map(|id| (SchemaId::Number(id), rest))
        }
        (1, rest) => rest.split_first_chunk().map(|(id, rest)| (SchemaId::Guid(Uuid::from_bytes(*id)), rest)),
        _ => None,
    }
}
