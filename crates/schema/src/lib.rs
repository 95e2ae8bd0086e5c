//! Converts keys and values between Confluent's wire format and JSON. Only `chronikctl` uses this crate; nodes never decode records.
//!
//! [`Decoder`] reads the schema id (`wire`), fetches the schema with its references (`registry`), compiles it (`avro`,
//! `protobuf`), keeps the result (`cache`), and writes the payload as JSON (`json`, `scalars`, `window`).
//! `evidence` distinguishes ids from plain numbers. Protobuf schemas can also come from local files.
//! A [`Page`] decodes many records together, and [`search`] compares the fields of decoded values.
//! [`Encoder`] turns that JSON into records again.
//!
//! Must never: panic, overflow the stack or allocate without bound, whatever the record or the schema; put a credential into
//! an error; return text that a terminal would obey.

mod avro;
mod cache;
mod encode;
mod evidence;
mod json;
mod label;
mod page;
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

use crate::cache::{Cache, Entry, Lookup};
pub use crate::encode::{Content, Draft, Encoder, SchemaChoice, SetupError};
use crate::evidence::{Evidence, Subjects, Verdict};
pub use crate::json::JsonLine;
use crate::json::Purpose;
pub use crate::page::{Page, RawRecord};
use crate::protobuf::local::LocalSchemas;
pub use crate::protobuf::local::{MessageChoice, ProtoFiles};
pub use crate::protobuf::prefix::Prefix;
pub use crate::registry::{Credentials, RegistryConfig, RegistrySource, check_url};
use crate::registry::{Registered, Registry};
use crate::schema::Schema;
use crate::worker::Worker;
pub use chronik_formats::Format;
pub use chronik_formats::wire::{Field, SchemaId};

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
    /// The content.
    pub data: JsonLine,
    /// Why the schema may not be the writer's: one line, in which control characters are escaped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    /// Whether Protobuf's own deserializers reject it: a proto3 string is not UTF-8, or a required field is missing.
    #[serde(skip)]
    pub is_invalid: bool,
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
    /// The index of its record in the page.
    index: usize,
    purpose: Purpose,
    topic: &'a str,
    field: Field,
    bytes: &'a [u8],
    headers: &'a [RecordHeader],
}

impl Input<'_> {
    fn id_in_header(self) -> Option<SchemaId> {
        Some(wire::split_id(wire::header(self.field, self.headers)?)?.0)
    }

    fn schema_id(self) -> Option<SchemaId> {
        self.id_in_header().or_else(|| Some(wire::split_id(self.bytes)?.0))
    }
}

/// Where the schema of a key or value comes from.
enum SchemaOrigin<'a> {
    Local(&'a Arc<Schema>),
    Registry(&'a Registry, SchemaId),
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
    pub fn new(registry: Option<RegistrySource>, files: Option<ProtoFiles>) -> Result<Self> {
        let registry = registry.map(Registry::new).transpose().map_err(|error| anyhow!(reason(&error)))?;
        let worker = Worker::default();
        let local = files.map(|files| worker.wait_for(|| LocalSchemas::load(files))).transpose();
        let local = local.map_err(|error| anyhow!(one_line(&error, MAX_FILE_ERROR)))?;
        Ok(Self { registry, local, cache: Mutex::default(), worker })
    }

    /// Whether schema ids are looked up.
    pub fn has_registry(&self) -> bool {
        self.registry.is_some()
    }

    /// Like [`Page::decode`], for a single record.
    pub async fn decode_record(
        &self,
        topic: &str,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[RecordHeader],
    ) -> (Decoding, Decoding) {
        Page::new(Some(self), topic, [RawRecord { key, value, headers }]).decode(0).await
    }

    /// Decodes only the key or the value of a record with these headers.
    pub async fn decode(
        &self,
        topic: &str,
        field: Field,
        bytes: &[u8],
        headers: &[RecordHeader],
    ) -> Decoding {
        match field {
            Field::Key => self.decode_record(topic, Some(bytes), None, headers).await.0,
            Field::Value => self.decode_record(topic, None, Some(bytes), headers).await.1,
        }
    }

    fn schema_origin(&self, input: Input<'_>) -> Option<SchemaOrigin<'_>> {
        let local = self.local.as_ref();
        if let Some(schema) = local.and_then(|local| local.chosen(input.topic, input.field)) {
            return Some(SchemaOrigin::Local(schema));
        }
        match self.registry.as_ref().zip(input.schema_id()) {
            Some((registry, id)) => Some(SchemaOrigin::Registry(registry, id)),
            None => local?.default_for(input.field).map(SchemaOrigin::Local),
        }
    }

    /// Also returns the registry's schema, if one was tried. `of_value` has the subjects of a key's value.
    async fn decode_input(
        &self,
        page: &mut Page<'_>,
        input: Input<'_>,
        of_value: Option<&Subjects>,
    ) -> (Decoding, Option<Arc<Entry>>) {
        let Input { topic, field, bytes, .. } = input;
        let (registry, id) = match self.schema_origin(input) {
            None => return (None, None),
            Some(SchemaOrigin::Local(schema)) => {
                let decoded = page.read(self, schema, input).await;
                return (Some(decoded.map(|decoded| Decoded { local: true, ..decoded })), None);
            }
            Some(SchemaOrigin::Registry(registry, id)) => (registry, id),
        };
        let (decoded, entry) = match self.lookup(registry, id, field.subject(topic)).await {
            Ok(entry) => (page.read(self, &entry.schema, input).await, Some(entry)),
            Err(undecoded) => (Err(undecoded), None),
        };
        if registry.trusts_ids || entry.as_ref().is_some_and(|entry| entry.subjects.include(topic, field)) {
            return (Some(decoded), entry);
        }
        // Most topics of a cluster with a registry may still have no schemas, and any bytes.
        if registry.is_implicit()
            && decoded.as_ref().is_err_and(|undecoded| entry.is_none() && !undecoded.may_be_valid)
            && registry.has_subject(field.subject(topic)).await == Some(false)
        {
            return (None, None);
        }
        let may_be_plain = input.id_in_header().is_none()
            && (evidence::may_be_number(field, bytes)
                || (field == Field::Key && entry.is_none() && evidence::is_improbable(id)));
        let doubt = Doubt { id, entry: entry.as_deref(), may_be_plain, of_value };
        (doubt.resolve(registry, input, decoded).await, entry)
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
