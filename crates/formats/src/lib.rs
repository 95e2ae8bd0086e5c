//! Pure: parses, prints and compares the schemas of Avro, Protobuf and JSON Schema.

pub mod avro;
pub mod json;
pub mod protobuf;
mod source;
pub mod wire;

use anyhow::Result;
use serde::Serialize;

pub use self::source::{Source, check_name};

/// The language of a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, strum::Display)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    /// Apache Avro.
    Avro,
    /// Protocol Buffers.
    Protobuf,
    /// JSON Schema.
    #[strum(serialize = "JSON")]
    Json,
}

/// How much of a format's specification a schema must meet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Validation {
    /// All of it, as a new schema must.
    Strict,
    /// Enough to read its records. Stored and imported schemas may have invalid names or defaults.
    Lenient,
}

/// A reason why one schema cannot read the records of another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Incompatibility {
    /// The name that Confluent's registry gives this kind, such as `READER_FIELD_MISSING_DEFAULT_VALUE`.
    pub kind: &'static str,
    /// The field or type, such as `Order.customer.name`. Empty for the schema as a whole.
    pub path: String,
    /// The difference, as a sentence without a final full stop.
    pub cause: String,
    /// The change of the new schema that would remove it, likewise.
    pub remedy: String,
}

/// Which records must stay readable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// The new schema reads the records of the old one.
    Backward,
    /// The old schema reads the records of the new one.
    Forward,
}

/// A parsed schema with its references.
pub enum Schema {
    /// Avro.
    Avro(avro::Schema),
    /// Protobuf.
    Protobuf(protobuf::Schema),
    /// JSON Schema.
    Json(json::Schema),
}

impl Schema {
    /// Parses the last of the sources. Each source follows those that it refers to.
    pub fn parse(format: Format, sources: &[Source], validation: Validation) -> Result<Self> {
        match format {
            Format::Avro => avro::Schema::parse(sources, validation).map(Self::Avro),
            Format::Protobuf => protobuf::Schema::parse(sources, validation).map(Self::Protobuf),
            Format::Json => json::Schema::parse(sources, validation).map(Self::Json),
        }
    }

    /// The text that a registry stores. It is the same for schemas that differ only in their layout.
    pub fn canonical(&self) -> String {
        match self {
            Self::Avro(schema) => schema.canonical(),
            Self::Protobuf(schema) => schema.canonical(),
            Self::Json(schema) => schema.canonical(),
        }
    }

    /// Like [`Self::canonical`], and also the same for orders and spellings that have no meaning.
    pub fn normalized(&self) -> String {
        match self {
            Self::Avro(schema) => schema.normalized(),
            Self::Protobuf(schema) => schema.normalized(),
            Self::Json(schema) => schema.normalized(),
        }
    }

    /// Compares this new schema with an old one. Fails if the comparison would take too long.
    pub fn incompatibilities(&self, old: &Self, direction: Direction) -> Result<Vec<Incompatibility>> {
        match (self, old) {
            (Self::Avro(new), Self::Avro(old)) => new.incompatibilities(old, direction),
            (Self::Protobuf(new), Self::Protobuf(old)) => new.incompatibilities(old, direction),
            (Self::Json(new), Self::Json(old)) => new.incompatibilities(old, direction),
            _ => Ok(vec![Incompatibility {
                kind: "SCHEMA_TYPE_CHANGED",
                path: String::new(),
                cause: format!("the format changes from {} to {}", old.format(), self.format()),
                remedy: format!("keep {}, or use another subject", old.format()),
            }]),
        }
    }

    /// Its language.
    pub fn format(&self) -> Format {
        match self {
            Self::Avro(_) => Format::Avro,
            Self::Protobuf(_) => Format::Protobuf,
            Self::Json(_) => Format::Json,
        }
    }
}
