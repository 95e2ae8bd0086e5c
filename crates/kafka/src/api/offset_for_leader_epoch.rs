//! `OffsetForLeaderEpoch` (KIP-101, KIP-320): where an epoch ends, so that a client notices truncation.

use std::sync::Arc;

use chronik_acl::{Operation, ResourceType};
use futures::{StreamExt, stream};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
        offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic},
        offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult},
    },
};

use super::{
    super::backend::{Backend, EpochEnd, TopicInfo},
    CONCURRENT_CONFIRMATIONS, Call, Pending, epoch,
};

pub(super) fn start<B: Backend>(call: &Call<B>, request: OffsetForLeaderEpochRequest) -> Pending {
    // Brokers may query every topic.
    let (requested, rejected) = if call.rights.could_cluster(Operation::ClusterAction) {
        (request.topics, Vec::new())
    } else {
        call.rights.divide(Operation::Describe, ResourceType::Topic, request.topics, |topic| &topic.topic)
    };
    let rejected: Vec<_> = rejected.into_iter().map(reject).collect();
    let (mut topics, mut partitions) = (Vec::new(), Vec::new());
    for topic in requested {
        let found = call.node().topic(&topic.topic);
        partitions
            .extend(topic.partitions.into_iter().map(|partition| (topics.len(), found.clone(), partition)));
        topics.push(OffsetForLeaderTopicResult::default().with_topic(topic.topic));
    }
    topics.extend(rejected);
    let node = Arc::clone(&call.session.node);
    let look_ups = stream::iter(partitions).map(move |(position, topic, partition)| {
        let node = Arc::clone(&node);
        async move { (position, respond(partition.partition, look_up(&*node, topic, &partition).await)) }
    });
    let mut results = look_ups.buffered(CONCURRENT_CONFIRMATIONS).boxed();
    let response = call.session.between_fetches(async move {
        while let Some((position, result)) = results.next().await {
            topics[position].partitions.push(result);
        }
        OffsetForLeaderEpochResponse::default().with_topics(topics)
    });
    call.respond_confirmed(response)
}

async fn look_up<B: Backend>(
    node: &B,
    topic: Option<Arc<TopicInfo>>,
    requested: &OffsetForLeaderPartition,
) -> Result<EpochEnd, ResponseError> {
    let topic = topic.ok_or(ResponseError::UnknownTopicOrPartition)?;
    node.offset_for_leader_epoch(
        topic,
        requested.partition,
        epoch(requested.current_leader_epoch),
        requested.leader_epoch,
    )
    .await
}

fn reject(topic: OffsetForLeaderTopic) -> OffsetForLeaderTopicResult {
    let rejection = Err(ResponseError::TopicAuthorizationFailed);
    let partitions =
        topic.partitions.iter().map(|requested| respond(requested.partition, rejection)).collect();
    OffsetForLeaderTopicResult::default().with_topic(topic.topic).with_partitions(partitions)
}

fn respond(partition: i32, end: Result<EpochEnd, ResponseError>) -> EpochEndOffset {
    let (code, end) = match end {
        Ok(end) => (0, end),
        Err(error) => (error.code(), EpochEnd { epoch: -1, end_offset: -1 }),
    };
    EpochEndOffset::default()
        .with_partition(partition)
        .with_error_code(code)
        .with_leader_epoch(end.epoch)
        .with_end_offset(end.end_offset)
}
