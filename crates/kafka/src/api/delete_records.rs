//! `DeleteRecords` (KIP-107): moves the log start offset of partitions forward.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use chronik_acl::{Operation, ResourceType};
use futures::{
    FutureExt,
    future::{Either, join_all, ready},
};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        DeleteRecordsRequest, DeleteRecordsResponse, TopicName,
        delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic},
        delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult},
    },
};

use super::{
    super::backend::{Backend, TopicInfo},
    Call, Pending, write_timeout,
};

/// The offset that stands for the high watermark.
const HIGH_WATERMARK: i64 = -1;

pub(super) fn start<B: Backend>(call: &Call<B>, request: DeleteRecordsRequest) -> Pending {
    let timeout = write_timeout(request.timeout_ms);
    let (requested, rejected) =
        call.rights.divide(Operation::Delete, ResourceType::Topic, request.topics, |topic| &topic.name);
    let rejected: Vec<_> = rejected.into_iter().map(reject).collect();
    let topics: Vec<_> = without_repetitions(requested)
        .into_iter()
        .map(|topic| {
            let found = call.node().topic(&topic.name);
            let partitions = topic.partitions.into_iter().map(|requested| {
                let (index, offset) = (requested.partition_index, requested.offset);
                let deleted = match check(found.clone(), &requested) {
                    // Boxed, so that only the partitions that exist take the memory of a deletion.
                    Ok(topic) => Either::Left(
                        call.node().delete_records(call.identity(), topic, index, offset, timeout).boxed(),
                    ),
                    Err(error) => Either::Right(ready(Err(error))),
                };
                deleted.map(move |deleted| respond(index, deleted))
            });
            let name = topic.name;
            join_all(partitions).map(move |partitions| {
                DeleteRecordsTopicResult::default().with_name(name).with_partitions(partitions)
            })
        })
        .collect();
    let respond = |mut topics: Vec<_>| {
        topics.extend(rejected);
        DeleteRecordsResponse::default().with_topics(topics)
    };
    call.respond_confirmed(join_all(topics).map(respond))
}

/// Of a partition that is named several times, the last offset counts, as in Kafka.
fn without_repetitions(mut topics: Vec<DeleteRecordsTopic>) -> Vec<DeleteRecordsTopic> {
    let mut seen: HashMap<TopicName, HashSet<i32>> = HashMap::new();
    for topic in topics.iter_mut().rev() {
        let seen = seen.entry(topic.name.clone()).or_default();
        topic.partitions.reverse();
        topic.partitions.retain(|requested| seen.insert(requested.partition_index));
        topic.partitions.reverse();
    }
    topics.retain(|topic| !topic.partitions.is_empty());
    topics
}

fn reject(topic: DeleteRecordsTopic) -> DeleteRecordsTopicResult {
    let rejection = Err(ResponseError::TopicAuthorizationFailed);
    let partitions =
        topic.partitions.iter().map(|requested| respond(requested.partition_index, rejection)).collect();
    DeleteRecordsTopicResult::default().with_name(topic.name).with_partitions(partitions)
}

/// Checks everything that does not need the leader.
fn check(
    topic: Option<Arc<TopicInfo>>,
    requested: &DeleteRecordsPartition,
) -> Result<Arc<TopicInfo>, ResponseError> {
    let known = topic.filter(|topic| topic.partition(requested.partition_index).is_some());
    let topic = known.ok_or(ResponseError::UnknownTopicOrPartition)?;
    if topic.internal {
        return Err(ResponseError::InvalidTopicException);
    }
    if requested.offset < HIGH_WATERMARK {
        return Err(ResponseError::OffsetOutOfRange);
    }
    Ok(topic)
}

fn respond(index: i32, deleted: Result<i64, ResponseError>) -> DeleteRecordsPartitionResult {
    let (code, low_watermark) = match deleted {
        Ok(low_watermark) => (0, low_watermark),
        Err(error) => (error.code(), -1),
    };
    DeleteRecordsPartitionResult::default()
        .with_partition_index(index)
        .with_low_watermark(low_watermark)
        .with_error_code(code)
}
