//! Metadata: brokers, controller, topics and their partitions. Missing topics are created if the client and
//! the broker allow it.
//!
//! A client that may not describe a topic does not learn whether it exists.

use chronik_config::validate_topic_name;
use std::{collections::HashMap, sync::Arc};

use chronik_acl::Operation;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        BrokerId, MetadataRequest, MetadataResponse, TopicName,
        metadata_request::MetadataRequestTopic,
        metadata_response::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic},
    },
};
use uuid::Uuid;

use super::{
    super::{
        backend::{Backend, BrokerInfo, ClusterInfo, Identity, PartitionInfo, TopicInfo},
        rights::Rights,
    },
    Call, Pending, code, each_once, operations, text,
    unknown_topics::is_unknown,
};

/// From this version on, clients can request topics by id, and the name of a topic may be null.
const TOPIC_IDS: i16 = 12;
/// A leader that does not have the client's listener has an error of its own from this version on.
const LISTENER_NOT_FOUND: i16 = 6;

/// The result of looking up a topic of the request.
enum TopicLookup {
    Found(Arc<TopicInfo>),
    Failed {
        name: Option<TopicName>,
        id: Uuid,
        error: ResponseError,
    },
    /// The client may not see the topic, or may not create it. The response names it as the client did.
    Rejected {
        name: Option<TopicName>,
        id: Uuid,
    },
}

pub(super) fn start<B: Backend>(call: &Call<B>, request: MetadataRequest) -> Pending {
    let rights = call.rights.clone();
    let (node, listener) = (Arc::clone(&call.session.node), Arc::clone(&call.session.listener));
    let version = call.version();
    let cluster_operations = operations::on_cluster(&rights, request.include_cluster_authorized_operations);
    let (wants_operations, of) = (request.include_topic_authorized_operations, rights.clone());
    let respond = move |node: &B, topics: Vec<TopicLookup>| {
        let cluster = node.cluster(&listener);
        let topics = topics.into_iter().map(|topic| {
            let operations = |name: &str| operations::on_topic(&of, wants_operations, name);
            respond_topic(version, &cluster, topic, operations)
        });
        respond(&cluster, topics.collect(), cluster_operations)
    };

    let Some(requested) = requested_topics(version, request.topics) else {
        let is_seen = |topic: &Arc<TopicInfo>| rights.could_topic(Operation::Describe, &topic.name);
        let topics = node.topics().into_iter().filter(is_seen).map(TopicLookup::Found).collect();
        return call.respond(&respond(&node, topics));
    };
    let may_create = node.settings().auto_create_topics && request.allow_auto_topic_creation;
    let topics: Vec<_> =
        requested.into_iter().map(|topic| look_up(&*node, &rights, version, topic)).collect();
    if !topics
        .iter()
        .any(|topic| matches!(topic, TopicLookup::Failed { error, .. } if is_unknown(error.code())))
    {
        return call.respond(&respond(&node, topics));
    }
    let identity = call.identity();
    call.respond_later(async move {
        let mut topics = confirm_missing(&*node, &rights, version, topics).await;
        if may_create {
            topics = create_missing(&*node, &rights, identity, topics).await;
        }
        respond(&node, topics)
    })
}

/// Looks up the missing topics again in current metadata. Without that, it reports that they have no leader, and
/// the client retries.
async fn confirm_missing<B: Backend>(
    node: &B,
    rights: &Rights,
    version: i16,
    topics: Vec<TopicLookup>,
) -> Vec<TopicLookup> {
    let is_current = node.confirm_metadata().await;
    let confirm = |topic| match topic {
        TopicLookup::Failed { name, id, error } if is_unknown(error.code()) => {
            if is_current {
                look_up(
                    node,
                    rights,
                    version,
                    MetadataRequestTopic::default().with_name(name).with_topic_id(id),
                )
            } else {
                TopicLookup::Failed { name, id, error: ResponseError::LeaderNotAvailable }
            }
        }
        topic => topic,
    };
    topics.into_iter().map(confirm).collect()
}

/// Creates the missing topics that the client may create.
async fn create_missing<B: Backend>(
    node: &B,
    rights: &Rights,
    identity: Identity,
    mut topics: Vec<TopicLookup>,
) -> Vec<TopicLookup> {
    if !rights.could_cluster(Operation::Create) {
        topics = topics.into_iter().map(|topic| judge_creation(rights, topic)).collect();
    }
    let missing: Vec<String> = topics.iter().filter_map(creatable).collect();
    if missing.is_empty() {
        return topics;
    }
    let results = node.auto_create(identity, missing.clone()).await;
    let errors: HashMap<String, ResponseError> =
        missing.into_iter().zip(results).filter_map(|(name, result)| Some((name, result.err()?))).collect();
    topics.into_iter().map(|topic| after_creation(node, topic, &errors)).collect()
}

/// Returns the topics of the request, each once, or `None` for all topics. Version 0 has no null, and
/// requests all topics by an empty list.
fn requested_topics(
    version: i16,
    topics: Option<Vec<MetadataRequestTopic>>,
) -> Option<Vec<MetadataRequestTopic>> {
    let topics = topics.filter(|topics| version > 0 || !topics.is_empty())?;
    // A name beside an id is ignored.
    Some(each_once(topics, |topic| (topic.topic_id, topic.name.clone().filter(|_| topic.topic_id.is_nil()))))
}

fn look_up<B: Backend>(
    node: &B,
    rights: &Rights,
    version: i16,
    requested: MetadataRequestTopic,
) -> TopicLookup {
    let MetadataRequestTopic { name, topic_id: id, .. } = requested;
    let fail = |name, error| TopicLookup::Failed { name, id, error };
    if !id.is_nil() {
        return match node.topic_by_id(id) {
            _ if version < TOPIC_IDS => fail(name, ResponseError::InvalidRequest),
            Some(topic) if !rights.may_topic(Operation::Describe, &topic.name) => {
                TopicLookup::Rejected { name: None, id }
            }
            Some(topic) => TopicLookup::Found(topic),
            None => fail(None, ResponseError::UnknownTopicId),
        };
    }
    let Some(name) = name else {
        return fail(None, ResponseError::InvalidRequest);
    };
    if !rights.may_named_topic(Operation::Describe, &name) {
        return TopicLookup::Rejected { name: Some(name), id };
    }
    match node.topic(&name) {
        Some(topic) => TopicLookup::Found(topic),
        None if validate_topic_name(&name).is_err() => fail(Some(name), ResponseError::InvalidTopicException),
        None => fail(Some(name), ResponseError::UnknownTopicOrPartition),
    }
}

/// Rejects a missing topic that the client may not create. Any other topic stays as it is.
fn judge_creation(rights: &Rights, topic: TopicLookup) -> TopicLookup {
    match topic {
        TopicLookup::Failed { name: Some(name), id, error: ResponseError::UnknownTopicOrPartition }
            if !rights.may_named_topic(Operation::Create, &name) =>
        {
            TopicLookup::Rejected { name: Some(name), id }
        }
        topic => topic,
    }
}

/// Returns the name of a topic whose only problem is that it does not exist.
fn creatable(topic: &TopicLookup) -> Option<String> {
    match topic {
        TopicLookup::Failed { name: Some(name), error: ResponseError::UnknownTopicOrPartition, .. } => {
            Some(name.to_string())
        }
        _ => None,
    }
}

/// Looks up a missing topic again after its creation. If it was created but this node does not know it yet,
/// the response reports that it has no leader, and the client retries.
fn after_creation<B: Backend>(
    node: &B,
    topic: TopicLookup,
    errors: &HashMap<String, ResponseError>,
) -> TopicLookup {
    let Some(missing) = creatable(&topic) else {
        return topic;
    };
    if let Some(found) = node.topic(&missing) {
        return TopicLookup::Found(found);
    }
    let error = errors.get(&missing).copied().unwrap_or(ResponseError::LeaderNotAvailable);
    TopicLookup::Failed { name: Some(TopicName(text(missing))), id: Uuid::nil(), error }
}

fn respond(
    cluster: &ClusterInfo,
    topics: Vec<MetadataResponseTopic>,
    cluster_authorized_operations: i32,
) -> MetadataResponse {
    MetadataResponse::default()
        .with_brokers(cluster.brokers.iter().map(respond_broker).collect())
        .with_cluster_id(Some(text(&*cluster.cluster_id)))
        .with_controller_id(BrokerId(cluster.controller.unwrap_or(-1)))
        .with_topics(topics)
        .with_cluster_authorized_operations(cluster_authorized_operations)
}

fn respond_broker(broker: &BrokerInfo) -> MetadataResponseBroker {
    MetadataResponseBroker::default()
        .with_node_id(BrokerId(broker.id))
        .with_host(text(&*broker.host))
        .with_port(i32::from(broker.port))
        .with_rack(broker.rack.as_deref().map(text))
}

fn respond_topic(
    version: i16,
    cluster: &ClusterInfo,
    topic: TopicLookup,
    operations: impl Fn(&str) -> i32,
) -> MetadataResponseTopic {
    let named = |name: Option<TopicName>| {
        MetadataResponseTopic::default().with_name(if version < TOPIC_IDS {
            Some(name.unwrap_or_default())
        } else {
            name
        })
    };
    match topic {
        TopicLookup::Found(topic) => MetadataResponseTopic::default()
            .with_name(Some(TopicName(text(&*topic.name))))
            .with_topic_id(topic.id)
            .with_is_internal(topic.internal)
            .with_partitions(
                topic.partitions.iter().map(|p| respond_partition(version, cluster, p)).collect(),
            )
            .with_topic_authorized_operations(operations(&topic.name)),
        TopicLookup::Failed { name, id, error } => {
            // The authorized operations depend on the name only, so a response without a name has none.
            let operations = name.as_ref().map(|name| operations(name));
            let topic = named(name).with_error_code(error.code()).with_topic_id(id);
            match operations {
                Some(operations) => topic.with_topic_authorized_operations(operations),
                None => topic,
            }
        }
        TopicLookup::Rejected { name, id } => {
            named(name).with_error_code(ResponseError::TopicAuthorizationFailed.code()).with_topic_id(id)
        }
    }
}

fn respond_partition(
    version: i16,
    cluster: &ClusterInfo,
    partition: &PartitionInfo,
) -> MetadataResponsePartition {
    let leader = cluster.leader(partition);
    let leaderless = leader.err().map(|error| match error {
        ResponseError::ListenerNotFound if version < LISTENER_NOT_FOUND => ResponseError::LeaderNotAvailable,
        error => error,
    });
    MetadataResponsePartition::default()
        .with_error_code(code(leaderless))
        .with_partition_index(partition.index)
        .with_leader_id(BrokerId(leader.unwrap_or(-1)))
        .with_leader_epoch(partition.leader_epoch)
        .with_replica_nodes(brokers(&partition.replicas))
        .with_isr_nodes(brokers(&cluster.isr(partition)))
        .with_offline_replicas(brokers(&cluster.offline(partition)))
}

pub(super) fn brokers(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}
