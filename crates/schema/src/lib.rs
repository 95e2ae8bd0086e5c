//! Decodes keys and values in Confluent's wire format to JSON. Only `chronikctl` uses this crate; nodes never decode records.
//!
//! [`Decoder`] reads the schema id (`wire`), fetches the schema with its references (`registry`), compiles it (`avro`,
//! `protobuf`), keeps the result (`cache`), and writes the payload as JSON (`json`, `scalars`). Protobuf schemas can
//! also come from local files. [`search`] compares the fields of decoded values.
//!
//! Must never: panic, overflow the stack or allocate without bound, whatever the record or the schema; put a credential into
//! an error; return text that a terminal would obey.

mod avro;
mod cache;
mod json;
mod label;
mod protobuf;
mod registry;
mod scalars;
mod schema;
pub mod search;
mod wire;
mod worker;

use std::fmt;
use std::sync::Arc;
use std::time::Instant;

use anyhow::{Result, anyhow};
use chronik_log::RecordHeader;
use chronik_util::screen::{shortened, visible};
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::cache::Cache;
use crate::json::Purpose;
use crate::protobuf::local::LocalSchemas;
pub use crate::protobuf::local::{MessageChoice, ProtoFiles};
pub use crate::protobuf::prefix::Prefix;
use crate::registry::Registry;
pub use crate::registry::{Credentials, RegistryConfig, check_url};
pub use crate::schema::Format;
use crate::schema::Schema;
pub use crate::wire::{Field, SchemaId};
use crate::worker::Worker;

/// How many characters of a reason are kept. Libraries quote whole schemas in their errors.
const MAX_REASON: usize = 400;
/// The same for an error about local files, which has paths before its remedy.
const MAX_FILE_ERROR: usize = 2000;

/// A decoded key or value.
#[derive(Debug, Clone, Serialize)]
pub struct Decoded {
    /// The format of the writer's schema.
    pub format: Format,
    /// The schema that it names, if it names one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_id: Option<SchemaId>,
    /// Whether it was decoded with a local file, and not with the registry's schema.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub local: bool,
    /// One line of JSON, in which control characters are escaped.
    pub data: Box<RawValue>,
}

/// A key or value that has a schema, but could not be decoded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Undecoded {
    /// The schema that it names, if it names one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_id: Option<SchemaId>,
    /// The reason: one line, in which control characters are escaped.
    pub error: String,
}

/// Decodes keys and values with the schemas of one registry and of local files.
pub struct Decoder {
    registry: Option<Registry>,
    local: Option<LocalSchemas>,
    cache: Mutex<Cache>,
    worker: Worker,
}

impl fmt::Debug for Decoder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Decoder").finish_non_exhaustive()
    }
}

impl Decoder {
    /// Checks the addresses, and reads the CA file and the local schemas. No request is sent until a record names a
    /// schema.
    pub fn new(registry: Option<RegistryConfig>, files: Option<ProtoFiles>) -> Result<Self> {
        let registry = registry.map(Registry::new).transpose().map_err(|error| anyhow!(reason(&error)))?;
        let worker = Worker::start().map_err(|error| anyhow!("cannot start a thread: {error}"))?;
        let local = files.map(|files| worker.wait_for(|| LocalSchemas::load(files))).transpose();
        let local = local.map_err(|error| anyhow!(one_line(&error, MAX_FILE_ERROR)))?;
        Ok(Self { registry, local, cache: Mutex::default(), worker })
    }

    /// Decodes the key or the value of a record with these headers. Returns `None` if no schema applies to it.
    pub async fn decode(
        &self,
        topic: &str,
        field: Field,
        bytes: &[u8],
        headers: &[RecordHeader],
    ) -> Option<Result<Decoded, Undecoded>> {
        self.decode_for(Purpose::Output, topic, field, bytes, headers).await
    }

    async fn decode_for(
        &self,
        purpose: Purpose,
        topic: &str,
        field: Field,
        bytes: &[u8],
        headers: &[RecordHeader],
    ) -> Option<Result<Decoded, Undecoded>> {
        let framed = wire::unframe(bytes, field.header(headers));
        let schema_id = framed.id;
        let chosen = self.local.as_ref().and_then(|local| local.chosen(topic, field));
        let (schema, local) = match (chosen, self.registry.as_ref().zip(schema_id)) {
            (Some(schema), _) => (Ok(schema.clone()), true),
            (None, Some((registry, id))) => (self.schema(registry, id, &field.subject(topic)).await, false),
            (None, None) => (Ok(self.local.as_ref()?.default_for(field)?.clone()), true),
        };
        let decoded = async {
            let schema = schema?;
            let format = schema.format();
            let data = self.worker.run(move || schema.decode(framed, purpose)).await?;
            anyhow::Ok(Decoded { format, schema_id, local, data })
        };
        Some(decoded.await.map_err(|error| Undecoded { schema_id, error: reason(&error) }))
    }

    async fn schema(&self, registry: &Registry, id: SchemaId, subject: &str) -> Result<Arc<Schema>> {
        let key = (id, subject.to_owned());
        if let Some(cached) = self.cache.lock().get(&key, Instant::now()) {
            return cached.map_err(anyhow::Error::msg);
        }
        let schema = match registry.fetch(id, subject).await {
            Ok((format, sources)) => {
                self.worker.run(move || Schema::compile(format, &sources)).await.map(Arc::new)
            }
            Err(error) => Err(error),
        };
        let schema = schema.map_err(|error| reason(&error));
        self.cache.lock().insert(key, schema.clone(), Instant::now());
        schema.map_err(anyhow::Error::msg)
    }
}

fn reason(error: &anyhow::Error) -> String {
    one_line(error, MAX_REASON)
}

/// Escapes the text of an error, and cuts it after `max` characters.
fn one_line(error: &anyhow::Error, max: usize) -> String {
    let text = error.to_string();
    let kept = shortened(&text, max);
    format!("{}{}", visible(kept), if kept.len() < text.len() { "..." } else { "" })
}
