//! `DescribeTopicPartitions` (KIP-966): topics page by page, for describing very large clusters.

use chronik_config::validate_topic_name;
use std::{collections::BTreeSet, sync::Arc};

use chronik_acl::{Operation, ResourceType};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        BrokerId, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, TopicName,
        describe_topic_partitions_request,
        describe_topic_partitions_response::{
            Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
        },
    },
    protocol::StrBytes,
};

use super::{
    super::{
        backend::{Backend, ClusterInfo, PartitionInfo, TopicInfo},
        rights::Rights,
    },
    Call, Pending, code,
    metadata::brokers,
    operations::on_topic,
    text,
    unknown_topics::replace_unconfirmed,
};

/// Kafka's `max.request.partition.size.limit`.
const PAGE: usize = 2000;

pub(super) fn start<B: Backend>(call: &Call<B>, request: DescribeTopicPartitionsRequest) -> Pending {
    let rights = call.rights.clone();
    let (node, listener) = (Arc::clone(&call.session.node), Arc::clone(&call.session.listener));
    call.respond_later(async move {
        // The time of the response must not show whether a hidden topic exists.
        let is_missing =
            |name: &str| node.topic(name).is_none() && rights.could_topic(Operation::Describe, name);
        let has_missing = request.topics.iter().any(|topic| is_missing(&topic.name));
        let is_stale = has_missing && !node.confirm_metadata().await;
        let mut response = describe(&*node, &listener, &rights, request);
        if is_stale {
            replace_unconfirmed(&*node, &mut response, false);
        }
        response
    })
}

fn describe<B: Backend>(
    node: &B,
    listener: &str,
    rights: &Rights,
    request: DescribeTopicPartitionsRequest,
) -> DescribeTopicPartitionsResponse {
    let named: BTreeSet<StrBytes> = request.topics.into_iter().map(|topic| topic.name.0).collect();
    let all = named.is_empty();
    let start = start_of_page(request.cursor, &named);
    let topics: Vec<(StrBytes, Option<Arc<TopicInfo>>)> = if all {
        node.topics().into_iter().map(|topic| (text(&*topic.name), Some(topic))).collect()
    } else {
        named.into_iter().map(|name| (name.clone(), node.topic(&name))).collect()
    };
    let (topics, hidden) =
        rights.divide(Operation::Describe, ResourceType::Topic, topics, |(name, _)| name.as_str());
    let limit = usize::try_from(request.response_partition_limit).unwrap_or(0).clamp(1, PAGE);
    let is_on_page = |name: &StrBytes| start.as_ref().map_or(true, |(first, _)| name >= first);
    // A client that requests all topics does not learn of those that it may not see.
    let rejected = hidden.into_iter().map(|(name, _)| name).filter(|name| !all && is_on_page(name));
    let rejected: Vec<_> = rejected.map(reject).collect();
    let mut response = match start {
        Ok(start) => page(&node.cluster(listener), topics, &start, limit),
        Err(error) => reject_page(topics, error),
    };
    for topic in
        response.topics.iter_mut().filter(|topic| topic.error_code != ResponseError::InvalidRequest.code())
    {
        let name = topic.name.clone().unwrap_or_default();
        topic.topic_authorized_operations = on_topic(rights, true, &name);
    }
    response.topics.extend(rejected);
    response
}

/// Topic and partition at which the page begins.
type Start = (StrBytes, i32);

fn start_of_page(
    cursor: Option<describe_topic_partitions_request::Cursor>,
    named: &BTreeSet<StrBytes>,
) -> Result<Start, ResponseError> {
    match cursor {
        None => Ok(Start::default()),
        Some(cursor) if cursor.partition_index < 0 => Err(ResponseError::InvalidRequest),
        Some(cursor) if !named.is_empty() && !named.contains(&cursor.topic_name.0) => {
            Err(ResponseError::InvalidRequest)
        }
        Some(cursor) => Ok((cursor.topic_name.0, cursor.partition_index)),
    }
}

fn page(
    cluster: &ClusterInfo,
    topics: Vec<(StrBytes, Option<Arc<TopicInfo>>)>,
    (start_topic, start_partition): &Start,
    limit: usize,
) -> DescribeTopicPartitionsResponse {
    let mut response = DescribeTopicPartitionsResponse::default();
    let mut remaining = limit;
    for (name, topic) in topics.into_iter().filter(|(name, _)| name >= start_topic) {
        let Some(topic) = topic else {
            response.topics.push(missing(name));
            continue;
        };
        let first = if name == *start_topic { *start_partition } else { 0 };
        if remaining == 0 {
            return response.with_next_cursor(Some(cursor(name, first)));
        }
        let mut rest = topic.partitions.iter().filter(|partition| partition.index >= first);
        let partitions: Vec<_> =
            rest.by_ref().take(remaining).map(|p| respond_partition(cluster, p)).collect();
        remaining -= partitions.len();
        response.topics.push(respond_topic(&topic, partitions));
        if let Some(next) = rest.next() {
            return response.with_next_cursor(Some(cursor(name, next.index)));
        }
    }
    response
}

fn reject(name: StrBytes) -> DescribeTopicPartitionsResponseTopic {
    DescribeTopicPartitionsResponseTopic::default()
        .with_error_code(ResponseError::TopicAuthorizationFailed.code())
        .with_name(Some(TopicName(name)))
}

fn reject_page(
    topics: Vec<(StrBytes, Option<Arc<TopicInfo>>)>,
    error: ResponseError,
) -> DescribeTopicPartitionsResponse {
    let topics = topics.into_iter().map(|(name, _)| missing(name).with_error_code(error.code()));
    DescribeTopicPartitionsResponse::default().with_topics(topics.collect())
}

fn cursor(topic: StrBytes, partition: i32) -> Cursor {
    Cursor::default().with_topic_name(TopicName(topic)).with_partition_index(partition)
}

fn missing(name: StrBytes) -> DescribeTopicPartitionsResponseTopic {
    let error = match validate_topic_name(&name) {
        Ok(()) => ResponseError::UnknownTopicOrPartition,
        Err(_) => ResponseError::InvalidTopicException,
    };
    DescribeTopicPartitionsResponseTopic::default()
        .with_error_code(error.code())
        .with_name(Some(TopicName(name)))
}

fn respond_topic(
    topic: &TopicInfo,
    partitions: Vec<DescribeTopicPartitionsResponsePartition>,
) -> DescribeTopicPartitionsResponseTopic {
    DescribeTopicPartitionsResponseTopic::default()
        .with_name(Some(TopicName(text(&*topic.name))))
        .with_topic_id(topic.id)
        .with_is_internal(topic.internal)
        .with_partitions(partitions)
}

fn respond_partition(
    cluster: &ClusterInfo,
    partition: &PartitionInfo,
) -> DescribeTopicPartitionsResponsePartition {
    let leader = cluster.leader(partition);
    DescribeTopicPartitionsResponsePartition::default()
        .with_error_code(code(leader.err()))
        .with_partition_index(partition.index)
        .with_leader_id(BrokerId(leader.unwrap_or(-1)))
        .with_leader_epoch(partition.leader_epoch)
        .with_replica_nodes(brokers(&partition.replicas))
        .with_isr_nodes(brokers(&cluster.isr(partition)))
        // Eligible leader replicas do not exist here. The schema allows null, but Java's client 4.3 fails on
        // it.
        .with_eligible_leader_replicas(Some(Vec::new()))
        .with_last_known_elr(Some(Vec::new()))
        .with_offline_replicas(brokers(&cluster.offline(partition)))
}
