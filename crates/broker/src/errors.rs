//! Error mapping. How each API reports a rejected request: the admin API with an HTTP status, a code and a
//! hint at what to do next, Kafka's port with an error code.
//!
//! Must never: reject a request without the reason.

use std::time::Duration;

use chronik_common::admin::Problem;
use chronik_common::nearest;
use kafka_protocol::error::ResponseError;

use chronik_cluster::ProposalError;
use chronik_kafka::backend::Failure;
use chronik_metadata::{MetadataError, MetadataImage, Partition, Topic};

/// How long a change of the metadata may take.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(4);

/// The problem that the admin API reports when a proposal to the metadata fails.
pub(crate) fn problem(e: &ProposalError) -> Problem {
    match e {
        ProposalError::Refused(refused) => refusal(refused),
        ProposalError::TimedOut(_) => {
            let hint = "check whether the change was applied before you retry";
            Problem::new(504, "timed_out", "Timed out", e.to_string(), hint)
        }
        ProposalError::NoLeader(_) => Problem::new(
            503,
            "no_leader",
            "No metadata leader",
            e.to_string(),
            "see chronikctl health; try again once a majority of the nodes is up; if most are permanently lost, see chronik-server recover-metadata --help",
        ),
    }
}

/// The problem that the admin API reports when the metadata rejects a command.
pub(crate) fn refusal(refused: &MetadataError) -> Problem {
    let status = match refused {
        MetadataError::InvalidTopicName { .. }
        | MetadataError::InvalidPartitions { .. }
        | MetadataError::InvalidReplicationFactor { .. }
        | MetadataError::InvalidReplicaAssignment { .. }
        | MetadataError::InvalidConfig(_)
        | MetadataError::InvalidRequest { .. } => 422,
        MetadataError::UnknownTopic { .. }
        | MetadataError::UnknownTopicName { .. }
        | MetadataError::UnknownBroker { .. }
        | MetadataError::UnknownOperation { .. } => 404,
        _ => 409,
    };
    let hint = match refused {
        MetadataError::TopicExists { .. } => "change it with chronikctl topic alter, or choose another name",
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
        MetadataError::LimitReached { .. } => "delete what is no longer needed",
        MetadataError::InternalTopic { .. } => {
            "to remove offsets, delete consumer groups or their offsets: see chronikctl group"
        }
        _ => "see chronikctl status",
    };
    Problem::new(status, refused.code(), "MetadataError", refused.to_string(), hint)
}

/// The error that a Kafka client gets when a proposal to the metadata fails.
pub(crate) fn failure(e: ProposalError) -> Failure {
    let error = match &e {
        ProposalError::Refused(refused) => kafka_error(refused),
        ProposalError::NoLeader(_) => ResponseError::NotController,
        ProposalError::TimedOut(_) => ResponseError::RequestTimedOut,
    };
    Failure::new(error, e.to_string())
}

/// Kafka's error code for a command that the metadata rejects.
fn kafka_error(refused: &MetadataError) -> ResponseError {
    use ResponseError as Kafka;
    match refused {
        MetadataError::TopicExists { .. } => Kafka::TopicAlreadyExists,
        MetadataError::InvalidTopicName { .. } | MetadataError::InternalTopic { .. } => {
            Kafka::InvalidTopicException
        }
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

pub(crate) fn conflict(code: &str, detail: impl Into<String>, hint: impl Into<String>) -> Problem {
    Problem::new(409, code, "Conflict", detail, hint)
}

pub(crate) fn unprocessable(code: &str, detail: impl Into<String>, hint: impl Into<String>) -> Problem {
    Problem::new(422, code, "Unprocessable", detail, hint)
}

pub(crate) fn unavailable(code: &str, detail: impl Into<String>, hint: impl Into<String>) -> Problem {
    Problem::new(503, code, "Unavailable now", detail, hint)
}

pub(crate) fn unknown(code: &str, detail: String, similar: Option<&str>, list: &str) -> Problem {
    let suggestion = similar.map(|name| format!("did you mean '{name}'? ")).unwrap_or_default();
    Problem::new(404, code, "Not found", detail, format!("{suggestion}see {list}"))
}

pub(crate) fn unknown_topic(image: &MetadataImage, name: &str) -> Problem {
    let names: Vec<&str> = image.topics().map(|t| t.name.as_str()).collect();
    let detail = format!("topic '{}' does not exist", shortened(name));
    unknown("unknown_topic", detail, nearest(name, &names), "chronikctl topic list")
}

/// Cuts a name that a caller has sent to a readable length.
pub(crate) fn shortened(name: &str) -> String {
    name.chars().take(249).collect()
}

pub(crate) fn topic_named<'a>(image: &'a MetadataImage, name: &str) -> Result<&'a Topic, Problem> {
    image.topic(name).map(AsRef::as_ref).ok_or_else(|| unknown_topic(image, name))
}

pub(crate) fn partition_named<'a>(
    image: &'a MetadataImage,
    topic: &str,
    partition: i32,
) -> Result<&'a Partition, Problem> {
    let found = topic_named(image, topic)?;
    let index = usize::try_from(partition).ok();
    index.and_then(|index| found.partitions.get(index)).ok_or_else(|| {
        let last = found.partitions.len().saturating_sub(1);
        let detail = format!("topic '{topic}' has no partition {partition}: its partitions are 0 to {last}");
        unknown("unknown_partition", detail, None, "chronikctl partition list")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_door_says_the_same_refusal_in_its_own_codes() {
        let reason = || "why".to_owned();
        for (refused, status, code, kafka) in [
            (MetadataError::TopicExists { name: reason() }, 409, "topic_exists", 36),
            (MetadataError::UnknownTopicName { name: reason() }, 404, "unknown_topic", 3),
            (MetadataError::InvalidPartitions { reason: reason() }, 422, "invalid_partitions", 37),
            (
                MetadataError::InvalidReplicationFactor { reason: reason() },
                422,
                "invalid_replication_factor",
                38,
            ),
            (MetadataError::LimitReached { reason: reason() }, 409, "limit_reached", 44),
            (MetadataError::InternalTopic { reason: reason() }, 409, "internal_topic", 17),
            (MetadataError::InternalTopicSetting { reason: reason() }, 409, "internal_topic", 44),
            (MetadataError::InvalidRequest { reason: reason() }, 422, "invalid_request", 42),
        ] {
            let problem = refusal(&refused);
            assert_eq!((problem.status, problem.code.as_str()), (status, code));
            assert_eq!(failure(refused.into()).error.code(), kafka);
        }
        let patience = Duration::from_secs(1);
        for (error, status, kafka) in [
            (ProposalError::NoLeader(patience), 503, ResponseError::NotController),
            (ProposalError::TimedOut(patience), 504, ResponseError::RequestTimedOut),
        ] {
            assert_eq!((problem(&error).status, failure(error).error), (status, kafka));
        }
    }
}
