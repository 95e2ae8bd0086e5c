//! Decodes keys and values in Confluent's wire format to JSON. Only `chronikctl` uses this crate; nodes never decode records.
//!
//! [`Decoder`] reads the schema id (`wire`), fetches the schema with its references (`registry`), compiles it (`avro`,
//! `protobuf`), keeps the result (`cache`), and writes the payload as JSON (`json`, `scalars`, `window`).
//! `evidence` distinguishes ids from plain numbers. Protobuf schemas can also come from local files.
//! [`search`] compares the fields of decoded values.
//!
//! Must never: panic, overflow the stack or allocate without bound, whatever the record or the schema; put a credential into
//! an error; return text that a terminal would obey.

mod avro;
mod cache;
mod evidence;
mod json;
mod label;
mod protobuf;
mod registry;
mod scalars;
mod schema;
pub mod search;
mod window;
mod wire;
mod worker;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anyhow::{Result, anyhow};
use chronik_log::RecordHeader;
use chronik_util::screen::{shortened, visible};
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::cache::{Cache, Entry, Lookup};
use crate::evidence::{Evidence, Subjects, Verdict};
use crate::json::Purpose;
use crate::protobuf::local::LocalSchemas;
pub use crate::protobuf::local::{MessageChoice, ProtoFiles};
pub use crate::protobuf::prefix::Prefix;
pub use crate::registry::{Credentials, RegistryConfig, check_url};
use crate::registry::{Registered, Registry};
pub use crate::schema::Format;
use crate::schema::Schema;
use crate::wire::Framed;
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
    /// Why the schema may not be the writer's: one line, in which control characters are escaped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

/// A key or value that has a schema, but could not be decoded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Undecoded {
    /// The schema that it names, if it names one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_id: Option<SchemaId>,
    /// The reason: one line, in which control characters are escaped.
    pub error: String,
    /// Whether the cause lies with the registry or with a limit of the decoder, so that the record may be valid.
    #[serde(skip)]
    pub may_be_valid: bool,
}

impl Undecoded {
    fn new(schema_id: Option<SchemaId>, error: &anyhow::Error) -> Self {
        Self { schema_id, error: reason(error), may_be_valid: error.is::<Inconclusive>() }
    }
}

/// An error that shows no fault of the record: see [`Undecoded::may_be_valid`].
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Inconclusive(String);

/// The result for a key or value; `None` if no schema applies to it.
pub type Decoding = Option<Result<Decoded, Undecoded>>;

/// A key or value to decode.
#[derive(Clone, Copy)]
struct Input<'a> {
    purpose: Purpose,
    topic: &'a str,
    field: Field,
    bytes: &'a [u8],
    headers: &'a [RecordHeader],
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

    /// Whether schema ids are looked up.
    pub fn has_registry(&self) -> bool {
        self.registry.is_some()
    }

    /// Decodes the key and the value of a record, and returns them in this order. The value's schema can show that the key
    /// has one too.
    pub async fn decode_record(
        &self,
        topic: &str,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[RecordHeader],
    ) -> (Decoding, Decoding) {
        let input = |field, bytes| Input { purpose: Purpose::Output, topic, field, bytes, headers };
        let (value, entry) = match value {
            Some(bytes) => self.decode_input(input(Field::Value, bytes), None).await,
            None => (None, None),
        };
        let Some(bytes) = key else { return (None, value) };
        let entry = entry.filter(|_| matches!(value, Some(Ok(_))));
        let of_value = entry.as_ref().map(|entry| &entry.subjects);
        (self.decode_input(input(Field::Key, bytes), of_value).await.0, value)
    }

    /// Decodes only the key or the value of a record with these headers.
    pub async fn decode(
        &self,
        topic: &str,
        field: Field,
        bytes: &[u8],
        headers: &[RecordHeader],
    ) -> Decoding {
        self.decode_for(Purpose::Output, topic, field, bytes, headers).await
    }

    async fn decode_for(
        &self,
        purpose: Purpose,
        topic: &str,
        field: Field,
        bytes: &[u8],
        headers: &[RecordHeader],
    ) -> Decoding {
        self.decode_input(Input { purpose, topic, field, bytes, headers }, None).await.0
    }

    /// Also returns the registry's schema, if one was tried. `of_value` has the subjects of a key's value.
    async fn decode_input(
        &self,
        input: Input<'_>,
        of_value: Option<&Subjects>,
    ) -> (Decoding, Option<Arc<Entry>>) {
        let Input { topic, field, bytes, headers, .. } = input;
        let framed = wire::unframe(bytes, field.header(headers));
        let chosen = self.local.as_ref().and_then(|local| local.chosen(topic, field));
        let Some((registry, id)) = self.registry.as_ref().zip(framed.id).filter(|_| chosen.is_none()) else {
            let Some(schema) = chosen.or_else(|| self.local.as_ref()?.default_for(field)) else {
                return (None, None);
            };
            let decoded = self.run(schema, framed, input).await;
            return (Some(decoded.map(|decoded| Decoded { local: true, ..decoded })), None);
        };
        let is_in_header = framed.header_rest.is_some();
        let (decoded, entry) = match self.lookup(registry, id, field.subject(topic)).await {
            Ok(entry) => (self.run(&entry.schema, framed, input).await, Some(entry)),
            Err(undecoded) => (Err(undecoded), None),
        };
        if registry.trusts_ids || entry.as_ref().is_some_and(|entry| entry.subjects.include(topic, field)) {
            return (Some(decoded), entry);
        }
        let may_be_plain = !is_in_header
            && (evidence::may_be_number(field, bytes)
                || (field == Field::Key && entry.is_none() && evidence::is_improbable(id)));
        let doubt = Doubt { id, entry: entry.as_deref(), may_be_plain, of_value };
        (doubt.resolve(registry, input, decoded).await, entry)
    }

    async fn run(
        &self,
        schema: &Arc<Schema>,
        framed: Framed,
        input: Input<'_>,
    ) -> Result<Decoded, Undecoded> {
        let (Input { purpose, field, .. }, schema) = (input, Arc::clone(schema));
        let (format, schema_id) = (schema.format(), framed.id);
        let job = move || Ok((schema.decode(field, &framed, purpose)?, schema.id_of(framed)));
        match self.worker.run(job).await {
            Ok((data, schema_id)) => Ok(Decoded { format, schema_id, local: false, data, warning: None }),
            Err(error) => Err(Undecoded::new(schema_id, &error)),
        }
    }

    async fn lookup(&self, registry: &Registry, id: SchemaId, subject: String) -> Lookup {
        let key = (id, subject);
        if let Some(cached) = self.cache.lock().get(&key, Instant::now()) {
            return cached;
        }
        let entry = async {
            let Registered { format, sources, subjects } = registry.fetch(id, &key.1).await?;
            let schema = Arc::new(self.worker.run(move || Schema::compile(format, &sources)).await?);
            anyhow::Ok(Arc::new(Entry { schema, subjects, is_confirmed: AtomicBool::new(false) }))
        };
        let entry = entry.await.map_err(|error| Undecoded::new(Some(id), &error));
        self.cache.lock().insert(key, entry.clone(), Instant::now());
        entry
    }
}

/// A key or value that names a schema which is not registered under its topic's subject.
struct Doubt<'a> {
    id: SchemaId,
    /// `None` if the schema is not available.
    entry: Option<&'a Entry>,
    /// Whether a serializer without schemas may have written the bytes.
    may_be_plain: bool,
    of_value: Option<&'a Subjects>,
}

impl Doubt<'_> {
    /// Requests the topic's subjects if they matter, and corrects the result of decoding.
    async fn resolve(
        self,
        registry: &Registry,
        input: Input<'_>,
        decoded: Result<Decoded, Undecoded>,
    ) -> Decoding {
        let (Self { id, entry, may_be_plain, of_value }, Input { topic, field, .. }) = (self, input);
        let is_confirmed = entry.is_some_and(|entry| entry.is_confirmed.load(Ordering::Relaxed));
        let may_be_plain = may_be_plain && !is_confirmed;
        let unknown = Subjects::default();
        let subjects = entry.map_or(&unknown, |entry| &entry.subjects);
        let mut evidence =
            Evidence { topic, field, id, subjects, has_subject: None, has_other_subject: None };
        if may_be_plain || (decoded.is_ok() && !subjects.0.is_empty()) {
            evidence.has_subject = registry.has_subject(field.subject(topic)).await;
        }
        if may_be_plain {
            evidence.has_other_subject = registry.has_subject(field.other().subject(topic)).await;
        }
        let Ok(decoded) = decoded else {
            return (!may_be_plain || !evidence.excuses_failure()).then_some(decoded);
        };
        if may_be_plain {
            match evidence.verdict(of_value.is_some_and(|of_value| subjects.pair_with(of_value))) {
                Verdict::Framed => {}
                Verdict::Plain => return None,
                Verdict::Unknown(error) => {
                    return Some(Err(Undecoded { schema_id: Some(id), error, may_be_valid: true }));
                }
            }
        }
        if let Some(entry) = entry {
            entry.is_confirmed.store(true, Ordering::Relaxed);
        }
        let warning = evidence.warning().map(|warning| reason(&anyhow!(warning)));
        Some(Ok(Decoded { warning, ..decoded }))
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
