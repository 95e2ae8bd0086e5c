//! Why the service did not serve a request, for Confluent's API and for the admin API.

use chronik_admin_types::ErrorCode;
use chronik_node::base::errors::{ErrorKind, ServiceError, conflict, invalid, unavailable, unknown};
use chronik_registry::Error;

/// Why a request failed. It names only subjects and topics that the caller may describe.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The registry's rules reject it.
    #[error(transparent)]
    Rejected(#[from] Error),
    /// The cluster has no registry.
    #[error("the schema registry is not enabled")]
    Disabled,
    /// The topic cannot be read or written now. Nothing was changed.
    #[error("the schema registry is unavailable: {0}")]
    Unavailable(String),
    /// The change may or may not have been made.
    #[error("the outcome of the change is unknown: {0}")]
    UnknownOutcome(String),
    /// The topic accepts no records.
    #[error("the schema registry is read-only: {cause}")]
    ReadOnly {
        /// Why.
        cause: String,
        /// How an operator ends it.
        remedy: &'static str,
    },
    /// Retained records need a schema that would be deleted permanently.
    #[error("{0}")]
    InUse(String),
    /// Records that may need such a schema have not been scanned yet.
    #[error("{0}")]
    ScanIncomplete(String),
}

impl Failure {
    pub(crate) fn interrupted() -> Self {
        Self::Unavailable("the request was interrupted; see the node's log".to_owned())
    }

    /// The HTTP status and the `error_code` of Confluent's API.
    pub fn codes(&self) -> (u16, u32) {
        match self {
            Self::Rejected(error) => (error.status(), error.code()),
            Self::Disabled | Self::Unavailable(_) => (503, 50003),
            Self::UnknownOutcome(_) => (500, 50002),
            Self::ReadOnly { .. } | Self::InUse(_) | Self::ScanIncomplete(_) => (422, 42205),
        }
    }

    /// The message of Confluent's API, which includes the remedy.
    pub fn message(&self) -> String {
        let remedy = match self {
            Self::Rejected(error) => return error.to_string(),
            Self::Disabled => "finish the upgrade of the cluster, and see chronikctl health",
            Self::Unavailable(_) => "try again",
            Self::UnknownOutcome(_) => "repeat the request",
            Self::ReadOnly { remedy, .. } => remedy,
            Self::InUse(_) => "wait until retention has deleted those records, or set force=true",
            Self::ScanIncomplete(_) => "repeat the request to continue the scan, or set force=true",
        };
        format!("{self}; {remedy}")
    }
}

impl From<Failure> for ServiceError {
    fn from(failure: Failure) -> Self {
        let message = failure.to_string();
        match failure {
            Failure::Rejected(error) => rejection(error),
            Failure::Disabled => {
                let remedy = "set enabled = true in [schema_registry] of the nodes' files, and restart them";
                Self::new(ErrorKind::NotFound, ErrorCode::RegistryDisabled, message, remedy)
            }
            Failure::Unavailable(_) => {
                unavailable(ErrorCode::RegistryUnavailable, message, "see chronikctl health, and try again")
            }
            Failure::UnknownOutcome(_) => {
                Self::new(ErrorKind::TimedOut, ErrorCode::TimedOut, message, "see chronikctl schema list")
            }
            Failure::ReadOnly { remedy, .. } => conflict(ErrorCode::RegistryReadOnly, message, remedy),
            Failure::InUse(_) => {
                let remedy = "a soft deletion keeps those records readable; --force makes them unreadable";
                conflict(ErrorCode::SchemaInUse, message, remedy)
            }
            Failure::ScanIncomplete(_) => conflict(
                ErrorCode::ScanIncomplete,
                message,
                "repeat the command to continue the scan, or add --force",
            ),
        }
    }
}

/// The registry's messages are written for Confluent's API, and most include their remedy.
fn rejection(error: Error) -> ServiceError {
    const LIST: &str = "chronikctl schema list --deleted";
    let message = error.to_string();
    match error {
        Error::Denied(_) | Error::ReferenceDenied => {
            let remedy = "an administrator can allow it with an ACL entry for your principal; see chronikctl acl create --help";
            ServiceError::new(ErrorKind::Forbidden, ErrorCode::AclDenied, message, remedy)
        }
        Error::SubjectNotFound(subject) => {
            unknown(ErrorCode::UnknownSubject, format!("subject '{subject}' does not exist"), None, LIST)
        }
        Error::VersionNotFound(version) => {
            unknown(ErrorCode::UnknownSchema, format!("the subject has no version {version}"), None, LIST)
        }
        Error::SchemaNotFound | Error::IdNotFound(_) | Error::GuidNotFound(_) => {
            unknown(ErrorCode::UnknownSchema, message, None, LIST)
        }
        Error::SubjectSoftDeleted(subject) => already_deleted(&format!("subject '{subject}'")),
        Error::VersionSoftDeleted(location) => already_deleted(&location.to_string()),
        Error::Incompatible { .. } => {
            let message = message.trim_end_matches('.');
            conflict(ErrorCode::IncompatibleSchema, message, "chronikctl schema check lists the fields")
        }
        Error::ChangedSince(_) => conflict(ErrorCode::ChangedSince, message, "undo the later change first"),
        Error::Full { .. } => {
            conflict(ErrorCode::LimitReached, message, "see chronikctl schema list --deleted")
        }
        Error::InvalidSchema(_) | Error::MissingReference(_) | Error::TooLarge(_) => {
            invalid(ErrorCode::InvalidSchema, message, "check that --format and --reference fit the schema")
        }
        Error::NotPermitted(_) | Error::Referenced { .. } | Error::Undecided { .. } => {
            conflict(ErrorCode::SchemaConflict, message, "see chronikctl schema list")
        }
        _ => invalid(ErrorCode::InvalidRequest, message, "see chronikctl schema --help"),
    }
}

fn already_deleted(object: &str) -> ServiceError {
    let remedy = "add --permanent to make its records unreadable too";
    conflict(ErrorCode::NothingChanged, format!("{object} is already soft-deleted"), remedy)
}
