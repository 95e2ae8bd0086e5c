//! `CreateTopics`: checks each topic, and has the node create those that are valid.

use chronik_acl::Operation;
use chronik_config::validate_topic_name;
use futures::FutureExt;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        CreateTopicsRequest, CreateTopicsResponse, TopicName,
        create_topics_request::CreatableTopic,
        create_topics_response::{CreatableTopicConfigs, CreatableTopicResult},
    },
};

use super::{
    super::backend::{Backend, ConfigEntry, CreatedTopic, Failure, NewTopic},
    Call, Pending, check_count, each_once, failed, invalid,
    mutations::Mutations,
    repeated, text, write_timeout,
};

pub(super) fn start<B: Backend>(call: &Call<B>, request: CreateTopicsRequest) -> Pending {
    let mutations = Mutations::of(call, 6);
    let version = call.version();
    let twice = repeated(request.topics.iter().map(|topic| topic.name.clone()));
    let may_create_all = call.rights.could_cluster(Operation::Create);
    let usual = call.node().settings().num_partitions;
    let within_limit = check_count(request.topics.len(), "topics");
    let mut sound = Vec::new();
    let mut checked = Vec::new();
    for topic in each_once(request.topics, |topic| topic.name.clone()) {
        let name = topic.name.clone();
        let may_create = may_create_all || call.rights.may_named_topic(Operation::Create, &name);
        let result = check(topic, twice.contains(&name), may_create).and_then(|topic| {
            within_limit.clone()?;
            let partitions = if request.validate_only { 0 } else { partitions(&topic, usual) };
            mutations.take(partitions)?;
            sound.push(topic);
            Ok(partitions)
        });
        checked.push((name, result));
    }
    let rights = call.rights.clone();
    let timeout = write_timeout(request.timeout_ms);
    let created = call.node().create_topics(call.identity(), sound, request.validate_only, timeout);
    call.respond_later(created.map(move |created| {
        let mut created = created.into_iter();
        let results = checked.into_iter().map(|(name, result)| {
            let result = result.and_then(|partitions| {
                let created = created.next().unwrap_or_else(|| Err(missing_result()));
                created.inspect_err(|_| mutations.give_back(partitions))
            });
            let may_see_configs = rights.could_topic(Operation::DescribeConfigs, &name);
            respond(version, name, result, may_see_configs)
        });
        let results = results.collect();
        CreateTopicsResponse::default()
            .with_throttle_time_ms(mutations.throttle_time_ms())
            .with_topics(results)
    }))
}

/// Returns how many partitions the topic will have.
pub(super) fn partitions(topic: &NewTopic, usual: i32) -> usize {
    match topic.assignments.len() {
        0 => topic.partitions.unwrap_or(usual) as usize,
        placed => placed,
    }
}

/// Checks everything that does not depend on the state of the cluster.
pub(super) fn check(topic: CreatableTopic, is_repeated: bool, may_create: bool) -> Result<NewTopic, Failure> {
    if is_repeated {
        return Err(invalid("Duplicate topic name: name each topic once per request"));
    }
    if !may_create {
        return Err(Failure::new(ResponseError::TopicAuthorizationFailed, "Authorization failed."));
    }
    validate_topic_name(&topic.name).map_err(|rule| {
        Failure::new(ResponseError::InvalidTopicException, format!("Topic name is invalid: {rule}"))
    })?;
    let placed = !topic.assignments.is_empty();
    if placed && (topic.num_partitions != -1 || topic.replication_factor != -1) {
        return Err(invalid(
            "A manual partition assignment was specified: set numPartitions and replicationFactor to -1",
        ));
    }
    if topic.num_partitions < -1 || topic.num_partitions == 0 {
        let message = "Number of partitions must be larger than 0, or -1 for the broker's default";
        return Err(Failure::new(ResponseError::InvalidPartitions, message));
    }
    if topic.replication_factor < -1 || topic.replication_factor == 0 {
        let message = "Replication factor must be larger than 0, or -1 for the broker's default";
        return Err(Failure::new(ResponseError::InvalidReplicationFactor, message));
    }
    let assignment =
        |assignment: kafka_protocol::messages::create_topics_request::CreatableReplicaAssignment| {
            (assignment.partition_index, assignment.broker_ids.into_iter().map(|id| id.0).collect())
        };
    Ok(NewTopic {
        name: topic.name.to_string(),
        partitions: (topic.num_partitions > 0).then_some(topic.num_partitions),
        replication_factor: (topic.replication_factor > 0).then_some(topic.replication_factor),
        assignments: topic.assignments.into_iter().map(assignment).collect(),
        configs: topic
            .configs
            .into_iter()
            .map(|config| (config.name.to_string(), config.value.map(|value| value.to_string())))
            .collect(),
    })
}

/// The error if the backend returns fewer results than it was given topics.
fn missing_result() -> Failure {
    Failure::new(
        ResponseError::UnknownServerError,
        "no result was returned for the topic: see the broker's log",
    )
}

fn respond(
    version: i16,
    name: TopicName,
    result: Result<CreatedTopic, Failure>,
    may_see_configs: bool,
) -> CreatableTopicResult {
    /// The response has the topic's configuration from this version on (KIP-525).
    const CONFIGS: i16 = 5;
    let topic = CreatableTopicResult::default().with_name(name);
    match result {
        Ok(created) => {
            let topic = topic.with_topic_id(created.id);
            if version < CONFIGS {
                return topic;
            }
            if !may_see_configs {
                // The numbers of partitions and replicas stay -1: they could reveal the broker's defaults.
                return topic.with_topic_config_error_code(ResponseError::TopicAuthorizationFailed.code());
            }
            topic
                .with_num_partitions(created.partitions)
                .with_replication_factor(created.replication_factor)
                .with_configs(Some(created.configs.into_iter().map(respond_config).collect()))
        }
        Err(failure) => {
            let (code, message) = failed(failure);
            topic.with_error_code(code).with_error_message(message).with_configs(None)
        }
    }
}

fn respond_config(entry: ConfigEntry) -> CreatableTopicConfigs {
    CreatableTopicConfigs::default()
        .with_name(text(entry.name))
        .with_value(entry.value.filter(|_| !entry.sensitive).map(text))
        .with_read_only(entry.read_only)
        .with_config_source(entry.source as i8)
        .with_is_sensitive(entry.sensitive)
}
