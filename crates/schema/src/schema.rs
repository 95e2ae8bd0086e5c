//! A compiled schema of any format.

use anyhow::{Result, anyhow, bail};
use serde::Serialize;
use serde_json::value::RawValue;

use crate::avro::Avro;
use crate::json::{Json, Purpose};
use crate::protobuf::Protobuf;
use crate::wire::Framed;

/// The largest payload that is decoded, in bytes.
const MAX_PAYLOAD: usize = 4 << 20;
/// The longest name of a type, field or namespace, in bytes. The libraries copy a namespace for each name in it.
const MAX_NAME: usize = 256;

/// The language of a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, strum::Display)]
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

/// The text of a schema, and the name by which others refer to it.
pub(crate) struct Source {
    pub name: String,
    pub text: String,
}

pub(crate) enum Schema {
    Avro(Box<Avro>),
    Protobuf(Protobuf),
    /// The payload is JSON already. It is not validated against its schema.
    Json,
}

impl Schema {
    /// Compiles the last of the sources. Each source follows those that it refers to.
    pub fn compile(format: Format, sources: &[Source]) -> Result<Self> {
        let compiled = match format {
            Format::Avro => Avro::compile(sources).map(Box::new).map(Self::Avro),
            Format::Protobuf => Protobuf::compile(sources).map(Self::Protobuf),
            Format::Json => Ok(Self::Json),
        };
        compiled.map_err(|error| anyhow!("the {format} schema cannot be used: {error}"))
    }

    pub fn format(&self) -> Format {
        match self {
            Self::Avro(_) => Format::Avro,
            Self::Protobuf(_) => Format::Protobuf,
            Self::Json => Format::Json,
        }
    }

    /// Estimates the memory that the schema occupies.
    pub fn bytes(&self) -> usize {
        match self {
            Self::Avro(avro) => avro.bytes,
            Self::Protobuf(protobuf) => protobuf.bytes,
            Self::Json => 0,
        }
    }

    pub fn decode(&self, framed: Framed, purpose: Purpose) -> Result<Box<RawValue>> {
        if framed.payload.len() > MAX_PAYLOAD {
            bail!("the payload is larger than {} MiB", MAX_PAYLOAD >> 20);
        }
        let mut json = Json::new(purpose);
        let written = match self {
            Self::Avro(avro) => avro.decode(&framed.payload, &mut json),
            Self::Protobuf(protobuf) => protobuf.decode(framed, &mut json),
            Self::Json => json.document(&framed.payload),
        };
        written
            .and_then(|()| json.finish())
            .map_err(|error| anyhow!("the payload cannot be read as {}: {error}", self.format()))
    }
}

pub(crate) fn check_name(name: &str) -> Result<()> {
    if name.len() > MAX_NAME {
        bail!("a name is longer than {MAX_NAME} bytes");
    }
    Ok(())
}
