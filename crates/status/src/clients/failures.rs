//! Diagnoses the error codes that a client has received, and the unit of its timestamps.

use std::cmp::Reverse;

use chronik_admin_types::units::{count, duration, seconds_between};
use chronik_admin_types::v1::{Diagnosis, WRONG_TIMESTAMP_UNIT};
use chronik_metadata::{MAX_MESSAGE_BYTES_LIMIT, max_message_bytes};
use chronik_vitals::ErrorCount;
use kafka_protocol::error::ResponseError as Error;
use kafka_protocol::messages::ApiKey;

use super::topics::is_unknown_topic;
use super::{Client, Evidence};
use crate::advice::{
    APPLICATION_ID, ASSIGNMENT_STRATEGY, AUTO_OFFSET_RESET, GROUP_ID, GROUP_INSTANCE_ID,
    GROUP_MAX_SESSION_TIMEOUT, GROUP_MIN_SESSION_TIMEOUT, GROUP_PROTOCOL, MAX_REQUEST_SIZE, SASL_MECHANISM,
    SECURITY_PROTOCOL, SESSION_TIMEOUT, Suggestion, TIMESTAMP_AFTER, TIMESTAMP_BEFORE,
    TRANSACTION_MAX_TIMEOUT, TRANSACTION_TIMEOUT, TRANSACTIONAL_ID, cluster_fault, diagnosis,
};

/// An error that working clients also get is a problem once it has occurred this often, for this long, and recently.
const PERSISTENT_COUNT: u64 = 10;
const PERSISTENT_MIN_DURATION_MS: i64 = 15_000;
const PERSISTENT_MAX_AGE_MS: i64 = 15_000;

/// Returns one diagnosis for each kind of problem, from its most frequent error.
pub(super) fn diagnose(client: &Client, evidence: &Evidence<'_>) -> Vec<Diagnosis> {
    let mut errors = Vec::from_iter(client.errors());
    errors.sort_by_key(|error| (error.resource.is_empty(), Reverse(error.count)));
    let mut diagnoses = Vec::from_iter(misscaled_timestamps(client, evidence));
    errors.retain(|error| diagnoses.is_empty() || error.error() != Error::InvalidTimestamp);
    for found in errors.into_iter().filter_map(|error| explain(error, client, evidence)) {
        if diagnoses.iter().all(|other| other.code != found.code) {
            diagnoses.push(found);
        }
    }
    diagnoses
}

fn misscaled_timestamps(client: &Client, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    let timestamp = client.activity.misscaled?;
    let (unit, topic) = (timestamp.unit()?, &evidence.snapshot.image.topic_by_id(&timestamp.topic)?.name);
    let effect = if client.errors().iter().any(|error| error.error() == Error::InvalidTimestamp) {
        "The topic rejects these records with INVALID_TIMESTAMP"
    } else if unit == "seconds" {
        "These records seem to be from 1970, so retention deletes them at once"
    } else {
        "These records seem to be from the far future, so retention by time never deletes them"
    };
    let cause = format!("Its timestamps in {topic}, such as {}, are in {unit}. {effect}.", timestamp.value);
    let remedy = "Have the producer set timestamps in milliseconds since 1970, or set none.";
    (evidence.sees_topic)(topic).then(|| diagnosis(WRONG_TIMESTAMP_UNIT, cause, remedy, None))
}

fn explain(error: &ErrorCount, client: &Client, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    let now_ms = evidence.snapshot.taken_at_ms;
    let is_persistent = error.count >= PERSISTENT_COUNT
        && error.last_ms - error.first_ms >= PERSISTENT_MIN_DURATION_MS
        && now_ms - error.last_ms <= PERSISTENT_MAX_AGE_MS;
    let (is_produce, is_closed) = (error.api_key() == Some(ApiKey::Produce), error.api.is_none());
    let cause = describe(error, now_ms);
    let topic = evidence.snapshot.image.topic(&error.resource).map(|topic| &*topic.name);
    let group = client.activity.groups.keys().next().filter(|_| client.activity.groups.len() == 1);
    if let Some((code, remedy, suggestion)) = known_remedy(error, topic, group.map(String::as_str)) {
        return Some(diagnosis(code, cause, remedy, suggestion));
    }
    let unavailable = |cause| {
        let remedy =
            "Restore the nodes, disks or capacity that health names. The client can retry until then.";
        cluster_fault("cluster_unavailable", cause, remedy, Suggestion::Health)
    };
    match error.error() {
        Error::MessageTooLarge if is_produce => Some(too_large(error, cause, client, evidence)),
        Error::NotEnoughReplicas
        | Error::KafkaStorageError
        | Error::RequestTimedOut
        | Error::UnknownServerError => Some(unavailable(cause)),
        Error::NotLeaderOrFollower
        | Error::LeaderNotAvailable
        | Error::CoordinatorNotAvailable
        | Error::CoordinatorLoadInProgress
        | Error::NotCoordinator => is_persistent.then(|| unavailable(cause)),
        // Other rules explain these, with the current ACLs and topics.
        Error::TopicAuthorizationFailed
        | Error::GroupAuthorizationFailed
        | Error::ClusterAuthorizationFailed
        | Error::TransactionalIdAuthorizationFailed
            if client.activity.counters.denials > 0 =>
        {
            None
        }
        _ if is_unknown_topic(error) && (topic.is_none() || error.api_key() == Some(ApiKey::Metadata)) => {
            None
        }
        other if is_persistent || is_closed || (is_produce && !other.is_retriable()) => {
            let remedy = "Look for this error in the application's log, and correct the request.";
            Some(diagnosis("requests_failing", cause, remedy, None))
        }
        _ => None,
    }
}

/// The code, remedy and command for an error that always has the same cause.
fn known_remedy<'a>(
    error: &'a ErrorCount,
    topic: Option<&'a str>,
    group: Option<&'a str>,
) -> Option<(&'static str, String, Option<Suggestion<'a>>)> {
    let (is_produce, is_closed) = (error.api_key() == Some(ApiKey::Produce), error.api.is_none());
    let (describe_topic, describe_group) =
        (topic.map(Suggestion::DescribeTopic), group.map(Suggestion::DescribeGroup));
    Some(match error.error() {
        Error::SaslAuthenticationFailed => (
            "login_failed",
            format!("Give the client the {SECURITY_PROTOCOL} and {SASL_MECHANISM} of the listener, and a current user name and password, token or certificate."),
            Some(if error.resource.is_empty() { Suggestion::ListUsers } else { Suggestion::DescribeUser(&error.resource) }),
        ),
        Error::NetworkException if is_closed => (
            "tls_failed",
            format!("Give the client the {SECURITY_PROTOCOL} of the listener. With TLS, each side must trust the other's certificate."),
            None,
        ),
        Error::UnsupportedVersion if is_closed => (
            "unsupported_request",
            "Let the client negotiate API versions, or turn off the feature that needs this API.".into(),
            None,
        ),
        Error::MessageTooLarge if is_closed => (
            "request_too_large",
            format!("Lower {MAX_REQUEST_SIZE} in the client. A request can have at most 100 MiB."),
            None,
        ),
        Error::InvalidRecord | Error::CorruptMessage if is_produce => (
            "invalid_record",
            "Correct the records as the message describes, or change the topic's settings.".into(),
            describe_topic,
        ),
        Error::InvalidTimestamp => (
            "invalid_timestamp",
            format!("Correct the producer's clock, or its timestamps, which are in milliseconds. The limits are the topic's {TIMESTAMP_BEFORE} and {TIMESTAMP_AFTER}."),
            describe_topic,
        ),
        Error::PolicyViolation if is_produce => {
            ("read_only_topic", "Produce to the source cluster, or promote this copy.".into(), describe_topic)
        }
        Error::InvalidTopicException => (
            "invalid_topic",
            "Use a topic that is not internal, with a name of letters, digits, dots, underscores and hyphens.".into(),
            None,
        ),
        Error::ProducerFenced | Error::InvalidProducerEpoch => (
            "producer_fenced",
            format!("Give each instance its own {TRANSACTIONAL_ID}, and end each transaction within {TRANSACTION_TIMEOUT}."),
            Some(Suggestion::ListTransactions),
        ),
        Error::InvalidTransactionTimeout => (
            "transaction_timeout_rejected",
            format!("Lower {TRANSACTION_TIMEOUT} to the nodes' {TRANSACTION_MAX_TIMEOUT}."),
            None,
        ),
        Error::OffsetOutOfRange if error.api_key() == Some(ApiKey::Fetch) => (
            "offset_out_of_range",
            format!("The consumer has stopped or jumped to {AUTO_OFFSET_RESET}. Reset its offsets. If retention deleted unread records, raise it or consume faster."),
            describe_topic,
        ),
        Error::InconsistentGroupProtocol | Error::UnsupportedAssignor => (
            "incompatible_member",
            format!("Use the {ASSIGNMENT_STRATEGY} and {GROUP_PROTOCOL} of the other members, or another {GROUP_ID}."),
            describe_group,
        ),
        Error::InvalidSessionTimeout => (
            "session_timeout_rejected",
            format!("Set {SESSION_TIMEOUT} between the nodes' {GROUP_MIN_SESSION_TIMEOUT} and {GROUP_MAX_SESSION_TIMEOUT}."),
            None,
        ),
        Error::FencedInstanceId | Error::UnreleasedInstanceId => {
            ("duplicate_instance_id", format!("Give each consumer its own {GROUP_INSTANCE_ID}."), describe_group)
        }
        Error::InvalidRequest | Error::StreamsInvalidTopology | Error::StreamsInvalidTopologyEpoch | Error::StreamsTopologyFenced
            if error.api_key() == Some(ApiKey::StreamsGroupHeartbeat) =>
        {
            let remedy = format!("Follow the message. Otherwise run the group's topology again, or use another {APPLICATION_ID}.");
            ("streams_topology", remedy, describe_group)
        }
        _ => return None,
    })
}

fn describe(error: &ErrorCount, now_ms: i64) -> String {
    let subject = match (error.api, &*error.resource) {
        (None, "") => "Its connection".to_owned(),
        (None, user) => format!("Its connection as {user}"),
        (Some(_), "") => error.api_name(),
        (Some(_), resource) => format!("{} for {resource}", error.api_name()),
    };
    let (times, age) = (count(error.count, "time"), duration(seconds_between(error.last_ms, now_ms)));
    let (colon, message) =
        (if error.message.is_empty() { "" } else { ": " }, error.message.trim_end_matches('.'));
    format!("{subject} failed {times} with {}, last {age} ago{colon}{message}.", error.name())
}

fn too_large(error: &ErrorCount, cause: String, client: &Client, evidence: &Evidence<'_>) -> Diagnosis {
    let (snapshot, size) = (evidence.snapshot, client.activity.oversized_bytes);
    let ceiling = MAX_MESSAGE_BYTES_LIMIT as u64;
    let topic = snapshot.image.topic(&error.resource);
    // A batch within the limit was too large after decompression, or the limit has been raised since.
    let topic =
        topic.filter(|topic| size > max_message_bytes(topic, &snapshot.defaults) as u64 && size <= ceiling);
    let raise =
        topic.map(|it| Suggestion::RaiseMessageLimit(&it.name, size.next_power_of_two().min(ceiling)));
    let alternative = if raise.is_some() { ", or raise the topic's limit" } else { "" };
    let remedy = format!("These records were not stored. Send smaller records and batches{alternative}.");
    diagnosis("record_too_large", cause, remedy, raise)
}
