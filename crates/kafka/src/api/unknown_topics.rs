//! Confirms that a topic or partition does not exist, before a response says so.
//!
//! Clients fail records, drop assignments and create topics again when a broker reports a topic as unknown. A
//! node whose metadata may be stale returns an error that they retry instead.
//!
//! Must never: delay a response that reports nothing as unknown.

use std::iter::once;

use kafka_protocol::{
    error::ResponseError,
    messages::{self, TopicName},
    protocol::StrBytes,
};
use uuid::Uuid;

use super::{
    super::{backend::Backend, schema::topic_id},
    topic_lookup::Named,
};

/// A response with an error code for each topic or partition.
pub(super) trait TopicErrors {
    /// The error that replaces an unconfirmed one.
    const RETRIABLE: ResponseError;

    /// Returns each topic with its error fields.
    fn topics(&mut self) -> impl Iterator<Item = (Named<'_>, impl Iterator<Item = ErrorField<'_>>)>;
}

/// The error of a topic or partition in a response.
pub(super) struct ErrorField<'a> {
    partition: Option<i32>,
    code: &'a mut i16,
    message: Option<&'a mut Option<StrBytes>>,
}

/// Whether the error code says that a topic or partition does not exist.
pub(super) fn is_unknown(code: i16) -> bool {
    code == ResponseError::UnknownTopicOrPartition.code() || code == ResponseError::UnknownTopicId.code()
}

/// Replaces the errors about unknown topics and partitions that current metadata does not confirm.
pub(super) async fn confirm<B: Backend>(node: &B, response: &mut impl TopicErrors) {
    if has_unknown(response) {
        let is_current = node.confirm_metadata().await;
        replace_unconfirmed(node, response, is_current);
    }
}

fn has_unknown(response: &mut impl TopicErrors) -> bool {
    response.topics().any(|(_, mut fields)| fields.any(|field| is_unknown(*field.code)))
}

/// Like [`confirm`], with the result of [`Backend::confirm_metadata`].
pub(super) fn replace_unconfirmed<B: Backend, R: TopicErrors>(node: &B, response: &mut R, is_current: bool) {
    for (named, fields) in response.topics() {
        let topic = named.find(node);
        for ErrorField { partition, code, message } in fields.filter(|field| is_unknown(*field.code)) {
            let exists =
                topic.as_ref().is_some_and(|topic| partition.is_none_or(|p| topic.partition(p).is_some()));
            if exists || !is_current {
                *code = R::RETRIABLE.code();
                if let Some(Some(message)) = message {
                    *message = StrBytes::from_static_str("this broker's metadata may be stale: retry");
                }
            }
        }
    }
}

fn by_name_or_id(name: Option<&TopicName>, id: Uuid) -> Named<'_> {
    name.filter(|_| id.is_nil()).map_or(Named::Id(id), |name| Named::Name(name))
}

fn by_name_or_carried_id(name: &TopicName) -> Named<'_> {
    topic_id::from_name(name.as_bytes()).map_or(Named::Name(name), Named::Id)
}

/// Implements [`TopicErrors`] from the response's type, its retriable error, its list of topics, the name of a
/// topic, and the error fields of a topic or of its partitions.
macro_rules! topic_errors {
    ($type:ident, $error:ident, $topic:ident in $topics:ident, $named:expr, $($fields:tt)+) => {
        impl TopicErrors for messages::$type {
            const RETRIABLE: ResponseError = ResponseError::$error;

            fn topics(&mut self) -> impl Iterator<Item = (Named<'_>, impl Iterator<Item = ErrorField<'_>>)> {
                self.$topics.iter_mut().map(|$topic| ($named, topic_errors!(@fields $topic, $($fields)+)))
            }
        }
    };
    (@fields $topic:ident, $partitions:ident[$index:ident], $($fields:ident),+) => {
        $topic.$partitions.iter_mut().map(|p| topic_errors!(@field p, Some(p.$index), $($fields),+))
    };
    (@fields $topic:ident, $($fields:ident),+) => {
        once(topic_errors!(@field $topic, None, $($fields),+))
    };
    (@field $of:ident, $partition:expr, $code:ident) => {
        ErrorField { partition: $partition, code: &mut $of.$code, message: None }
    };
    (@field $of:ident, $partition:expr, $code:ident, $message:ident) => {
        ErrorField { partition: $partition, code: &mut $of.$code, message: Some(&mut $of.$message) }
    };
}

topic_errors!(ProduceResponse, NotLeaderOrFollower, t in responses,
    by_name_or_id(Some(&t.name), t.topic_id), partition_responses[index], error_code, error_message);
topic_errors!(ListOffsetsResponse, NotLeaderOrFollower, t in topics,
    Named::Name(&t.name), partitions[partition_index], error_code);
topic_errors!(OffsetForLeaderEpochResponse, NotLeaderOrFollower, t in topics,
    Named::Name(&t.topic), partitions[partition], error_code);
topic_errors!(DeleteRecordsResponse, NotLeaderOrFollower, t in topics,
    Named::Name(&t.name), partitions[partition_index], error_code);
topic_errors!(DescribeProducersResponse, NotLeaderOrFollower, t in topics,
    Named::Name(&t.name), partitions[partition_index], error_code);
topic_errors!(OffsetCommitResponse, CoordinatorLoadInProgress, t in topics,
    by_name_or_carried_id(&t.name), partitions[partition_index], error_code);
topic_errors!(OffsetDeleteResponse, CoordinatorLoadInProgress, t in topics,
    Named::Name(&t.name), partitions[partition_index], error_code);
topic_errors!(TxnOffsetCommitResponse, CoordinatorLoadInProgress, t in topics,
    by_name_or_carried_id(&t.name), partitions[partition_index], error_code);
topic_errors!(AddPartitionsToTxnResponse, CoordinatorLoadInProgress, t in results_by_topic_v3_and_below,
    Named::Name(&t.name), results_by_partition[partition_index], partition_error_code);
topic_errors!(DescribeTopicPartitionsResponse, LeaderNotAvailable, t in topics,
    by_name_or_id(t.name.as_ref(), t.topic_id), error_code);
topic_errors!(DeleteTopicsResponse, NotController, t in responses,
    by_name_or_id(t.name.as_ref(), t.topic_id), error_code, error_message);
topic_errors!(CreatePartitionsResponse, NotController, t in results,
    Named::Name(&t.name), error_code, error_message);
topic_errors!(DescribeConfigsResponse, RequestTimedOut, t in results,
    Named::Name(&t.resource_name), error_code, error_message);
topic_errors!(AlterConfigsResponse, RequestTimedOut, t in responses,
    Named::Name(&t.resource_name), error_code, error_message);
topic_errors!(IncrementalAlterConfigsResponse, RequestTimedOut, t in responses,
    Named::Name(&t.resource_name), error_code, error_message);
topic_errors!(AlterPartitionReassignmentsResponse, RequestTimedOut, t in responses,
    Named::Name(&t.name), partitions[partition_index], error_code, error_message);
topic_errors!(ElectLeadersResponse, RequestTimedOut, t in replica_election_results,
    Named::Name(&t.topic), partition_result[partition_id], error_code, error_message);
