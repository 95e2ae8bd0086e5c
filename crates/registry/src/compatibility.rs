//! Chooses the versions that a new schema is compared with, and collects the violations.

use std::fmt;
use std::sync::Arc;

use chronik_formats::{Direction, Incompatibility, Schema, Validation};

use crate::error::size;
use crate::limits::{CHECKED_BYTES, VIOLATIONS};
use crate::parser::Parser;
use crate::{
    Authorizer, Config, Content, Deleted, Error, Level, Metadata, Registration, State, Subject, Version,
};

/// A reason why a new schema is incompatible with a version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The version.
    pub version: Version,
    /// Which of the two cannot read the other's records.
    pub direction: Direction,
    /// The kind, the field, the cause and the remedy.
    pub incompatibility: Incompatibility,
}

impl fmt::Display for Violation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { version, direction, incompatibility: Incompatibility { kind, path, cause, remedy } } =
            self;
        match direction {
            Direction::Backward => write!(formatter, "The new schema cannot read version {version}")?,
            Direction::Forward => write!(formatter, "Version {version} cannot read the new schema")?,
        }
        let at = if path.is_empty() { "" } else { " at " };
        write!(formatter, " ({kind}{at}{path}): {cause}. Remedy: {remedy}.")
    }
}

impl State {
    /// The metadata of a new version: its own or else the latest version's, between the configured layers.
    pub(crate) fn new_metadata(
        &self,
        subject: &Subject,
        own: Option<&Metadata>,
        config: &Config,
    ) -> Option<Metadata> {
        let own = own.or_else(|| self.latest(subject, Deleted::Exclude).ok()?.content.metadata.as_ref());
        Metadata::merged([config.default_metadata.as_ref(), own, config.override_metadata.as_ref()])
    }

    /// The versions that the subject's level protects from a new one with this metadata, the newest first.
    pub(crate) fn protected_versions(
        &self,
        subject: &Subject,
        metadata: Option<&Metadata>,
        config: &Config,
    ) -> Vec<&Arc<Registration>> {
        let group =
            config.compatibility_group.as_ref().and_then(|key| Some((key, metadata?.properties.get(key)?)));
        let versions = self.versions(subject, Deleted::Exclude).rev();
        versions
            .filter(|found| group.is_none_or(|(key, value)| found.content.property(key) == Some(value)))
            .take(if config.level.is_some_and(Level::is_transitive) { usize::MAX } else { 1 })
            .collect()
    }

    /// Validates a new schema. Returns it with the violations of the first of the versions that has any.
    pub(crate) fn compare(
        &self,
        submitted: &Content,
        versions: &[&Arc<Registration>],
        directions: &[Direction],
        authorizer: Authorizer<'_>,
    ) -> Result<(Schema, Vec<Violation>), Error> {
        let mut parser = Parser::new(self, authorizer);
        let schema = parser.parse(submitted, Validation::Strict)?;
        let own_bytes = std::mem::take(&mut parser.bytes);
        let mut violations = Vec::new();
        for found in versions {
            if directions.is_empty() || !violations.is_empty() {
                break;
            }
            let undecided = |cause| Error::Undecided { location: found.location.clone(), cause };
            if parser.bytes > CHECKED_BYTES {
                let limit = size(CHECKED_BYTES);
                return Err(undecided(format!("the comparisons with later versions already exceed {limit}")));
            }
            parser.bytes += own_bytes;
            let old = parser.parse(&found.content, Validation::Lenient).map_err(|error| match error {
                Error::ReferenceDenied => error,
                Error::MissingReference(target) => {
                    undecided(format!("it refers to {target}, which does not exist"))
                }
                Error::InvalidSchema(cause) | Error::TooLarge(cause) => undecided(cause),
                other => undecided(other.to_string()),
            })?;
            let version = found.location.version;
            for &direction in directions {
                let found = schema
                    .incompatibilities(&old, direction)
                    .map_err(|error| undecided(format!("{error:#}")))?;
                violations.extend(found.into_iter().map(|incompatibility| Violation {
                    version,
                    direction,
                    incompatibility,
                }));
            }
        }
        violations.truncate(VIOLATIONS);
        Ok((schema, violations))
    }
}
