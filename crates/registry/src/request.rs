//! Requests: queries, which any node serves, and changes, which append to the topic.

use std::sync::Arc;

use chronik_formats::Format;
use uuid::Uuid;

use crate::{ConfigUpdate, Metadata, Mode, Reference, Registration, SchemaId, Subject, Version};

/// A schema that a caller submits for a subject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    /// The subject.
    pub subject: Subject,
    /// Its language.
    pub format: Format,
    /// Its text, or a Protobuf descriptor in base64.
    pub text: String,
    /// The schemas that it uses.
    pub references: Vec<Reference>,
    /// Without any, a new version inherits that of the latest version.
    pub metadata: Option<Metadata>,
    /// Whether to normalise it, whatever the subject's configuration.
    pub normalize: bool,
}

/// A schema with the id that it has elsewhere, or had before.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Import {
    /// The schema. Its text is stored as it is.
    pub candidate: Candidate,
    /// Its id.
    pub id: SchemaId,
    /// Its version; by default the next one.
    pub version: Option<Version>,
    /// Accepts an id or a referenced version whose earlier meaning is lost. One that is known to differ still fails.
    pub force: bool,
}

/// Selects a version of a subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Selector {
    /// The highest.
    Latest,
    /// This one.
    Number(Version),
}

/// The name of a schema in a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SchemaKey {
    /// Its id.
    Id(SchemaId),
    /// Its GUID.
    Guid(Uuid),
}

/// How a query treats soft-deleted versions. A subject counts as deleted if all its versions are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deleted {
    /// It omits them.
    Exclude,
    /// It includes them.
    Include,
    /// It omits the others.
    Only,
}

impl Deleted {
    pub(crate) fn admits(self, deleted: bool) -> bool {
        self == Self::Include || deleted == (self == Self::Only)
    }
}

/// How a schema is returned.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Encoding {
    /// Protobuf as a descriptor in base64. Other formats are unaffected.
    pub serialized: bool,
    /// Only the text, without an enclosing object.
    pub bare: bool,
}

/// A part of a list. The default is all of it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Page {
    /// How many items are skipped.
    pub offset: usize,
    /// How many are returned at most.
    pub limit: Option<usize>,
}

impl Page {
    pub(crate) fn of<T>(self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        items.into_iter().skip(self.offset).take(self.limit.unwrap_or(usize::MAX)).collect()
    }
}

/// The versions that a compatibility check compares a schema with, in the directions of the subject's level.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Baseline {
    /// Those that a registration would check.
    Level,
    /// One that is not deleted.
    Version(Selector),
    /// The versions that records were written with, even if they are soft-deleted. Only reading them is checked.
    Written(Vec<Version>),
}

/// A request that changes nothing. Where `subject` is optional, `None` means the registry.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the fields are the parameters of Confluent's API")]
pub enum Query {
    /// The schema of a record, even if it is soft-deleted. `subject` only selects among the subjects that have it.
    Schema { key: SchemaKey, subject: Option<Subject>, encoding: Encoding, fetch_max_id: bool },
    /// The subjects that have an id.
    SubjectsOfId { id: SchemaId, deleted: Deleted, page: Page },
    /// The versions that have an id.
    VersionsOfId { id: SchemaId, deleted: Deleted, page: Page },
    /// The versions of all subjects with a prefix, and their schemas.
    Schemas { prefix: Subject, deleted: Deleted, latest_only: bool, page: Page },
    /// The subjects with a prefix.
    Subjects { prefix: Subject, deleted: Deleted, page: Page },
    /// The numbers of a subject's versions.
    Versions { subject: Subject, deleted: Deleted, page: Page },
    /// One version.
    Version { subject: Subject, version: Selector, deleted: Deleted, encoding: Encoding },
    /// The latest version whose metadata has all these properties.
    LatestWithMetadata {
        subject: Subject,
        properties: Vec<(String, String)>,
        deleted: Deleted,
        encoding: Encoding,
    },
    /// The ids of the schemas that refer to a version.
    ReferencedBy { subject: Subject, version: Selector, page: Page },
    /// The version that has a schema.
    Lookup { candidate: Candidate, deleted: Deleted, encoding: Encoding },
    /// Whether a schema is compatible. `verbose` adds the reasons to the JSON.
    Compatibility { candidate: Candidate, baseline: Baseline, verbose: bool },
    /// The settings.
    Config { subject: Option<Subject>, default_to_global: bool },
    /// The mode.
    Mode { subject: Option<Subject>, default_to_global: bool },
}

impl Query {
    /// Whether it may parse schemas or visit all subjects. Such queries and all changes belong on a worker thread
    /// with the stack that `chronik-formats` needs.
    pub fn needs_worker(&self) -> bool {
        match self {
            Self::Schema { encoding, .. }
            | Self::Version { encoding, .. }
            | Self::LatestWithMetadata { encoding, .. } => encoding.serialized,
            Self::Versions { .. } | Self::Config { .. } | Self::Mode { .. } => false,
            Self::SubjectsOfId { .. }
            | Self::VersionsOfId { .. }
            | Self::Schemas { .. }
            | Self::Subjects { .. }
            | Self::ReferencedBy { .. }
            | Self::Lookup { .. }
            | Self::Compatibility { .. } => true,
        }
    }
}

/// A request that may append records. Where `subject` is optional, `None` means the registry.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the fields are the parameters of Confluent's API")]
pub enum Change {
    /// Adds a version, unless the subject has the schema. If `version` is given, the new one must get that number.
    Register { candidate: Candidate, version: Option<Version>, encoding: Encoding },
    /// Adds a version in the mode `IMPORT`.
    Import(Import),
    /// Puts a version back that a [`Revision`](crate::Revision) has recorded. It has no path.
    Restore(Arc<Registration>),
    /// Deletes all versions. Permanent deletion must follow soft deletion, and also removes the settings.
    DeleteSubject { subject: Subject, permanent: bool },
    /// Deletes one version.
    DeleteVersion { subject: Subject, version: Selector, permanent: bool },
    /// Changes settings.
    SetConfig { subject: Option<Subject>, update: ConfigUpdate },
    /// Removes all settings but the mode.
    DeleteConfig { subject: Option<Subject> },
    /// Sets the mode. `IMPORT` needs `force` if there are schemas.
    SetMode { subject: Option<Subject>, mode: Mode, force: bool },
    /// Removes the mode.
    DeleteMode { subject: Option<Subject> },
}

impl Change {
    /// The subject that it changes; `None` for the settings of the registry.
    pub fn subject(&self) -> Option<&Subject> {
        match self {
            Self::Register { candidate, .. } | Self::Import(Import { candidate, .. }) => {
                Some(&candidate.subject)
            }
            Self::Restore(earlier) => Some(&earlier.location.subject),
            Self::DeleteSubject { subject, .. } | Self::DeleteVersion { subject, .. } => Some(subject),
            Self::SetConfig { subject, .. }
            | Self::DeleteConfig { subject }
            | Self::SetMode { subject, .. }
            | Self::DeleteMode { subject } => subject.as_ref(),
        }
    }
}
