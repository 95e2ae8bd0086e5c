//! `ListOffsets`: the ends of a partition, or the first offset at or after a timestamp.
//!
//! Looking up a timestamp may mean reading and decompressing batches, so each connection does only one such
//! look-up at a time.

use std::{collections::HashMap, sync::Arc};

use chronik_acl::{Operation, ResourceType};
use futures::{
    FutureExt,
    future::{Either, join_all, ready},
};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        ListOffsetsRequest, ListOffsetsResponse, TopicName,
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
        list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse},
    },
};

use super::{
    super::{
        backend::{Backend, FoundOffset, OffsetQuery, OffsetSpec, TopicInfo},
        session::Session,
    },
    Call, Pending, epoch,
};

const NOT_FOUND: FoundOffset = FoundOffset { timestamp: -1, offset: -1, leader_epoch: -1 };

pub(super) fn start<B: Backend>(call: &Call<B>, request: ListOffsetsRequest) -> Pending {
    let version = call.version();
    let read_committed = request.isolation_level == 1;
    let (requested, rejected) =
        call.rights.divide(Operation::Describe, ResourceType::Topic, request.topics, |topic| &topic.name);
    let rejected: Vec<_> = rejected.into_iter().map(|topic| reject(version, topic)).collect();
    let mut occurrences: HashMap<TopicName, HashMap<i32, u32>> = HashMap::new();
    for topic in &requested {
        let of_topic = occurrences.entry(topic.name.clone()).or_default();
        for partition in &topic.partitions {
            *of_topic.entry(partition.partition_index).or_default() += 1;
        }
    }
    let topics: Vec<_> = requested
        .into_iter()
        .map(|topic| {
            let found = call.node().topic(&topic.name);
            let name = topic.name;
            let occurrences = occurrences.get(&name);
            let is_repeated = |index| occurrences.and_then(|all| all.get(&index)).is_some_and(|n| *n > 1);
            let partitions = topic.partitions.into_iter().map(|partition| {
                let index = partition.partition_index;
                let looked_up = if is_repeated(index) {
                    Either::Right(ready(Err(ResponseError::InvalidRequest)))
                } else {
                    match (spec(version, partition.timestamp), found.clone()) {
                        (Err(error), _) => Either::Right(ready(Err(error))),
                        (Ok(_), None) => Either::Right(ready(Err(ResponseError::UnknownTopicOrPartition))),
                        (Ok(_), Some(found)) if found.partition(index).is_none() => {
                            Either::Right(ready(Err(ResponseError::UnknownTopicOrPartition)))
                        }
                        // Boxed, so that only the partitions that exist take the memory of a look-up.
                        (Ok(spec), Some(found)) => Either::Left(
                            look_up(&call.session, version, found, query(&partition, spec, read_committed))
                                .boxed(),
                        ),
                    }
                };
                looked_up.map(move |result| respond(version, index, result))
            });
            join_all(partitions).map(move |partitions| {
                ListOffsetsTopicResponse::default().with_name(name).with_partitions(partitions)
            })
        })
        .collect();
    let respond = |mut topics: Vec<_>| {
        topics.extend(rejected);
        ListOffsetsResponse::default().with_topics(topics)
    };
    call.respond_confirmed(call.session.between_fetches(join_all(topics)).map(respond))
}

fn reject(version: i16, topic: ListOffsetsTopic) -> ListOffsetsTopicResponse {
    let rejection = Err(ResponseError::TopicAuthorizationFailed);
    let partitions =
        topic.partitions.iter().map(|requested| respond(version, requested.partition_index, rejection));
    ListOffsetsTopicResponse::default().with_partitions(partitions.collect()).with_name(topic.name)
}

fn look_up<B: Backend>(
    session: &Arc<Session<B>>,
    version: i16,
    topic: Arc<TopicInfo>,
    query: OffsetQuery,
) -> impl Future<Output = Result<FoundOffset, ResponseError>> + Send + 'static {
    let session = Arc::clone(session);
    async move {
        let account = Arc::clone(&session.account);
        let permit = async move {
            match query.spec {
                OffsetSpec::Earliest
                | OffsetSpec::Latest
                | OffsetSpec::EarliestLocal
                | OffsetSpec::LatestTiered
                | OffsetSpec::EarliestPendingUpload => None,
                OffsetSpec::MaxTimestamp | OffsetSpec::Timestamp(_) => Some(account.search().await),
            }
        };
        let found =
            session.node.list_offset_with_permit(&session.conn, Arc::clone(&topic), query, permit).await?;
        if version > 0 || found.offset >= 0 {
            return Ok(found);
        }
        // In version 0, a time after the last record stands for the end of the log.
        session
            .node
            .list_offset(&session.conn, topic, OffsetQuery { spec: OffsetSpec::Latest, ..query })
            .await
    }
}

fn query(partition: &ListOffsetsPartition, spec: OffsetSpec, read_committed: bool) -> OffsetQuery {
    OffsetQuery {
        partition: partition.partition_index,
        spec,
        current_leader_epoch: epoch(partition.current_leader_epoch),
        read_committed,
    }
}

/// Returns what to look up for a timestamp from the wire.
fn spec(version: i16, timestamp: i64) -> Result<OffsetSpec, ResponseError> {
    match timestamp {
        -1 => Ok(OffsetSpec::Latest),
        -2 => Ok(OffsetSpec::Earliest),
        -3 if version >= 7 => Ok(OffsetSpec::MaxTimestamp),
        -4 if version >= 8 => Ok(OffsetSpec::EarliestLocal),
        -5 if version >= 9 => Ok(OffsetSpec::LatestTiered),
        -6 if version >= 11 => Ok(OffsetSpec::EarliestPendingUpload),
        0.. => Ok(OffsetSpec::Timestamp(timestamp)),
        _ => Err(ResponseError::UnsupportedVersion),
    }
}

fn respond(
    version: i16,
    index: i32,
    result: Result<FoundOffset, ResponseError>,
) -> ListOffsetsPartitionResponse {
    /// The response has the leader epoch of the offset from this version on (KIP-320).
    const LEADER_EPOCH: i16 = 4;
    let (code, found) = match result {
        Ok(found) => (0, found),
        Err(error) => (error.code(), NOT_FOUND),
    };
    ListOffsetsPartitionResponse::default()
        .with_partition_index(index)
        .with_error_code(code)
        .with_timestamp(found.timestamp)
        .with_offset(found.offset)
        .with_leader_epoch(if version >= LEADER_EPOCH { found.leader_epoch } else { -1 })
}
