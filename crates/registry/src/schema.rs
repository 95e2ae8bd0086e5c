//! Schemas, and the names and numbers that identify them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use chronik_formats::Format;
use md5::{Digest, Md5};
use serde::{Deserialize, Deserializer, Serialize};
use uuid::Uuid;

/// The name under which the versions of a schema are registered.
pub type Subject = Arc<str>;

/// The number by which a record names its schema.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SchemaId(pub i32);

/// The position of a schema in its subject, from 1.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Version(pub i32);

impl Version {
    /// In a submitted reference, the subject's latest version.
    pub const LATEST: Self = Self(-1);
}

/// One version of one subject. The default sorts before all others.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Location {
    /// The subject.
    pub subject: Subject,
    /// Its version.
    pub version: Version,
}

impl Location {
    /// That version of the subject.
    pub fn new(subject: &Subject, version: Version) -> Self {
        Self { subject: subject.clone(), version }
    }
}

/// A schema that another one uses.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Reference {
    /// The name in the referring text: a type, an imported file or a URL.
    pub name: String,
    /// The subject that holds it.
    pub subject: Subject,
    /// Its version there.
    pub version: Version,
}

impl Reference {
    /// The version that it refers to.
    pub fn target(&self) -> Location {
        Location::new(&self.subject, self.version)
    }
}

/// Annotations that are stored with a schema.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Metadata {
    /// The tags of each field's path.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "BTreeMap::is_empty")]
    pub tags: BTreeMap<String, BTreeSet<String>>,
    /// Arbitrary properties.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
    /// The properties that clients should not log.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "BTreeSet::is_empty")]
    pub sensitive: BTreeSet<String>,
}

impl Metadata {
    /// The property in which a client asks for the version's number.
    pub const VERSION: &str = "confluent:version";

    /// Combines layers, of which the later ones take precedence. Returns `None` if all are empty.
    pub(crate) fn merged(layers: [Option<&Self>; 3]) -> Option<Self> {
        let mut merged = Self::default();
        for layer in layers.into_iter().flatten().cloned() {
            merged.tags.extend(layer.tags);
            merged.properties.extend(layer.properties);
            merged.sensitive.extend(layer.sensitive);
        }
        (merged != Self::default()).then_some(merged)
    }
}

/// Everything that an id stands for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Content {
    /// Its language.
    #[serde(rename = "schemaType", serialize_with = "serialize_format")]
    pub format: Format,
    /// The schemas that it uses.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<Reference>,
    /// Its annotations.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// Rules that another registry stored. They are served, because a serializer without them would stop encrypting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<serde_json::Value>,
    /// The schema itself.
    #[serde(rename = "schema")]
    pub text: String,
}

impl Content {
    /// The digest that Confluent's clients compute. They hash rule sets in a form of their own.
    pub fn guid(&self) -> Uuid {
        let mut md5 = Md5::new();
        md5.update(&self.text);
        for reference in &self.references {
            md5.update(&reference.name);
            md5.update(&*reference.subject);
            md5.update(reference.version.0.to_be_bytes());
        }
        if let Some(Metadata { tags, properties, sensitive }) = &self.metadata {
            md5.update([1]);
            let tags = tags.iter().flat_map(|(path, tags)| [path].into_iter().chain(tags));
            let properties = properties.iter().flat_map(|(key, value)| [key, value]);
            tags.chain(properties).chain(sensitive).for_each(|text| md5.update(text));
        }
        if let Some(rule_set) = &self.rule_set {
            md5.update([1]);
            md5.update(rule_set.to_string());
        }
        Uuid::from_bytes(md5.finalize().into())
    }

    /// The value of a property of its metadata.
    pub fn property(&self, key: &str) -> Option<&str> {
        self.metadata.as_ref()?.properties.get(key).map(String::as_str)
    }
}

/// A schema as one version of a subject.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Registration {
    /// The subject and the version.
    #[serde(flatten)]
    pub location: Location,
    /// The same for equal contents, in all subjects.
    pub id: SchemaId,
    /// The digest of the content.
    pub guid: Uuid,
    /// The schema.
    #[serde(flatten)]
    pub content: Arc<Content>,
    /// Whether it is soft-deleted.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub deleted: bool,
}

impl fmt::Display for SchemaId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl fmt::Display for Version {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl fmt::Display for Location {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "version {} of subject '{}'", self.version, self.subject)
    }
}

/// The formats, in the order in which Confluent lists them.
pub(crate) const FORMATS: [Format; 3] = [Format::Json, Format::Protobuf, Format::Avro];

/// The value of `schemaType` for a format.
pub(crate) fn format_name(format: Format) -> &'static str {
    match format {
        Format::Avro => "AVRO",
        Format::Protobuf => "PROTOBUF",
        Format::Json => "JSON",
    }
}

/// The format that a `schemaType` names. Avro needs none.
pub(crate) fn format_named(name: Option<&str>) -> Option<Format> {
    match name {
        None | Some("") => Some(Format::Avro),
        Some(name) => FORMATS.into_iter().find(|format| format_name(*format) == name),
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn serialize_format<S: serde::Serializer>(format: &Format, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(format_name(*format))
}

/// Reads `null` as the default, since clients write it for empty collections.
pub(crate) fn nullable<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// Encodes one of this crate's types.
pub(crate) fn to_json(value: &impl Serialize) -> Vec<u8> {
    // Only a map whose keys are not strings could fail, and there is none.
    serde_json::to_vec(value).unwrap_or_default()
}
