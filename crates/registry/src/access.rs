//! The permissions that requests need, and the caller's view of the state.
//!
//! Must never: have a default that allows.

use std::fmt;

use chronik_acl::Operation;

use crate::{Candidate, Change, Content, Error, Query, Reference, Subject};

/// What an operation applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource<'a> {
    /// The settings and the ids that all subjects share. The ACLs of the cluster apply.
    Registry,
    /// A subject. The ACLs of [`topic_of`] apply.
    Subject(&'a str),
}

/// Decides what the caller of one request may do.
pub type Authorizer<'a> = &'a dyn Fn(Operation, Resource<'_>) -> bool;

/// The topic whose ACLs apply to a subject: `T` for `T-key` and `T-value`, and otherwise the subject itself.
pub fn topic_of(subject: &str) -> &str {
    let topic = subject.strip_suffix("-value").or_else(|| subject.strip_suffix("-key"));
    topic.filter(|topic| !topic.is_empty()).unwrap_or(subject)
}

/// An operation that a request needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Permission {
    /// The operation.
    pub operation: Operation,
    /// Its subject, or `None` for the registry.
    pub subject: Option<Subject>,
}

impl Permission {
    /// An operation on a subject.
    pub fn on(operation: Operation, subject: &Subject) -> Self {
        Self { operation, subject: Some(subject.clone()) }
    }

    /// Fails unless the caller has it.
    pub fn require(self, authorizer: Authorizer<'_>) -> Result<(), Error> {
        let resource = self.subject.as_deref().map_or(Resource::Registry, Resource::Subject);
        if authorizer(self.operation, resource) { Ok(()) } else { Err(Error::Denied(self)) }
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.subject {
            Some(subject) => {
                write!(
                    formatter,
                    "{} on topic '{}', for subject '{subject}'",
                    self.operation,
                    topic_of(subject)
                )
            }
            None => write!(formatter, "{} on the cluster", self.operation),
        }
    }
}

impl Query {
    /// What the caller needs. Queries that name no subject need nothing, and their results are filtered.
    pub fn permissions(&self) -> Vec<Permission> {
        match self {
            Self::Schema { .. }
            | Self::SubjectsOfId { .. }
            | Self::VersionsOfId { .. }
            | Self::Schemas { .. }
            | Self::Subjects { .. }
            | Self::Config { subject: None, .. }
            | Self::Mode { subject: None, .. } => Vec::new(),
            Self::Versions { subject, .. }
            | Self::Version { subject, .. }
            | Self::LatestWithMetadata { subject, .. }
            | Self::ReferencedBy { subject, .. }
            | Self::Config { subject: Some(subject), .. }
            | Self::Mode { subject: Some(subject), .. } => vec![Permission::on(Operation::Describe, subject)],
            Self::Lookup { candidate, .. } | Self::Compatibility { candidate, .. } => {
                candidate.permissions(Operation::Describe)
            }
        }
    }
}

impl Change {
    /// What the caller needs. An import that replaces a version also needs `DELETE`.
    pub fn permissions(&self) -> Vec<Permission> {
        let settings = |subject| Permission { operation: Operation::AlterConfigs, subject };
        match self {
            Self::Register { candidate, .. } => candidate.permissions(Operation::Write),
            // Whoever chooses ids can use up those of all subjects.
            Self::Import(import) => {
                [import.candidate.permissions(Operation::Write), vec![settings(None)]].concat()
            }
            Self::Restore(earlier) => {
                with_references(Operation::Write, &earlier.location.subject, &earlier.content.references)
            }
            Self::DeleteSubject { subject, .. } | Self::DeleteVersion { subject, .. } => {
                vec![Permission::on(Operation::Delete, subject)]
            }
            Self::SetConfig { subject, .. }
            | Self::DeleteConfig { subject }
            | Self::SetMode { subject, .. }
            | Self::DeleteMode { subject } => vec![settings(subject.clone())],
        }
    }
}

impl Candidate {
    fn permissions(&self, operation: Operation) -> Vec<Permission> {
        with_references(operation, &self.subject, &self.references)
    }
}

fn with_references(operation: Operation, subject: &Subject, references: &[Reference]) -> Vec<Permission> {
    let references = references.iter().map(|used| Permission::on(Operation::Describe, &used.subject));
    [Permission::on(operation, subject)].into_iter().chain(references).collect()
}

pub(crate) fn require_all(permissions: Vec<Permission>, authorizer: Authorizer<'_>) -> Result<(), Error> {
    permissions.into_iter().try_for_each(|permission| permission.require(authorizer))
}

/// Whether the caller may describe a subject.
pub fn sees(authorizer: Authorizer<'_>, subject: &str) -> bool {
    authorizer(Operation::Describe, Resource::Subject(subject))
}

/// Whether the caller may learn the names of the subjects that a schema refers to.
pub fn sees_references(authorizer: Authorizer<'_>, content: &Content) -> bool {
    content.references.iter().all(|reference| sees(authorizer, &reference.subject))
}
