//! Avro, read by `apache-avro` with the writer's schema.

mod names;
mod render;
mod simplify;

use anyhow::{Context, Result, anyhow, bail};
use apache_avro::Schema;
use apache_avro::error::Details;
use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::schema::ResolvedSchema;
use ouroboros::self_referencing;
use serde_json::{Value, json};

use self::render::Renderer;
use self::simplify::Simplifier;
use crate::json::{Json, MAX_DEPTH, Outcome};
use crate::schema::Source;

/// How much memory the library may use for one payload, in bytes.
const MAX_ALLOCATION: usize = 64 << 20;
/// The library's recursion limit. A record, a union and a reference to a named type each count as a level.
const MAX_RECURSION: usize = 3 * MAX_DEPTH;

pub(crate) struct Avro {
    compiled: Compiled,
    /// Whether the top-level type is `bytes`, which Confluent's serializers write without a length.
    omits_length: bool,
    pub bytes: usize,
}

#[self_referencing]
struct Compiled {
    /// A record with one field for each source. `Schema::parse_list` would do the same, but panics on some input.
    sources: Schema,
    #[borrows(sources)]
    #[covariant]
    reader: Reader<'this>,
}

struct Reader<'s> {
    root: &'s Schema,
    resolved: ResolvedSchema<'s>,
    datum: GenericDatumReader<'s>,
}

impl Avro {
    pub fn compile(sources: &[Source]) -> Result<Self> {
        // These settings are process-wide, and fixed by their first use.
        names::accept_all();
        apache_avro::util::max_allocation_bytes(MAX_ALLOCATION);
        apache_avro::util::max_decode_recursion_depth(MAX_RECURSION);

        let (mut simplifier, mut fields) = (Simplifier::default(), Vec::new());
        for (index, source) in sources.iter().enumerate() {
            let mut schema: Value = serde_json::from_str(&source.text)?;
            simplifier.simplify(&mut schema, 1)?;
            fields.push(json!({"name": format!("source{index}"), "type": schema}));
        }
        let omits_length = fields.last().is_some_and(is_bytes);
        let sources = Schema::parse(json!({"type": "record", "name": "__sources", "fields": fields}));
        let compiled = Compiled::try_new(sources.map_err(describe)?, |sources| Reader::new(sources))?;
        Ok(Self { compiled, omits_length, bytes: simplifier.bytes() })
    }

    pub fn decode(&self, payload: &[u8], json: &mut Json) -> Outcome {
        if !self.omits_length {
            return self.decode_datum(payload, json);
        }
        let mut datum = Vec::new();
        // Avro's zigzag encoding doubles a number that is not negative.
        prost::encoding::encode_varint(2 * payload.len() as u64, &mut datum);
        datum.extend(payload);
        self.decode_datum(&datum, json)
    }

    fn decode_datum(&self, mut payload: &[u8], json: &mut Json) -> Outcome {
        let Reader { root, resolved, datum } = self.compiled.borrow_reader();
        let value = datum.read_value(&mut payload).map_err(describe)?;
        if !payload.is_empty() {
            bail!("it is longer than its schema says");
        }
        Renderer { names: resolved.get_names() }.value(value, root, None, json)
    }
}

impl<'s> Reader<'s> {
    fn new(sources: &'s Schema) -> Result<Self> {
        let root = match sources {
            Schema::Record(record) => record.fields.last().map(|field| &field.schema),
            _ => None,
        };
        let root = root.context("it is empty")?;
        let resolve = || ResolvedSchema::new(sources).map_err(describe);
        let datum = GenericDatumReader::builder(root).resolved_writer_schemata(resolve()?).build();
        Ok(Self { root, resolved: resolve()?, datum: datum.map_err(describe)? })
    }
}

/// Whether a type or a field is `bytes`, with or without a logical type.
fn is_bytes(schema: &Value) -> bool {
    schema == "bytes" || schema.get("type").is_some_and(is_bytes)
}

/// The library's own text for its limits recommends calling its functions.
fn describe(error: apache_avro::Error) -> anyhow::Error {
    match error.details() {
        Details::MemoryAllocation { .. } => anyhow!("it needs more than {} MiB", MAX_ALLOCATION >> 20),
        Details::DecodeRecursionLimit { .. } => anyhow!("it is nested more than {MAX_DEPTH} levels deep"),
        Details::ReadBoolean(_)
        | Details::ReadBytes(_)
        | Details::ReadString(_)
        | Details::ReadDouble(_)
        | Details::ReadFloat(_)
        | Details::ReadDuration(_)
        | Details::ReadFixed(..)
        | Details::ReadVariableIntegerBytes(_) => anyhow!("it is shorter than its schema says"),
        _ => error.into(),
    }
}
