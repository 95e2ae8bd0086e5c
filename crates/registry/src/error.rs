//! The errors of requests, with Confluent's codes.

use std::fmt::Write;

use chronik_util::units;
use strum::VariantNames;
use uuid::Uuid;

use crate::{Level, Location, Mode, Permission, SchemaId, Subject, Version, Violation};

/// A feature of Confluent's registry that this one omits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[expect(missing_docs, reason = "their texts describe them")]
pub enum Feature {
    #[strum(serialize = "contexts")]
    Contexts,
    #[strum(serialize = "subject aliases")]
    Aliases,
    #[strum(serialize = "rule sets")]
    RuleSets,
    #[strum(serialize = "reserved fields (validateFields)")]
    ReservedFields,
    #[strum(serialize = "compatibility policies other than STRICT")]
    CompatibilityPolicies,
    #[strum(serialize = "encryption keys (the DEK registry)")]
    Encryption,
    #[strum(serialize = "exporters")]
    Exporters,
    #[strum(serialize = "associations")]
    Associations,
    #[strum(serialize = "schema tags and the catalog")]
    Tags,
    #[strum(serialize = "output formats other than 'serialized'")]
    OutputFormats,
}

/// Why a request failed. An error names only subjects that the caller supplied or may describe.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "their messages describe them")]
pub enum Error {
    #[error("{0}")]
    BadRequest(String),
    #[error("The schema registry has no such path")]
    UnknownPath,
    #[error("This path does not accept that method")]
    MethodNotAllowed,
    #[error("The body must be JSON: set Content-Type to {}", crate::http::MEDIA_TYPE)]
    UnsupportedMediaType,
    #[error(
        "The body is larger than {}: split the schema, and use references",
        size(crate::limits::BODY_BYTES)
    )]
    BodyTooLarge,
    #[error("Chronik's schema registry does not support {0}")]
    Unsupported(Feature),
    #[error("Access denied: this needs {0}")]
    Denied(Permission),
    #[error(
        "Access denied: a schema refers to a subject that you may not describe. Ask its owner for DESCRIBE on that subject"
    )]
    ReferenceDenied,
    // Some clients look for the words "not found".
    #[error("Subject '{0}' not found.")]
    SubjectNotFound(Subject),
    #[error("Version {0} not found.")]
    VersionNotFound(Version),
    #[error("Schema not found")]
    SchemaNotFound,
    #[error("Schema {0} not found")]
    IdNotFound(SchemaId),
    #[error("Schema {0} not found")]
    GuidNotFound(Uuid),
    #[error("Subject '{0}' was soft deleted. Set permanent=true to delete it permanently")]
    SubjectSoftDeleted(Subject),
    #[error("Subject '{0}' must be soft deleted first: repeat the request without permanent=true")]
    SubjectNotSoftDeleted(Subject),
    #[error("The {0} was soft deleted. Set permanent=true to delete it permanently")]
    VersionSoftDeleted(Location),
    #[error("The {0} must be soft deleted first: repeat the request without permanent=true")]
    VersionNotSoftDeleted(Location),
    #[error("Subject '{0}' has no configuration of its own. Set defaultToGlobal=true for the one in effect")]
    ConfigNotFound(Subject),
    #[error("Subject '{0}' has no mode of its own. Set defaultToGlobal=true for the one in effect")]
    ModeNotFound(Subject),
    #[error(
        "Schema being registered is incompatible with an earlier schema for subject '{subject}', whose level is {level}: {}",
        joined(violations)
    )]
    Incompatible { subject: Subject, level: Level, violations: Vec<Violation> },
    #[error("Invalid schema: {0}")]
    InvalidSchema(String),
    #[error(
        "Invalid schema: it refers to {0}, which does not exist or is deleted. Register that schema first"
    )]
    MissingReference(Location),
    #[error(
        "Compatibility with {location} is unknown: {cause}. Soft delete that version, or lower the level"
    )]
    Undecided { location: Location, cause: String },
    #[error("The version '{0}' is invalid: use a number from 1 to 2147483647, or 'latest'")]
    InvalidVersion(String),
    #[error("Invalid compatibility level: use one of {}", Level::VARIANTS.join(", "))]
    InvalidLevel,
    #[error("Invalid mode: use one of {}", Mode::VARIANTS.join(", "))]
    InvalidMode,
    #[error(
        "Invalid subject: it must have 1 to {} bytes, and no control characters",
        crate::limits::NAME_BYTES
    )]
    InvalidSubject,
    #[error("{0}")]
    NotPermitted(String),
    #[error("One or more references exist to {location}: {} must be deleted first", referrers(visible, *hidden))]
    Referenced { location: Location, visible: Vec<Location>, hidden: bool },
    #[error("{0} has been changed since")]
    ChangedSince(String),
    #[error("The schema is too large: {0}")]
    TooLarge(String),
    #[error(
        "The schema registry has reached its limit of {}: delete unused subjects permanently, or add memory",
        size(*limit)
    )]
    Full { limit: usize },
}

impl Error {
    /// The `error_code` of the response.
    pub fn code(&self) -> u32 {
        match self {
            Self::BadRequest(_) => 400,
            Self::UnknownPath => 404,
            Self::MethodNotAllowed => 405,
            Self::Incompatible { .. } => 409,
            Self::BodyTooLarge => 413,
            Self::UnsupportedMediaType => 415,
            Self::Denied(_) | Self::ReferenceDenied => 40301,
            Self::SubjectNotFound(_) => 40401,
            Self::VersionNotFound(_) => 40402,
            Self::SchemaNotFound | Self::IdNotFound(_) | Self::GuidNotFound(_) => 40403,
            Self::SubjectSoftDeleted(_) => 40404,
            Self::SubjectNotSoftDeleted(_) => 40405,
            Self::VersionSoftDeleted(_) => 40406,
            Self::VersionNotSoftDeleted(_) => 40407,
            Self::ConfigNotFound(_) => 40408,
            Self::ModeNotFound(_) => 40409,
            Self::InvalidSchema(_) | Self::MissingReference(_) | Self::Undecided { .. } => 42201,
            Self::InvalidVersion(_) => 42202,
            Self::InvalidLevel => 42203,
            Self::InvalidMode => 42204,
            Self::NotPermitted(_) | Self::ChangedSince(_) | Self::Unsupported(_) | Self::Full { .. } => 42205,
            Self::Referenced { .. } => 42206,
            Self::InvalidSubject => 42208,
            Self::TooLarge(_) => 42209,
        }
    }

    /// The HTTP status of the response.
    pub fn status(&self) -> u16 {
        let code = self.code();
        (if code < 1000 { code } else { code / 100 }) as u16
    }

    /// Whether a copy of the state that lags could be the cause, so that it should catch up and try again.
    pub fn is_missing(&self) -> bool {
        matches!(self.code(), 40401..=40403 | 40408 | 40409) || matches!(self, Self::MissingReference(_))
    }
}

pub(crate) fn size(bytes: usize) -> String {
    units::bytes(bytes as u64)
}

fn joined(violations: &[Violation]) -> String {
    violations.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}

fn referrers(visible: &[Location], hidden: bool) -> String {
    let mut text = visible.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    if hidden {
        let _ = write!(
            text,
            "{}the versions of other owners, which you may not describe,",
            if text.is_empty() { "" } else { " and " }
        );
    }
    text
}
