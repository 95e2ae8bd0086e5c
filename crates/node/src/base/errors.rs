//! The errors of the services. `admin/problem` maps a [`ServiceError`] to an HTTP response. Requests that only
//! Kafka clients send fail with a [`Failure`], which has Kafka's error code.
//!
//! Must never: reject a request without the reason, or know an HTTP status.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_admin_types::ErrorCode;
use chronik_archive::StoreError;
use chronik_util::nearest;
use kafka_protocol::error::ResponseError;

use crate::base::caller::Caller;
use chronik_cluster::ProposalError;
use chronik_cluster::calls::CallError;
use chronik_kafka::backend::Failure;
use chronik_metadata::{MetadataError, MetadataImage, Partition, Topic};
use chronik_util::retry::Retriable;

/// How long a change of the metadata may take.
pub const TIMEOUT: Duration = Duration::from_secs(4);
/// How many names a message lists.
const MAX_LISTED: usize = 100;

/// Why a service did not carry out an operator's request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ServiceError {
    /// The class of the failure, which decides the HTTP status.
    pub kind: ErrorKind,
    /// A stable code, such as `unknown_topic`.
    pub code: ErrorCode,
    /// A summary that is more specific than the kind.
    pub title: Option<&'static str>,
    /// What happened to which object.
    pub message: String,
    /// What to do next.
    pub remedy: String,
}

/// The class of a [`ServiceError`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorKind {
    /// The key lacks a right that this particular request needs.
    Forbidden,
    /// The request names an object that does not exist.
    NotFound,
    /// The cluster's current state does not allow the request.
    Conflict,
    /// The object has changed since the client read it.
    Stale,
    /// A value in the request is not valid.
    Invalid,
    /// The request cannot be served now, and is safe to retry.
    Unavailable,
    /// The change may or may not have been applied.
    TimedOut,
    /// A bug.
    Internal,
}

impl ServiceError {
    /// Creates an error without a title of its own. `remedy` states what the operator can do.
    pub fn new(
        kind: ErrorKind,
        code: ErrorCode,
        message: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { kind, code, title: None, message: message.into(), remedy: remedy.into() }
    }

    /// Sets the title of the problem that the admin API returns.
    #[must_use]
    pub fn with_title(self, title: &'static str) -> Self {
        Self { title: Some(title), ..self }
    }
}

impl Retriable for ServiceError {
    fn is_retriable(&self) -> bool {
        self.kind == ErrorKind::Unavailable
    }
}

impl From<ProposalError> for ServiceError {
    fn from(error: ProposalError) -> Self {
        match error {
            ProposalError::Refused(rejected) => rejected.into(),
            ProposalError::TimedOut(_) => {
                let remedy = "check whether the change was applied before you retry";
                Self::new(ErrorKind::TimedOut, ErrorCode::TimedOut, error.to_string(), remedy)
            }
            ProposalError::NoLeader(_) => {
                let remedy = "see chronikctl health; try again once a majority of the nodes is up; if most are permanently lost, see chronik-server recover-metadata --help";
                unavailable(ErrorCode::NoLeader, error.to_string(), remedy).with_title("No metadata leader")
            }
        }
    }
}

impl From<StoreError> for ServiceError {
    fn from(error: StoreError) -> Self {
        let remedy = match error {
            StoreError::Corrupt(_) => r#"see "Repair the archive" in backup.md"#,
            _ => "see chronikctl backup status, and the settings under object_store",
        };
        unavailable(ErrorCode::ArchiveUnavailable, error.to_string(), remedy)
    }
}

impl From<MetadataError> for ServiceError {
    fn from(error: MetadataError) -> Self {
        let kind = match error {
            MetadataError::InvalidTopicName { .. }
            | MetadataError::InvalidPartitions { .. }
            | MetadataError::InvalidReplicationFactor { .. }
            | MetadataError::InvalidReplicaAssignment { .. }
            | MetadataError::InvalidConfig(_)
            | MetadataError::InvalidRequest { .. } => ErrorKind::Invalid,
            MetadataError::UnknownTopic { .. }
            | MetadataError::UnknownTopicName { .. }
            | MetadataError::UnknownBroker { .. }
            | MetadataError::UnknownOperation { .. } => ErrorKind::NotFound,
            _ => ErrorKind::Conflict,
        };
        let remedy = match error {
            MetadataError::TopicExists { .. } => {
                "change it with chronikctl topic alter, or choose another name"
            }
            MetadataError::InvalidTopicName { .. } => "use up to 249 letters, digits, '.', '_' and '-'",
            MetadataError::InvalidPartitions { .. } => {
                "a topic needs at least one partition, and the partition count cannot be reduced"
            }
            MetadataError::InvalidReplicationFactor { .. } => {
                "the replication factor cannot exceed the number of nodes: see chronikctl node list"
            }
            MetadataError::InvalidReplicaAssignment { .. } => {
                "specify cluster members, without duplicates: see chronikctl node list"
            }
            MetadataError::InvalidConfig(_) | MetadataError::InternalTopicSetting { .. } => {
                "chronikctl topic describe shows every setting and its value"
            }
            MetadataError::LevelTooLow { .. } => {
                "chronikctl status shows which feature levels each node supports"
            }
            MetadataError::ChangedSince { .. } => "undo the later change first, or set the value directly",
            MetadataError::LimitReached { .. } => "delete what is no longer needed",
            MetadataError::InternalTopic { .. } => {
                "to remove offsets, delete consumer groups or their offsets: see chronikctl group"
            }
            MetadataError::RegistryTopic { .. } => {
                "change schemas with chronikctl schema; to replace the topic by a restored or linked one, disable the \
                 registry first"
            }
            _ => "see chronikctl status",
        };
        Self::new(kind, error.code(), error.to_string(), remedy).with_title("Refused")
    }
}

/// The error that a Kafka client gets when a proposal to the metadata fails.
pub fn failure(e: ProposalError) -> Failure {
    let error = match &e {
        ProposalError::Refused(rejected) => kafka_error(rejected),
        ProposalError::NoLeader(_) => ResponseError::NotController,
        ProposalError::TimedOut(_) => ResponseError::RequestTimedOut,
    };
    Failure::new(error, e.to_string())
}

/// The error that a Kafka client gets when a partition's leader gives no response.
pub fn call_failure(e: CallError) -> Failure {
    let error = match e {
        CallError::TimedOut(_) => ResponseError::RequestTimedOut,
        _ => ResponseError::NotLeaderOrFollower,
    };
    Failure::new(error, e.to_string())
}

/// Decodes a Kafka error code that another node has sent.
pub(crate) fn from_code(code: i16) -> ResponseError {
    ResponseError::try_from_code(code).unwrap_or(ResponseError::UnknownServerError)
}

/// Kafka's error code for a command that the metadata rejects.
fn kafka_error(rejected: &MetadataError) -> ResponseError {
    use ResponseError as Kafka;
    match rejected {
        MetadataError::TopicExists { .. } => Kafka::TopicAlreadyExists,
        MetadataError::InvalidTopicName { .. }
        | MetadataError::InternalTopic { .. }
        | MetadataError::RegistryTopic { .. } => Kafka::InvalidTopicException,
        MetadataError::UnknownTopic { .. } => Kafka::UnknownTopicId,
        MetadataError::UnknownTopicName { .. } => Kafka::UnknownTopicOrPartition,
        MetadataError::InvalidPartitions { .. } => Kafka::InvalidPartitions,
        MetadataError::InvalidReplicationFactor { .. }
        | MetadataError::LastBroker { .. }
        | MetadataError::TooFewBrokers { .. } => Kafka::InvalidReplicationFactor,
        MetadataError::InvalidReplicaAssignment { .. } => Kafka::InvalidReplicaAssignment,
        MetadataError::InvalidConfig(_) => Kafka::InvalidConfig,
        MetadataError::LimitReached { .. } | MetadataError::InternalTopicSetting { .. } => {
            Kafka::PolicyViolation
        }
        MetadataError::BrokerIdTaken { .. }
        | MetadataError::DirectoryRetired { .. }
        | MetadataError::StaleRenewal { .. }
        | MetadataError::BrokerExists { .. }
        | MetadataError::AddressTaken { .. } => Kafka::DuplicateBrokerRegistration,
        MetadataError::NotInvited { .. } | MetadataError::UnknownBroker { .. } => {
            Kafka::BrokerIdNotRegistered
        }
        MetadataError::OperationRunning { .. } => Kafka::ReassignmentInProgress,
        MetadataError::StaleMove { .. } => Kafka::NoReassignmentInProgress,
        MetadataError::LevelTooLow { .. }
        | MetadataError::LevelUnknown { .. }
        | MetadataError::BrokerLacksLevel { .. } => Kafka::UnsupportedVersion,
        _ => Kafka::InvalidRequest,
    }
}

/// Returns the error for a request that the current state of the cluster forbids.
pub fn conflict(code: ErrorCode, message: impl Into<String>, remedy: impl Into<String>) -> ServiceError {
    ServiceError::new(ErrorKind::Conflict, code, message, remedy)
}

/// Returns the error for a request that is wrong in itself.
pub fn invalid(code: ErrorCode, message: impl Into<String>, remedy: impl Into<String>) -> ServiceError {
    ServiceError::new(ErrorKind::Invalid, code, message, remedy)
}

/// Returns the error for a request that the cluster cannot serve at present.
pub fn unavailable(code: ErrorCode, message: impl Into<String>, remedy: impl Into<String>) -> ServiceError {
    ServiceError::new(ErrorKind::Unavailable, code, message, remedy)
}

/// The error of work on the blocking pool that did not finish.
pub fn stopping() -> ServiceError {
    unavailable(ErrorCode::Unavailable, "the node is stopping", "use another node")
}

/// The error for a request that needs a response from the leader of a partition, such as `orders-3`.
pub fn leaderless(partition: &str) -> ServiceError {
    let message = format!("the leader of {partition} is not responding");
    unavailable(ErrorCode::Leaderless, message, "see chronikctl health, and try again")
}

/// Returns the error for a missing object. Its remedy suggests the `similar` name and the command `list`.
pub fn unknown(code: ErrorCode, message: String, similar: Option<&str>, list: &str) -> ServiceError {
    let suggestion = similar.map_or_default(|name| format!("did you mean '{name}'? "));
    ServiceError::new(ErrorKind::NotFound, code, message, format!("{suggestion}see {list}"))
}

/// The error for a topic that does not exist. It suggests the nearest name that the caller may see.
pub fn unknown_topic(image: &MetadataImage, name: &str, caller: &Caller) -> ServiceError {
    let mut names: Vec<&str> = image.topics().map(|t| t.name.as_str()).collect();
    names.retain(|name| caller.sees_topic(name));
    let message = format!("topic '{}' does not exist", shortened(name));
    unknown(ErrorCode::UnknownTopic, message, nearest(name, &names), "chronikctl topic list")
}

/// The error for undoing a change that concerned an earlier topic of this name.
pub fn topic_replaced(image: &MetadataImage, name: &str) -> ServiceError {
    let (what, remedy) = match image.topic(name) {
        Some(_) => {
            ("deleted and created again", "the change concerned the earlier topic; set the values directly")
        }
        None => ("deleted", "restore it with chronikctl topic undelete, and try again"),
    };
    conflict(
        ErrorCode::ChangedSince,
        format!("topic {} has been {what} since the change", shortened(name)),
        remedy,
    )
}

/// Returns the conflict for an undo that would leave `object` unchanged.
pub fn already_undone(object: &str) -> ServiceError {
    conflict(
        ErrorCode::AlreadyUndone,
        format!("{object} is already as it was before the change"),
        "there is nothing to undo",
    )
}

/// Cuts a name that a caller has sent to a readable length.
pub fn shortened(name: &str) -> String {
    name.chars().take(249).collect()
}

/// Lists names in a message, each once; `None` if there are none.
pub fn listed(names: impl IntoIterator<Item = String>) -> Option<String> {
    let all = BTreeSet::from_iter(names);
    let more = (all.len() > MAX_LISTED).then(|| format!("and {} more", all.len() - MAX_LISTED));
    let shown: Vec<_> = all.into_iter().take(MAX_LISTED).chain(more).collect();
    (!shown.is_empty()).then(|| shown.join(", "))
}

/// Finds a topic, or returns the error for an unknown one as `caller` may see it.
pub fn topic_named<'a>(
    image: &'a MetadataImage,
    name: &str,
    caller: &Caller,
) -> Result<&'a Topic, ServiceError> {
    image.topic(name).map(AsRef::as_ref).ok_or_else(|| unknown_topic(image, name, caller))
}

/// Finds a partition. If only the number is wrong, the error states the valid range.
pub fn partition_named<'a>(
    image: &'a MetadataImage,
    topic: &str,
    partition: i32,
    caller: &Caller,
) -> Result<&'a Partition, ServiceError> {
    let found = topic_named(image, topic, caller)?;
    let index = usize::try_from(partition).ok();
    index.and_then(|index| found.partitions.get(index)).ok_or_else(|| {
        let last = found.partitions.len().saturating_sub(1);
        let message = format!("topic '{topic}' has no partition {partition}: its partitions are 0 to {last}");
        unknown(ErrorCode::UnknownPartition, message, None, "chronikctl partition list")
    })
}
