//! The records of `_schemas`: Confluent's, and three kinds that keep the meaning of ids.

use std::borrow::Cow;
use std::sync::Arc;

use bytes::Bytes;
use chronik_formats::Format;
use serde::{Deserialize, Serialize};
use serde_json::json;
use uuid::Uuid;

use crate::schema::{format_name, format_named, nullable, to_json};
use crate::{Config, Content, Location, Metadata, Mode, Reference, Registration, SchemaId, Subject, Version};

/// A record to append.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Its key.
    pub key: Bytes,
    /// Its value, or `None` for a tombstone.
    pub value: Option<Bytes>,
}

/// What a record is about. Different bytes can spell the same key. A missing subject means the registry.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    Schema(Location),
    Config(Option<Subject>),
    Mode(Option<Subject>),
    DeleteSubject(Subject),
    ClearSubject(Option<Subject>),
    Counter,
    RetiredId(SchemaId),
    RetiredVersion(Location),
}

/// The value of the [`Key`] with the same name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Value {
    Schema(Arc<Registration>),
    Config(Arc<Config>),
    Mode(Mode),
    /// Soft deletes the earlier records of the subject, up to this version.
    DeleteSubject(Version),
    /// Hides the versions that were soft-deleted before it.
    ClearSubject,
    Counter(Counter),
    /// The meaning of an id whose last version was deleted permanently.
    RetiredId(Fingerprint),
    /// The id of a version that was deleted permanently while soft-deleted schemas referred to it.
    RetiredVersion(SchemaId),
}

/// The SHA-256 of a schema's content and of the ids that it refers to, in hexadecimal.
pub(crate) type Fingerprint = Arc<str>;

/// The ids that new schemas cannot get.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Counter {
    /// New ids are above this one.
    pub last: SchemaId,
    /// Ids up to this one may have been assigned in a history that is lost.
    pub floor: SchemaId,
    /// The [`History::lineage`](crate::History::lineage) in which it was written.
    #[serde(default)]
    pub lineage: Option<u64>,
    /// How far the ids have come ahead of the seconds since 2026.
    #[serde(default)]
    pub lead: i32,
}

/// Why a record has no effect.
pub(crate) enum Skip {
    Noop,
    UnknownType,
    Malformed,
    Context,
}

/// The fields of all keys, in the order of Confluent's.
#[derive(Default, Serialize, Deserialize)]
struct KeyFields<'a> {
    #[serde(borrow)]
    keytype: Cow<'a, str>,
    subject: Option<Subject>,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<Version>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<SchemaId>,
    #[serde(skip_deserializing)]
    magic: u8,
    #[serde(skip_serializing)]
    seq: Option<i64>,
}

impl Key {
    /// Returns the key, and the offset at which Redpanda meant to write the record.
    pub fn decode(bytes: &[u8]) -> Result<(Self, Option<i64>), Skip> {
        let KeyFields { keytype, subject, version, id, seq, .. } =
            serde_json::from_slice(bytes).map_err(|_| Skip::Malformed)?;
        let in_context = subject.as_ref().is_some_and(|subject| subject.starts_with(":."));
        let location = || {
            let version = version.filter(|version| version.0 > 0)?;
            Some(Location::new(subject.as_ref()?, version))
        };
        let key = match &*keytype {
            "NOOP" => return Err(Skip::Noop),
            // Each context has ids of its own.
            _ if in_context => return Err(Skip::Context),
            "SCHEMA" => location().map(Self::Schema),
            "CONFIG" => Some(Self::Config(subject)),
            "MODE" => Some(Self::Mode(subject)),
            "DELETE_SUBJECT" => subject.map(Self::DeleteSubject),
            "CLEAR_SUBJECT" => Some(Self::ClearSubject(subject)),
            "CHRONIK_COUNTER" => Some(Self::Counter),
            "CHRONIK_RETIRED_ID" => id.map(Self::RetiredId),
            "CHRONIK_RETIRED_VERSION" => location().map(Self::RetiredVersion),
            _ => return Err(Skip::UnknownType),
        };
        Ok((key.ok_or(Skip::Malformed)?, seq))
    }

    pub fn encode(&self) -> Bytes {
        let (keytype, subject, version, id) = match self.clone() {
            Self::Schema(at) => ("SCHEMA", Some(at.subject), Some(at.version), None),
            Self::Config(subject) => ("CONFIG", subject, None, None),
            Self::Mode(subject) => ("MODE", subject, None, None),
            Self::DeleteSubject(subject) => ("DELETE_SUBJECT", Some(subject), None, None),
            Self::ClearSubject(subject) => ("CLEAR_SUBJECT", subject, None, None),
            Self::Counter => ("CHRONIK_COUNTER", None, None, None),
            Self::RetiredId(id) => ("CHRONIK_RETIRED_ID", None, None, Some(id)),
            Self::RetiredVersion(at) => ("CHRONIK_RETIRED_VERSION", Some(at.subject), Some(at.version), None),
        };
        let magic = u8::from(matches!(self, Self::Schema(_)));
        to_json(&KeyFields { keytype: keytype.into(), subject, version, id, magic, seq: None }).into()
    }

    fn subject(&self) -> Option<&Subject> {
        match self {
            Self::Schema(at) | Self::RetiredVersion(at) => Some(&at.subject),
            Self::Config(subject) | Self::Mode(subject) | Self::ClearSubject(subject) => subject.as_ref(),
            Self::DeleteSubject(subject) => Some(subject),
            Self::Counter | Self::RetiredId(_) => None,
        }
    }
}

/// The value of a `SCHEMA` record. The key decides the subject and the version.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct SchemaFields {
    #[serde(skip_deserializing)]
    subject: Subject,
    #[serde(skip_deserializing)]
    version: Version,
    id: SchemaId,
    #[serde(skip_serializing_if = "Option::is_none")]
    guid: Option<Uuid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_type: Option<String>,
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    references: Vec<Reference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    metadata: Option<Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rule_set: Option<serde_json::Value>,
    schema: String,
    #[serde(default, deserialize_with = "nullable")]
    deleted: bool,
}

impl SchemaFields {
    fn new(registration: &Registration) -> Self {
        let Content { format, references, metadata, rule_set, text } = (*registration.content).clone();
        Self {
            subject: registration.location.subject.clone(),
            version: registration.location.version,
            id: registration.id,
            guid: (registration.guid != registration.content.guid()).then_some(registration.guid),
            schema_type: (format != Format::Avro).then(|| format_name(format).to_owned()),
            references,
            metadata,
            rule_set,
            schema: text,
            deleted: registration.deleted,
        }
    }

    fn into_registration(self, location: &Location) -> Option<Registration> {
        let Self { id, guid, references, metadata, rule_set, schema: text, deleted, .. } = self;
        let format = format_named(self.schema_type.as_deref())?;
        let content = Arc::new(Content { format, references, metadata, rule_set, text });
        let guid = guid.unwrap_or_else(|| content.guid());
        (id.0 >= 0).then(|| Registration { location: location.clone(), id, guid, content, deleted })
    }
}

impl Value {
    /// Returns `None` if the value is malformed.
    pub fn decode(key: &Key, bytes: &[u8]) -> Option<Self> {
        fn field<T: serde::de::DeserializeOwned>(bytes: &[u8], name: &str) -> Option<T> {
            T::deserialize(serde_json::from_slice::<serde_json::Value>(bytes).ok()?.get(name)?).ok()
        }
        Some(match key {
            Key::Schema(location) => {
                let fields: SchemaFields = serde_json::from_slice(bytes).ok()?;
                Self::Schema(Arc::new(fields.into_registration(location)?))
            }
            Key::Config(_) => Self::Config(serde_json::from_slice(bytes).ok()?),
            Key::Mode(_) => Self::Mode(field(bytes, "mode")?),
            Key::DeleteSubject(_) => Self::DeleteSubject(field(bytes, "version")?),
            Key::ClearSubject(_) => Self::ClearSubject,
            Key::Counter => Self::Counter(serde_json::from_slice(bytes).ok()?),
            Key::RetiredId(_) => Self::RetiredId(field(bytes, "fingerprint")?),
            Key::RetiredVersion(_) => Self::RetiredVersion(field(bytes, "id")?),
        })
    }

    pub fn encode(&self, key: &Key) -> Bytes {
        let subject = key.subject();
        Bytes::from(match self {
            Self::Schema(registration) => to_json(&SchemaFields::new(registration)),
            Self::Config(config) => to_json(config),
            Self::Mode(mode) => to_json(&json!({ "mode": mode })),
            Self::DeleteSubject(version) => to_json(&json!({ "subject": subject, "version": version })),
            Self::ClearSubject => to_json(&json!({ "subject": subject })),
            Self::Counter(counter) => to_json(counter),
            Self::RetiredId(fingerprint) => to_json(&json!({ "fingerprint": fingerprint })),
            Self::RetiredVersion(id) => to_json(&json!({ "id": id })),
        })
    }
}
