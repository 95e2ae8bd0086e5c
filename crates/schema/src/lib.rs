//! Decodes keys and values in Confluent's wire format to JSON. Only `chronikctl` uses this crate; nodes never decode records.
//!
//! [`Decoder`] reads the schema id (`wire`), fetches the schema with its references (`registry`), compiles it (`avro`,
//! `protobuf`), keeps the result (`cache`), and writes the payload as JSON (`json`, `scalars`).
//!
//! Must never: panic, overflow the stack or allocate without bound, whatever the record or the schema; put a credential into
//! an error; return text that a terminal would obey.

mod avro;
mod cache;
mod json;
mod protobuf;
mod registry;
mod scalars;
mod schema;
mod wire;
mod worker;

use std::fmt;
use std::sync::Arc;
use std::time::Instant;

use chronik_util::screen::visible;
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::cache::Cache;
use crate::registry::Registry;
pub use crate::registry::{Credentials, RegistryConfig, check_url};
pub use crate::schema::Format;
use crate::schema::Schema;
pub use crate::wire::{Field, SchemaId};
use crate::worker::Worker;

/// How many characters of a reason are kept. Libraries quote whole schemas in their errors.
const MAX_REASON: usize = 400;

/// A decoded key or value.
#[derive(Debug, Clone, Serialize)]
pub struct Decoded {
    /// The format of the writer's schema.
    pub format: Format,
    /// The writer's schema.
    pub schema_id: SchemaId,
    /// One line of JSON, in which control characters are escaped.
    pub data: Box<RawValue>,
}

/// A key or value that names a schema, but could not be decoded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Undecoded {
    /// The schema that it names.
    pub schema_id: SchemaId,
    /// The reason: one line, in which control characters are escaped.
    pub error: String,
}

/// Decodes keys and values with the schemas of one registry.
pub struct Decoder {
    registry: Registry,
    cache: Mutex<Cache>,
    worker: Worker,
}

impl fmt::Debug for Decoder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Decoder").finish_non_exhaustive()
    }
}

impl Decoder {
    /// Checks the addresses and reads the CA file. No request is sent until a record names a schema.
    pub fn new(config: RegistryConfig) -> Result<Self, String> {
        let registry = Registry::new(config).map_err(|error| reason(&error))?;
        let worker = Worker::start().map_err(|error| format!("cannot start a thread: {error}"))?;
        Ok(Self { registry, cache: Mutex::default(), worker })
    }

    /// Decodes a key or value. `subject` selects the registry's context, and `header` is the value of the
    /// record's [`Field::header`], if it has one. Returns `None` if the bytes name no schema.
    pub async fn decode(
        &self,
        subject: &str,
        bytes: &[u8],
        header: Option<&[u8]>,
    ) -> Option<Result<Decoded, Undecoded>> {
        let framed = wire::unframe(bytes, header)?;
        let schema_id = framed.id;
        let decoded = async {
            let schema = self.schema(schema_id, subject).await?;
            let format = schema.format();
            Ok::<_, String>(Decoded {
                format,
                schema_id,
                data: self.worker.run(move || schema.decode(framed)).await?,
            })
        };
        Some(decoded.await.map_err(|error| Undecoded { schema_id, error: reason(&error) }))
    }

    async fn schema(&self, id: SchemaId, subject: &str) -> Result<Arc<Schema>, String> {
        let key = (id, subject.to_owned());
        if let Some(cached) = self.cache.lock().get(&key, Instant::now()) {
            return cached;
        }
        let schema = match self.registry.fetch(id, subject).await {
            Ok((format, sources)) => {
                self.worker.run(move || Schema::compile(format, &sources)).await.map(Arc::new)
            }
            Err(error) => Err(error),
        };
        let schema = schema.map_err(|error| reason(&error));
        self.cache.lock().insert(key, schema.clone(), Instant::now());
        schema
    }
}

fn reason(error: &str) -> String {
    match error.char_indices().nth(MAX_REASON) {
        Some((end, _)) => format!("{}...", visible(&error[..end])),
        None => visible(error).into_owned(),
    }
}
