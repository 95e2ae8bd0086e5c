//! Encodes JSON as the keys and values of one topic.
//!
//! [`Encoder`] finds the topic's schemas, and the schema of each edited record. The worker then runs a `job` for each key or
//! value: it parses the JSON (`node`, `values`), and passes it to `avro/write` or `protobuf/write`, or validates it.
//!
//! Must never: treat a topic as having no schema because the registry has failed.

mod job;
pub(crate) mod node;
pub(crate) mod values;

use std::sync::Arc;

use anyhow::{Context, Result, anyhow, bail};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use self::job::Job;
use crate::json::Purpose;
use crate::registry::Registry;
use crate::schema::Schema;
use crate::wire::{self, Field, SchemaId};
use crate::{Decoder, Inconclusive, MAX_FILE_ERROR, Prefix, ProtoFiles, RegistrySource, one_line, worker};

/// A call of [`Encoder::encode`] ends after this many bytes, because defaults can make a short line large.
const TURN_OUTPUT_BYTES: usize = 4 << 20;

/// The schema of keys or values. The default is the latest version of `TOPIC-key` or `TOPIC-value`, if that exists.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SchemaChoice {
    /// Another subject.
    pub subject: Option<String>,
    /// Another version.
    pub version: Option<u32>,
    /// The schema itself, whatever its subject.
    pub id: Option<SchemaId>,
}

/// A key or value as the user has given it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Content {
    /// JSON, if the topic has a schema.
    Text(Vec<u8>),
    /// Bytes that must be encoded already, if the topic has a schema.
    Bytes(Vec<u8>),
    /// The JSON of a [`crate::Decoded`], which may have been edited.
    Decoded {
        /// Only `data` is required.
        json: String,
        /// The bytes from which it was decoded.
        stored: Option<Vec<u8>>,
    },
}

/// A key or value to encode.
pub struct Draft<'a> {
    /// Which of the two it is.
    pub field: Field,
    /// Its content.
    pub content: &'a Content,
    /// The headers of its record. If one names the schema, the bytes do not repeat the id.
    pub headers: &'a [chronik_log::RecordHeader],
}

/// Why there is no encoder.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// A flag or a file is wrong.
    #[error("{0}")]
    Usage(String),
    /// The registry has failed, so the topic's schema is unknown.
    #[error("{0}")]
    Registry(String),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Edited<'a> {
    #[serde(default, rename = "format")]
    _format: IgnoredAny,
    schema_id: Option<SchemaId>,
    #[serde(default)]
    local: bool,
    #[serde(borrow)]
    data: &'a RawValue,
    warning: Option<IgnoredAny>,
}

/// The schema of keys or values that name none.
#[derive(Clone)]
enum Target {
    /// With the schema if the user has chosen it. Otherwise it is fetched when a line needs it, which a copy does not.
    Registry(SchemaId, Option<Arc<Schema>>),
    Local(Option<SchemaId>, Arc<Schema>),
}

/// The work for one draft.
enum Step {
    Keep(Vec<u8>),
    /// Keeps bytes that a local schema can decode.
    Check(Field, Arc<Schema>, Vec<u8>, Option<Vec<u8>>),
    Encode(Job),
}

/// Encodes the keys and values of one topic.
pub struct Encoder {
    decoder: Decoder,
    topic: String,
    /// By [`Field`].
    targets: [Option<Target>; 2],
}

impl Encoder {
    /// Finds out which schemas the topic's keys and values have. `choices` has that of the keys first.
    pub async fn new(
        registry: Option<RegistrySource>,
        files: Option<ProtoFiles>,
        topic: &str,
        choices: [SchemaChoice; 2],
    ) -> Result<Self, SetupError> {
        let named = files.clone().unwrap_or_default();
        // Without a file, the name of a message selects it from the registry's schema, unless it is a built-in type.
        let files = files.filter(|_| registry.is_none() || !named.files.is_empty()).or_else(|| {
            let mut built_in = named.clone();
            built_in.messages.retain(|choice| choice.name.starts_with("google."));
            (!built_in.messages.is_empty() || has_no_ids(&named)).then_some(built_in)
        });
        let mut decoder =
            Decoder::new(registry, files).map_err(|error| SetupError::Usage(error.to_string()))?;
        decoder.registry.iter_mut().for_each(Registry::include_json_schemas);
        let mut encoder = Self { decoder, topic: topic.to_owned(), targets: [None, None] };
        for (field, choice) in [Field::Key, Field::Value].into_iter().zip(choices) {
            encoder.targets[field as usize] =
                encoder.target(field, &choice, &named).await.map_err(|error| {
                    let text = one_line(&error, MAX_FILE_ERROR);
                    if error.is::<Inconclusive>() {
                        SetupError::Registry(text)
                    } else {
                        SetupError::Usage(text)
                    }
                })?;
        }
        Ok(encoder)
    }

    async fn target(
        &self,
        field: Field,
        choice: &SchemaChoice,
        named: &ProtoFiles,
    ) -> Result<Option<Target>> {
        let (local, is_chosen) = (self.local(field).cloned(), *choice != SchemaChoice::default());
        let flag = if field == Field::Key { "--key-" } else { "--" };
        if local.is_some() && has_no_ids(named) {
            if is_chosen {
                bail!(
                    "--proto-prefix leaves no place for the id of a registered schema; remove one of the flags"
                );
            }
            return Ok(local.map(|schema| Target::Local(None, schema)));
        }
        let subject = choice.subject.clone().unwrap_or_else(|| field.subject(&self.topic));
        let id = match (&self.decoder.registry, choice.id, &local) {
            (Some(_), Some(id), _) => Some(id),
            (Some(registry), None, _) => registry.id_of_version(&subject, choice.version).await?,
            (None, Some(id), Some(schema)) => return Ok(Some(Target::Local(Some(id), Arc::clone(schema)))),
            (None, ..) if is_chosen => bail!("there is no schema registry; pass --schema-registry"),
            (None, ..) => None,
        };
        let of = |topic| named.messages.iter().find(|it| it.field == field && it.topic.as_deref() == topic);
        let message = of(Some(&*self.topic)).or_else(|| of(None)).map(|choice| choice.name.clone());
        let Some(id) = id else {
            if is_chosen || (message.is_some() && local.is_none()) {
                let version = choice.version.map_or_default(|version| format!("version {version} of "));
                bail!(
                    "the schema registry has no {version}subject {subject}; check {flag}subject and {flag}schema-version"
                );
            }
            if let Some(registry) =
                self.decoder.registry.as_ref().filter(|it| it.is_implicit() && local.is_none())
                && field == Field::Value
                && registry.has_subject(subject.clone()).await == Some(true)
            {
                bail!(
                    "subject {subject} is soft-deleted; pass --schema-id, or --raw to write the bytes as they are"
                );
            }
            if local.is_some() && named.prefix == Some(Prefix::Confluent) {
                bail!("--proto-prefix confluent needs the id of the schema; pass {flag}schema-id");
            }
            return Ok(local.map(|schema| Target::Local(None, schema)));
        };
        if !is_chosen && message.is_none() {
            return Ok(Some(Target::Registry(id, None)));
        }
        // The chosen subject selects the schema context of the id.
        let schema = self.registered_under(id, subject).await?;
        let Some(message) = message else { return Ok(Some(Target::Registry(id, Some(schema)))) };
        let Schema::Protobuf(protobuf) = &*schema else {
            bail!("schema {id} is {}, so it has no message {message}; remove the flag", schema.format());
        };
        let protobuf = protobuf.with_message(&message).map_err(|error| anyhow!("schema {id}: {error}"))?;
        Ok(Some(Target::Registry(id, Some(Arc::new(Schema::Protobuf(protobuf))))))
    }

    /// Whether [`Content::Text`] and [`Content::Bytes`] of this field need the encoder.
    pub fn has_schema(&self, field: Field) -> bool {
        self.targets[field as usize].is_some()
    }

    /// Returns the bytes of the first drafts, and at least one result if there is a draft. Only the last can be an error: one
    /// line, which begins with "its key" or "its value", and quotes no value.
    pub async fn encode(&self, drafts: &[Draft<'_>]) -> Vec<Result<Vec<u8>, String>> {
        let mut steps = Vec::with_capacity(drafts.len());
        for draft in drafts {
            steps.push((draft.field, self.step(draft).await));
            if matches!(steps.last(), Some((_, Err(_)))) {
                break;
            }
        }
        let turn = self.decoder.worker.run(move || Ok(run(steps))).await;
        turn.unwrap_or_else(|error| vec![Err(error.to_string())])
    }

    async fn step(&self, &Draft { field, content, headers }: &Draft<'_>) -> Result<Step> {
        let (target, header) =
            (self.targets[field as usize].as_ref(), wire::header(field, headers).map(<[u8]>::to_vec));
        let id_of = |bytes| {
            header.as_deref().and_then(wire::split_id).or_else(|| wire::split_id(bytes)).map(|it| it.0)
        };
        let (json, stored, (id, schema)) = match (content, target) {
            (Content::Text(bytes) | Content::Bytes(bytes), None) => return Ok(Step::Keep(bytes.clone())),
            (Content::Bytes(bytes), Some(Target::Local(_, schema))) => {
                return Ok(Step::Check(field, Arc::clone(schema), bytes.clone(), header));
            }
            (Content::Bytes(bytes), _) if id_of(bytes).is_some() => return Ok(Step::Keep(bytes.clone())),
            (Content::Bytes(_), _) => {
                bail!("the topic has a schema, and these bytes name none; {}", bytes_remedy(field))
            }
            (Content::Text(text), Some(target)) => (text.clone(), None, self.resolve(target, field).await?),
            (Content::Decoded { json, stored }, _) => {
                let edited: Edited<'_> = serde_json::from_str(json).map_err(|_| {
                    anyhow!(r#"{field}_decoded must be {{"data": JSON}}, optionally with format, schema_id and local"#)
                })?;
                let stored_id = stored.as_deref().and_then(id_of);
                let (id, schema) = self.of_edited(field, &edited, stored_id).await?;
                let earlier = match stored_id.filter(|stored_id| !edited.local && Some(*stored_id) != id) {
                    Some(other) => self.registered(other, field).await.ok(),
                    None => Some(Arc::clone(&schema)),
                };
                (edited.data.get().into(), stored.clone().zip(earlier), (id, schema))
            }
        };
        Ok(Step::Encode(Job { field, schema, id, header, json, stored }))
    }

    async fn of_edited(
        &self,
        field: Field,
        edited: &Edited<'_>,
        stored_id: Option<SchemaId>,
    ) -> Result<(Option<SchemaId>, Arc<Schema>)> {
        if edited.warning.is_some() {
            bail!(
                "it may have been decoded with the wrong schema; check the warning in {field}_decoded, and remove it"
            );
        }
        match (edited.schema_id, &self.targets[field as usize]) {
            (id, _) if edited.local => {
                let schema = self
                    .local(field)
                    .context("it was decoded with a local schema; pass the same --proto flags")?;
                Ok((id, Arc::clone(schema)))
            }
            // Stored bytes select their message themselves. Without them, the user's choice applies.
            (Some(id), Some(target @ Target::Registry(own, _))) if id == *own && stored_id != Some(id) => {
                self.resolve(target, field).await
            }
            (Some(id), _) => Ok((Some(id), self.registered(id, field).await?)),
            (None, Some(target)) => self.resolve(target, field).await,
            (None, None) => bail!(
                "the topic has no schema for it; add schema_id to {field}_decoded, or choose one with a flag"
            ),
        }
    }

    async fn resolve(&self, target: &Target, field: Field) -> Result<(Option<SchemaId>, Arc<Schema>)> {
        Ok(match target.clone() {
            Target::Local(id, schema) => (id, schema),
            Target::Registry(id, Some(schema)) => (Some(id), schema),
            Target::Registry(id, None) => (Some(id), self.registered(id, field).await?),
        })
    }

    async fn registered(&self, id: SchemaId, field: Field) -> Result<Arc<Schema>> {
        self.registered_under(id, field.subject(&self.topic)).await
    }

    async fn registered_under(&self, id: SchemaId, subject: String) -> Result<Arc<Schema>> {
        let registry = self.decoder.registry.as_ref();
        let registry =
            registry.with_context(|| format!("schema {id} is in a registry; pass --schema-registry"))?;
        match self.decoder.lookup(registry, id, subject).await {
            Ok(entry) => Ok(Arc::clone(&entry.schema)),
            Err(failure) if failure.may_be_valid => bail!(Inconclusive(failure.error)),
            Err(failure) => bail!(failure.error),
        }
    }

    fn local(&self, field: Field) -> Option<&Arc<Schema>> {
        let local = self.decoder.local.as_ref()?;
        local.chosen(&self.topic, field).or_else(|| local.default_for(field))
    }
}

fn has_no_ids(files: &ProtoFiles) -> bool {
    files.prefix.is_some_and(|prefix| prefix != Prefix::Confluent)
}

fn bytes_remedy(field: Field) -> String {
    format!(r#"replace the field {field} with "{field}_decoded": {{"data": JSON}}, or pass --raw"#)
}

/// Runs the first step, and as many others as fit into a turn.
fn run(steps: Vec<(Field, Result<Step>)>) -> Vec<Result<Vec<u8>, String>> {
    let (mut turn, mut bytes) = (Vec::with_capacity(steps.len()), 0);
    for (field, step) in steps {
        let schema = match &step {
            Ok(Step::Encode(Job { schema, id, .. })) => Some((schema.format(), *id)),
            _ => None,
        };
        let result = worker::guarded(|| match step? {
            Step::Keep(bytes) => Ok(bytes),
            Step::Check(field, schema, bytes, header) => {
                let decoded =
                    schema.decode(field, &wire::unframe(&bytes, header.as_deref()), Purpose::Output);
                decoded
                    .map(|_| bytes)
                    .map_err(|_| anyhow!("the local schema cannot read these bytes; {}", bytes_remedy(field)))
            }
            Step::Encode(job) => job.run(),
        });
        bytes += result.as_ref().map_or(TURN_OUTPUT_BYTES, Vec::len);
        turn.push(result.map_err(|error| {
            let problem = match schema {
                Some((format, Some(id))) => format!("does not fit {format} schema {id}"),
                Some((format, None)) => format!("does not fit the local {format} schema"),
                None => "cannot be encoded".to_owned(),
            };
            format!("its {field} {problem}: {}", one_line(&error, MAX_FILE_ERROR))
        }));
        if bytes >= TURN_OUTPUT_BYTES {
            break;
        }
    }
    turn
}
