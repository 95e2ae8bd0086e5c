//! Avro, read with the writer's schema: `parse` compiles the sources into the model of `types`, and `read` writes a payload
//! as JSON.
//!
//! Java's Avro is the specification. The crate `apache-avro` (0.23) does not fit. It rejects strings and map keys that are not
//! UTF-8, forward references, repeated definitions, and references from a namespace to a type without one. Java reads all of these.
//! Avoiding that would take a rewrite of each schema, with a resolver of names like the one in `parse`, and still fail for map keys.

mod parse;
mod read;
mod types;

use anyhow::{Result, bail};

use self::read::Reader;
use self::types::{Named, Type};
use crate::json::{Json, Outcome};
use crate::schema::Source;

/// A compiled schema with all named types of its references.
pub(crate) struct Avro {
    root: Type,
    /// [`Type::Named`] has an index into these.
    named: Vec<Named>,
    /// The estimated memory.
    pub bytes: usize,
}

impl Avro {
    pub fn compile(sources: &[Source]) -> Result<Self> {
        parse::compile(sources)
    }

    pub fn decode(&self, payload: &[u8], json: &mut Json) -> Outcome {
        // Confluent's serializers write top-level bytes without a length.
        if let Type::Bytes(meaning) = self.root {
            return read::binary(payload, meaning, json);
        }
        let mut reader = Reader { named: &self.named, rest: payload };
        reader.value(&self.root, json)?;
        // Java ignores the rest. It is the usual sign of a wrong schema.
        if !reader.rest.is_empty() {
            bail!("it is longer than its schema says");
        }
        Ok(())
    }
}
