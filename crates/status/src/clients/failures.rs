//! Diagnoses the error codes that a client has received.

use std::cmp::Reverse;

use chronik_admin_types::units::{count, duration, seconds_between};
use chronik_admin_types::v1::{Diagnosis, streams_application_ids};
use chronik_metadata::{MAX_MESSAGE_BYTES_LIMIT, MetadataImage, max_message_bytes};
use chronik_util::{CommandLine, nearest};
use chronik_vitals::ErrorCount;
use kafka_protocol::error::ResponseError as Error;
use kafka_protocol::messages::ApiKey;

use super::{Client, Evidence, access, cluster_fault, diagnosis};

/// An error that working clients also get is a problem once it has occurred this often, for this long, and recently.
const PERSISTENT_COUNT: u64 = 10;
const PERSISTENT_MIN_DURATION_MS: i64 = 15_000;
const PERSISTENT_MAX_AGE_MS: i64 = 15_000;

/// Finds the topics that clients may have meant, with a bounded effort for all clients together.
pub(super) struct Misspellings<'a> {
    image: &'a MetadataImage,
    searches_left: u32,
}

impl<'a> Misspellings<'a> {
    pub(super) fn new(image: &'a MetadataImage) -> Self {
        Self { image, searches_left: 20 }
    }

    fn correct(&mut self, name: &str) -> Option<&'a str> {
        self.searches_left = self.searches_left.checked_sub(1)?;
        nearest(name, &self.image.topics().map(|topic| topic.name.as_str()).collect::<Vec<_>>())
    }
}

/// Returns one diagnosis for each kind of problem, from its most frequent error.
pub(super) fn diagnose(
    client: &Client,
    evidence: &Evidence<'_>,
    misspellings: &mut Misspellings<'_>,
) -> Vec<Diagnosis> {
    let mut errors = Vec::from_iter(client.errors());
    errors.sort_by_key(|error| (error.resource.is_empty(), Reverse(error.count)));
    let not_created =
        client.activity.denials.iter().filter(|denial| access::is_auto_creation(client, denial));
    let unknown = errors.iter().filter(|error| is_unknown_topic(error)).map(|error| &error.resource);
    let missing = unknown.chain(not_created.map(|denial| &denial.name));
    let missing = missing.filter(|name| !name.is_empty() && evidence.snapshot.image.topic(name).is_none());
    // A missing source topic is the reason why a Streams application has not created its own.
    let missing = missing.min_by_key(|name| is_streams_topic(name));
    let mut diagnoses = Vec::from_iter(missing.map(|name| unknown_topic(name, misspellings)));
    for found in errors.into_iter().filter_map(|error| explain(error, client, evidence)) {
        if diagnoses.iter().all(|other| other.code != found.code) {
            diagnoses.push(found);
        }
    }
    diagnoses
}

fn is_unknown_topic(error: &ErrorCount) -> bool {
    error.error() == Error::UnknownTopicOrPartition
        && matches!(error.api_key(), Some(ApiKey::Metadata | ApiKey::Produce | ApiKey::Fetch))
}

fn is_streams_topic(name: &str) -> bool {
    streams_application_ids(name).next().is_some()
}

fn unknown_topic(name: &str, misspellings: &mut Misspellings<'_>) -> Diagnosis {
    let cause = format!("It uses the topic {name}, which does not exist.");
    let (remedy, command) = if misspellings.image.deleted_topic(name).is_some() {
        ("The topic was deleted. Stop the client, or restore the topic.".to_owned(), "topic undelete")
    } else if is_streams_topic(name) {
        let remedy = "Kafka Streams creates such topics itself, with the partitions that it needs. Check that the application's source topics exist, and that it may create topics that begin with its application.id.";
        return diagnosis("unknown_topic", cause, remedy, None);
    } else {
        let meant =
            misspellings.correct(name).map(|meant| format!(" (did it mean {meant}?)")).unwrap_or_default();
        (format!("Correct the name in the client{meant}, or create the topic."), "topic create")
    };
    diagnosis("unknown_topic", cause, remedy, Some(CommandLine::new(command).operand(name)))
}

fn explain(error: &ErrorCount, client: &Client, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    let now_ms = evidence.snapshot.taken_at_ms;
    let is_persistent = error.count >= PERSISTENT_COUNT
        && error.last_ms - error.first_ms >= PERSISTENT_MIN_DURATION_MS
        && now_ms - error.last_ms <= PERSISTENT_MAX_AGE_MS;
    let (is_produce, is_closed) = (error.api_key() == Some(ApiKey::Produce), error.api.is_none());
    let cause = describe(error, now_ms);
    let unavailable = |cause| {
        let remedy =
            "Restore the nodes, disks or capacity that health names. The client can retry until then.";
        cluster_fault("cluster_unavailable", cause, remedy, CommandLine::new("health"))
    };
    let topic = evidence.snapshot.image.topic(&error.resource);
    let describe_topic = topic.map(|topic| CommandLine::new("topic describe").operand(&topic.name));
    let group = client.activity.groups.keys().next().filter(|_| client.activity.groups.len() == 1);
    let describe_group = group.map(|group| CommandLine::new("group describe").operand(group));
    let (code, remedy, command) = match error.error() {
        Error::SaslAuthenticationFailed => (
            "login_failed",
            "Give the client the security.protocol and sasl.mechanism of the listener, and a current user name and password, token or certificate.",
            Some(CommandLine::new("user list")),
        ),
        Error::NetworkException if is_closed => (
            "tls_failed",
            "Give the client the security.protocol of the listener. With TLS, each side must trust the other's certificate.",
            None,
        ),
        Error::UnsupportedVersion if is_closed => (
            "unsupported_request",
            "Let the client negotiate API versions, or turn off the feature that needs this API.",
            None,
        ),
        Error::MessageTooLarge if is_closed => (
            "request_too_large",
            "Lower max.request.size in the client. A request can have at most 100 MiB.",
            None,
        ),
        Error::MessageTooLarge if is_produce => return Some(too_large(error, cause, client, evidence)),
        Error::InvalidRecord | Error::CorruptMessage if is_produce => (
            "invalid_record",
            "Correct the records as the message describes, or change the topic's settings.",
            describe_topic,
        ),
        Error::InvalidTimestamp => (
            "invalid_timestamp",
            "Correct the producer's clock, or its timestamps, which are in milliseconds. The limits are the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms.",
            describe_topic,
        ),
        Error::PolicyViolation if is_produce => {
            ("read_only_topic", "Produce to the source cluster, or promote this copy.", describe_topic)
        }
        Error::InvalidTopicException => (
            "invalid_topic",
            "Use a topic that is not internal, with a name of letters, digits, dots, underscores and hyphens.",
            None,
        ),
        Error::ProducerFenced | Error::InvalidProducerEpoch => (
            "producer_fenced",
            "Give each instance its own transactional.id, and end each transaction within transaction.timeout.ms.",
            Some(CommandLine::new("transaction list")),
        ),
        Error::InvalidTransactionTimeout => (
            "transaction_timeout_rejected",
            "Lower transaction.timeout.ms to the nodes' broker.transaction_max_timeout_ms.",
            None,
        ),
        Error::OffsetOutOfRange if error.api_key() == Some(ApiKey::Fetch) => (
            "offset_out_of_range",
            "The consumer has stopped or jumped to auto.offset.reset. Reset its offsets. If retention deleted unread records, raise it or consume faster.",
            describe_topic,
        ),
        Error::InconsistentGroupProtocol | Error::UnsupportedAssignor => (
            "incompatible_member",
            "Use the partition.assignment.strategy and group.protocol of the other members, or another group.id.",
            describe_group,
        ),
        Error::InvalidSessionTimeout => (
            "session_timeout_rejected",
            "Set session.timeout.ms between the nodes' broker.group_min_session_timeout_ms and broker.group_max_session_timeout_ms.",
            None,
        ),
        Error::FencedInstanceId | Error::UnreleasedInstanceId => {
            ("duplicate_instance_id", "Give each consumer its own group.instance.id.", describe_group)
        }
        Error::NotEnoughReplicas
        | Error::KafkaStorageError
        | Error::RequestTimedOut
        | Error::UnknownServerError => {
            return Some(unavailable(cause));
        }
        Error::NotLeaderOrFollower
        | Error::LeaderNotAvailable
        | Error::CoordinatorNotAvailable
        | Error::CoordinatorLoadInProgress
        | Error::NotCoordinator => return is_persistent.then(|| unavailable(cause)),
        // Other rules explain these, with the current ACLs and topics.
        Error::TopicAuthorizationFailed
        | Error::GroupAuthorizationFailed
        | Error::ClusterAuthorizationFailed
        | Error::TransactionalIdAuthorizationFailed
            if client.activity.counters.denials > 0 =>
        {
            return None;
        }
        _ if is_unknown_topic(error) && (topic.is_none() || error.api_key() == Some(ApiKey::Metadata)) => {
            return None;
        }
        other if is_persistent || is_closed || (is_produce && !other.is_retriable()) => (
            "requests_failing",
            "Look for this error in the application's log, and correct the request.",
            None,
        ),
        _ => return None,
    };
    Some(diagnosis(code, cause, remedy, command))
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
    let raise = topic.map(|topic| {
        let limit = format!("max.message.bytes={}", size.next_power_of_two().min(ceiling));
        CommandLine::new("topic alter").operand(&topic.name).option("--set", limit)
    });
    let alternative = if raise.is_some() { ", or raise the topic's limit" } else { "" };
    let remedy = format!("These records were not stored. Send smaller records and batches{alternative}.");
    diagnosis("record_too_large", cause, remedy, raise)
}
